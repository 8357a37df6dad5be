//! The steps of the indexer that wait for nothing but a thread, and the choice of who reads a message.
//!
//! Accounts get one step at a time, so a large one does not hold up the others.

use super::queue::{Lane, Task};
use crate::{Error, MailStore};
use estafette_node::job::{JobResult, Jobs, NotDue, Pause};
use estafette_search_index::{Limits, Step};
use estafette_storage::now_ms;
use futures_util::future::join_all;
use std::num::NonZero;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};
use tokio::task::spawn_blocking;

/// The pause after the queue was emptied, in which further changes gather.
const GATHER_DELAY: Duration = Duration::from_millis(250);
/// That pause while mail keeps arriving. Larger segments have fewer words for each email, and are
/// merged less often. After a longer pause, the messages would no longer be in the cache.
const BUSY_GATHER_DELAY: Duration = Duration::from_millis(600);
/// A run ends with the first steps after this time for each thread. The threads wait for the last of
/// those steps, so more threads need a longer run.
const RUN_TIME: Duration = Duration::from_millis(50);
/// While accounts change, the indexer takes at most one in so many cores.
const CORES_PER_THREAD: u32 = 5;
/// Each thread can hold a segment in memory.
const THREADS_MAX: u32 = 16;

/// The indexer's share of the processors.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Share {
    /// The threads while accounts change.
    threads: u32,
    /// The threads while none does, as after an import.
    idle_threads: u32,
    /// While accounts change, a run is followed by a pause of so many times its length.
    pause_ratio: f64,
}

impl Share {
    fn of(cores: u32) -> Share {
        Share {
            threads: (cores / CORES_PER_THREAD).clamp(1, THREADS_MAX),
            idle_threads: cores.min(THREADS_MAX),
            pause_ratio: (f64::from(CORES_PER_THREAD) / f64::from(cores) - 1.0).max(0.0),
        }
    }
}

/// This node's part in the shard of an account.
#[derive(Clone, Copy)]
enum Role {
    OnlyReplica,
    Leader,
    Follower,
}

impl Task {
    /// Whether the other replicas are asked for the gap that begins at `from`. The leader asks only where
    /// they may be ahead, and only until they have nothing, so that they do not delay new mail.
    fn asks_peers(&self, role: Role, from: u64, needs_download: bool) -> bool {
        match role {
            Role::OnlyReplica => false,
            Role::Leader => self.own_below == 0 && (self.request.may_lag || needs_download),
            Role::Follower => from >= self.own_below,
        }
    }
}

impl MailStore {
    pub(super) fn start_local_indexer(self: &Arc<Self>, jobs: &mut Jobs) {
        let cores = std::thread::available_parallelism().map_or(1, NonZero::get);
        let share = Share::of(u32::try_from(cores).unwrap_or(u32::MAX));
        let job = self.indexer.queue.job(Lane::Local, "search-index").backoff(GATHER_DELAY, GATHER_DELAY);
        jobs.add(job, self, move |mail| mail.index_locally(share));
    }

    /// Works on the queue for one run.
    async fn index_locally(self: Arc<Self>, share: Share) -> JobResult {
        let indexer = &self.indexer;
        let waiting = indexer.queue.waiting(Lane::Local);
        if waiting == 0 {
            return Ok(NotDue);
        }
        let was_busy = indexer.has_changes.swap(false, Ordering::Relaxed);
        let allowed = if was_busy { share.threads } else { share.idle_threads };
        let accounts = waiting.min(allowed as usize);
        // Where few accounts wait, each gets several threads.
        let limits = Limits { threads: allowed as usize / accounts, ..Limits::default() };
        let began = Instant::now();
        let end = began + RUN_TIME * allowed;
        let mut threads = Vec::new();
        for _ in 0..accounts {
            let mail = Arc::clone(&self);
            threads.push(spawn_blocking(move || mail.index_until(limits, end)));
        }
        let results = join_all(threads).await;
        // The next run finds out whether accounts are left.
        indexer.queue.wake(Lane::Local);
        let mut is_out_of_time = false;
        for result in results {
            is_out_of_time |= result??;
        }
        let is_busy = indexer.has_changes.load(Ordering::Relaxed);
        let (ratio, delay) =
            if is_busy { (share.pause_ratio, BUSY_GATHER_DELAY) } else { (0.0, GATHER_DELAY) };
        let least = if is_out_of_time { Duration::ZERO } else { delay };
        Ok(Pause(began.elapsed().mul_f64(ratio).max(least)))
    }

    /// Works on the queue, and returns whether the time ran out first. After an error, the account
    /// waits for its next batch or the next sweep.
    fn index_until(&self, limits: Limits, end: Instant) -> Result<bool, Error> {
        while let Some(mut turn) = self.indexer.queue.take(Lane::Local) {
            turn.next = self.index_step(&mut turn.task, limits)?;
            if Instant::now() >= end {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Makes a step unless it belongs to another lane. Returns the lane in which work may be left.
    fn index_step(&self, task: &mut Task, limits: Limits) -> Result<Option<Lane>, Error> {
        let role = match self.shards.group(task.at.shard) {
            Ok(group) if group.is_alone() => Role::OnlyReplica,
            Ok(group) if group.is_leader() => Role::Leader,
            _ => Role::Follower,
        };
        let now_ms = now_ms();
        let next = self.with_writer(*task, |writer| {
            if let Some(review) = task.request.review.take() {
                return writer.review(review).map(|()| Some(Lane::Local));
            }
            match writer.next_step(limits, now_ms) {
                Step::Index(from) => {
                    let needs_download = !writer.lacking(limits, now_ms)?.is_empty();
                    if task.asks_peers(role, from.0, needs_download) {
                        task.wanted = from.0;
                        return Ok(Some(Lane::Peers));
                    }
                    if needs_download {
                        return Ok(Some(Lane::Cold));
                    }
                }
                // A rebuild must read the messages, because the copy of another node may have the same fault.
                // They were indexed, so they are due even if they do not complete a batch.
                Step::Rebuild(end) => {
                    task.own_below = task.own_below.max(end.0);
                    task.request.due_below = task.request.due_below.max(end.0);
                }
                // The other accounts get their turn between two segments.
                Step::Upgrade(_) if task.is_upgrading => {
                    task.is_upgrading = false;
                    return Ok(Some(Lane::Local));
                }
                Step::Upgrade(end) => {
                    task.is_upgrading = true;
                    task.request.may_lag = true;
                    task.request.due_below = task.request.due_below.max(end.0);
                }
                Step::Other => {}
            }
            // Nobody waits for an upgrade, so it keeps to the indexer's share even on an idle node.
            self.indexer.has_changes.fetch_or(task.is_upgrading, Ordering::Relaxed);
            Ok(writer.step(limits, now_ms)?.then_some(Lane::Local))
        });
        Ok(next?.flatten())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_mailbox::AccountRef;
    use estafette_types::{AccountId, ShardId};

    #[test]
    fn the_indexer_takes_a_fifth_of_the_cores() {
        assert_eq!(Share::of(2), Share { threads: 1, idle_threads: 2, pause_ratio: 1.5 });
        assert_eq!(Share::of(9), Share { threads: 1, idle_threads: 9, pause_ratio: 0.0 });
        assert_eq!([32, 256].map(|cores| Share::of(cores).threads), [6, THREADS_MAX]);
    }

    #[test]
    fn a_leader_asks_only_while_it_may_lag_and_a_follower_for_every_gap() {
        let mut task = Task::new(AccountRef { shard: ShardId(1), account: AccountId(1) });
        let asks = |task: &Task, from| {
            [Role::OnlyReplica, Role::Leader, Role::Follower].map(|role| task.asks_peers(role, from, false))
        };
        assert_eq!(asks(&task, 1), [false, false, true]);
        assert!(task.asks_peers(Role::Leader, 1, true));
        task.request.may_lag = true;
        assert_eq!(asks(&task, 1), [false, true, true]);
        task.own_below = 2;
        assert_eq!([asks(&task, 1), asks(&task, 65)], [[false; 3], [false, false, true]]);
    }
}
