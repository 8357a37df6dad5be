//! The instances of a calendar object: its start, RRULE and RDATE, without EXDATE, and with the
//! components that override some of them (RFC 5545 §3.8.4.4, §3.8.5).
//!
//! Rules count in wall-clock time. Instances are compared in UTC, or by date if they last whole days.

use crate::calendar::TIMES;
use crate::rule::{Budget, Rule};
use crate::time::{DAY, Duration, Form, Time, TimeRange};
use crate::{Calendar, Component, Property, Zone};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

/// A time with its zone. A local time without a zone is floating.
#[derive(Clone, Copy)]
pub(crate) struct Moment<'a> {
    pub(crate) time: Time,
    pub(crate) zone: Option<&'a Zone>,
}

impl Moment<'_> {
    pub(crate) fn plus(self, seconds: i64) -> Self {
        Moment { time: Time { wall: self.time.wall + seconds, ..self.time }, ..self }
    }

    pub(crate) fn is_absolute(self) -> bool {
        self.zone.is_some() || self.time.form == Form::Utc
    }
}

/// One occurrence.
#[derive(Clone, Copy)]
pub(crate) struct Instance<'a> {
    /// The component that describes it, and its index among [`Calendar::items`].
    pub(crate) item: &'a Component,
    pub(crate) index: usize,
    /// The RECURRENCE-ID; `None` if the object does not recur.
    pub(crate) id: Option<Moment<'a>>,
    pub(crate) start: Moment<'a>,
    pub(crate) length: Duration,
}

/// Answers questions about the times of one object, within one budget.
pub(crate) struct Timeline<'a> {
    calendar: &'a Calendar,
    /// The zone of floating times and of dates; UTC if there is none.
    floating: Option<&'a Zone>,
    pub(crate) budget: Budget,
}

/// The instances that the master does not produce.
#[derive(Default)]
struct Exclusions {
    times: BTreeSet<i64>,
    days: BTreeSet<i64>,
}

type Visit<'a, 'v> = &'v mut dyn FnMut(Instance<'a>) -> ControlFlow<()>;

/// The work of reading the times of a component. Its texts and attachments are only passed over.
fn reading_steps(item: &Component) -> usize {
    let lists =
        item.properties.iter().filter(|one| TIMES.contains(&one.name.as_str()) || one.name == "RRULE");
    1 + item.properties.len() + lists.map(|list| list.text().len() / 16).sum::<usize>()
}

impl<'a> Timeline<'a> {
    pub(crate) fn new(calendar: &'a Calendar, floating: Option<&'a Zone>) -> Timeline<'a> {
        Timeline { calendar, floating, budget: Budget::default() }
    }

    fn moment_in(&self, property: &Property, text: &str) -> Option<Moment<'a>> {
        let time = Time::parse(text)?;
        let name = property.parameter("TZID").filter(|_| time.form == Form::Local);
        Some(Moment { time, zone: name.and_then(|name| self.calendar.zone(name)) })
    }

    /// The times in a property, each with the rest of its period if it has one.
    pub(crate) fn moments<'p>(&self, property: &'p Property) -> impl Iterator<Item = (Moment<'a>, &'p str)> {
        property.value().split(',').filter_map(move |text| {
            let (start, rest) = text.split_once('/').unwrap_or((text, ""));
            Some((self.moment_in(property, start)?, rest))
        })
    }

    pub(crate) fn moment(&self, item: &Component, name: &str) -> Option<Moment<'a>> {
        item.get(name).and_then(|property| self.moment_in(property, property.value()))
    }

    pub(crate) fn utc(&self, moment: Moment<'_>) -> i64 {
        let zone = moment.zone.or(self.floating).filter(|_| moment.time.form != Form::Utc);
        zone.map_or(moment.time.wall, |zone| zone.to_utc(moment.time.wall, &self.budget))
    }

    /// The start and the end in UTC.
    pub(crate) fn span(&self, instance: Instance<'_>) -> (i64, i64) {
        let start = instance.start;
        let Duration { days, seconds } = instance.length;
        let begin = self.utc(start);
        if !start.is_absolute() {
            return (begin, self.utc(start.plus(days * DAY + seconds)));
        }
        (begin, if days == 0 { begin } else { self.utc(start.plus(days * DAY)) } + seconds)
    }

    fn length(&self, start: Moment<'_>, end: Moment<'_>) -> Duration {
        let seconds = match start.is_absolute() || end.is_absolute() {
            true => self.utc(end) - self.utc(Moment { zone: start.zone.or(end.zone), ..start }),
            false => end.time.wall - start.time.wall,
        };
        Duration { days: 0, seconds: seconds.max(0) }
    }

    /// The occurrence that a component describes by itself. A task without a start begins when it is due.
    pub(crate) fn own(&self, index: usize, item: &'a Component) -> Option<Instance<'a>> {
        let id = self.moment(item, "RECURRENCE-ID");
        let end = self.moment(item, "DTEND");
        let due = self.moment(item, "DUE");
        let start = self.moment(item, "DTSTART").or(due).or(id)?;
        let length = match (end.or(due), item.value("DURATION").and_then(Duration::parse)) {
            (Some(end), _) => self.length(start, Moment { zone: end.zone.or(start.zone), ..end }),
            (None, duration) => duration.filter(|duration| duration.roughly() > 0).unwrap_or_default(),
        };
        let is_day = start.time.form == Form::Date && length.roughly() == 0 && item.name != "VTODO";
        let length = if is_day { Duration { days: 1, seconds: 0 } } else { length };
        Some(Instance { item, index, id, start, length })
    }

    /// The number by which an instance of a series that begins at `first` is identified.
    pub(crate) fn key(&self, first: Moment<'_>, id: Moment<'_>) -> i64 {
        match (first.time.form, id.time.form) {
            (Form::Date, _) => id.time.wall.div_euclid(DAY) * DAY,
            (_, Form::Date) => self.utc(first.plus(id.time.wall - first.time.wall.div_euclid(DAY) * DAY)),
            _ => self.utc(Moment { zone: id.zone.or(first.zone), ..id }),
        }
    }

    /// The table of RFC 4791 §9.9.
    fn overlaps(&self, instance: Instance<'_>, range: TimeRange) -> bool {
        let (start, end) = self.span(instance);
        let has = |name| instance.item.get(name).is_some();
        if instance.item.name == "VTODO" && (has("DUE") || has("DURATION")) {
            let is_after_start = match (has("DTSTART"), has("DUE")) {
                (true, true) => range.start < end || range.start <= start,
                (true, false) => range.start <= end,
                _ => range.start < end,
            };
            return is_after_start && (range.end > start || range.end >= end);
        }
        if end > start { range.overlaps(TimeRange { start, end }) } else { range.contains(start) }
    }

    fn exclusions(&self, master: Option<Instance<'a>>) -> Exclusions {
        let mut exclusions = Exclusions::default();
        let Some(master) = master else { return exclusions };
        for (date, _) in master.item.all("EXDATE").flat_map(|property| self.moments(property)) {
            match date.time.form {
                Form::Date => exclusions.days.insert(date.time.wall.div_euclid(DAY)),
                _ => exclusions.times.insert(self.key(master.start, date)),
            };
        }
        exclusions
    }

    /// Visits the instances that overlap `range`, in no particular order. Some are missing if the budget
    /// is spent afterwards.
    pub(crate) fn each(&self, range: TimeRange, visit: Visit<'a, '_>) -> ControlFlow<()> {
        // Measuring the object is work too, which a filter would repeat for each alarm.
        self.budget.spend(1)?;
        self.budget.spend(self.calendar.items().map(reading_steps).sum())?;
        let mut all: Vec<_> =
            self.calendar.items().enumerate().filter_map(|(i, item)| self.own(i, item)).collect();
        // Of two components for one instance, the later revision stays.
        all.sort_by_cached_key(|one| crate::calendar::sequence(one.item));
        let master = all.iter().find(|one| one.id.is_none()).copied();
        let key = |id: Moment<'a>| self.key(master.map_or(id, |master| master.start), id);
        let overrides: BTreeMap<_, _> = all.iter().filter_map(|one| Some((key(one.id?), *one))).collect();
        let excluded = self.exclusions(master);
        let is_excluded = |key: i64, id: Moment<'_>| {
            excluded.times.contains(&key) || excluded.days.contains(&id.time.wall.div_euclid(DAY))
        };
        let mut offer = |one| if self.overlaps(one, range) { visit(one) } else { ControlFlow::Continue(()) };
        for (key, one) in &overrides {
            if !one.id.is_some_and(|id| is_excluded(*key, id)) {
                offer(*one)?;
            }
        }
        let Some(master) = master else { return ControlFlow::Continue(()) };
        if master.item.get("RRULE").or(master.item.get("RDATE")).is_none() && overrides.is_empty() {
            return offer(master);
        }
        let onward = self.onward(&overrides);
        let reach = onward.values().map(|(shift, one)| shift.abs() + one.length.roughly()).max().unwrap_or(0);
        let window = range.start - master.length.roughly() - reach - DAY..=range.end + reach + DAY;
        let mut seen = BTreeSet::new();
        self.series(master, &window, &mut |one| {
            let id = Some(one.start);
            let key = key(one.start);
            if is_excluded(key, one.start) || overrides.contains_key(&key) || !seen.insert(key) {
                return ControlFlow::Continue(());
            }
            offer(match onward.range(..key).next_back() {
                Some((_, (shift, model))) => Instance { id, start: one.start.plus(*shift), ..*model },
                None => Instance { id, ..one },
            })
        })
    }

    /// The overrides with RANGE=THISANDFUTURE, each with the seconds by which it moves later instances.
    fn onward(&self, overrides: &BTreeMap<i64, Instance<'a>>) -> BTreeMap<i64, (i64, Instance<'a>)> {
        let shifted = |(key, one): (&i64, &Instance<'a>)| {
            let id = one.id?;
            let property = one.item.get("RECURRENCE-ID")?;
            property.parameter("RANGE").filter(|range| range.eq_ignore_ascii_case("THISANDFUTURE"))?;
            let shift = match id.zone.zip(one.start.zone) {
                Some((a, b)) if std::ptr::eq(a, b) => one.start.time.wall - id.time.wall,
                _ => self.utc(one.start) - self.utc(id),
            };
            Some((*key, (shift, *one)))
        };
        overrides.iter().filter_map(shifted).collect()
    }

    /// Visits the start, the RDATEs, and the instances of the rules that begin in a wall-clock window.
    pub(crate) fn series(
        &self,
        master: Instance<'a>,
        window: &std::ops::RangeInclusive<i64>,
        visit: Visit<'a, '_>,
    ) -> ControlFlow<()> {
        visit(master)?;
        for property in master.item.all("RDATE") {
            for (start, rest) in self.moments(property) {
                let until = || self.moment_in(property, rest).map(|end| self.length(start, end));
                let length = Duration::parse(rest).or_else(until).unwrap_or(master.length);
                visit(Instance { start, length, ..master })?;
            }
        }
        let first = master.start.time.wall;
        for rule in master.item.all("RRULE").filter_map(|property| Rule::parse(property.value())) {
            let last = rule.until.map_or(*window.end(), |until| (until.wall + DAY).min(*window.end()));
            rule.each(first, *window.start()..=last, &self.budget, &mut |wall| {
                let start = master.start.plus(wall - first);
                let is_over = rule.until.is_some_and(|until| match until.form {
                    Form::Date => wall >= until.wall + DAY,
                    Form::Utc if start.is_absolute() => self.utc(start) > until.wall,
                    _ => wall > until.wall,
                });
                if is_over { ControlFlow::Continue(()) } else { visit(Instance { start, ..master }) }
            })?;
        }
        ControlFlow::Continue(())
    }
}
