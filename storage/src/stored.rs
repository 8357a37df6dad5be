//! Reads stored blobs, completely or by range.
//!
//! A read unpacks only the segments that its range touches ([`crate::packed`]). The first complete
//! read of a blob from disk after startup verifies its hash. Each segment has a checksum, and so does
//! the stored form of each chunk. A mismatch fails the read with an error that names the blob, and is
//! recorded ([`crate::Store::damaged`]). Bytes that fail a check are never returned. See decision 014.

use std::fmt;
use std::ops::Range;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;

use crate::blob::{BlobHash, BlobState, CHUNK_BYTES, Location, chunk_key, chunk_len, chunks, offset};
use crate::blob_cache::Cached;
use crate::content::Extent;
use crate::database::Database;
use crate::error::{self, Error};
use crate::family::Family;
use crate::packed::{self, Span};
use crate::read::Pinned;
use crate::unpacked::KEPT_MAX_BYTES;

/// Longer blobs bypass the block cache, because a few of them would evict everything else.
const CACHED_MAX_BYTES: u64 = 128 * 1024;

/// A handle to a stored or [cached](crate::Store::cache_blob) blob. The content is read only on demand.
#[derive(Clone)]
pub struct Blob {
    database: Arc<Database>,
    hash: BlobHash,
    len: u64,
    /// The location of the chunks, resolved on first use.
    location: OnceLock<Location>,
    /// Whether reads fill the block cache.
    is_cached: bool,
    /// The content, if it comes from the cache of blobs that are kept elsewhere.
    copy: Option<Arc<Cached>>,
}

impl Blob {
    pub(crate) fn find(database: &Arc<Database>, hash: &BlobHash) -> Result<Option<Blob>, Error> {
        let known = BlobState::find(database, hash)?;
        Ok(known.stored().map(|stored| Blob::at(database, *hash, stored.len, stored.location)))
    }

    pub(crate) fn from_cache(database: &Arc<Database>, hash: BlobHash) -> Option<Blob> {
        let copy = database.blob_cache().get(&hash)?;
        let handle = Blob::new(database, hash, copy.len);
        Some(Blob { copy: Some(copy), ..handle })
    }

    /// Creates a handle from a hash and a length, without a lookup in the database.
    pub(crate) fn with_hash(database: &Arc<Database>, hash: BlobHash, len: u64) -> Blob {
        Blob::from_cache(database, hash).unwrap_or_else(|| Blob::new(database, hash, len))
    }

    fn new(database: &Arc<Database>, hash: BlobHash, len: u64) -> Blob {
        // A blob shorter than one chunk is never spooled, so its location is its hash.
        let known = len < CHUNK_BYTES as u64;
        let location = if known { OnceLock::from(Location::from(hash)) } else { OnceLock::new() };
        Blob {
            database: Arc::clone(database),
            hash,
            len,
            location,
            is_cached: len <= CACHED_MAX_BYTES,
            copy: None,
        }
    }

    /// Creates a handle to a blob whose location is known.
    pub(crate) fn at(database: &Arc<Database>, hash: BlobHash, len: u64, location: Location) -> Blob {
        Blob { location: OnceLock::from(location), ..Blob::new(database, hash, len) }
    }

    /// Makes reads bypass the block cache.
    pub(crate) fn uncached(self) -> Blob {
        Blob { is_cached: false, ..self }
    }

    fn location(&self) -> Result<Location, Error> {
        if let Some(location) = self.location.get() {
            return Ok(*location);
        }
        let stored = BlobState::find(&self.database, &self.hash)?.stored();
        let location = stored.ok_or(Error::Missing { hash: self.hash })?.location;
        Ok(*self.location.get_or_init(|| location))
    }

    /// Returns the hash of the blob.
    #[must_use]
    pub fn hash(&self) -> BlobHash {
        self.hash
    }

    /// Returns whether the content comes from [`crate::Store::cache_blob`], and may not be stored.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        self.copy.is_some()
    }

    /// Returns the length in bytes.
    #[must_use]
    pub fn len(&self) -> u64 {
        self.len
    }

    /// Returns whether the length is 0.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Reads a byte range, clamped to the length of the blob. Only the necessary chunks are read,
    /// and the returned buffers may pin RocksDB's memory.
    ///
    /// # Errors
    /// [`Error::Missing`] if the blob is not stored. [`Error::Damaged`] if a chunk is absent or has
    /// a wrong length or checksum, or if a completely read blob does not match its hash.
    pub fn read(&self, range: Range<u64>) -> Result<Vec<Bytes>, Error> {
        let end = range.end.min(self.len);
        let mut at = range.start;
        let mut pieces = Vec::new();
        while at < end {
            let number = at / CHUNK_BYTES as u64;
            let chunk_start = number * CHUNK_BYTES as u64;
            let within = offset(at - chunk_start)..chunk_len(end, number);
            at = chunk_start + within.end as u64;
            pieces.push(self.read_within(number, &within)?);
        }
        if range.start == 0 && end == self.len && pieces.len() > 1 {
            self.verify_once(&pieces)?;
        }
        Ok(pieces)
    }

    /// Reads the whole blob.
    ///
    /// # Errors
    /// As for [`Blob::read`].
    pub fn all(&self) -> Result<Vec<Bytes>, Error> {
        self.read(0..self.len)
    }

    /// Reads the blob chunk by chunk and verifies its hash, even if it was verified before.
    ///
    /// # Errors
    /// As for [`Blob::read`].
    pub fn verify(&self) -> Result<(), Error> {
        let mut hasher = blake3::Hasher::new();
        for number in 0..u64::from(chunks(self.len)) {
            hasher.update(&self.chunk(number)?);
        }
        self.check_hash(BlobHash(hasher.finalize().into()))
    }

    /// Fails if an earlier read has found the blob corrupt. The call is cheap.
    ///
    /// # Errors
    /// [`Error::Damaged`].
    pub fn require_undamaged(&self) -> Result<(), Error> {
        match !self.is_transient() && self.database.verification().is_damaged(&self.hash) {
            true => Err(Error::damaged(format!("blob {}", self.hash), "it waits for its repair")),
            false => Ok(()),
        }
    }

    /// Checks the disk's copy against the checksums of its chunks without unpacking it, unless the blob was
    /// written or checked in the last minute. This call blocks.
    ///
    /// # Errors
    /// As for [`Blob::read`].
    pub fn probe(&self) -> Result<(), Error> {
        self.require_undamaged()?;
        if !self.is_transient() && !self.database.verification().is_recent(&self.hash) {
            (0..chunks(self.len)).try_for_each(|number| self.value(number.into()).map(drop))?;
            self.database.verification().mark_recent(self.hash);
        }
        Ok(())
    }

    /// Verifies the complete content, unless it has been verified since startup.
    fn verify_once(&self, pieces: &[Bytes]) -> Result<(), Error> {
        if self.is_transient() || self.database.verification().is_verified(&self.location()?) {
            Ok(())
        } else {
            self.check_hash(BlobHash::of(pieces))
        }
    }

    /// Compares `found`, the hash of the stored bytes, with the expected hash, and records the
    /// result.
    pub(crate) fn check_hash(&self, found: BlobHash) -> Result<(), Error> {
        if found != self.hash {
            return Err(self.damaged("hash mismatch"));
        }
        if !self.is_transient() {
            self.database.verification().mark_verified(&self.location()?);
        }
        Ok(())
    }

    /// Reads a range of one chunk, through the cache of unpacked chunks.
    fn read_within(&self, number: u64, range: &Range<usize>) -> Result<Bytes, Error> {
        let cache = self.database.unpacked();
        let name = (self.hash, self.len, number);
        let len = chunk_len(self.len, number);
        let is_kept = self.len <= KEPT_MAX_BYTES || range.end < len;
        let cached = if is_kept { cache.get(&name) } else { cache.remove(&name).map(|(_, span)| span) };
        if let Some(bytes) = cached.and_then(|span| span.get(range)) {
            return Ok(bytes);
        }
        let value = self.value(number)?;
        let span = self.checked_span(&value, number, range)?;
        let bytes = span.get(range).ok_or_else(|| self.malformed(number))?;
        if is_kept && value.len() < len {
            cache.insert(name, span);
        }
        Ok(bytes)
    }

    /// Unpacks at least `range` of a chunk, and verifies the hash if that yields the whole blob.
    fn checked_span(&self, value: &Bytes, number: u64, range: &Range<usize>) -> Result<Span, Error> {
        let span = match chunk_len(self.len, number) {
            len if len == value.len() => Span { start: 0, bytes: value.clone() },
            len => packed::unpack_range(value, len, range).ok_or_else(|| self.malformed(number))?,
        };
        if span.bytes.len() as u64 == self.len {
            self.verify_once(std::slice::from_ref(&span.bytes))?;
        }
        Ok(span)
    }

    /// Reads and unpacks a chunk, without the cache of unpacked chunks.
    pub(crate) fn chunk(&self, number: u64) -> Result<Bytes, Error> {
        packed::original(&self.value(number)?, chunk_len(self.len, number))
            .ok_or_else(|| self.malformed(number))
    }

    /// Reads the stored form of a chunk.
    pub(crate) fn value(&self, number: u64) -> Result<Bytes, Error> {
        if let Some(copy) = &self.copy {
            return copy.chunk(number).ok_or_else(|| {
                self.database.blob_cache().forget(&self.hash);
                Error::Missing { hash: self.hash }
            });
        }
        self.chunk_at(&self.location()?, number)?.map_or_else(|| self.chunk_elsewhere(number), Ok)
    }

    /// Like [`Blob::value`], with the checks of a read, so that a sender finds its own damage.
    pub(crate) fn checked_value(&self, number: u64) -> Result<Bytes, Error> {
        let value = self.value(number)?;
        self.checked_span(&value, number, &(0..CHUNK_BYTES))?;
        Ok(value)
    }

    fn malformed(&self, number: u64) -> Error {
        self.damaged(&format!("chunk {number} has a wrong length or checksum"))
    }

    /// Reads the stored form of a chunk. Returns `None` if it is not at this location, or no longer.
    fn chunk_at(&self, location: &Location, number: u64) -> Result<Option<Bytes>, Error> {
        match self.read_chunk(location, u32::try_from(number).unwrap_or(u32::MAX)) {
            Err(Error::Damaged { reason, .. }) => Err(self.damaged(&format!("chunk {number}: {reason}"))),
            Err(Error::Database { reason }) if error::is_lost(&reason) => {
                Err(self.damaged(&format!("chunk {number}: {reason}")))
            }
            read => read,
        }
    }

    fn read_chunk(&self, location: &Location, number: u32) -> Result<Option<Bytes>, Error> {
        if let Some(extent) = Extent::find(&self.database, location, number)? {
            return extent.read(&self.database, location, number);
        }
        let options = (!self.is_cached).then(|| self.database.uncached());
        let row = Pinned::find(&self.database, Family::Blob, &chunk_key(location, number), options)?;
        Ok(row.map(Pinned::into_bytes))
    }

    /// Looks the location up again, because the blob may have been deleted or stored anew.
    fn chunk_elsewhere(&self, number: u64) -> Result<Bytes, Error> {
        let stored = BlobState::find(&self.database, &self.hash)?.stored();
        let location = stored.ok_or(Error::Missing { hash: self.hash })?.location;
        let found = self.chunk_at(&location, number)?;
        found.ok_or_else(|| self.damaged(&format!("chunk {number} is missing")))
    }

    /// Records the blob as corrupt and returns the error.
    fn damaged(&self, reason: &str) -> Error {
        self.database.verification().damaged(&self.hash, self.location.get(), reason);
        self.database.unpacked().retain(|(hash, ..), _| *hash != self.hash);
        Error::damaged(format!("blob {}", self.hash), reason)
    }
}

impl fmt::Debug for Blob {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Blob").field("hash", &self.hash).field("len", &self.len).finish()
    }
}
