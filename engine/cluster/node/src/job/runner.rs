//! The task of one job: waits, checks the scope, runs the job and catches its failures.
//!
//! Nothing here is generic, so it is compiled once for all jobs.

use super::schedule::RESTART;
use super::status::{Failure, Reporter};
use super::{Done, Job, JobResult, Leadership, NotDue, Outcome, Pause, Postponed};
use estafette_model::{JobSchedule, JobScope, JobState};
use estafette_raft::{Cancelled, GroupId};
use estafette_storage::now_ms;
use estafette_types::ShardId;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinError;
use tokio::time::{Instant, sleep, timeout};

const HOUR_MS: u64 = 3600 * 1000;
/// The interval at which an hourly job looks at the wall clock, which may step.
const CLOCK_INTERVAL: Duration = Duration::from_secs(5);
/// The interval at which a job without an interval of its own checks whether the node is in its scope.
const STANDBY_INTERVAL: Duration = Duration::from_secs(1);
/// A continuous job has recovered from its failures when a run has lasted this long.
const RECOVERED_AFTER: Duration = Duration::from_secs(60);
/// The interval between the instants at which jobs wake. It divides a second, like the ticks of Raft.
const TICK_NANOS: u32 = 250_000_000;
/// A shorter pause is kept exactly.
const ALIGNED_PAUSE_MIN: Duration = Duration::from_millis(200);
/// The key of the only instance of a job that does not run per shard.
const SINGLE: ShardId = ShardId(0);

pub(super) trait Worker: Send {
    fn run(&mut self) -> BoxFuture<'_, JobResult>;
}

/// Creates a worker with the default state.
pub(super) type NewWorker = Box<dyn Fn(ShardId) -> Box<dyn Worker> + Send>;

/// A job's work for one shard, or for the node.
#[derive(Default)]
struct Instance {
    /// `None` before the first run and after a panic.
    worker: Option<Box<dyn Worker>>,
    /// The number of consecutive failures.
    failures: u32,
    /// Whether the latest call failed. Unlike `failures`, this ends with [`NotDue`].
    needs_retry: bool,
    /// Whether the latest call returned [`Postponed`].
    is_postponed: bool,
}

pub(super) struct Runner {
    pub(super) job: Job,
    pub(super) is_per_shard: bool,
    pub(super) new_worker: NewWorker,
    pub(super) leadership: Arc<dyn Leadership>,
    pub(super) reporter: Reporter,
    pub(super) origin: Instant,
}

impl Runner {
    pub(super) async fn run(mut self) {
        let mut instances = BTreeMap::<ShardId, Instance>::new();
        let mut pause = self.job.first_pause;
        let mut hour = now_ms() / HOUR_MS;
        loop {
            let is_retry = instances.values().any(|instance| instance.needs_retry);
            if instances.values().any(|instance| instance.is_postponed) {
                sleep(aligned(self.origin, STANDBY_INTERVAL)).await;
            } else {
                wait(&self.job, self.origin, pause, is_retry, &mut hour).await;
            }
            let keys = self.keys_in_scope();
            instances.retain(|key, _| keys.contains(key));
            let mut longest = None;
            for key in keys {
                longest = longest.max(Some(self.run_once(key, instances.entry(key).or_default()).await));
            }
            let standby = if self.job.interval.is_zero() { STANDBY_INTERVAL } else { self.job.interval };
            pause = longest.unwrap_or(standby);
            let failures = instances.values().map(|instance| instance.failures).max().unwrap_or(0);
            let state = match failures {
                _ if instances.values().all(|instance| instance.is_postponed) => JobState::Standby,
                0 if self.job.schedule == JobSchedule::Continuous => break,
                0 => JobState::Idle,
                _ => JobState::Failing,
            };
            self.reporter.enter(state, failures);
        }
        self.reporter.enter(JobState::Finished, 0);
    }

    /// The keys of the instances that run on this node now.
    fn keys_in_scope(&self) -> Vec<ShardId> {
        let is_in_scope = match self.job.scope {
            JobScope::Node => true,
            JobScope::ControlLeader => self.leadership.leads_group(GroupId::CONTROL),
            JobScope::SharedStateLeader => self.leadership.leads_group(GroupId::SHARED_STATE),
            JobScope::ShardLeader if self.is_per_shard => return self.leadership.led_shards(),
            JobScope::ShardLeader => !self.leadership.led_shards().is_empty(),
        };
        Vec::from_iter(is_in_scope.then_some(SINGLE))
    }

    /// Runs an instance, reports the result, and returns the pause before the next run.
    async fn run_once(&mut self, key: ShardId, instance: &mut Instance) -> Duration {
        let began = Instant::now();
        self.reporter.begin();
        let result = self.call(key, instance).await;
        instance.needs_retry = result.is_err();
        instance.is_postponed = matches!(result, Ok(Postponed));
        match result {
            Ok(NotDue | Postponed) => self.job.interval,
            Ok(outcome @ (Done | Pause(_))) => {
                instance.failures = 0;
                self.reporter.end(began, None);
                if let Pause(pause) = outcome { pause } else { self.job.interval }
            }
            Err(mut failure) => {
                instance.failures = instance.failures.saturating_add(1);
                let mut pause = self.job.backoff.after(instance.failures);
                if failure.is_panic {
                    // The panic may have left the state half changed.
                    instance.worker = None;
                    pause = pause.max(RESTART.after(instance.failures));
                }
                if self.is_per_shard {
                    failure.text = format!("shard {key}: {}", failure.text);
                }
                self.reporter.end(began, Some(failure));
                pause
            }
        }
    }

    async fn call(&mut self, key: ShardId, instance: &mut Instance) -> Result<Outcome, Failure> {
        let job = &self.job;
        let worker = instance.worker.get_or_insert_with(|| (self.new_worker)(key));
        let run = async {
            fail::fail_point!(&format!("job::{}", job.name), |_| Err("failpoint".into()));
            worker.run().await
        };
        let mut run = std::pin::pin!(AssertUnwindSafe(run).catch_unwind());
        if job.schedule == JobSchedule::Continuous && instance.failures > 0 {
            if let Ok(ended) = timeout(RECOVERED_AFTER, &mut run).await {
                return classify(ended);
            }
            instance.failures = 0;
            self.reporter.enter(JobState::Running, 0);
        }
        classify(run.await)
    }
}

/// Waits until the next run is due. `hour` is the hour since 1970 in which the last wait ended.
async fn wait(job: &Job, origin: Instant, pause: Duration, is_retry: bool, hour: &mut u64) {
    // A timer would take a millisecond, but a job that is always ready must still let others run.
    if pause.is_zero() {
        tokio::task::coop::consume_budget().await
    } else {
        sleep(aligned(origin, pause)).await
    }
    while job.schedule == JobSchedule::Hourly && std::mem::replace(hour, now_ms() / HOUR_MS) == *hour {
        sleep(aligned(origin, CLOCK_INTERVAL)).await;
    }
    // A failed run has used up its wake-up, and no other may come.
    if let Some((wakeup, longest)) = job.wakeup.as_ref().filter(|_| !is_retry) {
        let _ = timeout(aligned(origin, *longest), wakeup.notified()).await;
    }
}

/// Rounds a pause that begins now, so that it ends at the nearest tick after `origin`. Waking a thread
/// costs more than most runs do.
fn aligned(origin: Instant, pause: Duration) -> Duration {
    if pause < ALIGNED_PAUSE_MIN {
        return pause;
    }
    let elapsed = origin.elapsed();
    let latest = elapsed.saturating_add(pause).saturating_add(Duration::new(0, TICK_NANOS / 2));
    let past_tick = Duration::new(0, latest.subsec_nanos() % TICK_NANOS);
    latest.saturating_sub(past_tick).saturating_sub(elapsed)
}

fn classify(ended: std::thread::Result<JobResult>) -> Result<Outcome, Failure> {
    let result = ended.map_err(|panic| {
        let formatted = panic.downcast_ref::<String>().map(String::as_str);
        let message = formatted.or(panic.downcast_ref::<&str>().copied()).unwrap_or("no message");
        Failure { text: format!("panic: {message}"), is_panic: true }
    })?;
    result.map_err(|error| {
        // A panic on a blocking thread arrives as an error.
        let is_panic = error.is::<Cancelled>() || error.downcast_ref().is_some_and(JoinError::is_panic);
        Failure { text: error.to_string(), is_panic }
    })
}
