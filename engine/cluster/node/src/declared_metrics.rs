//! The metrics that this crate emits.

use estafette_metrics::Section::Admission;
use estafette_metrics::{Label, Metric, counter, gauge};

const POOL: Label = ("pool", &[]);

/// This crate's part of the catalogue of metrics.
pub const METRICS: &[Metric] = &[
    gauge(
        Admission,
        "estafette_admission_used_ratio",
        &[POOL],
        "The part of a pool that is in use, from 0 to 1.",
    ),
    gauge(Admission, "estafette_admission_waiting", &[POOL], "Claims that wait for their turn in a pool."),
    counter(
        Admission,
        "estafette_admission_delayed_total",
        &[POOL],
        "Claims that had to wait for their turn.",
    ),
    counter(
        Admission,
        "estafette_admission_refused_total",
        &[POOL],
        "Claims that a share or a rate limit refused.",
    ),
];
