//! Makes the first replica of a shard's new group, on a running node where that shard is closed.
//!
//! The rows are changed outside any log. The new log then starts purged, so that all other members get a
//! snapshot. Until the directory records the end, no node
//! opens the group, and a repeated attempt merely widens the margins.

use crate::refill::{erasures_since_ms, verify_shards};
use crate::repository::LATEST;
use crate::run::{Progress, Run};
use crate::{Backups, Error, Refill};
use estafette_api_types as wire;
use estafette_directory::{
    Change, HostingChange, Identities, Identity, RebuildSource, ShardChange, StoreRows,
};
use estafette_mailbox::backup::{self, Reopening};
use estafette_mailbox::{AccountRef, AccountState, read};
use estafette_mailstore::MailStore;
use estafette_raft::{GroupId, Machine, recovery};
use estafette_storage::{Batch, Family, now_ms};
use estafette_types::{AccountId, ShardId};
use std::collections::BTreeSet;
use std::sync::Arc;

/// The most accounts in one change of the directory.
const MARKED_MAX: usize = 1_000;

/// One attempt.
pub(super) struct Seed {
    pub(super) backups: Arc<Backups>,
    pub(super) shard: ShardId,
    pub(super) generation: u16,
    pub(super) source: RebuildSource,
    pub(super) progress: Progress,
}

/// What the source has supplied.
#[derive(Default)]
struct Found {
    /// The time of its rows, in ms since 1970.
    state_ms: u64,
    /// The accounts that are as they were at that time, where some may have had no rows.
    accounts: BTreeSet<AccountId>,
    /// The names of the erasures since then.
    recalled: Vec<Identity>,
    /// The margins, if the repository has recorded them already.
    how: Option<Reopening>,
}

impl Seed {
    fn mail(&self) -> &MailStore {
        &self.backups.live.mail
    }

    /// This call blocks.
    pub(super) fn run(self) -> Result<(), Error> {
        // The directory of a node that has just started may name a rebuild that another has replaced.
        self.backups.live.wait(self.mail().peers().directory_barrier())??;
        let state = self.mail().directory().read().shard_state(self.shard);
        if state.generation != self.generation || state.rebuild.is_none() {
            return Err(Error::Invalid("another rebuild has replaced this one".to_owned()));
        }
        let found = match &self.source {
            RebuildSource::Survivor(generation) => self.take_survivor(*generation)?,
            RebuildSource::Backup(id) => self.read_backup(id.as_deref().unwrap_or(LATEST))?,
            RebuildSource::Nothing => self.clear().map(|()| Found::default())?,
            RebuildSource::Restore => {
                self.clear()?;
                let rows = crate::cluster_restore::write_rows(&self.backups, self.shard, &self.accounts())?;
                Found {
                    state_ms: rows.state_ms,
                    accounts: rows.accounts,
                    recalled: Vec::new(),
                    how: Some(rows.how),
                }
            }
        };
        fail::fail_point!("shard_rebuild::rows");
        self.reopen(&found)?;
        fail::fail_point!("shard_rebuild::margins");
        let store = self.mail().store();
        let group = GroupId::shard_in_generation(self.shard.0, self.generation);
        recovery::count_references(store, group, self.mail().shard_machine(self.shard).references())?;
        // A restore has placed all replicas. They vote from the start, so that new mail never has only one copy.
        let replicas = self.mail().directory().read().placement(self.shard);
        recovery::start_log_among(
            store,
            group,
            self.mail().peers().id(),
            &replicas,
            found.state_ms.min(now_ms()),
        )?;
        fail::fail_point!("shard_rebuild::log");
        self.mark_accounts(&found.accounts)?;
        fail::fail_point!("shard_rebuild::marks");
        let Found { state_ms, recalled, .. } = found;
        // A shard without rows has nothing to erase.
        let state_ms =
            if self.source == RebuildSource::Nothing { u64::MAX } else { erasures_since_ms(state_ms) };
        let end = ShardChange::EndRebuild { generation: self.generation, state_ms, recalled };
        self.change(Change::Shard(self.shard, end))
    }

    fn change(&self, change: Change) -> Result<(), Error> {
        self.backups.live.wait(self.mail().peers().system_change(change))??;
        Ok(())
    }

    /// The accounts that the directory places in the shard, each with its creation time.
    fn accounts(&self) -> Vec<(AccountRef, u64)> {
        let directory = self.mail().directory().read();
        let here = directory.kept_accounts().filter(|account| account.shard == Some(self.shard));
        here.map(|account| (AccountRef { shard: self.shard, account: account.id }, account.created_ms))
            .collect()
    }

    /// Deletes all rows and logs of the shard on this node.
    fn clear(&self) -> Result<(), Error> {
        let machine = self.mail().shard_machine(self.shard);
        for generation in 0..=self.generation {
            let group = GroupId::shard_in_generation(self.shard.0, generation);
            self.mail().peers().raft().discard(group, Some(&machine))?;
        }
        Ok(())
    }

    /// Applies the rest of the local log, which may hold acknowledged mail.
    fn take_survivor(&self, generation: u16) -> Result<Found, Error> {
        let mail = self.mail();
        let group = GroupId::shard_in_generation(self.shard.0, generation);
        let machine = Box::new(mail.shard_machine(self.shard));
        self.backups.live.wait(mail.peers().raft().apply_whole_log(group, machine))??;
        let replica = recovery::replicas(mail.store())?.into_iter().find(|replica| replica.group == group);
        let gone = || Error::Invalid("this node has lost its replica; begin the rebuild again".to_owned());
        let state_ms = replica.ok_or_else(gone)?.changed_ms;
        self.remove_strangers()?;
        let mut accounts = BTreeSet::new();
        let last_move_ms = mail.directory().read().last_shard_move();
        for (at, created_ms) in self.accounts() {
            let is_complete = match read::account(mail.store(), at)? {
                Some(row) => row.state.is_complete(),
                // An account that has moved here may have had mail that this replica has never received.
                None => last_move_ms.is_none_or(|time_ms| time_ms < created_ms),
            };
            if is_complete && !mail.directory().read().awaits_data(at.account) {
                accounts.insert(at.account);
            }
        }
        Ok(Found { state_ms, accounts, ..Found::default() })
    }

    /// Removes the accounts that have moved to another shard since the state of the survivor.
    fn remove_strangers(&self) -> Result<(), Error> {
        let store = self.mail().store();
        let mut after = None;
        while let Some(found) = read::next_account(store, self.shard, after)? {
            after = Some(found.at.account);
            let home =
                self.mail().directory().read().kept_account(found.at.account).and_then(|one| one.shard);
            if found.state == AccountState::Live && home.is_some_and(|home| home != self.shard) {
                let mut batch = Batch::new();
                batch.delete_range(Family::Row, backup::account_range(found.at));
                store.apply_batch(batch)?;
            }
        }
        Ok(())
    }

    fn read_backup(&self, id: &str) -> Result<Found, Error> {
        let mut found = Found::default();
        self.with_repository(|run| {
            // No prune may delete the backup meanwhile, even if a pass replaces it.
            let _lock = run.repository.lock(&run.owner, false)?;
            let manifest = run.select(Some(id))?;
            let absent = || Error::Invalid(format!("the backup {} does not have this shard", manifest.id));
            found.state_ms = manifest.time_of(self.shard).ok_or_else(absent)?;
            let former = self.mail().directory().read().former_shard_groups(self.shard);
            let raft = self.mail().peers().raft();
            if former.into_iter().any(|group| raft.has_log(group).unwrap_or(true)) {
                verify_shards(run, &manifest, &[self.shard])?;
            }
            self.clear()?;
            let accounts = Vec::from_iter(self.accounts().into_iter().map(|(at, _)| at));
            let wanted = Refill { store: self.mail().store(), shards: &[self.shard], accounts: &accounts };
            found.accounts = wanted.write(run, &manifest)?;
            let erasures = self.mail().directory().read().erasures_since(erasures_since_ms(found.state_ms));
            found.recalled = Identities::recall(&erasures, &StoreRows(&run.cache.store))?;
            Ok(())
        })?;
        Ok(found)
    }

    /// Runs `work` with an index of the repository that lasts only so long, beside all other jobs.
    fn with_repository(&self, work: impl FnOnce(&mut Run) -> Result<(), Error>) -> Result<(), Error> {
        let repository = self.backups.environment.open(&wire::BackupLocation::default())?;
        self.backups.recognize(&repository)?;
        let caches = self.backups.caches.join(format!("rebuild-{}", self.shard));
        let result = Run::with(repository, &caches, &self.progress, work);
        result.and(std::fs::remove_dir_all(&caches).map_err(Error::file(&caches)))
    }

    /// Records the margin for rows of the time `state_ms` in the repository, if there is one.
    fn reserve_margin(&self, state_ms: u64) -> Reopening {
        let mut how = Reopening::new(state_ms, now_ms(), false);
        match self
            .with_repository(|run| crate::margins::reserve(run, how, how.now_ms).map(|wider| how = wider))
        {
            Ok(()) | Err(Error::NotConfigured) => {}
            Err(error) => crate::run::left_out(&self.progress, "the record of this rebuild", error),
        }
        how
    }

    /// Gives the accounts their margins and a new epoch, and holds the queue.
    fn reopen(&self, found: &Found) -> Result<(), Error> {
        let store = self.mail().store();
        let accounts = Vec::from_iter(
            self.accounts().into_iter().filter(|(at, _)| found.accounts.contains(&at.account)),
        );
        let oldest_ms = accounts.iter().map(|(_, created_ms)| found.state_ms.max(*created_ms)).min();
        let how = found.how.unwrap_or_else(|| self.reserve_margin(oldest_ms.unwrap_or_else(now_ms)));
        for (at, _) in accounts {
            let mut tx = store.transaction();
            backup::reopen(&mut tx, at, how)?;
            store.apply(tx)?;
            let mut result = self.progress.lock();
            result.accounts += 1;
            result.messages += read::account(store, at)?.map_or(0, |row| row.messages);
        }
        self.progress.lock().held_queued =
            estafette_queue::backup::hold_all(store, self.shard, how.backup_ms)?;
        Ok(())
    }

    /// Lets exactly those accounts of the shard await their data that were not `found`.
    fn mark_accounts(&self, found: &BTreeSet<AccountId>) -> Result<(), Error> {
        let all = Vec::from_iter(self.accounts().into_iter().map(|(at, _)| at.account));
        for awaits in [true, false] {
            let is_wrong = |id: &AccountId| {
                found.contains(id) != awaits && self.mail().directory().read().awaits_data(*id) != awaits
            };
            for accounts in Vec::from_iter(all.iter().copied().filter(is_wrong)).chunks(MARKED_MAX) {
                self.change(Change::Hosting(HostingChange::AwaitData {
                    accounts: accounts.to_vec(),
                    awaits,
                }))?;
            }
        }
        Ok(())
    }
}
