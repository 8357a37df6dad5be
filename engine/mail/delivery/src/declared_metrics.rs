//! The metrics that this crate emits.

use estafette_metrics::Section::{Filter, MailFlow};
use estafette_metrics::{Metric, counter};

/// This crate's part of the catalogue of metrics.
pub const METRICS: &[Metric] = &[
    counter(
        MailFlow,
        "estafette_local_deliveries_total",
        &[],
        "Attempts to store a message in a mailbox that the mailbox's shard answered.",
    ),
    counter(
        MailFlow,
        "estafette_failed_forwards_total",
        &[],
        "Forwarded copies that were returned to their owner.",
    ),
    counter(
        MailFlow,
        "estafette_list_removals_total",
        &[("reason", &["unsubscribed", "complained", "bounced"])],
        "Members that the server has removed from mailing lists.",
    ),
    counter(
        Filter,
        "estafette_quarantine_digests_total",
        &[],
        "Digests that were due, including repetitions.",
    ),
];
