//! Resolves HTML character references (`&amp;`, `&#65;`) by the rules of the WHATWG HTML standard.

use std::borrow::Cow;

/// Appends a run of text with its character references resolved.
///
/// A no-break space becomes an ordinary space. The two look the same, so a phrase must match
/// whichever of them separates its words.
pub(crate) fn push_text(text: &str, out: &mut String) {
    for (index, piece) in htmlize::unescape(text).split('\u{a0}').enumerate() {
        if index > 0 {
            out.push(' ');
        }
        out.push_str(piece);
    }
}

/// Returns an attribute value with its character references resolved. In an attribute, a name
/// followed by `=` is not a reference, so the query `?a&copy=1` keeps its meaning.
pub(crate) fn attribute(value: &str) -> Cow<'_, str> {
    htmlize::unescape_attribute(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn references_in_text_are_resolved() {
        for (html, expected) in [
            ("bo&icirc;te", "boîte"),
            ("bo&#238;te bo&#xEE;te bo&icircte", "boîte boîte boîte"),
            ("&Vscr;&iopf;", "𝒱𝕚"),
            ("l&#146;an", "l’an"),
            ("&#00000000000065;", "A"),
            ("a&nbsp;b&#160;c\u{a0}d", "a b c d"),
            ("&amp;lt; &bogus; &", "&lt; &bogus; &"),
        ] {
            let mut text = String::new();
            push_text(html, &mut text);
            assert_eq!(text, expected);
        }
    }

    #[test]
    fn query_parameters_are_not_references() {
        assert_eq!(attribute("http&colon;//x.example/?a&amp;b&copy=1"), "http://x.example/?a&b&copy=1");
    }
}
