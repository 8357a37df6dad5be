//! Named collections of documents whose content only their protocol understands, such as address
//! books and calendars. The content counts towards the quota.
//!
//! Invariants:
//! - Each change in a collection has its own number, and numbers only grow.
//! - Every document is indexed by the number of its latest change.
//! - Every deletion after [`Collection::floor`] has a tombstone.
//! - No two documents of a collection have the same [`Document::key`].

pub(crate) use crate::codec::{decode, encode};
use crate::error::{Error, HexKey};
use crate::key::{AccountRef, HEAD, Kind, after};
use crate::read::{self, damaged};
use crate::view::AccountView;
use estafette_record::{Decode, Encode, Record, as_bytes};
use estafette_storage::Read;
use std::ops::Range;

/// The maximum size of the content of a document.
pub const DOCUMENT_MAX_BYTES: usize = 21 << 20;
/// The total size of the content in the edits of one command that the Raft log is sure to take.
pub const DOCUMENT_EDITS_MAX_BYTES: usize = 23 << 20;
/// The maximum total size of an account's documents. A shard move compares them all at its cutover.
pub const DOCUMENTS_MAX_BYTES: u64 = 256 << 20;
/// The maximum number of documents in an account.
pub const DOCUMENTS_MAX: u64 = 100_000;
/// The maximum number of collections in an account.
pub const COLLECTIONS_MAX: usize = 100;
/// The maximum size of the properties of a collection.
pub const PROPERTIES_MAX_BYTES: usize = 32 * 1024;
/// The maximum length of the name of a collection or a document, and of a summary or a state.
pub const DOCUMENT_NAME_MAX_BYTES: usize = 255;
/// The number of deletions that a collection remembers.
pub const TOMBSTONES_MAX: u64 = 2000;
/// The size of a row of content, so that one always fits in a batch of a shard move.
pub(crate) const CHUNK_BYTES: usize = 256 * 1024;

/// Whether a collection holds messages in transit, as its name says. Its protocol must bound it, because the
/// limits on the documents of an account leave it out. Neither the history nor a restore brings back its
/// documents.
pub fn is_transient(collection: &str) -> bool {
    collection.starts_with("x/")
}

/// The properties and counters of a collection.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Collection {
    /// The time of creation in ms since 1970, which tells it from an earlier one of the same name.
    #[n(0)] pub created_ms: u64,
    /// The number of the latest change.
    #[n(1)] pub change: u64,
    /// The number of the latest deletion that is forgotten.
    #[n(2)] pub floor: u64,
    /// The number of documents.
    #[n(3)] pub documents: u64,
    /// The total size of their content in bytes.
    #[n(4)] pub bytes: u64,
    /// The number of remembered deletions.
    #[n(5)] pub tombstones: u64,
    /// Whatever the protocol stores about the collection.
    #[cbor(n(6), with = "as_bytes")] pub properties: Vec<u8>,
}

/// A document without its content.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Document {
    /// A hash of the content.
    #[cbor(n(0), with = "as_bytes")] pub tag: [u8; 16],
    /// A hash of an identifier that is unique in the collection.
    #[cbor(n(1), with = "as_bytes")] pub key: [u8; 16],
    /// Whatever lets the protocol rule the document out of a search without reading it.
    #[cbor(n(2), with = "as_bytes")] pub summary: Vec<u8>,
    /// The size of the content in bytes. Ignored in an edit.
    #[n(3)] pub size: u64,
    /// The number of its latest change. Ignored in an edit.
    #[n(4)] pub change: u64,
    /// The time of that change in ms since 1970. Ignored in an edit.
    #[n(5)] pub modified_ms: u64,
    /// Whatever else the protocol stores about the document.
    #[cbor(n(6), with = "as_bytes")] pub state: Vec<u8>,
}

/// One change of [`crate::Action::Documents`]. Each states what its author has read, and is rejected
/// with [`crate::Refusal::StateMismatch`] if that is out of date. The order is in Raft logs.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum DocumentEdit {
    /// Creates a collection, or replaces its properties.
    #[n(0)] PutCollection {
        /// Its name.
        #[n(0)] collection: String,
        /// The present properties; `None` if it must not exist.
        #[cbor(n(1), with = "as_bytes")] expected: Option<Vec<u8>>,
        /// The new properties.
        #[cbor(n(2), with = "as_bytes")] properties: Vec<u8>,
    },
    /// Deletes a collection with its documents.
    #[n(1)] DeleteCollection {
        /// Its name.
        #[n(0)] collection: String,
    },
    /// Creates or replaces a document. [`crate::Refusal::Exists`] if another one has its key.
    #[n(2)] Put {
        /// The collection.
        #[n(0)] collection: String,
        /// The name within the collection.
        #[n(1)] name: String,
        /// The present tag; `None` if the name must be unused.
        #[cbor(n(2), with = "as_bytes")] expected: Option<[u8; 16]>,
        /// The tag, key and summary.
        #[n(3)] document: Document,
        /// The content.
        #[cbor(n(4), with = "as_bytes")] content: Vec<u8>,
    },
    /// Deletes a document.
    #[n(3)] Delete {
        /// The collection.
        #[n(0)] collection: String,
        /// The name within the collection.
        #[n(1)] name: String,
        /// The present tag.
        #[cbor(n(2), with = "as_bytes")] expected: [u8; 16],
    },
}

estafette_record::cluster_formats!(unchecked DocumentEdit {
    FORMAT_FIRST: [PutCollection, DeleteCollection, Put, Delete],
});

/// The kinds of rows within a collection. The numbers are on disk.
#[derive(Clone, Copy)]
#[repr(u8)]
pub(crate) enum Space {
    /// Name → [`Document`].
    Head = 1,
    /// Key → name.
    Key = 2,
    /// The number of a deletion → name.
    Tombstone = 3,
    /// The number of a document's change, and of a chunk → bytes.
    Content = 4,
    /// The number of a document's change → name.
    Change = 5,
}

/// Makes the keys of one collection. Its name is followed by 0xFF, which UTF-8 never contains.
#[derive(Clone, Copy)]
pub(crate) struct Keys<'a>(pub(crate) AccountRef, pub(crate) &'a str);

impl Keys<'_> {
    pub(crate) fn own(self) -> Vec<u8> {
        self.0.key(Kind::Collection, self.1.as_bytes())
    }

    fn prefix(self) -> Vec<u8> {
        self.0.key(Kind::Document, &[self.1.as_bytes(), &[0xFF]].concat())
    }

    pub(crate) fn of(self, space: Space, tail: &[u8]) -> Vec<u8> {
        [&self.prefix()[..], &[space as u8], tail].concat()
    }

    pub(crate) fn chunk(self, change: u64, index: u64) -> Vec<u8> {
        self.of(Space::Content, &[change.to_be_bytes(), index.to_be_bytes()].concat())
    }

    pub(crate) fn all(self) -> Range<Vec<u8>> {
        self.prefix()..after(self.prefix())
    }

    pub(crate) fn starting_at(self, space: Space, tail: &[u8]) -> Range<Vec<u8>> {
        self.of(space, tail)..after(self.of(space, &[]))
    }
}

/// What the rows of an account's documents add up to.
#[derive(Default)]
pub(crate) struct Totals {
    /// The size of the content.
    pub(crate) bytes: u64,
    /// The sums of the numbers of changes in the documents and in their index, which must be equal.
    pub(crate) changes: (u64, u64),
}

impl Totals {
    /// Adds a row of [`Kind::Document`]. Returns `None` if it is corrupt.
    pub(crate) fn add(&mut self, tail: &[u8], value: &[u8]) -> Option<()> {
        let space = *tail.get(tail.iter().position(|byte| *byte == 0xFF)? + 1)?;
        if space == Space::Content as u8 {
            self.bytes = self.bytes.saturating_add(value.len() as u64);
        } else if space == Space::Head as u8 {
            self.changes.0 = self.changes.0.wrapping_add(decode::<Document>(value)?.change);
        } else {
            decode::<String>(value)?;
            if space == Space::Change as u8 {
                self.changes.1 = self.changes.1.wrapping_add(u64::from_be_bytes(*tail.last_chunk()?));
            }
        }
        Some(())
    }
}

/// Reads rows whose keys end in a name from `start` on.
fn named<R: Read + ?Sized, T: Record>(
    rows: &R,
    kind: Kind,
    range: Range<Vec<u8>>,
    start: usize,
) -> Result<Vec<(String, T)>, Error> {
    let mut all = Vec::new();
    for row in read::scan(rows, range)? {
        let row = row?;
        let name = row.key.get(start..).and_then(|name| String::from_utf8(name.to_vec()).ok());
        all.push(name.zip(decode(&row.value)).ok_or_else(|| damaged(kind, &row.key))?);
    }
    Ok(all)
}

pub(crate) fn collections<R: Read + ?Sized>(
    rows: &R,
    at: AccountRef,
) -> Result<Vec<(String, Collection)>, Error> {
    named(rows, Kind::Collection, at.kind_range(Kind::Collection), HEAD)
}

pub(crate) fn documents<R: Read + ?Sized>(
    rows: &R,
    keys: Keys<'_>,
) -> Result<Vec<(String, Document)>, Error> {
    let range = keys.starting_at(Space::Head, &[]);
    let start = range.start.len();
    named(rows, Kind::Document, range, start)
}

pub(crate) fn content<R: Read + ?Sized>(
    rows: &R,
    keys: Keys<'_>,
    document: &Document,
) -> Result<Vec<u8>, Error> {
    let mut content = Vec::new();
    for index in 0..document.size.div_ceil(CHUNK_BYTES as u64) {
        let key = keys.chunk(document.change, index);
        let append = |row: &[u8]| {
            content.extend(row);
            Some(())
        };
        let found = read::row(rows, Kind::Document, &key, append)?;
        found.ok_or(Error::Missing { what: Kind::Document.name(), key: HexKey(key) })?;
    }
    Ok(content)
}

/// Parses a tombstone, or a row of [`Space::Change`], into the number of the change and the name.
pub(crate) fn numbered(row: &estafette_storage::Row) -> Result<(u64, String), Error> {
    let number = row.key.last_chunk::<8>().map(|number| u64::from_be_bytes(*number));
    number.zip(decode(&row.value)).ok_or_else(|| damaged(Kind::Document, &row.key))
}

#[allow(clippy::missing_errors_doc, reason = "the type documents the errors of all methods")]
impl AccountView {
    /// Lists the collections in byte order of their names.
    pub fn collections(&self) -> Result<Vec<(String, Collection)>, Error> {
        collections(self.rows(), self.at())
    }

    /// Reads a collection.
    pub fn collection(&self, name: &str) -> Result<Option<Collection>, Error> {
        read::row(self.rows(), Kind::Collection, Keys(self.at(), name).own(), decode)
    }

    /// Lists the documents of a collection in byte order of their names.
    pub fn documents(&self, collection: &str) -> Result<Vec<(String, Document)>, Error> {
        documents(self.rows(), Keys(self.at(), collection))
    }

    /// Reads a document without its content.
    pub fn document(&self, collection: &str, name: &str) -> Result<Option<Document>, Error> {
        let key = Keys(self.at(), collection).of(Space::Head, name.as_bytes());
        read::row(self.rows(), Kind::Document, key, decode)
    }

    /// Finds the name of the document that has a key.
    pub fn document_with_key(&self, collection: &str, key: &[u8; 16]) -> Result<Option<String>, Error> {
        read::row(self.rows(), Kind::Document, Keys(self.at(), collection).of(Space::Key, key), decode)
    }

    /// Reads the content of a document of this snapshot.
    pub fn document_content(&self, collection: &str, document: &Document) -> Result<Vec<u8>, Error> {
        content(self.rows(), Keys(self.at(), collection), document)
    }

    /// Lists the numbers and names of the deletions after change `since`. A name may be in use again.
    pub fn deleted_documents(&self, collection: &str, since: u64) -> Result<Vec<(u64, String)>, Error> {
        let first = since.saturating_add(1).to_be_bytes();
        let range = Keys(self.at(), collection).starting_at(Space::Tombstone, &first);
        read::scan(self.rows(), range)?.map(|row| numbered(&row?)).collect()
    }

    /// Lists the documents that were stored after change `since`, in that order. No others are read.
    pub fn changed_documents(&self, collection: &str, since: u64) -> Result<Vec<(String, Document)>, Error> {
        let range =
            Keys(self.at(), collection).starting_at(Space::Change, &since.saturating_add(1).to_be_bytes());
        let mut all = Vec::new();
        for row in read::scan(self.rows(), range)? {
            let row = row?;
            let (change, name) = numbered(&row)?;
            let document = self.document(collection, &name)?.filter(|document| document.change == change);
            all.push((name, document.ok_or_else(|| damaged(Kind::Document, &row.key))?));
        }
        Ok(all)
    }
}
