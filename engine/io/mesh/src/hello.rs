//! The hello message: a node's protocol versions, identity, purpose and limits. This module does no
//! I/O.
//!
//! Each side sends a hello first, and both choose the highest common version. If there is none, or
//! the peer is not the expected node, the connection closes with a reason that both nodes log.
//!
//! The body consists of the layout (u8, always 1), the lowest and highest version (u16 each), the
//! purpose (u8), the cluster ID (16 bytes), the node ID (u64) and the three [`Limits`] (u32 each).
//! Trailing bytes belong to later versions and are ignored. The fields before the purpose never
//! change.

use crate::{Channel, ClusterId, NodeName};
use bytes::{Buf, BufMut, Bytes, BytesMut};

/// The first byte of the body.
const LAYOUT: u8 = 1;

/// The protocol versions that this build supports. They cover the encoding of all messages.
pub const VERSIONS: Versions = Versions { lowest: 4, highest: 4 };

/// An inclusive range of protocol versions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Versions {
    /// The oldest supported version.
    pub lowest: u16,
    /// The newest supported version.
    pub highest: u16,
}

/// The purpose of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// Requests from one member to another on the given channel.
    Requests(Channel),
    /// A join request from a node that has no certificate yet.
    Join,
    /// A bidirectional byte stream, opened by one request and one response.
    Stream,
}

/// The receive limits of one side, which the peer must respect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The maximum size of a request or response body.
    pub frame_max_bytes: u32,
    /// The maximum number of requests in flight.
    pub requests_max: u32,
    /// The maximum total size of the requests in flight.
    pub in_flight_max_bytes: u32,
}

impl Limits {
    /// Returns the lower value of each limit.
    #[must_use]
    pub fn both(self, other: Limits) -> Limits {
        Limits {
            frame_max_bytes: self.frame_max_bytes.min(other.frame_max_bytes),
            requests_max: self.requests_max.min(other.requests_max),
            in_flight_max_bytes: self.in_flight_max_bytes.min(other.in_flight_max_bytes),
        }
    }
}

/// The first message in each direction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Hello {
    /// The versions that the sender supports.
    pub versions: Versions,
    /// The purpose that the client requests and the server confirms.
    pub purpose: Purpose,
    /// The sender's cluster.
    pub cluster: ClusterId,
    /// The sender's node ID, or 0 for a joining node. Only the certificate is authoritative.
    pub node: NodeName,
    /// The sender's receive limits.
    pub limits: Limits,
}

impl Hello {
    /// Encodes the body of the hello frame.
    #[must_use]
    pub fn encode(&self) -> Bytes {
        let mut body = BytesMut::with_capacity(64);
        body.put_u8(LAYOUT);
        body.put_u16(self.versions.lowest);
        body.put_u16(self.versions.highest);
        body.put_u8(match self.purpose {
            Purpose::Requests(Channel::Urgent) => 0,
            Purpose::Requests(Channel::Entries) => 1,
            Purpose::Requests(Channel::Bulk) => 2,
            Purpose::Join => 3,
            Purpose::Stream => 4,
        });
        body.put_slice(&self.cluster.0);
        body.put_u64(self.node.0);
        body.put_u32(self.limits.frame_max_bytes);
        body.put_u32(self.limits.requests_max);
        body.put_u32(self.limits.in_flight_max_bytes);
        body.freeze()
    }

    /// Decodes a hello, and returns it with the highest version that is also in `ours`.
    ///
    /// # Errors
    /// A human-readable reason if the hello is malformed or no version is common.
    pub fn decode(mut body: &[u8], ours: Versions) -> Result<(Hello, u16), String> {
        let cut = |_| "truncated hello".to_owned();
        let layout = body.try_get_u8().map_err(cut)?;
        if layout != LAYOUT {
            return Err(format!("unsupported hello layout {layout}"));
        }
        let lowest = body.try_get_u16().map_err(cut)?;
        let highest = body.try_get_u16().map_err(cut)?;
        let versions = Versions { lowest, highest };
        // Negotiate first, because the remaining fields may belong to an unsupported version.
        let version = agree(versions, ours)?;
        let purpose = match body.try_get_u8().map_err(cut)? {
            0 => Purpose::Requests(Channel::Urgent),
            1 => Purpose::Requests(Channel::Entries),
            2 => Purpose::Requests(Channel::Bulk),
            3 => Purpose::Join,
            4 => Purpose::Stream,
            other => return Err(format!("unsupported connection purpose {other}")),
        };
        let mut cluster = [0; 16];
        body.try_copy_to_slice(&mut cluster).map_err(cut)?;
        let node = NodeName(body.try_get_u64().map_err(cut)?);
        let limits = Limits {
            frame_max_bytes: body.try_get_u32().map_err(cut)?,
            requests_max: body.try_get_u32().map_err(cut)?,
            in_flight_max_bytes: body.try_get_u32().map_err(cut)?,
        };
        Ok((Hello { versions, purpose, cluster: ClusterId(cluster), node, limits }, version))
    }
}

/// Returns the highest version in both ranges.
fn agree(theirs: Versions, ours: Versions) -> Result<u16, String> {
    let lowest = theirs.lowest.max(ours.lowest);
    let highest = theirs.highest.min(ours.highest);
    if lowest > highest {
        return Err(format!(
            "no common protocol version: the peer supports {} to {}, this node {} to {}",
            theirs.lowest, theirs.highest, ours.lowest, ours.highest
        ));
    }
    Ok(highest)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn hello() -> Hello {
        Hello {
            versions: Versions { lowest: 1, highest: 4 },
            purpose: Purpose::Requests(Channel::Bulk),
            cluster: ClusterId([7; 16]),
            node: NodeName(5),
            limits: Limits { frame_max_bytes: 1, requests_max: 2, in_flight_max_bytes: 3 },
        }
    }

    #[test]
    fn every_purpose_round_trips() {
        let channels = Channel::ALL.map(Purpose::Requests);
        for purpose in channels.into_iter().chain([Purpose::Join, Purpose::Stream]) {
            let hello = Hello { purpose, ..hello() };
            assert_eq!(Hello::decode(&hello.encode(), VERSIONS).unwrap().0, hello);
        }
    }

    #[test]
    fn a_peer_without_customers_is_refused() {
        let older = Hello { versions: Versions { lowest: 2, highest: 3 }, ..hello() };
        assert!(Hello::decode(&older.encode(), VERSIONS).unwrap_err().contains("no common protocol version"));
    }

    #[test]
    fn the_highest_common_version_is_chosen() {
        let body = hello().encode();
        for (lowest, highest, version) in [(1, 1, 1), (1, 9, 4), (3, 3, 3), (2, 2, 2)] {
            assert_eq!(Hello::decode(&body, Versions { lowest, highest }), Ok((hello(), version)));
        }
        assert_eq!(
            Hello::decode(&body, Versions { lowest: 5, highest: 6 }).unwrap_err(),
            "no common protocol version: the peer supports 1 to 4, this node 5 to 6"
        );
    }

    #[test]
    fn trailing_bytes_are_ignored_and_truncation_is_rejected() {
        let body = hello().encode();
        let longer = [&body[..], b"more"].concat();
        assert_eq!(Hello::decode(&longer, VERSIONS).unwrap().0, hello());
        for end in 0..body.len() {
            assert_eq!(Hello::decode(&body[..end], VERSIONS).unwrap_err(), "truncated hello");
        }
        let other = [&[2], &body[1..]].concat();
        assert!(Hello::decode(&other, VERSIONS).unwrap_err().contains("layout 2"));
    }

    proptest! {
        #[test]
        fn an_arbitrary_body_never_panics(body in prop::collection::vec(any::<u8>(), 0..80), plausible: bool) {
            let mut body = body;
            if plausible && body.len() >= 5 {
                body[..5].copy_from_slice(&[1, 0, 0, 0, 9]);
            }
            if let Ok((hello, version)) = Hello::decode(&body, VERSIONS) {
                prop_assert_eq!(version, 4);
                let again = hello.encode();
                prop_assert_eq!(&again[..], &body[..again.len()]);
            }
        }
    }
}
