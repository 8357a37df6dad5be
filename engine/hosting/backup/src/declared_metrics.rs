//! The metrics that this crate emits.

use estafette_metrics::Section::Backups;
use estafette_metrics::{Metric, counter, gauge};

/// This crate's part of the catalogue of metrics.
pub const METRICS: &[Metric] = &[
    gauge(
        Backups,
        "estafette_backup_last_timestamp_seconds",
        &[],
        "Unix time of the newest backup in the configured repository; 0 if there is none. Only nodes with `backup.repository` report the gauges.",
    ),
    gauge(
        Backups,
        "estafette_backup_last_verified_timestamp_seconds",
        &[],
        "Unix time of the newest backup that passed its verification; 0 if there is none. A backup from the future does not count.",
    ),
    gauge(
        Backups,
        "estafette_backup_last_size_bytes",
        &[],
        "Size of the messages and documents in the newest backup, before compression.",
    ),
    counter(
        Backups,
        "estafette_backup_jobs_total",
        &[
            ("kind", &["create", "verify", "prune", "restore", "scheduled", "drill", "rekey"]),
            ("result", &["done", "failed"]),
        ],
        "Backup jobs that have ended.",
    ),
    counter(Backups, "estafette_backup_written_bytes_total", &[], "Bytes written to backup repositories."),
    gauge(
        Backups,
        "estafette_backup_continuous_timestamp_seconds",
        &[],
        "Unix time up to which the continuous backup has all changes; 0 until this node completes a pass.",
    ),
    gauge(
        Backups,
        "estafette_backup_continuous_duration_seconds",
        &[],
        "Duration of the last continuous backup.",
    ),
    gauge(
        Backups,
        "estafette_backup_restore_messages",
        &[],
        "Messages in this node's replicas while the cluster is being restored; 0 otherwise.",
    ),
    gauge(
        Backups,
        "estafette_backup_restore_missing_messages",
        &[],
        "Those of these messages that the node has yet to read from the backup.",
    ),
    counter(
        Backups,
        "estafette_backup_restored_bytes_total",
        &[],
        "Bytes of the messages that a restore of the cluster has stored on this node.",
    ),
    gauge(Backups, "estafette_backup_cache_bytes", &[], "Memory used by the continuous backup's index."),
    counter(
        Backups,
        "estafette_backup_scanned_bytes_total",
        &[],
        "Bytes of the rows that backups have read and hashed.",
    ),
];
