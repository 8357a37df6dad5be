//! Transactions, which buffer writes in memory, see them in their own reads, and are written
//! atomically.
//!
//! There is no locking. Each key range must have a single writer.

use std::ops::{Bound, Range};

use bytes::Bytes;
use rocksdb::WriteBatch;

use crate::batch;
use crate::blob::{self, BlobHash, SCOPE_LIMIT};
use crate::database::Database;
use crate::error::Error;
use crate::family::Family;
use crate::gc;
use crate::holds::HoldWrite;
use crate::journal::Written;
use crate::overlay::{self, Entry, Overlay};
use crate::read::{Cursor, Direction, Pinned, Read, Scan};
use crate::row_cache::RowCache;
use crate::store::Store;

/// The space that is reserved for the framing of a row in a write batch.
const ROW_MORE_BYTES: usize = 16;

/// A set of buffered writes. Reads see the store and these writes. Dropping the transaction
/// discards them.
pub struct Transaction {
    store: Store,
    /// The row cache of the writer, if any.
    row_cache: Option<RowCache>,
    overlays: [Overlay; Family::ALL.len()],
    undo: Vec<Undo>,
    /// The concatenated keys of the rows in `undo`.
    undo_keys: Vec<u8>,
    holds: Vec<HoldWrite>,
    /// Blobs that lose a hold or a reference.
    released: Vec<BlobHash>,
    /// The first invalid operation and its position in the undo log. [`Store::apply`] reports it.
    fault: Option<(usize, Error)>,
    /// The number of hot rows that are overwritten.
    rewritten: u64,
}

/// The record that undoes one write.
enum Undo {
    Row { family: Family, key_start: usize, before: Option<Entry> },
    Range { family: Family },
    Hold,
    Nothing,
}

/// A point to which a transaction can be rolled back.
#[derive(Clone, Copy, Debug)]
pub struct Savepoint {
    undo: usize,
    released: usize,
}

impl Transaction {
    pub(crate) fn new(store: Store, row_cache: Option<RowCache>) -> Transaction {
        Transaction {
            store,
            row_cache,
            overlays: Default::default(),
            undo: Vec::new(),
            undo_keys: Vec::new(),
            holds: Vec::new(),
            released: Vec::new(),
            fault: None,
            rewritten: 0,
        }
    }

    /// Reports that the transaction overwrites a frequently rewritten row. After many such writes,
    /// the store flushes the memtable to drop the old versions.
    pub fn rewrites_row(&mut self) {
        self.rewritten += 1;
    }

    pub(crate) fn rewritten(&self) -> u64 {
        self.rewritten
    }

    /// Inserts or replaces a row.
    pub fn put(&mut self, family: Family, key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) {
        self.set(family, key.as_ref().to_vec(), Some(Entry::Put(Bytes::copy_from_slice(value.as_ref()))));
    }

    /// Deletes a row if it exists.
    pub fn delete(&mut self, family: Family, key: impl AsRef<[u8]>) {
        self.set(family, key.as_ref().to_vec(), Some(Entry::Delete));
    }

    /// Deletes all rows in a range. An empty end key means the end of the column family.
    pub fn delete_range(&mut self, family: Family, range: Range<Vec<u8>>) {
        if !range.end.is_empty() && range.start >= range.end {
            return;
        }
        let within = overlay::bounds(&range);
        let keys: Vec<Vec<u8>> =
            self.overlay(family).rows.range::<[u8], _>(within).map(|(key, _)| key.clone()).collect();
        for key in keys {
            self.set(family, key, None);
        }
        self.overlay_mut(family).deleted_ranges.push(range);
        self.undo.push(Undo::Range { family });
    }

    /// Adds `delta` to a counter. A missing counter counts as zero. If the transaction has set the
    /// row to something else, or the sum overflows, [`Store::apply`] fails.
    pub fn merge_add(&mut self, family: Family, key: impl AsRef<[u8]>, delta: i64) {
        match self.overlay(family).added(key.as_ref(), delta) {
            Ok(entry) => self.set(family, key.as_ref().to_vec(), Some(entry)),
            Err(error) => self.refuse(error),
        }
    }

    /// Adds `delta` to the number of references from `scope` (a shard) to a blob. If `scope` is not
    /// below [`SCOPE_LIMIT`], [`Store::apply`] fails.
    pub fn add_blob_ref(&mut self, hash: BlobHash, scope: u32, delta: i64) {
        if scope >= SCOPE_LIMIT {
            return self.refuse(Error::Invalid { reason: "reserved scope in a blob reference" });
        }
        self.merge_add(Family::BlobRef, blob::ref_key(&hash, scope), delta);
        if delta < 0 {
            self.released.push(hash);
        }
    }

    /// Reverses the call of [`crate::Batch::hold_blobs`] that had exactly these arguments.
    pub fn release_blobs(&mut self, hashes: &[BlobHash], holder: &[u8]) {
        let Some(release) = HoldWrite::release(hashes, holder) else { return };
        self.holds.push(release);
        self.undo.push(Undo::Hold);
        self.released.extend(hashes);
    }

    /// Returns a savepoint for [`Transaction::rollback_to`].
    #[must_use]
    pub fn savepoint(&self) -> Savepoint {
        Savepoint { undo: self.undo.len(), released: self.released.len() }
    }

    /// Undoes all writes made since the savepoint.
    pub fn rollback_to(&mut self, savepoint: Savepoint) {
        while self.undo.len() > savepoint.undo {
            match self.undo.pop() {
                Some(Undo::Row { family, key_start, before }) => {
                    let key = self.undo_keys.drain(key_start..).collect();
                    self.overlay_mut(family).replace(key, before);
                }
                Some(Undo::Hold) => {
                    self.holds.pop();
                }
                Some(Undo::Range { family }) => {
                    self.overlay_mut(family).deleted_ranges.pop();
                }
                Some(Undo::Nothing) => {}
                None => break,
            }
        }
        self.released.truncate(savepoint.released);
        self.fault.take_if(|(writes, _)| *writes > savepoint.undo);
    }

    /// Returns whether the transaction has nothing to write.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.fault.is_none() && self.holds.is_empty() && self.overlays.iter().all(Overlay::is_empty)
    }

    /// Checks that all operations so far were valid.
    ///
    /// # Errors
    /// The first invalid operation, which [`Store::apply`] would report.
    pub fn validate(&self) -> Result<(), Error> {
        self.fault.as_ref().map_or(Ok(()), |(_, error)| Err(error.clone()))
    }

    /// Records an invalid operation. It takes a slot in the undo log, so that a rollback clears it.
    fn refuse(&mut self, error: Error) {
        self.undo.push(Undo::Nothing);
        self.fault.get_or_insert((self.undo.len(), error));
    }

    fn set(&mut self, family: Family, key: Vec<u8>, entry: Option<Entry>) {
        let key_start = self.undo_keys.len();
        self.undo_keys.extend_from_slice(&key);
        let before = self.overlay_mut(family).replace(key, entry);
        self.undo.push(Undo::Row { family, key_start, before });
    }

    fn overlay(&self, family: Family) -> &Overlay {
        static EMPTY: Overlay =
            Overlay { rows: std::collections::BTreeMap::new(), deleted_ranges: Vec::new() };
        self.overlays.get(family.index()).unwrap_or(&EMPTY)
    }

    fn overlay_mut(&mut self, family: Family) -> &mut Overlay {
        let [
            blob,
            blob_ref,
            row,
            structure,
            search,
            queue,
            directory,
            shared_state,
            raft_log,
            raft_meta,
            message_log,
        ] = &mut self.overlays;
        match family {
            Family::Blob => blob,
            Family::BlobRef => blob_ref,
            Family::Row => row,
            Family::Structure => structure,
            Family::Search => search,
            Family::Queue => queue,
            Family::Directory => directory,
            Family::SharedState => shared_state,
            Family::RaftLog => raft_log,
            Family::RaftMeta => raft_meta,
            Family::MessageLog => message_log,
        }
    }

    /// Returns the keys and ranges that the transaction writes.
    pub(crate) fn keys(&self) -> impl Iterator<Item = Written<'_>> {
        Family::ALL.into_iter().zip(&self.overlays).flat_map(|(family, overlay)| {
            let ranges = overlay.deleted_ranges.iter();
            let ranges =
                ranges.map(move |range| (family, range.start.as_slice(), Some(range.end.as_slice())));
            ranges.chain(overlay.rows.keys().map(move |key| (family, key.as_slice(), None)))
        })
    }

    /// Updates the row cache after the transaction has been written.
    pub(crate) fn written(&self) {
        let Some(row_cache) = &self.row_cache else { return };
        for (family, overlay) in Family::ALL.into_iter().zip(&self.overlays) {
            if !overlay.is_empty() {
                row_cache.written(family, overlay);
            }
        }
    }

    /// Reads a row from the row cache or the store, ignoring the buffered writes.
    fn stored(&self, family: Family, key: &[u8]) -> Result<Option<Pinned>, Error> {
        let Some(row_cache) = &self.row_cache else { return self.store.read(family, key) };
        if let Some(value) = row_cache.find(family, key) {
            return Ok(Some(Pinned::owned(value)));
        }
        let found = self.store.read(family, key)?;
        if let Some(value) = &found {
            row_cache.keep(family, key, value);
        }
        Ok(found)
    }

    /// Converts all writes to one RocksDB write batch.
    pub(crate) fn to_write(&self, database: &Database, now_ms: u64) -> Result<WriteBatch, Error> {
        self.validate()?;
        // Growing the batch would copy it repeatedly.
        let rows = self.overlays.iter().flat_map(|overlay| &overlay.rows);
        let sizes = rows.map(|(key, entry)| match entry {
            Entry::Put(value) => ROW_MORE_BYTES + key.len() + value.len(),
            Entry::Delete | Entry::Add(_) => ROW_MORE_BYTES + key.len(),
        });
        let mut out = WriteBatch::with_capacity_bytes(sizes.sum());
        for (family, overlay) in Family::ALL.into_iter().zip(&self.overlays) {
            let handle = database.handle(family);
            for range in &overlay.deleted_ranges {
                batch::delete_range(database, &mut out, family, &range.start, &range.end)?;
            }
            for (key, entry) in &overlay.rows {
                match entry {
                    Entry::Put(value) => out.put_cf(handle, key, value),
                    Entry::Delete => out.delete_cf(handle, key),
                    Entry::Add(delta) => out.merge_cf(handle, key, crate::count::encode(*delta)),
                }
            }
        }
        self.holds.iter().for_each(|hold| hold.write(database, &mut out));
        for hash in &self.released {
            if !self.adds_ref(hash) {
                gc::write_candidate(database, &mut out, hash, now_ms);
            }
        }
        Ok(out)
    }

    /// Returns whether this transaction adds a reference to the blob, which then cannot be garbage.
    fn adds_ref(&self, hash: &BlobHash) -> bool {
        let end = blob::ref_key(hash, SCOPE_LIMIT);
        let within = (Bound::Included(hash.0.as_slice()), Bound::Excluded(end.as_slice()));
        let mut entries = self.overlay(Family::BlobRef).rows.range::<[u8], _>(within);
        entries.any(|(_, entry)| matches!(entry, Entry::Add(delta) if *delta > 0))
    }
}

impl Read for Transaction {
    fn read(&self, family: Family, key: &[u8]) -> Result<Option<Pinned>, Error> {
        let overlay = self.overlay(family);
        match overlay.rows.get(key) {
            None if overlay.hides(key) => Ok(None),
            None => self.stored(family, key),
            Some(entry @ Entry::Add(_)) => {
                let stored = self.store.read(family, key)?;
                Ok(overlay::value(key, entry, stored.as_deref())?.map(Pinned::owned))
            }
            Some(entry) => Ok(overlay::value(key, entry, None)?.map(Pinned::owned)),
        }
    }

    fn read_many(&self, family: Family, keys: &[Vec<u8>]) -> Result<Vec<Option<Pinned>>, Error> {
        if self.overlay(family).is_empty() {
            return self.store.read_many(family, keys);
        }
        keys.iter().map(|key| self.read(family, key)).collect()
    }

    fn scan(&self, family: Family, range: Range<Vec<u8>>, direction: Direction) -> Result<Scan<'_>, Error> {
        let overlay = self.overlay(family);
        let cursor = Cursor::new(self.store.database(), family, range.clone(), direction, None);
        if overlay.is_empty() {
            return Ok(Scan::disk(cursor));
        }
        Ok(Scan::merged(overlay.scan(cursor, &range, direction)))
    }
}
