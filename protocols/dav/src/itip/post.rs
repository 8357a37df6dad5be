//! The messages that a client posts to its scheduling outbox: a request for busy times (RFC 6638 §5), and
//! the proposal of another time with its refusal (RFC 5546 §3.2.7, §3.2.8).

use super::message::{Message, Outbox, Purpose};
use super::party::address;
use super::{attendees, organizer};
use crate::calendar::{envelope, vfreebusy};
use crate::rule::Budget;
use crate::time::{DAY, Form, Time, TimeRange};
use crate::xml::CALDAV;
use crate::{Calendar, Component, Condition, Error, Property, Zone};

/// The most people whose busy times one request asks for.
const BUSY_ATTENDEES_MAX: usize = 100;
/// The longest time that one request covers, in seconds.
const BUSY_RANGE_MAX: i64 = 400 * DAY;

/// A request for the busy times of several people.
pub struct BusyRequest {
    /// The time in question.
    pub range: TimeRange,
    request: Component,
}

/// The body of a POST.
pub enum Post {
    /// A VFREEBUSY.
    Busy(BusyRequest),
    /// A COUNTER or a DECLINECOUNTER. The caller must check that the user may send from its address.
    Message(Message),
}

fn invalid(reason: &str) -> Error {
    Condition(400, CALDAV, "valid-scheduling-message").failed(reason)
}

impl Post {
    /// Parses a message. `now` is in seconds since 1970.
    ///
    /// # Errors
    /// `valid-scheduling-message`, or [`Condition::ATTENDEES`].
    pub fn parse(text: &str, now: i64) -> Result<Post, Error> {
        let root = Component::parse(text, "VCALENDAR").map_err(|reason| invalid(&reason))?;
        if let Some(request) = root.children.iter().find(|child| child.name == "VFREEBUSY") {
            return BusyRequest::of(&root, request).map(Post::Busy);
        }
        let purposes = [Purpose::Counter, Purpose::DeclineCounter];
        let purpose = purposes.into_iter().find(|purpose| root.has("METHOD", purpose.method()));
        let purpose =
            purpose.ok_or_else(|| invalid("the outbox takes a VFREEBUSY, COUNTER or DECLINECOUNTER"))?;
        let message = Calendar::parse_message(text)?;
        let parties = organizer(&message).zip(attendees(&message).next());
        let (organizer, attendee) =
            parties.ok_or_else(|| invalid("the organizer or the attendee is missing"))?;
        let (from, to) =
            if purpose == Purpose::Counter { (attendee, organizer) } else { (organizer, attendee) };
        let mut outbox = Outbox::new(from, now);
        outbox.add(purpose, &[to], &message, message.items().take(1).cloned().collect())?;
        outbox.messages.pop().map(Post::Message).ok_or_else(|| invalid("the message is empty"))
    }
}

impl BusyRequest {
    fn of(root: &Component, request: &Component) -> Result<BusyRequest, Error> {
        // The times should be in UTC, but Python's caldav names a zone.
        let time = |name| {
            let line = request.get(name)?;
            let time = Time::parse(line.value())?;
            let zone = line.parameter("TZID").filter(|_| time.form == Form::Local).and_then(|name| {
                Zone::named(name, root.children.iter().find(|child| child.value("TZID") == Some(name)))
            });
            Some(zone.map_or(time.wall, |zone| zone.to_utc(time.wall, &Budget::default())))
        };
        let range = time("DTSTART").zip(time("DTEND")).map(|(start, end)| TimeRange { start, end });
        let range = range.filter(|range| (0..=BUSY_RANGE_MAX).contains(&(range.end - range.start)));
        let range = range.ok_or_else(|| invalid("DTSTART and DTEND must span at most 400 days"))?;
        match request.all("ATTENDEE").count() {
            0 => Err(invalid("the request names no attendee")),
            1..=BUSY_ATTENDEES_MAX => Ok(BusyRequest { range, request: request.clone() }),
            _ => Err(Condition::ATTENDEES.failed(format!("ask for at most {BUSY_ATTENDEES_MAX} people"))),
        }
    }

    /// The UID of a meeting that makes nobody busy, because the client seeks another time for it. The
    /// property is that of Apple's Calendar Server.
    pub fn masked_uid(&self) -> Option<&str> {
        self.request.value("X-CALENDARSERVER-MASK-UID")
    }

    /// The URI of each attendee as it is written, with its mail address in lower case if it has one.
    pub fn attendees(&self) -> Vec<(String, Option<String>)> {
        self.request.all("ATTENDEE").map(|line| (line.value().trim().to_owned(), address(line))).collect()
    }

    /// Writes the REPLY of the attendee with this URI, from the results of [`Calendar::busy`].
    pub fn reply(&self, attendee: &str, periods: Vec<(bool, i64, i64)>, now: i64) -> String {
        let mut reply = vfreebusy(self.range, periods, now);
        reply
            .properties
            .extend(["UID", "ORGANIZER"].into_iter().filter_map(|name| self.request.get(name).cloned()));
        reply.properties.push(Property::new("ATTENDEE", attendee));
        let mut root = envelope(vec![reply]);
        root.set(Property::new("METHOD", "REPLY"));
        root.to_string()
    }
}
