//! The declaration of a job, and two helpers that decide when there is work.

use estafette_model::{JobSchedule, JobScope};
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::Instant;

/// The backoff after a panic, and after an error of a job without an interval.
pub(super) const RESTART: Backoff = Backoff { first: Duration::from_secs(1), max: Duration::from_secs(60) };

/// A pause that doubles with each consecutive failure.
#[derive(Clone, Copy)]
pub(super) struct Backoff {
    first: Duration,
    max: Duration,
}

impl Backoff {
    pub(super) fn after(self, failures: u32) -> Duration {
        self.first.saturating_mul(2_u32.saturating_pow(failures.saturating_sub(1))).min(self.max)
    }
}

/// The name, schedule, scope and backoff of a job. By default a job runs on each node.
///
/// The name is public: it appears in `estafette job list`, in the log and in metrics.
#[must_use]
pub struct Job {
    pub(super) name: &'static str,
    pub(super) schedule: JobSchedule,
    pub(super) scope: JobScope,
    pub(super) first_pause: Duration,
    pub(super) interval: Duration,
    /// The signal that the job awaits after its pause, and the longest wait for it.
    pub(super) wakeup: Option<(Arc<Notify>, Duration)>,
    pub(super) backoff: Backoff,
}

impl Job {
    /// A job that pauses for `interval` before each run, also after an error.
    pub fn every(name: &'static str, interval: Duration) -> Job {
        let schedule = JobSchedule::Interval;
        let scope = JobScope::Node;
        let backoff = Backoff { first: interval, max: interval };
        Job { name, schedule, scope, first_pause: interval, interval, wakeup: None, backoff }
    }

    /// A job that runs when the hour of the wall clock changes, so that restarts do not delay it.
    pub fn hourly(name: &'static str) -> Job {
        Job { schedule: JobSchedule::Hourly, ..Job::every(name, Duration::ZERO) }
    }

    /// A job that runs after each `notify_one` of `wakeup`. A failed run is repeated without one.
    pub fn on_wakeup(name: &'static str, wakeup: &Arc<Notify>) -> Job {
        Job::continuous(name).woken_by(wakeup, Duration::MAX)
    }

    /// A job whose single run lasts as long as the node, such as an event loop. It is restarted after
    /// a failure, and is finished when it returns without one.
    pub fn continuous(name: &'static str) -> Job {
        Job { schedule: JobSchedule::Continuous, backoff: RESTART, ..Job::every(name, Duration::ZERO) }
    }

    /// Makes the job wait for `wakeup` after each pause, but no longer than `timeout`.
    pub fn woken_by(self, wakeup: &Arc<Notify>, timeout: Duration) -> Job {
        Job { schedule: JobSchedule::Wakeup, wakeup: Some((Arc::clone(wakeup), timeout)), ..self }
    }

    /// Omits the pause before the first run.
    pub fn at_once(self) -> Job {
        Job { first_pause: Duration::ZERO, ..self }
    }

    /// Pauses for `first` after an error, and twice as long after each further one, up to `max`.
    pub fn backoff(self, first: Duration, max: Duration) -> Job {
        Job { backoff: Backoff { first, max }, ..self }
    }

    /// Runs the job only on the leader of the control group.
    pub fn on_control_leader(self) -> Job {
        Job { scope: JobScope::ControlLeader, ..self }
    }

    /// Runs the job only on the leader of the shared-state group.
    pub fn on_shared_state_leader(self) -> Job {
        Job { scope: JobScope::SharedStateLeader, ..self }
    }

    /// Runs the job only on nodes that lead a shard. One run covers all of these shards, unlike with
    /// [`super::Jobs::add_per_shard`].
    pub fn on_shard_leader(self) -> Job {
        Job { scope: JobScope::ShardLeader, ..self }
    }
}

/// The state of a job that looks often and works seldom: at first, when a value of type `K` has
/// changed, and at a long interval.
#[derive(Default)]
pub struct Due<K = ()>(Option<(K, Instant)>);

impl<K: PartialEq> Due<K> {
    /// Returns whether the work is due, and if so notes that it begins now.
    pub fn begin(&mut self, key: K, interval: Duration) -> bool {
        let is_due = self.0.as_ref().is_none_or(|(last, at)| *last != key || at.elapsed() >= interval);
        if is_due {
            self.0 = Some((key, Instant::now()));
        }
        is_due
    }
}

/// A bounded queue for a job that handles one item in each run. A panic loses only that item.
pub struct Backlog<T> {
    items: Mutex<VecDeque<T>>,
    items_max: usize,
    wakeup: Arc<Notify>,
}

impl<T> Backlog<T> {
    /// Creates a queue for at most `items_max` items.
    pub fn new(items_max: usize) -> Backlog<T> {
        Backlog { items: Mutex::default(), items_max, wakeup: Arc::default() }
    }

    /// Declares the job that runs while items are waiting.
    pub fn job(&self, name: &'static str) -> Job {
        Job::on_wakeup(name, &self.wakeup)
    }

    /// Adds an item without waiting. Returns false, and drops the item, if the queue is full.
    pub fn push(&self, item: T) -> bool {
        let mut items = self.items.lock();
        let fits = items.len() < self.items_max;
        if fits {
            items.push_back(item);
            self.wakeup.notify_one();
        }
        fits
    }

    /// Takes the oldest item, and asks for another run if more are left.
    pub fn pop(&self) -> Option<T> {
        let mut items = self.items.lock();
        if items.len() > 1 {
            self.wakeup.notify_one();
        }
        items.pop_front()
    }
}
