//! The overwritten and deleted documents of an account. The ID of a version is its sequence number.
//!
//! The properties of a deleted collection are kept as a document without a name. It follows the
//! collection's documents in the queue, and therefore outlives them.

use super::{Entry, Head, Queue, Record};
use crate::documents::{CHUNK_BYTES, Document};
use crate::error::Error;
use crate::key::{AccountRef, Kind};
use crate::read;
use crate::view::AccountView;
use estafette_record::{Decode, Encode};
use estafette_storage::{Direction, Family, Read};

/// The most versions in the history of an account. The deletion of a collection copies no more.
pub(crate) const PAST_DOCUMENTS_MAX: u64 = 20_000;
/// The limit of their total size.
pub(crate) const PAST_DOCUMENTS_MAX_BYTES: u64 = 32 << 20;

/// A document as it was until it was overwritten or deleted, without its content.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct PastDocument {
    /// The name of its collection.
    #[n(0)] pub collection: String,
    /// Its name; empty for the properties of a deleted collection.
    #[n(1)] pub name: String,
    /// Its tag, key and size.
    #[n(2)] pub document: Document,
}

impl PastDocument {
    /// The keys of the content.
    pub(crate) fn chunks(&self, at: AccountRef, id: u64) -> impl Iterator<Item = Vec<u8>> + use<> {
        let size = self.document.size.min(crate::DOCUMENT_MAX_BYTES as u64);
        (0..size.div_ceil(CHUNK_BYTES as u64)).map(move |index| {
            at.history().key(Kind::PastDocument, &[id.to_be_bytes(), index.to_be_bytes()].concat())
        })
    }
}

#[allow(clippy::missing_errors_doc, reason = "the type documents the errors of all methods")]
impl AccountView {
    /// Lists the versions with IDs up to `last`, newest first. Each comes with its ID and the time at
    /// which it ended, in ms since 1970.
    pub fn past_documents(&self, last: u64, limit: usize) -> Result<Vec<(u64, u64, PastDocument)>, Error> {
        let first = Head::read(self.rows(), self.at())?.documents.first.min(last);
        let range = Queue::Documents.range(self.at(), first, last);
        let mut found = Vec::new();
        for row in self.rows().scan(Family::Row, range, Direction::Backward)?.take(limit) {
            if let (id, Entry { time_ms, record: Record::Document(past) }) = Entry::of(&row?)? {
                found.push((id, time_ms, past));
            }
        }
        Ok(found)
    }

    /// Reads the content of a version; `None` if it has left the history.
    pub fn past_document_content(&self, id: u64, past: &PastDocument) -> Result<Option<Vec<u8>>, Error> {
        let chunk = |key| read::row(self.rows(), Kind::PastDocument, key, |row| Some(row.to_vec()));
        let chunks = past.chunks(self.at(), id).map(chunk).collect::<Result<Option<Vec<_>>, Error>>()?;
        Ok(chunks.map(|chunks| chunks.concat()))
    }
}
