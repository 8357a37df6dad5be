//! Follows the accounts that have push subscriptions, on the leader of their shard.
//!
//! The schedule of delayed mail reads the row of each account that changes, and of all accounts when the
//! node becomes the leader. It passes them to [`super::Pusher::notice`]. Only an account with
//! subscriptions then gets a task, which waits for its changes.
//!
//! Invariants:
//! - An account without subscriptions costs no read and no write here.
//! - A message is recorded after it was accepted. A new leader can therefore repeat it, but never omits it.
//! - The changes during a push, a pause or a rate limit are combined into one message.

use super::plan::{self, Results};
use super::post::{Posted, post};
use super::{PUSH_INTERVAL, teams};
use crate::context::Context;
use crate::{Jmap, User};
use estafette_jmap::Error;
use estafette_mailbox::AccountRef;
use estafette_node::job::{Done, Job, JobResult, Jobs};
use futures_util::future::join_all;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout_at};

/// The interval at which tasks are started, and the shortest time between two pushes of an account.
const TICK: Duration = Duration::from_millis(250);
/// An account without changes is examined after one to two times this many seconds. That finds the states
/// that live in the directory, and the subscriptions that have ended.
const POLL_SECONDS: u64 = 300;
/// The pause after a failure. It doubles with each further one.
const BACKOFF_MIN: Duration = Duration::from_secs(2);
const BACKOFF_MAX: Duration = Duration::from_secs(3600);
/// The pause after a failure of this server.
const ERROR_PAUSE: Duration = Duration::from_secs(5);
/// A subscription ends after this many failures in a row, which take about a day.
const FAILURES_MAX: u32 = 35;

/// The accounts that this node has looked at.
#[derive(Default)]
struct Accounts {
    /// Each task returns its account, and the state of its subscriptions if it has none.
    tasks: JoinSet<(AccountRef, Option<u64>)>,
    /// The accounts that have a task, with the state at which they were found again, if they were.
    followed: BTreeMap<AccountRef, Option<u64>>,
    /// The accounts that had no subscription in this state.
    empty: BTreeMap<AccountRef, u64>,
}

pub(crate) fn start(jmap: &Arc<Jmap>, jobs: &mut Jobs) {
    teams::serve(jmap);
    let job = Job::every("jmap-push", TICK);
    jobs.add_with_state(job, jmap, |jmap, accounts| Box::pin(supervise(jmap, accounts)));
}

async fn supervise(jmap: Arc<Jmap>, accounts: &mut Accounts) -> JobResult {
    teams::wake_members(&jmap);
    let mut found = std::mem::take(&mut *jmap.pusher.found.lock());
    while let Some(ended) = accounts.tasks.try_join_next() {
        // After a panic the account of the task is unknown. Each account is found again when it changes.
        let (at, empty) = ended.inspect_err(|_| *accounts = Accounts::default())?;
        jmap.pusher.teams.forget(at.account);
        accounts.empty.extend(empty.map(|state| (at, state)));
        if let Some(state) = accounts.followed.remove(&at).flatten() {
            found.entry(at).or_insert(state);
        }
    }
    for (at, state) in found {
        if let Some(again) = accounts.followed.get_mut(&at) {
            *again = Some(state);
        } else if accounts.empty.get(&at) != Some(&state) {
            accounts.empty.remove(&at);
            accounts.followed.insert(at, None);
            let jmap = Arc::clone(&jmap);
            let failures = BTreeMap::new();
            let unrecorded = Results::new();
            accounts
                .tasks
                .spawn(async move { (at, Follower { jmap, at, failures, unrecorded }.run().await) });
        }
    }
    Ok(Done)
}

/// The pause after so many failures in a row, if the push service has asked for `asked`.
fn backoff(failures: u32, asked: Duration) -> Duration {
    BACKOFF_MIN.saturating_mul(2_u32.saturating_pow(failures.saturating_sub(1))).max(asked).min(BACKOFF_MAX)
}

/// The end of one look at an account.
enum Round {
    /// The account has no subscription in this state.
    Empty(u64),
    /// The account has reached its rate limit.
    Limited,
    /// The next look is due at a change, and at this time at the latest.
    Until(Instant),
}

/// The task of one account.
struct Follower {
    jmap: Arc<Jmap>,
    at: AccountRef,
    /// For each failing subscription, the number of failures in a row and the time of the next attempt.
    failures: BTreeMap<u64, (u32, Instant)>,
    /// Nothing is sent until these are stored, because it would be sent again and again.
    unrecorded: Results,
}

impl Follower {
    fn is_responsible(&self) -> bool {
        let mail = &self.jmap.mail;
        let at = self.at;
        mail.shards().leads(at.shard)
            && mail.account_ref(at.account).is_some()
            && mail.account_view(at).is_ok()
    }

    /// Pushes until the account leaves this node's care, or has no subscription in the returned state.
    async fn run(mut self) -> Option<u64> {
        let watch = self.jmap.mail.watch_account(self.at.account);
        let of_teams = self.jmap.pusher.teams.listen(self.at.account);
        while self.is_responsible() {
            // Boxed, so that a waiting task is small.
            let round = Box::pin(self.round()).await;
            match round {
                Ok(Round::Empty(state)) => return Some(state),
                Ok(Round::Limited) => sleep(PUSH_INTERVAL).await,
                Ok(Round::Until(time)) => {
                    sleep(TICK).await;
                    tokio::select! {
                        _ = timeout_at(time, watch.changed()) => {}
                        () = of_teams.notified() => {}
                    }
                }
                Err(error) => {
                    tracing::debug!(account = %self.at.account, %error, "push postponed");
                    sleep(ERROR_PAUSE).await;
                }
            }
        }
        None
    }

    fn context(&self) -> Context {
        let claimant = self.jmap.mail.peers().claimant(self.at.account);
        self.jmap.context(claimant, User::server(self.at.account), self.at)
    }

    async fn record(&mut self) -> Result<(), Error> {
        if !self.unrecorded.is_empty() {
            let context = self.context();
            let results = self.unrecorded.clone();
            context.run(move |mut context| plan::record(&mut context, &results)).await??;
            self.unrecorded.clear();
        }
        Ok(())
    }

    async fn round(&mut self) -> Result<Round, Error> {
        let jmap = Arc::clone(&self.jmap);
        let account = self.at.account;
        let claimant = jmap.mail.peers().claimant(account);
        // The place comes first, so that the credentials are checked just before the messages leave.
        let _place = jmap.pusher.places.acquire(claimant).await;
        self.record().await?;
        let context = self.context();
        let began = Instant::now();
        let paused: BTreeSet<u64> =
            self.failures.iter().filter(|(_, (_, time))| *time > began).map(|(id, _)| *id).collect();
        let plan = context.run(move |mut context| plan::plan(&mut context, &paused)).await??;
        if plan.ids.is_empty() {
            return Ok(Round::Empty(plan.state));
        }
        if !plan.pushes.is_empty() && !jmap.pusher.pushes.admit(account) {
            return Ok(Round::Limited);
        }
        self.failures.retain(|id, _| plan.ids.contains(id));
        let sender = Arc::clone(&jmap);
        let pushes = plan.pushes;
        // Each message is encrypted with a key of its own, which takes time.
        let sending = async move {
            let attempts: Vec<_> = pushes.iter().map(|push| post(&sender, &push.message)).collect();
            let outcomes = join_all(attempts).await;
            pushes.into_iter().zip(outcomes)
        };
        let sent = jmap.executor.run(claimant, Box::pin(sending)).await;
        let sent = sent.map_err(|_| Error::new("serverFail", "internal error"))?;
        self.unrecorded = plan.results;
        for (push, posted) in sent {
            let count = self.failures.remove(&push.id).map_or(0, |(count, _)| count) + 1;
            match posted {
                Posted::Failed(asked) if count < FAILURES_MAX => {
                    self.failures.insert(push.id, (count, Instant::now() + backoff(count, asked)));
                }
                Posted::Failed(_) | Posted::Gone => drop(self.unrecorded.insert(push.id, None)),
                Posted::Accepted => drop(self.unrecorded.insert(push.id, Some(push.sent))),
            }
        }
        self.record().await?;
        // The offset spreads the accounts, which a new leader begins to follow together.
        let poll = began + Duration::from_secs(POLL_SECONDS + account.0 % POLL_SECONDS);
        let retries = self.failures.values().map(|(_, time)| *time).filter(|time| *time > began);
        Ok(Round::Until(retries.fold(poll, Ord::min)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failing_service_is_tried_for_about_a_day_and_sets_the_pause_within_a_limit() {
        let total: Duration = (1..FAILURES_MAX).map(|count| backoff(count, Duration::ZERO)).sum();
        assert_eq!(total.as_secs() / 3600, 24);
        assert_eq!(backoff(1, Duration::from_secs(90)), Duration::from_secs(90));
        assert_eq!(backoff(1, Duration::MAX), BACKOFF_MAX);
    }
}
