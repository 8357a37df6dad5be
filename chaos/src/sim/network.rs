//! The simulated in-memory network. The seed determines delays, losses and partitions.
//!
//! As in the mesh, a node has one connection for each channel to each other node. Requests on one
//! connection arrive in order, and those on different connections may be reordered.
//!
//! - A killed node resets its connections. Calls in flight fail at once, and later ones are not sent.
//! - A cut link, a closed port and a node without power are silent. Calls get no response until the
//!   keepalive closes their connection, and later ones are not sent.
//! - A packet that is too large for its link blocks its connection until the keepalive closes it.
//!   The next connection works until it carries such a packet.

use super::disk::Loss;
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
use tokio::time::{Instant, sleep, sleep_until};

/// How often a call in flight checks whether its connection has been closed.
const KEEPALIVE_INTERVAL: Duration = Duration::from_millis(250);
/// How long a request takes on a good link, in microseconds.
const DELAY_US: Range<u64> = 100..2_000;
/// The delay on a slow link, in microseconds.
const SLOW_US: Range<u64> = 20_000..400_000;
/// The largest message that passes a link which loses large packets.
const MTU_BYTES: usize = 1_400;

/// The connection on which one node calls another.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Connection {
    caller: u64,
    callee: u64,
    lane: Lane,
}

/// A [`Channel`] that can be a key, with the timeouts that it has in the mesh.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Lane {
    Urgent,
    Entries,
    Bulk,
}

impl Lane {
    fn of(channel: Channel) -> Lane {
        match channel {
            Channel::Urgent => Lane::Urgent,
            Channel::Entries => Lane::Entries,
            Channel::Bulk => Lane::Bulk,
        }
    }

    fn call_timeout(self) -> Duration {
        Duration::from_secs(match self {
            Lane::Urgent => 2,
            Lane::Entries => 10,
            Lane::Bulk => 60,
        })
    }

    /// The silence after which the keepalive closes a connection.
    fn silence_max(self) -> Duration {
        Duration::from_secs(if self == Lane::Urgent { 2 } else { 4 })
    }
}

/// The direction of a message on its connection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Direction {
    Request,
    Response,
}

/// All links. Cheap to clone.
#[derive(Clone)]
pub(super) struct Network(Arc<Mutex<Links>>);

struct Links {
    random: Random,
    nodes: BTreeMap<u64, Host>,
    /// Since when each node that has lost its power has been silent.
    powerless: BTreeMap<u64, Instant>,
    /// The addresses of the nodes that have moved. Such a node is reached only by those that know this.
    addresses: BTreeMap<u64, String>,
    /// The setting `cluster.peers` of all nodes.
    configured: BTreeMap<NodeId, String>,
    /// Since when each direction has lost all packets.
    cut: BTreeMap<(u64, u64), Instant>,
    /// Since when the port of the second node has been closed to the first.
    closed: BTreeMap<(u64, u64), Instant>,
    /// The directions that lose packets above [`MTU_BYTES`].
    narrow: BTreeSet<(u64, u64)>,
    /// When the keepalive closes each connection that a lost large packet blocks.
    blocked_until: BTreeMap<Connection, Instant>,
    slow: BTreeSet<(u64, u64)>,
    /// The loss rate, per thousand.
    lost_per_mille: u64,
    /// The arrival time of the last message in each direction of each connection.
    busy_until: BTreeMap<(Connection, Direction), Instant>,
    sent: u64,
}

impl Links {
    /// Since when a fault has kept `caller` from hearing `callee` on its own connections.
    fn silent_since(&self, caller: u64, callee: u64) -> Option<Instant> {
        let faults = [
            self.cut.get(&(caller, callee)),
            self.cut.get(&(callee, caller)),
            self.closed.get(&(caller, callee)),
            self.powerless.get(&callee),
        ];
        faults.into_iter().flatten().min().copied()
    }

    /// Whether the caller takes a connection for established.
    fn is_up(&self, connection: Connection) -> bool {
        let Connection { caller, callee, lane } = connection;
        let is_reset = !self.nodes.contains_key(&callee) && !self.powerless.contains_key(&callee);
        !is_reset
            && self.silent_since(caller, callee).is_none_or(|since| since.elapsed() < lane.silence_max())
    }

    /// Returns the arrival time of a message that is sent now.
    ///
    /// # Errors
    /// If the message is lost, the latest time at which its call fails.
    fn send(
        &mut self,
        connection: Connection,
        direction: Direction,
        bytes: usize,
    ) -> Result<Instant, Instant> {
        let Connection { caller, callee, lane } = connection;
        let link = if direction == Direction::Request { (caller, callee) } else { (callee, caller) };
        let now = Instant::now();
        let noticed = now + lane.silence_max();
        self.sent += 1;
        let delay_us = self.random.within(if self.slow.contains(&link) { SLOW_US } else { DELAY_US });
        let is_lost = self.random.within(0..1000) < self.lost_per_mille;
        if let Some(until) = self.blocked_until.get(&connection).filter(|until| **until > now) {
            return Err(*until);
        }
        if bytes > MTU_BYTES && self.narrow.contains(&link) {
            self.blocked_until.insert(connection, noticed);
            return Err(noticed);
        }
        if is_lost || self.cut.contains_key(&link) || self.closed.contains_key(&(caller, callee)) {
            return Err(noticed);
        }
        let busy_until = self.busy_until.entry((connection, direction)).or_insert(now);
        *busy_until = (*busy_until).max(now + Duration::from_micros(delay_us));
        Ok(*busy_until)
    }
}

/// Begins or ends a fault of a link. A fault that is in effect keeps the time of its beginning.
fn set_since(faults: &mut BTreeMap<(u64, u64), Instant>, link: (u64, u64), is_on: bool) {
    if is_on {
        faults.entry(link).or_insert_with(Instant::now);
    } else {
        faults.remove(&link);
    }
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
            powerless: BTreeMap::new(),
            addresses: BTreeMap::new(),
            configured: BTreeMap::new(),
            cut: BTreeMap::new(),
            closed: BTreeMap::new(),
            narrow: BTreeSet::new(),
            blocked_until: BTreeMap::new(),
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
        let mut links = self.0.lock();
        links.powerless.remove(&endpoint.id);
        links.nodes.insert(endpoint.id, Host { node: Arc::downgrade(node), handlers, running });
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

    /// Detaches a node that has crashed.
    pub(super) fn leave(&self, id: u64, loss: Loss) {
        let mut links = self.0.lock();
        links.nodes.remove(&id);
        if loss == Loss::Power {
            links.powerless.insert(id, Instant::now());
        }
    }

    /// Drops all packets in one direction, which breaks the connections of both nodes.
    pub(super) fn cut(&self, from: u64, to: u64, cut: bool) {
        set_since(&mut self.0.lock().cut, (from, to), cut);
    }

    /// Cuts or restores both directions between `node` and each of `others`.
    pub(super) fn isolate(&self, node: u64, others: &[u64], cut: bool) {
        for other in others {
            self.cut(node, *other, cut);
            self.cut(*other, node, cut);
        }
    }

    /// Drops the packets from `callers` to the ports of `callees`. Calls in the other direction work.
    pub(super) fn close(&self, callers: &[u64], callees: &[u64], closed: bool) {
        let mut links = self.0.lock();
        for caller in callers {
            callees.iter().for_each(|callee| set_since(&mut links.closed, (*caller, *callee), closed));
        }
    }

    /// Drops the large packets from `senders` to `receivers`, whether of requests or of responses.
    pub(super) fn narrow(&self, senders: &[u64], receivers: &[u64], narrow: bool) {
        let links = &mut self.0.lock().narrow;
        for link in senders.iter().flat_map(|from| receivers.iter().map(|to| (*from, *to))) {
            let _ = if narrow { links.insert(link) } else { links.remove(&link) };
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
        links.closed.clear();
        links.narrow.clear();
        links.slow.clear();
        links.lost_per_mille = 0;
    }

    /// Requests that were sent.
    pub(super) fn sent(&self) -> u64 {
        self.0.lock().sent
    }

    /// Whether both nodes run, and no cut or closed port keeps one from calling the other.
    pub(super) fn is_linked(&self, one: u64, other: u64) -> bool {
        let links = self.0.lock();
        let can_call = |from, to| links.nodes.contains_key(&to) && links.silent_since(from, to).is_none();
        can_call(one, other) && can_call(other, one)
    }

    fn is_up(&self, connection: Connection) -> bool {
        self.0.lock().is_up(connection)
    }

    /// Resolves once the caller has noticed that a connection is closed.
    async fn closing(&self, connection: Connection) {
        while self.is_up(connection) {
            sleep(KEEPALIVE_INTERVAL).await;
        }
    }

    /// Waits for the arrival of a message. If it is lost, returns `None` when its call fails.
    async fn transmit(&self, connection: Connection, direction: Direction, bytes: usize) -> Option<()> {
        let arrival = self.0.lock().send(connection, direction, bytes);
        sleep_until(arrival.unwrap_or_else(|failure| failure)).await;
        arrival.ok().map(drop)
    }

    /// Waits until an incarnation is not paused. Returns `None` if it has crashed.
    async fn awake(&self, id: u64, life: &mut Host) -> Option<Arc<Node>> {
        life.running.wait_for(|running| *running).await.ok()?;
        // Tasks of a crashed incarnation may still run, but must not communicate.
        let is_here = self.0.lock().nodes.get(&id).is_some_and(|here| Weak::ptr_eq(&here.node, &life.node));
        life.node.upgrade().filter(|_| is_here)
    }

    /// Lets the callee serve a request. Returns `None` if it crashes.
    async fn serve(&self, connection: Connection, mut request: Bytes) -> Option<Bytes> {
        let Connection { caller, callee, .. } = connection;
        let mut life = self.0.lock().nodes.get(&callee)?.clone();
        let node = self.awake(callee, &mut life).await?;
        let response = if request.starts_with(RAFT_PREFIX) {
            request.advance(RAFT_PREFIX.len());
            node.serve(NodeId(caller), request).await
        } else {
            life.handlers.dispatch(NodeId(caller), &request).await
        };
        self.awake(callee, &mut life).await?;
        Some(response)
    }

    /// Carries a request and its response. Returns `None` at the time when the call fails.
    async fn carry(self, connection: Connection, request: Bytes) -> Option<Bytes> {
        self.transmit(connection, Direction::Request, request.len()).await?;
        let Some(response) = self.serve(connection, request).await else {
            let powerless_since = self.0.lock().powerless.get(&connection.callee).copied();
            if let Some(since) = powerless_since {
                sleep_until(since + connection.lane.silence_max()).await;
            }
            return None;
        };
        self.transmit(connection, Direction::Response, response.len()).await?;
        Some(response)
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
    fn connection(&self, to: NodeId, channel: Channel) -> Connection {
        Connection { caller: self.id, callee: to.0, lane: Lane::of(channel) }
    }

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
        self.finds(node) && self.network.is_up(self.connection(node, Channel::Urgent))
    }

    fn handlers(&self) -> &Handlers {
        &self.handlers
    }

    fn send(&self, to: NodeId, lane: Channel, request: Vec<Bytes>) -> Call {
        if !self.finds(to) {
            return Box::pin(async { Err(TransportError::NotSent) });
        }
        let network = self.network.clone();
        let connection = self.connection(to, lane);
        let mut running = self.running.clone();
        let dead = self.dead.clone();
        let request: Bytes = request.concat().into();
        Box::pin(async move {
            let is_dead = *dead.borrow();
            if is_dead || running.wait_for(|running| *running).await.is_err() || !network.is_up(connection) {
                return Err(TransportError::NotSent);
            }
            let (done, wait) = oneshot::channel();
            let carrying = network.clone().carry(connection, request);
            // The request is delivered even if its sender stops waiting.
            tokio::spawn(async move { drop(done.send(carrying.await)) });
            let response = tokio::select! {
                biased;
                response = wait => response.ok().flatten(),
                () = network.closing(connection) => None,
                () = sleep(connection.lane.call_timeout()) => None,
            };
            response.filter(|_| !*dead.borrow()).ok_or(TransportError::NoResponse)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CONNECTION: Connection = Connection { caller: 1, callee: 2, lane: Lane::Entries };
    const REVERSE: Connection = Connection { caller: 2, callee: 1, lane: Lane::Entries };

    fn passes(network: &Network, connection: Connection, direction: Direction, bytes: usize) -> bool {
        network.0.lock().send(connection, direction, bytes).is_ok()
    }

    #[test]
    fn a_kill_is_noticed_at_once_and_a_power_loss_after_the_keepalive() {
        let network = Network::new(Random::new(1));
        network.leave(2, Loss::Process);
        assert!(!network.is_up(CONNECTION));
        network.leave(2, Loss::Power);
        assert!(network.is_up(CONNECTION));
        network.0.lock().powerless.insert(2, Instant::now() - CONNECTION.lane.silence_max());
        assert!(!network.is_up(CONNECTION));
    }

    #[test]
    fn a_node_with_a_closed_port_still_calls_the_others() {
        let network = Network::new(Random::new(1));
        network.close(&[1], &[2], true);
        assert!(!passes(&network, CONNECTION, Direction::Request, 10));
        assert!(passes(&network, REVERSE, Direction::Request, 10));
        assert!(passes(&network, REVERSE, Direction::Response, 10));
    }

    #[test]
    fn a_lost_large_packet_blocks_only_its_connection() {
        let network = Network::new(Random::new(1));
        network.narrow(&[2], &[1], true);
        assert!(passes(&network, CONNECTION, Direction::Request, MTU_BYTES + 1));
        assert!(passes(&network, CONNECTION, Direction::Response, MTU_BYTES));
        assert!(!passes(&network, CONNECTION, Direction::Response, MTU_BYTES + 1));
        assert!(!passes(&network, CONNECTION, Direction::Request, 10));
        assert!(passes(&network, Connection { lane: Lane::Urgent, ..CONNECTION }, Direction::Request, 10));
    }
}
