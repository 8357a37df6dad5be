//! DKIM keys, their DNS records, and signing (RFC 6376, RFC 8301, RFC 8463).
//!
//! Invariants:
//! - Signatures use `relaxed/relaxed` and SHA-256, and cover the whole body: there is no `l=`.
//! - The fields that a reader sees are oversigned, so that adding one breaks the signature.
//! - Only the header of a message is held in memory.
//!
//! aws-lc-rs supplies the cryptography. mail-auth's signer is not used, because it reads the clock,
//! and hashes a streamed body once per key. The crate does no I/O and verifies no signatures.
//!
//! ```
//! use estafette_dkim::{Algorithm, Digester, PrivateKey};
//!
//! let key = PrivateKey::generate(Algorithm::Ed25519)?;
//! let mut digester = Digester::default();
//! digester.update(b"From: ann@example.org\r\n\r\nHello\r\n");
//! let field = digester.finish()?.sign(&key, "example.org", "one", 1_800_000_000)?;
//! assert!(field.starts_with("DKIM-Signature: v=1; a=ed25519-sha256;"));
//! # Ok::<(), estafette_dkim::Error>(())
//! ```
#![forbid(unsafe_code)]

mod body;
mod digest;
mod key;
mod record;
mod signature;

#[cfg(test)]
mod tests;

pub use digest::{Digest, Digester, HEADER_MAX_BYTES};
pub use key::{Algorithm, PrivateKey};
pub use record::{RecordProblem, check_record, record};

/// The reason why a key cannot be used, or a message cannot be signed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The text has no PEM section with a private key.
    #[error("no private key found; expected PEM with 'BEGIN PRIVATE KEY' or 'BEGIN RSA PRIVATE KEY'")]
    NoKey,
    /// The key is protected by a passphrase.
    #[error("the key is encrypted; decrypt it with 'openssl pkey'")]
    Encrypted,
    /// The key is neither RSA nor Ed25519.
    #[error("DKIM supports only RSA and Ed25519 keys")]
    Algorithm,
    /// The RSA key is too weak.
    #[error(
        "the RSA key has fewer than 2048 bits, or a public exponent below 65537; rotate to a new key instead"
    )]
    Weak,
    /// The RSA key has none of the usual sizes.
    #[error("an RSA key must have 2048, 3072 or 4096 bits; rotate to a new key instead")]
    Size,
    /// The key cannot be decoded.
    #[error("the key is damaged or incomplete")]
    Damaged,
    /// The header of the message exceeds [`HEADER_MAX_BYTES`].
    #[error("the header of the message is too large to sign")]
    HeaderTooLarge,
    /// Making a key or a signature failed, for lack of random numbers.
    #[error("the cryptography library failed: {0}")]
    Library(String),
}
