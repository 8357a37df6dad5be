//! The settings and secrets of the Sender Rewriting Scheme, which all nodes must share.
//!
//! Invariant: the SRS domain is a hosted domain or domain alias, so that its bounces arrive here.

use crate::domain::dkim::SigningSecret;
use crate::store::tables::Directory;
use estafette_types::Domain;
use serde::{Deserialize, Serialize};

/// The most secrets. Each one makes a guessed hash more likely to be accepted.
pub(crate) const SRS_SECRETS_MAX: usize = 8;
/// The longest secret, in bytes.
pub(crate) const SRS_SECRET_MAX_BYTES: u64 = 1024;

/// How the senders of forwarded mail are rewritten.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SrsSettings {
    /// Whether senders are left unchanged. Bounces to earlier addresses are returned even so.
    pub disabled: bool,
    /// The domain of rewritten senders; `None` for the domain of the forwarding address.
    pub domain: Option<Domain>,
    /// The first secret makes new addresses, and all are accepted. There is none until one is
    /// needed.
    pub secrets: Vec<SigningSecret>,
}

/// A change to the [`SrsSettings`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SrsChange {
    /// Sets the first secret. It is refused with [`crate::Refusal::NameTaken`] if there is one, so
    /// of several nodes only one succeeds.
    Initialize(SigningSecret),
    /// Puts secrets in front of the present ones.
    AddSecrets(Vec<SigningSecret>),
    /// Deletes all secrets but the first.
    RemoveOldSecrets,
    /// Updates the settings. `None` leaves a field unchanged.
    Update {
        /// Whether senders are rewritten.
        enabled: Option<bool>,
        /// The SRS domain; `Some(None)` removes it.
        domain: Option<Option<Domain>>,
    },
}

impl Directory {
    /// The settings of SRS.
    pub fn srs(&self) -> &SrsSettings {
        &self.srs
    }
}
