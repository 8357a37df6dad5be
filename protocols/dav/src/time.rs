//! Dates, times and durations (RFC 5545 §3.3).
//!
//! A time is a number of seconds since 1970, either in UTC or on the wall clock of some zone.

use crate::Error;
use crate::xml::Element;
use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;

pub(crate) const DAY: i64 = 86_400;
/// The start of the year 1, and of 29 December 9999. Later days are outside the range of `jiff`.
pub(crate) const EARLIEST: i64 = -62_135_596_800;
pub(crate) const LATEST: i64 = 253_402_041_600;

pub(crate) fn to_civil(seconds: i64) -> DateTime {
    TimeZone::UTC.to_datetime(Timestamp::from_second(seconds.clamp(EARLIEST, LATEST)).unwrap_or_default())
}

pub(crate) fn from_civil(time: DateTime) -> i64 {
    TimeZone::UTC.to_timestamp(time).map_or(LATEST, |time| time.as_second().min(LATEST))
}

/// Formats seconds since 1970 as in RFC 9110 §5.6.7.
pub fn http_date(seconds: i64) -> String {
    to_civil(seconds).strftime("%a, %d %b %Y %H:%M:%S GMT").to_string()
}

/// How a time is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Form {
    Date,
    Local,
    Utc,
}

/// A DATE or DATE-TIME as it is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Time {
    pub(crate) wall: i64,
    pub(crate) form: Form,
}

fn digits<T: std::str::FromStr>(text: &str, range: std::ops::Range<usize>) -> Option<T> {
    text.get(range).filter(|part| part.bytes().all(|byte| byte.is_ascii_digit()))?.parse().ok()
}

impl Time {
    pub(crate) fn utc(seconds: i64) -> Time {
        Time { wall: seconds, form: Form::Utc }
    }

    pub(crate) fn parse(text: &str) -> Option<Time> {
        let text = text.trim();
        let form = match (text.len(), text.get(8..9), text.get(15..)) {
            (8, ..) => Form::Date,
            (15, Some("T"), _) => Form::Local,
            (16, Some("T"), Some("Z")) => Form::Utc,
            _ => return None,
        };
        let year = digits(text, 0..4)?;
        let month = digits(text, 4..6)?;
        let day = digits(text, 6..8)?;
        let clock = |start| if form == Form::Date { Some(0) } else { digits::<i8>(text, start..start + 2) };
        let second = clock(13).filter(|second| *second <= 60)?.min(59);
        let civil = DateTime::new(year, month, day, clock(9)?, clock(11)?, second, 0).ok()?;
        Some(Time { wall: from_civil(civil), form })
    }

    pub(crate) fn format(self) -> String {
        let pattern = match self.form {
            Form::Date => "%Y%m%d",
            Form::Local => "%Y%m%dT%H%M%S",
            Form::Utc => "%Y%m%dT%H%M%SZ",
        };
        to_civil(self.wall).strftime(pattern).to_string()
    }
}

/// A length of time. Days follow the wall clock, and seconds are exact (RFC 5545 §3.3.6).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Duration {
    pub(crate) days: i64,
    pub(crate) seconds: i64,
}

impl Duration {
    pub(crate) fn parse(text: &str) -> Option<Duration> {
        let sign = if text.starts_with('-') { -1 } else { 1 };
        let rest =
            text.trim().trim_start_matches(['+', '-']).strip_prefix('P').filter(|rest| rest.len() < 64)?;
        let mut duration = Duration::default();
        for part in rest.split_inclusive(|unit: char| !unit.is_ascii_digit()).filter(|part| *part != "T") {
            let (number, unit) = part.split_at_checked(part.len() - 1)?;
            let number = sign * i64::from(number.parse::<u32>().ok()?);
            match unit {
                "W" => duration.days += 7 * number,
                "D" => duration.days += number,
                "H" => duration.seconds += 3600 * number,
                "M" => duration.seconds += 60 * number,
                "S" => duration.seconds += number,
                _ => return None,
            }
        }
        (duration.roughly().abs() < LATEST).then_some(duration)
    }

    /// The length in seconds if no clock change falls in it.
    pub(crate) fn roughly(self) -> i64 {
        self.days * DAY + self.seconds
    }
}

/// Parses a UTC offset into seconds (RFC 5545 §3.3.14).
pub(crate) fn parse_offset(text: &str) -> Option<i64> {
    let text = text.trim();
    let sign = if text.starts_with('-') { -1 } else { 1 };
    let hours: i64 = digits(text, 1..3)?;
    let minutes: i64 = digits(text, 3..5)?;
    Some(sign * (hours * 3600 + minutes * 60 + digits(text, 5..7).unwrap_or(0))).filter(|all| all.abs() < DAY)
}

/// Parses an offset such as `+2`, `-0330` or `+05:30` into seconds.
pub(crate) fn parse_loose_offset(text: &str) -> Option<i64> {
    let (sign, rest) = text.split_at_checked(1).filter(|(sign, _)| matches!(*sign, "+" | "-"))?;
    let hours = if rest.len() > 2 { rest.len() - 2 } else { rest.len() };
    let (hours, minutes) = rest.split_once(':').or(rest.split_at_checked(hours))?;
    let is_valid = matches!((hours.len(), minutes.len()), (1 | 2, 0 | 2)) && minutes < "60";
    parse_offset(&format!("{sign}{hours:0>2}{minutes:0>2}")).filter(|_| is_valid)
}

/// The inverse of [`parse_offset`].
pub(crate) fn format_offset(offset: i64) -> String {
    let sign = if offset < 0 { '-' } else { '+' };
    let all = offset.abs();
    let seconds = if all % 60 == 0 { String::new() } else { format!("{:02}", all % 60) };
    format!("{sign}{:02}{:02}{seconds}", all / 3600, all / 60 % 60)
}

/// A span of time in seconds since 1970 UTC, which excludes its end (RFC 4791 §9.9).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimeRange {
    /// The start.
    pub start: i64,
    /// The end.
    pub end: i64,
}

impl TimeRange {
    /// All times that iCalendar can write.
    pub const ALL: TimeRange = TimeRange { start: 2 * EARLIEST, end: 2 * LATEST };

    /// Reads the attributes `start` and `end`.
    pub(crate) fn parse(element: &Element) -> Result<TimeRange, Error> {
        let read = |name, default| match element.attribute(name) {
            None => Ok(default),
            Some(text) => Time::parse(text)
                .map(|time| time.wall)
                .ok_or_else(|| Error::http(400, format!("{name} must be a time such as 20270131T120000Z"))),
        };
        Ok(TimeRange { start: read("start", TimeRange::ALL.start)?, end: read("end", TimeRange::ALL.end)? })
    }

    /// Whether the two share a moment.
    pub fn overlaps(self, other: TimeRange) -> bool {
        self.start < other.end && other.start < self.end
    }

    pub(crate) fn contains(self, time: i64) -> bool {
        (self.start..self.end).contains(&time)
    }
}
