//! Divides a line into the words that a preview may show.

use std::borrow::Cow;

/// The longest preview, in UTF-16 code units (RFC 8970 §3.3).
pub(super) const MAX_UNITS: usize = 200;

/// The characters without a shape, with which newsletters pad their summary line.
fn is_filler(sign: char) -> bool {
    matches!(
        sign,
        '\u{ad}' | '\u{34f}' | '\u{61c}' | '\u{115f}' | '\u{1160}' | '\u{17b4}' | '\u{17b5}' | '\u{180e}'
    ) || matches!(sign, '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{2069}')
        || matches!(sign, '\u{2800}' | '\u{3164}' | '\u{feff}' | '\u{ffa0}' | '\u{fffc}')
}

/// Splits at white space, and removes fillers. A joiner within a word stays, because Persian and emoji
/// need it.
pub(super) fn split(text: &str) -> impl Iterator<Item = Cow<'_, str>> {
    let is_needless = |sign: char| is_filler(sign) && !matches!(sign, '\u{200c}' | '\u{200d}');
    text.split(|sign: char| sign.is_whitespace() || sign.is_control())
        .map(|word| word.trim_matches(is_filler))
        .filter(|word| !word.is_empty())
        .map(
            move |word| {
                if word.contains(is_needless) { word.replace(is_needless, "").into() } else { word.into() }
            },
        )
}

/// Like [`split`], without URLs, rules, emphasis marks and the unfilled variables of templates.
pub(super) fn cleaned(text: &str) -> impl Iterator<Item = String> {
    split(text).filter_map(|word| {
        // The mbox format escapes "From", and some senders store their templates in it.
        let word = if word == ">From" { "From" } else { without_url(&word) };
        // Converters leave character references in plain text, and templates escape them twice.
        let word = if word.contains(';') { htmlize::unescape(word) } else { word.into() };
        let word = split(&word).collect::<Vec<_>>().join(" ");
        let is_variable = [("*|", "|*"), ("{{", "}}"), ("%%", "%%"), ("${", "}"), ("[[", "]]")]
            .iter()
            .any(|(start, end)| word.split_once(start).is_some_and(|(_, rest)| rest.contains(end)));
        let is_rule =
            |sign: char| "-_=*~#|+<>()[]—".contains(sign) || ('\u{2500}'..='\u{259f}').contains(&sign);
        let is_sign = matches!(word.as_str(), "-" | "--" | "+" | "=" | "<" | ">" | "—");
        let is_shown = is_sign || !(is_variable || word.chars().all(is_rule));
        is_shown.then(|| word.replace("**", "").trim_matches('*').to_owned())
    })
}

fn without_url(word: &str) -> &str {
    let schemes = ["http://", "https://", "<mailto:", "(mailto:", "[cid:", "<tel:"];
    let starts = schemes.into_iter().filter(|_| word.contains(':')).filter_map(|scheme| word.find(scheme));
    match starts.min().and_then(|start| word.get(..start)) {
        Some(before) => before.trim_end_matches(['<', '(', '[']),
        None => word,
    }
}

/// Joins words up to the length of a preview.
pub(super) fn joined<W: AsRef<str>>(words: impl Iterator<Item = W>) -> String {
    let mut text = String::new();
    let mut units = 0;
    for word in words {
        for sign in word.as_ref().chars().chain([' ']) {
            units += sign.len_utf16();
            if units > MAX_UNITS {
                return text.trim_end().to_owned();
            }
            text.push(sign);
        }
    }
    text.trim_end().to_owned()
}
