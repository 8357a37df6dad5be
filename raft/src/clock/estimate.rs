//! The rules by which a node judges its wall clock. This module reads no clock itself.
//!
//! A clock is described by its *origin*: the time that it shows minus the monotonic time. The origin
//! of a steady clock is constant, so an old sample stays comparable, and a jump shows in the first
//! reading after it. All numbers are milliseconds.

use std::collections::{BTreeMap, BTreeSet};

use super::{ClockState, TOLERANCE_MS};
use crate::NodeId;

const DAY_MS: i64 = 24 * 3600 * 1000;
/// How long a clock must run on after a jump until it is believed without a confirmation.
const PROBATION_MS: i64 = DAY_MS;
/// The longest gap across a reboot that is taken for downtime.
pub(super) const DOWNTIME_MAX_MS: i64 = DAY_MS;
/// How long a node without peers goes on stamping entries with the time from before a jump. A brief
/// error thus leaves no trace, and a correction dates little mail wrongly.
const HOLD_MS: i64 = 5 * 60 * 1000;
/// How long after its start a member of a cluster waits for a majority, before it relies on its clock.
const FIRST_COMPARISON_MS: i64 = 60 * 1000;
/// How long the sample of a peer counts.
const SAMPLE_LIFE_MS: i64 = 10 * 1000;
/// The trusted time follows the clock by at most one part in this many. NTP slews by less.
const SLEW_DIVISOR: i64 = 10;

/// The origin of a clock, and a monotonic time at which it had that origin.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sample {
    pub(super) origin_ms: i64,
    pub(super) at_ms: i64,
}

/// One reading of this node's monotonic clock and wall clock.
#[derive(Clone, Copy, Debug)]
pub(super) struct Reading {
    pub(super) monotonic_ms: i64,
    pub(super) wall_ms: i64,
}

impl Reading {
    pub(super) fn origin_ms(self) -> i64 {
        self.wall_ms.saturating_sub(self.monotonic_ms)
    }
}

/// What a node knows about the time.
#[derive(Debug)]
pub(super) struct Estimate {
    /// The number of nodes, including this one.
    members: usize,
    /// The latest sample of each peer that has ever given one.
    peers: BTreeMap<NodeId, Sample>,
    /// The origin of this node's clock, and when it last jumped.
    pub(super) own: Sample,
    /// The origin of the last confirmed time, and when it last followed the clock.
    pub(super) trusted: Sample,
    /// How much later than `trusted` the time may be, because of downtime of an unknown length.
    pub(super) downtime_ms: i64,
    /// Whether a majority or an operator has confirmed `trusted` since the start.
    is_vouched: bool,
    /// Whether the cluster format lets an entry say that its time is in doubt.
    pub(super) may_mark_entries: bool,
}

fn are_close(left_ms: i64, right_ms: i64) -> bool {
    left_ms.abs_diff(right_ms) <= TOLERANCE_MS
}

impl Estimate {
    /// Creates the estimate of a node that remembers nothing, and therefore believes its clock.
    pub(super) fn new(now: Reading) -> Estimate {
        let own = Sample { origin_ms: now.origin_ms(), at_ms: now.monotonic_ms };
        Estimate {
            members: 1,
            peers: BTreeMap::new(),
            own,
            trusted: own,
            downtime_ms: 0,
            is_vouched: false,
            may_mark_entries: false,
        }
    }

    pub(super) fn set_members(&mut self, members: &BTreeSet<NodeId>) {
        self.members = members.len();
        self.peers.retain(|node, _| members.contains(node));
    }

    pub(super) fn observe(&mut self, peer: NodeId, sample: Sample) {
        self.peers.insert(peer, sample);
    }

    /// Whether the node has peers, and has not seen the clock of any.
    pub(super) fn awaits_first_sample(&self) -> bool {
        self.members > 1 && self.peers.is_empty()
    }

    /// Takes an operator's word for the clock. A majority overrules it in the next judgement.
    pub(super) fn confirm(&mut self, now: Reading) {
        self.trust(now.origin_ms(), now);
        self.is_vouched = true;
    }

    /// Judges the clock.
    pub(super) fn judge(&mut self, now: Reading) -> ClockState {
        let own_ms = now.origin_ms();
        if !are_close(own_ms, self.own.origin_ms) {
            self.own = Sample { origin_ms: own_ms, at_ms: now.monotonic_ms };
        }
        if let Some(agreed_ms) = self.majority(now, i64::MIN) {
            self.trust(agreed_ms, now);
            self.is_vouched = true;
            if are_close(own_ms, agreed_ms) {
                return ClockState::Confirmed;
            }
            // All clocks may have jumped together, which older samples cannot show.
            return match self.majority(now, self.own.at_ms) {
                Some(_) => ClockState::Wrong { offset_ms: own_ms.saturating_sub(agreed_ms) },
                None => ClockState::Comparing,
            };
        }
        let dissent = self.samples(now).find(|peer| !are_close(peer.origin_ms, own_ms));
        let dispute =
            dissent.map(|peer| ClockState::Disputed { offset_ms: own_ms.saturating_sub(peer.origin_ms) });
        if self.is_plausible(own_ms) {
            return self.judge_steady(now, dispute);
        }
        if let Some(witness) = self.witness(now) {
            if witness.at_ms < self.own.at_ms {
                return ClockState::Comparing;
            }
            return ClockState::Wrong { offset_ms: own_ms.saturating_sub(witness.origin_ms) };
        }
        if let Some(dispute) = dispute {
            return dispute;
        }
        let remaining_ms = PROBATION_MS.saturating_sub(now.monotonic_ms.saturating_sub(self.own.at_ms));
        if remaining_ms <= 0 {
            self.trust(own_ms, now);
            return ClockState::Confirmed;
        }
        ClockState::Jumped {
            offset_ms: own_ms.saturating_sub(self.trusted.origin_ms),
            remaining_ms: remaining_ms.unsigned_abs(),
        }
    }

    /// Judges a clock that has not jumped, while no majority is known.
    fn judge_steady(&mut self, now: Reading, dispute: Option<ClockState>) -> ClockState {
        if self.members > 1 && !self.is_vouched {
            if let Some(dispute) = dispute {
                return dispute;
            }
            if now.monotonic_ms < FIRST_COMPARISON_MS {
                return ClockState::Comparing;
            }
        }
        let step_ms = now.monotonic_ms.saturating_sub(self.trusted.at_ms) / SLEW_DIVISOR;
        if self.downtime_ms > 0 {
            self.trust(now.origin_ms(), now);
        } else if step_ms > 0 {
            let drift_ms = now.origin_ms().saturating_sub(self.trusted.origin_ms);
            self.trust(self.trusted.origin_ms.saturating_add(drift_ms.clamp(-step_ms, step_ms)), now);
        }
        ClockState::Confirmed
    }

    /// Returns the time for the next entry of a log that has reached `log_ms`. `state` is the judgement
    /// of `now`.
    pub(super) fn stamp(&self, now: Reading, state: ClockState, log_ms: i64) -> i64 {
        let own_ms = now.origin_ms();
        let origin_ms = match state {
            ClockState::Confirmed => own_ms,
            ClockState::Comparing if self.is_plausible(own_ms) => own_ms,
            ClockState::Comparing | ClockState::Wrong { .. } => {
                self.witness(now).map_or(self.trusted.origin_ms, |witness| witness.origin_ms)
            }
            ClockState::Disputed { .. } if self.is_vouched => self.trusted.origin_ms,
            // A log's time cannot go back, so the clock that is nearest to it does the least harm. If that
            // one is behind the log, a clock that is far ahead is no better.
            ClockState::Disputed { .. } => {
                let floor_ms = log_ms.saturating_sub(now.monotonic_ms).saturating_sub_unsigned(TOLERANCE_MS);
                let origins = self.samples(now).map(|peer| peer.origin_ms).chain([own_ms]);
                origins.min_by_key(|origin_ms| origin_ms.abs_diff(floor_ms)).unwrap_or(floor_ms).max(floor_ms)
            }
            ClockState::Jumped { .. } if self.holds_back(now) => self.trusted.origin_ms,
            // What is stamped too early would expire early, once the clock has been corrected.
            ClockState::Jumped { .. } => own_ms.max(self.trusted.origin_ms),
        };
        origin_ms.saturating_add(now.monotonic_ms)
    }

    /// Whether entries keep the time from before a jump.
    fn holds_back(&self, now: Reading) -> bool {
        let is_recent = now.monotonic_ms.saturating_sub(self.own.at_ms) < HOLD_MS;
        // After a reboot, the trusted time is only a lower bound.
        self.downtime_ms == 0 && (is_recent || self.members > 1 || !self.may_mark_entries)
    }

    fn trust(&mut self, origin_ms: i64, now: Reading) {
        self.trusted = Sample { origin_ms, at_ms: now.monotonic_ms };
        self.downtime_ms = 0;
    }

    /// Whether a clock continues the trusted time.
    fn is_plausible(&self, origin_ms: i64) -> bool {
        let earliest_ms = self.trusted.origin_ms;
        are_close(origin_ms, origin_ms.clamp(earliest_ms, earliest_ms.saturating_add(self.downtime_ms)))
    }

    fn samples(&self, now: Reading) -> impl Iterator<Item = Sample> {
        let oldest_ms = now.monotonic_ms.saturating_sub(SAMPLE_LIFE_MS);
        self.peers.values().copied().filter(move |peer| peer.at_ms >= oldest_ms)
    }

    /// The latest sample of a peer whose clock continues the trusted time.
    fn witness(&self, now: Reading) -> Option<Sample> {
        self.samples(now).filter(|peer| self.is_plausible(peer.origin_ms)).max_by_key(|peer| peer.at_ms)
    }

    /// The median origin of the closest majority of the clocks, if those agree. Only the samples from
    /// `since_ms` on count, and one clock is never a majority.
    fn majority(&self, now: Reading, since_ms: i64) -> Option<i64> {
        if self.members < 2 {
            return None;
        }
        let peers = self.samples(now).filter(|peer| peer.at_ms >= since_ms);
        let mut origins: Vec<i64> = peers.map(|peer| peer.origin_ms).chain([now.origin_ms()]).collect();
        origins.sort_unstable();
        let spreads = origins.windows(self.members / 2 + 1).filter_map(|window| {
            let spread_ms = window.last()?.abs_diff(*window.first()?);
            Some((spread_ms, *window.get(window.len() / 2)?))
        });
        let (spread_ms, median_ms) = spreads.min()?;
        (spread_ms <= TOLERANCE_MS).then_some(median_ms)
    }
}
