//! The MIME entities of generated mail (RFC 2045, RFC 2046).

use super::field;
use bytes::Bytes;
use mail_builder::headers::content_type::ContentType;
use mail_builder::mime::MimePart;

/// The number of hexadecimal digits in a boundary.
const BOUNDARY_DIGITS: usize = 32;

/// A MIME entity: its `Content-` fields, an empty line and its content.
#[derive(Debug)]
#[must_use]
pub struct Part(Vec<Bytes>);

impl Part {
    /// Makes a `text/plain` part, with a transfer encoding if the text needs one.
    pub fn text(text: &str) -> Part {
        Part::typed_text("text/plain", &[], text)
    }

    /// Makes a text part with a media type and its parameters. The charset is added.
    pub fn typed_text(media_type: &str, parameters: &[(&str, &str)], text: &str) -> Part {
        let typed = parameters
            .iter()
            .fold(ContentType::new(media_type), |of, (name, value)| of.attribute(*name, *value));
        Part::encoded(MimePart::new(typed.attribute("charset", "utf-8"), text))
    }

    /// Makes a `text/plain` part that is legible without a MIME decoder. A line must not exceed 998
    /// bytes (RFC 5322 §2.1.1).
    pub fn unencoded_text(text: &str) -> Part {
        let text: String = text.lines().flat_map(|line| [line, "\r\n"]).collect();
        Part::unencoded("text/plain; charset=utf-8", vec![text.into()])
    }

    /// Makes a part of content with CRLF line endings that must stay as it is, such as a message.
    pub fn unencoded(content_type: &str, mut content: Vec<Bytes>) -> Part {
        let encoding = if content.iter().all(|piece| piece.is_ascii()) { "7bit" } else { "8bit" };
        let header = field("Content-Type", content_type) + &field("Content-Transfer-Encoding", encoding);
        content.retain(|piece| !piece.is_empty());
        content.insert(0, (header + "\r\n").into());
        Part(content)
    }

    /// Makes a part of arbitrary bytes. With a `name`, the part is an attachment.
    pub fn file(media_type: &str, name: Option<&str>, content: &[u8]) -> Part {
        let part = MimePart::new(media_type, content);
        Part::encoded(match name {
            Some(name) => part.attachment(name),
            None => part,
        })
    }

    /// Joins parts. The boundary is a hash of the parts, which therefore cannot contain it.
    pub fn multipart(content_type: &str, parts: Vec<Part>) -> Part {
        let mut hasher = blake3::Hasher::new();
        parts.iter().flat_map(|part| &part.0).for_each(|piece| _ = hasher.update(piece));
        let boundary = format!("=_{:.BOUNDARY_DIGITS$}", hasher.finalize().to_hex().as_str());
        let mut pieces =
            vec![field("Content-Type", &format!("{content_type}; boundary=\"{boundary}\"")).into()];
        // The CRLF before the first boundary is also the empty line that ends the header.
        for part in parts {
            pieces.push(format!("\r\n--{boundary}\r\n").into());
            pieces.extend(part.0);
        }
        pieces.push(format!("\r\n--{boundary}--\r\n").into());
        Part(pieces)
    }

    /// Makes a `multipart/mixed` of `text` and a message that is not at hand. Returns the entity up to that
    /// message, and the bytes after it. `digest` is a hash of the message, and `encoding` describes it.
    pub(crate) fn around_message(text: Part, digest: &[u8], encoding: &str) -> (Part, Bytes) {
        // With a field after the type, piler does not index the body of a message that has no type itself.
        let header = field("Content-Transfer-Encoding", encoding) + &field("Content-Type", "message/rfc822");
        // The digest stands in for the message, so that the message cannot contain the boundary either.
        let attachment = Part(vec![(header + "\r\n").into(), Bytes::copy_from_slice(digest)]);
        let mut whole = Part::multipart("multipart/mixed", vec![text, attachment]);
        let end = whole.0.pop().unwrap_or_default();
        whole.0.pop();
        (whole.field("Content-Transfer-Encoding", encoding), end)
    }

    /// Takes a user's MIME entity without the fields other than `Content-` (RFC 2045 §3). Returns
    /// `None` if no field remains.
    pub(crate) fn parse(text: &str) -> Option<Part> {
        let (header, body) = text.split_once("\r\n\r\n")?;
        let header = format!("{header}\r\n");
        let fields = estafette_mime::fields(header.as_bytes());
        let is_own = |name: &[u8]| name.get(..8).is_some_and(|start| start.eq_ignore_ascii_case(b"content-"));
        let own =
            fields.filter(|field| is_own(field.name())).map(|field| String::from_utf8_lossy(field.raw()));
        let own: String = own.collect();
        (!own.is_empty()).then(|| Part(vec![format!("{own}\r\n{body}").into()]))
    }

    /// Adds a field, which is folded at spaces and never encoded.
    pub fn field(mut self, name: &str, value: &str) -> Part {
        self.0.insert(0, field(name, value).into());
        self
    }

    pub(crate) fn into_pieces(self) -> Vec<Bytes> {
        self.0
    }

    fn encoded(part: MimePart<'_>) -> Part {
        let mut bytes = Vec::new();
        part.write_part(&mut bytes);
        Part(vec![bytes.into()])
    }
}
