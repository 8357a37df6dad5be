//! Parsers for argument values: sizes, quotas, limits, durations and booleans.

use estafette_api_types::{NamedQuota, Quota};
use estafette_types::Size;
use std::str::FromStr;

/// Parses a size such as `500M`, `1.5GiB` or `1024` into bytes. All units are powers of 1024.
pub(crate) fn size(text: &str) -> Result<u64, String> {
    text.parse().map(Size::bytes)
}

/// Parses a size into KiB, rounding up.
pub(crate) fn kibibytes(text: &str) -> Result<u32, String> {
    u32::try_from(size(text)?.div_ceil(1024)).map_err(|_| format!("'{text}' is too large"))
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

/// An amount, where `None` means the default.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Choice(pub(crate) Option<u64>);

fn choice<E>(text: &str, parse: fn(&str) -> Result<u64, E>) -> Result<Choice, E> {
    (!text.eq_ignore_ascii_case("default")).then(|| parse(text)).transpose().map(Choice)
}

/// Parses a size or `default`.
pub(crate) fn size_or_default(text: &str) -> Result<Choice, String> {
    choice(text, size)
}

/// Parses a number or `default`.
pub(crate) fn count_or_default(text: &str) -> Result<Choice, std::num::ParseIntError> {
    choice(text, u64::from_str)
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

/// Parses a number of days, or a duration with a unit, into milliseconds.
pub(crate) fn lifetime(text: &str) -> Result<u64, humantime::DurationError> {
    duration_ms(text, 86_400_000)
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
