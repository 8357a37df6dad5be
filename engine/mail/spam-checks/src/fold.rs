//! Folds text for comparison: removes case, accents and invisible characters, and maps homoglyphs
//! to ASCII.
//!
//! For example, `Vïàɡrа` with a Cyrillic letter, and its full-width and mathematical spellings, all
//! become `viagra`. The result is not meant for display. Mappings are computed lazily in blocks of
//! 256 characters.

use crate::runs::{WIDTH, among, lower_case, sixteen};
use std::sync::OnceLock;
use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;
use unicode_security::confusable_detection::skeleton;
use wide::u8x16;

/// The folded form of a character.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Folded {
    /// The character is invisible or a combining mark.
    Nothing,
    /// One to three ASCII characters, padded with zeros.
    Ascii([u8; 3]),
    /// A character without an ASCII equivalent, in lower case.
    Other(char),
}

/// The number of blocks up to U+1FFFF. Higher characters need no table.
const BLOCKS: usize = 512;
type Block = [Folded; 256];
static TABLE: [OnceLock<Box<Block>>; BLOCKS] = [const { OnceLock::new() }; BLOCKS];

pub(crate) fn fold(character: char) -> Folded {
    if character.is_ascii() {
        return Folded::Ascii([u8::try_from(character).unwrap_or(b' ').to_ascii_lowercase(), 0, 0]);
    }
    let code = u32::from(character);
    let [_, high, middle, low] = code.to_be_bytes();
    let Some(block) = TABLE.get(usize::from(high) << 8 | usize::from(middle)) else {
        return if is_invisible(character) { Folded::Nothing } else { Folded::Other(character) };
    };
    let block = block.get_or_init(|| {
        let first = code & !0xff;
        Box::new(std::array::from_fn(|at| {
            let code = u32::try_from(at).ok().and_then(|at| first.checked_add(at));
            code.and_then(char::from_u32).map_or(Folded::Nothing, work_out)
        }))
    });
    block.get(usize::from(low)).copied().unwrap_or(Folded::Nothing)
}

/// Appends the folded text as UTF-8, collapsing each run of white space to one space.
pub(crate) fn push_folded(text: &str, out: &mut Vec<u8>) {
    out.reserve(text.len() + WIDTH);
    let mut rest = text;
    loop {
        rest = rest.get(push_plain(rest.as_bytes(), out)..).unwrap_or_default();
        let mut characters = rest.chars();
        match characters.next().map(fold) {
            None => return,
            Some(Folded::Nothing) => {}
            Some(Folded::Other(other)) => out.extend_from_slice(other.encode_utf8(&mut [0; 4]).as_bytes()),
            Some(Folded::Ascii(bytes)) => {
                _ = push_plain(bytes.split(|byte| *byte == 0).next().unwrap_or_default(), out)
            }
        }
        rest = characters.as_str();
    }
}

/// Appends the folded ASCII prefix of `text`, and returns the number of bytes consumed.
fn push_plain(text: &[u8], out: &mut Vec<u8>) -> usize {
    let mut at = 0;
    let mut was_space = u32::from(out.last() == Some(&b' '));
    while text.get(at).is_some_and(u8::is_ascii) {
        let bytes = sixteen(text, at);
        let white = among(bytes, b" \t\n\r\x0c");
        out.extend_from_slice(((lower_case(bytes) & !white) | (u8x16::splat(b' ') & white)).as_array());
        let spaces = white.to_bitmask();
        let after_space = spaces << 1 | was_space;
        let kept =
            (spaces & after_space | bytes.to_bitmask() | 1 << (text.len() - at).min(WIDTH)).trailing_zeros();
        out.truncate(out.len() - WIDTH + kept as usize);
        was_space = after_space >> kept & 1;
        at += (kept + (spaces >> kept).trailing_ones()) as usize;
    }
    at
}

/// Matches zero-width characters: joiners, direction marks, variation selectors, soft hyphens,
/// tags.
fn is_invisible(character: char) -> bool {
    matches!(character,
        '\u{ad}' | '\u{34f}' | '\u{61c}' | '\u{115f}' | '\u{1160}' | '\u{17b4}' | '\u{17b5}' | '\u{180b}'..='\u{180f}'
        | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{3164}' | '\u{fe00}'..='\u{fe0f}'
        | '\u{feff}' | '\u{ffa0}' | '\u{fff0}'..='\u{fff8}' | '\u{1bca0}'..='\u{1bca3}' | '\u{e0000}'..='\u{e0fff}')
}

fn work_out(character: char) -> Folded {
    if is_invisible(character) || is_combining_mark(character) {
        return Folded::Nothing;
    }
    if character.is_whitespace() {
        return Folded::Ascii([b' ', 0, 0]);
    }
    // Decomposing a Hangul syllable would lose letters, not accents.
    if matches!(character, '\u{ac00}'..='\u{d7a3}') {
        return Folded::Other(character);
    }
    let mut out = [0; 3];
    let mut places = out.iter_mut();
    let lower: String = character.to_lowercase().nfkd().filter(|c| !is_combining_mark(*c)).collect();
    // Only non-ASCII characters are mapped to their confusables.
    for part in lower.chars().flat_map(char::to_lowercase) {
        if part.is_ascii() {
            place(&mut places, part);
            continue;
        }
        let alike: String =
            skeleton(part.encode_utf8(&mut [0; 4])).filter(|c| !is_combining_mark(*c)).collect();
        if alike.is_empty() || !alike.is_ascii() {
            return Folded::Other(lower.chars().next().unwrap_or(character));
        }
        for part in alike.chars() {
            place(&mut places, part.to_ascii_lowercase());
        }
    }
    if out == [0; 3] { Folded::Other(character) } else { Folded::Ascii(out) }
}

fn place(places: &mut std::slice::IterMut<'_, u8>, part: char) {
    if let (Some(place), Ok(byte)) = (places.next(), u8::try_from(part)) {
        *place = byte;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn a_text_is_folded_as_its_characters_are(text in "([a-cZ@]{0,20}[ \r\n\t]{0,18}[É日\u{a0}\u{200b}]{0,2}){0,9}") {
            let plain = text.replace('É', "e").replace('\u{200b}', "").replace(char::is_whitespace, " ");
            let mut plain = plain.to_lowercase().into_bytes();
            let mut folded = Vec::new();
            plain.dedup_by(|one, other| (*one, *other) == (b' ', b' '));
            push_folded(&text, &mut folded);
            assert_eq!(folded, plain);
        }
    }

    fn folded(text: &str) -> String {
        let mut out = String::new();
        for character in text.chars() {
            match fold(character) {
                Folded::Nothing => {}
                Folded::Ascii(bytes) => out.extend(bytes.iter().filter(|b| **b != 0).map(|b| char::from(*b))),
                Folded::Other(other) => out.push(other),
            }
        }
        out
    }

    #[test]
    fn homoglyphs_are_folded() {
        for (text, plain) in [
            ("Viagra", "viagra"),
            ("Vïàgrа", "viagra"),
            ("ＶＩＡＧＲＡ", "viagra"),
            ("𝐕𝐢𝐚𝐠𝐫𝐚 𝓿𝓲𝓪𝓰𝓻𝓪", "viagra viagra"),
            ("v\u{200b}i\u{ad}a\u{2060}gra\u{fe0f}", "viagra"),
            ("ﬁne\u{a0}print", "fine print"),
            ("МОСКВА", "мocквa"),
            ("日本", "日本"),
            ("광고", "광고"),
        ] {
            assert_eq!(folded(text), plain, "{text}");
        }
    }
}
