//! Sorts the parts of a message into `textBody`, `htmlBody` and `attachments` (RFC 8621 §4.1.4).

use super::unwrapped::is_protection;
use estafette_mime::{Kind, PartRef, Structure};

/// The longest file name, in bytes.
const NAME_MAX_BYTES: usize = 1024;

pub(super) fn lower(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).to_ascii_lowercase()
}

/// Whether a part has `subParts`. A multipart without parts is shown as text.
pub(super) fn is_multipart(part: PartRef<'_>) -> bool {
    part.kind == Kind::Multipart && !part.is_undivided()
}

pub(super) fn media_type(part: PartRef<'_>) -> String {
    if part.is_undivided() {
        return "text/plain".to_owned();
    }
    format!("{}/{}", lower(&part.media_type), lower(&part.subtype))
}

pub(super) fn name(part: PartRef<'_>) -> Option<String> {
    part.file_names(NAME_MAX_BYTES).into_iter().find(|name| !name.is_empty())
}

pub(super) fn disposition(part: PartRef<'_>) -> Option<String> {
    part.disposition.as_ref().map(|disposition| lower(&disposition.kind))
}

/// The three lists of leaf parts.
#[derive(Default)]
pub(super) struct Lists<'a> {
    pub(super) text: Vec<PartRef<'a>>,
    pub(super) html: Vec<PartRef<'a>>,
    pub(super) attachments: Vec<PartRef<'a>>,
}

/// Where a list of parts stands, and which bodies it can add to.
#[derive(Clone, Copy)]
struct Place {
    in_alternative: bool,
    to_text: bool,
    to_html: bool,
}

impl<'a> Lists<'a> {
    pub(super) fn of(structure: &'a Structure) -> Lists<'a> {
        let mut lists = Lists::default();
        let place = Place { in_alternative: false, to_text: true, to_html: true };
        lists.add(structure.root().into_iter().collect(), "multipart/mixed", place);
        lists
    }

    /// The algorithm of the RFC. The structure limits the depth of the recursion.
    fn add(&mut self, parts: Vec<PartRef<'a>>, parent: &str, mut place: Place) {
        let text_before = self.text.len();
        let html_before = self.html.len();
        let is_alternative = parent == "multipart/alternative";
        for (index, part) in parts.into_iter().enumerate() {
            let kind = media_type(part);
            let is_text = kind == "text/plain";
            let is_html = kind == "text/html";
            let is_media = ["image/", "audio/", "video/"].iter().any(|prefix| kind.starts_with(prefix));
            let is_inline = disposition(part).as_deref() != Some("attachment")
                && (is_text || is_html || is_media)
                && (index == 0 || (parent != "multipart/related" && (is_media || name(part).is_none())));
            if is_multipart(part) {
                let in_alternative = place.in_alternative || kind == "multipart/alternative";
                self.add(part.children().collect(), &kind, Place { in_alternative, ..place });
            } else if !is_inline || (is_alternative && is_media) {
                self.attachments.push(part);
            } else if is_alternative {
                self.text.extend((is_text && place.to_text).then_some(part));
                self.html.extend((is_html && place.to_html).then_some(part));
            } else {
                place.to_html &= !(place.in_alternative && is_text);
                place.to_text &= !(place.in_alternative && is_html);
                self.text.extend(place.to_text.then_some(part));
                self.html.extend(place.to_html.then_some(part));
                // The RFC would drop a text that belongs to neither body.
                let is_missed =
                    !(place.to_text || place.to_html) || (is_media && place.to_text != place.to_html);
                self.attachments.extend(is_missed.then_some(part));
            }
        }
        if is_alternative && place.to_text && place.to_html {
            if self.text.len() == text_before {
                self.text.extend(self.html.iter().skip(html_before));
            } else if self.html.len() == html_before {
                self.html.extend(self.text.iter().skip(text_before));
            }
        }
    }

    /// Images that an HTML body can embed, signatures and encrypted bodies do not count.
    pub(super) fn has_attachment(&self, structure: &Structure) -> bool {
        self.attachments.iter().any(|part| match disposition(*part).as_deref() {
            _ if part.subtype.ends_with(b"-signature") || is_protection(structure, *part) => false,
            Some("attachment") => true,
            _ if part.media_type.eq_ignore_ascii_case(b"image") && part.id.is_some() => false,
            // Apple Mail marks documents as inline.
            Some("inline") => name(*part).is_some(),
            _ => true,
        })
    }
}
