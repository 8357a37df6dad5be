//! Parses the date of a `Date` or `Received` header (RFC 5322 §3.3, obsolete forms in §4.3).
//!
//! The calendar day is read leniently, because real mail has forms such as `4-September-2002`. The
//! time of day and the zone must be valid. A day that does not exist is never accepted, and the day
//! of the week is ignored. At most [`DATE_MAX_BYTES`] of a value are examined.

use time::format_description::well_known::Rfc2822;
use time::{Date, Month, OffsetDateTime};

/// The number of bytes of a header value that are searched for a date.
pub const DATE_MAX_BYTES: usize = 1024;

const MONTHS: [&str; 12] =
    ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

/// Returns the calendar day as the sender wrote it, disregarding the time and the zone, which may
/// be missing. IMAP compares this day in `SENTON` (RFC 9051 §6.4.4).
///
/// Returns `None` if the value does not begin with a valid day.
pub fn parse_day(value: &[u8]) -> Option<Date> {
    split_day(&without_comments(value)).map(|(day, _)| day)
}

/// Returns the date and time with the sender's UTC offset. Text after the zone is ignored.
///
/// Returns `None` if the day, the time or the zone is missing or invalid.
pub fn parse(value: &[u8]) -> Option<OffsetDateTime> {
    let text = without_comments(value);
    let (day, rest) = split_day(&text)?;
    let zone_start = rest.find(|c: char| !c.is_ascii_digit() && !matches!(c, ':' | ' '))?;
    let (clock, zone) = rest.split_at_checked(zone_start)?;
    let zone = zone.split(' ').next()?;
    let month = MONTHS.get(usize::from(u8::from(day.month())) - 1)?;
    // The `time` crate knows the obsolete zone names and leap seconds, but needs a regular day.
    let regular = format!("{:02} {month} {:04} {} {zone}", day.day(), day.year(), clock.trim());
    let time = OffsetDateTime::parse(&regular, &Rfc2822).ok()?;
    // time 0.3.55 applies the sign to the hours only, so it reads `-0030` as `+0030`.
    let lost_sign = zone.starts_with('-') && time.offset().is_positive();
    Some(if lost_sign { time.replace_offset(-time.offset()) } else { time })
}

/// Reads day, month and year, and returns the text that follows the year.
fn split_day(text: &str) -> Option<(Date, &str)> {
    let (mut day, mut rest) = next_word(text)?;
    while !day.starts_with(|c: char| c.is_ascii_digit()) {
        (day, rest) = next_word(rest)?;
    }
    let (month, rest) = next_word(rest)?;
    let (year, rest) = next_word(rest)?;
    let name = month.get(..3)?;
    let (_, month) = MONTHS.iter().zip(1_u8..).find(|(known, _)| known.eq_ignore_ascii_case(name))?;
    // RFC 5322 §4.3 defines years of two and three digits.
    let year: u16 = match (year.len(), year.parse().ok()?) {
        (4, year) => year,
        (2, year @ 0..50) => 2000 + year,
        (2 | 3, year) => 1900 + year,
        _ => return None,
    };
    let date = Date::from_calendar_date(year.into(), Month::try_from(month).ok()?, day.parse().ok()?);
    Some((date.ok()?, rest))
}

/// Splits off the first word. Returns `None` if only separators are left.
fn next_word(text: &str) -> Option<(&str, &str)> {
    const SEPARATORS: [char; 3] = [' ', ',', '-'];
    let text = text.trim_start_matches(SEPARATORS);
    let end = text.find(SEPARATORS).unwrap_or(text.len());
    text.split_at_checked(end).filter(|(word, _)| !word.is_empty())
}

/// Replaces comments and white space by spaces, and drops bytes that are not ASCII.
fn without_comments(value: &[u8]) -> String {
    let mut depth = 0_usize;
    let mut text = String::with_capacity(value.len().min(DATE_MAX_BYTES));
    for &byte in value.iter().take(DATE_MAX_BYTES) {
        match byte {
            b'(' => depth += 1,
            b')' if depth > 0 => {
                depth -= 1;
                text.push(' ');
            }
            _ if depth > 0 || !byte.is_ascii() => {}
            _ if byte.is_ascii_whitespace() => text.push(' '),
            _ => text.push(char::from(byte)),
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use time::UtcOffset;
    use time::macros::{date, datetime};

    #[test]
    fn days_are_read_as_written() {
        for text in [
            " Wed, 04 Sep 2002 23:59:59 -1200",
            "4 Sep 2002 00:00:00 +1400 (a zone)",
            "(so)Wed,(it)4(is)sep(now)02 10:00 GMT",
            "Wednesday, 4-September-2002",
            "Wed, 4 Sep 102 10:00:00 GMT",
        ] {
            assert_eq!(parse_day(text.as_bytes()), Some(date!(2002 - 09 - 04)), "{text}");
        }
        assert_eq!(parse_day(b"1 Jan 70"), Some(date!(1970 - 01 - 01)));
    }

    #[test]
    fn invalid_days_are_rejected() {
        for text in [
            "",
            "Wed,",
            "Wed, 31 Feb 2002",
            "4 Sap 2002",
            "4 Sep",
            "4 Sep 20021",
            "99999 Sep 2002",
            "((((",
            "2002-09-04",
        ] {
            assert_eq!(parse_day(text.as_bytes()), None, "{text}");
        }
        assert_eq!(parse_day(&[0xFF; 5000]), None);
        assert_eq!(parse_day(&vec![b'('; 5000]), None);
    }

    #[test]
    fn times_keep_their_offset() {
        let half_hour_west = UtcOffset::from_whole_seconds(-1800).unwrap();
        for (text, expected) in [
            ("Fri, 15 Jan 2027 23:30:05 -0100 (AZOT)", datetime!(2027-01-15 23:30:05 -1)),
            ("Fri, 15 Jan 2027\r\n\t23:30:05 +0100 CET", datetime!(2027-01-15 23:30:05 +1)),
            ("15 Jan 2027 23:30 -0030", datetime!(2027-01-15 23:30 UTC).replace_offset(half_hour_west)),
            ("15 Jan 27 23:30 EST", datetime!(2027-01-15 23:30 -5)),
            ("15-January-2027 (local) 23:30 GMT", datetime!(2027-01-15 23:30 UTC)),
        ] {
            let found = parse(text.as_bytes()).map(|time| (time, time.offset()));
            assert_eq!(found, Some((expected, expected.offset())), "{text}");
        }
    }

    #[test]
    fn an_invalid_time_leaves_the_day_readable() {
        for text in ["15 Jan 2027", "15 Jan 2027 23:30:05", "15 Jan 2027 25:00 +0000", "15 Jan 2027 10:00 +1"]
        {
            assert_eq!(parse(text.as_bytes()), None, "{text}");
            assert_eq!(parse_day(text.as_bytes()), Some(date!(2027 - 01 - 15)), "{text}");
        }
    }

    proptest! {
        #[test]
        fn formatted_dates_are_read_back(seconds in 0_i64..10_000_000_000, minutes in -840_i32..=840) {
            let offset = UtcOffset::from_whole_seconds(minutes * 60).unwrap();
            let time = OffsetDateTime::from_unix_timestamp(seconds).unwrap().to_offset(offset);
            let text = time.format(&Rfc2822).unwrap();
            prop_assert_eq!(parse(text.as_bytes()), Some(time));
            prop_assert_eq!(parse_day(text.as_bytes()), Some(time.date()));
        }
    }
}
