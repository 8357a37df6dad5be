//! A plaintext or TLS connection that can be closed cleanly or aborted in several ways.

use super::source;
use super::tls::Tls;
use std::io;
use std::net::SocketAddr;
use std::time::{Duration, Instant};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_rustls::client::TlsStream;

enum Stream {
    Plain(TcpStream),
    Tls(Box<TlsStream<TcpStream>>),
}

/// An unexpected outcome of waiting for a response.
#[derive(Debug)]
pub(super) enum Unexpected {
    /// An error response.
    Refusal(String),
    /// The connection ended.
    End(String),
    /// Neither a response nor a close arrived in time.
    Silence,
}

impl From<io::Error> for Unexpected {
    fn from(error: io::Error) -> Unexpected {
        Unexpected::End(error.kind().to_string())
    }
}

/// How a connection is ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ending {
    /// It is closed; without a close_notify under TLS, and with a reset if something was not read.
    Close,
    /// It is reset.
    Reset,
    /// Our direction is closed (with a close_notify), and what comes is read to its end.
    HalfClose,
}

/// How long to keep reading after a half-close, as many responses may be pending.
const END_READ: Duration = Duration::from_secs(3);
/// The read timeout after a half-close.
const SILENCE_MAX: Duration = Duration::from_secs(20);

/// A connection.
pub(super) struct Wire {
    stream: Stream,
    input: Vec<u8>,
}

impl Wire {
    /// Connects from the source address selected by `number`.
    pub(super) async fn open(address: SocketAddr, number: usize) -> io::Result<Wire> {
        let stream = source::connect(address, number).await?;
        Ok(Wire { stream: Stream::Plain(stream), input: Vec::new() })
    }

    /// Performs the TLS handshake.
    pub(super) async fn handshake(self, tls: &Tls) -> io::Result<Wire> {
        let stream = match self.stream {
            Stream::Plain(stream) => Box::new(tls.connector.connect(tls.name.clone(), stream).await?),
            Stream::Tls(stream) => stream,
        };
        Ok(Wire { stream: Stream::Tls(stream), input: Vec::new() })
    }

    /// Sends.
    pub(super) async fn send(&mut self, bytes: &[u8]) -> io::Result<()> {
        match &mut self.stream {
            Stream::Plain(stream) => stream.write_all(bytes).await,
            Stream::Tls(stream) => {
                stream.write_all(bytes).await?;
                stream.flush().await
            }
        }
    }

    /// Reads up to a line that begins with this.
    pub(super) async fn line(&mut self, awaited: &str) -> Result<(), Unexpected> {
        loop {
            while let Some(at) = memchr::memchr(b'\n', &self.input) {
                let rest = self.input.split_off(at + 1);
                let line = std::mem::replace(&mut self.input, rest);
                if line.starts_with(awaited.as_bytes()) {
                    return Ok(());
                }
                if refuses(&line) {
                    return Err(Unexpected::Refusal(String::from_utf8_lossy(&line).trim_end().to_owned()));
                }
            }
            // Large responses have many irrelevant lines, so keep only possible matches.
            let mut room = vec![0; 16 * 1024];
            let count = self.read(&mut room).await?;
            if count == 0 {
                return Err(Unexpected::End("closed by the server".to_owned()));
            }
            self.keep(room.get(..count).unwrap_or_default(), awaited)?;
        }
    }

    /// Buffers input, discarding the complete lines before the first expected or error line.
    fn keep(&mut self, bytes: &[u8], awaited: &str) -> Result<(), Unexpected> {
        self.input.extend_from_slice(bytes);
        let mut start = 0;
        for at in memchr::memchr_iter(b'\n', &self.input) {
            let line = self.input.get(start..=at).unwrap_or_default();
            if line.starts_with(awaited.as_bytes()) || refuses(line) {
                break;
            }
            start = at + 1;
        }
        self.input.drain(..start);
        Ok(())
    }

    async fn read(&mut self, room: &mut [u8]) -> io::Result<usize> {
        match &mut self.stream {
            Stream::Plain(stream) => stream.read(room).await,
            Stream::Tls(stream) => stream.read(room).await,
        }
    }

    /// Ends it.
    pub(super) async fn end(self, ending: Ending) -> io::Result<()> {
        let tcp = match &self.stream {
            Stream::Plain(stream) => stream,
            Stream::Tls(stream) => stream.get_ref().0,
        };
        match ending {
            Ending::Close => {}
            Ending::Reset => tcp.set_zero_linger()?,
            Ending::HalfClose => match self.stream {
                Stream::Plain(stream) => half_close(stream).await?,
                Stream::Tls(stream) => half_close(stream).await?,
            },
        }
        Ok(())
    }
}

/// Shuts down the sending direction while reading, because a server blocked on writing does not
/// read.
async fn half_close(stream: impl AsyncRead + AsyncWrite) -> io::Result<()> {
    let (mut from, mut to) = tokio::io::split(stream);
    let close = async {
        // Shutdown fails if the server has already closed the connection.
        let _ = to.shutdown().await;
        std::future::pending().await
    };
    let read = async {
        let began = Instant::now();
        let mut room = vec![0; 64 * 1024];
        while began.elapsed() < END_READ {
            let read = tokio::time::timeout(SILENCE_MAX, from.read(&mut room));
            if read.await.map_err(|_| io::ErrorKind::TimedOut)?? == 0 {
                break;
            }
        }
        Ok(())
    };
    tokio::select! { read = read => read, () = close => Ok(()) }
}

/// Whether a line is an error response in any protocol. Generated messages contain no such lines.
fn refuses(line: &[u8]) -> bool {
    let by_code = matches!(line.first(), Some(b'4' | b'5')) && matches!(line.get(3), Some(b' ' | b'-'));
    by_code || [&b"a NO"[..], b"a BAD", b"* BYE", b"-ERR"].iter().any(|start| line.starts_with(start))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refusals_of_all_protocols_are_known() {
        for line in ["a NO full", "a BAD what", "* BYE", "-ERR", "451 later", "550-no", "550 no"] {
            assert!(refuses(line.as_bytes()), "{line}");
        }
        for line in ["a OK", "* 4 EXISTS", "+OK 451 octets", "250 yes", "354 go on", "5", ""] {
            assert!(!refuses(line.as_bytes()), "{line}");
        }
    }
}
