//! The metrics that this crate emits.

use estafette_metrics::Section::Sessions;
use estafette_metrics::{Metric, counter, histogram};

/// This crate's part of the catalogue of metrics.
pub const METRICS: &[Metric] = &[
    counter(
        Sessions,
        "estafette_jmap_calls_total",
        &[("method", &[]), ("result", &["success", "rejected", "failure"])],
        "JMAP method calls. A failure is one of the server.",
    ),
    counter(
        Sessions,
        "estafette_jmap_pushes_total",
        &[("result", &["accepted", "gone", "failure"])],
        "Messages to the URLs of push subscriptions. A URL that is gone has answered 404 or 410.",
    ),
    counter(
        Sessions,
        "estafette_jmap_rows_read_total",
        &[("method", &[])],
        "Rows that JMAP method calls have read.",
    ),
    histogram(
        Sessions,
        "estafette_jmap_call_duration_seconds",
        &[("method", &[])],
        "The duration of JMAP method calls.",
    ),
];
