//! The metrics that this crate emits.

use estafette_metrics::Section::Node;
use estafette_metrics::{Metric, gauge};

/// This crate's part of the catalogue of metrics.
pub const METRICS: &[Metric] = &[gauge(
    Node,
    "estafette_health_check",
    &[
        ("check", &[]),
        ("severity", &["notice", "warning", "critical"]),
        ("status", &["passed", "unknown", "failed"]),
    ],
    "Always 1. The labels give the result of a check of `estafette health`, renewed every 30 seconds.",
)];
