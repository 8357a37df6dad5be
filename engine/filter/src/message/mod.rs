//! What the filters read of a message: its fields, its text as people see it, its links and its files.
//!
//! Made once for all stages, in time linear in what is read. Reads [`READ_MAX_BYTES`] of a message, [`TEXT_MAX_BYTES`] of
//! its text and [`FILES_MAX`] of its files at most, and says when there was more.
//! Must not: judge.

mod html;
mod link;
mod references;

pub use html::Look;
pub(crate) use link::site;
pub use link::{Link, LinkKind};

use crate::sketch::Checksum;
use estafette_mime::{
    Field, Kind, Part, Structure, decode_body, decode_page, decode_text, decode_words, fields, is_guessed,
};
use std::sync::OnceLock;

/// Bytes of a message that are read; what comes after is not seen by the stages that read content.
pub const READ_MAX_BYTES: usize = 1024 * 1024;
/// Bytes of decoded text that are read, of all parts together.
pub const TEXT_MAX_BYTES: usize = 256 * 1024;
/// Texts that are read.
pub const TEXTS_MAX: usize = 64;
/// Files that are looked at.
pub const FILES_MAX: usize = 256;
/// Links that are kept.
pub const LINKS_MAX: usize = 1000;
/// Fields of the header that are looked at.
pub(crate) const FIELDS_MAX: usize = 1000;
/// Few messages have more.
const FIELDS_USUAL: usize = 48;
/// Bytes of a media type (RFC 6838 §4.2 allows 127 for each half).
const TYPE_MAX_BYTES: usize = 255;
/// Bytes of a decoded header field.
const FIELD_MAX_BYTES: usize = 16 * 1024;

/// A message as filters read it.
#[derive(Debug)]
pub struct Message<'a> {
    bytes: &'a [u8],
    header: &'a [u8],
    fields: Vec<Field<'a>>,
    /// The [`name_bit`] of each: most fields that are asked for are not there.
    names: u128,
    subject: String,
    authors: OnceLock<Vec<String>>,
    texts: Vec<Text>,
    files: Vec<File<'a>>,
    links: Vec<Link>,
    is_cut: bool,
}

/// A text of a message.
#[derive(Debug, Default)]
pub struct Text {
    /// As it was written, with its transfer encoding and charset taken off: a page has its tags.
    pub source: String,
    /// Of a page: what people see of it.
    visible: Option<String>,
    /// Of a page: how it looks.
    pub look: Look,
    /// Mail programs show it: it is no alternative that they pass over.
    pub is_shown: bool,
    /// Its encoding or its charset is broken or not known: it may say something else than was read.
    pub is_garbled: bool,
    /// Names under which it can be saved and opened: a script is a text too.
    pub names: Vec<String>,
}

impl Text {
    /// Reads a decoded text by itself.
    pub(crate) fn read(source: String, is_page: bool) -> (Text, Vec<Link>) {
        let mut links = Vec::new();
        (Text::with_links(source, is_page, &mut links), links)
    }

    fn with_links(source: String, is_page: bool, links: &mut Vec<Link>) -> Text {
        if is_page {
            let page = html::read(&source, links);
            let visible = Some(page.visible);
            return Text { source, visible, look: page.look, is_shown: true, ..Text::default() };
        }
        link::find(&source, links);
        Text { source, is_shown: true, ..Text::default() }
    }

    /// What people see of it.
    pub fn visible(&self) -> &str {
        self.visible.as_deref().unwrap_or(&self.source)
    }

    /// It is a page, not plain text.
    pub fn is_page(&self) -> bool {
        self.visible.is_some()
    }
}

/// What a message carries beside its text: an attachment, an image of a page.
#[derive(Debug)]
pub struct File<'a> {
    /// Its names: mail programs do not agree on which of several to show.
    pub names: Vec<String>,
    /// `image/png`, in lower case.
    pub media_type: String,
    /// Of a page, which a browser shows when somebody opens it: what it says.
    pub page: Option<Page>,
    encoding: Option<Vec<u8>>,
    encoded: &'a [u8],
    checksum: OnceLock<Checksum>,
}

/// A page that is attached. It is none of the message's texts: people send each other pages that would be odd as mail.
#[derive(Debug)]
pub struct Page {
    /// What people see of it.
    pub visible: String,
    /// Where it leads.
    pub links: Vec<Link>,
}

impl File<'_> {
    /// What it holds, at most `limit` bytes.
    pub fn data(&self, limit: usize) -> Vec<u8> {
        decode_body(self.encoding.as_deref(), [self.encoded], limit)
    }

    /// Of what it holds, [`READ_MAX_BYTES`] at most.
    pub fn checksum(&self) -> Checksum {
        *self.checksum.get_or_init(|| Checksum::of(&self.data(READ_MAX_BYTES)))
    }

    /// About how many bytes it has.
    pub fn encoded_bytes(&self) -> usize {
        self.encoded.len()
    }

    /// It is an image.
    pub fn is_image(&self) -> bool {
        self.media_type.starts_with("image/")
    }
}

impl<'a> Message<'a> {
    /// Reads a message. `whole`: these are all its bytes, not only its beginning.
    pub fn read(bytes: &'a [u8], whole: bool) -> Message<'a> {
        let seen = bytes.get(..READ_MAX_BYTES).unwrap_or(bytes);
        let structure = Structure::without_envelopes([seen]);
        let header =
            structure.root().and_then(|root| slice(seen, root.part())).map_or(seen, |(header, _)| header);
        let mut fields = fields(header);
        let mut seen_fields = Vec::with_capacity(FIELDS_USUAL);
        seen_fields.extend(fields.by_ref().take(FIELDS_MAX));
        let mut message = Message {
            bytes: seen,
            header,
            names: seen_fields.iter().fold(0, |bits, field| bits | name_bit(field.name())),
            fields: seen_fields,
            subject: String::new(),
            authors: OnceLock::new(),
            texts: Vec::new(),
            files: Vec::new(),
            links: Vec::new(),
            is_cut: !whole || seen.len() < bytes.len() || structure.is_full() || fields.next().is_some(),
        };
        message.subject = message.field("subject").unwrap_or_default();
        let passed_over = passed_over(&structure);
        let mut text_room = TEXT_MAX_BYTES;
        for (index, part) in structure.parts().iter().enumerate() {
            let Some((_, body)) = slice(seen, part).filter(|_| part.kind == Kind::Single) else { continue };
            if is_text(part) {
                let is_shown = !passed_over.iter().any(|range| range.contains(&index));
                message.read_text(part, body, is_shown, &mut text_room);
            } else {
                message.note_file(part, body, &mut text_room);
            }
        }
        message.is_cut |= message.links.len() >= LINKS_MAX;
        message
    }

    fn read_text(&mut self, part: &Part, body: &[u8], is_shown: bool, room: &mut usize) {
        if *room == 0 || self.texts.len() >= TEXTS_MAX {
            self.is_cut = true;
            return;
        }
        let decoded = decode_text(part, [body], *room);
        *room = room.saturating_sub(decoded.text.len());
        self.is_cut |= decoded.cut;
        let is_page = part.subtype.eq_ignore_ascii_case(b"html") || looks_like_a_page(&decoded.text);
        let mut text = Text::with_links(decoded.text, is_page, &mut self.links);
        text.is_shown = is_shown;
        text.is_garbled = is_guessed(part, body)
            || (!text.source.is_ascii() && text.source.contains(char::REPLACEMENT_CHARACTER));
        text.names = part.file_names(FIELD_MAX_BYTES);
        self.texts.push(text);
    }

    fn note_file(&mut self, part: &Part, body: &'a [u8], room: &mut usize) {
        if self.files.len() >= FILES_MAX {
            self.is_cut = true;
            return;
        }
        let names = part.file_names(FIELD_MAX_BYTES);
        let media_type = media_type_of(part);
        let page = (*room > 0 && is_page(&names, &media_type)).then(|| {
            let decoded = decode_page(part, body, *room);
            *room = room.saturating_sub(decoded.text.len());
            let mut links = Vec::new();
            Page { visible: html::read(&decoded.text, &mut links).visible, links }
        });
        self.files.push(File {
            names,
            media_type,
            page,
            encoding: part.encoding.as_ref().map(|encoding| encoding.to_vec()),
            encoded: body,
            checksum: OnceLock::new(),
        });
    }

    /// The bytes that were read.
    pub fn bytes(&self) -> &'a [u8] {
        self.bytes
    }

    /// The header block with the empty line that ends it.
    pub fn header(&self) -> &'a [u8] {
        self.header
    }

    /// The body as it was sent.
    pub fn body(&self) -> &'a [u8] {
        self.bytes.get(self.header.len()..).unwrap_or_default()
    }

    /// The first field of a name, unfolded and decoded.
    pub fn field(&self, name: &str) -> Option<String> {
        self.fields(name).next()
    }

    /// Its subject, decoded; empty when it has none.
    pub fn subject(&self) -> &str {
        &self.subject
    }

    /// All fields of a name.
    pub fn fields(&self, name: &str) -> impl Iterator<Item = String> {
        self.raw_fields(name).map(|field| decode_words(field.value(), FIELD_MAX_BYTES).into_owned())
    }

    /// All fields of a name as they stand.
    pub fn raw_fields(&self, name: &str) -> impl Iterator<Item = &Field<'a>> {
        let fields = if self.names & name_bit(name.as_bytes()) == 0 { &[] } else { self.fields.as_slice() };
        fields.iter().filter(move |field| field.is(name))
    }

    /// The addresses of its authors in lower case, read as DMARC reads them: lists must not believe another one than was checked.
    pub fn authors(&self) -> &[String] {
        // Of all fields: one more author must not hide behind those that are looked at.
        self.authors.get_or_init(|| {
            let unseen = self.fields.last().and_then(|last| self.header.get(last.raw.end..));
            let all = self.fields.iter().cloned().chain(fields(unseen.unwrap_or_default()));
            all.filter_map(|field| authors_in(field.raw()))
                .flatten()
                .filter(|author| author.contains('@'))
                .collect()
        })
    }

    /// It has a field of this name.
    pub fn has(&self, name: &str) -> bool {
        self.raw_fields(name).next().is_some()
    }

    /// All fields in order.
    pub fn all_fields(&self) -> &[Field<'a>] {
        &self.fields
    }

    /// Its texts, in order.
    pub fn texts(&self) -> &[Text] {
        &self.texts
    }

    /// What mail programs show of it.
    pub fn shown(&self) -> impl Iterator<Item = &str> {
        self.texts.iter().filter(|text| text.is_shown).map(Text::visible)
    }

    /// What it carries beside.
    pub fn files(&self) -> &[File<'a>] {
        &self.files
    }

    /// The pages among them.
    pub fn pages(&self) -> impl Iterator<Item = &Page> {
        self.files.iter().filter_map(|file| file.page.as_ref())
    }

    /// Where it leads.
    pub fn links(&self) -> &[Link] {
        &self.links
    }

    /// There is more of it than was read.
    pub fn is_cut(&self) -> bool {
        self.is_cut
    }
}

/// One bit for the name of a field, whatever its case; few others have the same.
fn name_bit(name: &[u8]) -> u128 {
    /// Shares no factor with the number of bits, so that names of one letter get other bits for each length.
    const LENGTH_STRIDE: usize = 11;
    let first = name.first().map_or(0, |first| usize::from(first.to_ascii_lowercase()));
    1 << ((first + LENGTH_STRIDE * name.len()) % u128::BITS as usize)
}

/// Those of a field that some reader takes for `From`: white space within its name does not count for all.
fn authors_in(field: &[u8]) -> Option<Vec<String>> {
    let mut rest = field;
    for sign in b"from:" {
        (_, rest) =
            rest.trim_ascii_start().split_first().filter(|(first, _)| first.eq_ignore_ascii_case(sign))?;
    }
    Some(mail_auth::AuthenticatedMessage::parse(&[b"From:", rest, b"\r\n\r\n"].concat())?.from)
}

/// A text without a type that begins like a page is shown as one by some.
fn looks_like_a_page(text: &str) -> bool {
    let start = text.trim_start().as_bytes();
    [&b"<html"[..], b"<!doctype html"]
        .iter()
        .any(|tag| start.get(..tag.len()).is_some_and(|s| s.eq_ignore_ascii_case(tag)))
}

/// A file that is shown as a page, by one of its names or its type.
fn is_page(names: &[String], media_type: &str) -> bool {
    let is_of_page = |name: &String| {
        let name = name.trim_end().to_ascii_lowercase();
        [".htm", ".html", ".shtml", ".xhtml"].iter().any(|ending| name.ends_with(ending))
    };
    names.iter().any(is_of_page) || matches!(media_type, "text/html" | "application/xhtml+xml")
}

fn media_type_of(part: &Part) -> String {
    let media_type = [&part.media_type[..], &part.subtype[..]].join(&b'/');
    let mut media_type = String::from_utf8_lossy(&media_type).to_ascii_lowercase();
    media_type.truncate(media_type.floor_char_boundary(TYPE_MAX_BYTES));
    media_type
}

/// What people are told that an attachment is called.
pub(crate) fn name_of(part: &Part) -> String {
    part.file_names(FIELD_MAX_BYTES).into_iter().next().unwrap_or_else(|| media_type_of(part))
}

fn is_text(part: &Part) -> bool {
    let is_attached = part.disposition.as_ref().is_some_and(|d| d.kind.eq_ignore_ascii_case(b"attachment"));
    part.media_type.eq_ignore_ascii_case(b"text") && !is_attached
}

/// The header and the body of a part.
fn slice<'a>(bytes: &'a [u8], part: &Part) -> Option<(&'a [u8], &'a [u8])> {
    let at = |offset: u64| usize::try_from(offset).ok().map(|offset| offset.min(bytes.len()));
    let (start, body, end) = (at(part.header_start)?, at(part.body_start)?, at(part.body_end)?);
    Some((bytes.get(start..body)?, bytes.get(body..end.max(body))?))
}

/// Parts that are alternatives to the last that mail programs can show (RFC 2046 §5.1.4).
fn passed_over(structure: &Structure) -> Vec<std::ops::Range<usize>> {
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
    fn nothing_is_too_odd() {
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
    fn it_is_told_when_links_are_left_out() {
        let bytes = format!("Content-Type: text/html\r\n\r\n{}", "<a href=#>".repeat(LINKS_MAX + 1));
        assert!(Message::read(bytes.as_bytes(), true).is_cut());
    }
}
