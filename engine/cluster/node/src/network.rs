//! The interface to the other nodes, and the registry that dispatches their requests.
//!
//! The program implements [`Network`] over the mesh ([`crate::MeshNetwork`]); the simulator implements
//! it in memory. A request, or the head of a stream, is a name, a zero byte and a record. Raft has the
//! empty name and its own encoding, which passes blobs on without copying them.
//!
//! Handlers hold their owners weakly, because most owners hold the network. A request whose handler is
//! not registered yet, or no longer, gets an empty response.

use crate::{Error, StreamHead};
use bytes::Bytes;
use estafette_mesh::{AcceptedStream, BoxFuture, PeerStatus, Stream};
use estafette_raft::{Call, Channel, NodeId};
use estafette_record::Record;
use parking_lot::RwLock;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::panic::Location;
use std::sync::{Arc, OnceLock, Weak};

/// The byte that follows the name in a message.
const END_OF_NAME: u8 = 0;
/// The beginning of Raft messages, forwarded proposals and blob transfers.
pub const RAFT_PREFIX: &[u8] = &[END_OF_NAME];

/// The name of a call or a stream, and the place of its declaration.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Name(&'static str, &'static Location<'static>);

impl Name {
    #[track_caller]
    pub(crate) const fn new(name: &'static str) -> Name {
        assert!(!name.is_empty(), "the empty name belongs to Raft");
        Name(name, Location::caller())
    }

    /// Encodes a request or the head of a stream.
    pub(crate) fn message(self, record: &impl Record) -> Bytes {
        let mut message = [self.0.as_bytes(), &[END_OF_NAME]].concat();
        estafette_record::encode_into(record, &mut message);
        message.into()
    }

    /// Decodes a record of another node, and logs a failure.
    pub(crate) fn decode<T: Record>(self, record: &[u8]) -> Option<T> {
        estafette_record::decode(record).inspect_err(|error| self.log(error)).ok()
    }

    fn log(self, error: &estafette_record::Error) {
        tracing::warn!(call = self.0, %error, "cannot decode the message of another node");
    }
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

    /// Sends the concatenation of `request` to another node. Services use [`crate::Peers::call`].
    fn send(&self, to: NodeId, lane: Channel, request: Vec<Bytes>) -> Call;

    /// The handlers of incoming requests.
    fn handlers(&self) -> &Handlers;

    /// Connection details per node; empty for a network without connections.
    fn links(&self) -> BTreeMap<NodeId, PeerStatus> {
        BTreeMap::new()
    }

    /// Aborts the streams that this node has opened to another, and returns their number.
    fn abort_streams_to(&self, _to: NodeId, _reason: &str) -> usize {
        0
    }

    /// Opens a byte stream to another node, and returns that node's reply to `head`.
    fn open_stream(
        &self,
        _to: NodeId,
        _head: StreamHead,
    ) -> BoxFuture<'static, Result<(Bytes, Stream), Error>> {
        Box::pin(async { Err(Error::Standalone) })
    }
}

/// Serves join requests, which come from unauthenticated clients.
pub trait JoinHandler: Send + Sync {
    /// Returns the response, or the reason for rejecting the request.
    fn join(self: Arc<Self>, from: SocketAddr, request: Bytes) -> BoxFuture<'static, Result<Bytes, String>>;
}

/// Serves an encoded record; `None` if the record is invalid or the handler's owner is gone.
pub(crate) type Handler<T> = Arc<dyn Fn(NodeId, &[u8]) -> Option<BoxFuture<'static, T>> + Send + Sync>;

/// Handlers by name.
struct Registry<T>(RwLock<BTreeMap<&'static [u8], Entry<T>>>);
type Entry<T> = (Name, Handler<T>);

impl<T> Default for Registry<T> {
    fn default() -> Self {
        Registry(RwLock::default())
    }
}

impl<T> Registry<T> {
    fn insert(&self, name: Name, handler: Handler<T>) {
        let earlier = self.0.write().insert(name.0.as_bytes(), (name, handler));
        debug_assert!(earlier.is_none_or(|(earlier, _)| earlier == name), "{name:?} is declared twice");
    }

    fn dispatch(&self, from: NodeId, message: &[u8]) -> Option<BoxFuture<'static, T>> {
        let mut parts = message.splitn(2, |byte| *byte == END_OF_NAME);
        let handler = Arc::clone(&self.0.read().get(parts.next()?)?.1);
        handler(from, parts.next()?)
    }
}

/// The handlers of one node. Each one serves for as long as its owner lives.
#[derive(Default)]
pub struct Handlers {
    calls: Registry<Bytes>,
    streams: Registry<Result<AcceptedStream, String>>,
    /// The handler owns the network, so it cannot exist before this value. It also registers only once
    /// the node has started. Until then, a joining node is told to try again.
    join: OnceLock<Weak<dyn JoinHandler>>,
}

impl Handlers {
    pub(crate) fn register(&self, name: Name, handler: Handler<Bytes>) {
        self.calls.insert(name, handler);
    }

    pub(crate) fn register_stream(&self, name: Name, handler: Handler<Result<AcceptedStream, String>>) {
        self.streams.insert(name, handler);
    }

    /// Routes join requests to `handler`. Only the first call has an effect.
    pub fn register_join(&self, handler: &Arc<impl JoinHandler + 'static>) {
        let _ = self.join.set(Arc::downgrade(handler) as _);
    }

    /// Serves a request that does not begin with [`RAFT_PREFIX`].
    pub fn dispatch(&self, from: NodeId, request: &[u8]) -> BoxFuture<'static, Bytes> {
        self.calls.dispatch(from, request).unwrap_or_else(|| Box::pin(async { Bytes::new() }))
    }

    pub(crate) fn dispatch_stream(
        &self,
        from: NodeId,
        head: &[u8],
    ) -> BoxFuture<'static, Result<AcceptedStream, String>> {
        let rejection = async { Err("this node is not accepting proxied sessions now".to_owned()) };
        self.streams.dispatch(from, head).unwrap_or_else(|| Box::pin(rejection))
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
