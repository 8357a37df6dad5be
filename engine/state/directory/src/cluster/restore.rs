//! The record of a restore that fills a new cluster while it serves (decision 160).
//!
//! Invariants:
//! - Each shard is recorded as being rebuilt until its rows are in place, so none looks empty.
//! - No account changes its shard and no shard is added until the end, because a node indexes only the
//!   packs of its own shards.

use super::{ClusterOptions, Placement, SOLE_NODE};
use crate::decide::{Draft, check_range};
use crate::store::tables::{Directory, Record};
use crate::{Error, RebuildSource, Refusal, Reply, Rows, Sealed, ShardGroup, ShardRebuild};
use estafette_raft::{GroupId, NodeId};
use estafette_record::{Decode, Encode};
use estafette_types::ShardId;

/// A restore that has not yet replicated all mail.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ClusterRestore {
    /// The ID of the backup.
    #[n(0)] pub backup: String,
    /// The time at which the directory was restored, in milliseconds since the Unix epoch.
    #[n(1)] pub began_ms: u64,
    /// The number of nodes that must have joined before the shards are placed.
    #[n(2)] pub nodes: u32,
    /// Whether the shards have been placed.
    #[n(3)] pub is_placed: bool,
    /// Whether the restore may end although the backup cannot supply some messages.
    #[n(4)] pub allow_missing: bool,
    /// The repository with its credentials and its key, and the manifest of the backup.
    #[n(5)] pub source: Sealed,
}

/// The argument of [`crate::Change::Restore`]. All changes are refused without a restore.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum RestoreChange {
    /// Changes the operator's options.
    #[n(0)] Amend {
        /// See [`ClusterRestore::nodes`].
        #[n(0)] nodes: u32,
        /// See [`ClusterRestore::allow_missing`].
        #[n(1)] allow_missing: bool,
    },
    /// Names the replicas of shards that lack their rows, or have lost the only copy. The first node of each
    /// writes the rows.
    #[n(1)] Place(#[n(0)] Vec<(ShardId, Vec<NodeId>)>),
    /// Removes the record.
    #[n(2)] End,
}

impl RestoreChange {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            RestoreChange::Amend { .. } => "backup.restore.amend",
            RestoreChange::Place(_) => "backup.restore.place",
            RestoreChange::End => "backup.restore.end",
        }
    }
}

fn awaiting_rows(generation: u16, node: NodeId) -> ShardGroup {
    ShardGroup::awaiting(generation, ShardRebuild { node, source: RebuildSource::Restore })
}

impl Directory {
    /// The restore that is filling the cluster.
    pub fn cluster_restore(&self) -> Option<&ClusterRestore> {
        self.options.restore.as_ref()
    }

    /// Lists the shards whose rows the restore has yet to write, each with the node that is to do so.
    pub fn shards_to_restore(&self) -> Vec<(ShardId, NodeId)> {
        let rebuilds =
            self.shard_groups.iter().filter_map(|(shard, one)| Some((*shard, one.rebuild.as_ref()?)));
        let restored = rebuilds.filter(|(_, rebuild)| rebuild.source == RebuildSource::Restore);
        restored.map(|(shard, rebuild)| (shard, rebuild.node)).collect()
    }

    /// Replaces the record in a restored directory, outside any log. With a record, all shards await their
    /// rows.
    ///
    /// # Errors
    /// If a row cannot be written.
    pub fn set_cluster_restore(
        &mut self,
        restore: Option<ClusterRestore>,
        rows: &mut impl Rows,
    ) -> Result<(), Error> {
        if restore == self.options.restore {
            return Ok(());
        }
        for shard in self.shards.clone().into_iter().filter(|_| restore.is_some()) {
            let group = awaiting_rows(self.shard_state(shard).generation, SOLE_NODE);
            self.put(Record::ShardGroup(shard, group), rows)?;
        }
        self.put(Record::Options(ClusterOptions { restore, ..self.options.clone() }), rows)
    }

    pub(crate) fn refuse_during_restore(&self) -> Result<(), Refusal> {
        self.cluster_restore().map_or(Ok(()), |_| Err(Refusal::Restoring))
    }
}

impl Draft<'_> {
    pub(crate) fn change_restore(&mut self, change: &RestoreChange) -> Result<Reply, Refusal> {
        let old = self.directory.cluster_restore().ok_or(Refusal::NotRestoring)?.clone();
        self.audit.object.clone_from(&old.backup);
        let restore = match change {
            RestoreChange::Amend { nodes, allow_missing } => {
                check_range("nodes", (*nodes).into(), 1, super::decide::nodes::NODES_MAX as u64)?;
                Some(ClusterRestore { nodes: *nodes, allow_missing: *allow_missing, ..old })
            }
            RestoreChange::Place(placements) => {
                for (shard, replicas) in placements {
                    self.place_restored(*shard, replicas, old.is_placed)?;
                }
                Some(ClusterRestore { is_placed: true, ..old })
            }
            RestoreChange::End => None,
        };
        self.put(Record::Options(ClusterOptions { restore, ..self.directory.options.clone() }));
        Ok(Reply::Done)
    }

    fn place_restored(
        &mut self,
        shard: ShardId,
        replicas: &[NodeId],
        is_repeated: bool,
    ) -> Result<(), Refusal> {
        let old = self.directory.shard_state(shard);
        let awaits_rows = old.rebuild.is_some_and(|rebuild| rebuild.source == RebuildSource::Restore);
        if !awaits_rows && (old.restored_voters.is_empty() || !old.is_unavailable) {
            return Err(Refusal::ShardRebuilt { shard: shard.0 });
        }
        replicas.iter().try_for_each(|node| self.directory.need_node(*node).map(drop))?;
        let node = *replicas.first().ok_or(Refusal::NoReplicas)?;
        // The node that was chosen before may return with a log of the old generation.
        let generation = old.generation + u16::from(is_repeated);
        if generation > GroupId::GENERATION_MAX {
            return Err(Refusal::Exhausted);
        }
        self.put(Placement { shard, replicas: replicas.to_vec(), bootstrapped: true });
        self.put(Record::ShardGroup(shard, awaiting_rows(generation, node)));
        Ok(())
    }
}
