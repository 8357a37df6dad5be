//! DKIM keys. A domain and each of its domain aliases have keys of their own.
//!
//! Invariants, for each name:
//! - Selectors are unique.
//! - For each algorithm, at most one key is active and at most one is pending.
//! - Once there is an active RSA key, there always is one.
//! - The keys are deleted with the name, so a later owner of the name never gets them.
//!
//! Keys are opaque here. The proposer has generated or validated them.

use crate::seal::Sealed;
use crate::store::tables::Directory;
pub use estafette_model::DkimAlgorithm;
use estafette_record::{Decode, Encode, as_bytes};
use estafette_types::Domain;

/// The most keys of one name, including retired ones.
pub(crate) const DKIM_KEYS_MAX: usize = 32;

/// The stage in the life of a DKIM key.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum DkimState {
    /// The key waits for its record to appear in the DNS.
    #[n(0)] Pending,
    /// The key signs mail.
    #[n(1)] Active,
    /// Another key has replaced it. Mail in transit may still carry its signatures.
    #[n(2)] Retired,
}

impl DkimState {
    /// The name in lower case.
    pub fn as_str(self) -> &'static str {
        match self {
            DkimState::Pending => "pending",
            DkimState::Active => "active",
            DkimState::Retired => "retired",
        }
    }
}

/// A stored DKIM key.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct DkimKey {
    /// The selector, in lower case (RFC 6376 §3.1).
    #[n(0)] pub selector: String,
    /// The type of the key.
    #[n(1)] pub algorithm: DkimAlgorithm,
    /// The private key in DER.
    #[n(2)] pub private_key: Sealed,
    /// The bytes that `p=` publishes.
    #[cbor(n(3), with = "as_bytes")] pub public_key: Vec<u8>,
    /// Whether the key signs.
    #[n(4)] pub state: DkimState,
    /// The log time of its creation or import, in milliseconds since the Unix epoch.
    #[n(5)] pub created_ms: u64,
    /// The log time at which it entered its state.
    #[n(6)] pub since_ms: u64,
}

/// A key to add.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct NewDkimKey {
    /// The selector: one or more DNS labels.
    #[n(0)] pub selector: String,
    /// The type of the key.
    #[n(1)] pub algorithm: DkimAlgorithm,
    /// The private key in DER.
    #[n(2)] pub private_key: Sealed,
    /// The bytes that `p=` publishes.
    #[cbor(n(3), with = "as_bytes")] pub public_key: Vec<u8>,
}

/// A change to the DKIM keys of one name.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum DkimChange {
    /// Adds the first RSA key, which is active at once. It is refused with
    /// [`crate::Refusal::NameTaken`] if there is one, so of several nodes only one succeeds.
    #[n(0)] Initialize(#[n(0)] NewDkimKey),
    /// Adds a pending key. An RSA key is active at once if there is no other.
    #[n(1)] Add {
        /// The key.
        #[n(0)] key: NewDkimKey,
        /// Makes the key active in any case, and retires the one that it replaces.
        #[n(1)] activate: bool,
    },
    /// Activates a pending key whose record was found in the DNS.
    #[n(2)] Confirm {
        /// The selector of the key.
        #[n(0)] selector: String,
        /// The key that was found, because the selector may have been reused since the look-up.
        #[cbor(n(1), with = "as_bytes")] public_key: Vec<u8>,
    },
    /// Activates a pending or retired key without regard to the DNS.
    #[n(3)] Activate {
        /// The selector of the key.
        #[n(0)] selector: String,
    },
    /// Deletes a key other than the active RSA key.
    #[n(4)] Remove {
        /// The selector of the key.
        #[n(0)] selector: String,
    },
}

impl DkimChange {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            DkimChange::Initialize(_) | DkimChange::Add { .. } => "domain.dkim.add",
            DkimChange::Confirm { .. } | DkimChange::Activate { .. } => "domain.dkim.activate",
            DkimChange::Remove { .. } => "domain.dkim.remove",
        }
    }
}

impl DkimKey {
    /// Whether the key has this algorithm and this state.
    pub fn is(&self, algorithm: DkimAlgorithm, state: DkimState) -> bool {
        (self.algorithm, self.state) == (algorithm, state)
    }
}

impl Directory {
    /// The keys of a domain or domain alias, oldest first. There are none until one is needed.
    pub fn dkim_keys(&self, name: &Domain) -> &[DkimKey] {
        self.dkim.get(name).map_or(&[], Vec::as_slice)
    }

    /// The names that have a pending key.
    pub fn names_with_pending_dkim_keys(&self) -> impl Iterator<Item = &Domain> {
        let is_pending = |key: &DkimKey| key.state == DkimState::Pending;
        self.dkim.iter().filter(move |(_, keys)| keys.iter().any(is_pending)).map(|(name, _)| name)
    }
}
