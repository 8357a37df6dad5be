//! Observes the controllers, so that a report shows what its seeds have exercised.
//!
//! Shard moves and repairs are counted from the server's own metrics, and membership changes by
//! sampling the groups. The controllers' log lines become part of the trace.

use super::cluster::Cluster;
use super::trace::Trace;
use metrics::{Counter, Gauge, Histogram, HistogramFn, Key, KeyName, Recorder, SharedString, Unit};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt::{self, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tracing::{Event, Level, Subscriber, span};

const SAMPLE_INTERVAL: Duration = Duration::from_millis(50);
/// A run that transfers more snapshots is in a livelock. Healthy runs transfer about four.
const SNAPSHOTS_MAX: u64 = 500;
/// The crates and modules whose log lines are traced.
const TRACED: [&str; 5] = [
    "estafette_controller",
    "estafette_mailstore",
    "estafette_node",
    "estafette_raft::clock",
    "estafette_raft::health",
];

/// The work that the controllers completed after the cluster was built.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Activity {
    /// Shard moves that reached their cutover.
    pub(super) shard_moves: u64,
    /// Changes of the set of voters of any group.
    pub(super) membership_changes: u64,
    /// Missing blobs that were fetched from other nodes.
    pub(super) repaired_blobs: u64,
    /// Snapshots that were transferred to other nodes.
    pub(super) snapshots: u64,
}

impl Activity {
    /// The kinds of work that never happened.
    pub(super) fn not_exercised(self) -> Vec<&'static str> {
        let kinds = [
            ("account migration", self.shard_moves),
            ("membership change", self.membership_changes),
            ("blob repair", self.repaired_blobs),
        ];
        kinds.into_iter().filter(|(_, count)| *count == 0).map(|(kind, _)| kind).collect()
    }
}

impl std::ops::AddAssign for Activity {
    fn add_assign(&mut self, other: Activity) {
        self.shard_moves += other.shard_moves;
        self.membership_changes += other.membership_changes;
        self.repaired_blobs += other.repaired_blobs;
        self.snapshots += other.snapshots;
    }
}

/// The counters of one run. Cheap to clone.
#[derive(Clone, Default)]
pub(super) struct Observer {
    activity: Arc<Mutex<Activity>>,
    repaired_blobs: Arc<AtomicU64>,
    snapshots: Arc<AtomicU64>,
}

impl Observer {
    /// The totals so far.
    pub(super) fn activity(&self) -> Activity {
        Activity {
            repaired_blobs: self.repaired_blobs.load(Ordering::Relaxed),
            snapshots: self.snapshots.load(Ordering::Relaxed),
            ..*self.activity.lock()
        }
    }

    /// Resolves, with a description, once a leader keeps sending snapshots that do not let its
    /// follower catch up. Such a loop takes almost no simulated time, so no timeout would end it.
    pub(super) async fn livelock(&self) -> String {
        while self.activity().snapshots <= SNAPSHOTS_MAX {
            tokio::time::sleep(SAMPLE_INTERVAL).await;
        }
        format!("more than {SNAPSHOTS_MAX} snapshots were transferred")
    }

    /// Counts changes of voters until the task is dropped.
    pub(super) async fn sample_membership(self, cluster: Cluster) {
        let mut newest = BTreeMap::new();
        loop {
            for status in cluster.all().iter().flat_map(|live| live.groups()).map(|group| group.status()) {
                if !status.is_leader || status.joint {
                    continue;
                }
                let (term, voters) =
                    newest.entry(status.group).or_insert_with(|| (status.term, status.voter_ids()));
                // A deposed leader may still report its old voters.
                if status.term >= *term {
                    self.activity.lock().membership_changes += u64::from(*voters != status.voter_ids());
                    *term = status.term;
                    *voters = status.voter_ids();
                }
            }
            tokio::time::sleep(SAMPLE_INTERVAL).await;
        }
    }
}

/// The histogram of cutover durations has one sample for each shard move.
impl HistogramFn for Observer {
    fn record(&self, _: f64) {
        self.activity.lock().shard_moves += 1;
    }
}

impl Recorder for Observer {
    fn describe_counter(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}

    fn describe_gauge(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}

    fn describe_histogram(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}

    fn register_counter(&self, key: &Key, _: &metrics::Metadata<'_>) -> Counter {
        match key.name() {
            "estafette_storage_blobs_fetched_total" => Counter::from(Arc::clone(&self.repaired_blobs)),
            "estafette_raft_snapshots_sent_total" => Counter::from(Arc::clone(&self.snapshots)),
            _ => Counter::noop(),
        }
    }

    fn register_gauge(&self, _: &Key, _: &metrics::Metadata<'_>) -> Gauge {
        Gauge::noop()
    }

    fn register_histogram(&self, key: &Key, _: &metrics::Metadata<'_>) -> Histogram {
        match key.name() {
            "estafette_migration_cutover_duration_seconds" => Histogram::from_arc(Arc::new(self.clone())),
            _ => Histogram::noop(),
        }
    }
}

/// Writes log events to the trace. Unlike a library subscriber it creates no hash map and behaves
/// the same with and without `--trace`, so printing a run does not change it.
pub(super) struct Log(pub(super) Trace);

impl Subscriber for Log {
    fn enabled(&self, metadata: &tracing::Metadata<'_>) -> bool {
        *metadata.level() <= Level::INFO && TRACED.iter().any(|name| metadata.target().starts_with(name))
    }

    fn event(&self, event: &Event<'_>) {
        let mut line = String::new();
        event.record(&mut |field: &tracing::field::Field, value: &dyn fmt::Debug| {
            let _ = write!(line, " {field}={value:?}");
        });
        self.0.say(format_args!("log:{line}"));
    }

    fn new_span(&self, _: &span::Attributes<'_>) -> span::Id {
        span::Id::from_u64(1)
    }

    fn record(&self, _: &span::Id, _: &span::Record<'_>) {}

    fn record_follows_from(&self, _: &span::Id, _: &span::Id) {}

    fn enter(&self, _: &span::Id) {}

    fn exit(&self, _: &span::Id) {}
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn work_that_never_happened_is_named() {
        let mut activity = Activity { shard_moves: 2, ..Activity::default() };
        assert_eq!(activity.not_exercised(), ["membership change", "blob repair"]);
        activity += Activity { shard_moves: 0, membership_changes: 1, repaired_blobs: 1, snapshots: 0 };
        assert!(activity.not_exercised().is_empty());
    }
}
