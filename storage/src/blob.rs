//! The on-disk layout of blobs. A blob is a whole message, stored once under the hash of its bytes
//! and split into chunks.
//!
//! A chunk has at most [`CHUNK_BYTES`] bytes, and may be packed ([`crate::packed`]). The `blob` column
//! family maps `location ‖ chunk (u32 BE)` to the chunk, or to its place in a file ([`crate::content`]).
//! The location is the hash, or a random value for a spooled blob ([`crate::SpoolWriter`]).
//!
//! All keys in `blob_ref` start with the hash:
//!
//! - `hash` → version and length (u64 BE), plus the location in version 2. This row exists for
//!   every stored blob. Version 3 has no fields and marks a missing blob; see [`crate::missing`].
//! - `hash ‖ scope (u32 BE)` → the number of references from a shard.
//! - `hash ‖ 0xFFFFFFFE` → version and the time (u64 BE, ms) at which the blob last became a
//!   candidate for garbage collection.

use estafette_record::{Decode, Encode, as_bytes};
use std::fmt;

use bytes::Bytes;
use rocksdb::WriteBatch;

use crate::content::append::Append;
use crate::content::{Extent, extent_key, reclaim};
use crate::database::Database;
use crate::error::Error;
use crate::family::Family;

/// The size of one chunk of a blob. Only the last chunk may be shorter.
pub const CHUNK_BYTES: usize = 256 * 1024;
/// The first reserved scope. The scopes of shards must be lower.
pub const SCOPE_LIMIT: u32 = CANDIDATE_SCOPE;

pub(crate) const CANDIDATE_SCOPE: u32 = 0xFFFF_FFFE;
const VERSION: u8 = 1;
/// The version of a blob's row when its location differs from its hash.
const VERSION_LOCATED: u8 = 2;
/// The version of a blob's row when the blob must still be fetched.
const VERSION_MISSING: u8 = 3;
pub(crate) const MISSING_VALUE: [u8; 1] = [VERSION_MISSING];

/// The BLAKE3-256 hash of a blob, which identifies it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Encode, Decode)]
#[cbor(transparent)]
pub struct BlobHash(#[cbor(n(0), with = "as_bytes")] pub [u8; 32]);

impl BlobHash {
    /// Hashes the concatenation of `pieces`.
    #[must_use]
    pub fn of(pieces: &[Bytes]) -> BlobHash {
        let mut hasher = blake3::Hasher::new();
        for piece in pieces {
            hasher.update(piece);
        }
        BlobHash(hasher.finalize().into())
    }

    /// Copies a hash from a slice. Returns `None` unless the slice has 32 bytes.
    #[must_use]
    pub fn from_slice(bytes: &[u8]) -> Option<BlobHash> {
        bytes.try_into().ok().map(BlobHash)
    }
}

impl AsRef<[u8]> for BlobHash {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

impl fmt::Display for BlobHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

impl fmt::Debug for BlobHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "BlobHash({self})")
    }
}

/// One chunk of a blob, in the form in which it is stored and sent to other nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoredChunk {
    /// The number of original bytes, at most [`CHUNK_BYTES`].
    pub len: u64,
    /// The packed bytes, or the original ones if packing does not shorten them.
    pub value: Bytes,
    /// The CRC-32 of `value`. The node that packs a chunk computes it, so it shows any later change
    /// without unpacking (decision 091).
    pub checksum: u32,
}

impl StoredChunk {
    /// Creates a chunk of `len` original bytes from its stored form, and computes the checksum.
    #[must_use]
    pub fn new(len: u64, value: Bytes) -> StoredChunk {
        StoredChunk { len, checksum: crc32fast::hash(&value), value }
    }

    /// Packs chunk `number` of a blob.
    pub(crate) fn pack(original: &[u8], number: u64) -> StoredChunk {
        StoredChunk::new(original.len() as u64, crate::packed::pack(original, number))
    }

    /// Fails unless the sizes are possible and the value matches the checksum.
    pub(crate) fn check(&self) -> Result<(), Error> {
        let size = self.value.len() as u64;
        let is_possible = self.len <= CHUNK_BYTES as u64 && size <= self.len && (size > 0 || self.len == 0);
        if is_possible && crc32fast::hash(&self.value) == self.checksum {
            Ok(())
        } else {
            Err(Error::Invalid { reason: "a received chunk does not match its checksum" })
        }
    }

    pub(crate) fn original(&self) -> Result<Bytes, Error> {
        let original = crate::packed::original(&self.value, offset(self.len));
        original.ok_or(Error::Invalid { reason: "a received chunk cannot be unpacked" })
    }
}

/// The key prefix of a blob's chunks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct Location(pub(crate) [u8; 32]);

impl From<BlobHash> for Location {
    fn from(hash: BlobHash) -> Location {
        Location(hash.0)
    }
}

/// The length and location of a stored blob.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Stored {
    pub(crate) len: u64,
    pub(crate) location: Location,
}

impl Stored {
    /// Encodes the row as version 1 if the location is the hash, and otherwise as version 2.
    pub(crate) fn encode(&self, hash: &BlobHash) -> Vec<u8> {
        if self.location == Location::from(*hash) {
            return encode_u64(self.len).to_vec();
        }
        [&[VERSION_LOCATED], &self.len.to_be_bytes()[..], &self.location.0].concat()
    }

    fn decode(hash: &BlobHash, value: &[u8]) -> Option<Stored> {
        if let Some(len) = decode_u64(value) {
            return Some(Stored { len, location: Location::from(*hash) });
        }
        let (len, location) = value.strip_prefix(&[VERSION_LOCATED])?.split_first_chunk::<8>()?;
        Some(Stored { len: u64::from_be_bytes(*len), location: Location(location.try_into().ok()?) })
    }
}

/// The state of a hash in the store.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum BlobState {
    /// The store has no record of the blob.
    #[default]
    Nothing,
    /// The blob is not stored and must be fetched.
    Missing,
    Stored(Stored),
}

impl BlobState {
    pub(crate) fn decode(hash: &BlobHash, value: &[u8]) -> Option<BlobState> {
        if value == MISSING_VALUE {
            return Some(BlobState::Missing);
        }
        Stored::decode(hash, value).map(BlobState::Stored)
    }

    pub(crate) fn find(database: &Database, hash: &BlobHash) -> Result<BlobState, Error> {
        database.counters().rows_read.increment(1);
        let found = database.db().get_pinned_cf(database.handle(Family::BlobRef), hash.0);
        let row = found.map_err(|error| database.read_error(Family::BlobRef, error))?;
        let unreadable = || Error::damaged(format!("blob {hash}"), "unreadable length");
        row.map_or(Ok(BlobState::Nothing), |value| BlobState::decode(hash, &value).ok_or_else(unreadable))
    }

    pub(crate) fn stored(self) -> Option<Stored> {
        match self {
            BlobState::Stored(stored) => Some(stored),
            BlobState::Nothing | BlobState::Missing => None,
        }
    }
}

pub(crate) fn chunk_key(location: &Location, chunk: u32) -> [u8; 36] {
    join(&location.0, chunk)
}

/// Returns the key of the reference count of `scope`.
pub(crate) fn ref_key(hash: &BlobHash, scope: u32) -> [u8; 36] {
    join(&hash.0, scope)
}

pub(crate) fn candidate_key(hash: &BlobHash) -> [u8; 36] {
    join(&hash.0, CANDIDATE_SCOPE)
}

fn join(name: &[u8; 32], number: u32) -> [u8; 36] {
    let mut key = [0; 36];
    let (left, right) = key.split_at_mut(32);
    left.copy_from_slice(name);
    right.copy_from_slice(&number.to_be_bytes());
    key
}

/// Encodes a version byte and a number, as used for lengths and times in `blob_ref`.
pub(crate) fn encode_u64(number: u64) -> [u8; 9] {
    let mut value = [VERSION; 9];
    let (_, right) = value.split_at_mut(1);
    right.copy_from_slice(&number.to_be_bytes());
    value
}

pub(crate) fn decode_u64(value: &[u8]) -> Option<u64> {
    let (version, rest) = value.split_first()?;
    (*version == VERSION).then_some(())?;
    rest.try_into().ok().map(u64::from_be_bytes)
}

/// Returns the number of chunks in a blob of `len` bytes.
pub(crate) fn chunks(len: u64) -> u32 {
    u32::try_from(len.div_ceil(CHUNK_BYTES as u64)).unwrap_or(u32::MAX)
}

/// The maximum length of a blob, at which its chunk count still fits in a u32.
pub(crate) const LEN_MAX: u64 = u32::MAX as u64 * CHUNK_BYTES as u64;

/// Returns the length of chunk `number` in a blob of `len` bytes, which is 0 beyond its end.
pub(crate) fn chunk_len(len: u64, number: u64) -> usize {
    offset(len.saturating_sub(number.saturating_mul(CHUNK_BYTES as u64))).min(CHUNK_BYTES)
}

/// A write batch that stores or deletes chunks.
pub(crate) struct ChunkWrites<'a> {
    pub(crate) database: &'a Database,
    pub(crate) out: WriteBatch,
    /// The place of new chunks. Without it, they are written into their rows.
    pub(crate) append: Option<Append>,
    /// The extents of the deleted chunks.
    freed: Vec<Extent>,
}

impl<'a> ChunkWrites<'a> {
    pub(crate) fn new(database: &'a Database, out: WriteBatch, append: Option<Append>) -> ChunkWrites<'a> {
        ChunkWrites { database, out, append, freed: Vec::new() }
    }

    pub(crate) fn put(&mut self, location: &Location, number: u32, chunk: &StoredChunk) {
        match &mut self.append {
            Some(append) => append.add(self.database, &mut self.out, location, number, chunk),
            None => {
                self.out.put_cf(self.database.handle(Family::Blob), chunk_key(location, number), &chunk.value)
            }
        }
    }

    /// Deletes a chunk without reading its content. Returns whether it was in a content file.
    pub(crate) fn delete(&mut self, location: &Location, number: u32) -> Result<bool, Error> {
        let extent = Extent::find(self.database, location, number)?;
        let handle = self.database.handle(Family::Blob);
        match extent {
            Some(_) => self.out.delete_cf(handle, extent_key(location, number)),
            None => self.out.delete_cf(handle, chunk_key(location, number)),
        }
        self.freed.extend(extent);
        Ok(extent.is_some())
    }

    /// Ends the batch with the list of the extents that it frees, and returns that list.
    pub(crate) fn list_freed(&mut self) -> Vec<Extent> {
        reclaim::list(self.database, &mut self.out, &self.freed);
        std::mem::take(&mut self.freed)
    }
}

/// Adds the chunks of a blob, and its row, to a write batch.
pub(crate) fn write(
    writes: &mut ChunkWrites<'_>,
    hash: &BlobHash,
    stored: &Stored,
    chunks: &[StoredChunk],
) -> Result<(), Error> {
    if stored.len > LEN_MAX {
        return Err(Error::Invalid { reason: "blob too long" });
    }
    for (number, chunk) in (0..).zip(chunks) {
        writes.put(&stored.location, number, chunk);
    }
    writes.out.put_cf(writes.database.handle(Family::BlobRef), hash.0, stored.encode(hash));
    Ok(())
}

/// Converts an offset into in-memory data to `usize`.
pub(crate) fn offset(bytes: u64) -> usize {
    usize::try_from(bytes).unwrap_or(usize::MAX)
}
