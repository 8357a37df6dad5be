//! The MIME tree of a message, stored as a flat list in preorder.

use crate::{Envelope, NESTING_MAX, PARTS_MAX};
use bytes::Bytes;
use std::ops::{Deref, Range};
use std::sync::OnceLock;

/// The maximum size in bytes of a formatted envelope that is cached. Most envelopes are smaller.
pub const PRINTED_MAX_BYTES: usize = 512;

/// The MIME structure of a message. Parts are in message order, so a parent precedes its children.
/// The first part is the message itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Structure {
    pub(crate) parts: Vec<Part>,
    pub(crate) header: HeaderBlock,
    pub(crate) printed: Printed,
}

/// A cache of the formatted envelope. It is derived data, so all values compare equal.
#[derive(Clone, Debug, Default)]
pub(crate) struct Printed(OnceLock<Bytes>);

impl PartialEq for Printed {
    fn eq(&self, _: &Printed) -> bool {
        true
    }
}

impl Eq for Printed {}

/// The header block of a message, with the empty line that ends it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HeaderBlock {
    /// The block is stored in the structure.
    Kept(Bytes),
    /// The block is not stored and must be read from the message, usually because it exceeds
    /// [`crate::HEADER_KEPT_MAX_BYTES`].
    InMessage,
}

/// The structural type of a part.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A leaf part, such as text or an image.
    Single,
    /// A `multipart/*` part. It can lack children; see [`PartRef::is_undivided`].
    Multipart,
    /// A `message/rfc822` or `message/global` part. Its only child is the encapsulated message.
    Message,
}

/// How a reader treats `message/global` parts (RFC 6532 §3.7).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Global {
    /// As a leaf, like any attachment. IMAP4rev1 requires this (RFC 3501 §9, `media-message`).
    Opaque,
    /// As an encapsulated message, like `message/rfc822`. IMAP4rev2 requires this (RFC 9051 §9).
    Message,
}

/// A part. Offsets count bytes from the start of the message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Part {
    /// The structural type of a part.
    pub kind: Kind,
    /// The index of the parent part, or `None` for the top-level message.
    pub parent: Option<u32>,
    /// The index after the last descendant of this part.
    pub subtree_end: u32,
    /// The offset of the header.
    pub header_start: u64,
    /// The offset of the body, after the empty line.
    pub body_start: u64,
    /// The end offset of the body. It excludes the line ending before the next boundary.
    pub body_end: u64,
    /// Line feeds in the body.
    pub lines: u64,
    /// The media type as written, such as `image`. The default is `text`.
    pub media_type: Bytes,
    /// The subtype as written, such as `plain`.
    pub subtype: Bytes,
    /// The `Content-Type` parameters, unquoted. RFC 2231 escapes are not decoded.
    pub parameters: Vec<Parameter>,
    /// `Content-ID`.
    pub id: Option<Bytes>,
    /// `Content-Description`.
    pub description: Option<Bytes>,
    /// `Content-Transfer-Encoding`; `None` is shown as `7bit`.
    pub encoding: Option<Bytes>,
    /// `Content-MD5`.
    pub md5: Option<Bytes>,
    /// `Content-Disposition`.
    pub disposition: Option<Disposition>,
    /// The tags of `Content-Language`.
    pub language: Vec<Bytes>,
    /// `Content-Location`.
    pub location: Option<Bytes>,
    /// The envelope of a top-level or encapsulated message. `None` for other parts.
    pub envelope: Option<Box<Envelope>>,
}

/// `name=value` of a Content-Type or Content-Disposition field.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Parameter {
    /// The name in its original case.
    pub name: Bytes,
    /// The value, unquoted.
    pub value: Bytes,
}

/// Content-Disposition (RFC 2183).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Disposition {
    /// `inline`, `attachment`, …, as written.
    pub kind: Bytes,
    /// Its parameters.
    pub parameters: Vec<Parameter>,
}

impl Part {
    /// Returns the byte range of the header and its empty line (`BODY[n.MIME]` or `HEADER` in
    /// IMAP).
    pub fn header_range(&self) -> Range<u64> {
        self.header_start..self.body_start
    }

    /// Returns the byte range of the body (`BODY[n]` in IMAP).
    pub fn body_range(&self) -> Range<u64> {
        self.body_start..self.body_end
    }

    /// The size of the body in bytes, as stored.
    pub fn octets(&self) -> u64 {
        self.body_end.saturating_sub(self.body_start)
    }

    fn list_bytes(&self) -> usize {
        let disposition = self.disposition.as_ref().map_or(0, |d| list_bytes(&d.parameters));
        let envelope = self.envelope.as_ref().map_or(0, |e| {
            let lists = [&e.from, &e.sender, &e.reply_to, &e.to, &e.cc, &e.bcc];
            lists.into_iter().map(list_bytes).sum::<usize>() + size_of::<Envelope>()
        });
        list_bytes(&self.parameters) + list_bytes(&self.language) + disposition + envelope
    }

    /// Returns the value of a `Content-Type` parameter. The name is compared ignoring case.
    pub fn parameter(&self, name: &str) -> Option<&Bytes> {
        self.parameters.iter().find(|p| p.name.eq_ignore_ascii_case(name.as_bytes())).map(|p| &p.value)
    }
}

/// A reference to a part that can also navigate its structure. It dereferences to [`Part`].
#[derive(Clone, Copy, Debug)]
pub struct PartRef<'a> {
    structure: &'a Structure,
    part: &'a Part,
    index: u32,
}

impl Deref for PartRef<'_> {
    type Target = Part;
    fn deref(&self) -> &Part {
        self.part
    }
}

impl<'a> PartRef<'a> {
    /// Returns the index of the part in [`Structure::parts`].
    pub fn index(&self) -> u32 {
        self.index
    }

    /// Returns the part with the lifetime of the structure.
    pub fn part(&self) -> &'a Part {
        self.part
    }

    /// The message that a part of [`Kind::Message`] holds.
    pub fn message(&self) -> Option<PartRef<'a>> {
        self.children().next().filter(|_| self.part.kind == Kind::Message)
    }

    /// Like [`PartRef::message`], but `None` for a `message/global` part that is opaque.
    pub fn message_with(&self, global: Global) -> Option<PartRef<'a>> {
        self.message().filter(|_| global == Global::Message || !self.subtype.eq_ignore_ascii_case(b"global"))
    }

    /// Whether this is a multipart without parts, usually because its boundary never occurs.
    /// Readers treat its whole body as one `text/plain` part, so that no text is hidden.
    pub fn is_undivided(&self) -> bool {
        self.kind == Kind::Multipart && self.children().next().is_none()
    }

    /// Returns the direct children in order.
    pub fn children(&self) -> impl Iterator<Item = PartRef<'a>> + use<'a> {
        let structure = self.structure;
        let end = self.part.subtree_end;
        let mut next = self.index.saturating_add(1);
        std::iter::from_fn(move || {
            let child = (next < end).then(|| structure.at(next)).flatten()?;
            next = child.subtree_end.max(next.saturating_add(1));
            Some(child)
        })
    }
}

impl Structure {
    /// All parts in the order of their headers.
    pub fn parts(&self) -> &[Part] {
        &self.parts
    }

    /// Like [`Structure::parts`], but each part can navigate the structure.
    pub fn part_refs(&self) -> impl Iterator<Item = PartRef<'_>> {
        self.parts.iter().zip(0..).map(|(part, index)| PartRef { structure: self, part, index })
    }

    /// Returns the part at `index` in [`Structure::parts`].
    pub fn at(&self, index: u32) -> Option<PartRef<'_>> {
        let part = self.parts.get(usize::try_from(index).ok()?)?;
        Some(PartRef { structure: self, part, index })
    }

    /// Returns whether [`PARTS_MAX`] or [`NESTING_MAX`] was reached, so that parts may be missing.
    pub fn is_full(&self) -> bool {
        let mut depths: Vec<usize> = Vec::new();
        // The nesting limit cannot be reached with fewer than `NESTING_MAX` parts.
        for part in self.parts.iter().filter(|_| self.parts.len() >= NESTING_MAX) {
            let around = part.parent.and_then(|parent| depths.get(usize::try_from(parent).ok()?));
            depths.push(around.map_or(1, |depth| depth + 1));
        }
        self.parts.len() >= PARTS_MAX || depths.iter().any(|depth| *depth >= NESTING_MAX)
    }

    /// Returns the top-level message. The result is always `Some`.
    pub fn root(&self) -> Option<PartRef<'_>> {
        self.at(0)
    }

    /// Resolves an IMAP part specifier (RFC 9051 §6.4.5.1). An empty list selects the whole
    /// message. Part 1 of a message that is not multipart is its body. Numbering continues into
    /// encapsulated messages, whose header and text are available through [`PartRef::message`].
    pub fn section(&self, numbers: &[u32]) -> Option<PartRef<'_>> {
        self.section_with(numbers, Global::Message)
    }

    /// Like [`Structure::section`], but numbering stops at `message/global` parts that are opaque.
    pub fn section_with(&self, numbers: &[u32], global: Global) -> Option<PartRef<'_>> {
        let mut part = self.root()?;
        // The multipart or message that the next number refers to.
        let mut within = Some(part);
        for &number in numbers {
            let holder = within?;
            let place = usize::try_from(number.checked_sub(1)?).ok()?;
            part = match holder.kind {
                Kind::Multipart => holder.children().nth(place)?,
                Kind::Single | Kind::Message if place == 0 => holder,
                Kind::Single | Kind::Message => return None,
            };
            within = match part.kind {
                Kind::Multipart => Some(part),
                Kind::Message => part.message_with(global),
                Kind::Single => None,
            };
        }
        Some(part)
    }

    /// The raw header block of the message.
    pub fn header(&self) -> &HeaderBlock {
        &self.header
    }

    /// The envelope of the message itself.
    pub fn envelope(&self) -> Option<&Envelope> {
        self.parts.first()?.envelope.as_deref()
    }

    /// Returns the formatted envelope, if [`Structure::keep_printed`] has cached it.
    pub fn printed(&self) -> Option<&Bytes> {
        self.printed.0.get()
    }

    /// Caches the formatted envelope, unless it exceeds [`PRINTED_MAX_BYTES`] or is already cached.
    pub fn keep_printed(&self, text: &[u8]) {
        if text.len() <= PRINTED_MAX_BYTES {
            self.printed.0.get_or_init(|| Bytes::copy_from_slice(text));
        }
    }

    /// Returns the heap size of the lists in bytes. Strings are excluded, because in a decoded
    /// structure they are slices of the encoded buffer.
    pub fn list_bytes(&self) -> usize {
        self.parts.iter().map(Part::list_bytes).sum::<usize>() + list_bytes(&self.parts)
    }

    /// The size of the whole message in bytes, as stored.
    pub fn octets(&self) -> u64 {
        self.parts.first().map_or(0, |root| root.body_end)
    }
}

fn list_bytes<T>(list: &Vec<T>) -> usize {
    list.capacity() * size_of::<T>()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn section(structure: &Structure, numbers: &[u32]) -> Option<String> {
        let part = structure.section(numbers)?;
        Some(format!(
            "{}/{}",
            String::from_utf8_lossy(&part.media_type),
            String::from_utf8_lossy(&part.subtype)
        ))
    }

    #[test]
    fn numbers_of_a_single_message() {
        let structure = Structure::of([b"Subject: x\r\n\r\nbody\r\n"]);
        assert_eq!(structure.section(&[1]).map(|p| p.body_range()), Some(14..20));
        for numbers in [&[0][..], &[2], &[1, 1], &[u32::MAX]] {
            assert_eq!(section(&structure, numbers), None, "{numbers:?}");
        }
    }

    /// The limit keeps a structure from outgrowing the size that a cache has accounted for.
    #[test]
    fn printed_envelope_is_cached_up_to_a_limit() {
        let structure = Structure::of([b"Subject: x\r\n\r\nbody\r\n"]);
        structure.keep_printed(&[b'x'; PRINTED_MAX_BYTES + 1]);
        assert_eq!(structure.printed(), None);
        structure.keep_printed(&[b'x'; PRINTED_MAX_BYTES]);
        assert_eq!(structure.printed().map(Bytes::len), Some(PRINTED_MAX_BYTES));
        structure.keep_printed(b"another");
        assert_eq!(structure.printed().map(Bytes::len), Some(PRINTED_MAX_BYTES));
    }

    /// The tree of the example in RFC 9051 §6.4.5.1.
    #[test]
    fn numbers_of_rfc_9051() {
        let inner = "Content-Type: multipart/mixed; boundary=i\r\n\r\n--i\r\nContent-Type: text/plain\r\n\r\n\
            a\r\n--i\r\nContent-Type: application/octet-stream\r\n\r\nb\r\n--i--\r\n";
        let message = format!(
            "Content-Type: multipart/mixed; boundary=o\r\n\r\n--o\r\nContent-Type: text/plain\r\n\r\n1\r\n--o\r\n\
             Content-Type: message/rfc822\r\n\r\n{inner}\r\n--o\r\nContent-Type: message/rfc822\r\n\r\n\
             Subject: s\r\n\r\nx\r\n--o\r\n{inner}\r\n--o--\r\n"
        );
        let structure = Structure::of([message.as_bytes()]);
        let expected: [(&[u32], Option<&str>); 11] = [
            (&[], Some("multipart/mixed")),
            (&[1], Some("text/plain")),
            (&[1, 1], None),
            (&[2], Some("message/rfc822")),
            (&[2, 1], Some("text/plain")),
            (&[2, 2], Some("application/octet-stream")),
            (&[2, 2, 1], None),
            (&[3, 1], Some("text/plain")),
            (&[3, 2], None),
            (&[4], Some("multipart/mixed")),
            (&[4, 2], Some("application/octet-stream")),
        ];
        for (numbers, name) in expected {
            assert_eq!(section(&structure, numbers).as_deref(), name, "{numbers:?}");
        }
        let within = structure.section(&[2]).and_then(|p| p.message());
        assert_eq!(within.map(|p| p.kind), Some(Kind::Multipart));
    }

    #[test]
    fn a_message_that_is_all_a_message() {
        let structure = Structure::of([b"Content-Type: message/rfc822\r\n\r\nSubject: in\r\n\r\nbody"]);
        assert_eq!(section(&structure, &[1]).as_deref(), Some("message/rfc822"));
        assert_eq!(section(&structure, &[1, 1]).as_deref(), Some("text/plain"));
        assert_eq!(structure.section(&[1, 1]).map(|p| p.octets()), Some(4));
        assert_eq!(section(&structure, &[1, 1, 1]), None);
    }
}
