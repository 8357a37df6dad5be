//! The `[[smtp.milters]]` tables of the settings.

use estafette_types::setting::{Kind, SettingValue};
use estafette_types::{OutOfRange, TimeSpan, check_range, settings};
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

settings! {
    /// An external filter that speaks the milter protocol. Repeat the table for each. They see a message
    /// in this order. The name and the address are examples.
    #[section("smtp.milters")]
    pub struct Milter {
        /// The name in traces, logs and metrics.
        #[scope(Node), example("rspamd")]
        pub(super) name: String = String::new(),
        /// The path of the milter's socket, or "host:port".
        #[scope(Node), example("127.0.0.1:11332")]
        pub(super) address: String = String::new(),
        /// The time limit for one message. Maximum: 5m for all milters together.
        #[scope(Node)]
        pub(super) timeout: TimeSpan = TimeSpan::seconds(30),
        /// The action if the milter fails or times out: "tempfail", "accept", "reject" or "quarantine".
        #[scope(Node)]
        pub(super) default_action: DefaultAction = DefaultAction::Tempfail,
        /// Whether the milter sees mail from other servers. LMTP counts only with `filter.lmtp`.
        #[scope(Node)]
        pub(super) incoming: bool = true,
        /// Whether the milter sees the mail that users send.
        #[scope(Node)]
        pub(super) submitted: bool = true,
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

impl SettingValue for DefaultAction {
    fn kind() -> Kind {
        Kind::Choice(&["accept", "tempfail", "reject", "quarantine"])
    }
}
