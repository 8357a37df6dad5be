//! The metrics that this crate emits.

use estafette_metrics::Section::{Filter, MailFlow};
use estafette_metrics::{Label, Metric, counter, histogram};

const LISTENER: Label = ("listener", &[]);

/// This crate's part of the catalogue of metrics.
pub const METRICS: &[Metric] = &[
    counter(
        MailFlow,
        "estafette_smtp_recipients_total",
        &[LISTENER, ("result", &["accepted", "deferred", "rejected"])],
        "RCPT commands with valid syntax, by the class of the reply: 2xx, 4xx or 5xx.",
    ),
    counter(
        MailFlow,
        "estafette_smtp_messages_total",
        &[LISTENER, ("result", &["accepted", "deferred", "rejected"])],
        "Completely received messages, by the most favourable reply for any recipient.",
    ),
    counter(
        MailFlow,
        "estafette_smtp_message_bytes_total",
        &[LISTENER],
        "Bytes of the messages that reached the delivery step.",
    ),
    histogram(
        MailFlow,
        "estafette_smtp_message_duration_seconds",
        &[LISTENER],
        "Time from the end of the message data to the reply, including the scan and the commit.",
    ),
    counter(
        Filter,
        "estafette_milter_results_total",
        &[
            ("milter", &[]),
            ("result", &["accept", "spam", "quarantine", "discard", "tempfail", "reject", "error"]),
        ],
        "Messages that were shown to a milter, by its name in `smtp.milters`.",
    ),
    counter(
        Filter,
        "estafette_filter_header_rewrites_total",
        &[],
        "Spooled messages that were copied because the final scan or a milter changed them.",
    ),
];
