//! The metrics that this crate emits.

use estafette_metrics::Section::MailFlow;
use estafette_metrics::{Metric, counter, gauge};

/// This crate's part of the catalogue of metrics.
pub const METRICS: &[Metric] = &[
    gauge(
        MailFlow,
        "estafette_queue_slowed_destinations",
        &[],
        "Destinations that are slowed down. Every node reports those that it knows of.",
    ),
    counter(
        MailFlow,
        "estafette_queue_slow_downs_total",
        &[],
        "Slow-downs that a reputation deferral to this node began.",
    ),
    counter(
        MailFlow,
        "estafette_queue_delivery_attempts_total",
        &[("status", &["sent", "deferred", "bounced"])],
        "Outcomes per recipient of SMTP transactions with remote servers.",
    ),
    counter(
        MailFlow,
        "estafette_delivery_sessions_total",
        &[("result", &["dane", "verified", "unverified", "plaintext", "tls_failure", "failure"])],
        "Attempts to open an SMTP session with an MX host or a relay host, by the TLS that was achieved.",
    ),
    counter(
        MailFlow,
        "estafette_queue_leases_total",
        &[],
        "Leases on queue entries that this node requested.",
    ),
    counter(
        MailFlow,
        "estafette_dsns_total",
        &[("kind", &["failure", "delay", "success"])],
        "Delivery status notifications (RFC 3464) that were generated.",
    ),
    counter(
        MailFlow,
        "estafette_dkim_signatures_total",
        &[("algorithm", &["rsa", "ed25519"])],
        "DKIM signatures that were made. Each delivery attempt signs anew.",
    ),
    counter(
        MailFlow,
        "estafette_rewritten_forwards_total",
        &[],
        "Attempts in which a forwarded copy got a new From.",
    ),
    counter(MailFlow, "estafette_auto_replies_total", &[], "Auto-replies that were generated."),
];
