//! The metrics of the mesh, by peer and channel. Handles are looked up once per connection or link.

use crate::streams::Side;
use crate::{Channel, NodeName};
use metrics::{Counter, Gauge};

/// Counts the frames and bytes on incoming and outgoing connections with a peer.
pub(crate) struct Traffic {
    received_frames: Counter,
    received_bytes: Counter,
    sent_frames: Counter,
    sent_bytes: Counter,
}

impl Traffic {
    pub(crate) fn new(peer: NodeName, channel: Channel) -> Traffic {
        let labels = [("peer", peer.0.to_string()), ("channel", channel.label().to_owned())];
        Traffic {
            received_frames: metrics::counter!("estafette_mesh_received_frames_total", &labels),
            received_bytes: metrics::counter!("estafette_mesh_received_bytes_total", &labels),
            sent_frames: metrics::counter!("estafette_mesh_sent_frames_total", &labels),
            sent_bytes: metrics::counter!("estafette_mesh_sent_bytes_total", &labels),
        }
    }

    pub(crate) fn received(&self, bytes: usize) {
        self.received_frames.increment(1);
        self.received_bytes.increment(bytes as u64);
    }

    pub(crate) fn sent(&self, frames: usize, bytes: usize) {
        self.sent_frames.increment(frames as u64);
        self.sent_bytes.increment(bytes as u64);
    }
}

/// Counts the calls to a peer and their failures.
pub(crate) struct CallMeters {
    pub(crate) connected: Gauge,
    pub(crate) calls: Counter,
    pub(crate) not_sent: Counter,
    pub(crate) no_answer: Counter,
}

impl CallMeters {
    pub(crate) fn new(peer: NodeName, channel: Channel) -> CallMeters {
        let peer = peer.0.to_string();
        let channel = channel.label();
        let failed = |reason: &'static str| {
            let labels =
                [("peer", peer.clone()), ("channel", channel.to_owned()), ("reason", reason.to_owned())];
            metrics::counter!("estafette_mesh_request_failures_total", &labels)
        };
        let labels = [("peer", peer.clone()), ("channel", channel.to_owned())];
        CallMeters {
            connected: metrics::gauge!("estafette_mesh_connected", &labels),
            calls: metrics::counter!("estafette_mesh_requests_total", &labels),
            not_sent: failed("not_sent"),
            no_answer: failed("no_response"),
        }
    }
}

/// Counts the bytes of a stream. The stream counts as open until this value is dropped.
pub(crate) struct StreamMeters {
    open: Gauge,
    received_bytes: Counter,
    sent_bytes: Counter,
}

impl StreamMeters {
    pub(crate) fn new(peer: NodeName, side: Side) -> StreamMeters {
        let peer = peer.0.to_string();
        let opened_by = match side {
            Side::Outbound => "outbound",
            Side::Inbound => "inbound",
        };
        let labels = [("peer", peer.clone()), ("direction", opened_by.to_owned())];
        let open = metrics::gauge!("estafette_mesh_streams", &labels);
        open.increment(1.0);
        let labels = [("peer", peer), ("channel", "stream".to_owned())];
        StreamMeters {
            open,
            received_bytes: metrics::counter!("estafette_mesh_received_bytes_total", &labels),
            sent_bytes: metrics::counter!("estafette_mesh_sent_bytes_total", &labels),
        }
    }

    pub(crate) fn received(&self, bytes: usize) {
        self.received_bytes.increment(bytes as u64);
    }

    pub(crate) fn sent(&self, bytes: usize) {
        self.sent_bytes.increment(bytes as u64);
    }
}

impl Drop for StreamMeters {
    fn drop(&mut self) {
        self.open.decrement(1.0);
    }
}

/// Counts a rejected connection.
pub(crate) fn refused(reason: &'static str) {
    metrics::counter!("estafette_mesh_connections_rejected_total", "reason" => reason).increment(1);
}
