//! The executor of one session thread, with one task per session.
//!
//! Wakers may be used from any thread, but a future never leaves its own. Several wake-ups of a
//! task cause one poll. The waker of a finished task at most causes a spurious poll of the task
//! that reuses its slot. A panic ends only the task in which it occurs. Tasks that have named their
//! [`Party`] take turns with those of other parties.

use super::remote::Remote;
use super::turns::{Party, TIME_SLICE, Turns};
use slab::Slab;
use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::future::Future;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Instant;

pub(super) type Work = Pin<Box<dyn Future<Output = ()>>>;

pub(super) struct Tasks {
    slots: RefCell<Slab<Slot>>,
    /// The run queue, which only this thread fills.
    ready: RefCell<VecDeque<usize>>,
    turns: RefCell<Turns>,
    /// The task that is being polled, and the start of that poll.
    running: Cell<Option<(usize, Instant)>>,
    remote: Arc<Remote>,
}

struct Slot {
    /// `None` while it is being polled.
    work: Option<Work>,
    waker: Waker,
    state: Arc<TaskWaker>,
    party: Option<Party>,
}

/// The state behind a task's waker.
struct TaskWaker {
    key: usize,
    /// The task is already in the run queue or in the thread's inbox.
    scheduled: AtomicBool,
    remote: Arc<Remote>,
}

impl Wake for TaskWaker {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        if !self.scheduled.swap(true, Ordering::AcqRel) && !super::wake_here(&self.remote, self.key) {
            self.remote.wake(self.key);
        }
    }
}

impl Tasks {
    pub(super) fn new(remote: Arc<Remote>) -> Tasks {
        Tasks {
            slots: RefCell::default(),
            ready: RefCell::default(),
            turns: RefCell::default(),
            running: Cell::new(None),
            remote,
        }
    }

    /// Adds a task; it is polled in the next round.
    pub(super) fn spawn(&self, work: Work) {
        let mut slots = self.slots.borrow_mut();
        let place = slots.vacant_entry();
        let key = place.key();
        let state =
            Arc::new(TaskWaker { key, scheduled: AtomicBool::new(true), remote: Arc::clone(&self.remote) });
        place.insert(Slot { work: Some(work), waker: Waker::from(Arc::clone(&state)), state, party: None });
        self.ready.borrow_mut().push_back(key);
    }

    pub(super) fn is_ready(&self) -> bool {
        !self.ready.borrow().is_empty() || self.turns.borrow().has_waiting()
    }

    /// Names the party of the running task.
    pub(super) fn set_party(&self, party: Option<Party>) {
        let mut slots = self.slots.borrow_mut();
        if let Some(slot) = self.running.get().and_then(|(key, _)| slots.get_mut(key)) {
            slot.party = party;
        }
    }

    /// Whether the running task has used up its time slice.
    pub(super) fn is_slice_used(&self) -> bool {
        self.running.get().is_some_and(|(_, began)| began.elapsed() >= TIME_SLICE)
    }

    pub(super) fn push(&self, key: usize) {
        self.ready.borrow_mut().push_back(key);
    }

    pub(super) fn wake_all(&self) {
        let wakers: Vec<Waker> = self.slots.borrow().iter().map(|(_, slot)| slot.waker.clone()).collect();
        wakers.iter().for_each(Waker::wake_by_ref);
    }

    /// Polls the tasks that are ready now, as far as their parties have time. Tasks that become ready
    /// meanwhile wait for the next round, so that I/O is not starved.
    pub(super) fn run(&self) {
        let count = self.ready.borrow().len();
        for _ in 0..count {
            let Some(key) = self.ready.borrow_mut().pop_front() else { break };
            let party = self.slots.borrow().get(key).and_then(|slot| slot.party);
            if party.is_none_or(|party| self.turns.borrow_mut().admit(party, key)) {
                self.poll_for(party, key);
            }
        }
        let parties = self.turns.borrow().waiting_parties();
        for party in parties {
            loop {
                let Some(key) = self.turns.borrow_mut().take_next(party) else { break };
                self.poll_for(Some(party), key);
            }
        }
        self.turns.borrow_mut().end_round();
    }

    /// Polls a task, and charges the time to its party.
    fn poll_for(&self, party: Option<Party>, key: usize) {
        let began = Instant::now();
        self.running.set(Some((key, began)));
        self.poll(key);
        self.running.set(None);
        if let Some(party) = party {
            self.turns.borrow_mut().charge(party, began.elapsed());
        }
    }

    fn poll(&self, key: usize) {
        let taken = {
            let mut slots = self.slots.borrow_mut();
            slots.get_mut(key).and_then(|slot| {
                // A wake-up from now on schedules the task again.
                slot.state.scheduled.store(false, Ordering::Release);
                Some((slot.work.take()?, slot.waker.clone()))
            })
        };
        let Some((mut work, waker)) = taken else { return };
        let mut context = Context::from_waker(&waker);
        let polled = catch_unwind(AssertUnwindSafe(|| work.as_mut().poll(&mut context)));
        if !matches!(polled, Ok(Poll::Pending)) {
            // The future is dropped while its slot is not borrowed, because its destructors may use
            // the executor.
            let _ = catch_unwind(AssertUnwindSafe(|| drop(work)));
            self.slots.borrow_mut().try_remove(key);
        } else if let Some(slot) = self.slots.borrow_mut().get_mut(key) {
            slot.work = Some(work);
        }
    }

    /// Drops all remaining tasks.
    pub(super) fn clear(&self) {
        let slots = std::mem::take(&mut *self.slots.borrow_mut());
        drop(slots);
        self.ready.borrow_mut().clear();
    }
}

/// Lets the thread run its other tasks and its I/O for one round.
pub(crate) async fn yield_now() {
    let mut has_yielded = false;
    std::future::poll_fn(|context| {
        if std::mem::replace(&mut has_yielded, true) {
            return Poll::Ready(());
        }
        context.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}

/// Polls a future a single time; `None` when it is not ready.
pub(crate) async fn poll_once<F: Future>(future: F) -> Option<F::Output> {
    let mut future = std::pin::pin!(future);
    std::future::poll_fn(|context| {
        Poll::Ready(match future.as_mut().poll(context) {
            Poll::Ready(output) => Some(output),
            Poll::Pending => None,
        })
    })
    .await
}
