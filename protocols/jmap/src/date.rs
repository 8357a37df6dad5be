//! The types `Date` and `UTCDate` (RFC 8620 §1.4).

use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

/// The first and the last second that have a year of four digits.
const SECONDS: (i64, i64) = (-62_167_219_200, 253_402_300_799);

/// Parses a date with any UTC offset.
pub fn parse(text: &str) -> Option<OffsetDateTime> {
    OffsetDateTime::parse(text, &Rfc3339).ok()
}

/// Parses a date into ms since 1970.
pub fn parse_ms(text: &str) -> Option<i64> {
    parse(text).map(|date| date.unix_timestamp() * 1000 + i64::from(date.millisecond()))
}

/// Formats a date with its own offset; `None` if RFC 3339 cannot express it.
pub fn format(date: OffsetDateTime) -> Option<String> {
    date.format(&Rfc3339).ok()
}

/// Formats ms since 1970 as a `UTCDate` of whole seconds.
pub fn utc(time_ms: impl TryInto<i64>) -> String {
    let seconds = time_ms.try_into().unwrap_or(i64::MAX).div_euclid(1000).clamp(SECONDS.0, SECONDS.1);
    OffsetDateTime::from_unix_timestamp(seconds).ok().and_then(format).unwrap_or_default()
}
