//! Scheduling (RFC 6638): the iTIP messages (RFC 5546) that a change of an object implies, and the effect
//! of a message that arrives.
//!
//! `change` alone decides which changes guests are told of, and which ask for a new answer. `organizer`
//! and `attendee` choose the messages, `message` writes them, and `incoming` and `copy` apply them. `answers`
//! and `deleted` keep what belongs to an attendee, `opened` serves the reader of a mail, and `booking`
//! answers for a room.
//!
//! Invariants:
//! - Nothing is sent for a party with `SCHEDULE-AGENT=CLIENT` or `NONE`, nor for an event that is over.
//! - An attendee is told only of the instances to which it is invited, and never of alarms or other
//!   personal properties.
//! - The SEQUENCE that an attendee is sent never falls.
//! - A reply changes only the participation of its author. Only the organizer changes the event.
//! - Only an attendee changes the answers, reminders and exclusions in its own copy.

mod answers;
mod attendee;
mod booking;
mod change;
mod copy;
mod deleted;
mod incoming;
mod merge;
mod message;
mod opened;
mod organizer;
mod party;
mod post;
mod series;
#[cfg(test)]
mod tests;

pub use answers::{keep_answers, keep_other_answers};
pub use booking::Booking;
pub use change::check_comparable;
pub use copy::Recipient;
pub use deleted::note_deleted;
pub use incoming::{Answered, Incoming};
pub use merge::{merge, take_over_answer, with_answer};
pub use message::{Message, Purpose};
pub use opened::{Opened, Standing, join};
pub use post::{BusyRequest, Post};

pub(crate) use party::{address, answer};

use crate::calendar::sequence;
use crate::recurrence::Timeline;
use crate::time::{DAY, TimeRange};
use crate::{Calendar, Error, Property};
use party::{FORCE, STATUS, is_scheduled};
use std::collections::BTreeMap;
use std::ops::ControlFlow;

/// `SCHEDULE-STATUS` of a message that waits to be sent (RFC 6638 §3.2.9).
pub const PENDING: &str = "1.0";
/// The message was sent by mail.
pub const SENT: &str = "1.1";
/// The message is in the recipient's calendar.
pub const DELIVERED: &str = "1.2";
/// The party has answered, or a request has succeeded.
pub const SUCCESS: &str = "2.0";
/// The address was rejected.
pub const INVALID_USER: &str = "3.7";
/// The user may not send the message.
pub const NO_AUTHORITY: &str = "3.8";
/// Sending has failed for now. The next change of the object tries again.
pub const DEFERRED: &str = "5.1";
/// The message was rejected.
pub const REJECTED: &str = "5.3";

/// The most attendees of an object for which mail is sent.
const ATTENDEES_MAX: usize = 500;

/// The user in whose name a change is made. All addresses are in lower case.
#[derive(Clone, Copy)]
pub struct Actor<'a> {
    /// Whether the user is the attendee with this address.
    pub is_own: &'a dyn Fn(&str) -> bool,
    /// Whether the user organizes the object if its ORGANIZER has this address.
    pub is_organizer: &'a dyn Fn(&str) -> bool,
    /// Whether an address is that of one colleague, whose calendar the server writes to.
    pub is_colleague: &'a dyn Fn(&str) -> bool,
    /// Whether a group reaches an address; `None` if the members of the group are unknown.
    pub is_member: &'a dyn Fn(&str, &str) -> Option<bool>,
    /// The user's primary address, for the parameter SENT-BY.
    pub address: &'a str,
    /// The SEQUENCE with which an earlier object of this UID was cancelled.
    pub cancelled: Option<u32>,
    /// The time in seconds since 1970.
    pub now: i64,
}

fn organizer_line(calendar: &Calendar) -> Option<&Property> {
    calendar.items().find_map(|item| item.get("ORGANIZER"))
}

/// Whether an object is a meeting, as opposed to an event of the user alone.
pub fn has_organizer(calendar: &Calendar) -> bool {
    organizer_line(calendar).is_some()
}

/// The mail address of the organizer, in lower case.
pub fn organizer(calendar: &Calendar) -> Option<String> {
    organizer_line(calendar).and_then(address)
}

/// The mail addresses of the attendees of all instances, in lower case and with repetitions.
pub fn attendees(calendar: &Calendar) -> impl Iterator<Item = String> {
    calendar.items().flat_map(|item| item.all("ATTENDEE")).filter_map(address)
}

fn is_coming(calendar: &Calendar, now: i64) -> bool {
    let timeline = Timeline::new(calendar, None);
    let future = TimeRange { start: now - DAY, ..TimeRange::ALL };
    calendar.kind() == "VTODO" || timeline.each(future, &mut |_| ControlFlow::Break(())).is_break()
}

/// Whether an event has an occurrence that ends after `now`, or a task is not completed.
pub fn is_ahead(calendar: &Calendar, now: i64) -> bool {
    is_coming(calendar, now + DAY) && !calendar.items().all(|item| item.has("STATUS", "COMPLETED"))
}

/// Prepares the organizer's object for its return after its guests were sent a cancellation with the SEQUENCE
/// `cancelled`. They get the status [`DEFERRED`], so that the next change invites them again.
pub fn reopen(calendar: &mut Calendar, cancelled: u32) {
    let organizer = organizer(calendar);
    for item in calendar.items_mut().filter(|item| sequence(item) < cancelled) {
        item.set(Property::new("SEQUENCE", cancelled.saturating_add(1).to_string()));
        for line in &mut item.properties {
            if line.name == "ORGANIZER" {
                line.set_parameter(party::ASKED, None);
            } else if line.name == "ATTENDEE" && address(line) != organizer {
                party::withdraw(line);
                line.set_parameter(STATUS, is_scheduled(line).then_some(DEFERRED));
            }
        }
    }
}

/// Prepares an attendee's copy for its return after its deletion has declined the meeting. The organizer gets
/// the status [`DEFERRED`], so that the next change sends the answer again.
pub fn reopen_copy(calendar: &mut Calendar) {
    let statuses = organizer(calendar).map(|organizer| (organizer, DEFERRED)).into_iter().collect();
    set_statuses(calendar, &statuses, false);
}

/// Returns the messages that replacing `old` with `new` implies; `None` is an absent object.
///
/// `new` is updated: recipients become [`PENDING`], parties that cannot be told get the reason as their
/// status, and a moved event asks for new answers.
///
/// # Errors
/// [`crate::Condition::ATTENDEES`] if the messages would be too many or too large.
pub fn schedule(
    old: Option<&Calendar>,
    mut new: Option<&mut Calendar>,
    actor: Actor<'_>,
) -> Result<Vec<Message>, Error> {
    let versions = || new.as_deref().into_iter().chain(old);
    let Some(line) = versions().find_map(organizer_line).filter(|line| is_scheduled(line)) else {
        return Ok(Vec::new());
    };
    if !versions().any(|version| is_coming(version, actor.now)) {
        return Ok(Vec::new());
    }
    let is_attendee = versions().flat_map(attendees).any(|one| (actor.is_own)(&one));
    let messages = match address(line) {
        Some(from) if (actor.is_organizer)(&from) => {
            organizer::schedule(old, new.as_deref_mut(), from, actor)?
        }
        Some(to) if is_attendee => attendee::schedule(old, new.as_deref(), &to, actor)?,
        other => {
            let status = if other.is_some() { NO_AUTHORITY } else { INVALID_USER };
            new.into_iter().for_each(|new| refuse(new, is_attendee, status));
            return Ok(Vec::new());
        }
    };
    new.into_iter().for_each(|new| mark_pending(new, &messages));
    Ok(messages)
}

/// For a change of the organizer's object by somebody else: gives the guests who should be told of it the
/// status [`NO_AUTHORITY`], so that the organizer's next change tells them. Returns whether there are any.
pub fn note_untold(old: &Calendar, new: Option<&mut Calendar>, actor: Actor<'_>) -> bool {
    let is_open = new.as_deref().into_iter().chain([old]).any(|version| is_coming(version, actor.now));
    if !is_open || !organizer_line(old).is_some_and(is_scheduled) {
        return false;
    }
    let guests = organizer::concerned(old, new.as_deref(), actor);
    let statuses: BTreeMap<_, _> = guests.into_iter().map(|guest| (guest, NO_AUTHORITY)).collect();
    if let Some(new) = new {
        set_statuses(new, &statuses, false);
    }
    !statuses.is_empty()
}

/// Notes why the parties that the user would have told are not told.
fn refuse(calendar: &mut Calendar, is_attendee: bool, status: &str) {
    let organizer = organizer(calendar);
    let role = if is_attendee { "ORGANIZER" } else { "ATTENDEE" };
    for party in calendar.items_mut().flat_map(|item| &mut item.properties) {
        let is_other = is_attendee || organizer.is_none() || address(party) != organizer;
        if party.name == role && is_other && is_scheduled(party) && party.parameter(STATUS).is_none() {
            party.set_parameter(STATUS, Some(status));
        }
    }
}

fn mark_pending(calendar: &mut Calendar, messages: &[Message]) {
    let recorded = messages.iter().filter(|message| message.purpose.has_status());
    let statuses = recorded.flat_map(|message| &message.to).map(|to| (to.clone(), PENDING)).collect();
    set_statuses(calendar, &statuses, false);
}

fn set_statuses(calendar: &mut Calendar, statuses: &BTreeMap<String, &str>, only_pending: bool) -> bool {
    let organizer = organizer(calendar);
    let mut is_changed = false;
    for party in calendar.items_mut().flat_map(|item| &mut item.properties) {
        let Some(address) = address(party) else { continue };
        let role = if Some(&address) == organizer.as_ref() { "ORGANIZER" } else { "ATTENDEE" };
        let is_open = party.name == role && (!only_pending || party.parameter(STATUS) == Some(PENDING));
        if let Some(status) = statuses.get(&address).filter(|_| is_open) {
            party.set_parameter(FORCE, None);
            party.set_parameter(STATUS, Some(status));
            is_changed = true;
        }
    }
    is_changed
}

/// Records the outcome for the recipients that are still [`PENDING`]. Returns whether there were any.
pub fn record(calendar: &mut Calendar, statuses: &BTreeMap<String, &str>) -> bool {
    set_statuses(calendar, statuses, true)
}
