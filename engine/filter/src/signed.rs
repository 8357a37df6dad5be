//! Hashes of a body that comes in pieces, for the signatures in its header (RFC 6376 §3.7): a large message is never held whole.

use mail_auth::AuthenticatedMessage;
use mail_auth::common::crypto::{HashAlgorithm, HashContext, HashImpl, Sha1, Sha256};
use mail_auth::dkim::Canonicalization;
use mail_auth::dkim::canonicalize::BodyHasher;
use std::fmt;

/// What tells one hash of a body from another: signatures that agree in it share one.
type Kind = (Canonicalization, HashAlgorithm, u64);

/// Either algorithm.
type Hasher = BodyHasher<<Sha256 as HashImpl>::Context>;

/// Makes the hashes that the signatures of a header need.
pub struct BodyHashing(Vec<(Kind, Hasher)>);

/// The hashes of a whole body.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BodyHashes(Vec<(Kind, Vec<u8>)>);

impl fmt::Debug for BodyHashing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.0.iter().map(|(kind, _)| kind)).finish()
    }
}

/// Those that the signatures of a message need.
fn kinds_of(message: &AuthenticatedMessage<'_>) -> impl Iterator<Item = Kind> {
    message.body_hashes.iter().map(|(form, algorithm, length, _)| (*form, *algorithm, *length))
}

impl BodyHashing {
    /// For the signatures of a header block.
    pub fn of_header(header: &[u8]) -> BodyHashing {
        let message = AuthenticatedMessage::parse(header).unwrap_or_default();
        let hasher = |algorithm| match algorithm {
            HashAlgorithm::Sha1 => Sha1::hasher(),
            HashAlgorithm::Sha256 => Sha256::hasher(),
        };
        let kinds = kinds_of(&message);
        BodyHashing(kinds.map(|kind| (kind, BodyHasher::new(hasher(kind.1), kind.0, kind.2))).collect())
    }

    /// Nothing is signed.
    pub fn is_needless(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds the next bytes of the body.
    pub fn push(&mut self, piece: &[u8]) {
        self.0.iter_mut().for_each(|(_, hasher)| hasher.write(piece));
    }

    /// The body has ended.
    pub fn finish(self) -> BodyHashes {
        let hash = |hasher: Hasher| hasher.finish().0.complete().as_ref().to_vec();
        BodyHashes(self.0.into_iter().map(|(kind, hasher)| (kind, hash(hasher))).collect())
    }
}

impl BodyHashes {
    /// What the signatures of a header block say that they are (`bh=`); of several of a kind, the first.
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

    /// Gives them to a message of which only the header was read.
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
