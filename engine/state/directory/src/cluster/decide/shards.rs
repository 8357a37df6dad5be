//! Decides commands on shards, their placement and shard moves.
//!
//! Shard IDs are never reused, because a node may still hold data of a removed shard.

use crate::Account;
use crate::cluster::decide::nodes::REPLICAS_MAX;
use crate::cluster::placement::SHARDS_MAX;
use crate::cluster::{ClusterOptions, NodeState, Placement, Rebalancing, ShardMove};
use crate::command::Reply;
use crate::decide::{Draft, check_range};
use crate::refusal::Refusal;
use crate::store::tables::{Directory, Record, RecordName};
use estafette_raft::NodeId;
use estafette_types::{AccountId, ShardId};
use std::collections::{BTreeMap, BTreeSet};

/// The highest shard move rate in KiB/s, which is faster than any disk.
const SHARD_MOVE_RATE_MAX_KIB: u32 = 16 * 1024 * 1024;
/// The most concurrent shard moves.
const SHARD_MOVES_MAX: usize = 1_000;

impl Draft<'_> {
    pub(crate) fn set_shards(&mut self, shards: &[ShardId]) -> Result<Reply, Refusal> {
        check_count(shards.len())?;
        let mut shards = shards.to_vec();
        shards.sort_unstable();
        shards.dedup();
        for (shard, accounts) in self.directory.shards_in_use() {
            if !shards.contains(&shard) {
                return Err(Refusal::ShardInUse { shard: shard.0, accounts });
            }
        }
        if let Some(zero) = shards.iter().find(|shard| shard.0 == 0) {
            return Err(Refusal::UnknownShard { shard: zero.0 });
        }
        for shard in self.directory.placements.keys().filter(|shard| !shards.contains(shard)) {
            self.remove(RecordName::Placement(*shard));
        }
        self.put_shards(shards);
        Ok(Reply::Done)
    }

    /// Each new shard starts on the active node with the fewest replicas.
    pub(crate) fn add_shards(&mut self, total: u32) -> Result<Reply, Refusal> {
        let total = total as usize;
        check_count(total)?;
        self.directory.refuse_during_restore()?;
        let before = self.directory.shards();
        let mut loads = self.directory.active_loads();
        let mut last = self.counters.last_shard;
        let mut added = Vec::new();
        for _ in before.len()..total {
            last = ShardId(last.0.checked_add(1).ok_or(Refusal::Exhausted)?);
            added.push(last);
            if let Some((node, load)) = loads.iter_mut().min_by_key(|(node, load)| (**load, **node)) {
                *load += 1;
                let placement = Placement { shard: last, replicas: vec![*node], bootstrapped: false };
                self.put(placement);
            }
        }
        if !added.is_empty() {
            self.put_shards([before, &added].concat());
        }
        Ok(Reply::Shards(added))
    }

    /// Writes the new list of shards, which must be sorted.
    fn put_shards(&mut self, shards: Vec<ShardId>) {
        self.audit.changed("shards", Some(words(self.directory.shards())), Some(words(&shards)));
        self.counters.last_shard = shards.iter().copied().fold(self.counters.last_shard, Ord::max);
        self.put(Record::Shards(shards));
    }

    pub(crate) fn place_shard(&mut self, shard: ShardId, replicas: &[NodeId]) -> Result<Reply, Refusal> {
        self.directory.need_shard(shard)?;
        if replicas.is_empty() {
            return Err(Refusal::NoReplicas);
        }
        // One extra replica is allowed while another is being replaced.
        if replicas.len() > usize::from(REPLICAS_MAX) + 1 {
            return Err(Refusal::TooMany { field: "replicas".to_owned(), max: REPLICAS_MAX.into() });
        }
        let before = self.directory.placement(shard);
        let mut seen = BTreeSet::new();
        for id in replicas {
            // A recovery removes nodes that are still placed, and they are replaced one at a time.
            if before.contains(id) && self.directory.former_node(*id).is_some() && seen.insert(*id) {
                continue;
            }
            let node = self.directory.need_node(*id)?;
            if !seen.insert(*id) {
                return Err(Refusal::NodeTwice { node: id.0 });
            }
            if node.state == NodeState::Dead && !before.contains(id) {
                return Err(Refusal::NodeDead { node: id.0 });
            }
        }
        self.audit.object = format!("shard {shard}");
        self.audit.changed("replicas", Some(words(&before)), Some(words(replicas)));
        self.put(Placement { shard, replicas: replicas.to_vec(), bootstrapped: true });
        Ok(Reply::Done)
    }

    pub(crate) fn assign_shard(&mut self, id: AccountId, shard: ShardId) -> Result<Reply, Refusal> {
        self.directory.need_mailbox(id)?;
        self.directory.need_shard(shard)?;
        if let Some(shard_move) = self.directory.shard_move_of(id) {
            return Err(Refusal::ShardMoveInProgress { shard: shard_move.to.0 });
        }
        self.put_in_shard(id, shard)
    }

    fn put_in_shard(&mut self, id: AccountId, shard: ShardId) -> Result<Reply, Refusal> {
        let account = self.edit(id)?;
        self.audit.changed("shard", account.shard, Some(shard));
        self.put(Account { shard: Some(shard), ..account });
        Ok(Reply::Done)
    }

    pub(crate) fn start_shard_move(&mut self, id: AccountId, to: ShardId) -> Result<Reply, Refusal> {
        let (account, _) = self.directory.need_mailbox(id)?;
        let from = account.shard.ok_or(Refusal::NoMailbox)?;
        self.directory.need_shard(to)?;
        self.audit.object = account.username.to_string();
        match self.directory.shard_move_of(id) {
            Some(shard_move) if shard_move.to != to => {
                Err(Refusal::ShardMoveInProgress { shard: shard_move.to.0 })
            }
            None if from != to => {
                self.directory.refuse_during_restore()?;
                if self.directory.shard_moves.len() >= SHARD_MOVES_MAX {
                    return Err(Refusal::TooMany {
                        field: "migrations".to_owned(),
                        max: SHARD_MOVES_MAX as u64,
                    });
                }
                self.audit.changed("migrating-to", None, Some(to));
                self.put_shard_move(ShardMove { account: id, from, to, started_ms: 0 });
                Ok(Reply::Done)
            }
            _ => Ok(Reply::Done),
        }
    }

    /// Assigns a new `started_ms`, which fences late commands of earlier shard moves.
    fn put_shard_move(&mut self, shard_move: ShardMove) {
        let started_ms = self.directory.next_shard_move(self.time_ms);
        self.counters.last_shard_move = Some(started_ms);
        self.put(ShardMove { started_ms, ..shard_move });
    }

    pub(crate) fn finish_shard_move(&mut self, shard_move: ShardMove) -> Result<Reply, Refusal> {
        if self.is_in_progress(shard_move, shard_move.to)? {
            self.remove(RecordName::ShardMove(shard_move.account));
            self.put_in_shard(shard_move.account, shard_move.to)?;
        }
        Ok(Reply::Done)
    }

    pub(crate) fn abort_shard_move(&mut self, shard_move: ShardMove) -> Result<Reply, Refusal> {
        if self.is_in_progress(shard_move, shard_move.from)? {
            self.remove(RecordName::ShardMove(shard_move.account));
            self.audit.changed("migrating-to", Some(shard_move.to), None);
        }
        Ok(Reply::Done)
    }

    pub(crate) fn restart_shard_move(&mut self, shard_move: ShardMove) -> Result<Reply, Refusal> {
        let account = self.directory.need_account(shard_move.account)?;
        self.audit.object = account.username.to_string();
        match self.directory.shard_move_of(shard_move.account) {
            Some(current) if *current == shard_move => {
                self.put_shard_move(shard_move);
                Ok(Reply::Done)
            }
            _ => Err(Refusal::NoShardMove),
        }
    }

    pub(crate) fn set_shard_move_rate(&mut self, kib_per_second: u32) -> Result<Reply, Refusal> {
        check_range("migration-rate", kib_per_second.into(), 1, SHARD_MOVE_RATE_MAX_KIB.into())?;
        self.audit.changed(
            "migration-rate",
            Some(self.directory.shard_move_rate_kib()),
            Some(kib_per_second),
        );
        self.put(Record::Options(ClusterOptions {
            shard_move_rate_kib: kib_per_second,
            ..self.directory.options.clone()
        }));
        Ok(Reply::Done)
    }

    pub(crate) fn set_rebalancing(&mut self, new: &Rebalancing) -> Result<Reply, Refusal> {
        check_count(new.draining.len())?;
        new.draining.iter().try_for_each(|shard| self.directory.need_shard(*shard))?;
        let before = self.directory.rebalancing();
        self.audit.changed("automatic", Some(before.automatic), Some(new.automatic));
        self.audit.changed("draining", Some(words(&before.draining)), Some(words(&new.draining)));
        self.put(Record::Options(ClusterOptions {
            rebalancing: new.clone(),
            ..self.directory.options.clone()
        }));
        Ok(Reply::Done)
    }

    /// Returns true if this shard move is in progress, and false if it has already ended with the
    /// account in the shard `end`. Refuses in any other case.
    fn is_in_progress(&mut self, shard_move: ShardMove, end: ShardId) -> Result<bool, Refusal> {
        let account = self.directory.need_account(shard_move.account)?;
        self.audit.object = account.username.to_string();
        match self.directory.shard_move_of(shard_move.account) {
            Some(current) if *current == shard_move => Ok(true),
            None if account.shard == Some(end) => Ok(false),
            _ => Err(Refusal::NoShardMove),
        }
    }
}

impl Directory {
    /// The number of accounts in each shard, including deleted ones and those moving to it.
    fn shards_in_use(&self) -> BTreeMap<ShardId, u64> {
        let mut used = self.shard_load.clone();
        for shard_move in self.shard_moves() {
            *used.entry(shard_move.to).or_default() += 1;
        }
        for shard in self.deleted_accounts().filter_map(|deleted| deleted.account.shard) {
            *used.entry(shard).or_default() += 1;
        }
        used
    }

    /// The number of replicas placed on each active node.
    fn active_loads(&self) -> BTreeMap<NodeId, usize> {
        let active = self.nodes().filter(|node| node.state == NodeState::Active);
        let mut loads: BTreeMap<NodeId, usize> = active.map(|node| (node.id, 0)).collect();
        for node in self.placements().into_values().flatten() {
            if let Some(load) = loads.get_mut(&node) {
                *load += 1;
            }
        }
        loads
    }
}

fn check_count(shards: usize) -> Result<(), Refusal> {
    if shards > SHARDS_MAX {
        return Err(Refusal::TooMany { field: "shards".to_owned(), max: SHARDS_MAX as u64 });
    }
    Ok(())
}

fn words<T: ToString>(list: &[T]) -> String {
    list.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ")
}
