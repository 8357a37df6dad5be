//! Merges the answers that a client has not seen into the object that it stores (RFC 6638 §3.2.10), and
//! finds the answer in an invitation that Thunderbird stores from a mail.

use super::change::{Change, Key, Version, check_comparable, compare};
use super::party::{self, ANSWER_PARAMETERS, STAMP, STATUS, address, attendee_mut, listed, positions};
use super::{Actor, organizer, organizer_line};
use crate::{Calendar, Component, Property};
use std::collections::BTreeMap;

/// Gives an organizer's component the replies that `stored` records.
fn take_replies(item: &mut Component, stored: &Component) {
    let present = positions(item);
    for known in stored.all("ATTENDEE") {
        let Some(address) = address(known) else { continue };
        let is_member = listed(known, "MEMBER").any(|group| present.contains_key(&group));
        match present.get(&address).and_then(|at| item.properties.get_mut(*at)) {
            Some(line) if known.parameter(STAMP).is_some() => {
                // With the same stamp, the organizer has seen the reply and may have overruled it. Two
                // replies within one second have the same stamp, so only a reset counts as that.
                let is_seen = known.parameter(STAMP) == line.parameter(STAMP);
                if !(is_seen && party::answer(line) == party::UNANSWERED) {
                    line.copy_parameters(known, &ANSWER_PARAMETERS);
                }
            }
            Some(line) => line.copy_parameters(known, &[STATUS]),
            None if is_member && known.parameter(STAMP).is_some() => item.properties.push(known.clone()),
            None => {}
        }
    }
}

/// Gives an attendee's component the lines of the other attendees, except those of its own delegates.
pub(super) fn take_others(item: &mut Component, from: &Component, is_own: &dyn Fn(&str) -> bool) {
    let is_other =
        |line: &Property| line.name == "ATTENDEE" && !address(line).is_some_and(|one| is_own(&one));
    let known = positions(from);
    let is_new_delegate = |line: &Property| {
        listed(line, "DELEGATED-FROM").any(|by| is_own(&by))
            && address(line).is_some_and(|delegate| !known.contains_key(&delegate))
    };
    let is_replaced = |line: &Property| is_other(line) && !is_new_delegate(line);
    let others = || from.properties.iter().filter(|line| is_other(line));
    if !item.properties.iter().filter(|line| is_replaced(line)).eq(others()) {
        item.properties.retain(|line| !is_replaced(line));
        item.properties.extend(others().cloned());
    }
}

/// Adds to `new` the answers of other people that `stored` has. The client of `new` has read a version of
/// `stored` with the same schedule tag.
pub fn merge(stored: &Calendar, new: &mut Calendar, actor: Actor<'_>) {
    let is_organizer = organizer(stored).is_some_and(|organizer| (actor.is_organizer)(&organizer));
    let old = Version::new(stored);
    if is_organizer {
        let missing = overrides_for_answers(&old, &Version::new(new));
        new.root.children.extend(missing);
    }
    let keys = old.keys(new);
    for (key, item) in keys.into_iter().zip(new.items_mut()) {
        match old.items.get(&key).copied().or(old.master()) {
            Some(known) if is_organizer => take_replies(item, known),
            Some(known) => take_others(item, known, actor.is_own),
            None => {}
        }
    }
}

/// Returns an attendee's `stored` copy with the answer in `given`, which a client has made from the mailed
/// invitation and marked with `SCHEDULE-AGENT=CLIENT`. Its reminders are taken where the copy has none.
///
/// Returns `None` if `given` is anything else, or if the meeting has been moved or cancelled since that mail.
pub fn with_answer(stored: &Calendar, given: &Calendar, actor: Actor<'_>) -> Option<Calendar> {
    if party::is_scheduled(organizer_line(given)?) || organizer(given) != organizer(stored) {
        return None;
    }
    check_comparable(given, stored).ok()?;
    let old = Version::new(stored);
    let mailed = Version::new(given);
    let mut copy = stored.clone();
    let answers: BTreeMap<_, _> = old.keys(given).into_iter().zip(given.items()).collect();
    let mut is_answered = false;
    for (key, item) in old.keys(stored).into_iter().zip(copy.items_mut()) {
        let Some(from) = answers.get(&key).copied() else { continue };
        if party::is_cancelled(item) || compare((&mailed, from), (&old, item)) == Change::Rescheduled {
            match key {
                None => return None,
                Some(_) => continue,
            }
        }
        let lines = from.all("ATTENDEE").filter(|line| party::answer(line) != party::UNANSWERED);
        let own = lines.filter_map(|line| Some((line, address(line).filter(|own| (actor.is_own)(own))?)));
        for (line, own) in own.take(party::OWN_LINES_MAX) {
            if let Some(own) = attendee_mut(item, &own) {
                own.copy_parameters(line, &["PARTSTAT"]);
                is_answered = true;
            }
        }
        if item.children.is_empty() {
            item.children.clone_from(&from.children);
        }
    }
    is_answered.then_some(copy)
}

/// Removes the `SCHEDULE-AGENT=CLIENT` with which Thunderbird stores a mailed invitation. It sends no answer
/// itself to a server that schedules. The answer to an update is sent even if it is that of `stored`.
pub fn take_over_answer(stored: Option<&Calendar>, new: &mut Calendar) {
    if new.items().all(|item| item.get("X-MOZ-RECEIVED-SEQUENCE").is_none()) {
        return;
    }
    let is_update =
        stored.is_some_and(|stored| Version::new(stored).sequence() < Version::new(new).sequence());
    for line in new.items_mut().filter_map(party::organizer_mut) {
        if line.parameter(party::AGENT) == Some("CLIENT") {
            line.set_parameter(party::AGENT, None);
            line.set_parameter(party::FORCE, is_update.then_some("REPLY"));
        }
    }
}

/// Makes the overrides again that `new` lacks and that only record an answer for one instance.
pub(super) fn overrides_for_answers(old: &Version<'_>, new: &Version<'_>) -> Vec<Component> {
    let Some((was, is)) = old.master().zip(new.master()) else { return Vec::new() };
    let usual = positions(was);
    let is_own_reply = |line: &Property| {
        let for_series = address(line).and_then(|guest| was.properties.get(*usual.get(&guest)?));
        line.parameter(STAMP).is_some() && for_series.map(party::answer) != Some(party::answer(line))
    };
    let is_missing = |(key, item): &(&Key, &&Component)| {
        !new.items.contains_key(key) && item.all("ATTENDEE").any(is_own_reply)
    };
    let mut missing = old.items.iter().filter(is_missing).peekable();
    if missing.peek().is_none() {
        return Vec::new();
    }
    // A series that asks for new answers can still have some of its occurrences at their old times.
    let is_rescheduled = compare((old, was), (new, is)) == Change::Rescheduled;
    let renew = |(key, earlier): (&Key, &&Component)| {
        let item = new.instance(*key)?;
        (!is_rescheduled || new.span(&item) == old.span(earlier)).then(|| item.into_owned())
    };
    missing.filter_map(renew).collect()
}
