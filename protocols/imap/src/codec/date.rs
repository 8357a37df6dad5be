//! IMAP dates and times (RFC 9051 §9 `date`, `date-time`). No clock or time zone database is used;
//! a zone is the literal offset.

use estafette_record::{Decode, Encode};
use std::fmt;

const MONTHS: [&str; 12] =
    ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
const SECONDS_OF_DAY: i64 = 86_400;
/// The Julian day number of 1970-01-01.
const EPOCH_JULIAN_DAY: i64 = 2_440_588;
/// The first day of the year 0 and the last day of the year 9999, in days since 1970-01-01.
const DAYS_MIN: i64 = -719_528;
const DAYS_MAX: i64 = 2_932_896;

/// `date-text = date-day "-" date-month "-" date-year`: a day that exists, of the years 0 to 9999.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Date(time::Date);

impl Date {
    /// `None` when there is no such day.
    pub fn new(year: u16, month: u8, day: u8) -> Option<Date> {
        let date = time::Date::from_calendar_date(year.into(), month.try_into().ok()?, day).ok()?;
        (year <= 9999).then_some(Date(date))
    }

    /// Reads `1-Feb-1994` or `01-Feb-1994`.
    pub fn parse(text: &str) -> Option<Date> {
        let mut parts = text.split('-');
        let day = parts.next()?;
        let month = parts.next()?;
        let year = parts.next()?;
        let whole = parts.next().is_none() && matches!(day.len(), 1 | 2) && year.len() == 4;
        if !whole {
            return None;
        }
        let index = MONTHS.iter().position(|name| name.eq_ignore_ascii_case(month))?;
        Date::new(digits(year)?, u8::try_from(index + 1).ok()?, u8::try_from(digits(day)?).ok()?)
    }

    /// Days since 1970-01-01; negative before.
    pub fn days_since_epoch(self) -> i64 {
        i64::from(self.0.to_julian_day()) - EPOCH_JULIAN_DAY
    }

    /// Converts days since 1970-01-01 to a date, clamped to the years 0 to 9999.
    pub fn from_days(days: i64) -> Date {
        let julian_day = i32::try_from(days.clamp(DAYS_MIN, DAYS_MAX) + EPOCH_JULIAN_DAY);
        let date = julian_day.ok().and_then(|day| time::Date::from_julian_day(day).ok());
        Date(date.unwrap_or(time::Date::MAX))
    }

    fn month_name(self) -> &'static str {
        MONTHS.get(usize::from(u8::from(self.0.month())) - 1).copied().unwrap_or("Jan")
    }
}

impl fmt::Display for Date {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}-{:04}", self.0.day(), self.month_name(), self.0.year())
    }
}

/// `date-time = DQUOTE date-day-fixed "-" date-month "-" date-year SP time SP zone DQUOTE`
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct DateTime {
    /// Seconds since 1970-01-01 UTC.
    #[n(0)] pub unix_seconds: i64,
    /// Minutes that local time is ahead of UTC.
    #[n(1)] pub zone_minutes: i16,
}

impl DateTime {
    /// A time in UTC.
    pub const fn utc(unix_seconds: i64) -> DateTime {
        DateTime { unix_seconds, zone_minutes: 0 }
    }

    /// Parses the text between the quotes, such as `17-Jul-1996 02:44:25 -0700`. A one-digit day
    /// may be padded with a space or a zero. A leap second maps to the preceding second.
    pub fn parse(text: &str) -> Option<DateTime> {
        let mut words = text.trim_start_matches(' ').split(' ');
        let date = words.next()?;
        let clock = words.next()?;
        let zone = words.next()?;
        if words.next().is_some() || !matches!(text.len(), 25 | 26) {
            return None;
        }
        let date = Date::parse(date)?;
        let mut parts = clock.split(':');
        let mut part =
            |max: u16| parts.next().filter(|p| p.len() == 2).and_then(digits).filter(|n| *n <= max);
        let hour = part(23)?;
        let minute = part(59)?;
        let second = part(60)?;
        let zone_minutes = zone_minutes(zone)?;
        if parts.next().is_some() {
            return None;
        }
        let local = i64::from(hour) * 3600 + i64::from(minute) * 60 + i64::from(second.min(59));
        let unix_seconds = date.days_since_epoch() * SECONDS_OF_DAY + local - i64::from(zone_minutes) * 60;
        Some(DateTime { unix_seconds, zone_minutes })
    }

    /// The day in the zone that was written.
    pub fn date(self) -> Date {
        Date::from_days(self.local_seconds().div_euclid(SECONDS_OF_DAY))
    }

    fn local_seconds(self) -> i64 {
        self.unix_seconds.saturating_add(i64::from(self.zone_minutes) * 60)
    }
}

/// Without the quotes.
impl fmt::Display for DateTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let date = self.date();
        let second = self.local_seconds().rem_euclid(SECONDS_OF_DAY);
        let hour = second / 3600;
        let minute = second / 60 % 60;
        let second = second % 60;
        let sign = if self.zone_minutes < 0 { '-' } else { '+' };
        let zone = self.zone_minutes.unsigned_abs();
        write!(f, "{:2}-{}-{:04} ", date.0.day(), date.month_name(), date.0.year())?;
        write!(f, "{hour:02}:{minute:02}:{second:02} {sign}{:02}{:02}", zone / 60, zone % 60)
    }
}

/// `zone = ("+" / "-") 4DIGIT`
fn zone_minutes(zone: &str) -> Option<i16> {
    let negative = zone.starts_with('-');
    let number = digits(zone.strip_prefix(['+', '-']).filter(|n| n.len() == 4)?)?;
    let minutes = i16::try_from(number / 100 * 60 + number % 100).ok()?;
    (number % 100 < 60).then_some(if negative { -minutes } else { minutes })
}

fn digits(text: &str) -> Option<u16> {
    let only = !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit());
    if only { text.parse().ok() } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_day_of_800_years_round_trips() {
        for days in -150_000..150_000 {
            let date = Date::from_days(days);
            assert_eq!(date.days_since_epoch(), days);
            let year = u16::try_from(date.0.year()).unwrap();
            assert_eq!(Date::new(year, date.0.month().into(), date.0.day()), Some(date));
        }
        assert_eq!(Date::from_days(0), Date::new(1970, 1, 1).unwrap());
        assert_eq!(Date::from_days(19_782), Date::new(2024, 2, 29).unwrap());
        assert_eq!(Date::from_days(i64::MIN).0.year(), 0);
        assert_eq!(Date::from_days(i64::MAX).0.year(), 9999);
    }

    #[test]
    fn times_are_read_and_printed() {
        let time = DateTime::parse("17-Jul-1996 02:44:25 -0700").unwrap();
        assert_eq!(time.unix_seconds, 837_596_665);
        assert_eq!(time.to_string(), "17-Jul-1996 02:44:25 -0700");
        assert_eq!(DateTime::utc(0).to_string(), " 1-Jan-1970 00:00:00 +0000");
        for text in [" 1-Jan-1970 00:00:00 +0000", "01-Jan-1970 00:00:60 +0001", "1-Jan-1970 00:00:00 +0000"]
        {
            assert!(DateTime::parse(text).is_some(), "{text}");
        }
        for text in [
            "",
            "17-Jul-1996 02:44:25",
            "17-Jul-1996 02:44:25 0700x",
            "17-Jul-1996 24:00:00 +0000",
            "31-Feb-1996 00:00:00 +0000",
            "17-Jul-1996 02:44:25 +07:0",
            "17-Jul-1996 +2:44:25 +0700",
            "17-Jul-1996 02:44:25 +0760",
            "00-Jul-1996 02:44:25 +0000",
        ] {
            assert_eq!(DateTime::parse(text), None, "{text}");
        }
    }

    #[test]
    fn invalid_dates_are_rejected() {
        assert_eq!(Date::parse("1-fEb-1994").unwrap().to_string(), "1-Feb-1994");
        for text in
            ["", "1-Feb", "1-Feb-94", "29-Feb-1994", "001-Feb-1994", "1-Fev-1994", "1-2-1994", "+1-Feb-1994"]
        {
            assert_eq!(Date::parse(text), None, "{text}");
        }
    }
}
