//! The Raft group of each shard: its generation, its availability, and its rebuild (decision 159).
//!
//! Invariants:
//! - Each rebuild begins a new generation. No member of an earlier one can take part in it.
//! - No node opens the group of a shard while its rebuild is recorded.

use super::Placement;
use crate::decide::Draft;
use crate::store::tables::{Directory, Record, RecordName};
use crate::{Error, Identity, Refusal, Reply, Rows};
use estafette_raft::{GroupId, NodeId};
use estafette_record::{Decode, Encode};
use estafette_types::ShardId;

/// The state of a shard's Raft group. A shard without a record has the default.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct ShardGroup {
    /// The number of rebuilds that have begun.
    #[n(0)] pub generation: u16,
    /// Whether the group has had no quorum for some seconds, so that it gets no new accounts.
    #[n(1)] pub is_unavailable: bool,
    /// The rebuild that is in progress.
    #[n(2)] pub rebuild: Option<ShardRebuild>,
    /// The first voters, if a restore has made this generation. Nothing is committed until most have a snapshot.
    #[n(3)] pub restored_voters: Vec<NodeId>,
}

/// The order to make the first replica of a new generation.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ShardRebuild {
    /// The node that makes it.
    #[n(0)] pub node: NodeId,
    /// The origin of its rows.
    #[n(1)] pub source: RebuildSource,
}

/// The origin of the rows of a rebuilt shard.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum RebuildSource {
    /// The node's own replica of this earlier generation.
    #[n(0)] Survivor(#[n(0)] u16),
    /// This backup in the configured repository; `None` for the newest.
    #[n(1)] Backup(#[n(0)] Option<String>),
    /// None, so that all accounts of the shard await their data.
    #[n(2)] Nothing,
    /// The backup of the [restore](crate::ClusterRestore). The messages follow later.
    #[n(3)] Restore,
}

/// The argument of [`crate::Change::Shard`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum ShardChange {
    /// Records whether the group has a quorum. It has no effect during a rebuild.
    #[n(0)] SetAvailable(#[n(0)] bool),
    /// Gives up the present group, and ends the shard moves that involve the shard.
    #[n(1)] BeginRebuild {
        /// The new generation, which must follow the present one.
        #[n(0)] generation: u16,
        /// The work.
        #[n(1)] rebuild: ShardRebuild,
    },
    /// Lets the nodes open the new group, and repeats the erasures that its rows have missed.
    #[n(2)] EndRebuild {
        /// The generation that was built.
        #[n(0)] generation: u16,
        /// The time of its rows, in milliseconds since the Unix epoch.
        #[n(1)] state_ms: u64,
        /// The names that those erasures have forgotten since.
        #[n(2)] recalled: Vec<Identity>,
    },
}

impl ShardChange {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            ShardChange::SetAvailable(_) => "cluster.shard.availability",
            ShardChange::BeginRebuild { .. } => "cluster.shard.rebuild",
            ShardChange::EndRebuild { .. } => "cluster.shard.rebuilt",
        }
    }
}

impl ShardGroup {
    pub(super) fn awaiting(generation: u16, rebuild: ShardRebuild) -> ShardGroup {
        ShardGroup { generation, is_unavailable: true, rebuild: Some(rebuild), restored_voters: Vec::new() }
    }

    /// The latest generation that is known to have had rows.
    fn surviving_generation(&self) -> u16 {
        match self.rebuild {
            Some(ShardRebuild { source: RebuildSource::Survivor(generation), .. }) => generation,
            _ => self.generation,
        }
    }
}

impl Directory {
    /// The state of a shard's Raft group.
    pub fn shard_state(&self, shard: ShardId) -> ShardGroup {
        self.shard_groups.get(&shard).cloned().unwrap_or_default()
    }

    /// The number of rebuilds that have begun in all shards.
    pub fn shard_rebuild_count(&self) -> u64 {
        self.shard_groups.values().map(|one| u64::from(one.generation)).sum()
    }

    /// The ID of a shard's present Raft group.
    pub fn shard_group(&self, shard: ShardId) -> GroupId {
        GroupId::shard_in_generation(shard.0, self.shard_groups.get(&shard).map_or(0, |one| one.generation))
    }

    /// The IDs of the present Raft groups of all shards.
    pub fn groups_of_shards(&self) -> Vec<GroupId> {
        self.shards.iter().map(|shard| self.shard_group(*shard)).collect()
    }

    /// The groups that a shard had before its rebuilds, oldest first.
    pub fn former_shard_groups(&self, shard: ShardId) -> Vec<GroupId> {
        let generations = 0..self.shard_state(shard).generation;
        generations.map(|generation| GroupId::shard_in_generation(shard.0, generation)).collect()
    }

    /// The group with which a recovery continues a shard. An unfinished rebuild is given up.
    pub fn surviving_shard_group(&self, shard: ShardId) -> GroupId {
        GroupId::shard_in_generation(shard.0, self.shard_state(shard).surviving_generation())
    }

    /// Whether a shard should get new accounts.
    pub(crate) fn takes_accounts(&self, shard: ShardId) -> bool {
        !self.rebalancing().draining.contains(&shard) && self.is_available(shard)
    }

    pub(crate) fn is_available(&self, shard: ShardId) -> bool {
        self.shard_groups.get(&shard).is_none_or(|one| !one.is_unavailable)
    }

    /// Marks all shards as available, and gives up their unfinished rebuilds. A restore and a recovery do
    /// this outside any log.
    ///
    /// # Errors
    /// If a row cannot be written.
    pub fn reset_shard_groups(&mut self, rows: &mut impl Rows) -> Result<(), Error> {
        for (shard, old) in self.shard_groups.clone() {
            let new = ShardGroup { generation: old.surviving_generation(), ..ShardGroup::default() };
            self.put(Record::ShardGroup(shard, new), rows)?;
        }
        Ok(())
    }
}

impl Draft<'_> {
    pub(crate) fn change_shard(&mut self, shard: ShardId, change: &ShardChange) -> Result<Reply, Refusal> {
        self.directory.need_shard(shard)?;
        self.audit.object = format!("shard {shard}");
        let old = self.directory.shard_state(shard);
        let conflict = Refusal::ShardRebuilt { shard: shard.0 };
        let new = match change {
            ShardChange::SetAvailable(is_available) => {
                ShardGroup { is_unavailable: !is_available || old.rebuild.is_some(), ..old }
            }
            ShardChange::BeginRebuild { generation, rebuild } => {
                if old.generation >= GroupId::GENERATION_MAX {
                    return Err(Refusal::Exhausted);
                }
                if *generation != old.generation + 1 {
                    return Err(conflict);
                }
                self.begin_rebuild(shard, rebuild)?;
                ShardGroup::awaiting(*generation, rebuild.clone())
            }
            ShardChange::EndRebuild { generation, state_ms, recalled } => {
                if *generation != old.generation || old.rebuild.is_none() {
                    return Err(conflict);
                }
                self.restart_erasures(*state_ms, recalled);
                let is_restored = old.rebuild.is_some_and(|one| one.source == RebuildSource::Restore);
                let restored_voters = if is_restored { self.directory.placement(shard) } else { Vec::new() };
                ShardGroup { generation: *generation, restored_voters, ..ShardGroup::default() }
            }
        };
        self.put(Record::ShardGroup(shard, new));
        Ok(Reply::Done)
    }

    fn begin_rebuild(&mut self, shard: ShardId, rebuild: &ShardRebuild) -> Result<(), Refusal> {
        let directory = self.directory;
        directory.need_node(rebuild.node)?;
        let source = match &rebuild.source {
            RebuildSource::Survivor(_) => format!("node {}", rebuild.node),
            RebuildSource::Backup(id) => format!("backup {}", id.as_deref().unwrap_or("latest")),
            RebuildSource::Nothing => "nothing".to_owned(),
            RebuildSource::Restore => return Err(Refusal::NotAllowed),
        };
        self.audit.set("source", source);
        self.put(Placement { shard, replicas: vec![rebuild.node], bootstrapped: true });
        for shard_move in directory.shard_moves().filter(|one| one.from == shard || one.to == shard) {
            self.remove(RecordName::ShardMove(shard_move.account));
        }
        Ok(())
    }
}
