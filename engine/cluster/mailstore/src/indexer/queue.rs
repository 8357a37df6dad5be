//! The accounts that wait for the indexer. Each is in the lane of the job that makes its next step.
//!
//! Invariants:
//! - An account is in one lane or in one [`Turn`], so its index has one writer at a time.
//! - A request is never lost, unless the turn that has taken it fails.

use estafette_mailbox::AccountRef;
use estafette_node::job::Job;
use estafette_search_index::Review;
use parking_lot::Mutex;
use std::collections::hash_map::Entry;
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::Instant;
use tokio::sync::Notify;

/// What the next step of an account waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Lane {
    /// Only a thread.
    Local,
    /// A segment from another replica.
    Peers,
    /// Messages from the cold tier.
    Cold,
}

/// What is asked of the indexer, besides the steps that are due anyway.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Request {
    /// The examination that comes before the steps.
    pub(crate) review: Option<Review>,
    /// The emails with lower IDs are indexed however few they are.
    pub(crate) due_below: u64,
    /// Whether other replicas may have segments that this one has missed.
    pub(crate) may_lag: bool,
}

impl Request {
    fn join(self, other: Request) -> Request {
        Request {
            review: self.review.max(other.review),
            due_below: self.due_below.max(other.due_below),
            may_lag: self.may_lag || other.may_lag,
        }
    }
}

/// The work on one account, from its first request until no step is left.
#[derive(Clone, Copy, Debug)]
pub(super) struct Task {
    pub(super) at: AccountRef,
    pub(super) request: Request,
    /// In [`Lane::Peers`], the ID at which the gap in the index begins.
    pub(super) wanted: u64,
    /// This node reads the messages of the gaps that begin below this ID.
    pub(super) own_below: u64,
    /// When the leader first put this node off, since the latest segment arrived.
    pub(super) waiting_since: Option<Instant>,
    /// Whether an upgrade has dropped a segment. The account stays first in its lane until the segment
    /// is replaced, or else all accounts would lack one at the same time.
    pub(super) is_upgrading: bool,
}

impl Task {
    pub(super) fn new(at: AccountRef) -> Task {
        Task {
            at,
            request: Request::default(),
            wanted: 0,
            own_below: 0,
            waiting_since: None,
            is_upgrading: false,
        }
    }
}

/// One value for each lane.
#[derive(Default)]
struct Lanes<T> {
    local: T,
    peers: T,
    cold: T,
}

impl<T> Lanes<T> {
    fn get(&self, lane: Lane) -> &T {
        match lane {
            Lane::Local => &self.local,
            Lane::Peers => &self.peers,
            Lane::Cold => &self.cold,
        }
    }

    fn get_mut(&mut self, lane: Lane) -> &mut T {
        match lane {
            Lane::Local => &mut self.local,
            Lane::Peers => &mut self.peers,
            Lane::Cold => &mut self.cold,
        }
    }
}

#[derive(Default)]
pub(super) struct Queue {
    state: Mutex<State>,
    wakeups: Lanes<Arc<Notify>>,
}

#[derive(Default)]
struct State {
    /// Every account in a lane or a turn, with the request that no turn has taken yet.
    pending: HashMap<AccountRef, Option<Request>>,
    lanes: Lanes<VecDeque<Task>>,
}

/// The right to change the index of one account. Dropping it sends the account on.
pub(super) struct Turn<'a> {
    queue: &'a Queue,
    pub(super) task: Task,
    /// The lane for the next step. Without one, the account waits for its next request.
    pub(super) next: Option<Lane>,
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        let at = self.task.at;
        let mut state = self.queue.state.lock();
        match self.next {
            Some(lane) => self.queue.push(&mut state, lane, self.task),
            None if state.pending.get(&at).is_some_and(Option::is_some) => {
                self.queue.push(&mut state, Lane::Local, Task::new(at));
            }
            None => _ = state.pending.remove(&at),
        }
    }
}

impl Queue {
    /// Declares the job of a lane.
    pub(super) fn job(&self, lane: Lane, name: &'static str) -> Job {
        Job::on_wakeup(name, self.wakeups.get(lane))
    }

    /// Makes the job of a lane run once more.
    pub(super) fn wake(&self, lane: Lane) {
        self.wakeups.get(lane).notify_one();
    }

    pub(super) fn request(&self, at: AccountRef, request: Request) {
        let mut state = self.state.lock();
        match state.pending.entry(at) {
            Entry::Occupied(entry) => {
                let queued = entry.into_mut();
                *queued = Some(request.join(queued.unwrap_or_default()));
            }
            Entry::Vacant(entry) => {
                entry.insert(Some(request));
                self.push(&mut state, Lane::Local, Task::new(at));
            }
        }
    }

    fn push(&self, state: &mut State, lane: Lane, task: Task) {
        let tasks = state.lanes.get_mut(lane);
        if task.is_upgrading && lane == Lane::Local {
            tasks.push_front(task);
        } else {
            tasks.push_back(task);
        }
        self.wake(lane);
    }

    /// Takes the account that has waited longest in a lane.
    pub(super) fn take(&self, lane: Lane) -> Option<Turn<'_>> {
        let mut state = self.state.lock();
        let mut task = state.lanes.get_mut(lane).pop_front()?;
        let request = state.pending.get_mut(&task.at).and_then(Option::take);
        task.request = task.request.join(request.unwrap_or_default());
        Some(Turn { queue: self, task, next: None })
    }

    /// The number of accounts that wait in a lane.
    pub(super) fn waiting(&self, lane: Lane) -> usize {
        self.state.lock().lanes.get(lane).len()
    }

    /// The number of accounts in all lanes and turns.
    pub(super) fn pending(&self) -> usize {
        self.state.lock().pending.len()
    }

    pub(super) fn is_pending(&self, at: AccountRef) -> bool {
        self.state.lock().pending.contains_key(&at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_types::{AccountId, ShardId};

    const ANN: AccountRef = AccountRef { shard: ShardId(1), account: AccountId(1) };
    const BOB: AccountRef = AccountRef { shard: ShardId(1), account: AccountId(2) };
    const VERIFY: Request = Request { review: Some(Review::Verify), due_below: 0, may_lag: false };

    #[test]
    fn an_account_has_one_turn_at_a_time_and_a_request_during_it_is_kept() {
        let queue = Queue::default();
        queue.request(ANN, Request::default());
        let turn = queue.take(Lane::Local).unwrap();
        queue.request(ANN, VERIFY);
        assert!(queue.take(Lane::Local).is_none() && queue.is_pending(ANN));
        drop(turn);
        assert_eq!(queue.take(Lane::Local).unwrap().task.request, VERIFY);
        assert_eq!(queue.pending(), 0);
    }

    #[test]
    fn an_account_that_waits_for_a_peer_holds_up_no_other_and_keeps_its_requests() {
        let queue = Queue::default();
        queue.request(ANN, Request { due_below: 7, ..Request::default() });
        queue.take(Lane::Local).unwrap().next = Some(Lane::Peers);
        queue.request(ANN, VERIFY);
        queue.request(BOB, Request::default());
        assert_eq!(queue.take(Lane::Local).unwrap().task.at, BOB);
        assert_eq!((queue.waiting(Lane::Local), queue.pending()), (0, 1));
        assert_eq!(queue.take(Lane::Peers).unwrap().task.request, Request { due_below: 7, ..VERIFY });
    }
}
