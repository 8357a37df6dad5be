//! Converts a message into the properties of an Email object (RFC 8621 §4.1 and §4.2).
//!
//! Only the bytes that the requested properties need are read, in chunks. Only a message with
//! wrappers is held in memory. Header properties never come from its view.

use super::header::{self, Property};
use super::parts::{Lists, disposition, is_multipart, lower, media_type, name};
use super::unwrapped;
use crate::standard::property_names;
use crate::{BlobId, Budget, Error, Fields, Object};
use bytes::Bytes;
use estafette_message::preview::{self, Preview, WRAPPED_MAX_BYTES};
use estafette_message::unwrap::{MESSAGE_MAX_BYTES, Purpose, View, is_wrapped, outlook_item, own_parts};
use estafette_mime::{BodyDecoder, HeaderBlock, HeaderExcerpt, PartRef, Structure, decode_text, is_guessed};
use serde_json::{Value, json};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Range;

/// The number of bytes that are read at once.
const CHUNK_BYTES: u64 = 256 * 1024;
/// The number of bytes of a header that are read.
const HEADER_MAX_BYTES: u64 = 256 * 1024;
/// The longest body value, in bytes. A longer one is truncated, and can be downloaded.
const VALUE_MAX_BYTES: usize = 16 << 20;
/// The number of bytes that are read of a delivery report, and of the header of an attached message.
const FIELDS_MAX_BYTES: usize = 64 * 1024;

/// The properties that are not derived from the message.
pub const METADATA: [&str; 7] = ["id", "blobId", "threadId", "mailboxIds", "keywords", "size", "receivedAt"];
/// The further properties that are not derived from the message. They are not standard, and no defaults.
const AUTHORS: [&str; 2] = ["sentBy", "draftBy"];
/// The other default properties of an email.
const DEFAULTS: &str = "messageId inReplyTo references sender from to cc bcc replyTo subject sentAt \
    hasAttachment preview bodyValues textBody htmlBody attachments";
/// The properties that need the argument `unwrap`.
const OF_VIEW: &str = "protection outlookItem deliveryReport";
/// The default properties of a body part.
const PART_DEFAULTS: &str = "partId blobId size name type charset disposition cid language location";

/// The bytes of a message.
pub trait Source {
    /// Reads a range, as far as it exists.
    ///
    /// # Errors
    /// An error that ends the call, if the storage fails.
    fn read(&self, range: Range<u64>) -> Result<Bytes, Error>;
}

impl Source for Bytes {
    fn read(&self, range: Range<u64>) -> Result<Bytes, Error> {
        let clamp = |offset: u64| usize::try_from(offset).unwrap_or(usize::MAX).min(self.len());
        Ok(self.slice(clamp(range.start.min(range.end))..clamp(range.end)))
    }
}

/// Reads a range in chunks of bounded size.
pub fn chunks(source: &dyn Source, range: Range<u64>) -> impl Iterator<Item = Result<Bytes, Error>> {
    let next = |start: &u64| start.checked_add(CHUNK_BYTES);
    let starts = std::iter::successors(Some(range.start), next).take_while(move |start| *start < range.end);
    starts.map(move |start| source.read(start..start.saturating_add(CHUNK_BYTES).min(range.end)))
}

/// Reads the header of a part, or of the message if the index is 0.
///
/// # Errors
/// As [`Source::read`].
pub fn header_block(structure: &Structure, source: &dyn Source, index: u32) -> Result<Bytes, Error> {
    if let (0, HeaderBlock::Kept(block)) = (index, structure.header()) {
        return Ok(block.clone());
    }
    let Range { start, end } = structure.at(index).map_or(0..0, |part| part.header_range());
    source.read(start..end.min(start.saturating_add(HEADER_MAX_BYTES)))
}

/// Unwraps a message for reading. Returns `None` if it has no wrapper or is too large.
///
/// # Errors
/// As [`Source::read`].
pub fn view_of(structure: &Structure, source: &dyn Source) -> Result<Option<View>, Error> {
    if structure.octets() > MESSAGE_MAX_BYTES || !is_wrapped(structure, Purpose::Reading) {
        return Ok(None);
    }
    Ok(View::of(&source.read(0..structure.octets())?, structure, Purpose::Reading))
}

/// The property `hasAttachment`. `read` returns the whole message, and is called only for a small one
/// with wrappers. A large wrapper counts as an attachment, which keeps listings cheap.
///
/// # Errors
/// Any error of `read`.
pub fn has_attachment<E>(structure: &Structure, read: impl FnOnce() -> Result<Bytes, E>) -> Result<bool, E> {
    let view = preview::listed_view(structure, read)?;
    Ok(shows_attachment(view.as_ref().map_or(structure, |view| &view.structure)))
}

/// Like [`has_attachment`], for a structure that needs no unwrapping.
pub fn shows_attachment(structure: &Structure) -> bool {
    Lists::of(structure).has_attachment(structure)
}

/// The properties and body values that `Email/get` or `Email/parse` asks for.
#[derive(Debug)]
pub struct Shape {
    properties: Vec<String>,
    part_properties: Vec<String>,
    text_values: bool,
    html_values: bool,
    all_values: bool,
    value_max_bytes: usize,
    unwraps: bool,
}

fn is_of_message(property: &str) -> bool {
    !METADATA.contains(&property) && !AUTHORS.contains(&property)
}

fn is_among(names: &str, name: &str) -> bool {
    names.split(' ').any(|known| known == name)
}

/// Drops the unknown names from the `argument` that lists properties, as [`crate::Get::among`] does. A
/// malformed header property belongs to no extension, and is an error.
fn known_only(
    argument: &str,
    mut names: Vec<String>,
    is_known: impl Fn(&str) -> bool,
) -> Result<Vec<String>, Error> {
    let is_header = |name: &str| name.starts_with("header:");
    if let Some(name) = names.iter().find(|name| is_header(name) && Property::of_part(name).is_none()) {
        return Err(Error::argument(argument, format!("{name} is not a valid header property")));
    }
    names.retain(|name| is_header(name) || is_known(name));
    Ok(names)
}

impl Shape {
    /// Reads `bodyProperties` and the arguments for body values. Without `properties`, the default
    /// ones apply, which include the metadata if the email `is_stored`.
    ///
    /// # Errors
    /// `invalidArguments`.
    pub fn parse(
        arguments: &mut Fields,
        properties: Option<Vec<String>>,
        is_stored: bool,
    ) -> Result<Shape, Error> {
        let defaults = METADATA.into_iter().filter(|_| is_stored).chain(DEFAULTS.split(' '));
        let properties = properties.unwrap_or_else(|| defaults.map(str::to_owned).collect());
        let part_properties = property_names(arguments, "bodyProperties")?;
        let part_properties =
            part_properties.unwrap_or_else(|| PART_DEFAULTS.split(' ').map(str::to_owned).collect());
        let unwraps: bool = arguments.or_default("unwrap")?;
        let properties = known_only("properties", properties, |name| {
            METADATA.contains(&name)
                || (is_stored && AUTHORS.contains(&name))
                || (unwraps && is_among(OF_VIEW, name))
                || is_among(DEFAULTS, name)
                || is_among("headers bodyStructure", name)
        })?;
        let part_properties = known_only("bodyProperties", part_properties, |name| {
            is_among(PART_DEFAULTS, name) || is_among("headers subParts", name)
        })?;
        let max: Option<usize> = arguments.take("maxBodyValueBytes")?;
        Ok(Shape {
            properties,
            part_properties,
            unwraps,
            text_values: arguments.or_default("fetchTextBodyValues")?,
            html_values: arguments.or_default("fetchHTMLBodyValues")?,
            all_values: arguments.or_default("fetchAllBodyValues")?,
            value_max_bytes: max.filter(|max| (1..VALUE_MAX_BYTES).contains(max)).unwrap_or(VALUE_MAX_BYTES),
        })
    }

    /// Whether a property is requested.
    pub fn has(&self, name: &str) -> bool {
        self.properties.iter().any(|known| known == name)
    }

    /// Like [`Reader::properties`], from the parts of a message that a listing needs: its unwrapped
    /// structure, some header fields and its preview. Returns `None` if a property needs more.
    pub fn listed(
        &self,
        structure: &Structure,
        header: &HeaderExcerpt,
        preview: &str,
    ) -> Option<impl Iterator<Item = (String, Value)>> {
        let names = self.properties.iter().filter(|name| is_of_message(name));
        let fields = names.clone().filter(|name| !is_among("hasAttachment preview", name));
        let fields: Vec<&str> =
            fields.map(|name| Some(Property::of_email(name)?.name)).collect::<Option<_>>()?;
        let block = header.block_with(&fields)?;
        Some(names.map(move |name| {
            let value = match name.as_str() {
                "hasAttachment" => shows_attachment(structure).into(),
                "preview" => preview.into(),
                other => Property::of_email(other).map(|field| field.read(&block)).into(),
            };
            (name.clone(), value)
        }))
    }

    /// Whether any property is derived from the message.
    pub fn needs_message(&self) -> bool {
        self.properties.iter().any(|name| is_of_message(name))
    }
}

/// Reads the properties of one message.
pub struct Reader<'a> {
    structure: &'a Structure,
    source: &'a dyn Source,
    blob: &'a BlobId,
    shape: &'a Shape,
    budget: &'a Budget,
    /// Whether `structure` and `source` are those of a view.
    is_view: bool,
    /// The decoded sizes of the parts that were measured.
    sizes: RefCell<BTreeMap<u32, u64>>,
}

impl<'a> Reader<'a> {
    /// Prepares to read the message with the ID `blob`.
    pub fn new(
        (structure, source, blob): (&'a Structure, &'a dyn Source, &'a BlobId),
        shape: &'a Shape,
        budget: &'a Budget,
    ) -> Reader<'a> {
        Reader { structure, source, blob, shape, budget, is_view: false, sizes: RefCell::default() }
    }

    /// Returns the requested properties, except for the [`METADATA`].
    ///
    /// # Errors
    /// `requestTooLarge` if the budget is used up; as [`Source::read`].
    pub fn properties(&self) -> Result<Object, Error> {
        let block = header_block(self.structure, self.source, 0)?;
        let view = if self.shape.unwraps { view_of(self.structure, self.source)? } else { None };
        let of_view = view.as_ref().map(|view| Reader {
            is_view: true,
            ..Reader::new((&view.structure, &view.bytes, self.blob), self.shape, self.budget)
        });
        let body = of_view.as_ref().unwrap_or(self);
        let mut lists = Lists::of(body.structure);
        let report = if self.shape.unwraps { body.take_protocol_parts(&mut lists)? } else { Value::Null };
        self.budget.spend_on_members(&self.shape.properties)?;
        let mut email = Object::new();
        for name in self.shape.properties.iter().filter(|name| is_of_message(name)) {
            let value = match name.as_str() {
                "headers" => self.headers(&block)?,
                "bodyStructure" => body.structure.root().map(|root| body.part(root)).transpose()?.into(),
                "textBody" => body.parts(lists.text.iter().copied())?,
                "htmlBody" => body.parts(lists.html.iter().copied())?,
                "attachments" => body.parts(lists.attachments.iter().copied())?,
                "bodyValues" => body.values(&lists)?,
                "hasAttachment" => has_attachment(self.structure, || self.beginning())?.into(),
                "preview" => self
                    .budget
                    .charge(Preview::of(self.structure, |range| self.source.read(range))?.text.into())?,
                "protection" => {
                    unwrapped::protection(body.structure, view.as_ref().is_some_and(|view| view.is_signed))
                        .into()
                }
                "outlookItem" => own_parts(body.structure).find_map(|part| outlook_item(&part)).into(),
                "deliveryReport" => self.budget.charge(report.clone())?,
                other => {
                    self.budget.charge(Property::of_email(other).map(|field| field.read(&block)).into())?
                }
            };
            email.insert(name.clone(), value);
        }
        Ok(email)
    }

    /// Removes the attachments that other properties stand for, and returns `deliveryReport`.
    fn take_protocol_parts(&self, lists: &mut Lists<'a>) -> Result<Value, Error> {
        lists.attachments.retain(|part| !unwrapped::is_protection(self.structure, *part));
        let Some(status) = unwrapped::status_part(self.structure) else { return Ok(Value::Null) };
        let (fields, is_cut) = self.text(status, FIELDS_MAX_BYTES)?;
        let (recipients, has_all) = unwrapped::delivery_report(&fields);
        if has_all && !is_cut && !recipients.is_empty() {
            lists.attachments.retain(|part| part.index() != status.index());
        }
        Ok(Some(recipients).filter(|list| !list.is_empty()).into())
    }

    /// With `unwrap`, a message or an invitation without a file name gets one.
    fn name(&self, part: PartRef<'a>) -> Result<Option<String>, Error> {
        Ok(match name(part) {
            given if given.is_some() || !self.shape.unwraps => given,
            _ if unwrapped::holds_header(part) => {
                unwrapped::message_name(&self.text(part, FIELDS_MAX_BYTES)?.0)
            }
            _ => (media_type(part) == "text/calendar").then(|| "invite.ics".to_owned()),
        })
    }

    fn headers(&self, block: &[u8]) -> Result<Value, Error> {
        header::all(block).map(|field| self.budget.charge(field)).collect()
    }

    fn parts(&self, parts: impl Iterator<Item = PartRef<'a>>) -> Result<Value, Error> {
        parts.map(|part| self.part(part)).collect()
    }

    fn part(&self, part: PartRef<'a>) -> Result<Value, Error> {
        let names = &self.shape.part_properties;
        let is_leaf = !is_multipart(part);
        self.budget.spend_on_members(names)?;
        let block = match names.iter().any(|name| name.starts_with("header")) {
            true => header_block(self.structure, self.source, part.index())?,
            false => Bytes::new(),
        };
        let mut members = Object::new();
        // A tree is useless without its branches, so `subParts` need not be requested.
        if !is_leaf {
            members.insert("subParts".to_owned(), self.parts(part.children())?);
        }
        for property in names.iter().filter(|name| is_leaf || *name != "subParts") {
            let value = match property.as_str() {
                "headers" => self.headers(&block)?,
                other => self.budget.charge(self.part_property(part, other, &block)?)?,
            };
            members.insert(property.clone(), value);
        }
        Ok(members.into())
    }

    fn part_property(&self, part: PartRef<'a>, property: &str, block: &[u8]) -> Result<Value, Error> {
        let is_leaf = !is_multipart(part);
        let text = |bytes: &Bytes| String::from_utf8_lossy(bytes).trim().to_owned();
        let content_id = |id: &Bytes| header::bracketed(id).into_iter().next().unwrap_or_else(|| text(id));
        Ok(match property {
            "partId" => is_leaf.then(|| part.index().to_string()).into(),
            "blobId" => is_leaf.then(|| self.blob.part(part.index(), self.is_view).to_string()).into(),
            "size" if is_leaf => self.size(part)?.into(),
            "size" => 0.into(),
            "name" => self.name(part)?.into(),
            "type" => media_type(part).into(),
            "charset" => {
                let implicit = || media_type(part).starts_with("text/").then(|| "us-ascii".to_owned());
                part.parameter("charset").map(text).or_else(implicit).into()
            }
            "disposition" => disposition(part).into(),
            "cid" => part.id.as_ref().map(content_id).into(),
            "language" if !part.language.is_empty() => part.language.iter().map(text).collect(),
            "location" => part.location.as_ref().map(text).into(),
            other => Property::of_part(other).map(|field| field.read(block)).into(),
        })
    }

    /// The size of a part after transfer decoding, in bytes.
    fn size(&self, part: PartRef<'a>) -> Result<u64, Error> {
        let encoding = part.encoding.as_deref().map(lower);
        if !matches!(encoding.as_deref(), Some("base64" | "quoted-printable")) {
            return Ok(part.octets());
        }
        if let Some(size) = self.sizes.borrow().get(&part.index()) {
            return Ok(*size);
        }
        let mut decoder = BodyDecoder::new(part.encoding.as_deref());
        let mut decoded = Vec::new();
        let mut size = 0;
        for chunk in chunks(self.source, part.body_range()) {
            decoder.push(&chunk?, &mut decoded);
            size += decoded.len() as u64;
            decoded.clear();
        }
        decoder.end(&mut decoded);
        size += decoded.len() as u64;
        self.sizes.borrow_mut().insert(part.index(), size);
        Ok(size)
    }

    /// Decodes at most `limit` bytes of text, and tells whether there is more.
    fn text(&self, part: PartRef<'a>, limit: usize) -> Result<(String, bool), Error> {
        let mut failure = None;
        let read = chunks(self.source, part.body_range());
        let read = read.map_while(|chunk| chunk.map_err(|error| failure = Some(error)).ok());
        let decoded = decode_text(part.part(), read, limit);
        failure.map_or(Ok((decoded.text, decoded.cut)), Err)
    }

    fn values(&self, lists: &Lists<'a>) -> Result<Value, Error> {
        let mut parts: Vec<PartRef<'a>> = Vec::new();
        parts.extend(lists.text.iter().filter(|_| self.shape.text_values));
        parts.extend(lists.html.iter().filter(|_| self.shape.html_values));
        let mut unvisited: Vec<_> =
            self.structure.root().filter(|_| self.shape.all_values).into_iter().collect();
        while let Some(part) = unvisited.pop() {
            if is_multipart(part) { unvisited.extend(part.children()) } else { parts.push(part) }
        }
        let mut values = Object::new();
        for part in parts.into_iter().filter(|part| media_type(*part).starts_with("text/")) {
            if let serde_json::map::Entry::Vacant(entry) = values.entry(part.index().to_string()) {
                entry.insert(self.budget.charge(self.value(part)?)?);
            }
        }
        Ok(values.into())
    }

    fn value(&self, part: PartRef<'a>) -> Result<Value, Error> {
        let max = self.shape.value_max_bytes;
        // The limit applies once CRLF has become LF. The margin keeps a cut CRLF out of the result.
        let (text, is_cut) = self.text(part, 2 * max + 8)?;
        let mut text = text.replace("\r\n", "\n");
        let is_truncated = is_cut || text.len() > max;
        text.truncate(text.floor_char_boundary(max));
        if is_truncated && media_type(part) == "text/html" {
            let open_tag = text.rfind('<').filter(|start| text.rfind('>').is_none_or(|end| end < *start));
            text.truncate(open_tag.unwrap_or(text.len()));
        }
        let is_problem = is_guessed(part.part(), b"") || text.contains(char::REPLACEMENT_CHARACTER);
        Ok(json!({"value": text, "isEncodingProblem": is_problem, "isTruncated": is_truncated}))
    }

    /// The bytes that a listing reads of a message with wrappers.
    fn beginning(&self) -> Result<Bytes, Error> {
        self.source.read(0..self.structure.octets().min(WRAPPED_MAX_BYTES))
    }
}
