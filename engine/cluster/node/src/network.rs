//! The interface to the other nodes, and the registry that dispatches their requests.
//!
//! The program implements [`Network`] over the mesh ([`crate::MeshNetwork`]); the simulator implements
//! it in memory. Every request and stream begins with one byte that names its service.
//!
//! The registry holds handlers weakly, because most handlers hold the network. A request for a
//! service that is not registered yet, or no longer, gets an empty response.

use crate::Error;
use bytes::{Buf, Bytes};
use estafette_mesh::{AcceptedStream, BoxFuture, PeerStatus, Stream};
use estafette_raft::{Call, Channel, NodeId};
use parking_lot::RwLock;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock, Weak};

/// The first byte of a request. The values are part of the wire format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Service {
    /// Raft messages, forwarded proposals and blob transfers.
    Raft = 1,
    /// Reads of a shard that the calling node does not hold.
    ShardQuery = 2,
    /// Sessions per client address, for the cluster-wide connection limit.
    ConnectionCounts = 3,
    /// Whether the node is shutting down and still draining.
    Shutdown = 4,
    /// A request to catch up with the committed directory.
    DirectoryBarrier = 5,
    /// A request to list or end the authenticated sessions of the node.
    Sessions = 6,
    /// One read of another account's shared mailboxes.
    SharedMailbox = 7,
    /// The highest cluster format that the node offers.
    Format = 8,
    /// The recipients that got a message although its sender was told to retry.
    PartialDelivery = 9,
    /// Outgoing connections, message rates and slow-downs, for the limits of destinations.
    Shaping = 10,
    /// A request to store the counts for DMARC and TLS reports, or to send those reports.
    Reports = 12,
    /// The version, disk and recent load of the node.
    Activity = 20,
    /// A request for the key that encrypts the password of an IMAP import.
    ImportKey = 31,
    /// The rows of a shard for a backup, and the backup jobs of the node.
    Backup = 21,
}

/// The first byte of a stream's head. The values are part of the wire format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum StreamService {
    /// A proxied IMAP or POP3 session.
    MailSession = 1,
    /// One proxied HTTP request.
    Http = 2,
    /// One proxied JMAP request, whose bodies are streamed.
    Jmap = 3,
    /// The calls of one IMAP session to another account's shared mailboxes.
    SharedMailbox = 4,
    /// One proxied CardDAV or CalDAV request.
    Dav = 9,
}

/// How a node reaches the others.
pub trait Network: Send + Sync {
    /// This node's id; `None` while it belongs to no cluster.
    fn local_node(&self) -> Option<NodeId>;

    /// The other nodes, connected or not.
    fn nodes(&self) -> Vec<NodeId>;

    /// Replaces the list of nodes and their `host:port` addresses.
    fn set_nodes(&self, nodes: Vec<(NodeId, String)>);

    /// Whether a connection to `node` is established.
    fn is_connected(&self, node: NodeId) -> bool;

    /// Sends the concatenation of `request` to a service of another node.
    fn call(&self, to: NodeId, service: Service, lane: Channel, request: Vec<Bytes>) -> Call;

    /// The handlers of incoming requests.
    fn handlers(&self) -> &Handlers;

    /// Connection details per node; empty for a network without connections.
    fn links(&self) -> BTreeMap<NodeId, PeerStatus> {
        BTreeMap::new()
    }

    /// Opens a byte stream to a service of another node, and returns that node's response to `head`.
    fn open_stream(
        &self,
        _to: NodeId,
        _service: StreamService,
        _head: &[u8],
    ) -> BoxFuture<'static, Result<(Bytes, Stream), Error>> {
        Box::pin(async { Err(Error::Standalone) })
    }
}

/// Serves the requests of one [`Service`].
pub trait RequestHandler: Send + Sync {
    /// Returns the response. `from` is authenticated by its certificate.
    fn handle(self: Arc<Self>, from: NodeId, request: Bytes) -> BoxFuture<'static, Bytes>;
}

/// Accepts the streams of one [`StreamService`].
pub trait StreamHandler: Send + Sync {
    /// Accepts a stream by its head, or returns the reason for rejecting it.
    fn accept(
        self: Arc<Self>,
        from: NodeId,
        head: Bytes,
    ) -> BoxFuture<'static, Result<AcceptedStream, String>>;
}

/// Serves join requests, which come from unauthenticated clients.
pub trait JoinHandler: Send + Sync {
    /// Returns the response, or the reason for rejecting the request.
    fn join(self: Arc<Self>, from: SocketAddr, request: Bytes) -> BoxFuture<'static, Result<Bytes, String>>;
}

/// The handlers of one node. Each one serves for as long as its owner keeps it alive.
#[derive(Default)]
pub struct Handlers {
    requests: RwLock<BTreeMap<u8, Weak<dyn RequestHandler>>>,
    streams: RwLock<BTreeMap<u8, Weak<dyn StreamHandler>>>,
    join: OnceLock<Weak<dyn JoinHandler>>,
}

impl Handlers {
    /// Routes the requests of `service` to `handler`.
    pub fn register(&self, service: Service, handler: &Arc<impl RequestHandler + 'static>) {
        self.requests.write().insert(service as u8, Arc::downgrade(handler) as _);
    }

    /// Routes the streams of `service` to `handler`.
    pub fn register_stream(&self, service: StreamService, handler: &Arc<impl StreamHandler + 'static>) {
        self.streams.write().insert(service as u8, Arc::downgrade(handler) as _);
    }

    /// Routes join requests to `handler`. Only the first call has an effect.
    pub fn register_join(&self, handler: &Arc<impl JoinHandler + 'static>) {
        let _ = self.join.set(Arc::downgrade(handler) as _);
    }

    /// Serves a request that begins with its service byte.
    pub fn dispatch(&self, from: NodeId, mut request: Bytes) -> BoxFuture<'static, Bytes> {
        match find(&self.requests, &mut request) {
            Some(handler) => handler.handle(from, request),
            None => Box::pin(async { Bytes::new() }),
        }
    }

    pub(crate) fn dispatch_stream(
        &self,
        from: NodeId,
        mut head: Bytes,
    ) -> BoxFuture<'static, Result<AcceptedStream, String>> {
        match find(&self.streams, &mut head) {
            Some(handler) => handler.accept(from, head),
            None => Box::pin(async { Err("this node is not accepting proxied sessions now".to_owned()) }),
        }
    }

    pub(crate) fn dispatch_join(
        &self,
        from: SocketAddr,
        request: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, String>> {
        match self.join.get().and_then(Weak::upgrade) {
            Some(handler) => handler.join(from, request),
            None => Box::pin(async {
                Err("this node is not ready to admit others; try again in a moment".to_owned())
            }),
        }
    }
}

/// Removes the service byte from `message` and looks up its handler.
fn find<H: ?Sized>(handlers: &RwLock<BTreeMap<u8, Weak<H>>>, message: &mut Bytes) -> Option<Arc<H>> {
    let service = message.try_get_u8().ok()?;
    handlers.read().get(&service)?.upgrade()
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Echo;

    impl RequestHandler for Echo {
        fn handle(self: Arc<Self>, _: NodeId, request: Bytes) -> BoxFuture<'static, Bytes> {
            Box::pin(async { request })
        }
    }

    #[tokio::test]
    async fn a_request_reaches_only_the_live_handler_of_its_service() {
        let (handlers, echo) = (Handlers::default(), Arc::new(Echo));
        let call = |request: &'static [u8]| handlers.dispatch(NodeId(2), Bytes::from_static(request));
        handlers.register(Service::ShardQuery, &echo);
        assert_eq!(call(b"\x02ping").await, "ping");
        assert_eq!(call(b"\x03ping").await, "");
        assert_eq!(call(b"").await, "");
        drop(echo);
        assert_eq!(call(b"\x02ping").await, "");
    }
}
