//! Decides whether the controllers have finished: the cluster is in the state that its directory
//! describes, all replicas have applied their whole log, and no blob is missing.

use super::cluster::Cluster;
use super::node::{Live, group_of};
use estafette_directory::{NodeState, plan_placement};
use estafette_raft::{GroupId, NodeId};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The simulated time within which a cluster without faults must converge and serve.
pub(super) const TIMEOUT: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Waits for convergence, and stops the nodes that have been removed from the directory.
///
/// # Errors
/// What is still wrong after [`TIMEOUT`].
pub(super) async fn wait(cluster: &Cluster) -> Result<(), String> {
    let end = Instant::now() + TIMEOUT;
    loop {
        cluster.retire_removed();
        match check(&cluster.all()).and_then(|()| check_nodes(cluster)) {
            Ok(()) => return Ok(()),
            Err(reason) if Instant::now() > end => {
                return Err(format!("the cluster does not converge: {reason}; {}", describe(cluster)));
            }
            Err(_) => tokio::time::sleep(POLL_INTERVAL).await,
        }
    }
}

/// The state of all groups on all nodes, for the text of a breach.
pub(super) fn describe(cluster: &Cluster) -> String {
    let group = |status: estafette_raft::Status| {
        let leader = status.leader;
        let voters = status.voter_ids();
        format!("{} {leader:?} {voters:?} {:?}/{:?}", status.group, status.last, status.applied)
    };
    let node = |live: &Arc<Live>| {
        let groups: Vec<String> = live.groups().iter().map(|one| group(one.status())).collect();
        format!("node {}: {}", live.id, groups.join(", "))
    };
    cluster.all().iter().map(node).collect::<Vec<_>>().join("; ")
}

fn check(nodes: &[Arc<Live>]) -> Result<(), String> {
    let desired = desired_members(nodes.first().ok_or("no node is up")?)?;
    for (group, members) in &desired {
        check_group(nodes, *group, members)?;
    }
    for live in nodes {
        for shard in live.shard_ids() {
            let is_placed = desired.get(&group_of(shard)).is_some_and(|on| on.contains(&NodeId(live.id)));
            if live.mail.shards().is_local(shard) != is_placed {
                return Err(format!("node {} does not follow the placement of shard {shard}", live.id));
            }
        }
        if let Some((hash, _)) = live.store.missing(None, 1).map_err(|error| error.to_string())?.first() {
            return Err(format!("node {} lacks blob {hash}", live.id));
        }
    }
    Ok(())
}

/// Every node is ready, and the directory has its address.
fn check_nodes(cluster: &Cluster) -> Result<(), String> {
    for live in cluster.all() {
        if let Some(reason) = live.peers().waiting_for() {
            return Err(format!("node {} waits for {reason}", live.id));
        }
        let listed = live.mail.directory().read().node(NodeId(live.id)).map(|node| node.address.clone());
        if cluster.network().address(live.id).is_some_and(|address| Some(address) != listed) {
            return Err(format!("the directory has an old address of node {}", live.id));
        }
    }
    Ok(())
}

/// The members of every group, once the directory of `live` has no change in progress.
fn desired_members(live: &Live) -> Result<BTreeMap<GroupId, BTreeSet<NodeId>>, String> {
    let directory = live.mail.directory().read();
    if let Some(shard_move) = directory.shard_moves().next() {
        return Err(format!("{shard_move:?} has not ended"));
    }
    if let Some(node) = directory.nodes().find(|node| node.state != NodeState::Active) {
        return Err(format!("node {} is {:?}", node.id, node.state));
    }
    let placements = directory.placements();
    if let Some(cluster) = directory.cluster() {
        let planned =
            plan_placement(directory.nodes(), directory.shards(), &placements, cluster.replicas.into());
        if planned != placements {
            return Err(format!("the placement is {placements:?} instead of {planned:?}"));
        }
    }
    // A standalone node is not listed in its directory. No run has more nodes than may vote.
    let all: BTreeSet<NodeId> = directory.nodes().map(|node| node.id).chain([NodeId(live.id)]).collect();
    let shards = placements.into_iter().map(|(shard, on)| (group_of(shard), on.into_iter().collect()));
    Ok(shards.chain([(GroupId::CONTROL, all.clone()), (GroupId::SHARED_STATE, all)]).collect())
}

/// Exactly `members` have the group open, all of them vote, and all have applied the same whole log.
fn check_group(nodes: &[Arc<Live>], group: GroupId, members: &BTreeSet<NodeId>) -> Result<(), String> {
    let replicas = nodes.iter().filter_map(|live| Some((NodeId(live.id), live.raft.group(group)?.status())));
    let replicas: BTreeMap<_, _> = replicas.collect();
    if !replicas.keys().eq(members) {
        return Err(format!("{group} is open on {:?} instead of {members:?}", replicas.keys()));
    }
    let end = replicas
        .values()
        .find(|status| status.is_leader)
        .ok_or_else(|| format!("{group} has no leader"))?
        .last;
    for (node, status) in &replicas {
        if status.joint || status.voter_ids() != *members || status.members.len() != members.len() {
            return Err(format!("{group} on node {node} has the members {:?}", status.members));
        }
        if status.last != end || status.applied != end {
            return Err(format!("{group} on node {node} has not caught up"));
        }
    }
    Ok(())
}
