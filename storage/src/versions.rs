//! Flushes the memtable after many rows were overwritten, so that scans need not skip their old
//! versions (decision 011).
//!
//! The flushes are rate-limited regardless of client activity, because each creates and syncs a
//! small file.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use crate::committer::Shared;
use crate::family::Family;

/// The number of overwritten rows that justifies a flush.
const ROWS_MIN: u64 = 8192;
/// The minimum interval between flushes.
const PAUSE: Duration = Duration::from_secs(2);

/// The number of rows overwritten since the last flush.
#[derive(Default)]
pub(crate) struct Rewritten(AtomicU64);

impl Rewritten {
    pub(crate) fn note(&self, rows: u64) {
        self.0.fetch_add(rows, Ordering::Relaxed);
    }
}

/// Schedules the flushes, on the committer thread.
pub(crate) struct Versions {
    next: Instant,
}

impl Versions {
    pub(crate) fn new() -> Versions {
        Versions { next: Instant::now() }
    }

    /// Starts a flush, which keeps one version per row, if enough rows were overwritten. It does
    /// nothing while a flush is running or space is scarce.
    pub(crate) fn maintain(&mut self, shared: &Shared) {
        if shared.rewritten.0.load(Ordering::Relaxed) < ROWS_MIN || Instant::now() < self.next {
            return;
        }
        self.next = Instant::now() + PAUSE;
        let in_flight = shared.database.number(Family::Row, "rocksdb.num-immutable-mem-table") > 0;
        if in_flight || shared.space.is_scarce() {
            return;
        }
        shared.rewritten.0.store(0, Ordering::Relaxed);
        if let Err(error) = shared.database.flush_soon(Family::Row) {
            // Any underlying failure will surface at the next write.
            tracing::warn!(%error, "cannot flush memtable");
        }
    }
}
