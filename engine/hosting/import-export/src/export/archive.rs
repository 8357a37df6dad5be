//! Streams a tar archive from a blocking thread to a reader.
//!
//! Tar needs the size of a file before its content, so a file is produced twice, first only to be
//! measured. A stream that has failed never has the end of an archive.

use crate::Error;
use bytes::Bytes;
use estafette_node::admission::{Worker, block_on};
use estafette_types::AccountId;
use std::io::{self, Write};
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::mpsc;

/// The size of the pieces of the stream, and the number that may wait for the reader.
const PIECE_BYTES: usize = 256 * 1024;
const PIECES_AHEAD: usize = 4;
/// How long the reader may take for one piece. An export holds a snapshot of the store.
const READER_TIMEOUT: Duration = Duration::from_secs(120);
const BLOCK_BYTES: u64 = 512;

/// The pieces of a stream. `None` follows the last one; a stream that closes without it has failed.
pub type Pieces = mpsc::Receiver<Option<Bytes>>;

/// Runs `write` on a blocking thread. While the reader is slow, the stream keeps the place of `worker`,
/// but no turn.
pub(super) fn stream(
    account: AccountId,
    worker: Worker,
    write: impl FnOnce(&mut Sink) -> Result<(), Error> + Send + 'static,
) -> Pieces {
    let (sender, receiver) = mpsc::channel(PIECES_AHEAD);
    let mut sink = Sink { sender: Some(sender), runtime: Handle::current(), piece: Vec::new() };
    let work = move || {
        let end = |sink: &mut Sink| sink.flush().and_then(|()| sink.send(None)).map_err(Error::Archive);
        if let Err(error) = write(&mut sink).and_then(|()| end(&mut sink)) {
            tracing::warn!(%error, account = account.0, "export failed");
        }
    };
    tokio::spawn(async move { worker.run(work).await });
    receiver
}

pub(super) struct Sink {
    sender: Option<mpsc::Sender<Option<Bytes>>>,
    runtime: Handle,
    piece: Vec<u8>,
}

impl Sink {
    fn send(&self, piece: Option<Bytes>) -> io::Result<()> {
        let sender = self.sender.as_ref().ok_or(io::ErrorKind::BrokenPipe)?;
        block_on(&self.runtime, sender.send_timeout(piece, READER_TIMEOUT))?
            .map_err(|_| io::ErrorKind::BrokenPipe.into())
    }
}

impl Write for Sink {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.piece.len() == PIECE_BYTES {
            self.flush()?;
        }
        self.piece.write(bytes.get(..PIECE_BYTES - self.piece.len()).unwrap_or(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        let piece = std::mem::take(&mut self.piece);
        self.send(Some(piece.into()))
    }
}

pub(super) type Output<'a> = &'a mut dyn FnMut(&[u8]) -> Result<(), Error>;

pub(super) struct Archive<'a>(tar::Builder<&'a mut Sink>);

impl Archive<'_> {
    pub(super) fn write(
        sink: &mut Sink,
        fill: impl FnOnce(&mut Archive<'_>) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let mut archive = Archive(tar::Builder::new(sink));
        let written = fill(&mut archive).and_then(|()| archive.0.finish().map_err(Error::Archive));
        // The builder ends the archive when it is dropped, which nobody must see.
        written.inspect_err(|_| archive.0.get_mut().sender = None)
    }

    pub(super) fn begin(
        &mut self,
        path: &str,
        kind: tar::EntryType,
        time_ms: i64,
        size: u64,
    ) -> Result<(), Error> {
        let mut header = tar::Header::new_gnu();
        header.set_entry_type(kind);
        header.set_mode(if kind.is_dir() { 0o700 } else { 0o600 });
        header.set_uid(0);
        header.set_gid(0);
        header.set_mtime(u64::try_from(time_ms / 1000).unwrap_or(0));
        header.set_size(size);
        self.0.append_data(&mut header, path, io::empty()).map_err(Error::Archive)
    }

    /// Adds a file whose content `produce` writes. It is called twice, and must write the same.
    pub(super) fn file(
        &mut self,
        path: &str,
        time_ms: i64,
        produce: impl Fn(Output<'_>) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let mut size = 0;
        produce(&mut |bytes| {
            size += bytes.len() as u64;
            Ok(())
        })?;
        self.begin(path, tar::EntryType::Regular, time_ms, size)?;
        let sink = self.0.get_mut();
        let mut written = 0;
        produce(&mut |bytes| {
            written += bytes.len() as u64;
            sink.write_all(bytes).map_err(Error::Archive)
        })?;
        if written != size {
            return Err(Error::Archive(io::Error::other("a message became unreadable during the export")));
        }
        let mut padding = io::Read::take(io::repeat(0), size.next_multiple_of(BLOCK_BYTES) - size);
        io::copy(&mut padding, sink).map(drop).map_err(Error::Archive)
    }
}
