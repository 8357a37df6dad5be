//! Judges the health of this node from its own measurements and from the reports of its peers.
//!
//! A disk or a link is judged against those of the other nodes, so a fault that all nodes share makes
//! none of them worse than the rest. This module does no I/O, and takes the time as an argument.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::time::Instant;

use super::{HealthReport, Obstacle, Standing, is_planted};
use crate::NodeId;

/// A disk is not slow while a write takes less than this.
pub(super) const SLOW_DISK_MS: u64 = 500;
/// A disk is slow if a write takes this many times as long as on a majority of the nodes.
const SLOW_DISK_FACTOR: u64 = 4;
/// How long a disk must be slow, or fast again, before it counts as such. The peers need this time to
/// measure their own disks, and one long write does not count.
const DISK_DELAY: Duration = Duration::from_secs(2);
/// How long another node must have fewer broken links. Nodes notice a dead peer at different moments.
const LINKS_DELAY: Duration = Duration::from_millis(1_500);
/// How long a node is [`Standing::Recovering`] after its first fault. Each relapse doubles the time.
const RECOVERY_TIME: Duration = Duration::from_secs(30);
/// The limit of that doubling. A node that has been well for this long has no relapse.
const RECOVERY_TIME_MAX: Duration = Duration::from_secs(480);

/// What a node has measured at one moment.
#[derive(Clone, Debug, Default)]
pub(super) struct Observation {
    /// The measured fields of the report. Its standing and its obstacle are ignored.
    pub(super) own: HealthReport,
    /// The recent reports of the other nodes.
    pub(super) peers: BTreeMap<NodeId, HealthReport>,
    /// The number of nodes, including this one.
    pub(super) nodes: usize,
    /// The voters of the control group.
    pub(super) voters: BTreeSet<NodeId>,
    /// The last known leader of the control group, even if it is silent.
    pub(super) control_leader: Option<NodeId>,
    pub(super) is_stopping: bool,
    /// Whether the disk is full or has failed.
    pub(super) cannot_write: bool,
    /// The milliseconds by which the clock is ahead, if it is wrong.
    pub(super) clock_offset_ms: Option<i64>,
}

impl Observation {
    /// Whether the disk is much slower than those of a majority, which can work without it.
    fn is_disk_slow(&self) -> bool {
        let latency_ms = self.own.disk_latency_ms;
        let is_faster = |peer: &&HealthReport| peer.disk_latency_ms <= latency_ms / SLOW_DISK_FACTOR;
        // A write also waits while the disk is full, which has its own remedy.
        !self.cannot_write
            && latency_ms >= SLOW_DISK_MS
            && self.peers.values().filter(is_faster).count() > self.nodes / 2
    }

    /// The median latency of the other nodes' disks.
    pub(super) fn peers_latency_ms(&self) -> u64 {
        let mut latencies: Vec<u64> = self.peers.values().map(|peer| peer.disk_latency_ms).collect();
        latencies.sort_unstable();
        latencies.get(latencies.len() / 2).copied().unwrap_or(0)
    }

    /// Whether the links with a majority of the voters work in both directions.
    fn is_linked_with_majority(&self) -> bool {
        let is_linked = |voter: &&NodeId| {
            if is_planted("uncallable-node-leads") {
                return !self.own.cannot_call.contains(voter);
            }
            self.own.is_linked_with(**voter)
        };
        self.voters.is_empty() || self.voters.iter().filter(is_linked).count() > self.voters.len() / 2
    }

    /// The peers that could serve in place of this node, and that know the state of all their links.
    fn fit_peers(&self) -> impl Iterator<Item = &HealthReport> {
        self.peers.values().filter(|peer| peer.standing != Standing::Unfit && !peer.has_doubtful_link)
    }

    fn has_better_linked_peer(&self) -> bool {
        if is_planted("cut-link-stays") {
            return false;
        }
        if is_planted("uncallable-node-leads") {
            return self.fit_peers().any(|peer| peer.cannot_call.len() < self.own.cannot_call.len());
        }
        self.fit_peers().any(|peer| peer.broken_links() < self.own.broken_links())
    }

    /// A leader with which this node has no link, so that its clients are better served elsewhere.
    fn unlinked_leader(&self) -> Option<NodeId> {
        if is_planted("ready-without-leader-link") {
            return None;
        }
        let is_unlinked = |leader: &NodeId| !self.own.is_linked_with(*leader);
        // A node in the minority may get no reports, and heartbeats only now and then.
        if !self.is_linked_with_majority() && self.control_leader.as_ref().is_some_and(is_unlinked) {
            return self.control_leader;
        }
        let reports = self.peers.values().chain([&self.own]);
        let leaders: BTreeSet<NodeId> = reports.flat_map(|report| report.followed.iter().copied()).collect();
        // If no node has a link with every leader, one shard must not take all nodes out of service.
        let is_complete = |peer: &HealthReport| leaders.iter().all(|leader| peer.is_linked_with(*leader));
        let unlinked = leaders.iter().copied().find(is_unlinked)?;
        self.fit_peers().any(is_complete).then_some(unlinked)
    }
}

/// A condition that changes only after it has been observed for some time without interruption.
#[derive(Debug, Default)]
struct Debounced {
    value: bool,
    differs_since: Option<Instant>,
}

impl Debounced {
    fn update(&mut self, observed: bool, delay: Duration, now: Instant) -> bool {
        if observed != self.value {
            let since = *self.differs_since.get_or_insert(now);
            if now.saturating_duration_since(since) < delay {
                return self.value;
            }
        }
        self.value = observed;
        self.differs_since = None;
        self.value
    }
}

/// The memory of earlier observations.
#[derive(Debug, Default)]
pub(super) struct Assessor {
    slow_disk: Debounced,
    impaired: Debounced,
    /// Whether a majority has ever answered. Until then, a node may only have been the first to start.
    has_met_majority: bool,
    /// Whether the previous observation showed a fault.
    is_faulty: bool,
    /// When a fault was last observed, and how long the node must be well after it.
    recovery: Option<(Instant, Duration)>,
}

impl Assessor {
    /// Completes the report of `seen` with the node's standing and its obstacle.
    pub(super) fn assess(&mut self, seen: &Observation, now: Instant) -> HealthReport {
        let is_slow = self.slow_disk.update(seen.is_disk_slow(), DISK_DELAY, now);
        let is_impaired = self.impaired.update(seen.has_better_linked_peer(), LINKS_DELAY, now);
        let is_linked = seen.is_linked_with_majority();
        self.has_met_majority |= is_linked && !seen.peers.is_empty();

        let is_broken = (is_slow && !is_planted("slow-disk-leads"))
            || seen.cannot_write
            || seen.clock_offset_ms.is_some();
        let is_faulty = is_broken || is_impaired || (!is_linked && self.has_met_majority);
        let is_recovering = self.track_recovery(is_faulty, now);
        let standing = if seen.is_stopping || is_broken || !is_linked {
            Standing::Unfit
        } else if is_impaired {
            Standing::Impaired
        } else if is_recovering && !is_planted("lead-returns-at-once") {
            Standing::Recovering
        } else {
            Standing::Well
        };

        let obstacle = if seen.is_stopping {
            Some(Obstacle::Stopping)
        } else if is_slow {
            let latency_ms = seen.own.disk_latency_ms.max(SLOW_DISK_MS);
            Some(Obstacle::SlowDisk { latency_ms, peers_ms: seen.peers_latency_ms() })
        } else if let Some(offset_ms) = seen.clock_offset_ms {
            Some(Obstacle::WrongClock { offset_ms })
        } else {
            seen.unlinked_leader().map(|leader| Obstacle::LinkToLeader { leader })
        };
        HealthReport { standing, obstacle, ..seen.own.clone() }
    }

    /// Returns whether the last fault is too recent for the node to get its leaderships back.
    fn track_recovery(&mut self, is_faulty: bool, now: Instant) -> bool {
        let well_for = |since| now.saturating_duration_since(since);
        if is_faulty {
            let time = match self.recovery {
                Some((_, time)) if self.is_faulty => time,
                Some((since, time)) if well_for(since) < RECOVERY_TIME_MAX => RECOVERY_TIME_MAX.min(time * 2),
                _ => RECOVERY_TIME,
            };
            self.recovery = Some((now, time));
        }
        self.is_faulty = is_faulty;
        self.recovery.is_some_and(|(since, time)| well_for(since) < time)
    }
}
