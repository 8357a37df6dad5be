//! Streaming DKIM and ARC body hashes (RFC 6376 §3.7), so that a large message need not be in
//! memory.
//!
//! Invariant: the caller decides where the body begins. All of it is hashed and none of it is kept,
//! however the header section ends.

use mail_auth::AuthenticatedMessage;
use mail_auth::stream::{MessageStream, StreamedMessage};
use std::fmt;

/// Computes the body hashes that a message's signatures need.
pub struct BodyHashing(MessageStream);

/// The header section of a message, and the body hashes that its signatures need.
pub struct HashedMessage(Option<StreamedMessage>);

impl fmt::Debug for BodyHashing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("BodyHashing").finish_non_exhaustive()
    }
}

impl fmt::Debug for HashedMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("HashedMessage").finish_non_exhaustive()
    }
}

impl BodyHashing {
    /// Prepares the hashes for the signatures in a header section. Returns `None` if there are no
    /// signatures, so that the body need not be read.
    pub fn of_header(header: &[u8]) -> Option<BodyHashing> {
        let message = AuthenticatedMessage::parse(header)?;
        if message.dkim_signatures().is_empty() && message.arc_message_signatures().is_empty() {
            return None;
        }
        // mail-auth keeps all input up to the first empty line that has CRLF endings.
        let last = header.iter().rposition(|byte| !b"\r\n".contains(byte))?;
        let mut stream = MessageStream::new();
        stream.write(header.get(..=last)?);
        stream.write(b"\r\n\r\n");
        Some(BodyHashing(stream))
    }

    /// Hashes the next bytes of the body.
    pub fn push(&mut self, piece: &[u8]) {
        self.0.write(piece);
    }

    /// Returns the message after the last bytes of its body.
    pub fn finish(self) -> HashedMessage {
        HashedMessage(self.0.finish().ok())
    }
}

impl HashedMessage {
    /// Parses the message for verification. Returns `None` if it has no header.
    pub(crate) fn message(&self) -> Option<AuthenticatedMessage<'_>> {
        self.0.as_ref().map(StreamedMessage::message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base64::prelude::{BASE64_STANDARD, Engine as _};
    use futures_util::FutureExt as _;
    use hickory_resolver::config::{ResolverConfig, ResolverOpts};
    use mail_auth::dkim::DkimError;
    use mail_auth::{DkimResult, Error, MessageAuthenticator};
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

    /// Returns a signature that declares the hash of `canonical`, and whose key has no valid name.
    fn signature(form: &str, canonical: &str) -> String {
        let hash = BASE64_STANDARD.encode(sha2::Sha256::digest(canonical));
        let selector = "s".repeat(64);
        format!(
            "DKIM-Signature: v=1; a=rsa-sha256; c={form}; d=a.example; s={selector}; h=from; bh={hash}; b=AAAA\r\n"
        )
    }

    /// Returns for each signature whether the body has the declared hash. mail-auth reveals this
    /// only by going on to the key, whose lookup fails without a query.
    fn matches(message: &AuthenticatedMessage<'_>) -> Vec<bool> {
        let config = ResolverConfig::from_parts(None, Vec::new(), Vec::new());
        let authenticator = MessageAuthenticator::new(config, ResolverOpts::default()).unwrap();
        let outputs = authenticator.verify_dkim(message).now_or_never().unwrap();
        let mismatch = DkimResult::Neutral(Error::Dkim(DkimError::BodyHashMismatch));
        outputs.iter().map(|output| output.result() != &mismatch).collect()
    }

    fn matches_in_pieces(header: &str, body: &str, size: usize) -> Vec<bool> {
        let mut hashing = BodyHashing::of_header(header.as_bytes()).unwrap();
        body.as_bytes().chunks(size).for_each(|piece| hashing.push(piece));
        matches(&hashing.finish().message().unwrap())
    }

    proptest! {
        #[test]
        fn relaxed_hashes_follow_the_rfc(body in "(a| |\t|\r\n){0,14}", size in 1..9usize) {
            let header = signature("relaxed/relaxed", &relaxed(&body)) + "\r\n";
            let whole = format!("{header}{body}");
            prop_assert_eq!(matches(&AuthenticatedMessage::parse(whole.as_bytes()).unwrap()), [true]);
            prop_assert_eq!(matches_in_pieces(&header, &body, size), [true]);
        }
    }

    #[test]
    fn pieces_give_the_same_hashes_as_the_whole() {
        let body = "one  two \r\n\r\n three\t\r\nfour\r\n\r\n\r\n".repeat(50);
        let simple = format!("{}\r\n", body.trim_end());
        let header =
            signature("relaxed/relaxed", &relaxed(&body)) + &signature("simple/simple", &simple) + "\r\n";
        let whole = format!("{header}{body}");
        assert_eq!(matches(&AuthenticatedMessage::parse(whole.as_bytes()).unwrap()), [true, true]);
        for size in [1, 2, 7, 64, body.len()] {
            assert_eq!(matches_in_pieces(&header, &body, size), [true, true], "{size}");
        }
        assert!(BodyHashing::of_header(b"From: a@a.example\r\n\r\n").is_none());
    }

    #[test]
    fn no_text_escapes_the_hash_however_the_header_ends() {
        for end in ["\r\n", "\n", ""] {
            let header = signature("simple/simple", "signed\r\n") + end;
            assert_eq!(matches_in_pieces(&header, "signed\r\n", 5), [true]);
            assert_eq!(matches_in_pieces(&header, "Added: text\r\n\r\nsigned\r\n", 5), [false]);
        }
    }
}
