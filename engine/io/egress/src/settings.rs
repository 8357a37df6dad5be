//! The `[dns]` and `[egress]` sections of the settings.

use estafette_types::{Networks, OutOfRange, TimeSpan, check_range};
use serde::{Deserialize, Serialize};
use std::net::SocketAddr;
use std::path::PathBuf;

/// The DNS resolvers. DANE needs one that validates DNSSEC, such as Unbound on the same host.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct DnsSettings {
    /// The recursive resolvers, each as "address:port", in order of preference. If empty, those of
    /// /etc/resolv.conf are used. The spam filter uses them too, unless `filter.dns` is set.
    pub resolvers: Vec<SocketAddr>,
    /// Trust the DNSSEC results (the AD bit) of resolvers on other hosts. Set this only if nobody
    /// can tamper with the network path to them. Resolvers on loopback are always trusted, and so
    /// are those of /etc/resolv.conf if it has "options trust-ad".
    pub trust_ad: bool,
    /// The timeout for one look-up, including retries. Range: 100ms to 1m.
    pub timeout: TimeSpan,
}

impl Default for DnsSettings {
    fn default() -> Self {
        DnsSettings { resolvers: Vec::new(), trust_ad: false, timeout: TimeSpan::seconds(10) }
    }
}

impl DnsSettings {
    /// Checks the ranges of all values.
    ///
    /// # Errors
    /// [`OutOfRange`] for the first setting that is out of range.
    pub fn validate(&self) -> Result<(), OutOfRange> {
        let timeouts = TimeSpan::from_millis(100)..=TimeSpan::minutes(1);
        check_range("dns.timeout", timeouts.contains(&self.timeout), "between 100ms and 1m")
    }
}

/// Connections to hosts that outsiders or users can name: mail exchangers, MTA-STS policy hosts, the
/// URLs of reports, push services, subscribed calendars, and the remote images of the webmail.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct EgressSettings {
    /// The networks that may be connected to although they are not public, such as "10.1.0.0/16".
    /// All other loopback, private, link-local and reserved addresses are refused. This does not
    /// restrict the relay host.
    pub allow_networks: Networks,
    /// A PEM file with certificate authorities that are trusted in addition to those of the system.
    pub ca: PathBuf,
}

impl EgressSettings {
    /// Checks the file that `ca` names.
    ///
    /// # Errors
    /// If the file cannot be read or holds no certificate.
    pub fn check(&self) -> Result<(), crate::Error> {
        crate::Roots::new(&self.ca).map(drop)
    }
}
