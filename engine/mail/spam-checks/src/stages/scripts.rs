//! The `cyrillic` and `east_asian` stages: text in a script that the recipient does not read. Both
//! are disabled by default.

use super::{Needs, Stage, score};
use crate::evidence::Evidence;
use crate::verdict::Effect;
use estafette_model::{Phrase, phrase};

/// The share of letters, in tenths, at which a text counts as written in the script.
const SHARE_MIN_TENTHS: usize = 3;
/// The most letters that are examined.
const LETTERS_MAX: usize = 4000;
/// In UTF-8, the letters of these scripts start with this byte or a higher one.
const FIRST_BYTE_MIN: u8 = 0xd0;

pub(super) static CYRILLIC: Stage = Stage {
    name: "cyrillic",
    description: "scores text in Cyrillic script as spam",
    needs: Needs::Message,
    is_default_on: false,
    run: |evidence| written_in(evidence, phrase!("cyrillic"), |c| matches!(c, '\u{400}'..='\u{52f}')),
};

pub(super) static EAST_ASIAN: Stage = Stage {
    name: "east_asian",
    description: "scores text in Chinese, Japanese or Korean script as spam",
    needs: Needs::Message,
    is_default_on: false,
    run: |evidence| {
        written_in(
            evidence,
            phrase!("east-asian"),
            |c| matches!(c, '\u{1100}'..='\u{11ff}' | '\u{3040}'..='\u{30ff}' | '\u{3400}'..='\u{9fff}' | '\u{ac00}'..='\u{d7af}'),
        )
    },
};

fn written_in(
    evidence: &Evidence<'_>,
    name: Phrase,
    is_of: impl Fn(char) -> bool,
) -> Option<(Effect, Phrase)> {
    let texts = || std::iter::once(evidence.message.subject()).chain(evidence.message.shown());
    if texts().all(|text| text.is_ascii() || text.bytes().fold(0, u8::max) < FIRST_BYTE_MIN) {
        return None;
    }
    let letters = texts().flat_map(str::chars).filter(|c| c.is_alphabetic()).take(LETTERS_MAX);
    let (all, of_script) = letters.fold((0, 0), |(all, of), c| (all + 1, of + usize::from(is_of(c))));
    if all > 0 && of_script * 10 >= all * SHARE_MIN_TENTHS {
        score(7.0, phrase!("script", count = (SHARE_MIN_TENTHS * 10).to_string(), part = name))
    } else {
        None
    }
}
