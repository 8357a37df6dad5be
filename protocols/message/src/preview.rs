//! The preview of a message: the first words that its author wrote (RFC 8621 §4.1.4, RFC 8970).
//!
//! Quoted lines, URLs and rows of punctuation are left out, unless the message has nothing else.

use crate::message::slice;
use crate::unwrap::{Purpose, View, is_wrapped};
use crate::visible_text;
use estafette_mime::{Kind, Part, Structure, decode_text};
use std::ops::Range;

/// The number of bytes that are read of a message with wrappers. The text precedes the files there.
pub const WRAPPED_MAX_BYTES: u64 = 512 * 1024;
/// The number of bytes that are read of plain text.
const PLAIN_MAX_BYTES: u64 = 16 * 1024;
/// The number of bytes that are read of HTML, whose text often follows a long style sheet.
const HTML_MAX_BYTES: u64 = 128 * 1024;
/// The most parts that are tried.
const SOURCES_MAX: usize = 3;
/// The longest preview, in UTF-16 code units (RFC 8970 §3.3).
const MAX_UNITS: usize = 200;

fn is_html(part: &Part) -> bool {
    part.subtype.eq_ignore_ascii_case(b"html")
}

/// Returns the inline texts that can give a preview, in order, each with the bytes to read of it.
pub fn sources(structure: &Structure) -> impl Iterator<Item = (&Part, Range<u64>)> {
    let mut next = 0;
    let texts = structure.part_refs().filter(move |part| {
        let is_attached =
            part.disposition.as_ref().is_some_and(|it| it.kind.eq_ignore_ascii_case(b"attachment"));
        if is_attached || part.kind == Kind::Message {
            next = part.subtree_end.max(next);
        }
        let is_text = part.media_type.eq_ignore_ascii_case(b"text")
            && (is_html(part) || part.subtype.eq_ignore_ascii_case(b"plain"));
        part.index() >= next && part.octets() > 0 && (is_text || part.is_undivided())
    });
    texts.take(SOURCES_MAX).map(|part| {
        let limit = if is_html(&part) { HTML_MAX_BYTES } else { PLAIN_MAX_BYTES };
        (part.part(), part.body_start..part.body_end.min(part.body_start.saturating_add(limit)))
    })
}

/// Unwraps a message for a listing, which shows whether it has attachments. `read` returns the whole
/// message, and is called only for one with wrappers of at most [`WRAPPED_MAX_BYTES`].
///
/// # Errors
/// Any error of `read`.
pub fn listed_view<B: AsRef<[u8]>, E>(
    structure: &Structure,
    read: impl FnOnce() -> Result<B, E>,
) -> Result<Option<View>, E> {
    let opens = structure.octets() <= WRAPPED_MAX_BYTES && is_wrapped(structure, Purpose::Reading);
    Ok(if opens { View::of(read()?.as_ref(), structure, Purpose::Reading) } else { None })
}

/// A preview, which is given the [`sources`] until it has words.
#[derive(Debug, Default)]
pub struct Preview {
    /// The best text so far, on one line.
    pub text: String,
    /// Whether further sources are needless.
    pub has_words: bool,
}

impl Preview {
    /// Makes the preview of a message, whose ranges `read` returns.
    ///
    /// # Errors
    /// Any error of `read`.
    pub fn of<B: AsRef<[u8]>, E>(
        structure: &Structure,
        read: impl Fn(Range<u64>) -> Result<B, E>,
    ) -> Result<Preview, E> {
        let mut preview = Preview::default();
        for (part, range) in sources(structure) {
            preview.add(part, [read(range)?]);
            if preview.has_words {
                return Ok(preview);
            }
        }
        if is_wrapped(structure, Purpose::Reading) {
            preview =
                Preview::of_wrapped(read(0..structure.octets().min(WRAPPED_MAX_BYTES))?.as_ref(), structure);
        }
        Ok(preview)
    }

    /// Makes the preview from the first [`WRAPPED_MAX_BYTES`] of a message with wrappers.
    pub fn of_wrapped(start: &[u8], structure: &Structure) -> Preview {
        let mut preview = Preview::default();
        let Some(view) = View::of(start, structure, Purpose::Reading) else { return preview };
        for (part, range) in sources(&view.structure) {
            let body = slice(&view.bytes, part).unwrap_or_default().1;
            let length = usize::try_from(range.end - range.start).unwrap_or(usize::MAX);
            preview.add(part, [body.get(..length).unwrap_or(body)]);
        }
        preview
    }

    /// Tries a source, whose bytes are `body`.
    pub fn add<C: AsRef<[u8]>>(&mut self, part: &Part, body: impl IntoIterator<Item = C>) {
        if self.has_words {
            return;
        }
        let mut text = decode_text(part, body, usize::MAX).text;
        // Some senders put their markup into the plain part too.
        if is_html(part) || (text.trim_start().starts_with('<') && text.contains("</")) {
            text = visible_text(&text);
        }
        let lines = text.lines().filter(|line| !line.starts_with('>'));
        let words = lines.flat_map(without_images).flat_map(split).filter_map(cleaned);
        let own = joined(words.skip_while(|word| word.bytes().all(|byte| byte.is_ascii_punctuation())));
        self.has_words = !own.is_empty();
        if self.has_words {
            self.text = own;
        } else if self.text.is_empty() {
            self.text = joined(split(&text).filter(|word| word.bytes().any(|byte| byte != b'>')));
        }
    }
}

/// Leaves out the `[image: Logo]` that Gmail writes.
fn without_images(line: &str) -> impl Iterator<Item = &str> {
    let mut pieces = line.split("[image:");
    pieces.next().into_iter().chain(pieces.map(|piece| piece.split_once(']').map_or(piece, |(_, rest)| rest)))
}

fn split(text: &str) -> impl Iterator<Item = &str> {
    // Newsletters pad their preheader with invisible characters.
    let is_invisible =
        |c: char| matches!(c, '\u{ad}' | '\u{34f}' | '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{feff}');
    text.split(|c: char| c.is_whitespace() || c.is_control())
        .map(move |word| word.trim_matches(is_invisible))
        .filter(|word| !word.is_empty())
}

/// Cuts a URL off a word. Returns `None` if only brackets or a rule are left.
fn cleaned(word: &str) -> Option<&str> {
    let schemes = ["http://", "https://", "<mailto:", "[cid:"].into_iter().filter(|_| word.contains(':'));
    let word = match schemes.filter_map(|scheme| word.find(scheme)).min() {
        Some(start) => word.get(..start)?.trim_end_matches(['<', '(', '[']),
        None => word,
    };
    let is_rule = |c: char| "-_=*~#|+<>()[]—".contains(c) || ('\u{2500}'..='\u{259f}').contains(&c);
    let is_padding = word.split_inclusive(';').all(|entity| matches!(entity, "&nbsp;" | "&zwnj;" | "&#847;"));
    let is_sign = matches!(word, "-" | "+" | "=" | "<" | ">" | "—");
    (is_sign || !(is_padding || word.chars().all(is_rule))).then_some(word)
}

fn joined<'a>(words: impl Iterator<Item = &'a str>) -> String {
    let mut units = 0;
    let fits = |c: &char| {
        units += c.len_utf16();
        units <= MAX_UNITS
    };
    let text: String = words.flat_map(|word| word.chars().chain([' '])).take_while(fits).collect();
    text.trim_end().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(message: &str) -> String {
        let mut preview = Preview::default();
        for (part, _) in sources(&Structure::of([message])) {
            preview.add(part, [slice(message.as_bytes(), part).unwrap().1]);
        }
        preview.text
    }

    #[test]
    fn plain_text_loses_its_quotes_and_is_cut_between_characters() {
        assert_eq!(of("Subject: x\r\n\r\n> Lunch?\r\n\r\nYes,\t at\r\nnoon.\r\n"), "Yes, at noon.");
        assert_eq!(of("Subject: x\r\n\r\n> Only a quote\r\n"), "Only a quote");
        assert_eq!(of(&format!("Subject: x\r\n\r\n{}", "é".repeat(300))), "é".repeat(200));
        assert_eq!(of("Content-Type: image/png\r\n\r\nPNG data"), "");
    }

    #[test]
    fn links_and_rules_are_left_out_unless_they_are_all() {
        let notice =
            "\r\n[image: Our shop] <https://a.example/>\r\n-----\r\nOrder<https://a.example/1> 2 - 3 ?";
        assert_eq!(of(notice), "Order 2 - 3 ?");
        assert_eq!(of("\r\nhttps://a.example/\r\n"), "https://a.example/");
    }

    #[test]
    fn the_inline_body_wins_over_attachments() {
        let message = "MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n\
            --b\r\nContent-Disposition: attachment\r\n\r\nattached\r\n\
            --b\r\nContent-Type: message/rfc822\r\n\r\nSubject: y\r\n\r\nenclosed\r\n\
            --b\r\n\r\n \r\n\r\n\
            --b\r\nContent-Type: text/html; charset=iso-8859-1\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n\
            <title>Title</title><p style=3D\"display:none\">hidden</p><p>C<b>af</b>=E9 &amp; tea</p>\r\n--b--\r\n";
        assert_eq!(of(message), "Café & tea");
    }
}
