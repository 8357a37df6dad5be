//! Expires old days of the message log, and removes deleted accounts from it.
//!
//! The leader of each shard does both, after every change of the directory and at intervals. The
//! work that is due follows from the rows, so a new leader resumes it.

use crate::{Error, MailStore};
use estafette_message_log::{Command, accounts, due_expiry};
use estafette_storage::now_ms;
use estafette_types::{AccountId, ShardId};
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The interval between checks of the leaderships and of the directory's revision.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The longest interval between two rounds in a shard.
const ROUND_INTERVAL: Duration = Duration::from_secs(600);
/// The pause after a scan of the accounts, as a multiple of its duration.
const PAUSE_FACTOR: u32 = 20;

pub(super) async fn run(mail: Arc<MailStore>) {
    let mut done: BTreeMap<ShardId, (u64, Instant)> = BTreeMap::new();
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let revision = mail.directory().revision();
        let leads = |shard: &ShardId| mail.shards.group(*shard).is_ok_and(|group| group.is_leader());
        let led: Vec<ShardId> = mail.shards.all().into_iter().filter(leads).collect();
        done.retain(|shard, (of, at)| {
            led.contains(shard) && *of == revision && at.elapsed() < ROUND_INTERVAL
        });
        for shard in led {
            let Entry::Vacant(due) = done.entry(shard) else { continue };
            due.insert((revision, Instant::now()));
            if let Err(error) = round(&mail, shard).await {
                tracing::warn!(%shard, %error, "maintenance of the message log failed, will retry");
            }
        }
    }
}

async fn round(mail: &MailStore, shard: ShardId) -> Result<(), Error> {
    let shards = &mail.shards;
    loop {
        let (view, settings) = (mail.store.view(), shards.recorder().settings());
        let due =
            estafette_raft::blocking(&mail.store, move || due_expiry(&view, shard, &settings, now_ms()));
        // The task fails only by a panic, which has been logged.
        let Some(command) = due.await.unwrap_or(Ok(None))? else { break };
        shards.log(shard, &command, shards.deadline()).await?;
    }
    let (view, began) = (mail.store.view(), Instant::now());
    let listed = estafette_raft::blocking(&mail.store, move || accounts(&view, shard));
    let mut deleted = listed.await.unwrap_or(Ok(Vec::new()))?;
    let is_unknown = |account: &AccountId| !mail.directory().read().is_kept(*account);
    deleted.retain(is_unknown);
    tokio::time::sleep(began.elapsed() * PAUSE_FACTOR).await;
    if !deleted.is_empty() {
        // This node's directory may lack an account that was just created.
        mail.peers.directory_barrier().await?;
    }
    for account in deleted.into_iter().filter(is_unknown) {
        while shards.log(shard, &Command::Forget(account), shards.deadline()).await? {}
    }
    Ok(())
}
