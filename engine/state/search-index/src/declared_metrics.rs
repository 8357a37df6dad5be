//! The metrics that this crate emits.

use estafette_metrics::Section::Sessions;
use estafette_metrics::{Metric, counter};

/// This crate's part of the catalogue of metrics.
pub const METRICS: &[Metric] = &[
    counter(
        Sessions,
        "estafette_search_indexed_messages_total",
        &[],
        "Messages that this node has read and added to its search index.",
    ),
    counter(
        Sessions,
        "estafette_search_received_messages_total",
        &[],
        "Messages that entered the search index in segments from other nodes.",
    ),
    counter(
        Sessions,
        "estafette_search_index_corruptions_total",
        &[],
        "Parts of the search index that were damaged or outdated, and were dropped for a rebuild.",
    ),
];
