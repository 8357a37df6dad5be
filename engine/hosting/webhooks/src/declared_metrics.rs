//! The metrics that this crate emits.

use estafette_metrics::Section::Webhooks;
use estafette_metrics::{Metric, counter};

/// This crate's part of the catalogue of metrics.
pub const METRICS: &[Metric] = &[
    counter(
        Webhooks,
        "estafette_webhook_attempts_total",
        &[("result", &["delivered", "rejected", "unavailable"])],
        "Requests to the receivers of webhooks, without test events.",
    ),
    counter(Webhooks, "estafette_webhook_given_up_total", &[], "Events that a webhook will never get."),
];
