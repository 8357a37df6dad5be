//! F-14 and F-15: text in a script that the recipient does not read. Off until somebody wants it.

use super::{Needs, Stage, points};
use crate::evidence::Evidence;
use crate::verdict::Effect;

/// Letters of the script for each ten letters, from which on the text is in it.
const OF_TEN: usize = 3;
/// Characters that are looked at.
const LOOKED_MAX: usize = 4000;
/// In UTF-8, letters of all these scripts begin with a byte from here on, and Latin ones below.
const FIRST_BYTE_MIN: u8 = 0xd0;

/// Cyrillic.
pub(super) static CYRILLIC: Stage = Stage {
    name: "cyrillic",
    does: "stops mail in Cyrillic script",
    needs: Needs::Message,
    is_on: false,
    judge: |evidence| written_in(evidence, "Cyrillic", |c| matches!(c, '\u{400}'..='\u{52f}')),
};

/// Chinese, Japanese and Korean.
pub(super) static EAST_ASIAN: Stage = Stage {
    name: "east_asian",
    does: "stops mail in Chinese, Japanese or Korean script",
    needs: Needs::Message,
    is_on: false,
    judge: |evidence| {
        written_in(
            evidence,
            "Chinese, Japanese or Korean",
            |c| matches!(c, '\u{1100}'..='\u{11ff}' | '\u{3040}'..='\u{30ff}' | '\u{3400}'..='\u{9fff}' | '\u{ac00}'..='\u{d7af}'),
        )
    },
};

fn written_in(evidence: &Evidence<'_>, name: &str, is_of: impl Fn(char) -> bool) -> Option<(Effect, String)> {
    let texts = || std::iter::once(evidence.message.subject()).chain(evidence.message.shown());
    if texts().all(|text| text.is_ascii() || text.bytes().fold(0, u8::max) < FIRST_BYTE_MIN) {
        return None;
    }
    let letters = texts().flat_map(str::chars).filter(|c| c.is_alphabetic()).take(LOOKED_MAX);
    let (all, of_script) = letters.fold((0, 0), |(all, of), c| (all + 1, of + usize::from(is_of(c))));
    if all > 0 && of_script * 10 >= all * OF_TEN {
        points(7.0, format!("it is written in {name} script"))
    } else {
        None
    }
}
