//! The state of the links with the other nodes, which follows from the outcomes of probes.
//!
//! A link counts as working until probes have shown otherwise, so a node that starts suspects nobody.
//! This module does no I/O, and takes the time as an argument.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::time::Instant;

use super::HealthReport;
use crate::NodeId;

/// A link is broken after this long without a successful probe. A report is valid for as long.
const SILENCE_MAX: Duration = Duration::from_secs(3);
/// The least number of failed probes on a broken link. One can fail only because this process was paused.
const FAILURES_MIN: u32 = 2;
/// The interval between probes of a node whose program does not know them, and logs each as an error.
const UNSUPPORTED_PAUSE: Duration = Duration::from_secs(60);
/// Raft waits this long for the answer to a heartbeat. A leader confirms nothing over a slower link, yet its
/// heartbeats still arrive and prevent an election.
const SLOW_ROUND_TRIP: Duration = Duration::from_millis(400);
/// A link with a shorter round trip is fast.
const FAST_ROUND_TRIP: Duration = Duration::from_millis(100);
/// How long a link counts as fast. It is so short that no link breaks when all become slow at once.
const FAST_LINK_LIFETIME: Duration = Duration::from_secs(1);

/// The links with all other nodes.
#[derive(Debug, Default)]
pub(super) struct Links(BTreeMap<NodeId, Link>);

#[derive(Debug)]
struct Link {
    /// When the peer last answered a probe, or when it became known or returned if that is later.
    answered_at: Instant,
    /// When a probe of the peer last arrived, or else when it became known.
    called_at: Instant,
    /// When the peer last answered within [`FAST_ROUND_TRIP`].
    fast_at: Option<Instant>,
    /// Whether the peer has ever answered.
    has_answered: bool,
    /// The number of probes that have failed since the last answer.
    failures: u32,
    /// Whether the last answer said that the peer runs an older program.
    is_unsupported: bool,
    /// The peer's latest report, and when it arrived.
    report: Option<(HealthReport, Instant)>,
}

impl Link {
    fn is_silent(&self, now: Instant) -> bool {
        self.failures >= FAILURES_MIN && now.saturating_duration_since(self.answered_at) >= SILENCE_MAX
    }

    fn report(&self, now: Instant) -> Option<&HealthReport> {
        let (report, arrived) = self.report.as_ref()?;
        (now.saturating_duration_since(*arrived) < SILENCE_MAX).then_some(report)
    }
}

impl Links {
    /// Keeps a link with each of `peers`, and with no other node.
    pub(super) fn set_peers(&mut self, peers: &BTreeSet<NodeId>, now: Instant) {
        self.0.retain(|node, _| peers.contains(node));
        for peer in peers {
            let new = Link {
                answered_at: now,
                called_at: now,
                fast_at: None,
                has_answered: false,
                failures: 0,
                is_unsupported: false,
                report: None,
            };
            self.0.entry(*peer).or_insert(new);
        }
    }

    /// Records the answer to a probe. An older program answers without a report.
    ///
    /// A slow answer counts as a failure if either node has a fast link. Otherwise all may be overloaded.
    pub(super) fn answered(
        &mut self,
        peer: NodeId,
        report: Option<HealthReport>,
        round_trip: Duration,
        now: Instant,
    ) {
        let is_too_slow = round_trip >= SLOW_ROUND_TRIP
            && report.as_ref().is_some_and(|report| report.has_fast_link || self.has_fast_link(now));
        let Some(link) = self.0.get_mut(&peer) else { return };
        if is_too_slow {
            link.failures = link.failures.saturating_add(1);
        } else {
            link.answered_at = now;
            link.failures = 0;
        }
        if round_trip < FAST_ROUND_TRIP {
            link.fast_at = Some(now);
        }
        link.has_answered = true;
        link.is_unsupported = report.is_none();
        link.report = report.map(|report| (report, now));
    }

    /// Records a probe without an answer.
    pub(super) fn failed(&mut self, peer: NodeId) {
        let Some(link) = self.0.get_mut(&peer) else { return };
        link.failures = link.failures.saturating_add(1);
    }

    /// Records a probe that `peer` has sent.
    pub(super) fn called(&mut self, peer: NodeId, report: HealthReport, now: Instant) {
        let Some(link) = self.0.get_mut(&peer) else { return };
        // A peer that returns gets the time to accept this node's connection, like a new one.
        if now.saturating_duration_since(link.called_at) >= SILENCE_MAX {
            link.answered_at = now;
        }
        link.called_at = now;
        link.is_unsupported = false;
        link.report = Some((report, now));
    }

    /// The peers that are to be probed.
    pub(super) fn due(&self, now: Instant) -> Vec<NodeId> {
        let is_paused = |link: &Link| {
            link.is_unsupported && now.saturating_duration_since(link.answered_at) < UNSUPPORTED_PAUSE
        };
        self.0.iter().filter(|(_, link)| !is_paused(link)).map(|(node, _)| *node).collect()
    }

    /// The number of probes of `peer` that have failed since its last answer.
    pub(super) fn failures(&self, peer: NodeId) -> u32 {
        self.0.get(&peer).map_or(0, |link| link.failures)
    }

    /// See [`HealthReport::has_fast_link`].
    pub(super) fn has_fast_link(&self, now: Instant) -> bool {
        let mut fast = self.0.values().filter_map(|link| link.fast_at);
        fast.any(|at| now.saturating_duration_since(at) < FAST_LINK_LIFETIME)
    }

    /// See [`HealthReport::has_doubtful_link`]. A node that is joining knows no peers at first.
    pub(super) fn has_doubtful_link(&self, now: Instant) -> bool {
        let is_doubtful = |link: &Link| (link.failures > 0 || !link.has_answered) && !link.is_silent(now);
        self.0.is_empty() || self.0.values().any(is_doubtful)
    }

    /// See [`HealthReport::cannot_call`].
    pub(super) fn cannot_call(&self, now: Instant) -> Vec<NodeId> {
        self.0.iter().filter(|(_, link)| link.is_silent(now)).map(|(node, _)| *node).collect()
    }

    /// See [`HealthReport::not_called_by`]. `own` is this node.
    pub(super) fn not_called_by(&self, own: NodeId, now: Instant) -> Vec<NodeId> {
        // A report alone can be about the time before this node started.
        let is_one_way = |link: &Link| {
            !link.is_silent(now)
                && now.saturating_duration_since(link.called_at) >= SILENCE_MAX
                && link.report(now).is_some_and(|report| report.cannot_call.contains(&own))
        };
        self.0.iter().filter(|(_, link)| is_one_way(link)).map(|(node, _)| *node).collect()
    }

    /// The report of `peer`, if it is recent.
    pub(super) fn report(&self, peer: NodeId, now: Instant) -> Option<&HealthReport> {
        self.0.get(&peer)?.report(now)
    }

    /// All recent reports.
    pub(super) fn reports(&self, now: Instant) -> BTreeMap<NodeId, HealthReport> {
        self.0.iter().filter_map(|(node, link)| Some((*node, link.report(now)?.clone()))).collect()
    }
}
