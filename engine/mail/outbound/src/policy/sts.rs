//! The formats of MTA-STS (RFC 8461): the TXT record, the policy file and its MX patterns.

use std::time::Duration;

/// The maximum size of a policy file in bytes (RFC 8461 §3.3).
pub const POLICY_BYTES_MAX: usize = 64 * 1024;
/// The maximum lifetime of a policy in seconds (RFC 8461 §3.2). Larger values are lowered.
const MAX_AGE_MAX: u64 = 31_557_600;
/// The maximum number of MX patterns. It bounds the memory of a cached policy.
const PATTERNS_MAX: usize = 64;
/// The maximum length of a host name in bytes.
const NAME_BYTES_MAX: usize = 253;
/// The maximum length of a policy ID (RFC 8461 §3.1).
const ID_BYTES_MAX: usize = 32;

/// What a sender does if a host fails the policy (RFC 8461 §5).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// It does not deliver to that host.
    Enforce,
    /// It delivers, and reports the failure.
    Testing,
    /// The domain has withdrawn its policy.
    None,
}

/// A policy (RFC 8461 §3.2).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Policy {
    /// The mode.
    pub mode: Mode,
    /// The permitted MX hosts in lower case, each a name or `*.` and a name.
    pub mx: Vec<String>,
    /// The time for which the policy may be cached.
    pub max_age: Duration,
}

/// A policy file has a required field that is missing or invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the field '{0}' is missing or invalid")]
pub struct InvalidField(&'static str);

/// Returns the policy ID from the TXT records at `_mta-sts`, or `None` unless exactly one of them
/// is an MTA-STS record, and that one is valid (RFC 8461 §3.1).
pub fn policy_id<'a>(records: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let mut found = records.into_iter().filter_map(|record| {
        let (version, fields) = record.split_once(';')?;
        (version.trim_ascii_end() == "v=STSv1").then_some(fields)
    });
    let fields = found.next()?;
    if found.next().is_some() {
        return None;
    }
    let id = fields.split(';').find_map(|field| field.trim_ascii().strip_prefix("id="))?;
    let is_valid = (1..=ID_BYTES_MAX).contains(&id.len()) && id.bytes().all(|b| b.is_ascii_alphanumeric());
    is_valid.then_some(id)
}

impl Policy {
    /// Parses a policy file. Lines may end in LF or CRLF. Unknown fields are ignored, and of a
    /// repeated field other than `mx` the first counts.
    ///
    /// # Errors
    /// [`InvalidField`] if `version`, `mode` or `max_age` is missing or invalid, or if a policy that
    /// is in force has no valid `mx`.
    pub fn parse(text: &str) -> Result<Policy, InvalidField> {
        let values = |wanted: &'static str| {
            let fields = text.trim_start_matches('\u{feff}').lines().filter_map(|line| line.split_once(':'));
            fields.filter(move |(name, _)| *name == wanted).map(|(_, value)| value.trim_ascii())
        };
        if values("version").next() != Some("STSv1") {
            return Err(InvalidField("version"));
        }
        let mode = match values("mode").next() {
            Some("enforce") => Mode::Enforce,
            Some("testing") => Mode::Testing,
            Some("none") => Mode::None,
            _ => return Err(InvalidField("mode")),
        };
        let digits = values("max_age").next().filter(|value| value.bytes().all(|b| b.is_ascii_digit()));
        let seconds: u64 = digits.and_then(|value| value.parse().ok()).ok_or(InvalidField("max_age"))?;
        // One malformed pattern matches no host, and must not void the whole policy.
        let mx: Vec<String> = values("mx").filter_map(pattern).take(PATTERNS_MAX + 1).collect();
        if mx.len() > PATTERNS_MAX || (mx.is_empty() && mode != Mode::None) {
            return Err(InvalidField("mx"));
        }
        Ok(Policy { mode, mx, max_age: Duration::from_secs(seconds.min(MAX_AGE_MAX)) })
    }

    /// Returns whether the policy lists `host`, a name without a final dot (RFC 8461 §4.1).
    pub fn permits(&self, host: &str) -> bool {
        self.mx.iter().any(|pattern| name_matches(pattern, host))
    }

    /// Returns the policy as the lines of a policy file.
    pub fn lines(&self) -> Vec<String> {
        let mode = match self.mode {
            Mode::Enforce => "enforce",
            Mode::Testing => "testing",
            Mode::None => "none",
        };
        let mut lines = vec!["version: STSv1".to_owned(), format!("mode: {mode}")];
        lines.extend(self.mx.iter().map(|pattern| format!("mx: {pattern}")));
        lines.push(format!("max_age: {}", self.max_age.as_secs()));
        lines
    }
}

fn pattern(value: &str) -> Option<String> {
    let value = value.strip_suffix('.').unwrap_or(value);
    let name = value.strip_prefix("*.").unwrap_or(value);
    let is_label = |label: &str| {
        !label.is_empty() && label.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-' || b == b'_')
    };
    (name.len() <= NAME_BYTES_MAX && name.split('.').all(is_label)).then(|| value.to_ascii_lowercase())
}

/// Compares a host name with a name whose whole first label may be `*`, which stands for one label.
pub(super) fn name_matches(pattern: &str, host: &str) -> bool {
    match (pattern.strip_prefix("*."), host.split_once('.')) {
        (Some(parent), Some((label, rest))) => !label.is_empty() && rest.eq_ignore_ascii_case(parent),
        (Some(_), None) => false,
        (None, _) => pattern.eq_ignore_ascii_case(host),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exactly_one_valid_record_gives_an_id() {
        assert_eq!(policy_id(["v=spf1 -all", "v=STSv1; id=20160831085700Z;"]), Some("20160831085700Z"));
        assert_eq!(policy_id(["v=STSv1 ;x=y;id=a; id=b"]), Some("a"));
        assert_eq!(policy_id(["v=STSv1; id=a", "v=STSv1; id=b"]), None);
        let long = format!("v=STSv1; id={}", "a".repeat(33));
        for record in ["v=STSv1", "v=STSv1; id=", "v=STSv1; id=a-b", "id=a; v=STSv1", "v=STSv10; id=a", &long]
        {
            assert_eq!(policy_id([record]), None, "{record}");
        }
    }

    #[test]
    fn policies_are_parsed_leniently() {
        let text = "version: STSv1\r\nmode:enforce \nnew: x\nmode: none\nmx: MX.example.com\n\
                    mx: .example.org\nmx: *.example.net\nmax_age: 9999999999";
        let policy = Policy::parse(text).unwrap();
        assert_eq!((policy.mode, policy.max_age.as_secs()), (Mode::Enforce, MAX_AGE_MAX));
        assert_eq!(policy.mx, ["mx.example.com", "*.example.net"]);
        assert_eq!(Policy::parse(&policy.lines().join("\n")), Ok(policy));
        assert_eq!(Policy::parse("version: STSv1\nmode: none\nmax_age: 0\n").unwrap().mode, Mode::None);
    }

    #[test]
    fn required_fields_are_checked() {
        let valid = "version: STSv1\nmode: testing\nmx: a.example\nmax_age: 60\n";
        for (old, new, field) in [
            ("STSv1", "STSv2", "version"),
            ("testing", "report", "mode"),
            ("a.example", "*", "mx"),
            ("60", "+60", "max_age"),
            ("max_age", "maxage", "max_age"),
        ] {
            assert_eq!(Policy::parse(&valid.replace(old, new)), Err(InvalidField(field)));
        }
    }

    #[test]
    fn a_wildcard_stands_for_one_label() {
        assert!(name_matches("*.example.com", "mail.Example.com"));
        for host in ["example.com", "a.b.example.com", "mailexample.com", ".example.com", "com"] {
            assert!(!name_matches("*.example.com", host), "{host}");
        }
    }
}
