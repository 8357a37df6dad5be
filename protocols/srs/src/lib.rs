//! The Sender Rewriting Scheme (SRS), in the "guarded" form of libsrs2 and postsrsd.
//!
//! A forwarder replaces the envelope sender with an address of its own, so that the message passes
//! SPF. The new local part contains the old sender and a keyed hash, so a bounce can be returned
//! without any stored state:
//!
//! - `SRS0=HASH=DAY=domain=user` stands for `user@domain`, and expires.
//! - `SRS1=HASH=forwarder==REST` stands for `SRS0=REST@forwarder`. Later forwarders keep the first
//!   one and skip each other, so the address does not grow. The first forwarder checks the expiry.
//!
//! Invariants:
//! - With the same secret and day, the result equals that of postsrsd with its default settings.
//! - ASCII case is ignored on reversal, because some servers change it.
//!
//! Local parts are unquoted here. The crate reads no clock.
//!
//! ```
//! use estafette_srs::Srs;
//!
//! let srs = Srs::new([b"secret"]);
//! let now = 1_800_000_000;
//! let local = srs.forward("ann", "example.net", now)?;
//! assert_eq!(srs.reverse(&local, now)?, ("ann".to_owned(), "example.net".to_owned()));
//! # Ok::<(), estafette_srs::Error>(())
//! ```
#![forbid(unsafe_code)]

#[cfg(test)]
mod tests;

use aws_lc_rs::hmac;
use base64::prelude::{BASE64_STANDARD, Engine as _};

/// The number of days after the day of rewriting for which an SRS0 address is valid.
pub const MAX_AGE_DAYS: u64 = 21;
const DAY_SECONDS: u64 = 24 * 60 * 60;
/// The digits of a timestamp, which is the day since 1970 modulo [`DAYS`], in two digits.
const BASE32: &[u8; 32] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
const DAYS: u64 = 32 * 32;
/// The length of a new hash, and the minimum length of any, in base64 digits.
const HASH_DIGITS: usize = 4;
/// The characters that may follow `SRS0` or `SRS1`. New addresses use the first.
const SEPARATORS: [char; 3] = ['=', '+', '-'];

/// The reason why an address cannot be rewritten or reversed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// There is no secret to compute a hash with.
    #[error("No SRS secret")]
    NoSecret,
    /// The local part lacks a field of SRS0 or SRS1.
    #[error("Malformed SRS address")]
    Malformed,
    /// The hash matches none of the secrets.
    #[error("Invalid hash in SRS address")]
    Forged,
    /// The address is older than [`MAX_AGE_DAYS`].
    #[error("Expired SRS address")]
    Expired,
}

/// Returns whether a local part begins like an SRS address. It may still be invalid.
pub fn is_srs(local: &str) -> bool {
    tagged(local, "SRS0").or_else(|| tagged(local, "SRS1")).is_some()
}

/// Returns what follows `tag`, beginning with the separator.
fn tagged<'a>(local: &'a str, tag: &str) -> Option<&'a str> {
    let (start, rest) = local.split_at_checked(tag.len())?;
    (start.eq_ignore_ascii_case(tag) && rest.starts_with(SEPARATORS)).then_some(rest)
}

/// Splits an SRS1 local part into the hash, the first forwarder, and that forwarder's local part
/// without `SRS0`.
fn srs1_fields(local: &str) -> Option<(&str, &str, &str)> {
    let (hash, rest) = tagged(local, "SRS1")?.get(1..)?.split_once('=')?;
    let (forwarder, rest) = rest.split_once('=')?;
    (!forwarder.is_empty() && rest.starts_with(SEPARATORS)).then_some((hash, forwarder, rest))
}

/// Rewrites and reverses addresses with a list of secrets.
#[derive(Clone, Debug)]
pub struct Srs {
    keys: Vec<hmac::Key>,
}

impl Srs {
    /// The first secret makes new addresses. Addresses of any of them can be reversed.
    pub fn new(secrets: impl IntoIterator<Item = impl AsRef<[u8]>>) -> Srs {
        let key = |secret: &[u8]| hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, secret);
        Srs { keys: secrets.into_iter().map(|secret| key(secret.as_ref())).collect() }
    }

    /// Returns the local part that stands for the sender `local@domain`. `now_seconds` counts from
    /// 1970.
    ///
    /// # Errors
    /// [`Error::NoSecret`].
    pub fn forward(&self, local: &str, domain: &str, now_seconds: u64) -> Result<String, Error> {
        let key = self.keys.first().ok_or(Error::NoSecret)?;
        let first = srs1_fields(local).map(|(_, forwarder, rest)| (forwarder, rest));
        if let Some((forwarder, rest)) = first.or_else(|| Some((domain, tagged(local, "SRS0")?))) {
            let hash = hash(key, &[forwarder, rest]);
            return Ok(format!("SRS1={hash:.HASH_DIGITS$}={forwarder}={rest}"));
        }
        let stamp = timestamp(now_seconds / DAY_SECONDS);
        let hash = hash(key, &[&stamp, domain, local]);
        Ok(format!("SRS0={hash:.HASH_DIGITS$}={stamp}={domain}={local}"))
    }

    /// Returns the local part and the domain to which a bounce for `local` goes. Their syntax is
    /// not checked.
    ///
    /// # Errors
    /// [`Error::Malformed`], [`Error::Forged`] or [`Error::Expired`].
    pub fn reverse(&self, local: &str, now_seconds: u64) -> Result<(String, String), Error> {
        if let Some((hash, forwarder, rest)) = srs1_fields(local) {
            self.verify(hash, &[forwarder, rest])?;
            return Ok((format!("SRS0{rest}"), forwarder.to_owned()));
        }
        let fields = tagged(local, "SRS0").and_then(|rest| rest.get(1..)).ok_or(Error::Malformed)?;
        let fields: Vec<&str> = fields.splitn(4, '=').collect();
        let &[hash, stamp, domain, user] = fields.as_slice() else { return Err(Error::Malformed) };
        let day = day(stamp).ok_or(Error::Malformed)?;
        self.verify(hash, &[stamp, domain, user])?;
        if (now_seconds / DAY_SECONDS + DAYS - day) % DAYS > MAX_AGE_DAYS {
            return Err(Error::Expired);
        }
        Ok((user.to_owned(), domain.to_owned()))
    }

    /// A longer hash, from a postsrsd with another `hash-length`, is compared in full.
    fn verify(&self, given: &str, fields: &[&str]) -> Result<(), Error> {
        let matches = |key: &hmac::Key| {
            let hash = hash(key, fields);
            // All digits are compared, so that the time does not tell how many are right.
            let pairs = hash.bytes().zip(given.bytes());
            (HASH_DIGITS..=hash.len()).contains(&given.len())
                && pairs.fold(true, |same, (ours, theirs)| same & ours.eq_ignore_ascii_case(&theirs))
        };
        if self.keys.iter().any(matches) { Ok(()) } else { Err(Error::Forged) }
    }
}

/// The HMAC-SHA1 of the concatenated fields in lower case, in base64.
fn hash(key: &hmac::Key, fields: &[&str]) -> String {
    BASE64_STANDARD.encode(hmac::sign(key, fields.concat().to_ascii_lowercase().as_bytes()))
}

fn timestamp(day: u64) -> String {
    let digit = |value: u64| BASE32.get(usize::try_from(value % 32).ok()?).map(|digit| char::from(*digit));
    [day / 32, day].into_iter().filter_map(digit).collect()
}

fn day(timestamp: &str) -> Option<u64> {
    let value = |digit: u8| BASE32.iter().position(|known| *known == digit.to_ascii_uppercase());
    let &[high, low] = timestamp.as_bytes() else { return None };
    u64::try_from(value(high)? * 32 + value(low)?).ok()
}
