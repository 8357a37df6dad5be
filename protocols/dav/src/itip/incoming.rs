//! Applies the messages that arrive: a REPLY to the organizer's object (RFC 6638 §4.2), and a REQUEST or a
//! CANCEL to an attendee's (§4.1). The caller has authenticated the author.

use super::attendee::REPLY_ITEMS_MAX;
use super::change::{Change, Key, Version, compare, is_onward, is_personal};
use super::merge::take_others;
use super::message::{Message, strip};
use super::party::{
    self, AGENT, COMMENT, STAMP, STATUS, UNANSWERED, address, answer, attendee, attendee_mut, indirect,
    is_cancelled, is_scheduled, listed,
};
use super::{ATTENDEES_MAX, Actor, SUCCESS, mark_pending, organizer, organizer_line};
use crate::calendar::{envelope, is_item, sequence};
use crate::time::Time;
use crate::{Calendar, Component, Property};
use std::collections::BTreeSet;

/// The most characters of a comment that the organizer's object keeps.
const COMMENT_MAX_CHARS: usize = 1000;
/// The size beyond which a reply adds no override, in bytes.
const OVERRIDES_MAX_BYTES: usize = 512 << 10;
/// Each override repeats the attachments. A meeting that is large by itself gets a few, within this size.
const LARGE_OVERRIDES_MAX: usize = 8;
const LARGE_OVERRIDES_MAX_BYTES: usize = 8 << 20;

/// A REQUEST, a CANCEL or a REPLY (RFC 5546 §3.2).
pub struct Incoming(Calendar);

/// The effect of a reply.
pub struct Answered {
    /// The messages that tell colleagues of it.
    pub messages: Vec<Message>,
    /// Whether it has added a delegate, which a client must see before it stores the object again.
    pub has_new_guest: bool,
}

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

/// The DTSTAMP of a component, which does not lie in the future.
fn stamp(item: &Component, now: i64) -> String {
    Time::utc(item.value("DTSTAMP").and_then(Time::parse).map_or(now, |time| time.wall.min(now))).format()
}

/// Whether a reply may add an override to the organizer's object.
fn has_room(stored: &Calendar, item: &Component) -> bool {
    let size = stored.root.size();
    let added = item.size();
    size < OVERRIDES_MAX_BYTES || size + added <= LARGE_OVERRIDES_MAX_BYTES.min(LARGE_OVERRIDES_MAX * added)
}

impl Incoming {
    /// Parses an iCalendar object; `None` unless it is a valid message with one of the three methods.
    pub fn parse(text: &str) -> Option<Incoming> {
        let message = Incoming(Calendar::parse_message(text).ok()?);
        let is_valid = match message.is_reply() {
            true => message.0.items().count() <= REPLY_ITEMS_MAX,
            false => message.is_cancel() || message.0.root.has("METHOD", "REQUEST"),
        };
        is_valid.then_some(message)
    }

    /// The message as it was read.
    pub fn calendar(&self) -> &Calendar {
        &self.0
    }

    /// Whether it is a REPLY.
    pub fn is_reply(&self) -> bool {
        self.0.root.has("METHOD", "REPLY")
    }

    /// Whether it is a CANCEL.
    pub fn is_cancel(&self) -> bool {
        self.0.root.has("METHOD", "CANCEL")
    }

    /// Its text for the scheduling inbox, which needs no second copy of the attachments.
    pub fn without_attachments(&self) -> String {
        let mut root = self.0.root.clone();
        root.children.iter_mut().for_each(|item| item.remove(&["ATTACH"]));
        root.to_string()
    }

    /// The address of whoever has invited in the organizer's name (RFC 5545 §3.2.18), in lower case.
    pub fn sent_by(&self) -> Option<String> {
        listed(organizer_line(&self.0)?, "SENT-BY").next()
    }

    /// Records the answers of `author` in an object that the user organizes. Answers to a revision from
    /// before the latest change of time are ignored. Returns `None` if the object has not changed.
    pub fn answer(&self, author: &str, stored: &mut Calendar, actor: Actor<'_>) -> Option<Answered> {
        let is_own = organizer(stored).is_some_and(|one| (actor.is_organizer)(&one));
        if !self.is_reply() || stored.uid() != self.0.uid() || !is_own {
            return None;
        }
        let before = stored.clone();
        let old = Version::new(&before);
        let answered = old.keys(&self.0);
        let mut known = old.keys(&before);
        let mut has_new_guest = false;
        for (key, reply) in answered.iter().zip(self.0.items()) {
            let Some(answer) = Reply::of(reply, author, &old, actor) else { continue };
            if known.contains(key) {
                let heirs = if key.is_none() { heirs(&old, author, &answered) } else { BTreeSet::new() };
                for (own, item) in known.iter().zip(stored.items_mut()) {
                    if own == key || heirs.contains(own) {
                        has_new_guest |= answer.apply(item) == Some(true);
                    }
                }
            } else if let Some(item) = old.instance(*key).filter(|item| has_room(stored, item)) {
                let mut item = item.into_owned();
                if let Some(is_delegated) = answer.apply(&mut item) {
                    has_new_guest |= is_delegated;
                    stored.root.children.push(item);
                    known.push(*key);
                }
            }
        }
        if stored.root == before.root {
            return None;
        }
        // The answer counts even if the others cannot be told of it.
        let messages = super::organizer::after_reply(&before, stored, actor).unwrap_or_default();
        mark_pending(stored, &messages);
        Some(Answered { messages, has_new_guest })
    }

    /// Applies the organizer's REQUEST or CANCEL to an attendee's object, or makes one. Returns the new
    /// text; `None` if there is nothing to store.
    pub fn deliver(&self, stored: Option<&Calendar>, to: Recipient<'_>) -> Option<String> {
        if self.is_reply()
            || to.mailed.is_some() && !stored.and_then(organizer_line).is_some_and(is_scheduled)
        {
            return None;
        }
        let message = Version::new(&self.0);
        let Some(stored) = stored else {
            let items: Vec<_> = self.0.items().map(|item| adopt(item, None, to)).collect();
            let is_wanted = |item: &Component| own_lines(item, to).any(|line| answer(line) != "DECLINED");
            return (!self.is_cancel() && items.iter().any(is_wanted))
                .then(|| self.assemble(envelope(Vec::new()), items));
        };
        let old = Version::new(stored);
        let keys = if message.master().is_some() { message.keys(&self.0) } else { old.keys(&self.0) };
        let received: Vec<_> = keys.into_iter().zip(self.0.items()).collect();
        if to.mailed.is_some_and(|now| received.iter().all(|(key, item)| is_late(item, *key, &old, now))) {
            return None;
        }
        let mut items: Vec<(Key, Component)> =
            old.keys(stored).into_iter().zip(stored.items().cloned()).collect();
        if !self.is_cancel() && message.master().is_some() {
            items.clear();
        }
        let onward = received.iter().filter(|(_, item)| self.is_cancel() && is_onward(item));
        if let Some((first, item)) = onward.min_by_key(|(key, _)| *key) {
            items.iter_mut().filter(|(key, _)| key > first).for_each(|(_, own)| cancel(own, item, to));
        }
        for (key, item) in received {
            let earlier = old.instance(key);
            let made = match (self.is_cancel(), &earlier) {
                (true, _) if key.is_none() => {
                    items.iter_mut().for_each(|(_, own)| cancel(own, item, to));
                    continue;
                }
                (true, None) => continue,
                (true, Some(earlier)) => cancelled_instance(earlier, item, to),
                (false, Some(earlier)) => {
                    adopt(item, Some((earlier, compare((&old, earlier), (&message, item)))), to)
                }
                (false, None) => adopt(item, old.master().map(|master| (master, Change::Rescheduled)), to),
            };
            items.retain(|(own, _)| *own != key);
            if let Some((key, (_, master))) = key.zip(items.iter_mut().find(|(own, _)| own.is_none()))
                && message.master().is_none()
            {
                include(master, key, &old);
            }
            items.push((key, made));
        }
        items.sort_by_key(|(key, _)| *key);
        let text = self.assemble(stored.root.clone(), items.into_iter().map(|(_, item)| item).collect());
        (text != stored.root.to_string()).then_some(text)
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
    fn assemble(&self, mut root: Component, items: Vec<Component>) -> String {
        root.children.retain(|child| !is_item(child));
        let name = |zone: &Component| zone.value("TZID").map(str::to_owned);
        let mut known: BTreeSet<_> = root.children.iter().map(name).collect();
        let zones = self.0.root.children.iter().filter(|child| child.name == "VTIMEZONE");
        root.children.extend(zones.filter(|zone| known.insert(name(zone))).cloned());
        root.children.extend(items);
        root.to_string()
    }
}

/// One component of a reply.
struct Reply<'a> {
    author: &'a str,
    line: &'a Property,
    item: &'a Component,
    stamp: String,
    /// The invited group for which an author who is not invited itself answers.
    group: Option<String>,
    actor: Actor<'a>,
}

impl<'a> Reply<'a> {
    /// `None` for a stranger who knows the UID, who must not cause any expansion.
    fn of(item: &'a Component, author: &'a str, old: &Version<'_>, actor: Actor<'a>) -> Option<Reply<'a>> {
        let invited: BTreeSet<String> = super::attendees(old.calendar).take(4 * ATTENDEES_MAX).collect();
        let reaches = |group: &String, is_claimed| (actor.is_member)(group, author).unwrap_or(is_claimed);
        let (line, group) = match attendee(item, author) {
            Some(line) => {
                let claimed: Vec<_> = listed(line, "MEMBER").collect();
                let is_believed = |group: &String| claimed.contains(group) && may_include(old, group, author);
                let is_listed = old.items.values().all(|item| attendee(item, author).is_some());
                let mut groups = invited.iter().filter(|group| !is_listed && *group != author);
                (line, groups.find(|group| reaches(group, is_believed(group))))
            }
            // Many clients answer in the name of the address that was invited.
            None => item.all("ATTENDEE").find_map(|line| {
                let group = invited.get(&address(line)?).filter(|group| reaches(group, false))?;
                Some((line, Some(group)))
            })?,
        };
        let stamp = stamp(item, actor.now);
        (group.is_some() || invited.contains(author)).then(|| Reply {
            author,
            line,
            item,
            stamp,
            group: group.cloned(),
            actor,
        })
    }

    /// Gives a member of an invited group a line of its own. Returns `None` if the author has no line.
    fn admit(&self, item: &mut Component) -> Option<()> {
        if attendee(item, self.author).is_none() {
            let group = self.group.as_deref().filter(|group| attendee(item, group).is_some())?;
            if item.all("ATTENDEE").count() >= ATTENDEES_MAX {
                return None;
            }
            // The member is told through its group.
            let mut line = indirect(self.author, "MEMBER", group);
            line.set_parameter(AGENT, Some("NONE"));
            item.properties.push(line);
        }
        Some(())
    }

    /// Returns whether a delegate was added; `None` if the answer does not count for this component.
    fn apply(&self, item: &mut Component) -> Option<bool> {
        if sequence(self.item) < party::asked(item) || is_cancelled(item) {
            return None;
        }
        self.admit(item)?;
        let given = answer(self.line);
        let has_room = item.all("ATTENDEE").count() < ATTENDEES_MAX;
        let line = attendee_mut(item, self.author)?;
        if line.parameter(STAMP).is_some_and(|last| last > self.stamp.as_str()) {
            return None;
        }
        // Anybody can claim to be a member of an outside group, and must not add a guest by that.
        let is_verified = |group: String| (self.actor.is_member)(&group, self.author) == Some(true);
        let may_delegate = has_room && (is_scheduled(line) || listed(line, "MEMBER").all(is_verified));
        let delegate =
            listed(self.line, "DELEGATED-TO").next().filter(|_| given == "DELEGATED" && may_delegate);
        line.retain_parameters(|name| !matches!(name, "RSVP" | "DELEGATED-TO" | COMMENT));
        line.set_parameter("PARTSTAT", Some(given));
        line.set_parameter(STAMP, Some(&self.stamp));
        line.set_parameter(STATUS, Some(SUCCESS));
        if let Some(comment) = self.item.get("COMMENT").map(Property::unescaped) {
            line.set_text_parameter(COMMENT, &comment.chars().take(COMMENT_MAX_CHARS).collect::<String>());
        }
        if let Some(to) = &delegate {
            line.set_text_parameter("DELEGATED-TO", &party::uri(to));
            remove_delegates(item, self.author, to);
        }
        let added = delegate.filter(|to| attendee(item, to).is_none());
        item.properties.extend(added.iter().map(|to| indirect(to, "DELEGATED-FROM", self.author)));
        Some(added.is_some())
    }
}

/// Whether the claim of `author` to be a member of an invited outside address is believed: the organizer
/// has marked that address as a group (RFC 5545 §3.2.3), or both are of one domain.
fn may_include(stored: &Version<'_>, group: &str, author: &str) -> bool {
    let mut lines = stored.items.values().filter_map(|item| attendee(item, group));
    group.rsplit('@').next() == author.rsplit('@').next()
        || lines.any(|line| line.parameter("CUTYPE").is_some_and(|kind| kind.eq_ignore_ascii_case("GROUP")))
}

/// Removes the delegates of `author` other than `kept`, and theirs in turn. An attendee has one delegate, so
/// that replies cannot fill the list of guests.
fn remove_delegates(item: &mut Component, author: &str, kept: &str) {
    let mut delegators = vec![author.to_owned()];
    // Each further round follows the removal of a line.
    while let Some(delegator) = delegators.pop() {
        let is_former = |line: &mut Property| {
            line.name == "ATTENDEE"
                && listed(line, "DELEGATED-FROM").any(|by| by == delegator)
                && address(line).is_some_and(|own| own != kept && own != author)
        };
        delegators.extend(item.properties.extract_if(.., is_former).filter_map(|line| address(&line)));
    }
}

/// The overrides that follow an attendee's answer for the series: they are at their usual time, and have
/// no answer of their own. Those that record the answer of someone else are unknown to the attendee.
fn heirs(stored: &Version<'_>, author: &str, answered: &[Key]) -> BTreeSet<Key> {
    let state = |item: &'_ Component| {
        attendee(item, author).map(|party| (answer(party), party.parameter(STAMP).map(str::to_owned)))
    };
    let inherited = stored.master().and_then(state);
    let is_heir = |(key, item): &(&Key, &&Component)| {
        !answered.contains(key)
            && stored.span(item).map(|(start, _)| start) == **key
            && state(item) == inherited
    };
    stored.items.iter().filter(is_heir).map(|(key, _)| *key).collect()
}

fn own_lines<'a>(item: &'a Component, to: Recipient<'a>) -> impl Iterator<Item = &'a Property> {
    item.all("ATTENDEE")
        .filter(move |line| address(line).is_some_and(|one| (to.is_own)(&one)))
        .take(party::OWN_LINES_MAX)
}

/// Whether the attendee has a later revision of a mailed component (RFC 5546 §2.1.5).
fn is_late(item: &Component, key: Key, old: &Version<'_>, now: i64) -> bool {
    let Some(known) = old.items.get(&key).copied().or(old.master()) else { return false };
    let last = known.get("ORGANIZER").and_then(|line| line.parameter(STAMP)).unwrap_or_default();
    (sequence(item), stamp(item, now).as_str()) < (sequence(known), last)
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
    item.remove(&["ATTACH"]);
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
    if let Some((earlier, change)) = earlier {
        let stands = change != Change::Rescheduled;
        item.children.clone_from(&earlier.children);
        // An update must not show the event to those with whom the attendee shares its calendar.
        let class = earlier.get("CLASS").filter(|_| !earlier.has("CLASS", "PUBLIC"));
        earlier.get("TRANSP").into_iter().chain(class).for_each(|own| item.set(own.clone()));
        let is_kept = |line: &&Property| is_personal(line) && (stands || line.name != "COMMENT");
        item.properties.extend(earlier.properties.iter().filter(is_kept).cloned());
        if let Some((line, own)) = party::organizer_mut(&mut item).zip(earlier.get("ORGANIZER")) {
            line.copy_parameters(own, &[AGENT, STATUS]);
        }
        for (own, address) in own_lines(earlier, to).filter_map(|line| Some((line, address(line)?))) {
            let is_member = own.parameter("MEMBER").is_some() || own.parameter("DELEGATED-FROM").is_some();
            match attendee_mut(&mut item, &address) {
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
        }
    }
    if let Some((group, own)) = to.member.filter(|_| own_lines(&item, to).next().is_none()) {
        item.properties.push(indirect(own, "MEMBER", group));
    }
    item
}

/// Removes an instance from the EXDATEs of a master of `version`.
fn include(master: &mut Component, key: i64, version: &Version<'_>) {
    if !version.excluded.contains(&key) {
        return;
    }
    let lists: Vec<Property> = master.all("EXDATE").cloned().collect();
    master.remove(&["EXDATE"]);
    for list in lists {
        let others = version.timeline.moments(&list).filter(|(date, _)| version.key(*date) != key);
        let others: Vec<_> = others.map(|(date, _)| date.time.format()).collect();
        master.properties.extend((!others.is_empty()).then(|| list.like("EXDATE", others.join(","))));
    }
}
