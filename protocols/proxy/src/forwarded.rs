//! Finds the client in the `X-Forwarded-For` fields of an HTTP request.
//!
//! Each proxy appends the address of its own peer, so the list is read from its end. Invariant: nothing
//! before the first untrusted address is examined, because the client has written that part.

use std::net::{IpAddr, SocketAddr};

/// Returns the last address in the values `fields`, followed by `peer`, that is not a trusted proxy. If
/// the list ends or has an invalid entry before one is found, the result is the last proxy reached.
pub fn forwarded_client<'a>(
    peer: SocketAddr,
    fields: impl DoubleEndedIterator<Item = &'a [u8]>,
    is_trusted: impl Fn(IpAddr) -> bool,
) -> SocketAddr {
    let entries = fields.rev().flat_map(|field| field.rsplit(|byte| *byte == b',')).map(<[u8]>::trim_ascii);
    let mut client = peer;
    for entry in entries.filter(|entry| !entry.is_empty()) {
        match is_trusted(client.ip()).then_some(entry).and_then(address) {
            Some(earlier) => client = earlier,
            None => break,
        }
    }
    client
}

/// Some proxies add the port, or put brackets around an IPv6 address.
fn address(entry: &[u8]) -> Option<SocketAddr> {
    let text = std::str::from_utf8(entry).ok()?;
    let bare = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(text);
    bare.parse::<IpAddr>().map(|ip| SocketAddr::new(ip, 0)).or_else(|_| text.parse::<SocketAddr>()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_client_is_the_last_untrusted_address() {
        let client = |peer: &str, fields: &str| {
            let fields = fields.lines().map(str::as_bytes);
            forwarded_client(peer.parse().unwrap(), fields, |ip| ip.is_loopback()).ip().to_string()
        };
        for (fields, expected) in [
            ("", "127.0.0.1"),
            ("192.0.2.9, é, 192.0.2.1:4711,, 127.0.0.2", "192.0.2.1"),
            ("192.0.2.9\n[2001:db8::1]\n127.0.0.2", "2001:db8::1"),
            ("192.0.2.9, unknown, 127.0.0.2", "127.0.0.2"),
        ] {
            assert_eq!(client("127.0.0.1:1", fields), expected);
            assert_eq!(client("198.51.100.7:1", fields), "198.51.100.7");
        }
    }
}
