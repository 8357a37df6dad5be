//! Decides which changes guests are told of, which ask for a new answer, and which properties are personal.

use super::party::is_cancelled;
use super::series;
use crate::calendar::{sequence, single};
use crate::content::COPIES_MAX_BYTES;
use crate::recurrence::{Instance, Moment, Timeline};
use crate::time::{DAY, Form, Time, TimeRange};
use crate::{Calendar, Component, Condition, Error, Property};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

/// Besides the times and the recurrence, the properties whose change is worth a message.
const SIGNIFICANT: [&str; 7] = ["SUMMARY", "LOCATION", "DESCRIPTION", "URL", "ATTACH", "CONFERENCE", "GEO"];
/// The standard properties that each participant keeps for itself.
const PERSONAL: [&str; 4] = ["CATEGORIES", "COLOR", "COMMENT", "ACKNOWLEDGED"];
/// The experimental properties that describe the meeting. All others are personal.
const COMMON: [&str; 8] = [
    "X-ALT-DESC",
    "X-APPLE-STRUCTURED-LOCATION",
    "X-GOOGLE-CONFERENCE",
    "X-MICROSOFT-CDO-ALLDAYEVENT",
    "X-MICROSOFT-DISALLOW-COUNTER",
    "X-MICROSOFT-ONLINEMEETINGCONFLINK",
    "X-MICROSOFT-ONLINEMEETINGEXTERNALLINK",
    "X-MICROSOFT-SKYPETEAMSMEETINGURL",
];
/// The most memory for the components that are made for the instances of one version, in bytes.
const INSTANCES_MAX_BYTES: usize = 32 << 20;

/// Names an instance by its usual start in seconds since 1970; `None` is the master.
pub(super) type Key = Option<i64>;

/// What the change of a component means to its attendees.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Change {
    /// They are not told.
    None,
    /// They are told, and their answers stand.
    Updated,
    /// They are told, and must answer again (RFC 6638 §3.2.8).
    Rescheduled,
}

pub(super) fn is_personal(property: &Property) -> bool {
    let name = property.name.as_str();
    PERSONAL.contains(&name) || (name.starts_with("X-") && !COMMON.contains(&name))
}

/// One version of an object, by instance.
pub(super) struct Version<'a> {
    pub(super) calendar: &'a Calendar,
    pub(super) timeline: Timeline<'a>,
    /// Finds instances. Its budget is apart, so that times stay right when it is spent.
    search: Timeline<'a>,
    room: std::cell::Cell<usize>,
    first: Option<Instance<'a>>,
    pub(super) items: BTreeMap<Key, &'a Component>,
    /// The instances that EXDATE removes.
    pub(super) excluded: BTreeSet<i64>,
    sequence: u32,
}

impl<'a> Version<'a> {
    pub(super) fn new(calendar: &'a Calendar) -> Version<'a> {
        let timeline = Timeline::new(calendar, None);
        let search = Timeline::new(calendar, None);
        let master = calendar.items().find(|item| item.get("RECURRENCE-ID").is_none());
        let first = master.and_then(|master| timeline.own(0, master));
        let room = INSTANCES_MAX_BYTES.into();
        let (items, excluded) = Default::default();
        let sequence = calendar.items().map(sequence).max().unwrap_or(0);
        let mut version = Version { calendar, timeline, search, room, first, items, excluded, sequence };
        version.items = version.keys(calendar).into_iter().zip(calendar.items()).collect();
        let lists = master.into_iter().flat_map(|master| master.all("EXDATE"));
        let dates = lists.flat_map(|list| version.timeline.moments(list));
        version.excluded = dates.map(|(date, _)| version.key(date)).collect();
        version
    }

    pub(super) fn master(&self) -> Option<&'a Component> {
        self.items.get(&None).copied()
    }

    pub(super) fn key(&self, id: Moment<'_>) -> i64 {
        self.timeline.key(self.first.map_or(id, |first| first.start), id)
    }

    /// The key of each component of `calendar`, as an instance of this series.
    pub(super) fn keys(&self, calendar: &Calendar) -> Vec<Key> {
        let timeline = Timeline::new(calendar, None);
        calendar.items().map(|item| timeline.moment(item, "RECURRENCE-ID").map(|id| self.key(id))).collect()
    }

    /// The highest SEQUENCE.
    pub(super) fn sequence(&self) -> u32 {
        self.sequence
    }

    pub(super) fn is_cancelled(&self) -> bool {
        self.master().map_or_else(|| self.items.values().all(|item| is_cancelled(item)), is_cancelled)
    }

    /// The start and the end of a component of this version, in seconds since 1970.
    pub(super) fn span(&self, item: &Component) -> Option<(i64, i64)> {
        let timeline: &Timeline<'_> = &self.timeline;
        timeline.own(0, item).map(|one| timeline.span(one))
    }

    /// The master, an override, or a component that is made for an instance of the series.
    pub(super) fn instance(&self, key: Key) -> Option<Cow<'a, Component>> {
        match (self.items.get(&key), key) {
            (_, Some(key)) if self.excluded.contains(&key) => None,
            (Some(item), _) => Some(Cow::Borrowed(*item)),
            (None, key) => self.generate(key?).map(Cow::Owned),
        }
    }

    /// Whether [`Version::instance`] has missed instances, because finding them was too much work.
    pub(super) fn is_exhausted(&self) -> bool {
        self.search.budget.is_spent() || self.room.get() == 0
    }

    /// False only if the version has no instance with this key.
    pub(super) fn may_have(&self, key: i64) -> bool {
        !self.excluded.contains(&key)
            && (self.items.contains_key(&Some(key))
                || self.find(key).is_some()
                || self.search.budget.is_spent())
    }

    fn find(&self, key: i64) -> Option<Instance<'a>> {
        let mut found = None;
        let _ = self.search.each(TimeRange { start: key - DAY, end: key + DAY }, &mut |one| {
            found = Some(one).filter(|one| one.id.is_some_and(|id| self.key(id) == key));
            if found.is_some() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        found
    }

    fn generate(&self, key: i64) -> Option<Component> {
        let found = self.find(key)?;
        self.room.set(self.room.get().saturating_sub(found.item.memory()));
        (self.room.get() > 0).then(|| self.in_own_zone(found))
    }

    /// Writes an instance in the zone of its series, which is how clients find it again.
    fn in_own_zone(&self, instance: Instance<'a>) -> Component {
        let mut item = single(&self.timeline, instance);
        let start = instance.start;
        let model = instance.item.get("DTSTART");
        let own = self.timeline.moment(instance.item, "DTSTART").and_then(|own| own.zone);
        let Some(model) = model.filter(|_| start.time.form == Form::Local) else { return item };
        let end = start.plus(instance.length.roughly());
        let end = Some(end).filter(|end| self.timeline.utc(*end) == self.timeline.span(instance).1);
        for (name, moment) in [("DTSTART", Some(start)), ("DTEND", end), ("RECURRENCE-ID", instance.id)] {
            let is_in_zone =
                |moment: &Moment<'_>| moment.zone.zip(own).is_some_and(|(a, b)| std::ptr::eq(a, b));
            if let Some(moment) = moment.filter(is_in_zone).filter(|_| item.get(name).is_some()) {
                item.set(model.like(name, Time::format(moment.time)));
            }
        }
        item
    }
}

/// Checks the work and the memory that it takes to compare each component of `new` with its counterpart in
/// `old`, and to take lines over from it. Any number of components can have the same counterpart.
///
/// # Errors
/// [`Condition::ATTENDEES`] if that is too much.
pub fn check_comparable(old: &Calendar, new: &Calendar) -> Result<(), Error> {
    let version = Version::new(old);
    // No override takes over the attachments of the master.
    let attached = |item: &Component| item.all("ATTACH").map(|line| 2 * line.text().len()).sum::<usize>();
    let master = version.master().map_or(0, |master| master.memory().saturating_sub(attached(master)));
    let mut costs =
        version.keys(new).into_iter().map(|key| version.items.get(&key).map_or(master, |item| item.memory()));
    let left = costs.try_fold(COPIES_MAX_BYTES + old.root.memory(), usize::checked_sub);
    left.map(drop)
        .ok_or_else(|| Condition::ATTENDEES.failed("the meeting is too large for so many new exceptions"))
}

/// Whether an override also applies to all later instances (RFC 5545 §3.2.13).
pub(super) fn is_onward(item: &Component) -> bool {
    let range = item.get("RECURRENCE-ID").and_then(|id| id.parameter("RANGE"));
    range.is_some_and(|range| range.eq_ignore_ascii_case("THISANDFUTURE"))
}

fn content(item: &Component) -> BTreeSet<(&str, String)> {
    let significant = item.properties.iter().filter(|one| SIGNIFICANT.contains(&one.name.as_str()));
    let texts = significant.map(|one| (one.name.as_str(), one.unescaped()));
    let tentative = item.has("STATUS", "TENTATIVE").then(|| ("STATUS", "TENTATIVE".to_owned()));
    texts.filter(|(_, text)| !text.trim().is_empty()).chain(tentative).collect()
}

/// Compares the times of two components for the same instance. Those of masters are all their occurrences.
pub(super) fn compare_times(old: (&Version<'_>, &Component), new: (&Version<'_>, &Component)) -> Change {
    if series::recurs(old.1) || series::recurs(new.1) {
        series::compare(old, new)
    } else if old.0.span(old.1) == new.0.span(new.1) {
        Change::None
    } else {
        Change::Rescheduled
    }
}

/// Whether `new` has an occurrence again that an EXDATE of `old` removes.
pub(super) fn has_restored(old: &Version<'_>, new: &Version<'_>) -> bool {
    old.excluded.difference(&new.excluded).any(|key| new.may_have(*key))
}

/// As [`compare`], but without regard to EXDATE.
pub(super) fn compare_own(old: (&Version<'_>, &Component), new: (&Version<'_>, &Component)) -> Change {
    if is_cancelled(old.1) && !is_cancelled(new.1) {
        return Change::Rescheduled;
    }
    compare_times(old, new).max(if content(old.1) == content(new.1) { Change::None } else { Change::Updated })
}

/// Compares two components for the same instance, each with the version that it belongs to.
pub(super) fn compare(old: (&Version<'_>, &Component), new: (&Version<'_>, &Component)) -> Change {
    match compare_own(old, new) {
        Change::None if new.1.get("RECURRENCE-ID").is_none() && has_restored(old.0, new.0) => Change::Updated,
        change => change,
    }
}
