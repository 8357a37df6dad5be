//! Finds the boundaries between responses in another server's output.
//!
//! A proxy that wants to send its own BYE must not insert it into a line or a literal. Message
//! bodies are literals, so most bytes are skipped without being examined.

use memchr::memchr;

/// The number of bytes kept from the end of a line. It covers `{`, any number, `}` and CRLF.
const TAIL_MAX: usize = 32;

/// The text of the OK response to COMPRESS, after which the stream is compressed.
pub(crate) const COMPRESSION_ACTIVE: &str = "DEFLATE active";

/// Tracks a response stream, starting at a response boundary.
#[derive(Debug, Default)]
pub struct Boundary {
    /// Bytes of a literal that are still to come.
    literal_left: u64,
    /// Whether a response is incomplete.
    within: bool,
    /// Whether compression has begun. No boundary is found after that.
    compressed: bool,
    /// The end of the line so far.
    tail: Vec<u8>,
}

impl Boundary {
    /// Whether the stream is between two responses.
    pub fn at_boundary(&self) -> bool {
        !self.within && !self.compressed
    }

    /// Consumes the next bytes sent to the client.
    pub fn feed(&mut self, bytes: &[u8]) {
        let mut rest = bytes;
        while !rest.is_empty() && !self.compressed {
            self.within = true;
            if self.literal_left > 0 {
                let count = usize::try_from(self.literal_left).unwrap_or(usize::MAX).min(rest.len());
                self.literal_left -= count as u64;
                rest = rest.get(count..).unwrap_or_default();
                continue;
            }
            let Some(end) = memchr(b'\n', rest) else { return self.keep(rest) };
            let (line, behind) = rest.split_at(end + 1);
            self.keep(line);
            match announced(&self.tail) {
                Some(bytes) => self.literal_left = bytes,
                None => self.within = !self.tail.ends_with(b"\r\n"),
            }
            let text = self.tail.strip_suffix(b"\r\n").unwrap_or_default();
            self.compressed = text.ends_with(COMPRESSION_ACTIVE.as_bytes());
            self.tail = Vec::new();
            rest = behind;
        }
    }

    fn keep(&mut self, bytes: &[u8]) {
        self.tail.extend_from_slice(bytes.get(bytes.len().saturating_sub(TAIL_MAX)..).unwrap_or_default());
        self.tail.drain(..self.tail.len().saturating_sub(TAIL_MAX));
    }
}

/// The size of the literal that a line announces at its end.
fn announced(line: &[u8]) -> Option<u64> {
    let digits = line.strip_suffix(b"}\r\n")?;
    let digits = digits.get(memchr::memrchr(b'{', digits)? + 1..)?;
    if !digits.iter().all(u8::is_ascii_digit) {
        return None;
    }
    std::str::from_utf8(digits).ok()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn after(pieces: &[&[u8]]) -> bool {
        let mut boundary = Boundary::default();
        pieces.iter().for_each(|piece| boundary.feed(piece));
        boundary.at_boundary()
    }

    #[test]
    fn lines_and_literals_end_where_they_end() {
        assert!(after(&[]));
        assert!(after(&[b"* 1 EXISTS\r\n"]));
        assert!(after(&[b"* 1 EXISTS\r", b"\na OK done\r\n"]));
        for within in [&b"*"[..], b"* 1 EXISTS", b"* 1 EXISTS\r", b"* 1 EXISTS\n"] {
            assert!(!after(&[within]), "{}", String::from_utf8_lossy(within));
        }
        assert!(!after(&[b"* 1 FETCH (BODY[] {4}\r\n"]));
        assert!(!after(&[b"* 1 FETCH (BODY[] {4}\r\n", b"a\r\n"]));
        assert!(!after(&[b"* 1 FETCH (BODY[] {4}\r\n", b"ab\r\n"]), "the line goes on");
        assert!(after(&[b"* 1 FETCH (BODY[] {", b"4}", b"\r", b"\na", b"b\r\n", b")\r\n"]));
        assert!(!after(&[b"* 1 FETCH (BODY[] {0}\r\n"]));
        assert!(after(&[b"* 1 FETCH (BODY[] {0}\r\n)\r\n"]));
        assert!(after(&[b"* 1 FETCH (BINARY[] ~{3}\r\n{9}\r\n"]), "a literal of the bytes {{9}}");
        for none in [&b"* OK {}\r\n"[..], b"* OK {x}\r\n", b"* OK {1}x\r\n", b"* OK 1}\r\n", b"\r\n"] {
            assert_eq!(announced(none).unwrap_or(0), 0);
        }
        assert_eq!(announced(b"x {18446744073709551615}\r\n"), Some(u64::MAX));
        assert_eq!(announced(b"x {18446744073709551616}\r\n"), None);
    }

    #[test]
    fn a_compressed_stream_has_no_boundaries() {
        assert!(!after(&[b"a OK DEFLATE ac", b"tive\r\n"]));
        assert!(!after(&[b"a OK DEFLATE active\r\n", b"looks like a line\r\n"]));
        assert!(after(&[b"* 1 FETCH (BODY[] {21}\r\na OK DEFLATE active\r\n)\r\n"]));
    }

    proptest! {
        #[test]
        fn fragmentation_does_not_matter(
            lines in prop::collection::vec((prop::collection::vec(any::<u8>(), 0..80), "[ -z]{0,60}"), 0..6),
            step in 1usize..40,
        ) {
            let mut bytes = Vec::new();
            for (literal, text) in &lines {
                bytes.extend_from_slice(format!("* {text} {{{}}}\r\n", literal.len()).as_bytes());
                bytes.extend_from_slice(literal);
                bytes.extend_from_slice(b")\r\n");
            }
            let mut whole = Boundary::default();
            let mut cut = Boundary::default();
            whole.feed(&bytes);
            for piece in bytes.chunks(step) {
                cut.feed(piece);
                prop_assert!(cut.tail.len() <= TAIL_MAX);
            }
            prop_assert!(whole.at_boundary() && cut.at_boundary());
            // Without its last byte, a response is incomplete.
            if let Some((_, less)) = bytes.split_last() {
                let mut boundary = Boundary::default();
                boundary.feed(less);
                prop_assert!(!boundary.at_boundary());
            }
        }
    }
}
