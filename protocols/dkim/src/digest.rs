//! Reads a message in pieces: keeps its header, and hashes its body (RFC 6376 §3.7).
//!
//! The result does not depend on how the message is cut into pieces. Lines must end with CRLF,
//! except that the last may have no ending.

use crate::Error;
use crate::body::BodyHasher;

/// The largest header that can be signed, in bytes.
pub const HEADER_MAX_BYTES: usize = 4 * 1024 * 1024;

/// Computes a [`Digest`].
pub struct Digester {
    /// A CRLF, so that an empty header ends like any other, and then the header so far.
    header: Vec<u8>,
    in_body: bool,
    hasher: BodyHasher,
}

/// What is needed to sign a message with any number of keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Digest {
    pub(crate) header: Vec<u8>,
    pub(crate) body_hash: Vec<u8>,
}

impl Default for Digester {
    fn default() -> Digester {
        Digester { header: b"\r\n".to_vec(), in_body: false, hasher: BodyHasher::new() }
    }
}

impl Digester {
    /// Reads the next piece of the message.
    pub fn update(&mut self, piece: &[u8]) {
        let body = if self.in_body { piece } else { self.take_header(piece) };
        self.hasher.update(body);
    }

    /// Adds the part of `piece` that belongs to the header, and returns the rest.
    fn take_header<'a>(&mut self, piece: &'a [u8]) -> &'a [u8] {
        let mut start = 0;
        for end in memchr::memchr_iter(b'\n', piece).map(|at| at + 1).chain([piece.len()]) {
            if self.header.len() > HEADER_MAX_BYTES {
                break;
            }
            self.header.extend_from_slice(piece.get(start..end).unwrap_or_default());
            start = end;
            if self.header.ends_with(b"\r\n\r\n") {
                self.in_body = true;
                return piece.get(end..).unwrap_or_default();
            }
        }
        &[]
    }

    /// Returns the result after the last piece.
    ///
    /// # Errors
    /// [`Error::HeaderTooLarge`].
    pub fn finish(mut self) -> Result<Digest, Error> {
        if self.header.len() > HEADER_MAX_BYTES {
            return Err(Error::HeaderTooLarge);
        }
        self.header.drain(..2);
        Ok(Digest { header: self.header, body_hash: self.hasher.finish() })
    }
}

impl Digest {
    /// The header of the message.
    pub fn header(&self) -> &[u8] {
        &self.header
    }

    /// Replaces the header, with its empty line. The body is not hashed again.
    pub fn set_header(&mut self, header: Vec<u8>) {
        self.header = header;
    }

    /// The SHA-256 hash of the canonical body, which `bh=` holds.
    pub fn body_hash(&self) -> &[u8] {
        &self.body_hash
    }
}
