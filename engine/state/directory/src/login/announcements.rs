//! The changes to credentials and forwards that wait to be announced to an owner (decision 089).
//!
//! Invariants:
//! - An event is written by the command that causes it, so no disconnect or failover loses it.
//! - An account gets [`BURST`] notices at once, and then one per [`REFILL_MS`]. Events that wait
//!   share the next notice.
//! - An event displaces only older events of its own kind.

use crate::model::Destination;
use crate::store::table::Indexing;
use crate::store::tables::Directory;
use estafette_model::SecurityChange;
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, Address};
use std::collections::BTreeSet;
use std::net::IpAddr;

/// The most notices that are sent without a pause.
const BURST: u64 = 10;
/// The time after which one more notice may be sent.
const REFILL_MS: u64 = 60 * 60 * 1000;
/// The pause after a notice that could not be sent.
const RETRY_MS: u64 = 30 * 1000;
/// The age at which a failed attempt is an event's last one.
const GIVE_UP_MS: u64 = 2 * 24 * 60 * 60 * 1000;
/// The most waiting events of one kind.
const EVENTS_PER_KIND_MAX: usize = 4;

/// One change that is to be announced. It holds no free text, because the notice is never held.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SecurityEvent {
    /// The sequence number of the command's audit entry.
    #[n(0)] pub sequence: u64,
    /// The log time of the command, in milliseconds since the Unix epoch.
    #[n(1)] pub time_ms: u64,
    /// The kind of change.
    #[n(2)] pub change: SecurityChange,
    /// The first of the addresses that the change concerns.
    #[n(3)] pub addresses: Vec<String>,
    /// The client's address; `None` if an administrator made the change.
    #[n(4)] pub client: Option<IpAddr>,
    /// Whether the account had the service `mailbox` before the change.
    #[n(5)] pub had_mailbox: bool,
    /// The recovery address before the change, which is told even if it has been removed since.
    #[n(6)] pub(crate) recovery: Option<Destination>,
}

/// The waiting events of an account, and the rate of its notices.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Announcements {
    /// The events, oldest first.
    #[n(0)] pub events: Vec<SecurityEvent>,
    /// The number of events that were displaced.
    #[n(1)] pub omitted: u32,
    /// The log time at which a whole burst is available again.
    #[n(2)] pub(crate) refilled_ms: u64,
    /// The log time before which a failed notice is not repeated.
    #[n(3)] pub(crate) retry_ms: u64,
}

impl Announcements {
    /// The time of the next notice; without events, the time at which the record is deleted.
    pub(crate) fn due_ms(&self) -> u64 {
        match self.events.first() {
            Some(first) => {
                self.refilled_ms.saturating_sub((BURST - 1) * REFILL_MS).max(self.retry_ms).max(first.time_ms)
            }
            None => self.refilled_ms,
        }
    }

    /// The oldest event of a kind always stays, because it names the original recovery address.
    pub(crate) fn push(&mut self, event: SecurityEvent) {
        let alike = self.events.iter().enumerate().filter(|(_, other)| other.change == event.change);
        let places: Vec<usize> = alike.map(|(place, _)| place).collect();
        if let Some(second) = places.get(1).filter(|_| places.len() >= EVENTS_PER_KIND_MAX) {
            self.events.remove(*second);
            self.omitted = self.omitted.saturating_add(1);
        }
        self.events.push(event);
    }

    /// Records an attempt that has announced the events up to the sequence number `through`, or has
    /// failed. A failure counts in the rate too, because it may have reached some recipients. No
    /// event is given up while the time is in doubt.
    pub(crate) fn attempted(&mut self, through: Option<u64>, now_ms: u64, time_in_doubt: bool) {
        if self.events.is_empty() {
            return;
        }
        self.refilled_ms = self.refilled_ms.max(now_ms).saturating_add(REFILL_MS);
        if let Some(through) = through {
            self.events.retain(|event| event.sequence > through);
            self.omitted = 0;
        } else {
            self.events.retain(|event| time_in_doubt || now_ms.saturating_sub(event.time_ms) < GIVE_UP_MS);
            self.retry_ms = now_ms.saturating_add(RETRY_MS);
        }
    }

    /// Returns the record with no time later than `time_ms`. A whole burst is then available.
    pub(crate) fn redated(&self, time_ms: u64) -> Announcements {
        let redated =
            |event: &SecurityEvent| SecurityEvent { time_ms: event.time_ms.min(time_ms), ..event.clone() };
        Announcements {
            events: self.events.iter().map(redated).collect(),
            omitted: self.omitted,
            refilled_ms: self.refilled_ms.min(time_ms),
            retry_ms: self.retry_ms.min(time_ms),
        }
    }

    pub(crate) fn index(directory: &mut Directory, &id: &AccountId, record: &Announcements, step: Indexing) {
        step.apply(&mut directory.announcement_times, [(record.due_ms(), id)]);
    }
}

impl Directory {
    /// The records that await [`crate::CredentialChange::Announced`] at `now_ms`, most overdue first.
    pub fn due_announcements(&self, now_ms: u64) -> impl Iterator<Item = (AccountId, &Announcements)> {
        let due = self.announcement_times.range(..=(now_ms, AccountId(u64::MAX)));
        due.filter_map(|(_, id)| Some((*id, self.announcements.get(id)?)))
    }

    /// The recovery addresses that are told of these events.
    pub fn announcement_recipients(&self, waiting: &Announcements) -> BTreeSet<Address> {
        let address = |to: &Destination| self.destination_address(to);
        waiting.events.iter().filter_map(|event| event.recovery.as_ref()).filter_map(address).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW_MS: u64 = 1_790_000_000_000;

    fn waiting_since(time_ms: u64) -> Announcements {
        let event = SecurityEvent {
            sequence: 1,
            time_ms,
            change: SecurityChange::Forward,
            addresses: Vec::new(),
            client: None,
            had_mailbox: true,
            recovery: None,
        };
        Announcements { events: vec![event], ..Announcements::default() }
    }

    #[test]
    fn no_event_is_given_up_while_the_time_is_in_doubt() {
        let mut waiting = waiting_since(NOW_MS);
        waiting.attempted(None, NOW_MS + GIVE_UP_MS, true);
        assert_eq!(waiting.events.len(), 1);
        waiting.attempted(None, NOW_MS + GIVE_UP_MS, false);
        assert_eq!(waiting.events.len(), 0);
    }

    #[test]
    fn a_notice_from_the_future_is_due_once_it_is_redated() {
        let future_ms = NOW_MS + 100 * GIVE_UP_MS;
        let mut waiting = waiting_since(future_ms);
        waiting.attempted(None, future_ms, false);
        assert_eq!(waiting.redated(NOW_MS).due_ms(), NOW_MS);
    }
}
