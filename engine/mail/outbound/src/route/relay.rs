//! Relay hosts, and the rules that choose among them.
//!
//! The operator names a relay host, so it is exempt from the guard, and its name is looked up by
//! the system, which also reads `/etc/hosts`. DANE and MTA-STS do not apply to it. An old server
//! that a customer has named is looked up and guarded like an MX host.

use crate::policy::Level;
use crate::{Error, tls};
use estafette_smtp::Secret;
use estafette_smtp::client::{ClientConfig, ClientTimes, Login, TlsPolicy};
use estafette_types::Domain;
use estafette_types::setting::{Kind, SettingValue};
use rustls_pki_types::ServerName;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;
use tokio_rustls::rustls::RootCertStore;

/// The use of TLS towards the relay host.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum RelayTls {
    /// Plaintext only.
    None,
    /// Opportunistic STARTTLS with any certificate. Falls back to plaintext if the handshake fails.
    #[default]
    StartTls,
    /// Mandatory STARTTLS.
    Required,
    /// Implicit TLS (RFC 8314).
    Implicit,
}

/// The protocol that a relay host speaks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum RelayProtocol {
    /// SMTP (RFC 5321).
    #[default]
    Smtp,
    /// LMTP (RFC 2033).
    Lmtp,
}

/// A relay host (smarthost).
#[derive(Clone, PartialEq, Eq)]
pub struct RelayTarget {
    /// The host name or IP address. The certificate is verified against it.
    pub host: String,
    /// The TCP port.
    pub port: u16,
    /// The protocol on that port.
    pub protocol: RelayProtocol,
    /// The use of TLS.
    pub tls: RelayTls,
    /// Whether [`RelayTls::Required`] and [`RelayTls::Implicit`] verify the certificate with the system's CAs.
    pub verify_certificate: bool,
    /// The PEM file of the CAs with which they verify it instead, whatever `verify_certificate` says.
    pub authorities: Option<PathBuf>,
    /// The username and password for SMTP AUTH.
    pub login: Option<(String, String)>,
    /// The maximum number of concurrent connections. 0 counts as 1.
    pub connections_max: usize,
    /// The name to send in EHLO.
    pub hostname: String,
    /// The timeout for establishing the TCP connection.
    pub connect_timeout: Duration,
    /// The timeouts for the server's replies.
    pub times: ClientTimes,
    /// Whether a customer has named the host, so that the guard applies.
    pub is_guarded: bool,
}

/// Omits the password.
impl fmt::Debug for RelayTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RelayTarget")
            .field("host", &self.host)
            .field("port", &self.port)
            .field("protocol", &self.protocol)
            .field("tls", &self.tls)
            .field("verify_certificate", &self.verify_certificate)
            .field("authorities", &self.authorities)
            .field("login", &self.login.as_ref().map(|(name, _)| name))
            .field("connections_max", &self.connections_max)
            .field("hostname", &self.hostname)
            .finish_non_exhaustive()
    }
}

impl RelayTarget {
    pub(super) const CONNECTIONS_DEFAULT: usize = 20;

    /// Creates a target with opportunistic STARTTLS, no authentication and 20 connections.
    pub fn new(host: impl Into<String>, port: u16, hostname: impl Into<String>) -> RelayTarget {
        RelayTarget {
            host: host.into(),
            port,
            protocol: RelayProtocol::Smtp,
            tls: RelayTls::StartTls,
            verify_certificate: false,
            authorities: None,
            login: None,
            connections_max: RelayTarget::CONNECTIONS_DEFAULT,
            hostname: hostname.into(),
            connect_timeout: Duration::from_secs(30),
            times: ClientTimes::default(),
            is_guarded: false,
        }
    }

    /// Returns the SMTP client's configuration.
    pub(super) fn client(&self) -> ClientConfig {
        let mut config = ClientConfig::new(self.hostname.clone());
        config.lmtp = self.protocol == RelayProtocol::Lmtp;
        config.tls = match self.tls {
            RelayTls::None => TlsPolicy::Never,
            RelayTls::StartTls => TlsPolicy::Opportunistic,
            RelayTls::Required => TlsPolicy::Required,
            RelayTls::Implicit => TlsPolicy::Implicit,
        };
        let login = |(name, password): &(String, String)| Login {
            username: name.clone(),
            password: Secret(password.clone()),
        };
        config.login = self.login.as_ref().map(login);
        // Credentials together with `tls = "none"` explicitly ask for plaintext authentication.
        config.login_without_tls = self.tls == RelayTls::None;
        config.times = self.times;
        config
    }

    /// Checks the host name, and reads the certificate authorities if they are in use.
    pub(super) fn load(&self) -> Result<Option<RootCertStore>, Error> {
        ServerName::try_from(self.host.as_str()).map_err(|_| Error::RelayHost(self.host.clone()))?;
        let read = |path: &PathBuf| {
            tls::authorities(path).map_err(|source| Error::Authorities { path: path.clone(), source })
        };
        self.authorities.as_ref().filter(|_| self.level() == Level::Authenticated).map(read).transpose()
    }

    /// Returns what the operator demands of a session.
    pub(super) fn level(&self) -> Level {
        let is_verified = self.verify_certificate || self.authorities.is_some();
        match self.tls {
            // An unverified certificate is still better than plaintext.
            RelayTls::None | RelayTls::StartTls => Level::Opportunistic,
            RelayTls::Required | RelayTls::Implicit if is_verified => Level::Authenticated,
            RelayTls::Required | RelayTls::Implicit => Level::Encrypted,
        }
    }

    /// Returns "host:port".
    pub(super) fn address(&self) -> String {
        let RelayTarget { host, port, .. } = self;
        if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
    }
}

/// A domain, or all subdomains of a domain, which is written `*.example.com`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DomainPattern {
    domain: Domain,
    is_parent: bool,
}

impl FromStr for DomainPattern {
    type Err = Error;

    fn from_str(text: &str) -> Result<DomainPattern, Error> {
        let parent = text.strip_prefix("*.");
        let domain =
            Domain::parse(parent.unwrap_or(text)).map_err(|_| Error::RelayDomain(text.to_owned()))?;
        Ok(DomainPattern { domain, is_parent: parent.is_some() })
    }
}

impl DomainPattern {
    pub(super) fn matches(&self, domain: &Domain) -> bool {
        let labels = domain.as_str().strip_suffix(self.domain.as_str());
        labels.is_some_and(|labels| if self.is_parent { labels.ends_with('.') } else { labels.is_empty() })
    }
}

/// Chooses the relay host for mail whose recipient and sender both match.
#[derive(Clone, Debug)]
pub struct RelayRule {
    /// The recipient domains. Empty means any.
    pub recipients: Vec<DomainPattern>,
    /// The domains of the envelope sender. Empty means any, including the null sender.
    pub senders: Vec<DomainPattern>,
    /// `None` means direct delivery.
    pub relay: Option<RelayTarget>,
}

impl RelayRule {
    /// Returns whether the rule names `domain` without a wildcard, and applies to all senders.
    pub(super) fn names(&self, domain: &Domain) -> bool {
        self.senders.is_empty() && self.recipients.iter().any(|one| !one.is_parent && one.domain == *domain)
    }

    /// Returns the patterns that lead to a relay host, but take no recipient of a hosted domain.
    pub(super) fn loose_patterns(&self) -> impl Iterator<Item = &DomainPattern> {
        self.recipients
            .iter()
            .filter(|one| self.relay.is_some() && (one.is_parent || !self.senders.is_empty()))
    }

    pub(super) fn matches(&self, recipient: &Domain, sender: Option<&Domain>) -> bool {
        let lists = |patterns: &[DomainPattern], domain: Option<&Domain>| {
            patterns.is_empty()
                || domain.is_some_and(|domain| patterns.iter().any(|pattern| pattern.matches(domain)))
        };
        lists(&self.recipients, Some(recipient)) && lists(&self.senders, sender)
    }
}

impl SettingValue for RelayProtocol {
    fn kind() -> Kind {
        Kind::Choice(&["smtp", "lmtp"])
    }
}

impl SettingValue for RelayTls {
    fn kind() -> Kind {
        Kind::Choice(&["none", "starttls", "required", "implicit"])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_password_is_not_shown() {
        let mut relay = RelayTarget::new("mx.example.net", 25, "mx.example.org");
        relay.login = Some(("user".into(), "geheim".into()));
        let shown = format!("{relay:?} {:?}", relay.client());
        assert!(shown.contains("user") && !shown.contains("geheim"), "{shown}");
    }

    #[test]
    fn patterns_match_whole_labels() {
        let matches = |pattern: &str, domain| {
            pattern.parse::<DomainPattern>().unwrap().matches(&Domain::parse(domain).unwrap())
        };
        assert!(matches("Example.com", "example.COM") && matches("xn--bcher-kva.example", "bücher.example"));
        assert!(matches("*.example.com", "a.example.com") && matches("*.example.com", "a.b.example.com"));
        assert!(!matches("example.com", "a.example.com") && !matches("*.example.com", "example.com"));
        assert!(!matches("example.com", "myexample.com") && !matches("*.example.com", "myexample.com"));
    }
}
