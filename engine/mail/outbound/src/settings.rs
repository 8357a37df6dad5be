//! The runtime settings of the sender: the router and the retry schedule.

use super::leases::LeaseSettings;
use crate::{Router, Shaper};
use estafette_delivery::SentObserver;
use estafette_queue::{Entry, EntryId};
use std::sync::Arc;
use std::time::Duration;

/// Jitter lengthens a backoff by up to its length divided by this number.
const JITTER_DIVISOR: u64 = 4;
/// The assumed maximum clock skew between healthy nodes.
pub(super) const CLOCK_SKEW_MS: u64 = 10_000;

/// The retry schedule of queue entries.
#[derive(Clone, Copy, Debug)]
pub struct Schedule {
    /// The backoff after the first failed attempt. It doubles with each further attempt.
    pub retry_first: Duration,
    /// The maximum backoff.
    pub retry_max: Duration,
    /// The age at which an undelivered message is bounced.
    pub lifetime: Duration,
    /// The age at which the sender gets a delay DSN. `None` disables it.
    pub delay_warning: Option<Duration>,
}

impl Default for Schedule {
    fn default() -> Schedule {
        Schedule {
            retry_first: Duration::from_secs(60),
            retry_max: Duration::from_secs(2 * 3600),
            lifetime: Duration::from_secs(5 * 24 * 3600),
            delay_warning: Some(Duration::from_secs(4 * 3600)),
        }
    }
}

impl Schedule {
    /// Returns the time of the attempt after number `attempt` (from 1), but no later than the
    /// entry's next deadline. Up to 25% of jitter spreads out entries that failed together.
    pub(crate) fn next_ms(&self, id: EntryId, entry: &Entry, attempt: u32, now_ms: u64) -> u64 {
        let pause = self.pause_ms(attempt);
        let longer = u128::from(pause / JITTER_DIVISOR);
        let jitter = longer * u128::from(id.spread(attempt)) / u128::from(u32::MAX);
        let pause = pause.saturating_add(u64::try_from(jitter).unwrap_or(0));
        now_ms.saturating_add(pause).min(self.deadline_ms(entry, now_ms))
    }

    /// Returns the backoff without jitter.
    fn pause_ms(&self, attempts: u32) -> u64 {
        let doubled =
            2u64.saturating_pow(attempts.saturating_sub(1)).saturating_mul(ms(self.retry_first).max(1));
        doubled.min(ms(self.retry_max).max(1))
    }

    /// Returns the entry's next deadline: its delay DSN or its expiry.
    pub(crate) fn deadline_ms(&self, entry: &Entry, now_ms: u64) -> u64 {
        let delay = self.delay_ms(entry).filter(|delay| *delay > now_ms);
        let end = Some(self.end_ms(entry)).filter(|end| *end > now_ms);
        // After expiry, an entry remains if it waits for a mailbox, or if its results were not recorded.
        delay.into_iter().chain(end).min().unwrap_or(now_ms.saturating_add(ms(self.retry_max)))
    }

    /// Returns whether the next attempt is further away than any backoff explains, which means that
    /// a clock was ahead.
    pub(crate) fn waits_too_long(&self, entry: &Entry, now_ms: u64) -> bool {
        let pause = if entry.attempts == 0 { 0 } else { self.pause_ms(entry.attempts) };
        let pause_max = pause.saturating_add(pause / JITTER_DIVISOR);
        entry.next_ms > now_ms.saturating_add(pause_max).saturating_add(CLOCK_SKEW_MS)
    }

    /// Returns whether the delay DSN or the expiry of the entry was due at `time_ms`.
    pub(crate) fn is_late(&self, entry: &Entry, time_ms: u64) -> bool {
        let delay_ms = self.delay_ms(entry).filter(|_| !entry.control.delay_dsn_due);
        self.end_ms(entry) <= time_ms || delay_ms.is_some_and(|delay_ms| delay_ms <= time_ms)
    }

    /// Returns the time at which the entry expires, which a journal report never does.
    pub(crate) fn end_ms(&self, entry: &Entry) -> u64 {
        if entry.control.journal.is_some() {
            return u64::MAX;
        }
        entry.start_ms().saturating_add(ms(self.lifetime))
    }

    /// Returns the time of the delay DSN, unless it is disabled or was sent.
    pub(crate) fn delay_ms(&self, entry: &Entry) -> Option<u64> {
        let delay = self.delay_warning.filter(|delay| !delay.is_zero() && *delay < self.lifetime)?;
        (!entry.delay_dsn_sent).then(|| entry.start_ms().saturating_add(ms(delay)))
    }
}

/// The configuration of a [`super::Sender`].
#[derive(Clone, Debug)]
pub struct Settings {
    /// The host name of this server in DSNs and auto-replies.
    pub hostname: String,
    /// Finds the servers for remote mail, and connects to them.
    pub router: Router,
    /// The limits of destinations, and the source addresses.
    pub shaper: Arc<Shaper>,
    /// The retry schedule.
    pub schedule: Schedule,
    /// The leases that keep two nodes from sending the same entry.
    pub leases: LeaseSettings,
    /// Is notified of each submitted message that a remote server accepted.
    pub observer: Option<Arc<dyn SentObserver>>,
    /// The keys for DKIM and SRS. Without them, mail is neither signed nor rewritten.
    pub keyring: Option<Arc<crate::signing::Keyring>>,
}

pub(crate) fn ms(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_queue::samples::entry;
    use proptest::prelude::*;

    fn schedule() -> Schedule {
        Schedule {
            retry_first: Duration::from_secs(60),
            retry_max: Duration::from_secs(7200),
            lifetime: Duration::from_secs(100_000),
            delay_warning: Some(Duration::from_secs(14_400)),
        }
    }

    #[test]
    fn backoff_doubles_up_to_the_maximum() {
        let id = EntryId([3; 16]);
        let mut entry = entry(vec![]);
        entry.delay_dsn_sent = true;
        let mut now_ms = 0;
        let mut pauses = Vec::new();
        for attempt in 1..13 {
            let next_ms = schedule().next_ms(id, &entry, attempt, now_ms);
            assert_eq!(next_ms, schedule().next_ms(id, &entry, attempt, now_ms), "always the same");
            pauses.push((next_ms - now_ms) / 1000);
            now_ms = next_ms;
        }
        for (pause, doubled) in
            pauses.iter().zip([60, 120, 240, 480, 960, 1920, 3840, 7200, 7200, 7200, 7200])
        {
            assert!((doubled..=doubled + doubled / 4).contains(pause), "{pauses:?}");
        }
        let other = schedule().next_ms(EntryId([4; 16]), &entry, 7, 0);
        assert_ne!(other, schedule().next_ms(id, &entry, 7, 0), "jitter separates entries");
    }

    /// An entry queued by a clock that is a day ahead must not wait for a day.
    #[test]
    fn entry_scheduled_by_a_fast_clock_is_detected() {
        let mut entry = entry(vec![]);
        let now_ms = 1_000_000_000;
        let day = 24 * 3_600_000;
        let mut waits = |attempts, next_ms| {
            entry.attempts = attempts;
            entry.next_ms = next_ms;
            schedule().waits_too_long(&entry, now_ms)
        };
        assert!(waits(0, now_ms + day) && waits(3, now_ms + day) && waits(0, now_ms + 60_000));
        assert!(waits(1, now_ms + 3_600_000) && !waits(1, now_ms + 75_000));
        assert!(
            !waits(0, 0)
                && !waits(0, now_ms + 1000)
                && !waits(9, now_ms + 9_000_000)
                && !waits(0, now_ms - day)
        );
    }

    #[test]
    fn backoff_stops_at_deadlines() {
        let id = EntryId([3; 16]);
        let mut entry = entry(vec![]);
        entry.created_ms = 1000;
        assert_eq!(schedule().next_ms(id, &entry, 20, 14_000_000), 14_401_000, "the delay DSN");
        assert_eq!(schedule().next_ms(id, &entry, 20, 99_000_000), 100_001_000, "the end");
        entry.delay_dsn_sent = true;
        assert!(schedule().next_ms(id, &entry, 20, 14_000_000) >= 21_200_000);
        let never = Schedule { delay_warning: Some(Duration::ZERO), ..schedule() };
        assert_eq!(never.delay_ms(&entry), None);
    }

    proptest! {
        #[test]
        fn the_next_attempt_is_always_later(attempt: u32, now_ms in 0..u64::MAX / 2, created_ms in 0..u64::MAX / 2) {
            let mut entry = entry(vec![]);
            entry.created_ms = created_ms;
            prop_assert!(schedule().next_ms(EntryId([1; 16]), &entry, attempt, now_ms) > now_ms);
        }
    }
}
