//! The metrics that this crate emits.

use estafette_metrics::Section::Sessions;
use estafette_metrics::{Metric, counter};

/// This crate's part of the catalogue of metrics.
pub const METRICS: &[Metric] = &[counter(
    Sessions,
    "estafette_dav_requests_total",
    &[("result", &["success", "rejected", "failure"])],
    "Authenticated CardDAV and CalDAV requests. A failure has the status 500 or 503.",
)];
