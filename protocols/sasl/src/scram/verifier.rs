//! The keys that a server stores in place of a password (RFC 5802 §3), and SASLprep (RFC 4013).

use aws_lc_rs::{digest, hmac, pbkdf2};
use std::fmt;
use std::num::NonZeroU32;
use unicode_normalization::UnicodeNormalization;

/// The keys that are derived from one password and one salt. `Debug` does not reveal them.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub struct Verifier {
    /// `StoredKey`, which checks the client's proof.
    pub stored_key: [u8; 32],
    /// `ServerKey`, which makes the server's signature.
    pub server_key: [u8; 32],
}

impl fmt::Debug for Verifier {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Verifier(…)")
    }
}

impl Verifier {
    /// Derives the keys with PBKDF2, which blocks for all its `iterations`. Returns `None` if the
    /// password contains a control character, or is empty after SASLprep.
    pub fn derive(password: &str, salt: &[u8], iterations: NonZeroU32) -> Option<Verifier> {
        let mut salted = [0; 32];
        let password = saslprep(password)?;
        pbkdf2::derive(pbkdf2::PBKDF2_HMAC_SHA256, iterations, salt, password.as_bytes(), &mut salted);
        let stored_key = hash(&sign(&salted, b"Client Key"));
        Some(Verifier { stored_key, server_key: sign(&salted, b"Server Key") })
    }

    /// Returns the server's signature of `message` if `proof` is the client's.
    pub(super) fn countersign(&self, message: &[u8], proof: [u8; 32]) -> Option<[u8; 32]> {
        let client_key = xor(proof, sign(&self.stored_key, message));
        // All bytes are compared, so that the time does not tell where they differ.
        let difference = xor(hash(&client_key), self.stored_key).into_iter().fold(0, |all, byte| all | byte);
        (difference == 0).then(|| sign(&self.server_key, message))
    }
}

fn sign(key: &[u8], message: &[u8]) -> [u8; 32] {
    array(hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), message).as_ref())
}

fn hash(bytes: &[u8]) -> [u8; 32] {
    array(digest::digest(&digest::SHA256, bytes).as_ref())
}

/// Copies a SHA-256 output, which has exactly this length.
fn array(output: &[u8]) -> [u8; 32] {
    let mut bytes = [0; 32];
    bytes.copy_from_slice(output);
    bytes
}

fn xor(mut bytes: [u8; 32], other: [u8; 32]) -> [u8; 32] {
    bytes.iter_mut().zip(other).for_each(|(byte, other)| *byte ^= other);
    bytes
}

/// Maps and normalizes a name or a password (RFC 4013 §2.1, §2.2). Returns `None` if the result is
/// empty or contains a control character.
///
/// The other prohibited characters and the rule on bidirectional text are not checked. They do not
/// change the result, and a client that enforces them sends no proof.
pub(super) fn saslprep(text: &str) -> Option<String> {
    let map = |c: char| match c {
        // RFC 3454 table C.1.2.
        '\u{a0}' | '\u{1680}' | '\u{2000}'..='\u{200b}' | '\u{202f}' | '\u{205f}' | '\u{3000}' => Some(' '),
        // RFC 3454 table B.1.
        '\u{ad}' | '\u{34f}' | '\u{1806}' | '\u{180b}'..='\u{180d}' | '\u{200c}' | '\u{200d}' => None,
        '\u{2060}' | '\u{fe00}'..='\u{fe0f}' | '\u{feff}' => None,
        c => Some(c),
    };
    let prepared: String = text.chars().filter_map(map).nfkc().collect();
    (!prepared.is_empty() && !prepared.contains(char::is_control)).then_some(prepared)
}
