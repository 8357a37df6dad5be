//! The comparison of texts in SORT and THREAD.

use unicode_normalization::UnicodeNormalization;

/// The number of bytes of a collation key that are kept.
const KEY_MAX_BYTES: usize = 512;

/// Returns a string whose bytes compare as `text` does under `i;unicode-casemap` (RFC 5051): in
/// upper case and decomposed. White space is collapsed and trimmed (RFC 5256 §2.1).
pub(super) fn collation_key(text: &str) -> String {
    if is_plain(text) { text.to_ascii_uppercase() } else { normalized(text) }
}

/// Whether only the case of a text differs from its key. That holds for most subjects.
fn is_plain(text: &str) -> bool {
    text.len() <= KEY_MAX_BYTES
        && text.bytes().all(|byte| matches!(byte, b' '..=b'~'))
        && text.trim_ascii().len() == text.len()
        && !text.contains("  ")
}

fn normalized(text: &str) -> String {
    let mut key = String::with_capacity(text.len().min(KEY_MAX_BYTES));
    let push = |c: char| match c {
        _ if key.len() >= KEY_MAX_BYTES => {}
        _ if !c.is_ascii_whitespace() => key.push(c),
        _ if key.is_empty() || key.ends_with(' ') => {}
        _ => key.push(' '),
    };
    if text.is_ascii() {
        text.chars().map(|c| c.to_ascii_uppercase()).for_each(push);
    } else {
        text.chars().map(upper_case).nfkd().take(2 * KEY_MAX_BYTES).for_each(push);
    }
    key.truncate(key.trim_ascii_end().len());
    key
}

/// The simple case mapping, which never gives several characters.
fn upper_case(c: char) -> char {
    let mut upper = c.to_uppercase();
    if upper.len() == 1 { upper.next().unwrap_or(c) } else { c }
}

/// Returns the base subject of a collation key (RFC 5256 §2.1), and whether the subject marks a
/// reply or a forward.
pub(super) fn base_subject(mut text: &str) -> (&str, bool) {
    let mut is_reply = false;
    loop {
        text = text.trim_ascii();
        // Tags are removed, but a subject that has only tags keeps the last one.
        let mut last_tag = text;
        let mut untagged = text;
        while let Some(rest) = after_tag(untagged) {
            last_tag = untagged;
            untagged = rest;
        }
        let base = if untagged.is_empty() { last_tag } else { untagged };
        let shorter = (text.strip_suffix("(FWD)"))
            .or_else(|| after_prefix(untagged))
            .or_else(|| base.strip_prefix("[FWD:")?.strip_suffix(']'));
        match shorter {
            Some(shorter) => {
                text = shorter;
                is_reply = true;
            }
            None => return (base, is_reply),
        }
    }
}

/// `subj-blob = "[" *BLOBCHAR "]" *WSP`
fn after_tag(text: &str) -> Option<&str> {
    let rest = text.strip_prefix('[')?.trim_start_matches(|c| !matches!(c, '[' | ']'));
    Some(rest.strip_prefix(']')?.trim_ascii_start())
}

/// `subj-refwd = ("re" / ("fw" ["d"])) *WSP [subj-blob] ":"`
fn after_prefix(text: &str) -> Option<&str> {
    let rest = ["RE", "FWD", "FW"].iter().find_map(|word| text.strip_prefix(word))?.trim_ascii_start();
    after_tag(rest).unwrap_or(rest).strip_prefix(':')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prefixes_tags_and_trailers_are_removed() {
        for (subject, base, is_reply) in [
            ("  Lunch \t plans ", "LUNCH PLANS", false),
            ("[list] [more] Lunch", "LUNCH", false),
            ("[list] [urgent]", "[URGENT]", false),
            ("Re[2] : [list] fw: FWD:Lunch (fwd) (Fwd)", "LUNCH", true),
            ("[Fwd: Re: [list] Lunch]", "LUNCH", true),
            ("Reply: Lunch", "REPLY: LUNCH", false),
            ("[open Lunch", "[OPEN LUNCH", false),
            ("Re:", "", true),
            ("", "", false),
        ] {
            assert_eq!(base_subject(&collation_key(subject)), (base, is_reply), "{subject}");
        }
    }

    proptest::proptest! {
        #[test]
        fn the_shortcut_for_plain_text_gives_the_same_key(text in "[aZ~ \té]{0,6}") {
            proptest::prop_assert_eq!(collation_key(&text), normalized(&text));
        }
    }

    #[test]
    fn case_and_composition_do_not_matter() {
        assert_eq!(collation_key("été"), collation_key("E\u{301}TÉ"));
        assert!(collation_key("ete") < collation_key("été") && collation_key("été") < collation_key("f"));
        assert!(collation_key(&"\u{fdfa}".repeat(1000)).len() < KEY_MAX_BYTES + 4);
    }
}
