//! The token that stands for one member of one mailing list.
//!
//! Invariants:
//! - Only the copies for a member have its token, so the token proves that somebody has such a copy.
//! - A token holds no address, and needs no stored state. It survives a rename and a new data key.
//! - A forged token is recognised before any member is looked at.

use estafette_directory::{DataKey, View};
use estafette_types::AccountId;

/// The size in bytes of the hash that identifies the member, and of the one that protects the token.
const HASH_BYTES: usize = 12;

type Key = [u8; 32];
type Hash = [u8; HASH_BYTES];

/// A member of a mailing list. As text, it is 64 hexadecimal digits: the ID of the group, a keyed hash
/// of the address, and a keyed hash of these two.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MemberToken {
    /// The group.
    pub group: AccountId,
    member: Hash,
    seal: Hash,
}

fn key_of(data_key: &DataKey) -> Key {
    data_key.derive_lasting("mailing list members")
}

fn hash(key: &Key, purpose: u8, group: AccountId, content: &[u8]) -> Hash {
    let mut hasher = blake3::Hasher::new_keyed(key);
    hasher.update(&[purpose]).update(&group.0.to_be_bytes()).update(content);
    let mut hash = [0; HASH_BYTES];
    hasher.finalize_xof().fill(&mut hash);
    hash
}

fn member_hash(key: &Key, group: AccountId, address: &str) -> Hash {
    hash(key, b'm', group, address.as_bytes())
}

fn seal(key: &Key, group: AccountId, member: &Hash) -> Hash {
    hash(key, b's', group, member)
}

impl MemberToken {
    /// Makes the token of an address in lower case.
    pub(super) fn new(data_key: &DataKey, group: AccountId, address: &str) -> MemberToken {
        let key = key_of(data_key);
        let member = member_hash(&key, group, address);
        MemberToken { group, member, seal: seal(&key, group, &member) }
    }

    /// Returns the token in `text`; `None` unless this cluster has made it.
    pub fn verify(data_key: &DataKey, text: &str) -> Option<MemberToken> {
        let given = blake3::Hash::from_hex(text).ok()?;
        let (group, rest) = given.as_bytes().split_first_chunk()?;
        let group = AccountId(u64::from_be_bytes(*group));
        let member = *rest.first_chunk()?;
        let token = MemberToken { group, member, seal: seal(&key_of(data_key), group, &member) };
        // This type compares in constant time.
        (token.bytes() == given).then_some(token)
    }

    fn bytes(&self) -> blake3::Hash {
        let parts = self.group.0.to_be_bytes().into_iter().chain(self.member).chain(self.seal);
        let mut bytes = [0; blake3::OUT_LEN];
        bytes.iter_mut().zip(parts).for_each(|(to, byte)| *to = byte);
        bytes.into()
    }

    /// Finds the address, in lower case, among the present and the removed members of the group.
    pub(super) fn address(&self, directory: &View) -> Option<String> {
        let key = key_of(directory.data_key());
        let candidates: Vec<String> = {
            let directory = directory.read();
            let present = directory.outside_members(self.group).map(|one| one.to_string().to_lowercase());
            let removed = directory.removed_members(self.group).iter().map(|one| one.address.clone());
            present.chain(removed).collect()
        };
        candidates.into_iter().find(|address| member_hash(&key, self.group, address) == self.member)
    }
}

impl std::fmt::Display for MemberToken {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.bytes().to_hex().as_str())
    }
}
