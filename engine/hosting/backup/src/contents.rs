//! Decides which parts a backup has, and which of them must be saved anew.

use crate::batch::{Batch, Order};
use crate::format::{Part, Scope};
use crate::source::{ChangedRange, Followed, Keys};
use crate::tree::Lost;
use estafette_directory::{Directory, ShardMove};
use estafette_mailbox::{AccountRef, backup};
use estafette_raft::GroupId;
use estafette_record::format::FORMAT_V0_2;
use estafette_storage::Family;
use estafette_types::{AccountId, ShardId};
use std::collections::{BTreeMap, BTreeSet};

/// The most parts in a batch, which bounds the size of a message between nodes.
const BATCH_PARTS_MAX: usize = 4_000;

/// A shard, or `None` for the groups that every node has.
pub(crate) type Group = Option<ShardId>;

/// The place of a part in the table of contents.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Slot {
    /// A key range of a group, by its number.
    Range(Group, usize),
    Account(AccountRef),
}

/// The table of contents.
pub(crate) type Parts = BTreeMap<Slot, Part>;

/// All that must stay the same while the snapshots of the shards are taken.
#[derive(Default, PartialEq)]
pub(crate) struct Placement {
    pub(crate) shards: Vec<ShardId>,
    groups: Vec<GroupId>,
    last_move: Option<u64>,
    moves: Vec<ShardMove>,
}

#[derive(PartialEq)]
pub(crate) struct Owner {
    name: String,
    pub(crate) created_ms: u64,
    pub(crate) awaits_data: bool,
}

/// The facts that a backup needs from the directory.
#[derive(Default)]
pub(crate) struct Catalogue {
    pub(crate) placement: Placement,
    pub(crate) owners: BTreeMap<AccountRef, Owner>,
    /// Whether each shard has packs of its own. A prune by version 0.1.0 would mix them.
    pub(crate) has_scopes: bool,
}

/// A batch, and the slot of each of its parts.
pub(crate) struct Plan {
    pub(crate) slots: Vec<Slot>,
    pub(crate) batch: Batch,
}

impl Slot {
    pub(crate) fn group(self) -> Group {
        match self {
            Slot::Range(group, _) => group,
            Slot::Account(at) => Some(at.shard),
        }
    }
}

pub(crate) fn placement(directory: &Directory) -> Placement {
    Placement {
        shards: directory.shards().to_vec(),
        groups: directory.groups_of_shards(),
        last_move: directory.last_shard_move(),
        moves: directory.shard_moves().copied().collect(),
    }
}

impl Catalogue {
    pub(crate) fn of(directory: &Directory) -> Catalogue {
        let owners = directory.kept_accounts().filter_map(|account| {
            let name = directory.address_or_username(&account);
            let awaits_data = directory.awaits_data(account.id);
            let at = AccountRef { shard: account.shard?, account: account.id };
            Some((at, Owner { name, created_ms: account.created_ms, awaits_data }))
        });
        let has_scopes = directory.format() >= FORMAT_V0_2;
        Catalogue { placement: placement(directory), owners: owners.collect(), has_scopes }
    }

    pub(crate) fn group_id(&self, group: Group) -> GroupId {
        let is_it = |id: &GroupId| id.shard_number().map(ShardId) == group;
        self.placement.groups.iter().copied().find(is_it).unwrap_or(GroupId::CONTROL)
    }

    /// The accounts of a shard that can have rows in a key range.
    pub(crate) fn within(&self, shard: ShardId, keys: &Keys) -> impl Iterator<Item = AccountRef> {
        let first = backup::account_of(&keys.start).unwrap_or(AccountRef { shard, account: AccountId(0) });
        let accounts = self.owners.range(first..).map(|(at, _)| *at);
        accounts.take_while(move |at| backup::account_range(*at).start < keys.end)
    }

    /// Removes the parts of the accounts that have gone, moved, or begun or ceased to await their data since
    /// the catalogue `old`. Returns the accounts that are new or differ.
    pub(crate) fn follow(&self, old: &Catalogue, parts: &mut Parts) -> BTreeSet<AccountRef> {
        let awaits =
            |catalogue: &Catalogue, at: &AccountRef| catalogue.owners.get(at).map(|owner| owner.awaits_data);
        parts.retain(|slot, _| !matches!(slot, Slot::Account(at) if awaits(old, at) != awaits(self, at)));
        let altered = self.owners.iter().filter(|(at, owner)| old.owners.get(*at) != Some(*owner));
        altered.map(|(at, _)| *at).collect()
    }

    /// Removes the parts that lack blobs and can be read again. Returns their accounts.
    pub(crate) fn forget_incomplete(
        &self,
        lost: &Lost,
        missing: &BTreeSet<ShardId>,
        parts: &mut Parts,
    ) -> Vec<AccountRef> {
        let names = BTreeSet::from_iter(lost.iter().map(|(name, _)| name));
        let mut accounts = Vec::new();
        parts.retain(|slot, part| match slot {
            _ if !names.contains(&part.name) => true,
            _ if slot.group().is_some_and(|shard| missing.contains(&shard)) => true,
            Slot::Account(at) if self.owners.get(at).is_some_and(|owner| owner.awaits_data) => true,
            Slot::Account(at) => {
                accounts.push(*at);
                false
            }
            Slot::Range(..) => false,
        });
        accounts
    }

    /// Takes those parts of a group out of `parts` that must be saved anew, and returns their batches.
    pub(crate) fn plan(
        &self,
        group: Group,
        followed: &Followed,
        altered: &BTreeSet<AccountRef>,
        parts: &mut Parts,
    ) -> Vec<Plan> {
        let scope = group.filter(|_| self.has_scopes).and_then(|shard| u16::try_from(shard.0).ok());
        let mut scanned = Vec::new();
        let mut updated = Vec::new();
        for (number, range) in followed.ranges.iter().enumerate() {
            let ChangedRange { family, keys, changes } = range;
            let slot = Slot::Range(group, number);
            let wanted = match (group, *family) {
                (Some(shard), Family::Row) if changes.first() == Some(keys) => {
                    let all = self.accounts(self.within(shard, keys));
                    scanned.extend(
                        all.map(|(slot, part)| (slot, order(part, parts.remove(&slot), scope, changes))),
                    );
                    continue;
                }
                (Some(shard), Family::Row) => {
                    let changed = changes.iter().flat_map(|keys| self.within(shard, keys));
                    let altered = altered.iter().copied().filter(|at| at.shard == shard);
                    self.accounts(BTreeSet::from_iter(changed.chain(altered))).collect()
                }
                _ if changes.is_empty() && parts.contains_key(&slot) => continue,
                _ => vec![(slot, Part::new(range_name(group, *family), *family, keys.clone(), None))],
            };
            for (slot, part) in wanted {
                updated.push((slot, order(part, parts.remove(&slot), scope, changes)));
            }
        }
        let plans = |orders: Vec<(Slot, Order)>, is_one_scan| {
            let plan = |chunk: &[(Slot, Order)]| {
                let (slots, orders) = chunk.iter().cloned().unzip();
                Plan { slots, batch: Batch { scope, is_one_scan, orders } }
            };
            orders.chunks(BATCH_PARTS_MAX).map(plan).collect::<Vec<_>>()
        };
        plans(scanned, true).into_iter().chain(plans(updated, false)).collect()
    }

    /// The parts of those of the accounts whose rows are to be saved.
    fn accounts(&self, accounts: impl IntoIterator<Item = AccountRef>) -> impl Iterator<Item = (Slot, Part)> {
        accounts.into_iter().filter_map(|at| {
            let owner = self.owners.get(&at).filter(|owner| !owner.awaits_data)?;
            let account = Some((at.account.0, owner.created_ms));
            Some((
                Slot::Account(at),
                Part::new(owner.name.clone(), Family::Row, backup::account_range(at), account),
            ))
        })
    }
}

fn range_name(group: Group, family: Family) -> String {
    match (group, family) {
        (Some(shard), Family::Queue) => format!("the queue of shard {shard}"),
        (Some(shard), _) => format!("the records of shard {shard}"),
        (None, Family::Directory) => "the directory".to_owned(),
        (None, _) => "the shared state".to_owned(),
    }
}

/// Orders a part for the packs of `scope`. `old` is its earlier tree, and `changes` are those of its group.
fn order(part: Part, old: Option<Part>, scope: Scope, changes: &[Keys]) -> Order {
    // A tree of the common packs has its cold mail in another form, with which new chunks must not mix.
    let old = old.filter(|old| old.scope == scope);
    // An empty end stands for the end of all keys.
    let is_after = |change: &Keys| change.end.is_empty() || change.end > part.range.start;
    let is_before = |change: &&Keys| part.range.end.is_empty() || change.start < part.range.end;
    let first = changes.partition_point(|change| !is_after(change));
    let changes = changes.iter().skip(first).take_while(is_before).cloned().collect();
    let root = old.as_ref().map(|old| old.root).unwrap_or_default();
    Order { part: Part { root, ..part }, is_update: old.is_some(), changes }
}
