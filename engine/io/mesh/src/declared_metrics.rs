//! The metrics that this crate emits.

use estafette_metrics::Section::Cluster;
use estafette_metrics::{Label, Metric, counter, gauge};

const PEER: Label = ("peer", &[]);
const CHANNEL: Label = ("channel", &[]);

/// This crate's part of the catalogue of metrics.
pub const METRICS: &[Metric] = &[
    gauge(
        Cluster,
        "estafette_mesh_connected",
        &[PEER, CHANNEL],
        "1 if this node's connection to the peer is established.",
    ),
    counter(Cluster, "estafette_mesh_requests_total", &[PEER, CHANNEL], "Requests to other nodes."),
    counter(
        Cluster,
        "estafette_mesh_request_failures_total",
        &[PEER, CHANNEL, ("reason", &["not_sent", "no_response"])],
        "Requests to other nodes that failed.",
    ),
    counter(Cluster, "estafette_mesh_sent_bytes_total", &[PEER, CHANNEL], "Bytes sent to other nodes."),
    counter(
        Cluster,
        "estafette_mesh_received_bytes_total",
        &[PEER, CHANNEL],
        "Bytes received from other nodes.",
    ),
    counter(Cluster, "estafette_mesh_sent_frames_total", &[PEER, CHANNEL], "Frames sent to other nodes."),
    counter(
        Cluster,
        "estafette_mesh_received_frames_total",
        &[PEER, CHANNEL],
        "Frames received from other nodes.",
    ),
    gauge(
        Cluster,
        "estafette_mesh_streams",
        &[PEER, ("direction", &["inbound", "outbound"])],
        "Open streams between nodes, such as proxied sessions.",
    ),
    counter(
        Cluster,
        "estafette_mesh_connections_rejected_total",
        &[("reason", &["connection_limit", "handshake", "timeout", "unauthorized", "join", "stream"])],
        "Connections to the cluster listener that were rejected.",
    ),
];
