//! The events in the audit log, and how a sender reads them.
//!
//! Invariant: an event holds only IDs, names and sizes. It never holds the values of an audit entry's
//! fields, among which are scripts and the texts of auto-replies.

use super::WebhookEventType;
use crate::audit::read_audit;
use crate::error::Error;
use crate::store::rows::{RowSource, audit_key, audit_range};
use crate::store::table::Owner;
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, CustomerId, DomainId};

/// The most audit entries that one call of [`events`] examines.
const SCAN_MAX: usize = 10_000;

/// An object that an event concerns.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, Encode, Decode)]
pub struct EventObject {
    /// Its ID, as in the API.
    #[n(0)] pub id: u64,
    /// Its name at the time of the event.
    #[n(1)] pub name: String,
}

/// Something that webhooks report.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Event {
    /// The type.
    #[n(0)] pub kind: WebhookEventType,
    /// The reseller of the customer at the time of the event.
    #[n(1)] pub reseller: Option<AccountId>,
    /// The customer, or the customer of the domain.
    #[n(2)] pub customer: Option<EventObject>,
    /// The domain, or the domain of the account or alias.
    #[n(3)] pub domain: Option<EventObject>,
    /// The account, with its username.
    #[n(4)] pub account: Option<EventObject>,
    /// The alias, with its address.
    #[n(5)] pub alias: Option<EventObject>,
    /// The plan, or the plan of the customer.
    #[n(6)] pub plan: Option<EventObject>,
    /// The primary address of the account.
    #[n(7)] pub address: Option<String>,
    /// The names of the properties that an update has changed.
    #[n(8)] pub changed: Vec<String>,
    /// The quota of the account, in bytes.
    #[n(9)] pub quota_bytes: Option<u64>,
    /// The storage use of the account in a quota event, in bytes.
    #[n(10)] pub used_bytes: Option<u64>,
}

impl Event {
    pub(crate) fn new(kind: WebhookEventType) -> Event {
        Event {
            kind,
            reseller: None,
            customer: None,
            domain: None,
            account: None,
            alias: None,
            plan: None,
            address: None,
            changed: Vec::new(),
            quota_bytes: None,
            used_bytes: None,
        }
    }

    /// All names that an erasure may have to remove, each with whether its owner `is_erased`.
    pub(crate) fn names_mut(&mut self, is_erased: impl Fn(Owner) -> bool) -> Vec<(&mut String, bool)> {
        let has = |object: &Option<EventObject>, owner: fn(u64) -> Owner| {
            object.as_ref().is_some_and(|object| is_erased(owner(object.id)))
        };
        let of_customer = has(&self.customer, |id| Owner::Customer(CustomerId(id)));
        let of_domain = of_customer || has(&self.domain, |id| Owner::Domain(DomainId(id)));
        let of_account = of_domain || has(&self.account, |id| Owner::Account(AccountId(id)));
        let objects = [
            (&mut self.customer, of_customer),
            (&mut self.domain, of_domain),
            (&mut self.alias, of_domain),
            (&mut self.account, of_account),
        ];
        let names = objects.into_iter().filter_map(|(object, gone)| Some((&mut object.as_mut()?.name, gone)));
        names.chain(self.address.as_mut().map(|address| (address, of_account))).collect()
    }
}

/// The place of an event in the audit log. The order is that of the log.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct EventPosition {
    /// The log time of the entry, in milliseconds since the Unix epoch.
    #[n(0)] pub time_ms: u64,
    /// The sequence number of the entry.
    #[n(1)] pub sequence: u64,
    /// The number of the event within the entry, from 0.
    #[n(2)] pub index: u32,
}

impl EventPosition {
    /// The `webhook-id` of the event. It has no full stop, which separates the signed values.
    pub fn id(self) -> String {
        format!("evt_{}_{}_{}", self.time_ms, self.sequence, self.index)
    }

    /// The first position after this one.
    #[must_use]
    pub fn successor(self) -> EventPosition {
        EventPosition { index: self.index.saturating_add(1), ..self }
    }
}

/// An event with what its audit entry adds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoggedEvent {
    /// Its place and time.
    pub position: EventPosition,
    /// The username of the actor, or `system` or `console`.
    pub actor: String,
    /// The event.
    pub event: Event,
}

/// A part of the audit log's events, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EventPage {
    /// The selected events. There may be none, although more follow.
    pub events: Vec<LoggedEvent>,
    /// The beginning of the first entry that was examined.
    pub first: Option<EventPosition>,
    /// The position from which the next page is read.
    pub next: EventPosition,
}

/// Reads up to `limit` events for which `is_wanted`, beginning at `from`. This blocks.
///
/// # Errors
/// If the store fails or an entry cannot be decoded.
pub fn events(
    rows: &dyn RowSource,
    from: EventPosition,
    limit: usize,
    is_wanted: &dyn Fn(&Event) -> bool,
) -> Result<EventPage, Error> {
    let mut page = EventPage { next: from, ..EventPage::default() };
    let mut seen = 0;
    rows.scan(audit_key(from.time_ms, from.sequence)..audit_range(0, None).end, false, &mut |_, value| {
        let entry = read_audit(value)?;
        // A backup from a server whose clock was ahead has old entries with later times.
        if entry.sequence < from.sequence {
            return Ok(true);
        }
        let start = EventPosition { time_ms: entry.time_ms, sequence: entry.sequence, index: 0 };
        page.first.get_or_insert(start);
        for (index, event) in (0..).zip(entry.events) {
            let position = EventPosition { index, ..start };
            if position >= from && is_wanted(&event) {
                if page.events.len() == limit {
                    page.next = position;
                    return Ok(false);
                }
                page.events.push(LoggedEvent { position, actor: entry.actor.clone(), event });
            }
        }
        page.next = EventPosition { sequence: start.sequence.saturating_add(1), ..start };
        seen += 1;
        Ok(seen < SCAN_MAX && page.events.len() < limit)
    })?;
    Ok(page)
}
