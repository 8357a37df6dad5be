//! Orphan cleanup: finishes deletions and migrations that a crash or a leader change interrupted.
//!
//! An account is deleted from the directory first, and its rows are then removed in batches. So the
//! rows of any account that the directory does not keep must go. Likewise, a shard's migration
//! state follows from the directory ([`estafette_mailstore::AccountLocator::reconcile`]).
//!
//! The leader of a shard scans it after becoming leader, after the control group's leader changed,
//! and hourly.

use estafette_mailbox::AccountState;
use estafette_mailbox::read::{FoundAccount, next_account};
use estafette_mailstore::{Error, MailStore};
use estafette_raft::blocking;
use estafette_types::{AccountId, ShardId};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The interval between checks of the leaderships.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// The interval between the starts of two scans of a shard.
const SCAN_INTERVAL: Duration = Duration::from_secs(3600);

/// Scans the shards that this node leads, one at a time.
pub(crate) async fn run(mail: Arc<MailStore>) {
    let mut scanned: BTreeMap<ShardId, Instant> = BTreeMap::new();
    let mut control_leader = None;
    loop {
        let leader = mail.peers().control().group().status().leader;
        if leader.is_some() && control_leader != leader {
            (control_leader, scanned) = (leader, BTreeMap::new());
        }
        let leads = |shard: &ShardId| mail.shards().group(*shard).is_ok_and(|group| group.is_leader());
        let led: Vec<ShardId> = mail.shards().all().into_iter().filter(leads).collect();
        scanned.retain(|shard, _| led.contains(shard));
        for shard in led {
            if scanned.get(&shard).is_none_or(|at| at.elapsed() >= SCAN_INTERVAL) {
                scanned.insert(shard, Instant::now());
                scan(&mail, shard).await;
            }
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Checks every account of a shard once.
async fn scan(mail: &MailStore, shard: ShardId) {
    // The barrier keeps the scan from missing recent accounts. Without a leader, the local rows are
    // scanned.
    let _ = mail.shards().read_barrier(shard).await;
    let mut after = None;
    loop {
        match next(mail, shard, after).await {
            Ok(Some(found)) => {
                after = Some(found.at.account);
                if let Err(error) = clean_up(mail, found).await {
                    tracing::warn!(account = found.at.account.0, %error, "orphan cleanup failed for an account");
                }
            }
            Ok(None) => return,
            Err(error) => {
                return tracing::error!(shard = shard.0, %error, "orphan cleanup cannot list the accounts of a shard");
            }
        }
    }
}

async fn next(
    mail: &MailStore,
    shard: ShardId,
    after: Option<AccountId>,
) -> Result<Option<FoundAccount>, estafette_mailbox::Error> {
    let store = mail.store().clone();
    // The task fails only by a panic, which has been logged.
    blocking(mail.store(), move || next_account(&store, shard, after)).await.unwrap_or(Ok(None))
}

async fn clean_up(mail: &MailStore, found: FoundAccount) -> Result<(), Error> {
    let known = mail.peers().directory().read().is_kept(found.at.account);
    match found.state {
        AccountState::Gone | AccountState::Moved => Ok(()),
        AccountState::Live if known && found.unfinished => Ok(mail.locator().purge(found.at).await?),
        AccountState::Live if known => Ok(()),
        // `settle` waits for the directory, which may be behind the shard.
        _ => Ok(mail.locator().reconcile(found.at).await?),
    }
}
