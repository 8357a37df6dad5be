//! The metrics that this crate emits.

use estafette_metrics::Section::Node;
use estafette_metrics::{Metric, gauge};

/// This crate's part of the catalogue of metrics.
pub(crate) const METRICS: &[Metric] = &[gauge(
    Node,
    "estafette_config_last_reload_successful",
    &[],
    "0 if the settings file was rejected at the last SIGHUP, otherwise 1.",
)];
