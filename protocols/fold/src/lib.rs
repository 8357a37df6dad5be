//! The folding that all searches share: of mail, calendars, contacts and the manager (decision 168).
//!
//! It has two steps. [`fold_keeping_accents`] removes the differences that are never meant: case, Unicode
//! form, invisible characters and the shape of quotation marks. [`without_accents`] then removes the marks
//! that writers omit. [`fold`] does both.
//!
//! Invariants:
//! - Letters stay composed, so no search finds a part of a Hangul syllable, or `か` in `が`.
//! - [`without_accents`] maps each character by itself, and neither adds nor removes ASCII punctuation.
//!   A text that contains another therefore still does without accents.
//! - The pages fold alike. Both implementations are tested against `tests/data/folding.tsv`.
//! - The search index stores folded words. A change here needs a new version of its format.
#![forbid(unsafe_code)]

mod accents;
mod form;

#[cfg(test)]
mod tests;

pub use accents::{has_accents, without_accents};
pub use form::{continues_letter, decomposed, fold_keeping_accents, fold_keeping_accents_into};

use std::borrow::Cow;

/// The versions of the Unicode tables that the folding uses: those for case, and those for normalization.
pub const FOLD_TABLES: [(u8, u8, u8); 2] = [char::UNICODE_VERSION, unicode_normalization::UNICODE_VERSION];

/// The form in which a search compares a text: `L’Œuvre réunie` becomes `l'oeuvre reunie`.
pub fn fold(text: &str) -> Cow<'_, str> {
    let accented = fold_keeping_accents(text);
    match without_accents(&accented) {
        Cow::Borrowed(_) => accented,
        Cow::Owned(plain) => plain.into(),
    }
}

/// Whether `wanted` occurs in `text` once both are folded. The empty text always does.
pub fn contains(text: &str, wanted: &str) -> bool {
    wanted.is_empty() || fold(text).contains(&*fold(wanted))
}
