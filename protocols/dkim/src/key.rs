//! Private keys: generation, import and the public half.

use crate::Error;
use aws_lc_rs::digest::{SHA256, digest};
use aws_lc_rs::encoding::AsDer as _;
use aws_lc_rs::error::{KeyRejected, Unspecified};
use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::rsa::KeySize;
use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair as _, RSA_PKCS1_SHA256, RsaKeyPair};
use rustls_pki_types::PrivateKeyDer;
use rustls_pki_types::pem::{self, PemObject};
use std::fmt;
use yasna::models::ObjectIdentifier;

/// The size of a new RSA key (RFC 8301 §3.2). Larger ones strain the DNS and gain little.
const RSA_SIZE: KeySize = KeySize::Rsa2048;
/// The sizes of the primes of a usable RSA key. A node of version 0.1.0 cannot sign with others.
const RSA_PRIME_BITS: [usize; 3] = [1024, 1536, 2048];
/// The least public exponent of an RSA key (FIPS 186-5 §5.4).
const RSA_EXPONENT_MIN: u64 = 65_537;
/// The object identifier `rsaEncryption` (RFC 3279 §2.3.1).
const RSA_ENCRYPTION: [u64; 7] = [1, 2, 840, 113_549, 1, 1, 1];
/// The object identifier `id-Ed25519` (RFC 8410 §3).
const ED25519: [u64; 4] = [1, 3, 101, 112];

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
    Rsa(RsaKeyPair),
    Ed25519(Ed25519KeyPair),
}

impl PrivateKey {
    /// Makes a new key. For RSA this takes a fraction of a second of processor time.
    ///
    /// # Errors
    /// [`Error::Library`].
    pub fn generate(algorithm: Algorithm) -> Result<PrivateKey, Error> {
        match algorithm {
            Algorithm::Rsa => {
                let pair = RsaKeyPair::generate(RSA_SIZE).map_err(failure)?;
                PrivateKey::from_der(pair.as_der().map_err(failure)?.as_ref())
            }
            Algorithm::Ed25519 => {
                let pair = Ed25519KeyPair::generate().map_err(failure)?;
                PrivateKey::from_der(pair.to_pkcs8().map_err(failure)?.as_ref())
            }
        }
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
        let pair = match PrivateKeyDer::try_from(der).map_err(|_| Error::Damaged)? {
            PrivateKeyDer::Pkcs1(_) => checked_rsa(RsaKeyPair::from_der(der))?,
            PrivateKeyDer::Pkcs8(_) => match pkcs8_algorithm(der)?.components().as_slice() {
                name if name == RSA_ENCRYPTION => checked_rsa(RsaKeyPair::from_pkcs8(der))?,
                // OpenSSL writes Ed25519 keys without the public half.
                name if name == ED25519 => {
                    Pair::Ed25519(Ed25519KeyPair::from_pkcs8_maybe_unchecked(der).map_err(rejection)?)
                }
                _ => return Err(Error::Algorithm),
            },
            _ => return Err(Error::Algorithm),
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
            Pair::Rsa(key) => key.public_key().as_ref(),
            Pair::Ed25519(key) => return key.public_key().as_ref().to_vec(),
        };
        yasna::construct_der(|writer| {
            writer.write_sequence(|info| {
                info.next().write_sequence(|algorithm| {
                    algorithm.next().write_oid(&ObjectIdentifier::from_slice(&RSA_ENCRYPTION));
                    algorithm.next().write_null();
                });
                info.next().write_bitvec_bytes(bare, bare.len() * 8);
            });
        })
    }

    /// Signs the SHA-256 hash of `data`.
    pub(crate) fn sign(&self, data: &[u8]) -> Result<Vec<u8>, Error> {
        match &self.pair {
            Pair::Rsa(key) => {
                let mut signature = vec![0; key.public_modulus_len()];
                key.sign(&RSA_PKCS1_SHA256, &SystemRandom::new(), data, &mut signature).map_err(failure)?;
                Ok(signature)
            }
            // Ed25519 takes the hash as its message (RFC 8463 §3).
            Pair::Ed25519(key) => {
                let signature = key.try_sign(digest(&SHA256, data).as_ref()).map_err(failure)?;
                Ok(signature.as_ref().to_vec())
            }
        }
    }
}

impl fmt::Debug for PrivateKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "PrivateKey({}, …)", self.algorithm().as_str())
    }
}

/// Returns the algorithm that a key in PKCS#8 names (RFC 5958 §2).
fn pkcs8_algorithm(der: &[u8]) -> Result<ObjectIdentifier, Error> {
    let name = yasna::parse_der(der, |reader| {
        reader.read_sequence(|key| {
            let _version = key.next().read_u8()?;
            let name = key.next().read_sequence(|algorithm| {
                let name = algorithm.next().read_oid()?;
                let _parameters = algorithm.read_optional(|parameters| parameters.read_der())?;
                Ok(name)
            })?;
            while key.read_optional(|field| field.read_der())?.is_some() {}
            Ok(name)
        })
    });
    name.map_err(|_| Error::Damaged)
}

/// Checks the exponent and the size of an RSA key, of which aws-lc-rs accepts more than we do.
fn checked_rsa(parsed: Result<RsaKeyPair, KeyRejected>) -> Result<Pair, Error> {
    let pair = parsed.map_err(rejection)?;
    let exponent = pair.public_key().exponent().big_endian_without_leading_zero();
    let exponent = exponent.iter().fold(0_u64, |value, byte| value.saturating_mul(256) | u64::from(*byte));
    if exponent < RSA_EXPONENT_MIN {
        return Err(Error::Weak);
    }
    let unused_bits = pair.public_key().modulus().first_byte().leading_zeros() as usize;
    let modulus_bits = pair.public_modulus_len() * 8 - unused_bits;
    if !RSA_PRIME_BITS.contains(&modulus_bits.div_ceil(2)) {
        return Err(Error::Size);
    }
    Ok(Pair::Rsa(pair))
}

/// Translates the reason that aws-lc-rs gives, which is available only as text.
fn rejection(error: KeyRejected) -> Error {
    match error.description_() {
        "TooSmall" => Error::Weak,
        "TooLarge" => Error::Size,
        _ => Error::Damaged,
    }
}

fn failure(error: Unspecified) -> Error {
    Error::Library(error.to_string())
}
