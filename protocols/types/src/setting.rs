//! Types that the settings of several crates share.

use serde::{Deserialize, Serialize};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

/// A setting whose value is outside its allowed range.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the setting '{key}' must be {allowed}")]
pub struct OutOfRange {
    /// The key with its section, such as `smtp.recipients_max`.
    pub key: &'static str,
    /// The allowed values, such as `100 or more`.
    pub allowed: &'static str,
}

/// Checks one setting.
///
/// # Errors
/// [`OutOfRange`] unless `is_valid`.
pub fn check_range(key: &'static str, is_valid: bool, allowed: &'static str) -> Result<(), OutOfRange> {
    if is_valid { Ok(()) } else { Err(OutOfRange { key, allowed }) }
}

/// An address to listen on: `*:25` (all addresses), `127.0.0.1:25`, `[::1]:25`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Endpoint {
    /// `None` for all addresses, IPv4 and IPv6.
    pub address: Option<IpAddr>,
    /// 0 for any free port.
    pub port: u16,
}

impl TryFrom<String> for Endpoint {
    type Error = String;
    fn try_from(text: String) -> Result<Endpoint, String> {
        if let Some(port) = text.strip_prefix("*:").and_then(|port| port.parse().ok()) {
            return Ok(Endpoint { address: None, port });
        }
        match text.parse::<SocketAddr>() {
            Ok(socket) => Ok(Endpoint { address: Some(socket.ip()), port: socket.port() }),
            Err(_) => Err(format!(
                "'{text}' is no address to listen on; write '*:25', '192.0.2.1:25' or '[::1]:25'"
            )),
        }
    }
}

impl From<Endpoint> for String {
    fn from(endpoint: Endpoint) -> String {
        match endpoint.address {
            None => format!("*:{}", endpoint.port),
            Some(address) => SocketAddr::new(address, endpoint.port).to_string(),
        }
    }
}

impl Endpoint {
    /// `port` on all addresses.
    pub const fn all(port: u16) -> Endpoint {
        Endpoint { address: None, port }
    }

    /// `port` on 127.0.0.1.
    pub const fn loopback(port: u16) -> Endpoint {
        Endpoint { address: Some(IpAddr::V4(Ipv4Addr::LOCALHOST)), port }
    }

    /// The socket addresses to try, in order; the first that can be bound is taken.
    pub fn candidates(self) -> Vec<SocketAddr> {
        match self.address {
            Some(address) => vec![SocketAddr::new(address, self.port)],
            None => vec![
                SocketAddr::new(Ipv6Addr::UNSPECIFIED.into(), self.port),
                SocketAddr::new(Ipv4Addr::UNSPECIFIED.into(), self.port),
            ],
        }
    }
}
