//! Streaming DKIM and ARC body hashes (RFC 6376 §3.7), so that a large message need not be in
//! memory.

use mail_auth::AuthenticatedMessage;
use mail_auth::common::crypto::{HashAlgorithm, HashContext, HashImpl, Sha1, Sha256};
use mail_auth::dkim::Canonicalization;
use mail_auth::dkim::canonicalize::BodyHasher;
use std::fmt;

/// The canonicalization, algorithm and length limit. Signatures that agree in these share a hash.
type Kind = (Canonicalization, HashAlgorithm, u64);

/// The hasher for both SHA-1 and SHA-256.
type Hasher = BodyHasher<<Sha256 as HashImpl>::Context>;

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
        let message = AuthenticatedMessage::parse(header).unwrap_or_default();
        let hasher = |algorithm| match algorithm {
            HashAlgorithm::Sha1 => Sha1::hasher(),
            HashAlgorithm::Sha256 => Sha256::hasher(),
        };
        let kinds = kinds_of(&message);
        BodyHashing(kinds.map(|kind| (kind, BodyHasher::new(hasher(kind.1), kind.0, kind.2))).collect())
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
        let hash = |hasher: Hasher| hasher.finish().0.complete().as_ref().to_vec();
        BodyHashes(self.0.into_iter().map(|(kind, hasher)| (kind, hash(hasher))).collect())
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
