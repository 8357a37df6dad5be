//! Exports RocksDB's properties and the store's state as gauges, and counts reads and writes.

use std::fs;
use std::time::Duration;

use metrics::{Counter, Histogram};

use crate::family::Family;
use crate::store::{Health, Store};
use crate::wal;

/// The count of missing blobs stops at this number, because counting needs a scan.
const MISSING_MAX: usize = 1000;
const MEMTABLE_BYTES: &str = "rocksdb.cur-size-all-mem-tables";
const BLOCK_CACHE_BYTES: &str = "rocksdb.block-cache-usage";

/// The work that the store gives to RocksDB. The budget tests assert on these counters.
pub(crate) struct Counters {
    pub(crate) rows_read: Counter,
    pub(crate) rows_written: Counter,
    pub(crate) written_bytes: Counter,
    pub(crate) content_bytes: Counter,
    pub(crate) content_syncs: Counter,
}

impl Counters {
    /// Registers the counters once, so that counting is one atomic addition.
    pub(crate) fn new() -> Counters {
        Counters {
            rows_read: metrics::counter!("estafette_storage_rows_read_total"),
            rows_written: metrics::counter!("estafette_storage_rows_written_total"),
            written_bytes: metrics::counter!("estafette_storage_written_bytes_total"),
            content_bytes: metrics::counter!("estafette_storage_content_written_bytes_total"),
            content_syncs: metrics::counter!("estafette_storage_content_syncs_total"),
        }
    }
}

/// The metrics of every sync. The global recorder must be installed before the store is opened.
pub(crate) struct SyncMetrics {
    seconds: Histogram,
    commits: Histogram,
    syncs: Counter,
    bytes: Counter,
}

impl SyncMetrics {
    pub(crate) fn register() -> SyncMetrics {
        SyncMetrics {
            seconds: metrics::histogram!("estafette_storage_sync_duration_seconds"),
            commits: metrics::histogram!("estafette_storage_sync_batch_commits"),
            syncs: metrics::counter!("estafette_storage_syncs_total"),
            bytes: metrics::counter!("estafette_storage_sync_bytes_total"),
        }
    }

    pub(crate) fn record(&self, duration: Duration, commits: usize, bytes: usize) {
        self.seconds.record(duration);
        self.commits.record(commits as f64);
        self.syncs.increment(1);
        self.bytes.increment(bytes as u64);
    }
}

impl Store {
    /// Returns the memory of the memtables and the block cache in bytes.
    #[must_use]
    pub fn memory_bytes(&self) -> u64 {
        let database = self.database();
        let db = self.database().db();
        let memtables =
            Family::ALL.map(|family| db.property_int_value_cf(database.handle(family), MEMTABLE_BYTES));
        memtables
            .into_iter()
            .chain([db.property_int_value(BLOCK_CACHE_BYTES)])
            .filter_map(|bytes| bytes.ok()?)
            .sum()
    }
}

/// Updates the `estafette_storage_*` gauges. Call it before each metrics scrape. The call is cheap,
/// and skips values that are unavailable.
///
/// The sizes of memtables, SST files, blob files, blob garbage and pending compactions are reported
/// per column family. The other gauges cover the block cache, the write-ahead log, free and
/// reserved disk space, failures, and corrupt or missing blobs. At most 1,000 missing blobs are
/// counted.
pub fn record_metrics(store: &Store) {
    let database = store.database();
    for family in Family::ALL {
        let handle = database.handle(family);
        let read = |property: &str| database.db().property_int_value_cf(handle, property).ok().flatten();
        let content_bytes = if family == Family::Blob { database.content().recent_disk_bytes() } else { 0 };
        let blob_bytes = read("rocksdb.total-blob-file-size").map(|bytes| bytes + content_bytes);
        for (name, value) in [
            ("estafette_storage_memtable_bytes", read(MEMTABLE_BYTES)),
            ("estafette_storage_sst_bytes", read("rocksdb.total-sst-files-size")),
            ("estafette_storage_blob_bytes", blob_bytes),
            ("estafette_storage_blob_garbage_bytes", read("rocksdb.live-blob-file-garbage-size")),
            ("estafette_storage_pending_compaction_bytes", read("rocksdb.estimate-pending-compaction-bytes")),
        ] {
            if let Some(value) = value {
                metrics::gauge!(name, "column_family" => family.label()).set(value as f64);
            }
        }
    }
    let read = |property: &str| database.db().property_int_value(property).ok().flatten();
    for (name, value) in [
        ("estafette_storage_block_cache_bytes", read(BLOCK_CACHE_BYTES)),
        ("estafette_storage_journal_bytes", Some(store.shared().journal.len_bytes())),
        ("estafette_storage_background_errors", read("rocksdb.background-errors")),
        ("estafette_storage_write_stopped", read("rocksdb.is-write-stopped")),
        ("estafette_storage_wal_bytes", wal_bytes(store)),
        ("estafette_storage_disk_free_bytes", Some(store.space().free_bytes())),
        ("estafette_storage_disk_reserve_bytes", Some(store.space().reserve_bytes())),
        ("estafette_storage_corrupt_blobs", Some(database.verification().damaged_count())),
        ("estafette_storage_missing_blobs", missing_count(store)),
        ("estafette_storage_failed", Some(u64::from(store.health() == Health::Failed))),
        ("estafette_storage_database_corrupt", Some(u64::from(store.damage().is_some()))),
    ] {
        if let Some(value) = value {
            metrics::gauge!(name).set(value as f64);
        }
    }
}

fn missing_count(store: &Store) -> Option<u64> {
    store.missing(None, MISSING_MAX).ok().map(|missing| missing.len() as u64)
}

fn wal_bytes(store: &Store) -> Option<u64> {
    let logs = wal::logs(&store.dir().join("db")).ok()?;
    Some(logs.iter().filter_map(|log| fs::metadata(log).ok()).map(|metadata| metadata.len()).sum())
}
