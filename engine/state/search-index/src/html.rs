//! The text of an HTML part without its markup, for JMAP searches (RFC 8621 §4.4.1) and snippets.
//!
//! One pass, in linear time. Styles are not evaluated, so text that CSS hides is kept.

/// Elements that may stand inside a word.
const INLINE: [&str; 15] =
    ["a", "b", "big", "em", "font", "i", "mark", "s", "small", "span", "strong", "sub", "sup", "u", "wbr"];
/// Elements whose content is not shown.
const HIDDEN: [&str; 3] = ["script", "style", "title"];

/// Removes tags and comments, and decodes character references.
pub(crate) fn visible_text(html: &str) -> String {
    let mut text = String::with_capacity(html.len() / 2);
    let mut rest = html;
    while let Some((before, tag)) = split_at_byte(rest, b'<') {
        // Most tags are separated only by indentation.
        if before.trim_ascii_start().is_empty() {
            text.extend((!before.is_empty()).then_some(' '));
        } else {
            text.push_str(&htmlize::unescape(before));
        }
        if let Some(comment) = tag.strip_prefix("!--") {
            rest = comment.split_once("-->").map_or("", |(_, after)| after);
        } else if tag.starts_with(|c: char| c.is_ascii_alphabetic() || matches!(c, '/' | '!' | '?')) {
            let named = tag.strip_prefix('/').unwrap_or(tag);
            let name =
                named.get(..named.bytes().take_while(u8::is_ascii_alphanumeric).count()).unwrap_or_default();
            let is_one_of = |names: &[&str]| names.iter().any(|known| known.eq_ignore_ascii_case(name));
            rest = after_tag(tag);
            if is_one_of(&HIDDEN) && !tag.starts_with('/') {
                rest = from_end_tag(rest, name);
            }
            if !is_one_of(&INLINE) {
                text.push(' ');
            }
        } else {
            text.push('<');
            rest = tag;
        }
    }
    text.push_str(&htmlize::unescape(rest));
    text
}

/// Like [`str::split_once`] for an ASCII character, but faster.
fn split_at_byte(text: &str, byte: u8) -> Option<(&str, &str)> {
    let at = memchr::memchr(byte, text.as_bytes())?;
    Some((text.get(..at)?, text.get(at + 1..)?))
}

/// What follows the `>` that ends a tag. A quoted attribute value may contain that character.
fn after_tag(mut tag: &str) -> &str {
    while let Some(at) = memchr::memchr2(b'>', b'=', tag.as_bytes()) {
        let after = tag.get(at + 1..).unwrap_or_default();
        if tag.as_bytes().get(at) == Some(&b'>') {
            return after;
        }
        tag = after.trim_ascii_start();
        if let Some(quote @ (b'"' | b'\'')) = tag.bytes().next() {
            tag = tag.get(1..).and_then(|value| split_at_byte(value, quote)).map_or("", |(_, after)| after);
        }
    }
    ""
}

/// The rest of `html` from the end tag of the element `name`.
fn from_end_tag<'a>(html: &'a str, name: &str) -> &'a str {
    let is_end = |at: &usize| {
        html.get(at + 2..at + 2 + name.len()).is_some_and(|found| found.eq_ignore_ascii_case(name))
    };
    let end = memchr::memmem::find_iter(html.as_bytes(), "</").find(is_end);
    end.and_then(|at| html.get(at..)).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn markup_is_removed() {
        for (html, expected) in [
            ("<p>one</p><p>t<B>w</B>o</p>", "one two"),
            ("caf&eacute; &lt;b&gt; 1 < 2", "café <b> 1 < 2"),
            ("<STYLE>p { a: '</p>' }</Style>a<!-- <b> -->b", "ab"),
            ("<a title = \"a > b\" href='>'>link</a><br/>x", "link x"),
            ("<!DOCTYPE html><title>t</title>body<img alt=\"open", "body"),
            ("é<", "é<"),
        ] {
            assert_eq!(visible_text(html).split_whitespace().collect::<Vec<_>>().join(" "), expected);
        }
    }
}
