//! Splits a message into header and body, so that headers can be counted, added and removed without
//! copying the body.

use super::date;
use bytes::{Bytes, BytesMut};
use estafette_mime::{Field, field_values, fields};
use estafette_types::Address;

/// The number of bytes that are searched for the end of the header. If the header is longer, only
/// trace headers are added, nothing is removed, and only this prefix is inspected.
pub const HEADER_MAX_BYTES: usize = 1024 * 1024;
/// The size of the largest header that is examined on a shared thread.
pub const BRIEF_HEADER_BYTES: usize = 32 * 1024;

/// A message, split into its header and the rest.
#[derive(Clone, Debug)]
pub struct Text {
    pub(super) header: Bytes,
    /// Whether the header ends within the limit, with an empty line or with the message.
    pub(super) whole: bool,
    pub(super) rest: Vec<Bytes>,
    /// The header as it arrived, with its empty line, if a field that DKIM covers was then removed.
    pub signed_header: Option<Bytes>,
}

impl Text {
    fn new(header: Bytes, whole: bool, rest: Vec<Bytes>) -> Text {
        Text { header, whole, rest, signed_header: None }
    }

    /// Splits a message. The header includes its last line ending, and the rest starts with the
    /// empty line.
    pub fn split(pieces: Vec<Bytes>) -> Text {
        let mut gathered = BytesMut::new();
        let mut pieces = pieces.into_iter();
        while let Some(piece) = pieces.next() {
            let from = gathered.len().saturating_sub(3);
            // Usually the whole header lies in the first piece.
            let first = gathered.is_empty();
            if first && let Some(end) = header_end(&piece, 0) {
                let mut piece = piece;
                let header = piece.split_to(end);
                return Text::new(header, true, std::iter::once(piece).chain(pieces).collect());
            }
            gathered.extend_from_slice(&piece);
            if let Some(end) = header_end(&gathered, from) {
                let header = gathered.split_to(end).freeze();
                let rest = std::iter::once(gathered.freeze()).chain(pieces).collect();
                return Text::new(header, true, rest);
            }
            if gathered.len() > HEADER_MAX_BYTES {
                return Text::new(gathered.freeze(), false, pieces.collect());
            }
        }
        Text::new(gathered.freeze(), true, Vec::new())
    }

    /// Returns whether the end of the header has not been seen, so that more pieces may extend it.
    pub fn is_open(&self) -> bool {
        self.whole && self.rest.is_empty()
    }

    /// Returns the non-empty pieces of the message, in order.
    pub fn into_pieces(self) -> Vec<Bytes> {
        std::iter::once(self.header).chain(self.rest).filter(|piece| !piece.is_empty()).collect()
    }

    /// Returns the trimmed value of the first header called `name`.
    pub fn field(&self, name: &str) -> Option<String> {
        let value = field_values(&self.header, name).next()?;
        Some(String::from_utf8_lossy(value.trim_ascii()).into_owned())
    }

    /// Counts the Received headers, for loop detection (RFC 5321 §6.3).
    pub fn hops(&self) -> usize {
        field_values(&self.header, "Received").count()
    }

    /// Returns whether the header is within [`HEADER_MAX_BYTES`], so that all fields are visible.
    pub fn has_whole_header(&self) -> bool {
        self.whole
    }

    /// Returns whether the header exceeds [`BRIEF_HEADER_BYTES`].
    pub fn has_large_header(&self) -> bool {
        self.header.len() > BRIEF_HEADER_BYTES
    }

    /// Returns whether an empty line follows the header.
    pub fn has_separator(&self) -> bool {
        self.whole && !self.rest.is_empty()
    }

    /// Returns whether the header or the empty line after it has a CR or LF outside CRLF. Other
    /// systems may then see other fields. Only a binary message can have one (RFC 3030 §3).
    pub fn has_bare_newline_in_header(&self) -> bool {
        let count = |byte| memchr::memchr_iter(byte, &self.header).count();
        let pairs = memchr::memmem::find_iter(&self.header, b"\r\n").count();
        count(b'\r') != pairs || count(b'\n') != pairs || self.rest.iter().flatten().next() == Some(&b'\n')
    }

    /// Iterates over the fields of the header.
    pub fn header_fields(&self) -> impl Iterator<Item = Field<'_>> {
        fields(&self.header)
    }

    /// Ends the header at the first line that is not a field, by inserting the empty line that the
    /// sender omitted. A leading mbox separator becomes `X-Mailbox-Line`. Postfix does both.
    pub fn end_header(&mut self) {
        let first = self.header.strip_prefix(b">").unwrap_or(&self.header);
        if first.starts_with(b"From ") && !is_field(&self.header) {
            self.header = [&b"X-Mailbox-Line: "[..], &self.header[..]].concat().into();
        }
        // The last line of a truncated header may be a field whose colon has not been seen.
        let is_complete = |field: &Field<'_>| self.whole || field.raw.end < self.header.len();
        let stray = fields(&self.header).find(|field| !is_field(field.raw()) && is_complete(field));
        if let Some(start) = stray.map(|field| field.raw.start) {
            let body = self.header.split_off(start);
            self.rest.splice(..0, [Bytes::from_static(b"\r\n"), body]);
            self.whole = true;
        }
    }

    /// Puts a From field first in the header (RFC 6409 §8). The domain is written in A-labels.
    pub fn add_from(&mut self, author: &Address) {
        let field = format!("From: {}@{}\r\n", author.local, author.domain.to_ascii());
        self.header = [field.as_bytes(), &self.header[..]].concat().into();
    }

    /// Completes a submitted message (RFC 6409 §8): adds Date and Message-ID if they are missing,
    /// and removes Bcc and Resent-Bcc. `name` is the left part of a new Message-ID, and must be
    /// unique.
    pub fn complete_submission(&mut self, time_ms: u64, name: &str, hostname: &str) {
        if !self.whole {
            return;
        }
        let has = |name: &str| field_values(&self.header, name).next().is_some();
        let mut added = String::new();
        if !has("Date") {
            added.push_str(&format!("Date: {}\r\n", date(time_ms)));
        }
        if !has("Message-ID") {
            added.push_str(&format!("Message-ID: <{}@{}>\r\n", super::word(name), super::word(hostname)));
        }
        if added.is_empty() && !has("Bcc") && !has("Resent-Bcc") {
            return;
        }
        let mut header = BytesMut::with_capacity(self.header.len() + added.len());
        for field in fields(&self.header).filter(|field| !field.is("Bcc") && !field.is("Resent-Bcc")) {
            header.extend_from_slice(field.raw());
        }
        if header.last().is_some_and(|last| *last != b'\n') {
            header.extend_from_slice(b"\r\n");
        }
        header.extend_from_slice(added.as_bytes());
        self.header = header.freeze();
        // The message had no empty line after its header.
        if self.rest.is_empty() {
            self.rest.push(Bytes::from_static(b"\r\n"));
        }
    }

    /// Removes the headers that match a predicate.
    pub fn remove_fields(&mut self, is_meant: impl Fn(&Field<'_>) -> bool) {
        let mut meant = fields(&self.header).filter(|field| self.whole && is_meant(field)).peekable();
        if meant.peek().is_none() {
            return;
        }
        let mut header = BytesMut::with_capacity(self.header.len());
        let mut from = 0;
        for field in meant {
            header.extend_from_slice(self.header.get(from..field.raw.start).unwrap_or_default());
            from = field.raw.end;
        }
        header.extend_from_slice(self.header.get(from..).unwrap_or_default());
        self.header = header.freeze();
    }

    /// Iterates over the pieces. The first one is the header.
    pub fn pieces(&self) -> impl Iterator<Item = &Bytes> {
        std::iter::once(&self.header).chain(&self.rest)
    }

    /// Returns the message with `trace` prepended. Each of these headers must end with CRLF.
    pub fn under(self, trace: impl IntoIterator<Item = Bytes>) -> Vec<Bytes> {
        // A message without a header needs an empty line after the new headers.
        let bare = self.header.is_empty() && !starts_with_line_end(&self.rest);
        let separator = bare.then(|| Bytes::from_static(b"\r\n"));
        let pieces = trace.into_iter().chain([self.header]).chain(separator).chain(self.rest);
        pieces.filter(|piece| !piece.is_empty()).collect()
    }
}

/// Returns whether a line begins with `name *WSP ":"` (RFC 5322 §3.6.8 and §4.5).
fn is_field(line: &[u8]) -> bool {
    let name = line.iter().take_while(|byte| byte.is_ascii_graphic() && **byte != b':').count();
    name > 0 && line.iter().skip(name).find(|byte| !matches!(byte, b' ' | b'\t')) == Some(&b':')
}

fn starts_with_line_end(pieces: &[Bytes]) -> bool {
    let first = pieces.iter().flatten().take(2).copied().collect::<Vec<u8>>();
    is_empty_line(&first)
}

/// Returns the offset of the empty line that ends the header. The search starts at `from`.
fn header_end(text: &[u8], from: usize) -> Option<usize> {
    let after_line_ends = memchr::memchr_iter(b'\n', text.get(from..)?).map(|at| from + at + 1);
    std::iter::once(0).chain(after_line_ends).find(|start| text.get(*start..).is_some_and(is_empty_line))
}

/// Accepts a bare LF, which a binary message may contain (RFC 3030 §3). This must agree with
/// [`fields`], because a header is rebuilt from the fields alone.
fn is_empty_line(from_its_start: &[u8]) -> bool {
    matches!(from_its_start, [b'\n', ..] | [b'\r', b'\n', ..])
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use proptest::prelude::*;

    const WHOLE: &str = "From: a@example.org\r\nbcc: x@example.org,\r\n y@example.org\r\nReceived: 1\r\n\
                         Subject: s\r\nReceived: 2\r\nBCC : z\r\n\r\nBcc: body\r\nDate: body\r\n";

    pub(in super::super) fn pieces(text: &str, size: usize) -> Vec<Bytes> {
        text.as_bytes().chunks(size).map(Bytes::copy_from_slice).collect()
    }

    pub(in super::super) fn text(pieces: Vec<Bytes>) -> String {
        String::from_utf8(pieces.concat()).unwrap()
    }

    #[test]
    fn submission_is_completed() {
        for size in [1, 2, 3, 7, 50, 1000] {
            let mut split = Text::split(pieces(WHOLE, size));
            assert_eq!(split.hops(), 2);
            split.complete_submission(1_800_000_000_000, "1.2", "mx.example.net");
            let top = Bytes::from_static(b"Received: 0\r\n");
            assert_eq!(
                text(split.under([top])),
                "Received: 0\r\nFrom: a@example.org\r\nReceived: 1\r\nSubject: s\r\nReceived: 2\r\n\
                 Date: Fri, 15 Jan 2027 08:00:00 +0000\r\nMessage-ID: <1.2@mx.example.net>\r\n\
                 \r\nBcc: body\r\nDate: body\r\n"
            );
        }
    }

    #[test]
    fn the_header_ends_at_the_first_line_that_is_no_field() {
        for (given, kept) in [
            ("Subject: alarm\r\nDisk 2 has failed\r\n", "Subject: alarm\r\n\r\nDisk 2 has failed\r\n"),
            (
                "A: b\r\n c\r\nDisk 2: failed\r\nD: e\r\n\r\nf",
                "A: b\r\n c\r\n\r\nDisk 2: failed\r\nD: e\r\n\r\nf",
            ),
            (" indented\r\nA: b\r\n", "\r\n indented\r\nA: b\r\n"),
            ("From a@b.c Mon\r\nA: b\r\n\r\nc", "X-Mailbox-Line: From a@b.c Mon\r\nA: b\r\n\r\nc"),
            ("From : a@b.c\r\n\r\nc d", "From : a@b.c\r\n\r\nc d"),
        ] {
            for size in [1, 5, 1000] {
                let mut split = Text::split(pieces(given, size));
                split.end_header();
                assert_eq!(text(split.under([])), kept);
            }
        }
        let log = "a line of a log\r\n".repeat(100_000);
        let mut split = Text::split(pieces(&format!("A: b\r\n{log}"), 65_536));
        assert!(!split.has_whole_header());
        split.end_header();
        assert!(split.has_whole_header() && text(split.under([])) == format!("A: b\r\n\r\n{log}"));
    }

    #[test]
    fn bare_newlines_in_the_header_are_found() {
        let has = |given: &str| Text::split(pieces(given, 3)).has_bare_newline_in_header();
        assert!(has("A: b\rc\r\n\r\n") && has("A: b\nC: d\r\n\r\n") && has("A: b\r\n\nc"));
        assert!(!has("A: b\r\n\r\nc\nd\r"));
    }

    #[test]
    fn headers_are_removed() {
        let mut split = Text::split(pieces("X-Spam-Flag: YES\r\nSubject: a\r\n b\r\n\r\nbody", 5));
        split.remove_fields(|field| field.is("X-Spam-Flag"));
        assert_eq!(text(split.under([])), "Subject: a\r\n b\r\n\r\nbody");
    }

    #[test]
    fn complete_submission_is_unchanged() {
        let given = "Date: x\r\nMessage-Id: <y>\r\n\r\nbody";
        let mut split = Text::split(pieces(given, 5));
        split.complete_submission(0, "n", "h");
        assert_eq!(text(split.under([])), given);
    }

    #[test]
    fn odd_messages() {
        let complete = |given: &str| {
            let mut split = Text::split(pieces(given, 4));
            split.complete_submission(0, "n", "h");
            text(split.under([Bytes::from_static(b"A: b\r\n")]))
        };
        let added = "Date: Thu, 01 Jan 1970 00:00:00 +0000\r\nMessage-ID: <n@h>\r\n";
        assert_eq!(complete(""), format!("A: b\r\n{added}\r\n"));
        assert_eq!(complete("\r\nbody"), format!("A: b\r\n{added}\r\nbody"));
        assert_eq!(complete("Subject: x"), format!("A: b\r\nSubject: x\r\n{added}\r\n"));
        // Without an empty line, the whole message is header.
        assert_eq!(complete("Subject: x\r\n"), format!("A: b\r\nSubject: x\r\n{added}\r\n"));
        assert_eq!(text(Text::split(pieces("", 1)).under([Bytes::from_static(b"A: b\r\n")])), "A: b\r\n\r\n");
    }

    #[test]
    fn an_endless_header_is_left_alone() {
        let given = "X: y\r\n".repeat(400_000);
        let mut split = Text::split(pieces(&given, 65_536));
        split.complete_submission(0, "n", "h");
        assert_eq!(text(split.under([])), given);
    }

    proptest! {
        /// The text between a bare LF and the first CRLF CRLF must survive.
        #[test]
        fn removal_keeps_the_rest_of_the_message(rest in "[a\n][a:\r\n ]{0,40}", size in 1..9usize) {
            let mut split = Text::split(pieces(&format!("X: y\n{rest}"), size));
            split.remove_fields(|field| field.is("X"));
            prop_assert_eq!(text(split.under([])), rest);
        }

        #[test]
        fn nothing_is_lost(given in "[a:\r\n \u{e9}]{0,80}", size in 1..9usize) {
            let split = Text::split(pieces(&given, size).into_iter().collect());
            prop_assume!(!split.header.is_empty());
            let together = split.under([]).concat();
            prop_assert_eq!(together, given.as_bytes());
        }
    }
}
