//! The settings and secrets of the Sender Rewriting Scheme, which all nodes must share.
//!
//! Invariant: the SRS domain is a hosted domain or domain alias, so that its bounces arrive here.

use crate::seal::Sealed;
use crate::store::tables::Directory;
use estafette_record::{Decode, Encode, nested_option};
use estafette_types::Domain;

/// The most secrets. Each one makes a guessed hash more likely to be accepted.
pub(crate) const SRS_SECRETS_MAX: usize = 8;
/// The longest secret, in bytes.
pub(crate) const SRS_SECRET_MAX_BYTES: u64 = 1024;

/// How the senders of forwarded mail are rewritten.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct SrsSettings {
    /// Whether senders are left unchanged. Bounces to earlier addresses are returned even so.
    #[n(0)] pub disabled: bool,
    /// The domain of rewritten senders; `None` for the domain of the forwarding address.
    #[n(1)] pub domain: Option<Domain>,
    /// The first secret makes new addresses, and all are accepted. There is none until one is
    /// needed.
    #[n(2)] pub secrets: Vec<Sealed>,
}

/// A change to the [`SrsSettings`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum SrsChange {
    /// Sets the first secret. It is refused with [`crate::Refusal::NameTaken`] if there is one, so
    /// of several nodes only one succeeds.
    #[n(0)] Initialize(#[n(0)] Sealed),
    /// Puts secrets in front of the present ones.
    #[n(1)] AddSecrets(#[n(0)] Vec<Sealed>),
    /// Deletes all secrets but the first.
    #[n(2)] RemoveOldSecrets,
    /// Updates the settings. `None` leaves a field unchanged.
    #[n(3)] Update {
        /// Whether senders are rewritten.
        #[n(0)] enabled: Option<bool>,
        /// The SRS domain; `Some(None)` removes it.
        #[cbor(n(1), with = "nested_option")] domain: Option<Option<Domain>>,
    },
}

impl Directory {
    /// The settings of SRS.
    pub fn srs(&self) -> &SrsSettings {
        &self.srs
    }
}
