//! Reclaims disk space by compacting RocksDB's files after deletions.
//!
//! Blob files hold the chunks that were stored before content files were enabled ([`crate::content`]).
//! RocksDB deletes a blob file once no SST file refers to it. Its own blob garbage collection also
//! relocates the live blobs of the oldest files in every compaction. With large blobs and small SST
//! files, that can rewrite half of the store for every few hundred megabytes of new mail. It is
//! therefore disabled, and these jobs run on a separate thread instead:
//!
//! - [`Job::DropGarbage`] runs when much was deleted, or space is scarce. It compacts the SST files
//!   that refer to deleted blobs, so that dead blob files are removed. RocksDB would do that only
//!   after further writes, which may not come, and which a full disk prevents.
//! - [`Job::Relocate`] runs when a large share of all blob files is garbage. It moves the live
//!   blobs out of some of the oldest files. In the long run it writes about 2.5 bytes per reclaimed
//!   byte, or 9 when space is scarce, regardless of the store's size.
//! - [`Job::CompactRows`] runs when more mail was deleted than all rows of mail take.
//!
//! No job starts without space for the SST files that it writes. No blobs are relocated while
//! one is known to be corrupt, because a read error during compaction makes RocksDB stop all
//! writes.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use crate::blob::Location;
use crate::committer::Shared;
use crate::database::Database;
use crate::error::Error;
use crate::family::Family;
use crate::key::prefix_range;
use crate::options::BLOB_FILE_BYTES;
use crate::store::Store;

/// The amount of deleted data that justifies a compaction or a relocation.
const DROP_GARBAGE_BYTES: u64 = BLOB_FILE_BYTES / 4;
/// The column families that shrink when mail is deleted, besides that of the blobs.
const MAIL_FAMILIES: [Family; 4] = [Family::Search, Family::Row, Family::BlobRef, Family::Structure];
/// With enough space, a compaction rewrites at most so many bytes of SST files per deleted byte.
const DROP_TABLE_FACTOR: u64 = 4;
/// The maximum number of individually tracked locations. Beyond it, the whole key space is
/// compacted.
const LOCATIONS_MAX: usize = 64;
/// The minimum interval between jobs, so that clients which repeatedly abort large messages cannot
/// keep the disk busy.
const JOB_INTERVAL: Duration = Duration::from_secs(10);
/// The interval between checks of the blob files.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The percentage of garbage that triggers relocation. The next constant applies when space is
/// scarce.
const GARBAGE_PERCENT_MAX: u64 = 30;
const GARBAGE_PERCENT_SCARCE_MAX: u64 = 10;

/// The bytes of blob files that one job relocates. It is raised to a multiple of the size of the
/// SST files, which each job rewrites.
const RELOCATE_BYTES: u64 = 2 << 30;
const RELOCATE_TABLE_FACTOR: u64 = 4;
/// SST files are compacted in ranges of about this size. RocksDB still compacts level 0 as a whole.
const PART_BYTES: u64 = 128 * 1024 * 1024;
/// The most that RocksDB compacts at once (`max_compaction_bytes`). The next constant allows for
/// the preceding memtable flush.
const TABLES_AT_ONCE_BYTES: u64 = 1 << 30;
const MEMORY_BYTES: u64 = 64 * 1024 * 1024;
/// The most relocation jobs of [`Store::compact_all`], each of which uses all spare space.
const FULL_ROUNDS_MAX: usize = 256;
/// More live versions than this indicate a long-running reader, which would keep the old files from
/// being deleted.
const VERSIONS_MAX: u64 = 8;

/// Tracks deleted blobs that may still occupy disk space, and schedules the compaction jobs.
pub(crate) struct BlobCompactor {
    removed_bytes: u64,
    /// The part of `removed_bytes` that is not just assumed.
    counted_bytes: u64,
    /// The size of the mail that was deleted since its rows were compacted, wherever its content was.
    mail_bytes: u64,
    locations: Vec<Location>,
    everywhere: bool,
    /// Whether mail was deleted since the jobs were last considered.
    has_news: bool,
    next: Instant,
    /// The running job, which returns whether it completed.
    thread: Option<JoinHandle<bool>>,
    ended: Arc<AtomicBool>,
}

impl BlobCompactor {
    /// Deletions before this start are unknown, so assume that there is garbage anywhere.
    pub(crate) fn new() -> BlobCompactor {
        let locations = Vec::new();
        let next = Instant::now();
        let ended = Arc::default();
        BlobCompactor {
            removed_bytes: DROP_GARBAGE_BYTES,
            counted_bytes: 0,
            mail_bytes: 0,
            locations,
            everywhere: true,
            has_news: false,
            next,
            thread: None,
            ended,
        }
    }

    /// Records that `bytes` were deleted from RocksDB at `location`. A deletion of unknown size is assumed
    /// to justify a compaction.
    pub(crate) fn removed(&mut self, location: Location, bytes: Option<u64>) {
        let bytes = bytes.unwrap_or(DROP_GARBAGE_BYTES);
        self.removed_bytes = self.removed_bytes.saturating_add(bytes);
        self.counted_bytes = self.counted_bytes.saturating_add(bytes);
        self.everywhere |= self.locations.len() == LOCATIONS_MAX;
        if !self.everywhere {
            self.locations.push(location);
        }
    }

    /// Records that blobs of `bytes` in all were collected, whose rows must have been deleted before.
    pub(crate) fn mail_removed(&mut self, bytes: u64) {
        self.mail_bytes = self.mail_bytes.saturating_add(bytes);
        self.has_news |= bytes > 0;
    }

    /// Returns whether enough was deleted to justify a compaction when space becomes scarce.
    fn has_garbage(&self) -> bool {
        self.removed_bytes >= DROP_GARBAGE_BYTES
    }

    /// Returns whether [`BlobCompactor::maintain`] must be called even without further commits. One job
    /// can make the next one due.
    pub(crate) fn needs_polling(&self) -> bool {
        self.has_news || self.has_garbage() || self.thread.is_some()
    }

    /// Starts a job if one is due.
    pub(crate) fn maintain(&mut self, shared: &Shared) {
        let busy = self.thread.as_ref().is_some_and(|thread| !thread.is_finished());
        if busy || Instant::now() < self.next {
            return;
        }
        if self.thread.take().is_some_and(|thread| !thread.join().unwrap_or(false)) {
            // The job did not complete, so cover the whole key space next time.
            self.removed_bytes = self.removed_bytes.max(DROP_GARBAGE_BYTES);
            self.everywhere = true;
        }
        self.next = Instant::now() + POLL_INTERVAL;
        let scarce = shared.space.is_scarce();
        let files = BlobFiles::of(&shared.database);
        self.has_news = false;
        if files.files == 0 && self.counted_bytes == 0 {
            // The garbage that a start assumes could only be in blob files.
            self.removed_bytes = 0;
        }
        let spare_bytes = shared.space.spare_bytes().saturating_sub(files.space_for_tables());
        let is_worthwhile =
            self.counted_bytes >= DROP_GARBAGE_BYTES.max(files.table_bytes / DROP_TABLE_FACTOR);
        let is_due = is_worthwhile || (self.has_garbage() && scarce);
        let row_bytes =
            || MAIL_FAMILIES.iter().map(|family| shared.database.table_bytes(*family)).sum::<u64>();
        let job = if is_due && shared.space.free_bytes() > files.space_for_tables() {
            tracing::info!(bytes = self.removed_bytes, "compacting to reclaim the space of deleted blobs");
            Job::DropGarbage(self.take_ranges(&files))
        } else if shared.database.verification().damaged_count() == 0
            && let Some(share) = files.share_to_relocate(spare_bytes, scarce)
        {
            tracing::info!(share, "compacting partly used blob files to reclaim space");
            Job::Relocate { share, parts: files.parts() }
        } else if !scarce
            && self.mail_bytes >= DROP_GARBAGE_BYTES
            && row_bytes() <= self.mail_bytes.min(spare_bytes)
        {
            self.mail_bytes = 0;
            Job::CompactRows
        } else {
            return;
        };
        self.next = Instant::now() + JOB_INTERVAL;
        let database = Arc::clone(&shared.database);
        let ended = Arc::clone(&self.ended);
        let work = move || job.run(&database, &ended);
        self.thread = thread::Builder::new().name("reclaim".into()).spawn(work).ok();
    }

    /// Returns the key ranges with deletions, and resets the tracking.
    fn take_ranges(&mut self, files: &BlobFiles) -> Vec<Range<Vec<u8>>> {
        let locations = std::mem::take(&mut self.locations);
        self.removed_bytes = 0;
        self.counted_bytes = 0;
        if std::mem::take(&mut self.everywhere) {
            files.parts()
        } else {
            locations.iter().map(|location| prefix_range(&location.0)).collect()
        }
    }

    /// Cancels any running job when the store closes.
    pub(crate) fn end(mut self, database: &Database) {
        self.ended.store(true, Ordering::Relaxed);
        let Some(thread) = self.thread.take() else { return };
        if !thread.is_finished() {
            database.db().cancel_all_background_work(false);
        }
        let _ = thread.join();
    }
}

fn compact_rows(database: &Database) {
    match database.flush_all() {
        Ok(()) => MAIL_FAMILIES
            .into_iter()
            .for_each(|family| database.compact(family, &(Vec::new()..Vec::new()), false)),
        Err(error) => tracing::warn!(%error, "cannot flush rows; their compaction is left to later writes"),
    }
}

impl Store {
    /// Frees the space of all deleted rows and blobs, as far as free space allows files to be
    /// rewritten. This may rewrite the whole store. The call blocks until that is done, or until the
    /// end of the step in which `stop` is set.
    ///
    /// # Errors
    /// [`Error::Full`] if space is scarce, [`Error::Failed`] if a write has failed, or
    /// [`Error::NotWiped`] after a stop.
    pub fn compact_all(&self, stop: &AtomicBool) -> Result<(), Error> {
        self.reclaim(stop)?;
        self.compact_all_but(&[], stop)
    }

    /// Like [`Store::compact_all`], but leaves the content files and some column families as they are.
    pub(crate) fn compact_all_but(&self, spared: &[Family], stop: &AtomicBool) -> Result<(), Error> {
        let database = self.database();
        let space = self.space();
        space.ensure(crate::blob::offset(BlobFiles::of(database).space_for_tables()))?;
        self.flush()?;
        // With no share, the job only rewrites the SST files, which also hold the smallest blobs.
        Job::Relocate { share: 0.0, parts: BlobFiles::of(database).parts() }.run(database, stop);
        let mut old = self.files("blob")?;
        for _ in 0..FULL_ROUNDS_MAX {
            let files = BlobFiles::of(database);
            let is_blocked = database.verification().damaged_count() > 0 || stop.load(Ordering::Relaxed);
            let share = files.share_within(space.spare_bytes().saturating_sub(files.space_for_tables()));
            let Some(share) = share.filter(|_| !is_blocked && files.garbage_bytes > 0) else {
                break;
            };
            Job::Relocate { share, parts: files.parts() }.run(database, stop);
            // Garbage in newer files comes from later deletions.
            if old.extract_if(.., |file| !file.exists()).count() == 0 || old.is_empty() {
                break;
            }
        }
        for family in
            Family::ALL.into_iter().filter(|family| *family != Family::Blob && !spared.contains(family))
        {
            let is_keyed_by_hash = matches!(family, Family::BlobRef | Family::Structure);
            let ranges = if is_keyed_by_hash {
                parts(database.table_bytes(family))
            } else {
                vec![Vec::new()..Vec::new()]
            };
            self.rewrite(family, &ranges, stop);
        }
        database.compact_internal();
        self.renew_manifest(stop)
    }

    /// Rewrites the SST files that hold keys of `ranges`. Returns false if it has left some of them, for
    /// lack of space or because of `stop`.
    pub(crate) fn rewrite(&self, family: Family, ranges: &[Range<Vec<u8>>], stop: &AtomicBool) -> bool {
        let database = self.database();
        let needed_bytes = database.table_bytes(family).min(TABLES_AT_ONCE_BYTES);
        for range in ranges {
            if stop.load(Ordering::Relaxed) || self.space().spare_bytes() <= needed_bytes {
                return false;
            }
            database.compact(family, range, true);
        }
        true
    }

    /// Returns the size in bytes of the content files and the database, including the write-ahead log.
    #[must_use]
    pub fn disk_bytes(&self) -> u64 {
        let files = std::fs::read_dir(self.dir().join("db")).into_iter().flatten().flatten();
        let database_bytes: u64 = files.filter_map(|file| file.metadata().ok()).map(|file| file.len()).sum();
        database_bytes + self.database().content().disk_bytes()
    }
}

/// A compaction job.
pub(crate) enum Job {
    /// Compacts these key ranges, which drops the references to deleted blobs.
    DropGarbage(Vec<Range<Vec<u8>>>),
    /// Relocates the live blobs of the oldest `share` of the blob files, one key range at a time.
    Relocate { share: f64, parts: Vec<Range<Vec<u8>>> },
    /// Frees the write-ahead log, and the rows and index entries of deleted mail.
    CompactRows,
}

impl Job {
    /// Runs the job, and returns whether it completed.
    pub(crate) fn run(self, database: &Database, ended: &AtomicBool) -> bool {
        let _only_job = database.compacting().lock();
        let faults = || database.number(Family::Blob, "rocksdb.background-errors");
        let before = faults();
        // Flush first, because compaction does not see deletions in the memtable. The flush fails
        // while RocksDB is out of space.
        let written = database.flush(Family::Blob);
        if let Err(error) = &written {
            tracing::warn!(%error, "cannot flush blobs; compaction postponed");
        }
        written.is_ok() && self.rewrite(database, ended) && faults() == before
    }

    fn rewrite(self, database: &Database, ended: &AtomicBool) -> bool {
        let (relocating, parts) = match &self {
            Job::DropGarbage(ranges) => (None, ranges),
            Job::Relocate { share, parts } => (Some(*share), parts),
            Job::CompactRows => {
                compact_rows(database);
                return true;
            }
        };
        if let Some(share) = relocating
            && let Err(error) = database.set_blob_gc(Some(share))
        {
            tracing::warn!(%error, "cannot enable blob file compaction");
            // The option may have taken effect despite the error.
            let _ = database.set_blob_gc(None);
            return false;
        }
        for part in parts.iter().take_while(|_| !ended.load(Ordering::Relaxed)) {
            database.compact(Family::Blob, part, relocating.is_some());
        }
        if relocating.is_some()
            && let Err(error) = database.set_blob_gc(None)
        {
            // The option took effect, but the options file could not be written.
            tracing::debug!(%error, "cannot write the RocksDB options file");
        }
        !ended.load(Ordering::Relaxed)
    }
}

/// Statistics of the blob files and of the SST files that refer to them.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BlobFiles {
    pub(crate) files: u64,
    pub(crate) bytes: u64,
    /// The bytes in blob files that no SST file refers to.
    pub(crate) garbage_bytes: u64,
    pub(crate) table_bytes: u64,
    /// The number of live RocksDB versions.
    pub(crate) versions: u64,
}

impl BlobFiles {
    pub(crate) fn of(database: &Database) -> BlobFiles {
        let number = |property| database.number(Family::Blob, property);
        BlobFiles {
            files: number("rocksdb.num-blob-files"),
            bytes: number("rocksdb.live-blob-file-size"),
            garbage_bytes: number("rocksdb.live-blob-file-garbage-size"),
            table_bytes: number("rocksdb.live-sst-files-size"),
            versions: number("rocksdb.num-live-versions"),
        }
    }

    /// Returns the free space that a compaction needs, because old SST files are deleted only
    /// afterwards.
    pub(crate) fn space_for_tables(&self) -> u64 {
        self.table_bytes.min(TABLES_AT_ONCE_BYTES) + MEMORY_BYTES
    }

    /// Returns the fraction of the blob files to relocate within `spare_bytes` of free space, or
    /// `None` if no job is due.
    pub(crate) fn share_to_relocate(&self, spare_bytes: u64, scarce: bool) -> Option<f64> {
        let most = if scarce { GARBAGE_PERCENT_SCARCE_MAX } else { GARBAGE_PERCENT_MAX };
        let few = self.garbage_bytes < DROP_GARBAGE_BYTES || self.versions > VERSIONS_MAX;
        if few || self.garbage_bytes / most < self.bytes / 100 {
            return None;
        }
        self.share_within(
            RELOCATE_BYTES.max(RELOCATE_TABLE_FACTOR.saturating_mul(self.table_bytes)).min(spare_bytes),
        )
    }

    /// Returns the fraction of the blob files that has about `bytes`, unless that is less than a file.
    #[allow(clippy::cast_precision_loss)]
    fn share_within(&self, bytes: u64) -> Option<f64> {
        let wanted = bytes / (self.bytes / self.files.max(1)).max(1);
        // Add half a file, because RocksDB rounds the fraction down to whole files.
        (wanted > 0)
            .then(|| (wanted.min(self.files) as f64 + 0.5) / self.files as f64)
            .map(|share| share.min(1.0))
    }

    /// Splits the key space into ranges, so that no single compaction takes long.
    pub(crate) fn parts(&self) -> Vec<Range<Vec<u8>>> {
        parts(self.table_bytes)
    }
}

/// Splits the keys of a column family of `table_bytes`, which begin with hashes, into equal ranges.
fn parts(table_bytes: u64) -> Vec<Range<Vec<u8>>> {
    let parts = (table_bytes / PART_BYTES + 1).min(256);
    let edge = |part: u64| vec![u8::try_from(part * 256 / parts).unwrap_or(u8::MAX)];
    let end = |part: u64| if part == parts { Vec::new() } else { edge(part) };
    (0..parts).map(|part| edge(part)..end(part + 1)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const GIB: u64 = 1 << 30;

    #[test]
    fn blobs_are_relocated_only_above_the_garbage_threshold() {
        let files = |garbage_bytes| BlobFiles {
            files: 1600,
            bytes: 100 * GIB,
            garbage_bytes,
            table_bytes: GIB / 10,
            versions: 1,
        };
        let share = |garbage_gib, spare, scarce| files(garbage_gib * GIB).share_to_relocate(spare, scarce);
        assert_eq!(share(29, u64::MAX, false), None);
        // The oldest 2 GiB are 32 files.
        assert_eq!(share(31, u64::MAX, false), Some(32.5 / 1600.0));
        assert_eq!(share(11, GIB, true), Some(16.5 / 1600.0));
        assert_eq!(share(31, 0, false), None, "no free space");
        let small =
            BlobFiles { files: 3, bytes: 150 << 20, garbage_bytes: 140 << 20, table_bytes: 1, versions: 1 };
        assert_eq!(small.share_to_relocate(u64::MAX, false), Some(1.0));
        let read = BlobFiles { versions: VERSIONS_MAX + 1, ..small };
        assert_eq!(read.share_to_relocate(u64::MAX, false), None, "nothing would go");
    }

    #[test]
    fn the_ranges_cover_all_keys() {
        for table_bytes in [0, 3 * PART_BYTES, 1000 * PART_BYTES] {
            let files = BlobFiles { files: 1, bytes: 1, garbage_bytes: 0, table_bytes, versions: 1 };
            let parts = files.parts();
            assert_eq!(
                (parts[0].start.as_slice(), parts[parts.len() - 1].end.as_slice()),
                (&[0][..], &[][..])
            );
            assert!(parts.windows(2).all(|pair| pair[0].end == pair[1].start));
        }
    }
}
