//! Places the shards of a restore, and ends it. It is active only on the leader of the control group.

use super::source::Source;
use crate::{Backups, pin, shard_rebuild};
use estafette_api_types as wire;
use estafette_directory::{Change, ClusterRestore, NodeState, RestoreChange, plan_placement};
use estafette_node::job::{Done, Job, JobResult, Jobs, Pause};
use estafette_node::{NodeId, Peers};
use estafette_types::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The interval while users wait for their mailboxes.
const WAITING_INTERVAL: Duration = Duration::from_millis(100);
/// The time after which another replica writes the rows for a node that is unreachable.
const TAKE_OVER_AFTER: Duration = Duration::from_secs(20);

/// Since when each node that should write rows has been unreachable.
type Unreachable = BTreeMap<NodeId, Instant>;

pub(super) fn start(backups: &Arc<Backups>, jobs: &mut Jobs) {
    let job = Job::every("restore", POLL_INTERVAL).at_once().on_control_leader();
    jobs.add_with_state(job, backups, |backups, unreachable| Box::pin(run(backups, unreachable)));
}

async fn run(backups: Arc<Backups>, unreachable: &mut Unreachable) -> JobResult {
    let peers = backups.live.mail.peers();
    let Some(restore) = peers.directory().read().cluster_restore().cloned() else { return Ok(Done) };
    let mut waiting = peers.directory().read().shards_to_restore();
    waiting.extend(lost_before_serving(&backups).await?);
    if !restore.is_placed || !waiting.is_empty() {
        let placements = match restore.is_placed {
            false => first_placements(peers, &restore, &waiting),
            true => {
                Some(replacements(peers, &waiting, unreachable)).filter(|placements| !placements.is_empty())
            }
        };
        if let Some(placements) = placements {
            peers.system_change(Change::Restore(RestoreChange::Place(placements))).await?;
        }
        return Ok(Pause(WAITING_INTERVAL));
    }
    let status = backups.cluster_restore().await;
    if !is_replicated(peers, &status).await {
        return Ok(Done);
    }
    let node = Arc::clone(&backups);
    let unpin = move || {
        let source = Source::of(&node)?;
        let run = source.run(&node.live)?;
        source.order.pin.iter().for_each(|object| pin::remove(&run.repository, object));
        Ok::<_, crate::Error>(())
    };
    if let Err(error) = tokio::task::spawn_blocking(unpin).await? {
        tracing::warn!(%error, "cannot remove the pin of the restore; delete it from the repository");
    }
    fail::fail_point!("restore::unpinned");
    peers.system_change(Change::Restore(RestoreChange::End)).await?;
    match status.missing_messages {
        0 => tracing::info!(backup = restore.backup, "restore finished; all mail is replicated"),
        copies => tracing::warn!(backup = restore.backup, copies, "restore finished without some messages"),
    }
    Ok(Done)
}

/// Lists the shards whose writer was lost before any other replica had the rows, each with that writer. Such a
/// shard has committed nothing, so it can be restored again without a loss.
async fn lost_before_serving(backups: &Backups) -> Result<Vec<(ShardId, NodeId)>, crate::Error> {
    let peers = backups.live.mail.peers();
    let placements = peers.directory().read().placements();
    let mut lost = Vec::new();
    for (shard, placed) in placements {
        let state = peers.directory().read().shard_state(shard);
        let has_first_voters = BTreeSet::from_iter(&state.restored_voters) == BTreeSet::from_iter(&placed);
        let Some(writer) = state.restored_voters.first().copied() else { continue };
        if state.is_unavailable
            && has_first_voters
            && peers.reaches_majority_of(shard)
            && !shard_rebuild::has_survivor(backups, shard).await?
        {
            lost.push((shard, writer));
        }
    }
    Ok(lost)
}

/// Plans the replicas of the `waiting` shards, on the reachable nodes.
fn plan(
    peers: &Peers,
    waiting: &[(ShardId, NodeId)],
    present: &BTreeMap<ShardId, Vec<NodeId>>,
) -> Vec<(ShardId, Vec<NodeId>)> {
    let directory = peers.directory().read();
    let replicas = directory.cluster().map_or(1, |cluster| cluster.replicas);
    let nodes = directory.nodes().filter(|node| peers.reaches(node.id));
    let mut planned = plan_placement(nodes, directory.shards(), present, replicas.into());
    // The first replica writes the rows, and the nodes share that work.
    let mut duties = BTreeMap::<NodeId, usize>::new();
    let with_writer = |(shard, _)| {
        let mut replicas = planned.remove(&shard)?;
        replicas.sort_by_key(|node| duties.get(node).copied().unwrap_or(0));
        *duties.entry(*replicas.first()?).or_default() += 1;
        Some((shard, replicas))
    };
    waiting.iter().copied().filter_map(with_writer).collect()
}

/// Returns `None` while too few nodes have joined. A standalone node needs no placements.
fn first_placements(
    peers: &Peers,
    restore: &ClusterRestore,
    waiting: &[(ShardId, NodeId)],
) -> Option<Vec<(ShardId, Vec<NodeId>)>> {
    let is_there = |id: NodeId, state: NodeState| state == NodeState::Active && peers.reaches(id);
    let joined = peers.directory().read().nodes().filter(|node| is_there(node.id, node.state)).count();
    (joined.max(1) as u64 >= u64::from(restore.nodes)).then(|| plan(peers, waiting, &BTreeMap::new()))
}

/// Plans anew for the `waiting` shards whose writers have been unreachable for too long.
fn replacements(
    peers: &Peers,
    waiting: &[(ShardId, NodeId)],
    unreachable: &mut Unreachable,
) -> Vec<(ShardId, Vec<NodeId>)> {
    unreachable.retain(|node, _| !peers.reaches(*node));
    let mut orphans = BTreeSet::new();
    for (shard, node) in waiting.iter().filter(|(_, node)| !peers.reaches(*node)) {
        if unreachable.entry(*node).or_insert_with(Instant::now).elapsed() >= TAKE_OVER_AFTER {
            orphans.insert(*shard);
        }
    }
    if orphans.is_empty() {
        return Vec::new();
    }
    let present = peers.directory().read().placements();
    plan(peers, waiting, &present).into_iter().filter(|(shard, _)| orphans.contains(shard)).collect()
}

/// Whether each shard has as many voters as it should, each of which has all messages.
async fn is_replicated(peers: &Peers, status: &wire::ClusterRestore) -> bool {
    let is_done = |report: &wire::NodeRestore| {
        let tolerated = if status.allow_missing { report.unavailable_messages } else { 0 };
        report.missing_messages <= tolerated
            && report.unverified_cold_accounts == 0
            && (report.damaged_cold_accounts == 0 || status.allow_missing)
    };
    let (placements, wanted) = {
        let directory = peers.directory().read();
        let active = directory.nodes().filter(|node| node.state == NodeState::Active).count();
        (directory.placements(), directory.cluster().map_or(1, |cluster| active.min(cluster.replicas.into())))
    };
    for (shard, replicas) in placements {
        let has_shard = |node: &NodeId| {
            status
                .nodes
                .iter()
                .any(|report| report.node == node.0 && report.shards.contains(&shard.0) && is_done(report))
        };
        if replicas.len() < wanted || !replicas.iter().all(has_shard) {
            return false;
        }
        let voters = peers.leader_status(peers.shard_group(shard)).await.map(|status| status.voter_ids());
        if voters != Some(replicas.into_iter().collect()) {
            return false;
        }
    }
    true
}
