//! The metrics that this crate emits.

use estafette_metrics::Section::{Node, Sessions};
use estafette_metrics::{Label, Metric, counter, gauge, histogram};

const LISTENER: Label = ("listener", &[]);
const COMMAND: Label = ("command", &[]);

/// This crate's part of the catalogue of metrics.
pub const METRICS: &[Metric] = &[
    gauge(
        Node,
        "estafette_tls_certificate_expiry_timestamp_seconds",
        &[("certificate", &[])],
        "Unix time at which a listener certificate expires, by the path of its chain file.",
    ),
    gauge(
        Node,
        "estafette_tls_certificate_load_failed",
        &[("certificate", &[])],
        "1 if the files of a listener certificate are missing or invalid, by the path of its chain file.",
    ),
    counter(Sessions, "estafette_sessions_total", &[LISTENER], "Sessions that were started."),
    gauge(Sessions, "estafette_sessions_active", &[LISTENER], "Open sessions."),
    counter(
        Sessions,
        "estafette_connections_rejected_total",
        &[LISTENER, ("reason", &["session_limit", "client_limit"])],
        "Connections rejected by the limit on all sessions or by the limit per client address.",
    ),
    counter(
        Sessions,
        "estafette_connections_displaced_total",
        &[],
        "Connections without a login that were closed to make room for a new one.",
    ),
    counter(
        Sessions,
        "estafette_session_received_bytes_total",
        &[LISTENER],
        "Bytes received from clients, counted when a session ends.",
    ),
    counter(
        Sessions,
        "estafette_session_sent_bytes_total",
        &[LISTENER],
        "Bytes sent to clients, counted when a session ends.",
    ),
    counter(
        Sessions,
        "estafette_tls_handshake_failures_total",
        &[LISTENER],
        "TLS handshakes with clients that failed.",
    ),
    counter(
        Sessions,
        "estafette_commands_total",
        &[LISTENER, COMMAND],
        "Backend requests of sessions. One protocol command can cause several requests, or none.",
    ),
    histogram(
        Sessions,
        "estafette_command_duration_seconds",
        &[LISTENER, COMMAND],
        "Duration of a backend request of a session.",
    ),
    counter(
        Sessions,
        "estafette_zero_copy_sends_total",
        &[("result", &["zero_copy", "copied"])],
        "Zero-copy sends of the io_uring driver, by whether the kernel had to copy the data.",
    ),
];
