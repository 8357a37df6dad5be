//! Spools a large incoming message to the store, so that only a part of it is in memory.
//!
//! Each piece is parsed for its MIME structure, copied, hashed and written in one pass, while it is
//! in the CPU cache. A spool that is dropped before its message is proposed leaves nothing behind.
//!
//! The methods write to disk, so they must not run on a session thread; see [`spooling`].

use crate::{Error, LineEndings};
use bytes::Bytes;
use estafette_mailbox::Structures;
use estafette_mime::{CrlfConverter, Scanner};
use estafette_raft::NewBlob;
use estafette_storage::{SpoolWriter, Store};
use std::time::Duration;

/// A request stops waiting for its spool once a commit of the store has taken this long.
const STALL_TIME_MAX: Duration = Duration::from_secs(20);
const STALL_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Runs `work`, which writes to a [`Spool`], on a blocking thread. It may take any time while the disk works.
///
/// # Errors
/// That of `work`, or [`Error::DiskStalled`]. The work then still ends when the disk returns.
pub async fn spooling<T: Send + 'static>(
    store: &Store,
    work: impl FnOnce() -> Result<T, Error> + Send + 'static,
) -> Result<T, Error> {
    let require_progress = || match store.commit_latency() {
        latency if latency >= STALL_TIME_MAX && store.idle_for().is_none() => Err(Error::DiskStalled),
        _ => Ok(()),
    };
    // Each attempt during a stall would hold another thread.
    require_progress()?;
    let mut task = tokio::task::spawn_blocking(work);
    loop {
        match tokio::time::timeout(STALL_CHECK_INTERVAL, &mut task).await {
            Ok(done) => return done.unwrap_or(Err(Error::Unexpected)),
            Err(_) => require_progress()?,
        }
    }
}

/// A message that is being written into the store.
#[derive(Debug)]
pub struct Spool {
    writer: SpoolWriter,
    scanner: Scanner,
    converter: Option<CrlfConverter>,
}

impl Spool {
    /// Creates an empty spool.
    ///
    /// # Errors
    /// [`estafette_storage::Error::Random`] if no spool ID can be generated.
    pub fn new(store: &Store) -> Result<Spool, Error> {
        Ok(Spool { writer: store.spool()?, scanner: Scanner::new(), converter: None })
    }

    /// Sets the treatment of line endings in an empty spool. The default is [`LineEndings::Keep`].
    #[must_use]
    pub fn with_line_endings(self, line_endings: LineEndings) -> Spool {
        Spool { converter: (line_endings == LineEndings::Crlf).then(CrlfConverter::default), ..self }
    }

    /// Appends the next pieces of the message. This call blocks.
    ///
    /// # Errors
    /// [`Error::Storage`] if the write fails; see [`Error::is_disk_full`].
    pub fn push(&mut self, pieces: &[Bytes]) -> Result<(), Error> {
        for piece in pieces {
            match &mut self.converter {
                Some(converter) => self.writer.push(&converter.convert(piece, &mut self.scanner))?,
                None => {
                    self.scanner.feed(piece);
                    self.writer.push(piece)?;
                }
            }
        }
        Ok(())
    }

    /// Returns the finished blob with its MIME structure, ready to be proposed. This call blocks.
    ///
    /// # Errors
    /// As [`Spool::push`].
    pub fn finish(self) -> Result<NewBlob, Error> {
        let structure = Structures::row(&self.scanner.finish());
        Ok(self.writer.finish()?.with_structure(structure))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_mime::Structure;
    use estafette_storage::{Batch, CHUNK_BYTES, Settings};
    use std::sync::mpsc;

    #[test]
    fn a_message_comes_with_its_structure() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), Settings::default()).unwrap();
        let text = format!("Subject: large\r\n\r\n{}", "0123456789abcdef\r\n".repeat(CHUNK_BYTES / 8));
        let pieces: Vec<Bytes> = text.as_bytes().chunks(100_000).map(Bytes::copy_from_slice).collect();
        let mut spool = Spool::new(&store).unwrap();
        pieces.chunks(2).for_each(|part| spool.push(part).unwrap());
        let blob = spool.finish().unwrap();
        let hash = blob.hash();
        let mut batch = Batch::new();
        batch.hold_blobs(&[hash], b"log");
        batch.add_blob(blob);
        let (done, wait) = mpsc::channel();
        store.commit(batch, Vec::new(), move |result| done.send(result).unwrap());
        wait.recv().unwrap().unwrap();
        assert_eq!(store.blob(&hash).unwrap().unwrap().all().unwrap().concat(), text.as_bytes());
        // The structure can be read without the blob.
        let structures = Structures::default();
        let mut batch = Batch::new();
        batch.delete_range(estafette_storage::Family::Blob, Vec::new()..Vec::new());
        store.apply_batch(batch).unwrap();
        let found = structures.read(&store, &hash).unwrap().unwrap();
        assert_eq!(*found, Structure::of([text.as_bytes()]));
    }
}
