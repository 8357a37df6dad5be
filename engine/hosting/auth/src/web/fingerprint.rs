//! Fingerprints of credentials, for stored objects that must end with the credential that made them.
//!
//! Such an object keeps the fingerprint, and is valid while [`SignIns::fingerprints`] lists it. A
//! revocation therefore needs no write to the object.
//!
//! Invariants:
//! - A fingerprint is keyed with the data key, so it tells nothing about a password.
//! - It covers the cut-off and the epochs of the account. Whatever ends all web sessions therefore changes
//!   all its fingerprints for good.

use super::{SignIns, Stage, generations};
use crate::{Proof, Purpose, revocation};
use estafette_directory::{Account, Directory};
use estafette_record::{Decode, Encode, as_bytes};
use estafette_storage::now_ms;
use estafette_types::AccountId;

/// One credential of an account.
#[derive(Clone, Copy)]
pub enum CredentialId<'a> {
    /// The password that this record of the account has.
    Password(&'a Account),
    /// The app password with this ID.
    AppPassword(u32),
    /// The API token with this hash.
    Token(&'a [u8; 32]),
    /// The web session with this ID.
    Session(u64),
    /// The access tokens of the account's provider, under this [`Directory::openid_stamp`].
    OpenId(u64),
}

/// Identifies a credential of an account without revealing it.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Fingerprint {
    /// A keyed hash of the account and the credential.
    #[cbor(n(0), with = "as_bytes")] pub digest: [u8; 16],
    /// Whether the credential is a web session, which always has a limited lifetime.
    #[n(1)] pub is_session: bool,
}

impl SignIns {
    fn digest(&self, directory: &Directory, account: &Account, of: CredentialId<'_>) -> Option<Fingerprint> {
        let key = self.mail.directory().data_key().derive_lasting("fingerprint");
        let mut hasher = blake3::Hasher::new_keyed(&key);
        for number in generations(directory, account).chain([account.id.0]) {
            hasher.update(&number.to_be_bytes());
        }
        match of {
            CredentialId::Password(verified) if directory.ldap_link(verified).is_some() => {
                hasher.update(b"l").update(&verified.password_ms.to_be_bytes())
            }
            CredentialId::Password(verified) => {
                hasher.update(b"p").update(verified.password_hash.as_ref()?.identity().as_bytes())
            }
            CredentialId::AppPassword(id) => hasher.update(b"a").update(&id.to_be_bytes()),
            CredentialId::OpenId(stamp) => hasher.update(b"o").update(&stamp.to_be_bytes()),
            CredentialId::Token(hash) => hasher.update(b"t").update(hash),
            CredentialId::Session(id) => hasher.update(b"s").update(&id.to_be_bytes()),
        };
        let digest = hasher.finalize().as_bytes().first_chunk().copied()?;
        Some(Fingerprint { digest, is_session: matches!(of, CredentialId::Session(_)) })
    }

    /// The fingerprint of a credential, which is not checked. `None` if the account does not exist.
    pub fn fingerprint(&self, account: AccountId, of: CredentialId<'_>) -> Option<Fingerprint> {
        let directory = self.mail.directory().read();
        self.digest(&directory, directory.account(account)?, of)
    }

    /// The fingerprints of all valid credentials of an account, according to the local replicas. There
    /// are none while the account may not open its mailbox.
    pub fn fingerprints(&self, id: AccountId) -> Vec<Fingerprint> {
        let sessions = self.list(Some(id));
        let directory = self.mail.directory().read();
        let account =
            directory.account(id).filter(|one| revocation(&directory, one, Purpose::Mailbox).is_none());
        let Some(account) = account else { return Vec::new() };
        let has_password = Proof::Password.revocation(&directory, id).is_none();
        let mut all = Vec::from_iter(has_password.then_some(CredentialId::Password(account)));
        all.extend(directory.app_passwords(id).iter().map(|one| CredentialId::AppPassword(one.id)));
        let is_accepted = |stamp: &u64| Proof::OpenId(*stamp).revocation(&directory, id).is_none();
        all.extend(directory.openid_stamp(id).filter(is_accepted).map(CredentialId::OpenId));
        let tokens = directory.sign_in(id).into_iter().flat_map(|record| &record.tokens);
        let tokens = tokens.filter(|token| token.expires_ms.is_none_or(|time_ms| now_ms() < time_ms));
        all.extend(tokens.map(|token| CredentialId::Token(&token.hash)));
        let sessions = sessions.iter().filter(|one| one.account == id && one.stage == Stage::SignedIn);
        all.extend(sessions.filter(|one| one.is_valid(&directory)).map(|one| CredentialId::Session(one.id)));
        let permitted = directory.permissions(id);
        all.retain(
            |of| if matches!(of, CredentialId::Session(_)) { permitted.webmail } else { permitted.jmap },
        );
        all.into_iter().filter_map(|of| self.digest(&directory, account, of)).collect()
    }
}
