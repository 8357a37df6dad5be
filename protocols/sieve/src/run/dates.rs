//! Extracts date parts for the `date` and `currentdate` tests (RFC 5260).

use crate::script::{DatePart, Zone};
use time::format_description::well_known::{Rfc2822, Rfc3339};
use time::{OffsetDateTime, UtcOffset};

/// The Modified Julian Day of 1970-01-01.
const MODIFIED_JULIAN_DAY_OF_1970: i64 = 40_587;
const DAY_SECONDS: i64 = 24 * 3600;

/// Formats a part of the current time.
pub(super) fn now(now_ms: u64, zone: Zone, part: DatePart) -> Option<String> {
    let seconds = i64::try_from(now_ms / 1000).ok()?;
    shown(OffsetDateTime::from_unix_timestamp(seconds).ok()?, zone, part)
}

/// Formats a part of the date in a header value. If the value contains a semicolon, as in
/// `Received`, the date follows the last one.
pub(super) fn of_field(value: &str, zone: Zone, part: DatePart) -> Option<String> {
    let date = value.rsplit_once(';').map_or(value, |(_, date)| date);
    shown(estafette_mime::date::parse(date.as_bytes())?, zone, part)
}

fn shown(date: OffsetDateTime, zone: Zone, part: DatePart) -> Option<String> {
    let offset = match zone {
        Zone::Local => UtcOffset::UTC,
        Zone::Original => date.offset(),
        Zone::Fixed(minutes) => UtcOffset::from_whole_seconds(i32::from(minutes) * 60).ok()?,
    };
    let date = date.checked_to_offset(offset)?;
    let year = date.year();
    let month = u8::from(date.month());
    let day = date.day();
    let hour = date.hour();
    let minute = date.minute();
    let second = date.second();
    Some(match part {
        DatePart::Year => format!("{year:04}"),
        DatePart::Month => format!("{month:02}"),
        DatePart::Day => format!("{day:02}"),
        DatePart::Date => format!("{year:04}-{month:02}-{day:02}"),
        DatePart::Julian => {
            let local = date.unix_timestamp().checked_add(i64::from(offset.whole_seconds()))?;
            (local.div_euclid(DAY_SECONDS) + MODIFIED_JULIAN_DAY_OF_1970).to_string()
        }
        DatePart::Hour => format!("{hour:02}"),
        DatePart::Minute => format!("{minute:02}"),
        DatePart::Second => format!("{second:02}"),
        DatePart::Time => format!("{hour:02}:{minute:02}:{second:02}"),
        DatePart::Iso8601 => date.format(&Rfc3339).ok()?,
        DatePart::Std11 => date.format(&Rfc2822).ok()?,
        DatePart::Zone => {
            let minutes = offset.whole_minutes();
            let sign = if minutes < 0 { '-' } else { '+' };
            format!("{sign}{:02}{:02}", minutes.unsigned_abs() / 60, minutes.unsigned_abs() % 60)
        }
        DatePart::Weekday => date.weekday().number_days_from_sunday().to_string(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_of_a_date() {
        let field = "from a by b; Fri, 15 Jan 2027 23:30:05 -0100 (AZOT)";
        let part = |zone, part| of_field(field, zone, part).unwrap();
        for (zone, wanted, text) in [
            (Zone::Local, DatePart::Date, "2027-01-16"),
            (Zone::Original, DatePart::Date, "2027-01-15"),
            (Zone::Fixed(90), DatePart::Time, "02:00:05"),
            (Zone::Fixed(90), DatePart::Zone, "+0130"),
            (Zone::Original, DatePart::Zone, "-0100"),
            (Zone::Local, DatePart::Weekday, "6"),
            (Zone::Local, DatePart::Julian, "61421"),
            (Zone::Original, DatePart::Julian, "61420"),
            (Zone::Original, DatePart::Iso8601, "2027-01-15T23:30:05-01:00"),
            (Zone::Original, DatePart::Std11, "Fri, 15 Jan 2027 23:30:05 -0100"),
        ] {
            assert_eq!(part(zone, wanted), text, "{wanted:?}");
        }
        assert_eq!(of_field("soon", Zone::Local, DatePart::Year), None);
        assert_eq!(now(1_800_000_000_000, Zone::Local, DatePart::Hour).as_deref(), Some("08"));
    }
}
