//! Converts a message into a form that SMTP can carry (RFC 5321 §4.5.3.1.6, RFC 6152 §3,
//! RFC 3030 §3).
//!
//! Invariants:
//! - The result has no NUL, no bare CR or LF, and no line of more than 998 bytes.
//! - A MIME part that cannot be sent is re-encoded, so its decoded content stays the same. Only
//!   text that has no transfer encoding, such as a header, is folded instead.
//! - Parts that can be sent keep their bytes.
//!
//! A conversion breaks existing DKIM signatures, so it happens only if the message could not be
//! sent otherwise. The module performs no I/O.

mod encode;
mod header;
mod survey;
#[cfg(test)]
mod tests;

pub use survey::{Survey, Surveying};

use estafette_mime::{Kind, Part, Structure, decode_body, field_values, fields};
use std::ops::Range;

/// The maximum length of a line in bytes, without its CRLF (RFC 5322 §2.1.1).
const LINE_MAX_BYTES: usize = 998;
const ENCODING: &str = "Content-Transfer-Encoding";

/// The restrictions of a server beyond those of SMTP itself.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Limits {
    /// The server lacks 8BITMIME.
    pub seven_bit: bool,
    /// The message was submitted with SMTPUTF8, which the server lacks.
    pub ascii_header: bool,
}

/// Converts a whole message. 8-bit data remains only where it has no encoded form, for example in
/// the local part of an address.
pub fn message(bytes: &[u8], limits: Limits) -> Vec<u8> {
    let structure = Structure::without_envelopes([bytes]);
    let mut converter = Converter { bytes, limits, done: 0, out: Vec::with_capacity(bytes.len()) };
    for part in structure.parts() {
        let parent = part.parent.and_then(|parent| structure.at(parent));
        converter.part(part, parent.is_none_or(|parent| parent.kind == Kind::Message));
    }
    converter.copy_until(bytes.len() as u64);
    let mut out = converter.out;
    if !out.is_empty() && !out.ends_with(b"\r\n") {
        out.extend_from_slice(b"\r\n");
    }
    out
}

struct Converter<'a> {
    bytes: &'a [u8],
    limits: Limits,
    /// The offset up to which `bytes` has been converted.
    done: u64,
    out: Vec<u8>,
}

impl<'a> Converter<'a> {
    fn slice(&self, range: Range<u64>) -> &'a [u8] {
        let at = |offset: u64| usize::try_from(offset).unwrap_or(usize::MAX);
        self.bytes.get(at(range.start)..at(range.end)).unwrap_or_default()
    }

    /// Copies text that has no transfer encoding: boundaries, preambles and epilogues.
    fn copy_until(&mut self, end: u64) {
        encode::folded(self.slice(self.done..end), &mut self.out);
        self.done = self.done.max(end);
    }

    /// Converts the header of a part, and its body if it is a leaf that must be re-encoded.
    /// `is_message` tells that the header is that of a top-level or encapsulated message.
    fn part(&mut self, part: &Part, is_message: bool) {
        let header = self.slice(part.header_range());
        let body = self.slice(part.body_range());
        if part.header_start < self.done || !header.ends_with(b"\n") {
            return;
        }
        self.copy_until(part.header_start);
        let declared = part.encoding.as_deref().unwrap_or(b"7bit").trim_ascii().to_ascii_lowercase();
        let encoded = (part.kind == Kind::Single).then(|| self.encoded(part, &declared, body)).flatten();
        let label = match (&encoded, &declared[..]) {
            (Some((label, _)), _) => Some(*label),
            (None, b"binary" | b"8bit") if self.limits.seven_bit => Some("7bit"),
            (None, b"binary") => Some("8bit"),
            (None, _) => None,
        };
        let is_ascii = self.limits.seven_bit || (self.limits.ascii_header && part.parent.is_none());
        let mut written = Vec::with_capacity(header.len());
        let mut end = 0;
        for field in fields(header) {
            written.extend_from_slice(header.get(end..field.raw.start).unwrap_or_default());
            end = field.raw.end;
            if label.is_none() || !field.is(ENCODING) {
                let ascii = is_ascii.then(|| header::to_ascii(&field)).flatten();
                written.extend_from_slice(ascii.as_ref().map_or(field.raw(), String::as_bytes));
            }
        }
        if let Some(label) = label {
            written.extend_from_slice(mime_fields(header, body, label, is_message).as_bytes());
        }
        written.extend_from_slice(header.get(end..).unwrap_or_default());
        encode::folded(&written, &mut self.out);
        self.done = part.body_start;
        if let Some((_, encoded)) = encoded {
            self.out.extend_from_slice(&encoded);
            self.done = part.body_end;
        }
    }

    /// Returns the new transfer encoding and the new body of a leaf. Returns `None` if the body can
    /// be sent as it is, or if its encoding is unknown.
    fn encoded(&self, part: &Part, declared: &[u8], body: &[u8]) -> Option<(&'static str, Vec<u8>)> {
        let survey = Survey::of(body);
        if !(survey.is_binary || (self.limits.seven_bit && survey.scanned.eight_bit)) {
            return None;
        }
        let decoded;
        let content = match declared {
            b"7bit" | b"8bit" | b"binary" => body,
            b"base64" | b"quoted-printable" => {
                decoded = decode_body(Some(declared), [body], usize::MAX);
                &decoded
            }
            _ => return None,
        };
        let is_text =
            [&b"text"[..], b"message"].iter().any(|text| part.media_type.eq_ignore_ascii_case(text));
        // Elsewhere, the line ending after the body belongs to the next boundary.
        let ends_message = part.body_end == self.bytes.len() as u64;
        Some(match is_text && declared != b"base64" {
            true => ("quoted-printable", encode::quoted_printable(content, ends_message)),
            false => ("base64", encode::base64_lines(content)),
        })
    }
}

/// Returns the header fields that declare a new transfer encoding. A message that was not MIME also
/// gets a version and a charset (RFC 1428 §3).
fn mime_fields(header: &[u8], body: &[u8], label: &str, is_message: bool) -> String {
    let lacks = |name: &str| field_values(header, name).next().is_none();
    let mut added = String::new();
    if is_message && lacks("MIME-Version") {
        added.push_str("MIME-Version: 1.0\r\n");
    }
    if label == "quoted-printable" && lacks("Content-Type") && !body.is_ascii() {
        let charset = if str::from_utf8(body).is_ok() { "utf-8" } else { "unknown-8bit" };
        added.push_str(&format!("Content-Type: text/plain; charset={charset}\r\n"));
    }
    format!("{added}{ENCODING}: {label}\r\n")
}
