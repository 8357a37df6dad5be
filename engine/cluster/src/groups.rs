//! Which groups this node has: those of the shards that the directory places here, and, where it moves accounts, those of
//! the shards between which they move. Other shards are used where they are.
//!
//! The directory says what is wished, the group's own members what is so. A shard is served from here once its rows are
//! whole. A node that is to have a shard no more closes the group, and removes its rows, only once its leader says that
//! this node is no member any more.

use crate::{ClusterController, Error};
use estafette_directory::{Move, NodeState};
use estafette_raft::{GroupId, NodeId};
use estafette_types::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::Instant;

/// Between two looks at the directory.
const LOOK_PAUSE: Duration = Duration::from_millis(300);

/// The shards that this node is to have.
fn wanted(cluster: &ClusterController, placements: &BTreeMap<ShardId, Vec<NodeId>>) -> BTreeSet<ShardId> {
    let own = cluster.peers.id();
    let placed = placements.iter().filter(|(_, nodes)| nodes.contains(&own)).map(|(shard, _)| *shard);
    // Whoever moves accounts reads both sides.
    placed.chain(cluster.migration_shards()).collect()
}

impl ClusterController {
    /// Opens the groups of the shards that are to be here, and those that are here still; says where the others are.
    ///
    /// # Errors
    /// [`Error::Raft`] if a group cannot be opened.
    pub async fn open_shards(&self) -> Result<(), Error> {
        let placements = self.peers.directory().read().placements();
        let (wanted, raft) = (wanted(self, &placements), self.peers.raft());
        for (shard, nodes) in &placements {
            let group = GroupId::shard(shard.0);
            self.mail.shards().is_at(*shard, nodes, || raft.far(group));
            // Its members may still count on this node.
            if !self.mail.shards().is_open(*shard) && (wanted.contains(shard) || raft.has(group)?) {
                open(self, *shard).await?;
            }
        }
        Ok(())
    }

    /// Serves from here what has become whole.
    pub async fn serve_caught_up_shards(&self) {
        let learned = self.mail.shards().learned().into_iter();
        let looks = learned.map(async |(shard, group)| {
            if group.fresh().await.is_ok() {
                tracing::info!(%shard, "the shard is served from this node");
                self.mail.shards().insert(shard, group);
            }
        });
        futures_util::future::join_all(looks).await;
    }
}

async fn open(cluster: &ClusterController, shard: ShardId) -> Result<(), Error> {
    let begins = cluster.peers.directory().read().beginner(shard) == Some(cluster.peers.id());
    let machine = Box::new(cluster.mail.shard_machine(shard));
    let (raft, id) = (cluster.peers.raft(), GroupId::shard(shard.0));
    let group = if begins { raft.open(id, machine).await? } else { raft.join(id, machine).await? };
    // Others may have more of one that does not begin here.
    if begins || !cluster.peers.is_joined() {
        cluster.mail.shards().insert(shard, group);
    } else {
        cluster.mail.shards().learn(shard, group);
    }
    Ok(())
}

/// Whether this node is a member of a group, as its leader says; `None` if none of these tells.
async fn is_member(cluster: &ClusterController, group: GroupId, nodes: &[NodeId]) -> Option<bool> {
    for node in nodes {
        if let Some(status) = cluster.peers.raft().status_at(*node, group).await.filter(|status| status.leads)
        {
            return Some(status.members.iter().any(|member| member.node == cluster.peers.id()));
        }
    }
    None
}

/// Closes a group that is placed elsewhere, if its members know that, and removes what is here of it.
async fn leave(cluster: &ClusterController, shard: ShardId, replicas: &[NodeId]) -> Result<(), Error> {
    let group = GroupId::shard(shard.0);
    if is_member(cluster, group, replicas).await != Some(false) {
        return Ok(());
    }
    tracing::info!(%shard, "the shard is elsewhere now: what this node has of it is removed");
    cluster.mail.release_shard(shard);
    // It may have been taken in again as long as the group was open here.
    let is_out = async { is_member(cluster, group, replicas).await == Some(false) };
    Ok(cluster.peers.raft().leave(group, is_out).await?)
}

/// How long all others must have said that this node was removed before it is believed.
const REMOVED_FOR: Duration = Duration::from_secs(15);

/// True if this node was on its way out when it last heard of the others, and now all of them refuse it. One that has only
/// just joined may be refused for a moment too, but knows of no leaving.
fn looks_removed(cluster: &ClusterController) -> bool {
    let own = cluster.peers.id();
    let leaving =
        cluster.peers.directory().read().node(own).is_some_and(|node| node.state == NodeState::Leaving);
    let peers = cluster.peers.network().links();
    let refused = |peer: &estafette_mesh::PeerStatus| {
        peer.links.iter().all(|link| link.connected_for.is_none())
            && peer.links.iter().any(|link| {
                link.last_error.as_deref().is_some_and(|words| words.contains(estafette_mesh::REMOVED))
            })
    };
    leaving
        && peers.keys().any(|node| *node != own)
        && peers.iter().filter(|(node, _)| **node != own).all(|(_, peer)| refused(peer))
}

/// Follows the directory as long as the node runs.
pub(crate) async fn follow(cluster: Arc<ClusterController>) {
    let mut removed_since: Option<Instant> = None;
    let mut before = Whereabouts::default();
    loop {
        tokio::time::sleep(LOOK_PAUSE).await;
        match removed_since {
            _ if !cluster.peers.is_joined() || !looks_removed(&cluster) => removed_since = None,
            None => removed_since = Some(Instant::now()),
            Some(since) if since.elapsed() > REMOVED_FOR => {
                cluster.removed.store(true, Ordering::Relaxed);
            }
            Some(_) => {}
        }
        cluster.peers.sync_nodes();
        if let Err(error) = look(&cluster).await {
            tracing::error!(%error, "a group cannot be opened or closed");
        }
        let now = whereabouts(&cluster);
        if now != before {
            cluster.mail.notify_remote_watchers();
            before = now;
        }
    }
}

/// By what it is seen that an account may have gone elsewhere: the shards that are here, the moves that are under way, and the
/// last that began.
type Whereabouts = (Vec<ShardId>, Vec<Move>, Option<u64>);

fn whereabouts(cluster: &ClusterController) -> Whereabouts {
    let directory = cluster.peers.directory().read();
    (cluster.mail.shards().all(), directory.moves().copied().collect(), directory.last_move())
}

async fn look(cluster: &ClusterController) -> Result<(), Error> {
    cluster.open_shards().await?;
    cluster.serve_caught_up_shards().await;
    let placements = cluster.peers.directory().read().placements();
    let wanted = wanted(cluster, &placements);
    for (shard, replicas) in placements.iter().filter(|(shard, _)| !wanted.contains(shard)) {
        if cluster.mail.shards().is_open(*shard) {
            leave(cluster, *shard, replicas).await?;
        }
    }
    Ok(())
}
