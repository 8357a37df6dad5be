//! Takes a backup, by reading all rows or only those that have changed since another backup.
//!
//! Invariants:
//! - The snapshots of all shards are taken first, while no account changes its shard, so the backup
//!   has each account exactly once.
//! - An account that awaits its data keeps its part of an earlier backup, so no prune deletes that data.

use crate::Error;
use crate::format::{Id, Manifest, Part};
use crate::order::Lineage;
use crate::repository::CONTINUOUS;
use crate::run::{Run, random};
use crate::source::{Cursor, Followed, Keys, Live, Snapshot};
use crate::tree::{Lost, Saver, Tree};
use estafette_directory::{Directory, ShardMove, StoreRows};
use estafette_mailbox::{AccountRef, AccountRow, backup};
use estafette_raft::{GroupId, is_installing};
use estafette_storage::Family;
use estafette_types::{AccountId, ShardId};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

/// The number of attempts to find a moment at which no shard move starts or ends.
const ATTEMPTS_MAX: usize = 50;

/// The origin of a backup.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Occasion {
    Request,
    Night,
    /// Nothing is written unless a row has changed.
    Continuous,
}

/// A shard, or `None` for the groups that every node has.
type Group = Option<ShardId>;
type Placement = (Vec<ShardId>, Option<u64>, Vec<ShardMove>);

/// The place of a part in the table of contents.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Slot {
    Range(Group, usize),
    Account(AccountRef),
}

#[derive(PartialEq)]
struct Owner {
    name: String,
    created_ms: u64,
    awaits_data: bool,
}

/// The facts that a backup needs from the directory.
#[derive(Default)]
struct Catalogue {
    placement: Placement,
    owners: BTreeMap<AccountRef, Owner>,
}

#[derive(Clone)]
struct Saved {
    part: Part,
    messages: u64,
    bytes: u64,
}

/// A backup from which the next one can start. The default stands for none.
#[derive(Clone, Default)]
pub(crate) struct Base {
    pub(crate) manifest: Manifest,
    /// Unreadable blobs. The next backup reads all rows of their parts again.
    pub(crate) lost: Lost,
    /// Whether the next pass writes a manifest even if no row has changed.
    pub(crate) needs_successor: bool,
    cursors: BTreeMap<Group, Cursor>,
    catalogue: Arc<Catalogue>,
    parts: Arc<BTreeMap<Slot, Saved>>,
}

fn placement(directory: &Directory) -> Placement {
    (directory.shards().to_vec(), directory.last_shard_move(), directory.shard_moves().copied().collect())
}

impl Catalogue {
    fn of(directory: &Directory) -> Catalogue {
        let owners = directory.kept_accounts().filter_map(|account| {
            let name = directory.address_or_username(&account);
            let awaits_data = directory.awaits_data(account.id);
            let at = AccountRef { shard: account.shard?, account: account.id };
            Some((at, Owner { name, created_ms: account.created_ms, awaits_data }))
        });
        Catalogue { placement: placement(directory), owners: owners.collect() }
    }

    /// The accounts of a shard that can have rows in a key range.
    fn within(&self, shard: ShardId, keys: &Keys) -> impl Iterator<Item = AccountRef> {
        let first = backup::account_of(&keys.start).unwrap_or(AccountRef { shard, account: AccountId(0) });
        let accounts = self.owners.range(first..).map(|(at, _)| *at);
        accounts.take_while(move |at| backup::account_range(*at).start < keys.end)
    }
}

impl Owner {
    fn tree(&self, at: AccountRef) -> Tree {
        let account = Some((at.account.0, self.created_ms));
        Tree::new(self.name.clone(), Family::Row, backup::account_range(at), account)
    }
}

/// The whole cluster at one moment.
struct Moment {
    catalogue: Arc<Catalogue>,
    groups: Vec<(Group, Followed)>,
}

fn moment(live: &Live, base: &Base) -> Result<Moment, Error> {
    let peers = live.mail.peers();
    let since = |group: Group| base.cursors.get(&group).copied();
    for _ in 0..ATTEMPTS_MAX {
        live.wait(peers.directory_barrier())??;
        let (view, own) = live.follow_own(since(None))?;
        let before = placement(&peers.directory().read());
        let has_same_directory = own.ranges.first().is_some_and(|range| range.changes.is_empty());
        let mut groups = vec![(None, own)];
        for shard in before.0.iter().copied() {
            groups.push((Some(shard), live.follow(shard, since(Some(shard)))?));
        }
        live.wait(peers.directory_barrier())??;
        if before != placement(&peers.directory().read()) || is_installing(&view, GroupId::CONTROL)? {
            continue;
        }
        let catalogue = match has_same_directory {
            true => Arc::clone(&base.catalogue),
            false => Arc::new(Catalogue::of(&Directory::load(&StoreRows(&view))?)),
        };
        if before == catalogue.placement && !is_installing(&view, GroupId::SHARED_STATE)? {
            return Ok(Moment { catalogue, groups });
        }
    }
    Err(Error::Invalid("accounts are moving between shards without a pause; try again".to_owned()))
}

/// Takes the backup of a job, and makes it the new `base`. The nightly backup reads all rows, so that it
/// does not depend on an earlier one being right.
pub(crate) fn create(run: &mut Run, live: &Live, occasion: Occasion, base: &mut Base) -> Result<(), Error> {
    let _lock = run.lock(false)?;
    let backups = run.repository.backups()?;
    let lineage = Lineage::of(&backups);
    let readable = backups.into_iter().filter_map(|found| found.manifest.ok());
    let earlier = readable.map(|manifest| manifest.id.into_bytes()).collect();
    if occasion == Occasion::Night || !run.cache.is_complete(&base.manifest.parts, &earlier)? {
        *base = Base::default();
    }
    *base = save(run, live, occasion, base, &lineage, earlier)?;
    crate::heal::report_lost(run, live, std::mem::take(&mut base.lost));
    run.conclude("the backup was saved, but lacks messages that cannot be read")
}

/// Begins the manifest of a backup that starts now.
pub(crate) fn new_manifest(live: &Live, occasion: Occasion) -> Result<Manifest, Error> {
    let time_ms = live.now_ms();
    let time = humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_millis(time_ms)).to_string();
    let suffix = if occasion == Occasion::Continuous { CONTINUOUS } else { "" };
    let source = live.mail.directory().data_key().derive("backup source");
    Ok(Manifest {
        source: source.first_chunk().map_or(0, |bytes| u64::from_be_bytes(*bytes)),
        id: format!("{}-{}{suffix}", time.replace(['-', ':'], ""), hex::encode(random::<3>()?)),
        time_ms,
        scheduled: occasion == Occasion::Night,
        store_format: estafette_storage::FORMAT.into(),
        data_key: live.mail.directory().data_key().clone(),
        ..Manifest::default()
    })
}

/// Takes a backup. The caller holds the lock, and knows that the repository has all of `base`.
pub(crate) fn save(
    run: &mut Run,
    live: &Live,
    occasion: Occasion,
    base: &Base,
    lineage: &Lineage,
    earlier: BTreeSet<Vec<u8>>,
) -> Result<Base, Error> {
    let mut manifest = new_manifest(live, occasion)?;
    let Moment { catalogue, groups } = moment(live, base)?;
    let id = |group: Group| group.map_or(GroupId::CONTROL, |shard| GroupId::shard(shard.0));
    manifest.positions = groups.iter().map(|(group, followed)| (id(*group), followed.applied)).collect();
    manifest.cluster = live.mail.directory().read().cluster().map(|cluster| cluster.id);
    lineage.place(&mut manifest);
    let cursors = groups.iter().map(|(group, followed)| (*group, followed.cursor)).collect();
    let is_changed = groups.iter().flat_map(|(_, one)| &one.ranges).any(|range| !range.changes.is_empty());
    let is_changed = is_changed || !base.lost.is_empty();
    if !is_changed && occasion == Occasion::Continuous && !base.needs_successor {
        return Ok(Base { cursors, ..base.clone() });
    }
    let mut parts = Arc::clone(&base.parts);
    let mut altered = BTreeSet::new();
    if !Arc::ptr_eq(&catalogue, &base.catalogue) {
        altered = follow_directory(run, &base.catalogue, &catalogue, Arc::make_mut(&mut parts))?;
    }
    let mut saver = Saver::new(run, manifest);
    saver.earlier = earlier;
    if is_changed {
        let parts = Arc::make_mut(&mut parts);
        altered.extend(forget_incomplete(&base.lost, &catalogue, parts));
        for (group, followed) in groups {
            let from = &followed.snapshot;
            Update { saver: &mut saver, catalogue: &catalogue, parts, from }
                .group(group, &followed, &altered)?;
        }
        saver.contents(&Vec::from_iter(parts.values().map(|saved| &saved.part)))?;
        for saved in parts.values().filter(|saved| saved.part.account.is_some()) {
            saver.manifest.accounts += 1;
            saver.manifest.messages += saved.messages;
            saver.manifest.bytes += saved.bytes;
        }
    } else {
        let Manifest { accounts, messages, bytes, parts, .. } = base.manifest;
        saver.manifest = Manifest { accounts, messages, bytes, parts, ..saver.manifest };
    }
    let manifest = saver.manifest.clone();
    let lost = saver.write_manifest()?;
    Ok(Base { manifest, lost, needs_successor: false, cursors, catalogue, parts })
}

/// Removes the parts that lack blobs, so that they are read again. Returns their accounts.
fn forget_incomplete(
    lost: &Lost,
    catalogue: &Catalogue,
    parts: &mut BTreeMap<Slot, Saved>,
) -> Vec<AccountRef> {
    let names = BTreeSet::from_iter(lost.iter().map(|(name, _)| name));
    let mut accounts = Vec::new();
    parts.retain(|slot, saved| match slot {
        _ if !names.contains(&saved.part.name) => true,
        Slot::Account(at) if catalogue.owners.get(at).is_some_and(|owner| owner.awaits_data) => true,
        Slot::Account(at) => {
            accounts.push(*at);
            false
        }
        Slot::Range(..) => false,
    });
    accounts
}

/// Brings the parts in line with a changed directory. Returns the accounts that are new or differ.
fn follow_directory(
    run: &mut Run,
    old: &Catalogue,
    new: &Catalogue,
    parts: &mut BTreeMap<Slot, Saved>,
) -> Result<BTreeSet<AccountRef>, Error> {
    let awaits =
        |catalogue: &Catalogue, at: &AccountRef| catalogue.owners.get(at).map(|owner| owner.awaits_data);
    parts.retain(|slot, _| !matches!(slot, Slot::Account(at) if awaits(old, at) != awaits(new, at)));
    let altered = new.owners.iter().filter(|(at, owner)| old.owners.get(*at) != Some(*owner));
    let awaiting = altered.clone().filter(|(_, owner)| owner.awaits_data);
    let mut wanted: BTreeMap<_, _> =
        awaiting.map(|(at, owner)| ((at.account.0, owner.created_ms), *at)).collect();
    let backups = if wanted.is_empty() { Vec::new() } else { run.repository.backups()? };
    if !backups.is_empty() {
        run.cache.sync(&run.repository)?;
    }
    for manifest in backups.into_iter().filter_map(|found| found.manifest.ok()) {
        if wanted.is_empty() || crate::run::require_format(&manifest).is_err() {
            break;
        }
        let found = match run.parts(&manifest) {
            Err(error) if error.is_damage() => continue,
            found => found?,
        };
        for part in found {
            let Some(at) = part.account.and_then(|account| wanted.remove(&account)) else { continue };
            let part = Part { range: backup::account_range(at), ..part };
            parts.insert(Slot::Account(at), Saved { part, messages: 0, bytes: 0 });
        }
    }
    Ok(altered.map(|(at, _)| *at).collect())
}

/// Updates the parts of one group.
struct Update<'a, 'run> {
    saver: &'a mut Saver<'run>,
    catalogue: &'a Catalogue,
    parts: &'a mut BTreeMap<Slot, Saved>,
    from: &'a Snapshot,
}

impl<'a> Update<'a, '_> {
    fn group(
        &mut self,
        group: Group,
        followed: &Followed,
        altered: &BTreeSet<AccountRef>,
    ) -> Result<(), Error> {
        for (number, range) in followed.ranges.iter().enumerate() {
            let catalogue = self.catalogue;
            let changes = range.changes.as_slice();
            let name = match (group, range.family) {
                (Some(shard), Family::Row) if changes.first() == Some(&range.keys) => {
                    self.all_accounts(shard, &range.keys)?;
                    continue;
                }
                (Some(shard), Family::Row) => {
                    let changed = changes.iter().flat_map(|keys| catalogue.within(shard, keys));
                    let altered = altered.iter().copied().filter(|at| at.shard == shard);
                    BTreeSet::from_iter(changed.chain(altered))
                        .into_iter()
                        .try_for_each(|at| self.account(at, changes))?;
                    continue;
                }
                _ if changes.is_empty() && self.parts.contains_key(&Slot::Range(group, number)) => continue,
                (Some(shard), Family::Queue) => format!("the queue of shard {shard}"),
                (Some(shard), _) => format!("the records of shard {shard}"),
                (None, Family::Directory) => "the directory".to_owned(),
                (None, _) => "the shared state".to_owned(),
            };
            let slot = Slot::Range(group, number);
            let tree = Tree::new(name, range.family, range.keys.clone(), None);
            let old = self.take(slot);
            let part = self.saver.update(self.from, tree, old, changes)?;
            self.parts.insert(slot, Saved { part, messages: 0, bytes: 0 });
        }
        Ok(())
    }

    fn take(&mut self, slot: Slot) -> Option<Id> {
        self.parts.remove(&slot).map(|saved| saved.part.root)
    }

    /// Returns `None` unless the account's rows in this shard are to be saved.
    fn owner(&self, at: AccountRef) -> Option<&'a Owner> {
        self.catalogue.owners.get(&at).filter(|owner| !owner.awaits_data)
    }

    fn insert(&mut self, at: AccountRef, row: &AccountRow, part: Part) {
        self.parts.insert(Slot::Account(at), Saved { part, messages: row.messages, bytes: row.bytes });
    }

    fn account(&mut self, at: AccountRef, changes: &[Keys]) -> Result<(), Error> {
        let Some(owner) = self.owner(at) else { return Ok(()) };
        let old = self.take(Slot::Account(at));
        let mut row = None;
        self.from.scan(Family::Row, backup::head_range(at), &mut |key, value| {
            row = backup::complete_account(key, value);
            Ok(())
        })?;
        if let Some(row) = row {
            let part = self.saver.update(self.from, owner.tree(at), old, changes)?;
            self.insert(at, &row, part);
        }
        Ok(())
    }

    /// Reads a shard in one scan, which needs few requests if another node has the shard.
    fn all_accounts(&mut self, shard: ShardId, keys: &Keys) -> Result<(), Error> {
        let catalogue = self.catalogue;
        let from = self.from;
        for at in catalogue.within(shard, keys) {
            if self.owner(at).is_some() {
                self.take(Slot::Account(at));
            }
        }
        let mut current = None;
        let mut open = None;
        from.scan(Family::Row, keys.clone(), &mut |key, value| {
            let at = backup::account_of(key);
            if std::mem::replace(&mut current, at) != at {
                self.close(open.take())?;
                open = at.and_then(|at| {
                    Some((at, backup::complete_account(key, value)?, self.owner(at)?.tree(at)))
                });
            }
            open.as_mut().map_or(Ok(()), |(_, _, tree)| self.saver.row(from, tree, key, value))
        })?;
        self.close(open)
    }

    fn close(&mut self, open: Option<(AccountRef, AccountRow, Tree)>) -> Result<(), Error> {
        if let Some((at, row, tree)) = open {
            let part = self.saver.finish(self.from, tree)?;
            self.insert(at, &row, part);
        }
        Ok(())
    }
}
