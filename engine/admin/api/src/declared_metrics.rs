//! The metrics that this crate emits.

use estafette_metrics::Section::Node;
use estafette_metrics::{Metric, counter};

/// This crate's part of the catalogue of metrics.
pub const METRICS: &[Metric] = &[counter(
    Node,
    "estafette_http_connections_refused_total",
    &[],
    "Connections to `https` and `http_public` that were closed because of a connection limit.",
)];
