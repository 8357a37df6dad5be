//! Chooses the source of a rebuild, and the node that does the work.
//!
//! The best survivor is the one that Raft would elect. The backup replaces it if the backup is further in the
//! log, or if the operator names one.

use crate::format::LogPosition;
use crate::repository::LATEST;
use crate::run::require_format;
use crate::source::{CALL_TIMEOUT, Response, to_response};
use crate::{Backups, Error, carry, identity};
use estafette_api_types as wire;
use estafette_directory::{NodeState, RebuildSource, ShardRebuild};
use estafette_node::{Channel, NodeId, PeerCall};
use estafette_raft::GroupId;
use estafette_record::{Decode, Encode};
use estafette_types::ShardId;
use futures_util::future::join_all;
use std::sync::Arc;

/// Asks a node for its latest replica of a shard, whether its group is open or not.
const SURVIVOR: PeerCall<ShardId, Response<Option<State>>> =
    PeerCall::new("shard-survivor", Channel::Bulk, CALL_TIMEOUT);
/// Asks a node what a backup in its repository has of a shard.
const SAVED: PeerCall<(ShardId, String), Response<Option<Saved>>> =
    PeerCall::new("shard-in-backup", Channel::Bulk, CALL_TIMEOUT);

/// The state of a shard in a backup, and the ID of that backup.
type Saved = (State, String);

/// A copy of a shard. The later one is the greater.
#[rustfmt::skip]
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
struct State {
    /// The ID of its group, which grows with the generation.
    #[n(0)] group: GroupId,
    #[n(1)] position: LogPosition,
    /// The time of its last change or of its backup, in ms since 1970.
    #[n(2)] time_ms: u64,
}

impl State {
    fn is_ahead_of(self, other: State) -> bool {
        (self.group, self.position) > (other.group, other.position)
    }
}

pub(super) fn serve(backups: &Arc<Backups>) {
    let peers = backups.live.mail.peers();
    peers.serve_blocking(SURVIVOR, backups, |backups, shard| to_response(survivor(backups, shard)));
    peers.serve_blocking(SAVED, backups, |backups, (shard, id)| to_response(saved(backups, shard, &id)));
}

fn survivor(backups: &Backups, shard: ShardId) -> Result<Option<State>, Error> {
    let replicas = estafette_raft::recovery::replicas(backups.live.mail.store())?.into_iter();
    let whole = replicas.filter(|one| one.group.shard_number() == Some(shard.0) && !one.is_installing);
    let states = whole.filter_map(|one| {
        let (term, _, index) = one.last?;
        Some(State { group: one.group, position: (term, index), time_ms: one.changed_ms })
    });
    Ok(states.max())
}

fn saved(backups: &Backups, shard: ShardId, id: &str) -> Result<Option<(State, String)>, Error> {
    let repository = backups.environment.open(&wire::BackupLocation::default())?;
    backups.recognize(&repository)?;
    if id == LATEST && repository.backups()?.is_empty() {
        return Ok(None);
    }
    let manifest = repository.manifest(Some(id))?;
    require_format(&manifest)?;
    if !carry::has_shard(&manifest, shard, identity::source(backups.live.mail.directory().data_key())) {
        return Ok(None);
    }
    let cluster = backups.live.mail.directory().read().cluster().map(|cluster| cluster.id);
    let found = carry::position_in(&manifest, shard, cluster).zip(manifest.time_of(shard));
    let state = found.map(|((group, position), time_ms)| State { group, position, time_ms });
    Ok(state.map(|state| (state, manifest.id)))
}

/// The reachable nodes that may get a replica, those with the fewest first.
fn candidates(backups: &Backups) -> Vec<NodeId> {
    let peers = backups.live.mail.peers();
    let directory = peers.directory().read();
    let placements = directory.placements();
    let active = directory.nodes().filter(|node| node.state == NodeState::Active).map(|node| node.id);
    let mut nodes: Vec<NodeId> = active.collect();
    drop(directory);
    nodes.retain(|node| peers.reaches(*node));
    nodes.sort_by_key(|node| placements.values().filter(|replicas| replicas.contains(node)).count());
    nodes
}

async fn best_survivor(backups: &Backups, shard: ShardId) -> Result<Option<(State, NodeId)>, Error> {
    let peers = backups.live.mail.peers();
    let nodes = Vec::from_iter(peers.members().into_iter().filter(|node| peers.reaches(*node)));
    let responses = join_all(nodes.iter().map(|node| peers.call(SURVIVOR, *node, &shard))).await;
    let mut best = None;
    for (node, response) in nodes.into_iter().zip(responses) {
        // A node that is reachable but does not say what it has may have the best replica.
        best = best.max(crate::source::from_response(node, response)?.map(|state| (state, node)));
    }
    Ok(best)
}

/// Whether a reachable node has a replica of the shard's present group.
pub(crate) async fn has_survivor(backups: &Backups, shard: ShardId) -> Result<bool, Error> {
    let group = backups.live.mail.peers().shard_group(shard);
    Ok(best_survivor(backups, shard).await?.is_some_and(|(state, _)| state.group == group))
}

/// Finds a backup of the shard, and the first of `nodes` that can read it.
async fn find_backup(
    backups: &Backups,
    shard: ShardId,
    id: &str,
    nodes: &[NodeId],
) -> Result<Option<(State, String, NodeId)>, Error> {
    let peers = backups.live.mail.peers();
    let home = backups.node_for(&wire::BackupLocation::default()).await;
    let request = (shard, id.to_owned());
    let ask = async |node| crate::source::from_response(node, peers.call(SAVED, node, &request).await);
    let (state, id) = match ask(home).await {
        Ok(Some(found)) => found,
        Ok(None) => return Ok(None),
        Err(error) if error.code() == Error::NotConfigured.code() => return Ok(None),
        Err(error) => return Err(Error::Invalid(format!("{error}; or use --no-backup"))),
    };
    for node in nodes {
        if matches!(ask(*node).await, Ok(Some((other, _))) if other == state) {
            return Ok(Some((state, id, *node)));
        }
    }
    Ok(Some((state, id, home)))
}

pub(super) async fn choose(
    backups: &Backups,
    request: &wire::NewShardRebuild,
) -> Result<(wire::ShardRebuildPlan, ShardRebuild), Error> {
    let peers = backups.live.mail.peers();
    let shard = ShardId(request.shard);
    peers.directory_barrier().await?;
    if !peers.directory().read().shards().contains(&shard) {
        return Err(Error::Invalid(format!("there is no shard {shard}")));
    }
    if peers.directory().read().shards_to_restore().iter().any(|(waiting, _)| *waiting == shard) {
        return Err(Error::Invalid(format!(
            "shard {shard} is being restored; see `estafette backup progress`"
        )));
    }
    if !peers.is_shard_lost(shard).await {
        return Err(Error::Invalid(format!(
            "shard {shard} has a quorum, so the cluster repairs it by itself"
        )));
    }
    let survivor = best_survivor(backups, shard).await?;
    let mut nodes = candidates(backups);
    // On another node than the survivor, a backup that turns out to be damaged destroys nothing.
    nodes.sort_by_key(|node| survivor.is_some_and(|(_, holder)| holder == *node));
    let backup = match request.no_backup {
        true => None,
        false => find_backup(backups, shard, request.backup.as_deref().unwrap_or(LATEST), &nodes).await?,
    };
    if let (Some(id), None) = (&request.backup, &backup) {
        return Err(Error::Invalid(format!("the backup {id} does not have shard {shard}")));
    }
    let backup = backup.filter(|(state, ..)| {
        request.backup.is_some() || survivor.is_none_or(|(best, _)| state.is_ahead_of(best))
    });
    let former = peers.directory().read().former_shard_groups(shard);
    let (node, source, state) = match (&backup, survivor, nodes.first()) {
        (Some((state, _, node)), ..) => {
            (*node, RebuildSource::Backup(request.backup.clone().filter(|id| id != LATEST)), Some(*state))
        }
        (None, Some((state, node)), _) => {
            let generation = former.iter().position(|group| *group == state.group).unwrap_or(former.len());
            (node, RebuildSource::Survivor(u16::try_from(generation).unwrap_or(u16::MAX)), Some(state))
        }
        (None, None, Some(node)) if request.no_backup => (*node, RebuildSource::Nothing, None),
        (None, None, _) => {
            return Err(Error::Invalid(format!(
                "no reachable node and no backup has shard {shard}; with --no-backup it starts empty, and its \
                 accounts await their data"
            )));
        }
    };
    let directory = peers.directory().read();
    let replicas = directory.placement(shard);
    let generation = directory.shard_state(shard).generation.saturating_add(1);
    let accounts = directory.shard_load(shard);
    drop(directory);
    let plan = wire::ShardRebuildPlan {
        shard: shard.0,
        generation,
        accounts,
        node: node.0,
        source: match source {
            RebuildSource::Survivor(_) => wire::ShardRebuildSource::Survivor,
            RebuildSource::Backup(_) | RebuildSource::Restore => wire::ShardRebuildSource::Backup,
            RebuildSource::Nothing => wire::ShardRebuildSource::Nothing,
        },
        backup: backup.map(|(_, id, _)| id),
        state_ms: state.map(|state| state.time_ms),
        lost_nodes: replicas.into_iter().filter(|node| !peers.reaches(*node)).map(|node| node.0).collect(),
    };
    Ok((plan, ShardRebuild { node, source }))
}
