//! Carries forward from earlier backups what a new one cannot read, so that no prune deletes it.
//!
//! That is the shards without a quorum, and the accounts that await their data. An account is found by its
//! ID, in whichever shard it was then, and is listed under the shard that the directory names now.

use crate::Error;
use crate::contents::{Catalogue, Parts, Slot};
use crate::format::{LogPosition, Manifest, Part};
use crate::refill::shard_ranges;
use crate::run::{Run, require_format};
use estafette_mailbox::{AccountRef, backup};
use estafette_raft::GroupId;
use estafette_types::ShardId;
use std::collections::{BTreeMap, BTreeSet};

/// What a new backup lacks.
pub(crate) struct Gaps<'a> {
    pub(crate) catalogue: &'a Catalogue,
    /// The accounts that are new in their shards, or whose records have changed.
    pub(crate) altered: &'a BTreeSet<AccountRef>,
    /// The shards that cannot be read.
    pub(crate) missing: &'a BTreeSet<ShardId>,
    /// The newest backup, if the parts at hand are its own.
    pub(crate) previous: Option<&'a Manifest>,
}

impl Gaps<'_> {
    /// Adds the latest saved state of the gaps to `parts`, and records the missing shards in `manifest`.
    pub(crate) fn fill(
        &self,
        run: &mut Run,
        manifest: &mut Manifest,
        parts: &mut Parts,
    ) -> Result<(), Error> {
        let mut shards = BTreeSet::new();
        for shard in self.missing.iter().copied() {
            match self.previous.filter(|previous| previous.missing_shards.contains_key(&shard.0)) {
                Some(previous) => take_over(previous, shard, manifest),
                None => {
                    manifest.missing_shards.insert(shard.0, 0);
                    shards.insert(shard);
                }
            }
        }
        parts.retain(|slot, _| slot.group().is_none_or(|shard| !shards.contains(&shard)));
        let mut accounts = self.accounts(&shards, parts);
        if accounts.is_empty() && shards.is_empty() {
            return Ok(());
        }
        let backups = run.repository.backups()?;
        run.cache.sync(&run.repository)?;
        for earlier in backups.into_iter().filter_map(|found| found.manifest.ok()) {
            if (accounts.is_empty() && shards.is_empty()) || require_format(&earlier).is_err() {
                break;
            }
            let found = match run.parts(&earlier) {
                Err(error) if error.is_damage() => continue,
                found => found?,
            };
            for shard in shards
                .extract_if(.., |shard| has_shard(&earlier, *shard, manifest.source))
                .collect::<Vec<_>>()
            {
                take_over(&earlier, shard, manifest);
                parts.extend(ranges_of(shard, &found));
            }
            for part in found {
                let Some(at) = part.account.and_then(|account| accounts.remove(&account)) else { continue };
                parts.insert(Slot::Account(at), Part { range: backup::account_range(at), ..part });
            }
        }
        Ok(())
    }

    /// The accounts to look for, by ID and creation time. `shards` have lost all their parts.
    fn accounts(&self, shards: &BTreeSet<ShardId>, parts: &Parts) -> BTreeMap<(u64, u64), AccountRef> {
        let of_shard = |shard: &ShardId| {
            Vec::from_iter(self.catalogue.within(*shard, &estafette_mailbox::shard_range(*shard)))
        };
        let candidates = shards.iter().flat_map(of_shard).chain(self.altered.iter().copied());
        let wanted = candidates.filter_map(|at| {
            let owner = self.catalogue.owners.get(&at)?;
            let is_unreadable = owner.awaits_data || self.missing.contains(&at.shard);
            let is_wanted = is_unreadable && !parts.contains_key(&Slot::Account(at));
            is_wanted.then_some(((at.account.0, owner.created_ms), at))
        });
        wanted.collect()
    }
}

/// Whether a backup of the cluster `source` has a state of the shard.
pub(crate) fn has_shard(backup: &Manifest, shard: ShardId, source: u64) -> bool {
    backup.source == source && backup.positions.keys().any(|group| group.shard_number() == Some(shard.0))
}

/// Gives `manifest` the time and the log position that a shard has in an `earlier` backup.
fn take_over(earlier: &Manifest, shard: ShardId, manifest: &mut Manifest) {
    manifest.missing_shards.insert(shard.0, earlier.time_of(shard).unwrap_or(0));
    manifest.positions.extend(position_in(earlier, shard, manifest.cluster));
}

/// The group and the log position of a shard in a backup, as the replicas of `cluster` must see them. The logs
/// of another cluster cannot be compared with theirs, so its state counts as the earliest.
pub(crate) fn position_in(
    backup: &Manifest,
    shard: ShardId,
    cluster: Option<[u8; 16]>,
) -> Option<(GroupId, LogPosition)> {
    let (group, position) =
        backup.positions.iter().find(|(group, _)| group.shard_number() == Some(shard.0))?;
    let earliest = (GroupId::shard(shard.0), LogPosition::default());
    Some(if backup.cluster == cluster { (*group, *position) } else { earliest })
}

/// Selects the parts of a shard that belong to no account.
fn ranges_of(shard: ShardId, parts: &[Part]) -> Vec<(Slot, Part)> {
    let ranges = shard_ranges(&[shard]).into_iter().enumerate();
    let found = ranges.filter_map(|(number, (family, keys))| {
        let part = parts.iter().find(|part| part.range == keys && part.family() == Some(family))?;
        Some((Slot::Range(Some(shard), number), part.clone()))
    });
    found.collect()
}

/// Names each shard that a backup could not read, and says what the backup has of it.
pub(crate) fn describe(manifest: &Manifest) -> impl Iterator<Item = (String, String)> {
    manifest.missing_shards.keys().map(|shard| {
        let state = match manifest.time_of(ShardId(*shard)) {
            Some(time_ms) => {
                let time = crate::run::describe_time(time_ms);
                format!("was unavailable, so this backup has its state of {time}")
            }
            None => "was unavailable, and is in no backup".to_owned(),
        };
        (format!("shard {shard}"), state)
    })
}
