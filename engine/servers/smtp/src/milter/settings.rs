//! The `[[smtp.milters]]` tables of the settings.

use estafette_types::{OutOfRange, TimeSpan, check_range};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

const NAME_MAX_BYTES: usize = 40;
/// The most time for all milters together. A client waits ten minutes (RFC 5321 §4.5.3.2.6).
const TIMEOUTS_MAX_MS: u64 = 5 * 60 * 1000;

/// The fate of a message whose milter has failed, as in Postfix's `milter_default_action`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum DefaultAction {
    Accept,
    Tempfail,
    Reject,
    Quarantine,
}

/// An external filter that speaks the milter protocol. The example settings describe the fields.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Milter {
    pub(super) name: String,
    pub(super) address: String,
    pub(super) timeout: TimeSpan,
    pub(super) default_action: DefaultAction,
    pub(super) incoming: bool,
    pub(super) submitted: bool,
}

impl Default for Milter {
    fn default() -> Self {
        Milter {
            name: String::new(),
            address: String::new(),
            timeout: TimeSpan::seconds(30),
            default_action: DefaultAction::Tempfail,
            incoming: true,
            submitted: true,
        }
    }
}

impl Milter {
    pub(crate) fn validate_all(milters: &[Milter]) -> Result<(), OutOfRange> {
        let mut names = BTreeSet::new();
        let mut total_ms = 0_u64;
        for Milter { name, address, timeout, .. } in milters {
            let is_word = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
            let is_name = is_word && (1..=NAME_MAX_BYTES).contains(&name.len()) && names.insert(name);
            check_range("smtp.milters.name", is_name, "a unique word of at most 40 characters")?;
            let is_host = |host: &str| !host.is_empty() && (host.starts_with('[') || !host.contains(':'));
            let is_tcp = |(host, port): (&str, &str)| is_host(host) && port.parse::<u16>().is_ok();
            let is_address = address.starts_with('/') || address.rsplit_once(':').is_some_and(is_tcp);
            check_range("smtp.milters.address", is_address, "an absolute path, or \"host:port\"")?;
            total_ms = total_ms.saturating_add(timeout.millis());
            let is_timely = *timeout > TimeSpan::ZERO && total_ms <= TIMEOUTS_MAX_MS;
            check_range(
                "smtp.milters.timeout",
                is_timely,
                "above 0, and at most 5m for all milters together",
            )?;
        }
        Ok(())
    }
}
