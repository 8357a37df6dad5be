//! Expires the histories of the accounts, so that an idle account also gives its space back.
//!
//! Each node handles the shards that it leads, with its own settings. They reach the other replicas
//! in the commands.

use crate::session::blocking;
use crate::{Error, MailStore};
use estafette_mailbox::{AccountRef, AccountState, Action, HistoryAction, HistoryOutcome, Response, read};
use estafette_storage::now_ms;
use estafette_types::ShardId;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The interval between checks of the leaderships.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// The longest interval between two scans of a shard.
const SCAN_INTERVAL: Duration = Duration::from_secs(3600);
/// The most commands for one account in a scan. They cover a history that is at its limits.
const BATCHES_MAX: usize = 1024;

impl MailStore {
    /// Drops what has outlived `storage.history_retention`, until the task is aborted.
    pub async fn expire_histories(self: Arc<Self>) {
        let retention = self.locator().history_retention();
        let interval = if retention.is_zero() { SCAN_INTERVAL } else { retention.min(SCAN_INTERVAL) };
        let mut scanned: BTreeMap<ShardId, Instant> = BTreeMap::new();
        loop {
            tokio::time::sleep(POLL_INTERVAL).await;
            for shard in self.shards.all() {
                if self.leads(shard) && scanned.get(&shard).is_none_or(|at| at.elapsed() >= interval) {
                    scanned.insert(shard, Instant::now());
                    if let Err(error) = self.expire_shard(shard).await {
                        tracing::warn!(%shard, %error, "cannot expire deleted mail, will retry");
                    }
                }
            }
        }
    }

    pub(crate) fn leads(&self, shard: ShardId) -> bool {
        self.shards.group(shard).is_ok_and(|group| group.is_leader())
    }

    pub(crate) async fn expire_shard(&self, shard: ShardId) -> Result<(), Error> {
        self.shards.read_barrier(shard).await?;
        let mut after = None;
        while self.leads(shard) {
            let store = self.store.clone();
            let Some(found) = blocking(move || Ok(read::next_account(&store, shard, after)?)).await? else {
                break;
            };
            after = Some(found.at.account);
            if found.state == AccountState::Live
                && let Err(error) = self.expire_account(found.at).await
            {
                tracing::warn!(account = found.at.account.0, %error, "cannot expire deleted mail, will retry");
            }
        }
        Ok(())
    }

    async fn expire_account(&self, at: AccountRef) -> Result<(), Error> {
        let (store, retention) = (self.store.clone(), self.locator().retention(at.account));
        if !blocking(move || Ok(retention.is_exceeded(&store, at, now_ms())?)).await? {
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
