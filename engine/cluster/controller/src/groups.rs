//! Opens and closes the shard replicas of this node.
//!
//! The node holds the shards that the directory places on it. The leader of the control group also
//! holds the source and target shards of running shard moves. Other shards are used remotely.
//!
//! The directory holds the desired placement, and each group's membership the actual one.
//! Invariants:
//! - A shard is served locally only after its replica has caught up.
//! - A replica is deleted only after the group's leader confirms that this node is not a member.

use crate::{ClusterController, Error};
use estafette_directory::ShardMove;
use estafette_node::job::{Done, Due, Job, JobResult, Jobs, NotDue};
use estafette_raft::{GroupId, NodeId};
use estafette_types::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::Instant;

const POLL_INTERVAL: Duration = Duration::from_millis(300);
/// The interval between passes over all shards while the replicas are as wanted and nothing changes.
const QUIET_INTERVAL: Duration = Duration::from_secs(5);

/// The shards of which this node should have a replica.
fn wanted(cluster: &ClusterController, placements: &BTreeMap<ShardId, Vec<NodeId>>) -> BTreeSet<ShardId> {
    let own = cluster.peers.id();
    let placed = placements.iter().filter(|(_, nodes)| nodes.contains(&own)).map(|(shard, _)| *shard);
    // A shard move reads the rows of both its shards.
    placed.chain(cluster.shards_with_moves()).collect()
}

impl ClusterController {
    /// Opens the shards that are placed on this node or still have a log here, and records where
    /// all shards are placed.
    ///
    /// # Errors
    /// [`Error::Raft`] if a group cannot be opened.
    #[crate::boxed]
    pub async fn open_shards(&self) -> Result<(), Error> {
        let placements = self.peers.directory().read().placements();
        let wanted = wanted(self, &placements);
        let raft = self.peers.raft();
        for (shard, nodes) in &placements {
            let group = GroupId::shard(shard.0);
            self.mail.shards().set_replicas(*shard, nodes, || raft.remote(group));
            // The group may still need this replica for its quorum.
            if !self.mail.shards().is_open(*shard) && (wanted.contains(shard) || raft.has_log(group)?) {
                open(self, *shard).await?;
            }
        }
        Ok(())
    }

    /// Starts serving the shards whose local replicas have caught up.
    #[crate::boxed]
    pub async fn serve_caught_up_shards(&self) {
        let learned = self.mail.shards().learned().into_iter();
        let barriers = learned.map(async |(shard, group)| {
            if group.read_barrier().await.is_ok() {
                tracing::info!(%shard, "shard replica caught up and is serving");
                self.mail.shards().insert(shard, group);
            }
        });
        futures_util::future::join_all(barriers).await;
    }
}

async fn open(cluster: &ClusterController, shard: ShardId) -> Result<(), Error> {
    let bootstraps = cluster.peers.directory().read().bootstrap_node(shard) == Some(cluster.peers.id());
    let machine = Box::new(cluster.mail.shard_machine(shard));
    let raft = cluster.peers.raft();
    let id = GroupId::shard(shard.0);
    let group = if bootstraps { raft.open(id, machine).await? } else { raft.join(id, machine).await? };
    // A replica that did not bootstrap its group may be behind.
    if bootstraps || !cluster.peers.is_joined() {
        cluster.mail.shards().insert(shard, group);
    } else {
        cluster.mail.shards().learn(shard, group);
    }
    Ok(())
}

/// Whether the group's leader lists this node as a member; `None` if none of `nodes` is the leader.
async fn is_member(cluster: &ClusterController, group: GroupId, nodes: &[NodeId]) -> Option<bool> {
    for node in nodes {
        if let Some(status) =
            cluster.peers.raft().status_at(*node, group).await.filter(|status| status.is_leader)
        {
            return Some(status.members.iter().any(|member| member.node == cluster.peers.id()));
        }
    }
    None
}

/// Closes and deletes the local replica of a shard, if this node is no longer a member of its
/// group.
async fn leave(cluster: &ClusterController, shard: ShardId, replicas: &[NodeId]) -> Result<(), Error> {
    let group = GroupId::shard(shard.0);
    if is_member(cluster, group, replicas).await != Some(false) {
        return Ok(());
    }
    tracing::info!(%shard, "shard moved to other nodes; deleting the local replica");
    cluster.mail.release_shard(shard);
    // The node may have been added again while the group was still open here.
    let is_out = async { is_member(cluster, group, replicas).await == Some(false) };
    Ok(cluster.peers.raft().leave(group, is_out).await?)
}

/// How long all other nodes must have rejected this node before it considers itself removed.
const REMOVED_FOR: Duration = Duration::from_secs(15);

/// Whether this node is leaving and all others reject it as removed. A node that has just joined
/// may be rejected briefly too, but it is not leaving.
fn looks_removed(cluster: &ClusterController) -> bool {
    if !cluster.peers.is_leaving() {
        return false;
    }
    let own = cluster.peers.id();
    let peers = cluster.peers.network().links();
    let refused = |peer: &estafette_mesh::PeerStatus| {
        peer.links.iter().all(|link| link.connected_for.is_none())
            && peer.links.iter().any(|link| {
                link.last_error.as_deref().is_some_and(|words| words.contains(estafette_mesh::REMOVED))
            })
    };
    peers.keys().any(|node| *node != own)
        && peers.iter().filter(|(node, _)| **node != own).all(|(_, peer)| refused(peer))
}

pub(crate) fn start(cluster: &Arc<ClusterController>, jobs: &mut Jobs) {
    let job = Job::every("shard-replicas", POLL_INTERVAL);
    jobs.add_with_state(job, cluster, |cluster, state| Box::pin(follow(cluster, state)));
}

/// What the job remembers between its runs.
#[derive(Default)]
struct State {
    /// Since when the other nodes have rejected this one.
    removed_since: Option<Instant>,
    placement: Placement,
    /// The last pass that left no work, with the revision of the directory and the shards with moves.
    pass: Due<(u64, BTreeSet<ShardId>)>,
}

/// Keeps the local replicas and the mesh's node list in step with the directory.
async fn follow(cluster: Arc<ClusterController>, state: &mut State) -> JobResult {
    match state.removed_since {
        _ if !cluster.peers.is_joined() || !looks_removed(&cluster) => state.removed_since = None,
        None => state.removed_since = Some(Instant::now()),
        Some(since) if since.elapsed() > REMOVED_FOR => {
            cluster.removed.store(true, Ordering::Relaxed);
        }
        Some(_) => {}
    }
    // A pass takes time in proportion to the nodes and shards of the whole cluster.
    let inputs = (cluster.peers.directory().revision(), cluster.shards_with_moves());
    if !state.pass.begin(inputs, QUIET_INTERVAL) {
        return Ok(NotDue);
    }
    cluster.peers.sync_nodes();
    let synced = sync_replicas(&cluster).await;
    if !matches!(synced, Ok(true)) {
        state.pass = Due::default();
    }
    let placement = placement_state(&cluster);
    if placement != state.placement {
        cluster.mail.notify_remote_watchers();
        state.placement = placement;
    }
    synced.map_err(|error| format!("cannot open or close a shard replica: {error}"))?;
    Ok(Done)
}

/// The state whose change shows that an account may have left this node: the local shards, the
/// running shard moves, and the start time of the latest one.
type Placement = (Vec<ShardId>, Vec<ShardMove>, Option<u64>);

fn placement_state(cluster: &ClusterController) -> Placement {
    let directory = cluster.peers.directory().read();
    (cluster.mail.shards().all(), directory.shard_moves().copied().collect(), directory.last_shard_move())
}

/// Opens and closes replicas. Returns whether they were all as wanted, so that no work is left.
async fn sync_replicas(cluster: &ClusterController) -> Result<bool, Error> {
    // After a rollback, only the current directory names all shards in which this node votes.
    let raft = cluster.peers.raft();
    let may_end_rebuild = raft.rollback().is_some() && cluster.peers.directory_barrier().await.is_ok();
    cluster.open_shards().await?;
    cluster.serve_caught_up_shards().await;
    if may_end_rebuild {
        raft.end_rebuild();
    }
    let placements = cluster.peers.directory().read().placements();
    let wanted = wanted(cluster, &placements);
    let mut is_settled = raft.rollback().is_none() && cluster.mail.shards().learned().is_empty();
    for (shard, replicas) in placements.iter().filter(|(shard, _)| !wanted.contains(shard)) {
        if cluster.mail.shards().is_open(*shard) {
            is_settled = false;
            leave(cluster, *shard, replicas).await?;
        }
    }
    Ok(is_settled)
}
