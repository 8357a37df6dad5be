//! An indexed header block, and the edits of RFC 5293.
//!
//! An edit yields a new block in which all other bytes are unchanged, so that signatures over other
//! fields stay valid. A value can never start a field of its own.

use estafette_mime::encode::{encode_words, folded_field};
use std::collections::HashMap;
use std::ops::Range;
use std::sync::Arc;

/// Decoded header values are truncated to this length.
pub(crate) const FIELD_MAX_BYTES: usize = 16 * 1024;
/// The maximum number of fields that are indexed.
const FIELDS_MAX: usize = 10_000;
/// A longer word is encoded, so that it can be folded within the limit of RFC 5322 §2.1.1.
const WORD_MAX_BYTES: usize = 800;
/// The maximum length of the name of an added field.
const NAME_MAX_BYTES: usize = 128;

/// The place of a field in its block.
pub(crate) struct Span {
    pub(crate) raw: Range<usize>,
    value: Range<usize>,
}

/// A header block with an index of its fields by lowercase name.
pub(crate) struct Header {
    pub(crate) block: Arc<[u8]>,
    fields: HashMap<String, Vec<Span>>,
    /// The offset for a new first field. `Return-Path` stays on top (RFC 5321 §4.4).
    start: usize,
    /// The offset after the last field.
    end: usize,
}

impl Header {
    pub(crate) fn of(block: &[u8]) -> Header {
        let mut header = Header { block: block.into(), fields: HashMap::new(), start: 0, end: 0 };
        for field in estafette_mime::fields(block).take(FIELDS_MAX) {
            if field.raw.start == 0 && field.is("Return-Path") {
                header.start = field.raw.end;
            }
            header.end = field.raw.end;
            let name = String::from_utf8_lossy(field.name()).to_ascii_lowercase();
            header.fields.entry(name).or_default().push(Span { raw: field.raw, value: field.value });
        }
        header
    }

    /// Returns the fields called `name`, in order.
    pub(crate) fn spans(&self, name: &str) -> &[Span] {
        self.fields.get(&name.to_ascii_lowercase()).map(Vec::as_slice).unwrap_or_default()
    }

    /// Returns the folded value of a field.
    pub(crate) fn value(&self, span: &Span) -> &[u8] {
        self.block.get(span.value.clone()).unwrap_or_default()
    }

    /// Returns the cost in steps of reading the fields called `name`.
    pub(crate) fn cost(&self, name: &str) -> usize {
        name.len() + 1 + self.spans(name).iter().map(|span| span.raw.len()).sum::<usize>()
    }

    /// Returns the block with one more field, at the top or else at the end.
    pub(crate) fn with(&self, name: &str, value: &str, is_last: bool) -> Vec<u8> {
        let at = if is_last { self.end } else { self.start };
        let (before, after) = self.block.split_at_checked(at).unwrap_or((&self.block, &[]));
        let line_end = if before.is_empty() || before.ends_with(b"\n") { "" } else { "\r\n" };
        [before, line_end.as_bytes(), field(name, value).as_bytes(), after].concat()
    }

    /// Returns the block without the fields in these ascending ranges.
    pub(crate) fn without(&self, fields: &[Range<usize>]) -> Vec<u8> {
        let mut block = Vec::with_capacity(self.block.len());
        let mut from = 0;
        for field in fields {
            block.extend_from_slice(self.block.get(from..field.start).unwrap_or_default());
            from = field.end;
        }
        block.extend_from_slice(self.block.get(from..).unwrap_or_default());
        block
    }
}

/// Unfolds and decodes a value (RFC 2047).
pub(crate) fn decoded(value: &[u8]) -> String {
    estafette_mime::decode_words(value, FIELD_MAX_BYTES).into_owned()
}

/// Returns whether `name` is a field name (RFC 5322 §3.6.8) of an acceptable length.
pub(crate) fn is_field_name(name: &str) -> bool {
    (1..=NAME_MAX_BYTES).contains(&name.len()) && name.bytes().all(|b| b.is_ascii_graphic() && b != b':')
}

/// Formats a folded field. Only the words that need it are encoded, so that an address stays one.
fn field(name: &str, value: &str) -> String {
    let value = value.replace("\r\n", " ").replace(char::is_control, " ");
    let is_plain = |word: &str| word.is_ascii() && word.len() <= WORD_MAX_BYTES;
    let given: Vec<&str> = value.split(' ').filter(|word| !word.is_empty()).collect();
    let mut words = Vec::new();
    // White space between encoded words is not displayed, so adjacent words are encoded together.
    for run in given.chunk_by(|one, other| !is_plain(one) && !is_plain(other)) {
        match run {
            [word] if is_plain(word) => words.push((*word).to_owned()),
            _ => words.extend(encode_words(&run.join(" "))),
        }
    }
    folded_field(name, &words)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn only_words_outside_ascii_are_encoded() {
        assert_eq!(field("From", "Zoë Lé <z@x.example>"), "From: =?utf-8?b?Wm/DqyBMw6k=?= <z@x.example>\r\n");
        assert_eq!(field("X-A", "a\r\nBcc: b\n"), "X-A: a Bcc: b\r\n");
    }

    proptest! {
        #[test]
        fn an_added_value_is_one_field_and_reads_back(value in "([a-zé漢:]{1,40}[ \r\n]{1,3}){0,20}x{0,2000}") {
            let block = Header::of(b"A: b\r\n\r\n").with("X-New", &value, true);
            prop_assert!(block.is_ascii() && block.split(|byte| *byte == b'\n').all(|line| line.len() < 998));
            prop_assert_eq!(estafette_mime::fields(&block).count(), 2);
            let header = Header::of(&block);
            let read = decoded(header.value(&header.spans("x-new")[0]));
            prop_assert_eq!(read, value.split_whitespace().collect::<Vec<_>>().join(" "));
        }
    }
}
