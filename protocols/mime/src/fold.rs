//! Substring matching without regard to case and Unicode form, for searches.
//!
//! The search index stores folded words. A change to [`fold`] needs a new version of its format.

use crate::{EnvelopeAddress, decode_words};
use std::borrow::Cow;
use unicode_normalization::UnicodeNormalization;

/// The versions of the Unicode tables that [`fold`] uses: those for case, and those for NFKD.
pub const FOLD_TABLES: [(u8, u8, u8); 2] = [char::UNICODE_VERSION, unicode_normalization::UNICODE_VERSION];

/// Needles up to this length use a naive search. Longer ones use a linear-time search.
const PLAIN_MAX_BYTES: usize = 64;

/// The number of bytes of a display name that are searched in normalized form.
const NAME_MAX_BYTES: usize = 1024;

impl EnvelopeAddress {
    /// The decoded display name, of at most 1,024 bytes.
    pub fn display_name(&self) -> Option<Cow<'_, str>> {
        self.name.as_ref().map(|name| decode_words(name, NAME_MAX_BYTES))
    }
}

/// Text normalized for case-insensitive matching: NFKD and full case folding. It matches whatever
/// `i;unicode-casemap` (RFC 5051) matches, and also `ß` with `ss`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Folded(String);

impl Folded {
    /// Folds a text.
    pub fn new(text: &str) -> Folded {
        Folded(fold(text).into_owned())
    }

    /// The folded text.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Whether the unfolded `text` contains this one. The empty text always matches.
    pub fn is_in(&self, text: &str) -> bool {
        if text.is_ascii() && self.0.len() <= PLAIN_MAX_BYTES {
            return self.is_in_ascii(text.as_bytes());
        }
        self.0.is_empty() || fold(text).contains(&self.0)
    }

    /// Like [`Folded::is_in`], but a run of white space in `value` also matches a single space.
    /// Folding leaves such runs in headers, and clients do not show them.
    pub fn is_in_header(&self, value: &str) -> bool {
        let has_runs = || self.0.contains(' ') && (value.contains('\t') || value.contains("  "));
        self.is_in(value)
            || (has_runs() && self.is_in(&value.split_ascii_whitespace().collect::<Vec<_>>().join(" ")))
    }

    /// Whether this text occurs in `Name <local@domain>` or `"Name" <local@domain>`.
    pub fn is_in_address(&self, address: &EnvelopeAddress) -> bool {
        let Some(addr_spec) = address.addr_spec() else { return false };
        let Some(name) = address.display_name() else { return self.is_in(&format!("<{addr_spec}>")) };
        self.is_in(&format!("{name} <{addr_spec}>")) || self.is_in(&format!("\"{name}\" <{addr_spec}>"))
    }

    /// The fast path for ASCII, which avoids a copy. The worst case is the product of both lengths.
    fn is_in_ascii(&self, text: &[u8]) -> bool {
        let wanted = self.0.as_bytes();
        let Some(first) = wanted.first() else { return true };
        let Some(last_start) = text.len().checked_sub(wanted.len()) else { return false };
        let starts = text.get(..=last_start).unwrap_or_default();
        memchr::memchr2_iter(*first, first.to_ascii_uppercase(), starts).any(|at| {
            text.get(at..at.saturating_add(wanted.len()))
                .is_some_and(|part| part.eq_ignore_ascii_case(wanted))
        })
    }
}

/// The folded form of a text.
pub fn fold(text: &str) -> Cow<'_, str> {
    if !text.is_ascii() {
        let mut folded = String::with_capacity(text.len());
        for c in text.nfkd() {
            if c.is_ascii() {
                folded.push(c.to_ascii_lowercase());
            } else {
                // Upper case merges letters that have several lower-case forms, such as sigma.
                folded.extend(c.to_lowercase().flat_map(char::to_uppercase).flat_map(char::to_lowercase));
            }
        }
        // The Turkish capital İ decomposes into I and a dot, but its lower case is a plain i.
        return folded.replace("i\u{307}", "i").into();
    }
    if text.bytes().any(|byte| byte.is_ascii_uppercase()) {
        text.to_ascii_lowercase().into()
    } else {
        text.into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_cases_of_a_letter_fold_alike() {
        for (one, other) in
            [("ΟΔΟΣ", "οδος"), ("STRASSE", "straße"), ("ẞ", "ß"), ("İZMİR", "izmir"), ("ILIK", "ılık")]
        {
            assert_eq!(fold(one), fold(other));
        }
        for c in '\0'..='\u{2fff}' {
            assert_eq!(fold(&c.to_uppercase().to_string()), fold(&c.to_lowercase().to_string()), "{c}");
        }
    }

    #[test]
    fn the_ascii_fast_path_agrees_with_folding() {
        for (wanted, text, expected) in [
            ("", "", true),
            ("a", "", false),
            ("ab", "xaAB", true),
            ("AAB", "aaab", true),
            ("abc", "ababab", false),
            ("b-1", "A B-1", true),
            ("@", "`", false),
            ("ä", "a", false),
            (&"ab".repeat(40), &"AB".repeat(50), true),
            (&"ab".repeat(40), &"ab".repeat(39), false),
            ("K", "\u{212a}", true),
        ] {
            let folded = Folded::new(wanted);
            assert_eq!(folded.is_in(text), expected, "{wanted} in {text}");
            assert_eq!(folded.is_in(text), fold(text).contains(folded.as_str()), "{wanted} in {text}");
        }
    }
}
