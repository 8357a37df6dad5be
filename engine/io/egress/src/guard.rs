//! The guard against server-side request forgery.
//!
//! The guard judges the address that is connected to, never a name, so a name that changes its
//! address between two look-ups gains nothing.

use estafette_types::Current;
use estafette_types::Networks;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;
use tokio::net::{TcpSocket, TcpStream};

/// The IPv4 networks that are not globally reachable (RFC 6890, and the IANA registry).
const SPECIAL_V4: [([u8; 4], u32); 14] = [
    ([0, 0, 0, 0], 8),       // this network
    ([10, 0, 0, 0], 8),      // private
    ([100, 64, 0, 0], 10),   // carrier-grade NAT
    ([127, 0, 0, 0], 8),     // loopback
    ([169, 254, 0, 0], 16),  // link-local
    ([172, 16, 0, 0], 12),   // private
    ([192, 0, 0, 0], 24),    // protocol assignments
    ([192, 0, 2, 0], 24),    // documentation
    ([192, 88, 99, 0], 24),  // 6to4 relays
    ([192, 168, 0, 0], 16),  // private
    ([198, 18, 0, 0], 15),   // benchmarking
    ([198, 51, 100, 0], 24), // documentation
    ([203, 0, 113, 0], 24),  // documentation
    ([224, 0, 0, 0], 3),     // multicast, reserved and broadcast
];

/// Returns whether `address` is a globally reachable unicast address. An IPv6 address that embeds
/// an IPv4 address (mapped, NAT64 or 6to4) is judged by the embedded one.
pub fn is_public(address: IpAddr) -> bool {
    match address.to_canonical() {
        IpAddr::V4(four) => is_public_v4(four),
        IpAddr::V6(six) => is_public_v6(six),
    }
}

fn is_public_v4(address: Ipv4Addr) -> bool {
    let differing = |network: [u8; 4]| u32::from(address) ^ u32::from_be_bytes(network);
    SPECIAL_V4.iter().all(|(network, prefix_bits)| differing(*network).leading_zeros() < *prefix_bits)
}

fn is_public_v6(address: Ipv6Addr) -> bool {
    let embedded = |high: u16, low: u16| is_public_v4((u32::from(high) << 16 | u32::from(low)).into());
    match address.segments() {
        // NAT64 (RFC 6052 §2.1) and 6to4 (RFC 3056 §2).
        [0x64, 0xff9b, 0, 0, 0, 0, high, low] | [0x2002, high, low, ..] => embedded(high, low),
        // Protocol assignments including Teredo, and documentation (RFC 3849, RFC 9637).
        [0x2001, 0..0x200 | 0xdb8, ..] | [0x3fff, 0..0x1000, ..] => false,
        [first, ..] => (0x2000..0x4000).contains(&first),
    }
}

/// The reason why no TCP connection was established.
#[derive(Debug, thiserror::Error)]
pub enum ConnectError {
    /// The guard does not permit the address.
    #[error("{0} is not a public address, and is not listed in egress.allow_networks")]
    Refused(IpAddr),
    /// The host did not answer in time.
    #[error("connect to {0}: Connection timed out")]
    Timeout(SocketAddr),
    /// The source address cannot be used on this node.
    #[error("cannot use the source address {address}: {source}")]
    Bind {
        /// The source address.
        address: IpAddr,
        /// The system's error.
        source: io::Error,
    },
    /// The host refused the connection or is unreachable.
    #[error("connect to {address}: {source}")]
    Io {
        /// The destination.
        address: SocketAddr,
        /// The system's error.
        source: io::Error,
    },
}

/// Opens TCP connections to public addresses, and to the networks that the operator has allowed.
#[derive(Clone, Debug)]
pub struct Guard {
    /// The exceptions, or `None` if every address is permitted.
    allowed: Option<Current<Networks>>,
}

impl Guard {
    /// Creates a guard that permits public addresses and those in `allowed`.
    pub fn new(allowed: Networks) -> Guard {
        Guard { allowed: Some(Current::new(allowed)) }
    }

    /// Replaces the exceptions of this guard and of its clones.
    pub(crate) fn allow(&self, networks: Networks) {
        if let Some(allowed) = &self.allowed {
            allowed.set(networks);
        }
    }

    /// Creates a guard that permits every address. It is only for hosts that the operator names.
    pub fn unrestricted() -> Guard {
        Guard { allowed: None }
    }

    /// Checks whether `address` may be connected to.
    ///
    /// # Errors
    /// [`ConnectError::Refused`] if it may not.
    pub fn check(&self, address: IpAddr) -> Result<(), ConnectError> {
        match &self.allowed {
            Some(allowed) if !is_public(address) && !allowed.get().contain(address) => {
                Err(ConnectError::Refused(address))
            }
            _ => Ok(()),
        }
    }

    /// Connects to `address`, from `source` if one is given. The stream has `TCP_NODELAY` set.
    ///
    /// # Errors
    /// If the address is not permitted, `source` is not an address of this host in the same family,
    /// or the connection fails or takes longer than `timeout`.
    #[crate::boxed]
    pub async fn connect(
        &self,
        mut address: SocketAddr,
        source: Option<IpAddr>,
        timeout: Duration,
    ) -> Result<TcpStream, ConnectError> {
        address.set_ip(address.ip().to_canonical());
        self.check(address.ip())?;
        let failed = |source| ConnectError::Io { address, source };
        let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() };
        let socket = socket.map_err(failed)?;
        if let Some(own) = source {
            socket.bind((own, 0).into()).map_err(|source| ConnectError::Bind { address: own, source })?;
        }
        let connected = tokio::time::timeout(timeout, socket.connect(address)).await;
        let stream = connected.map_err(|_| ConnectError::Timeout(address))?.map_err(failed)?;
        stream.set_nodelay(true).map_err(failed)?;
        Ok(stream)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::net::TcpListener;

    #[test]
    fn special_addresses_are_not_public_in_any_form() {
        let four = "0.0.0.0 0.1.2.3 10.255.255.255 100.64.0.0 100.127.255.255 127.0.0.1 169.254.0.1 \
            172.16.0.0 172.31.255.255 192.0.0.8 192.0.2.1 192.88.99.1 192.168.0.1 198.18.0.0 198.19.255.255 \
            198.51.100.1 203.0.113.1 224.0.0.1 240.0.0.1 255.255.255.255";
        let public = "1.0.0.0 9.255.255.255 11.0.0.0 100.63.255.255 100.128.0.0 172.15.255.255 172.32.0.0 \
            192.0.1.1 198.17.255.255 198.20.0.0 223.255.255.255";
        for (addresses, expected) in [(four, false), (public, true)] {
            for text in addresses.split_whitespace() {
                let bits = u32::from(text.parse::<Ipv4Addr>().unwrap());
                let six_to_four = format!("2002:{:x}:{:x}::1", bits >> 16, bits & 0xffff);
                for form in [text, &format!("::ffff:{text}"), &format!("64:ff9b::{text}"), &six_to_four] {
                    assert_eq!(is_public(form.parse().unwrap()), expected, "{form}");
                }
            }
        }
        let six = ":: ::1 ::11.0.0.1 64:ff9b:1::1 100::1 2001::1 2001:1ff::1 2001:db8::1 3fff:fff::1 5f00::1 \
            fc00::1 fd00::1 fe80::1 fec0::1 ff02::1";
        for text in six.split_whitespace() {
            assert!(!is_public(text.parse().unwrap()), "{text}");
        }
        for text in ["2001:200::1", "2001:db9::1", "2a00::1", "3fff:1000::1"] {
            assert!(is_public(text.parse().unwrap()), "{text}");
        }
    }

    #[tokio::test]
    async fn only_allowed_networks_are_connected_to() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let timeout = Duration::from_secs(10);
        let allowing = |network: &str| Guard::new([network.parse().unwrap()].into_iter().collect());
        let refused = allowing("127.0.0.2").connect(address, None, timeout).await;
        assert!(matches!(refused, Err(ConnectError::Refused(_))), "{refused:?}");

        let source = "127.0.0.7".parse().unwrap();
        allowing("127.0.0.0/8").connect(address, Some(source), timeout).await.unwrap();
        assert_eq!(listener.accept().await.unwrap().1.ip(), source, "the refused attempt never arrived");

        let wrong_family = Guard::unrestricted().connect(address, "::1".parse().ok(), timeout).await;
        assert!(matches!(wrong_family, Err(ConnectError::Bind { .. })), "{wrong_family:?}");
    }
}
