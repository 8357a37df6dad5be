//! Runs the shard moves that the directory lists. It is active only on the leader of the control
//! group.
//!
//! - Each shard move is one [`Job`], and a few run concurrently. A failed job frees its slot and is
//!   retried with exponential backoff. Its error appears in the log and in the cluster status.
//! - Both shards are cleaned up after a shard move has finished, was postponed or was aborted.
//! - If the leader changes before that, [`crate::orphans`] does the cleanup.
//! - This node holds replicas of both shards for as long as it works on a shard move.

use super::job::Job;
use crate::ClusterController;
use estafette_directory::ShardMove;
use estafette_node::job::{self, JobResult, Jobs, Pause};
use estafette_types::AccountId;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::{AbortHandle, Id, JoinError, JoinSet};
use tokio::time::Instant;

const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The most accounts that move concurrently.
pub(crate) const CONCURRENT_SHARD_MOVES: usize = 2;
/// The first backoff of a failed shard move. It doubles with each failure.
const BACKOFF: Duration = Duration::from_secs(3);
const BACKOFF_MAX: Duration = Duration::from_secs(300);

/// Schedules shard moves whenever this node leads the control group.
pub(crate) fn start(cluster: &Arc<ClusterController>, jobs: &mut Jobs) {
    let job = job::Job::every("shard-moves", POLL_INTERVAL).on_control_leader();
    jobs.add_with_state(job, cluster, |cluster, scheduler: &mut Option<Scheduler>| {
        Box::pin(scheduler.get_or_insert_with(|| Scheduler::new(&cluster)).step())
    });
}

/// The error of a job; `None` if the shard move finished or was aborted.
type JobError = Option<String>;

/// The retry state of one shard move.
struct Attempts {
    /// The running job, if any.
    job: Option<AbortHandle>,
    failures: u32,
    /// The earliest time of the next attempt.
    retry_at: Instant,
}

impl Attempts {
    fn is_running(&self) -> bool {
        self.job.is_some()
    }
}

/// The state of the scheduler during one leadership. Dropping it aborts its jobs.
struct Scheduler {
    cluster: Arc<ClusterController>,
    work: BTreeMap<AccountId, Attempts>,
    jobs: JoinSet<JobError>,
    /// Shard moves that the directory has listed and whose cleanup has not started.
    seen: BTreeMap<AccountId, ShardMove>,
    /// The cleanup tasks.
    cleanups: JoinSet<()>,
    cleaning: Vec<(ShardMove, AbortHandle)>,
}

impl Drop for Scheduler {
    fn drop(&mut self) {
        self.cluster.shard_move_errors.lock().clear();
        self.cluster.shards_with_moves.lock().clear();
    }
}

impl Scheduler {
    fn new(cluster: &Arc<ClusterController>) -> Scheduler {
        Scheduler {
            cluster: Arc::clone(cluster),
            work: BTreeMap::new(),
            jobs: JoinSet::new(),
            seen: BTreeMap::new(),
            cleanups: JoinSet::new(),
            cleaning: Vec::new(),
        }
    }

    /// Starts the work that is due, and waits for the end of a job or for the next poll.
    async fn step(&mut self) -> JobResult {
        let shard_moves = self.shard_moves();
        self.start_cleanups(&shard_moves);
        self.publish_shards(&shard_moves);
        self.begin(&shard_moves);
        while self.cleanups.try_join_next().is_some() {}
        tokio::select! {
            () = tokio::time::sleep(POLL_INTERVAL) => {}
            Some(ended) = self.jobs.join_next_with_id() => self.ended(ended),
        }
        Ok(Pause(Duration::ZERO))
    }

    /// The directory's shard moves, oldest first.
    fn shard_moves(&self) -> Vec<ShardMove> {
        let mut shard_moves: Vec<ShardMove> =
            self.cluster.peers.directory().read().shard_moves().copied().collect();
        shard_moves.sort_by_key(|shard_move| shard_move.started_ms);
        shard_moves
    }

    /// Publishes the shards of which this node needs replicas.
    fn publish_shards(&mut self, shard_moves: &[ShardMove]) {
        self.cleaning.retain(|(_, job)| !job.is_finished());
        let cleaning = self.cleaning.iter().map(|(shard_move, _)| shard_move);
        let all = shard_moves.iter().chain(self.seen.values()).chain(cleaning);
        *self.cluster.shards_with_moves.lock() =
            all.flat_map(|shard_move| [shard_move.from, shard_move.to]).collect();
    }

    /// Starts the cleanup of shard moves that the directory has removed or given a new id.
    fn start_cleanups(&mut self, shard_moves: &[ShardMove]) {
        let work = &self.work;
        let cluster = &self.cluster;
        let cleanups = &mut self.cleanups;
        let cleaning = &mut self.cleaning;
        self.seen.retain(|account, shard_move| {
            let is_running = work.get(account).is_some_and(Attempts::is_running);
            let stays = is_running || shard_moves.contains(shard_move);
            if !stays {
                let job = cleanups.spawn(Job::new(Arc::clone(cluster), *shard_move).clean_up());
                cleaning.push((*shard_move, job));
            }
            stays
        });
        self.work.retain(|account, work| {
            let stays =
                work.is_running() || shard_moves.iter().any(|shard_move| shard_move.account == *account);
            if !stays {
                cluster.shard_move_errors.lock().remove(account);
            }
            stays
        });
    }

    fn begin(&mut self, shard_moves: &[ShardMove]) {
        for shard_move in shard_moves {
            self.seen.entry(shard_move.account).or_insert(*shard_move);
            let running = self.work.values().filter(|work| work.is_running()).count();
            let now = Instant::now();
            let work = self.work.entry(shard_move.account).or_insert(Attempts {
                job: None,
                failures: 0,
                retry_at: now,
            });
            if running < CONCURRENT_SHARD_MOVES && !work.is_running() && work.retry_at <= now {
                let job = Job::new(Arc::clone(&self.cluster), *shard_move);
                work.job = Some(self.jobs.spawn(job.run()));
            }
        }
    }

    fn ended(&mut self, ended: Result<(Id, JobError), JoinError>) {
        let (id, error) = match ended {
            Ok(ended) => ended,
            Err(error) => (error.id(), Some("internal error in the migration job".to_owned())),
        };
        let of_job = |work: &&mut Attempts| work.job.as_ref().is_some_and(|job| job.id() == id);
        let Some((account, work)) = self
            .work
            .iter_mut()
            .find_map(|(account, work)| Some(work).filter(of_job).map(|work| (*account, work)))
        else {
            return;
        };
        work.job = None;
        let mut errors = self.cluster.shard_move_errors.lock();
        let Some(error) = error else {
            work.failures = 0;
            // The local directory may not show the result yet.
            work.retry_at = Instant::now() + POLL_INTERVAL;
            errors.remove(&account);
            return;
        };
        work.failures = work.failures.saturating_add(1);
        let pause = backoff_after(work.failures);
        work.retry_at = Instant::now() + pause;
        let failures = work.failures;
        let seconds = pause.as_secs();
        tracing::warn!(account = account.0, failures, seconds, error, "migration failed; will retry");
        errors.insert(account, format!("{error} (failed {failures} times; retry in {seconds} s)"));
    }
}

/// The backoff after this many consecutive failures.
fn backoff_after(failures: u32) -> Duration {
    let doubled = 1_u32.checked_shl(failures.saturating_sub(1)).unwrap_or(u32::MAX);
    BACKOFF.saturating_mul(doubled).min(BACKOFF_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_backoff_doubles_up_to_its_limit() {
        let pauses: Vec<u64> = (1..=9).map(|failures| backoff_after(failures).as_secs()).collect();
        assert_eq!(pauses, [3, 6, 12, 24, 48, 96, 192, 300, 300]);
        assert_eq!(backoff_after(u32::MAX), BACKOFF_MAX);
    }
}
