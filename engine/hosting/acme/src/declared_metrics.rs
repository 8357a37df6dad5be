//! The metrics that this crate emits.

use estafette_metrics::Section::Node;
use estafette_metrics::{Metric, counter, gauge};

/// This crate's part of the catalogue of metrics.
pub const METRICS: &[Metric] = &[
    gauge(
        Node,
        "estafette_stored_certificate_expiry_timestamp_seconds",
        &[("kind", &["server", "domain", "imported"])],
        "Unix time of the earliest expiry among the certificates in the directory: by ACME for the server, by ACME for hosted domains, or imported.",
    ),
    gauge(
        Node,
        "estafette_acme_failing_names",
        &[],
        "Host names whose certificate is missing or due, and whose last attempt failed. Every node reports the whole cluster.",
    ),
    counter(
        Node,
        "estafette_acme_orders_total",
        &[("result", &["issued", "failed"])],
        "Orders at the ACME CA.",
    ),
];
