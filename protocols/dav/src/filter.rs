//! The filters of `calendar-query` (RFC 4791 §9.7) and `addressbook-query` (RFC 6352 §10.5).
//!
//! An object whose recurrence takes too long to follow matches every time range after its start, so that it
//! is never hidden from a client. For the same reason, an object matches if comparing its properties with the
//! filter takes too long.

use crate::recurrence::{Instance, Timeline};
use crate::rule::Budget;
use crate::time::{DAY, Duration, Time, TimeRange};
use crate::xml::{CALDAV, CARDDAV, Element};
use crate::{COMPONENTS, Calendar, Component, Condition, Error, Extent, Property, Zone};
use std::collections::BTreeSet;
use std::ops::ControlFlow;
use unicode_normalization::UnicodeNormalization;

/// The collation that ignores accents, as the other searches do. Its name is a vendor's (RFC 4790 §3.1).
pub const SEARCH_COLLATION: &str = "vnd-estafette;search";
/// The maximum number of elements in a filter.
const ELEMENTS_MAX: usize = 200;
/// The bytes of a value whose comparison costs one step of a [`Budget`].
const STEP_BYTES: usize = 64;

#[derive(Clone, Debug)]
struct TextMatch {
    fold: fn(&str) -> String,
    compare: fn(&str, &str) -> bool,
    text: String,
    is_negated: bool,
}

/// A `prop-filter` or a `param-filter`.
#[derive(Clone, Debug)]
struct PropertyFilter {
    name: String,
    is_not_defined: bool,
    needs_all: bool,
    range: Option<TimeRange>,
    texts: Vec<TextMatch>,
    parameters: Vec<PropertyFilter>,
}

/// A `comp-filter`.
#[derive(Clone, Debug)]
pub struct CalendarFilter {
    name: String,
    is_not_defined: bool,
    range: Option<TimeRange>,
    properties: Vec<PropertyFilter>,
    components: Vec<CalendarFilter>,
}

/// The `filter` of an address book. The default matches every card.
#[derive(Clone, Debug, Default)]
pub struct CardFilter {
    needs_all: bool,
    properties: Vec<PropertyFilter>,
}

fn invalid(detail: &str) -> Error {
    Condition(403, CALDAV, "valid-filter").failed(detail)
}

fn check_size(filter: &Element, namespace: &'static str) -> Result<(), Error> {
    fn count(element: &Element) -> usize {
        1 + element.children.iter().map(count).sum::<usize>()
    }
    let too_large =
        || Condition(403, namespace, "supported-filter").failed("the filter has too many elements");
    if count(filter) > ELEMENTS_MAX { Err(too_large()) } else { Ok(()) }
}

fn name_of(element: &Element) -> Result<String, Error> {
    element
        .attribute("name")
        .map(str::to_ascii_uppercase)
        .ok_or_else(|| Error::http(400, "a filter has no name"))
}

fn combine(needs_all: bool, results: impl Iterator<Item = bool>) -> bool {
    let mut results = results.peekable();
    if needs_all || results.peek().is_none() { results.all(|one| one) } else { results.any(|one| one) }
}

/// Pays for one comparison with `value`, and returns whether the budget is spent.
fn exhausts(budget: &Budget, value: &str) -> bool {
    budget.spend(1 + value.len() / STEP_BYTES).is_break()
}

impl TextMatch {
    fn parse(element: &Element, namespace: &'static str) -> Result<TextMatch, Error> {
        let default = if namespace == CARDDAV { "i;unicode-casemap" } else { "i;ascii-casemap" };
        let collation = element.attribute("collation").filter(|name| *name != "default").unwrap_or(default);
        let fold: fn(&str) -> String = match collation {
            "i;octet" => str::to_owned,
            "i;ascii-casemap" => str::to_ascii_uppercase,
            "i;unicode-casemap" => |text| text.to_uppercase().nfkd().collect(),
            SEARCH_COLLATION => |text| estafette_fold::fold(text).into_owned(),
            _ => return Err(Condition(403, namespace, "supported-collation").failed("unknown collation")),
        };
        let compare: fn(&str, &str) -> bool = match element.attribute("match-type").unwrap_or("contains") {
            "contains" => |value, text| value.contains(text),
            "equals" => |value, text| value == text,
            "starts-with" => |value, text| value.starts_with(text),
            "ends-with" => |value, text| value.ends_with(text),
            _ => return Err(Error::http(400, "unknown match-type")),
        };
        let is_negated = element.attribute("negate-condition") == Some("yes");
        Ok(TextMatch { fold, compare, text: fold(&element.text), is_negated })
    }

    fn matches(&self, value: &str) -> bool {
        (self.compare)(&(self.fold)(value), &self.text) != self.is_negated
    }
}

impl PropertyFilter {
    fn parse_all(
        parent: &Element,
        namespace: &'static str,
        name: &str,
    ) -> Result<Vec<PropertyFilter>, Error> {
        let parse = |element: &Element| {
            let texts = element.all(namespace, "text-match").map(|text| TextMatch::parse(text, namespace));
            Ok(PropertyFilter {
                name: name_of(element)?,
                is_not_defined: element.child(namespace, "is-not-defined").is_some(),
                needs_all: element.attribute("test").map_or(namespace == CALDAV, |test| test == "allof"),
                range: element.child(namespace, "time-range").map(TimeRange::parse).transpose()?,
                texts: texts.collect::<Result<_, _>>()?,
                parameters: PropertyFilter::parse_all(element, namespace, "param-filter")?,
            })
        };
        parent.all(namespace, name).map(parse).collect()
    }

    fn matches_parameter(&self, property: &Property, budget: &Budget) -> bool {
        let mut values = property.parameters(&self.name).flat_map(|list| list.split(',').chain([list]));
        match self.is_not_defined {
            true => values.next().is_none(),
            false => values
                .any(|value| self.texts.iter().all(|text| exhausts(budget, value) || text.matches(value))),
        }
    }

    fn matches(&self, component: &Component, timeline: Option<&Timeline<'_>>, budget: &Budget) -> bool {
        if self.is_not_defined {
            return component.get(&self.name).is_none();
        }
        component.all(&self.name).any(|property| {
            let in_range = self.range.zip(timeline).map(|(range, timeline)| {
                exhausts(budget, property.value())
                    || timeline.moments(property).any(|(moment, _)| range.contains(timeline.utc(moment)))
            });
            let texts = self
                .texts
                .iter()
                .map(|text| exhausts(budget, property.value()) || text.matches(&property.unescaped()));
            let parameters = self.parameters.iter().map(|filter| filter.matches_parameter(property, budget));
            combine(self.needs_all, in_range.into_iter().chain(texts).chain(parameters))
        })
    }
}

impl CardFilter {
    pub(crate) fn parse(filter: &Element) -> Result<CardFilter, Error> {
        check_size(filter, CARDDAV)?;
        let properties = PropertyFilter::parse_all(filter, CARDDAV, "prop-filter")?;
        Ok(CardFilter { needs_all: filter.attribute("test") == Some("allof"), properties })
    }

    /// Whether a vCard matches.
    pub fn matches(&self, card: &Component) -> bool {
        let budget = Budget::default();
        let results = self.properties.iter().map(|filter| filter.matches(card, None, &budget));
        combine(self.needs_all, results) || budget.is_spent()
    }
}

impl CalendarFilter {
    pub(crate) fn parse(filter: &Element) -> Result<CalendarFilter, Error> {
        check_size(filter, CALDAV)?;
        let root = filter.child(CALDAV, "comp-filter").map(CalendarFilter::parse_one).transpose()?;
        root.filter(|root| root.name == "VCALENDAR")
            .ok_or_else(|| invalid("the filter must begin with VCALENDAR"))
    }

    fn parse_one(element: &Element) -> Result<CalendarFilter, Error> {
        Ok(CalendarFilter {
            name: name_of(element)?,
            is_not_defined: element.child(CALDAV, "is-not-defined").is_some(),
            range: element.child(CALDAV, "time-range").map(TimeRange::parse).transpose()?,
            properties: PropertyFilter::parse_all(element, CALDAV, "prop-filter")?,
            components: element.all(CALDAV, "comp-filter").map(Self::parse_one).collect::<Result<_, _>>()?,
        })
    }

    /// False only if no object of this extent matches.
    pub fn may_match(&self, extent: Extent) -> bool {
        let is_in_range =
            |filter: &CalendarFilter| filter.range.is_none_or(|range| extent.may_overlap(range));
        let mut items = self
            .components
            .iter()
            .filter(|one| !one.is_not_defined && COMPONENTS.contains(&one.name.as_str()));
        is_in_range(self) && items.all(|one| extent.may_be(&one.name) && is_in_range(one))
    }

    /// Whether an object matches. `floating` is the zone of dates and floating times.
    pub fn matches(&self, calendar: &Calendar, floating: Option<&Zone>) -> bool {
        let timeline = Timeline::new(calendar, floating);
        // It is apart from that of the timeline, so that times stay right when it is spent.
        let budget = Budget::default();
        // RFC 4791 has no time range on VCALENDAR, but clients send one to search all types at once.
        let items = || calendar.items().enumerate().collect::<Vec<_>>();
        !self.is_not_defined
            && (self.matches_content(&timeline, &budget, calendar.root(), None) || budget.is_spent())
            && self.range.is_none_or(|range| items_overlap(&timeline, &items(), range))
    }

    /// `index` is that of `component` among the items, if it is one.
    fn matches_content(
        &self,
        timeline: &Timeline<'_>,
        budget: &Budget,
        component: &Component,
        index: Option<usize>,
    ) -> bool {
        self.properties.iter().all(|filter| filter.matches(component, Some(timeline), budget))
            && self.components.iter().all(|filter| filter.matches_child(timeline, budget, component, index))
    }

    fn matches_child(
        &self,
        timeline: &Timeline<'_>,
        budget: &Budget,
        parent: &Component,
        index: Option<usize>,
    ) -> bool {
        let mut named = parent.children.iter().filter(|child| child.name == self.name).enumerate().peekable();
        if self.is_not_defined {
            return named.peek().is_none();
        }
        // All items have one type, so their places among those of that name are their indexes.
        let are_items = parent.name == "VCALENDAR" && COMPONENTS.contains(&self.name.as_str());
        let found: Vec<_> = named
            .filter(|(i, child)| self.matches_content(timeline, budget, child, are_items.then_some(*i)))
            .collect();
        match (self.range, index) {
            _ if found.is_empty() => false,
            (None, _) => true,
            (Some(range), _) if are_items => items_overlap(timeline, &found, range),
            (Some(range), Some(index)) => found.iter().any(|(_, alarm)| rings(timeline, index, alarm, range)),
            (Some(_), None) => false,
        }
    }
}

fn any_instance(timeline: &Timeline<'_>, range: TimeRange, test: &dyn Fn(Instance<'_>) -> bool) -> bool {
    let mut visit = |one| if test(one) { ControlFlow::Break(()) } else { ControlFlow::Continue(()) };
    timeline.each(range, &mut visit).is_break() || timeline.budget.is_spent()
}

fn items_overlap(timeline: &Timeline<'_>, items: &[(usize, &Component)], range: TimeRange) -> bool {
    let undated_task = |item: &Component| {
        let time = |name| item.value(name).and_then(Time::parse).map(|time| time.wall);
        let overlaps = match (time("CREATED"), time("COMPLETED")) {
            (created, Some(done)) => {
                let created = created.unwrap_or(done);
                range.start <= created.max(done) && range.end >= created.min(done)
            }
            (created, None) => created.is_none_or(|created| range.end > created),
        };
        item.name == "VTODO" && item.get("DTSTART").or(item.get("DUE")).is_none() && overlaps
    };
    let indexes: BTreeSet<usize> = items.iter().map(|(index, _)| *index).collect();
    items.iter().any(|(_, item)| undated_task(item))
        || any_instance(timeline, range, &|one| indexes.contains(&one.index))
}

/// Whether an alarm of the item with this index is triggered in `range`.
fn rings(timeline: &Timeline<'_>, index: usize, alarm: &Component, range: TimeRange) -> bool {
    let Some(trigger) = alarm.get("TRIGGER") else { return false };
    let repeats = alarm.value("REPEAT").and_then(|text| text.parse::<u16>().ok()).map_or(0, i64::from);
    let delay = alarm.value("DURATION").and_then(Duration::parse).map_or(1, |delay| delay.roughly().max(1));
    let is_hit = |first: i64| {
        let skipped = ((range.start - first).max(0) + delay - 1) / delay;
        skipped <= repeats && range.contains(first + skipped * delay)
    };
    let Some(offset) = Duration::parse(trigger.value()).map(Duration::roughly) else {
        return Time::parse(trigger.value()).is_some_and(|time| is_hit(time.wall));
    };
    let from_end = trigger.parameter("RELATED").is_some_and(|related| related.eq_ignore_ascii_case("END"));
    let wider =
        TimeRange { start: range.start - offset - repeats * delay - DAY, end: range.end - offset + DAY };
    any_instance(timeline, wider, &|one| {
        let (start, end) = timeline.span(one);
        one.index == index && is_hit(if from_end { end } else { start } + offset)
    })
}
