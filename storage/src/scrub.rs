//! The scrub, which verifies every blob against its hash. It works in steps, so that the caller
//! controls its rate.
//!
//! It runs concurrently with other work, and tolerates blobs that are added or deleted meanwhile.
//! It does not fill the block cache with content, and a blob that a cache holds is not read from the disk.
//! It records corrupt blobs ([`Store::damaged`]) and missing ones ([`Store::missing`]). Repair is
//! up to the caller.

use std::fmt;

use crate::batch::Batch;
use crate::blob::{BlobHash, BlobState, CHUNK_BYTES, chunks};
use crate::error::Error;
use crate::family::Family;
use crate::gc::{Referrers, within};
use crate::key::successor;
use crate::new_blob::NewBlob;
use crate::store::Store;
use crate::stored::Blob;

/// The maximum number of blobs in one step, however small they are.
const STEP_BLOBS: u64 = 4096;

/// A scrub in progress. To resume it later, pass [`Scrub::after`] to [`Store::scrub`].
pub struct Scrub {
    store: Store,
    after: Option<BlobHash>,
    /// The blob that is partly read.
    current: Option<Reading>,
}

struct Reading {
    blob: Blob,
    hasher: blake3::Hasher,
    chunk: u64,
}

/// The result of one step of a scrub.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Scrubbed {
    /// The number of blobs verified as intact.
    pub blobs: u64,
    /// The number of bytes read.
    pub bytes: u64,
    /// The number of blobs that do not match their hash or cannot be read.
    pub damaged: u64,
    /// The number of blobs that are referenced but not stored.
    pub missing: u64,
    /// Whether the scrub has reached the last blob.
    pub ended: bool,
}

/// The state of the next hash in `blob_ref`.
enum Next {
    Blob(Blob),
    Missing(BlobHash),
    /// The blob is referenced and not stored, but was not recorded as missing.
    Unlisted(BlobHash),
    Unreadable(BlobHash),
    /// Only zero counts of a deleted blob remain.
    Nothing(BlobHash),
}

impl Scrub {
    pub(crate) fn new(store: Store, after: Option<BlobHash>) -> Scrub {
        Scrub { store, after, current: None }
    }

    /// Returns the last blob that was completely checked. It is a valid resume point even after a
    /// restart.
    #[must_use]
    pub fn after(&self) -> Option<BlobHash> {
        self.after
    }

    /// Returns how far the scrub has come, from 0 at the first hash to `u64::MAX` at the last. Hashes are
    /// spread evenly, so this is also its share of all blobs.
    #[must_use]
    pub fn position(&self) -> u64 {
        let hash = self.current.as_ref().map(|reading| reading.blob.hash()).or(self.after);
        hash.and_then(|hash| hash.0.first_chunk().copied()).map_or(0, u64::from_be_bytes)
    }

    /// Verifies about `max_bytes` more, which it may exceed by one chunk. Corrupt blobs are counted
    /// in the result. This call blocks.
    ///
    /// # Errors
    /// An error from reading `blob_ref`, or [`Error::Failed`] or [`Error::Closed`] if a blob cannot
    /// be recorded as missing.
    pub fn step(&mut self, max_bytes: u64) -> Result<Scrubbed, Error> {
        let mut done = Scrubbed::default();
        let mut looked = 0;
        while looked < STEP_BLOBS {
            if !self.read_on(max_bytes, &mut done)? {
                break;
            }
            looked += 1;
            match self.next()? {
                None => {
                    done.ended = true;
                    break;
                }
                Some(Next::Blob(blob)) => {
                    self.current = Some(Reading { blob, hasher: blake3::Hasher::new(), chunk: 0 });
                    continue;
                }
                Some(next) => self.note(&next, &mut done)?,
            }
        }
        Ok(done)
    }

    /// Continues reading the current blob. Returns false once the byte budget is used up.
    fn read_on(&mut self, max_bytes: u64, done: &mut Scrubbed) -> Result<bool, Error> {
        let Some(reading) = &mut self.current else { return Ok(done.bytes < max_bytes) };
        let result = loop {
            if reading.chunk == u64::from(chunks(reading.blob.len())) {
                break reading.blob.check_hash(BlobHash(reading.hasher.finalize().into()));
            }
            if done.bytes >= max_bytes {
                return Ok(false);
            }
            match reading.blob.chunk(reading.chunk) {
                Ok(chunk) => {
                    reading.hasher.update(&chunk);
                    reading.chunk += 1;
                    done.bytes += chunk.len() as u64;
                }
                Err(error) => {
                    done.bytes += CHUNK_BYTES as u64;
                    break Err(error);
                }
            }
        };
        self.after = Some(reading.blob.hash());
        self.current = None;
        match result {
            Ok(()) => done.blobs += 1,
            Err(Error::Damaged { .. }) => done.damaged += 1,
            // The blob was garbage-collected in the meantime.
            Err(Error::Missing { .. }) => {}
            Err(error) => return Err(error),
        }
        Ok(done.bytes < max_bytes)
    }

    /// Handles a hash that has no stored blob.
    fn note(&mut self, next: &Next, done: &mut Scrubbed) -> Result<(), Error> {
        match next {
            Next::Missing(_) => done.missing += 1,
            Next::Unlisted(hash) => {
                done.missing += 1;
                tracing::error!(blob = %hash, "referenced blob is missing");
                let mut batch = Batch::new();
                batch.add_blob(NewBlob::absent(*hash, None));
                self.store.commit_and_wait(batch)?;
            }
            Next::Unreadable(hash) => {
                done.damaged += 1;
                tracing::error!(blob = %hash, "cannot decode blob metadata");
            }
            Next::Nothing(_) | Next::Blob(_) => {}
        }
        if let Next::Missing(hash) | Next::Unlisted(hash) | Next::Unreadable(hash) | Next::Nothing(hash) =
            next
        {
            self.after = Some(*hash);
        }
        Ok(())
    }

    /// Returns the next hash after the resume point, or `None` at the end.
    fn next(&self) -> Result<Option<Next>, Error> {
        let start = self.after.map(|hash| successor(&hash.0));
        if start.as_ref().is_some_and(Vec::is_empty) {
            return Ok(None);
        }
        let database = self.store.database();
        let options = within(start.unwrap_or_default()..Vec::new());
        let mut rows = database.db().raw_iterator_cf_opt(database.handle(Family::BlobRef), options);
        rows.seek_to_first();
        let Some(hash) = rows.key().and_then(|key| key.first_chunk::<32>()).map(|hash| BlobHash(*hash))
        else {
            rows.status()?;
            return Ok(None);
        };
        let mut known = Some(BlobState::Nothing);
        let mut referrers = Referrers::default();
        while let Some((key, value)) = rows.item().filter(|(key, _)| key.starts_with(&hash.0)) {
            match key.get(hash.0.len()..).filter(|rest| !rest.is_empty()) {
                None => known = BlobState::decode(&hash, value),
                Some(rest) if referrers.take(rest, value).is_none() => known = None,
                Some(_) => {}
            }
            rows.next();
        }
        rows.status()?;
        let is_referenced = referrers.references.iter().any(|(_, number)| *number > 0);
        Ok(Some(match known {
            None => Next::Unreadable(hash),
            Some(BlobState::Stored(stored)) => {
                Next::Blob(Blob::at(database, hash, stored.len, stored.location).uncached())
            }
            Some(BlobState::Missing) => Next::Missing(hash),
            Some(BlobState::Nothing) if is_referenced => Next::Unlisted(hash),
            Some(BlobState::Nothing) => Next::Nothing(hash),
        }))
    }
}

impl fmt::Debug for Scrub {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Scrub").field("after", &self.after).finish()
    }
}
