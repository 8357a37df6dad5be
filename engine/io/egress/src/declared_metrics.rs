//! The metrics that this crate emits.

use estafette_metrics::Section::Node;
use estafette_metrics::{Metric, counter, gauge};

/// This crate's part of the catalogue of metrics.
pub const METRICS: &[Metric] = &[
    counter(
        Node,
        "estafette_dns_lookups_total",
        &[("result", &["answered", "failed"])],
        "DNS look-ups that missed the cache, except the spam filter's. An absent name counts as answered.",
    ),
    gauge(
        Node,
        "estafette_dnssec_available",
        &[],
        "1 if a trusted resolver validates DNSSEC, which DANE requires.",
    ),
];
