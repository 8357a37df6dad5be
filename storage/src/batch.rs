//! An ordered list of writes. A batch does not refer to a store, so it can be built on any thread
//! and then submitted to the committer.

use std::ops::Range;

use bytes::Bytes;
use rocksdb::WriteBatch;

use crate::blob::{self, BlobHash};
use crate::count;
use crate::database::Database;
use crate::error::Error;
use crate::family::Family;
use crate::holds::HoldWrite;
use crate::journal::Written;
use crate::new_blob::NewBlob;

/// A list of writes that are applied atomically.
#[derive(Clone, Debug, Default)]
pub struct Batch {
    /// The concatenated keys and values of all operations.
    arena: Vec<u8>,
    rows: Vec<Op>,
    holds: Vec<HoldWrite>,
    pub(crate) blobs: Vec<NewBlob>,
    /// Blobs that lose a hold or a reference, and may therefore become garbage.
    released: Vec<BlobHash>,
    /// Blobs that this batch holds or references.
    referenced: Vec<BlobHash>,
    /// Whether the commit also syncs the content file, so that no redo row remains.
    pub(crate) is_checkpoint: bool,
}

#[derive(Clone, Copy, Debug)]
enum Kind {
    Put,
    Delete,
    DeleteRange,
    Add,
}

/// One operation. `key` and `value` are ranges of the arena, and hold the start and end key for a
/// range deletion.
#[derive(Clone, Debug)]
struct Op {
    kind: Kind,
    family: Family,
    key: Range<usize>,
    value: Range<usize>,
}

impl Batch {
    /// Creates an empty batch.
    #[must_use]
    pub fn new() -> Batch {
        Batch::default()
    }

    /// Creates an empty batch whose commit leaves no redo row ([`crate::content::append`]).
    pub(crate) fn checkpoint() -> Batch {
        Batch { is_checkpoint: true, ..Batch::default() }
    }

    /// Inserts or replaces a row.
    pub fn put(&mut self, family: Family, key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) {
        self.push(Kind::Put, family, key.as_ref(), value.as_ref());
    }

    /// Deletes a row if it exists.
    pub fn delete(&mut self, family: Family, key: impl AsRef<[u8]>) {
        self.push(Kind::Delete, family, key.as_ref(), &[]);
    }

    /// Deletes all rows in a range. An empty end key means the end of the column family.
    pub fn delete_range(&mut self, family: Family, range: Range<Vec<u8>>) {
        self.push(Kind::DeleteRange, family, &range.start, &range.end);
    }

    /// Adds `delta` to a counter ([`count::encode`]). A missing counter counts as zero.
    pub fn merge_add(&mut self, family: Family, key: impl AsRef<[u8]>, delta: i64) {
        self.push(Kind::Add, family, key.as_ref(), &count::encode(delta));
    }

    /// Stores the concatenation of `pieces` under `hash`, unless an intact copy exists. A blob
    /// that is neither held nor referenced is garbage-collected after the grace period.
    pub fn put_blob(&mut self, hash: BlobHash, pieces: &[Bytes]) {
        self.add_blob(NewBlob::with_hash(hash, pieces.to_vec()));
    }

    /// Stores a blob from any source, with the same rules as [`Batch::put_blob`].
    /// A blob that is not packed yet is packed here, so that the committer never has to.
    pub fn add_blob(&mut self, blob: NewBlob) {
        blob.pack();
        self.blobs.push(blob);
    }

    /// Protects blobs from garbage collection on behalf of `holder`, which identifies an unapplied
    /// log entry.
    pub fn hold_blobs(&mut self, hashes: &[BlobHash], holder: &[u8]) {
        self.holds.extend(HoldWrite::hold(hashes, holder));
        self.referenced.extend(hashes);
    }

    /// Reverses the call of [`Batch::hold_blobs`] that had exactly these arguments.
    pub fn release_blobs(&mut self, hashes: &[BlobHash], holder: &[u8]) {
        self.holds.extend(HoldWrite::release(hashes, holder));
        self.released.extend(hashes);
    }

    /// Adds `delta` to the number of references from `scope` (a shard) to a blob.
    pub fn add_blob_ref(&mut self, hash: BlobHash, scope: u32, delta: i64) {
        self.merge_add(Family::BlobRef, blob::ref_key(&hash, scope), delta);
        if delta < 0 {
            self.released.push(hash);
        } else {
            self.referenced.push(hash);
        }
    }

    /// Overwrites a reference count. The caller must exclude concurrent changes to it.
    pub(crate) fn set_blob_refs(&mut self, hash: BlobHash, scope: u32, number: i64) {
        let key = blob::ref_key(&hash, scope);
        if number == 0 {
            self.delete(Family::BlobRef, key);
            self.released.push(hash);
        } else {
            self.put(Family::BlobRef, key, count::encode(number));
            self.referenced.push(hash);
        }
    }

    /// Returns whether the batch contains no writes.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty() && self.holds.is_empty() && self.blobs.is_empty()
    }

    /// Returns whether the batch stores blobs. Only [`crate::Store::commit`] accepts such a batch.
    #[must_use]
    pub fn has_blobs(&self) -> bool {
        !self.blobs.is_empty()
    }

    /// Returns the total size of all keys, values and in-memory blobs.
    #[must_use]
    pub fn len_bytes(&self) -> usize {
        let blobs: usize = self.blobs.iter().map(NewBlob::memory_bytes).sum();
        let holds: usize = self.holds.iter().map(HoldWrite::len_bytes).sum();
        self.arena.len() + holds + blobs
    }

    fn push(&mut self, kind: Kind, family: Family, key: &[u8], value: &[u8]) {
        let start = self.arena.len();
        let middle = start + key.len();
        self.arena.extend_from_slice(key);
        self.arena.extend_from_slice(value);
        self.rows.push(Op { kind, family, key: start..middle, value: middle..middle + value.len() });
    }

    /// Returns the blobs that may be unreferenced after this batch.
    pub(crate) fn gc_candidates(&self) -> impl Iterator<Item = BlobHash> {
        let added = self.blobs.iter().map(NewBlob::hash).filter(|hash| !self.referenced.contains(hash));
        self.released.iter().copied().chain(added)
    }

    /// Returns the keys and ranges that the batch writes.
    pub(crate) fn keys(&self) -> impl Iterator<Item = Written<'_>> {
        let bytes = |range: &Range<usize>| self.arena.get(range.clone()).unwrap_or_default();
        self.rows.iter().map(move |op| {
            (op.family, bytes(&op.key), matches!(op.kind, Kind::DeleteRange).then(|| bytes(&op.value)))
        })
    }

    /// Appends the row operations, but not the blobs, to a RocksDB write batch.
    pub(crate) fn write_rows(&self, database: &Database, out: &mut WriteBatch) -> Result<(), Error> {
        self.holds.iter().for_each(|hold| hold.write(database, out));
        for op in &self.rows {
            if op.family == Family::Blob {
                // Chunks are changed as plain rows, so the cache cannot know which blobs are affected.
                database.unpacked().clear();
            }
            let handle = database.handle(op.family);
            let key = self.arena.get(op.key.clone()).unwrap_or_default();
            let value = self.arena.get(op.value.clone()).unwrap_or_default();
            match op.kind {
                Kind::Put => out.put_cf(handle, key, value),
                Kind::Delete => out.delete_cf(handle, key),
                Kind::DeleteRange => delete_range(database, out, op.family, key, value)?,
                Kind::Add => out.merge_cf(handle, key, value),
            }
        }
        Ok(())
    }
}

/// Appends a range deletion. RocksDB needs an end key, so an open range is deleted up to and
/// including the last existing key.
pub(crate) fn delete_range(
    database: &Database,
    out: &mut WriteBatch,
    family: Family,
    start: &[u8],
    end: &[u8],
) -> Result<(), Error> {
    let handle = database.handle(family);
    if !end.is_empty() {
        if start < end {
            out.delete_range_cf(handle, start, end);
        }
        return Ok(());
    }
    let mut rows = database.db().raw_iterator_cf(handle);
    rows.seek_to_last();
    if let Some(last) = rows.key().filter(|last| *last >= start) {
        out.delete_range_cf(handle, start, last);
        out.delete_cf(handle, last);
    }
    rows.status().map_err(|error| database.read_error(family, error))
}
