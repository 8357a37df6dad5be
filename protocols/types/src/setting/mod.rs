//! The declaration of settings, and their value types: sizes, durations and listen addresses.
//!
//! Parsing bounds a [`Size`] by [`Size::MAX`] and a [`TimeSpan`] by [`TimeSpan::MAX`]. Both limits
//! are far below the range of `u64`, so callers can add such values to each other or to a clock
//! reading without overflow. A `TimeSpan` is a whole number of milliseconds, so only zero converts
//! to 0 ms.

mod current;
mod declaration;

pub use current::Current;
pub use declaration::{Declaration, Kind, Rules, Scope, Secret, Section, SettingValue, join_lines};

use bytesize::ByteSize;
use serde::{Deserialize, Deserializer, Serialize, de};
use std::fmt;
use std::marker::PhantomData;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::str::FromStr;
use std::time::Duration;

/// A setting whose value is outside its allowed range.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the setting '{key}' must be {allowed}")]
pub struct OutOfRange {
    /// The key with its section, such as `smtp.max_recipients`.
    pub key: &'static str,
    /// The allowed values, such as `at least 100`.
    pub allowed: String,
}

/// Checks one setting.
///
/// # Errors
/// [`OutOfRange`] unless `is_valid`.
pub fn check_range(key: &'static str, is_valid: bool, allowed: &str) -> Result<(), OutOfRange> {
    if is_valid { Ok(()) } else { Err(OutOfRange { key, allowed: allowed.to_owned() }) }
}

/// A number of bytes, written as `"256MiB"`, `"1.5G"` or a bare integer.
///
/// All units are powers of 1024, as in Dovecot, so `1M`, `1MB` and `1MiB` are equal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(into = "String")]
pub struct Size(u64);

impl Size {
    /// The largest size that parsing accepts.
    pub const MAX: Size = Size(1 << 50);

    /// The maximum number of decimals in a size with a unit.
    const DECIMALS_MAX: usize = 6;

    /// A size of `count` bytes.
    pub const fn from_bytes(count: u64) -> Size {
        Size(count)
    }

    /// A size of `count` KiB.
    pub const fn kib(count: u64) -> Size {
        Size(count.saturating_mul(1 << 10))
    }

    /// A size of `count` MiB.
    pub const fn mib(count: u64) -> Size {
        Size(count.saturating_mul(1 << 20))
    }

    /// A size of `count` GiB.
    pub const fn gib(count: u64) -> Size {
        Size(count.saturating_mul(1 << 30))
    }

    /// Returns the number of bytes.
    pub const fn bytes(self) -> u64 {
        self.0
    }

    /// Returns the number of bytes, saturating at `usize::MAX`.
    pub fn as_usize(self) -> usize {
        usize::try_from(self.0).unwrap_or(usize::MAX)
    }
}

impl FromStr for Size {
    type Err = String;

    fn from_str(text: &str) -> Result<Size, String> {
        let invalid = || format!("'{text}' is not a size; write \"500MiB\", \"3GiB\" or a number of bytes");
        let unit = text.trim_start_matches(|c: char| c.is_ascii_digit() || c == '.');
        let number = text.strip_suffix(unit).unwrap_or_default();
        // The library reads `G` and `GB` as powers of 1000, so it only ever sees binary units.
        let (unit, decimals_max) = match unit.trim().to_ascii_lowercase().as_bytes() {
            [] | [b'b'] => ("B".to_owned(), 0),
            [prefix] | [prefix, b'b'] | [prefix, b'i', b'b'] if b"kmgt".contains(prefix) => {
                (format!("{}iB", char::from(*prefix)), Size::DECIMALS_MAX)
            }
            _ => return Err(invalid()),
        };
        if number.split_once('.').is_some_and(|(_, decimals)| decimals.len() > decimals_max) {
            return Err(invalid());
        }
        // The library saturates on overflow.
        let size = Size(format!("{number}{unit}").parse::<ByteSize>().map_err(|_| invalid())?.as_u64());
        if size > Size::MAX {
            return Err(format!("'{text}' is too large; the maximum is {}", Size::MAX));
        }
        Ok(size)
    }
}

impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let units = [(1 << 40, "TiB"), (1 << 30, "GiB"), (1 << 20, "MiB"), (1 << 10, "KiB")];
        write_exact(f, self.0, &units, "B")
    }
}

impl From<Size> for String {
    fn from(size: Size) -> String {
        size.to_string()
    }
}

impl<'de> Deserialize<'de> for Size {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Size, D::Error> {
        deserializer.deserialize_any(TextOrInteger("a size such as \"256MiB\"", PhantomData))
    }
}

/// A duration in whole milliseconds, written as `"500ms"`, `"5d"` or `"1h 30m"`. Only 0 needs no
/// unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(into = "String")]
pub struct TimeSpan(u64);

impl TimeSpan {
    /// The duration 0, which disables some features.
    pub const ZERO: TimeSpan = TimeSpan(0);

    /// The longest duration that parsing accepts.
    pub const MAX: TimeSpan = TimeSpan::days(3650);

    /// A duration of `count` milliseconds.
    pub const fn from_millis(count: u64) -> TimeSpan {
        TimeSpan(count)
    }

    /// A duration of `count` seconds.
    pub const fn seconds(count: u64) -> TimeSpan {
        TimeSpan(count.saturating_mul(1000))
    }

    /// A duration of `count` minutes.
    pub const fn minutes(count: u64) -> TimeSpan {
        TimeSpan(count.saturating_mul(60_000))
    }

    /// A duration of `count` hours.
    pub const fn hours(count: u64) -> TimeSpan {
        TimeSpan(count.saturating_mul(3_600_000))
    }

    /// A duration of `count` days of 24 hours.
    pub const fn days(count: u64) -> TimeSpan {
        TimeSpan(count.saturating_mul(86_400_000))
    }

    /// Returns the value as a [`Duration`].
    pub const fn get(self) -> Duration {
        Duration::from_millis(self.0)
    }

    /// Returns the number of milliseconds.
    pub const fn millis(self) -> u64 {
        self.0
    }
}

impl FromStr for TimeSpan {
    type Err = String;

    fn from_str(text: &str) -> Result<TimeSpan, String> {
        match text.parse::<u64>() {
            Ok(0) => return Ok(TimeSpan::ZERO),
            Ok(n) => {
                return Err(format!(
                    "the duration {n} needs a unit; write \"{n}ms\", \"{n}s\", \"{n}m\", \"{n}h\" or \"{n}d\""
                ));
            }
            Err(_) => {}
        }
        let too_long = || format!("'{text}' is too long; the maximum is {}", TimeSpan::MAX);
        let duration = humantime::parse_duration(text).map_err(|error| match error {
            humantime::DurationError::NumberOverflow => too_long(),
            _ => format!("'{text}' is not a duration; write \"500ms\", \"30s\", \"15m\", \"2h\" or \"5d\""),
        })?;
        if !duration.subsec_nanos().is_multiple_of(1_000_000) {
            return Err(format!("'{text}' is not a whole number of milliseconds"));
        }
        let span = u64::try_from(duration.as_millis()).ok().map(TimeSpan);
        span.filter(|span| *span <= TimeSpan::MAX).ok_or_else(too_long)
    }
}

impl fmt::Display for TimeSpan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_exact(f, self.0, &[(86_400_000, "d"), (3_600_000, "h"), (60_000, "m"), (1000, "s")], "ms")
    }
}

impl From<TimeSpan> for String {
    fn from(span: TimeSpan) -> String {
        span.to_string()
    }
}

impl<'de> Deserialize<'de> for TimeSpan {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<TimeSpan, D::Error> {
        deserializer.deserialize_any(TextOrInteger("a duration such as \"30s\"", PhantomData))
    }
}

/// Writes `value` in the first of `units` that divides it, or else in the base unit. Unlike the
/// libraries' formats, this never rounds, so the text parses back to the same value.
fn write_exact(f: &mut fmt::Formatter<'_>, value: u64, units: &[(u64, &str)], base: &str) -> fmt::Result {
    match units.iter().find(|(factor, _)| value > 0 && value.is_multiple_of(*factor)) {
        Some((factor, unit)) => write!(f, "{}{unit}", value / factor),
        None => write!(f, "{value}{base}"),
    }
}

/// Deserializes a string or an integer through [`FromStr`]. The text describes the expected value.
struct TextOrInteger<T>(&'static str, PhantomData<T>);

impl<T: FromStr<Err = String>> de::Visitor<'_> for TextOrInteger<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0)
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<T, E> {
        text.parse().map_err(E::custom)
    }

    fn visit_i64<E: de::Error>(self, number: i64) -> Result<T, E> {
        self.visit_str(&number.to_string())
    }

    fn visit_u64<E: de::Error>(self, number: u64) -> Result<T, E> {
        self.visit_str(&number.to_string())
    }
}

/// An address to listen on: `*:25` (all addresses), `127.0.0.1:25`, `[::1]:25`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Endpoint {
    /// `None` for all addresses, IPv4 and IPv6.
    pub address: Option<IpAddr>,
    /// 0 for any free port.
    pub port: u16,
}

impl TryFrom<String> for Endpoint {
    type Error = String;
    fn try_from(text: String) -> Result<Endpoint, String> {
        if let Some(port) = text.strip_prefix("*:").and_then(|port| port.parse().ok()) {
            return Ok(Endpoint { address: None, port });
        }
        match text.parse::<SocketAddr>() {
            Ok(socket) => Ok(Endpoint { address: Some(socket.ip()), port: socket.port() }),
            Err(_) => {
                Err(format!("'{text}' is not a listen address; write '*:25', '192.0.2.1:25' or '[::1]:25'"))
            }
        }
    }
}

impl From<Endpoint> for String {
    fn from(endpoint: Endpoint) -> String {
        match endpoint.address {
            None => format!("*:{}", endpoint.port),
            Some(address) => SocketAddr::new(address, endpoint.port).to_string(),
        }
    }
}

impl Endpoint {
    /// `port` on all addresses.
    pub const fn all(port: u16) -> Endpoint {
        Endpoint { address: None, port }
    }

    /// `port` on 127.0.0.1.
    pub const fn loopback(port: u16) -> Endpoint {
        Endpoint { address: Some(IpAddr::V4(Ipv4Addr::LOCALHOST)), port }
    }

    /// Returns the socket addresses to try in order, until one can be bound.
    pub fn candidates(self) -> Vec<SocketAddr> {
        match self.address {
            Some(address) => vec![SocketAddr::new(address, self.port)],
            None => vec![
                SocketAddr::new(Ipv6Addr::UNSPECIFIED.into(), self.port),
                SocketAddr::new(Ipv4Addr::UNSPECIFIED.into(), self.port),
            ],
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_round_trip_in_their_largest_exact_unit() {
        for (text, bytes) in [("0B", 0), ("1025B", 1025), ("1536KiB", 3 << 19), ("1024TiB", 1 << 50)] {
            assert_eq!(text.parse(), Ok(Size(bytes)));
            assert_eq!(Size(bytes).to_string(), text);
        }
        for text in ["1025TiB", "18446744073709551616", "99999999999T"] {
            assert!(text.parse::<Size>().unwrap_err().contains("maximum is 1024TiB"), "{text}");
        }
    }

    #[test]
    fn durations_round_trip_in_their_largest_exact_unit() {
        for (text, ms) in [("0ms", 0), ("1500ms", 1500), ("90m", 5_400_000), ("3650d", 315_360_000_000)] {
            assert_eq!(text.parse(), Ok(TimeSpan(ms)));
            assert_eq!(TimeSpan(ms).to_string(), text);
        }
        assert_eq!("1h 30m".parse(), Ok(TimeSpan::minutes(90)));
        assert_eq!("0".parse(), Ok(TimeSpan::ZERO));
    }

    #[test]
    fn invalid_durations_are_explained() {
        for (text, expected) in [
            ("30", "write \"30ms\", \"30s\""),
            ("-1", "not a duration"),
            ("soon", "not a duration"),
            ("500us", "whole number of milliseconds"),
            ("3651d", "maximum is 3650d"),
            ("18446744073709551615s", "maximum is 3650d"),
            ("18446744073709551615d", "maximum is 3650d"),
        ] {
            let error = text.parse::<TimeSpan>().unwrap_err();
            assert!(error.contains(expected), "{text}: {error}");
        }
    }
}
