//! The preview of a message (RFC 8621 §4.1.4, RFC 8970): the summary line that its sender has hidden
//! at the top, or else the first sentences that its author wrote.
//!
//! Quotations with their attributions, menus, boilerplate, URLs and markup are left out. A text is first
//! read into lines, and the same rules then choose from those of HTML and of plain text.

mod boilerplate;
mod plain;
mod replies;
mod select;
#[cfg(test)]
mod tests;
mod words;

use crate::html;
use crate::message::slice;
use crate::unwrap::{Purpose, View, is_wrapped};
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

/// A line of a text. An empty one separates paragraphs.
#[derive(Debug, Default)]
pub(crate) struct Line {
    pub(crate) text: String,
    /// The number of links in it.
    pub(crate) links: usize,
    /// Whether it has words that are not the text of a link.
    pub(crate) has_unlinked_text: bool,
    pub(crate) is_hidden: bool,
    pub(crate) is_quoted: bool,
}

fn is_html(part: &Part) -> bool {
    part.subtype.eq_ignore_ascii_case(b"html")
}

/// Returns the inline texts that can give a preview, best first, each with the bytes to read of it.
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
    let mut texts: Vec<_> = texts.take(SOURCES_MAX).collect();
    // Only the HTML has the summary line, and tells links from text.
    if let [plain, html, ..] = texts.as_slice()
        && is_html(html)
        && !is_html(plain)
        && are_alternatives(structure, plain.index(), html.index())
    {
        texts.swap(0, 1);
    }
    texts.into_iter().map(|part| {
        let limit = if is_html(&part) { HTML_MAX_BYTES } else { PLAIN_MAX_BYTES };
        (part.part(), part.body_start..part.body_end.min(part.body_start.saturating_add(limit)))
    })
}

/// Whether the innermost part that contains the parts with these indexes is `multipart/alternative`.
fn are_alternatives(structure: &Structure, first: u32, second: u32) -> bool {
    let before = structure.part_refs().take_while(|part| part.index() < first);
    let container = before.filter(|part| part.subtree_end > second).last();
    container.is_some_and(|part| part.subtype.eq_ignore_ascii_case(b"alternative"))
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
        let text = decode_text(part, body, usize::MAX).text;
        // Some senders put their markup into the plain part too.
        let is_markup = is_html(part) || (text.trim_start().starts_with('<') && plain::has_tags(&text));
        let lines = if is_markup { html::first_lines(&text) } else { plain::first_lines(&text) };
        let own = select::own_words(&lines);
        self.has_words = !own.is_empty();
        if self.has_words {
            self.text = own;
        } else if self.text.is_empty() {
            self.text = select::any_words(&lines);
        }
    }
}
