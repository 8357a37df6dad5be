//! Carries the changes to users' histories to their shards, so that no delivery waits for them.
//!
//! Changes gather in memory for a few seconds, and a crash loses them. Decisions, imports and floods are
//! written at once. A shard that does not respond delays the others by at most [`WRITE_TIMEOUT`], and its
//! changes are kept for the next run.

use crate::SpamFilter;
use estafette_delivery::Acceptor;
use estafette_mailbox::{AccountRef, Action, Response, SENDER_CHANGES_MAX, SenderChange, SenderEvent};
use estafette_mailstore::Error;
use estafette_node::job::{Done, Job, JobResult, Jobs, Pause};
use estafette_types::{AccountId, ShardId};
use futures_util::future::join_all;
use parking_lot::Mutex;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::timeout;

/// How long changes gather unless one is urgent, and the pause after a run that has written some.
const GATHER_TIME: Duration = Duration::from_secs(5);
const WRITE_PAUSE: Duration = Duration::from_millis(50);
const RETRY_PAUSE: Duration = Duration::from_secs(1);
const WRITE_TIMEOUT: Duration = Duration::from_secs(3);
/// The number of concurrent commands for one shard. They share log entries.
const COMMANDS_AT_ONCE: usize = 64;
/// The most changes that wait, in all and for one account. Further ones are dropped. Urgent changes may
/// exceed both limits by as much again.
const WAITING_MAX: usize = 100_000;
const ACCOUNT_WAITING_MAX: usize = 2048;

/// The changes of one command.
type Batch = (AccountRef, Vec<SenderChange>);

/// The changes that are not written yet.
#[derive(Default)]
pub(crate) struct Changes {
    waiting: Mutex<Waiting>,
    /// The accounts that are to be told of a flood, each with one of its messages.
    floods: Mutex<HashMap<AccountId, [u8; 16]>>,
    wakeup: Arc<Notify>,
}

#[derive(Default)]
struct Waiting {
    by_account: HashMap<AccountId, Vec<SenderChange>>,
    count: usize,
}

impl Changes {
    /// Queues a change for an account's history.
    pub(super) fn push(&self, account: AccountId, change: SenderChange) {
        let is_urgent =
            !matches!(change, SenderChange::Event(_, SenderEvent::Delivered(_) | SenderEvent::Written));
        let factor = if is_urgent { 2 } else { 1 };
        let mut waiting = self.waiting.lock();
        let own = waiting.by_account.get(&account).map_or(0, Vec::len);
        if waiting.count >= factor * WAITING_MAX || own >= factor * ACCOUNT_WAITING_MAX {
            return crate::stats::count_lost(1);
        }
        waiting.count += 1;
        waiting.by_account.entry(account).or_default().push(change);
        if is_urgent {
            self.wakeup.notify_one();
        }
    }

    /// Has the owner of an account told that the delivery `message` was part of a flood.
    pub(super) fn report_flood(&self, account: AccountId, message: [u8; 16]) {
        let mut floods = self.floods.lock();
        if floods.len() < WAITING_MAX {
            floods.insert(account, message);
        }
        self.wakeup.notify_one();
    }

    /// Returns batches to the queue, ahead of the changes that have arrived since.
    fn put_back(&self, batches: Vec<Batch>) {
        let mut waiting = self.waiting.lock();
        for (at, changes) in batches.into_iter().rev() {
            waiting.count += changes.len();
            waiting.by_account.entry(at.account).or_default().splice(..0, changes);
        }
    }
}

pub(crate) fn start(spam_filter: &Arc<SpamFilter>, acceptor: Acceptor, jobs: &mut Jobs) {
    let job = Job::every("sender-history", Duration::ZERO)
        .woken_by(&spam_filter.changes.wakeup, GATHER_TIME)
        .backoff(RETRY_PAUSE, RETRY_PAUSE);
    jobs.add(job, &(Arc::clone(spam_filter), acceptor), |(spam_filter, acceptor)| async move {
        let written = spam_filter.write_waiting_changes().await;
        spam_filter.tell_of_floods(&acceptor).await?;
        written
    });
}

impl SpamFilter {
    async fn write_waiting_changes(&self) -> JobResult {
        let waiting = std::mem::take(&mut *self.changes.waiting.lock());
        if waiting.count == 0 {
            return Ok(Done);
        }
        let mut by_shard: BTreeMap<ShardId, Vec<Batch>> = BTreeMap::new();
        for (account, mut changes) in waiting.by_account {
            let Some(at) = self.mail.account_ref(account) else { continue };
            changes.dedup();
            // One command for each account in a run keeps its changes in order.
            if changes.len() > SENDER_CHANGES_MAX {
                self.changes.put_back(vec![(at, changes.split_off(SENDER_CHANGES_MAX))]);
                self.changes.wakeup.notify_one();
            }
            by_shard.entry(at.shard).or_default().push((at, changes));
        }
        // An unavailable shard has its own alerts, so it is no failure of this job.
        let shards = by_shard.into_values().map(|batches| self.write_batches(batches));
        let is_complete = join_all(shards).await.into_iter().all(|is_written| is_written);
        Ok(Pause(if is_complete { WRITE_PAUSE } else { RETRY_PAUSE }))
    }

    /// Writes the batches of one shard. After a transient failure, puts the rest back and returns false.
    async fn write_batches(&self, mut batches: Vec<Batch>) -> bool {
        while !batches.is_empty() {
            let some = batches.split_off(batches.len().saturating_sub(COMMANDS_AT_ONCE));
            let mut failed: Vec<Batch> = join_all(some.into_iter().map(|batch| self.write_batch(batch)))
                .await
                .into_iter()
                .flatten()
                .collect();
            if !failed.is_empty() {
                failed.append(&mut batches);
                self.changes.put_back(failed);
                return false;
            }
        }
        true
    }

    /// Returns the batch if it is to be tried again.
    async fn write_batch(&self, (at, changes): Batch) -> Option<Batch> {
        match timeout(WRITE_TIMEOUT, self.write_changes(at, changes.clone())).await {
            Ok(Ok(())) => None,
            Ok(Err(error)) if !error.is_transient() => {
                tracing::debug!(account = at.account.0, %error, "changes to the history of senders dropped");
                None
            }
            _ => Some((at, changes)),
        }
    }

    pub(super) async fn write_changes(
        &self,
        at: AccountRef,
        changes: Vec<SenderChange>,
    ) -> Result<(), Error> {
        match self.mail.execute(at, Action::RecordSenders { changes }, Vec::new()).await? {
            (_, Response::Refused(refusal)) => Err(refusal.into()),
            _ => Ok(()),
        }
    }

    /// After a failure, the next message of a flood asks again.
    async fn tell_of_floods(&self, acceptor: &Acceptor) -> Result<(), Error> {
        let floods = std::mem::take(&mut *self.changes.floods.lock());
        for (account, message) in floods {
            let Some(at) = self.mail.account_ref(account).filter(|_| !self.newcomers.is_told(account)) else {
                continue;
            };
            let Ok(told) = timeout(WRITE_TIMEOUT, acceptor.report_flood(at, message)).await else { break };
            told?;
            self.newcomers.set_told(account);
        }
        Ok(())
    }
}
