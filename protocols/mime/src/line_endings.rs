//! Converts bare LF to CRLF, the only line ending of RFC 5322 §2.3.
//!
//! The result does not depend on how the message is split into pieces. A bare CR, and the content of
//! a part with `Content-Transfer-Encoding: binary`, are never changed.

use crate::Scanner;
use bytes::Bytes;

/// Converts the line endings of a whole message.
pub fn to_crlf(message: Vec<u8>) -> Vec<u8> {
    let message = Bytes::from(message);
    let converted = CrlfConverter::default().convert(&message, &mut Scanner::new());
    // An unchanged message is not copied if this is the last reference to it.
    drop(message);
    converted.into()
}

/// Converts the line endings of a message that arrives in pieces.
#[derive(Debug, Default)]
pub struct CrlfConverter {
    after_cr: bool,
}

impl CrlfConverter {
    /// Converts the next piece, and feeds the result to `scanner`, which has seen all earlier results.
    /// A piece without bare LF is not copied.
    pub fn convert(&mut self, piece: &Bytes, scanner: &mut Scanner) -> Bytes {
        let (mut converted, mut copied, mut scanned) = (Vec::new(), 0, 0);
        for at in self.bare_line_feeds(piece) {
            scanner.feed(piece.get(scanned..at).unwrap_or_default());
            scanned = at;
            if !scanner.is_in_binary_content() {
                scanner.feed(b"\r");
                converted.extend_from_slice(piece.get(copied..at).unwrap_or_default());
                converted.push(b'\r');
                copied = at;
            }
        }
        scanner.feed(piece.get(scanned..).unwrap_or_default());
        if converted.is_empty() {
            return piece.clone();
        }
        converted.extend_from_slice(piece.get(copied..).unwrap_or_default());
        converted.into()
    }

    /// The offsets of the bare line feeds in the next piece.
    pub fn bare_line_feeds<'a>(&mut self, piece: &'a [u8]) -> impl Iterator<Item = usize> + use<'a> {
        let after_cr = self.after_cr;
        self.after_cr = piece.last().map_or(after_cr, |last| *last == b'\r');
        memchr::memchr_iter(b'\n', piece).filter(move |at| match at.checked_sub(1) {
            Some(before) => piece.get(before) != Some(&b'\r'),
            None => !after_cr,
        })
    }
}
