//! The metrics that this crate emits.

use estafette_metrics::Section::ColdTier;
use estafette_metrics::{Metric, counter, gauge};

/// This crate's part of the catalogue of metrics.
pub const METRICS: &[Metric] = &[
    counter(
        ColdTier,
        "estafette_cold_requests_total",
        &[("operation", &["get", "put", "list", "delete", "probe"]), ("result", &["ok", "error"])],
        "Requests to the bucket of the cold tier.",
    ),
    counter(
        ColdTier,
        "estafette_cold_transferred_bytes_total",
        &[("direction", &["up", "down"])],
        "Bytes written to the bucket, and read from it.",
    ),
    gauge(
        ColdTier,
        "estafette_cold_store_up",
        &[],
        "1 if the node reaches the bucket. Only nodes with `cold_tier.bucket` report it.",
    ),
    gauge(
        ColdTier,
        "estafette_cold_messages",
        &[],
        "Messages in the bucket, for the shards that this node leads, as of their last pass.",
    ),
    gauge(
        ColdTier,
        "estafette_cold_bucket_bytes",
        &[],
        "Size of the packs of the shards that this node leads.",
    ),
    gauge(
        ColdTier,
        "estafette_cold_unreadable_messages",
        &[],
        "Messages in missing or damaged packs, for the shards that this node leads.",
    ),
    counter(
        ColdTier,
        "estafette_cold_repaired_messages_total",
        &[],
        "Messages of missing or damaged packs that were recovered from another copy.",
    ),
];
