//! Password hashes of Dovecot and OpenLDAP, which are verified until the first login replaces them.
//!
//! The cost of a hash is checked before any work is done, so an imported hash cannot tie up a node.
//! A password is taken as its UTF-8 bytes, without normalization, as Dovecot takes it.

use argon2::{Argon2, PasswordVerifier};
use aws_lc_rs::{digest, hmac, pbkdf2};
use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use md5::{Digest, Md5};
use std::num::NonZeroU32;

/// The longest hash, with its scheme.
const TEXT_MAX_BYTES: usize = 400;
/// The most iterations of SHA-crypt and PBKDF2.
const ROUNDS_MAX: u32 = 1_000_000;
/// The highest cost of bcrypt, which is a binary logarithm.
const BCRYPT_COST_MAX: u32 = 15;
/// The most memory of Argon2 and yescrypt, in KiB, and the most passes over it.
const MEMORY_MAX_KIB: u32 = 256 * 1024;
const PASSES_MAX: u32 = 16;

/// The reason why a hash cannot be imported.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ImportedPasswordError {
    /// The scheme is unknown, or cannot be verified here.
    #[error("the password scheme {0} is not supported; set a new password")]
    Scheme(String),
    /// The text does not fit its scheme.
    #[error("the password hash is malformed or locked; check its scheme, or set a new password")]
    Malformed,
    /// Verifying the hash would take too much time or memory.
    #[error("the password hash takes too much time or memory to verify; set a new password")]
    TooCostly,
}

use ImportedPasswordError::{Malformed, TooCostly};

/// A parsed hash.
pub(crate) enum Imported<'a> {
    Plain(Vec<u8>),
    Crypt(&'a str),
    Yescrypt(&'a str),
    Argon2(&'a str),
    /// The digest of password and salt, followed by the salt. `None` stands for MD5.
    Digest(Option<&'static digest::Algorithm>, Vec<u8>),
    Pbkdf2 {
        algorithm: pbkdf2::Algorithm,
        salt: Vec<u8>,
        rounds: NonZeroU32,
        key: Vec<u8>,
    },
    Scram {
        is_sha256: bool,
        salt: Vec<u8>,
        rounds: NonZeroU32,
        stored_key: Vec<u8>,
    },
}

fn base64(text: &str) -> Result<Vec<u8>, ImportedPasswordError> {
    STANDARD_NO_PAD.decode(text.trim_end_matches('=')).map_err(|_| Malformed)
}

fn hex(text: &str) -> Result<Vec<u8>, ImportedPasswordError> {
    hex::decode(text).map_err(|_| Malformed)
}

fn at_most(text: &str, max: u32) -> Result<NonZeroU32, ImportedPasswordError> {
    let number: NonZeroU32 = text.parse().map_err(|_| Malformed)?;
    if number.get() <= max { Ok(number) } else { Err(TooCostly) }
}

fn is_crypt_text(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"./".contains(&byte))
}

/// Compares digests of the values, so that the time reveals nothing about the values themselves.
fn is_equal(one: &[u8], other: &[u8]) -> bool {
    digest::digest(&digest::SHA256, one).as_ref() == digest::digest(&digest::SHA256, other).as_ref()
}

impl<'a> Imported<'a> {
    /// Parses `{SCHEME}hash`, where the scheme may end with `.HEX` or `.B64`.
    pub(crate) fn parse(text: &'a str) -> Result<Imported<'a>, ImportedPasswordError> {
        let labelled = text.strip_prefix('{').filter(|_| text.len() <= TEXT_MAX_BYTES);
        let (label, data) = labelled.and_then(|rest| rest.split_once('}')).ok_or(Malformed)?;
        let label = label.to_ascii_uppercase();
        let (scheme, encoding) = label.split_once('.').unwrap_or((&label, ""));
        let decoded = || match encoding {
            "HEX" => hex(data),
            "B64" | "BASE64" => base64(data),
            _ => Err(Malformed),
        };
        let (algorithm, is_salted) = match scheme {
            "PLAIN" | "CLEAR" | "CLEARTEXT" => {
                let password = if encoding.is_empty() { data.into() } else { decoded()? };
                return if password.is_empty() { Err(Malformed) } else { Ok(Imported::Plain(password)) };
            }
            "MD5" | "MD5-CRYPT" if data.starts_with('$') => return Imported::crypt(data),
            "CRYPT" | "DES-CRYPT" | "BLF-CRYPT" | "SHA256-CRYPT" | "SHA512-CRYPT" => {
                return Imported::crypt(data);
            }
            "ARGON2" | "ARGON2I" | "ARGON2ID" => return Imported::argon2(data),
            "PBKDF2" if !data.starts_with('$') => return Imported::openldap(scheme, data),
            "PBKDF2-SHA1" | "PBKDF2-SHA256" | "PBKDF2-SHA512" => return Imported::openldap(scheme, data),
            "PBKDF2" | "SCRAM-SHA-1" | "SCRAM-SHA-256" => return Imported::derived(scheme, data),
            "MD5" | "PLAIN-MD5" | "LDAP-MD5" | "SMD5" => (None, scheme == "SMD5"),
            "SHA" | "SHA1" | "SSHA" => (Some(&digest::SHA1_FOR_LEGACY_USE_ONLY), scheme == "SSHA"),
            "SHA256" | "SSHA256" => (Some(&digest::SHA256), scheme == "SSHA256"),
            "SHA512" | "SSHA512" => (Some(&digest::SHA512), scheme == "SSHA512"),
            _ => return Err(ImportedPasswordError::Scheme(scheme.chars().take(32).collect())),
        };
        let length = algorithm.map_or(16, digest::Algorithm::output_len);
        let bytes = match encoding {
            "" if !is_salted && data.len() == 2 * length => hex(data)?,
            "" => base64(data)?,
            _ => decoded()?,
        };
        let fits = if is_salted { bytes.len() > length } else { bytes.len() == length };
        if fits { Ok(Imported::Digest(algorithm, bytes)) } else { Err(Malformed) }
    }

    /// Parses a hash of crypt(3). As in Dovecot, its prefix decides and not its label.
    fn crypt(data: &'a str) -> Result<Imported<'a>, ImportedPasswordError> {
        let fields: Vec<&str> = data.split('$').collect();
        let (salt, hash, length) = match *fields.as_slice() {
            [des] => ("", des, 13),
            ["", "1", salt, hash] => (salt, hash, 22),
            ["", "2a" | "2b" | "2y", cost, hash] if cost.len() == 2 => {
                at_most(cost, BCRYPT_COST_MAX)?;
                ("", hash, 53)
            }
            ["", id @ ("5" | "6"), salt, hash] => (salt, hash, if id == "5" { 43 } else { 86 }),
            ["", id @ ("5" | "6"), rounds, salt, hash] => {
                at_most(rounds.strip_prefix("rounds=").ok_or(Malformed)?, ROUNDS_MAX)?;
                (salt, hash, if id == "5" { 43 } else { 86 })
            }
            // Three characters leave no room for further costs, such as parallelism.
            ["", "y", costs, salt, hash] if costs.len() == 3 => {
                let costs: yescrypt::Params = costs.parse().map_err(|_| Malformed)?;
                if costs.n().saturating_mul(costs.r().into()) / 8 > MEMORY_MAX_KIB.into() {
                    return Err(TooCostly);
                }
                (salt, hash, 43)
            }
            ["", "argon2i" | "argon2id", ..] => return Imported::argon2(data),
            _ => return Err(Malformed),
        };
        if hash.len() != length || !is_crypt_text(hash) || !is_crypt_text(salt) {
            return Err(Malformed);
        }
        Ok(if data.starts_with("$y$") { Imported::Yescrypt(data) } else { Imported::Crypt(data) })
    }

    fn argon2(data: &'a str) -> Result<Imported<'a>, ImportedPasswordError> {
        let parsed = argon2::PasswordHash::new(data).ok().filter(|parsed| parsed.hash.is_some());
        let costs = parsed.and_then(|parsed| argon2::Params::try_from(&parsed).ok()).ok_or(Malformed)?;
        let is_affordable = costs.m_cost() <= MEMORY_MAX_KIB && costs.t_cost() <= PASSES_MAX;
        if is_affordable { Ok(Imported::Argon2(data)) } else { Err(TooCostly) }
    }

    /// Parses `rounds$salt$key` of OpenLDAP's PBKDF2 module, whose base64 has `.` for `+`.
    fn openldap(scheme: &str, data: &str) -> Result<Imported<'a>, ImportedPasswordError> {
        let (algorithm, length) = match scheme {
            "PBKDF2-SHA512" => (pbkdf2::PBKDF2_HMAC_SHA512, digest::SHA512_OUTPUT_LEN),
            "PBKDF2-SHA256" => (pbkdf2::PBKDF2_HMAC_SHA256, digest::SHA256_OUTPUT_LEN),
            _ => (pbkdf2::PBKDF2_HMAC_SHA1, digest::SHA1_OUTPUT_LEN),
        };
        let data = data.replace('.', "+");
        let fields: Vec<&str> = data.split('$').collect();
        let [rounds, salt, key] = *fields.as_slice() else { return Err(Malformed) };
        let key = Some(base64(key)?).filter(|key| key.len() == length).ok_or(Malformed)?;
        Ok(Imported::Pbkdf2 { algorithm, salt: base64(salt)?, rounds: at_most(rounds, ROUNDS_MAX)?, key })
    }

    /// Parses Dovecot's schemes that are built on PBKDF2.
    fn derived(scheme: &str, data: &'a str) -> Result<Imported<'a>, ImportedPasswordError> {
        let fields: Vec<&str> = data.split(['$', ',']).collect();
        match *fields.as_slice() {
            ["", "1", salt, rounds, key] if scheme == "PBKDF2" && key.len() == 40 => {
                let algorithm = pbkdf2::PBKDF2_HMAC_SHA1;
                let rounds = at_most(rounds, ROUNDS_MAX)?;
                Ok(Imported::Pbkdf2 { algorithm, salt: salt.into(), rounds, key: hex(key)? })
            }
            [rounds, salt, stored_key, _] if scheme != "PBKDF2" => Ok(Imported::Scram {
                is_sha256: scheme == "SCRAM-SHA-256",
                salt: base64(salt)?,
                rounds: at_most(rounds, ROUNDS_MAX)?,
                stored_key: base64(stored_key)?,
            }),
            _ => Err(Malformed),
        }
    }

    /// Whether the password matches. Blocks while hashing.
    pub(crate) fn verify(&self, password: &[u8]) -> bool {
        match self {
            Imported::Plain(expected) => is_equal(expected, password),
            Imported::Crypt(hash) => !password.contains(&0) && pwhash::unix::verify(password, hash),
            Imported::Yescrypt(hash) => {
                let hasher = yescrypt::Yescrypt::default();
                yescrypt::PasswordVerifier::<str>::verify_password(&hasher, password, hash).is_ok()
            }
            Imported::Argon2(hash) => argon2::PasswordHash::new(hash)
                .is_ok_and(|parsed| Argon2::default().verify_password(password, &parsed).is_ok()),
            Imported::Digest(algorithm, bytes) => {
                let length = algorithm.map_or(16, digest::Algorithm::output_len);
                let Some((expected, salt)) = bytes.split_at_checked(length) else { return false };
                let salted = [password, salt].concat();
                match algorithm {
                    Some(algorithm) => is_equal(digest::digest(algorithm, &salted).as_ref(), expected),
                    None => is_equal(&Md5::digest(&salted), expected),
                }
            }
            Imported::Pbkdf2 { algorithm, salt, rounds, key } => {
                pbkdf2::verify(*algorithm, *rounds, salt, password, key).is_ok()
            }
            // RFC 5802 §3.
            Imported::Scram { is_sha256, salt, rounds, stored_key } => {
                let (derivation, mac) = match is_sha256 {
                    true => (pbkdf2::PBKDF2_HMAC_SHA256, hmac::HMAC_SHA256),
                    false => (pbkdf2::PBKDF2_HMAC_SHA1, hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY),
                };
                let mut salted = vec![0; mac.digest_algorithm().output_len()];
                pbkdf2::derive(derivation, *rounds, salt, password, &mut salted);
                let client_key = hmac::sign(&hmac::Key::new(mac, &salted), b"Client Key");
                is_equal(digest::digest(mac.digest_algorithm(), client_key.as_ref()).as_ref(), stored_key)
            }
        }
    }
}

/// Checks that a hash of the form `{SCHEME}hash` can be imported.
///
/// # Errors
/// If the scheme is not supported, or the hash is malformed or too costly.
pub fn check_imported(text: &str) -> Result<(), ImportedPasswordError> {
    Imported::parse(text).map(drop)
}
