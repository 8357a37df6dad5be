//! Converts the properties of a new Email object into a message (RFC 8621 §4.6).
//!
//! The result names the blobs to attach, so that their content can be streamed.

use super::encode::{self, field_of, in_brackets, is_token, parameter};
use super::header::{Form, Property};
use crate::{Error, Fields, Object};
use estafette_mime::encode::folded_field;
use serde::Deserialize;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// The most parts of a new message.
const PARTS_MAX: usize = 1000;
/// The longest file name, in bytes.
const NAME_MAX_BYTES: usize = 1024;
/// The longest `Content-Type` that a client gives as a header property, in bytes.
const TYPE_MAX_BYTES: usize = 512;
/// The beginning of every boundary. It cannot occur in base64 or in quoted-printable text.
const BOUNDARY_PREFIX: &str = "=_part";

/// A run of bytes of a new message.
#[derive(Debug, PartialEq, Eq)]
pub enum Piece {
    /// These bytes.
    Text(Vec<u8>),
    /// The content of a blob, as [`super::PieceEncoder`] encodes it.
    Blob {
        /// The ID that the client gave.
        id: String,
        /// Whether it is attached as a message, which base64 must not encode (RFC 2046 §5.2.1).
        is_message: bool,
    },
}

/// What the server contributes to a new message.
#[derive(Debug)]
pub struct Draft<'a> {
    /// The time for a missing `Date`, in ms since 1970.
    pub now_ms: u64,
    /// A random number for a missing `Message-ID`, and for the boundaries.
    pub random: u128,
    /// The domain of a missing `Message-ID`.
    pub hostname: &'a str,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct BodyValue {
    value: String,
    is_encoding_problem: Option<bool>,
    is_truncated: Option<bool>,
}

/// The fields of a header, each of which may come from only one property.
#[derive(Default)]
struct Header {
    names: BTreeSet<String>,
    text: String,
}

impl Header {
    fn has(&self, name: &str) -> bool {
        self.names.contains(&name.to_ascii_lowercase())
    }

    /// Adds the fields with one name; `None` stands for an invalid value.
    fn add(&mut self, property: &str, name: &str, fields: Option<String>) -> Result<(), Error> {
        let fields = fields.ok_or_else(|| Error::property(property, "the value is invalid"))?;
        if !fields.is_empty() && !self.names.insert(name.to_ascii_lowercase()) {
            return Err(Error::property(property, format!("another property also sets {name}")));
        }
        self.text.push_str(&fields);
        Ok(())
    }

    /// Adds the header properties of an email or a part, and rejects all other properties.
    fn add_all(&mut self, properties: Object, is_part: bool) -> Result<(), Error> {
        for (key, value) in properties.into_iter().filter(|(_, value)| !value.is_null()) {
            let property = if is_part { Property::of_part(&key) } else { Property::of_email(&key) };
            let forbidden = if is_part { "content-transfer-encoding" } else { "content-" };
            let property =
                property.filter(|property| !property.name.to_ascii_lowercase().starts_with(forbidden));
            let Property { name, form, all } =
                property.ok_or_else(|| Error::property(&key, "unknown, or cannot be set"))?;
            let fields = match value {
                Value::Array(values) if all => {
                    values.into_iter().map(|one| field_of(name, form, one)).collect()
                }
                value => field_of(name, form, value).filter(|_| !all),
            };
            self.add(&key, name, fields)?;
        }
        Ok(())
    }
}

enum Content {
    Value(String),
    Blob(String),
    Parts(Vec<Part>),
}

/// An `EmailBodyPart` that a client has given.
struct Part {
    media_type: String,
    /// The value of a `Content-Type` that the client gave as a header property, with its parameters.
    raw_type: Option<String>,
    charset: Option<String>,
    name: Option<String>,
    disposition: Option<String>,
    cid: Option<String>,
    language: Vec<String>,
    location: Option<String>,
    headers: Object,
    content: Content,
}

fn token(fields: &mut Fields, name: &str) -> Result<Option<String>, Error> {
    match fields.take::<String>(name)? {
        Some(text) if !is_token(&text) => Err(Error::property(name, "expected one word")),
        text => Ok(text),
    }
}

/// Removes the property that sets `Content-Type`, and returns the value of the field.
fn take_raw_type(headers: &mut Object) -> Result<Option<String>, Error> {
    let is_type =
        |key: &&String| Property::of_part(key).is_some_and(|p| p.name.eq_ignore_ascii_case("content-type"));
    let Some((key, value)) = headers.keys().find(is_type).cloned().and_then(|key| headers.remove_entry(&key))
    else {
        return Ok(None);
    };
    // The server may add parameters to the last line.
    let is_valid = |text: &&str| {
        text.len() <= TYPE_MAX_BYTES && field_of("Content-Type", Form::Raw, (*text).into()).is_some()
    };
    match value.as_str().filter(is_valid) {
        None if !value.is_null() => Err(Error::property(&key, "the value is invalid")),
        text => Ok(text.map(|text| text.trim_matches([' ', '\t', '\r', '\n', ';']).to_owned())),
    }
}

impl Part {
    fn multipart(subtype: &str, parts: Vec<Part>) -> Part {
        Part {
            media_type: format!("multipart/{subtype}"),
            raw_type: None,
            charset: None,
            name: None,
            disposition: None,
            cid: None,
            language: Vec::new(),
            location: None,
            headers: Object::new(),
            content: Content::Parts(parts),
        }
    }

    /// Groups parts, unless there is at most one.
    fn group(subtype: &str, mut parts: Vec<Part>) -> Option<Part> {
        if parts.len() > 1 { Some(Part::multipart(subtype, parts)) } else { parts.pop() }
    }

    /// `leaf_type` applies to a part without `type` and `subParts`.
    fn parse(part: Object, leaf_type: Option<&str>) -> Result<Part, Error> {
        let mut fields = Fields::properties(part);
        let children: Option<Vec<Object>> = fields.take("subParts")?;
        let (content, implicit) = match (fields.take("partId")?, fields.take("blobId")?, children) {
            (Some(id), None, None) => (Content::Value(id), leaf_type.unwrap_or("text/plain")),
            (None, Some(id), None) => (Content::Blob(id), leaf_type.unwrap_or("application/octet-stream")),
            (None, None, Some(parts)) if !parts.is_empty() => {
                let parts = parts.into_iter().map(|part| Part::parse(part, None));
                (Content::Parts(parts.collect::<Result<_, _>>()?), "multipart/mixed")
            }
            _ => return Err(Error::property("partId", "a part needs one of partId, blobId and subParts")),
        };
        fields.take::<u64>("size")?;
        let given: Option<String> = fields.take("type")?;
        let mut part = Part {
            charset: token(&mut fields, "charset")?,
            name: fields.take::<String>("name")?.filter(|name| !name.is_empty()),
            disposition: token(&mut fields, "disposition")?,
            cid: fields.take("cid")?,
            language: fields.or_default("language")?,
            location: fields.take("location")?,
            headers: fields.rest(),
            content,
            ..Part::multipart("", Vec::new())
        };
        part.raw_type = take_raw_type(&mut part.headers)?;
        let named = part.raw_type.as_deref().or(given.as_deref()).unwrap_or(implicit);
        part.media_type = named.split(';').next().unwrap_or_default().trim().to_ascii_lowercase();
        let is_type =
            part.media_type.split_once('/').is_some_and(|(main, sub)| is_token(main) && is_token(sub));
        if !is_type || part.media_type.starts_with("multipart/") != matches!(part.content, Content::Parts(_))
        {
            return Err(Error::property("type", "invalid, or does not agree with subParts"));
        }
        if part.name.as_ref().is_some_and(|name| name.len() > NAME_MAX_BYTES) {
            return Err(Error::property("name", format!("at most {NAME_MAX_BYTES} bytes are allowed")));
        }
        Ok(part)
    }

    /// Reads `textBody` or `htmlBody`.
    fn body(fields: &mut Fields, property: &str, media_type: &str) -> Result<Option<Part>, Error> {
        let mut parts: Vec<Object> = fields.or_default(property)?;
        let part = parts.pop().map(|part| Part::parse(part, Some(media_type))).transpose()?;
        if !parts.is_empty() || part.as_ref().is_some_and(|part| part.media_type != media_type) {
            return Err(Error::property(property, format!("expected one part of the type {media_type}")));
        }
        Ok(part)
    }

    /// Reads `bodyStructure`, or builds the structure from the three lists.
    fn root(fields: &mut Fields) -> Result<Option<Part>, Error> {
        let text = Part::body(fields, "textBody", "text/plain")?;
        let html = Part::body(fields, "htmlBody", "text/html")?;
        let attachments: Vec<Object> = fields.or_default("attachments")?;
        if let Some(structure) = fields.take("bodyStructure")? {
            if text.is_some() || html.is_some() || !attachments.is_empty() {
                return Err(Error::property("bodyStructure", "excludes textBody, htmlBody and attachments"));
            }
            return Part::parse(structure, None).map(Some);
        }
        let mut related = Vec::from_iter(html);
        let mut mixed = Vec::new();
        for attachment in attachments {
            let mut part = Part::parse(attachment, None)?;
            if !related.is_empty() && part.cid.is_some() && part.disposition.as_deref() != Some("attachment")
            {
                related.push(part);
            } else {
                let is_given =
                    part.headers.keys().any(|key| key.to_ascii_lowercase().contains(":content-disposition"));
                part.disposition = part.disposition.or_else(|| (!is_given).then(|| "attachment".to_owned()));
                mixed.push(part);
            }
        }
        let body =
            Part::group("alternative", text.into_iter().chain(Part::group("related", related)).collect());
        Ok(match mixed.is_empty() {
            true => body,
            false => Some(Part::multipart("mixed", body.into_iter().chain(mixed).collect())),
        })
    }

    /// Adds all fields but `Content-Transfer-Encoding`. `extra` are the server's parameters of the type.
    fn describe(&mut self, header: &mut Header, extra: &str) -> Result<(), Error> {
        let named = |name: &str| self.name.as_ref().map(|value| parameter(name, value)).unwrap_or_default();
        let media_type = self.raw_type.as_ref().unwrap_or(&self.media_type);
        let content_type = format!("Content-Type: {media_type}{extra}{}\r\n", named("name"));
        header.add("type", "Content-Type", Some(content_type))?;
        if let Some(disposition) = &self.disposition {
            let field = format!("Content-Disposition: {disposition}{}\r\n", named("filename"));
            header.add("disposition", "Content-Disposition", Some(field))?;
        }
        if let Some(cid) = &self.cid {
            header.add("cid", "Content-ID", in_brackets(cid).map(|id| folded_field("Content-ID", &[id])))?;
        }
        if !self.language.is_empty() {
            let field =
                field_of("Content-Language", Form::Raw, format!(" {}", self.language.join(", ")).into());
            header.add(
                "language",
                "Content-Language",
                field.filter(|_| self.language.iter().all(|tag| is_token(tag))),
            )?;
        }
        if let Some(location) = &self.location {
            let field = field_of("Content-Location", Form::Raw, format!(" {location}").into());
            header.add("location", "Content-Location", field)?;
        }
        header.add_all(std::mem::take(&mut self.headers), true)
    }
}

struct Writer<'a> {
    draft: &'a Draft<'a>,
    /// Each value is removed by the part that uses it, so that parts cannot multiply the input.
    values: BTreeMap<String, BodyValue>,
    pieces: Vec<Piece>,
    parts: usize,
}

impl Writer<'_> {
    fn text(&mut self, text: impl Into<Vec<u8>>) {
        self.pieces.push(Piece::Text(text.into()));
    }

    fn part(&mut self, mut part: Part, mut header: Header) -> Result<(), Error> {
        self.parts += 1;
        if self.parts > PARTS_MAX {
            return Err(Error::new("tooLarge", format!("a message has at most {PARTS_MAX} parts")));
        }
        let is_root = self.parts == 1;
        let boundary = format!("{BOUNDARY_PREFIX}{}_{:x}", self.parts, self.draft.random >> 64);
        let has_charset =
            part.raw_type.as_ref().is_some_and(|raw| raw.to_ascii_lowercase().contains("charset="));
        let (extra, encoding, body) = match &part.content {
            Content::Value(id) => {
                let invalid =
                    || Error::property("bodyValues", format!("part {id} needs a whole value of its own"));
                let is_whole = |value: &BodyValue| {
                    value.is_truncated != Some(true) && value.is_encoding_problem != Some(true)
                };
                let value = self.values.remove(id).filter(is_whole).ok_or_else(invalid)?;
                let (encoding, body) = encode::body(&value.value, BOUNDARY_PREFIX);
                let charset = if has_charset { "" } else { "; charset=utf-8" };
                (charset.to_owned(), Some(encoding), Some(Piece::Text(body)))
            }
            Content::Blob(id) => {
                let is_message = part.media_type.starts_with("message/");
                let charset =
                    part.charset.as_ref().filter(|_| !has_charset).map(|name| format!("; charset={name}"));
                let encoding = if is_message { "8bit" } else { "base64" };
                (
                    charset.unwrap_or_default(),
                    Some(encoding),
                    Some(Piece::Blob { id: id.clone(), is_message }),
                )
            }
            Content::Parts(parts) => {
                let root = parts
                    .first()
                    .filter(|_| part.media_type == "multipart/related" && part.raw_type.is_none());
                let root_type = root.map(|root| parameter("type", &root.media_type)).unwrap_or_default();
                (parameter("boundary", &boundary) + &root_type, None, None)
            }
        };
        part.describe(&mut header, &extra)?;
        if is_root {
            self.draft.complete(&mut header);
        }
        let encoding =
            encoding.map(|name| format!("Content-Transfer-Encoding: {name}\r\n")).unwrap_or_default();
        self.text(format!("{}{encoding}\r\n", header.text));
        self.pieces.extend(body);
        if let Content::Parts(parts) = part.content {
            for child in parts {
                self.text(format!("--{boundary}\r\n"));
                self.part(child, Header::default())?;
                self.text("\r\n");
            }
            self.text(format!("--{boundary}--\r\n"));
        }
        Ok(())
    }
}

impl Draft<'_> {
    /// Converts the properties of an email, from which the metadata has been removed.
    ///
    /// # Errors
    /// `invalidProperties`, or `tooLarge` for too many parts.
    pub fn compose(&self, mut fields: Fields) -> Result<Vec<Piece>, Error> {
        let values = fields.or_default("bodyValues")?;
        let root = Part::root(&mut fields)?;
        let mut header = Header::default();
        header.add_all(fields.rest(), false)?;
        let mut writer = Writer { draft: self, values, pieces: Vec::new(), parts: 0 };
        match root {
            Some(root) => writer.part(root, header)?,
            None => {
                self.complete(&mut header);
                writer.text(header.text + "\r\n");
            }
        }
        Ok(writer.pieces)
    }

    /// Adds the fields that a message needs, where the client has not set them.
    fn complete(&self, header: &mut Header) {
        let id = format!("{:x}.{:x}@{}", self.now_ms, self.random & u128::from(u64::MAX), self.hostname);
        for (name, form, value) in [
            ("Date", Form::Date, Value::from(crate::date::utc(self.now_ms))),
            ("Message-ID", Form::MessageIds, vec![id].into()),
            ("MIME-Version", Form::Text, "1.0".into()),
        ] {
            if !header.has(name) {
                header.text.extend(field_of(name, form, value));
            }
        }
    }
}
