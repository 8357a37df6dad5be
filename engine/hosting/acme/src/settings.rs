//! The `[acme]` section of the settings.

use estafette_types::setting::{Kind, SettingValue};
use estafette_types::{Address, Domain, OutOfRange, Secret, check_range, settings};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// The most names that `acme.names` may list.
const NAMES_MAX: usize = 100;

/// How the server proves to the CA that it controls a name.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum ChallengeKind {
    /// In a TLS handshake on port 443 (RFC 8737).
    #[default]
    #[serde(rename = "tls-alpn-01")]
    TlsAlpn,
    /// In an HTTP response on port 80 (RFC 8555 §8.3).
    #[serde(rename = "http-01")]
    Http,
    /// A TXT record, which the server publishes by RFC 2136 (RFC 8555 §8.4).
    #[serde(rename = "dns-01")]
    Dns,
}

settings! {
    /// Certificates by ACME (RFC 8555). They are stored in the directory, so every node serves them.
    #[section("acme"), check(Settings::check_binding)]
    pub struct Settings {
        /// Whether certificates are ordered. Enabling this accepts the terms of service of the CA.
        #[scope(Cluster)]
        pub enabled: bool = false,
        /// The URL of the CA's ACME directory. For a private CA, also set `egress.ca`.
        #[scope(Cluster), must_be("an https URL", |url| is_https_url(url))]
        pub directory: String = "https://acme-v02.api.letsencrypt.org/directory".to_owned(),
        /// The email address that is given to the CA when the account is created. May be empty.
        #[scope(Cluster),
            must_be("an email address, or empty", |to| to.is_empty() || Address::parse(to).is_ok())]
        pub contact: String = String::new(),
        /// The type of challenge: "tls-alpn-01", which the CA sends to port 443 (`listen.https`),
        /// "http-01", which it sends to port 80 (`listen.http_public`), or "dns-01", which needs
        /// `[dns_update]`. With "dns-01", a name whose record cannot be published uses "tls-alpn-01".
        #[scope(Cluster)]
        pub challenge: ChallengeKind = ChallengeKind::default(),
        /// The server's own host names. If empty: `node.hostname`, `public.hostname` and `public.mx`.
        #[scope(Cluster),
            must_be("a list of at most 100 host names without wildcards", |names| are_hosts(names))]
        pub names: Vec<String> = Vec::new(),
        /// Whether to order certificates for mta-sts, autoconfig and autodiscover in each hosted domain,
        /// once these names point at the server. A domain that takes OAuth tokens also has ua-auto-config.
        #[scope(Cluster)]
        pub domains: bool = true,
        /// The key ID of an external account binding, for a CA that requires one.
        #[scope(Cluster)]
        pub eab_key_id: String = String::new(),
        /// The HMAC key of the external account binding, in base64url.
        #[scope(Cluster)]
        pub eab_key: Secret = Secret::default(),
        /// A file that holds that key. It takes precedence over `eab_key`.
        #[scope(Node)]
        pub eab_key_file: PathBuf = PathBuf::new(),
    }
}

fn is_https_url(url: &str) -> bool {
    url.parse::<hyper::Uri>().is_ok_and(|url| url.scheme_str() == Some("https") && url.host().is_some())
}

fn are_hosts(names: &[String]) -> bool {
    let is_name = |name: &String| Domain::parse(name).is_ok_and(|name| !name.is_literal());
    names.len() <= NAMES_MAX && names.iter().all(is_name)
}

impl Settings {
    fn check_binding(&self) -> Result<(), OutOfRange> {
        let has_key = self.eab_key_id.is_empty() || self.eab_key.is_given(&self.eab_key_file);
        check_range("acme.eab_key", has_key, "set together with acme.eab_key_id, or else acme.eab_key_file")
    }

    pub(crate) fn ascii_names(&self) -> Vec<String> {
        self.names.iter().filter_map(|name| Some(Domain::parse(name).ok()?.to_ascii())).collect()
    }
}

impl SettingValue for ChallengeKind {
    fn kind() -> Kind {
        Kind::Choice(&["tls-alpn-01", "http-01", "dns-01"])
    }
}
