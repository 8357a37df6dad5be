//! Spools large blobs to disk as they arrive, so that a large message is never completely in
//! memory.
//!
//! The hash is known only at the end, so the chunks are written to a random location. The blob is
//! invisible until a commit ([`crate::Batch::add_blob`]) records that location under the hash. The
//! writer syncs its content file before it returns the blob. Without content files, the commit's fsync
//! covers the chunks, which precede it in the write-ahead log. If the same blob is already stored intact,
//! the spooled chunks are deleted.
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

use parking_lot::Mutex;
use rocksdb::WriteBatch;

use crate::blob::{self, BlobHash, CHUNK_BYTES, ChunkWrites, LEN_MAX, Location, Stored, StoredChunk};
use crate::committer::Shared;
use crate::content::append::Appended;
use crate::database::Database;
use crate::error::Error;
use crate::family::Family;
use crate::gc::{Emptied, within};
use crate::key::{Key, prefix_range};
use crate::new_blob::NewBlob;
use crate::store::now_ms;
use crate::stored::Blob;

pub(crate) const IN_FLIGHT: u8 = 0x03;
pub(crate) const FINALIZED: u8 = 0x04;
const VERSION: u8 = 1;
/// A writer syncs the content file once this much is unsynced, so that no single sync takes long.
const UNSYNCED_MAX_BYTES: u64 = 16 * 1024 * 1024;

/// Streams a blob to disk. Dropping it before [`SpoolWriter::finish`] deletes what was written.
pub struct SpoolWriter {
    owner: Arc<Owner>,
    /// The hash of the written chunks. It is `None` once a chunk was taken without being unpacked.
    hasher: Option<blake3::Hasher>,
    /// The original bytes of the current chunk, as far as they are known.
    chunk: Vec<u8>,
    /// The stored form of the current chunk, if another node has packed it.
    received: Option<StoredChunk>,
    len: u64,
    /// Whether the chunks go to content files. All chunks of a blob are kept in the same way.
    is_in_files: bool,
    /// The end of the last chunk in its content file.
    appended: Option<Appended>,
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
        let is_in_files = shared.database.content().is_enabled();
        let owner = Owner { location: Location(location), chunks: AtomicU32::new(0), shared };
        owner.shared.owned.lock().insert(owner.location, None);
        SpoolWriter {
            owner: Arc::new(owner),
            hasher: Some(blake3::Hasher::new()),
            chunk: Vec::new(),
            received: None,
            len: 0,
            is_in_files,
            appended: None,
            failed: false,
        }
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

    /// Appends bytes, and packs and writes each completed chunk. This call blocks.
    ///
    /// # Errors
    /// [`Error::Full`] if the disk is nearly full, [`Error::Busy`] if the spool is at its size
    /// limit, [`Error::Failed`] if the store has failed, or [`Error::Invalid`] if the blob is too
    /// long, an earlier call failed, or the bytes follow an incomplete chunk from another node. Drop the
    /// writer after an error to free its space.
    pub fn push(&mut self, mut bytes: &[u8]) -> Result<(), Error> {
        if self.received.is_some() {
            return Err(Error::Invalid { reason: "bytes follow an incomplete received chunk" });
        }
        self.grow(bytes.len() as u64)?;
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
        self.require_chunk_start()?;
        self.chunk = chunk.original()?.into();
        self.take_received(chunk)
    }

    /// Like [`SpoolWriter::push_stored`], but verifies the chunk by its checksum and does not unpack it.
    /// The blob must then be ended by [`SpoolWriter::finish_as`].
    ///
    /// # Errors
    /// As for [`SpoolWriter::push`], or [`Error::Invalid`] if the chunk does not match its checksum or
    /// follows an incomplete one.
    pub fn push_packed(&mut self, chunk: StoredChunk) -> Result<(), Error> {
        self.require_chunk_start()?;
        chunk.check()?;
        self.hasher = None;
        self.take_received(chunk)
    }

    fn require_chunk_start(&self) -> Result<(), Error> {
        if self.has_incomplete_chunk() {
            Err(Error::Invalid { reason: "a received chunk follows an incomplete one" })
        } else {
            Ok(())
        }
    }

    fn has_incomplete_chunk(&self) -> bool {
        !self.len.is_multiple_of(CHUNK_BYTES as u64)
    }

    fn take_received(&mut self, chunk: StoredChunk) -> Result<(), Error> {
        self.grow(chunk.len)?;
        let is_complete = chunk.len == CHUNK_BYTES as u64;
        self.received = (chunk.len > 0).then_some(chunk);
        if is_complete { self.write_chunk() } else { Ok(()) }
    }

    fn grow(&mut self, bytes: u64) -> Result<(), Error> {
        self.check()?;
        self.len = self.len.saturating_add(bytes);
        if self.len > LEN_MAX { Err(Error::Invalid { reason: "blob too long" }) } else { Ok(()) }
    }

    /// Returns the stored form of the current chunk.
    fn take_chunk(&mut self) -> StoredChunk {
        self.received.take().unwrap_or_else(|| StoredChunk::pack(&self.chunk, self.owner.chunks().into()))
    }

    /// Writes the last chunk, syncs the content, and returns the blob, ready to commit. A blob shorter
    /// than one chunk stays in memory. This call blocks.
    ///
    /// # Errors
    /// As for [`SpoolWriter::push`], or [`Error::Invalid`] after [`SpoolWriter::push_packed`].
    pub fn finish(self) -> Result<NewBlob, Error> {
        self.end(None)
    }

    /// Like [`SpoolWriter::finish`], for a blob whose sender says that it has this hash. The blob gets
    /// that hash only if its chunks were not unpacked. The caller therefore compares the two.
    ///
    /// # Errors
    /// As for [`SpoolWriter::push`].
    pub fn finish_as(self, hash: BlobHash) -> Result<NewBlob, Error> {
        self.end(Some(hash))
    }

    fn end(mut self, claimed: Option<BlobHash>) -> Result<NewBlob, Error> {
        fail::fail_point!("storage::spool", |_| Err(Error::Invalid { reason: "failpoint" }));
        self.check()?;
        let claimed = claimed.ok_or(Error::Invalid { reason: "the hash of a received blob is unknown" });
        if self.owner.chunks() == 0 {
            let chunk = self.take_chunk();
            return match self.hasher {
                Some(_) => Ok(NewBlob::of_chunk(self.chunk.into(), chunk)),
                None => NewBlob::from_packed(claimed?, chunk),
            };
        }
        if self.has_incomplete_chunk() {
            self.write_chunk()?;
        }
        let hash = self.hasher.map_or(claimed, |hasher| Ok(BlobHash(hasher.finalize().into())))?;
        let shared = &self.owner.shared;
        if let Some(appended) = &self.appended {
            appended.sync(shared)?;
        }
        shared.owned.lock().insert(self.owner.location, Some(hash));
        // The result is recorded, so that the committer need not read a large duplicate.
        if let Ok(Some(stored)) = Blob::find(&shared.database, &hash) {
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
        let chunk = self.take_chunk();
        // Hash the chunk while it is still in the CPU cache.
        if let Some(hasher) = &mut self.hasher {
            hasher.update(&self.chunk);
        }
        self.chunk.clear();
        let shared = &self.owner.shared;
        let number = self.owner.chunks();
        shared.check()?;
        if shared.space.is_low() {
            return Err(shared.space.full());
        }
        // Count the chunk first, so that cleanup deletes it whether or not the write succeeded.
        self.owner.reserve_chunk()?;
        let database = &shared.database;
        let location = &self.owner.location;
        let mut out = WriteBatch::default();
        if number == 0 {
            out.put_cf(database.internal(), internal_key(IN_FLIGHT, location), blob::encode_u64(now_ms()));
        }
        if !self.is_in_files {
            let mut writes = ChunkWrites::new(database, out, None);
            writes.put(location, number, &chunk);
            return shared.write_unsynced(writes.out);
        }
        let mut appender = shared.spool_appender.lock();
        let mut append = appender.begin(shared)?;
        append.add(database, &mut out, location, number, &chunk);
        let appended = self.appended.insert(appender.spool(shared, &append, out)?);
        let is_sync_due = appender.unsynced_bytes() >= UNSYNCED_MAX_BYTES;
        drop(appender);
        if is_sync_due { appended.sync(shared) } else { Ok(()) }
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

/// Deletes the uncommitted chunks at a location without reading them. Returns `None` if there are none.
pub(crate) fn remove(writes: &mut ChunkWrites<'_>, abandoned: &Abandoned) -> Result<Option<Emptied>, Error> {
    let database = writes.database;
    let location = abandoned.location;
    let in_flight = internal_key(IN_FLIGHT, &location);
    if database.db().get_pinned_cf(database.internal(), in_flight)?.is_none() {
        return Ok(None);
    }
    let was_in_files = writes.delete(&location, 0)?;
    match abandoned.chunks {
        Some(chunks) => (1..chunks).try_for_each(|number| writes.delete(&location, number).map(drop))?,
        // After a crash, the first number without a row is the end.
        None if was_in_files => {
            for number in 1..u32::MAX {
                if !writes.delete(&location, number)? {
                    break;
                }
            }
        }
        // A range tombstone slows down all readers, so it is used only after a crash.
        None => {
            let range = prefix_range(&location.0);
            writes.out.delete_range_cf(database.handle(Family::Blob), range.start, range.end);
        }
    }
    writes.out.delete_cf(database.internal(), in_flight);
    Ok(Some(Emptied { location, bytes: abandoned.chunks.map(bytes_of), was_in_files }))
}
