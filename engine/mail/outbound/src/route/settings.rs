//! The `[relay]` and `[delivery]` sections of the settings file.

use super::relay::{DomainPattern, RelayRule, RelayTarget, RelayTls};
use crate::Error;
use estafette_smtp::client::ClientTimes;
use estafette_types::{OutOfRange, TimeSpan, check_range};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// The relay host (smarthost) for outgoing mail, and exceptions by domain.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct RelaySettings {
    /// The relay host as "host:port". If empty, mail is delivered directly to the MX hosts of each
    /// domain.
    pub host: String,
    /// The use of TLS: "none", "starttls" (opportunistic), "required" (mandatory STARTTLS) or
    /// "implicit".
    pub tls: RelayTls,
    /// The PEM file with the certificate authorities that are trusted if `tls` is "required" or
    /// "implicit". If empty, the certificate of the relay host is not verified.
    pub ca: PathBuf,
    /// The username for SMTP AUTH. If empty, the node does not authenticate.
    pub username: String,
    /// The password for SMTP AUTH.
    pub password: String,
    /// A file that holds the password, such as a systemd credential. It takes precedence over
    /// `password`.
    pub password_file: PathBuf,
    /// The maximum number of concurrent connections to the relay host.
    pub max_connections: usize,
    /// Exceptions by domain. The first that matches applies.
    pub routes: Vec<RouteSettings>,
}

/// A route for the mail to or from certain domains. It inherits nothing from `[relay]`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct RouteSettings {
    /// The recipient domains, each a name or `*.name` for all its subdomains. Empty means any.
    pub recipient_domains: Vec<String>,
    /// The domains of the envelope sender, in the same form. Empty means any.
    pub sender_domains: Vec<String>,
    /// The relay host as "host:port". If empty, this mail is delivered directly.
    pub host: String,
    /// As [`RelaySettings::tls`].
    pub tls: RelayTls,
    /// As [`RelaySettings::ca`].
    pub ca: PathBuf,
    /// As [`RelaySettings::username`].
    pub username: String,
    /// As [`RelaySettings::password`].
    pub password: String,
    /// As [`RelaySettings::password_file`].
    pub password_file: PathBuf,
    /// As [`RelaySettings::max_connections`].
    pub max_connections: usize,
}

impl Default for RouteSettings {
    fn default() -> Self {
        RouteSettings {
            recipient_domains: Vec::new(),
            sender_domains: Vec::new(),
            host: String::new(),
            tls: RelayTls::StartTls,
            ca: PathBuf::new(),
            username: String::new(),
            password: String::new(),
            password_file: PathBuf::new(),
            max_connections: RelayTarget::CONNECTIONS_DEFAULT,
        }
    }
}

impl Default for RelaySettings {
    fn default() -> Self {
        let RouteSettings { host, tls, ca, username, password, password_file, max_connections, .. } =
            RouteSettings::default();
        RelaySettings {
            host,
            tls,
            ca,
            username,
            password,
            password_file,
            max_connections,
            routes: Vec::new(),
        }
    }
}

/// The IP versions for direct delivery.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum IpVersion {
    /// Both, starting with IPv4.
    #[default]
    Any,
    /// IPv4 only.
    Ipv4,
    /// IPv6 only.
    Ipv6,
}

/// Direct delivery, and the timeouts of all outgoing SMTP sessions.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct DeliverySettings {
    /// Whether mail without a relay host is sent to the MX hosts of its domain. Otherwise it stays in
    /// the queue. If unset, it is, except on a demo server.
    pub direct: Option<bool>,
    /// The IP versions to use.
    pub ip_version: IpVersion,
    /// The maximum number of addresses that one attempt connects to.
    pub max_addresses: usize,
    /// Whether TLSA records are honoured (RFC 7672).
    pub dane: bool,
    /// Whether MTA-STS policies are honoured (RFC 8461).
    pub mta_sts: bool,
    /// The timeout for fetching an MTA-STS policy.
    pub mta_sts_timeout: TimeSpan,
    /// The timeout for establishing a TCP connection.
    pub connect_timeout: TimeSpan,
    /// The timeout for the server's greeting.
    pub greeting_timeout: TimeSpan,
    /// The timeout for the reply to a command, and for writing 256 KiB of a message. A TLS
    /// handshake gets this time too, but at most a minute.
    pub command_timeout: TimeSpan,
    /// The timeout for the reply to the end of a message. A low value causes duplicates.
    pub data_done_timeout: TimeSpan,
}

impl Default for DeliverySettings {
    fn default() -> Self {
        DeliverySettings {
            direct: None,
            ip_version: IpVersion::Any,
            max_addresses: 6,
            dane: true,
            mta_sts: true,
            mta_sts_timeout: TimeSpan::seconds(30),
            connect_timeout: TimeSpan::seconds(30),
            greeting_timeout: TimeSpan::minutes(5),
            command_timeout: TimeSpan::minutes(5),
            data_done_timeout: TimeSpan::minutes(10),
        }
    }
}

impl DeliverySettings {
    /// Checks the ranges of all values.
    ///
    /// # Errors
    /// [`OutOfRange`] for the first setting that is out of range.
    pub fn validate(&self) -> Result<(), OutOfRange> {
        check_range("delivery.max_addresses", (1..=50).contains(&self.max_addresses), "from 1 to 50")?;
        [
            ("delivery.mta_sts_timeout", self.mta_sts_timeout),
            ("delivery.connect_timeout", self.connect_timeout),
            ("delivery.greeting_timeout", self.greeting_timeout),
            ("delivery.command_timeout", self.command_timeout),
            ("delivery.data_done_timeout", self.data_done_timeout),
        ]
        .into_iter()
        .try_for_each(|(key, time)| check_range(key, time >= TimeSpan::seconds(1), "at least 1s"))
    }

    pub(super) fn times(&self) -> ClientTimes {
        let command = self.command_timeout.get();
        ClientTimes {
            greeting: self.greeting_timeout.get(),
            command,
            data: command,
            block: command,
            message: self.data_done_timeout.get(),
            tls: command.min(ClientTimes::default().tls),
        }
    }
}

/// Where mail goes: the parsed form of `[relay]` and `[delivery]`.
#[derive(Clone, Debug)]
pub struct Routing {
    /// The name of this node, for EHLO and for detecting loops.
    pub hostname: String,
    /// The relay host for the mail that no rule matches.
    pub relay: Option<RelayTarget>,
    /// The exceptions by domain, in order.
    pub rules: Vec<RelayRule>,
    /// The settings of direct delivery.
    pub delivery: DeliverySettings,
}

impl Routing {
    /// Delivers all mail directly, with the default settings.
    pub fn new(hostname: impl Into<String>) -> Routing {
        Routing {
            hostname: hostname.into(),
            relay: None,
            rules: Vec::new(),
            delivery: DeliverySettings::default(),
        }
    }

    /// Returns a relay host with opportunistic TLS and the configured timeouts.
    pub(super) fn target(&self, address: &str) -> Result<RelayTarget, Error> {
        let no_port = || Error::RelayPort(address.to_owned());
        let (host, port) = address.rsplit_once(':').ok_or_else(no_port)?;
        let host = host.trim_start_matches('[').trim_end_matches(']');
        Ok(RelayTarget {
            connect_timeout: self.delivery.connect_timeout.get(),
            times: self.delivery.times(),
            ..RelayTarget::new(host, port.parse().map_err(|_| no_port())?, &self.hostname)
        })
    }

    fn relay(&self, route: RouteSettings) -> Result<Option<RelayTarget>, Error> {
        if route.host.is_empty() {
            return Ok(None);
        }
        let password = match route.password_file {
            path if path.as_os_str().is_empty() => route.password,
            path => std::fs::read_to_string(&path)
                .map_err(|source| Error::RelayPassword { path, source })?
                .trim_end_matches(['\r', '\n'])
                .to_owned(),
        };
        Ok(Some(RelayTarget {
            tls: route.tls,
            authorities: Some(route.ca).filter(|path| !path.as_os_str().is_empty()),
            login: Some((route.username, password)).filter(|(user, _)| !user.is_empty()),
            connections_max: route.max_connections,
            ..self.target(&route.host)?
        }))
    }
}

impl RelaySettings {
    /// Checks the settings and the CA files without connecting to any host.
    ///
    /// # Errors
    /// As [`RelaySettings::routing`] and [`crate::Router::new`].
    pub fn check(&self) -> Result<(), Error> {
        let Routing { relay, rules, .. } = self.routing("localhost", &DeliverySettings::default())?;
        let mut targets = relay.into_iter().chain(rules.into_iter().filter_map(|rule| rule.relay));
        targets.try_for_each(|target| target.load().map(drop))
    }

    /// Parses the settings. `hostname` is the name of this node.
    ///
    /// # Errors
    /// [`Error::RelayPort`] if a host has no valid port, and [`Error::RelayDomain`] or
    /// [`Error::RelayRoute`] if the domains of a route are invalid or missing. [`Error::RelayPassword`]
    /// if a password file cannot be read.
    pub fn routing(&self, hostname: &str, delivery: &DeliverySettings) -> Result<Routing, Error> {
        let mut routing = Routing { delivery: delivery.clone(), ..Routing::new(hostname) };
        let RelaySettings { host, tls, ca, username, password, password_file, max_connections, routes } =
            self.clone();
        let rest = RouteSettings {
            host,
            tls,
            ca,
            username,
            password,
            password_file,
            max_connections,
            ..RouteSettings::default()
        };
        routing.relay = routing.relay(rest)?;
        for (number, route) in (1..).zip(routes) {
            let parse = |list: &[String]| {
                list.iter().map(|text| text.parse()).collect::<Result<Vec<DomainPattern>, _>>()
            };
            let recipients = parse(&route.recipient_domains)?;
            let senders = parse(&route.sender_domains)?;
            if recipients.is_empty() && senders.is_empty() {
                return Err(Error::RelayRoute(number));
            }
            let relay = routing.relay(route)?;
            routing.rules.push(RelayRule { recipients, senders, relay });
        }
        Ok(routing)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_password_can_come_from_a_file() {
        let folder = tempfile::tempdir().unwrap();
        let settings = RelaySettings {
            host: "relay.test:587".into(),
            username: "us".into(),
            password_file: folder.path().join("secret"),
            ..RelaySettings::default()
        };
        assert!(matches!(settings.check(), Err(Error::RelayPassword { .. })));
        std::fs::write(&settings.password_file, " two words\n").unwrap();
        let routing = settings.routing("localhost", &DeliverySettings::default()).unwrap();
        assert_eq!(routing.relay.unwrap().login, Some(("us".into(), " two words".into())));
    }
}
