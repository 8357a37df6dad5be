//! The runner of all background jobs of a node (decision 078).
//!
//! A job is a function that does one run and returns its error. [`Job`] says when and where it runs,
//! [`Jobs`] runs it, and the [`Registry`] holds the status that operators see.
//!
//! Invariants:
//! - The runs of one job never overlap.
//! - Neither an error nor a panic ends a job.
//! - The state of a job is dropped after a panic, and when the node leaves the job's scope. A job
//!   must therefore be able to continue from the default state.
//! - The scope is checked before a run, not during it, and two nodes can briefly both believe that
//!   they lead. Safety must come from the Raft log.
//! - All jobs wake at the same four instants of each second. A pause of 200 ms or more may therefore end up
//!   to 125 ms early or late.
//! - The runner uses no threads and no random numbers, so that a simulation stays deterministic.
//!
//! ```no_run
//! use estafette_node::Peers;
//! use estafette_node::job::{Done, Job, JobResult, Jobs};
//! use std::{sync::Arc, time::Duration};
//!
//! fn start(peers: &Arc<Peers>, jobs: &mut Jobs) {
//!     jobs.add(Job::every("example", Duration::from_secs(60)).on_control_leader(), peers, run);
//! }
//!
//! async fn run(peers: Arc<Peers>) -> JobResult {
//!     peers.directory_barrier().await?;
//!     Ok(Done)
//! }
//! ```

mod runner;
mod schedule;
mod status;
#[cfg(test)]
mod tests;

pub use Outcome::{Done, NotDue, Pause, Postponed};
pub use schedule::{Backlog, Due, Job};
pub use status::Registry;

use estafette_raft::GroupId;
use estafette_types::ShardId;
use futures_util::future::BoxFuture;
use runner::{NewWorker, Runner, Worker};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::Instant;

/// The end of a run that did not fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The run has done its work, or has found none.
    Done,
    /// As [`Done`], and this pause replaces the job's interval before the next run.
    Pause(Duration),
    /// The time for the work has not come. The run is not counted, and earlier failures stand.
    NotDue,
    /// The work destroys data by its age, and [`crate::Peers::confirmed_time_ms`] has no time. As
    /// [`NotDue`], but the job stands by and is called again soon, whatever its schedule.
    Postponed,
}

/// The result of one run. The runner logs the error, and shows it to operators.
pub type JobResult = Result<Outcome, Box<dyn std::error::Error + Send + Sync>>;

/// Tells the runner which groups this node leads.
pub trait Leadership: Send + Sync {
    /// Whether this node believes that it leads `group`.
    fn leads_group(&self, group: GroupId) -> bool;

    /// The shards that this node serves and leads, in ascending order.
    fn led_shards(&self) -> Vec<ShardId>;
}

/// The running jobs of a node. Dropping it aborts them.
pub struct Jobs {
    registry: Registry,
    leadership: Arc<dyn Leadership>,
    /// The instant from which the wake-ups of all jobs count.
    origin: Instant,
    tasks: JoinSet<()>,
    kept: Vec<Arc<dyn Send + Sync>>,
    /// The names under which the registry lists these jobs.
    names: Vec<String>,
}

/// A job's function with its context and its state.
struct Bound<T, S, F>(T, S, ShardId, F);

impl<T: Clone + Send, S: Send, F> Worker for Bound<T, S, F>
where
    F: for<'a> Fn(T, ShardId, &'a mut S) -> BoxFuture<'a, JobResult> + Send,
{
    fn run(&mut self) -> BoxFuture<'_, JobResult> {
        let Bound(context, state, shard, run) = self;
        run(context.clone(), *shard, state)
    }
}

fn bind<T: Clone + Send + 'static, S: Default + Send + 'static>(
    context: T,
    run: impl for<'a> Fn(T, ShardId, &'a mut S) -> BoxFuture<'a, JobResult> + Clone + Send + 'static,
) -> NewWorker {
    Box::new(move |shard| Box::new(Bound(context.clone(), S::default(), shard, run.clone())))
}

impl Jobs {
    /// Creates a runner without jobs, which reports to `registry`.
    pub fn new(registry: Registry, leadership: Arc<dyn Leadership>) -> Jobs {
        let origin = estafette_raft::tick_origin();
        Jobs { registry, leadership, origin, tasks: JoinSet::new(), kept: Vec::new(), names: Vec::new() }
    }

    /// Starts a job. Each run gets a clone of `context`.
    pub fn add<T: Clone + Send + 'static, R: Future<Output = JobResult> + Send + 'static>(
        &mut self,
        job: Job,
        context: &T,
        run: impl Fn(T) -> R + Clone + Send + 'static,
    ) {
        self.spawn(job, false, bind::<T, ()>(context.clone(), move |context, _, _| Box::pin(run(context))));
    }

    /// Starts a job that keeps a state between its runs.
    pub fn add_with_state<T: Clone + Send + 'static, S: Default + Send + 'static>(
        &mut self,
        job: Job,
        context: &T,
        run: impl for<'a> Fn(T, &'a mut S) -> BoxFuture<'a, JobResult> + Clone + Send + 'static,
    ) {
        self.spawn(job, false, bind::<T, S>(context.clone(), move |context, _, state| run(context, state)));
    }

    /// Starts a job that runs for each shard that this node leads, one after the other. Each shard has
    /// its own state, and the failure of one does not keep the others from their runs.
    pub fn add_per_shard<T: Clone + Send + 'static, S: Default + Send + 'static>(
        &mut self,
        job: Job,
        context: &T,
        run: impl for<'a> Fn(T, ShardId, &'a mut S) -> BoxFuture<'a, JobResult> + Clone + Send + 'static,
    ) {
        self.spawn(job.on_shard_leader(), true, bind(context.clone(), run));
    }

    /// Starts the jobs that `start` adds, and replaces them after each `notify_one` of `changed`. This is for
    /// jobs whose existence or interval depends on the settings. Their runs are aborted as at a shutdown.
    pub fn restart_on<T: Clone + Send + 'static>(
        &mut self,
        changed: &Arc<Notify>,
        context: &T,
        start: fn(&T, &mut Jobs),
    ) {
        let mut jobs = Jobs::new(self.registry.clone(), Arc::clone(&self.leadership));
        jobs.origin = self.origin;
        start(context, &mut jobs);
        let changed = Arc::clone(changed);
        let context = context.clone();
        self.tasks.spawn(async move {
            loop {
                changed.notified().await;
                jobs.shutdown().await;
                jobs.registry.remove(&std::mem::take(&mut jobs.names));
                start(&context, &mut jobs);
            }
        });
    }

    fn spawn(&mut self, job: Job, is_per_shard: bool, new_worker: NewWorker) {
        let reporter = self.registry.register(&job);
        self.names.push(reporter.name());
        let leadership = Arc::clone(&self.leadership);
        let name = job.name;
        let runner = Runner { job, is_per_shard, new_worker, leadership, reporter, origin: self.origin };
        self.tasks.spawn(estafette_watchdog::watch(name, runner.run()));
    }

    /// Keeps a value alive until the jobs stop, such as a handler that is registered weakly.
    pub fn keep(&mut self, value: Arc<dyn Send + Sync>) {
        self.kept.push(value);
    }

    /// Aborts all jobs at their next `await`, without waiting for that.
    pub fn abort_all(&mut self) {
        self.tasks.abort_all();
        self.kept.clear();
    }

    /// Aborts all jobs, and waits until they have ended.
    pub async fn shutdown(&mut self) {
        self.abort_all();
        self.tasks.shutdown().await;
    }
}
