//! What rules a calendar object out of a search without reading it.
//!
//! Invariant: an object may match less than its extent admits, and never more.

use crate::recurrence::Timeline;
use crate::rule::Rule;
use crate::time::{DAY, TimeRange};
use crate::{COMPONENTS, Calendar};

/// The mean length of a Gregorian year in seconds.
const YEAR: i64 = 31_556_952;
/// How far a yearly instance lies from its place in mean years: 2.2 days, and the offset of its zone.
const DRIFT: i64 = 4 * DAY;

/// The type of a calendar object, and the times at which it can have instances.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Extent {
    /// One of [`COMPONENTS`], if it is known.
    kind: Option<&'static str>,
    range: TimeRange,
    /// For an anniversary, a range that covers its first instance, and each later one when it is moved by
    /// mean years.
    season: Option<TimeRange>,
}

fn season(calendar: &Calendar) -> Option<TimeRange> {
    let timeline = Timeline::new(calendar, None);
    let mut items = calendar.items();
    let item = items.next().filter(|item| items.next().is_none() && item.get("RDATE").is_none())?;
    let first = timeline.own(0, item).filter(|_| item.name != "VTODO" && item.all("RRULE").count() == 1)?;
    let rule = Rule::parse(item.value("RRULE")?)?;
    let (start, end) = timeline.span(first);
    let season = TimeRange { start: start - DRIFT, end: end + DRIFT };
    rule.is_anniversary(first.start.time.wall).then_some(season)
}

impl Extent {
    /// The extent of a valid object.
    pub fn of(calendar: &Calendar) -> Extent {
        let kind = COMPONENTS.into_iter().find(|kind| *kind == calendar.kind());
        Extent { kind, range: calendar.bounds(), season: season(calendar) }
    }

    /// The extent of an event that lasts one day in each year, from the day that begins at `start` on.
    pub(crate) fn of_anniversary(start: i64) -> Extent {
        let season = TimeRange { start: start - DRIFT, end: start + DAY + DRIFT };
        let range = TimeRange { start: season.start, ..TimeRange::ALL };
        Extent { kind: Some("VEVENT"), range, season: Some(season) }
    }

    /// The second letter of the type, and two or four times of eight bytes each.
    pub fn to_bytes(self) -> Vec<u8> {
        let times =
            [Some(self.range), self.season].into_iter().flatten().flat_map(|one| [one.start, one.end]);
        let initial = self.kind.and_then(|kind| kind.as_bytes().get(1).copied()).unwrap_or_default();
        [initial].into_iter().chain(times.flat_map(i64::to_be_bytes)).collect()
    }

    /// The inverse of [`Extent::to_bytes`]. What the bytes lack rules nothing out.
    pub fn from_bytes(bytes: &[u8]) -> Extent {
        let (initial, times) = bytes.split_first().unwrap_or((&0, &[]));
        let mut times = times.as_chunks().0.iter().map(|time| i64::from_be_bytes(*time));
        let mut range = || Some(TimeRange { start: times.next()?, end: times.next()? });
        let kind = COMPONENTS.into_iter().find(|kind| kind.as_bytes().get(1) == Some(initial));
        Extent { kind, range: range().unwrap_or(TimeRange::ALL), season: range() }
    }

    /// False only if the object is not of this type.
    pub fn may_be(self, kind: &str) -> bool {
        self.kind.is_none_or(|own| own == kind)
    }

    /// False only if no instance overlaps `range`.
    pub fn may_overlap(self, range: TimeRange) -> bool {
        let is_in_season = |season: TimeRange| {
            // The first season that does not end before the range.
            let years = range.start.saturating_sub(season.end).div_euclid(YEAR).saturating_add(1).max(0);
            season.start.saturating_add(years.saturating_mul(YEAR)) < range.end
        };
        self.range.overlaps(range) && self.season.is_none_or(is_in_season)
    }
}
