//! The node's wall clock, and its comparison with the clocks of the other nodes (decision 149).
//!
//! `estimate` has the rules, `memory` carries them across a restart, and `rewind` puts right a log
//! whose time has run ahead.
//!
//! Invariants:
//! - Every answer rests on a new reading of the clock, so none is given with an unnoticed jump.
//! - The time is confirmed only while this node's own clock is within [`TOLERANCE_MS`] of it.
//! - An entry that is stamped while the time is not confirmed says so, if the cluster format allows.

mod estimate;
mod memory;
pub(crate) mod rewind;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::io;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::time::{Duration, Instant};

use estafette_storage::Store;
use parking_lot::Mutex;

use self::estimate::{Estimate, Reading, Sample};
use self::memory::{Boot, Memory};
use crate::NodeId;

/// The largest difference, in milliseconds, at which two clocks agree. A larger step is a jump.
const TOLERANCE_MS: u64 = 60_000;
/// A slower call says too little about the peer's clock.
const ROUND_TRIP_MAX: Duration = Duration::from_secs(5);
/// How long the first entry of a node waits for the clock of a peer. Version 0.1.0 never tells it.
const FIRST_SAMPLE_TIMEOUT: Duration = Duration::from_millis(1500);
const FIRST_SAMPLE_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A node's judgement of its wall clock. Offsets are the milliseconds by which the clock is ahead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClockState {
    /// A majority agrees with the clock, or it has not jumped since it was last believed.
    Confirmed,
    /// The node has just started, or its clock has just jumped, and it waits for the clocks of its peers.
    Comparing,
    /// The clock is far from the majority. Without a majority: it has jumped, and that of a peer has not.
    Wrong {
        /// The distance from the other nodes.
        offset_ms: i64,
    },
    /// The clock is far from that of a peer, and nothing tells which one is right.
    Disputed {
        /// The distance from that peer.
        offset_ms: i64,
    },
    /// The clock has jumped, and no peer can judge it.
    Jumped {
        /// The distance from the last confirmed time.
        offset_ms: i64,
        /// How long the clock must still run until it is believed.
        remaining_ms: u64,
    },
}

impl ClockState {
    /// Returns the offset of the state, or 0 if it has none.
    #[must_use]
    pub fn offset_ms(self) -> i64 {
        match self {
            ClockState::Confirmed | ClockState::Comparing => 0,
            ClockState::Wrong { offset_ms }
            | ClockState::Disputed { offset_ms }
            | ClockState::Jumped { offset_ms, .. } => offset_ms,
        }
    }
}

/// The time of a log entry.
pub(crate) struct Stamp {
    pub(crate) time_ms: u64,
    /// See [`crate::Context::time_in_doubt`].
    pub(crate) in_doubt: bool,
}

/// The node's wall clock, and what the node knows about its accuracy.
pub struct Clock {
    /// Not tokio's clock, which a test can advance without the wall clock.
    started: Instant,
    simulated_offset_ms: AtomicI64,
    has_awaited_sample: AtomicBool,
    estimate: Mutex<Estimate>,
}

fn signed(time_ms: impl TryInto<i64>) -> i64 {
    time_ms.try_into().unwrap_or(i64::MAX)
}

/// A clock without peers or a past, for a command that runs outside a node.
impl Default for Clock {
    fn default() -> Clock {
        Clock::new(Estimate::new)
    }
}

impl Clock {
    fn new(estimate: impl FnOnce(Reading) -> Estimate) -> Clock {
        let now = Reading { monotonic_ms: 0, wall_ms: signed(estafette_storage::now_ms()) };
        Clock {
            started: Instant::now(),
            simulated_offset_ms: AtomicI64::new(0),
            has_awaited_sample: AtomicBool::new(false),
            estimate: Mutex::new(estimate(now)),
        }
    }

    /// Creates the clock of a node, with what [`Clock::save`] has left in its store.
    pub(crate) fn open(store: &Store) -> Clock {
        let Some(memory) = Memory::read(store.dir()) else { return Clock::default() };
        let boot = Boot::current();
        Clock::new(|now| memory.recall(now, boot.as_ref()))
    }

    /// Records the time in the store's directory. This function blocks.
    pub(crate) fn save(&self, store: &Store) -> io::Result<()> {
        let boot = Boot::current();
        let memory = self.with_estimate(|estimate, now| Memory::of(estimate, now, boot));
        memory.write(store.dir())
    }

    /// Returns this node's wall clock, in milliseconds since the Unix epoch.
    pub fn system_ms(&self) -> u64 {
        estafette_storage::now_ms().saturating_add_signed(self.simulated_offset_ms.load(Ordering::Relaxed))
    }

    /// Moves this node's wall clock by `offset_ms` from that of the process. For simulations.
    pub fn set_simulated_offset_ms(&self, offset_ms: i64) {
        self.simulated_offset_ms.store(offset_ms, Ordering::Relaxed);
    }

    /// Sets the nodes of the cluster, including this one.
    pub fn set_members(&self, members: &BTreeSet<NodeId>) {
        self.estimate.lock().set_members(members);
    }

    /// Lets entries say that their time is in doubt. Every replica must understand that.
    pub fn allow_marked_entries(&self) {
        self.estimate.lock().may_mark_entries = true;
    }

    /// Records the wall clock of a peer, as read during a call that has just ended after `round_trip`.
    pub fn observe(&self, peer: NodeId, their_ms: u64, round_trip: Duration) {
        if round_trip > ROUND_TRIP_MAX {
            return;
        }
        let round_trip_ms = signed(round_trip.as_millis());
        self.with_estimate(|estimate, now| {
            let at_ms = now.monotonic_ms - round_trip_ms;
            let origin_ms = signed(their_ms).saturating_sub(at_ms + round_trip_ms / 2);
            estimate.observe(peer, Sample { origin_ms, at_ms });
        });
    }

    /// Judges the clock.
    pub fn state(&self) -> ClockState {
        self.with_estimate(Estimate::judge)
    }

    /// Returns how far this clock is ahead of the others, in milliseconds, while it is
    /// [wrong](ClockState::Wrong).
    pub fn offset_if_wrong(&self) -> Option<i64> {
        match self.state() {
            ClockState::Wrong { offset_ms } => Some(offset_ms),
            _ => None,
        }
    }

    /// Returns the time on which the destruction of data may rely, in milliseconds since the Unix epoch,
    /// or `None` if such work must wait.
    pub fn confirmed_ms(&self) -> Option<u64> {
        #[cfg(feature = "planted")]
        if estafette_storage::planted::is("one-clock-purges") {
            return Some(self.system_ms());
        }
        self.with_estimate(|estimate, now| {
            (estimate.judge(now) == ClockState::Confirmed).then_some(now.wall_ms.unsigned_abs())
        })
    }

    /// Takes an operator's word that the clock is right. Returns false if a majority says otherwise.
    pub fn confirm(&self) -> bool {
        self.with_estimate(|estimate, now| {
            estimate.confirm(now);
            estimate.judge(now) == ClockState::Confirmed
        })
    }

    /// Returns the best time that this node knows, in milliseconds since the Unix epoch. It is that of
    /// the other nodes while the own clock is wrong.
    pub fn estimated_ms(&self) -> u64 {
        self.stamp(0).time_ms
    }

    /// Returns the time for the next entry of a log that has reached `log_ms`.
    pub(crate) fn stamp(&self, log_ms: u64) -> Stamp {
        #[cfg(feature = "planted")]
        if estafette_storage::planted::is("wrong-clock-stamps") {
            return Stamp { time_ms: self.system_ms(), in_doubt: false };
        }
        self.with_estimate(|estimate, now| {
            let state = estimate.judge(now);
            let time_ms = u64::try_from(estimate.stamp(now, state, signed(log_ms))).unwrap_or(0);
            // The state machine will see the log's time if that is later.
            let in_doubt = state != ClockState::Confirmed || rewind::is_ahead(log_ms, time_ms);
            Stamp { time_ms, in_doubt: in_doubt && estimate.may_mark_entries }
        })
    }

    /// Waits briefly, and only once, until a node that has just started has seen the clock of a peer.
    pub(crate) async fn await_first_sample(&self) {
        let awaits =
            || !self.has_awaited_sample.load(Ordering::Relaxed) && self.estimate.lock().awaits_first_sample();
        if !awaits() {
            return;
        }
        let deadline = tokio::time::Instant::now() + FIRST_SAMPLE_TIMEOUT;
        while awaits() && tokio::time::Instant::now() < deadline {
            tokio::time::sleep(FIRST_SAMPLE_POLL_INTERVAL).await;
        }
        self.has_awaited_sample.store(true, Ordering::Relaxed);
    }

    /// The clocks are read under the lock, so that the estimate sees the readings in their order.
    fn with_estimate<T>(&self, work: impl FnOnce(&mut Estimate, Reading) -> T) -> T {
        let mut estimate = self.estimate.lock();
        let monotonic_ms = signed(self.started.elapsed().as_millis());
        work(&mut estimate, Reading { monotonic_ms, wall_ms: signed(self.system_ms()) })
    }
}
