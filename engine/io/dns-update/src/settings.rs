//! The `[dns_update]` section of the settings.

use estafette_types::setting::{Kind, SettingValue};
use estafette_types::{OutOfRange, Secret, TimeSpan, check_range, settings};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// The algorithm of a TSIG key (RFC 8945 §6).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum KeyAlgorithm {
    /// HMAC with SHA-256.
    HmacSha256,
    /// HMAC with SHA-384.
    HmacSha384,
    /// HMAC with SHA-512.
    HmacSha512,
}

impl SettingValue for KeyAlgorithm {
    fn kind() -> Kind {
        Kind::Choice(&["hmac-sha256", "hmac-sha384", "hmac-sha512"])
    }
}

settings! {
    /// The publication of DNS records in the provider's zones (RFC 2136); see the guide "DNS updates".
    #[section("dns_update"), check(Settings::check_key)]
    pub struct Settings {
        /// The primary name server, as "host:port". The records of each proven domain whose zone it has are
        /// published there. If it is empty, nothing is written to the DNS.
        #[scope(Cluster), must_be("\"host:port\", or empty", |server| is_server(server))]
        pub server: String = String::new(),
        /// The name of the TSIG key (RFC 8945).
        #[scope(Cluster), must_be("a DNS name, or empty", |name| is_name(name))]
        pub key_name: String = String::new(),
        /// The algorithm of the key: "hmac-sha256", "hmac-sha384" or "hmac-sha512".
        #[scope(Cluster)]
        pub key_algorithm: KeyAlgorithm = KeyAlgorithm::HmacSha256,
        /// The secret of the key, in base64.
        #[scope(Cluster), must_be("in base64", |key| crate::decode_key(&key.0).is_some())]
        pub key: Secret = Secret::default(),
        /// A file that holds that secret. It takes precedence over `key`.
        #[scope(Node)]
        pub key_file: PathBuf = PathBuf::new(),
        /// The TTL of new records. A record that joins others takes their TTL.
        #[scope(Cluster), between(TimeSpan::seconds(1), TimeSpan::days(1))]
        pub ttl: TimeSpan = TimeSpan::hours(1),
        /// A name in one of the server's zones, such as "dkim.example.net", below which the DKIM keys of all
        /// domains are published. A domain then needs only two CNAME records, wherever its zone is.
        #[scope(Cluster), must_be("a DNS name, or empty", |name| is_name(name))]
        pub delegation_name: String = String::new(),
        /// The age at which a DKIM key is replaced, if the server can publish the next one. 0 means never.
        #[scope(Cluster), zero_or_between(TimeSpan::ZERO, TimeSpan::days(14), TimeSpan::MAX)]
        pub rotate_dkim_after: TimeSpan = TimeSpan::days(180),
        /// The interval at which the records of an unchanged domain are compared with its zone.
        #[scope(Cluster), at_least(TimeSpan::seconds(1))]
        pub check_interval: TimeSpan = TimeSpan::days(1),
    }
}

fn is_server(server: &str) -> bool {
    let is_address = |(host, port): (&str, &str)| !host.is_empty() && port.parse::<u16>().is_ok();
    server.is_empty() || server.rsplit_once(':').is_some_and(is_address)
}

fn is_name(name: &str) -> bool {
    name.is_empty() || crate::record::parse_name(name).is_ok()
}

impl Settings {
    fn check_key(&self) -> Result<(), OutOfRange> {
        let is_off = self.server.is_empty();
        let allowed = "set together with dns_update.server";
        check_range("dns_update.key_name", is_off || !self.key_name.is_empty(), allowed)?;
        check_range("dns_update.key", is_off || self.key.is_given(&self.key_file), allowed)
    }

    /// The name below which records are published for the zones of others, in lower case and without a
    /// final dot; `None` if there is none, or no server.
    pub fn delegation(&self) -> Option<String> {
        let name = self.delegation_name.trim_end_matches('.').to_ascii_lowercase();
        (!name.is_empty() && !self.server.is_empty()).then_some(name)
    }
}
