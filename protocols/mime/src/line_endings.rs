//! Converts bare LF to CRLF, the only line ending of RFC 5322 §2.3.
//!
//! The result does not depend on how the message is split into pieces. A bare CR, and the content of
//! a part with `Content-Transfer-Encoding: binary`, are never changed, the latter except by
//! [`all_to_crlf`].

use crate::Scanner;
use bytes::Bytes;

/// The result has room for lines of this average length from the start.
const USUAL_LINE_MIN_BYTES: usize = 16;

/// Converts the line endings of a whole message.
pub fn to_crlf(message: Vec<u8>) -> Vec<u8> {
    convert_whole(names_binary(&message), message)
}

/// Converts every line ending of a whole message, also in binary parts, as Dovecot does in `BODY[]`.
pub fn all_to_crlf(message: Vec<u8>) -> Vec<u8> {
    convert_whole(false, message)
}

fn convert_whole(keeps_binary: bool, message: Vec<u8>) -> Vec<u8> {
    let message = Bytes::from(message);
    let converted = match keeps_binary {
        true => CrlfConverter::default().convert(&message, &mut Scanner::new()),
        false => CrlfConverter::default().convert_where(&message, |_| true),
    };
    // An unchanged message is not copied if this is the last reference to it.
    drop(message);
    converted.into()
}

/// Whether the word `binary` occurs. A message without it has no binary part, and needs no parsing.
fn names_binary(message: &[u8]) -> bool {
    let ending_at = |at: usize| message.get(..=at).and_then(<[u8]>::last_chunk::<6>);
    let mut words = memchr::memchr2_iter(b'y', b'Y', message).filter_map(ending_at);
    words.any(|word| word.eq_ignore_ascii_case(b"binary"))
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
        let mut scanned = 0;
        let converted = self.convert_where(piece, |at| {
            scanner.feed(piece.get(scanned..at).unwrap_or_default());
            scanned = at;
            let is_text = !scanner.is_in_binary_content();
            if is_text {
                scanner.feed(b"\r");
            }
            is_text
        });
        scanner.feed(piece.get(scanned..).unwrap_or_default());
        converted
    }

    /// Converts the bare line feeds at whose offsets `is_text` holds.
    fn convert_where(&mut self, piece: &Bytes, mut is_text: impl FnMut(usize) -> bool) -> Bytes {
        let mut converted = Vec::new();
        let mut copied = 0;
        for at in self.bare_line_feeds(piece).filter(|at| is_text(*at)) {
            if converted.is_empty() {
                converted.reserve(piece.len().saturating_add(piece.len() / USUAL_LINE_MIN_BYTES));
            }
            converted.extend_from_slice(piece.get(copied..at).unwrap_or_default());
            converted.push(b'\r');
            copied = at;
        }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_binary_content_keeps_its_line_feeds() {
        for (encoding, body) in [("8bit", "a\r\nb\r\n"), ("binary", "a\nb\r\n"), ("BiNARY", "a\nb\r\n")] {
            let message = format!("MIME-Version: 1.0\nContent-Transfer-Encoding: {encoding}\n\na\nb\r\n");
            let expected =
                format!("MIME-Version: 1.0\r\nContent-Transfer-Encoding: {encoding}\r\n\r\n{body}");
            assert_eq!(to_crlf(message.into_bytes()), expected.as_bytes());
        }
        assert_eq!(to_crlf(b"y: binary\n\nbinary\n".to_vec()), b"y: binary\r\n\r\nbinary\r\n");
    }
}
