//! The metrics that this crate emits.

use estafette_metrics::Section::Node;
use estafette_metrics::{Metric, counter};

/// This crate's part of the catalogue of metrics.
pub const METRICS: &[Metric] = &[counter(
    Node,
    "estafette_thread_stalls_total",
    &[("thread", &["session", "runtime", "raft"])],
    "Times that a shared thread computed for a second, or was blocked for five, without yielding.",
)];
