//! IP networks as written in settings: `192.0.2.0/24`, `2001:db8::/32`, or a single address.
//!
//! An IPv4-mapped address such as `::ffff:192.0.2.1` counts as IPv4. Therefore `::/0` contains no
//! IPv4 address.

use estafette_record::{Decode, Encode};
use ipnet::IpNet;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;

/// The length of `::ffff:0:0/96`, under which IPv6 embeds IPv4 addresses (RFC 4291 §2.5.5.2).
const IPV4_MAPPED_PREFIX_BITS: u8 = 96;

/// An IP network in CIDR notation (RFC 4632 §3.1). The host bits of its address are zero.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Network(IpNet);

/// The reason why a string is not a valid network.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NetworkError {
    /// The string is neither an address nor in CIDR notation.
    #[error("'{0}' is not a valid network; write '192.0.2.0/24', '2001:db8::/32', or one address")]
    Form(String),
    /// Host bits are set.
    #[error("'{given}' has host bits set; the network is '{network}'")]
    Host {
        /// As written.
        given: String,
        /// The network with the host bits cleared.
        network: Network,
    },
}

impl Network {
    /// Parses `192.0.2.0/24` or `2001:db8::/32`. A bare address is a network of that one address.
    ///
    /// # Errors
    /// [`NetworkError::Form`] for invalid syntax, and [`NetworkError::Host`] if host bits are set.
    pub fn parse(text: &str) -> Result<Network, NetworkError> {
        let form = || NetworkError::Form(text.to_owned());
        // `std` parses the address, because it rejects ambiguous octets such as `010`.
        let address: IpAddr = text.split('/').next().unwrap_or(text).parse().map_err(|_| form())?;
        let written =
            if text.contains('/') { text.parse().map_err(|_| form())? } else { IpNet::from(address) };
        let net = match address.to_canonical() {
            four @ IpAddr::V4(_) if address.is_ipv6() => {
                let prefix_bits =
                    written.prefix_len().checked_sub(IPV4_MAPPED_PREFIX_BITS).ok_or_else(form)?;
                IpNet::new(four, prefix_bits).map_err(|_| form())?
            }
            _ => written,
        };
        let network = Network(net.trunc());
        if network.0 != net {
            return Err(NetworkError::Host { given: text.to_owned(), network });
        }
        Ok(network)
    }

    /// Returns whether the network contains an address. An IPv4-mapped address counts as IPv4.
    pub fn contains(&self, address: IpAddr) -> bool {
        self.0.contains(&address.to_canonical())
    }
}

impl FromStr for Network {
    type Err = NetworkError;
    fn from_str(text: &str) -> Result<Network, NetworkError> {
        Network::parse(text)
    }
}

impl fmt::Display for Network {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

estafette_record::as_text!(Network, |network| &network.to_string());

impl TryFrom<String> for Network {
    type Error = NetworkError;
    fn try_from(text: String) -> Result<Network, NetworkError> {
        Network::parse(&text)
    }
}

impl From<Network> for String {
    fn from(network: Network) -> String {
        network.to_string()
    }
}

/// A list of networks, which may be empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, Encode, Decode)]
#[serde(transparent)]
#[cbor(transparent)]
pub struct Networks(Vec<Network>);

/// The loopback, private, link-local and carrier-grade NAT ranges.
const PRIVATE: [&str; 9] = [
    "127.0.0.0/8",
    "10.0.0.0/8",
    "172.16.0.0/12",
    "192.168.0.0/16",
    "169.254.0.0/16",
    "100.64.0.0/10",
    "::1",
    "fc00::/7",
    "fe80::/10",
];

impl Networks {
    /// Returns the loopback, private, link-local and carrier-grade NAT networks.
    pub fn private() -> Networks {
        Networks(PRIVATE.iter().filter_map(|network| Network::parse(network).ok()).collect())
    }

    /// Returns whether any of the networks contains `address`.
    pub fn contain(&self, address: IpAddr) -> bool {
        self.0.iter().any(|network| network.contains(address))
    }

    /// Returns whether the list is empty.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl FromIterator<Network> for Networks {
    fn from_iter<I: IntoIterator<Item = Network>>(networks: I) -> Networks {
        Networks(networks.into_iter().collect())
    }
}

/// The unit by which clients are counted: an IPv4 address, or the /64 of an IPv6 address.
pub fn client_network(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(six) => IpAddr::V6((u128::from(six) & !u128::from(u64::MAX)).into()),
        four => four,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn network(text: &str) -> Network {
        Network::parse(text).unwrap()
    }

    fn holds(text: &str, address: &str) -> bool {
        network(text).contains(address.parse().unwrap())
    }

    #[test]
    fn networks_hold_their_addresses() {
        assert!(holds("192.0.2.0/24", "192.0.2.255") && !holds("192.0.2.0/24", "192.0.3.0"));
        assert!(holds("192.0.2.128/25", "192.0.2.128") && !holds("192.0.2.128/25", "192.0.2.127"));
        assert!(holds("192.0.2.1", "192.0.2.1") && !holds("192.0.2.1", "192.0.2.2"));
        assert!(holds("0.0.0.0/0", "255.255.255.255") && !holds("0.0.0.0/0", "2001:db8::1"));
        assert!(holds("2001:db8::/32", "2001:db8:ffff::1") && !holds("2001:db8::/32", "2001:db9::"));
        assert!(holds("2001:db8::1", "2001:db8::1") && !holds("2001:db8::1", "2001:db8::"));
        assert!(holds("::/0", "2001:db8::1") && !holds("::/0", "192.0.2.1"));
    }

    #[test]
    fn ipv4_seen_through_ipv6_is_ipv4() {
        assert!(holds("192.0.2.0/24", "::ffff:192.0.2.9") && !holds("::/0", "::ffff:192.0.2.9"));
        assert_eq!(network("::ffff:192.0.2.0/120"), network("192.0.2.0/24"));
        assert_eq!(network("::ffff:192.0.2.1"), network("192.0.2.1/32"));
    }

    #[test]
    fn invalid_networks_are_rejected() {
        for text in [
            "",
            "/",
            "192.0.2.0/",
            "192.0.2.0/33",
            "192.0.2.0/+8",
            "192.0.2/24",
            "010.0.0.0/8",
            "192.0.2.0/24/8",
            "*",
            "::/129",
            "2001:db8::/0032",
            "::ffff:192.0.2.0/95",
            "192.0.2.0 /24",
            "mail.example.org",
        ] {
            assert_eq!(Network::parse(text), Err(NetworkError::Form(text.to_owned())), "{text}");
        }
        let said = Network::parse("192.0.2.1/24").unwrap_err().to_string();
        assert_eq!(said, "'192.0.2.1/24' has host bits set; the network is '192.0.2.0/24'");
    }

    #[test]
    fn networks_round_trip() {
        for text in ["192.0.2.0/24", "192.0.2.1/32", "0.0.0.0/0", "2001:db8::/32", "::/0", "::1/128"] {
            assert_eq!(network(text).to_string(), text);
        }
    }

    #[test]
    fn list_contains_the_addresses_of_its_members() {
        let networks: Networks = ["192.0.2.0/24", "::1"].map(network).into_iter().collect();
        assert!(networks.contain("::1".parse().unwrap()) && networks.contain("192.0.2.4".parse().unwrap()));
        assert!(!networks.contain("127.0.0.1".parse().unwrap()) && !networks.is_empty());
        assert!(Networks::default().is_empty() && !Networks::default().contain("::1".parse().unwrap()));
    }
}
