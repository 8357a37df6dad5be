//! The server side of SCRAM-SHA-256 (RFC 5802, RFC 7677), without channel binding.
//!
//! The client proves that it knows the password without sending it, and the server proves that it
//! has the password's [`Verifier`]. Each of the client's three responses becomes a [`Request`]:
//!
//! | response | request | the backend's answer |
//! | --- | --- | --- |
//! | the name and a nonce | [`Request::Start`] | the salt, from [`ClientFirst::challenge`] |
//! | the proof | [`Request::Verify`] | the signature, from [`ClientProof::verify`], or a refusal |
//! | empty | [`Request::Finish`] | the result of the login |
//!
//! Invariant: a [`Request::Finish`] comes only from a [`Challenge`] that a valid proof has produced.
//! The backend supplies salts and random bytes. Proofs and keys never appear in `Debug` output.

#[cfg(test)]
mod tests;
mod verifier;

pub use verifier::Verifier;

use crate::{Error, Secret, encode_response};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use std::fmt;
use std::num::NonZeroU32;

/// The longest message of a client, in bytes.
pub const MESSAGE_MAX_BYTES: usize = 2048;
/// The longest nonce of a client, in bytes. The challenge repeats it, and must fit an SMTP reply line.
pub const NONCE_MAX_BYTES: usize = 256;

/// A step of the exchange that needs the backend.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// Find the salt of the user.
    Start(Box<ClientFirst>),
    /// Check the proof.
    Verify(Box<ClientProof>),
    /// Complete the login: the client has accepted the server's signature.
    Finish,
}

/// The `client-first-message` (RFC 5802 §7).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientFirst {
    /// The authorization identity: the user to act as. Empty means the user named by `authcid`.
    pub authzid: String,
    /// The authentication identity, after SASLprep. It is not empty.
    pub authcid: String,
    /// The `gs2-header`, which the client must repeat in its proof.
    header: String,
    /// The message without its header.
    bare: String,
    nonce: String,
}

/// A message of the server, with the state that is needed to read the client's answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Challenge(Box<Sent>);

#[derive(Clone, Debug, PartialEq, Eq)]
struct Sent {
    base64: Secret,
    /// `None` if the message is the `server-final-message`.
    transcript: Option<Transcript>,
}

/// The first two messages of an exchange.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Transcript {
    client_first: ClientFirst,
    server_first: String,
    /// The nonces of both sides.
    nonce: String,
}

/// A `client-final-message` that belongs to its exchange. The proof is not verified yet.
#[derive(Clone, PartialEq, Eq)]
pub struct ClientProof {
    /// As in [`ClientFirst`].
    pub authzid: String,
    /// As in [`ClientFirst`].
    pub authcid: String,
    /// The `AuthMessage`, which both sides sign (RFC 5802 §3).
    signed: String,
    proof: [u8; 32],
}

impl fmt::Debug for ClientProof {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClientProof").field("authcid", &self.authcid).finish_non_exhaustive()
    }
}

impl ClientFirst {
    /// Parses the message, whose base64 is already decoded.
    ///
    /// # Errors
    /// [`Error::Malformed`] if it breaks the grammar or a limit, or if it demands channel binding or
    /// an extension.
    pub fn parse(message: &str) -> Result<ClientFirst, Error> {
        check_text(message)?;
        let (binding, rest) = message.split_once(',').ok_or(Error::Malformed)?;
        let (authzid, bare) = rest.split_once(',').ok_or(Error::Malformed)?;
        // `y` says that the client could bind, but was offered no such mechanism (RFC 5802 §6).
        if !matches!(binding, "n" | "y") {
            return Err(Error::Malformed);
        }
        let header = format!("{binding},{authzid},");
        let authzid = if authzid.is_empty() { String::new() } else { name(value(Some(authzid), "a=")?)? };
        let mut attributes = bare.split(',');
        let authcid = verifier::saslprep(&name(value(attributes.next(), "n=")?)?).ok_or(Error::Malformed)?;
        let nonce = value(attributes.next(), "r=")?;
        if nonce.len() > NONCE_MAX_BYTES || !nonce.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(Error::Malformed);
        }
        check_extensions(attributes)?;
        Ok(ClientFirst { authzid, authcid, header, bare: bare.to_owned(), nonce: nonce.to_owned() })
    }

    /// Returns the `server-first-message`. `random` must be new for every exchange, because it alone
    /// prevents the replay of a proof.
    pub fn challenge(self, salt: &[u8], iterations: NonZeroU32, random: &[u8; 18]) -> Challenge {
        self.challenge_with_nonce(salt, iterations, &STANDARD.encode(random))
    }

    fn challenge_with_nonce(self, salt: &[u8], iterations: NonZeroU32, server_nonce: &str) -> Challenge {
        let nonce = format!("{}{server_nonce}", self.nonce);
        let server_first = format!("r={nonce},s={},i={iterations}", STANDARD.encode(salt));
        let base64 = encode_response(&server_first);
        let transcript = Some(Transcript { client_first: self, server_first, nonce });
        Challenge(Box::new(Sent { base64, transcript }))
    }
}

impl Challenge {
    /// The message in base64.
    pub(crate) fn encoded(&self) -> &str {
        &self.0.base64.0
    }

    /// Parses the client's answer.
    pub(crate) fn advance(self, message: &str) -> Result<Request, Error> {
        let Some(Transcript { client_first, server_first, nonce }) = self.0.transcript else {
            return if message.is_empty() { Ok(Request::Finish) } else { Err(Error::Malformed) };
        };
        let ClientFirst { authzid, authcid, header, bare, .. } = client_first;
        check_text(message)?;
        let (without_proof, proof) = message.rsplit_once(',').ok_or(Error::Malformed)?;
        let proof = STANDARD.decode(value(Some(proof), "p=")?).map_err(|_| Error::Malformed)?;
        let proof = proof.try_into().map_err(|_| Error::Malformed)?;
        let mut attributes = without_proof.split(',');
        if value(attributes.next(), "c=")? != STANDARD.encode(header)
            || value(attributes.next(), "r=")? != nonce
        {
            return Err(Error::Malformed);
        }
        check_extensions(attributes)?;
        let signed = format!("{bare},{server_first},{without_proof}");
        Ok(Request::Verify(Box::new(ClientProof { authzid, authcid, signed, proof })))
    }
}

impl ClientProof {
    /// Returns the `server-final-message` if the client knows the password of `verifier`. This costs
    /// a few hashes, and no key derivation.
    pub fn verify(&self, verifier: &Verifier) -> Option<Challenge> {
        let signature = verifier.countersign(self.signed.as_bytes(), self.proof)?;
        let base64 = encode_response(&format!("v={}", STANDARD.encode(signature)));
        Some(Challenge(Box::new(Sent { base64, transcript: None })))
    }
}

fn check_text(message: &str) -> Result<(), Error> {
    if message.len() > MESSAGE_MAX_BYTES || message.contains('\0') { Err(Error::Malformed) } else { Ok(()) }
}

/// The value of an attribute that must begin with `prefix`, and must not be empty.
fn value<'a>(attribute: Option<&'a str>, prefix: &str) -> Result<&'a str, Error> {
    let value = attribute.and_then(|attribute| attribute.strip_prefix(prefix));
    value.filter(|value| !value.is_empty()).ok_or(Error::Malformed)
}

/// Decodes a `saslname`, in which `=2C` is a comma and `=3D` an equals sign.
fn name(encoded: &str) -> Result<String, Error> {
    let mut pieces = encoded.split('=');
    let mut name = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let (code, rest) = piece.split_at_checked(2).ok_or(Error::Malformed)?;
        name.push(match code {
            "2C" | "2c" => ',',
            "3D" | "3d" => '=',
            _ => return Err(Error::Malformed),
        });
        name.push_str(rest);
    }
    Ok(name)
}

/// Optional extensions are ignored. `m` would be a mandatory one (RFC 5802 §5.1).
fn check_extensions<'a>(mut attributes: impl Iterator<Item = &'a str>) -> Result<(), Error> {
    let is_optional = |attribute: &str| match attribute.as_bytes() {
        [letter, b'=', _, ..] => letter.is_ascii_alphabetic() && *letter != b'm',
        _ => false,
    };
    if attributes.all(is_optional) { Ok(()) } else { Err(Error::Malformed) }
}
