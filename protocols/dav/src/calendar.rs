//! Calendar object resources (RFC 4791 §4.1): validation, expansion and busy time.

use crate::content::COPIES_MAX_BYTES;
use crate::recurrence::{Instance, Moment, Timeline};
use crate::rule::Rule;
use crate::time::{DAY, Duration, Form, Time, TimeRange};
use crate::{Component, Condition, Error, Property, Zone, itip};
use std::collections::BTreeMap;
use std::ops::ControlFlow;

/// The types of components that a calendar can hold.
pub const COMPONENTS: [&str; 3] = ["VEVENT", "VTODO", "VJOURNAL"];
/// The most instances into which one object is expanded.
pub const INSTANCES_MAX: usize = 10_000;
/// The most time zones that one object names.
pub(crate) const ZONES_MAX: usize = 100;
/// The properties whose times may have a zone.
pub(crate) const TIMES: [&str; 6] = ["DTSTART", "DTEND", "DUE", "RECURRENCE-ID", "EXDATE", "RDATE"];
pub(crate) const RECURRENCE: [&str; 4] = ["RRULE", "RDATE", "EXDATE", "EXRULE"];

/// An iCalendar object whose events, tasks or journal entries have one type and one UID.
#[derive(Clone, Debug)]
pub struct Calendar {
    pub(crate) root: Component,
    zones: BTreeMap<String, Option<Zone>>,
}

pub(crate) fn is_item(component: &Component) -> bool {
    component.name != "VTIMEZONE" && !component.name.starts_with("X-")
}

pub(crate) fn sequence(item: &Component) -> u32 {
    item.value("SEQUENCE").and_then(|text| text.trim().parse().ok()).unwrap_or(0)
}

pub(crate) fn envelope(children: Vec<Component>) -> Component {
    let properties = vec![Property::new("VERSION", "2.0"), Property::new("PRODID", "-//Estafette//EN")];
    Component { children, ..Component::new("VCALENDAR", properties) }
}

fn invalid(reason: impl std::fmt::Display) -> Error {
    Condition::CALENDAR_DATA.failed(format!("the iCalendar object is invalid: {reason}"))
}

fn malformed(property: &Property) -> Error {
    let value = property.value().to_ascii_uppercase();
    match value.split(';').find_map(|part| part.strip_prefix("RSCALE=")) {
        Some(scale) if scale != "GREGORIAN" => {
            Condition::SCALE.failed("events can repeat only by the Gregorian calendar")
        }
        _ => invalid(format_args!("the value of {} is malformed", property.name)),
    }
}

fn too_complex() -> Error {
    Condition::LIMITS.failed("the recurrence is too dense to expand; ask for a shorter time range")
}

fn is_valid(property: &Property) -> bool {
    let is_time = |text: &str| Time::parse(text).is_some();
    let is_period = |text: &str| match text.split_once('/') {
        Some((start, rest)) => is_time(start) && (is_time(rest) || Duration::parse(rest).is_some()),
        None => text.is_empty() || is_time(text),
    };
    match property.name.as_str() {
        "DTSTART" | "DTEND" | "DUE" | "RECURRENCE-ID" => is_time(property.value()),
        "EXDATE" | "RDATE" => property.value().split(',').all(is_period),
        "DURATION" => Duration::parse(property.value()).is_some(),
        "RRULE" => property.value().is_empty() || Rule::parse(property.value()).is_some(),
        _ => true,
    }
}

impl Calendar {
    /// Parses an object that is to be stored.
    ///
    /// # Errors
    /// [`Condition::CALENDAR_DATA`], [`Condition::CALENDAR_OBJECT`], [`Condition::COMPONENT`],
    /// [`Condition::SCALE`].
    pub fn parse(text: &str) -> Result<Calendar, Error> {
        let calendar = Calendar::parse_message(text)?;
        if calendar.root.get("METHOD").is_some() {
            return Err(Condition::CALENDAR_OBJECT.failed("a stored object must not have a METHOD"));
        }
        if calendar.items().any(|item| item.name == "VEVENT" && item.get("DTSTART").is_none()) {
            return Err(invalid("an event has no DTSTART"));
        }
        Ok(calendar)
    }

    /// Parses an object that may also be a scheduling message (RFC 5546 §3).
    ///
    /// # Errors
    /// As [`Calendar::parse`].
    pub fn parse_message(text: &str) -> Result<Calendar, Error> {
        let mut calendar =
            Calendar { root: Component::parse(text, "VCALENDAR").map_err(invalid)?, zones: BTreeMap::new() };
        let kind = calendar.kind();
        let uid = calendar.uid();
        if uid.is_empty()
            || calendar.items().any(|item| item.name != kind || item.value("UID") != Some(uid))
            || calendar.items().filter(|item| item.get("RECURRENCE-ID").is_none()).count() > 1
        {
            let detail = "the object must have exactly one event, task or journal entry, with a UID";
            return Err(Condition::CALENDAR_OBJECT.failed(detail));
        }
        if !COMPONENTS.contains(&kind) {
            return Err(Condition::COMPONENT.failed("only VEVENT, VTODO and VJOURNAL can be stored"));
        }
        let mut zones = BTreeMap::new();
        for property in calendar.items().flat_map(|item| &item.properties) {
            if !is_valid(property) {
                return Err(malformed(property));
            }
            let name = property.parameter("TZID").filter(|_| TIMES.contains(&property.name.as_str()));
            let Some(name) = name.filter(|name| !zones.contains_key(*name)) else { continue };
            if zones.len() == ZONES_MAX {
                return Err(invalid("it names too many time zones"));
            }
            let defines = |one: &&Component| one.get("TZID").is_some_and(|id| id.unescaped() == name);
            let mut definitions = calendar.root.children.iter().filter(|one| one.name == "VTIMEZONE");
            zones.insert(name.to_owned(), Zone::named(name, definitions.find(defines)));
        }
        calendar.zones = zones;
        Ok(calendar)
    }

    /// The VCALENDAR.
    pub fn root(&self) -> &Component {
        &self.root
    }

    /// Writes an edited object for storing.
    ///
    /// # Errors
    /// As [`Calendar::parse`], if the text could not be read again. Edits can exceed its limits.
    pub fn to_text(&self) -> Result<String, Error> {
        let text = self.root.to_string();
        Calendar::parse(&text)?;
        Ok(text)
    }

    /// The master and its overrides.
    pub(crate) fn items(&self) -> impl Iterator<Item = &Component> {
        self.root.children.iter().filter(|component| is_item(component))
    }

    pub(crate) fn items_mut(&mut self) -> impl Iterator<Item = &mut Component> {
        self.root.children.iter_mut().filter(|component| is_item(component))
    }

    /// A zone that the object names; `None` if it is neither known nor defined.
    pub(crate) fn zone(&self, name: &str) -> Option<&Zone> {
        self.zones.get(name)?.as_ref()
    }

    /// One of [`COMPONENTS`].
    pub fn kind(&self) -> &str {
        self.items().next().map_or("", |item| &item.name)
    }

    /// The UID as it is written.
    pub fn uid(&self) -> &str {
        self.items().next().and_then(|item| item.value("UID")).unwrap_or_default()
    }

    /// A range that contains all instances, in whatever zone floating times are read.
    pub fn bounds(&self) -> TimeRange {
        let timeline = Timeline::new(self, None);
        let mut rules = self.items().flat_map(|item| item.all("RRULE"));
        if self.kind() == "VTODO" {
            return TimeRange::ALL;
        }
        // A rule adds nothing before its start. A day allows for the zone of each of the two.
        let lines =
            self.items().flat_map(|item| &item.properties).filter(|one| TIMES.contains(&one.name.as_str()));
        let earliest =
            lines.flat_map(|line| timeline.moments(line)).map(|(one, _)| one.time.wall - 2 * DAY).min();
        let open = TimeRange { start: earliest.unwrap_or(TimeRange::ALL.start), ..TimeRange::ALL };
        if rules.any(|rule| Rule::parse(rule.value()).is_some_and(|rule| rule.is_endless())) {
            return open;
        }
        let mut bounds = TimeRange { start: TimeRange::ALL.end, end: TimeRange::ALL.start };
        let _ = timeline.each(TimeRange::ALL, &mut |instance| {
            let (start, end) = timeline.span(instance);
            bounds = TimeRange { start: bounds.start.min(start - DAY), end: bounds.end.max(end + DAY) };
            timeline.budget.spend(10)
        });
        if timeline.budget.is_spent() { open } else { bounds }
    }

    /// Returns a VCALENDAR with one component for each instance in `range`, by start and in UTC (RFC 4791
    /// §9.6.5). Dates and floating times keep their form, and are compared in the zone `floating`.
    ///
    /// # Errors
    /// [`Condition::LIMITS`] beyond [`INSTANCES_MAX`], if the instances are too large, or if the
    /// rules take too long.
    pub fn expand(&self, range: TimeRange, floating: Option<&Zone>) -> Result<Component, Error> {
        let timeline = Timeline::new(self, floating);
        let found = instances(&timeline, range)?;
        if found.iter().try_fold(COPIES_MAX_BYTES, |left, one| left.checked_sub(one.item.memory())).is_none()
        {
            return Err(too_complex());
        }
        let undated = self.items().filter(|item| timeline.own(0, item).is_none()).cloned();
        let children = found.into_iter().map(|one| single(&timeline, one)).chain(undated).collect();
        if timeline.budget.is_spent() {
            return Err(too_complex());
        }
        Ok(Component { children, ..Component::new("VCALENDAR", self.root.properties.clone()) })
    }

    /// The busy times in `range`, each with whether it is tentative (RFC 4791 §7.10). `is_own` recognises
    /// the lower-case addresses of the calendar's owner, who is free during meetings that it has declined.
    ///
    /// # Errors
    /// As [`Calendar::expand`].
    pub fn busy(
        &self,
        range: TimeRange,
        floating: Option<&Zone>,
        is_own: &dyn Fn(&str) -> bool,
    ) -> Result<Vec<(bool, i64, i64)>, Error> {
        let timeline = Timeline::new(self, floating);
        let is_owner = |party: &&Property| itip::address(party).is_some_and(|address| is_own(&address));
        let answer = |item: &Component| {
            let is_guest = item.get("ORGANIZER").is_some_and(|organizer| !is_owner(&organizer));
            item.all("ATTENDEE").find(|party| is_guest && is_owner(party)).map(itip::answer)
        };
        let answers: Vec<_> = self.items().map(answer).collect();
        let period = |one: Instance<'_>| {
            let (start, end) = timeline.span(one);
            let answer = answers.get(one.index).copied().flatten();
            let is_free = one.item.has("TRANSP", "TRANSPARENT")
                || one.item.has("STATUS", "CANCELLED")
                || matches!(answer, Some("DECLINED" | "DELEGATED"));
            let is_tentative =
                one.item.has("STATUS", "TENTATIVE") || matches!(answer, Some("TENTATIVE" | "NEEDS-ACTION"));
            (one.item.name == "VEVENT" && !is_free && end > start)
                .then(|| (is_tentative, start.max(range.start), end.min(range.end)))
        };
        Ok(instances(&timeline, range)?.into_iter().filter_map(period).collect())
    }
}

pub(crate) fn instances<'a>(timeline: &Timeline<'a>, range: TimeRange) -> Result<Vec<Instance<'a>>, Error> {
    let mut found = Vec::new();
    let flow = timeline.each(range, &mut |one| {
        found.push(one);
        if found.len() > INSTANCES_MAX { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    });
    found.sort_by_cached_key(|one| timeline.utc(one.start));
    if flow.is_break() || timeline.budget.is_spent() { Err(too_complex()) } else { Ok(found) }
}

/// Writes a time that needs no VTIMEZONE.
pub(crate) fn time_property(timeline: &Timeline<'_>, name: &str, moment: Moment<'_>) -> Property {
    let time = if moment.is_absolute() { Time::utc(timeline.utc(moment)) } else { moment.time };
    let mut property = Property::new(name, time.format());
    property.set_parameter("VALUE", (time.form == Form::Date).then_some("DATE"));
    property
}

/// Writes the component of one instance.
pub(crate) fn single(timeline: &Timeline<'_>, instance: Instance<'_>) -> Component {
    let mut item = instance.item.clone();
    let start = instance.start;
    item.remove(&RECURRENCE);
    let end = match start.is_absolute() {
        true => Moment { time: Time::utc(timeline.span(instance).1), zone: None },
        false => start.plus(instance.length.roughly()),
    };
    if item.get("DTSTART").is_some() {
        item.set(time_property(timeline, "DTSTART", start));
    }
    if item.name != "VJOURNAL" && ["DTEND", "DUE", "DURATION"].iter().any(|name| item.get(name).is_some()) {
        item.remove(&["DURATION"]);
        item.set(time_property(timeline, if item.name == "VTODO" { "DUE" } else { "DTEND" }, end));
    }
    if let Some(id) = instance.id {
        item.set(time_property(timeline, "RECURRENCE-ID", id));
    }
    item
}

/// Writes the answer to a free-busy query from the results of [`Calendar::busy`]. `now` is in seconds
/// since 1970.
pub fn free_busy(range: TimeRange, periods: Vec<(bool, i64, i64)>, now: i64) -> String {
    envelope(vec![vfreebusy(range, periods, now)]).to_string()
}

pub(crate) fn vfreebusy(range: TimeRange, mut periods: Vec<(bool, i64, i64)>, now: i64) -> Component {
    periods.sort_unstable();
    periods.dedup_by(|next, last| {
        let is_joined = next.0 == last.0 && next.1 <= last.2;
        if is_joined {
            last.2 = last.2.max(next.2);
        }
        is_joined
    });
    let format = |time| Time::utc(time).format();
    let times = [("DTSTAMP", now), ("DTSTART", range.start), ("DTEND", range.end)];
    let mut properties: Vec<_> = times.map(|(name, time)| Property::new(name, format(time))).into();
    for (is_tentative, start, end) in periods {
        let mut property = Property::new("FREEBUSY", format!("{}/{}", format(start), format(end)));
        property.set_parameter("FBTYPE", Some(if is_tentative { "BUSY-TENTATIVE" } else { "BUSY" }));
        properties.push(property);
    }
    Component::new("VFREEBUSY", properties)
}
