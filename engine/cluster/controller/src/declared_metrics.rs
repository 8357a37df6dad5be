//! The metrics that this crate emits.

use estafette_metrics::Section::{Cluster, Storage};
use estafette_metrics::{Metric, counter, histogram};

/// This crate's part of the catalogue of metrics.
pub const METRICS: &[Metric] = &[
    counter(Cluster, "estafette_migration_copied_bytes_total", &[], "Bytes copied by account migrations."),
    histogram(
        Cluster,
        "estafette_migration_cutover_duration_seconds",
        &[],
        "Time during which a migrating account accepted no writes.",
    ),
    counter(Storage, "estafette_storage_scrubbed_bytes_total", &[], "Bytes verified by the scrub."),
    counter(
        Storage,
        "estafette_storage_scrub_errors_total",
        &[],
        "Steps of the scrub that failed to read, and will be retried.",
    ),
];
