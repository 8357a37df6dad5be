//! A retrying client for one Raft group, wherever its leader is.
//!
//! - A proposal that found no leader is retried with backoff until [`Timeouts::leader`] has passed.
//! - A proposal whose outcome is unknown is sent retry, byte for byte, until the outcome is known or
//!   [`Timeouts::outcome`] has passed, but only if it is [`Retry::Idempotent`].
//! - [`GroupClient::read_barrier`] makes the following local reads linearizable.
//!
//! The client does not interpret the commands that it proposes.

use crate::{Error, FarGroup, Group, GroupId, Proposal, Until};
use bytes::Bytes;
use metrics::Histogram;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout, timeout_at};

/// Pause before a proposal is made retry; doubled each time.
const BACKOFF: Duration = Duration::from_millis(50);
/// The longest such backoff: a new leader is found so soon.
const BACKOFF_MAX: Duration = Duration::from_millis(400);

/// For other groups, when there was no leader of one for all the time.
const FALLBACK_TIME: Duration = Duration::from_secs(2);

/// How long is waited.
#[derive(Clone, Copy, Debug)]
pub struct Timeouts {
    /// For a leader that takes a proposal.
    pub leader: Duration,
    /// Until it is known what became of a proposal: less than clients wait for their answer.
    pub outcome: Duration,
    /// For [`GroupClient::read_barrier`].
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
    /// For something that begins now, of however many proposals.
    pub fn from_now(self) -> Deadline {
        let now = Instant::now();
        Deadline {
            leader: now + self.leader,
            outcome: now + self.outcome.max(self.leader),
            until: Until::Readable,
        }
    }
}

/// Until when is waited, and for what.
#[derive(Clone, Copy, Debug)]
pub struct Deadline {
    leader: Instant,
    outcome: Instant,
    until: Until,
}

impl Deadline {
    /// The same without a wait for a leader.
    pub fn for_no_leader(self) -> Deadline {
        Deadline { leader: Instant::now(), ..self }
    }

    /// The same for who does not go on to read what was done.
    pub fn until_done(self) -> Deadline {
        Deadline { until: Until::Done, ..self }
    }

    /// True when who waits for somebody else has waited long enough.
    pub fn is_up(self) -> bool {
        Instant::now() >= self.leader
    }

    /// True when there is no time for a further try elsewhere either.
    pub fn is_over(self) -> bool {
        Instant::now() >= self.leader + FALLBACK_TIME
    }
}

/// Whether a proposal may be made retry when it is not known whether it took effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Retry {
    /// It changes nothing the second time.
    Idempotent,
    /// It would be done twice.
    NotIdempotent,
}

/// What a test lets happen to a proposal.
#[derive(Clone, Debug)]
pub enum Fault {
    /// It does not come to the group.
    Rejected(Error),
    /// It is carried out, and its answer is lost.
    ResponseLost(Error),
}

/// What a test puts between a session and a group.
pub trait FaultInjector: Send + Sync {
    /// Asked before each proposal.
    fn fault(&self) -> Option<Fault>;
    /// Waited for before the group is asked whether it is fresh.
    fn before_read_barrier(&self) -> Pin<Box<dyn Future<Output = Result<(), Error>> + Send>>;
}

/// See the head of this module. Cheap to clone.
#[derive(Clone)]
pub struct GroupClient {
    group: Group,
    timeouts: Timeouts,
    fresh_seconds: Histogram,
    faults: Option<Arc<dyn FaultInjector>>,
}

impl GroupClient {
    /// A group of this node.
    pub fn new(group: Group, timeouts: Timeouts) -> GroupClient {
        let fresh_seconds = metrics::histogram!("estafette_fresh_seconds");
        GroupClient { group, timeouts, fresh_seconds, faults: None }
    }

    /// The same with something in the way, for tests.
    #[must_use]
    pub fn with_faults(self, faults: Arc<dyn FaultInjector>) -> GroupClient {
        GroupClient { faults: Some(faults), ..self }
    }

    /// The group itself.
    pub fn group(&self) -> &Group {
        &self.group
    }

    /// How long something that begins now may wait.
    pub fn deadline(&self) -> Deadline {
        self.timeouts.from_now()
    }

    /// True when other nodes have a part in the group, so that an answer may be lost on its way from there.
    pub fn is_shared(&self) -> bool {
        self.faults.is_some() || !self.group.is_alone()
    }

    /// Proposes, durable and applied here when it answers. Waits for a leader, and for the outcome.
    ///
    /// # Errors
    /// [`Error::NotLeader`], [`Error::Unavailable`], [`Error::Full`], [`Error::TooLarge`]: nothing took effect.
    /// [`Error::Interrupted`]: it may have, or may still. Fatal ones.
    pub async fn propose(&self, proposal: Proposal, retry: Retry) -> Result<Bytes, Error> {
        self.propose_within(proposal, retry, self.timeouts.from_now()).await
    }

    /// The same, no longer than `wait` says and as far as it says.
    ///
    /// # Errors
    /// As [`GroupClient::propose`].
    pub async fn propose_within(
        &self,
        proposal: Proposal,
        retry: Retry,
        wait: Deadline,
    ) -> Result<Bytes, Error> {
        let attempt = || self.attempt(proposal.clone(), wait.until);
        let works = || self.group.status().running;
        propose_with_retries(self.group.id(), attempt, works, retry, wait).await
    }

    async fn attempt(&self, proposal: Proposal, until: Until) -> Result<Bytes, Error> {
        match self.faults.as_ref().and_then(|faults| faults.fault()) {
            None => self.group.propose_until(proposal, until).await,
            Some(Fault::Rejected(error)) => Err(error),
            Some(Fault::ResponseLost(error)) => self.group.propose(proposal).await.and(Err(error)),
        }
    }

    /// Waits until the rows of this node hold all that was committed when it was called. All who wait share one
    /// question to the leader; where that is this node, it takes no time.
    ///
    /// # Errors
    /// [`Error::Unavailable`]: no leader has answered in time. Fatal ones.
    pub async fn read_barrier(&self) -> Result<(), Error> {
        let since = Instant::now();
        let asking = async {
            if let Some(faults) = &self.faults {
                faults.before_read_barrier().await?;
            }
            self.group.fresh().await
        };
        let late = Error::Unavailable { group: self.group.id() };
        let answer = timeout(self.timeouts.read_index, asking).await.unwrap_or(Err(late));
        self.fresh_seconds.record(since.elapsed());
        answer
    }
}

/// The way to a group, for who only changes it.
#[derive(Clone)]
pub enum GroupRoute {
    /// This node has it.
    Local(GroupClient),
    /// Others have it.
    Remote(FarGroup),
}

impl GroupRoute {
    /// As [`GroupClient::is_shared`].
    pub fn is_shared(&self) -> bool {
        match self {
            GroupRoute::Local(client) => client.is_shared(),
            GroupRoute::Remote(_) => true,
        }
    }

    /// As [`GroupClient::propose_within`]; where others have the group, applied there.
    ///
    /// # Errors
    /// As [`GroupClient::propose`].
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
                propose_with_retries(group.id(), attempt, || true, retry, wait).await
            }
        }
    }
}

/// Makes a proposal until its outcome is known. `works`: the group has not stopped, so waiting may help.
async fn propose_with_retries<A, F>(
    group: GroupId,
    attempt: A,
    works: impl Fn() -> bool,
    retry: Retry,
    wait: Deadline,
) -> Result<Bytes, Error>
where
    A: Fn() -> F,
    F: Future<Output = Result<Bytes, Error>>,
{
    let (mut backoff, mut unknown) = (BACKOFF, false);
    loop {
        let error = match timeout_at(wait.outcome, attempt()).await {
            Ok(Ok(answer)) => return Ok(answer),
            Ok(Err(error)) => error,
            Err(_) => return Err(Error::Interrupted { group }),
        };
        let nothing = matches!(error, Error::NotLeader { .. } | Error::Unavailable { .. });
        unknown |= matches!(error, Error::Interrupted { .. });
        let worth = match unknown {
            // Whatever is said of a further attempt, it says nothing of the first.
            true => {
                retry == Retry::Idempotent && !error.is_fatal() && Instant::now() + backoff < wait.outcome
            }
            false => nothing && Instant::now() + backoff < wait.leader,
        };
        if !worth || !works() {
            return Err(if unknown && !error.is_fatal() { Error::Interrupted { group } } else { error });
        }
        if unknown {
            metrics::counter!("estafette_repeated_total").increment(1);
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
    const NOBODY: Error = Error::NotLeader { group: GROUP, leader: None };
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

    /// The outcome of attempts that go as told, with how many there were and the ms that it took.
    async fn played(
        script: &[Result<&'static str, Error>],
        then: Error,
        retry: Retry,
    ) -> (Result<Bytes, Error>, usize, u128) {
        let script: Mutex<VecDeque<_>> = Mutex::new(script.iter().cloned().collect());
        let (since, count) = (Instant::now(), Mutex::new(0));
        let attempt = || {
            *count.lock() += 1;
            let step = script.lock().pop_front().unwrap_or(Err(then.clone()));
            async move { step.map(Bytes::from) }
        };
        let outcome = propose_with_retries(GROUP, attempt, || true, retry, wait()).await;
        (outcome, count.into_inner(), since.elapsed().as_millis())
    }

    #[tokio::test(start_paused = true)]
    async fn a_leader_is_waited_for() {
        for retry in [Retry::Idempotent, Retry::NotIdempotent] {
            let (outcome, count, _) = played(&[Err(NOBODY), Err(CLOSED), Ok("done")], CLOSED, retry).await;
            assert_eq!((outcome.unwrap(), count), (Bytes::from("done"), 3));
        }
        let (outcome, count, took_ms) = played(&[], NOBODY, Retry::Idempotent).await;
        assert!(matches!(outcome, Err(Error::NotLeader { .. })), "{outcome:?}");
        assert!((3..8).contains(&count) && (400..2000).contains(&took_ms), "{count} {took_ms}");
    }

    #[tokio::test(start_paused = true)]
    async fn what_is_not_known_is_proposed_again_if_that_is_harmless() {
        let script = [Err(NOBODY), Err(LOST), Err(NOBODY), Err(Error::Full), Ok("done")];
        let (outcome, count, _) = played(&script, CLOSED, Retry::Idempotent).await;
        assert_eq!((outcome.unwrap(), count), (Bytes::from("done"), 5));
        let (outcome, count, _) = played(&script, CLOSED, Retry::NotIdempotent).await;
        assert!(matches!(outcome, Err(Error::Interrupted { .. })), "{outcome:?}");
        assert_eq!(count, 2);
    }

    /// Not that nothing was proposed, which is true of the last attempt alone.
    #[tokio::test(start_paused = true)]
    async fn what_stays_unknown_is_said_to_be() {
        let (outcome, _, took_ms) = played(&[Err(LOST)], NOBODY, Retry::Idempotent).await;
        assert!(matches!(outcome, Err(Error::Interrupted { .. })), "{outcome:?}");
        assert!((1900..5000).contains(&took_ms), "{took_ms}");
    }

    #[tokio::test(start_paused = true)]
    async fn what_cannot_be_is_not_tried_again() {
        let (outcome, count, _) = played(&[Err(Error::Full)], NOBODY, Retry::Idempotent).await;
        assert!(matches!(outcome, Err(Error::Full)), "{outcome:?}");
        assert_eq!(count, 1);
    }

    #[tokio::test(start_paused = true)]
    async fn a_group_that_does_not_answer_is_left_and_one_that_has_stopped_is_not_waited_for() {
        let since = Instant::now();
        let outcome =
            propose_with_retries(GROUP, std::future::pending, || true, Retry::Idempotent, wait()).await;
        assert!(matches!(outcome, Err(Error::Interrupted { .. })), "{outcome:?}");
        assert!(since.elapsed().as_millis() >= 2500);
        let since = Instant::now();
        let outcome =
            propose_with_retries(GROUP, || async { Err(CLOSED) }, || false, Retry::Idempotent, wait()).await;
        assert!(matches!(outcome, Err(Error::Unavailable { .. })), "{outcome:?}");
        assert!(since.elapsed().as_millis() < 500);
    }
}
