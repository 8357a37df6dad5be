//! Recovers only the groups that every node has, so that each survivor keeps its own shards (decision 075).
//!
//! One survivor becomes the only member of these groups, and removes the lost nodes from its directory. The
//! reconciler then adds the other survivors, which take a snapshot. No shard is touched: one that has lost its
//! quorum is rebuilt afterwards, while the others serve.
//!
//! Invariant: the node cannot start between [`Continuation::begin`] and the end of
//! [`Continuation::finish`], and the sequence can be repeated.

use super::{RecoveryPlan, Survivor, changed_ms, failed, is_listening, refuse};
use crate::Error;
use estafette_directory::{Directory, StoreRows, TransactionRows};
use estafette_mailstore::DEFERRED_PREFIX;
use estafette_node::{NodeId, NodeIdentity};
use estafette_raft::{GroupId, recovery};
use estafette_record::format::FORMAT_V0_2;
use estafette_storage::{Family, now_ms, prefix_range};
use serde::Serialize;

/// A survivor with the end of its directory's log. Its text is `NODE@TERM.INDEX`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeptNode {
    pub(super) node: NodeId,
    /// The term and the index of the last entry.
    pub(super) position: (u64, u64),
}

impl std::fmt::Display for KeptNode {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (term, index) = self.position;
        write!(formatter, "{}@{term}.{index}", self.node)
    }
}

impl std::str::FromStr for KeptNode {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<KeptNode, &'static str> {
        let parse = || {
            let (node, position) = text.split_once('@')?;
            let (term, index) = position.split_once('.')?;
            let position = (term.parse().ok()?, index.parse().ok()?);
            Some(KeptNode { node: NodeId(node.parse().ok()?), position })
        };
        parse()
            .ok_or("expected NODE@POSITION, as `estafette cluster recover --dry-run` prints it on that node")
    }
}

/// What a recovery with several remaining members keeps and loses.
#[derive(Clone, Debug, Serialize)]
pub struct Continuation {
    /// The ID of this node.
    pub node: NodeId,
    /// The other nodes that stay members.
    pub kept_nodes: Vec<NodeId>,
    /// The nodes that are removed, each with its mesh address.
    pub lost_nodes: Vec<(NodeId, String)>,
    /// The time of the last change of the directory that this node has, in ms since 1970.
    pub directory_ms: u64,
    /// The shards of which the remaining nodes have no quorum.
    pub lost_shards: Vec<u32>,
}

impl Continuation {
    /// Says what the recovery of `node` would do if the members `kept` stay. It changes nothing.
    ///
    /// # Errors
    /// [`Error::Recovery`] if one of `kept` is no other member or has a later directory, or if the cluster has
    /// the format of version 0.1.0.
    pub fn plan(node: &Survivor, found: &RecoveryPlan, kept: &[KeptNode]) -> Result<Continuation, Error> {
        let position = found.as_kept.map(|own| own.position);
        if let Some(KeptNode { node, .. }) = kept.iter().find(|other| Some(other.position) > position) {
            return Err(refuse(format!("node {node} has a later directory than this node; recover there")));
        }
        let kept = Vec::from_iter(kept.iter().map(|other| other.node));
        let identity = NodeIdentity::read_even_recovering(&node.data)?;
        let directory = Directory::load(&StoreRows(&node.store)).map_err(failed)?;
        let own = identity.map(|identity| identity.node).filter(|own| directory.node(*own).is_some());
        let own = own.ok_or_else(|| refuse("a recovery without --keep has begun here; repeat that one"))?;
        if directory.format() < FORMAT_V0_2 {
            return Err(refuse("--keep needs a cluster whose upgrade is complete; use --survivor"));
        }
        if let Some(other) = kept.iter().find(|other| **other == own || directory.node(**other).is_none()) {
            return Err(refuse(format!(
                "--keep {other}: this is node {own}, and has no other member {other}"
            )));
        }
        let stays = |id: &NodeId| *id == own || kept.contains(id);
        let lost_nodes = directory.nodes().filter(|one| !stays(&one.id));
        let mut placements = directory.placements();
        placements.retain(|_, replicas| replicas.iter().filter(|id| stays(id)).count() <= replicas.len() / 2);
        Ok(Continuation {
            node: own,
            kept_nodes: kept.clone(),
            lost_nodes: lost_nodes.map(|one| (one.id, one.address.clone())).collect(),
            directory_ms: found.directory_ms,
            lost_shards: placements.into_keys().map(|shard| shard.0).collect(),
        })
    }

    /// Describes the plan for the operator. `time` formats a time in ms since 1970.
    pub fn describe(&self, time: fn(u64) -> String) -> Vec<String> {
        let mut lines = vec![
            format!(
                "Changes of domains, accounts and passwords after {} (UTC) are lost.",
                time(self.directory_ms)
            ),
            "These nodes are removed. Never start them again with their present data:".to_owned(),
        ];
        lines.extend(self.lost_nodes.iter().map(|(node, address)| format!("  node {node} at {address}")));
        lines.extend(self.lost_shards.iter().map(|shard| {
            format!("Shard {shard} has no quorum; run `estafette cluster rebuild-shard {shard}` afterwards.")
        }));
        lines
    }

    /// Checks that the nodes to be removed have stopped, as far as this node can tell.
    ///
    /// # Errors
    /// [`Error::Recovery`] if one of them accepts connections.
    pub fn check_nodes_are_lost(&self) -> Result<(), Error> {
        match self.lost_nodes.iter().find(|(_, address)| is_listening(address)) {
            Some((node, address)) => Err(refuse(format!(
                "node {node} accepts connections at {address}; stop it, name it with --keep, or use --force if \
                 something else listens there"
            ))),
            None => Ok(()),
        }
    }

    /// Keeps the node from starting. The caller then applies the whole logs of the two groups.
    ///
    /// # Errors
    /// If the data directory cannot be written.
    pub fn begin(&self, node: &Survivor) -> Result<(), Error> {
        Ok(estafette_node::begin_recovery(&node.data)?)
    }

    /// Removes the lost nodes, skips the IDs that may have been lost, and restarts the two logs. This call
    /// blocks.
    ///
    /// # Errors
    /// If the data directory cannot be read or written.
    pub fn finish(&self, node: &Survivor) -> Result<(), Error> {
        let Survivor { data, store } = node;
        let state_ms = changed_ms(&recovery::replicas(store)?, GroupId::CONTROL).unwrap_or_else(now_ms);
        let members = [self.kept_nodes.as_slice(), &[self.node]].concat();
        let mut directory = Directory::load(&StoreRows(store)).map_err(failed)?;
        let mut tx = store.transaction();
        let rows = &mut TransactionRows(&mut tx);
        directory.claim_cold_tier(now_ms(), rows).map_err(failed)?;
        directory.remove_lost_nodes(&members, now_ms(), rows).map_err(failed)?;
        directory.advance_ids(now_ms().saturating_sub(state_ms), rows).map_err(failed)?;
        // They may say that a recipient has a message which a rebuild will lose.
        tx.delete_range(Family::SharedState, prefix_range(&[DEFERRED_PREFIX]));
        store.apply(tx).map_err(failed)?;
        for group in [GroupId::CONTROL, GroupId::SHARED_STATE] {
            recovery::restart_log(store, group, self.node, &data.join("snapshots"))?;
        }
        Ok(estafette_node::resume_membership(data)?)
    }
}
