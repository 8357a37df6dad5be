//! Opens and closes the shard replicas of this node.
//!
//! The node holds the shards that the directory places on it. The leader of the control group also
//! holds the source and target shards of running shard moves. Other shards are used remotely.
//!
//! The directory holds the desired placement, and each group's membership the actual one.
//! Invariants:
//! - A shard is served locally only after its replica has caught up.
//! - A replica is deleted only after the group's leader confirms that this node is not a member, or after
//!   a rebuild has replaced its group.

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
            let (group, former, is_being_rebuilt) = {
                let directory = self.peers.directory().read();
                let is_being_rebuilt = directory.shard_state(*shard).rebuild.is_some();
                (directory.shard_group(*shard), directory.former_shard_groups(*shard), is_being_rebuilt)
            };
            self.mail.shards().set_replicas(*shard, nodes, raft.remote(group));
            close_former(self, *shard, &former).await?;
            // A former replica stays until the end of the rebuild, which may have to be repeated from it.
            if is_being_rebuilt || self.mail.shards().is_open(*shard) {
                continue;
            }
            discard_former(self, *shard, group, former).await?;
            // The group may still need this replica for its quorum.
            if wanted.contains(shard) || raft.has_log(group)? {
                open(self, *shard, group).await?;
            }
        }
        Ok(())
    }

    /// Starts serving the shards whose local replicas have caught up.
    #[crate::boxed]
    pub async fn serve_caught_up_shards(&self) {
        let learned = self.mail.shards().learned();
        // Former members of a rebuilt shard may return together. They have a quorum among themselves, and
        // only the current directory tells them that their group was replaced.
        if learned.is_empty()
            || (!self.peers.has_current_directory() && self.peers.directory_barrier().await.is_err())
        {
            return;
        }
        let barriers = learned.into_iter().map(async |(shard, group)| {
            if group.id() == self.peers.shard_group(shard) && group.read_barrier().await.is_ok() {
                tracing::info!(%shard, "shard replica caught up and is serving");
                self.mail.shards().insert(shard, group);
            }
        });
        futures_util::future::join_all(barriers).await;
    }
}

/// Stops the replica of a group that a rebuild has replaced.
async fn close_former(cluster: &ClusterController, shard: ShardId, former: &[GroupId]) -> Result<(), Error> {
    let raft = cluster.peers.raft();
    for group in former.iter().filter(|group| raft.group(**group).is_some()) {
        tracing::warn!(%shard, "shard is rebuilt as a new group; closing the local replica of the old one");
        // The rebuild takes the rows as soon as the shard is released, so the group must stop first.
        let stopped = raft.leave(*group, std::future::ready(false)).await;
        cluster.mail.release_shard(shard);
        stopped?;
    }
    Ok(())
}

/// Deletes what the `former` groups of a shard and their interrupted rebuilds have left on this node.
async fn discard_former(
    cluster: &ClusterController,
    shard: ShardId,
    present: GroupId,
    former: Vec<GroupId>,
) -> Result<(), Error> {
    if former.is_empty() {
        return Ok(());
    }
    let mail = Arc::clone(&cluster.mail);
    let discard = move || {
        let raft = mail.peers().raft();
        // The rows belong to the present group if this node has rebuilt it.
        let machine = (!raft.has_log(present)?).then(|| mail.shard_machine(shard));
        for group in former {
            let has_rows =
                || !matches!(estafette_mailbox::read::next_account(mail.store(), shard, None), Ok(None));
            if raft.has_log(group)? || (machine.is_some() && has_rows()) {
                raft.discard(group, machine.as_ref().map(|machine| machine as _))?;
            }
        }
        Ok(())
    };
    let done = estafette_raft::blocking(cluster.mail.store(), discard).await;
    Ok(done.unwrap_or(Err(estafette_raft::Error::Interrupted { group: present }))?)
}

async fn open(cluster: &ClusterController, shard: ShardId, id: GroupId) -> Result<(), Error> {
    let bootstraps = cluster.peers.directory().read().bootstrap_node(shard) == Some(cluster.peers.id());
    let machine = Box::new(cluster.mail.shard_machine(shard));
    let raft = cluster.peers.raft();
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
    let group = cluster.peers.shard_group(shard);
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
