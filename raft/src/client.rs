//! A retrying client for one Raft group, wherever its leader is.
//!
//! - A proposal that found no leader is retried with backoff until [`Timeouts::leader`] has passed.
//! - A proposal whose outcome is unknown is resent unchanged until the outcome is known or
//!   [`Timeouts::outcome`] has passed, but only if it is [`Retry::Idempotent`].
//! - Both timeouts start again whenever a transfer of the group advances, for up to
//!   [`TRANSFER_TIME_MAX`] in one operation.
//! - [`GroupClient::read_barrier`] makes the following local reads linearizable.
//!
//! The client does not interpret the commands that it proposes.

use crate::{Error, Group, GroupId, Proposal, RemoteGroup, TRANSFER_TIME_MAX, Until, until_moving_deadline};
use bytes::Bytes;
use metrics::Histogram;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// The initial retry backoff. It doubles after each attempt.
const BACKOFF: Duration = Duration::from_millis(50);
/// The maximum retry backoff. It is short, so that a new leader is found quickly.
const BACKOFF_MAX: Duration = Duration::from_millis(400);

/// Extra time for trying other groups after the wait for one group's leader has expired.
const FALLBACK_TIME: Duration = Duration::from_secs(2);

/// The timeouts of a [`GroupClient`].
#[derive(Clone, Copy, Debug)]
pub struct Timeouts {
    /// How long to wait for a leader that accepts a proposal.
    pub leader: Duration,
    /// How long to wait for the outcome of a proposal while no transfer advances. It should be shorter
    /// than the timeouts of mail clients.
    pub outcome: Duration,
    /// The timeout of [`GroupClient::read_barrier`].
    pub read_index: Duration,
}

impl Default for Timeouts {
    fn default() -> Timeouts {
        Timeouts {
            leader: Duration::from_secs(8),
            outcome: Duration::from_secs(60),
            read_index: Duration::from_secs(2),
        }
    }
}

impl Timeouts {
    /// Returns the deadline for an operation that starts now. The operation may make several
    /// proposals.
    pub fn from_now(self) -> Deadline {
        Deadline {
            began: Instant::now(),
            leader: self.leader,
            outcome: self.outcome.max(self.leader),
            until: Until::Readable,
        }
    }
}

/// The deadlines of one operation, and the stage that its proposals must reach.
#[derive(Clone, Copy, Debug)]
pub struct Deadline {
    began: Instant,
    leader: Duration,
    outcome: Duration,
    until: Until,
}

impl Deadline {
    /// Returns this deadline without any wait for a leader.
    pub fn without_leader_wait(self) -> Deadline {
        Deadline { leader: Duration::ZERO, ..self }
    }

    /// Returns this deadline with [`Until::Done`], for a caller that will not read its own write.
    pub fn until_done(self) -> Deadline {
        Deadline { until: Until::Done, ..self }
    }

    /// Returns whether the time to wait for a leader has passed.
    pub fn leader_wait_expired(self) -> bool {
        self.began.elapsed() >= self.leader
    }

    /// Returns whether the extra time for trying other groups has passed as well. The caller has been trying
    /// them `since` then. It gets that time even if the operation has long waited for an outcome before.
    pub fn fallback_expired(self, since: Instant) -> bool {
        Instant::now() >= since.max(self.began + self.leader) + FALLBACK_TIME
    }

    /// Returns when `timeout` expires if it last started at `since`, or else with the operation.
    fn expiry(self, timeout: Duration, since: Option<Instant>) -> Instant {
        let since = since.map_or(self.began, |since| since.max(self.began));
        (since + timeout).min(self.began + TRANSFER_TIME_MAX.max(timeout))
    }
}

/// Whether a proposal may be retried when its outcome is unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Retry {
    /// Applying the command a second time has no further effect.
    Idempotent,
    /// A retry could apply the command twice.
    NotIdempotent,
}

/// A fault that a test injects into a proposal.
#[derive(Clone, Debug)]
pub enum Fault {
    /// The proposal fails without reaching the group.
    Rejected(Error),
    /// The proposal is applied, but the caller receives this error.
    ResponseLost(Error),
}

/// Injects faults between a client and its group, for tests.
pub trait FaultInjector: Send + Sync {
    /// Returns the fault for the next proposal, if any.
    fn fault(&self) -> Option<Fault>;
    /// Runs before each read barrier, and can delay it.
    ///
    /// # Errors
    /// An error is returned to the caller in place of the read barrier's result.
    fn before_read_barrier(&self) -> Pin<Box<dyn Future<Output = Result<(), Error>> + Send>>;
}

/// A client that proposes to a local replica of a group, with retries and timeouts. It is cheap to
/// clone.
#[derive(Clone)]
pub struct GroupClient {
    group: Group,
    timeouts: Timeouts,
    read_index_seconds: Histogram,
    faults: Option<Arc<dyn FaultInjector>>,
}

impl GroupClient {
    /// Creates a client for a group that is open on this node.
    pub fn new(group: Group, timeouts: Timeouts) -> GroupClient {
        let read_index_seconds = metrics::histogram!("estafette_raft_read_index_duration_seconds");
        GroupClient { group, timeouts, read_index_seconds, faults: None }
    }

    /// Adds a fault injector, for tests.
    #[must_use]
    pub fn with_faults(self, faults: Arc<dyn FaultInjector>) -> GroupClient {
        GroupClient { faults: Some(faults), ..self }
    }

    /// Returns the underlying group.
    pub fn group(&self) -> &Group {
        &self.group
    }

    /// Returns the deadline for an operation that starts now.
    pub fn deadline(&self) -> Deadline {
        self.timeouts.from_now()
    }

    /// Returns whether the group has other members or a fault injector, so that a response can be
    /// lost.
    pub fn is_shared(&self) -> bool {
        self.faults.is_some() || !self.group.is_alone()
    }

    /// Proposes a command and returns the state machine's response once the entry is committed and
    /// applied on this node.
    ///
    /// # Errors
    /// After [`Error::NotLeader`], [`Error::Unavailable`], [`Error::Full`], [`Error::TooLarge`] or
    /// [`Error::SetAside`], the proposal had no effect. After [`Error::Interrupted`] or a fatal error,
    /// its outcome is unknown.
    #[crate::boxed]
    pub async fn propose(&self, proposal: Proposal, retry: Retry) -> Result<Bytes, Error> {
        self.propose_within(proposal, retry, self.timeouts.from_now()).await
    }

    /// Like [`GroupClient::propose`], with the deadlines and the completion stage taken from
    /// `wait`.
    ///
    /// # Errors
    /// As for [`GroupClient::propose`].
    #[crate::boxed]
    pub async fn propose_within(
        &self,
        proposal: Proposal,
        retry: Retry,
        wait: Deadline,
    ) -> Result<Bytes, Error> {
        let attempt = || self.attempt(proposal.clone(), wait.until);
        // A node with a stalled disk cannot store the term of the next leader, so it never finds that leader.
        let works = || self.group.status().running && !self.group.has_slow_disk();
        propose_with_retries(self.group.id(), attempt, works, || self.group.advanced_at(), retry, wait).await
    }

    async fn attempt(&self, proposal: Proposal, until: Until) -> Result<Bytes, Error> {
        match self.faults.as_ref().and_then(|faults| faults.fault()) {
            None => self.group.propose_until(proposal, until).await,
            Some(Fault::Rejected(error)) => Err(error),
            Some(Fault::ResponseLost(error)) => self.group.propose(proposal).await.and(Err(error)),
        }
    }

    /// Waits until this node has applied every entry that was committed before the call. Concurrent
    /// callers share one ReadIndex request, and a leader with a valid lease sends none.
    ///
    /// # Errors
    /// [`Error::Unavailable`] if no leader responds in time, or a fatal error if the group has
    /// stopped.
    #[crate::boxed]
    pub async fn read_barrier(&self) -> Result<(), Error> {
        let since = Instant::now();
        let barrier = async {
            if let Some(faults) = &self.faults {
                faults.before_read_barrier().await?;
            }
            self.group.read_barrier().await
        };
        let late = Error::Unavailable { group: self.group.id() };
        let response = timeout(self.timeouts.read_index, barrier).await.unwrap_or(Err(late));
        self.read_index_seconds.record(since.elapsed());
        response
    }
}

/// A write-only handle to a group that is either local or remote.
#[derive(Clone)]
pub enum GroupRoute {
    /// This node has a replica of the group.
    Local(GroupClient),
    /// Only other nodes have replicas of the group.
    Remote(RemoteGroup),
}

impl GroupRoute {
    /// Returns whether a response can be lost. See [`GroupClient::is_shared`].
    pub fn is_shared(&self) -> bool {
        match self {
            GroupRoute::Local(client) => client.is_shared(),
            GroupRoute::Remote(_) => true,
        }
    }

    /// Like [`GroupClient::propose_within`]. For a remote group, it returns once the leader has
    /// applied the entry.
    ///
    /// # Errors
    /// As for [`GroupClient::propose`].
    #[crate::boxed]
    pub async fn propose_within(
        &self,
        proposal: Proposal,
        retry: Retry,
        wait: Deadline,
    ) -> Result<Bytes, Error> {
        match self {
            GroupRoute::Local(client) => client.propose_within(proposal, retry, wait).await,
            GroupRoute::Remote(group) => {
                let attempt = || group.propose(proposal.clone());
                propose_with_retries(group.id(), attempt, || true, || group.advanced_at(), retry, wait).await
            }
        }
    }
}

/// Retries a proposal until its outcome is known or the deadline passes. `works` returns false once
/// the group has stopped, which ends the retries. `advanced_at` returns the last progress of the group's
/// transfers.
async fn propose_with_retries<A, F>(
    group: GroupId,
    attempt: A,
    works: impl Fn() -> bool,
    advanced_at: impl Fn() -> Option<Instant>,
    retry: Retry,
    wait: Deadline,
) -> Result<Bytes, Error>
where
    A: Fn() -> F,
    F: Future<Output = Result<Bytes, Error>>,
{
    let mut backoff = BACKOFF;
    let mut unknown = false;
    // An earlier proposal of the operation may have spent minutes on a transfer to another group.
    let began = Some(Instant::now());
    let outcome_by = || wait.expiry(wait.outcome, advanced_at().max(began));
    loop {
        let error = match until_moving_deadline(outcome_by, attempt()).await {
            Some(Ok(response)) => return Ok(response),
            Some(Err(error)) => error,
            None => return Err(Error::Interrupted { group }),
        };
        let nothing = matches!(error, Error::NotLeader { .. } | Error::Unavailable { .. });
        unknown |= matches!(error, Error::Interrupted { .. });
        let worth = match unknown {
            // The error of a later attempt says nothing about the outcome of an earlier one.
            true => {
                retry == Retry::Idempotent && !error.is_fatal() && Instant::now() + backoff < outcome_by()
            }
            false => nothing && Instant::now() + backoff < wait.expiry(wait.leader, advanced_at()),
        };
        if !worth || error.is_set_aside() || !works() {
            return Err(if unknown && !error.is_fatal() { Error::Interrupted { group } } else { error });
        }
        if unknown {
            metrics::counter!("estafette_raft_proposal_retries_total").increment(1);
        }
        sleep(backoff).await;
        backoff = (backoff * 2).min(BACKOFF_MAX);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use parking_lot::Mutex;
    use std::collections::VecDeque;

    const GROUP: GroupId = GroupId::CONTROL;
    const NO_LEADER: Error = Error::NotLeader { group: GROUP, leader: None };
    const CLOSED: Error = Error::Unavailable { group: GROUP };
    const LOST: Error = Error::Interrupted { group: GROUP };

    fn wait() -> Deadline {
        let timeouts = Timeouts {
            leader: Duration::from_millis(900),
            outcome: Duration::from_millis(2500),
            ..Timeouts::default()
        };
        timeouts.from_now()
    }

    #[tokio::test(start_paused = true)]
    async fn other_groups_are_tried_even_after_a_long_wait_for_an_outcome() {
        let deadline = wait();
        let at_once = Instant::now();
        sleep(FALLBACK_TIME).await;
        assert!(!deadline.fallback_expired(at_once), "the wait for a leader comes first");
        sleep(Duration::from_secs(60)).await;
        let late = Instant::now();
        assert!(deadline.fallback_expired(at_once) && !deadline.fallback_expired(late));
        sleep(FALLBACK_TIME).await;
        assert!(deadline.fallback_expired(late));
    }

    /// Runs scripted attempts. Returns the outcome, the number of attempts and the elapsed
    /// milliseconds.
    async fn run_script(
        script: &[Result<&'static str, Error>],
        then: Error,
        retry: Retry,
    ) -> (Result<Bytes, Error>, usize, u128) {
        let script: Mutex<VecDeque<_>> = Mutex::new(script.iter().cloned().collect());
        let since = Instant::now();
        let count = Mutex::new(0);
        let attempt = || {
            *count.lock() += 1;
            let step = script.lock().pop_front().unwrap_or(Err(then.clone()));
            async move { step.map(Bytes::from) }
        };
        let outcome = propose_with_retries(GROUP, attempt, || true, || None, retry, wait()).await;
        (outcome, count.into_inner(), since.elapsed().as_millis())
    }

    #[tokio::test(start_paused = true)]
    async fn a_proposal_waits_for_a_leader() {
        for retry in [Retry::Idempotent, Retry::NotIdempotent] {
            let (outcome, count, _) =
                run_script(&[Err(NO_LEADER), Err(CLOSED), Ok("done")], CLOSED, retry).await;
            assert_eq!((outcome.unwrap(), count), (Bytes::from("done"), 3));
        }
        let (outcome, count, took_ms) = run_script(&[], NO_LEADER, Retry::Idempotent).await;
        assert!(matches!(outcome, Err(Error::NotLeader { .. })), "{outcome:?}");
        assert!((3..8).contains(&count) && (400..2000).contains(&took_ms), "{count} {took_ms}");
    }

    #[tokio::test(start_paused = true)]
    async fn an_unknown_outcome_is_retried_only_if_idempotent() {
        let script = [Err(NO_LEADER), Err(LOST), Err(NO_LEADER), Err(Error::Full), Ok("done")];
        let (outcome, count, _) = run_script(&script, CLOSED, Retry::Idempotent).await;
        assert_eq!((outcome.unwrap(), count), (Bytes::from("done"), 5));
        let (outcome, count, _) = run_script(&script, CLOSED, Retry::NotIdempotent).await;
        assert!(matches!(outcome, Err(Error::Interrupted { .. })), "{outcome:?}");
        assert_eq!(count, 2);
    }

    /// The result must not be `NotLeader`, which describes only the last attempt.
    #[tokio::test(start_paused = true)]
    async fn an_unresolved_outcome_is_reported_as_interrupted() {
        let (outcome, _, took_ms) = run_script(&[Err(LOST)], NO_LEADER, Retry::Idempotent).await;
        assert!(matches!(outcome, Err(Error::Interrupted { .. })), "{outcome:?}");
        assert!((1900..5000).contains(&took_ms), "{took_ms}");
    }

    #[tokio::test(start_paused = true)]
    async fn a_transfer_is_awaited_while_it_advances() {
        // Returns the outcome of a proposal that takes `needed` seconds, and the seconds that it has taken.
        let propose = async |needed: u64, advancing: u64| {
            let began = Instant::now();
            let attempt = || async {
                sleep(Duration::from_secs(needed)).await;
                Ok(Bytes::new())
            };
            let advanced_at = || Some(Instant::now().min(began + Duration::from_secs(advancing)));
            let outcome =
                propose_with_retries(GROUP, attempt, || true, advanced_at, Retry::Idempotent, wait());
            (outcome.await.is_ok(), began.elapsed().as_secs())
        };
        assert_eq!(propose(300, 300).await, (true, 300));
        assert_eq!(propose(300, 100).await, (false, 102));
        assert_eq!(propose(3000, 3000).await, (false, TRANSFER_TIME_MAX.as_secs()));
    }

    #[tokio::test(start_paused = true)]
    async fn a_full_disk_is_not_retried() {
        let (outcome, count, _) = run_script(&[Err(Error::Full)], NO_LEADER, Retry::Idempotent).await;
        assert!(matches!(outcome, Err(Error::Full)), "{outcome:?}");
        assert_eq!(count, 1);
    }

    #[tokio::test(start_paused = true)]
    async fn a_hung_group_times_out_and_a_stopped_group_fails_at_once() {
        let since = Instant::now();
        let outcome =
            propose_with_retries(GROUP, std::future::pending, || true, || None, Retry::Idempotent, wait())
                .await;
        assert!(matches!(outcome, Err(Error::Interrupted { .. })), "{outcome:?}");
        assert!(since.elapsed().as_millis() >= 2500);
        let since = Instant::now();
        let outcome = propose_with_retries(
            GROUP,
            || async { Err(CLOSED) },
            || false,
            || None,
            Retry::Idempotent,
            wait(),
        )
        .await;
        assert!(matches!(outcome, Err(Error::Unavailable { .. })), "{outcome:?}");
        assert!(since.elapsed().as_millis() < 500);
    }
}
