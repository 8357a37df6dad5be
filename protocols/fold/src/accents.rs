//! The second step of the folding: the marks that writers omit.
//!
//! Those are the accents of Latin and Greek, the vowel marks of Arabic and Hebrew, and the dots of `ё`.
//! Other marks make other words, and stay: those of `й` and `ї`, the voicing of kana, the tones of Thai
//! and the vowel signs of Indic scripts.

use encoding_rs::Encoding;
use std::borrow::Cow;
use unicode_normalization::char::decompose_canonical;

/// What becomes of a character that has an accent, or is one.
enum Plain {
    Letter(char),
    Text(&'static str),
}

/// Whether [`without_accents`] changes a text.
pub fn has_accents(folded: &str) -> bool {
    !folded.is_ascii() && folded.chars().any(|c| plain(c).is_some())
}

/// Removes the accents from a result of [`crate::fold_keeping_accents`], and spells out `œ`, `ł` and the
/// like. It borrows a text that it does not change.
pub fn without_accents(folded: &str) -> Cow<'_, str> {
    let mut out = String::new();
    // The end of the part of `folded` that `out` stands for.
    let mut copied = 0;
    let mut rest = folded;
    loop {
        let mut chars = rest.split_at(Encoding::ascii_valid_up_to(rest.as_bytes())).1.chars();
        let Some(c) = chars.next() else { break };
        rest = chars.as_str();
        let Some(plain) = plain(c) else { continue };
        let end = folded.len() - rest.len();
        out.push_str(folded.get(copied..end - c.len_utf8()).unwrap_or_default());
        match plain {
            Plain::Letter(letter) => out.push(letter),
            Plain::Text(text) => out.push_str(text),
        }
        copied = end;
    }
    if copied == 0 {
        return folded.into();
    }
    out.push_str(folded.get(copied..).unwrap_or_default());
    out.into()
}

fn plain(c: char) -> Option<Plain> {
    if is_accent(c) {
        return Some(Plain::Text(""));
    }
    let base = base_of(c);
    spelled_out(base).map(Plain::Text).or((base != c).then_some(Plain::Letter(base)))
}

/// The letter on which the accents of a character stand.
fn base_of(c: char) -> char {
    let mut base = None;
    let is_latin_or_greek = matches!(u32::from(c), 0xC0..0x250 | 0x370..0x400 | 0x1E00..0x2000);
    if is_latin_or_greek || matches!(c, 'ё' | 'ѐ' | 'ѝ') {
        decompose_canonical(c, |part| _ = base.get_or_insert(part));
    }
    base.unwrap_or(c)
}

/// The letters that Unicode does not decompose, as a keyboard without them writes them.
fn spelled_out(letter: char) -> Option<&'static str> {
    Some(match letter {
        'æ' => "ae",
        'đ' | 'ð' => "d",
        'ħ' => "h",
        'ł' => "l",
        'ø' => "o",
        'œ' => "oe",
        'ŧ' => "t",
        'þ' => "th",
        _ => return None,
    })
}

fn is_accent(c: char) -> bool {
    match u32::from(c) {
        // The stroke of ≠ reverses its meaning.
        0x338 => false,
        0x300..=0x36F => true,
        // Hebrew cantillation and points.
        0x591..=0x5BD | 0x5BF | 0x5C1 | 0x5C2 | 0x5C4 | 0x5C5 | 0x5C7 => true,
        // Arabic vowel marks.
        0x64B..=0x652 | 0x670 => true,
        _ => false,
    }
}
