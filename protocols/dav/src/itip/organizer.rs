//! The messages that an organizer's change implies (RFC 6638 §3.2.1).
//!
//! Invariant: a SEQUENCE that is raised exceeds that of every component of the old version, and the
//! new version keeps a SEQUENCE that is at least that of every cancellation.

use super::change::{Change, Key, Version, compare, compare_times, has_restored, is_onward};
use super::message::{Message, Outbox, Purpose};
use super::party::{
    self, AGENT, ASKED, FORCE, STATUS, address, answer, is_cancelled, is_scheduled, is_unsent, listed,
};
use super::{ATTENDEES_MAX, Actor, INVALID_USER, organizer};
use crate::calendar::{sequence, time_property};
use crate::{Calendar, Component, Condition, Error, Property};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

/// The most instances of one change that get a message each. Many clients read only one of a message.
const OCCURRENCES_MAX: usize = 10;
/// The most attendees of a meeting whose colleagues see each other's answers. Each answer costs a write
/// for each of them.
const REFRESHED_MAX: usize = 50;

/// The SEQUENCE that a component must reach, and the one that last asked for answers.
struct Revision {
    least: u32,
    /// `None` if this version asks for answers.
    asked: Option<u32>,
    is_rescheduled: bool,
}

fn guests(item: &Component) -> BTreeSet<String> {
    item.all("ATTENDEE").filter(|party| is_scheduled(party)).filter_map(address).collect()
}

/// `dropped` are the guests that the master has lost.
fn revision(
    old: &Version<'_>,
    new: &Version<'_>,
    (key, item): (Key, &Component),
    dropped: &BTreeSet<String>,
) -> Revision {
    let next = old.sequence().saturating_add(1);
    let invited = guests(item);
    let keeps_dropped = invited.iter().any(|guest| dropped.contains(guest));
    let Some(earlier) = old.instance(key) else {
        return Revision {
            least: next.saturating_add(keeps_dropped.into()),
            asked: None,
            is_rescheduled: false,
        };
    };
    let change = compare((old, &earlier), (new, item));
    let has_other_instances = || {
        new.excluded.difference(&old.excluded).any(|key| old.may_have(*key))
            || old.items.keys().any(|key| !new.items.contains_key(key))
            || has_restored(old, new)
            || (change == Change::Updated && compare_times((old, &earlier), (new, item)) != Change::None)
    };
    let is_raised = change == Change::Rescheduled
        || is_cancelled(item) != is_cancelled(&earlier)
        || (key.is_none() && has_other_instances());
    let least = match is_raised {
        // The guest is cancelled with `next`, and must be able to be invited again.
        _ if keeps_dropped || !guests(&earlier).is_subset(&invited) => next.saturating_add(1),
        true => next,
        false => sequence(&earlier),
    };
    let is_rescheduled = change == Change::Rescheduled;
    Revision { least, asked: (!is_rescheduled).then(|| party::asked(&earlier)), is_rescheduled }
}

/// Raises SEQUENCE where that is due, and resets the answers where the time has changed.
fn revise(old: Option<&Version<'_>>, new: &mut Calendar, floor: u32, actor: Actor<'_>) {
    let revisions: Vec<Revision> = {
        let version = Version::new(new);
        let first = || Revision { least: floor, asked: None, is_rescheduled: false };
        let [was, is] =
            [old.and_then(Version::master), version.master()].map(|one| one.map(guests).unwrap_or_default());
        let dropped = &was - &is;
        let of = |one| old.map_or_else(first, |old| revision(old, &version, one, &dropped));
        version.keys(new).into_iter().zip(new.items()).map(of).collect()
    };
    let organizer = organizer(new);
    let keys = old.map(|old| old.keys(new)).unwrap_or_default();
    let mut stored = keys.iter().map(|key| old.and_then(|old| old.items.get(key).copied()));
    for (item, revision) in new.items_mut().zip(revisions) {
        let stored = stored.next().flatten().map(|one| (one, party::positions(one)));
        let invited = guests(item);
        if sequence(item) < revision.least {
            item.set(Property::new("SEQUENCE", revision.least.to_string()));
        }
        let asked = revision.asked.filter(|asked| *asked < sequence(item)).map(|asked| asked.to_string());
        party::organizer_mut(item).into_iter().for_each(|line| line.set_parameter(ASKED, asked.as_deref()));
        for line in item.properties.iter_mut().filter(|one| one.name == "ATTENDEE") {
            let address = address(line);
            let is_member = line.parameter("MEMBER").is_some();
            let is_guest = address != organizer && address.as_ref().is_some_and(|one| !(actor.is_own)(one));
            if revision.is_rescheduled && is_guest && (is_scheduled(line) || is_member) {
                party::unanswer(line);
            }
            // The status is the server's. A client may have dropped it, or have read it before it changed.
            if let Some(((stored, positions), own)) = stored.as_ref().zip(address.as_ref())
                && let Some(known) = positions.get(own).and_then(|at| stored.properties.get(*at))
            {
                line.copy_parameters(known, &[STATUS]);
                // So are the parameters of a member who is told through its group.
                if !is_scheduled(known) && listed(known, "MEMBER").any(|group| invited.contains(&group)) {
                    line.copy_parameters(known, &["MEMBER", AGENT]);
                }
            }
            if address.is_none() && is_scheduled(line) {
                line.set_parameter(STATUS, Some(INVALID_USER));
            }
        }
    }
}

/// What decides the messages to an attendee. Attendees for whom it is equal share them.
#[derive(Default, PartialEq, Eq, PartialOrd, Ord)]
struct Audience {
    before: BTreeSet<Key>,
    after: BTreeSet<Key>,
    is_forced: bool,
    is_excluded: bool,
}

/// An instance that has a component of its own in one of the versions, or is newly excluded.
struct Occurrence<'a> {
    key: i64,
    before: Option<Cow<'a, Component>>,
    after: Option<Cow<'a, Component>>,
    change: Change,
}

/// A change by the organizer. A version that is absent or cancelled is `None`.
struct Edit<'a> {
    old: Option<&'a Version<'a>>,
    new: Option<&'a Version<'a>>,
    actor: Actor<'a>,
    /// Whether attendees other than colleagues are left out.
    is_internal: bool,
}

impl<'a> Edit<'a> {
    fn audiences(&self, from: &str) -> Result<BTreeMap<Audience, Vec<String>>, Error> {
        let mut all = BTreeMap::<String, Audience>::new();
        for (is_new, version) in [(false, self.old), (true, self.new)] {
            for (key, item) in version.into_iter().flat_map(|version| &version.items) {
                for (party, address) in item.all("ATTENDEE").filter_map(|one| Some((one, address(one)?))) {
                    let audience = all.entry(address).or_default();
                    if is_new {
                        audience.is_excluded |= !is_scheduled(party);
                        audience.is_forced |= party.parameter(FORCE).is_some();
                        audience.after.insert(*key);
                    } else if is_scheduled(party) {
                        audience.is_forced |= is_unsent(party) && !self.is_internal;
                        audience.before.insert(*key);
                    }
                }
            }
        }
        all.retain(|_, audience| !audience.is_excluded && audience.before.len() + audience.after.len() > 0);
        if all.len() > ATTENDEES_MAX {
            return Err(
                Condition::ATTENDEES.failed(format!("an event has at most {ATTENDEES_MAX} attendees"))
            );
        }
        let mut groups = BTreeMap::<Audience, Vec<String>>::new();
        for (address, audience) in all {
            let is_wanted = !self.is_internal || (self.actor.is_colleague)(&address);
            if is_wanted && address != from && !(self.actor.is_own)(&address) {
                groups.entry(audience).or_default().push(address);
            }
        }
        Ok(groups)
    }

    fn occurrences(&self) -> Vec<Occurrence<'a>> {
        let versions = || self.old.into_iter().chain(self.new);
        let mut keys: BTreeSet<i64> =
            versions().flat_map(|one| one.items.keys().flatten()).copied().collect();
        if let Some((old, new)) = self.old.zip(self.new) {
            keys.extend(new.excluded.difference(&old.excluded));
        }
        let occurrence = |key| {
            let [before, after] = [self.old, self.new]
                .map(|version| version?.instance(Some(key)).filter(|item| !is_cancelled(item)));
            let pair = self.old.zip(before.as_deref()).zip(self.new.zip(after.as_deref()));
            let change = pair.map_or(Change::Rescheduled, |(old, new)| compare(old, new));
            Occurrence { key, before, after, change }
        };
        keys.into_iter().map(occurrence).collect()
    }

    /// Whether those who attend the whole series need all of it again.
    fn has_changed_series(&self) -> bool {
        let Some((old, new)) = self.old.zip(self.new) else { return true };
        let masters = old.master().zip(new.master());
        // A message for one instance cannot cancel all later ones, nor undo a change to them.
        let [before, after] = [old, new].map(|version| -> BTreeSet<(Key, bool)> {
            let onward = version.items.iter().filter(|(_, item)| is_onward(item));
            onward.map(|(key, item)| (*key, is_cancelled(item))).collect()
        });
        masters.is_none_or(|(was, is)| compare((old, was), (new, is)) != Change::None)
            || !before.is_subset(&after)
            || after.difference(&before).any(|(_, is_cancelled)| *is_cancelled)
            || old.is_exhausted()
            || new.is_exhausted()
    }

    /// Whether colleagues should see other guests or other answers than before.
    fn has_other_answers(&self) -> bool {
        let answers = |version: Option<&Version<'_>>| -> BTreeSet<(Key, Option<String>, &'static str)> {
            let items = version.into_iter().flat_map(|version| &version.items);
            let lines = items.flat_map(|(key, item)| item.all("ATTENDEE").map(move |line| (*key, line)));
            lines.map(|(key, line)| (key, address(line), answer(line))).collect()
        };
        let after = answers(self.new);
        let people: BTreeSet<_> = after.iter().map(|(_, address, _)| address).collect();
        people.len() <= REFRESHED_MAX && answers(self.old) != after
    }

    fn cancel(
        &self,
        outbox: &mut Outbox,
        to: &[String],
        key: Key,
        items: Vec<Component>,
    ) -> Result<(), Error> {
        let Some(old) = self.old else { return Ok(()) };
        let cancelled = |mut item: Component| {
            item.set(Property::new("SEQUENCE", old.sequence().saturating_add(1).to_string()));
            item.set(Property::new("STATUS", "CANCELLED"));
            item
        };
        let count = outbox.messages.len();
        outbox.add(Purpose::Cancel, to, old.calendar, items.into_iter().map(cancelled).collect())?;
        let left = self.new.and_then(|new| new.instance(key)).filter(|item| !is_cancelled(item));
        if let Some((message, left)) = outbox.messages.get_mut(count).zip(left) {
            message.still_invited = guests(&left).into_iter().collect();
        }
        Ok(())
    }

    /// Sends all that an audience is invited to.
    fn send_all(
        &self,
        outbox: &mut Outbox,
        purpose: Purpose,
        to: &[String],
        keys: &BTreeSet<Key>,
    ) -> Result<(), Error> {
        let Some(new) = self.new else { return Ok(()) };
        let mut sent: Vec<_> = keys.iter().filter_map(|key| new.items.get(key).copied().cloned()).collect();
        if let Some(master) = sent.first_mut().filter(|_| keys.contains(&None)) {
            let others = new.items.iter().filter(|(key, _)| !keys.contains(key));
            let ids = others.filter_map(|(_, item)| new.timeline.moment(item, "RECURRENCE-ID"));
            master.properties.extend(ids.map(|id| time_property(&new.timeline, "EXDATE", id)));
        }
        outbox.add(purpose, to, new.calendar, sent)
    }

    /// Tells an audience of single instances, or else of everything.
    fn tell(
        &self,
        outbox: &mut Outbox,
        (audience, to): (&Audience, &[String]),
        (occurrences, has_changed_series): (&[Occurrence<'a>], bool),
    ) -> Result<(), Error> {
        let had_series = audience.before.contains(&None);
        let has_series = audience.after.contains(&None);
        let is_dropped = had_series && !has_series;
        if is_dropped {
            self.cancel(outbox, to, None, self.old.and_then(Version::master).into_iter().cloned().collect())?;
        }
        let purpose =
            if audience.before.is_empty() || is_dropped { Purpose::Invite } else { Purpose::Update };
        let attends = |version: Option<&Version<'_>>, keys: &BTreeSet<Key>, key| {
            keys.contains(
                &Some(key).filter(|key| version.is_some_and(|one| one.items.contains_key(&Some(*key)))),
            )
        };
        let mut gone = Vec::new();
        let mut sent = Vec::new();
        for one in occurrences {
            let before =
                one.before.as_deref().filter(|_| !is_dropped && attends(self.old, &audience.before, one.key));
            match (before, one.after.as_deref().filter(|_| attends(self.new, &audience.after, one.key))) {
                (Some(before), None) => gone.push((one.key, before)),
                (None, Some(after)) => sent.push(after),
                (Some(_), Some(after)) if one.change != Change::None || audience.is_forced => {
                    sent.push(after)
                }
                _ => {}
            }
        }
        let are_many = gone.len() + sent.len() > OCCURRENCES_MAX;
        if has_series && (!had_series || audience.is_forced || has_changed_series || are_many) {
            return self.send_all(outbox, purpose, to, &audience.after);
        }
        let together = if are_many { usize::MAX } else { 1 };
        for part in gone.chunks(together) {
            let key = part.first().map(|(key, _)| *key);
            self.cancel(outbox, to, key, part.iter().map(|(_, item)| (*item).clone()).collect())?;
        }
        let Some(new) = self.new else { return Ok(()) };
        sent.chunks(together).try_for_each(|part| {
            outbox.add(purpose, to, new.calendar, part.iter().copied().cloned().collect())
        })
    }

    fn messages(&self, from: String) -> Result<Vec<Message>, Error> {
        let audiences = self.audiences(&from)?;
        let occurrences = self.occurrences();
        let has_changed_series = self.has_changed_series();
        let has_other_answers = self.has_other_answers();
        let sent_by = (!(self.actor.is_own)(&from)).then(|| self.actor.address.to_owned());
        let mut outbox = Outbox { sent_by, ..Outbox::new(from, self.actor.now) };
        for (audience, to) in audiences {
            let count = outbox.messages.len();
            self.tell(&mut outbox, (&audience, &to), (&occurrences, has_changed_series))?;
            if has_other_answers && outbox.messages.len() == count {
                let colleagues: Vec<_> =
                    to.into_iter().filter(|one| (self.actor.is_colleague)(one)).collect();
                self.send_all(&mut outbox, Purpose::Refresh, &colleagues, &audience.after)?;
            }
        }
        Ok(outbox.messages)
    }
}

fn in_effect<'a>(version: Option<&'a Version<'a>>) -> Option<&'a Version<'a>> {
    version.filter(|version| !version.is_cancelled())
}

/// Revises `new`, and returns the messages from the organizer's address `from`.
pub(super) fn schedule(
    old: Option<&Calendar>,
    mut new: Option<&mut Calendar>,
    from: String,
    actor: Actor<'_>,
) -> Result<Vec<Message>, Error> {
    let old = old.map(Version::new);
    let floor = old.as_ref().map(Version::sequence).max(actor.cancelled.map(|last| last.saturating_add(1)));
    let old = old.filter(|old| organizer(old.calendar).is_some_and(|was| (actor.is_organizer)(&was)));
    if let Some(new) = new.as_deref_mut() {
        revise(old.as_ref(), new, floor.unwrap_or(0), actor);
    }
    let new = new.as_deref().map(Version::new);
    Edit { old: in_effect(old.as_ref()), new: in_effect(new.as_ref()), actor, is_internal: false }
        .messages(from)
}

/// The guests who would be told of a change if the organizer had made it.
pub(super) fn concerned(old: &Calendar, new: Option<&Calendar>, actor: Actor<'_>) -> Vec<String> {
    let Some(from) = organizer(old) else { return Vec::new() };
    let old = Version::new(old);
    let new = new.map(Version::new);
    let actor = Actor { is_own: &|_| false, is_colleague: &|_| true, ..actor };
    let edit = Edit { old: in_effect(Some(&old)), new: in_effect(new.as_ref()), actor, is_internal: true };
    let messages = edit.messages(from).unwrap_or_default().into_iter();
    messages.filter(|message| message.purpose.has_status()).flat_map(|message| message.to).collect()
}

/// The messages that show colleagues the effect of a reply, and invite a colleague who is a delegate.
pub(super) fn after_reply(old: &Calendar, new: &Calendar, actor: Actor<'_>) -> Result<Vec<Message>, Error> {
    let Some(from) = organizer(new) else { return Ok(Vec::new()) };
    let old = Version::new(old);
    let new = Version::new(new);
    Edit { old: in_effect(Some(&old)), new: in_effect(Some(&new)), actor, is_internal: true }.messages(from)
}
