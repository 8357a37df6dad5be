//! Sends delayed submissions, and wakes snoozed emails, when their time comes.
//!
//! The leader of a shard keeps the earliest time of each account in memory. It reads all accounts of
//! the shard when it becomes the leader, and afterwards those that change. Two nodes that both act on
//! an account do no harm, because sending begins with a claim.
//!
//! The same reads find the accounts that have push subscriptions.

use super::{SUBMISSIONS, all, send};
use crate::error::OrFail;
use crate::snooze::{self, SNOOZES};
use crate::{Jmap, User};
use estafette_jmap::Error;
use estafette_mailbox::{AccountRef, AccountView, Listener, Notification, Refusal, Topic, read};
use estafette_mailstore::Error as StoreError;
use estafette_node::admission::Claimant;
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_types::{AccountId, ShardId};
use futures_util::StreamExt;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The interval at which changes and times are examined.
const TICK: Duration = Duration::from_millis(500);
/// The interval at which a shard is read again, in case a change was not reported.
const RESCAN_INTERVAL: Duration = Duration::from_secs(3600);
/// How long an account is left alone after a failure, in ms.
const BACKOFF_MS: u64 = 10_000;
/// A failure is forgotten if no attempt is due within this many ms, as after a cancellation.
const RETRY_MAX_MS: u64 = 10 * 60 * 1000;
/// The most accounts whose messages are sent at once.
const SENDERS_MAX: usize = 8;

/// The accounts that have changed since the last tick.
#[derive(Default)]
struct Changed(Mutex<BTreeSet<AccountRef>>);

impl Listener for Changed {
    fn changed(&self, _: u64, notification: Notification) {
        if let Topic::Account(account) = notification.topic {
            self.0.lock().insert(AccountRef { shard: notification.shard, account });
        }
    }
}

/// The number of the latest change of a submission or a snooze; 0 if there was none.
fn state_of(view: &AccountView) -> u64 {
    view.states().of(SUBMISSIONS).max(view.states().of(SNOOZES))
}

/// What is known of the accounts that have ever had either, in the shards that this node leads.
#[derive(Default)]
struct Times {
    /// The state when the account was last read.
    states: BTreeMap<AccountRef, u64>,
    /// The earliest time at which one is due, in ms since 1970.
    due: BTreeMap<AccountRef, u64>,
    /// The error of the last attempt, for the accounts that wait for another one.
    failed: BTreeMap<AccountRef, String>,
    /// The guests whose submissions wait, for the accounts that have any.
    guests: BTreeMap<AccountRef, BTreeSet<AccountId>>,
    /// The revision of the directory in which the rights of all these guests were checked.
    checked: Option<u64>,
}

impl Times {
    /// Reads an account again. This call blocks.
    fn refresh(&mut self, jmap: &Jmap, at: AccountRef) -> Result<(), Error> {
        let view = match jmap.mail.account_view(at) {
            Err(StoreError::Relocated | StoreError::Refused(Refusal::NoAccount)) => None,
            view => Some(view.or_fail()?),
        };
        let Some(view) =
            view.inspect(|view| jmap.pusher.notice(jmap, view)).filter(|view| state_of(view) > 0)
        else {
            self.states.remove(&at);
            self.due.remove(&at);
            self.guests.remove(&at);
            return Ok(());
        };
        let state = state_of(&view);
        if self.states.get(&at) != Some(&state) {
            let records = all(&view)?;
            let guests: BTreeSet<_> =
                records.iter().filter_map(|(_, record)| record.waiting_guest()).collect();
            self.guests.remove(&at);
            if !guests.is_empty() {
                self.guests.insert(at, guests);
                self.checked = None;
            }
            match records.iter().filter_map(|(_, record)| record.due_ms()).chain(snooze::due_ms(&view)?).min()
            {
                Some(due_ms) => self.due.insert(at, due_ms),
                None => self.due.remove(&at),
            };
            self.states.insert(at, state);
        }
        Ok(())
    }

    /// Makes the accounts due in which a guest with waiting mail has lost the right to send it.
    fn check_guests(&mut self, jmap: &Jmap) {
        let revision = Some(jmap.mail.directory().revision());
        if std::mem::replace(&mut self.checked, revision) == revision {
            return;
        }
        for (at, guests) in &self.guests {
            if guests.iter().any(|guest| send::has_left(&jmap.mail, at.account, *guest)) {
                self.due.insert(*at, 0);
            }
        }
    }

    /// Reads the accounts of `shards`, and `accounts`. Failures are logged. This call blocks.
    fn refresh_all(&mut self, jmap: &Jmap, shards: &[ShardId], accounts: &BTreeSet<AccountRef>) {
        for shard in shards {
            let mut after = None;
            while let Ok(Some(found)) = read::next_account(jmap.mail.store(), *shard, after).or_fail() {
                after = Some(found.at.account);
                let _ = self.refresh(jmap, found.at);
            }
        }
        for at in accounts {
            let _ = self.refresh(jmap, *at);
        }
    }
}

async fn send_for(jmap: &Arc<Jmap>, at: AccountRef) -> Result<(), Error> {
    // The client's address comes from each submission.
    let user = User::server(at.account);
    if jmap.mail.account_ref(at.account).is_none() || jmap.mail.locator().awaits_data(at.account) {
        // The messages of a deleted account wait, in case it is restored.
        return Ok(());
    }
    let at = jmap.mail.read_barrier(at).await.or_fail()?;
    // The schedule serves all customers, so it must not wait for the share of one.
    let woken =
        jmap.context(Claimant::SERVER, user, at).run(|mut context| snooze::wake_due(&mut context)).await?;
    jmap.context(Claimant::SERVER, user, at).run(|mut context| send::send_due(&mut context)).await?.and(woken)
}

pub(crate) fn start_schedule(jmap: &Arc<Jmap>, jobs: &mut Jobs) {
    let changed = Arc::new(Changed::default());
    jobs.keep(Arc::new(jmap.mail.watch_all_accounts(Arc::clone(&changed) as _)));
    // The job runs on each node, because a follower must discard the changes too.
    let job = Job::every("scheduled-mail", TICK);
    jobs.add_with_state(job, jmap, move |jmap, state| Box::pin(run(jmap, Arc::clone(&changed), state)));
}

/// Sends and wakes the messages that are due. `scanned` says when each shard was last read in full.
async fn run(
    jmap: Arc<Jmap>,
    changed: Arc<Changed>,
    (times, scanned): &mut (Times, BTreeMap<ShardId, Instant>),
) -> JobResult {
    let mut led = jmap.mail.shards().led();
    if scanned.keys().any(|shard| !led.contains(shard)) {
        scanned.retain(|shard, _| led.contains(shard));
        times.states.retain(|at, _| led.contains(&at.shard));
        times.due.retain(|at, _| led.contains(&at.shard));
        times.guests.retain(|at, _| led.contains(&at.shard));
    }
    let mut accounts = std::mem::take(&mut *changed.0.lock());
    accounts.retain(|at| led.contains(&at.shard));
    // Entries that a new leader has yet to apply are reported as changes.
    led.retain(|shard| scanned.get(shard).is_none_or(|time| time.elapsed() >= RESCAN_INTERVAL));
    scanned.extend(led.iter().map(|shard| (*shard, Instant::now())));
    if !led.is_empty() || !accounts.is_empty() {
        let jmap = Arc::clone(&jmap);
        let mut taken = std::mem::take(times);
        let refresh = move || {
            taken.refresh_all(&jmap, &led, &accounts);
            taken
        };
        *times = tokio::task::spawn_blocking(refresh).await?;
    }
    times.check_guests(&jmap);
    let now_ms = jmap.now_ms();
    let due: Vec<AccountRef> =
        times.due.iter().filter(|(_, due)| **due <= now_ms).map(|(at, _)| *at).collect();
    // A claim changes the state, and so replaces this time.
    times.due.extend(due.iter().map(|at| (*at, now_ms + BACKOFF_MS)));
    let attempt = |at: AccountRef| {
        let jmap = Arc::clone(&jmap);
        async move { (at, send_for(&jmap, at).await) }
    };
    let attempts: Vec<_> =
        futures_util::stream::iter(due).map(attempt).buffer_unordered(SENDERS_MAX).collect().await;
    for (at, result) in attempts {
        match result {
            Ok(()) => times.failed.remove(&at),
            Err(error) => times.failed.insert(at, error.to_string()),
        };
    }
    times.failed.retain(|at, _| times.due.get(at).is_some_and(|due| *due <= now_ms + RETRY_MAX_MS));
    match times.failed.first_key_value() {
        Some((at, error)) => Err(format!("account {}: {error}", at.account).into()),
        None => Ok(Done),
    }
}
