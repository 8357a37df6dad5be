//! Time zones, which turn wall-clock times into UTC.
//!
//! A name of the IANA database or of Windows gets the current rules of that database, because the
//! VTIMEZONE in an old event is often out of date. So does a path that ends in an IANA name. Other names get
//! the rules of their VTIMEZONE, or else the offset in the name.
//! A skipped or repeated time has the offset from before the change (RFC 5545 §3.3.5).

mod definition;

use crate::rule::{Budget, Rule};
use crate::time::{DAY, Time, parse_loose_offset, parse_offset, to_civil};
use crate::{Component, Condition, Error};
use jiff::tz::{Offset, TimeZone};
use std::cell::RefCell;
use std::collections::btree_map::{BTreeMap, Entry};
use std::ops::ControlFlow;

/// How far back the latest onset of a yearly rule can lie.
const ONSET_WINDOW: i64 = 400 * DAY;
/// The most onsets of a rule in two such windows. A denser rule is ignored.
const ONSETS_MAX: usize = 8;
/// The most windows that an observance remembers. The zone of a query outlives each object's budget.
const WINDOWS_MAX: usize = 16;

/// The most parts of an IANA name, as in `America/Argentina/Salta`.
const NAME_PARTS_MAX: usize = 3;

/// A time zone.
#[derive(Clone, Debug)]
pub struct Zone(Rules);

#[derive(Clone, Debug)]
enum Rules {
    Database(TimeZone),
    Defined(Vec<Observance>),
}

/// A STANDARD or DAYLIGHT component.
#[derive(Clone, Debug)]
struct Observance {
    start: i64,
    dates: Vec<i64>,
    rule: Option<Rule>,
    /// The onsets of the rule in each [`ONSET_WINDOW`] that was asked for, and in the one before it.
    onsets: RefCell<BTreeMap<i64, Vec<i64>>>,
    from: i64,
    to: i64,
}

impl Observance {
    fn parse(component: &Component) -> Option<Observance> {
        let dates = component.all("RDATE").flat_map(|dates| dates.value().split(','));
        Some(Observance {
            start: Time::parse(component.value("DTSTART")?)?.wall,
            dates: dates.filter_map(Time::parse).map(|time| time.wall).collect(),
            rule: component.value("RRULE").and_then(Rule::parse),
            onsets: RefCell::default(),
            from: parse_offset(component.value("TZOFFSETFROM")?)?,
            to: parse_offset(component.value("TZOFFSETTO")?)?,
        })
    }

    /// The latest onset that applies to a wall-clock time.
    fn onset(&self, wall: i64, budget: &Budget) -> Option<i64> {
        let limit = wall - (self.to - self.from).max(0);
        budget.spend(1 + self.dates.len()).continue_value()?;
        let mut latest = self.dates.iter().copied().chain([self.start]).filter(|date| *date <= limit).max();
        if let Some(rule) = &self.rule {
            let last = rule.until.map_or(limit, |until| limit.min(until.wall + DAY));
            let window = last.div_euclid(ONSET_WINDOW);
            let mut known = self.onsets.borrow_mut();
            if known.len() == WINDOWS_MAX && !known.contains_key(&window) {
                known.clear();
            }
            if let Entry::Vacant(entry) = known.entry(window) {
                let mut onsets = Vec::new();
                let range = (window - 1) * ONSET_WINDOW..=(window + 1) * ONSET_WINDOW;
                let mut collect = |onset| {
                    onsets.push(onset);
                    if onsets.len() > ONSETS_MAX { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
                };
                rule.each(self.start, range, budget, &mut collect).continue_value()?;
                entry.insert(onsets);
            }
            let onsets = known.get(&window)?;
            let count = onsets.partition_point(|onset| *onset <= last);
            latest = latest.max(count.checked_sub(1).and_then(|index| onsets.get(index)).copied());
        }
        latest
    }
}

/// The zone of a name such as `GMT+0200`, `UTC-3`, `+05:30` or `(UTC+05:30) Somewhere`.
fn fixed(name: &str) -> Option<Zone> {
    let name = name.strip_prefix('(').and_then(|rest| rest.split(')').next()).unwrap_or(name);
    let name = name.to_ascii_uppercase();
    let offset = name.strip_prefix("GMT").or(name.strip_prefix("UTC")).unwrap_or(&name);
    let offset = Offset::from_seconds(parse_loose_offset(offset.trim())?.try_into().ok()?).ok()?;
    Some(Zone(Rules::Database(TimeZone::fixed(offset))))
}

impl Zone {
    /// Parses the iCalendar object of `calendar-timezone` (RFC 4791 §5.2.2).
    ///
    /// # Errors
    /// [`Condition::CALENDAR_DATA`] unless it has a usable VTIMEZONE.
    pub fn parse(text: &str) -> Result<Zone, Error> {
        let root = Component::parse(text.trim(), "VCALENDAR").ok();
        let definition =
            root.as_ref().and_then(|root| root.children.iter().find(|one| one.name == "VTIMEZONE"));
        let zone = definition.and_then(|definition| Zone::named(definition.value("TZID")?, Some(definition)));
        zone.ok_or_else(|| {
            Condition::CALENDAR_DATA.failed("the time zone must be a VCALENDAR with a VTIMEZONE")
        })
    }

    /// The zone of a name such as `Europe/Paris`.
    pub fn with_name(name: &str) -> Option<Zone> {
        Zone::named(name, None)
    }

    pub(crate) fn named(name: &str, definition: Option<&Component>) -> Option<Zone> {
        let known = |name: &str| TimeZone::get(name).ok().map(|zone| Zone(Rules::Database(zone)));
        known(name).or_else(|| {
            let guess = name.parse::<calcard::common::timezone::Tz>().ok().and_then(|zone| zone.name());
            let observances = definition.into_iter().flat_map(|definition| &definition.children);
            let observances: Vec<_> = observances.filter_map(Observance::parse).collect();
            let defined = (!observances.is_empty()).then_some(Zone(Rules::Defined(observances)));
            let own = defined.or_else(|| fixed(name));
            // Whole hours are guessed from names such as "(UTC+01:00) Somewhere", without summer time.
            let guess = guess.filter(|guess| own.is_none() || !guess.starts_with("Etc/"));
            let slashes = name.rmatch_indices('/').take(NAME_PARTS_MAX);
            let ending = || slashes.filter_map(|(slash, _)| known(name.get(slash + 1..)?)).last();
            guess.and_then(|guess| known(&guess)).or_else(ending).or(own)
        })
    }

    /// Whether a name is in the IANA database.
    pub(crate) fn is_standard(name: &str) -> bool {
        TimeZone::get(name).is_ok()
    }

    /// Writes a VTIMEZONE that covers all times from `since`, in seconds since 1970. Returns `None` for a
    /// zone that was read from one.
    pub(crate) fn definition(&self, name: &str, since: i64) -> Option<Component> {
        let Rules::Database(zone) = &self.0 else { return None };
        Some(definition::write(zone, name, since))
    }

    /// The result is meaningless once the budget is spent.
    pub(crate) fn to_utc(&self, wall: i64, budget: &Budget) -> i64 {
        match &self.0 {
            Rules::Database(zone) => zone.to_timestamp(to_civil(wall)).map_or(wall, |time| time.as_second()),
            Rules::Defined(_) if budget.is_spent() => wall,
            Rules::Defined(all) => {
                let current = all.iter().filter_map(|one| Some((one.onset(wall, budget)?, one.to))).max();
                let initial = || all.iter().min_by_key(|one| one.start).map_or(0, |one| one.from);
                wall - current.map_or_else(initial, |(_, offset)| offset)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_zone_remembers_a_bounded_number_of_onsets() {
        for frequency in ["YEARLY", "DAILY"] {
            let text = format!(
                "BEGIN:VCALENDAR\nBEGIN:VTIMEZONE\nTZID:Private\nBEGIN:STANDARD\nDTSTART:19700101T000000\n\
                 RRULE:FREQ={frequency}\nTZOFFSETFROM:+0100\nTZOFFSETTO:+0100\nEND:STANDARD\nEND:VTIMEZONE\n\
                 END:VCALENDAR\n"
            );
            let zone = Zone::parse(&text).unwrap();
            for wall in (1..100).map(|window| window * ONSET_WINDOW) {
                assert_eq!(zone.to_utc(wall, &Budget::default()), wall - 3600);
            }
            let Rules::Defined(all) = &zone.0 else { panic!("the zone is not in the database") };
            let known = all[0].onsets.borrow();
            assert!(known.len() <= WINDOWS_MAX && known.values().all(|onsets| onsets.len() <= ONSETS_MAX));
        }
    }
}
