//! The signed feed in which a site publishes the checksums of reported bulk mail (decision 163).
//!
//! A feed is a text file. Checksums, keys and the signature are hexadecimal, and the signature is
//! Ed25519 (RFC 8032) over all preceding bytes:
//!
//! ```text
//! estafette-feed 1
//! issued MILLISECONDS-SINCE-1970
//! CHECKSUM
//! CHECKSUM
//! signature SIGNATURE
//! ```
//!
//! Invariants: [`Feed::verify`] parses a file only after its signature has been verified. The work of a
//! lookup is bounded, whatever the feed holds.

use crate::sketch::{Likeness, TextHash};
use crate::state::DAY_MS;
use aws_lc_rs::signature::{ED25519, Ed25519KeyPair, KeyPair as _, UnparsedPublicKey};
use hex::FromHex;

/// The most checksums in a feed.
pub const CHECKSUMS_MAX: usize = 50_000;
/// The largest file. One with [`CHECKSUMS_MAX`] fits.
pub const FILE_MAX_BYTES: usize = 4 * 1024 * 1024;
/// The time for which a feed counts after it was issued.
const VALID_MS: u64 = 3 * DAY_MS;
/// How far the clock of a publisher may be ahead. A later time would make all following files look old.
const AHEAD_MAX_MS: u64 = 3600 * 1000;
/// The most checksums that a lookup compares for each of its keys.
const COMPARED_MAX: usize = 16;

const FIRST_LINE: &str = "estafette-feed 1";
const ISSUED: &str = "issued ";
const SIGNATURE: &str = "signature ";

/// The reason why a file is not accepted as a feed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FeedError {
    /// The signature is missing, or belongs to another file or key.
    #[error("the feed has no valid signature by its key in filter.feeds; ask the publisher for the key")]
    Signature,
    /// The line with this number is invalid.
    #[error("line {0} of the feed is invalid; the publisher may run a newer version")]
    Line(usize),
    /// The feed has more than [`CHECKSUMS_MAX`] checksums.
    #[error("the feed has more than {CHECKSUMS_MAX} checksums")]
    TooLong,
    /// The feed is no longer valid.
    #[error("the feed was issued more than three days ago, and has expired")]
    Expired,
    /// The feed is not valid yet.
    #[error("the feed was issued in the future; check the clocks of this node and of the publisher")]
    Future,
    /// The feed is older than one that was accepted before.
    #[error("the feed is older than the one in use")]
    Replayed,
}

/// Returns whether a text is the public key of a feed: 64 hexadecimal digits.
pub fn is_public_key(text: &str) -> bool {
    <[u8; 32]>::from_hex(text).is_ok()
}

/// The private key of a publisher.
#[derive(Debug)]
pub struct FeedKey(Ed25519KeyPair);

impl FeedKey {
    /// Derives a key from a random secret. Returns `None` only if the cryptographic library fails.
    pub fn from_secret(secret: &[u8]) -> Option<FeedKey> {
        Ed25519KeyPair::from_seed_unchecked(&blake3::derive_key("Estafette feed key 1", secret))
            .ok()
            .map(FeedKey)
    }

    /// Returns the key that subscribers enter in their settings.
    pub fn public(&self) -> String {
        hex::encode(self.0.public_key())
    }

    /// Writes and signs a feed.
    pub fn sign(&self, issued_ms: u64, checksums: &[TextHash]) -> String {
        let mut file = format!("{FIRST_LINE}\n{ISSUED}{issued_ms}\n");
        for checksum in checksums {
            file.push_str(&hex::encode(checksum.0));
            file.push('\n');
        }
        let signature = hex::encode(self.0.sign(file.as_bytes()));
        format!("{file}{SIGNATURE}{signature}\n")
    }
}

/// The content of a feed, indexed for lookups.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Feed {
    /// The time at which the publisher signed the feed, in ms since 1970.
    pub issued_ms: u64,
    checksums: Vec<TextHash>,
    /// Each key of each checksum with the position of that checksum, in ascending order.
    index: Vec<(u32, u32)>,
}

impl Feed {
    /// Reads a file that the owner of `public_key` has signed.
    ///
    /// # Errors
    /// If the signature or the file is invalid.
    pub fn verify(file: &str, public_key: &str) -> Result<Feed, FeedError> {
        let (signed, signature) = file.rsplit_once(SIGNATURE).ok_or(FeedError::Signature)?;
        let signature = <[u8; 64]>::from_hex(signature.trim_end()).map_err(|_| FeedError::Signature)?;
        let key = <[u8; 32]>::from_hex(public_key).map_err(|_| FeedError::Signature)?;
        let verified = UnparsedPublicKey::new(&ED25519, key).verify(signed.as_bytes(), &signature);
        verified.map_err(|_| FeedError::Signature)?;
        Feed::parse(signed)
    }

    /// Reads the lines that precede the signature.
    ///
    /// # Errors
    /// [`FeedError::Line`] or [`FeedError::TooLong`].
    pub fn parse(signed: &str) -> Result<Feed, FeedError> {
        let mut lines = signed.lines();
        if lines.next() != Some(FIRST_LINE) {
            return Err(FeedError::Line(1));
        }
        let issued_ms = lines.next().and_then(|line| line.strip_prefix(ISSUED)?.parse().ok());
        let issued_ms = issued_ms.ok_or(FeedError::Line(2))?;
        let mut checksums = Vec::new();
        for (number, line) in (3..).zip(lines) {
            if checksums.len() == CHECKSUMS_MAX {
                return Err(FeedError::TooLong);
            }
            checksums.push(TextHash(FromHex::from_hex(line).map_err(|_| FeedError::Line(number))?));
        }
        let mut index = Vec::new();
        for (position, checksum) in (0..).zip(&checksums) {
            index.extend(checksum.keys().map(|key| (key, position)));
        }
        index.sort_unstable();
        Ok(Feed { issued_ms, checksums, index })
    }

    /// Checks that the feed may take the place of `previous` at the time `now_ms`.
    ///
    /// # Errors
    /// [`FeedError::Expired`], [`FeedError::Future`] or [`FeedError::Replayed`].
    pub fn check_time(&self, previous: Option<&Feed>, now_ms: u64) -> Result<(), FeedError> {
        if self.is_expired(now_ms) {
            Err(FeedError::Expired)
        } else if self.issued_ms > now_ms.saturating_add(AHEAD_MAX_MS) {
            Err(FeedError::Future)
        } else if previous.is_some_and(|previous| self.issued_ms < previous.issued_ms) {
            Err(FeedError::Replayed)
        } else {
            Ok(())
        }
    }

    /// Returns whether the feed is too old to count.
    pub fn is_expired(&self, now_ms: u64) -> bool {
        now_ms.saturating_sub(self.issued_ms) > VALID_MS
    }

    /// Returns the checksums in the order of the file.
    pub fn checksums(&self) -> &[TextHash] {
        &self.checksums
    }

    /// Returns whether the feed lists a near-identical text.
    pub fn lists(&self, text: &TextHash) -> bool {
        text.keys().any(|key| {
            let start = self.index.partition_point(|(other, _)| *other < key);
            let entries = self.index.iter().skip(start).take(COMPARED_MAX);
            let positions = entries.take_while(|(other, _)| *other == key).map(|(_, position)| *position);
            let mut listed = positions.filter_map(|position| self.checksums.get(position as usize));
            listed.any(|listed| text.likeness(listed) == Likeness::NearIdentical)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: u64 = 1_800_000_000_000;

    fn key() -> FeedKey {
        FeedKey::from_secret(b"one").unwrap()
    }

    #[test]
    fn only_the_signed_bytes_are_accepted() {
        let file = key().sign(NOW, &[TextHash([7; 32])]);
        let feed = Feed::verify(&file, &key().public()).unwrap();
        assert!(feed.lists(&TextHash([7; 32])) && !feed.lists(&TextHash([8; 32])));
        let other = FeedKey::from_secret(b"two").unwrap().public();
        assert_eq!(Feed::verify(&file, &other), Err(FeedError::Signature));
        for changed in [file.replacen("0707", "0708", 1), file.replace("issued 18", "issued 19"), file + "x"]
        {
            assert_eq!(Feed::verify(&changed, &key().public()), Err(FeedError::Signature));
        }
    }

    #[test]
    fn the_longest_feed_fits_into_a_file() {
        let file = |count| key().sign(NOW, &vec![TextHash([7; 32]); count]);
        let longest = file(CHECKSUMS_MAX);
        assert!(longest.len() <= FILE_MAX_BYTES && Feed::verify(&longest, &key().public()).is_ok());
        assert_eq!(Feed::verify(&file(CHECKSUMS_MAX + 1), &key().public()), Err(FeedError::TooLong));
    }

    #[test]
    fn a_checksum_with_few_buckets_is_no_wildcard() {
        let mut sparse = [0; 32];
        sparse[..9].fill(7);
        let feed = Feed::verify(&key().sign(NOW, &[TextHash(sparse)]), &key().public()).unwrap();
        assert!(!feed.lists(&TextHash([7; 32])));
    }

    #[test]
    fn a_feed_is_neither_old_nor_from_the_future() {
        let feed = |issued_ms| Feed::verify(&key().sign(issued_ms, &[]), &key().public()).unwrap();
        assert_eq!(feed(NOW).check_time(Some(&feed(NOW)), NOW), Ok(()));
        assert_eq!(feed(NOW - 1).check_time(Some(&feed(NOW)), NOW), Err(FeedError::Replayed));
        assert_eq!(feed(NOW - 4 * DAY_MS).check_time(None, NOW), Err(FeedError::Expired));
        assert_eq!(feed(u64::MAX).check_time(None, NOW), Err(FeedError::Future));
    }
}
