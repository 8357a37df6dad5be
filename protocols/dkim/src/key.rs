//! Private keys: generation, import and the public half.

use crate::Error;
use mail_auth::common::crypto::{CryptoError, Ed25519Key, RsaKey, Sha256, SigningKey};
use mail_auth::dkim::generate::DkimKeyPair;
use rustls_pki_types::PrivateKeyDer;
use rustls_pki_types::pem::{self, PemObject};
use std::fmt;

/// The size of a new RSA key (RFC 8301 §3.2). Larger ones strain the DNS and gain little.
const RSA_BITS: usize = 2048;
/// The object identifier `rsaEncryption` (RFC 3279 §2.3.1).
const RSA_ENCRYPTION: [u64; 7] = [1, 2, 840, 113_549, 1, 1, 1];

/// The type of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Algorithm {
    /// RSA, which every verifier supports.
    Rsa,
    /// Ed25519 (RFC 8463), which many do not.
    Ed25519,
}

impl Algorithm {
    /// The value of `k=` in a key record.
    pub fn as_str(self) -> &'static str {
        match self {
            Algorithm::Rsa => "rsa",
            Algorithm::Ed25519 => "ed25519",
        }
    }
}

/// A validated key that is ready to sign. `Debug` does not reveal it.
pub struct PrivateKey {
    der: Vec<u8>,
    pair: Pair,
}

enum Pair {
    Rsa(RsaKey<Sha256>),
    Ed25519(Ed25519Key),
}

impl PrivateKey {
    /// Makes a new key. For RSA this takes a fraction of a second of processor time.
    ///
    /// # Errors
    /// [`Error::Library`].
    pub fn generate(algorithm: Algorithm) -> Result<PrivateKey, Error> {
        let pair = match algorithm {
            Algorithm::Rsa => DkimKeyPair::generate_rsa(RSA_BITS),
            Algorithm::Ed25519 => DkimKeyPair::generate_ed25519(),
        };
        PrivateKey::from_der(pair.map_err(|error| Error::Library(error.to_string()))?.private_key())
    }

    /// Reads the first private key of a PEM file, in PKCS#1 or PKCS#8.
    ///
    /// # Errors
    /// The reason why the file has no key that can sign.
    pub fn from_pem(text: &str) -> Result<PrivateKey, Error> {
        if text.contains("BEGIN ENCRYPTED PRIVATE KEY") || text.contains("Proc-Type: 4,ENCRYPTED") {
            return Err(Error::Encrypted);
        }
        match PrivateKeyDer::from_pem_slice(text.trim().as_bytes()) {
            Ok(der) => PrivateKey::from_der(der.secret_der()),
            Err(pem::Error::NoItemsFound) => Err(Error::NoKey),
            Err(_) => Err(Error::Damaged),
        }
    }

    /// Reads a key in PKCS#1 or PKCS#8, as [`PrivateKey::der`] returns it.
    ///
    /// # Errors
    /// The reason why the key cannot sign.
    pub fn from_der(der: &[u8]) -> Result<PrivateKey, Error> {
        let parsed = PrivateKeyDer::try_from(der).map_err(|_| Error::Damaged)?;
        if matches!(parsed, PrivateKeyDer::Sec1(_)) {
            return Err(Error::Algorithm);
        }
        // OpenSSL writes Ed25519 keys without the public half, which the checked form demands.
        let pair = match Ed25519Key::from_pkcs8_maybe_unchecked_der(der) {
            Ok(key) => Pair::Ed25519(key),
            Err(_) => Pair::Rsa(RsaKey::from_key_der(parsed).map_err(|error| rejection(&error))?),
        };
        Ok(PrivateKey { der: der.to_vec(), pair })
    }

    /// The secret in DER, for storage.
    pub fn der(&self) -> &[u8] {
        &self.der
    }

    /// The type of the key.
    pub fn algorithm(&self) -> Algorithm {
        match self.pair {
            Pair::Rsa(_) => Algorithm::Rsa,
            Pair::Ed25519(_) => Algorithm::Ed25519,
        }
    }

    /// The bytes of `p=` in the key record. For RSA this is a SubjectPublicKeyInfo, because OpenDKIM
    /// and Mail::DKIM cannot read a bare PKCS#1 key.
    pub fn public_key(&self) -> Vec<u8> {
        let bare = match &self.pair {
            Pair::Rsa(key) => key.public_key(),
            Pair::Ed25519(key) => return key.public_key(),
        };
        yasna::construct_der(|writer| {
            writer.write_sequence(|info| {
                info.next().write_sequence(|algorithm| {
                    algorithm.next().write_oid(&yasna::models::ObjectIdentifier::from_slice(&RSA_ENCRYPTION));
                    algorithm.next().write_null();
                });
                info.next().write_bitvec_bytes(&bare, bare.len() * 8);
            });
        })
    }

    /// Signs the SHA-256 hash of `data`.
    pub(crate) fn sign(&self, data: &[u8]) -> Result<Vec<u8>, Error> {
        let signature = match &self.pair {
            Pair::Rsa(key) => key.sign(data),
            Pair::Ed25519(key) => key.sign(data),
        };
        signature.map_err(|error| Error::Library(error.to_string()))
    }
}

impl fmt::Debug for PrivateKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "PrivateKey({}, …)", self.algorithm().as_str())
    }
}

/// Translates the reason that ring gives, which is available only as text.
fn rejection(error: &mail_auth::Error) -> Error {
    let mail_auth::Error::Crypto(CryptoError::Library(reason)) = error else { return Error::Damaged };
    match reason.as_str() {
        "TooSmall" => Error::Weak,
        "TooLarge" | "PrivateModulusLenNotMultipleOf512Bits" => Error::Size,
        "WrongAlgorithm" => Error::Algorithm,
        _ => Error::Damaged,
    }
}
