//! Applies a REQUEST or a CANCEL to an attendee's copy (RFC 6638 §4.1).
//!
//! Invariant: the attendee's answers, reminders and deleted occurrences never come from the message.

use super::change::{Change, Key, Version, compare, is_onward, is_personal};
use super::deleted::{self, DELETED};
use super::incoming::{Incoming, stamp};
use super::merge::take_others;
use super::message::strip;
use super::organizer_line;
use super::party::{
    self, AGENT, STAMP, STATUS, UNANSWERED, address, answer, attendee_mut, indirect, is_cancelled,
    is_scheduled,
};
use crate::calendar::{envelope, is_item, sequence};
use crate::{Calendar, Component, Property};
use std::collections::{BTreeMap, BTreeSet};

/// The size beyond which an override that only the attendee has does not repeat the attachments, in bytes.
const OWN_OVERRIDE_MAX_BYTES: usize = 64 << 10;
/// How far an attendee has come with a task (RFC 6638 §3.2.2.1).
const PROGRESS: [&str; 3] = ["STATUS", "PERCENT-COMPLETE", "COMPLETED"];

/// The attendee to whose object a message is applied. All addresses are in lower case.
#[derive(Clone, Copy)]
pub struct Recipient<'a> {
    /// Whether an address is the attendee's.
    pub is_own: &'a dyn Fn(&str) -> bool,
    /// The invited group, and the attendee's own address, if the message has come through a group.
    pub member: Option<(&'a str, &'a str)>,
    /// For mail, which may be late, the time in seconds since 1970. `None` if messages arrive in order.
    pub mailed: Option<i64>,
}

/// The components of a copy.
type Items = BTreeMap<Key, Component>;

impl Incoming {
    /// Applies the organizer's REQUEST or CANCEL to an attendee's object, or makes one. Returns the new
    /// text; `None` if there is nothing to store.
    pub fn deliver(&self, stored: Option<&Calendar>, to: Recipient<'_>) -> Option<String> {
        if self.is_reply()
            || to.mailed.is_some() && !stored.and_then(organizer_line).is_some_and(is_scheduled)
        {
            return None;
        }
        let Some(stored) = stored else {
            // An attendee who has deleted the meeting does not get it back with each update.
            let is_wanted = |item: &Component| match own_lines(item, to).next() {
                Some(_) => !has_declined(item, to),
                None => to.member.is_some(),
            };
            return (!self.is_cancel() && self.0.items().any(is_wanted)).then(|| self.first_copy(to));
        };
        let old = Version::new(stored);
        let mut received = self.keyed(&old).into_iter();
        if to.mailed.is_some_and(|now| received.all(|(key, item)| is_late(item, key, &old, now))) {
            return None;
        }
        Some(self.updated_copy(stored, to)).filter(|text| *text != stored.root.to_string())
    }

    /// The components of the message, each with its key in the copy that results from it.
    pub(super) fn keyed(&self, copy: &Version<'_>) -> Vec<(Key, &Component)> {
        let message = Version::new(&self.0);
        let keys = if message.master().is_some() { message.keys(&self.0) } else { copy.keys(&self.0) };
        keys.into_iter().zip(self.0.items()).collect()
    }

    /// The text of a copy for an attendee who has none.
    pub(super) fn first_copy(&self, to: Recipient<'_>) -> String {
        self.assemble(envelope(Vec::new()), self.0.items().map(|item| adopt(item, None, to)))
    }

    /// The text of `stored` with the message applied.
    pub(super) fn updated_copy(&self, stored: &Calendar, to: Recipient<'_>) -> String {
        let old = Version::new(stored);
        let mut items: Items = old.items.iter().map(|(key, item)| (*key, (*item).clone())).collect();
        match self.is_cancel() {
            true => self.apply_cancel(&old, &mut items, to),
            false => self.apply_request(&old, &mut items, to),
        }
        self.assemble(stored.root.clone(), items.into_values())
    }

    fn apply_cancel(&self, old: &Version<'_>, items: &mut Items, to: Recipient<'_>) {
        let received = self.keyed(old);
        let onward = received.iter().filter(|(_, item)| is_onward(item));
        if let Some((first, item)) = onward.min_by_key(|(key, _)| *key) {
            items.iter_mut().filter(|(key, _)| *key > first).for_each(|(_, own)| cancel(own, item, to));
        }
        for (key, item) in received {
            if key.is_none() {
                items.values_mut().for_each(|own| cancel(own, item, to));
            } else if let Some(earlier) = old.instance(key) {
                items.insert(key, cancelled_instance(&earlier, item, to));
            }
        }
    }

    fn apply_request(&self, old: &Version<'_>, items: &mut Items, to: Recipient<'_>) {
        let message = Version::new(&self.0);
        let deleted = deleted::after_request(old, &message, |item| has_declined(item, to));
        if message.master().is_some() {
            *items = own_overrides(old, &message, to);
        }
        let mut received = self.keyed(old);
        received.retain(|(key, _)| key.is_none_or(|key| !deleted.contains_key(&key)));
        for (key, item) in &received {
            let made = match old.instance(*key) {
                Some(earlier) => {
                    adopt(item, Some((&earlier, compare((old, &earlier), (&message, item)))), to)
                }
                None => adopt(item, old.master().map(|master| (master, Change::Rescheduled)), to),
            };
            items.insert(*key, made);
        }
        let Some((was, master)) = old.master().zip(items.get_mut(&None)) else { return };
        let included: BTreeSet<i64> = received.iter().filter_map(|(key, _)| *key).collect();
        if message.master().is_some() {
            let is_missing = |key| deleted.contains_key(&key) && !message.excluded.contains(&key);
            master.properties.extend(deleted::exclusions(was, old, is_missing));
        } else if !included.is_disjoint(&old.excluded) {
            master.remove(&["EXDATE"]);
            master.properties.extend(deleted::exclusions(was, old, |key| !included.contains(&key)));
        }
        deleted::write(master, &deleted);
    }

    /// Gives an attendee's object the other attendees of this REQUEST with their answers, and changes
    /// nothing else. Returns the new text; `None` if it is the old one.
    pub fn refresh(&self, stored: &Calendar, is_own: &dyn Fn(&str) -> bool) -> Option<String> {
        let message = Version::new(&self.0);
        let mut copy = stored.clone();
        for (key, item) in message.keys(stored).into_iter().zip(copy.items_mut()) {
            if let Some(from) = message.items.get(&key).copied().or(message.master()) {
                take_others(item, from, is_own);
            }
        }
        (copy.root != stored.root).then(|| copy.root.to_string())
    }

    /// Writes `root` with these components, and with the zones of the message that it lacks.
    fn assemble(&self, mut root: Component, items: impl Iterator<Item = Component>) -> String {
        root.children.retain(|child| !is_item(child));
        let name = |zone: &Component| zone.value("TZID").map(str::to_owned);
        let mut known: BTreeSet<_> = root.children.iter().map(name).collect();
        let zones = self.0.root.children.iter().filter(|child| child.name == "VTIMEZONE");
        root.children.extend(zones.filter(|zone| known.insert(name(zone))).cloned());
        root.children.extend(items);
        root.to_string()
    }
}

pub(super) fn own_lines<'a>(item: &'a Component, to: Recipient<'a>) -> impl Iterator<Item = &'a Property> {
    item.all("ATTENDEE")
        .filter(move |line| address(line).is_some_and(|one| (to.is_own)(&one)))
        .take(party::OWN_LINES_MAX)
}

fn has_declined(item: &Component, to: Recipient<'_>) -> bool {
    let mut answers = own_lines(item, to).map(answer).peekable();
    answers.peek().is_some() && answers.all(|given| given == "DECLINED")
}

/// Whether the attendee has a later revision of a mailed component (RFC 5546 §2.1.5).
fn is_late(item: &Component, key: Key, old: &Version<'_>, now: i64) -> bool {
    let Some(known) = old.items.get(&key).copied().or(old.master()) else { return false };
    let last = known.get("ORGANIZER").and_then(|line| line.parameter(STAMP)).unwrap_or_default();
    (sequence(item), stamp(item, now).as_str()) < (sequence(known), last)
}

/// Whether the attendee has given an override another answer, other reminders or other notes than `master`.
fn is_personalized(item: &Component, master: &Component, to: Recipient<'_>) -> bool {
    let is_own = |line: &&Property| (is_personal(line) && line.name != DELETED) || line.name == "TRANSP";
    item.children != master.children
        || !own_lines(item, to).map(answer).eq(own_lines(master, to).map(answer))
        || !item.properties.iter().filter(is_own).eq(master.properties.iter().filter(is_own))
}

/// Makes the overrides anew that the attendee has made for itself, and of which `message` knows nothing.
fn own_overrides(old: &Version<'_>, message: &Version<'_>, to: Recipient<'_>) -> Items {
    let Some(master) = old.master() else { return Items::new() };
    let renew = |(key, earlier): (&Key, &&Component)| {
        if message.items.contains_key(key) || is_cancelled(earlier) || !is_personalized(earlier, master, to) {
            return None;
        }
        let mut item = message.instance(*key)?.into_owned();
        let change = compare((old, earlier), (message, &item));
        if item.size() > OWN_OVERRIDE_MAX_BYTES {
            item.remove(&["ATTACH"]);
        }
        (change != Change::Rescheduled).then(|| (*key, adopt(&item, Some((earlier, change)), to)))
    };
    old.items.iter().filter_map(renew).collect()
}

fn note_stamp(item: &mut Component, received: &Component, to: Recipient<'_>) {
    if let Some((line, now)) = party::organizer_mut(item).zip(to.mailed) {
        line.set_parameter(STAMP, Some(&stamp(received, now)));
    }
}

fn cancel(item: &mut Component, received: &Component, to: Recipient<'_>) {
    item.children.clear();
    item.set(Property::new("STATUS", "CANCELLED"));
    item.set(Property::new("SEQUENCE", sequence(received).max(sequence(item)).to_string()));
    note_stamp(item, received, to);
}

/// Makes the override for a cancelled instance. It does not repeat the attachments of its series.
fn cancelled_instance(earlier: &Component, received: &Component, to: Recipient<'_>) -> Component {
    let mut item = earlier.clone();
    item.remove(&["ATTACH", DELETED]);
    cancel(&mut item, received, to);
    if is_onward(received) {
        let ids = item.properties.iter_mut().filter(|line| line.name == "RECURRENCE-ID");
        ids.for_each(|id| id.set_parameter("RANGE", Some("THISANDFUTURE")));
    }
    item
}

/// Makes the attendee's component from the organizer's. It keeps what is personal in the `earlier` one, and
/// the attendee's answer unless the time has changed.
fn adopt(received: &Component, earlier: Option<(&Component, Change)>, to: Recipient<'_>) -> Component {
    let mut item = received.clone();
    strip(&mut item, false);
    note_stamp(&mut item, received, to);
    for line in item.properties.iter_mut().filter(|line| line.name == "ATTENDEE") {
        if answer(line) != UNANSWERED && address(line).is_some_and(|one| (to.is_own)(&one)) {
            party::withdraw(line);
        }
    }
    if let Some((earlier, change)) = earlier {
        let stands = change != Change::Rescheduled;
        keep_personal(&mut item, earlier, stands);
        keep_own_lines(&mut item, earlier, stands, to);
    }
    if let Some((group, own)) = to.member.filter(|_| own_lines(&item, to).next().is_none()) {
        item.properties.push(indirect(own, "MEMBER", group));
    }
    item
}

/// Takes the reminders and the notes from `earlier`. `stands` says whether its answer does.
fn keep_personal(item: &mut Component, earlier: &Component, stands: bool) {
    item.children.clone_from(&earlier.children);
    // An update must not show the event to those with whom the attendee shares its calendar.
    let class = earlier.get("CLASS").filter(|_| !earlier.has("CLASS", "PUBLIC"));
    earlier.get("TRANSP").into_iter().chain(class).for_each(|own| item.set(own.clone()));
    let is_kept =
        |line: &&Property| is_personal(line) && line.name != DELETED && (stands || line.name != "COMMENT");
    item.properties.extend(earlier.properties.iter().filter(is_kept).cloned());
    if let Some((line, own)) = party::organizer_mut(item).zip(earlier.get("ORGANIZER")) {
        line.copy_parameters(own, &[AGENT, STATUS]);
    }
}

/// Takes the attendee's own lines from `earlier`, with their answers if those stand.
fn keep_own_lines(item: &mut Component, earlier: &Component, stands: bool, to: Recipient<'_>) {
    for (own, address) in own_lines(earlier, to).filter_map(|line| Some((line, address(line)?))) {
        let is_member = own.parameter("MEMBER").is_some() || own.parameter("DELEGATED-FROM").is_some();
        match attendee_mut(item, &address) {
            Some(line) if stands && answer(own) != UNANSWERED => *line = own.clone(),
            None if is_member => {
                let mut line = own.clone();
                if !stands {
                    party::unanswer(&mut line);
                }
                item.properties.push(line);
            }
            _ => {}
        }
        if stands && matches!(answer(own), "COMPLETED" | "IN-PROCESS") && !is_cancelled(item) {
            PROGRESS.into_iter().filter_map(|name| earlier.get(name)).for_each(|line| item.set(line.clone()));
        }
    }
}
