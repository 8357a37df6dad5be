//! Finds the other nodes after their addresses have changed (decision 101).
//!
//! The directory lists the addresses, but it cannot change without a quorum, and a node's replica may
//! be old. Each node therefore announces its address to the others, and they answer with their list of
//! nodes if it is newer. The address of a peer is the first of these that exists:
//!
//! 1. Its last announcement, or else its entry in `cluster.peers`, until the directory agrees.
//! 2. Its entry in the newest list of nodes.
//!
//! A wrong address costs only the connection, because a peer is identified by its certificate.

use crate::job::{Done, Job, JobResult, Jobs};
use crate::{Channel, NodeId, PeerCall, Peers};
use estafette_directory::{Change, NodeChange};
use estafette_record::{Decode, Encode};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

const ANNOUNCE: PeerCall<Announcement, Option<NodeList>> =
    PeerCall::new("node-address", Channel::Urgent, Duration::from_secs(1));
/// The interval between announcements to unreachable nodes, and those of a node that is not ready.
const ANNOUNCE_INTERVAL: Duration = Duration::from_secs(1);
/// All nodes get an announcement once in this many rounds, because a restarted one has forgotten it.
const ROUNDS_PER_BROADCAST: u32 = 5;

#[rustfmt::skip]
#[derive(Encode, Decode)]
struct Announcement {
    #[n(0)] address: Option<String>,
    /// The applied index of the sender's directory.
    #[n(1)] index: u64,
}

/// The nodes of a directory with their addresses, at an index of its log.
#[rustfmt::skip]
#[derive(Default, Encode, Decode)]
struct NodeList {
    #[n(0)] index: u64,
    #[n(1)] nodes: Vec<(NodeId, String)>,
}

/// The addresses that the local directory does not have yet.
pub(crate) struct Addresses {
    /// The configured address of this node, until it is published in the directory.
    unpublished: Option<String>,
    overrides: BTreeMap<NodeId, String>,
    /// The newest list that a peer has sent.
    received: NodeList,
}

impl Addresses {
    /// The `host:port` of this node, and those of the peers that the settings name because they have moved.
    pub(crate) fn configured(settings: &crate::Settings) -> Addresses {
        Addresses {
            unpublished: settings.advertised().ok(),
            overrides: settings.peer_addresses().unwrap_or_default(),
            received: NodeList::default(),
        }
    }
}

impl Peers {
    /// Gives the network the nodes of the cluster, with their latest known addresses.
    pub fn sync_nodes(&self) {
        let local = self.node_list();
        let Addresses { overrides, received, .. } = &mut *self.addresses.lock();
        let mut nodes = if received.index > local.index { received.nodes.clone() } else { local.nodes };
        for (node, address) in &mut nodes {
            match overrides.get(node) {
                Some(newer) if newer != address => address.clone_from(newer),
                _ => drop(overrides.remove(node)),
            }
        }
        // The directory of a new node is empty at first; the addresses from its join stay until then.
        if self.is_joined() && !nodes.is_empty() {
            self.network.set_nodes(nodes);
        }
    }

    /// Runs a step of the startup, and announces this node meanwhile, because its jobs do not run yet.
    pub async fn announcing<T>(&self, step: impl Future<Output = T>) -> T {
        let announcements = async {
            loop {
                self.announce(self.network.nodes()).await;
                tokio::time::sleep(ANNOUNCE_INTERVAL).await;
            }
        };
        tokio::select! {
            result = step => result,
            never = announcements => never,
        }
    }

    fn node_list(&self) -> NodeList {
        let index = self.control.group().status().applied.unwrap_or(0);
        let nodes = self.directory.read().nodes().map(|node| (node.id, node.address.clone())).collect();
        NodeList { index, nodes }
    }

    fn published_address(&self) -> Option<String> {
        self.directory.read().node(self.id()).map(|node| node.address.clone())
    }

    #[crate::boxed]
    async fn announce(&self, nodes: Vec<NodeId>) {
        let unpublished = self.addresses.lock().unpublished.clone();
        let address = unpublished.or_else(|| self.published_address());
        let announcement = Announcement { address, index: self.node_list().index };
        for list in self.call_all(ANNOUNCE, nodes, &announcement).await.0.into_iter().flatten() {
            let received = &mut self.addresses.lock().received;
            if list.index > received.index {
                *received = list;
            }
        }
        self.sync_nodes();
    }
}

pub(crate) fn serve(peers: &Arc<Peers>) {
    peers.serve(ANNOUNCE, peers, |peers, from, Announcement { address, index }| async move {
        peers.addresses.lock().overrides.extend(address.map(|address| (from, address)));
        peers.sync_nodes();
        Some(peers.node_list()).filter(|list| list.index > index)
    });
}

pub(crate) fn start(peers: &Arc<Peers>, jobs: &mut Jobs) {
    let job = Job::every("peer-reconnect", ANNOUNCE_INTERVAL);
    jobs.add_with_state(job, peers, |peers, round| Box::pin(reconnect(peers, round)));
    jobs.add(Job::every("node-address", ANNOUNCE_INTERVAL), peers, publish);
}

/// Announces this node. That also connects it to new nodes, which the reconciler adds only then.
async fn reconnect(peers: Arc<Peers>, round: &mut u32) -> JobResult {
    let to_all = *round == 0 || !peers.has_current_directory();
    *round = (*round + 1) % ROUNDS_PER_BROADCAST;
    let mut nodes = peers.network.nodes();
    nodes.retain(|node| to_all || !peers.reaches(*node));
    peers.announce(nodes).await;
    Ok(Done)
}

/// Writes the configured address to the directory, once after each start.
async fn publish(peers: Arc<Peers>) -> JobResult {
    let unpublished = peers.addresses.lock().unpublished.clone();
    let Some(address) = unpublished.filter(|_| peers.has_current_directory()) else { return Ok(Done) };
    let Some(before) = peers.published_address() else { return Ok(Done) };
    if before != address {
        let change = NodeChange::Address(address.clone());
        peers.system_change(Change::ChangeNode { node: peers.id(), change }).await?;
        tracing::info!(before, address, "the address of this node has changed");
    }
    peers.addresses.lock().unpublished = None;
    Ok(Done)
}
