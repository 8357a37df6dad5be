//! Encodes header fields and bodies of a new message.
//!
//! Invariant: no input can end a field early or add another one.

use super::header::{Address, Form, Group};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use bytes::Bytes;
use estafette_mime::encode::{WORD_MAX_BYTES, folded_field, is_plain, phrase, quoted, text_words};
use estafette_mime::{CrlfConverter, FIELD_MAX_BYTES, Scanner};
use serde_json::Value;
use time::format_description::well_known::Rfc2822;

/// The longest line of a body without transfer encoding.
const LINE_MAX_BYTES: usize = 998;
/// The bytes in one section of a parameter.
const SECTION_BYTES: usize = 39;
/// The bytes in one line of base64 (RFC 2045 §6.8).
const BASE64_LINE_BYTES: usize = 57;

/// Whether a text is one word without special characters (RFC 2045 §5.1).
pub(super) fn is_token(text: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_graphic() && !b"()<>@,;:\\\"/[]?=".contains(&byte);
    (1..=WORD_MAX_BYTES / 3).contains(&text.len()) && text.bytes().all(is_plain)
}

/// Splits a text between characters.
fn sections(mut text: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let (section, rest) = text.split_at_checked(text.floor_char_boundary(SECTION_BYTES))?;
        text = rest;
        Some(section).filter(|section| !section.is_empty())
    })
}

/// Puts a message ID, a URL or an address between angle brackets.
pub(super) fn in_brackets(text: &str) -> Option<String> {
    let is_safe =
        text.len() <= WORD_MAX_BYTES && !text.contains(|c: char| c.is_control() || "<>".contains(c));
    is_safe.then(|| format!("<{text}>"))
}

/// Joins the words of several items, with a comma after each item but the last.
fn listed(items: impl Iterator<Item = Option<Vec<String>>>) -> Option<Vec<String>> {
    let mut words: Vec<String> = Vec::new();
    for item in items {
        words.last_mut().into_iter().for_each(|last| last.push(','));
        words.extend(item?);
    }
    Some(words)
}

fn address_words(address: &Address) -> Option<Vec<String>> {
    let mut words = address.name.as_deref().filter(|name| !name.is_empty()).map(phrase).unwrap_or_default();
    // A draft may have an address that is not valid yet.
    let parsed = estafette_types::Address::parse(&address.email).ok().filter(|_| !address.email.is_ascii());
    let in_ascii = parsed.map(|parsed| format!("{}@{}", parsed.local, parsed.domain.to_ascii()));
    words.push(in_brackets(in_ascii.as_ref().unwrap_or(&address.email))?);
    Some(words)
}

fn group_words(group: &Group) -> Option<Vec<String>> {
    let members = listed(group.addresses.iter().map(address_words))?;
    let Some(name) = &group.name else { return Some(members) };
    Some([phrase(name), vec![":".to_owned()], members, vec![";".to_owned()]].concat())
}

fn raw_field(name: &str, value: &str) -> Option<String> {
    let field = format!("{name}:{value}");
    let is_line = |(index, line): (usize, &str)| {
        let is_continued = index == 0 || (line.starts_with([' ', '\t']) && !line.trim_ascii().is_empty());
        is_continued && line.len() <= LINE_MAX_BYTES && !line.contains(['\r', '\n', '\0'])
    };
    field.split("\r\n").enumerate().all(is_line).then(|| format!("{field}\r\n"))
}

/// Writes a field from a value in a parsed form; `None` if the value is invalid. An empty list yields
/// no field.
pub(super) fn field_of(name: &str, form: Form, value: Value) -> Option<String> {
    let words = match form {
        Form::Raw => return raw_field(name, value.as_str()?),
        // A list of words takes many times the memory of their text.
        Form::Text => {
            let text = value.as_str().filter(|text| text.len() <= FIELD_MAX_BYTES)?;
            return Some(folded_field(name, &text_words(text)));
        }
        Form::Date => vec![crate::date::parse(value.as_str()?)?.format(&Rfc2822).ok()?],
        Form::Addresses => {
            listed(serde_json::from_value::<Vec<Address>>(value).ok()?.iter().map(address_words))?
        }
        Form::GroupedAddresses => {
            let groups: Vec<Group> = serde_json::from_value(value).ok()?;
            listed(
                groups
                    .iter()
                    .filter(|group| group.name.is_some() || !group.addresses.is_empty())
                    .map(group_words),
            )?
        }
        Form::MessageIds => {
            value.as_array()?.iter().map(|id| in_brackets(id.as_str()?)).collect::<Option<_>>()?
        }
        Form::Urls => listed(value.as_array()?.iter().map(|url| Some(vec![in_brackets(url.as_str()?)?])))?,
    };
    Some(if words.is_empty() { String::new() } else { folded_field(name, &words) })
}

/// Writes a parameter of `Content-Type` or `Content-Disposition`, with the semicolon before it. A value
/// that is not plain ASCII is encoded by RFC 2231.
pub(super) fn parameter(name: &str, value: &str) -> String {
    if is_plain(value) && value.len() <= WORD_MAX_BYTES / 2 {
        return format!(";\r\n {name}={}", quoted(value));
    }
    let escape = |byte: u8| match byte.is_ascii_alphanumeric() || b"-._".contains(&byte) {
        true => char::from(byte).to_string(),
        false => format!("%{byte:02X}"),
    };
    let section = |(number, section): (usize, &str)| {
        let charset = if number == 0 { "utf-8''" } else { "" };
        format!(";\r\n {name}*{number}*={charset}{}", section.bytes().map(escape).collect::<String>())
    };
    sections(value).enumerate().map(section).collect()
}

/// Encodes a text body, and returns the name of the transfer encoding with it. A text in which a
/// boundary could occur is encoded, so that it cannot.
pub(super) fn body(text: &str, boundary_prefix: &str) -> (&'static str, Vec<u8>) {
    let text = text.replace("\r\n", "\n").replace('\r', "\n").replace('\n', "\r\n");
    let is_7bit = text.bytes().all(|byte| byte.is_ascii() && byte != 0)
        && text.lines().all(|line| line.len() <= LINE_MAX_BYTES)
        && !text.contains(boundary_prefix);
    if is_7bit {
        return ("7bit", text.into_bytes());
    }
    ("quoted-printable", encodify::qp::BODY.encode(text).into_bytes())
}

/// Encodes the content of a [`super::Piece::Blob`] while it is read.
pub struct PieceEncoder {
    /// `None` for base64.
    message: Option<Box<(CrlfConverter, Scanner)>>,
    pending: Vec<u8>,
}

impl PieceEncoder {
    /// Creates an encoder that converts a message to CRLF, or encodes anything else in base64.
    pub fn new(is_message: bool) -> PieceEncoder {
        let message = is_message.then(|| Box::new((CrlfConverter::default(), Scanner::new())));
        PieceEncoder { message, pending: Vec::new() }
    }

    /// Encodes the next chunk.
    pub fn push(&mut self, chunk: &Bytes) -> Bytes {
        if let Some((converter, scanner)) = self.message.as_deref_mut() {
            return converter.convert(chunk, scanner);
        }
        self.pending.extend_from_slice(chunk);
        let rest = self.pending.split_off(self.pending.len() - self.pending.len() % BASE64_LINE_BYTES);
        base64_lines(&std::mem::replace(&mut self.pending, rest))
    }

    /// Returns the rest of the output.
    pub fn finish(self) -> Bytes {
        base64_lines(&self.pending)
    }
}

fn base64_lines(bytes: &[u8]) -> Bytes {
    let mut lines = String::new();
    for line in bytes.chunks(BASE64_LINE_BYTES) {
        BASE64_STANDARD.encode_string(line, &mut lines);
        lines.push_str("\r\n");
    }
    lines.into()
}
