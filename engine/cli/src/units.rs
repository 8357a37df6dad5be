//! Parsers for argument values: sizes, quotas, limits, durations and booleans.

use bytesize::ByteSize;
use estafette_api_types::{NamedQuota, Quota};
use std::str::FromStr;

/// The maximum number of decimals in a size.
const DECIMALS_MAX: usize = 6;

/// Parses a size such as `500M`, `1.5GiB` or `1024` into bytes.
///
/// All units are powers of 1024, as in Dovecot, whereas `bytesize` reads `G` and `GB` as powers of
/// 1000. The unit is therefore rewritten before the library sees it.
pub(crate) fn size(text: &str) -> Result<u64, String> {
    let invalid = || format!("'{text}' is not a size; write 500M, 3G or a number of bytes");
    let unit = text.trim_start_matches(|c: char| c.is_ascii_digit() || c == '.');
    let number = text.strip_suffix(unit).unwrap_or_default();
    let (unit, decimals_max) = match unit.trim().to_ascii_lowercase().as_bytes() {
        [] | [b'b'] => ("B".to_owned(), 0),
        [prefix] | [prefix, b'b'] | [prefix, b'i', b'b'] if b"kmgt".contains(prefix) => {
            (format!("{}iB", char::from(*prefix)), DECIMALS_MAX)
        }
        _ => return Err(invalid()),
    };
    if number.split_once('.').is_some_and(|(_, decimals)| decimals.len() > decimals_max) {
        return Err(invalid());
    }
    let size = format!("{number}{unit}").parse::<ByteSize>().map_err(|_| invalid())?.as_u64();
    // The library saturates on overflow.
    if size == u64::MAX { Err(invalid()) } else { Ok(size) }
}

/// Parses a size, `default` or `unlimited`.
pub(crate) fn quota(text: &str) -> Result<Quota, String> {
    match text.to_ascii_lowercase().as_str() {
        "default" => Ok(Quota::Named(NamedQuota::Default)),
        "unlimited" => Ok(Quota::Named(NamedQuota::Unlimited)),
        _ => size(text).map(Quota::Bytes).map_err(|error| format!("{error}, or 'default' or 'unlimited'")),
    }
}

/// A limit, where `None` means unlimited.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Limit<T>(pub(crate) Option<T>);

fn limit<T, E>(text: &str, parse: fn(&str) -> Result<T, E>) -> Result<Limit<T>, E> {
    (!text.eq_ignore_ascii_case("unlimited")).then(|| parse(text)).transpose().map(Limit)
}

/// Parses a size or `unlimited`.
pub(crate) fn size_limit(text: &str) -> Result<Limit<u64>, String> {
    limit(text, size)
}

/// Parses a number or `unlimited`.
pub(crate) fn count_limit(text: &str) -> Result<Limit<u32>, std::num::ParseIntError> {
    limit(text, u32::from_str)
}

/// Parses a duration such as `90s` or `2days` into milliseconds. A bare number counts `unit_ms`.
fn duration_ms(text: &str, unit_ms: u64) -> Result<u64, humantime::DurationError> {
    match text.parse::<u64>() {
        Ok(count) => Ok(count.saturating_mul(unit_ms)),
        Err(_) => Ok(u64::try_from(humantime::parse_duration(text)?.as_millis()).unwrap_or(u64::MAX)),
    }
}

/// Parses a number of minutes, or a duration with a unit, into milliseconds.
pub(crate) fn minutes(text: &str) -> Result<u64, humantime::DurationError> {
    duration_ms(text, 60_000)
}

/// Parses a number of hours, or a duration with a unit, into milliseconds.
pub(crate) fn hours(text: &str) -> Result<u64, humantime::DurationError> {
    duration_ms(text, 3_600_000)
}

pub(crate) fn yes_or_no(text: &str) -> Result<bool, &'static str> {
    match text {
        "yes" => Ok(true),
        "no" => Ok(false),
        _ => Err("expected yes or no"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_are_read_as_written() {
        for (text, expected) in [
            ("0", 0),
            ("17", 17),
            ("1k", 1024),
            ("1.5M", 1_572_864),
            ("2G", 2 << 30),
            ("3GiB", 3 << 30),
            ("2 tb", 2 << 40),
            ("10B", 10),
        ] {
            assert_eq!(size(text), Ok(expected), "{text}");
        }
        for text in ["", "G", "-1", "1.5", "1x", "1..5G", "99999999999T", "1.1234567G", "1e9"] {
            assert!(size(text).is_err(), "{text}");
        }
        assert_eq!(count_limit("Unlimited"), Ok(Limit(None)));
        assert_eq!(quota("default"), Ok(Quota::Named(NamedQuota::Default)));
    }

    #[test]
    fn a_bare_number_has_the_unit_of_its_option() {
        assert_eq!((minutes("2"), hours("2"), hours("90s")), (Ok(120_000), Ok(7_200_000), Ok(90_000)));
        assert!(minutes("soon").is_err() && minutes("-1").is_err());
    }
}
