//! Finds the accounts whose outbox has entries, and sends them on the leader of their shard.
//!
//! A leader reads one row of each account when it begins to lead, and afterwards that of an account whose
//! documents change. Mail causes no work here. Each account has one task at a time, so that its messages
//! stay in order, and no account waits for another.

use super::outbox::has_entries;
use crate::Dav;
use estafette_mailbox::{AccountRef, Listener, Notification, Topic, read};
use estafette_mailstore::MailStore;
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_storage::now_ms;
use estafette_types::ShardId;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::Notify;
use tokio::task::JoinSet;

/// The interval at which leadership and the times of deferred entries are examined.
const TICK: Duration = Duration::from_secs(1);
/// The interval at which a shard is read again, in case a change was not reported.
const RESCAN_INTERVAL: Duration = Duration::from_secs(3600);
/// How long an account is left alone after a failure, in ms.
const BACKOFF_MS: u64 = 5000;

#[derive(Default)]
struct Accounts {
    /// Those whose documents have changed since the last run.
    changed: BTreeSet<AccountRef>,
    /// The time at which each outbox is examined next, in ms since 1970.
    due: BTreeMap<AccountRef, u64>,
    running: BTreeSet<AccountRef>,
}

/// What the job shares with its tasks and with the state machines.
#[derive(Default)]
struct Board {
    accounts: Mutex<Accounts>,
    wakeup: Arc<Notify>,
}

impl Listener for Board {
    fn changed(&self, _: u64, notification: Notification) {
        if let Topic::Documents(account) = notification.topic {
            self.accounts.lock().changed.insert(AccountRef { shard: notification.shard, account });
            self.wakeup.notify_one();
        }
    }
}

/// The turn of one account, which ends also when its task panics or is aborted.
struct Turn {
    board: Arc<Board>,
    at: AccountRef,
    next_ms: Option<u64>,
}

impl Drop for Turn {
    fn drop(&mut self) {
        let mut accounts = self.board.accounts.lock();
        accounts.running.remove(&self.at);
        if let Some(next_ms) = self.next_ms {
            accounts.due.entry(self.at).or_insert(next_ms);
        }
        self.board.wakeup.notify_one();
    }
}

#[derive(Default)]
struct State {
    /// When each shard was last read in full.
    scanned: BTreeMap<ShardId, Instant>,
    tasks: JoinSet<()>,
}

pub(crate) fn start(dav: &Arc<Dav>, jobs: &mut Jobs) {
    let board = Arc::new(Board::default());
    jobs.keep(Arc::new(dav.mail.watch_all_documents(Arc::clone(&board) as _)));
    // The job runs on each node, because a follower must discard the changes too.
    let job =
        Job::every("invitations", Duration::ZERO).woken_by(&board.wakeup, TICK).backoff(TICK, 60 * TICK);
    jobs.add_with_state(job, dav, move |dav, state| Box::pin(run(dav, Arc::clone(&board), state)));
}

/// The accounts with entries among `accounts` and those of `shards`. This call blocks.
fn find(
    mail: &MailStore,
    shards: &[ShardId],
    mut accounts: BTreeSet<AccountRef>,
) -> Result<BTreeSet<AccountRef>, estafette_mailbox::Error> {
    let is_waiting = |at: &AccountRef| mail.account_view(*at).is_ok_and(|view| has_entries(&view));
    accounts.retain(is_waiting);
    for shard in shards {
        let mut after = None;
        while let Some(found) = read::next_account(mail.store(), *shard, after)? {
            after = Some(found.at.account);
            accounts.extend(Some(found.at).filter(is_waiting));
        }
    }
    Ok(accounts)
}

async fn run(dav: Arc<Dav>, board: Arc<Board>, state: &mut State) -> JobResult {
    while state.tasks.try_join_next().is_some() {}
    let led = dav.mail.shards().led();
    state.scanned.retain(|shard, time| led.contains(shard) && time.elapsed() < RESCAN_INTERVAL);
    let unread: Vec<_> = led.iter().copied().filter(|shard| !state.scanned.contains_key(shard)).collect();
    // Entries that a new leader has yet to apply are reported as changes.
    let mut changed = std::mem::take(&mut board.accounts.lock().changed);
    changed.retain(|at| led.contains(&at.shard));
    if !unread.is_empty() || !changed.is_empty() {
        let mail = Arc::clone(&dav.mail);
        let shards = unread.clone();
        let found = tokio::task::spawn_blocking(move || find(&mail, &shards, changed)).await??;
        state.scanned.extend(unread.into_iter().map(|shard| (shard, Instant::now())));
        board.accounts.lock().due.extend(found.into_iter().map(|at| (at, 0)));
    }
    let ready: Vec<AccountRef> = {
        let Accounts { due, running, .. } = &mut *board.accounts.lock();
        due.retain(|at, _| led.contains(&at.shard));
        let now_ms = now_ms();
        due.extract_if(.., |at, due_ms| *due_ms <= now_ms && running.insert(*at)).map(|(at, _)| at).collect()
    };
    for at in ready {
        let turn = Turn { board: Arc::clone(&board), at, next_ms: Some(now_ms() + BACKOFF_MS) };
        state.tasks.spawn(send(Arc::clone(&dav), turn));
    }
    Ok(Done)
}

async fn send(dav: Arc<Dav>, mut turn: Turn) {
    let account = turn.at.account;
    let claimant = dav.mail.peers().claimant(account);
    let _permit = dav.senders.acquire(claimant).await;
    // The messages of a deleted account wait, in case it is restored. Those of a moved one have a new leader.
    if dav.mail.account_ref(account) != Some(turn.at) {
        turn.next_ms = None;
        return;
    }
    let sender = Arc::clone(&dav);
    let sending = async move { sender.send_due(account).await };
    turn.next_ms = match dav.in_share(claimant, Box::pin(sending)).await {
        Ok(next_ms) => next_ms,
        Err(error) => {
            tracing::warn!(%account, %error, "cannot send the waiting invitations");
            (error.status() >= 500).then(|| now_ms() + BACKOFF_MS)
        }
    };
}
