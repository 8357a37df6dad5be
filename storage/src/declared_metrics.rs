//! The metrics that this crate emits.

use estafette_metrics::Section::Storage;
use estafette_metrics::{Label, Metric, counter, gauge, histogram};

const COLUMN_FAMILY: Label = ("column_family", &[]);

/// This crate's part of the catalogue of metrics.
pub const METRICS: &[Metric] = &[
    gauge(
        Storage,
        "estafette_storage_failed",
        &[],
        "1 if the store has stopped accepting writes after a failure.",
    ),
    gauge(
        Storage,
        "estafette_storage_database_corrupt",
        &[],
        "1 if corruption was detected in the database, outside blobs.",
    ),
    gauge(
        Storage,
        "estafette_storage_disk_free_bytes",
        &[],
        "Available space on the file system that holds the store.",
    ),
    gauge(
        Storage,
        "estafette_storage_disk_reserve_bytes",
        &[],
        "Disk space that the store has preallocated for use when the disk is full.",
    ),
    counter(Storage, "estafette_storage_syncs_total", &[], "Syncs of the write-ahead log."),
    counter(
        Storage,
        "estafette_storage_sync_bytes_total",
        &[],
        "Bytes made durable by syncs of the write-ahead log.",
    ),
    histogram(
        Storage,
        "estafette_storage_sync_duration_seconds",
        &[],
        "Time to write and sync one batch of commits.",
    ),
    histogram(
        Storage,
        "estafette_storage_sync_batch_commits",
        &[],
        "Commits that share one sync (group commit).",
    ),
    counter(
        Storage,
        "estafette_storage_rows_read_total",
        &[],
        "Rows that were looked up or scanned in RocksDB.",
    ),
    counter(
        Storage,
        "estafette_storage_rows_written_total",
        &[],
        "Rows that were written to RocksDB or deleted.",
    ),
    counter(
        Storage,
        "estafette_storage_written_bytes_total",
        &[],
        "Bytes that were written to the write-ahead log.",
    ),
    counter(
        Storage,
        "estafette_storage_content_written_bytes_total",
        &[],
        "Bytes that were appended to content files.",
    ),
    counter(Storage, "estafette_storage_content_syncs_total", &[], "Syncs of content files."),
    gauge(Storage, "estafette_storage_wal_bytes", &[], "Size of RocksDB's write-ahead log files."),
    gauge(Storage, "estafette_storage_sst_bytes", &[COLUMN_FAMILY], "Size of RocksDB's SST files."),
    gauge(
        Storage,
        "estafette_storage_blob_bytes",
        &[COLUMN_FAMILY],
        "Disk space of the content files and of RocksDB's blob files.",
    ),
    gauge(
        Storage,
        "estafette_storage_blob_garbage_bytes",
        &[COLUMN_FAMILY],
        "Garbage in RocksDB's live blob files.",
    ),
    gauge(
        Storage,
        "estafette_storage_pending_compaction_bytes",
        &[COLUMN_FAMILY],
        "RocksDB's estimate of the bytes that compaction has yet to rewrite.",
    ),
    gauge(
        Storage,
        "estafette_storage_memtable_bytes",
        &[COLUMN_FAMILY],
        "Memory used by RocksDB's memtables.",
    ),
    gauge(Storage, "estafette_storage_block_cache_bytes", &[], "Memory used by RocksDB's block cache."),
    gauge(
        Storage,
        "estafette_storage_journal_bytes",
        &[],
        "Memory used by the journal of changes for backups.",
    ),
    gauge(
        Storage,
        "estafette_storage_background_errors",
        &[],
        "Errors of RocksDB's flushes and compactions since the store was opened.",
    ),
    gauge(
        Storage,
        "estafette_storage_write_stopped",
        &[],
        "1 if RocksDB has stopped writes until flushes or compactions catch up.",
    ),
    gauge(
        Storage,
        "estafette_storage_corrupt_blobs",
        &[],
        "Blobs (stored messages) that are known to be corrupt and are not repaired yet.",
    ),
    gauge(
        Storage,
        "estafette_storage_missing_blobs",
        &[],
        "Referenced blobs that this node does not have yet, counted up to 1,000.",
    ),
    counter(Storage, "estafette_storage_blob_corruptions_total", &[], "Corrupt blobs that were detected."),
    counter(
        Storage,
        "estafette_storage_blobs_repaired_total",
        &[],
        "Corrupt blobs that were replaced by an intact copy.",
    ),
];
