//! A message as a search sees it. Each part is read when a query first needs it.
//!
//! Headers come from the cached structure. The blob is read only for body text and for headers that
//! are too large to cache.

use super::Snapshot;
use crate::Error;
use bytes::Bytes;
use estafette_mailbox::KeywordTable;
use estafette_mailbox::read::Message;
use estafette_mime::{HeaderBlock, Kind, Part, PartRef, Structure, decode_text, decode_words, fields};
use estafette_storage::Blob;
use std::ops::Range;
use std::sync::Arc;

/// Bytes of a field's value that are searched.
const VALUE_MAX_BYTES: usize = 64 * 1024;
/// Bytes of a header that are searched.
const HEADER_MAX_BYTES: u64 = 1 << 20;
/// Bytes of the text of a part that are searched.
const TEXT_MAX_BYTES: usize = 8 << 20;
/// Bytes of a body that are held at once.
const READ_BYTES: u64 = 1 << 20;

/// One message that a [`super::Query`] is evaluated on.
pub struct Candidate<'a> {
    snapshot: &'a Snapshot<'a>,
    message: Message,
    keywords: &'a KeywordTable,
    structure: Option<Arc<Structure>>,
    body: Option<Blob>,
    bytes_read: u64,
}

impl<'a> Candidate<'a> {
    pub(super) fn new(
        snapshot: &'a Snapshot<'a>,
        keywords: &'a KeywordTable,
        message: Message,
    ) -> Candidate<'a> {
        Candidate { snapshot, message, keywords, structure: None, body: None, bytes_read: 0 }
    }

    /// Its UID and row.
    pub fn message(&self) -> &Message {
        &self.message
    }

    /// The names of the mailbox's keywords.
    pub fn keywords(&self) -> &KeywordTable {
        self.keywords
    }

    /// The bytes that were read for it.
    pub(super) fn bytes_read(&self) -> u64 {
        self.bytes_read
    }

    /// Whether its header is in memory.
    pub(super) fn is_header_cached(&mut self) -> bool {
        self.structure = self.snapshot.mail.structures.cached(&self.message.row.blob);
        self.structure.as_ref().is_some_and(|structure| matches!(structure.header(), HeaderBlock::Kept(_)))
    }

    /// Its MIME structure and envelope.
    ///
    /// # Errors
    /// [`Error::Storage`] if the blob is missing or damaged.
    pub fn structure(&mut self) -> Result<Arc<Structure>, Error> {
        if let Some(structure) = &self.structure {
            return Ok(Arc::clone(structure));
        }
        let structure = self.snapshot.mail.structure(&self.message.row.blob)?;
        self.structure = Some(Arc::clone(&structure));
        Ok(structure)
    }

    fn open(&mut self) -> Result<Blob, Error> {
        if let Some(body) = &self.body {
            return Ok(body.clone());
        }
        let body = self.snapshot.blob(&self.message.row.blob)?;
        self.body = Some(body.clone());
        Ok(body)
    }

    fn bytes(&mut self, range: Range<u64>) -> Result<Bytes, Error> {
        let pieces = self.open()?.read(range)?;
        let bytes = match <[Bytes; 1]>::try_from(pieces) {
            Ok([one]) => one,
            Err(pieces) => pieces.concat().into(),
        };
        self.bytes_read = self.bytes_read.saturating_add(bytes.len() as u64);
        Ok(bytes)
    }

    /// The header of the message itself.
    fn header_block(&mut self) -> Result<Bytes, Error> {
        let structure = self.structure()?;
        match structure.header() {
            HeaderBlock::Kept(block) => {
                self.bytes_read = self.bytes_read.saturating_add(block.len() as u64);
                Ok(block.clone())
            }
            HeaderBlock::InMessage => match structure.parts().first() {
                Some(root) => self.part_header(root),
                None => Ok(Bytes::new()),
            },
        }
    }

    fn part_header(&mut self, part: &Part) -> Result<Bytes, Error> {
        let Range { start, end } = part.header_range();
        self.bytes(start..end.min(start.saturating_add(HEADER_MAX_BYTES)))
    }

    /// The decoded text of a part, read piece by piece.
    fn text(&mut self, part: &Part) -> Result<String, Error> {
        let (body, Range { start, end }) = (self.open()?, part.body_range());
        let (mut at, mut failed) = (start, None);
        let pieces = std::iter::from_fn(|| {
            let from = at;
            at = end.min(from.saturating_add(READ_BYTES));
            (from < at).then(|| body.read(from..at).map_err(|error| failed = Some(error)).unwrap_or_default())
        });
        let text = decode_text(part, pieces.flatten(), TEXT_MAX_BYTES).text;
        self.bytes_read = self.bytes_read.saturating_add(at.saturating_sub(start));
        match failed {
            Some(error) => Err(error.into()),
            None => Ok(text),
        }
    }
}

/// Gives the fields of a block as text to `found`, until that says true.
fn give_fields(block: &[u8], found: &mut dyn FnMut(&str) -> bool) -> bool {
    fields(block).any(|field| {
        let name = String::from_utf8_lossy(field.name());
        found(&format!("{name}: {}", decode_words(field.value(), VALUE_MAX_BYTES)))
    })
}

/// Whether the body of a part is searched as text. That includes reports such as
/// `message/delivery-status`, and attached messages whose transfer encoding hides their parts.
fn is_text(part: PartRef<'_>) -> bool {
    let is_any =
        |value: &[u8], names: [&str; 2]| names.iter().any(|name| value.eq_ignore_ascii_case(name.as_bytes()));
    match part.kind {
        Kind::Single => is_any(&part.media_type, ["text", "message"]),
        Kind::Multipart => part.is_undivided(),
        Kind::Message => {
            part.encoding.as_deref().is_some_and(|name| is_any(name, ["base64", "quoted-printable"]))
        }
    }
}

impl Candidate<'_> {
    /// Passes each decoded value of the header `name` to `found`, until that returns true.
    ///
    /// # Errors
    /// [`Error::Storage`] if the blob is missing or damaged.
    pub fn header(&mut self, name: &str, found: &mut dyn FnMut(&str) -> bool) -> Result<bool, Error> {
        let block = self.header_block()?;
        let mut values = fields(&block).filter(|field| field.is(name));
        Ok(values.any(|field| found(&decode_words(field.value(), VALUE_MAX_BYTES))))
    }

    /// Passes each header of the message and its parts to `found` as `Name: value`, until that returns true.
    ///
    /// # Errors
    /// [`Error::Storage`] if the blob is missing or damaged.
    pub fn headers(&mut self, found: &mut dyn FnMut(&str) -> bool) -> Result<bool, Error> {
        let block = self.header_block()?;
        if give_fields(&block, found) {
            return Ok(true);
        }
        for part in self.structure()?.parts().iter().skip(1) {
            let block = self.part_header(part)?;
            if give_fields(&block, found) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Passes each decoded text part, and each header of attached messages, to `found`, until that
    /// returns true.
    ///
    /// # Errors
    /// [`Error::Storage`] if the blob is missing or damaged.
    pub fn body(&mut self, found: &mut dyn FnMut(&str) -> bool) -> Result<bool, Error> {
        let structure = self.structure()?;
        for part in structure.part_refs() {
            if is_text(part) && found(&self.text(&part)?) {
                return Ok(true);
            }
            if part.index() > 0 && part.envelope.is_some() {
                let block = self.part_header(&part)?;
                if give_fields(&block, found) {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }
}
