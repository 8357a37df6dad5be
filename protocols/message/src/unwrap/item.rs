//! Converts an Outlook item into MIME: its body, its event, its files and its attached items
//! (MS-OXCMAIL §2.1).

use super::entity::{Multipart, disposition, is_token};
use super::tnef::Key::{self, Tag};
use super::tnef::{ATTACH_DATA, ATTACH_FILENAME, BODY, Item, Properties, SIGNATURE, SUBJECT};
use super::{Cover, DEPTH_MAX, ITEM_PARAMETER, Purpose, Writer, meeting, rtf};
use crate::{TEXT_MAX_BYTES, visible_text};
use estafette_mime::encode::{folded_field, phrase, text_words};
use std::collections::HashSet;
use time::format_description::well_known::Rfc2822;

pub(super) const SUBMIT_TIME: Key = Tag(0x0039);
pub(super) const SUBJECTS: [Key; 3] = [SUBJECT, Tag(0x0e1d), Tag(0x0070)];
const SENDER_NAMES: [Key; 2] = [Tag(0x0042), Tag(0x0c1a)];
const SENDER_ADDRESSES: [Key; 4] = [Tag(0x5d02), Tag(0x0065), Tag(0x5d01), Tag(0x0c1f)];
const RECIPIENT_TYPE: Key = Tag(0x0c15);
const RECIPIENT_ADDRESSES: [Key; 2] = [Tag(0x39fe), Tag(0x3003)];
const RTF_COMPRESSED: Key = Tag(0x1009);
const BODY_HTML: Key = Tag(0x1013);
const DISPLAY_NAME: Key = Tag(0x3001);
const ATTACH_LONG_FILENAME: Key = Tag(0x3707);
const ATTACH_MIME_TAG: Key = Tag(0x370e);
const ATTACH_CONTENT_ID: Key = Tag(0x3712);
const INTERNET_CODEPAGE: Key = Tag(0x3fde);

/// The largest body that is converted to UTF-8, in bytes.
const BODY_MAX_BYTES: usize = 4 << 20;
/// The size of a view from which no further file is added, in bytes. Texts grow when they are decoded.
const VIEW_MAX_BYTES: usize = 64 << 20;
/// The most references to embedded images that are read from a body.
const REFERENCES_MAX: usize = 10_000;

/// Parts of message classes, and the kinds of item that they stand for. The first match counts.
pub(super) const KINDS: [(&str, &str); 7] = [
    ("ipm.appointment", "appointment"),
    ("schedule.m", "appointment"),
    ("ipm.task", "task"),
    ("ipm.contact", "contact"),
    ("ipm.distlist", "contactList"),
    ("read receipt", "readReceipt"),
    (".ipnrn", "readReceipt"),
];
pub(super) const DAMAGED: &str = "damaged";
pub(super) const OTHER: &str = "other";

/// The kind of an item; `None` for an ordinary message.
fn kind_of(class: &str) -> Option<&'static str> {
    let known = KINDS.iter().find(|(part, _)| class.contains(part)).map(|(_, kind)| *kind);
    known.or((!class.starts_with("ipm.note") && !class.ends_with("mail.note")).then_some(OTHER))
}

#[derive(Default)]
struct Body {
    text: String,
    is_html: bool,
    /// The RTF, if it has content that `text` lacks.
    rtf: Option<Vec<u8>>,
    is_damaged: bool,
    /// Whether the RTF was converted to its end; `None` if no RTF was read.
    is_rtf_whole: Option<bool>,
}

impl Body {
    fn of(properties: &Properties<'_>, rtf_bytes_left: &mut usize) -> Body {
        let mut body = Body::default();
        let html_codepage = properties.number(INTERNET_CODEPAGE).unwrap_or(properties.codepage);
        body.read(properties, BODY_HTML, html_codepage);
        if let Some(compressed) = properties.get(RTF_COMPRESSED).filter(|_| body.text.is_empty()) {
            body = Body::of_rtf(compressed.bytes, rtf_bytes_left);
        }
        if body.text.trim().is_empty() {
            body.read(properties, BODY, properties.codepage);
        }
        body
    }

    fn of_rtf(compressed: &[u8], bytes_left: &mut usize) -> Body {
        // A quarter is left for the HTML, so that a huge body still shows its beginning.
        let (source, is_whole) = rtf::decompress(compressed, *bytes_left / 4 * 3);
        *bytes_left = bytes_left.saturating_sub(source.len());
        let rtf::Converted { text, is_html, is_partial, is_cut } = rtf::convert(&source, *bytes_left);
        *bytes_left = bytes_left.saturating_sub(text.len());
        let rtf = (is_whole && is_partial).then_some(source);
        Body { text, is_html, rtf, is_damaged: !is_whole, is_rtf_whole: Some(is_whole && !is_cut) }
    }

    fn read(&mut self, properties: &Properties<'_>, key: Key, codepage: u32) {
        let Some(mut value) = properties.get(key) else { return };
        self.is_damaged |= value.bytes.len() > BODY_MAX_BYTES;
        value.bytes = value.bytes.get(..BODY_MAX_BYTES).unwrap_or(value.bytes);
        self.text = value.text(codepage);
        self.is_html = key == BODY_HTML;
    }

    /// Drops the body or its cover, if the other has all its words.
    fn merge(&mut self, cover: &mut Cover) {
        if self.text.trim().is_empty() || cover.text.trim().is_empty() {
            cover.is_replaced = cover.is_plain && cover.text.trim().is_empty();
            return;
        }
        let visible = if self.is_html { &visible_text(&self.text) } else { &self.text };
        if visible.len() > TEXT_MAX_BYTES {
            return;
        }
        let own = words(visible);
        let other = words(&cover.text);
        if cover.is_plain && !other.is_empty() && other.is_subset(&own) {
            cover.is_replaced = true;
        } else if !own.is_empty() && own.is_subset(&other) {
            self.text.clear();
        }
    }

    fn content_ids(&self) -> HashSet<&str> {
        let rests = self.text.split("cid:").skip(1).take(REFERENCES_MAX);
        rests.filter_map(|rest| rest.split(['"', '\'', ' ', '>', ')']).next()).collect()
    }
}

/// The words of a text, without the additions of Outlook's plain text: the numbers of lists, and the
/// bracketed links, images and file names.
fn words(text: &str) -> HashSet<&str> {
    let pieces =
        text.split(['<', '[']).enumerate().map(|(index, piece)| match piece.split_once(['>', ']']) {
            Some((inside, rest)) if index > 0 && !inside.contains('\n') => rest,
            _ => piece,
        });
    let is_marker = |word: &str| word.len() <= 3 && word.ends_with('.');
    let tokens = pieces.flat_map(str::split_whitespace).filter(|word| !is_marker(word));
    tokens
        .flat_map(|word| word.split(|c: char| !c.is_alphanumeric()))
        .filter(|word| !word.is_empty())
        .collect()
}

impl Writer {
    /// Writes an item as a multipart that has at least one part. `depth` counts the items around it.
    pub(super) fn item(&mut self, item: &Item<'_>, header: &[u8], cover: &mut Cover, depth: usize) {
        let mut body = Body::of(&item.properties, &mut self.rtf_bytes_left);
        body.merge(cover);
        let multipart = self.begin("mixed");
        let start = self.out.len();
        let ids = body.content_ids();
        let (embedded, attached): (Vec<_>, Vec<_>) = item.files.iter().partition(|file| {
            body.is_html && file.line(&[ATTACH_CONTENT_ID]).is_some_and(|id| ids.contains(id.as_str()))
        });
        if !body.text.trim().is_empty() {
            self.next(&multipart);
            let related = self.begin(if embedded.is_empty() { "mixed" } else { "related" });
            self.next(&related);
            self.body(&body);
            embedded.into_iter().for_each(|file| self.file(&related, file, "inline", depth));
            self.end(&related);
        }
        // A client may show the RTF of an item that also has HTML.
        let is_rtf_due = self.purpose == Purpose::Inspection && body.is_rtf_whole.is_none();
        if let Some(compressed) = item.properties.get(RTF_COMPRESSED).filter(|_| is_rtf_due) {
            let other = Body::of_rtf(compressed.bytes, &mut self.rtf_bytes_left);
            self.is_cut |= other.is_rtf_whole == Some(false);
            self.next(&multipart);
            self.body(&other);
        }
        if let Some((method, event)) = meeting::calendar(item, header) {
            self.next(&multipart);
            self.leaf(&format!("text/calendar; charset=utf-8; method={method}"), event.as_bytes());
        }
        attached.into_iter().for_each(|file| self.file(&multipart, file, "attachment", depth));
        let is_damaged = item.is_damaged || body.is_damaged || self.out.len() > VIEW_MAX_BYTES;
        self.is_cut |= is_damaged || body.is_rtf_whole == Some(false);
        if self.purpose == Purpose::Reading {
            if let Some(rtf) = &body.rtf {
                self.next(&multipart);
                self.leaf(&format!("application/rtf{}", disposition("attachment", "message.rtf")), rtf);
            }
            let is_empty = self.out.len() == start && cover.text.trim().is_empty() && depth == 0;
            let kind = if is_damaged { Some(DAMAGED) } else { kind_of(&item.class()) };
            if let Some(kind) = kind.or(is_empty.then_some(OTHER)) {
                self.keep(&multipart, item, kind, depth);
            }
        }
        if self.out.len() == start {
            self.next(&multipart);
            self.leaf("text/plain", b"");
        }
        self.end(&multipart);
    }

    fn body(&mut self, body: &Body) {
        let subtype = if body.is_html { "html" } else { "plain" };
        self.leaf(&format!("text/{subtype}; charset=utf-8"), body.text.as_bytes());
    }

    /// Offers an item as a file. The copies of attached items count against the limit of the view.
    fn keep(&mut self, multipart: &Multipart, item: &Item<'_>, kind: &str, depth: usize) {
        let Some(left) = self.bytes_left.checked_sub(if depth == 0 { 0 } else { item.stream.len() }) else {
            return;
        };
        self.bytes_left = left;
        self.next(multipart);
        let name = disposition("attachment", "winmail.dat");
        self.leaf(&format!("application/ms-tnef; {ITEM_PARAMETER}={kind}{name}"), item.stream);
    }

    fn file(&mut self, multipart: &Multipart, file: &Properties<'_>, kind: &str, depth: usize) {
        // A reader must not take the beginning of a file for the whole.
        let data = file.get(ATTACH_DATA).filter(|data| data.is_whole || self.purpose == Purpose::Inspection);
        let Some(data) = data.map(|data| data.bytes).filter(|_| self.out.len() <= VIEW_MAX_BYTES) else {
            return;
        };
        self.next(multipart);
        let long_name = file.line(&[ATTACH_LONG_FILENAME]);
        let name = long_name.or_else(|| file.line(&[ATTACH_FILENAME, DISPLAY_NAME])).unwrap_or_default();
        // A script or an archive can begin like TNEF, and Outlook opens it according to its name.
        let is_file = !name.is_empty() && file.get(ATTACH_DATA).is_some_and(|data| !data.is_object());
        if depth + 1 < DEPTH_MAX
            && (!is_file || self.purpose == Purpose::Reading)
            && let Some(item) = Item::read(data, &mut self.files_left)
        {
            let header = header_of(&item);
            self.text(&format!(
                "Content-Type: message/rfc822{}\r\n\r\n{header}",
                disposition("attachment", "")
            ));
            return self.item(&item, header.as_bytes(), &mut Cover::default(), depth + 1);
        }
        let mut fields = disposition(kind, &name);
        let id = file.line(&[ATTACH_CONTENT_ID]).filter(|id| is_token(id));
        fields.extend(id.map(|id| format!("\r\nContent-ID: <{id}>")));
        let tag =
            file.line(&[ATTACH_MIME_TAG]).filter(|tag| is_token(tag)).unwrap_or_default().to_lowercase();
        match tag.split_once('/') {
            _ if data.starts_with(&SIGNATURE) => {
                self.leaf(&format!("application/ms-tnef; {ITEM_PARAMETER}={OTHER}{fields}"), data);
            }
            // A clear-signed message is one attachment, which has its own header (MS-OXOSMIME §2.1).
            Some(("multipart", "signed")) if name.is_empty() || name.eq_ignore_ascii_case("smime.p7m") => {
                self.out.extend_from_slice(data);
            }
            Some(("message", "rfc822")) if name.is_empty() || name.ends_with(".eml") => {
                self.text(&format!("Content-Type: message/rfc822{fields}\r\n\r\n"));
                self.out.extend_from_slice(data);
            }
            // Composite types cannot have a transfer encoding.
            None | Some(("multipart" | "message" | "", _) | (_, "octet-stream" | "")) => {
                self.leaf(&format!("{}{fields}", media_type_of(data)), data);
            }
            Some(_) => self.leaf(&format!("{tag}{fields}"), data),
        }
    }
}

/// Outlook gives most files no type, but an embedded image needs one.
fn media_type_of(data: &[u8]) -> &'static str {
    match data {
        [0x89, b'P', b'N', b'G', ..] => "image/png",
        [0xff, 0xd8, 0xff, ..] => "image/jpeg",
        [b'G', b'I', b'F', b'8', ..] => "image/gif",
        [b'%', b'P', b'D', b'F', ..] => "application/pdf",
        _ => "application/octet-stream",
    }
}

/// The words of a mailbox. Within Exchange, a person may have no Internet address.
fn mailbox(properties: &Properties<'_>, names: &[Key], addresses: &[Key]) -> Vec<String> {
    let mut words = properties.line(names).map(|name| phrase(&name)).unwrap_or_default();
    let mut addresses = addresses.iter().filter_map(|key| properties.line(&[*key]));
    match addresses.find(|address| is_token(address) && address.contains('@')) {
        Some(address) => words.push(format!("<{address}>")),
        None if words.is_empty() => {}
        None => words.push("<unknown@unknown.invalid>".to_owned()),
    }
    words
}

/// The header of an attached item, without the empty line.
fn header_of(item: &Item<'_>) -> String {
    let properties = &item.properties;
    let mut to = Vec::<String>::new();
    let mut cc = Vec::new();
    for recipient in item.recipients() {
        let words = mailbox(&recipient, &[DISPLAY_NAME], &RECIPIENT_ADDRESSES);
        let list = match recipient.number(RECIPIENT_TYPE) {
            Some(1) => &mut to,
            Some(2) => &mut cc,
            _ => continue,
        };
        if let Some(last) = list.last_mut().filter(|_| !words.is_empty()) {
            last.push(',');
        }
        list.extend(words);
    }
    let fields = [
        ("From", mailbox(properties, &SENDER_NAMES, &SENDER_ADDRESSES)),
        ("To", to),
        ("Cc", cc),
        ("Subject", properties.line(&SUBJECTS).map(|subject| text_words(&subject)).unwrap_or_default()),
        ("Date", Vec::from_iter(properties.time(SUBMIT_TIME).and_then(|time| time.format(&Rfc2822).ok()))),
        ("MIME-Version", vec!["1.0".to_owned()]),
    ];
    fields
        .iter()
        .filter(|(_, words)| !words.is_empty())
        .map(|(name, words)| folded_field(name, words))
        .collect()
}
