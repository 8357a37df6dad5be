//! Spools large blobs to disk as they arrive, so that a large message is never completely in
//! memory.
//!
//! The hash is known only at the end, so the chunks are written to a random location. The blob is
//! invisible until a commit ([`crate::Batch::add_blob`]) records that location under the hash. The
//! commit's fsync also covers the chunks, which precede it in the write-ahead log. If the same blob
//! is already stored intact, the spooled chunks are deleted.
//!
//! The internal column family tracks each location:
//!
//! - `0x03 ‖ location` → version and time (u64 BE, ms), from the first chunk until the commit.
//! - `0x04 ‖ location` → version, length (u64 BE) and hash, while the blob is stored.
//!
//! The writer and all commits of a blob share an [`Owner`]. When the last one is dropped, the
//! committer thread deletes any uncommitted chunks. After a crash, the next startup does. While an
//! owner exists, no blob with that hash is garbage-collected, so several commits can refer to it
//! safely.

use std::collections::HashMap;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use bytes::Bytes;
use parking_lot::Mutex;
use rocksdb::WriteBatch;

use crate::blob::{self, BlobHash, CHUNK_BYTES, LEN_MAX, Location, Stored, StoredChunk};
use crate::committer::Shared;
use crate::database::Database;
use crate::error::Error;
use crate::family::Family;
use crate::gc::within;
use crate::key::{Key, prefix_range};
use crate::new_blob::NewBlob;
use crate::packed;
use crate::store::now_ms;
use crate::stored::Blob;

pub(crate) const IN_FLIGHT: u8 = 0x03;
pub(crate) const FINALIZED: u8 = 0x04;
const VERSION: u8 = 1;
/// The approximate overhead of a chunk in a write batch.
const AROUND_BYTES: usize = 256;

/// Streams a blob to disk. Dropping it before [`SpoolWriter::finish`] deletes what was written.
pub struct SpoolWriter {
    owner: Arc<Owner>,
    hasher: blake3::Hasher,
    chunk: Vec<u8>,
    /// The stored form of `chunk`, if another node has packed it.
    value: Option<Bytes>,
    len: u64,
    /// Whether a chunk failed to be written, which leaves a gap.
    failed: bool,
}

impl SpoolWriter {
    pub(crate) fn new(shared: Arc<Shared>) -> Result<SpoolWriter, Error> {
        let mut location = [0; 32];
        getrandom::fill(&mut location).map_err(|_| Error::Random)?;
        Ok(SpoolWriter::at(location, shared))
    }

    pub(crate) fn at(location: [u8; 32], shared: Arc<Shared>) -> SpoolWriter {
        let owner = Owner { location: Location(location), chunks: AtomicU32::new(0), shared };
        owner.shared.owned.lock().insert(owner.location, None);
        let hasher = blake3::Hasher::new();
        SpoolWriter { owner: Arc::new(owner), hasher, chunk: Vec::new(), value: None, len: 0, failed: false }
    }

    /// Returns the number of bytes pushed so far.
    #[must_use]
    pub fn len(&self) -> u64 {
        self.len
    }

    /// Returns whether no bytes have been pushed.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Appends bytes, and packs and writes each completed chunk without an fsync. This call blocks.
    ///
    /// # Errors
    /// [`Error::Full`] if the disk is nearly full, [`Error::Busy`] if the spool is at its size
    /// limit, [`Error::Failed`] if the store has failed, or [`Error::Invalid`] if the blob is too
    /// long or an earlier call failed. Drop the writer after an error to free its space.
    pub fn push(&mut self, mut bytes: &[u8]) -> Result<(), Error> {
        self.grow(bytes.len())?;
        self.value = None;
        while !bytes.is_empty() {
            self.chunk.reserve_exact(CHUNK_BYTES - self.chunk.len());
            let (now, later) = bytes.split_at(bytes.len().min(CHUNK_BYTES - self.chunk.len()));
            self.chunk.extend_from_slice(now);
            bytes = later;
            if self.chunk.len() == CHUNK_BYTES {
                self.write_chunk()?;
            }
        }
        Ok(())
    }

    /// Appends a chunk that another node has packed. It is unpacked for the hash, and stored as it is.
    /// This call blocks.
    ///
    /// # Errors
    /// As for [`SpoolWriter::push`], or [`Error::Invalid`] if the chunk cannot be unpacked or follows
    /// an incomplete one.
    pub fn push_stored(&mut self, chunk: StoredChunk) -> Result<(), Error> {
        if !self.chunk.is_empty() {
            return Err(Error::Invalid { reason: "a received chunk follows an incomplete one" });
        }
        let original = chunk.original()?;
        self.grow(original.len())?;
        self.chunk = original.into();
        self.value = Some(chunk.value);
        if self.chunk.len() == CHUNK_BYTES { self.write_chunk() } else { Ok(()) }
    }

    fn grow(&mut self, bytes: usize) -> Result<(), Error> {
        self.check()?;
        self.len = self.len.saturating_add(bytes as u64);
        if self.len > LEN_MAX { Err(Error::Invalid { reason: "blob too long" }) } else { Ok(()) }
    }

    /// Returns the stored form of the current chunk.
    fn take_value(&mut self) -> Bytes {
        self.value.take().unwrap_or_else(|| packed::pack(&self.chunk, self.owner.chunks().into()))
    }

    /// Writes the last chunk and returns the blob, ready to commit. A blob shorter than one chunk
    /// stays in memory. This call blocks.
    ///
    /// # Errors
    /// As for [`SpoolWriter::push`].
    pub fn finish(mut self) -> Result<NewBlob, Error> {
        fail::fail_point!("storage::spool", |_| Err(Error::Invalid { reason: "failpoint" }));
        self.check()?;
        if self.owner.chunks() == 0 {
            let value = self.take_value();
            return Ok(NewBlob::of_chunk(self.chunk.into(), value));
        }
        if !self.chunk.is_empty() {
            self.write_chunk()?;
        }
        let hash = BlobHash(self.hasher.finalize().into());
        self.owner.shared.owned.lock().insert(self.owner.location, Some(hash));
        // The result is recorded, so that the committer need not read a large duplicate.
        if let Ok(Some(stored)) = Blob::find(&self.owner.shared.database, &hash) {
            let _ = stored.probe();
        }
        Ok(NewBlob::spooled(hash, self.len, self.owner))
    }

    fn check(&self) -> Result<(), Error> {
        if self.failed {
            Err(Error::Invalid { reason: "an earlier chunk of the blob failed to be written" })
        } else {
            Ok(())
        }
    }

    fn write_chunk(&mut self) -> Result<(), Error> {
        self.failed = true;
        self.try_write_chunk()?;
        self.failed = false;
        Ok(())
    }

    fn try_write_chunk(&mut self) -> Result<(), Error> {
        let value = self.take_value();
        let shared = &self.owner.shared;
        let number = self.owner.chunks();
        shared.check()?;
        if shared.space.is_low() {
            return Err(shared.space.full());
        }
        // Count the chunk first, so that cleanup deletes it whether or not the write succeeded.
        self.owner.reserve_chunk()?;
        let mut out = WriteBatch::with_capacity_bytes(value.len() + AROUND_BYTES);
        let database = &shared.database;
        let location = &self.owner.location;
        if number == 0 {
            out.put_cf(database.internal(), internal_key(IN_FLIGHT, location), blob::encode_u64(now_ms()));
        }
        out.put_cf(database.handle(Family::Blob), blob::chunk_key(location, number), value);
        shared.write_unsynced(out)?;
        // Hash the chunk while it is still in the CPU cache.
        self.hasher.update(&self.chunk);
        self.chunk.clear();
        Ok(())
    }
}

impl fmt::Debug for SpoolWriter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SpoolWriter({} bytes)", self.len)
    }
}

/// Keeps a spooled blob alive. Dropping it schedules the deletion of uncommitted chunks.
pub(crate) struct Owner {
    location: Location,
    chunks: AtomicU32,
    shared: Arc<Shared>,
}

/// A spooled blob that has no owner.
pub(crate) struct Abandoned {
    pub(crate) location: Location,
    /// The number of chunks, which is unknown after a crash.
    pub(crate) chunks: Option<u32>,
}

impl Abandoned {
    /// Returns the approximate size in bytes.
    pub(crate) fn bytes(&self) -> Option<u64> {
        self.chunks.map(bytes_of)
    }
}

fn bytes_of(chunks: u32) -> u64 {
    u64::from(chunks) * CHUNK_BYTES as u64
}

impl fmt::Debug for Owner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Owner({:?})", self.location)
    }
}

impl Drop for Owner {
    fn drop(&mut self) {
        let chunks = self.chunks();
        self.shared.spool_bytes.fetch_sub(bytes_of(chunks), Ordering::Relaxed);
        self.shared.abandon(Abandoned { location: self.location, chunks: Some(chunks) });
    }
}

impl Owner {
    /// Returns the number of chunks. Only the writer increases it.
    fn chunks(&self) -> u32 {
        self.chunks.load(Ordering::Relaxed)
    }

    /// Counts one more chunk against the spool's size limit.
    fn reserve_chunk(&self) -> Result<(), Error> {
        let one = bytes_of(1);
        let most = self.shared.spool_max_bytes;
        let before = self.shared.spool_bytes.fetch_add(one, Ordering::Relaxed);
        if before.saturating_add(one) > most {
            self.shared.spool_bytes.fetch_sub(one, Ordering::Relaxed);
            return Err(Error::Busy { bytes: before, most_bytes: most });
        }
        self.chunks.fetch_add(1, Ordering::Relaxed);
        Ok(())
    }

    /// Appends the rows that publish the blob under its hash, which must not be stored yet.
    ///
    /// # Errors
    /// [`Error::Damaged`] if the spooled chunks are gone, which must not happen while an owner
    /// exists.
    pub(crate) fn take(
        &self,
        database: &Database,
        out: &mut WriteBatch,
        hash: &BlobHash,
        stored: &Stored,
    ) -> Result<(), Error> {
        let in_flight = internal_key(IN_FLIGHT, &self.location);
        if database.db().get_pinned_cf(database.internal(), in_flight)?.is_none() {
            return Err(Error::damaged(format!("blob {hash}"), "the spooled chunks are missing"));
        }
        let finalized = Finalized { len: stored.len, hash: *hash };
        out.delete_cf(database.internal(), in_flight);
        out.put_cf(database.internal(), internal_key(FINALIZED, &self.location), finalized.encode());
        out.put_cf(database.handle(Family::BlobRef), hash.0, stored.encode(hash));
        Ok(())
    }

    /// Returns whether no commit has taken the spooled chunks yet.
    pub(crate) fn is_uncommitted(&self) -> bool {
        let database = &self.shared.database;
        let key = internal_key(IN_FLIGHT, &self.location);
        matches!(database.db().get_pinned_cf(database.internal(), key), Ok(Some(_)))
    }

    pub(crate) fn location(&self) -> Location {
        self.location
    }

    /// Returns a handle to the spooled chunks, whether or not they are committed.
    pub(crate) fn blob(&self, hash: BlobHash, len: u64) -> Blob {
        Blob::at(&self.shared.database, hash, len, self.location)
    }
}

/// The locations that have an owner, with the blob's hash once it is known.
pub(crate) type Owned = Mutex<HashMap<Location, Option<BlobHash>>>;

/// The internal row of a location whose blob has been committed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Finalized {
    pub(crate) len: u64,
    pub(crate) hash: BlobHash,
}

impl Finalized {
    fn encode(&self) -> Vec<u8> {
        [&[VERSION], &self.len.to_be_bytes()[..], &self.hash.0].concat()
    }

    pub(crate) fn decode(value: &[u8]) -> Option<Finalized> {
        let (len, hash) = value.strip_prefix(&[VERSION])?.split_first_chunk::<8>()?;
        Some(Finalized { len: u64::from_be_bytes(*len), hash: BlobHash::from_slice(hash)? })
    }
}

pub(crate) fn internal_key(kind: u8, location: &Location) -> [u8; 33] {
    let mut key = [kind; 33];
    let (_, right) = key.split_at_mut(1);
    right.copy_from_slice(&location.0);
    key
}

/// Returns the spooled blobs that were uncommitted when the store last closed.
pub(crate) fn find_abandoned(database: &Database) -> Result<Vec<Abandoned>, Error> {
    let range = prefix_range(&Key::new().u8(IN_FLIGHT).build());
    let mut rows = database.db().raw_iterator_cf_opt(database.internal(), within(range));
    rows.seek_to_first();
    let mut abandoned = Vec::new();
    while let Some(key) = rows.key() {
        let location = key.get(1..).and_then(|location| location.try_into().ok()).map(Location);
        abandoned.extend(location.map(|location| Abandoned { location, chunks: None }));
        rows.next();
    }
    rows.status()?;
    Ok(abandoned)
}

/// Deletes the uncommitted chunks at a location without reading them. Returns false if there are
/// none.
pub(crate) fn remove(
    database: &Database,
    out: &mut WriteBatch,
    abandoned: &Abandoned,
) -> Result<bool, Error> {
    let in_flight = internal_key(IN_FLIGHT, &abandoned.location);
    if database.db().get_pinned_cf(database.internal(), in_flight)?.is_none() {
        return Ok(false);
    }
    let blob = database.handle(Family::Blob);
    match abandoned.chunks {
        Some(chunks) => {
            (0..chunks).for_each(|number| out.delete_cf(blob, blob::chunk_key(&abandoned.location, number)));
        }
        // A range tombstone slows down all readers, so it is used only after a crash.
        None => {
            let range = prefix_range(&abandoned.location.0);
            out.delete_range_cf(blob, range.start, range.end);
        }
    }
    out.delete_cf(database.internal(), in_flight);
    Ok(true)
}
