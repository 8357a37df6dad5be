//! Typed calls and streams between nodes (decision 079).
//!
//! A feature declares a [`PeerCall`] as a constant, serves it with [`Peers::serve`], and makes it with
//! [`Peers::call`], [`Peers::call_all`] or [`Peers::call_any`]. The generic functions only encode and
//! decode, so that the rest is compiled once.
//!
//! Invariants:
//! - A request is sent to a node at most once.
//! - Handlers are invoked in the order of the requests on a lane. Their futures run concurrently, and are
//!   dropped when the caller stops waiting.
//! - No record is empty, so an empty response means that the node did not serve the request.

#[cfg(test)]
mod tests;

use crate::Peers;
use crate::network::{Handler, Name};
use bytes::Bytes;
use estafette_mesh::{AcceptedStream, BoxFuture, Stream};
use estafette_raft::{Channel, NodeId, TransportError};
use estafette_record::{Decode, DecodeError, Decoder, Encode, EncodeResult, Encoder, Record, Write};
use futures_util::FutureExt;
use futures_util::future::join_all;
use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;

/// The declaration of a call with the request `Q` and the response `R`.
///
/// ```no_run
/// use estafette_node::{Channel, PeerCall, Peers};
/// use std::sync::Arc;
/// use std::time::Duration;
///
/// const HAS_WORD: PeerCall<String, bool> =
///     PeerCall::new("has-word", Channel::Entries, Duration::from_secs(1));
///
/// async fn example(peers: &Peers, words: &Arc<Vec<String>>) -> bool {
///     peers.serve(HAS_WORD, words, |words, _from, word| async move { words.contains(&word) });
///     let (found, _silent) = peers.call_all(HAS_WORD, peers.members(), &"mail".to_owned()).await;
///     found.contains(&true)
/// }
/// ```
pub struct PeerCall<Q, R> {
    route: Route,
    types: PhantomData<fn(Q) -> R>,
}

impl<Q, R> Clone for PeerCall<Q, R> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<Q, R> Copy for PeerCall<Q, R> {}

/// The part of a [`PeerCall`] that does not depend on its types.
#[derive(Clone, Copy)]
struct Route {
    name: Name,
    lane: Channel,
    timeout: Duration,
}

impl<Q, R> PeerCall<Q, R> {
    /// Declares a call. `name` is unique, and part of the wire format. `timeout` applies to each other
    /// node, and must not exceed that of the lane: 2 s (`Urgent`), 10 s (`Entries`) or 60 s (`Bulk`).
    #[track_caller]
    pub const fn new(name: &'static str, lane: Channel, timeout: Duration) -> Self {
        PeerCall { route: Route { name: Name::new(name), lane, timeout }, types: PhantomData }
    }
}

/// The reason why a [`PeerCall`] has no response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CallError {
    /// The node is unreachable, or the connection broke.
    #[error(transparent)]
    Transport(#[from] TransportError),
    /// The timeout of the call has passed. The request may have taken effect.
    #[error("the node did not respond in time")]
    TimedOut,
    /// The node has no handler for the call, or one side cannot decode the message of the other.
    #[error("the node is starting or stopping, or runs an incompatible version")]
    Unsupported,
}

/// The declaration of a byte stream that opens with the head `H` and its reply `R`.
pub struct PeerStream<H, R> {
    name: Name,
    types: PhantomData<fn(H) -> R>,
}

/// The encoded head of a [`PeerStream`].
#[derive(Clone)]
pub struct StreamHead(pub(crate) Bytes);

/// Takes over an accepted stream, which closes when the future ends.
pub type StreamTask = Box<dyn FnOnce(Stream) -> BoxFuture<'static, ()> + Send>;

impl<H: Record, R: Record> PeerStream<H, R> {
    /// Declares a stream. `name` is unique among streams, and part of the wire format.
    #[track_caller]
    pub const fn new(name: &'static str) -> Self {
        PeerStream { name: Name::new(name), types: PhantomData }
    }

    /// Encodes a head for [`crate::Network::open_stream`].
    pub fn head(&self, head: &H) -> StreamHead {
        StreamHead(self.name.message(head))
    }

    /// Decodes the reply that [`crate::Network::open_stream`] returns; `None` if it is invalid.
    pub fn reply(&self, reply: &[u8]) -> Option<R> {
        self.name.decode(reply)
    }
}

impl Peers {
    /// Serves `call` until `owner` is dropped. The handler gets the owner, the calling node as its
    /// certificate identifies it, and the request. It must not block.
    pub fn serve<S, Q, R, F>(&self, call: PeerCall<Q, R>, owner: &Arc<S>, handler: fn(Arc<S>, NodeId, Q) -> F)
    where
        S: Send + Sync + 'static,
        Q: Record + 'static,
        R: Record + 'static,
        F: Future<Output = R> + Send + 'static,
    {
        let name = call.route.name;
        let owner = Arc::downgrade(owner);
        let handler: Handler<Bytes> = Arc::new(move |from, request| {
            let response = handler(owner.upgrade()?, from, name.decode(request)?);
            Some(Box::pin(response.map(|response| estafette_record::encode(&response).into())))
        });
        self.register(call.route, handler);
    }

    /// Like [`Peers::serve`], for a handler that blocks. It runs to its end on a blocking thread.
    pub fn serve_blocking<S, Q, R>(&self, call: PeerCall<Q, R>, owner: &Arc<S>, handler: fn(&S, Q) -> R)
    where
        S: Send + Sync + 'static,
        Q: Record + Send + 'static,
        R: Record + 'static,
    {
        let name = call.route.name;
        let owner = Arc::downgrade(owner);
        let handler: Handler<Bytes> = Arc::new(move |_, request| {
            let owner = owner.upgrade()?;
            let request = name.decode(request)?;
            Some(run_blocking(Box::new(move || estafette_record::encode(&handler(&owner, request)))))
        });
        self.register(call.route, handler);
    }

    fn register(&self, Route { name, lane, timeout }: Route, handler: Handler<Bytes>) {
        debug_assert!(timeout <= crate::transport::lane_timeout(lane), "{name:?} outlasts its lane");
        self.network.handlers().register(name, handler);
    }

    /// Accepts the streams of one kind until `owner` is dropped. The handler returns its reply and the
    /// task for the stream, or the reason for rejecting the stream.
    pub fn serve_stream<S, H, R, F>(
        &self,
        stream: PeerStream<H, R>,
        owner: &Arc<S>,
        handler: impl Fn(Arc<S>, NodeId, H) -> F + Send + Sync + 'static,
    ) where
        S: Send + Sync + 'static,
        H: Record + 'static,
        R: Record + 'static,
        F: Future<Output = Result<(R, StreamTask), String>> + Send + 'static,
    {
        let name = stream.name;
        let owner = Arc::downgrade(owner);
        let encode = |(reply, hold): (R, _)| AcceptedStream {
            response: estafette_record::encode(&reply).into(),
            hold,
        };
        self.network.handlers().register_stream(
            name,
            Arc::new(move |from, head| {
                let accepted = handler(owner.upgrade()?, from, name.decode(head)?);
                Some(Box::pin(accepted.map(move |accepted| accepted.map(encode))))
            }),
        );
    }

    /// Calls one node. A call to this node runs its handler directly, and without the timeout.
    ///
    /// # Errors
    /// [`CallError`].
    pub async fn call<Q: Record, R: Record>(
        &self,
        call: PeerCall<Q, R>,
        node: NodeId,
        request: &Q,
    ) -> Result<R, CallError> {
        let name = call.route.name;
        name.decode(&self.send(call.route, node, name.message(request)).await?).ok_or(CallError::Unsupported)
    }

    /// Calls all of `nodes` at once, usually [`Peers::members`] or [`Peers::connected`]. Returns the
    /// responses in the order of the nodes, and the nodes that gave none.
    pub async fn call_all<Q: Record, R: Record>(
        &self,
        call: PeerCall<Q, R>,
        nodes: Vec<NodeId>,
        request: &Q,
    ) -> (Vec<R>, Vec<NodeId>) {
        let name = call.route.name;
        let results = self.send_all(call.route, &nodes, name.message(request)).await;
        let mut responses = Vec::new();
        let mut silent = Vec::new();
        for (node, result) in nodes.into_iter().zip(results) {
            match result.ok().and_then(|response| name.decode(&response)) {
                Some(response) => responses.push(response),
                None => silent.push(node),
            }
        }
        (responses, silent)
    }

    /// Calls `nodes` in turn, usually [`Peers::replicas_of`] a shard, until one responds with a value. A
    /// node that cannot answer responds with `None`. The request must be safe to repeat.
    pub async fn call_any<Q: Record, R: Record>(
        &self,
        call: PeerCall<Q, Option<R>>,
        nodes: Vec<NodeId>,
        request: &Q,
    ) -> Option<R> {
        let name = call.route.name;
        let request = call.route.name.message(request);
        for node in nodes {
            if let Ok(response) = self.send(call.route, node, request.clone()).await
                && let Some(Some(value)) = name.decode(&response)
            {
                return Some(value);
            }
        }
        None
    }

    #[crate::boxed]
    async fn send_all(
        &self,
        route: Route,
        nodes: &[NodeId],
        request: Bytes,
    ) -> Vec<Result<Bytes, CallError>> {
        join_all(nodes.iter().map(|node| self.send(route, *node, request.clone()))).await
    }

    #[crate::boxed]
    async fn send(&self, route: Route, node: NodeId, request: Bytes) -> Result<Bytes, CallError> {
        let response = if node == self.id() {
            self.network.handlers().dispatch(node, &request).await
        } else {
            let response = self.network.send(node, route.lane, vec![request]);
            tokio::time::timeout(route.timeout, response).await.map_err(|_| CallError::TimedOut)??
        };
        if response.is_empty() { Err(CallError::Unsupported) } else { Ok(response) }
    }
}

fn run_blocking(respond: Box<dyn FnOnce() -> Vec<u8> + Send>) -> BoxFuture<'static, Bytes> {
    // The task fails only by a panic, which has been logged.
    Box::pin(async move { tokio::task::spawn_blocking(respond).await.unwrap_or_default().into() })
}

/// A type of the HTTP API inside a message. Its JSON members are stable already, so it needs no field
/// numbers.
#[derive(Clone, Debug, Default)]
pub struct AsJson<T>(pub T);

impl<C, T: serde::Serialize> Encode<C> for AsJson<T> {
    fn encode<W: Write>(&self, to: &mut Encoder<W>, _: &mut C) -> EncodeResult<W> {
        // The API's types always have a JSON form, and the decoder would reject an empty one.
        to.bytes(&serde_json::to_vec(&self.0).unwrap_or_default())?.ok()
    }
}

impl<C, T: serde::de::DeserializeOwned> Decode<'_, C> for AsJson<T> {
    fn decode(from: &mut Decoder<'_>, _: &mut C) -> Result<Self, DecodeError> {
        serde_json::from_slice(from.bytes()?).map(AsJson).map_err(DecodeError::message)
    }
}
