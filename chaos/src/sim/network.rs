//! The network between nodes: requests in memory, late, lost or cut off as the seed wants.
//!
//! Requests of a node to another in one lane arrive in the order in which they were sent, as over a connection; different
//! lanes pass each other. A request that is lost is never answered; its sender gives up after a while.

use crate::random::Random;
use bytes::{Buf, Bytes};
use estafette_peers::{Handlers, Service};
use estafette_raft::{Call, Lane, Node, NodeId, Transport, Unreached};
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::sync::{oneshot, watch};
use tokio::time::Instant;

/// How long a sender waits for an answer.
const CALL_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a link is cut before its two ends notice, as by a missed keepalive.
const KEEPALIVE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a request takes on a good link, in microseconds.
const DELAY_US: Range<u64> = 100..2_000;
/// And on a slow one.
const SLOW_US: Range<u64> = 20_000..400_000;

/// All links. Cheap to clone.
#[derive(Clone)]
pub(super) struct Network(Arc<Mutex<Links>>);

struct Links {
    random: Random,
    nodes: BTreeMap<u64, Station>,
    /// Since when each direction has been cut.
    cut: BTreeMap<(u64, u64), Instant>,
    slow: BTreeSet<(u64, u64)>,
    /// Of a thousand requests so many are lost.
    lost_per_mille: u64,
    /// When the last request of a lane arrives.
    busy_until: BTreeMap<(u64, u64, u8), Instant>,
    sent: u64,
}

/// A life of a node that can be reached.
#[derive(Clone)]
struct Station {
    node: Weak<Node>,
    handlers: Arc<Handlers>,
    running: watch::Receiver<bool>,
}

impl Network {
    pub(super) fn new(random: Random) -> Network {
        Network(Arc::new(Mutex::new(Links {
            random,
            nodes: BTreeMap::new(),
            cut: BTreeMap::new(),
            slow: BTreeSet::new(),
            lost_per_mille: 0,
            busy_until: BTreeMap::new(),
            sent: 0,
        })))
    }

    /// A node is there from now on. While `running` says false it stands still, and so does all that is sent to it.
    pub(super) fn join(&self, endpoint: &Endpoint, node: &Arc<Node>) {
        let (handlers, running) = (Arc::clone(&endpoint.handlers), endpoint.running.clone());
        self.0.lock().nodes.insert(endpoint.id, Station { node: Arc::downgrade(node), handlers, running });
    }

    /// It is gone.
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

    /// All links are good again.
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

    /// When something that is sent now arrives; `None`: never.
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

    /// Waits until a life of a node does not stand still; `None` if it ended meanwhile.
    async fn awake(&self, id: u64, life: &mut Station) -> Option<Arc<Node>> {
        life.running.wait_for(|running| *running).await.ok()?;
        // What is left of a life after its end runs on, but nobody hears of it.
        let is_here = self.0.lock().nodes.get(&id).is_some_and(|here| Weak::ptr_eq(&here.node, &life.node));
        life.node.upgrade().filter(|_| is_here)
    }

    async fn carry(self, from: u64, to: u64, lane: u8, mut request: Bytes) -> Option<Bytes> {
        let arrival = self.arrival(from, to, lane)?;
        tokio::time::sleep_until(arrival).await;
        let mut life = self.0.lock().nodes.get(&to)?.clone();
        let node = self.awake(to, &mut life).await?;
        let answer = if request.first() == Some(&(Service::Raft as u8)) {
            request.advance(1);
            node.serve(NodeId(from), request).await
        } else {
            life.handlers.dispatch(NodeId(from), request).await
        };
        self.awake(to, &mut life).await?;
        // Answers come back beside the requests of the other direction.
        let arrival = self.arrival(to, from, lane + 100)?;
        tokio::time::sleep_until(arrival).await;
        Some(answer)
    }
}

/// The network as one life of a node sees it; the counterpart of the mesh.
pub(super) struct Endpoint {
    /// False for a standalone node.
    pub(super) is_joined: bool,
    /// The other nodes, as the directory last listed them.
    pub(super) nodes: Mutex<Vec<NodeId>>,
    pub(super) handlers: Arc<Handlers>,
    pub(super) network: Network,
    pub(super) id: u64,
    pub(super) running: watch::Receiver<bool>,
    /// Turns true when the node crashes: nothing is sent after that.
    pub(super) dead: watch::Receiver<bool>,
}

impl Transport for Endpoint {
    fn call(&self, to: NodeId, lane: Lane, request: Vec<Bytes>) -> Call {
        estafette_peers::Network::call(self, to, Service::Raft, lane, request)
    }
}

impl estafette_peers::Network for Endpoint {
    fn local_node(&self) -> Option<NodeId> {
        self.is_joined.then_some(NodeId(self.id))
    }

    fn nodes(&self) -> Vec<NodeId> {
        self.nodes.lock().clone()
    }

    fn set_nodes(&self, nodes: Vec<(NodeId, String)>) {
        *self.nodes.lock() =
            nodes.into_iter().map(|(node, _)| node).filter(|node| node.0 != self.id).collect();
    }

    fn is_connected(&self, node: NodeId) -> bool {
        self.network.is_connected(self.id, node.0)
    }

    fn handlers(&self) -> &Handlers {
        &self.handlers
    }

    fn call(&self, to: NodeId, service: Service, lane: Lane, mut request: Vec<Bytes>) -> Call {
        let (network, from, to) = (self.network.clone(), self.id, to.0);
        let (mut running, dead) = (self.running.clone(), self.dead.clone());
        let lane = match lane {
            Lane::Urgent => 0,
            Lane::Entries => 1,
            Lane::Bulk => 2,
        };
        request.insert(0, Bytes::from(vec![service as u8]));
        let request: Bytes = request.concat().into();
        Box::pin(async move {
            if *dead.borrow() || running.wait_for(|running| *running).await.is_err() {
                return Err(Unreached::NotSent);
            }
            let (done, wait) = oneshot::channel();
            // What was sent arrives, whether its sender still waits for the answer or not.
            tokio::spawn(async move {
                if let Some(answer) = network.carry(from, to, lane, request).await {
                    let _ = done.send(answer);
                } else {
                    // No word comes back; the sender's patience ends it.
                    done_never(done).await;
                }
            });
            match tokio::time::timeout(CALL_TIMEOUT, wait).await {
                Ok(Ok(answer)) if !*dead.borrow() => Ok(answer),
                _ => Err(Unreached::NoAnswer),
            }
        })
    }
}

/// Keeps a channel open until nobody waits on it.
async fn done_never(mut done: oneshot::Sender<Bytes>) {
    done.closed().await;
}
