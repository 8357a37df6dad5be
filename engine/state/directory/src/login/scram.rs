//! The SCRAM verifiers of passwords and app passwords (decision 062).
//!
//! Invariants:
//! - A verifier names the secret that it was derived from, and is valid only while the account has
//!   that secret. The command that ends the secret also deletes the verifier.
//! - The parameters never change, so the salt of an account never does.

use crate::login::credentials::{AccountCredentials, Digest};
use crate::login::password::PasswordHash;
use crate::model::Account;
use crate::store::tables::Directory;
use estafette_record::{Decode, Encode};
use estafette_types::AccountId;
use std::num::NonZeroU32;

/// The values from which all verifiers of a cluster are derived.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ScramParameters {
    /// The random key from which the salts of known and unknown login names are computed.
    #[n(0)] pub salt_key: Digest,
    /// The iteration count of PBKDF2.
    #[n(1)] pub iterations: NonZeroU32,
}

/// A verifier (RFC 5802 §3). `Debug` does not reveal it.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ScramKeys {
    /// `StoredKey`
    #[n(0)] pub stored_key: Digest,
    /// `ServerKey`
    #[n(1)] pub server_key: Digest,
}

/// The secret that a verifier was derived from.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum ScramSecret {
    /// The account's own password, which has this hash.
    #[n(0)] Password(#[n(0)] PasswordHash),
    /// The app password with this ID.
    #[n(1)] AppPassword(#[n(0)] u32),
}

impl ScramSecret {
    /// Whether an account with these records has the secret.
    pub(crate) fn is_of(&self, account: Option<&Account>, credentials: Option<&AccountCredentials>) -> bool {
        match self {
            ScramSecret::Password(hash) => {
                account.is_some_and(|account| account.password_hash.as_ref() == Some(hash))
            }
            ScramSecret::AppPassword(id) => {
                credentials.is_some_and(|all| all.app_passwords.iter().any(|known| known.id == *id))
            }
        }
    }
}

/// The verifiers of one account, at most one for each secret.
pub(crate) type ScramVerifiers = Vec<(ScramSecret, ScramKeys)>;

/// A change to the verifiers.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum ScramChange {
    /// Sets the parameters, unless they are set already.
    #[n(0)] Init(#[n(0)] ScramParameters),
    /// Stores a verifier. It is ignored if the account no longer has the secret.
    #[n(1)] Store(#[n(0)] AccountId, #[n(1)] ScramSecret, #[n(2)] ScramKeys),
    /// Deletes all verifiers, also those of deleted accounts that can still be restored.
    #[n(2)] DeleteAll,
}

impl Directory {
    /// The SCRAM parameters; `None` until a node first needs them.
    pub fn scram_parameters(&self) -> Option<ScramParameters> {
        self.cluster_credentials.scram_parameters
    }

    /// The verifiers of the secrets that an account has now.
    pub fn scram_verifiers(&self, id: AccountId) -> impl Iterator<Item = &(ScramSecret, ScramKeys)> {
        let account = self.account(id).map(|account| &**account);
        let credentials = self.credentials(id);
        let stored = self.scram.get(&id).into_iter().flatten();
        stored.filter(move |(secret, _)| secret.is_of(account, credentials))
    }
}
