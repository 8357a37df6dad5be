//! A client for clamd's `INSTREAM` command.
//!
//! The message is streamed in chunks, up to a size limit. The caller decides what a failure means.

use futures_util::{Stream, StreamExt};
use std::io;
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::time::Duration;
use thiserror::Error;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpStream, UnixStream};

/// The largest chunk that is sent.
const PIECE_BYTES: usize = 64 * 1024;
/// The longest response that is read.
const ANSWER_MAX_BYTES: u64 = 4096;

/// The address of clamd.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Scanner {
    /// The path of a Unix domain socket.
    Unix(PathBuf),
    /// A TCP address as `host:port`.
    Tcp(String),
}

/// The reason why a scan gave no result. All of these errors are transient.
#[derive(Debug, Error)]
pub enum ScanError {
    /// The connection could not be established, or broke.
    #[error("the connection to clamd failed ({0})")]
    Io(#[from] io::Error),
    /// The message could not be read.
    #[error("cannot read the spooled message ({0})")]
    Message(io::Error),
    /// The scan timed out.
    #[error("clamd did not respond within {0:?}")]
    Timeout(Duration),
    /// clamd responded with an error.
    #[error("clamd returned an error: {0}")]
    Server(String),
}

impl Scanner {
    /// Parses an absolute path or `host:port`. Returns `None` for an empty string.
    pub fn parse(text: &str) -> Option<Scanner> {
        match text {
            "" => None,
            path if path.starts_with('/') => Some(Scanner::Unix(Path::new(path).to_owned())),
            address => Some(Scanner::Tcp(address.to_owned())),
        }
    }

    /// Scans the first `limit` bytes of a message, and returns the name of the virus if one is
    /// found.
    ///
    /// # Errors
    /// A [`ScanError`] if reading the message or talking to clamd fails, or takes longer than
    /// `within`.
    pub async fn scan<P: AsRef<[u8]>>(
        &self,
        pieces: impl Stream<Item = io::Result<P>>,
        limit: usize,
        within: Duration,
    ) -> Result<Option<String>, ScanError> {
        let scan = async {
            match self {
                Scanner::Unix(path) => ask(UnixStream::connect(path).await?, pieces, limit).await,
                Scanner::Tcp(address) => ask(TcpStream::connect(address).await?, pieces, limit).await,
            }
        };
        tokio::time::timeout(within, scan).await.map_err(|_| ScanError::Timeout(within))?
    }
}

async fn ask<P: AsRef<[u8]>>(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    pieces: impl Stream<Item = io::Result<P>>,
    limit: usize,
) -> Result<Option<String>, ScanError> {
    // At its size limit, clamd responds and closes the connection. The write then fails, but the
    // response is still readable.
    let sent = send(&mut stream, pieces, limit).await;
    if let Err(ScanError::Message(_)) = sent {
        return sent.map(|()| None);
    }
    let mut answer = Vec::new();
    let read = stream.take(ANSWER_MAX_BYTES).read_to_end(&mut answer).await;
    if answer.is_empty() {
        sent?;
        read?;
    }
    read_answer(&String::from_utf8_lossy(&answer))
}

async fn send<P: AsRef<[u8]>>(
    stream: &mut (impl AsyncWrite + Unpin),
    pieces: impl Stream<Item = io::Result<P>>,
    limit: usize,
) -> Result<(), ScanError> {
    stream.write_all(b"zINSTREAM\0").await?;
    let mut room = limit;
    let mut pieces = pin!(pieces);
    while room > 0
        && let Some(piece) = pieces.next().await
    {
        for piece in piece.map_err(ScanError::Message)?.as_ref().chunks(PIECE_BYTES) {
            let piece = piece.get(..room).unwrap_or(piece);
            room = room.saturating_sub(piece.len());
            // An empty chunk would end the stream.
            if !piece.is_empty() {
                let length = u32::try_from(piece.len()).unwrap_or_default();
                stream.write_all(&length.to_be_bytes()).await?;
                stream.write_all(piece).await?;
            }
        }
    }
    Ok(stream.write_all(&0u32.to_be_bytes()).await?)
}

/// Parses `stream: OK` or `stream: Name FOUND`. Any other response is an error.
fn read_answer(answer: &str) -> Result<Option<String>, ScanError> {
    let answer = answer.trim_end_matches(['\0', '\n']);
    let status = answer.strip_prefix("stream: ").unwrap_or(answer);
    match status.strip_suffix(" FOUND") {
        Some(name) => Ok(Some(name.to_owned())),
        None if status == "OK" => Ok(None),
        None => Err(ScanError::Server(status.to_owned())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clamd_responses_are_parsed() {
        assert!(matches!(read_answer("stream: OK\0"), Ok(None)));
        assert!(matches!(read_answer("stream: Eicar-Test FOUND\0"), Ok(Some(name)) if name == "Eicar-Test"));
        assert!(matches!(read_answer("INSTREAM size limit exceeded. ERROR\0"), Err(ScanError::Server(_))));
        assert!(matches!(read_answer(""), Err(ScanError::Server(_))));
    }
}
