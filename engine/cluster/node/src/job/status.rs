//! The status of each job, and the log entries about failures. The status is kept only in memory.

use super::Job;
use estafette_model::{JobSchedule, JobState, JobStatus};
use estafette_storage::now_ms;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::Instant;

/// The interval at which the log repeats an error that has not changed.
const LOG_INTERVAL: Duration = Duration::from_secs(60);
/// The most characters of an error that are kept.
const ERROR_MAX_CHARS: usize = 1000;

/// The status of all jobs of a node. Clones share it.
#[derive(Clone, Default)]
pub struct Registry(Arc<Mutex<BTreeMap<String, watch::Receiver<JobStatus>>>>);

impl Registry {
    /// The status of each job, ordered by name.
    pub fn list(&self) -> Vec<JobStatus> {
        self.0.lock().values().map(|status| status.borrow().clone()).collect()
    }

    /// Waits until the job `name` is not in a run. The job must limit the time of that run.
    pub async fn wait_for_run(&self, name: &str) {
        let Some(mut status) = self.0.lock().get(name).cloned() else { return };
        // The error means that the job's task has ended.
        let _ = status.wait_for(|status| status.state != JobState::Running).await;
    }

    pub(super) fn remove(&self, names: &[String]) {
        self.0.lock().retain(|name, _| !names.contains(name));
    }

    /// Adds a job. A name that is taken gets a number, as with a listener on several addresses.
    pub(super) fn register(&self, job: &Job) -> Reporter {
        let mut all = self.0.lock();
        let mut name = job.name.to_owned();
        let mut number = 1;
        while all.contains_key(&name) {
            number += 1;
            name = format!("{}-{number}", job.name);
        }
        let (status, receiver) = watch::channel(JobStatus {
            name: name.clone(),
            scope: job.scope,
            schedule: job.schedule,
            interval_ms: (job.schedule == JobSchedule::Interval).then(|| millis(job.interval)),
            ..JobStatus::default()
        });
        all.insert(name, receiver);
        Reporter { status, logged: super::Due::default() }
    }
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

/// The end of a run by an error or a panic.
pub(super) struct Failure {
    pub(super) text: String,
    pub(super) is_panic: bool,
}

/// Updates the status of one job.
pub(super) struct Reporter {
    status: watch::Sender<JobStatus>,
    logged: super::Due<String>,
}

impl Reporter {
    pub(super) fn name(&self) -> String {
        self.status.borrow().name.clone()
    }

    pub(super) fn enter(&self, state: JobState, consecutive_failures: u32) {
        self.status.send_modify(|status| {
            status.state = state;
            status.consecutive_failures = consecutive_failures;
            status.running_since_ms = status.running_since_ms.filter(|_| state == JobState::Running);
        });
    }

    pub(super) fn begin(&self) {
        self.status.send_modify(|status| {
            status.state = JobState::Running;
            status.running_since_ms = Some(now_ms());
        });
    }

    pub(super) fn end(&mut self, began: Instant, failure: Option<Failure>) {
        if let Some(Failure { text: error, is_panic }) = &failure {
            let job = self.name();
            if *is_panic {
                tracing::error!(job, error, "job panicked and will be restarted; report this as a bug");
            } else if self.logged.begin(error.clone(), LOG_INTERVAL) {
                tracing::warn!(job, error, "job failed; will retry");
            }
        }
        self.status.send_modify(|status| {
            status.runs += 1;
            status.last_run_ms = Some(now_ms());
            status.last_duration_ms = Some(millis(began.elapsed()));
            if let Some(Failure { text, is_panic }) = failure {
                status.failures += 1;
                status.panics += u64::from(is_panic);
                status.last_error = Some(text.chars().take(ERROR_MAX_CHARS).collect());
                status.last_error_ms = status.last_run_ms;
            }
        });
    }
}
