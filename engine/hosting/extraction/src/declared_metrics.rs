//! The metrics that this crate emits.

use estafette_metrics::Section::Sessions;
use estafette_metrics::{Metric, counter, gauge};

/// This crate's part of the catalogue of metrics.
pub const METRICS: &[Metric] = &[
    counter(
        Sessions,
        "estafette_extraction_files_total",
        &[("result", &["read", "unreadable", "stopped"])],
        "Attached files that this node has parsed for their text. `stopped` means a limit or a crash.",
    ),
    counter(
        Sessions,
        "estafette_extraction_messages_total",
        &[("mail", &["new", "old"])],
        "Messages with attached files whose extraction this node has finished.",
    ),
    gauge(
        Sessions,
        "estafette_extraction_waiting_accounts",
        &[],
        "Accounts whose new mail waits for the extraction of text on this node.",
    ),
    gauge(
        Sessions,
        "estafette_extraction_sandbox_up",
        &[],
        "1 if the node can confine the process that extracts text. Otherwise it extracts nothing.",
    ),
];
