//! The errors of this crate.

use crate::NodeName;
use std::sync::Arc;

/// An error in communication between nodes.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The request was not sent and had no effect.
    #[error("request not sent to {to}: {reason}")]
    NotSent {
        /// The destination node.
        to: NodeName,
        /// A human-readable reason.
        reason: Arc<str>,
    },
    /// The request may have been sent, but no response arrived. Its outcome is unknown.
    #[error("no response from {to}: {reason}")]
    NoResponse {
        /// The destination node.
        to: NodeName,
        /// A human-readable reason, from the peer if it gave one.
        reason: Arc<str>,
    },
    /// The request exceeds the channel's frame size limit and was not sent.
    #[error("request of {bytes} bytes exceeds the limit of {limit} bytes")]
    TooLarge {
        /// The size of the request in bytes.
        bytes: usize,
        /// The negotiated limit in bytes.
        limit: usize,
    },
    /// No authenticated node responded at an address.
    #[error("cannot reach {address}: {reason}")]
    Unreachable {
        /// The host and port.
        address: String,
        /// A human-readable reason.
        reason: Arc<str>,
    },
    /// A node of the cluster rejected the request.
    #[error("{address} refused the request: {reason}")]
    Refused {
        /// The host and port.
        address: String,
        /// The reason that the node gave.
        reason: Arc<str>,
    },
    /// A key or certificate cannot be created or is invalid.
    #[error("invalid node key or certificate: {0}")]
    Identity(String),
}

impl Error {
    /// Returns whether the request certainly had no effect on the peer.
    #[must_use]
    pub fn was_not_sent(&self) -> bool {
        !matches!(self, Self::NoResponse { .. })
    }
}

impl From<rcgen::Error> for Error {
    fn from(error: rcgen::Error) -> Error {
        Error::Identity(error.to_string())
    }
}
