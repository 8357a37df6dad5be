//! The interface through which a node sends Raft RPCs to other nodes.
//!
//! The server implements it with the mesh, and the simulator with its own network. Requests and
//! responses are opaque to the transport.

use std::future::Future;
use std::pin::Pin;

use bytes::Bytes;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::NodeId;

/// The priority class of a request. A request must not be delayed by those on other channels.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Channel {
    /// Small, latency-critical requests: votes, heartbeats and ReadIndex.
    Urgent,
    /// Log entries with their blobs, and forwarded proposals.
    Entries,
    /// Snapshots and large blobs.
    Bulk,
}

/// The reason why a call has no response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TransportError {
    /// The request was not sent, because the node is unknown or not connected.
    #[error("the node is unreachable")]
    NotSent,
    /// The request may have been sent, but no response arrived. Its outcome is unknown.
    #[error("no response from the node")]
    NoResponse,
}

/// The future of a call in flight.
pub type Call = Pin<Box<dyn Future<Output = Result<Bytes, TransportError>> + Send>>;

/// The time at which a transfer last advanced, if it has.
pub type Progress = watch::Sender<Option<Instant>>;

/// Carries requests to other nodes. An implementation must apply its own timeouts.
pub trait Transport: Send + Sync + 'static {
    /// Sends the concatenation of `request` to a node, and returns its response.
    fn call(&self, to: NodeId, channel: Channel, request: Vec<Bytes>) -> Call;

    /// Like [`Transport::call`], for a call that is not to time out while `transfer` advances. The
    /// transport records there when it advances in writing the request.
    fn call_in_transfer(
        &self,
        to: NodeId,
        channel: Channel,
        request: Vec<Bytes>,
        _transfer: Progress,
    ) -> Call {
        self.call(to, channel, request)
    }
}

/// The transport of a node without peers. Every call fails with [`TransportError::NotSent`].
#[derive(Clone, Copy, Debug, Default)]
pub struct NoTransport;

impl Transport for NoTransport {
    fn call(&self, _: NodeId, _: Channel, _: Vec<Bytes>) -> Call {
        Box::pin(async { Err(TransportError::NotSent) })
    }
}
