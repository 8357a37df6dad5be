//! Streaming DKIM and ARC body hashes (RFC 6376 §3.7), so that a large message need not be in
//! memory.
//!
//! Relaxed canonicalization ignores trailing lines that hold only white space (RFC 6376 §3.4.4),
//! but mail-auth hashes them. They are therefore withheld from its hasher.

use mail_auth::AuthenticatedMessage;
use mail_auth::common::crypto::{HashAlgorithm, HashContext, HashImpl, Sha1, Sha256};
use mail_auth::dkim::Canonicalization;
use mail_auth::dkim::canonicalize::BodyHasher;
use std::fmt;

/// The canonicalization, algorithm and length limit. Signatures that agree in these share a hash.
type Kind = (Canonicalization, HashAlgorithm, u64);

/// Computes one body hash, with either SHA-1 or SHA-256.
struct Hasher {
    inner: BodyHasher<<Sha256 as HashImpl>::Context>,
    form: Canonicalization,
    /// The number of line endings since the last visible byte. They are not hashed yet.
    withheld_lines: u64,
    /// Whether the withheld bytes end with a space or a tab.
    withheld_space: bool,
}

impl Hasher {
    fn new((form, algorithm, length): Kind) -> Hasher {
        let context = match algorithm {
            HashAlgorithm::Sha1 => Sha1::hasher(),
            HashAlgorithm::Sha256 => Sha256::hasher(),
        };
        Hasher {
            inner: BodyHasher::new(context, form, length),
            form,
            withheld_lines: 0,
            withheld_space: false,
        }
    }

    fn write(&mut self, piece: &[u8]) {
        if self.form == Canonicalization::Simple {
            return self.inner.write(piece);
        }
        let (visible, blank) = split_blank_end(piece);
        if !visible.is_empty() {
            (0..std::mem::take(&mut self.withheld_lines)).for_each(|_| self.inner.write(b"\r\n"));
            if std::mem::take(&mut self.withheld_space) {
                self.inner.write(b" ");
            }
            self.inner.write(visible);
        }
        self.withheld_lines += memchr::memchr_iter(b'\n', blank).count() as u64;
        self.withheld_space = blank.last().map_or(self.withheld_space, is_space);
    }

    fn finish(self) -> Vec<u8> {
        self.inner.finish().0.complete().as_ref().to_vec()
    }
}

fn is_space(byte: &u8) -> bool {
    matches!(byte, b' ' | b'\t')
}

/// Splits off the spaces, tabs and line endings at the end of `text`.
fn split_blank_end(text: &[u8]) -> (&[u8], &[u8]) {
    let last = text.iter().rposition(|byte| !is_space(byte) && !matches!(byte, b'\r' | b'\n'));
    text.split_at(last.map_or(0, |last| last + 1))
}

/// Parses a complete message, and computes the body hashes that its signatures need.
pub(crate) fn parse_whole(bytes: &[u8]) -> Option<AuthenticatedMessage<'_>> {
    let mut message = AuthenticatedMessage::parse(bytes)?;
    let body = bytes.get(message.body_offset()..).unwrap_or_default();
    if split_blank_end(body).1.iter().any(is_space) {
        let mut hashing = BodyHashing::of(&message);
        hashing.push(body);
        hashing.finish().put_into(&mut message);
    }
    Some(message)
}

/// Computes the body hashes that a message's signatures need.
pub struct BodyHashing(Vec<(Kind, Hasher)>);

/// The body hashes of a message, one for each kind that its signatures use.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BodyHashes(Vec<(Kind, Vec<u8>)>);

impl fmt::Debug for BodyHashing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.0.iter().map(|(kind, _)| kind)).finish()
    }
}

fn kinds_of(message: &AuthenticatedMessage<'_>) -> impl Iterator<Item = Kind> {
    message.body_hashes.iter().map(|(form, algorithm, length, _)| (*form, *algorithm, *length))
}

impl BodyHashing {
    /// Prepares the hashers for the signatures in a header section.
    pub fn of_header(header: &[u8]) -> BodyHashing {
        BodyHashing::of(&AuthenticatedMessage::parse(header).unwrap_or_default())
    }

    fn of(message: &AuthenticatedMessage<'_>) -> BodyHashing {
        BodyHashing(kinds_of(message).map(|kind| (kind, Hasher::new(kind))).collect())
    }

    /// Returns whether there are no signatures, so that the body need not be read.
    pub fn is_needless(&self) -> bool {
        self.0.is_empty()
    }

    /// Hashes the next bytes of the body.
    pub fn push(&mut self, piece: &[u8]) {
        self.0.iter_mut().for_each(|(_, hasher)| hasher.write(piece));
    }

    /// Returns the hashes after the last bytes of the body.
    pub fn finish(self) -> BodyHashes {
        BodyHashes(self.0.into_iter().map(|(kind, hasher)| (kind, hasher.finish())).collect())
    }
}

impl BodyHashes {
    /// Returns the hashes that the signatures claim in `bh=`. The first claim of each kind is used.
    pub fn claimed(header: &[u8]) -> BodyHashes {
        let message = AuthenticatedMessage::parse(header).unwrap_or_default();
        let signed = message.dkim_headers.iter().map(|field| &field.header);
        let sealed = message.ams_headers.iter().rev().map(|field| &field.header);
        let claims = signed
            .map(|by| ((by.cb, HashAlgorithm::from(by.a), by.l), &by.bh))
            .chain(sealed.map(|by| ((by.cb, HashAlgorithm::from(by.a), by.l), &by.bh)));
        let claim = |kind| claims.clone().find(|(of, _)| *of == kind).map(|(_, hash)| (kind, hash.clone()));
        BodyHashes(kinds_of(&message).filter_map(claim).collect())
    }

    /// Inserts the hashes into a message that was parsed from its header section alone.
    pub(crate) fn put_into(&self, message: &mut AuthenticatedMessage<'_>) {
        for (form, algorithm, length, hash) in &mut message.body_hashes {
            let known = self.0.iter().find(|(kind, _)| *kind == (*form, *algorithm, *length));
            *hash = known.map(|(_, hash)| hash.clone()).unwrap_or_default();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use sha2::Digest as _;

    /// Relaxed body canonicalization, step by step as in RFC 6376 §3.4.4.
    fn relaxed(body: &str) -> String {
        let mut lines = Vec::new();
        for line in body.split("\r\n") {
            let mut line = line.trim_end_matches([' ', '\t']).replace('\t', " ");
            while line.contains("  ") {
                line = line.replace("  ", " ");
            }
            lines.push(line);
        }
        while lines.pop_if(|line| line.is_empty()).is_some() {}
        lines.into_iter().map(|line| line + "\r\n").collect()
    }

    proptest! {
        #[test]
        fn relaxed_hashes_follow_the_rfc(body in "(a| |\t|\r\n){0,14}", size in 1..9usize) {
            let header = "DKIM-Signature: v=1; a=rsa-sha256; c=relaxed/relaxed; d=a.example; s=s; \
                          h=from; bh=AAAA; b=AAAA\r\n\r\n";
            let expected = sha2::Sha256::digest(relaxed(&body)).to_vec();
            let whole = format!("{header}{body}");
            prop_assert_eq!(&parse_whole(whole.as_bytes()).unwrap().body_hashes[0].3, &expected);
            let mut hashing = BodyHashing::of_header(header.as_bytes());
            body.as_bytes().chunks(size).for_each(|piece| hashing.push(piece));
            prop_assert_eq!(&hashing.finish().0[0].1, &expected);
        }
    }

    #[test]
    fn pieces_give_the_same_hashes_as_the_whole() {
        let signature = |form: &str| {
            format!(
                "DKIM-Signature: v=1; a=rsa-sha256; c={form}; d=a.example; s=s; h=from; bh=AAAA; b=AAAA\r\n"
            )
        };
        let header = format!(
            "From: a@a.example\r\n{}{}\r\n",
            signature("relaxed/relaxed"),
            signature("simple/simple")
        );
        let body = "one  two \r\n\r\n three\t\r\nfour\r\n\r\n\r\n".repeat(50);
        let whole = format!("{header}{body}");
        let Some(whole) = AuthenticatedMessage::parse(whole.as_bytes()) else { panic!("not read") };
        assert_eq!(whole.body_hashes.len(), 2);
        for size in [1, 2, 7, 64, body.len()] {
            let mut hashing = BodyHashing::of_header(header.as_bytes());
            body.as_bytes().chunks(size).for_each(|piece| hashing.push(piece));
            let Some(mut message) = AuthenticatedMessage::parse(header.as_bytes()) else {
                panic!("not read")
            };
            hashing.finish().put_into(&mut message);
            assert_eq!(message.body_hashes, whole.body_hashes, "{size}");
        }
        assert!(BodyHashing::of_header(b"From: a@a.example\r\n\r\n").is_needless());
    }
}
