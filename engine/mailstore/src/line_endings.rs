//! Converts bare LF in an appended message to CRLF, the only line ending of RFC 5322 §2.3.
//!
//! The stored size is then the size that every protocol transmits. The result does not depend on how
//! the message is split into pieces. A bare CR, and the content of a part with
//! `Content-Transfer-Encoding: binary`, are never changed.

use bytes::Bytes;
use estafette_mime::Scanner;

/// The treatment of the line endings of a new message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LineEndings {
    /// Every byte is stored as it is.
    Keep,
    /// Bare LF becomes CRLF, except in binary MIME parts.
    Crlf,
}

/// The state of a conversion between two pieces.
#[derive(Debug, Default)]
pub(crate) struct Converter {
    after_cr: bool,
}

impl Converter {
    /// Converts the next piece, and feeds the result to `scanner`, which has seen all earlier results.
    /// A piece without bare LF is not copied.
    pub(crate) fn convert(&mut self, piece: &Bytes, scanner: &mut Scanner) -> Bytes {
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
    fn bare_line_feeds<'a>(&mut self, piece: &'a [u8]) -> impl Iterator<Item = usize> + use<'a> {
        let after_cr = self.after_cr;
        self.after_cr = piece.last().map_or(after_cr, |last| *last == b'\r');
        memchr::memchr_iter(b'\n', piece).filter(move |at| match at.checked_sub(1) {
            Some(before) => piece.get(before) != Some(&b'\r'),
            None => !after_cr,
        })
    }
}

impl LineEndings {
    /// Whether a whole message may need conversion. This is much cheaper than converting it.
    pub(crate) fn may_change(self, pieces: &[Bytes]) -> bool {
        let mut converter = Converter::default();
        self == LineEndings::Crlf
            && pieces.iter().any(|piece| converter.bare_line_feeds(piece).next().is_some())
    }

    /// Converts a whole message.
    pub(crate) fn apply(self, pieces: Vec<Bytes>) -> Vec<Bytes> {
        if !self.may_change(&pieces) {
            return pieces;
        }
        let (mut converter, mut scanner) = (Converter::default(), Scanner::new());
        pieces.iter().map(|piece| converter.convert(piece, &mut scanner)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_mime::Structure;

    fn assert_converted(input: &str, expected: &str) {
        for size in 1..=input.len() {
            let pieces: Vec<Bytes> = input.as_bytes().chunks(size).map(Bytes::copy_from_slice).collect();
            let (mut converter, mut scanner) = (Converter::default(), Scanner::new());
            let streamed: Vec<Bytes> =
                pieces.iter().map(|one| converter.convert(one, &mut scanner)).collect();
            assert_eq!(String::from_utf8_lossy(&streamed.concat()), expected, "pieces of {size}");
            assert_eq!(scanner.finish(), Structure::of([expected]), "pieces of {size}");
            assert_eq!(LineEndings::Keep.apply(pieces.clone()), pieces);
            assert_eq!(LineEndings::Crlf.apply(pieces).concat(), expected.as_bytes());
        }
    }

    #[test]
    fn bare_line_feeds_become_crlf_wherever_the_pieces_end() {
        assert_converted("Subject: lf\n\nx\ny\n", "Subject: lf\r\n\r\nx\r\ny\r\n");
        assert_converted("\n\na\r\nb\rc\r\r\n\nd", "\r\n\r\na\r\nb\rc\r\r\n\r\nd");
        assert_converted("A: b\r\n\r\nc\r\n", "A: b\r\n\r\nc\r\n");
    }

    #[test]
    fn binary_content_is_unchanged() {
        let before =
            "Content-Type: multipart/mixed; boundary=b\n\n--b\nContent-Transfer-Encoding: BINARY\n\n";
        let (content, after) = ("\n\0\n\r\n--a\n\n", "--b\n\ntext\n--b--\n");
        let crlf = |text: &str| text.replace('\n', "\r\n");
        assert_converted(
            &[before, content, after].concat(),
            &[&crlf(before), content, &crlf(after)].concat(),
        );
        let single = "MIME-Version: 1.0\r\nContent-Transfer-Encoding: binary\r\n\r\n\na\nb\n";
        assert_converted(single, single);
    }
}
