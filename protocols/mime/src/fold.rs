//! The search strings of IMAP, which match as substrings under the folding of [`estafette_fold`].

use crate::{EnvelopeAddress, decode_words};
use estafette_fold::{fold, fold_keeping_accents, has_accents};
use std::borrow::Cow;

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

/// A search string, without regard to case and Unicode form. One without accents matches a text with or
/// without them. One with accents matches only the same accents, because scripts act on the results.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Folded {
    text: String,
    has_accents: bool,
}

impl Folded {
    /// Folds a text, and keeps its accents.
    pub fn new(text: &str) -> Folded {
        let text = fold_keeping_accents(text).into_owned();
        Folded { has_accents: has_accents(&text), text }
    }

    /// The folded text.
    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// Whether the unfolded `text` contains this one. The empty text always matches.
    pub fn is_in(&self, text: &str) -> bool {
        self.is_part_in(&self.text, text)
    }

    /// Whether the unfolded `text` contains a part of this one.
    fn is_part_in(&self, part: &str, text: &str) -> bool {
        if part.is_empty() || (text.len() <= PLAIN_MAX_BYTES && text.is_ascii()) {
            return contains_ascii(text.as_bytes(), part.as_bytes());
        }
        let folded = if self.has_accents { fold_keeping_accents(text) } else { fold(text) };
        memchr::memmem::find(folded.as_bytes(), part.as_bytes()).is_some()
    }

    /// Like [`Folded::is_in`], but a run of white space in `value` also matches a single space.
    /// Folding leaves such runs in headers, and clients do not show them.
    pub fn is_in_header(&self, value: &str) -> bool {
        let longest_word = self.text.split(' ').max_by_key(|word| word.len()).unwrap_or_default();
        if longest_word.len() == self.text.len() {
            return self.is_in(value);
        }
        // Most headers have runs, and joining them costs far more than looking for one word.
        let joined = || value.split_ascii_whitespace().collect::<Vec<_>>().join(" ");
        let has_runs = || value.contains('\t') || value.contains("  ");
        self.is_part_in(longest_word, value) && (self.is_in(value) || (has_runs() && self.is_in(&joined())))
    }

    /// Whether this text occurs in `Name <local@domain>` or `"Name" <local@domain>`.
    pub fn is_in_address(&self, address: &EnvelopeAddress) -> bool {
        let Some(addr_spec) = address.addr_spec() else { return false };
        let Some(name) = address.display_name() else { return self.is_in(&format!("<{addr_spec}>")) };
        self.is_in(&format!("{name} <{addr_spec}>")) || self.is_in(&format!("\"{name}\" <{addr_spec}>"))
    }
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

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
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
    fn a_string_with_accents_matches_only_its_own() {
        for (wanted, text, expected) in [
            ("reunion", "RÉUNION", true),
            ("resume", "re\u{301}sume\u{301}", true),
            ("réunion", "Re\u{301}union", true),
            ("réunion", "reunion", false),
            ("crée", "créé", false),
            ("oeuvre", "Œuvre", true),
            ("œuvre", "oeuvre", false),
            ("l'équipe", "l’é\u{ad}quipe", true),
        ] {
            assert_eq!(Folded::new(wanted).is_in(text), expected, "{wanted} in {text}");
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
