//! [`MessageSpool`]: writes a message that a method call composes, one chunk at a time.
//!
//! Invariant: the call's own thread never writes to the disk, so the call fails if the disk stalls.

use crate::context::Context;
use crate::error::OrFail;
use bytes::Bytes;
use estafette_jmap::Error;
use estafette_mailstore::{Error as StoreError, Spool, spooling};
use estafette_storage::{CHUNK_BYTES, NewBlob};

/// A message that is being written into the store.
pub(crate) struct MessageSpool<'a> {
    context: &'a Context,
    /// The beginning of a message that has at least one chunk.
    written: Option<Spool>,
    pending: Vec<Bytes>,
    pending_bytes: usize,
}

impl<'a> MessageSpool<'a> {
    pub(crate) fn new(context: &'a Context) -> MessageSpool<'a> {
        MessageSpool { context, written: None, pending: Vec::new(), pending_bytes: 0 }
    }

    /// Appends a piece of the message. Drop the spool after an error.
    pub(crate) fn push(&mut self, piece: Bytes) -> Result<(), Error> {
        self.pending_bytes += piece.len();
        self.pending.push(piece);
        if self.pending_bytes >= CHUNK_BYTES {
            let (mut spool, pieces) = self.take()?;
            self.written = Some(self.write(move || spool.push(&pieces).map(|()| spool))?);
        }
        Ok(())
    }

    /// Returns the finished message, ready to be proposed.
    pub(crate) fn finish(mut self) -> Result<NewBlob, Error> {
        // A message that is shorter than one chunk stays in memory.
        let is_in_memory = self.written.is_none();
        let (mut spool, pieces) = self.take()?;
        let finish = move || spool.push(&pieces).and_then(|()| spool.finish());
        if is_in_memory { finish().or_fail() } else { self.write(finish) }
    }

    /// Takes the spool, and the pieces that it still lacks.
    fn take(&mut self) -> Result<(Spool, Vec<Bytes>), Error> {
        let spool = match self.written.take() {
            Some(spool) => spool,
            None => Spool::new(self.context.mail().store()).or_fail()?,
        };
        self.pending_bytes = 0;
        Ok((spool, std::mem::take(&mut self.pending)))
    }

    fn write<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<T, StoreError> + Send + 'static,
    ) -> Result<T, Error> {
        self.context.wait(|mail| async move { spooling(mail.store(), work).await })?.or_fail()
    }
}
