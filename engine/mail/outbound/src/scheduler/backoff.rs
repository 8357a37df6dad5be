//! Suspends delivery to destinations that cannot be reached.
//!
//! A suspended destination gets one probe after each pause. A few of its due entries are deferred
//! without a connection, so that a short queue shows the reason. The rest stay untouched on disk,
//! so that a long queue costs nothing and is sent as soon as a probe succeeds.

use super::lanes::LaneRef;
use super::sites::Place;
use crate::Schedule;
use estafette_queue::LastReply;
use estafette_types::Domain;
use std::collections::HashMap;
use std::time::Duration;
use tokio::time::Instant;

/// The number of failed connections in a row that suspends a destination.
const FAILURES_MIN: u32 = 3;
/// The first and the longest pause. The retry schedule lowers them if its backoffs are shorter.
const PAUSES: (Duration, Duration) = (Duration::from_secs(5), Duration::from_secs(300));
/// The number of entries that are deferred without a connection in each pause.
const DEFERRALS_MAX: u32 = 100;
/// The time without a failure after which a destination is forgotten.
const MEMORY: Duration = Duration::from_secs(3600);

/// A site, and the domain unless the site is a relay host. The domains of a provider can have
/// different hosts, so one of them must not suspend the others.
pub(super) type Target = (Place, Option<Domain>);

#[derive(Debug)]
struct Failing {
    failures: u32,
    reply: LastReply,
    pause: Duration,
    until: Instant,
    deferrals: u32,
    is_probing: bool,
    waiting: Vec<LaneRef>,
}

/// What to do with a due entry.
#[derive(Clone, Copy, Debug)]
pub(super) enum Verdict {
    Send,
    /// Send, and let no other entry follow until the result is known.
    Probe,
    /// Defer it without a connection.
    Defer,
    Wait,
}

/// The destinations whose last connection failed.
#[derive(Debug, Default)]
pub(super) struct Backoffs(HashMap<Target, Failing>);

impl Backoffs {
    pub(super) fn verdict(&self, target: &Target, now: Instant) -> Verdict {
        match self.0.get(target).filter(|failing| failing.failures >= FAILURES_MIN) {
            None => Verdict::Send,
            Some(failing) if failing.is_probing => Verdict::Wait,
            Some(failing) if failing.until <= now => Verdict::Probe,
            Some(failing) if failing.deferrals > 0 => Verdict::Defer,
            Some(_) => Verdict::Wait,
        }
    }

    /// Notes that `verdict` was carried out.
    pub(super) fn apply(&mut self, target: &Target, verdict: Verdict) {
        match (self.0.get_mut(target), verdict) {
            (Some(failing), Verdict::Probe) => failing.is_probing = true,
            (Some(failing), Verdict::Defer) => failing.deferrals = failing.deferrals.saturating_sub(1),
            _ => {}
        }
    }

    /// Keeps a lane until its destination can be tried again.
    pub(super) fn wait(&mut self, target: &Target, lane: LaneRef) {
        if let Some(failing) = self.0.get_mut(target) {
            failing.waiting.push(lane);
        }
    }

    pub(super) fn failed(&mut self, target: &Target, reply: LastReply, schedule: &Schedule, now: Instant) {
        let failing = self.0.entry(target.clone()).or_insert_with(|| Failing {
            failures: 0,
            reply: reply.clone(),
            pause: Duration::ZERO,
            until: now,
            deferrals: 0,
            is_probing: false,
            waiting: Vec::new(),
        });
        failing.failures = failing.failures.saturating_add(1);
        failing.reply = reply;
        if failing.failures == FAILURES_MIN {
            tracing::warn!(destination = name(target), reply = %failing.reply, "destination is unreachable; delivery is suspended");
        }
        // Connections that began before the pause do not lengthen it.
        if failing.failures >= FAILURES_MIN && failing.until <= now {
            let first = PAUSES.0.min(schedule.retry_first);
            let longest = PAUSES.1.min(schedule.retry_max);
            failing.pause = failing.pause.saturating_mul(2).min(longest).max(first);
            failing.until = now + failing.pause;
            failing.deferrals = DEFERRALS_MAX;
        }
    }

    /// Ends a probe, whatever its result, and returns the lanes that waited for it.
    pub(super) fn probed(&mut self, target: &Target) -> Vec<LaneRef> {
        let Some(failing) = self.0.get_mut(target) else { return Vec::new() };
        failing.is_probing = false;
        std::mem::take(&mut failing.waiting)
    }

    /// Forgets the failures of a destination, and returns the lanes that waited for it.
    pub(super) fn clear(&mut self, target: &Target) -> Vec<LaneRef> {
        self.0.remove(target).map(|failing| failing.waiting).unwrap_or_default()
    }

    /// Forgets all failures, and returns the lanes that waited.
    pub(super) fn clear_all(&mut self) -> Vec<LaneRef> {
        self.0.drain().flat_map(|(_, failing)| failing.waiting).collect()
    }

    /// Returns the lanes whose pause is over, and whether others still wait.
    pub(super) fn sweep(&mut self, now: Instant) -> (Vec<LaneRef>, bool) {
        let mut lanes = Vec::new();
        let mut are_waiting = false;
        self.0.retain(|_, failing| {
            if failing.until <= now && !failing.is_probing {
                lanes.append(&mut failing.waiting);
            }
            are_waiting |= !failing.waiting.is_empty();
            failing.is_probing || now < failing.until + MEMORY
        });
        (lanes, are_waiting)
    }

    /// Returns the last failure of a destination.
    pub(super) fn reply(&self, target: &Target) -> Option<&LastReply> {
        self.0.get(target).map(|failing| &failing.reply)
    }

    /// Lists the suspended destinations, each with the last failure and the end of the pause.
    pub(super) fn suspended(&self) -> impl Iterator<Item = (&Target, &LastReply, Instant)> {
        let suspended = self.0.iter().filter(|(_, failing)| failing.failures >= FAILURES_MIN);
        suspended.map(|(target, failing)| (target, &failing.reply, failing.until))
    }
}

/// Returns the name of a destination for operators.
pub(super) fn name((place, domain): &Target) -> &str {
    domain.as_ref().map(Domain::as_str).or(place.site().map(|site| site.name.as_str())).unwrap_or_default()
}
