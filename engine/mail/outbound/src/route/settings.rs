//! The `[relay]` and `[delivery]` sections of the settings file.

use super::relay::{DomainPattern, RelayProtocol, RelayRule, RelayTarget, RelayTls};
use crate::Error;
use estafette_smtp::client::ClientTimes;
use estafette_types::setting::{Kind, SettingValue};
use estafette_types::{Secret, TimeSpan, settings};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

settings! {
    /// The relay host (smarthost) for outgoing mail, and exceptions by domain.
    #[section("relay")]
    pub struct RelaySettings {
        /// The relay host as "host:port". If empty, mail is delivered directly to the MX hosts of each
        /// domain.
        #[scope(Cluster)]
        pub host: String = String::new(),
        /// The use of TLS: "none", "starttls" (opportunistic), "required" (mandatory STARTTLS) or
        /// "implicit".
        #[scope(Cluster)]
        pub tls: RelayTls = RelayTls::StartTls,
        /// Whether the certificate of the relay host must come from one of the system's certificate
        /// authorities. This needs `tls` to be "required" or "implicit".
        #[scope(Cluster)]
        pub verify_certificate: bool = false,
        /// A PEM file with other certificate authorities. If it is set, and `tls` is "required" or
        /// "implicit", the certificate of the relay host must come from one of these.
        #[scope(Node)]
        pub ca: PathBuf = PathBuf::new(),
        /// The username for SMTP AUTH. If empty, the node does not authenticate.
        #[scope(Cluster)]
        pub username: String = String::new(),
        /// The password for SMTP AUTH.
        #[scope(Cluster), sent_to("host")]
        pub password: Secret = Secret::default(),
        /// A file that holds the password, such as a systemd credential. It takes precedence over
        /// `password`.
        #[scope(Node)]
        pub password_file: PathBuf = PathBuf::new(),
        /// The maximum number of concurrent connections to the relay host.
        #[scope(Cluster)]
        pub max_connections: usize = RelayTarget::CONNECTIONS_DEFAULT,
        /// The exceptions by domain.
        #[scope(Cluster)]
        pub routes: Vec<RouteSettings> = Vec::new(),
    }
}

settings! {
    /// A route for the mail to or from certain domains. Repeat the table for each route. The first one
    /// whose recipient and sender domains both match applies. It inherits nothing from `[relay]`.
    #[section("relay.routes")]
    pub struct RouteSettings {
        /// The recipient domains, each a name or "*.name" for all its subdomains. Empty means any. For a
        /// hosted domain, a route takes only the unknown recipients, and only if it has the domain's own
        /// name here and no `sender_domains`.
        #[scope(Cluster), example(["example.net"])]
        pub recipient_domains: Vec<String> = Vec::new(),
        /// The domains of the envelope sender, in the same form. Empty means any.
        #[scope(Cluster)]
        pub sender_domains: Vec<String> = Vec::new(),
        /// The relay host as "host:port". If empty, this mail is delivered directly.
        #[scope(Cluster)]
        pub host: String = String::new(),
        /// The protocol of that host: "smtp", or "lmtp" for a list server or a mail store.
        #[scope(Cluster)]
        pub protocol: RelayProtocol = RelayProtocol::Smtp,
        /// The use of TLS, as in `relay.tls`.
        #[scope(Cluster)]
        pub tls: RelayTls = RelayTls::StartTls,
        /// Whether the certificate is verified, as in `relay.verify_certificate`.
        #[scope(Cluster)]
        pub verify_certificate: bool = false,
        /// The trusted certificate authorities, as in `relay.ca`.
        #[scope(Node)]
        pub ca: PathBuf = PathBuf::new(),
        /// The username for SMTP AUTH. If empty, the node does not authenticate.
        #[scope(Cluster)]
        pub username: String = String::new(),
        /// The password for SMTP AUTH.
        #[scope(Cluster), sent_to("host")]
        pub password: Secret = Secret::default(),
        /// A file that holds the password, as in `relay.password_file`.
        #[scope(Node)]
        pub password_file: PathBuf = PathBuf::new(),
        /// The maximum number of concurrent connections to this relay host.
        #[scope(Cluster)]
        pub max_connections: usize = RelayTarget::CONNECTIONS_DEFAULT,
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

settings! {
    /// Direct delivery to MX hosts, and the timeouts of all outgoing SMTP sessions.
    #[section("delivery")]
    pub struct DeliverySettings {
        /// Whether mail without a relay host is sent to the MX hosts of its domain. Otherwise it is
        /// deferred. With `serve --demo`, the default is false.
        #[scope(Cluster)]
        pub direct: bool = true,
        /// The IP versions for direct delivery: "any" (IPv4 first), "ipv4" or "ipv6".
        #[scope(Cluster)]
        pub ip_version: IpVersion = IpVersion::Any,
        /// The maximum number of addresses that one attempt connects to.
        #[scope(Cluster), between(1, 50)]
        pub max_addresses: usize = 6,
        /// Whether TLSA records are honoured (DANE, RFC 7672). This needs a validating resolver; see
        /// `[dns]`.
        #[scope(Cluster)]
        pub dane: bool = true,
        /// Whether MTA-STS policies are honoured (RFC 8461).
        #[scope(Cluster)]
        pub mta_sts: bool = true,
        /// The timeout for fetching an MTA-STS policy.
        #[scope(Cluster), at_least(TimeSpan::seconds(1))]
        pub mta_sts_timeout: TimeSpan = TimeSpan::seconds(30),
        /// The timeout for establishing a TCP connection.
        #[scope(Cluster), at_least(TimeSpan::seconds(1))]
        pub connect_timeout: TimeSpan = TimeSpan::seconds(30),
        /// The timeout for the server's greeting.
        #[scope(Cluster), at_least(TimeSpan::seconds(1))]
        pub greeting_timeout: TimeSpan = TimeSpan::minutes(5),
        /// The timeout for the reply to a command, and for writing 256 KiB of a message. A TLS handshake
        /// gets this time too, but at most a minute.
        #[scope(Cluster), at_least(TimeSpan::seconds(1))]
        pub command_timeout: TimeSpan = TimeSpan::minutes(5),
        /// The timeout for the reply to the end of a message. A low value causes duplicates.
        #[scope(Cluster), at_least(TimeSpan::seconds(1))]
        pub data_done_timeout: TimeSpan = TimeSpan::minutes(10),
    }
}

impl DeliverySettings {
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
        if route.verify_certificate && matches!(route.tls, RelayTls::None | RelayTls::StartTls) {
            return Err(Error::RelayVerification(route.host));
        }
        let password = route.password.or_file(&route.password_file);
        let password =
            password.map_err(|source| Error::RelayPassword { path: route.password_file, source })?;
        Ok(Some(RelayTarget {
            protocol: route.protocol,
            tls: route.tls,
            verify_certificate: route.verify_certificate,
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
    /// if a password file cannot be read. [`Error::RelayVerification`] if a certificate is to be verified
    /// although TLS is optional. [`Error::RelayLmtp`] if a route for LMTP has no host.
    pub fn routing(&self, hostname: &str, delivery: &DeliverySettings) -> Result<Routing, Error> {
        let mut routing = Routing { delivery: delivery.clone(), ..Routing::new(hostname) };
        let RelaySettings {
            host,
            tls,
            verify_certificate,
            ca,
            username,
            password,
            password_file,
            max_connections,
            routes,
        } = self.clone();
        let rest = RouteSettings {
            host,
            tls,
            verify_certificate,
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
            if route.protocol == RelayProtocol::Lmtp && route.host.is_empty() {
                return Err(Error::RelayLmtp(number));
            }
            let relay = routing.relay(route)?;
            routing.rules.push(RelayRule { recipients, senders, relay });
        }
        Ok(routing)
    }
}

impl SettingValue for IpVersion {
    fn kind() -> Kind {
        Kind::Choice(&["any", "ipv4", "ipv6"])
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
