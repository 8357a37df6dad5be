//! The metrics that this crate emits.

use estafette_metrics::Section::Filter;
use estafette_metrics::{Metric, counter};

/// This crate's part of the catalogue of metrics.
pub const METRICS: &[Metric] = &[
    counter(
        Filter,
        "estafette_reports_sent_total",
        &[("kind", &["dmarc", "tls"]), ("result", &["sent", "skipped", "deferred"])],
        "Attempts to send a report. It is skipped if its domain names no usable destination.",
    ),
    counter(
        Filter,
        "estafette_reports_received_total",
        &[("result", &["stored", "duplicate", "unusable", "deferred"])],
        "Reports that arrived. A message with an unusable report is delivered to the postmaster.",
    ),
    counter(
        Filter,
        "estafette_reports_uncounted_total",
        &[],
        "Messages and TLS sessions that are missing from the reports to send, because a limit was reached.",
    ),
];
