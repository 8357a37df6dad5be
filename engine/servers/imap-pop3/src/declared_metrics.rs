//! The metrics that this crate emits.

use estafette_metrics::Section::Sessions;
use estafette_metrics::{Label, Metric, gauge};

const LISTENER: Label = ("listener", &[]);

/// This crate's part of the catalogue of metrics.
pub const METRICS: &[Metric] = &[gauge(
    Sessions,
    "estafette_proxy_sessions_active",
    &[LISTENER],
    "Sessions that this node proxies to another node.",
)];
