//! A message that the user has opened in a mail: how it relates to the calendar, and its effect if the user
//! asks for that. Nobody has authenticated its author, so nothing here is applied unasked.

use super::attendee::REPLY_ITEMS_MAX;
use super::change::{Change, Key, Version, compare_own};
use super::copy::{Recipient, own_lines};
use super::incoming::{Answered, Incoming, Members, Reply, stamp};
use super::party::{STAMP, address, answer, attendee, indirect, is_cancelled};
use super::{Actor, organizer};
use crate::calendar::{is_item, sequence};
use crate::{Calendar, Component, Error};

/// How a message relates to the user's calendar.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standing {
    /// The calendar does not have the event.
    New,
    /// The calendar has this revision.
    Current,
    /// The calendar has an earlier revision, or only other occurrences.
    Update,
    /// The calendar has a later revision or a later answer.
    Outdated,
    /// The user is the organizer.
    Own,
    /// The calendar has an event with this UID, but with another organizer.
    Mismatch,
    /// The event is cancelled, which the calendar does not show yet.
    Cancel,
    /// The calendar has the event as cancelled, or not at all.
    Cancelled,
    /// The calendar does not have this answer of a guest yet.
    Reply,
    /// The calendar has this answer.
    Replied,
    /// A guest proposes another time than the calendar has.
    Counter,
    /// The calendar has the proposed time.
    Agreed,
    /// The message can change nothing.
    Other,
}

impl Standing {
    /// Its name in a response.
    pub fn name(self) -> String {
        format!("{self:?}").to_ascii_lowercase()
    }
}

/// A message of any METHOD, with the address that its mail has come from.
pub struct Opened {
    message: Incoming,
    from: String,
}

impl Opened {
    /// Parses a message about one UID. `from` is in lower case.
    ///
    /// # Errors
    /// As [`Calendar::parse`].
    pub fn parse(text: &str, from: String) -> Result<Opened, Error> {
        let mut calendar = Calendar::parse_message(text)?;
        // One organizer must not speak for another.
        let organizer_of = |item: &Component| item.get("ORGANIZER").and_then(address);
        let subject = calendar.items().min_by_key(|item| item.get("RECURRENCE-ID").is_some());
        let first = subject.and_then(organizer_of);
        calendar.root.children.retain(|child| !is_item(child) || organizer_of(child) == first);
        Ok(Opened { message: Incoming(calendar), from })
    }

    /// The message as it was read.
    pub fn calendar(&self) -> &Calendar {
        self.message.calendar()
    }

    fn is(&self, method: &str) -> bool {
        self.calendar().root.value("METHOD").unwrap_or("PUBLISH").eq_ignore_ascii_case(method)
    }

    /// Whether it is a guest's REPLY or COUNTER.
    pub fn is_of_guest(&self) -> bool {
        self.is("REPLY") || self.is("COUNTER")
    }

    /// Compares the message with the user's object of its UID.
    pub fn standing(&self, stored: Option<&Calendar>, actor: Actor<'_>) -> Standing {
        let is_own = |calendar: &Calendar| organizer(calendar).is_some_and(|one| (actor.is_organizer)(&one));
        if self.is_of_guest() {
            let stored = stored.filter(|stored| is_own(stored));
            return stored.and_then(|stored| self.guest_standing(stored, actor)).unwrap_or(Standing::Other);
        }
        match stored {
            _ if !["REQUEST", "CANCEL", "PUBLISH"].iter().any(|method| self.is(method)) => Standing::Other,
            Some(stored) if organizer(stored) != organizer(self.calendar()) => Standing::Mismatch,
            None if self.is("PUBLISH") => Standing::New,
            _ if is_own(self.calendar()) => Standing::Own,
            None if self.is("CANCEL") => Standing::Cancelled,
            None => Standing::New,
            Some(stored) => self.copy_standing(&Version::new(stored), actor.now),
        }
    }

    /// The component that the message is about: its master, or else its first one.
    fn subject(&self, stored: &Version<'_>) -> Option<(Key, &Component)> {
        self.message.keyed(stored).into_iter().min_by_key(|(key, _)| key.is_some())
    }

    fn copy_standing(&self, copy: &Version<'_>, now: i64) -> Standing {
        let message = Version::new(self.calendar());
        let of = |(key, item): (Key, &Component)| match self.is("CANCEL") {
            true => cancel_standing(copy, key, item),
            false => request_standing(copy, key, (&message, item), now),
        };
        let main = self.subject(copy).map_or(Standing::Other, of);
        if main == Standing::Outdated || (main == Standing::Cancelled && message.master().is_some()) {
            return main;
        }
        let mut all = self.message.keyed(copy).into_iter().map(of);
        all.find(|one| matches!(one, Standing::Update | Standing::Cancel)).unwrap_or(main)
    }

    /// The guest for whom a REPLY or a COUNTER speaks. That is the author of the mail, or else the first
    /// attendee of a message that does not list the author.
    fn speaker(&self, stored: &Version<'_>, actor: Actor<'_>) -> Option<String> {
        let (_, item) = self.subject(stored)?;
        let named = attendee(item, &self.from).or(item.get("ATTENDEE")).and_then(address);
        let mut candidates = [self.from.clone()].into_iter().chain(named);
        candidates.find(|one| Reply::of(item, one, Members::Confirmed, stored, actor).is_some())
    }

    /// The address in whose name the message would change the calendar: a guest, or else the organizer.
    pub fn author(&self, stored: Option<&Calendar>, actor: Actor<'_>) -> Option<String> {
        match self.is_of_guest() {
            true => self.speaker(&Version::new(stored?), actor),
            false => organizer(self.calendar()),
        }
    }

    /// `None` if the message is not from a guest, or may not be recorded.
    fn guest_standing(&self, stored: &Calendar, actor: Actor<'_>) -> Option<Standing> {
        let version = Version::new(stored);
        let guest = self.speaker(&version, actor)?;
        let (key, item) = self.subject(&version)?;
        let Some(known) = version.instance(key).filter(|known| !is_cancelled(known)) else {
            return Some(Standing::Cancelled);
        };
        if self.is("COUNTER") {
            item.get("DTSTART")?;
            let is_agreed = Version::new(self.calendar()).span(item) == version.span(&known);
            return Some(if is_agreed { Standing::Agreed } else { Standing::Counter });
        }
        let given = attendee(item, &guest).or(item.get("ATTENDEE")).map(answer);
        if attendee(&known, &guest).map(answer) == given {
            return Some(Standing::Replied);
        }
        match self.record(&mut stored.clone(), actor) {
            None => Some(Standing::Outdated),
            // The server knows the real answers of colleagues, so this one may be forged.
            Some(_) => (!(actor.is_colleague)(&guest)).then_some(Standing::Reply),
        }
    }

    /// For [`Standing::Reply`]: records the answer in the organizer's object.
    pub fn record(&self, stored: &mut Calendar, actor: Actor<'_>) -> Option<Answered> {
        if self.calendar().items().count() > REPLY_ITEMS_MAX {
            return None;
        }
        let guest = self.speaker(&Version::new(stored), actor)?;
        self.message.record(&guest, Members::Confirmed, stored, actor)
    }

    /// For [`Standing::New`], [`Standing::Update`] and [`Standing::Cancel`]: the user's copy with the message
    /// applied; `None` if all of it is cancelled.
    ///
    /// # Errors
    /// As [`Calendar::parse`], if the result cannot be stored.
    pub fn copy(&self, stored: Option<&Calendar>, actor: Actor<'_>) -> Result<Option<Calendar>, Error> {
        let to = Recipient { is_own: actor.is_own, member: None, mailed: Some(actor.now) };
        let copy = Calendar::parse(&match stored {
            Some(stored) => self.message.updated_copy(stored, to),
            None => self.message.first_copy(to),
        })?;
        let is_over = self.is("CANCEL") && Version::new(&copy).is_cancelled();
        Ok((!is_over).then_some(copy))
    }
}

/// Adds the user to a copy as a member of `group`, wherever that group is invited and the user is not.
pub fn join(copy: &mut Calendar, group: &str, actor: Actor<'_>) {
    let to = Recipient { is_own: actor.is_own, member: None, mailed: None };
    for item in copy.items_mut() {
        if attendee(item, group).is_some() && own_lines(item, to).next().is_none() {
            item.properties.push(indirect(actor.address, "MEMBER", group));
        }
    }
}

fn cancel_standing(copy: &Version<'_>, key: Key, item: &Component) -> Standing {
    match copy.instance(key) {
        Some(known) if is_cancelled(&known) => Standing::Cancelled,
        Some(known) if sequence(item) < sequence(&known) => Standing::Outdated,
        Some(_) => Standing::Cancel,
        // A copy without a master has single occurrences, which a CANCEL of the series concerns.
        None if key.is_none() && !copy.is_cancelled() => Standing::Cancel,
        None => Standing::Cancelled,
    }
}

fn request_standing(
    copy: &Version<'_>,
    key: Key,
    (message, item): (&Version<'_>, &Component),
    now: i64,
) -> Standing {
    let Some(known) = copy.instance(key) else {
        // The series has lost this occurrence, unless the message is the later one.
        let is_later = copy.master().is_none_or(|master| sequence(item) > sequence(master));
        return if is_later { Standing::Update } else { Standing::Outdated };
    };
    // Within a revision, the organizer may reword the event. DTSTAMP then tells which text is later.
    let last = known.get("ORGANIZER").and_then(|line| line.parameter(STAMP)).or(known.value("DTSTAMP"));
    let is_same = !is_cancelled(item) && compare_own((copy, &known), (message, item)) == Change::None;
    if sequence(item) > sequence(&known) {
        Standing::Update
    } else if is_cancelled(&known) {
        Standing::Cancelled
    } else if sequence(item) < sequence(&known) {
        Standing::Outdated
    } else if is_same {
        Standing::Current
    } else if last.is_some_and(|last| stamp(item, now).as_str() < last) {
        Standing::Outdated
    } else {
        Standing::Update
    }
}
