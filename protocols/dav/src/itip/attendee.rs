//! The messages that an attendee's change implies (RFC 6638 §3.2.2).

use super::change::{Change, Version, compare};
use super::deleted;
use super::message::{Message, Outbox, Purpose};
use super::party::{FORCE, UNANSWERED, answer, attendee, indirect, is_cancelled, is_unsent, listed};
use super::{Actor, attendees, organizer_line};
use crate::calendar::sequence;
use crate::{Calendar, Component, Error, Property};
use std::collections::BTreeSet;

/// The most instances in one reply.
pub(super) const REPLY_ITEMS_MAX: usize = 100;
/// The most addresses of the user for which one change sends replies.
const ADDRESSES_MAX: usize = 4;
/// What a reply has besides its attendee, so that the attendee's own notes stay private.
const KEPT: [&str; 9] =
    ["UID", "RECURRENCE-ID", "SEQUENCE", "ORGANIZER", "SUMMARY", "DTSTART", "DTEND", "DUE", "DURATION"];

/// An attendee's answer for one component.
#[derive(PartialEq)]
struct Answer {
    status: &'static str,
    delegate: Option<String>,
}

impl Answer {
    const DECLINED: Answer = Answer { status: "DECLINED", delegate: None };

    fn of(item: &Component, own: &str) -> Option<Answer> {
        let party = attendee(item, own)?;
        let status = answer(party);
        Some(Answer {
            status,
            delegate: listed(party, "DELEGATED-TO").next().filter(|_| status == "DELEGATED"),
        })
    }

    /// Writes the component of a reply.
    fn write(&self, item: &Component, own: &str, comment: Option<&Property>) -> Component {
        let kept = item.properties.iter().filter(|property| KEPT.contains(&property.name.as_str()));
        let party = attendee(item, own).cloned().map(|mut party| {
            party.set_parameter("PARTSTAT", Some(self.status));
            party.set_parameter("RSVP", None);
            party
        });
        let delegate = self.delegate.iter().map(|delegate| indirect(delegate, "DELEGATED-FROM", own));
        Component::new(&item.name, kept.chain(comment).cloned().chain(party).chain(delegate).collect())
    }
}

/// The answers that differ from those in `old`, each with its component of the reply.
fn answers(old: Option<&Version<'_>>, new: &Version<'_>, own: &str) -> Vec<(Answer, Component)> {
    let is_forced = old.and_then(|old| organizer_line(old.calendar)).is_some_and(is_unsent)
        || organizer_line(new.calendar).is_some_and(|line| line.parameter(FORCE).is_some());
    // The organizer takes an occurrence that the attendee had deleted for declined.
    let mut restored = old.map(deleted::noted).unwrap_or_default();
    restored.retain(|key, _| !new.excluded.contains(key));
    let mut answers = Vec::new();
    for (key, item) in new.items.iter().filter(|(_, item)| !is_cancelled(item)) {
        let Some(given) = Answer::of(item, own).filter(|given| given.status != UNANSWERED) else { continue };
        let earlier = old.and_then(|old| old.items.get(key).copied().or(old.master()));
        let is_new = |comment: &&Property| {
            earlier.is_none_or(|earlier| earlier.all("COMMENT").all(|one| one.value() != comment.value()))
        };
        let comment = item.all("COMMENT").find(is_new);
        // The client has applied an update itself, whose organizer has reset the answer.
        let is_asked_again = old.zip(earlier).is_some_and(|(old, earlier)| {
            sequence(item) > sequence(earlier)
                && old
                    .instance(*key)
                    .is_none_or(|was| compare((old, &was), (new, item)) == Change::Rescheduled)
        });
        if is_forced
            || is_asked_again
            || key.is_some_and(|key| restored.contains_key(&key))
            || comment.is_some()
            || earlier.and_then(|one| Answer::of(one, own)).as_ref() != Some(&given)
        {
            let reply = given.write(item, own, comment);
            answers.push((given, reply));
        }
    }
    for key in restored.into_keys().filter(|key| !new.items.contains_key(&Some(*key))) {
        let Some(item) = new.instance(Some(key)) else { continue };
        let Some(given) = Answer::of(&item, own) else { continue };
        let reply = given.write(&item, own, None);
        answers.push((given, reply));
    }
    // An attendee who deletes one instance adds an EXDATE. The organizer would also raise SEQUENCE.
    if let Some(old) = old.filter(|old| old.master().map(sequence) == new.master().map(sequence)) {
        let deleted = new.excluded.difference(&old.excluded).take(REPLY_ITEMS_MAX);
        answers.extend(deleted.filter_map(|key| decline(old.instance(Some(*key))?.as_ref(), own)));
    }
    answers
}

fn decline(item: &Component, own: &str) -> Option<(Answer, Component)> {
    let is_open = Answer::of(item, own)? != Answer::DECLINED && !is_cancelled(item);
    is_open.then(|| (Answer::DECLINED, Answer::DECLINED.write(item, own, None)))
}

/// Returns the replies to `organizer`, and the invitation of a delegate.
pub(super) fn schedule(
    old: Option<&Calendar>,
    new: Option<&Calendar>,
    organizer: &str,
    actor: Actor<'_>,
) -> Result<Vec<Message>, Error> {
    let old = old.map(Version::new);
    let new = new.map(Version::new);
    let Some(source) = new.as_ref().or(old.as_ref()) else { return Ok(Vec::new()) };
    let distinct: BTreeSet<String> = attendees(source.calendar).collect();
    let mut messages = Vec::new();
    for own in distinct.into_iter().filter(|one| (actor.is_own)(one)).take(ADDRESSES_MAX) {
        let mut answers = match &new {
            Some(new) => answers(old.as_ref(), new, &own),
            None if source.is_cancelled() => Vec::new(),
            None => source.items.values().filter_map(|item| decline(item, &own)).collect(),
        };
        answers.truncate(REPLY_ITEMS_MAX);
        let (answers, items): (Vec<_>, Vec<_>) = answers.into_iter().unzip();
        let Some(first) = answers.first() else { continue };
        let mut outbox = Outbox::new(own.clone(), actor.now);
        outbox.add(Purpose::Reply(first.status), &[organizer.to_owned()], source.calendar, items)?;
        // Among colleagues, the organizer's calendar invites the delegate.
        let delegate = answers.iter().find_map(|one| one.delegate.clone());
        if let Some(to) = delegate.filter(|to| !((actor.is_colleague)(organizer) && (actor.is_colleague)(to)))
        {
            let is_delegated = |item: &&Component| {
                Answer::of(item, &own).is_some_and(|answer| answer.delegate.as_ref() == Some(&to))
            };
            let with_delegate = |item: &Component| {
                let mut item = item.clone();
                if attendee(&item, &to).is_none() {
                    item.properties.push(indirect(&to, "DELEGATED-FROM", &own));
                }
                item
            };
            let items = source.calendar.items().filter(is_delegated).map(with_delegate).collect();
            outbox.add(Purpose::Delegate, std::slice::from_ref(&to), source.calendar, items)?;
        }
        messages.append(&mut outbox.messages);
    }
    Ok(messages)
}
