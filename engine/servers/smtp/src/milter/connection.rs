//! Drives the dialogue with one milter over a socket.
//!
//! Invariant: a spooled body is read in pieces, and its replacement is spooled too.

use crate::large::{blocking, writing};
use crate::replies;
use bytes::Bytes;
use estafette_mailstore::Spool;
use estafette_milter::{Client, Step, Verdict};
use estafette_raft::NewBlob;
use estafette_smtp::Reply;
use estafette_storage::Store;
use std::io;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpStream, UnixStream};

/// The bytes that are read from the spool, or written to it, at once.
const PIECE_BYTES: usize = 1024 * 1024;
/// The bytes that are read from the socket at once.
const RECEIVE_BYTES: usize = 16 * 1024;

/// The reason why a dialogue gave no verdict.
pub(super) enum Failure {
    /// The milter is unreachable, slow or faulty, so its default action applies.
    Milter(String),
    /// This node's store has failed, so the message is deferred with this reply.
    Local(Reply),
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Failure {
        Failure::Milter(error.to_string())
    }
}

impl From<Reply> for Failure {
    fn from(reply: Reply) -> Failure {
        Failure::Local(reply)
    }
}

/// The body of a message, which is `blob` from the offset `start`.
pub(super) struct Body {
    pub(super) blob: NewBlob,
    pub(super) start: u64,
}

impl Body {
    /// Reads at most `length` bytes from an offset in the body.
    pub(super) async fn read(&self, offset: u64, length: usize) -> Result<Bytes, Reply> {
        let blob = self.blob.clone();
        let start = self.start + offset;
        if start >= blob.len() {
            return Ok(Bytes::new());
        }
        let end = blob.len().min(start.saturating_add(length as u64));
        blocking(move || Ok(blob.read(start..end)?.concat().into())).await
    }
}

/// A body that a milter is returning.
#[derive(Default)]
struct NewBody {
    spool: Option<Spool>,
    /// The bytes that are not spooled yet, which always include the last one.
    rest: Vec<u8>,
}

impl NewBody {
    async fn push(&mut self, piece: &[u8], store: Option<&Store>) -> Result<(), Reply> {
        if let Some(store) = store.filter(|_| self.rest.len() >= PIECE_BYTES && !piece.is_empty()) {
            let NewBody { spool, rest } = std::mem::take(self);
            let mut spool = spool.map_or_else(|| Spool::new(store), Ok).map_err(replies::of_error)?;
            let write = move || spool.push(&[rest.into()]).map(|()| spool);
            self.spool = Some(writing(store, write).await?);
        }
        self.rest.extend_from_slice(piece);
        Ok(())
    }

    async fn finish(mut self, store: Option<&Store>) -> Result<Body, Reply> {
        if self.rest.last().is_some_and(|last| *last != b'\n') {
            self.rest.extend_from_slice(b"\r\n");
        }
        let rest = vec![Bytes::from(self.rest)];
        let blob = match self.spool.zip(store) {
            Some((mut spool, store)) => {
                writing(store, move || spool.push(&rest).and_then(|()| spool.finish())).await?
            }
            None => NewBlob::of(rest),
        };
        Ok(Body { blob, start: 0 })
    }
}

trait Socket: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Socket for T {}

async fn connect(address: &str) -> io::Result<Box<dyn Socket>> {
    if address.starts_with('/') {
        return Ok(Box::new(UnixStream::connect(address).await?));
    }
    let socket = TcpStream::connect(address).await?;
    socket.set_nodelay(true)?;
    Ok(Box::new(socket))
}

/// Returns the verdict, and the new body if there is one. A large one is spooled to `store`. The
/// caller limits the time.
pub(super) async fn converse(
    address: &str,
    client: &mut Client,
    body: &Body,
    store: Option<&Store>,
) -> Result<(Verdict, Option<Body>), Failure> {
    let mut socket = connect(address).await?;
    let mut buffer = vec![0; RECEIVE_BYTES];
    let mut offset = 0;
    let mut new = None::<NewBody>;
    let verdict = loop {
        match client.step().map_err(|error| Failure::Milter(error.to_string()))? {
            Step::Send(bytes) => socket.write_all(&bytes).await?,
            Step::Receive => {
                match socket.read(&mut buffer).await? {
                    0 => return Err(Failure::Milter("connection closed".to_owned())),
                    count => client.received(buffer.get(..count).unwrap_or_default()),
                }
                // A milter that never stops sending must not keep the timeout from being polled.
                tokio::task::yield_now().await;
            }
            Step::ReadBody => {
                client.body(&body.read(offset, PIECE_BYTES).await?);
                offset += PIECE_BYTES as u64;
            }
            Step::NewBody(piece) => new.get_or_insert_default().push(&piece, store).await?,
            Step::Done(verdict) => break verdict,
        }
    };
    // The verdict stands even if the milter has hung up.
    let _ = socket.write_all(Client::QUIT).await;
    match new {
        Some(new) => Ok((verdict, Some(new.finish(store).await?))),
        None => Ok((verdict, None)),
    }
}
