//! Substring matching without regard to case and Unicode form, for searches.
//!
//! The search index stores folded words. A change to [`fold`] needs a new version of its format.

use crate::{EnvelopeAddress, decode_words};
use encoding_rs::Encoding;
use std::borrow::Cow;
use unicode_normalization::UnicodeNormalization;

/// The versions of the Unicode tables that [`fold`] uses: those for case, and those for NFKD.
pub const FOLD_TABLES: [(u8, u8, u8); 2] = [char::UNICODE_VERSION, unicode_normalization::UNICODE_VERSION];

/// ASCII texts up to this length get a naive search. Longer ones are copied, for a linear-time search.
const PLAIN_MAX_BYTES: usize = 128;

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

    /// Takes the result of [`Folded::as_str`] as it is.
    pub fn verbatim(folded: String) -> Folded {
        Folded(folded)
    }

    /// The folded text.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Whether the unfolded `text` contains this one. The empty text always matches.
    pub fn is_in(&self, text: &str) -> bool {
        contains(text, &self.0)
    }

    /// Like [`Folded::is_in`], but a run of white space in `value` also matches a single space.
    /// Folding leaves such runs in headers, and clients do not show them.
    pub fn is_in_header(&self, value: &str) -> bool {
        let longest_word = self.0.split(' ').max_by_key(|word| word.len()).unwrap_or_default();
        if longest_word.len() == self.0.len() {
            return self.is_in(value);
        }
        // Most headers have runs, and joining them costs far more than looking for one word.
        let joined = || value.split_ascii_whitespace().collect::<Vec<_>>().join(" ");
        let has_runs = || value.contains('\t') || value.contains("  ");
        contains(value, longest_word) && (self.is_in(value) || (has_runs() && self.is_in(&joined())))
    }

    /// Whether this text occurs in `Name <local@domain>` or `"Name" <local@domain>`.
    pub fn is_in_address(&self, address: &EnvelopeAddress) -> bool {
        let Some(addr_spec) = address.addr_spec() else { return false };
        let Some(name) = address.display_name() else { return self.is_in(&format!("<{addr_spec}>")) };
        self.is_in(&format!("{name} <{addr_spec}>")) || self.is_in(&format!("\"{name}\" <{addr_spec}>"))
    }
}

/// Whether the unfolded `text` contains `folded`.
fn contains(text: &str, folded: &str) -> bool {
    if text.len() <= PLAIN_MAX_BYTES && text.is_ascii() {
        return contains_ascii(text.as_bytes(), folded.as_bytes());
    }
    folded.is_empty() || memchr::memmem::find(fold(text).as_bytes(), folded.as_bytes()).is_some()
}

/// The fast path for ASCII, which avoids a copy. The worst case is the product of both lengths.
fn contains_ascii(text: &[u8], wanted: &[u8]) -> bool {
    let Some(first) = wanted.first() else { return true };
    let Some(last_start) = text.len().checked_sub(wanted.len()) else { return false };
    let starts = text.get(..=last_start).unwrap_or_default();
    memchr::memchr2_iter(*first, first.to_ascii_uppercase(), starts).any(|at| {
        text.get(at..at.saturating_add(wanted.len())).is_some_and(|part| part.eq_ignore_ascii_case(wanted))
    })
}

/// The folded form of a text.
pub fn fold(text: &str) -> Cow<'_, str> {
    if text.is_ascii() {
        let has_upper_case = text.bytes().any(|byte| byte.is_ascii_uppercase());
        return if has_upper_case { text.to_ascii_lowercase().into() } else { text.into() };
    }
    let mut folded = String::with_capacity(text.len());
    fold_into(text, &mut folded);
    folded.into()
}

/// Replaces the content of `folded` with the folded form of a text.
pub fn fold_into(text: &str, folded: &mut String) {
    folded.clear();
    if text.is_ascii() {
        folded.push_str(text);
        return folded.make_ascii_lowercase();
    }
    let mut rest = text;
    // Normalization is slow. It neither changes an ASCII character nor moves a mark past one.
    while !rest.is_empty() {
        let (ascii, after) = rest.split_at(Encoding::ascii_valid_up_to(rest.as_bytes()));
        let (other, after) = after.split_at(after.bytes().take_while(|byte| !byte.is_ascii()).count());
        folded.push_str(ascii);
        for c in other.nfkd() {
            if c.is_ascii() || is_caseless(c) {
                folded.push(c);
            } else {
                // Upper case merges letters that have several lower-case forms, such as sigma.
                folded.extend(c.to_lowercase().flat_map(char::to_uppercase).flat_map(char::to_lowercase));
            }
        }
        rest = after;
    }
    folded.make_ascii_lowercase();
    // The Turkish capital İ decomposes into I and a dot, but its lower case is a plain i.
    if folded.contains("i\u{307}") {
        *folded = folded.replace("i\u{307}", "i");
    }
}

/// Frequent characters that need no lookup of their case: accents, the scripts from Hebrew to Thai,
/// Hangul, punctuation, Chinese and Japanese.
fn is_caseless(c: char) -> bool {
    matches!(u32::from(c), 0x300..0x345 | 0x590..0xE80 | 0x1100..0x1200 | 0x2000..0x2100 | 0x3000..0xA000)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn folding_by_runs_equals_folding_the_whole(text in "[aIİ ßςéﬁ東\u{301}\u{307}\u{323}\u{212a}]{0,12}") {
            let upper_case = text.as_str().nfkd().flat_map(char::to_lowercase).flat_map(char::to_uppercase);
            let whole: String = upper_case.flat_map(char::to_lowercase).collect();
            let expected = whole.replace("i\u{307}", "i");
            prop_assert_eq!(fold(&text).into_owned(), expected);
        }

        #[test]
        fn a_header_matches_as_it_is_or_with_its_runs_joined(
            wanted in "[aé \t]{0,5}",
            value in "[aAÉ \t]{0,12}",
        ) {
            let wanted = Folded::new(&wanted);
            let has_runs = wanted.as_str().contains(' ') && (value.contains('\t') || value.contains("  "));
            let joined = value.split_ascii_whitespace().collect::<Vec<_>>().join(" ");
            let expected = wanted.is_in(&value) || (has_runs && wanted.is_in(&joined));
            prop_assert_eq!(wanted.is_in_header(&value), expected);
        }
    }

    #[test]
    fn caseless_characters_have_no_case() {
        for c in ('\0'..='\u{ffff}').filter(|c| is_caseless(*c)) {
            assert!(c.to_lowercase().eq([c]) && c.to_uppercase().eq([c]), "{c}");
        }
    }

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
            (&"ab".repeat(40), &"AB".repeat(70), true),
            (&"ab".repeat(40), &"ab".repeat(39), false),
            ("K", "\u{212a}", true),
        ] {
            let folded = Folded::new(wanted);
            assert_eq!(folded.is_in(text), expected, "{wanted} in {text}");
            assert_eq!(folded.is_in(text), fold(text).contains(folded.as_str()), "{wanted} in {text}");
        }
    }
}
