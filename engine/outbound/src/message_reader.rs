//! Streams a queued message from the store, one chunk at a time, as the server accepts data.

use crate::dsn;
use bytes::Bytes;
use estafette_smtp::client::{Outgoing, Scanned};
use estafette_storage::{Blob, CHUNK_BYTES, Error as StorageError};
use estafette_types::Envelope;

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

    /// Scans the whole message for 8-bit data on a blocking thread. Returns `None` on a read error.
    pub(super) async fn scan(&self) -> Option<Scanned> {
        let (body, start) = (self.body.clone(), self.start);
        match tokio::task::spawn_blocking(move || scan(&body, start)).await {
            Ok(Ok(scanned)) => return Some(scanned),
            Ok(Err(error)) => unreadable(&error),
            Err(error) => unreadable(&error),
        }
        None
    }
}

fn unreadable(error: &dyn std::error::Error) {
    tracing::error!(%error, "cannot read a queued message");
}

fn scan(body: &Blob, start: u64) -> Result<Scanned, StorageError> {
    let (mut at, mut failed) = (start, None);
    let chunks = std::iter::from_fn(|| {
        let from = at;
        at = body.len().min(from.saturating_add(CHUNK_BYTES as u64));
        let read = (from < at).then(|| body.read(from..at))?;
        read.map_err(|error| failed = Some(error)).ok()
    });
    let mut scanning = Scanned::begin();
    chunks.for_each(|pieces| pieces.iter().for_each(|piece| scanning.see(piece)));
    match failed {
        Some(error) => Err(error),
        None => Ok(scanning.end()),
    }
}

fn length(pieces: &[Bytes]) -> u64 {
    pieces.iter().map(|piece| piece.len() as u64).sum()
}
