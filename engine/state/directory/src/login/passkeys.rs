//! Passkeys: the WebAuthn credentials with which an owner signs in on the web (decision 135).
//!
//! Invariants:
//! - The directory holds only public keys, and does not interpret them.
//! - An ID is never reused within an account, so a session ends for good with its passkey.
//! - A passkey is found by its user handle, which stays valid if a restore gives the account another ID.

use crate::decide::{Draft, check_text};
use crate::login::credentials::{AccountCredentials, CredentialRefusal};
use crate::refusal::Refusal;
use crate::store::table::Indexing;
use crate::store::tables::{Directory, Record};
use estafette_record::{Decode, Encode, as_bytes};
use estafette_types::AccountId;

/// The most passkeys of one account.
pub const PASSKEYS_MAX: usize = 20;
/// The largest [`Passkey::credential`]. It has room for an RSA key and an ID of 1,023 bytes.
pub const PASSKEY_MAX_BYTES: usize = 4096;
/// The longest name of a passkey, in characters.
const NAME_MAX_CHARS: usize = 100;

/// A credential record (WebAuthn Level 3 §4).
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Passkey {
    /// Unique within the account. Ignored in a change.
    #[n(0)] pub id: u32,
    /// The name that the owner gave it.
    #[n(1)] pub name: String,
    /// The relying party ID: the only host name at which browsers offer it.
    #[n(2)] pub host: String,
    /// The user handle that the authenticator returns.
    #[cbor(n(3), with = "as_bytes")] pub handle: [u8; 16],
    /// The credential ID, the public key, the signature counter and the flags, as JSON.
    #[n(4)] pub credential: String,
    /// The creation time, in log time. Ignored in a change.
    #[n(5)] pub created_ms: u64,
    /// The last recorded use, in log time; 0 for never. Nodes record at most one use per day.
    #[n(6)] pub used_ms: u64,
}

pub(crate) fn index(directory: &mut Directory, &id: &AccountId, all: &AccountCredentials, step: Indexing) {
    let holders: std::collections::BTreeSet<_> = all.passkeys.iter().map(|key| (key.handle, id)).collect();
    step.apply(&mut directory.passkey_holders, holders);
}

impl Directory {
    /// The passkeys of an account, oldest first.
    pub fn passkeys(&self, account: AccountId) -> &[Passkey] {
        self.credentials(account).map_or(&[], |credentials| &credentials.passkeys)
    }

    /// The passkeys with a user handle, each with its account, which is not deleted.
    pub fn passkeys_with_handle(&self, handle: [u8; 16]) -> impl Iterator<Item = (AccountId, &Passkey)> {
        let holders = self.passkey_holders.range((handle, AccountId(0))..=(handle, AccountId(u64::MAX)));
        holders.filter(|(_, id)| self.account(*id).is_some()).flat_map(move |&(_, id)| {
            self.passkeys(id).iter().filter(move |key| key.handle == handle).map(move |key| (id, key))
        })
    }
}

impl Draft<'_> {
    pub(crate) fn add_passkey(&mut self, all: &mut AccountCredentials, new: &Passkey) -> Result<(), Refusal> {
        check_text("name", &new.name, false)?;
        if new.name.chars().count() > NAME_MAX_CHARS || new.name.contains('\n') {
            return Err(Refusal::InvalidText { field: "name".to_owned() });
        }
        if new.credential.len() > PASSKEY_MAX_BYTES {
            return Err(Refusal::InvalidText { field: "credential".to_owned() });
        }
        if all.passkeys.iter().any(|other| other.name == new.name) {
            return Err(Refusal::NameTaken { name: new.name.clone() });
        }
        if all.passkeys.len() >= PASSKEYS_MAX {
            return Err(Refusal::TooMany { field: "passkeys".to_owned(), max: PASSKEYS_MAX as u64 });
        }
        let id = all.last_passkey.checked_add(1).ok_or(Refusal::Exhausted)?;
        self.audit.set("name", &new.name);
        all.passkeys.push(Passkey { id, created_ms: self.time_ms, used_ms: 0, ..new.clone() });
        all.last_passkey = id;
        Ok(())
    }

    pub(crate) fn remove_passkey(&mut self, all: &mut AccountCredentials, id: u32) -> Result<(), Refusal> {
        let place = all.passkeys.iter().position(|key| key.id == id);
        let removed = all.passkeys.remove(place.ok_or(CredentialRefusal::UnknownPasskey)?);
        self.audit.changed("name", Some(removed.name), None);
        Ok(())
    }

    pub(crate) fn record_passkey_use(&mut self, account: AccountId, id: u32, credential: &str) {
        let Some(mut all) = self.directory.credentials(account).cloned() else { return };
        let Some(key) = all.passkeys.iter_mut().find(|key| key.id == id) else { return };
        key.credential = credential.to_owned();
        key.used_ms = self.time_ms;
        self.put(Record::Credentials(account, all));
    }
}
