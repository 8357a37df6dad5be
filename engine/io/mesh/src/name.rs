//! Identifiers of clusters, nodes and channels, and the DNS name that identifies a node in its
//! certificate.
//!
//! This module does no I/O. A name is trusted only after `tls.rs` has verified the certificate.

use std::fmt;

/// The suffix of the DNS names in certificates. The `internal` top-level domain is reserved for
/// private use.
const ZONE: &str = "estafette.internal";

/// The ID of a cluster, generated at random together with its CA.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ClusterId(pub [u8; 16]);

impl ClusterId {
    /// Generates a random cluster ID.
    ///
    /// # Errors
    /// [`crate::Error::Identity`] if the system's random number generator fails.
    pub fn random() -> Result<ClusterId, crate::Error> {
        let mut id = [0; 16];
        getrandom::fill(&mut id)
            .map_err(|e| crate::Error::Identity(format!("random number generator failed: {e}")))?;
        Ok(ClusterId(id))
    }

    /// Parses 32 lower-case hexadecimal digits.
    #[must_use]
    pub fn parse(text: &str) -> Option<ClusterId> {
        let id: [u8; 16] = hex::FromHex::from_hex(text).ok()?;
        // Names are compared as text, so only the lower-case spelling is valid.
        (hex::encode(id) == text).then_some(ClusterId(id))
    }
}

/// Writes 32 lower-case hexadecimal digits.
impl fmt::Display for ClusterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

impl fmt::Debug for ClusterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ClusterId({self})")
    }
}

/// The ID of a node. It is never reused within a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeName(pub u64);

impl fmt::Display for NodeName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "node {}", self.0)
    }
}

/// The priority class of a request. Each channel has its own connections, which prevents
/// head-of-line blocking between classes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Channel {
    /// Small, latency-critical requests.
    Urgent,
    /// Ordinary requests.
    Entries,
    /// Large or slow transfers.
    Bulk,
}

impl Channel {
    /// All channels, from highest to lowest priority.
    pub const ALL: [Channel; 3] = [Channel::Urgent, Channel::Entries, Channel::Bulk];

    /// Returns the name used in metrics and logs.
    #[must_use]
    pub fn label(self) -> &'static str {
        match self {
            Channel::Urgent => "urgent",
            Channel::Entries => "entries",
            Channel::Bulk => "bulk",
        }
    }
}

/// The subject of a certificate issued by a cluster's CA.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Subject {
    pub(crate) cluster: ClusterId,
    /// `None` for the CA itself.
    pub(crate) node: Option<NodeName>,
}

impl Subject {
    pub(crate) fn node(cluster: ClusterId, node: NodeName) -> Subject {
        Subject { cluster, node: Some(node) }
    }

    /// `node-7.<cluster>.estafette.internal`, or `authority.<cluster>.estafette.internal`.
    pub(crate) fn dns_name(&self) -> String {
        match self.node {
            Some(NodeName(number)) => format!("node-{number}.{}.{ZONE}", self.cluster),
            None => format!("authority.{}.{ZONE}", self.cluster),
        }
    }

    /// Parses exactly the names that [`Subject::dns_name`] produces.
    pub(crate) fn parse(name: &str) -> Option<Subject> {
        let (who, rest) = name.split_once('.')?;
        let (cluster, zone) = rest.split_once('.')?;
        let cluster = ClusterId::parse(cluster).filter(|_| zone == ZONE)?;
        let node = match who.strip_prefix("node-") {
            Some(number) => Some(NodeName(number.parse().ok()?)),
            None if who == "authority" => None,
            None => return None,
        };
        let subject = Subject { cluster, node };
        // Accept only the canonical spelling, without leading zeros or a sign.
        (subject.dns_name() == name).then_some(subject)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn only_the_canonical_name_is_parsed() {
        let cluster = ClusterId([0xab; 16]);
        let name = Subject::node(cluster, NodeName(7)).dns_name();
        assert_eq!(name, format!("node-7.{}.estafette.internal", "ab".repeat(16)));
        for other in [
            name.replace("node-7", "node-07"),
            name.replace("node-7", "node-+7"),
            name.replace("node-7", "node-"),
            name.replace("node-7", "x.node-7"),
            name.replace("ab", "AB"),
            name.replace("internal", "internal.example"),
            name.replace("node-7.", ""),
        ] {
            assert_eq!(Subject::parse(&other), None, "{other}");
        }
    }

    proptest! {
        #[test]
        fn a_subject_round_trips(cluster: [u8; 16], number: Option<u64>) {
            let subject = Subject { cluster: ClusterId(cluster), node: number.map(NodeName) };
            prop_assert_eq!(Subject::parse(&subject.dns_name()), Some(subject));
        }
    }
}
