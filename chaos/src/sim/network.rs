//! The simulated in-memory network. The seed determines delays, losses and partitions.
//!
//! Requests from one node to another on the same channel arrive in order, as on a TCP connection.
//! Requests on different channels may be reordered. A lost request gets no response, and its sender
//! times out.

use crate::random::Random;
use bytes::{Buf, Bytes};
use estafette_node::{Handlers, Network as _, RAFT_PREFIX};
use estafette_raft::{Call, Channel, Node, NodeId, Transport, TransportError};
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::sync::{oneshot, watch};
use tokio::time::Instant;

/// The response timeout.
const CALL_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a link is cut before its two ends notice, as by a missed keepalive.
const KEEPALIVE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a request takes on a good link, in microseconds.
const DELAY_US: Range<u64> = 100..2_000;
/// The delay on a slow link, in microseconds.
const SLOW_US: Range<u64> = 20_000..400_000;

/// All links. Cheap to clone.
#[derive(Clone)]
pub(super) struct Network(Arc<Mutex<Links>>);

struct Links {
    random: Random,
    nodes: BTreeMap<u64, Host>,
    /// The addresses of the nodes that have moved. Such a node is reached only by those that know this.
    addresses: BTreeMap<u64, String>,
    /// The setting `cluster.peers` of all nodes.
    configured: BTreeMap<NodeId, String>,
    /// Since when each direction has been cut.
    cut: BTreeMap<(u64, u64), Instant>,
    slow: BTreeSet<(u64, u64)>,
    /// The loss rate, per thousand.
    lost_per_mille: u64,
    /// The arrival time of the last request on each channel.
    busy_until: BTreeMap<(u64, u64, u8), Instant>,
    sent: u64,
}

/// A reachable incarnation of a node.
#[derive(Clone)]
struct Host {
    node: Weak<Node>,
    handlers: Arc<Handlers>,
    running: watch::Receiver<bool>,
}

impl Network {
    pub(super) fn new(random: Random) -> Network {
        Network(Arc::new(Mutex::new(Links {
            random,
            nodes: BTreeMap::new(),
            addresses: BTreeMap::new(),
            configured: BTreeMap::new(),
            cut: BTreeMap::new(),
            slow: BTreeSet::new(),
            lost_per_mille: 0,
            busy_until: BTreeMap::new(),
            sent: 0,
        })))
    }

    /// Attaches a node. While `running` is false, the node is paused and requests to it wait.
    pub(super) fn join(&self, endpoint: &Endpoint, node: &Arc<Node>) {
        let handlers = Arc::clone(&endpoint.handlers);
        let running = endpoint.running.clone();
        self.0.lock().nodes.insert(endpoint.id, Host { node: Arc::downgrade(node), handlers, running });
    }

    /// Moves a stopped node to another address. With `configure`, the settings of all nodes name it.
    pub(super) fn set_address(&self, id: u64, address: String, configure: bool) {
        let mut links = self.0.lock();
        links.configured.extend(configure.then(|| (NodeId(id), address.clone())));
        links.addresses.insert(id, address);
    }

    /// The address of a node, if it has moved.
    pub(super) fn address(&self, id: u64) -> Option<String> {
        self.0.lock().addresses.get(&id).cloned()
    }

    /// The addresses that the settings of all nodes name.
    pub(super) fn configured(&self) -> BTreeMap<NodeId, String> {
        self.0.lock().configured.clone()
    }

    /// Detaches a node.
    pub(super) fn leave(&self, id: u64) {
        self.0.lock().nodes.remove(&id);
    }

    pub(super) fn cut(&self, from: u64, to: u64, cut: bool) {
        let cuts = &mut self.0.lock().cut;
        if cut {
            cuts.entry((from, to)).or_insert_with(Instant::now);
        } else {
            cuts.remove(&(from, to));
        }
    }

    /// Cuts or restores both directions between `node` and each of `others`.
    pub(super) fn isolate(&self, node: u64, others: &[u64], cut: bool) {
        for other in others {
            self.cut(node, *other, cut);
            self.cut(*other, node, cut);
        }
    }

    pub(super) fn slow(&self, from: u64, to: u64, slow: bool) {
        let links = &mut self.0.lock().slow;
        let _ = if slow { links.insert((from, to)) } else { links.remove(&(from, to)) };
    }

    pub(super) fn lose(&self, per_mille: u64) {
        self.0.lock().lost_per_mille = per_mille;
    }

    /// Removes all network faults.
    pub(super) fn heal(&self) {
        let mut links = self.0.lock();
        links.cut.clear();
        links.slow.clear();
        links.lost_per_mille = 0;
    }

    /// Requests that were sent.
    pub(super) fn sent(&self) -> u64 {
        self.0.lock().sent
    }

    fn is_connected(&self, from: u64, to: u64) -> bool {
        let links = self.0.lock();
        let is_broken = |link| links.cut.get(&link).is_some_and(|since| since.elapsed() >= KEEPALIVE_TIMEOUT);
        links.nodes.contains_key(&to) && !is_broken((from, to)) && !is_broken((to, from))
    }

    /// Returns the arrival time of a message sent now, or `None` if it is lost.
    fn arrival(&self, from: u64, to: u64, lane: u8) -> Option<Instant> {
        let mut links = self.0.lock();
        links.sent += 1;
        let slow = links.slow.contains(&(from, to));
        let delay = links.random.within(if slow { SLOW_US } else { DELAY_US });
        let lost = links.random.within(0..1000) < links.lost_per_mille;
        if lost || links.cut.contains_key(&(from, to)) {
            return None;
        }
        let busy_until = links.busy_until.entry((from, to, lane)).or_insert_with(Instant::now);
        *busy_until = (*busy_until).max(Instant::now() + Duration::from_micros(delay));
        Some(*busy_until)
    }

    /// Waits until an incarnation is not paused. Returns `None` if it has crashed.
    async fn awake(&self, id: u64, life: &mut Host) -> Option<Arc<Node>> {
        life.running.wait_for(|running| *running).await.ok()?;
        // Tasks of a crashed incarnation may still run, but must not communicate.
        let is_here = self.0.lock().nodes.get(&id).is_some_and(|here| Weak::ptr_eq(&here.node, &life.node));
        life.node.upgrade().filter(|_| is_here)
    }

    async fn carry(self, from: u64, to: u64, lane: u8, mut request: Bytes) -> Option<Bytes> {
        let arrival = self.arrival(from, to, lane)?;
        tokio::time::sleep_until(arrival).await;
        let mut life = self.0.lock().nodes.get(&to)?.clone();
        let node = self.awake(to, &mut life).await?;
        let answer = if request.starts_with(RAFT_PREFIX) {
            request.advance(RAFT_PREFIX.len());
            node.serve(NodeId(from), request).await
        } else {
            life.handlers.dispatch(NodeId(from), &request).await
        };
        self.awake(to, &mut life).await?;
        // Responses are ordered independently of the requests in the same direction.
        let arrival = self.arrival(to, from, lane + 100)?;
        tokio::time::sleep_until(arrival).await;
        Some(answer)
    }
}

/// The network interface of one incarnation of a node. It replaces the mesh.
pub(super) struct Endpoint {
    /// False for a standalone node.
    pub(super) is_joined: bool,
    /// The other nodes and their addresses, as this node knows them.
    pub(super) nodes: Mutex<BTreeMap<NodeId, String>>,
    pub(super) handlers: Arc<Handlers>,
    pub(super) network: Network,
    pub(super) id: u64,
    pub(super) running: watch::Receiver<bool>,
    /// Turns true when the node crashes: nothing is sent after that.
    pub(super) dead: watch::Receiver<bool>,
}

impl Endpoint {
    fn finds(&self, node: NodeId) -> bool {
        self.network.address(node.0).is_none_or(|address| self.nodes.lock().get(&node) == Some(&address))
    }
}

impl Transport for Endpoint {
    fn call(&self, to: NodeId, lane: Channel, request: Vec<Bytes>) -> Call {
        self.send(to, lane, std::iter::once(Bytes::from_static(RAFT_PREFIX)).chain(request).collect())
    }
}

impl estafette_node::Network for Endpoint {
    fn local_node(&self) -> Option<NodeId> {
        self.is_joined.then_some(NodeId(self.id))
    }

    fn nodes(&self) -> Vec<NodeId> {
        self.nodes.lock().keys().copied().collect()
    }

    fn set_nodes(&self, nodes: Vec<(NodeId, String)>) {
        *self.nodes.lock() = nodes.into_iter().filter(|(node, _)| node.0 != self.id).collect();
    }

    fn is_connected(&self, node: NodeId) -> bool {
        self.finds(node) && self.network.is_connected(self.id, node.0)
    }

    fn handlers(&self) -> &Handlers {
        &self.handlers
    }

    fn send(&self, to: NodeId, lane: Channel, request: Vec<Bytes>) -> Call {
        if !self.finds(to) {
            return Box::pin(async { Err(TransportError::NotSent) });
        }
        let network = self.network.clone();
        let from = self.id;
        let to = to.0;
        let mut running = self.running.clone();
        let dead = self.dead.clone();
        let lane = match lane {
            Channel::Urgent => 0,
            Channel::Entries => 1,
            Channel::Bulk => 2,
        };
        let request: Bytes = request.concat().into();
        Box::pin(async move {
            if *dead.borrow() || running.wait_for(|running| *running).await.is_err() {
                return Err(TransportError::NotSent);
            }
            let (done, wait) = oneshot::channel();
            // The request is delivered even if its sender stops waiting.
            tokio::spawn(async move {
                if let Some(answer) = network.carry(from, to, lane, request).await {
                    let _ = done.send(answer);
                } else {
                    // No response arrives, so the sender times out.
                    done_never(done).await;
                }
            });
            match tokio::time::timeout(CALL_TIMEOUT, wait).await {
                Ok(Ok(answer)) if !*dead.borrow() => Ok(answer),
                _ => Err(TransportError::NoResponse),
            }
        })
    }
}

/// Keeps a channel open until nobody waits on it.
async fn done_never(mut done: oneshot::Sender<Bytes>) {
    done.closed().await;
}
