//! Monitors free disk space and decides whether a write may start.
//!
//! A write starts only if its size plus [`MARGIN_BYTES`] is free. Otherwise it fails with
//! [`Error::Full`] before anything is written, and can be retried. After the disk has been full for
//! [`RESERVE_DELAY`], the [`Reserve`] is released step by step. The delay keeps the program that
//! just filled the disk from consuming the reserve too.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::error::Error;
use crate::options::BLOB_FILE_BYTES;
use crate::reserve::{Reserve, SLICE_BYTES};

/// How long a measurement of free space is cached, unless a write depends on it.
const CHECK_EVERY: Duration = Duration::from_millis(10);
/// With this much spare space, a write trusts the cached value, because the disk cannot fill up
/// within [`CHECK_EVERY`].
const PLENTY_BYTES: u64 = 1 << 30;
/// The interval between attempts to refill the reserve.
const REFILL_INTERVAL: Duration = Duration::from_secs(1);
/// The free space that a write needs beyond its own size. RocksDB preallocates about this much for
/// a log.
const MARGIN_BYTES: u64 = 20 * 1024 * 1024;
/// The smaller margin that applies once the disk has been full for some time.
const TIGHT_BYTES: u64 = 2 * 1024 * 1024;
/// How long the disk must be full before the reserve is used.
const RESERVE_DELAY: Duration = Duration::from_millis(500);
/// With less free space than this at startup, the reserve is released, because opening flushes the
/// logs to SST files.
const START_BYTES: u64 = 128 * 1024 * 1024;
/// How long the store counts as full after a write was rejected for lack of space.
const SHORT_FOR: Duration = Duration::from_secs(1);
/// The lowest safe value of `min_free_bytes` for a node that stores mail.
///
/// Work in flight when the threshold is crossed still needs space: log entries (8 MiB per group, or
/// one message), flushed memtables (64 MiB) and the next write-ahead log (35 MiB). Another half of
/// the threshold, and at least this much, is held as a reserve. Decision 005 has the measurements.
pub const MIN_FREE_BYTES_MIN: u64 = 128 * 1024 * 1024;

/// The free space of the data directory's file system, and the reserve.
pub(crate) struct Space {
    dir: PathBuf,
    min_free_bytes: u64,
    reserve: Mutex<Reserve>,
    start: Instant,
    free_bytes: AtomicU64,
    // The following times are in milliseconds since `start`.
    /// The time of the next measurement.
    next_ms: AtomicU64,
    /// The time of the next attempt to refill the reserve.
    refill_ms: AtomicU64,
    /// The time of the last rejected write, or 0 if a write has succeeded since.
    short_ms: AtomicU64,
    /// The time at which the disk became full, or 0 if it is not full.
    full_ms: AtomicU64,
}

impl Space {
    /// A `min_free_bytes` of 0 disables the checks and the reserve.
    pub(crate) fn of(dir: &Path, min_free_bytes: u64) -> Result<Space, Error> {
        // After a flush has failed, RocksDB takes no write until it can repeat it and begin a new log.
        let reserve_bytes = (min_free_bytes / 2).max(min_free_bytes.min(MIN_FREE_BYTES_MIN));
        let space = Space {
            dir: dir.to_owned(),
            min_free_bytes,
            reserve: Mutex::new(Reserve::open(dir, reserve_bytes)?),
            start: Instant::now(),
            free_bytes: AtomicU64::new(u64::MAX),
            next_ms: AtomicU64::new(0),
            refill_ms: AtomicU64::new(0),
            short_ms: AtomicU64::new(0),
            full_ms: AtomicU64::new(0),
        };
        if space.refresh() < START_BYTES {
            space.release_all();
        }
        Ok(space)
    }

    /// Returns the cached free space. If a measurement fails, the previous value is kept.
    pub(crate) fn free_bytes(&self) -> u64 {
        if self.is_due(&self.next_ms, CHECK_EVERY) {
            self.refresh()
        } else {
            self.free_bytes.load(Ordering::Relaxed)
        }
    }

    /// Returns the size of the reserve.
    pub(crate) fn reserve_bytes(&self) -> u64 {
        self.reserve.lock().bytes()
    }

    /// Returns whether new mail should be rejected.
    pub(crate) fn is_low(&self) -> bool {
        let short_ms = self.short_ms.load(Ordering::Relaxed);
        let refused = short_ms > 0 && self.now_ms().saturating_sub(short_ms) < ms(SHORT_FOR);
        refused || self.free_bytes() < self.min_free_bytes
    }

    /// Returns whether space should be reclaimed. This happens well before mail is rejected.
    pub(crate) fn is_scarce(&self) -> bool {
        self.min_free_bytes > 0 && (self.free_bytes() / 2 < self.min_free_bytes || self.is_low())
    }

    /// Returns the space available for compaction: the excess over `min_free_bytes`, or else one
    /// blob file if that fits safely.
    pub(crate) fn spare_bytes(&self) -> u64 {
        let free_bytes = self.free_bytes();
        match free_bytes.saturating_sub(self.min_free_bytes) {
            0 if free_bytes >= 3 * BLOB_FILE_BYTES => BLOB_FILE_BYTES,
            spare_bytes => spare_bytes,
        }
    }

    /// Ensures that there is space for a write of `bytes`, using the reserve if necessary.
    ///
    /// # Errors
    /// [`Error::Full`] if there is not.
    pub(crate) fn ensure(&self, bytes: usize) -> Result<(), Error> {
        fail::fail_point!("storage::room", |_| Err(self.refuse(0, MARGIN_BYTES)));
        if self.min_free_bytes == 0 {
            return Ok(());
        }
        let bytes = bytes as u64;
        let needed_bytes = bytes.saturating_add(MARGIN_BYTES);
        if self.free_bytes() >= needed_bytes.saturating_add(PLENTY_BYTES) {
            return Ok(());
        }
        let mut free_bytes = self.refresh();
        if free_bytes >= needed_bytes {
            return Ok(());
        }
        if !self.reserve_delay_elapsed() {
            return Err(self.refuse(free_bytes, needed_bytes));
        }
        let needed_bytes = bytes.saturating_add(TIGHT_BYTES);
        while free_bytes < needed_bytes {
            if !self.reserve.lock().release() {
                return Err(self.refuse(free_bytes, needed_bytes));
            }
            tracing::warn!(free_bytes, "disk full; using reserved space");
            free_bytes = self.refresh();
        }
        Ok(())
    }

    /// Handles a write that RocksDB rejected for lack of space. The whole reserve is released if
    /// the disk stays full.
    pub(crate) fn refused_by_database(&self) -> Error {
        let free_bytes = self.refresh();
        if free_bytes < MARGIN_BYTES + TIGHT_BYTES + SLICE_BYTES && self.reserve_delay_elapsed() {
            self.release_all();
        }
        self.refuse(free_bytes, MARGIN_BYTES)
    }

    /// Records that the disk is full, and returns whether it has been full for [`RESERVE_DELAY`].
    fn reserve_delay_elapsed(&self) -> bool {
        let now_ms = self.now_ms().max(1);
        let first = self.full_ms.compare_exchange(0, now_ms, Ordering::Relaxed, Ordering::Relaxed);
        first.is_err_and(|since_ms| now_ms.saturating_sub(since_ms) >= ms(RESERVE_DELAY))
    }

    /// Records a successful write.
    pub(crate) fn wrote(&self) {
        if self.full_ms.load(Ordering::Relaxed) > 0 && self.free_bytes.load(Ordering::Relaxed) >= MARGIN_BYTES
        {
            self.full_ms.store(0, Ordering::Relaxed);
        }
        if self.short_ms.load(Ordering::Relaxed) > 0 && self.short_ms.swap(0, Ordering::Relaxed) > 0 {
            tracing::info!("disk space available; writes resumed");
        }
    }

    /// Returns the error to report while [`Space::is_low`] is true.
    pub(crate) fn full(&self) -> Error {
        let free_bytes = self.free_bytes.load(Ordering::Relaxed);
        Error::Full { free_bytes, needed_bytes: self.min_free_bytes }
    }

    /// Periodically refills the reserve from spare space. Returns whether it is complete.
    pub(crate) fn maintain(&self) -> bool {
        let mut reserve = self.reserve.lock();
        if !reserve.is_complete() && self.is_due(&self.refill_ms, REFILL_INTERVAL) {
            reserve.refill(self.refresh().saturating_sub(self.min_free_bytes));
        }
        reserve.is_complete()
    }

    fn release_all(&self) {
        let mut reserve = self.reserve.lock();
        let kept = reserve.bytes();
        while reserve.release() {}
        if kept > 0 {
            tracing::warn!(bytes = kept, "disk full; released all reserved space");
        }
    }

    fn refuse(&self, free_bytes: u64, needed_bytes: u64) -> Error {
        let before = self.short_ms.swap(self.now_ms().max(1), Ordering::Relaxed);
        if before == 0 {
            tracing::warn!(free_bytes, needed_bytes, dir = %self.dir.display(), "disk full; writes are waiting for space");
        }
        Error::Full { free_bytes, needed_bytes }
    }

    fn refresh(&self) -> u64 {
        match rustix::fs::statvfs(&self.dir) {
            Ok(stat) => self.free_bytes.store(stat.f_bavail.saturating_mul(stat.f_frsize), Ordering::Relaxed),
            Err(error) => {
                tracing::warn!(%error, dir = %self.dir.display(), "cannot determine free disk space")
            }
        }
        self.free_bytes.load(Ordering::Relaxed)
    }

    /// Returns true at most once per interval `every`.
    fn is_due(&self, next_ms: &AtomicU64, every: Duration) -> bool {
        let now_ms = self.now_ms();
        let due = now_ms >= next_ms.load(Ordering::Relaxed);
        if due {
            next_ms.store(now_ms.saturating_add(ms(every)), Ordering::Relaxed);
        }
        due
    }

    fn now_ms(&self) -> u64 {
        ms(self.start.elapsed())
    }
}

fn ms(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
