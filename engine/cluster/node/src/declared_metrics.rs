//! The metrics that this crate emits.

use estafette_metrics::Section::{Admission, Node};
use estafette_metrics::{Label, Metric, counter, gauge};

const POOL: Label = ("pool", &[]);

/// This crate's part of the catalogue of metrics.
pub const METRICS: &[Metric] = &[
    gauge(
        Node,
        "estafette_clock_in_doubt",
        &[],
        "1 while the node's clock is wrong or unconfirmed, so that it purges and expires nothing.",
    ),
    gauge(
        Node,
        "estafette_clock_offset_seconds",
        &[],
        "How far a clock that is in doubt is ahead of the other nodes, or of the last confirmed time. Else 0.",
    ),
    gauge(
        Node,
        "estafette_log_time_ahead_seconds",
        &[],
        "The most by which the time of a Raft group on this node has run ahead, if more than a minute. Else 0.",
    ),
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
