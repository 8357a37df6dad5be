//! Keeps the answer of each attendee from the changes of everybody else (RFC 6638 §3.2.1, §3.2.2.1).
//!
//! Invariant: an answer that the server has had from its attendee stands until the time changes.

use super::change::{Change, Version, compare};
use super::merge::overrides_for_answers;
use super::party::{self, ANSWER_PARAMETERS, STAMP, UNANSWERED, address, answer, is_scheduled, positions};
use super::{Actor, is_coming, organizer_line};
use crate::{Calendar, Component, Property};
use std::borrow::Cow;

/// For each component of `new`, the one of `old` whose answers stand for it.
fn standing<'a>(old: Option<&Version<'a>>, new: &Calendar) -> Vec<Option<Cow<'a, Component>>> {
    let version = Version::new(new);
    let earlier = |(key, item)| {
        let old = old?;
        old.instance(key).filter(|earlier| compare((old, earlier), (&version, item)) != Change::Rescheduled)
    };
    version.keys(new).into_iter().zip(new.items()).map(earlier).collect()
}

/// Calls `correct` for each attendee other than the actor, with its address and its line in `earlier`.
fn each_other(
    item: &mut Component,
    earlier: Option<&Component>,
    actor: Actor<'_>,
    correct: impl Fn(&mut Property, &str, Option<&Property>),
) {
    let known = earlier.map(positions).unwrap_or_default();
    for line in item.properties.iter_mut().filter(|line| line.name == "ATTENDEE") {
        let Some(address) = address(line) else { continue };
        let stored = known.get(&address).and_then(|at| earlier?.properties.get(*at));
        let is_unchanged = answer(line) == stored.map_or(UNANSWERED, answer)
            && stored.is_none_or(|stored| stored.parameter(STAMP) == line.parameter(STAMP))
            && stored.is_none_or(|stored| is_served(stored) == is_served(line));
        if !is_unchanged && !(actor.is_own)(&address) && !(actor.is_organizer)(&address) {
            correct(line, &address, stored);
        }
    }
}

/// Whether the server invites an attendee, by itself or through its group.
fn is_served(line: &Property) -> bool {
    is_scheduled(line) || line.parameter("MEMBER").is_some()
}

/// Undoes what `new`, the organizer's object, says in the name of guests.
///
/// A client may note an answer that the server cannot know: in an import (`is_silent`), for a meeting that
/// is over, for a guest whom the client invites itself, and for an invited outsider, whose mail the server
/// may have been unable to authenticate.
pub fn keep_answers(old: Option<&Calendar>, new: &mut Calendar, actor: Actor<'_>, is_silent: bool) {
    let old = old.map(Version::new);
    if let Some(old) = &old {
        let missing = overrides_for_answers(old, &Version::new(new));
        new.root.children.extend(missing);
    }
    let invites = !is_silent && organizer_line(new).is_some_and(is_scheduled) && is_coming(new, actor.now);
    let correct = |line: &mut Property, address: &str, stored: Option<&Property>| {
        let has_replied =
            |stored: &Property| stored.parameter(STAMP).is_some() && answer(stored) != UNANSWERED;
        match stored {
            Some(stored) if has_replied(stored) => line.copy_parameters(stored, &ANSWER_PARAMETERS),
            _ if !invites || !is_served(line) => {}
            Some(stored) if is_served(stored) => {
                if (actor.is_colleague)(address) {
                    line.copy_parameters(stored, &ANSWER_PARAMETERS);
                }
            }
            _ => party::withdraw(line),
        }
    };
    let earlier = standing(old.as_ref(), new);
    for (item, earlier) in new.items_mut().zip(earlier) {
        each_other(item, earlier.as_deref(), actor, correct);
    }
}

/// Undoes what `new`, a copy that the server keeps current, says in the name of the other attendees.
pub fn keep_other_answers(old: &Calendar, new: &mut Calendar, actor: Actor<'_>) {
    let old = Version::new(old);
    for (key, item) in old.keys(new).into_iter().zip(new.items_mut()) {
        let earlier = old.items.get(&key).copied().or(old.master());
        each_other(item, earlier, actor, |line, _, stored| match stored {
            Some(stored) => line.copy_parameters(stored, &ANSWER_PARAMETERS),
            None => party::withdraw(line),
        });
    }
}
