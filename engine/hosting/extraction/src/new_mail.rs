//! Works off the pending emails of the shards that this node leads.
//!
//! The state machine reports each new one. A sweep finds those that were left by a former leader, a failure
//! or a pause. Each account has a task, and the tasks take turns at the places of the pool.

use crate::{Error, Extractor};
use estafette_mailbox::{AccountRef, AccountState, Listener, Notification, Topic, cold, extracted, read};
use estafette_node::job::{Done, Due, Job, JobResult, Jobs, NotDue};
use estafette_types::{AccountId, EmailId, ShardId};
use parking_lot::Mutex;
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::sync::Notify;
use tokio::task::{JoinSet, spawn_blocking};

/// The interval between checks of the leaderships, and between sweeps of a shard.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
const SWEEP_INTERVAL: Duration = Duration::from_secs(3600);
/// The accounts that a sweep reads at once.
const SWEEP_ACCOUNTS: usize = 1024;
/// The most accounts that have a task. Further ones wait in the order of their arrival.
const TASKS_MAX: usize = 16_384;
/// The pending emails that are listed at once.
const BATCH_EMAILS: usize = 16;
/// After so many passes with a failure, an account waits for its next mail or the next sweep.
const ATTEMPTS_MAX: u32 = 3;
const RETRY_DELAY: Duration = Duration::from_secs(10);

/// The accounts that may have pending emails.
#[derive(Default)]
pub(crate) struct Waiting {
    state: Mutex<State>,
    wakeup: Notify,
}

#[derive(Default)]
struct State {
    /// Each account that is queued or has a task, and whether it was reported since the task last looked.
    reported: HashMap<AccountRef, bool>,
    queue: VecDeque<AccountRef>,
}

impl Listener for Waiting {
    fn changed(&self, _: u64, notification: Notification) {
        if let Topic::Emails(account) = notification.topic {
            self.report(AccountRef { shard: notification.shard, account });
        }
    }
}

impl Waiting {
    fn report(&self, at: AccountRef) {
        let mut state = self.state.lock();
        if state.reported.insert(at, true).is_none() {
            state.queue.push_back(at);
            self.wakeup.notify_one();
        }
    }

    /// Returns whether an account was reported since the previous call.
    fn take_report(&self, at: AccountRef) -> bool {
        self.state.lock().reported.get_mut(&at).is_some_and(std::mem::take)
    }

    fn next(self: &Arc<Self>) -> Option<Turn> {
        let at = self.state.lock().queue.pop_front()?;
        self.take_report(at);
        Some(Turn { waiting: Arc::clone(self), at })
    }
}

/// The right to work on an account. Dropping it queues the account again if that was reported meanwhile.
struct Turn {
    waiting: Arc<Waiting>,
    at: AccountRef,
}

impl Drop for Turn {
    fn drop(&mut self) {
        let is_reported = self.waiting.state.lock().reported.remove(&self.at);
        if is_reported == Some(true) {
            self.waiting.report(self.at);
        }
    }
}

impl Extractor {
    pub(crate) fn start_new_mail(self: &Arc<Self>, jobs: &mut Jobs) {
        jobs.keep(Arc::new(self.mail.watch_all_emails(Arc::clone(&self.waiting) as _)));
        jobs.add(Job::continuous("extraction"), self, Extractor::dispatch);
        let sweep = Job::every("extraction-sweep", POLL_INTERVAL);
        jobs.add_per_shard(sweep, self, |extractor, shard, due| Box::pin(extractor.sweep_if_due(shard, due)));
    }

    /// Starts a task for each waiting account.
    async fn dispatch(self: Arc<Self>) -> JobResult {
        let mut tasks = JoinSet::new();
        loop {
            while tasks.len() < TASKS_MAX
                && let Some(turn) = self.waiting.next()
            {
                // Otherwise the sweep finds the account, here or on the leader.
                if self.is_working() && self.mail.shards().leads(turn.at.shard) {
                    tasks.spawn(estafette_watchdog::watch("extraction", Arc::clone(&self).work_off(turn)));
                }
                tokio::task::coop::consume_budget().await;
            }
            let accounts = self.waiting.state.lock().reported.len();
            metrics::gauge!("estafette_extraction_waiting_accounts").set(accounts as f64);
            tokio::select! {
                () = self.waiting.wakeup.notified() => {}
                // A panic has been logged, and must not end the tasks of other accounts.
                Some(_) = tasks.join_next() => {}
            }
        }
    }

    async fn work_off(self: Arc<Self>, turn: Turn) {
        for _ in 0..ATTEMPTS_MAX {
            let Err(error) = self.pass(turn.at).await else { return };
            let account = turn.at.account.0;
            tracing::info!(account, %error, "cannot extract the text of an attachment, will retry");
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }

    /// Extracts the pending emails of an account, newest first, so that an import does not delay new mail.
    /// An email whose message cannot be read does not hold up the others.
    async fn pass(self: &Arc<Self>, at: AccountRef) -> Result<(), Error> {
        let mut result = Ok(());
        let mut below = EmailId(u64::MAX);
        loop {
            if self.waiting.take_report(at) {
                below = EmailId(u64::MAX);
            }
            let rows = self.mail.store().view();
            let list = move || -> Result<Vec<_>, Error> {
                let ids = extracted::pending(&rows, at, below, BATCH_EMAILS)?;
                let is_live =
                    read::account_row(&rows, at)?.is_some_and(|row| row.state == AccountState::Live);
                let ids = ids.into_iter().filter(|_| is_live);
                ids.map(|id| Ok((id, cold::content(&rows, at, id)?))).collect()
            };
            let batch = spawn_blocking(list).await??;
            if batch.is_empty() {
                return result;
            }
            for (id, content) in batch {
                below = id;
                let Some(content) = content else { continue };
                match self.extract_email(at, id, &content).await {
                    Ok(true) => {
                        metrics::counter!("estafette_extraction_messages_total", "mail" => "new")
                            .increment(1);
                    }
                    Ok(false) => return Ok(()),
                    Err(error @ Error::Message(_)) => result = Err(error),
                    Err(error) => return Err(error),
                }
            }
        }
    }

    /// Sweeps a shard in each new term, whenever the extraction has become possible, and hourly.
    async fn sweep_if_due(self: Arc<Self>, shard: ShardId, due: &mut Due<(u64, u64)>) -> JobResult {
        let term = self.mail.shards().group(shard)?.status().term;
        if !self.is_working() || !due.begin((term, self.starts.load(Ordering::Relaxed)), SWEEP_INTERVAL) {
            return Ok(NotDue);
        }
        self.sweep(shard).await.inspect_err(|_| *due = Due::default())?;
        Ok(Done)
    }

    async fn sweep(self: &Arc<Self>, shard: ShardId) -> Result<(), Error> {
        self.mail.shards().read_barrier(shard).await?;
        let mut after = None;
        loop {
            let extractor = Arc::clone(self);
            after = spawn_blocking(move || extractor.sweep_some(shard, after)).await??;
            if after.is_none() {
                return Ok(());
            }
        }
    }

    /// Returns the last account that it has read, unless no more are left.
    fn sweep_some(&self, shard: ShardId, mut after: Option<AccountId>) -> Result<Option<AccountId>, Error> {
        let rows = self.mail.store();
        for _ in 0..SWEEP_ACCOUNTS {
            let Some(found) = read::next_account(rows, shard, after)? else { return Ok(None) };
            after = Some(found.at.account);
            if !extracted::pending(rows, found.at, EmailId(u64::MAX), 1)?.is_empty() {
                self.waiting.report(found.at);
            }
        }
        Ok(after)
    }
}
