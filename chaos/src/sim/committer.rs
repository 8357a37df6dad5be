//! Drives the manual committer of one node, and so determines the speed of its disk.
//!
//! A sync is a wait in simulated time, after which the queued commits are written. Only commits
//! wait: the writes of state machines, which need no sync, pass even a stalled disk. An idle
//! committer sleeps until a commit is queued, so that idle time costs almost nothing.

use super::disk::Disks;
use crate::random::Random;
use estafette_storage::Store;
use parking_lot::Mutex;
use std::future::poll_fn;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

/// The longest sync of an erratic disk, in microseconds.
const ERRATIC_US_MAX: u64 = 400_000;
/// The duration of each sync of a slow disk.
const SLOW_SYNC: Duration = Duration::from_secs(2);
/// A stalled disk would complete a sync after this time, which is longer than any run.
const STALLED_SYNC: Duration = Duration::from_secs(86_400);
/// The interval at which an idle committer does its maintenance.
const IDLE_INTERVAL: Duration = Duration::from_millis(500);
/// The least time between two garbage collections, in milliseconds.
const COLLECT_INTERVAL_MS: Range<u64> = 1..800;
/// The maximum number of blobs examined per garbage collection.
const COLLECT_MAX: usize = 100;
/// How long the committer goes on after a crashed node is dropped.
const AFTERLIFE: Duration = Duration::from_secs(2);
/// The maximum number of batches written per sync.
const STEPS_MAX: usize = 100;

/// How long the syncs of a disk take.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DiskSpeed {
    /// A random time up to the limit of the run.
    Usual,
    /// A random time up to [`ERRATIC_US_MAX`].
    Erratic,
    /// Always [`SLOW_SYNC`].
    Slow,
    /// No sync completes.
    Stalled,
}

/// The committer of one incarnation of a node.
pub(super) struct Committer {
    pub(super) store: Store,
    pub(super) random: Random,
    /// The longest sync at the usual speed, in microseconds.
    pub(super) usual_us_max: u64,
    /// Closes when the node is dropped.
    pub(super) speed: watch::Receiver<DiskSpeed>,
    /// False while the node is paused.
    pub(super) running: watch::Receiver<bool>,
    pub(super) disks: Arc<Mutex<Disks>>,
}

impl Committer {
    /// Writes commits and collects garbage until shortly after the node is dropped.
    pub(super) async fn run(mut self) {
        let mut next_collection = Instant::now();
        let mut dropped_at = None;
        // Remaining tasks of a dropped node may still be waiting for a commit.
        while dropped_at.is_none_or(|at: Instant| at.elapsed() < AFTERLIFE) {
            let queued = poll_fn(|context| self.store.poll_queued_commits(context));
            if timeout(IDLE_INTERVAL, queued).await.is_ok() {
                self.sync().await;
            }
            if self.running.wait_for(|running| *running).await.is_err() {
                break;
            }
            self.write();
            if Instant::now() >= next_collection {
                next_collection =
                    Instant::now() + Duration::from_millis(self.random.within(COLLECT_INTERVAL_MS));
                // A failure here also fails all later writes.
                let _ = self.store.collect_garbage(COLLECT_MAX);
            }
            if self.speed.has_changed().is_err() {
                dropped_at.get_or_insert_with(Instant::now);
            }
        }
    }

    /// Waits for as long as one sync takes. A change of the speed begins the wait anew.
    async fn sync(&mut self) {
        loop {
            let speed = *self.speed.borrow_and_update();
            let duration = match speed {
                DiskSpeed::Usual => Duration::from_micros(self.random.within(1..self.usual_us_max)),
                DiskSpeed::Erratic => Duration::from_micros(self.random.within(1..ERRATIC_US_MAX)),
                DiskSpeed::Slow => SLOW_SYNC,
                DiskSpeed::Stalled => STALLED_SYNC,
            };
            tokio::select! {
                biased;
                Ok(()) = self.speed.changed() => {}
                () = sleep(duration) => return,
            }
        }
    }

    fn write(&self) {
        for _ in 0..STEPS_MAX {
            let has_worked = self.store.commit_step();
            // An unreadable journal is reported at the next crash.
            let _ = self.disks.lock().look();
            if !has_worked {
                break;
            }
        }
    }
}
