//! The placement controller: changes group membership until it matches the directory. It is active
//! only on the leader of the control group.
//!
//! - Each group changes one member at a time. A new replica votes only when it has all entries and
//!   blobs.
//! - Each step follows from the actual and the desired state, so the next leader can continue at
//!   any point.
//! - An unreachable node is replaced after the configured time, if another node can take its
//!   replicas.
//! - A leaving node keeps its directory and its replicas, and thus serves, until its load balancer has had
//!   the time to notice that it is unready.

use super::members::{Confirmation, Desired, Progress, step};
use crate::ClusterController;
use estafette_directory::{
    Change, ClusterNode, NodeChange, NodeState, Step, next_step, plan_placement, shards_wanted,
};
use estafette_node::job::{Done, Job, JobResult, Jobs, Pause};
use estafette_raft::{GroupId, NodeId};
use estafette_types::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The interval between rounds while membership is changing.
const BUSY_INTERVAL: Duration = Duration::from_millis(50);
/// The interval between rounds otherwise.
const IDLE_INTERVAL: Duration = Duration::from_millis(500);
/// The most voters of the control and shared-state groups.
const CONTROL_VOTERS_MAX: usize = 5;
/// The interval between attempts to balance the leaderships.
const BALANCE_INTERVAL: Duration = Duration::from_secs(5);

/// The state that is kept between rounds.
#[derive(Default)]
struct State {
    /// Since when each unreachable node has been unreachable.
    unreachable: BTreeMap<NodeId, Instant>,
    /// Until when each leaving node keeps its directory and its replicas.
    leaving: BTreeMap<NodeId, Instant>,
    balanced: Option<Instant>,
    /// The groups whose leaders have confirmed the desired membership.
    confirmed: BTreeMap<GroupId, Confirmation>,
    /// The errors of this round.
    errors: BTreeMap<Task, String>,
    /// The errors of the previous round.
    before: BTreeMap<Task, String>,
}

/// A unit of work whose failure must not hold up the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Task {
    /// Changing the state of a node.
    Node(NodeId),
    /// Adding shards.
    AddShards,
    /// Changing the placement of a shard.
    Place(ShardId),
    /// Changing the membership of a group.
    Group(GroupId),
}

impl fmt::Display for Task {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Task::Node(node) => write!(f, "changing the state of node {node}"),
            Task::AddShards => f.write_str("adding shards"),
            Task::Place(shard) => write!(f, "placing shard {shard}"),
            Task::Group(group) => write!(f, "changing the membership of {group}"),
        }
    }
}

impl State {
    /// Returns the result of a task, or the default after an error. An error is logged unless it
    /// repeats that of the previous round.
    fn record<T: Default>(&mut self, task: Task, done: Result<T, impl fmt::Display>) -> T {
        let error = match done {
            Ok(done) => return done,
            Err(error) => error.to_string(),
        };
        if self.before.get(&task) != Some(&error) {
            tracing::warn!(%task, error, "reconciliation failed; will retry");
        }
        self.errors.insert(task, error);
        T::default()
    }
}

/// Reconciles whenever this node leads the control group.
pub(crate) fn start(cluster: &Arc<ClusterController>, jobs: &mut Jobs) {
    let job = Job::every("placement", IDLE_INTERVAL).on_control_leader();
    jobs.add_with_state(job, cluster, |cluster, reconciler| Box::pin(run(cluster, reconciler)));
}

async fn run(cluster: Arc<ClusterController>, reconciler: &mut State) -> JobResult {
    let is_cluster = cluster.peers.directory().read().cluster().is_some();
    if is_cluster && round(&cluster, reconciler).await {
        return Ok(Pause(BUSY_INTERVAL));
    }
    reconciler
        .errors
        .first_key_value()
        .map_or(Ok(Done), |(task, error)| Err(format!("{task}: {error}").into()))
}

/// Checks all nodes and groups, and makes at most one change per group. Returns whether it made
/// any.
async fn round(cluster: &ClusterController, reconciler: &mut State) -> bool {
    reconciler.before = std::mem::take(&mut reconciler.errors);
    let nodes: Vec<ClusterNode> = cluster.peers.directory().read().nodes().cloned().collect();
    update_node_states(cluster, &nodes, reconciler).await;
    let withdrawing = withdrawing_nodes(cluster, &nodes, reconciler).await;
    place(cluster, &nodes, &withdrawing, reconciler).await;
    let mut moved = false;
    for group in [GroupId::CONTROL, GroupId::SHARED_STATE] {
        let desired = desired_everywhere(cluster, group, &nodes, &withdrawing);
        moved |= reconcile_group(cluster, group, &desired, reconciler).await;
    }
    let placements = cluster.peers.directory().read().placements();
    let moving = cluster.shards_with_moves();
    for (shard, replicas) in &placements {
        let voters: BTreeSet<NodeId> = replicas.iter().copied().collect();
        // This node runs the shard moves, which need the rows of both shards.
        let learner = moving.contains(shard).then(|| cluster.peers.id());
        let members = voters.iter().copied().chain(learner).collect();
        let group = cluster.peers.shard_group(*shard);
        moved |= reconcile_group(cluster, group, &Desired { voters, members }, reconciler).await;
    }
    if moved {
        return true;
    }
    remove_drained_nodes(cluster, &nodes, &placements, reconciler).await;
    if reconciler.balanced.is_none_or(|at| at.elapsed() > BALANCE_INTERVAL) {
        reconciler.balanced = Some(Instant::now());
        balance(cluster, &placements).await;
    }
    false
}

/// The desired membership of a group that every node has, in which the nodes with the lowest IDs vote.
/// A `withdrawing` node stays as it is, but is not added again once it is out.
fn desired_everywhere(
    cluster: &ClusterController,
    group: GroupId,
    nodes: &[ClusterNode],
    withdrawing: &BTreeSet<NodeId>,
) -> Desired {
    let present = cluster.peers.raft().group(group).map(|here| here.status().members).unwrap_or_default();
    let staying = present.iter().map(|member| member.node).filter(|node| withdrawing.contains(node));
    let active = nodes.iter().filter(|node| node.state == NodeState::Active).map(|node| node.id);
    let members: BTreeSet<NodeId> = active.chain(staying).collect();
    Desired { voters: members.iter().copied().take(CONTROL_VOTERS_MAX).collect(), members }
}

/// Returns the leaving nodes to which a load balancer may still send connections.
async fn withdrawing_nodes(
    cluster: &ClusterController,
    nodes: &[ClusterNode],
    reconciler: &mut State,
) -> BTreeSet<NodeId> {
    let known = std::mem::take(&mut reconciler.leaving);
    for node in nodes.iter().filter(|node| node.state == NodeState::Leaving) {
        let until = match known.get(&node.id) {
            Some(until) => *until,
            None if cluster.peers.reaches(node.id) && cluster.peers.is_probed_at(node.id).await => {
                Instant::now() + cluster.settings.get().stop_delay
            }
            None => Instant::now(),
        };
        reconciler.leaving.insert(node.id, until);
    }
    reconciler.leaving.iter().filter(|(_, until)| **until > Instant::now()).map(|(node, _)| *node).collect()
}

/// Marks nodes as dead that have been unreachable for too long, and as active when they return.
async fn update_node_states(cluster: &ClusterController, nodes: &[ClusterNode], reconciler: &mut State) {
    let (replicas, replace_after) = {
        let directory = cluster.peers.directory().read();
        let Some(cluster) = directory.cluster() else { return };
        (usize::from(cluster.replicas), Duration::from_millis(cluster.replace_after_ms))
    };
    let active =
        || cluster.peers.directory().read().nodes().filter(|node| node.state == NodeState::Active).count();
    for node in nodes {
        if cluster.peers.reaches(node.id) {
            reconciler.unreachable.remove(&node.id);
            if node.state == NodeState::Dead {
                tracing::info!(node = %node.id, "dead node is reachable again");
                set_state(cluster, node.id, NodeState::Active, reconciler).await;
            }
            continue;
        }
        let since = *reconciler.unreachable.entry(node.id).or_insert_with(Instant::now);
        let replaceable = node.state == NodeState::Active && active() > replicas;
        if replaceable && since.elapsed() > replace_after {
            tracing::warn!(node = %node.id, "node unreachable for too long; replacing its replicas");
            set_state(cluster, node.id, NodeState::Dead, reconciler).await;
        }
    }
}

async fn set_state(cluster: &ClusterController, node: NodeId, state: NodeState, reconciler: &mut State) {
    let changed =
        cluster.peers.system_change(Change::ChangeNode { node, change: NodeChange::State(state) }).await;
    reconciler.record(Task::Node(node), changed.map(drop));
}

/// Adds shards as nodes join, and updates the placement of all shards. A `withdrawing` node keeps its
/// replicas, because the loss of one ends the sessions that use it.
async fn place(
    cluster: &ClusterController,
    nodes: &[ClusterNode],
    withdrawing: &BTreeSet<NodeId>,
    reconciler: &mut State,
) {
    let (present, shards, replicas) = {
        let directory = cluster.peers.directory().read();
        let replicas = directory.cluster().map_or(1, |cluster| cluster.replicas);
        (directory.placements(), directory.shards().to_vec(), usize::from(replicas))
    };
    let active = nodes.iter().filter(|node| node.state == NodeState::Active).count();
    let wanted = shards_wanted(active, cluster.settings.get().shards_per_node, shards.len());
    // A node may join and never start. A new shard would have its only replica there, and never a leader.
    let is_awaited = |node: &ClusterNode| {
        node.state == NodeState::Active
            && !cluster.peers.reaches(node.id)
            && !present.values().any(|replicas| replicas.contains(&node.id))
    };
    let (awaited, nodes): (Vec<_>, Vec<_>) = nodes.iter().partition(|node| is_awaited(node));
    if active > 1 && wanted > shards.len() && awaited.is_empty() && !cluster.mail.is_being_restored() {
        let total = u32::try_from(wanted).unwrap_or(u32::MAX);
        let added = cluster.peers.system_change(Change::AddShards { total }).await;
        return reconciler.record(Task::AddShards, added.map(drop));
    }
    let reachable = nodes.iter().copied().filter(|node| cluster.peers.reaches(node.id));
    let mut among_reachable = None;
    for (shard, mut wanted) in plan_placement(nodes.iter().copied(), &shards, &present, replicas) {
        let placed = present.get(&shard).cloned().unwrap_or_default();
        // An unreachable node keeps its replicas until it is replaced, but it cannot take a new one.
        if wanted.iter().any(|node| !placed.contains(node) && !cluster.peers.reaches(*node)) {
            let plan = among_reachable
                .get_or_insert_with(|| plan_placement(reachable.clone(), &shards, &present, replicas));
            let is_active =
                |id: &NodeId| nodes.iter().any(|node| node.id == *id && node.state == NodeState::Active);
            let substitutes = plan.get(&shard).map(Vec::as_slice).unwrap_or_default();
            wanted = topped_up(&placed, is_active, substitutes, wanted.len());
        }
        if placed == wanted {
            continue;
        }
        // A shard's placement changes only after its group has a leader.
        let Some(status) = cluster.peers.leader_status(cluster.peers.shard_group(shard)).await else {
            continue;
        };
        let Some(replicas) = next_placement(&placed, &wanted, &status.voter_ids()) else { continue };
        if placed.iter().any(|node| withdrawing.contains(node) && !replicas.contains(node)) {
            continue;
        }
        let placed = cluster.peers.system_change(Change::PlaceShard { shard, replicas }).await;
        reconciler.record(Task::Place(shard), placed.map(drop));
    }
}

/// Keeps the active nodes of `placed`, and adds `substitutes` until there are `count`. The other nodes stay
/// while the substitutes do not suffice.
fn topped_up(
    placed: &[NodeId],
    is_active: impl Fn(&NodeId) -> bool,
    substitutes: &[NodeId],
    count: usize,
) -> Vec<NodeId> {
    let (mut nodes, inactive): (Vec<NodeId>, Vec<NodeId>) = placed.iter().copied().partition(is_active);
    let newcomers = substitutes.iter().copied().filter(|node| !placed.contains(node));
    let lacking = count.saturating_sub(nodes.len());
    nodes.extend(newcomers.chain(inactive).take(lacking));
    nodes
}

/// The next placement on the way from `placed` to `wanted`; `None` if the group must catch up
/// first. The placement always includes a majority of the actual replicas, and no voter is dropped
/// before all remaining nodes vote.
fn next_placement(placed: &[NodeId], wanted: &[NodeId], voting: &BTreeSet<NodeId>) -> Option<Vec<NodeId>> {
    let mut next = placed.to_vec();
    // Nodes that do not vote yet are dropped first.
    next.sort_by_key(|node| voting.contains(node));
    loop {
        match next_step(&next, wanted) {
            Some(Step::Add(node)) => next.push(node),
            Some(Step::Remove(node)) => next.retain(|other| *other != node),
            None => return Some(wanted.to_vec()),
        }
        if next.len() >= wanted.len() {
            break;
        }
    }
    let goes = placed.iter().any(|node| voting.contains(node) && !next.contains(node));
    let all_vote = next.iter().all(|node| voting.contains(node));
    (all_vote || !goes).then_some(next)
}

/// Makes one membership change if the group needs it. The leader is asked periodically, and
/// whenever the desired membership or the local replica's view has changed.
async fn reconcile_group(
    cluster: &ClusterController,
    group: GroupId,
    desired: &Desired,
    reconciler: &mut State,
) -> bool {
    let here = cluster.peers.raft().group(group).map(|here| here.status());
    if reconciler.confirmed.get(&group).is_some_and(|confirmed| confirmed.is_current(desired, here.as_ref()))
    {
        return false;
    }
    let stepped = step(&cluster.peers, group, desired).await;
    match stepped {
        Ok(Progress::Converged) => {
            reconciler.confirmed.insert(group, Confirmation::now(desired));
        }
        _ => _ = reconciler.confirmed.remove(&group),
    }
    reconciler.record(Task::Group(group), stepped.map(|progress| progress == Progress::Stepped))
}

/// Removes leaving nodes that are no longer members of any group.
async fn remove_drained_nodes(
    cluster: &ClusterController,
    nodes: &[ClusterNode],
    placements: &BTreeMap<ShardId, Vec<NodeId>>,
    reconciler: &mut State,
) {
    for node in nodes.iter().filter(|node| node.state == NodeState::Leaving) {
        let is_placed = placements.values().any(|replicas| replicas.contains(&node.id));
        let groups = placements.keys().map(|shard| cluster.peers.shard_group(*shard));
        let mut has_any = is_placed;
        for group in groups.chain([GroupId::CONTROL, GroupId::SHARED_STATE]) {
            has_any |= match cluster.peers.leader_status(group).await {
                Some(status) => status.members.iter().any(|member| member.node == node.id),
                None => true,
            };
        }
        if !has_any {
            tracing::info!(node = %node.id, "removing a drained node from the cluster");
            let removed = cluster.peers.system_change(Change::RemoveNode { node: node.id }).await;
            reconciler.record(Task::Node(node.id), removed.map(drop));
        }
    }
}

/// Spreads the leaderships: the shard's number selects its preferred leader among the voters. A node that
/// has been ill lately is passed over.
async fn balance(cluster: &ClusterController, placements: &BTreeMap<ShardId, Vec<NodeId>>) {
    for (shard, replicas) in placements {
        let group = cluster.peers.shard_group(*shard);
        let Some(status) = cluster.peers.leader_status(group).await else { continue };
        let mut voting: Vec<NodeId> =
            status.voter_ids().into_iter().filter(|node| replicas.contains(node)).collect();
        voting.sort_unstable();
        let turn = usize::try_from(shard.0).unwrap_or(0).checked_rem(voting.len()).unwrap_or(0);
        let (Some(leader), Some(wanted)) = (status.leader, voting.get(turn).copied()) else { continue };
        if wanted == leader || !status.is_caught_up(wanted) || !cluster.peers.reaches(wanted) {
            continue;
        }
        if cluster.peers.raft().status_at(wanted, group).await.is_some_and(|there| there.should_lead()) {
            let order = cluster
                .peers
                .raft()
                .reconfigure(leader, group, estafette_raft::Reconfiguration::TransferLeadership(wanted))
                .await;
            tracing::debug!(%group, %wanted, done = order.is_ok(), "leadership transfer requested");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn nodes(numbers: &[u64]) -> Vec<NodeId> {
        numbers.iter().copied().map(NodeId).collect()
    }

    #[test]
    fn a_shard_that_lacks_replicas_gets_them_on_reachable_nodes() {
        let is_active = |node: &NodeId| node.0 != 9;
        let next = |placed, substitutes| topped_up(&nodes(placed), is_active, &nodes(substitutes), 3);
        assert_eq!(next(&[1], &[2, 1, 3]), nodes(&[1, 2, 3]));
        assert_eq!(next(&[1, 4, 5], &[1, 2, 3]), nodes(&[1, 4, 5]));
        assert_eq!(next(&[1, 9, 4], &[1, 2]), nodes(&[1, 4, 2]));
        assert_eq!(next(&[1, 9, 4], &[1]), nodes(&[1, 4, 9]));
    }

    /// The placements up to `wanted`, where every placed node becomes a voter unless it is in
    /// `unreachable`.
    fn steps(placed: &[u64], wanted: &[u64], unreachable: &[u64]) -> Vec<BTreeSet<u64>> {
        let mut at = nodes(placed);
        let wanted = nodes(wanted);
        let mut voting: BTreeSet<NodeId> = at.iter().copied().collect();
        let mut steps = Vec::new();
        while at != wanted {
            let Some(next) = next_placement(&at, &wanted, &voting) else { break };
            at = next;
            steps.push(at.iter().map(|node| node.0).collect());
            assert!(steps.len() < 9, "{steps:?}");
            // The group follows its placement.
            let comes = |node: &NodeId| voting.contains(node) || !unreachable.contains(&node.0);
            let come: BTreeSet<NodeId> = at.iter().copied().filter(comes).collect();
            let all_came = come.len() == at.len();
            voting = if all_came { come } else { voting.union(&come).copied().collect() };
        }
        steps
    }

    #[test]
    fn a_replica_is_added_before_one_is_removed() {
        let sets = |all: &[&[u64]]| all.iter().map(|one| one.iter().copied().collect()).collect::<Vec<_>>();
        assert_eq!(steps(&[1], &[1, 2, 3], &[]), sets(&[&[1, 2, 3]]));
        assert_eq!(steps(&[1, 2, 3], &[1, 2, 4], &[]), sets(&[&[1, 2, 3, 4], &[1, 2, 4]]));
        assert_eq!(steps(&[1, 2, 3], &[1, 4, 5], &[]).len(), 4);
        // The order selects the node that bootstraps a group, and means nothing afterwards.
        assert_eq!(steps(&[3, 2, 1], &[1, 2, 3], &[]), sets(&[&[1, 2, 3]]));
        // Fewer replicas are wanted.
        assert_eq!(steps(&[1, 2, 3], &[2], &[]).len(), 2);
    }

    #[test]
    fn no_voter_is_removed_for_a_node_that_never_catches_up() {
        let sets = |all: &[&[u64]]| all.iter().map(|one| one.iter().copied().collect()).collect::<Vec<_>>();
        assert_eq!(steps(&[1, 2, 3], &[1, 2, 4], &[4]), sets(&[&[1, 2, 3, 4]]));
        // Another node replaces the one that never caught up.
        let voting = nodes(&[1, 2, 3]).into_iter().collect();
        let next = next_placement(&nodes(&[1, 2, 3, 4]), &nodes(&[1, 2, 5]), &voting).unwrap();
        assert_eq!(next, nodes(&[1, 2, 3]));
    }
}
