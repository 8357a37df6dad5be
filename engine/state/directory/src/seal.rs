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

use estafette_record::{Decode, Encode, as_bytes};
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, MAX_TAG_LEN, NONCE_LEN, Nonce, UnboundKey};
use std::fmt;
use zeroize::Zeroizing;

const ID_BYTES: usize = 12;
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

/// A key that seals secrets. `Debug` does not reveal it, but its encoding does. The default is a
/// public key of zeros, for tests and for data without secrets.
#[derive(Clone, Default, PartialEq, Eq, Encode, Decode)]
#[cbor(transparent)]
pub struct DataKey(#[cbor(n(0), with = "as_bytes")] [u8; 32]);

impl fmt::Debug for DataKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("DataKey(…)")
    }
}

impl DataKey {
    /// Generates a key.
    ///
    /// # Errors
    /// [`SealError::Random`].
    pub fn random() -> Result<DataKey, SealError> {
        let mut key = DataKey::default();
        getrandom::fill(&mut key.0).map_err(|_| SealError::Random)?;
        Ok(key)
    }

    /// Derives a key from random text. The derivation is fast, so a password is not suitable.
    pub fn from_text(text: &str) -> DataKey {
        DataKey(blake3::derive_key("Estafette sealing key 1", text.as_bytes()))
    }

    /// Derives an independent key for `purpose`, from which this key cannot be computed.
    pub fn derive(&self, purpose: &str) -> [u8; 32] {
        blake3::keyed_hash(&self.0, purpose.as_bytes()).into()
    }

    /// The public identifier of the key.
    pub fn id(&self) -> [u8; ID_BYTES] {
        let mut id = [VERSION; ID_BYTES];
        id.iter_mut().skip(1).zip(self.derive("id")).for_each(|(to, byte)| *to = byte);
        id
    }

    fn cipher(&self) -> Option<LessSafeKey> {
        UnboundKey::new(&CHACHA20_POLY1305, &self.derive("cipher")).ok().map(LessSafeKey::new)
    }

    /// Encrypts a secret. For one of 4 GiB or more, the result is empty and cannot be opened.
    pub fn seal(&self, secret: &[u8]) -> Sealed {
        let encrypt = || {
            let nonce = *blake3::keyed_hash(&self.derive("nonce"), secret).as_bytes().first_chunk()?;
            let length = u32::try_from(secret.len()).ok()?.to_be_bytes();
            let nonce = Nonce::assume_unique_for_key(nonce);
            let mut bytes = [self.id().as_slice(), &length, nonce.as_ref(), secret].concat();
            let (header, text) = bytes.split_at_mut_checked(HEADER_BYTES)?;
            let tag = self.cipher()?.seal_in_place_separate_tag(nonce, Aad::from(header), text).ok()?;
            bytes.extend_from_slice(tag.as_ref());
            Some(bytes)
        };
        Sealed(encrypt().unwrap_or_default())
    }

    /// Decrypts a secret, which must not be stored, logged or sent to a client.
    ///
    /// # Errors
    /// [`SealError::OtherKey`], [`SealError::Damaged`].
    pub fn open(&self, sealed: &Sealed) -> Result<Zeroizing<Vec<u8>>, SealError> {
        let (header, text) = sealed.0.split_at_checked(HEADER_BYTES).ok_or(SealError::Damaged)?;
        if !header.starts_with(&self.id()) {
            return Err(SealError::OtherKey);
        }
        let decrypt = || {
            let nonce = Nonce::assume_unique_for_key(*header.last_chunk()?);
            let mut text = Zeroizing::new(text.to_vec());
            self.cipher()?.open_in_place(nonce, Aad::from(header), text.as_mut_slice()).ok()?;
            text.truncate(sealed.secret_len());
            Some(text)
        };
        decrypt().ok_or(SealError::Damaged)
    }

    /// Finds the secrets of this key in any encoded record, and seals them with `to` instead.
    /// Returns their number.
    ///
    /// # Errors
    /// [`SealError::Damaged`], after which the record is partly converted.
    pub fn reseal(&self, to: &DataKey, mut encoded: &mut [u8]) -> Result<usize, SealError> {
        if !encoded.contains(&VERSION) {
            return Ok(0);
        }
        let id = self.id();
        let mut count = 0;
        while let Some(start) = encoded.windows(ID_BYTES).position(|window| window == id) {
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
}
