//! Group commit: briefly delays a small log entry so that more proposals can share it.
//!
//! Every entry has a fixed cost of one fsync and several thread wake-ups. A busy session proposes
//! again as soon as it gets its response, by which time the next entry has already started. Without
//! a delay, such callers split into small groups that alternate. The proposer therefore waits for
//! the callers of the previous entry while the next entry would be small.
//!
//! A single caller is never delayed, and neither is a batch that is already large. Each wait that
//! times out makes further waits rarer. No wait exceeds [`crate::Settings::batch_delay_ms`].

use std::sync::atomic::{AtomicUsize, Ordering, fence};
use std::time::Duration;

use tokio::sync::Notify;

/// A batch of this many commands amortizes the fixed cost of an entry.
const ENOUGH: usize = 8;
/// After repeated timeouts, at most 2 to this power entries skip the delay.
const SKIPS_LOG2_MAX: u32 = 8;

/// Wakes the proposer when enough proposals are queued.
#[derive(Debug)]
pub(crate) struct GroupCommit {
    /// The queue length that the proposer waits for, or [`GroupCommit::NONE`] if it is not waiting.
    wanted: AtomicUsize,
    there: Notify,
}

impl Default for GroupCommit {
    fn default() -> Self {
        Self { wanted: AtomicUsize::new(Self::NONE), there: Notify::new() }
    }
}

impl GroupCommit {
    const NONE: usize = usize::MAX;

    /// Reports that a proposal was queued. `waiting` returns the queue length.
    pub(crate) fn arrived(&self, waiting: impl FnOnce() -> usize) {
        // With the fence in `wait`, either this call sees `wanted` or the proposer sees the new
        // proposal.
        fence(Ordering::SeqCst);
        let wanted = self.wanted.load(Ordering::Relaxed);
        if wanted != Self::NONE && waiting() >= wanted {
            self.there.notify_one();
        }
    }

    /// Waits until `wanted` proposals are queued. Returns false on timeout.
    pub(crate) async fn wait(&self, wanted: usize, within: Duration, waiting: impl Fn() -> usize) -> bool {
        self.wanted.store(wanted, Ordering::Relaxed);
        fence(Ordering::SeqCst);
        let enough = async {
            while waiting() < wanted {
                self.there.notified().await;
            }
        };
        let came = tokio::time::timeout(within, enough).await.is_ok();
        self.wanted.store(Self::NONE, Ordering::Relaxed);
        came
    }
}

/// Decides whether to delay an entry, with exponential backoff after waits that timed out.
#[derive(Debug, Default)]
pub(crate) struct BatchBackoff {
    timeouts: u32,
    skips: u32,
}

impl BatchBackoff {
    /// Returns the queue length to wait for, or `None` to proceed at once. `answered` callers are
    /// about to get a response, `waiting` are queued, and an entry holds at most `most` commands.
    pub(crate) fn wanted(&mut self, answered: usize, waiting: usize, most: usize) -> Option<usize> {
        let all = answered.saturating_add(waiting);
        // Wait for only three quarters, so that a caller that does not return does not delay the
        // rest.
        let wanted = all.saturating_sub(all / 4).min(most).min(ENOUGH);
        if wanted < 2 || wanted <= waiting {
            return None;
        }
        if self.skips > 0 {
            self.skips -= 1;
            return None;
        }
        Some(wanted)
    }

    /// Records whether a wait reached its target.
    pub(crate) fn waited(&mut self, came: bool) {
        if came {
            self.timeouts = 0;
        } else {
            self.timeouts = (self.timeouts + 1).min(SKIPS_LOG2_MAX);
            self.skips = 1 << self.timeouts;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Arc;

    #[test]
    fn a_single_caller_is_not_delayed() {
        assert_eq!(BatchBackoff::default().wanted(1, 0, 256), None);
        assert_eq!(BatchBackoff::default().wanted(0, 1, 256), None);
    }

    #[test]
    fn two_small_batches_are_merged() {
        let mut backoff = BatchBackoff::default();
        assert_eq!(backoff.wanted(5, 5, 256), Some(8));
        assert_eq!(backoff.wanted(3, 1, 256), Some(3));
        assert_eq!(backoff.wanted(1, 1, 256), Some(2));
        // The target never exceeds the capacity of an entry.
        assert_eq!(backoff.wanted(5, 0, 3), Some(3));
    }

    #[test]
    fn a_large_batch_is_not_delayed() {
        let mut backoff = BatchBackoff::default();
        assert_eq!(backoff.wanted(1, 20, 256), None);
        assert_eq!(backoff.wanted(10, ENOUGH, 256), None);
        assert_eq!(backoff.wanted(3, 3, 3), None);
    }

    #[test]
    fn timeouts_back_off_and_a_success_resets_the_backoff() {
        let mut backoff = BatchBackoff::default();
        let mut waits = 0;
        for _ in 0..10_000 {
            if backoff.wanted(5, 5, 256).is_some() {
                waits += 1;
                backoff.waited(false);
            }
        }
        assert!((20..60).contains(&waits), "{waits}");
        backoff.skips = 0;
        backoff.waited(true);
        assert_eq!(backoff.wanted(5, 5, 256), Some(8));
        backoff.waited(false);
        assert_eq!((backoff.timeouts, backoff.skips), (1, 2));
    }

    #[tokio::test]
    async fn enough_proposals_end_the_wait() {
        let group_commit = Arc::new(GroupCommit::default());
        let queue = Arc::new(AtomicUsize::new(1));
        let count = {
            let queue = Arc::clone(&queue);
            move || queue.load(Ordering::Relaxed)
        };
        let callers = {
            let group_commit = Arc::clone(&group_commit);
            let queue = Arc::clone(&queue);
            tokio::spawn(async move {
                for _ in 0..3 {
                    tokio::task::yield_now().await;
                    let waiting = queue.fetch_add(1, Ordering::Relaxed) + 1;
                    group_commit.arrived(|| waiting);
                }
            })
        };
        assert!(group_commit.wait(4, Duration::from_secs(60), &count).await);
        callers.await.unwrap();
        assert!(!group_commit.wait(5, Duration::from_millis(1), &count).await);
    }
}
