//! Chooses whether bare LF in an appended message becomes CRLF, by [`CrlfConverter`].
//!
//! The stored size is then the size that every protocol transmits.

use bytes::Bytes;
use estafette_mime::{CrlfConverter, Scanner};

/// The treatment of the line endings of a new message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LineEndings {
    /// Every byte is stored as it is.
    Keep,
    /// Bare LF becomes CRLF, except in binary MIME parts.
    Crlf,
}

impl LineEndings {
    /// Whether a whole message may need conversion. This is much cheaper than converting it.
    pub(crate) fn may_change(self, pieces: &[Bytes]) -> bool {
        let mut converter = CrlfConverter::default();
        self == LineEndings::Crlf
            && pieces.iter().any(|piece| converter.bare_line_feeds(piece).next().is_some())
    }

    /// Converts a whole message.
    pub(crate) fn apply(self, pieces: Vec<Bytes>) -> Vec<Bytes> {
        if !self.may_change(&pieces) {
            return pieces;
        }
        let mut converter = CrlfConverter::default();
        let mut scanner = Scanner::new();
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
            let mut converter = CrlfConverter::default();
            let mut scanner = Scanner::new();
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
        let content = "\n\0\n\r\n--a\n\n";
        let after = "--b\n\ntext\n--b--\n";
        let crlf = |text: &str| text.replace('\n', "\r\n");
        assert_converted(
            &[before, content, after].concat(),
            &[&crlf(before), content, &crlf(after)].concat(),
        );
        let single = "MIME-Version: 1.0\r\nContent-Transfer-Encoding: binary\r\n\r\n\na\nb\n";
        assert_converted(single, single);
    }
}
