//! A thin wrapper around the open RocksDB database and its column families.
//!
//! This module knows nothing about commits or transactions. It also carries what every reader needs:
//! the content files, and the verification cache in which corruption is recorded.

use std::fs::File;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use parking_lot::Mutex;
use rocksdb::{
    BottommostLevelCompaction, ColumnFamily, ColumnFamilyDescriptor, CompactOptions, DB, FlushOptions,
    ReadOptions, WriteBatch,
};
use self_cell::self_cell;

use crate::blob_cache::BlobCache;
use crate::content::ContentFiles;
use crate::error::Error;
use crate::family::Family;
use crate::observe::Counters;
use crate::options;
use crate::unpacked::{self, Unpacked};
use crate::verification::VerificationCache;

/// The open database and the lock on its directory. The lock is released after the database closes.
pub(crate) struct Opened {
    pub(crate) db: DB,
    cached: ReadOptions,
    uncached: ReadOptions,
    counters: Counters,
    verification: VerificationCache,
    unpacked: Unpacked,
    blob_cache: BlobCache,
    content: ContentFiles,
    compacting: Mutex<()>,
    _lock: Arc<File>,
}

/// The handles of the column families in the order of [`Family::ALL`], and of the internal column
/// family.
pub(crate) struct Handles<'a> {
    families: [Option<&'a ColumnFamily>; Family::ALL.len()],
    internal: &'a ColumnFamily,
}

self_cell!(
    pub(crate) struct Database {
        owner: Opened,
        #[covariant]
        dependent: Handles,
    }
);

impl Database {
    /// Opens or creates the database in `dir`.
    pub(crate) fn open_at(
        dir: &Path,
        lock: Arc<File>,
        tuning: &options::Tuning<'_>,
    ) -> Result<Database, Error> {
        let database = tuning.database();
        let db =
            DB::open_cf_descriptors(&database, dir, descriptors(tuning)).map_err(|e| open_error(dir, e))?;
        Database::with_handles(db, lock, tuning)
    }

    /// Opens the database read-only.
    pub(crate) fn open_read_only(
        dir: &Path,
        lock: Arc<File>,
        tuning: &options::Tuning<'_>,
    ) -> Result<Database, Error> {
        let database = tuning.database();
        let db = DB::open_cf_descriptors_read_only(&database, dir, descriptors(tuning), false)
            .map_err(|e| open_error(dir, e))?;
        Database::with_handles(db, lock, tuning)
    }

    pub(crate) fn blob_cache(&self) -> &BlobCache {
        &self.borrow_owner().blob_cache
    }

    pub(crate) fn content(&self) -> &ContentFiles {
        &self.borrow_owner().content
    }

    fn with_handles(db: DB, lock: Arc<File>, tuning: &options::Tuning<'_>) -> Result<Database, Error> {
        let mut uncached = ReadOptions::default();
        uncached.fill_cache(false);
        // This is the default, but the detection of corruption depends on it.
        uncached.set_verify_checksums(true);
        let verification = VerificationCache::new();
        let unpacked = unpacked::new(tuning.unpacked_cache_bytes())?;
        let compacting = Mutex::default();
        let counters = Counters::new();
        let content = ContentFiles::new(db.path().with_file_name("content"));
        let opened = Opened {
            db,
            cached: ReadOptions::default(),
            uncached,
            counters,
            verification,
            unpacked,
            blob_cache: BlobCache::default(),
            content,
            compacting,
            _lock: lock,
        };
        Database::try_new(opened, |opened| {
            let missing = |name: &str| Error::damaged("database", format!("column family {name} is missing"));
            let internal = opened.db.cf_handle(INTERNAL).ok_or_else(|| missing(INTERNAL))?;
            let mut families = [None; Family::ALL.len()];
            for (place, family) in families.iter_mut().zip(Family::ALL) {
                *place = Some(opened.db.cf_handle(family.name()).ok_or_else(|| missing(family.name()))?);
            }
            Ok(Handles { families, internal })
        })
    }

    pub(crate) fn db(&self) -> &DB {
        &self.borrow_owner().db
    }

    /// Returns the default read options, which RocksDB would otherwise allocate for every lookup.
    pub(crate) fn cached(&self) -> &ReadOptions {
        &self.borrow_owner().cached
    }

    /// Returns read options that do not fill the block cache.
    pub(crate) fn uncached(&self) -> &ReadOptions {
        &self.borrow_owner().uncached
    }

    pub(crate) fn counters(&self) -> &Counters {
        &self.borrow_owner().counters
    }

    /// Returns the record of verified and corrupt blobs.
    pub(crate) fn verification(&self) -> &VerificationCache {
        &self.borrow_owner().verification
    }

    pub(crate) fn unpacked(&self) -> &Unpacked {
        &self.borrow_owner().unpacked
    }

    /// Returns the lock that a compaction job holds, because it changes RocksDB's options.
    pub(crate) fn compacting(&self) -> &Mutex<()> {
        &self.borrow_owner().compacting
    }

    pub(crate) fn handle(&self, family: Family) -> &ColumnFamily {
        let handles = self.borrow_dependent();
        // `with_handles` fills every slot. The fallback only avoids a panic.
        handles.families.get(family.index()).copied().flatten().unwrap_or(handles.internal)
    }

    /// Returns the internal column family, which holds the commit number, the GC candidates and
    /// other bookkeeping.
    pub(crate) fn internal(&self) -> &ColumnFamily {
        self.borrow_dependent().internal
    }

    /// Compacts a key range. If `all` is set, the files of the bottommost level are rewritten too.
    pub(crate) fn compact(&self, family: Family, range: &Range<Vec<u8>>, all: bool) {
        let mut options = CompactOptions::default();
        // Automatic compactions may run concurrently.
        options.set_exclusive_manual_compaction(false);
        if all {
            options.set_bottommost_level_compaction(BottommostLevelCompaction::ForceOptimized);
        }
        let start = Some(&range.start);
        let end = Some(&range.end).filter(|end| !end.is_empty());
        self.db().compact_range_cf_opt(self.handle(family), start, end, &options);
    }

    /// Flushes the internal column family, and rewrites all its files.
    pub(crate) fn compact_internal(&self) {
        let mut options = CompactOptions::default();
        options.set_exclusive_manual_compaction(false);
        options.set_bottommost_level_compaction(BottommostLevelCompaction::Force);
        self.db().compact_range_cf_opt(self.internal(), None::<&[u8]>, None::<&[u8]>, &options);
    }

    /// Starts a memtable flush without waiting for it.
    pub(crate) fn flush_soon(&self, family: Family) -> Result<(), rocksdb::Error> {
        let mut options = FlushOptions::default();
        options.set_wait(false);
        self.db().flush_cf_opt(self.handle(family), &options)
    }

    /// Flushes the memtable of a column family and waits for completion.
    pub(crate) fn flush(&self, family: Family) -> Result<(), rocksdb::Error> {
        self.db().flush_cf(self.handle(family))
    }

    /// Flushes the memtables of all column families and waits for completion.
    pub(crate) fn flush_all(&self) -> Result<(), rocksdb::Error> {
        let families = Family::ALL.into_iter().map(|family| self.handle(family));
        let handles: Vec<_> = families.chain([self.internal()]).collect();
        self.db().flush_cfs_opt(&handles, &FlushOptions::default())
    }

    /// Enables RocksDB's blob garbage collection for the oldest `share` of the blob files, or
    /// disables it for `None`.
    pub(crate) fn set_blob_gc(&self, share: Option<f64>) -> Result<(), rocksdb::Error> {
        let relocating = share.is_some().to_string();
        let share = share.unwrap_or(0.0).to_string();
        let options = [
            ("enable_blob_garbage_collection", relocating.as_str()),
            ("blob_garbage_collection_age_cutoff", share.as_str()),
        ];
        self.db().set_options_cf(self.handle(Family::Blob), &options)
    }

    /// Returns an integer property of a column family, or 0 if it is unavailable.
    pub(crate) fn number(&self, family: Family, property: &str) -> u64 {
        self.db().property_int_value_cf(self.handle(family), property).ok().flatten().unwrap_or(0)
    }

    /// Returns the size in bytes of the live SST files of a column family.
    pub(crate) fn table_bytes(&self, family: Family) -> u64 {
        self.number(family, "rocksdb.live-sst-files-size")
    }

    /// Converts a read error, and records corruption of an SST file. That includes the SST files of
    /// `blob`, which RocksDB can then no longer compact. Corruption in a blob file is recorded per
    /// blob instead, and can be repaired.
    pub(crate) fn read_error(&self, family: Family, error: rocksdb::Error) -> Error {
        let error = Error::from(error);
        if error.is_damage() && (family != Family::Blob || error.names_table()) {
            self.verification().rows_damaged(&format!("{}: {error}", family.name()));
        }
        error
    }

    /// Writes a batch to the write-ahead log without an fsync.
    pub(crate) fn write(&self, batch: WriteBatch) -> Result<(), rocksdb::Error> {
        self.counters().rows_written.increment(batch.len() as u64);
        self.counters().written_bytes.increment(batch.size_in_bytes() as u64);
        self.db().write(batch)
    }
}

/// The internal column family is RocksDB's default one, which always exists.
pub(crate) const INTERNAL: &str = rocksdb::DEFAULT_COLUMN_FAMILY_NAME;

fn descriptors(tuning: &options::Tuning<'_>) -> Vec<ColumnFamilyDescriptor> {
    let internal = ColumnFamilyDescriptor::new(INTERNAL, tuning.family(None));
    let families =
        Family::ALL.into_iter().map(|f| ColumnFamilyDescriptor::new(f.name(), tuning.family(Some(f))));
    std::iter::once(internal).chain(families).collect()
}

fn open_error(dir: &Path, error: rocksdb::Error) -> Error {
    let text = error.to_string();
    if text.contains("lock file") || text.contains("lock hold") || text.contains("/LOCK:") {
        return Error::Locked { dir: dir.to_owned() };
    }
    match Error::from(error) {
        Error::Damaged { reason, .. } => Error::damaged(dir.display().to_string(), reason),
        other => other,
    }
}
