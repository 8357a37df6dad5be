//! The key record in the DNS (RFC 6376 §3.6.1): its text, and a check of the published one.

use crate::Algorithm;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use std::collections::BTreeMap;

/// What keeps verifiers from using a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RecordProblem {
    /// The name has no TXT record.
    #[error("the record is not published")]
    Missing,
    /// The name has several TXT records, so the result is undefined (RFC 6376 §3.6.2.2).
    #[error("the name has several TXT records; keep only one")]
    Several,
    /// The record is not a list of tags with `v=DKIM1` and `p=`.
    #[error("the published record is not a valid DKIM key record")]
    Malformed,
    /// `p=` is empty.
    #[error("the published record revokes the key, because p= is empty")]
    Revoked,
    /// `p=` has only the beginning of the key.
    #[error("the published key is cut short; publish it as several strings of at most 255 characters")]
    Truncated,
    /// `p=` has another key.
    #[error("the published record has a different key")]
    OtherKey,
    /// `k=`, `h=` or `s=` excludes our signatures.
    #[error("the tag {0}= of the published record does not allow signatures with this key")]
    Excluded(&'static str),
}

/// Returns the text of the TXT record for [`crate::PrivateKey::public_key`]. For RSA it is longer
/// than one string of 255 bytes.
pub fn record(algorithm: Algorithm, public_key: &[u8]) -> String {
    format!("v=DKIM1; k={}; p={}", algorithm.as_str(), BASE64_STANDARD.encode(public_key))
}

/// Checks that the TXT records of a selector, each with its strings joined, publish this key.
///
/// # Errors
/// The first problem that was found.
pub fn check_record(algorithm: Algorithm, public_key: &[u8], texts: &[String]) -> Result<(), RecordProblem> {
    let text = match texts {
        [] => return Err(RecordProblem::Missing),
        [text] => text,
        _ => return Err(RecordProblem::Several),
    };
    let tags = tags(text).ok_or(RecordProblem::Malformed)?;
    let published: String = tags.get("p").ok_or(RecordProblem::Malformed)?.split_ascii_whitespace().collect();
    let expected = BASE64_STANDARD.encode(public_key);
    if published != expected {
        return Err(match published.as_str() {
            "" => RecordProblem::Revoked,
            start if expected.starts_with(start) => RecordProblem::Truncated,
            _ => RecordProblem::OtherKey,
        });
    }
    let lists = |tag: &'static str, default: &str, wanted: &[&str]| {
        let mut values = tags.get(tag).copied().unwrap_or(default).split(':');
        values.any(|value| wanted.contains(&value.trim())).then_some(()).ok_or(RecordProblem::Excluded(tag))
    };
    lists("k", "rsa", &[algorithm.as_str()])?;
    lists("h", "sha256", &["sha256"])?;
    lists("s", "*", &["*", "email"])
}

/// Parses a tag list (RFC 6376 §3.2). No tag may be repeated, and `v=` must be `DKIM1` and first.
fn tags(text: &str) -> Option<BTreeMap<&str, &str>> {
    let mut tags = BTreeMap::new();
    for tag in text.split(';').filter(|tag| !tag.trim().is_empty()) {
        let (name, value) = tag.split_once('=').map(|(name, value)| (name.trim(), value.trim()))?;
        let is_name = !name.is_empty() && name.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'_');
        let is_bad_version = name == "v" && (value != "DKIM1" || !tags.is_empty());
        if !is_name || is_bad_version || tags.insert(name, value).is_some() {
            return None;
        }
    }
    Some(tags)
}
