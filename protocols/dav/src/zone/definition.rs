//! Writes the VTIMEZONE of a zone of the database (RFC 5545 §3.6.5).
//!
//! Changes that recur each year become one component with a rule, so that a present-day zone has the two
//! components that every client understands.

use crate::content::escape;
use crate::rule::WEEKDAYS;
use crate::time::{DAY, EARLIEST, Form, LATEST, Time, format_offset, to_civil};
use crate::{Component, Property};
use jiff::Timestamp;
use jiff::tz::TimeZone;

const YEAR: i64 = 366 * DAY;
/// The start of 2038, by which nearly all zones follow their final rule.
const SETTLED: i64 = 2_145_916_800;
/// How long that rule is followed. In 12 years, a yearly change falls on each day that its rule allows.
const SAMPLE: i64 = 12 * YEAR;
/// The most changes that are read.
const CHANGES_MAX: usize = 1000;

/// Changes between two offsets in consecutive years, at the same time on one weekday of one month.
struct Run {
    /// The wall-clock times of the first and the last one, in the offset before them.
    first: i64,
    last: i64,
    /// The lowest and the highest day of the month, which lie within one week.
    days: (i8, i8),
    from: i64,
    to: i64,
    is_summer: bool,
    abbreviation: String,
}

impl Run {
    /// Adds a single change if it continues the run.
    fn extend(&mut self, next: &Run) -> bool {
        let last = to_civil(self.last);
        let new = to_civil(next.first);
        let days = (self.days.0.min(new.day()), self.days.1.max(new.day()));
        let continues = (self.from, self.to, self.is_summer) == (next.from, next.to, next.is_summer)
            && (last.year() + 1, last.month()) == (new.year(), new.month())
            && (next.first - self.last) % (7 * DAY) == 0
            && days.1 - days.0 < 7;
        if continues {
            self.last = next.first;
            self.days = days;
        }
        continues
    }

    fn rule(&self, horizon: i64) -> String {
        let date = to_civil(self.first).date();
        let (lowest, highest) = self.days;
        let weekday = usize::try_from(date.weekday().to_monday_zero_offset()).ok();
        let weekday = weekday.and_then(|day| WEEKDAYS.get(day)).unwrap_or(&"SU");
        let day = if date.month() != 2 && lowest + 7 > date.days_in_month() {
            format!("-1{weekday}")
        } else if (lowest - 1) / 7 == (highest - 1) / 7 {
            format!("{}{weekday}", (lowest - 1) / 7 + 1)
        } else {
            let days: Vec<_> = (lowest..=highest).map(|day| day.to_string()).collect();
            format!("{weekday};BYMONTHDAY={}", days.join(","))
        };
        let until = (self.last < horizon - YEAR - 7 * DAY)
            .then(|| format!(";UNTIL={}", Time::utc(self.last - self.from).format()));
        format!("FREQ=YEARLY;BYMONTH={};BYDAY={day}{}", date.month(), until.unwrap_or_default())
    }

    fn write(&self, horizon: i64) -> Component {
        let lines = [
            ("DTSTART", Some(Time { wall: self.first, form: Form::Local }.format())),
            ("RRULE", (self.last > self.first).then(|| self.rule(horizon))),
            ("TZOFFSETFROM", Some(format_offset(self.from))),
            ("TZOFFSETTO", Some(format_offset(self.to))),
            ("TZNAME", Some(self.abbreviation.clone())),
        ];
        let lines = lines.into_iter().filter_map(|(name, value)| Some(Property::new(name, value?)));
        Component::new(if self.is_summer { "DAYLIGHT" } else { "STANDARD" }, lines.collect())
    }
}

/// The change at a time in seconds since 1970.
fn change(zone: &TimeZone, time: i64) -> Run {
    let at = |time| Timestamp::from_second(time).unwrap_or_default();
    let from = i64::from(zone.to_offset(at(time - 1)).seconds());
    let after = zone.to_offset_info(at(time));
    let wall = time + from;
    let to = after.offset().seconds().into();
    let day = to_civil(wall).day();
    let abbreviation = after.abbreviation().to_owned();
    Run { first: wall, last: wall, days: (day, day), from, to, is_summer: after.dst().is_dst(), abbreviation }
}

/// Writes the rules of `zone` for all times from `since`, in seconds since 1970, under the TZID `name`.
pub(super) fn write(zone: &TimeZone, name: &str, since: i64) -> Component {
    let since = since.clamp(EARLIEST + 2 * YEAR, LATEST - 2 * SAMPLE);
    let start = since - YEAR;
    let horizon = since.max(SETTLED) + SAMPLE;
    let following = zone.following(Timestamp::from_second(start).unwrap_or_default());
    let times = following.map(|one| one.timestamp().as_second()).take_while(|time| *time < horizon);
    let mut times = times.take(CHANGES_MAX).peekable();
    let mut runs = Vec::new();
    if times.peek().is_none_or(|first| *first > since - DAY) {
        runs.push(change(zone, start));
    }
    for next in times.map(|time| change(zone, time)) {
        if !runs.iter_mut().rev().take(2).any(|run| run.extend(&next)) {
            runs.push(next);
        }
    }
    let children = runs.iter().map(|run| run.write(horizon)).collect();
    Component { children, ..Component::new("VTIMEZONE", vec![Property::new("TZID", escape(name))]) }
}
