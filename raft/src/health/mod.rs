//! The health of a node, on which its leaderships and its readiness depend (decision 148).
//!
//! Heartbeats show only that a process runs. Each node therefore probes all others, measures its own
//! disk, and compares itself with its peers.
//!
//! - `links` records the outcomes of probes, and `assessment` turns them into a [`HealthReport`].
//! - `succession` moves leaderships to healthier nodes, and `failover` replaces a killed leader early.
//! - `monitor` is the task that drives them.
//!
//! Safety does not depend on this module. It only chooses when ordinary transfers and elections begin.

mod assessment;
mod failover;
mod links;
pub(crate) mod monitor;
mod report;
mod succession;
#[cfg(test)]
mod tests;

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use estafette_storage::{Batch, Store};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;

use self::assessment::SLOW_DISK_MS;
use self::links::Links;
pub use self::report::{HealthReport, Obstacle, Standing};
use crate::NodeId;

/// While the disk of any node takes this long, every node measures its own continuously.
const SUSPECT_DISK_MS: u64 = SLOW_DISK_MS / 2;
/// A write and the monitor that both take this long show that a stalled disk blocks the threads of Raft.
const BLOCKED_AFTER: Duration = Duration::from_secs(3);

/// The health of this node and of its peers, shared by the monitor and its readers.
pub(crate) struct NodeHealth {
    store: Store,
    links: Mutex<Links>,
    assessed: Mutex<Option<Assessed>>,
    is_stopping: AtomicBool,
    /// Wakes the monitor before its next round is due.
    news: Notify,
}

/// The result of the monitor's last round.
struct Assessed {
    report: HealthReport,
    at: Instant,
    /// The median latency of the peers' disks in milliseconds; `None` on a node without peers.
    peers_ms: Option<u64>,
}

impl NodeHealth {
    pub(crate) fn new(store: Store) -> NodeHealth {
        NodeHealth {
            store,
            links: Mutex::default(),
            assessed: Mutex::default(),
            is_stopping: AtomicBool::new(false),
            news: Notify::new(),
        }
    }

    /// The present report of this node. It needs neither the disk nor the threads of Raft.
    pub(crate) fn report(&self) -> HealthReport {
        let latency = self.store.commit_latency();
        let latency_ms = milliseconds(latency);
        let assessed = self.assessed.lock();
        let mut report = assessed.as_ref().map(|last| last.report.clone()).unwrap_or_default();
        report.disk_latency_ms = latency_ms;
        let blocked = assessed.as_ref().filter(|last| latency.min(last.at.elapsed()) >= BLOCKED_AFTER);
        let obstacle = if self.is_stopping.load(Ordering::Relaxed) {
            Some(Obstacle::Stopping)
        } else {
            blocked.and_then(|last| Some(Obstacle::SlowDisk { latency_ms, peers_ms: last.peers_ms? }))
        };
        if obstacle.is_some() {
            report.obstacle = obstacle;
            report.standing = Standing::Unfit;
        }
        report
    }

    /// The report of a peer, if one has arrived in the last seconds.
    pub(crate) fn report_of(&self, peer: NodeId) -> Option<HealthReport> {
        self.links.lock().report(peer, Instant::now()).cloned()
    }

    /// Makes this node unfit and unready for the rest of its run.
    pub(crate) fn begin_stop(&self) {
        self.is_stopping.store(true, Ordering::Relaxed);
        self.news.notify_one();
    }

    /// Records a probe that `peer` has sent.
    pub(crate) fn called(&self, peer: NodeId, report: HealthReport) {
        // The peer compares its disk with this one, which may not have been written to lately.
        if report.disk_latency_ms >= SUSPECT_DISK_MS {
            self.measure_disk();
        }
        self.links.lock().called(peer, report, Instant::now());
    }

    /// Commits an empty batch, unless a commit is in progress, so that the latency is up to date.
    fn measure_disk(&self) {
        if self.store.idle_for().is_some() && self.store.health() == estafette_storage::Health::Good {
            self.store.commit(Batch::new(), Vec::new(), drop);
        }
    }
}

fn milliseconds(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(feature = "planted")]
use estafette_storage::planted::is as is_planted;

#[cfg(not(feature = "planted"))]
fn is_planted(_: &str) -> bool {
    false
}
