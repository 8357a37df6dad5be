//! Turns the health reports of the nodes into the faults that an operator can mend (decision 148).
//!
//! The cluster status and the health checks show the same faults.
//!
//! Invariant: nothing here reads or writes a disk, or needs a quorum.

use crate::ClusterController;
use estafette_api_types::{FaultKind, NodeFault, NodeStanding};
use estafette_node::{Channel, NodeId, PeerCall};
use estafette_raft::{HealthReport, Obstacle, Standing};
use futures_util::future::join_all;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// A disk with this latency is a fault even if no other node has a faster one.
const STALLED_MS: u64 = 5_000;

/// Asks a node for the path of its data directory.
const DATA_DIRECTORY: PeerCall<(), String> =
    PeerCall::new("data-directory", Channel::Urgent, Duration::from_secs(1));

pub(crate) fn serve(cluster: &Arc<ClusterController>) {
    cluster.peers.serve(DATA_DIRECTORY, cluster, |cluster, _, ()| async move {
        let store = cluster.mail.store().dir();
        let store = std::path::absolute(store).unwrap_or_else(|_| store.to_owned());
        store.parent().unwrap_or(&store).display().to_string()
    });
}

/// The current health reports by node. A node that is down, cut off or of an older version has none.
pub struct HealthReports(BTreeMap<NodeId, HealthReport>);

impl HealthReports {
    /// The standing of `node`, if it has a report.
    pub(crate) fn standing(&self, node: NodeId) -> Option<NodeStanding> {
        Some(match self.0.get(&node)?.standing {
            Standing::Well => NodeStanding::Well,
            Standing::Recovering => NodeStanding::Recovering,
            Standing::Impaired => NodeStanding::Impaired,
            Standing::Unfit => NodeStanding::Unfit,
        })
    }

    /// The latency of the disk of `node` in milliseconds, if it has a report.
    pub(crate) fn disk_latency_ms(&self, node: NodeId) -> Option<u64> {
        self.0.get(&node).map(|report| report.disk_latency_ms)
    }

    /// Whether `node` is known to run: it has a report, or some node can call it.
    pub fn is_heard(&self, node: NodeId) -> bool {
        self.0.contains_key(&node) || self.0.values().any(|report| !report.cannot_call.contains(&node))
    }

    /// Counts the `voters` on which a quorum may depend: they are fit, and can all call each other.
    pub(crate) fn count_dependable(&self, voters: &[NodeId]) -> usize {
        let is_fit = |node: &NodeId| {
            let report = self.0.get(node);
            report.is_none_or(|one| one.standing != Standing::Unfit && one.disk_latency_ms < STALLED_MS)
        };
        let mut remaining: Vec<NodeId> = voters.iter().copied().filter(is_fit).collect();
        loop {
            let broken = |node: NodeId| remaining.iter().filter(|other| self.is_cut(node, **other)).count();
            let worst = remaining.iter().copied().max_by_key(|node| broken(*node));
            let Some(worst) = worst.filter(|node| broken(*node) > 0) else { return remaining.len() };
            remaining.retain(|node| *node != worst);
        }
    }

    /// Whether the link between two nodes is broken in either direction.
    fn is_cut(&self, one: NodeId, other: NodeId) -> bool {
        let misses = |node, peer| self.0.get(&node).is_some_and(|report| !report.is_linked_with(peer));
        misses(one, other) || misses(other, one)
    }

    /// Maps each node to the running nodes that cannot call it.
    fn broken_links(&self) -> BTreeMap<NodeId, BTreeSet<NodeId>> {
        let mut callers = BTreeMap::<NodeId, BTreeSet<NodeId>>::new();
        for (node, report) in &self.0 {
            for target in &report.cannot_call {
                callers.entry(*target).or_default().insert(*node);
            }
            for caller in &report.not_called_by {
                callers.entry(*node).or_default().insert(*caller);
            }
        }
        callers
    }
}

impl ClusterController {
    /// Returns the health reports that this node has now. It calls no other node.
    pub fn health_reports(&self) -> HealthReports {
        let raft = self.peers.raft();
        let report = |node: NodeId| {
            let report = if node == self.peers.id() { raft.health() } else { raft.health_of(node)? };
            Some((node, report))
        };
        HealthReports(self.peers.members().into_iter().filter_map(report).collect())
    }

    /// Describes the faults in `reports`, with those of nodes before those of links. It waits for at most
    /// a second.
    #[crate::boxed]
    pub async fn faults(&self, reports: &HealthReports) -> Vec<NodeFault> {
        let of_nodes = reports.0.iter().map(|(node, report)| self.fault_of(*node, report));
        let mut faults: Vec<NodeFault> = join_all(of_nodes).await.into_iter().flatten().collect();
        let directory = self.peers.directory().read();
        for (node, callers) in reports.broken_links() {
            // A node that has just left the cluster may still be in a report.
            faults.extend(directory.node(node).map(|known| broken_link(node, &known.address, &callers)));
        }
        faults
    }

    async fn fault_of(&self, node: NodeId, report: &HealthReport) -> Option<NodeFault> {
        if !report.has_slow_disk() && report.disk_latency_ms < STALLED_MS {
            return fault_of_obstacle(node, report.obstacle?);
        }
        let data_directory = self.peers.call(DATA_DIRECTORY, node, &()).await.ok();
        Some(slow_disk(node, data_directory, report.disk_latency_ms))
    }
}

fn fault(node: NodeId, kind: FaultKind, message: String) -> NodeFault {
    NodeFault {
        node: node.0,
        kind,
        message,
        data_directory: None,
        latency_ms: None,
        callers: Vec::new(),
        address: None,
        offset_ms: None,
    }
}

fn slow_disk(node: NodeId, data_directory: Option<String>, latency_ms: u64) -> NodeFault {
    let place = data_directory.as_deref().unwrap_or("its data directory");
    let time = format!("{}.{} s", latency_ms / 1000, latency_ms % 1000 / 100);
    let message = format!("The disk of node {node} is slow or stalled: a write to {place} takes {time}.");
    NodeFault { data_directory, latency_ms: Some(latency_ms), ..fault(node, FaultKind::SlowDisk, message) }
}

fn fault_of_obstacle(node: NodeId, obstacle: Obstacle) -> Option<NodeFault> {
    let (kind, offset_ms) = match obstacle {
        Obstacle::WrongClock { offset_ms } => (FaultKind::WrongClock, Some(offset_ms)),
        Obstacle::Stopping => (FaultKind::Stopping, None),
        // Disks and links are described with their paths and addresses.
        Obstacle::SlowDisk { .. } | Obstacle::LinkToLeader { .. } => return None,
    };
    Some(NodeFault { offset_ms, ..fault(node, kind, format!("Node {node} is not ready: {obstacle}.")) })
}

fn broken_link(node: NodeId, address: &str, callers: &BTreeSet<NodeId>) -> NodeFault {
    let subject = if callers.len() == 1 { "Node" } else { "Nodes" };
    let names: Vec<String> = callers.iter().map(ToString::to_string).collect();
    let message = format!("{subject} {} cannot call node {node} at {address}.", names.join(", "));
    NodeFault {
        callers: callers.iter().map(|caller| caller.0).collect(),
        address: Some(address.to_owned()),
        ..fault(node, FaultKind::BrokenLink, message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ids(numbers: &[u64]) -> Vec<NodeId> {
        numbers.iter().copied().map(NodeId).collect()
    }

    /// The reports of `nodes`, given the links that are broken, each as its caller and its target.
    fn reports(nodes: &[u64], broken: &[(u64, u64)]) -> HealthReports {
        let one_way = || broken.iter().filter(|link| !broken.contains(&(link.1, link.0)));
        let report = |node: u64| HealthReport {
            cannot_call: broken.iter().filter(|link| link.0 == node).map(|link| NodeId(link.1)).collect(),
            not_called_by: one_way().filter(|link| link.1 == node).map(|link| NodeId(link.0)).collect(),
            ..HealthReport::default()
        };
        HealthReports(nodes.iter().map(|node| (NodeId(*node), report(*node))).collect())
    }

    fn links(reports: &HealthReports) -> Vec<String> {
        let links = reports.broken_links().into_iter();
        links.map(|(node, callers)| broken_link(node, "mx:7400", &callers).message).collect()
    }

    #[test]
    fn a_broken_link_is_named_by_either_of_its_ends() {
        for nodes in [&[1][..], &[2], &[1, 2]] {
            assert_eq!(links(&reports(nodes, &[(1, 2)])), ["Node 1 cannot call node 2 at mx:7400."]);
        }
        assert!(reports(&[1, 3], &[(1, 2), (2, 1)]).is_heard(NodeId(2)));
    }

    #[test]
    fn a_node_that_is_down_is_not_named_as_a_caller() {
        let reports = reports(&[1, 2], &[(1, 3), (3, 1), (2, 3), (3, 2)]);
        assert_eq!(links(&reports), ["Nodes 1, 2 cannot call node 3 at mx:7400."]);
        assert!(!reports.is_heard(NodeId(3)));
    }

    #[test]
    fn a_quorum_depends_neither_on_an_unfit_node_nor_on_a_broken_link() {
        let mut reports = reports(&[1, 2, 3, 4], &[(1, 2), (1, 3)]);
        assert_eq!(reports.count_dependable(&ids(&[1, 2])), 1);
        assert_eq!(reports.count_dependable(&ids(&[1, 2, 3, 4])), 3);
        assert_eq!(reports.count_dependable(&ids(&[2, 3, 4, 5])), 4);
        reports.0.get_mut(&NodeId(4)).unwrap().standing = Standing::Unfit;
        reports.0.get_mut(&NodeId(3)).unwrap().disk_latency_ms = STALLED_MS;
        assert_eq!(reports.count_dependable(&ids(&[2, 3, 4])), 1);
    }
}
