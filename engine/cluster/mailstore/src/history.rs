//! Expires the histories of the accounts, so that an idle account also gives its space back.
//!
//! Each node handles the shards that it leads, with its own settings. They reach the other replicas
//! in the commands.

use crate::session::blocking;
use crate::{Error, MailStore};
use estafette_mailbox::{AccountRef, AccountState, Action, HistoryAction, HistoryOutcome, Response, read};
use estafette_node::job::{Done, Due, Job, JobResult, Jobs, NotDue, Postponed};
use estafette_types::ShardId;
use std::sync::Arc;
use std::time::Duration;

/// The interval between checks of the leaderships.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// The longest interval between two scans of a shard.
const SCAN_INTERVAL: Duration = Duration::from_secs(3600);
/// The most commands for one account in a scan. They cover a history that is at its limits.
const BATCHES_MAX: usize = 1024;

impl MailStore {
    pub(crate) fn start_history_expiry(self: &Arc<Self>, jobs: &mut Jobs) {
        let job = Job::every("history-expiry", POLL_INTERVAL);
        jobs.add_per_shard(job, self, |mail, shard, due| Box::pin(mail.expire_if_due(shard, due)));
    }

    /// Drops what has outlived `storage.history_retention`.
    async fn expire_if_due(self: Arc<Self>, shard: ShardId, due: &mut Due) -> JobResult {
        if self.peers.confirmed_time_ms().is_none() {
            return Ok(Postponed);
        }
        let retention = self.locator().history_retention();
        if !due.begin((), if retention.is_zero() { SCAN_INTERVAL } else { retention.min(SCAN_INTERVAL) }) {
            return Ok(NotDue);
        }
        match self.expire_shard(shard).await? {
            0 => Ok(Done),
            failed => Err(format!("cannot expire the deleted mail of {failed} accounts; see the log").into()),
        }
    }

    /// Returns the number of accounts that failed.
    pub(crate) async fn expire_shard(&self, shard: ShardId) -> Result<u64, Error> {
        self.shards.read_barrier(shard).await?;
        let mut after = None;
        let mut failed = 0;
        while self.shards.leads(shard) {
            let store = self.store.clone();
            let Some(found) = blocking(move || Ok(read::next_account(&store, shard, after)?)).await? else {
                break;
            };
            after = Some(found.at.account);
            if found.state == AccountState::Live
                && let Err(error) = self.expire_account(found.at).await
            {
                tracing::warn!(account = found.at.account.0, %error, "cannot expire deleted mail, will retry");
                failed += 1;
            }
        }
        Ok(failed)
    }

    async fn expire_account(&self, at: AccountRef) -> Result<(), Error> {
        let Some(now_ms) = self.peers.confirmed_time_ms() else { return Ok(()) };
        self.check_legal_hold(at).await?;
        let store = self.store.clone();
        let retention = self.locator().retention(at.account);
        if !blocking(move || Ok(retention.is_exceeded(&store, at, now_ms)?)).await? {
            return Ok(());
        }
        for _ in 0..BATCHES_MAX {
            let (_, response) = self.execute(at, Action::History(HistoryAction::Expire), Vec::new()).await?;
            if !matches!(response, Response::History(HistoryOutcome { more: true, .. })) {
                break;
            }
        }
        Ok(())
    }
}
