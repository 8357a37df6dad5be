//! The searchable texts of a message. The matchers and the index read them only through [`Content`],
//! so that they cannot disagree. A change to these texts needs a new version of the index format.
//!
//! Headers come from the cached structure. The blob is read only for body text, for the headers of
//! parts, and for a header that is too large to cache. The texts and file names of a message with
//! wrappers come from its unwrapped view. The summary of a cold email stands in for its blob where it can.

use crate::Error;
use crate::encoded::without_encoded_data;
use crate::html::visible_text;
use crate::opaque::is_opaque;
use bytes::Bytes;
use estafette_mailbox::cold::{self, Summary};
use estafette_mailbox::extracted::{self, FileText};
use estafette_mailbox::{AccountRef, Structures};
use estafette_message::unwrap::{MESSAGE_MAX_BYTES, Purpose, View, is_wrapped};
use estafette_mime::{Field, HeaderBlock, Kind, Part, PartRef, Structure, decode_text, decode_words, fields};
use estafette_storage::{Blob, BlobHash, CHUNK_BYTES, Store};
use estafette_types::EmailId;
use std::borrow::Cow;
use std::ops::Range;
use std::sync::Arc;

/// Bytes of a field's value that are searched.
const VALUE_MAX_BYTES: usize = 64 * 1024;
/// Bytes of a header that are searched.
const HEADER_MAX_BYTES: u64 = 1 << 20;
/// Bytes of the text of a part that are searched.
const TEXT_MAX_BYTES: usize = 8 << 20;
/// Bytes of a file name that are searched.
const FILE_NAME_MAX_BYTES: usize = 1024;
/// Bytes of a body that are held at once.
const READ_BYTES: u64 = 1 << 20;
/// So many reads of a large message take only the bytes that they need, which leaves attachments
/// packed. Further ones take whole chunks, because thousands of parts can lie in one chunk.
const EXACT_READS_MAX: u32 = 16;

/// Where messages are read from.
#[derive(Clone, Copy)]
pub struct Source<'a> {
    /// The blobs.
    pub store: &'a Store,
    /// The cache of their MIME structures.
    pub structures: &'a Structures,
    /// The account whose messages are read.
    pub at: AccountRef,
}

/// The content of one message. Each part is read when it is first needed.
///
/// The methods that take `found` pass texts to it until it returns true, and return whether it did.
/// All methods fail with [`Error`] if the blob is missing or damaged.
pub struct Content<'a> {
    source: Source<'a>,
    hash: BlobHash,
    /// The email whose files count as part of the body.
    email: Option<EmailId>,
    structure: Option<Arc<Structure>>,
    blob: Option<Blob>,
    /// The bytes that were read last, with their offset.
    window: (u64, Bytes),
    reads: u32,
    /// The unwrapped view, whose window is all of it.
    view: Option<Box<Content<'a>>>,
    is_view: bool,
    bytes_read: u64,
}

#[allow(clippy::missing_errors_doc, reason = "the type documents the errors of all methods")]
impl<'a> Content<'a> {
    /// Refers to a message without reading it.
    pub fn new(source: Source<'a>, hash: BlobHash) -> Content<'a> {
        Content {
            source,
            hash,
            email: None,
            structure: None,
            blob: None,
            window: (0, Bytes::new()),
            reads: 0,
            view: None,
            is_view: false,
            bytes_read: 0,
        }
    }

    /// Like [`Content::new`], and includes the texts that were extracted from the files of an email.
    pub fn of_email(source: Source<'a>, email: EmailId, hash: BlobHash) -> Content<'a> {
        Content { email: Some(email), ..Content::new(source, hash) }
    }

    /// The bytes that were read for it.
    pub fn bytes_read(&self) -> u64 {
        self.bytes_read.saturating_add(self.view.as_ref().map_or(0, |view| view.bytes_read))
    }

    /// Whether its header is in memory.
    pub fn is_header_cached(&mut self) -> bool {
        self.structure = self.source.structures.cached(&self.hash);
        self.structure.as_ref().is_some_and(|structure| matches!(structure.header(), HeaderBlock::Kept(_)))
    }

    /// Reads and parses a small message at once. That is cheaper if all of it is needed, and keeps
    /// the indexer from evicting the structures that clients use. A larger message was parsed on
    /// arrival, so its attachments are never read.
    pub(crate) fn preload(&mut self, size: u64) -> Result<(), Error> {
        let blob = self.blob.insert(self.source.store.blob_with_len(self.hash, size));
        if size <= READ_BYTES {
            let whole = joined(blob.read(0..size)?);
            self.structure = Some(Arc::new(Structure::of([&whole])));
            self.window = (0, whole);
        }
        Ok(())
    }

    /// Its MIME structure and envelope.
    pub fn structure(&mut self) -> Result<Arc<Structure>, Error> {
        if let Some(structure) = &self.structure {
            return Ok(Arc::clone(structure));
        }
        let structure = self.source.structures.read(self.source.store, &self.hash)?;
        let structure = structure.ok_or(estafette_storage::Error::Missing { hash: self.hash })?;
        Ok(Arc::clone(self.structure.insert(structure)))
    }

    /// Like [`Content::structure`], for a caller that does not need the header block.
    pub fn outline(&mut self) -> Result<Arc<Structure>, Error> {
        self.structure().or_else(|error| Ok(Arc::new(self.summary()?.ok_or(error)?.outline)))
    }

    /// A header block that has all fields of the message with these names.
    pub(crate) fn fields_named(&mut self, names: &[&str]) -> Result<Bytes, Error> {
        self.header_block()
            .or_else(|error| self.summary()?.and_then(|one| one.header.block_with(names)).ok_or(error))
    }

    fn summary(&self) -> Result<Option<Summary>, Error> {
        Ok(cold::summary_of_blob(self.source.store, self.source.at, &self.hash)?)
    }

    /// Offers each decoded value of the header `name`.
    pub fn header(&mut self, name: &str, found: &mut dyn FnMut(&str) -> bool) -> Result<bool, Error> {
        let block = self.fields_named(&[name])?;
        let mut values = fields(&block).filter(|field| field.is(name));
        Ok(values.any(|field| found(&value_of(&field))))
    }

    /// Offers each header of the message and its parts as `Name: value`, and each decoded file name.
    /// Opaque values, such as DKIM signatures, are left out.
    pub fn headers(&mut self, found: &mut dyn FnMut(&str) -> bool) -> Result<bool, Error> {
        Ok(give_fields(&self.header_block()?, found)
            || self.part_headers(found)?
            || self.file_names(found)?)
    }

    /// The texts of its files. They are rows, so they can be read even if the message is in the cold tier.
    pub(crate) fn files(&mut self) -> Result<Vec<FileText>, Error> {
        let Some(email) = self.email else { return Ok(Vec::new()) };
        let files = extracted::texts(self.source.store, self.source.at, email)?;
        let bytes: usize = files.iter().map(|file| file.text.len()).sum();
        self.bytes_read = self.bytes_read.saturating_add(bytes as u64);
        Ok(files)
    }

    /// Offers the text of each file.
    pub(crate) fn file_texts(&mut self, found: &mut dyn FnMut(&str) -> bool) -> Result<bool, Error> {
        Ok(self.files()?.iter().any(|file| found(&file.text)))
    }

    /// Offers the text of each file, each decoded text part, and each header of attached messages. An HTML
    /// part is offered as it is written and as it is shown, where `r&eacute;union` is a word.
    pub fn body(&mut self, found: &mut dyn FnMut(&str) -> bool) -> Result<bool, Error> {
        Ok(self.file_texts(found)?
            || self.texts(&mut |text, is_html| found(text) || (is_html && found(&visible_text(text))))?)
    }

    /// Like [`Content::body`], but without HTML markup and files.
    pub(crate) fn visible_body(&mut self, found: &mut dyn FnMut(&str) -> bool) -> Result<bool, Error> {
        self.texts(&mut |text, is_html| if is_html { found(&visible_text(text)) } else { found(text) })
    }

    /// Offers each decoded text as it is written, and says whether it is HTML.
    pub(crate) fn texts(&mut self, found: &mut dyn FnMut(&str, bool) -> bool) -> Result<bool, Error> {
        if let Some(view) = self.view()? {
            return view.texts(found);
        }
        let structure = self.structure()?;
        for part in structure.part_refs() {
            if is_text(part) && found(&self.text(&part)?, part.subtype.eq_ignore_ascii_case(b"html")) {
                return Ok(true);
            }
            if part.index() > 0
                && part.envelope.is_some()
                && give_fields(&self.part_header(&part)?, &mut |field| found(field, false))
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Offers each header of the parts below the message itself.
    pub(crate) fn part_headers(&mut self, found: &mut dyn FnMut(&str) -> bool) -> Result<bool, Error> {
        for part in self.structure()?.parts().iter().skip(1) {
            if give_fields(&self.part_header(part)?, found) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Offers the decoded names of the attachments (RFC 2231).
    pub(crate) fn file_names(&mut self, found: &mut dyn FnMut(&str) -> bool) -> Result<bool, Error> {
        if let Some(view) = self.view()? {
            return view.file_names(found);
        }
        let structure = self.structure()?;
        let mut names = structure.parts().iter().flat_map(|part| part.file_names(FILE_NAME_MAX_BYTES));
        Ok(names.any(|name| found(&name)))
    }

    /// The header of the message itself.
    pub(crate) fn header_block(&mut self) -> Result<Bytes, Error> {
        let structure = self.structure()?;
        match (structure.header(), structure.parts().first()) {
            (HeaderBlock::Kept(block), _) => Ok(self.counted(block.clone())),
            (HeaderBlock::InMessage, Some(root)) => self.part_header(root),
            (HeaderBlock::InMessage, None) => Ok(Bytes::new()),
        }
    }

    fn view(&mut self) -> Result<Option<&mut Content<'a>>, Error> {
        let structure = self.structure()?;
        let is_due = !self.is_view && self.view.is_none() && structure.octets() <= MESSAGE_MAX_BYTES;
        if is_due && is_wrapped(&structure, Purpose::Inspection) {
            let view = View::of(&self.bytes(0..structure.octets())?, &structure, Purpose::Inspection);
            self.view = view.map(|view| {
                let structure = Some(Arc::new(view.structure));
                let window = (0, view.bytes);
                Box::new(Content { structure, window, is_view: true, ..Content::new(self.source, self.hash) })
            });
        }
        Ok(self.view.as_deref_mut())
    }

    fn open(&mut self) -> Result<Blob, Error> {
        if let Some(blob) = &self.blob {
            return Ok(blob.clone());
        }
        let blob = self.source.store.open_blob(&self.hash)?;
        Ok(self.blob.insert(blob.ok_or(estafette_storage::Error::Missing { hash: self.hash })?).clone())
    }

    fn counted(&mut self, bytes: Bytes) -> Bytes {
        self.bytes_read = self.bytes_read.saturating_add(bytes.len() as u64);
        bytes
    }

    fn bytes(&mut self, range: Range<u64>) -> Result<Bytes, Error> {
        const CHUNK: u64 = CHUNK_BYTES as u64;
        if range.is_empty() {
            return Ok(Bytes::new());
        }
        if range.start < self.window.0 || range.end > self.window.0 + self.window.1.len() as u64 {
            let blob = self.open()?;
            self.reads = self.reads.saturating_add(1);
            let unit = if blob.len() > CHUNK && self.reads <= EXACT_READS_MAX { 1 } else { CHUNK };
            let start = range.start - range.start % unit;
            let end = range.end.div_ceil(unit).saturating_mul(unit);
            self.window = (start, joined(blob.read(start..end)?));
        }
        let (start, window) = &self.window;
        let offset = |at: u64| usize::try_from(at - start).unwrap_or(usize::MAX).min(window.len());
        let bytes = window.slice(offset(range.start)..offset(range.end));
        Ok(self.counted(bytes))
    }

    fn part_header(&mut self, part: &Part) -> Result<Bytes, Error> {
        let Range { start, end } = part.header_range();
        self.bytes(start..end.min(start.saturating_add(HEADER_MAX_BYTES)))
    }

    /// The decoded text of a part, read piece by piece.
    fn text(&mut self, part: &Part) -> Result<String, Error> {
        let Range { start: mut at, end } = part.body_range();
        let mut failed = None;
        let pieces = std::iter::from_fn(|| {
            let from = at;
            at = end.min(from.saturating_add(READ_BYTES));
            if from < at { self.bytes(from..at).map_err(|error| failed = Some(error)).ok() } else { None }
        });
        let text = decode_text(part, pieces, TEXT_MAX_BYTES).text;
        failed.map_or_else(|| Ok(without_encoded_data(text)), Err)
    }
}

fn joined(pieces: Vec<Bytes>) -> Bytes {
    match <[Bytes; 1]>::try_from(pieces) {
        Ok([one]) => one,
        Err(pieces) => pieces.concat().into(),
    }
}

/// The decoded value of a header field, as far as it is searched.
fn value_of<'a>(field: &Field<'a>) -> Cow<'a, str> {
    decode_words(field.value(), VALUE_MAX_BYTES)
}

/// The value of a header field for a search that does not name the field.
pub(crate) fn text_of<'a>(field: &Field<'a>) -> Cow<'a, str> {
    if is_opaque(field.name()) { Cow::Borrowed("") } else { value_of(field) }
}

/// Gives the fields of a block as text to `found`, until that says true.
fn give_fields(block: &[u8], found: &mut dyn FnMut(&str) -> bool) -> bool {
    let mut line = String::new();
    fields(block).any(|field| {
        line.clear();
        line.extend([&*String::from_utf8_lossy(field.name()), ": ", &text_of(&field)]);
        found(&line)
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
