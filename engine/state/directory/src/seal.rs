//! Sealed secrets: private keys and shared secrets, encrypted with the cluster's data key (decision 103).
//!
//! A sealed secret consists of the ID of its key, the length of the secret (u32 BE), a nonce, and the
//! ciphertext and tag of ChaCha20-Poly1305 (RFC 8439).
//!
//! Invariants:
//! - The proposer seals a secret, and its user opens it. Applying a command needs no key.
//! - The nonce is a keyed hash of the secret. Equal secrets therefore stay equal under one key, and
//!   different secrets get different nonces.
//! - The sealed length does not depend on the key, so a record can be resealed without being decoded.
//! - A rotation adds a version to the data key, and removes none (decision 161). Backups and cold packs
//!   need the former ones.

use aws_lc_rs::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, MAX_TAG_LEN, NONCE_LEN, Nonce, UnboundKey};
use estafette_record::{Decode, Encode, as_bytes};
use minicbor::decode::{self, Decoder};
use minicbor::encode::{self, Encoder, Write};
use parking_lot::RwLock;
use std::fmt;
use std::sync::Arc;
use zeroize::Zeroizing;

const ID_BYTES: usize = 12;
const KEY_BYTES: usize = 32;
/// The first byte of a key's ID. UTF-8 never contains it, so no text resembles a sealed secret.
const VERSION: u8 = 0xF8;
const HEADER_BYTES: usize = ID_BYTES + size_of::<u32>() + NONCE_LEN;
const OVERHEAD_BYTES: usize = HEADER_BYTES + MAX_TAG_LEN;

/// The reason why a secret cannot be opened, or a key cannot be made.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SealError {
    /// The secret names another key.
    #[error("a stored secret is sealed with the data key of another cluster; replace that secret")]
    OtherKey,
    /// The secret fails authentication.
    #[error("a sealed secret is damaged; replace it, or restore it from an intact backup")]
    Damaged,
    /// The system has no random numbers.
    #[error("cannot make a key, because the system's random number generator failed")]
    Random,
}

/// An encrypted secret, which [`DataKey::open`] decrypts.
#[derive(Clone, PartialEq, Eq, Encode, Decode)]
#[cbor(transparent)]
pub struct Sealed(#[cbor(n(0), with = "as_bytes")] Vec<u8>);

impl Sealed {
    /// Wraps the output of [`Sealed::into_bytes`], without checking it.
    pub fn from_bytes(bytes: Vec<u8>) -> Sealed {
        Sealed(bytes)
    }

    /// The encrypted form, for a file.
    pub fn into_bytes(self) -> Vec<u8> {
        self.0
    }

    /// The length of the secret itself, in bytes.
    pub(crate) fn secret_len(&self) -> usize {
        self.0.len().saturating_sub(OVERHEAD_BYTES)
    }
}

impl fmt::Debug for Sealed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Sealed(…)")
    }
}

/// The public identifier of one version of a key.
pub type KeyId = [u8; ID_BYTES];

/// A key that seals secrets, with all its versions. Its clones share them, and follow a rotation.
///
/// `Debug` does not reveal the key, but its encoding does: that is one byte string with the versions, oldest
/// first. The default is a public key of zeros, for tests and for data without secrets.
#[derive(Clone, Default)]
pub struct DataKey(Arc<RwLock<Versions>>);

#[derive(Clone, Default)]
struct Versions {
    first: Version,
    later: Vec<Version>,
    /// The version that seals.
    active: Version,
}

impl Versions {
    fn all(&self) -> impl Iterator<Item = Version> {
        [self.first].into_iter().chain(self.later.iter().copied())
    }
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct Version([u8; KEY_BYTES]);

impl Version {
    fn random() -> Result<Version, SealError> {
        let mut version = Version::default();
        getrandom::fill(&mut version.0).map_err(|_| SealError::Random)?;
        Ok(version)
    }

    fn derive(self, purpose: &str) -> [u8; 32] {
        blake3::keyed_hash(&self.0, purpose.as_bytes()).into()
    }

    fn id(self) -> KeyId {
        let mut id = [VERSION; ID_BYTES];
        id.iter_mut().skip(1).zip(self.derive("id")).for_each(|(to, byte)| *to = byte);
        id
    }

    fn cipher(self) -> Option<LessSafeKey> {
        UnboundKey::new(&CHACHA20_POLY1305, &self.derive("cipher")).ok().map(LessSafeKey::new)
    }
}

impl fmt::Debug for DataKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("DataKey(…)")
    }
}

impl PartialEq for DataKey {
    fn eq(&self, other: &DataKey) -> bool {
        self.versions() == other.versions()
    }
}

impl Eq for DataKey {}

impl<C> minicbor::Encode<C> for DataKey {
    fn encode<W: Write>(&self, encoder: &mut Encoder<W>, _: &mut C) -> Result<(), encode::Error<W::Error>> {
        let bytes: Vec<u8> = self.versions().into_iter().flat_map(|version| version.0).collect();
        encoder.bytes(&bytes)?.ok()
    }
}

impl<'b, C> minicbor::Decode<'b, C> for DataKey {
    fn decode(decoder: &mut Decoder<'b>, _: &mut C) -> Result<DataKey, decode::Error> {
        match decoder.bytes()?.as_chunks() {
            ([first, later @ ..], []) if later.len() < DataKey::VERSIONS_MAX => {
                Ok(DataKey::of(Version(*first), later.iter().copied().map(Version).collect()))
            }
            _ => Err(decode::Error::message("invalid length of a data key")),
        }
    }
}

impl DataKey {
    /// The most versions of a key.
    pub const VERSIONS_MAX: usize = 256;

    fn of(first: Version, later: Vec<Version>) -> DataKey {
        DataKey(Arc::new(RwLock::new(Versions { first, later, active: first })))
    }

    /// Generates a key.
    ///
    /// # Errors
    /// [`SealError::Random`].
    pub fn random() -> Result<DataKey, SealError> {
        Ok(DataKey::of(Version::random()?, Vec::new()))
    }

    /// Derives a key from random text. The derivation is fast, so a password is not suitable.
    pub fn from_text(text: &str) -> DataKey {
        DataKey::of(Version(blake3::derive_key("Estafette sealing key 1", text.as_bytes())), Vec::new())
    }

    fn versions(&self) -> Vec<Version> {
        self.0.read().all().collect()
    }

    fn active(&self) -> Version {
        self.0.read().active
    }

    /// Derives an independent key for `purpose`, from which this key cannot be computed. The result changes
    /// with each rotation.
    pub fn derive(&self, purpose: &str) -> [u8; 32] {
        self.active().derive(purpose)
    }

    /// Like [`DataKey::derive`], for an identifier that others store. The result never changes.
    pub fn derive_lasting(&self, purpose: &str) -> [u8; 32] {
        self.0.read().first.derive(purpose)
    }

    /// Like [`DataKey::derive`], followed by the results of all other versions.
    pub fn derive_all(&self, purpose: &str) -> Vec<[u8; 32]> {
        let active = self.active();
        let others = self.versions().into_iter().rev().filter(|version| *version != active);
        [active].into_iter().chain(others).map(|version| version.derive(purpose)).collect()
    }

    /// The public identifier of the key, which a rotation does not change.
    pub fn id(&self) -> KeyId {
        self.0.read().first.id()
    }

    /// The identifier of the version that seals.
    pub fn active_id(&self) -> KeyId {
        self.active().id()
    }

    /// The number of versions, including the first.
    pub fn version_count(&self) -> usize {
        self.0.read().later.len() + 1
    }

    /// Returns a separate key that has one more version, and the identifier of that version.
    ///
    /// # Errors
    /// [`SealError::Random`].
    pub fn with_new_version(&self) -> Result<(DataKey, KeyId), SealError> {
        let version = Version::random()?;
        let Versions { first, mut later, .. } = self.0.read().clone();
        later.push(version);
        Ok((DataKey::of(first, later), version.id()))
    }

    /// Returns a separate key that has the versions of both.
    ///
    /// # Errors
    /// [`SealError::OtherKey`] unless both have the same first version.
    pub fn union(&self, other: &DataKey) -> Result<DataKey, SealError> {
        if self.id() != other.id() {
            return Err(SealError::OtherKey);
        }
        let union = DataKey(Arc::new(RwLock::new(self.0.read().clone())));
        union.learn(other);
        Ok(union)
    }

    /// Adds the versions of `other` to this key and its clones.
    pub fn learn(&self, other: &DataKey) {
        let offered = other.versions();
        let mut versions = self.0.write();
        for version in offered {
            if !versions.all().any(|known| known == version) {
                versions.later.push(version);
            }
        }
    }

    /// Lets a version seal. Returns false, and changes nothing, if the key lacks it.
    pub fn activate(&self, id: KeyId) -> bool {
        let mut versions = self.0.write();
        let found = versions.all().find(|version| version.id() == id);
        found.map(|version| versions.active = version).is_some()
    }

    /// Whether the active version has sealed a secret.
    pub fn is_current(&self, sealed: &Sealed) -> bool {
        sealed.0.starts_with(&self.active_id())
    }

    /// Encrypts a secret. For one of 4 GiB or more, the result is empty and cannot be opened.
    pub fn seal(&self, secret: &[u8]) -> Sealed {
        let version = self.active();
        let encrypt = || {
            let nonce = *blake3::keyed_hash(&version.derive("nonce"), secret).as_bytes().first_chunk()?;
            let length = u32::try_from(secret.len()).ok()?.to_be_bytes();
            let nonce = Nonce::assume_unique_for_key(nonce);
            let mut bytes = [version.id().as_slice(), &length, nonce.as_ref(), secret].concat();
            let (header, text) = bytes.split_at_mut_checked(HEADER_BYTES)?;
            let tag = version.cipher()?.seal_in_place_separate_tag(nonce, Aad::from(header), text).ok()?;
            bytes.extend_from_slice(tag.as_ref());
            Some(bytes)
        };
        Sealed(encrypt().unwrap_or_default())
    }

    /// Decrypts a secret of any version. The result must not be stored, logged or sent to a client.
    ///
    /// # Errors
    /// [`SealError::OtherKey`], [`SealError::Damaged`].
    pub fn open(&self, sealed: &Sealed) -> Result<Zeroizing<Vec<u8>>, SealError> {
        let (header, text) = sealed.0.split_at_checked(HEADER_BYTES).ok_or(SealError::Damaged)?;
        let version = self.versions().into_iter().rfind(|version| header.starts_with(&version.id()));
        let version = version.ok_or(SealError::OtherKey)?;
        let decrypt = || {
            let nonce = Nonce::assume_unique_for_key(*header.last_chunk()?);
            let mut text = Zeroizing::new(text.to_vec());
            version.cipher()?.open_in_place(nonce, Aad::from(header), text.as_mut_slice()).ok()?;
            text.truncate(sealed.secret_len());
            Some(text)
        };
        decrypt().ok_or(SealError::Damaged)
    }

    /// Finds the secrets of all versions of this key in any encoded record, and seals them with `to`
    /// instead. Returns their number.
    ///
    /// # Errors
    /// [`SealError::Damaged`], after which the record is partly converted.
    pub fn reseal(&self, to: &DataKey, mut encoded: &mut [u8]) -> Result<usize, SealError> {
        if !encoded.contains(&VERSION) {
            return Ok(0);
        }
        let ids: Vec<KeyId> = self.versions().into_iter().map(Version::id).collect();
        let is_id = |window: &[u8]| window.first() == Some(&VERSION) && ids.iter().any(|id| id == window);
        let mut count = 0;
        while let Some(start) = encoded.windows(ID_BYTES).position(is_id) {
            let (sealed, rest) = encoded.get_mut(start..).and_then(split_sealed).ok_or(SealError::Damaged)?;
            let new = to.seal(&self.open(&Sealed(sealed.to_vec()))?);
            sealed.iter_mut().zip(new.0).for_each(|(old, byte)| *old = byte);
            encoded = rest;
            count += 1;
        }
        Ok(count)
    }
}

/// Splits off the sealed secret with which `bytes` begin.
fn split_sealed(bytes: &mut [u8]) -> Option<(&mut [u8], &mut [u8])> {
    let length = u32::from_be_bytes(*bytes.get(ID_BYTES..)?.first_chunk()?);
    bytes.split_at_mut_checked(usize::try_from(length).ok()?.checked_add(OVERHEAD_BYTES)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_intact_secret_opens_and_only_with_its_key() {
        let key = DataKey::from_text("a");
        let sealed = key.seal(b"secret");
        assert_eq!(key.open(&sealed).unwrap().as_slice(), b"secret");
        assert_eq!(DataKey::from_text("b").open(&sealed), Err(SealError::OtherKey));
        assert_ne!(sealed.0[..HEADER_BYTES], key.seal(b"secreT").0[..HEADER_BYTES], "a nonce is reused");
        for at in 0..sealed.0.len() {
            let mut flipped = sealed.clone();
            flipped.0[at] ^= 1;
            assert!(key.open(&flipped).is_err(), "byte {at}");
            assert!(key.open(&Sealed(sealed.0[..at].to_vec())).is_err(), "cut at {at}");
        }
    }

    #[test]
    fn a_resealed_record_equals_one_that_was_made_with_the_other_key() {
        let record =
            |key: &DataKey| estafette_record::encode(&(key.seal(b""), "text", [key.seal(&[7; 300])]));
        let from = DataKey::from_text("a");
        let to = DataKey::from_text("b");
        let mut bytes = record(&from);
        assert_eq!(from.reseal(&to, &mut bytes), Ok(2));
        assert_eq!(bytes, record(&to));
        bytes.pop();
        assert_eq!(to.reseal(&from, &mut bytes), Err(SealError::Damaged));
    }

    #[test]
    fn a_rotated_key_opens_old_secrets_and_the_old_key_opens_no_new_ones() {
        let key = DataKey::random().unwrap();
        let stolen: DataKey = estafette_record::decode(&estafette_record::encode(&key)).unwrap();
        let before = key.seal(b"before");
        let (wider, id) = key.with_new_version().unwrap();
        assert!(!key.activate(id));
        key.clone().learn(&wider);
        assert!(key.activate(id) && !key.is_current(&before));

        assert_eq!(stolen.open(&key.seal(b"after")), Err(SealError::OtherKey));
        assert_eq!(**key.open(&before).unwrap(), *b"before");
        assert_eq!((key.id(), key.derive_lasting("a")), (stolen.id(), stolen.derive("a")));
        assert_eq!(key.derive_all("a"), [key.derive("a"), stolen.derive("a")]);
        let mut row = before.into_bytes();
        assert_eq!(key.reseal(&key, &mut row), Ok(1));
        assert_eq!(stolen.open(&Sealed(row)), Err(SealError::OtherKey));
        assert_eq!(estafette_record::decode::<DataKey>(&estafette_record::encode(&key)).unwrap(), key);
        assert_eq!(key.union(&DataKey::default()), Err(SealError::OtherKey));
    }
}
