//! Supplies a recovery or a rebuild with the shards that no survivor holds, or only in an older state.
//!
//! The survivors' directory decides which accounts exist and where, so an account that has moved since
//! the backup arrives in its present shard, and one that was purged does not return.

use crate::Error;
use crate::format::{Manifest, Node, Part};
use crate::rebuild::{Messages, remove, scope, write_blobs, write_rows};
use crate::run::Run;
use crate::source::Keys;
use crate::walk::Walk;
use estafette_directory::{Directory, Identities, StoreRows, TransactionRows};
use estafette_mailbox::{AccountRef, backup};
use estafette_mailstore::ShardMachine;
use estafette_raft::Machine;
use estafette_storage::{Family, Store, now_ms};
use estafette_types::{AccountId, ShardId};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The data that a recovery lacks.
pub struct Refill<'a> {
    /// The store, on which these shards are not open.
    pub store: &'a Store,
    /// The shards, which have no rows.
    pub shards: &'a [ShardId],
    /// The accounts that these shards should hold.
    pub accounts: &'a [AccountRef],
}

impl Refill<'_> {
    /// Writes the shards, and prepares the directory of a stopped node for them. Returns the accounts that are
    /// now as they were in the backup.
    pub(crate) fn run(&self, run: &mut Run, id: &str) -> Result<BTreeSet<AccountId>, Error> {
        let manifest = run.select(Some(id))?;
        let filled = self.write(run, &manifest)?;
        for shard in self.shards {
            run.progress.lock().held_queued +=
                estafette_queue::backup::hold_all(self.store, *shard, manifest.oldest_ms())?;
        }
        self.restart_erasures(run, &manifest)?;
        Ok(filled)
    }

    /// Writes the rows and blobs of the shards. Returns the accounts that are now as they were in the backup,
    /// where some may have had no rows. The directory of the backup stays in the store of the cache.
    pub(crate) fn write(&self, run: &Run, manifest: &Manifest) -> Result<BTreeSet<AccountId>, Error> {
        let all = run.parts(manifest)?;
        let mut walk = Walk::new(run);
        write_rows(&mut walk, all.get(..1).unwrap_or_default(), &run.cache.store, Messages::Now)?;
        if !walk.broken.is_empty() {
            return Err(Error::Problems(
                "the directory in this backup is damaged; choose another".to_owned(),
            ));
        }
        let then = Directory::load(&StoreRows(&run.cache.store))?;
        // A shard that was carried forward knows nothing of younger accounts.
        let was_read = |id: &AccountId| {
            let account = then.kept_account(*id);
            let carried = account.and_then(|account| manifest.missing_shards.get(&account.shard?.0));
            account.is_some_and(|account| carried.is_none_or(|time_ms| account.created_ms < *time_ms))
        };
        let known = self.accounts.iter().map(|at| at.account);
        let mut filled: BTreeSet<_> = known.filter(|id| was_read(id) && !then.awaits_data(*id)).collect();
        let parts = self.select(all);
        let mut walk = Walk::new(run);
        write_rows(&mut walk, &parts, self.store, Messages::Now)?;
        write_blobs(&mut walk, self.store)?;
        walk.report(&parts);
        for (number, part) in (0..).zip(&parts) {
            let account = part.account.map(|(id, _)| AccountId(id));
            if walk.broken.contains(&number) {
                remove(self.store, part)?;
                run.problem(&part.name, "cannot be restored");
                account.inspect(|id| _ = filled.remove(id));
            } else {
                filled.extend(account);
            }
        }
        Ok(filled)
    }

    fn restart_erasures(&self, run: &Run, manifest: &Manifest) -> Result<(), Error> {
        let mut tx = self.store.transaction();
        let since_ms = erasures_since_ms(manifest.oldest_ms());
        for (key, value) in Directory::load(&StoreRows(self.store))?.restarted_erasures(since_ms) {
            tx.put(Family::Directory, key, value);
        }
        self.store.apply(tx)?;
        let rows = StoreRows(self.store);
        let mut tx = self.store.transaction();
        let recalled = Directory::load(&rows)?.recall_erased_names(&StoreRows(&run.cache.store))?;
        Identities::store(recalled, now_ms(), &rows, &mut TransactionRows(&mut tx))?;
        Ok(self.store.apply(tx)?)
    }

    fn select(&self, parts: Vec<Part>) -> Vec<Part> {
        let homes: BTreeMap<u64, AccountRef> = self.accounts.iter().map(|at| (at.account.0, *at)).collect();
        let ranges = shard_ranges(self.shards);
        let place = |part: Part| match part.account {
            Some((id, _)) => Some(Part { range: backup::account_range(*homes.get(&id)?), ..part }),
            None => ranges.contains(&(part.family()?, part.range.clone())).then_some(part),
        };
        parts.into_iter().filter_map(place).collect()
    }
}

/// The time from which erasures must be repeated for rows of the time `state_ms`. Any erasure may have
/// followed a state from the future.
pub(crate) fn erasures_since_ms(state_ms: u64) -> u64 {
    if state_ms > now_ms() { 0 } else { state_ms }
}

/// The key ranges of shards, as their state machines number them.
pub(crate) fn shard_ranges(shards: &[ShardId]) -> Vec<(Family, Keys)> {
    let of = |shard: &ShardId| ShardMachine::new(*shard, Arc::default(), Arc::default()).ranges();
    shards.iter().flat_map(of).collect()
}

/// Returns a test whether a part belongs to one of `shards`.
pub(crate) fn is_part_of(shards: &[ShardId]) -> impl Fn(&Part) -> bool {
    let ranges = shard_ranges(shards);
    move |part| match part.account {
        Some(_) => scope(part).is_some_and(|shard| shards.contains(&ShardId(shard))),
        None => part.family().is_some_and(|family| ranges.contains(&(family, part.range.clone()))),
    }
}

/// Reads the directory of a backup, and all rows and blobs of `shards`. Fails at any damage.
pub(crate) fn verify_shards(run: &Run, manifest: &Manifest, shards: &[ShardId]) -> Result<(), Error> {
    let parts = run.parts(manifest)?;
    let mut walk = Walk::new(run);
    let is_wanted = is_part_of(shards);
    for (number, part) in (0..).zip(&parts).filter(|(number, part)| *number == 0 || is_wanted(part)) {
        walk.want_tree(number, &part.root)?;
    }
    walk.nodes(|walk, part, _, node| {
        let Node::Rows(rows) = node else { return Ok(()) };
        rows.iter().filter_map(|row| row.blob).try_for_each(|id| walk.want_blob(part, &id))
    })?;
    walk.blobs(|_, _| Ok(()))?;
    match walk.faults.is_empty() && walk.broken.is_empty() {
        true => Ok(()),
        false => Err(Error::corrupt(
            &manifest.id,
            "it lacks rows or messages, which `estafette backup verify` names",
        )),
    }
}
