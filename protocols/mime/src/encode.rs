//! Writes header fields: encoded words (RFC 2047), display names and folding (RFC 5322 §2.2.3).
//!
//! A value is a list of words, between which [`folded_field`] may fold.
//!
//! Invariant: the words that this module makes are printable ASCII, so no text can end a field early
//! or add another one.

use base64::prelude::{BASE64_STANDARD, Engine as _};

/// The longest word that is written without encoding, in bytes. It fits on a line with any field
/// name (RFC 5322 §2.1.1).
pub const WORD_MAX_BYTES: usize = 750;
/// The bytes of text in one encoded word, which then fits on a line beside a field name.
const ENCODED_BYTES: usize = 36;
/// The line length from which a field is folded (RFC 2047 §2).
const FOLD_COLUMN: usize = 76;

/// Encodes all of `text` as encoded words, which are valid in unstructured text, in a comment and
/// in a display name (RFC 2047 §5). No character is split between two words.
pub fn encode_words(mut text: &str) -> Vec<String> {
    let mut words = Vec::new();
    while !text.is_empty() {
        let (word, rest) = text.split_at(text.floor_char_boundary(ENCODED_BYTES));
        words.push(format!("=?utf-8?b?{}?=", BASE64_STANDARD.encode(word)));
        text = rest;
    }
    words
}

/// Returns whether a text is printable ASCII that no reader takes for an encoded word.
pub fn is_plain(text: &str) -> bool {
    text.bytes().all(|byte| byte == b' ' || byte.is_ascii_graphic()) && !text.contains("=?")
}

/// Formats a quoted string (RFC 5322 §3.2.4).
pub fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
}

/// Returns the words of an unstructured value, such as a subject. They are encoded only if necessary.
pub fn text_words(text: &str) -> Vec<String> {
    let is_foldable = |word: &str| (1..=WORD_MAX_BYTES).contains(&word.len());
    if is_plain(text) && text.split(' ').all(is_foldable) {
        return text.split(' ').map(str::to_owned).collect();
    }
    encode_line(text)
}

/// Returns the words of a display name, which is quoted if possible and encoded otherwise.
pub fn phrase(text: &str) -> Vec<String> {
    if is_plain(text) && text.len() <= WORD_MAX_BYTES / 2 { vec![quoted(text)] } else { encode_line(text) }
}

fn encode_line(text: &str) -> Vec<String> {
    encode_words(&text.replace(['\r', '\n'], " "))
}

/// Writes a field with its final CRLF, and folds it between its words.
pub fn folded_field(name: &str, words: &[String]) -> String {
    let mut field = format!("{name}:");
    let mut column = name.len() + 1;
    for (index, word) in words.iter().enumerate() {
        if index > 0 && column + 1 + word.len() > FOLD_COLUMN {
            field.push_str("\r\n");
            column = 0;
        }
        field.push(' ');
        field.push_str(word);
        column += 1 + word.len();
    }
    field + "\r\n"
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn encoded_words_fit_their_lines_and_read_back(text in "é[a-z é漢😀=?_]{0,200}x") {
            let field = folded_field("Subject", &text_words(&text));
            prop_assert!(field.is_ascii() && field.lines().all(|line| line.len() <= FOLD_COLUMN));
            let value = field.strip_prefix("Subject:").unwrap();
            prop_assert_eq!(crate::decode_words(value.as_bytes(), 1000).into_owned(), text);
        }
    }
}
