//! Builds the view of one message in a single pass over its MIME parts.

use crate::address::authors_in;
use crate::part::is_text;
use crate::unwrap::{Purpose, View};
use crate::{
    Attachment, FIELD_MAX_BYTES, FIELDS_MAX, FILES_MAX, HtmlAttachment, LINKS_MAX, Link, READ_MAX_BYTES,
    TEXT_MAX_BYTES, TEXTS_MAX, TextPart,
};
use estafette_mime::{Field, Kind, Part, Structure, decode_text, decode_words, fields, is_guessed};
use std::borrow::Cow;
use std::sync::OnceLock;

/// The initial capacity of the list of headers. Few messages have more.
const FIELDS_USUAL: usize = 48;

/// The decoded view of a message. It borrows the message's bytes.
#[derive(Debug)]
pub struct Message<'a> {
    bytes: &'a [u8],
    header: &'a [u8],
    fields: Vec<Field<'a>>,
    /// The union of [`name_bit`] over all headers. Most lookups are for headers that are absent.
    names: u128,
    subject: String,
    authors: OnceLock<Vec<String>>,
    texts: Vec<TextPart>,
    files: Vec<Attachment<'a>>,
    links: Vec<Link>,
    is_cut: bool,
}

impl<'a> Message<'a> {
    /// Decodes a message. Pass `false` for `whole` if `bytes` is only a prefix of the message.
    pub fn read(bytes: &'a [u8], whole: bool) -> Message<'a> {
        Message::decode(bytes, whole, Some(Purpose::Inspection))
    }

    /// As [`Message::read`], but wrappers stay files. Opening them can take too long for an async task.
    pub fn read_wrapped(bytes: &'a [u8], whole: bool) -> Message<'a> {
        Message::decode(bytes, whole, None)
    }

    fn decode(bytes: &'a [u8], whole: bool, unwrap: Option<Purpose>) -> Message<'a> {
        let seen = bytes.get(..READ_MAX_BYTES).unwrap_or(bytes);
        let structure = Structure::without_envelopes([seen]);
        let header =
            structure.root().and_then(|root| slice(seen, root.part())).map_or(seen, |(header, _)| header);
        let mut fields = fields(header);
        let mut headers = Vec::with_capacity(FIELDS_USUAL);
        headers.extend(fields.by_ref().take(FIELDS_MAX));
        let mut message = Message {
            bytes: seen,
            header,
            names: headers.iter().fold(0, |bits, field| bits | name_bit(field.name())),
            fields: headers,
            subject: String::new(),
            authors: OnceLock::new(),
            texts: Vec::new(),
            files: Vec::new(),
            links: Vec::new(),
            is_cut: !whole || seen.len() < bytes.len() || structure.is_full() || fields.next().is_some(),
        };
        message.subject = message.field("subject").unwrap_or_default();
        match unwrap.and_then(|purpose| View::of(seen, &structure, purpose)) {
            Some(view) => {
                message.is_cut |= view.is_cut || view.structure.is_full();
                message.read_parts(&view.bytes, &view.structure, |body| body.to_vec().into());
            }
            None => message.read_parts(seen, &structure, Cow::Borrowed),
        }
        message.is_cut |= message.links.len() >= LINKS_MAX;
        message
    }

    /// `keep` makes the body of an attachment live as long as the message.
    fn read_parts<'b>(
        &mut self,
        bytes: &'b [u8],
        structure: &Structure,
        keep: fn(&'b [u8]) -> Cow<'a, [u8]>,
    ) {
        let unused_alternatives = unused_alternatives(structure);
        let mut text_budget = TEXT_MAX_BYTES;
        for (index, part) in structure.part_refs().enumerate() {
            let is_undivided = part.is_undivided();
            let part = part.part();
            let is_leaf = part.kind == Kind::Single || is_undivided;
            let Some((_, body)) = slice(bytes, part).filter(|_| is_leaf) else { continue };
            if is_undivided || is_text(part) {
                let is_shown = !unused_alternatives.iter().any(|range| range.contains(&index));
                self.read_text(part, body, is_shown, &mut text_budget);
            } else {
                self.add_attachment(part, keep(body), &mut text_budget);
            }
        }
    }

    fn read_text(&mut self, part: &Part, body: &[u8], is_shown: bool, budget: &mut usize) {
        if *budget == 0 || self.texts.len() >= TEXTS_MAX {
            self.is_cut = true;
            return;
        }
        let decoded = decode_text(part, [body], *budget);
        *budget = budget.saturating_sub(decoded.text.len());
        self.is_cut |= decoded.cut;
        let is_html = part.subtype.eq_ignore_ascii_case(b"html") || looks_like_html(&decoded.text);
        let mut text = TextPart::with_links(decoded.text, is_html, &mut self.links);
        text.is_shown = is_shown;
        text.is_garbled = is_guessed(part, body)
            || (!text.source.is_ascii() && text.source.contains(char::REPLACEMENT_CHARACTER));
        text.names = part.file_names(FIELD_MAX_BYTES);
        self.texts.push(text);
    }

    fn add_attachment(&mut self, part: &Part, body: Cow<'a, [u8]>, budget: &mut usize) {
        if self.files.len() >= FILES_MAX {
            self.is_cut = true;
            return;
        }
        self.files.push(Attachment::read(part, body, budget));
    }

    /// Returns the raw message, up to [`READ_MAX_BYTES`].
    pub fn bytes(&self) -> &'a [u8] {
        self.bytes
    }

    /// Returns the raw header section, including the empty line that ends it.
    pub fn header(&self) -> &'a [u8] {
        self.header
    }

    /// Returns the raw body, as far as it lies within [`READ_MAX_BYTES`].
    pub fn body(&self) -> &'a [u8] {
        self.bytes.get(self.header.len()..).unwrap_or_default()
    }

    /// Returns the value of the first header with this name, unfolded and decoded (RFC 2047).
    pub fn field(&self, name: &str) -> Option<String> {
        self.fields(name).next()
    }

    /// Returns the decoded subject, or an empty string if there is none.
    pub fn subject(&self) -> &str {
        &self.subject
    }

    /// Returns the decoded values of all headers with this name. Case is ignored in names.
    pub fn fields(&self, name: &str) -> impl Iterator<Item = String> {
        self.raw_fields(name).map(|field| decode_words(field.value(), FIELD_MAX_BYTES).into_owned())
    }

    /// Returns all headers with this name, without decoding them.
    pub fn raw_fields(&self, name: &str) -> impl Iterator<Item = &Field<'a>> {
        let fields = if self.names & name_bit(name.as_bytes()) == 0 { &[] } else { self.fields.as_slice() };
        fields.iter().filter(move |field| field.is(name))
    }

    /// Returns the addresses of all `From` headers in lower case, exactly as DMARC reads them.
    pub fn authors(&self) -> &[String] {
        // Headers beyond `FIELDS_MAX` are searched too, so that padding cannot hide an author.
        self.authors.get_or_init(|| {
            let unseen = self.fields.last().and_then(|last| self.header.get(last.raw.end..));
            let all = self.fields.iter().cloned().chain(fields(unseen.unwrap_or_default()));
            all.flat_map(|field| authors_in(field.raw())).collect()
        })
    }

    /// Returns whether a header with this name is present.
    pub fn has(&self, name: &str) -> bool {
        self.raw_fields(name).next().is_some()
    }

    /// Returns the first 1,000 headers in order.
    pub fn all_fields(&self) -> &[Field<'a>] {
        &self.fields
    }

    /// Returns the inline text parts in order, including alternatives that are not displayed.
    pub fn texts(&self) -> &[TextPart] {
        &self.texts
    }

    /// Returns the visible text of each part that a mail client displays.
    pub fn shown(&self) -> impl Iterator<Item = &str> {
        self.texts.iter().filter(|text| text.is_shown).map(TextPart::visible)
    }

    /// Returns the attachments and inline images in order.
    pub fn files(&self) -> &[Attachment<'a>] {
        &self.files
    }

    /// Returns the content of the attachments that are HTML documents.
    pub fn pages(&self) -> impl Iterator<Item = &HtmlAttachment> {
        self.files.iter().filter_map(|file| file.page.as_ref())
    }

    /// Returns the links of the inline text parts, in order.
    pub fn links(&self) -> &[Link] {
        &self.links
    }

    /// Returns whether the view is incomplete, because the input was a prefix or reached a limit.
    pub fn is_cut(&self) -> bool {
        self.is_cut
    }
}

/// Hashes a header name to one bit of a Bloom filter, ignoring case.
fn name_bit(name: &[u8]) -> u128 {
    /// Coprime with 128, so that names with the same initial get a different bit for each length.
    const LENGTH_STRIDE: usize = 11;
    let first = name.first().map_or(0, |first| usize::from(first.to_ascii_lowercase()));
    1 << ((first + LENGTH_STRIDE * name.len()) % u128::BITS as usize)
}

/// Some clients render text that begins like an HTML document as HTML, whatever its declared type.
fn looks_like_html(text: &str) -> bool {
    let start = text.trim_start().as_bytes();
    [&b"<html"[..], b"<!doctype html"]
        .iter()
        .any(|tag| start.get(..tag.len()).is_some_and(|s| s.eq_ignore_ascii_case(tag)))
}

/// Returns the header section and the body of a part, clipped to the available bytes.
pub(crate) fn slice<'a>(bytes: &'a [u8], part: &Part) -> Option<(&'a [u8], &'a [u8])> {
    let at = |offset: u64| usize::try_from(offset).ok().map(|offset| offset.min(bytes.len()));
    let start = at(part.header_start)?;
    let body = at(part.body_start)?;
    let end = at(part.body_end)?;
    Some((bytes.get(start..body)?, bytes.get(body..end.max(body))?))
}

/// Returns the index ranges of the alternatives that a client does not display. A client chooses
/// the last alternative that it supports (RFC 2046 §5.1.4).
fn unused_alternatives(structure: &Structure) -> Vec<std::ops::Range<usize>> {
    let range = |part: estafette_mime::PartRef<'_>| {
        usize::try_from(part.index()).unwrap_or(usize::MAX)
            ..usize::try_from(part.subtree_end).unwrap_or(usize::MAX)
    };
    let mut passed = Vec::new();
    for index in 0..structure.parts().len() {
        let Some(part) = u32::try_from(index).ok().and_then(|index| structure.at(index)) else { break };
        if part.kind != Kind::Multipart || !part.subtype.eq_ignore_ascii_case(b"alternative") {
            continue;
        }
        let is_usual = |part: &Part| {
            is_text(part)
                && [&b"plain"[..], b"html"].iter().any(|usual| part.subtype.eq_ignore_ascii_case(usual))
        };
        let children = || part.children().map(range);
        let usual = children()
            .filter(|child| structure.parts().get(child.clone()).unwrap_or_default().iter().any(is_usual));
        if let Some(best) = usual.last() {
            passed.extend(children().filter(|child| *child != best));
        }
    }
    passed
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_author_hides_behind_white_space_in_a_name() {
        let message =
            Message::read(b"Fr om: a@a.example\r\nFrom\r\n : b@b.example\r\nFrom: c@c.example\r\n\r\n", true);
        assert_eq!(message.authors(), ["a@a.example", "b@b.example", "c@c.example"]);
    }

    #[test]
    fn no_author_hides_behind_many_fields() {
        let text =
            format!("From: a@a.example\r\n{}From: B <B@b.example>\r\n\r\n", "X: y\r\n".repeat(FIELDS_MAX));
        let message = Message::read(text.as_bytes(), true);
        assert_eq!(message.authors(), ["a@a.example", "b@b.example"]);
        assert!(message.is_cut());
    }

    const BOTH: &str = "Subject: =?utf-8?q?h=C3=A9?=\r\nContent-Type: multipart/mixed; boundary=m\r\n\r\n--m\r\n\
        Content-Type: multipart/alternative; boundary=a\r\n\r\n--a\r\n\r\nplain\r\n--a\r\nContent-Type: text/html\r\n\r\n\
        <p>shown <a href=\"http://x.example/1\">here</a>\r\n--a--\r\n--m\r\nContent-Type: image/GIF; name=\"a.gif\"\r\n\
        Content-Transfer-Encoding: base64\r\n\r\nR0lG\r\n--m--\r\n";

    #[test]
    fn a_message_with_all_sorts_of_parts() {
        let message = Message::read(BOTH.as_bytes(), true);
        assert_eq!(message.field("subject").as_deref(), Some("hé"));
        assert_eq!(message.shown().map(str::trim).collect::<Vec<_>>(), ["shown here"]);
        assert_eq!(message.texts().len(), 2);
        assert_eq!(message.links().first().map(|link| link.host()), Some("x.example"));
        let file = message.files().first().map(|file| (file.names.clone(), file.data(10), file.is_image()));
        assert_eq!(file, Some((vec!["a.gif".to_owned()], b"GIF".to_vec(), true)));
        assert!(!message.is_cut() && Message::read(BOTH.as_bytes(), false).is_cut());
    }

    #[test]
    fn an_attached_page_is_read_but_is_no_text_of_the_message() {
        let bytes = "Content-Type: multipart/mixed; boundary=m\r\n\r\n--m\r\n\r\nSee the file.\r\n--m\r\n\
            Content-Type: application/octet-stream; name*=utf-8''Invoice%2EHTM\r\nContent-Disposition: attachment\r\n\
            Content-Transfer-Encoding: base64\r\n\r\n\
            PGh0bWw+PHA+TG9nIGluIDxhIGhyZWY9Imh0dHA6Ly94LmV4YW1wbGUvIj5oZXJlPC9hPg==\r\n--m--\r\n";
        let message = Message::read(bytes.as_bytes(), true);
        assert_eq!((message.texts().len(), message.links().len()), (1, 0));
        let page = message.files().first().and_then(|file| file.page.as_ref());
        let found = page.map(|page| (page.visible.trim(), page.links.first().map(|link| link.host())));
        assert_eq!(found, Some(("Log in here", Some("x.example"))));
    }

    #[test]
    fn html_entities_read_like_the_characters_they_name() {
        let message = Message::read(b"Content-Type: text/html\r\n\r\nVotre bo&icirc;te", true);
        assert_eq!(message.shown().collect::<Vec<_>>(), ["Votre boîte"]);
    }

    #[test]
    fn a_multipart_without_parts_is_read_as_imap_shows_it() {
        let message = Message::read(b"Content-Type: multipart/mixed; boundary=b\r\n\r\nsome text", true);
        assert_eq!(message.shown().collect::<Vec<_>>(), ["some text"]);
    }

    #[test]
    fn degenerate_input_is_accepted() {
        for bytes in
            [&b""[..], b"\r\n", b"a", b"Content-Type: multipart/alternative; boundary=b\r\n\r\n--b--"]
        {
            let message = Message::read(bytes, true);
            assert!(message.shown().all(|text| text.trim().len() <= bytes.len()));
        }
    }

    #[test]
    fn an_alternative_that_nobody_shows_hides_no_other() {
        let bytes = BOTH.replace("--a--", "--a\r\nContent-Type: text/calendar\r\n\r\ndecoy\r\n--a--");
        assert_eq!(
            Message::read(bytes.as_bytes(), true).shown().map(str::trim).collect::<Vec<_>>(),
            ["shown here"]
        );
    }

    #[test]
    fn the_link_limit_marks_the_view_as_cut() {
        let bytes = format!("Content-Type: text/html\r\n\r\n{}", "<a href=#>".repeat(LINKS_MAX + 1));
        assert!(Message::read(bytes.as_bytes(), true).is_cut());
    }
}
