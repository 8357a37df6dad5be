//! The first step of the folding: case, Unicode form, invisible characters and quotation marks.

use encoding_rs::Encoding;
use std::borrow::Cow;
use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;

/// Folds case and compatibility forms (NFKC), and drops invisible characters. Texts that are equal under
/// `i;unicode-casemap` (RFC 5051) get the same form, and so do `ß` and `ss`, or `’` and `'`.
pub fn fold_keeping_accents(text: &str) -> Cow<'_, str> {
    if text.is_ascii() {
        let has_upper_case = text.bytes().any(|byte| byte.is_ascii_uppercase());
        return if has_upper_case { text.to_ascii_lowercase().into() } else { text.into() };
    }
    let mut folded = String::with_capacity(text.len());
    fold_keeping_accents_into(text, &mut folded);
    folded.into()
}

/// Replaces the content of `folded` with the result of [`fold_keeping_accents`].
pub fn fold_keeping_accents_into(text: &str, folded: &mut String) {
    folded.clear();
    let mut letters = String::new();
    let mut rest = text;
    // Normalization is slow, and concerns no ASCII character but the one before a mark.
    while !rest.is_empty() {
        let (ascii, after) = rest.split_at(Encoding::ascii_valid_up_to(rest.as_bytes()));
        let (other, after) = after.split_at(after.bytes().take_while(|byte| !byte.is_ascii()).count());
        folded.push_str(ascii);
        if other.chars().all(is_folded) {
            folded.push_str(other);
        } else {
            letters.clear();
            if folded.ends_with(|c: char| c.is_ascii_alphabetic()) {
                letters.extend(folded.pop().map(|c| c.to_ascii_lowercase()));
            }
            push_decomposed(other, &mut letters);
            push_composed(&letters, folded);
        }
        rest = after;
    }
    folded.make_ascii_lowercase();
}

/// The canonical decomposition (NFD) of a text. Version 0.1.0 compares search strings in that form.
pub fn decomposed(text: &str) -> String {
    text.nfd().collect()
}

/// Whether a character can join the one before it when they are folded. Anywhere else, a text can be cut
/// and folded piece by piece.
pub fn continues_letter(c: char) -> bool {
    let is_hangul_vowel_or_final = matches!(c, '\u{1160}'..='\u{11ff}');
    let is_half_width_voicing = matches!(c, '\u{ff9e}' | '\u{ff9f}');
    !c.is_ascii()
        && (is_combining_mark(c) || is_hangul_vowel_or_final || is_half_width_voicing || is_ignored(c))
}

pub(crate) fn push_decomposed(text: &str, letters: &mut String) {
    for c in text.nfkd() {
        match c {
            '\u{2018}' | '\u{2019}' | '\u{2bc}' => letters.push('\''),
            '\u{201c}'..='\u{201e}' => letters.push('"'),
            '\u{2010}' => letters.push('-'),
            // The Turkish capital İ decomposes into I and a dot, but its lower case is a plain i.
            '\u{307}' if letters.ends_with('i') => {}
            c if is_ignored(c) => {}
            c if c.is_ascii() || is_caseless(c) => letters.push(c.to_ascii_lowercase()),
            // Upper case merges letters that have several lower-case forms, such as sigma.
            c => letters.extend(c.to_lowercase().flat_map(char::to_uppercase).flat_map(char::to_lowercase)),
        }
    }
}

pub(crate) fn push_composed(letters: &str, folded: &mut String) {
    // ASCII punctuation separates words, so it takes no mark.
    for piece in letters.split_inclusive(['<', '=', '>']) {
        folded.extend(piece.nfc());
    }
}

/// Characters that change no word: the soft hyphen, those without width, marks of direction, variation
/// selectors, and the tatweel, which stretches Arabic letters.
fn is_ignored(c: char) -> bool {
    matches!(
        u32::from(c),
        0xAD | 0x34F
            | 0x61C
            | 0x640
            | 0x200B..=0x200F
            | 0x202A..=0x202E
            | 0x2060..=0x2069
            | 0xFE00..=0xFE0F
            | 0xFEFF
    )
}

/// Frequent characters that fold to themselves and join no other: small Latin, Greek and Cyrillic
/// letters, kana, Chinese characters and Hangul syllables.
pub(crate) fn is_folded(c: char) -> bool {
    matches!(
        u32::from(c),
        0xE0..=0xFF
            | 0x3AC..=0x3C1
            | 0x3C3..=0x3CE
            | 0x430..=0x45F
            | 0x3001..=0x3002
            | 0x3041..=0x3096
            | 0x30A1..=0x30FC
            | 0x4E00..=0x9FFF
            | 0xAC00..=0xD7A3
    )
}

/// Frequent characters that need no lookup of their case: accents, the scripts from Hebrew to Thai,
/// Hangul, punctuation, Chinese and Japanese.
pub(crate) fn is_caseless(c: char) -> bool {
    matches!(u32::from(c), 0x300..0x345 | 0x590..0xE80 | 0x1100..0x1200 | 0x2000..0x2100 | 0x3000..0xA000)
}
