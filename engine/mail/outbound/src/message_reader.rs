//! Streams a queued message from the store, one chunk at a time, as the server accepts data.

use crate::convert::{Survey, Surveying};
use crate::dsn;
use bytes::Bytes;
use estafette_dkim::Digester;
use estafette_node::admission::Permit;
use estafette_smtp::client::Outgoing;
use estafette_storage::{Blob, CHUNK_BYTES, Error as StorageError};
use estafette_types::Envelope;
use tokio::task::JoinError;

/// The bytes of a message that are buffered during sending: one chunk being read and one being
/// written.
pub(super) const HELD_BYTES: u64 = 2 * CHUNK_BYTES as u64;

/// A read position in a message. The leading Return-Path header is skipped.
pub(super) struct MessageReader {
    body: Blob,
    start: u64,
    at: u64,
}

impl MessageReader {
    /// Reads the first chunk, and returns it as an outgoing message with a reader for the rest.
    ///
    /// # Errors
    /// Fails if the store cannot be read.
    pub(super) fn open(body: &Blob, envelope: Envelope) -> Result<(Outgoing, MessageReader), StorageError> {
        let first = body.read(0..CHUNK_BYTES as u64)?;
        let at = length(&first);
        let first = dsn::without_return_path(first);
        let start = at.saturating_sub(length(&first));
        let rest = body.len().saturating_sub(at);
        let message = Outgoing { rest, ..Outgoing::new(envelope, first) };
        Ok((message, MessageReader { body: body.clone(), start, at }))
    }

    /// Reads the next chunk. Returns no pieces on a read error.
    pub(super) fn read(&mut self) -> Vec<Bytes> {
        match self.body.read(self.at..self.at.saturating_add(CHUNK_BYTES as u64)) {
            Ok(pieces) => {
                self.at = self.at.saturating_add(length(&pieces));
                pieces
            }
            Err(error) => {
                unreadable(&error);
                Vec::new()
            }
        }
    }

    /// Replaces the first `old_bytes` of `message`, which this reader continues, by `new`. Returns `None`
    /// on a read error.
    pub(super) fn replace_beginning(
        &mut self,
        message: &mut Outgoing,
        old_bytes: usize,
        new: Bytes,
    ) -> Option<()> {
        while message.rest > 0 && length(&message.body) < old_bytes as u64 {
            let pieces = self.read();
            if length(&pieces) == 0 {
                return None;
            }
            message.rest = message.rest.saturating_sub(length(&pieces));
            message.body.extend(pieces);
        }
        let mut left = old_bytes;
        for piece in &mut message.body {
            let dropped = left.min(piece.len());
            *piece = piece.slice(dropped..);
            left = left.saturating_sub(dropped);
        }
        message.body.retain(|piece| !piece.is_empty());
        message.body.insert(0, new);
        Some(())
    }

    /// Scans the whole message, on a blocking thread if it is large. Returns `None` on a read error.
    pub(super) async fn survey(&self) -> Option<Survey> {
        let body = self.body.clone();
        let start = self.start;
        if body.len() <= CHUNK_BYTES as u64 {
            return survey(&body, start).inspect_err(|error| unreadable(error)).ok();
        }
        blocking(move || survey(&body, start)).await
    }

    /// Hashes `message` for DKIM, on a blocking thread if it is large. It is either complete in
    /// memory, or the beginning that this reader continues. Returns `None` on a read error.
    pub(super) async fn digest(&self, message: &Outgoing) -> Option<Digester> {
        let start = message.body.clone();
        let body = self.body.clone();
        let rest = self.at..self.at + message.rest;
        let digest = move || {
            let mut digester = Digester::default();
            start.iter().for_each(|piece| digester.update(piece));
            for from in rest.clone().step_by(CHUNK_BYTES) {
                let pieces = body.read(from..rest.end.min(from.saturating_add(CHUNK_BYTES as u64)))?;
                pieces.iter().for_each(|piece| digester.update(piece));
            }
            Ok(digester)
        };
        if message.size() <= CHUNK_BYTES as u64 {
            return digest().inspect_err(|error| unreadable(error)).ok();
        }
        blocking(digest).await
    }

    /// Applies `convert` to the whole message on a blocking thread. Returns `None` on a read error.
    pub(super) async fn converted(
        &self,
        permit: &Permit,
        convert: impl FnOnce(&[u8]) -> Vec<u8> + Send + 'static,
    ) -> Option<Bytes> {
        let body = self.body.clone();
        let start = self.start;
        let converting = permit.run(move || {
            let whole = body.read(start..body.len())?.concat();
            Ok(convert(&whole).into())
        });
        logged(converting.await)
    }
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, StorageError> + Send + 'static,
) -> Option<T> {
    logged(tokio::task::spawn_blocking(work).await)
}

fn logged<T>(result: Result<Result<T, StorageError>, JoinError>) -> Option<T> {
    match result {
        Ok(Ok(done)) => return Some(done),
        Ok(Err(error)) => unreadable(&error),
        Err(error) => unreadable(&error),
    }
    None
}

fn unreadable(error: &dyn std::error::Error) {
    tracing::error!(%error, "cannot read a queued message");
}

fn survey(body: &Blob, start: u64) -> Result<Survey, StorageError> {
    let mut surveying = Surveying::default();
    for from in (start..body.len()).step_by(CHUNK_BYTES) {
        let pieces = body.read(from..body.len().min(from.saturating_add(CHUNK_BYTES as u64)))?;
        pieces.iter().for_each(|piece| surveying.see(piece));
    }
    Ok(surveying.end())
}

fn length(pieces: &[Bytes]) -> u64 {
    pieces.iter().map(|piece| piece.len() as u64).sum()
}
