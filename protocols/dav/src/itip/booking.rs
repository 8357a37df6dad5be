//! The answers of a room: it accepts each occurrence for which it is free, and declines the others.
//!
//! Invariants:
//! - An occurrence is accepted only if it has been compared with every other event, up to [`HORIZON`].
//! - The room keeps an occurrence that it holds already, unless it declines the whole meeting.
//! - An answer DECLINED stands until the organizer changes the time or invites the room anew.

use super::attendee::REPLY_ITEMS_MAX;
use super::change::{Key, Version};
use super::message::{Message, time};
use super::party::{UNANSWERED, address, answer, is_cancelled};
use super::{Actor, Incoming, schedule};
use crate::calendar::instances;
use crate::recurrence::{Instance, Timeline};
use crate::time::{DAY, TimeRange};
use crate::{Calendar, Component, Error, Property, Zone};
use std::collections::BTreeSet;
use std::ops::ControlFlow;

/// The time for which two series are compared, in seconds.
const HORIZON: i64 = 10 * 366 * DAY;
/// The most occurrences that one reply declines. One more component may be that of the series.
const CONFLICTS_MAX: usize = REPLY_ITEMS_MAX - 1;
/// The size that the declined occurrences may give a meeting, in bytes. The organizer's object must take them.
const OVERRIDES_MAX_BYTES: usize = 384 << 10;

const TOO_MANY: &str = "The room is taken for too many of the occurrences. Book a shorter series.";
const TOO_DENSE: &str = "The room cannot check so many occurrences. Book a shorter series.";
const NO_EVENT: &str = "The room can be booked only for events.";

/// The decision about a meeting, while it is compared with the other events of a room.
pub struct Booking<'a> {
    /// The room's copy, with the organizer's latest message applied.
    meeting: &'a Calendar,
    version: Version<'a>,
    /// The copy before that message.
    former: Option<&'a Calendar>,
    /// The zone of floating times and of whole days.
    zone: Option<&'a Zone>,
    room: Actor<'a>,
    range: TimeRange,
    /// For each component, whether it asks for the room.
    wanted: Vec<bool>,
    conflicts: BTreeSet<Key>,
    /// The reason to decline the whole meeting.
    refusal: Option<&'static str>,
}

/// The answer of the room in a component; `None` if it is not invited to it.
fn own_answer(item: &Component, room: Actor<'_>) -> Option<&'static str> {
    item.all("ATTENDEE").find(|line| is_own(line, room)).map(answer)
}

fn is_own(line: &Property, room: Actor<'_>) -> bool {
    line.name == "ATTENDEE" && address(line).is_some_and(|one| (room.is_own)(&one))
}

fn is_wanted(item: &Component, room: Actor<'_>) -> bool {
    !is_cancelled(item) && own_answer(item, room).is_some_and(|one| !matches!(one, "DECLINED" | "DELEGATED"))
}

fn set_answer(item: &mut Component, room: Actor<'_>, status: &str) {
    for line in item.properties.iter_mut().filter(|line| is_own(line, room)) {
        line.set_parameter("CUTYPE", Some("ROOM"));
        line.set_parameter("PARTSTAT", Some(status));
        line.set_parameter("RSVP", None);
    }
}

fn common(one: TimeRange, other: TimeRange) -> TimeRange {
    TimeRange { start: one.start.max(other.start), end: one.end.min(other.end) }
}

/// Sorts and joins busy periods, so that [`meets`] can search them.
fn joined(periods: Vec<(bool, i64, i64)>) -> Vec<(i64, i64)> {
    let mut spans: Vec<_> = periods.into_iter().map(|(_, start, end)| (start, end)).collect();
    spans.sort_unstable();
    spans.dedup_by(|next, last| {
        let is_joined = next.0 <= last.1;
        if is_joined {
            last.1 = last.1.max(next.1);
        }
        is_joined
    });
    spans
}

/// The first of the joined spans that overlaps the time from `start` to `end`.
fn meets(spans: &[(i64, i64)], start: i64, end: i64) -> Option<(i64, i64)> {
    spans.get(spans.partition_point(|span| span.1 <= start)).copied().filter(|span| span.0 < end)
}

impl<'a> Booking<'a> {
    /// Begins the decision about `meeting`, which replaces the copy `former`.
    pub fn new(
        meeting: &'a Calendar,
        former: Option<&'a Calendar>,
        zone: Option<&'a Zone>,
        room: Actor<'a>,
    ) -> Booking<'a> {
        // Organizers send messages about an event until a day after its end.
        let range = common(meeting.bounds(), TimeRange { start: room.now - DAY, ..TimeRange::ALL });
        Booking {
            meeting,
            version: Version::new(meeting),
            former,
            zone,
            room,
            range,
            wanted: meeting.items().map(|item| is_wanted(item, room)).collect(),
            conflicts: BTreeSet::new(),
            refusal: (meeting.kind() != "VEVENT").then_some(NO_EVENT),
        }
    }

    /// The time outside which no other event matters.
    pub fn range(&self) -> TimeRange {
        self.range
    }

    /// Notes the occurrences that collide with another event of the room.
    pub fn compare(&mut self, other: &Calendar) {
        // A series that was declined as too dense must not make others fail for the same reason.
        let is_void = |item: &Component| {
            is_cancelled(item)
                || item.has("TRANSP", "TRANSPARENT")
                || own_answer(item, self.room) == Some("DECLINED")
        };
        if self.refusal.is_none() && !other.items().all(is_void) {
            self.refusal = self.find_conflicts(other).unwrap_or(Some(TOO_DENSE));
        }
    }

    fn key(&self, instance: Instance<'_>) -> Key {
        instance.id.map(|id| self.version.key(id))
    }

    /// Returns the reason to decline the whole meeting, if there is one.
    fn find_conflicts(&mut self, other: &Calendar) -> Result<Option<&'static str>, Error> {
        let shared = common(self.range, other.bounds());
        let range = TimeRange { end: shared.end.min(shared.start + HORIZON), ..shared };
        if range.end <= range.start {
            return Ok(None);
        }
        let busy = |calendar: &Calendar| calendar.busy(range, self.zone, self.room.is_own).map(joined);
        let taken = busy(other)?;
        if taken.is_empty() {
            return Ok(None);
        }
        let held = self.former.map(busy).transpose()?.unwrap_or_default();
        let timeline = Timeline::new(self.meeting, self.zone);
        for one in instances(&timeline, range)? {
            let (start, end) = timeline.span(one);
            let start = start.max(range.start);
            let end = end.min(range.end);
            let is_held = meets(&held, start, end).is_some_and(|span| span.0 <= start && end <= span.1);
            let is_open = start < end && !is_held && self.wanted.get(one.index) == Some(&true);
            if !is_open || meets(&taken, start, end).is_none() {
                continue;
            }
            // Series that still collide so late will go on doing so beyond the horizon.
            if range.end < shared.end && start > range.start + HORIZON / 2 {
                return Ok(Some(TOO_MANY));
            }
            self.conflicts.insert(self.key(one));
        }
        Ok(None)
    }

    /// Whether the series has a coming occurrence without a conflict, apart from its overrides.
    fn has_free_occurrence(&self) -> bool {
        let timeline = Timeline::new(self.meeting, self.zone);
        let flow = timeline.each(self.range, &mut |one| {
            let is_free = one.item.get("RECURRENCE-ID").is_none() && !self.conflicts.contains(&self.key(one));
            if is_free { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        flow.is_break()
    }

    /// Returns the keys of the components to decline, and new components for the other conflicts. `None` if
    /// a reply cannot name them all.
    fn declined(&self) -> Option<(BTreeSet<Key>, Vec<Component>)> {
        let (mut existing, mut missing): (BTreeSet<Key>, BTreeSet<Key>) =
            self.conflicts.iter().partition(|key| self.version.items.contains_key(key));
        let has_onward = self.meeting.items().any(super::change::is_onward);
        if !missing.is_empty() && !has_onward && !self.has_free_occurrence() {
            missing.clear();
            existing.insert(None);
        }
        let master_bytes = self.version.master().map_or(0, Component::size);
        let bytes = self.meeting.root.size().saturating_add(master_bytes.saturating_mul(missing.len()));
        if existing.len() + missing.len() > CONFLICTS_MAX
            || (!missing.is_empty() && bytes > OVERRIDES_MAX_BYTES)
        {
            return None;
        }
        let made = missing.into_iter().map(|key| Some(self.version.instance(key)?.into_owned()));
        Some((existing, made.collect::<Option<_>>()?))
    }

    /// Returns the room's copy with its answers, and the replies that have the changed ones. What is
    /// declined has a reply of its own, so that the organizer does not overlook it. That reply comes first, so
    /// that a declined occurrence never looks booked.
    ///
    /// # Errors
    /// As [`schedule`].
    pub fn finish(self) -> Result<(Calendar, Vec<Message>), Error> {
        let room = self.room;
        let outcome = self.refusal.map_or_else(|| self.declined().ok_or(TOO_MANY), Err);
        let keys = self.version.keys(self.meeting);
        let is_declined = |key: &Key| outcome.as_ref().map_or(true, |(declined, _)| declined.contains(key));
        let mut declined = self.meeting.clone();
        for (key, item) in keys.iter().zip(declined.items_mut()) {
            if is_wanted(item, room) && is_declined(key) {
                set_answer(item, room, "DECLINED");
                let reason = outcome.as_ref().err();
                item.properties.extend(reason.map(|reason| Property::new("COMMENT", *reason)));
            }
        }
        for mut item in outcome.map(|(_, made)| made).unwrap_or_default() {
            set_answer(&mut item, room, "DECLINED");
            declined.root.children.push(item);
        }
        let mut messages = schedule(Some(self.meeting), Some(&mut declined), room)?;
        messages.iter_mut().for_each(list_occurrences);
        let mut copy = declined.clone();
        for item in copy.items_mut() {
            if is_wanted(item, room) && own_answer(item, room) == Some(UNANSWERED) {
                set_answer(item, room, "ACCEPTED");
                // The organizer may count as free during a meeting, but its room does not.
                item.set(Property::new("TRANSP", "OPAQUE"));
            } else if own_answer(item, room).is_none() {
                // A mail app also sends the occurrences that are held elsewhere. Nothing has checked them.
                item.set(Property::new("TRANSP", "TRANSPARENT"));
            }
        }
        messages.extend(schedule(Some(&declined), Some(&mut copy), room)?);
        Ok((copy, messages))
    }
}

/// Names every occurrence in the description of a reply that declines only occurrences.
fn list_occurrences(message: &mut Message) {
    let Some(reply) = Incoming::parse(&message.text) else { return };
    let line =
        |item| time(item, "RECURRENCE-ID").and(time(item, "DTSTART")).map(|start| format!("{start}\n"));
    let lines: Option<String> = reply.calendar().items().map(line).collect();
    if let Some(lines) = lines {
        message.details = format!("The room is not free for these occurrences:\n\n{lines}");
    }
}
