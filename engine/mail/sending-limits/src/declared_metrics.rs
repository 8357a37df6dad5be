//! The metrics that this crate emits.

use estafette_metrics::Section::Limits;
use estafette_metrics::{Metric, counter, gauge};

/// This crate's part of the catalogue of metrics.
pub const METRICS: &[Metric] = &[
    counter(
        Limits,
        "estafette_sending_limit_refusals_total",
        &[("scope", &["account", "domain"])],
        "Recipients and messages that were deferred because their sender had reached a sending limit.",
    ),
    gauge(
        Limits,
        "estafette_held_accounts",
        &[("origin", &["detection", "operator"])],
        "Accounts whose outgoing mail is held, by who placed the hold. Every node reports the whole cluster.",
    ),
    counter(
        Limits,
        "estafette_feedback_reports_total",
        &[
            ("kind", &["bounce", "complaint"]),
            ("result", &["recorded", "ignored", "unmatched", "unavailable"]),
        ],
        "Complaints and late bounces that arrived. An ignored report is a repetition, or lacks proof of its origin.",
    ),
    counter(
        Limits,
        "estafette_outgoing_scans_total",
        &[("result", &["ham", "spam", "skipped"])],
        "Outgoing messages that were scanned, by the score of their content. An unreadable one is skipped.",
    ),
];
