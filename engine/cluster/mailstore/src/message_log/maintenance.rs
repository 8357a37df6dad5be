//! Expires old days of the message log, and removes deleted accounts from it.
//!
//! The leader of each shard does both, after every change of the directory and at intervals. The
//! work that is due follows from the rows, so a new leader resumes it.

use crate::MailStore;
use estafette_message_log::{Command, accounts, due_expiry};
use estafette_node::job::{Done, Due, Job, JobResult, Jobs, NotDue};
use estafette_types::{AccountId, ShardId};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The interval between checks of the leaderships and of the directory's revision.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The longest interval between two rounds in a shard.
const ROUND_INTERVAL: Duration = Duration::from_secs(600);
/// The pause after a scan of the accounts, as a multiple of its duration.
const PAUSE_FACTOR: u32 = 20;

pub(super) fn start(mail: &Arc<MailStore>, jobs: &mut Jobs) {
    let job = Job::every("message-log-expiry", POLL_INTERVAL);
    jobs.add_per_shard(job, mail, |mail, shard, due| Box::pin(round(mail, shard, due)));
}

async fn round(mail: Arc<MailStore>, shard: ShardId, due: &mut Due<(u64, bool)>) -> JobResult {
    let is_confirmed = mail.peers.confirmed_time_ms().is_some();
    if !due.begin((mail.directory().revision(), is_confirmed), ROUND_INTERVAL) {
        return Ok(NotDue);
    }
    let shards = &mail.shards;
    // Deleted accounts are removed even while the time is in doubt.
    while let Some(now_ms) = mail.peers.confirmed_time_ms() {
        let view = mail.store.view();
        let settings = shards.recorder().settings();
        let due = estafette_raft::blocking(&mail.store, move || due_expiry(&view, shard, &settings, now_ms));
        let Some(command) = due.await?? else { break };
        shards.log(shard, &command, shards.deadline()).await?;
    }
    let view = mail.store.view();
    let began = Instant::now();
    let listed = estafette_raft::blocking(&mail.store, move || accounts(&view, shard));
    let mut deleted = listed.await??;
    let is_unknown = |account: &AccountId| !mail.directory().read().is_kept(*account);
    deleted.retain(is_unknown);
    tokio::time::sleep(began.elapsed() * PAUSE_FACTOR).await;
    if !deleted.is_empty() {
        // This node's directory may lack an account that was just created.
        mail.peers.directory_barrier().await?;
        // Later events of queued mail would have no record of their owner, so nothing would remove them.
        let senders = mail.queued_senders(shard).await?;
        deleted.retain(|account| !senders.contains(account));
    }
    for account in deleted.into_iter().filter(is_unknown) {
        while shards.log(shard, &Command::Forget(account), shards.deadline()).await? {}
    }
    Ok(Done)
}
