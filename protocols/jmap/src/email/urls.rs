//! Reads the URLs of `List-Unsubscribe` and the other fields of RFC 2369, as senders write them.
//!
//! The RFC puts each URL in angle brackets. Mailers also fold it, turn the whole field into encoded words
//! (RFC 2047), and leave out the brackets or `mailto:`.

use estafette_mime::{FIELD_MAX_BYTES, decode_words};

/// The most URLs that are read from a field.
const URLS_MAX: usize = 10_000;
/// The schemes by which a URL without brackets is recognized.
const SCHEMES: [&str; 3] = ["https://", "http://", "mailto:"];

fn has_known_scheme(text: &str) -> bool {
    SCHEMES
        .iter()
        .any(|scheme| text.get(..scheme.len()).is_some_and(|start| start.eq_ignore_ascii_case(scheme)))
}

fn is_address(text: &str) -> bool {
    let is_plain = |part: &str| !part.is_empty() && !part.contains([':', '/', '"', '@']);
    let address = text.split('?').next().unwrap_or_default();
    address.split_once('@').is_some_and(|(local, domain)| is_plain(local) && is_plain(domain))
}

/// Skips a comment whose opening parenthesis has been read.
fn after_comment(text: &str) -> &str {
    let mut depth = 1_usize;
    let is_end = |sign: char| {
        depth = depth + usize::from(sign == '(') - usize::from(sign == ')');
        depth == 0
    };
    text.split_once(is_end).map_or("", |(_, rest)| rest)
}

/// Returns the URLs of a field value, in order.
pub(crate) fn urls(value: &[u8]) -> Vec<String> {
    let text = decode_words(value, FIELD_MAX_BYTES);
    let is_separator = |sign: char| sign.is_whitespace() || matches!(sign, ',' | ';' | '"' | '>');
    let mut found = Vec::new();
    let mut rest = text.trim_start_matches(is_separator);
    while !rest.is_empty() && found.len() < URLS_MAX {
        let item;
        if let Some(comment) = rest.strip_prefix('(') {
            (item, rest) = ("", after_comment(comment));
        } else if let Some(inside) = rest.strip_prefix('<') {
            (item, rest) = inside.split_at(inside.find(['<', '>']).unwrap_or(inside.len()));
        } else {
            let (word, after) = split_bare(rest);
            let word = word.trim_end_matches(is_separator);
            (item, rest) = (if has_known_scheme(word) || is_address(word) { word } else { "" }, after);
        }
        let url: String = item.chars().filter(|sign| !sign.is_whitespace() && !sign.is_control()).collect();
        if is_address(&url) {
            found.push(format!("mailto:{url}"));
        } else if !url.is_empty() {
            found.push(url);
        }
        rest = rest.trim_start_matches(is_separator);
    }
    found
}

/// The length of the word at the start of `text`. A URL may have commas, but not one before another URL.
fn word_length(text: &str) -> usize {
    let is_end = |(at, sign): &(usize, char)| {
        let is_before_url = *sign == ',' && text.get(at + 1..).is_some_and(has_known_scheme);
        sign.is_whitespace() || matches!(sign, '<' | '>') || is_before_url
    };
    text.char_indices().find(is_end).map_or(text.len(), |(at, _)| at)
}

/// Splits off the first word, with the further pieces if it is a folded URL.
fn split_bare(text: &str) -> (&str, &str) {
    let mut end = word_length(text);
    loop {
        let (url, after) = text.split_at(end);
        let next = after.trim_start();
        let (piece, _) = next.split_at(word_length(next));
        let is_other = piece.starts_with(['(', ',', '"']) || has_known_scheme(piece) || is_address(piece);
        if !has_known_scheme(url)
            || url.ends_with([',', ';'])
            || is_other
            || piece.chars().all(char::is_alphabetic)
        {
            return (url, after);
        }
        end = text.len() - next.len() + piece.len();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_read_as_senders_write_them() {
        for value in [
            "<mailto:u@a.example>, <https://a.example/u?a=1,2>",
            "(Use this (or that)) <mailto:u@a.example>,\r\n < https://a.example/\r\n u?a=1,2 > (on the web)",
            "=?us-ascii?Q?=3Cmailto=3Au=40a=2Eexample=3E=2C_=3Chttps=3A=2F=2Fa=2Eexa?=\r\n =?us-ascii?Q?mple=2Fu=3Fa=3D1=2C2=3E?=",
            "=?utf-8?B?PG1haWx0bzp1QGEuZXhhbXBsZT4=?=, <https://a.example/u?a=1,2>",
            "mailto:u@a.example, https://a.example/u?a=1,2",
            "mailto:u@a.example,https://a.example/u?a=1,2 (web)",
            "mailto:u@a.example or https://a.example/u?a=\r\n 1,2",
            "<u@a.example> <<https://a.example/u?a=1,2",
            "u@a.example; \"https://a.example/u?a=1,2\"",
        ] {
            assert_eq!(
                urls(value.as_bytes()),
                ["mailto:u@a.example", "https://a.example/u?a=1,2"],
                "{value}"
            );
        }
    }

    #[test]
    fn words_and_comments_are_no_urls() {
        for value in ["NO (posting is not allowed)", "(<https://a.example/>)", "(open", "<>", ")", ""] {
            assert!(urls(value.as_bytes()).is_empty(), "{value}");
        }
    }
}
