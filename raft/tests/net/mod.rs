//! An in-process network with partitions and delays, and helpers that start clusters on it.
#![allow(dead_code, unreachable_pub)] // Not every test uses all of it.
#![allow(clippy::unwrap_used, clippy::panic, clippy::indexing_slicing)]

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use bytes::Bytes;
use estafette_raft::{
    Call, Channel, Group, GroupId, Node, NodeId, Reconfiguration, Settings, Transport, TransportError,
};
use estafette_storage::Store;

use crate::counter::{self, Counter, LONG};

pub const GROUP: GroupId = GroupId::shard(0);
/// The heartbeat interval. An election starts after 3.4 to 4.4 intervals of silence, so stalls of
/// the process must be shorter.
pub const HEARTBEAT_MS: u64 = 1_000;
/// How long proposals and reads wait for a leader. It covers several elections.
pub const WAIT_MS: u64 = 30_000;

/// The running nodes and the partitions between them.
#[derive(Default)]
pub struct Net {
    nodes: Mutex<BTreeMap<NodeId, Arc<Node>>>,
    cut: Mutex<BTreeSet<(NodeId, NodeId)>>,
    /// The delays in milliseconds for requests on the entries channel, used in rotation.
    pub late_ms: Mutex<Vec<u64>>,
    turn: AtomicUsize,
    /// A stack of timeouts in milliseconds. Each bulk request pops one and is cancelled after it.
    pub cancel_after_ms: Mutex<Vec<u64>>,
    /// The request bytes by sender and receiver.
    sent: Mutex<BTreeMap<(NodeId, NodeId), u64>>,
}

/// The transport of one node.
struct End(NodeId, Arc<Net>);

impl Transport for End {
    fn call(&self, to: NodeId, channel: Channel, request: Vec<Bytes>) -> Call {
        let from = self.0;
        let net = Arc::clone(&self.1);
        let request = Bytes::from(request.concat());
        *net.sent.lock().unwrap().entry((from, to)).or_default() += request.len() as u64;
        Box::pin(async move {
            if channel == Channel::Entries {
                tokio::time::sleep(net.late()).await;
            }
            let node = net.nodes.lock().unwrap().get(&to).cloned();
            let node = node.filter(|_| net.passes(from, to)).ok_or(TransportError::NotSent)?;
            let limit =
                (channel == Channel::Bulk).then(|| net.cancel_after_ms.lock().unwrap().pop()).flatten();
            let served = tokio::spawn(async move {
                let limit = limit.map_or(LONG, Duration::from_millis);
                tokio::time::timeout(limit, node.serve(from, request)).await
            });
            let answer = tokio::time::timeout(Duration::from_secs(5), served).await;
            let answer =
                answer.map_err(|_| TransportError::NoResponse)?.map_err(|_| TransportError::NoResponse)?;
            let answer = answer.map_err(|_| TransportError::NoResponse)?;
            if net.passes(to, from) { Ok(answer) } else { Err(TransportError::NoResponse) }
        })
    }
}

impl Net {
    fn passes(&self, from: NodeId, to: NodeId) -> bool {
        !self.cut.lock().unwrap().contains(&(from, to))
    }

    fn late(&self) -> Duration {
        let late_ms = self.late_ms.lock().unwrap();
        let turn = self.turn.fetch_add(1, Ordering::Relaxed).checked_rem(late_ms.len());
        Duration::from_millis(turn.map_or(0, |turn| late_ms[turn]))
    }

    /// Returns the request bytes sent from one node to another so far.
    pub fn sent(&self, from: u64, to: u64) -> u64 {
        self.sent.lock().unwrap().get(&(NodeId(from), NodeId(to))).copied().unwrap_or(0)
    }

    /// Partitions `node` from `others`, in both directions.
    pub fn cut(&self, node: u64, others: &[u64]) {
        let mut cut = self.cut.lock().unwrap();
        for other in others {
            cut.extend([(NodeId(node), NodeId(*other)), (NodeId(*other), NodeId(node))]);
        }
    }

    pub fn heal(&self) {
        self.cut.lock().unwrap().clear();
    }
}

/// A node of the cluster with its one group.
pub struct Member {
    pub id: u64,
    pub folder: PathBuf,
    pub store: Store,
    pub node: Arc<Node>,
    pub group: Group,
    net: Arc<Net>,
}

impl Member {
    pub async fn start(
        net: &Arc<Net>,
        folder: PathBuf,
        id: u64,
        founder: bool,
        settings: Settings,
    ) -> Member {
        let store = counter::store(&folder);
        let end = Arc::new(End(NodeId(id), Arc::clone(net)));
        let node = Arc::new(Node::connected(store.clone(), NodeId(id), end, settings).unwrap());
        let machine = Box::new(Counter::new(7));
        let group = if founder { node.open(GROUP, machine).await } else { node.join(GROUP, machine).await };
        net.nodes.lock().unwrap().insert(NodeId(id), Arc::clone(&node));
        Member { id, folder, store, node, group: group.unwrap(), net: Arc::clone(net) }
    }

    /// Starts a node that has no replica of the group.
    pub fn outside(net: &Arc<Net>, folder: PathBuf, id: u64, propose_wait_ms: u64) -> Arc<Node> {
        let end = Arc::new(End(NodeId(id), Arc::clone(net)));
        let settings = Settings { propose_wait_ms, ..settings(&folder) };
        Arc::new(Node::connected(counter::store(&folder), NodeId(id), end, settings).unwrap())
    }

    /// Stops the node and returns its data directory.
    pub async fn stop(self) -> PathBuf {
        self.net.nodes.lock().unwrap().remove(&NodeId(self.id));
        self.node.shutdown().await;
        self.folder
    }

    pub fn count(&self, id: u64) -> u64 {
        counter::count(&self.store, 7, id)
    }
}

pub fn settings(folder: &std::path::Path) -> Settings {
    Settings {
        heartbeat_ms: HEARTBEAT_MS,
        propose_wait_ms: WAIT_MS,
        read_index_timeout_ms: WAIT_MS,
        ..counter::settings(folder)
    }
}

/// Starts a group with the voters 1 to `nodes`.
pub async fn cluster(root: &std::path::Path, nodes: u64) -> (Arc<Net>, Vec<Member>) {
    cluster_with(root, nodes, |settings| settings).await
}

pub async fn cluster_with(
    root: &std::path::Path,
    nodes: u64,
    change: impl Fn(Settings) -> Settings,
) -> (Arc<Net>, Vec<Member>) {
    let net = Arc::new(Net::default());
    let mut members = Vec::new();
    for id in 1..=nodes {
        let folder = root.join(id.to_string());
        let settings = change(settings(&folder));
        members.push(Member::start(&net, folder, id, id == 1, settings).await);
    }
    members[0].group.ready().await.unwrap();
    for id in 2..=nodes {
        members[0].group.reconfigure(Reconfiguration::AddLearner(NodeId(id))).await.unwrap();
    }
    members[0]
        .group
        .reconfigure(Reconfiguration::SetVoters((1..=nodes).map(NodeId).collect()))
        .await
        .unwrap();
    for member in &members {
        member.group.read_barrier().await.unwrap();
    }
    (net, members)
}

/// Waits for a member that considers itself the leader, and returns its position.
pub async fn leader(members: &[Member]) -> usize {
    let start = Instant::now();
    loop {
        let leader_at = members.iter().position(|member| member.group.status().is_leader);
        if let Some(leader_at) = leader_at {
            return leader_at;
        }
        assert!(start.elapsed() < LONG, "no leader was elected");
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
}

/// Asserts that all replicas have the same applied index and rows.
pub async fn equal(members: &[Member]) {
    let mut sums = Vec::new();
    for member in members {
        member.group.read_barrier().await.unwrap();
        sums.push(member.group.checksum().await.unwrap());
    }
    assert!(sums.windows(2).all(|two| two[0] == two[1]), "{sums:?}");
}
