//! TLS certificates that all nodes serve, the ACME accounts that obtain them, and the host names of
//! the nodes.
//!
//! Each host name has one record, so a name that fails validation never delays another. Host names
//! are in lower-case ASCII. The directory parses no certificate: the proposer has checked it.

use crate::seal::Sealed;
use crate::store::tables::Directory;
use estafette_raft::NodeId;
use estafette_record::{Decode, Encode};
use estafette_types::{Domain, DomainId};
use std::sync::Arc;

/// A certificate chain with its private key.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct StoredCertificate {
    /// The chain in PEM, starting with the server's certificate.
    #[n(0)] pub chain: String,
    /// The private key in PEM.
    #[n(1)] pub key: Sealed,
    /// The distinguished name of the issuer.
    #[n(2)] pub issuer: String,
    /// The start of the validity, in milliseconds since the Unix epoch.
    #[n(3)] pub not_before_ms: u64,
    /// The end of the validity, in milliseconds since the Unix epoch.
    #[n(4)] pub not_after_ms: u64,
    /// Whether an operator imported the certificate. ACME never replaces such a certificate.
    #[n(5)] pub imported: bool,
    /// The private key in PEM that replaces `key` at a rollover. Only the server's own names have one.
    #[n(6)] pub next_key: Option<Sealed>,
}

/// What prevented the issuance of a certificate.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum IssuanceCause {
    /// The name does not point at this server, so no order was placed.
    #[n(0)] Dns,
    /// The order failed.
    #[n(1)] Order,
    /// The CA reported a rate limit.
    #[n(2)] RateLimit,
}

/// The last failed attempt to obtain a certificate.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct IssuanceFailure {
    /// The class of the failure.
    #[n(0)] pub cause: IssuanceCause,
    /// The explanation for the operator.
    #[n(1)] pub message: String,
    /// The number of failed orders since the last successful one.
    #[n(2)] pub failed_orders: u32,
    /// The time of the attempt, in milliseconds since the Unix epoch.
    #[n(3)] pub at_ms: u64,
    /// The earliest time of the next automatic attempt, in milliseconds since the Unix epoch.
    #[n(4)] pub retry_ms: u64,
}

/// The certificate of a host name, and the state of its issuance.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct CertifiedHost {
    /// The host name. That of an imported certificate may begin with `*.`.
    #[n(0)] pub name: String,
    /// The current certificate.
    #[n(1)] pub certificate: Option<StoredCertificate>,
    /// The key authorization of the pending ACME challenge (RFC 8555 §8.1), which is public.
    #[n(2)] pub challenge: Option<String>,
    /// The failure of the last attempt.
    #[n(3)] pub failure: Option<IssuanceFailure>,
    /// Whether a person has asked for an attempt that has not ended yet.
    #[n(4)] pub requested: bool,
    /// Whether that attempt is to use the next key.
    #[cbor(n(5), default)] pub rollover: bool,
}

/// The host names that a node takes from its settings.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct NodeNames {
    /// The node's own host name.
    #[n(0)] pub hostname: String,
    /// The names for which the node needs certificates by ACME.
    #[n(1)] pub certificate_names: Vec<String>,
}

/// The argument of [`crate::Change::Certificate`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum CertificateChange {
    /// Stores a certificate under each of the names, which ends their attempts.
    #[n(0)] Store {
        /// The host names.
        #[n(0)] names: Vec<String>,
        /// The certificate.
        #[n(1)] certificate: Box<StoredCertificate>,
    },
    /// Removes the record of a name. An unknown name is ignored.
    #[n(1)] Remove {
        /// The host name.
        #[n(0)] name: String,
    },
    /// Asks for an immediate attempt to obtain certificates.
    #[n(2)] Request {
        /// The host names.
        #[n(0)] names: Vec<String>,
        /// The domain directly below which all the names lie. A domain administrator must give it.
        #[n(1)] domain: Option<DomainId>,
    },
    /// Publishes a challenge, so that any node can answer it.
    #[n(3)] Challenge {
        /// The host name.
        #[n(0)] name: String,
        /// The key authorization.
        #[n(1)] key_authorization: String,
    },
    /// Ends an attempt without a certificate.
    #[n(4)] Fail {
        /// The host name.
        #[n(0)] name: String,
        /// The reason.
        #[n(1)] failure: IssuanceFailure,
    },
    /// Stores the account at a CA.
    #[n(5)] SetAccount {
        /// The URL of the CA's ACME directory.
        #[n(0)] authority: String,
        /// The account's URL and private key.
        #[n(1)] credentials: Sealed,
    },
    /// Records the host names of a node.
    #[n(6)] SetNodeNames {
        /// The node.
        #[n(0)] node: NodeId,
        /// Its names.
        #[n(1)] names: NodeNames,
    },
    /// Asks for an immediate attempt to obtain a certificate with the next key.
    #[n(7)] Rollover {
        /// The host name.
        #[n(0)] name: String,
        /// The key to replace. If it has been replaced already, nothing happens.
        #[n(1)] from: Sealed,
    },
}

impl CertificateChange {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            CertificateChange::Store { .. } => "certificate.store",
            CertificateChange::Remove { .. } => "certificate.delete",
            CertificateChange::Request { .. } => "certificate.request",
            CertificateChange::Rollover { .. } => "certificate.rollover",
            CertificateChange::Challenge { .. } => "certificate.challenge",
            CertificateChange::Fail { .. } => "certificate.fail",
            CertificateChange::SetAccount { .. } => "certificate.account",
            CertificateChange::SetNodeNames { .. } => "cluster.node.names",
        }
    }

    /// Whether the change only records the server's progress, and stays out of the audit log.
    pub(crate) fn is_bookkeeping(&self) -> bool {
        matches!(
            self,
            CertificateChange::Challenge { .. }
                | CertificateChange::Fail { .. }
                | CertificateChange::SetNodeNames { .. }
        )
    }
}

impl Directory {
    /// Looks up the record of exactly this host name.
    pub fn certified_host(&self, name: &str) -> Option<&Arc<CertifiedHost>> {
        self.certificates.get(name)
    }

    /// The records of all host names, ordered by name.
    pub fn certified_hosts(&self) -> impl Iterator<Item = &Arc<CertifiedHost>> {
        self.certificates.values()
    }

    /// The credentials of the account at the CA with this ACME directory URL.
    pub fn acme_account(&self, authority: &str) -> Option<&Sealed> {
        self.acme_accounts.get(authority)
    }

    /// The host names that the nodes have recorded, ordered by node ID.
    pub fn node_names(&self) -> impl Iterator<Item = (NodeId, &NodeNames)> {
        self.node_names.iter().map(|(node, names)| (*node, names))
    }

    /// All hosted domains and domain aliases but those of claims, in arbitrary order.
    pub fn hosted_names(&self) -> impl Iterator<Item = (&Domain, DomainId)> {
        self.names.iter().map(|(name, id)| (name, *id)).filter(|(_, id)| !self.is_claim_id(*id))
    }
}
