//! The [`Network`] of the real program: mutual TLS connections of the mesh.
//!
//! A standalone node has no identity and no mesh; every call fails without being sent. The mesh is
//! started at most once, because a node joins one cluster for ever.

use crate::dispatch::Dispatcher;
use crate::identity::{self, NodeIdentity};
use crate::{Error, Handlers, Network, RAFT_PREFIX, StreamHead};
use bytes::Bytes;
use estafette_directory::DataKey;
use estafette_mesh::{Authority, BoxFuture, Mesh, NodeName, PeerStatus, Stream};
use estafette_raft::{Call, Channel, Node as RaftNode, NodeId, Progress, Transport, TransportError};
use estafette_types::Endpoint;
use parking_lot::RwLock;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::task::JoinSet;

/// This node's identity and its end of the mesh.
pub struct MeshNetwork {
    data: PathBuf,
    data_key: DataKey,
    listen: Endpoint,
    streams_max: usize,
    identity: RwLock<Option<Arc<NodeIdentity>>>,
    /// Empty while the node is standalone, which ends at run time, with `estafette cluster init`. Every
    /// call then fails as not sent.
    mesh: OnceLock<Mesh>,
    handlers: Arc<Handlers>,
}

impl MeshNetwork {
    /// Reads the identity from the data directory, without connecting yet. `streams_max` limits the
    /// proxied sessions in each direction.
    ///
    /// # Errors
    /// As [`NodeIdentity::read`].
    pub fn new(
        data: &Path,
        data_key: DataKey,
        listen: Endpoint,
        streams_max: usize,
    ) -> Result<MeshNetwork, Error> {
        Ok(MeshNetwork {
            data: data.to_owned(),
            data_key,
            listen,
            streams_max,
            identity: RwLock::new(NodeIdentity::read(data)?.map(Arc::new)),
            mesh: OnceLock::new(),
            handlers: Arc::default(),
        })
    }

    /// The cluster's data key, which seals the key of the identity.
    pub fn data_key(&self) -> &DataKey {
        &self.data_key
    }

    /// The identity of this node; `None` while it is standalone.
    pub fn identity(&self) -> Option<Arc<NodeIdentity>> {
        self.identity.read().clone()
    }

    /// Stores a new identity, and presents its certificate on new connections.
    ///
    /// # Errors
    /// [`Error::File`]; [`Error::Mesh`] if the certificate is not valid.
    pub fn set_identity(&self, identity: NodeIdentity) -> Result<(), Error> {
        let credentials = identity.credentials(&self.data_key)?;
        identity.write(&self.data)?;
        if let Some(mesh) = self.mesh.get() {
            mesh.renew(credentials)?;
        }
        *self.identity.write() = Some(Arc::new(identity));
        Ok(())
    }

    /// Whether the certificate has expired or will soon.
    pub fn needs_renewal(&self) -> bool {
        self.identity.read().as_ref().is_some_and(|identity| identity.is_to_be_renewed(&self.data_key))
    }

    /// Replaces the certificate with a new one from the cluster's CA.
    ///
    /// # Errors
    /// [`Error::Standalone`]; as [`MeshNetwork::set_identity`].
    pub fn renew(&self, authority: &Authority) -> Result<(), Error> {
        let identity = self.identity.read().clone().ok_or(Error::Standalone)?;
        self.set_identity(identity.renewed(&self.data_key, authority)?)
    }

    /// Starts the mesh with the nodes that were known at joining. Does nothing on a standalone node,
    /// or if the mesh is running.
    ///
    /// The mesh runs on the threads of Raft, and the handlers of peer calls on the current runtime.
    ///
    /// # Errors
    /// [`Error::Listen`], [`Error::Mesh`], [`Error::File`].
    #[crate::boxed]
    pub async fn connect(&self, raft: &Arc<RaftNode>) -> Result<(), Error> {
        let identity = self.identity.read().clone();
        let Some(identity) = identity.filter(|_| self.mesh.get().is_none()) else { return Ok(()) };
        identity::mark_started(&self.data)?;
        let listen = self.listen;
        let credentials = identity.credentials(&self.data_key)?;
        let dispatcher = Arc::new(Dispatcher::new(raft, &self.handlers));
        let mut settings = estafette_mesh::Settings::default();
        settings.streams_max = settings.streams_max.min(self.streams_max);
        settings.keepalive_origin = Some(estafette_raft::tick_origin());
        let started = estafette_raft::spawn(async move {
            Ok::<_, Error>(Mesh::start(credentials, Self::bind(listen).await?, settings, dispatcher).await?)
        });
        let mesh = started.await.map_err(|_| Error::Cancelled)??;
        let _ = self.mesh.set(mesh);
        self.set_nodes(identity.peers.clone());
        Ok(())
    }

    async fn bind(listen: Endpoint) -> Result<TcpListener, Error> {
        let mut source = std::io::Error::from(std::io::ErrorKind::AddrNotAvailable);
        for candidate in listen.candidates() {
            match TcpListener::bind(candidate).await {
                Ok(listener) => return Ok(listener),
                Err(error) => source = error,
            }
        }
        Err(Error::Listen { address: listen, source })
    }

    fn send_in_transfer(
        &self,
        to: NodeId,
        lane: Channel,
        request: Vec<Bytes>,
        transfer: Option<Progress>,
    ) -> Call {
        let Some(mesh) = self.mesh.get() else { return Box::pin(async { Err(TransportError::NotSent) }) };
        let call = mesh.call_in_transfer(NodeName(to.0), mesh_channel(lane), request, transfer);
        Box::pin(async move {
            call.await.map_err(|error| {
                if error.was_not_sent() { TransportError::NotSent } else { TransportError::NoResponse }
            })
        })
    }

    /// The address on which the mesh listens, once it is running.
    pub fn address(&self) -> Option<SocketAddr> {
        self.mesh.get().map(Mesh::address)
    }

    /// Closes all connections.
    #[crate::boxed]
    pub async fn shutdown(&self) {
        if let Some(mesh) = self.mesh.get() {
            mesh.shutdown().await;
        }
    }
}

fn mesh_channel(lane: Channel) -> estafette_mesh::Channel {
    match lane {
        Channel::Urgent => estafette_mesh::Channel::Urgent,
        Channel::Entries => estafette_mesh::Channel::Entries,
        Channel::Bulk => estafette_mesh::Channel::Bulk,
    }
}

/// The time after which the mesh gives up any request on a lane.
pub(crate) fn lane_timeout(lane: Channel) -> Duration {
    Duration::from_millis(estafette_mesh::Settings::default().channel(mesh_channel(lane)).call_timeout_ms)
}

impl Network for MeshNetwork {
    fn local_node(&self) -> Option<NodeId> {
        self.identity.read().as_ref().map(|identity| identity.node)
    }

    fn nodes(&self) -> Vec<NodeId> {
        self.links().into_keys().collect()
    }

    fn set_nodes(&self, nodes: Vec<(NodeId, String)>) {
        if let Some(mesh) = self.mesh.get() {
            mesh.set_peers(nodes.into_iter().map(|(node, address)| (NodeName(node.0), address)).collect());
        }
    }

    fn is_connected(&self, node: NodeId) -> bool {
        self.mesh.get().is_some_and(|mesh| mesh.is_connected(NodeName(node.0)))
    }

    fn send(&self, to: NodeId, lane: Channel, request: Vec<Bytes>) -> Call {
        self.send_in_transfer(to, lane, request, None)
    }

    fn handlers(&self) -> &Handlers {
        &self.handlers
    }

    fn links(&self) -> BTreeMap<NodeId, PeerStatus> {
        let peers = self.mesh.get().map(Mesh::peers).unwrap_or_default();
        peers.into_iter().map(|peer| (NodeId(peer.node.0), peer)).collect()
    }

    fn abort_streams_to(&self, to: NodeId, reason: &str) -> usize {
        self.mesh.get().map_or(0, |mesh| mesh.abort_streams_to(NodeName(to.0), reason))
    }

    fn open_stream(
        &self,
        to: NodeId,
        head: StreamHead,
    ) -> BoxFuture<'static, Result<(Bytes, Stream), Error>> {
        let mesh = self.mesh.get().cloned();
        Box::pin(async move {
            // The TLS handshake must not run on a session thread. Dropping the set cancels it.
            let mut opening = JoinSet::new();
            opening.spawn(mesh.ok_or(Error::Standalone)?.stream(NodeName(to.0), head.0));
            match opening.join_next().await {
                Some(Ok(opened)) => Ok(opened?),
                _ => Err(Error::Cancelled),
            }
        })
    }
}

impl Transport for MeshNetwork {
    fn call(&self, to: NodeId, lane: Channel, request: Vec<Bytes>) -> Call {
        self.send(to, lane, for_raft(request))
    }

    fn call_in_transfer(&self, to: NodeId, lane: Channel, request: Vec<Bytes>, transfer: Progress) -> Call {
        self.send_in_transfer(to, lane, for_raft(request), Some(transfer))
    }
}

fn for_raft(request: Vec<Bytes>) -> Vec<Bytes> {
    std::iter::once(Bytes::from_static(RAFT_PREFIX)).chain(request).collect()
}
