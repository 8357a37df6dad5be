//! The messages that arrive, and the effect of a REPLY on the organizer's object (RFC 6638 §4.2). The caller
//! has authenticated the author.

use super::attendee::REPLY_ITEMS_MAX;
use super::change::{Key, Version};
use super::message::Message;
use super::party::{
    self, AGENT, COMMENT, STAMP, STATUS, address, answer, attendee, attendee_mut, indirect, is_cancelled,
    is_scheduled, listed,
};
use super::{ATTENDEES_MAX, Actor, SUCCESS, mark_pending, organizer, organizer_line};
use crate::calendar::sequence;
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
pub struct Incoming(pub(super) Calendar);

/// Whose claim to be a member of an invited outside address is believed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Members {
    /// Only one that [`may_include`] accepts.
    Plausible,
    /// Any, because the user has asked to record the reply.
    Confirmed,
}

/// The effect of a reply.
pub struct Answered {
    /// The messages that tell colleagues of it.
    pub messages: Vec<Message>,
    /// Whether it has added a delegate, which a client must see before it stores the object again.
    pub has_new_guest: bool,
}

/// The DTSTAMP of a component, which does not lie in the future.
pub(super) fn stamp(item: &Component, now: i64) -> String {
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
        self.record(author, Members::Plausible, stored, actor)
    }

    /// As [`Incoming::answer`], with a choice of whom to take for the member of an outside group.
    pub(super) fn record(
        &self,
        author: &str,
        members: Members,
        stored: &mut Calendar,
        actor: Actor<'_>,
    ) -> Option<Answered> {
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
            let Some(answer) = Reply::of(reply, author, members, &old, actor) else { continue };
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
}

/// One component of a reply.
pub(super) struct Reply<'a> {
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
    pub(super) fn of(
        item: &'a Component,
        author: &'a str,
        members: Members,
        old: &Version<'_>,
        actor: Actor<'a>,
    ) -> Option<Reply<'a>> {
        let invited: BTreeSet<String> = super::attendees(old.calendar).take(4 * ATTENDEES_MAX).collect();
        let reaches = |group: &String, is_claimed| (actor.is_member)(group, author).unwrap_or(is_claimed);
        let (line, group) = match attendee(item, author) {
            Some(line) => {
                let claimed: Vec<_> = listed(line, "MEMBER").collect();
                let is_believed = |group: &String| {
                    claimed.contains(group)
                        && (members == Members::Confirmed || may_include(old, group, author))
                };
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
        // No reply leaves a stamp that lies in the future. Such a one must not silence the attendee.
        let now = Time::utc(self.actor.now).format();
        if line.parameter(STAMP).is_some_and(|last| last > self.stamp.as_str() && last <= now.as_str()) {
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
