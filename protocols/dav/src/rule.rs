//! Recurrence rules (RFC 5545 §3.3.10, RFC 7529) in the Gregorian calendar, counted in wall-clock time.
//!
//! Invariant: every day and time that is examined is charged to a [`Budget`], so a rule that never
//! matches ends like any other. A rule without COUNT starts at the period that is asked for.

use crate::time::{DAY, LATEST, Time, from_civil, to_civil};
use jiff::civil::{Date, DateTime};
use std::cell::Cell;
use std::ops::{ControlFlow, RangeInclusive};

/// The steps that one question about one object may take.
const STEPS_MAX: usize = 500_000;
pub(crate) const WEEKDAYS: [&str; 7] = ["MO", "TU", "WE", "TH", "FR", "SA", "SU"];

/// The work that is left.
pub(crate) struct Budget(Cell<usize>);

impl Default for Budget {
    fn default() -> Budget {
        Budget(Cell::new(STEPS_MAX))
    }
}

impl Budget {
    pub(crate) fn spend(&self, steps: usize) -> ControlFlow<()> {
        self.0.set(self.0.get().saturating_sub(steps));
        if self.is_spent() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    }

    pub(crate) fn is_spent(&self) -> bool {
        self.0.get() == 0
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Frequency {
    Secondly,
    Minutely,
    Hourly,
    #[default]
    Daily,
    Weekly,
    Monthly,
    Yearly,
}

/// What becomes of a day that its month does not have (RFC 7529 §4.1).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Skip {
    #[default]
    Omit,
    Backward,
    Forward,
}

/// A rule. Its lists are sorted and have no duplicates.
#[derive(Clone, Debug, Default)]
pub(crate) struct Rule {
    frequency: Frequency,
    interval: i64,
    count: Option<u64>,
    /// The caller applies it, because that needs the zone.
    pub(crate) until: Option<Time>,
    seconds: Vec<i64>,
    minutes: Vec<i64>,
    hours: Vec<i64>,
    /// The day from Monday, and its place in the month or year; 0 for every place.
    weekdays: Vec<(i64, i64)>,
    month_days: Vec<i64>,
    year_days: Vec<i64>,
    weeks: Vec<i64>,
    months: Vec<i64>,
    positions: Vec<i64>,
    week_start: i64,
    skip: Skip,
}

fn list<T: Ord>(text: &str, parse: impl Fn(&str) -> Option<T>) -> Option<Vec<T>> {
    let mut all = text.split(',').map(|item| parse(item.trim())).collect::<Option<Vec<T>>>()?;
    all.sort_unstable();
    all.dedup();
    Some(all)
}

fn numbers(text: &str, range: RangeInclusive<i64>) -> Option<Vec<i64>> {
    list(text, |item| item.parse().ok().filter(|n| range.contains(n) && (*n != 0 || *range.start() == 0)))
}

fn weekday_named(name: &str) -> Option<i64> {
    (0..).zip(WEEKDAYS).find(|(_, known)| *known == name).map(|(number, _)| number)
}

fn placed_weekday(text: &str) -> Option<(i64, i64)> {
    let (place, name) = text.split_at_checked(text.len().checked_sub(2)?)?;
    let place = if place.is_empty() { 0 } else { place.parse().ok().filter(|n| (-53..=53).contains(n))? };
    Some((weekday_named(name)?, place))
}

/// The day of the week from Monday, of a day since 1970.
fn weekday(day: i64) -> i64 {
    (day + 3).rem_euclid(7)
}

/// The first day of a month that is counted from the year 0.
fn first_day(month: i64) -> i64 {
    let parts = i16::try_from(month.div_euclid(12)).ok().zip(i8::try_from(month.rem_euclid(12) + 1).ok());
    let civil = parts.and_then(|(year, month)| DateTime::new(year, month, 1, 0, 0, 0, 0).ok());
    civil.map_or(LATEST + DAY, from_civil).div_euclid(DAY)
}

fn month_of(wall: i64) -> i64 {
    let civil = to_civil(wall);
    i64::from(civil.year()) * 12 + i64::from(civil.month()) - 1
}

/// Whether a list is empty, or names a place among `count`, from the start or from the end.
fn allows(list: &[i64], place: i64, count: i64) -> bool {
    list.is_empty() || list.binary_search(&place).is_ok() || list.binary_search(&(place - count - 1)).is_ok()
}

impl Rule {
    pub(crate) fn parse(text: &str) -> Option<Rule> {
        use Frequency::{Daily, Hourly, Minutely, Monthly, Secondly, Weekly, Yearly};
        let mut rule = Rule { interval: 1, ..Rule::default() };
        let mut frequency = None;
        for part in text.trim().to_ascii_uppercase().split(';').filter(|part| !part.is_empty()) {
            let (name, value) = part.split_once('=')?;
            match name {
                "FREQ" => {
                    let mut all = [Secondly, Minutely, Hourly, Daily, Weekly, Monthly, Yearly].into_iter();
                    frequency = all.find(|one| format!("{one:?}").eq_ignore_ascii_case(value));
                }
                "INTERVAL" => rule.interval = value.parse::<u32>().ok().filter(|n| *n > 0)?.into(),
                "COUNT" => rule.count = Some(value.parse().ok()?),
                "UNTIL" => rule.until = Some(Time::parse(value)?),
                "BYSECOND" => rule.seconds = numbers(value, 0..=59)?,
                "BYMINUTE" => rule.minutes = numbers(value, 0..=59)?,
                "BYHOUR" => rule.hours = numbers(value, 0..=23)?,
                "BYDAY" => rule.weekdays = list(value, placed_weekday)?,
                "BYMONTHDAY" => rule.month_days = numbers(value, -31..=31)?,
                "BYYEARDAY" => rule.year_days = numbers(value, -366..=366)?,
                "BYWEEKNO" => rule.weeks = numbers(value, -53..=53)?,
                "BYMONTH" => rule.months = numbers(value, 1..=12)?,
                "BYSETPOS" => rule.positions = numbers(value, -366..=366)?,
                "WKST" => rule.week_start = weekday_named(value)?,
                "SKIP" if value == "BACKWARD" => rule.skip = Skip::Backward,
                "SKIP" if value == "FORWARD" => rule.skip = Skip::Forward,
                _ if name.starts_with("X-") || matches!(part, "RSCALE=GREGORIAN" | "SKIP=OMIT") => {}
                _ => return None,
            }
        }
        Some(Rule { frequency: frequency?, ..rule })
    }

    pub(crate) fn is_endless(&self) -> bool {
        self.count.is_none() && self.until.is_none()
    }

    /// Whether a rule that begins at `start` has at most one day in each year, which is the date of `start`.
    pub(crate) fn is_anniversary(&self, start: i64) -> bool {
        let rule = self.completed(start);
        let civil = to_civil(start);
        rule.frequency == Frequency::Yearly
            && (rule.months, rule.month_days) == (vec![civil.month().into()], vec![civil.day().into()])
    }

    /// Takes from the start what the rule leaves open.
    fn completed(&self, start: i64) -> Rule {
        let mut rule = self.clone();
        let civil = to_civil(start);
        if rule.weekdays.len() + rule.month_days.len() + rule.year_days.len() == 0 {
            if rule.frequency == Frequency::Weekly || !rule.weeks.is_empty() {
                rule.weekdays.push((weekday(start.div_euclid(DAY)), 0));
            } else if rule.frequency >= Frequency::Monthly {
                rule.month_days.push(civil.day().into());
                if rule.frequency == Frequency::Yearly && rule.months.is_empty() {
                    rule.months.push(civil.month().into());
                }
            }
        }
        if rule.frequency < Frequency::Monthly {
            rule.weekdays.iter_mut().for_each(|(_, place)| *place = 0);
        }
        for (list, own, unit) in [
            (&mut rule.hours, civil.hour(), Frequency::Hourly),
            (&mut rule.minutes, civil.minute(), Frequency::Minutely),
            (&mut rule.seconds, civil.second(), Frequency::Secondly),
        ] {
            if list.is_empty() && self.frequency > unit {
                list.push(own.into());
            }
        }
        rule
    }

    /// The length of a period in seconds; `None` for months and years.
    fn unit(&self) -> Option<i64> {
        [1, 60, 3600, DAY, 7 * DAY].get(self.frequency as usize).copied()
    }

    /// The number of the period that contains a time.
    fn period_of(&self, wall: i64) -> i64 {
        match self.unit() {
            Some(unit) => (wall - self.origin()).div_euclid(unit),
            None if self.frequency == Frequency::Monthly => month_of(wall),
            None => month_of(wall).div_euclid(12),
        }
    }

    fn origin(&self) -> i64 {
        if self.frequency == Frequency::Weekly { (self.week_start - 3) * DAY } else { 0 }
    }

    fn start_of(&self, period: i64) -> i64 {
        match self.unit() {
            Some(unit) => period * unit + self.origin(),
            None if self.frequency == Frequency::Monthly => first_day(period) * DAY,
            None => first_day(period * 12) * DAY,
        }
    }

    /// Week 1 is the first with four days in the year, so the fourth day of a week decides.
    fn allows_week(&self, day: i64) -> bool {
        let fourth = to_civil((day - (weekday(day) - self.week_start).rem_euclid(7) + 3) * DAY).date();
        let place = i64::from(fourth.day_of_year());
        let count = i64::from(fourth.days_in_year());
        let week = (place - 1) / 7 + 1;
        allows(&self.weeks, week, week + (count - place) / 7)
    }

    /// Whether the parts other than BYMONTH and BYMONTHDAY allow a day.
    fn allows_day(&self, day: i64, date: Date) -> bool {
        let in_month = (i64::from(date.day()), i64::from(date.days_in_month()));
        let in_year = (i64::from(date.day_of_year()), i64::from(date.days_in_year()));
        let is_yearly = self.frequency == Frequency::Yearly && self.months.is_empty();
        let (place, count) = if is_yearly { in_year } else { in_month };
        let places = [0, (place - 1) / 7 + 1, -((count - place) / 7 + 1)];
        let is_listed = |place: &i64| self.weekdays.binary_search(&(weekday(day), *place)).is_ok();
        allows(&self.year_days, in_year.0, in_year.1)
            && (self.weekdays.is_empty() || places.iter().any(is_listed))
            && (self.weeks.is_empty() || self.allows_week(day))
    }

    /// The days that take the place of those before and after the month that begins with the day `first`.
    fn substitutes(&self, first: i64, length: i64) -> impl Iterator<Item = i64> {
        let step = match self.skip {
            Skip::Omit => None,
            Skip::Backward => Some(-1),
            Skip::Forward => Some(0),
        };
        let step = step.filter(|_| self.frequency >= Frequency::Monthly);
        let before = self.month_days.first().filter(|day| **day < -length).map(|_| first);
        let after = self.month_days.last().filter(|day| **day > length).map(|_| first + length);
        let days = before.into_iter().chain(after).filter_map(move |day| Some(day + step?));
        days.filter(|day| self.allows_day(*day, to_civil(day * DAY).date()))
    }

    /// The starts of the allowed days of a period; for a period below a day, its own start if allowed.
    fn days(&self, period: i64, budget: &Budget) -> ControlFlow<(), Vec<i64>> {
        let mut wall = self.start_of(period);
        let end = self.start_of(period + 1);
        let mut days = Vec::new();
        while wall < end.min(LATEST) {
            budget.spend(1)?;
            let day = wall.div_euclid(DAY);
            let date = to_civil(wall).date();
            let place = i64::from(date.day());
            let length = i64::from(date.days_in_month());
            if !allows(&self.months, date.month().into(), 12) {
                wall += (length - place + 1) * DAY;
                continue;
            }
            if place == 1 {
                days.extend(self.substitutes(day, length).map(|day| day * DAY));
            }
            if allows(&self.month_days, place, length) && self.allows_day(day, date) {
                days.push(wall);
            }
            wall += DAY;
        }
        days.sort_unstable();
        days.dedup();
        ControlFlow::Continue(days)
    }

    /// The offsets of the instances from each of [`Rule::days`]. Larger units are left to the period.
    fn offsets(&self) -> Vec<i64> {
        let mut offsets = vec![0];
        for (list, unit) in [(&self.hours, 3600), (&self.minutes, 60), (&self.seconds, 1)] {
            if self.unit().is_none_or(|period| period > unit) {
                offsets = offsets.iter().flat_map(|base| list.iter().map(move |n| base + n * unit)).collect();
            }
        }
        offsets
    }

    /// Whether BYHOUR, BYMINUTE and BYSECOND allow a period that is shorter than a day.
    fn allows_clock(&self, wall: i64) -> bool {
        [(&self.hours, 3600, 24), (&self.minutes, 60, 60), (&self.seconds, 1, 60)].into_iter().all(
            |(list, unit, count)| {
                self.unit().is_none_or(|period| period > unit)
                    || allows(list, wall.div_euclid(unit).rem_euclid(count), count)
            },
        )
    }

    /// The indexes that BYSETPOS selects among `count` candidates, ascending.
    fn selected(&self, count: usize) -> Box<dyn Iterator<Item = usize>> {
        if self.positions.is_empty() {
            return Box::new(0..count);
        }
        let index = |position: &i64| match usize::try_from(position.abs()).ok()? {
            from_start if *position > 0 => (from_start <= count).then(|| from_start - 1),
            from_end => count.checked_sub(from_end),
        };
        Box::new(
            self.positions.iter().filter_map(index).collect::<std::collections::BTreeSet<_>>().into_iter(),
        )
    }

    /// Visits the instances after `start` that are in `window`, ascending. `start` counts as the first
    /// instance, and is not visited. Breaks if `visit` does, or when the budget is spent.
    pub(crate) fn each(
        &self,
        start: i64,
        window: RangeInclusive<i64>,
        budget: &Budget,
        visit: &mut dyn FnMut(i64) -> ControlFlow<()>,
    ) -> ControlFlow<()> {
        let rule = self.completed(start);
        let offsets = rule.offsets();
        let first = rule.period_of(start);
        let last = LATEST.min(*window.end());
        budget.spend(offsets.len() + rule.weekdays.len() + rule.year_days.len() + rule.positions.len())?;
        // The last period of the rule that begins no later than a time.
        let aligned = |wall| first + (rule.period_of(wall) - first).max(0) / rule.interval * rule.interval;
        // A substitute may lie one day outside its period, and may be an instance of the next one too.
        let reach = if rule.skip == Skip::Omit { 0 } else { DAY };
        let mut latest = start;
        let mut period = if rule.count.is_none() { aligned(*window.start() - reach) } else { first };
        let mut left = rule.count.map_or(u64::MAX, |count| count.saturating_sub(1));
        while left > 0 && rule.start_of(period) <= last + reach {
            budget.spend(1 + rule.positions.len())?;
            let begin = rule.start_of(period);
            let days = rule.days(period, budget)?;
            let count = if rule.allows_clock(begin) { days.len() * offsets.len() } else { 0 };
            for index in rule.selected(count) {
                budget.spend(1)?;
                let parts = days.get(index / offsets.len()).zip(offsets.get(index % offsets.len()));
                let wall = parts.map_or(start, |(day, offset)| day + offset);
                if wall > last || left == 0 {
                    return ControlFlow::Continue(());
                }
                left -= u64::from(wall > latest);
                if wall > latest && window.contains(&wall) {
                    visit(wall)?;
                }
                latest = latest.max(wall);
            }
            if days.is_empty() && rule.frequency < Frequency::Daily {
                period = aligned((begin.div_euclid(DAY) + 1) * DAY - 1);
            }
            period += rule.interval;
        }
        ControlFlow::Continue(())
    }
}
