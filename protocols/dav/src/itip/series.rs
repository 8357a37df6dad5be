//! Compares two series by their occurrences, so that the wording of a rule does not matter.
//!
//! Invariant: the work is bounded for endless rules. A series that is too dense to compare counts as moved.

use super::change::{Change, Version};
use crate::recurrence::Timeline;
use crate::time::DAY;
use crate::{Component, INSTANCES_MAX};
use std::collections::BTreeMap;
use std::ops::ControlFlow;

/// The time from the start within which occurrences are compared, in seconds. The weekdays of all dates
/// repeat after 28 years, so rules that agree for so long differ only in their ends.
const COMPARED_MAX: i64 = 60 * 366 * DAY;
/// The least time for which two series must agree, in seconds.
const COMPARED_MIN: i64 = 366 * DAY;

/// What the rules and dates of a master produce, before exclusions and overrides.
struct Occurrences {
    /// The start and the end by key, all in seconds since 1970.
    spans: BTreeMap<i64, (i64, i64)>,
    /// The key up to which none is missing.
    horizon: i64,
}

impl Occurrences {
    /// `None` if less than [`COMPARED_MIN`] can be listed.
    fn of(version: &Version<'_>, master: &Component) -> Option<Occurrences> {
        let timeline = Timeline::new(version.calendar, None);
        let first = timeline.own(0, master)?;
        let start = first.start.time.wall;
        let mut spans = BTreeMap::new();
        // A day allows for the offset of the zone.
        let window = start..=start + COMPARED_MAX + DAY;
        let flow = timeline.series(first, &window, &mut |one| {
            spans.insert(timeline.key(first.start, one.start), timeline.span(one));
            if spans.len() < INSTANCES_MAX { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        });
        if timeline.budget.is_spent() {
            return None;
        }
        if flow.is_continue() {
            return Some(Occurrences { spans, horizon: start + COMPARED_MAX });
        }
        // Only a single rule lists its occurrences in their order.
        let is_ordered = master.all("RRULE").count() == 1 && master.get("RDATE").is_none();
        let horizon = *spans.last_key_value()?.0;
        (is_ordered && horizon >= start + COMPARED_MIN).then_some(Occurrences { spans, horizon })
    }

    /// The occurrences up to `horizon` that take place, each with its key.
    fn held(&self, version: &Version<'_>, horizon: i64) -> impl Iterator<Item = (&i64, &(i64, i64))> {
        self.spans.range(..=horizon).filter(|(key, _)| !version.excluded.contains(key))
    }
}

/// The text from which the occurrences follow.
fn wording(master: &Component) -> Vec<(&str, Option<&str>, &str)> {
    let lines = ["DTSTART", "RRULE", "RDATE"].into_iter().flat_map(|name| master.all(name));
    lines.map(|line| (line.name.as_str(), line.parameter("TZID"), line.value())).collect()
}

pub(super) fn recurs(item: &Component) -> bool {
    item.get("RECURRENCE-ID").is_none() && item.get("RRULE").or(item.get("RDATE")).is_some()
}

/// Compares the occurrences of two masters. A new one asks for a new answer, and a lost one is an update.
/// What EXDATE removes or brings back is not a change of the series.
pub(super) fn compare(
    (old, was): (&Version<'_>, &Component),
    (new, is): (&Version<'_>, &Component),
) -> Change {
    if wording(was) == wording(is) && old.span(was) == new.span(is) {
        return Change::None;
    }
    let Some((before, after)) = Occurrences::of(old, was).zip(Occurrences::of(new, is)) else {
        return Change::Rescheduled;
    };
    let horizon = before.horizon.min(after.horizon);
    // Beyond the horizon, only the ends are compared.
    let old_end = old.calendar.bounds().end.max(horizon);
    let new_end = new.calendar.bounds().end.max(horizon);
    let has_gained = after.held(new, horizon).any(|(key, span)| before.spans.get(key) != Some(span));
    let has_lost = before.held(old, horizon).any(|(key, _)| !after.spans.contains_key(key));
    if has_gained || new_end > old_end {
        Change::Rescheduled
    } else if has_lost || new_end < old_end {
        Change::Updated
    } else {
        Change::None
    }
}
