//! The public handle of a node's mesh, and the trait that serves incoming requests.

use crate::link::LocalNode;
use crate::listener::listen;
use crate::members::{PeerStatus, Shared};
use crate::stream::Stream;
use crate::streams::{Side, Streams};
use crate::tls::Tls;
use crate::{Channel, Error, Identity, NodeName, Progress, Settings, streaming};
use arc_swap::ArcSwap;
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use tokio::task::AbortHandle;
use tokio::time::timeout;

/// A boxed future that can be sent between threads.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// Handles requests from other nodes.
///
/// `serve` is called in the order in which requests arrive on a channel, and must not block. The
/// returned futures run concurrently. A future is dropped when its caller cancels or disconnects,
/// so work that must complete needs its own task.
pub trait Serve: Send + Sync + 'static {
    /// Handles a request from an authenticated member. The response is the concatenation of the
    /// returned buffers.
    fn serve(&self, from: NodeName, channel: Channel, request: Bytes) -> BoxFuture<'static, Vec<Bytes>>;

    /// Handles a join request from an unauthenticated client. Anyone who can reach the port can
    /// send one, so their size, number and duration are limited.
    ///
    /// # Errors
    /// The reason for the rejection, which is sent to the client.
    fn join(&self, from: SocketAddr, request: Bytes) -> BoxFuture<'static, Result<Bytes, String>>;

    /// Accepts or rejects a stream, based on its opening message `head`.
    ///
    /// # Errors
    /// The reason for the rejection, which is sent to the peer. The default rejects all streams.
    fn stream(&self, _from: NodeName, _head: Bytes) -> BoxFuture<'static, Result<AcceptedStream, String>> {
        Box::pin(async { Err("this node does not accept streams".to_owned()) })
    }
}

/// The decision to accept a stream.
pub struct AcceptedStream {
    /// The response to the stream's opening message.
    pub response: Bytes,
    /// The handler that takes over the stream. The stream closes when the handler's future ends.
    /// The future is dropped when the mesh shuts down or the peer is removed. The handler is not
    /// called if the peer has already disconnected.
    pub hold: Box<dyn FnOnce(Stream) -> BoxFuture<'static, ()> + Send>,
}

/// A node's endpoint in the mesh. Dropping the last clone closes all connections.
#[derive(Clone)]
pub struct Mesh(Arc<Running>);

struct Running {
    shared: Arc<Shared>,
    address: SocketAddr,
    listening: AbortHandle,
    /// Every connection holds a clone of this sender. It is `None` after shutdown.
    alive: Mutex<Option<mpsc::Sender<()>>>,
    /// Closes when all clones of `alive` have been dropped.
    ended: Mutex<Option<mpsc::Receiver<()>>>,
}

impl Mesh {
    /// Starts serving on `listener`, on the current Tokio runtime. There are no peers until
    /// [`Mesh::set_peers`] is called.
    ///
    /// # Errors
    /// [`Error::Identity`] if TLS cannot be set up or the listener has no local address.
    #[crate::boxed]
    pub async fn start(
        identity: Identity,
        listener: TcpListener,
        settings: Settings,
        serve: Arc<dyn Serve>,
    ) -> Result<Mesh, Error> {
        let address = listener.local_addr().map_err(|e| Error::Identity(e.to_string()))?;
        let streams = Streams::new(settings.streams_max);
        let tls = ArcSwap::from_pointee(Tls::new(identity)?);
        let local =
            Arc::new(LocalNode { settings, tls, streams, runtime: tokio::runtime::Handle::current() });
        let shared = Arc::new(Shared::new(local, serve));
        let (alive, ended) = mpsc::channel(1);
        let listening = tokio::spawn(listen(listener, Arc::clone(&shared), alive.clone())).abort_handle();
        let alive = Mutex::new(Some(alive));
        let ended = Mutex::new(Some(ended));
        Ok(Mesh(Arc::new(Running { shared, address, listening, alive, ended })))
    }

    /// Returns the local address of the listener.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.0.address
    }

    /// Replaces the set of members and their addresses (host and port). The set may include this
    /// node.
    ///
    /// Connections with all other nodes are closed and refused from now on. A link connects when it
    /// is first used or when the peer connects to this node, and then stays connected.
    pub fn set_peers(&self, peers: BTreeMap<NodeName, String>) {
        if let Some(alive) = &*self.0.alive.lock() {
            self.0.shared.set_peers(peers, alive);
        }
    }

    /// Sends the concatenation of `request` to a peer and waits for the response, up to the
    /// channel's call timeout. Dropping the future cancels the call.
    ///
    /// # Errors
    /// [`Error::NotSent`] or [`Error::TooLarge`] if the request had no effect, and
    /// [`Error::NoResponse`] if its outcome is unknown.
    pub fn call(
        &self,
        to: NodeName,
        channel: Channel,
        request: Vec<Bytes>,
    ) -> impl Future<Output = Result<Bytes, Error>> + Send + 'static {
        self.call_in_transfer(to, channel, request, None)
    }

    /// Like [`Mesh::call`], for a call that does not time out while `transfer` advances. The call records
    /// its own progress there.
    ///
    /// # Errors
    /// As for [`Mesh::call`].
    pub fn call_in_transfer(
        &self,
        to: NodeName,
        channel: Channel,
        request: Vec<Bytes>,
        transfer: Option<Progress>,
    ) -> impl Future<Output = Result<Bytes, Error>> + Send + 'static {
        let link = self.0.shared.link(to, channel);
        async move {
            match link {
                Some(link) => link.call(request, transfer).await,
                None => Err(Error::NotSent { to, reason: "not a known peer".into() }),
            }
        }
    }

    /// Opens a stream to a peer on a dedicated connection. Returns the peer's response to the
    /// opening message `head`, and the stream. Every step has a timeout.
    ///
    /// # Errors
    /// [`Error::NotSent`] if no connection was established, [`Error::TooLarge`] if `head` exceeds
    /// its limit, [`Error::Refused`] if the peer rejects the stream, or [`Error::NoResponse`].
    pub fn stream(
        &self,
        to: NodeName,
        head: Bytes,
    ) -> impl Future<Output = Result<(Bytes, Stream), Error>> + Send + 'static {
        let alive = self.0.alive.lock().clone();
        streaming::open(Arc::clone(&self.0.shared), alive, to, head)
    }

    /// Aborts the streams that this node has opened to a peer, and returns their number. Their next
    /// read or write fails with `reason`.
    pub fn abort_streams_to(&self, to: NodeName, reason: &str) -> usize {
        self.0.shared.local.streams.abort_where(to, |side| side == Side::Outbound, &reason.into())
    }

    /// Returns whether this node has an outgoing connection to a peer on any channel. The call is cheap.
    #[must_use]
    pub fn is_connected(&self, to: NodeName) -> bool {
        Channel::ALL
            .into_iter()
            .filter_map(|channel| self.0.shared.link(to, channel))
            .any(|link| link.is_up())
    }

    /// Returns the connection state of every peer.
    #[must_use]
    pub fn peers(&self) -> Vec<PeerStatus> {
        self.0.shared.status()
    }

    /// Uses a new certificate for future handshakes. Established connections stay open.
    ///
    /// # Errors
    /// [`Error::Identity`] if the identity belongs to another node or cannot be used for TLS.
    pub fn renew(&self, identity: Identity) -> Result<(), Error> {
        let local = &self.0.shared.local;
        let before = local.tls.load();
        if (identity.cluster(), identity.node()) != (before.identity.cluster(), before.identity.node()) {
            return Err(Error::Identity(format!("{identity:?} does not belong to this node")));
        }
        local.tls.store(Arc::new(Tls::new(identity)?));
        Ok(())
    }

    /// Closes all connections, notifies the peers, and waits a bounded time for completion.
    #[crate::boxed]
    pub async fn shutdown(&self) {
        self.0.listening.abort();
        self.0.shared.end(&"the node is shutting down".into());
        self.0.alive.lock().take();
        let ended = self.0.ended.lock().take();
        if let Some(mut ended) = ended {
            let goodbye_ms = self.0.shared.local.settings.goodbye_ms;
            let within = Duration::from_millis(goodbye_ms.saturating_mul(3));
            _ = timeout(within, ended.recv()).await;
        }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.listening.abort();
        self.shared.end(&"the node is shutting down".into());
    }
}
