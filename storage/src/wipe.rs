//! Removes deleted data from the files of the store (decision 102).
//!
//! RocksDB keeps a deleted value in the write-ahead log until a flush, and in SST and blob files until
//! a compaction that no older snapshot restrains. Its MANIFEST keeps the first and last key of every
//! former SST file.
//!
//! The rows of mailboxes and the search index are most of a large database, and their keys begin with an
//! account. Of those, only the ranges of the erased accounts are rewritten.
//!
//! Invariant: [`Store::wipe`] succeeds only after the files that could hold such data are unlinked, and
//! the deleted chunks are punched out of the content files.

use std::collections::HashSet;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use rocksdb::WriteBatch;

use crate::batch::Batch;
use crate::compaction::BlobFiles;
use crate::error::Error;
use crate::family::Family;
use crate::gc::within;
use crate::options::level_base_bytes;
use crate::store::{Store, now_ms};

const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The longest wait for readers to release their snapshots and files.
const READER_WAIT: Duration = Duration::from_secs(60);
/// The number of blobs that one round of garbage collection examines. Commits wait for a round.
const GC_BLOBS_MAX: usize = 500;
/// The column families in which each account has key ranges of its own.
const ACCOUNT_FAMILIES: [Family; 2] = [Family::Row, Family::Search];
/// The smallest column family, which is rewritten with each key that fills the MANIFEST.
const FILLER_FAMILY: Family = Family::RaftMeta;
/// The size of that key. No row has it.
const FILLER_BYTES: usize = 64 * 1024;
/// The most flushes of that key, which suffice for a store of a million files.
const FILLERS_MAX: usize = 10_000;

const IN_USE: &str = "old files are in use, or there is too little free space to rewrite them";

/// Sleeps until `is_done`. The error has the text `reason`.
fn wait(stop: &AtomicBool, reason: &'static str, is_done: impl Fn() -> bool) -> Result<(), Error> {
    let start = Instant::now();
    while !is_done() {
        if stop.load(Ordering::Relaxed) || start.elapsed() > READER_WAIT {
            return Err(Error::NotWiped { reason });
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}

impl Store {
    /// Removes from all files the rows that were deleted before the call, and the blobs that were
    /// unreferenced by then. In [`Family::Row`] and [`Family::Search`], this concerns only `accounts`,
    /// which has the key ranges of each erased account. `grace` replaces the grace period of the blobs.
    /// The call blocks. Setting `stop` makes it fail soon.
    ///
    /// # Errors
    /// [`Error::NotWiped`] if data may remain, and the errors of [`Store::compact_all`].
    pub fn wipe(
        &self,
        accounts: &[Vec<Range<Vec<u8>>>],
        grace: Duration,
        stop: &AtomicBool,
    ) -> Result<(), Error> {
        let start = Instant::now();
        let until_ms = now_ms();
        // An older snapshot, such as that of a backup, may still lead a reader to these blobs.
        self.wait_for_snapshots(stop)?;
        wait(stop, "the node is stopping", || start.elapsed() >= grace)?;
        self.expire_cached_blobs(Duration::ZERO);
        while self.collect_until(until_ms, GC_BLOBS_MAX)?.more {
            if stop.load(Ordering::Relaxed) {
                return Err(Error::Closed);
            }
        }
        // Compaction would have to read a corrupt blob in a blob file.
        if self.database().verification().damaged_count() > 0 && BlobFiles::of(self.database()).files > 0 {
            return Err(Error::NotWiped { reason: "a corrupt blob must be repaired first" });
        }
        self.reclaim(stop)?;
        let mut old = self.files("log")?;
        self.wait_for_snapshots(stop)?;
        self.flush()?;
        old.extend(self.files("sst")?);
        let blob_files = self.files("blob")?;
        let spared = self.wipe_ranges(accounts, stop)?;
        self.compact_all_but(&spared, stop)?;
        let kept = self.live_tables(&spared)?;
        old.retain(|file| !kept.contains(file));
        if BlobFiles::of(self.database()).garbage_bytes > 0 {
            old.extend(blob_files);
        }
        wait(stop, IN_USE, || !old.iter().any(|file| file.exists()))
    }

    /// Rewrites the ranges of `accounts`, in each column family where that is cheaper than rewriting all of
    /// it. Returns those column families.
    fn wipe_ranges(&self, accounts: &[Vec<Range<Vec<u8>>>], stop: &AtomicBool) -> Result<Vec<Family>, Error> {
        // Each account after the first may rewrite the same files once more.
        let repeated_bytes = accounts.len().saturating_sub(1) as u64 * level_base_bytes(self.settings());
        let mut families = ACCOUNT_FAMILIES.to_vec();
        families.retain(|family| self.database().table_bytes(*family) >= repeated_bytes);
        for family in &families {
            for ranges in accounts {
                // RocksDB skips a range of which no file has a key.
                if !self.rewrite(*family, ranges, stop) {
                    return Err(Error::NotWiped { reason: IN_USE });
                }
                for range in ranges {
                    // A compaction reports no failure, so its effect is checked.
                    if self.has_covered_row(*family, range)? {
                        return Err(Error::NotWiped { reason: IN_USE });
                    }
                }
            }
        }
        Ok(families)
    }

    /// Returns whether a file still has a row of `range` that a range deletion hides.
    fn has_covered_row(&self, family: Family, range: &Range<Vec<u8>>) -> Result<bool, Error> {
        let database = self.database();
        let snapshot = database.db().snapshot();
        let count = |with_covered| {
            let mut options = within(range.clone());
            options.set_snapshot(&snapshot);
            #[expect(deprecated, reason = "the only way to what ranges hide")]
            options.set_ignore_range_deletions(with_covered);
            let mut rows = database.db().raw_iterator_cf_opt(database.handle(family), options);
            let mut count = 0_u64;
            rows.seek_to_first();
            while rows.valid() {
                count += 1;
                rows.next();
            }
            rows.status().map(|()| count).map_err(|error| database.read_error(family, error))
        };
        Ok(count(true)? > count(false)?)
    }

    /// Returns the paths of the live SST files of some column families.
    fn live_tables(&self, families: &[Family]) -> Result<HashSet<PathBuf>, Error> {
        let folder = self.dir().join("db");
        let mut files = self.database().db().live_files()?;
        files.retain(|file| families.iter().any(|family| family.name() == file.column_family_name));
        Ok(files.iter().map(|file| folder.join(file.name.trim_start_matches('/'))).collect())
    }

    /// Waits for the commits that are queued, and then for the release of all existing snapshots.
    fn wait_for_snapshots(&self, stop: &AtomicBool) -> Result<(), Error> {
        self.commit_and_wait(Batch::new())?;
        let database = self.database();
        let sequence = database.db().latest_sequence_number();
        wait(stop, "a backup, an export or another long read is in progress", || {
            // The property is 0 if there is no snapshot.
            !(1..sequence).contains(&database.number(Family::Row, "rocksdb.oldest-snapshot-sequence"))
        })
    }

    /// Lists the files of the database that have this extension.
    pub(crate) fn files(&self, extension: &str) -> Result<Vec<PathBuf>, Error> {
        let folder = self.dir().join("db");
        let listed = std::fs::read_dir(&folder).and_then(|all| all.map(|file| Ok(file?.path())).collect());
        let mut files: Vec<PathBuf> = listed.map_err(|error| Error::io(&folder, error))?;
        files.retain(|file| file.extension().is_some_and(|found| found == extension));
        Ok(files)
    }

    /// Makes RocksDB replace its MANIFEST. It does so only at a size limit, so this adds and drops SST
    /// files with a long key until the limit is reached.
    pub(crate) fn renew_manifest(&self, stop: &AtomicBool) -> Result<(), Error> {
        let database = self.database();
        let path = self.dir().join("db/CURRENT");
        let current = || std::fs::read(&path).map_err(|error| Error::io(&path, error));
        let old = current()?;
        let filler = vec![u8::MAX; FILLER_BYTES];
        for _ in (0..FILLERS_MAX).take_while(|_| !stop.load(Ordering::Relaxed)) {
            let mut batch = WriteBatch::default();
            batch.delete_cf(database.handle(FILLER_FAMILY), &filler);
            self.shared().write_unsynced(batch)?;
            database.compact(FILLER_FAMILY, &(Vec::new()..Vec::new()), true);
            if current()? != old {
                return self.flush();
            }
        }
        Err(Error::NotWiped { reason: "the MANIFEST was not replaced" })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_deleted_key_leaves_all_files_once_no_snapshot_sees_it() {
        const KEY: &[u8] = b"a-private-name";
        let dir = tempfile::tempdir().unwrap();
        let settings = crate::Settings { min_free_bytes: 0, ..Default::default() };
        let store = Store::open(dir.path(), settings).unwrap();
        let holders = || {
            let files = std::fs::read_dir(dir.path().join("db")).unwrap().map(|file| file.unwrap().path());
            files.flat_map(std::fs::read).filter(|bytes| memchr::memmem::find(bytes, KEY).is_some()).count()
        };
        let accounts = [vec![crate::prefix_range(b"a")]];
        let mut put = Batch::new();
        let mut delete = Batch::new();
        put.put(Family::Row, KEY, []);
        delete.delete(Family::Row, KEY);
        store.apply_batch(put).unwrap();
        store.flush().unwrap();
        let view = store.view();
        store.apply_batch(delete).unwrap();
        assert!(holders() >= 3, "the log, an SST file and the MANIFEST");
        let error = store.wipe(&accounts, Duration::ZERO, &AtomicBool::new(true)).unwrap_err();
        assert!(error.to_string().contains("long read"), "{error}");
        drop(view);
        store.wipe(&accounts, Duration::ZERO, &AtomicBool::new(false)).unwrap();
        assert_eq!(holders(), 0);
    }
}
