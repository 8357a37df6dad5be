//! Applies [`DocumentEdit`]s, all or none, and keeps the counters of the collections and the account.

use super::{Abort, Applier};
use crate::command::{Refusal, Response};
use crate::documents::{
    CHUNK_BYTES, COLLECTIONS_MAX, Collection, DOCUMENT_MAX_BYTES, DOCUMENT_NAME_MAX_BYTES, DOCUMENTS_MAX,
    DOCUMENTS_MAX_BYTES, Document, DocumentEdit, Keys, PROPERTIES_MAX_BYTES, Space, TOMBSTONES_MAX,
    collections, content, decode, documents, encode, is_transient, numbered,
};
use crate::history::{PAST_DOCUMENTS_MAX, PAST_DOCUMENTS_MAX_BYTES, PastDocument, Retention};
use crate::key::Kind;
use crate::read;
use crate::watch::Notification;
use estafette_storage::Family;

/// The maximum number of edits in one command.
const EDITS_MAX: usize = 256;
/// The limits under which a version leaves the history at once, so that only a legal hold keeps it.
const NO_HISTORY: Retention = Retention { keep_ms: 0, max_bytes: 0, max_records: 0, legal_hold: None };

fn check_name(name: &str) -> Result<(), Refusal> {
    if (1..=DOCUMENT_NAME_MAX_BYTES).contains(&name.len()) { Ok(()) } else { Err(Refusal::BadName) }
}

impl Applier<'_> {
    pub(super) fn documents(
        &mut self,
        edits: &[DocumentEdit],
        quota: Option<u64>,
    ) -> Result<Response, Abort> {
        if edits.len() > EDITS_MAX {
            return Err(Refusal::TooMuch.into());
        }
        let bytes_before = self.account.bytes;
        let keeps_all = self.is_under_legal_hold()?;
        for edit in edits {
            if let Some(limits) = self.limits().or(keeps_all.then_some(NO_HISTORY)) {
                let lost = self.lost_by(edit, edits, keeps_all)?;
                self.keep_documents(lost, &limits)?;
            }
            self.edit_documents(edit)?;
        }
        // An account that is over quota may still shrink, move and delete its documents.
        if self.account.bytes > bytes_before {
            self.check_quota(0, quota)?;
        }
        let mut all = collections(&*self.tx, self.at)?;
        all.retain(|(name, _)| !is_transient(name));
        let total =
            |of: fn(&Collection) -> u64| all.iter().map(|(_, one)| of(one)).fold(0, u64::saturating_add);
        if all.len() > COLLECTIONS_MAX
            || total(|one| one.documents) > DOCUMENTS_MAX
            || total(|one| one.bytes) > DOCUMENTS_MAX_BYTES
        {
            return Err(Refusal::TooManyObjects.into());
        }
        self.notify(Notification::of_documents(self.at));
        Ok(Response::Done)
    }

    /// Reads what an edit is about to overwrite or delete. A document that the command stores again, as
    /// in a move, is not lost.
    fn lost_by(
        &self,
        edit: &DocumentEdit,
        all: &[DocumentEdit],
        keeps_all: bool,
    ) -> Result<Vec<(PastDocument, Vec<u8>)>, Abort> {
        let (collection, name) = match edit {
            DocumentEdit::PutCollection { .. } | DocumentEdit::Put { expected: None, .. } => {
                return Ok(Vec::new());
            }
            DocumentEdit::DeleteCollection { collection } => return self.lost_with(collection, keeps_all),
            DocumentEdit::Put { collection, name, .. } | DocumentEdit::Delete { collection, name, .. } => {
                (collection, name)
            }
        };
        if is_transient(collection) {
            return Ok(Vec::new());
        }
        let keys = Keys(self.at, collection);
        let old = read::row(&*self.tx, Kind::Document, keys.of(Space::Head, name.as_bytes()), decode)?;
        let is_lost = |old: &Document| {
            !all.iter()
                .any(|edit| matches!(edit, DocumentEdit::Put { document, .. } if document.tag == old.tag))
        };
        let Some(document) = old.filter(is_lost) else { return Ok(Vec::new()) };
        let content = content(&*self.tx, keys, &document)?;
        Ok(vec![(PastDocument { collection: collection.clone(), name: name.clone(), document }, content)])
    }

    /// Reads as many documents of a collection as the history can hold, or all, and then its properties.
    fn lost_with(&self, collection: &str, keeps_all: bool) -> Result<Vec<(PastDocument, Vec<u8>)>, Abort> {
        let keys = Keys(self.at, collection);
        let mut lost = Vec::new();
        let row: Option<Collection> = read::row(&*self.tx, Kind::Collection, keys.own(), decode)?;
        let Some(Collection { properties, .. }) = row.filter(|_| !is_transient(collection)) else {
            return Ok(lost);
        };
        let past = |name, document| PastDocument { collection: collection.to_owned(), name, document };
        let (count_max, mut room) = if keeps_all {
            (u64::MAX, u64::MAX)
        } else {
            (PAST_DOCUMENTS_MAX, PAST_DOCUMENTS_MAX_BYTES.saturating_sub(properties.len() as u64))
        };
        for (_, (name, document)) in (1..count_max).zip(documents(&*self.tx, keys)?) {
            if let Some(left) = room.checked_sub(document.size) {
                let content = content(&*self.tx, keys, &document)?;
                lost.push((past(name, document), content));
                room = left;
            }
        }
        let document = Document { size: properties.len() as u64, ..Document::default() };
        lost.push((past(String::new(), document), properties));
        Ok(lost)
    }

    fn edit_documents(&mut self, edit: &DocumentEdit) -> Result<(), Abort> {
        let (DocumentEdit::PutCollection { collection, .. }
        | DocumentEdit::DeleteCollection { collection }
        | DocumentEdit::Put { collection, .. }
        | DocumentEdit::Delete { collection, .. }) = edit;
        check_name(collection)?;
        let keys = Keys(self.at, collection);
        let old: Option<Collection> = read::row(&*self.tx, Kind::Collection, keys.own(), decode)?;
        let is_new = old.is_none();
        let mut row = old.unwrap_or(Collection { created_ms: self.context.time_ms, ..Collection::default() });
        row.change = row.change.saturating_add(1);
        match edit {
            DocumentEdit::PutCollection { expected, properties, .. } => {
                if expected.as_ref() != (!is_new).then_some(&row.properties) {
                    return Err(Refusal::StateMismatch.into());
                }
                if properties.len() > PROPERTIES_MAX_BYTES {
                    return Err(Refusal::ValueTooLarge.into());
                }
                row.properties.clone_from(properties);
            }
            _ if is_new => return Err(Refusal::StateMismatch.into()),
            DocumentEdit::DeleteCollection { .. } => {
                self.account.bytes = self.account.bytes.saturating_sub(row.bytes);
                self.tx.delete_range(Family::Row, keys.all());
                self.remove_row(keys.own());
                return Ok(());
            }
            DocumentEdit::Put { name, expected, document, content, .. } => {
                self.remove_document(keys, &mut row, name, *expected)?;
                self.add_document(keys, &mut row, name, document, content)?;
            }
            DocumentEdit::Delete { name, expected, .. } => {
                self.remove_document(keys, &mut row, name, Some(*expected))?;
                self.add_tombstone(keys, &mut row, name)?;
            }
        }
        self.put(keys.own(), encode(&row));
        Ok(())
    }

    /// Removes the document of a name, if it has the expected tag or is expected to be absent.
    fn remove_document(
        &mut self,
        keys: Keys<'_>,
        row: &mut Collection,
        name: &str,
        expected: Option<[u8; 16]>,
    ) -> Result<(), Abort> {
        check_name(name)?;
        let head = keys.of(Space::Head, name.as_bytes());
        let old: Option<Document> = read::row(&*self.tx, Kind::Document, &head, decode)?;
        if old.as_ref().map(|old| old.tag) != expected {
            return Err(Refusal::StateMismatch.into());
        }
        let Some(old) = old else { return Ok(()) };
        self.remove_row(head);
        self.remove_row(keys.of(Space::Key, &old.key));
        self.remove_row(keys.of(Space::Change, &old.change.to_be_bytes()));
        for index in 0..old.size.div_ceil(CHUNK_BYTES as u64) {
            self.remove_row(keys.chunk(old.change, index));
        }
        row.documents = row.documents.saturating_sub(1);
        row.bytes = row.bytes.saturating_sub(old.size);
        self.account.bytes = self.account.bytes.saturating_sub(old.size);
        Ok(())
    }

    fn add_document(
        &mut self,
        keys: Keys<'_>,
        row: &mut Collection,
        name: &str,
        document: &Document,
        content: &[u8],
    ) -> Result<(), Abort> {
        let longest = document.summary.len().max(document.state.len());
        if content.len() > DOCUMENT_MAX_BYTES || longest > DOCUMENT_NAME_MAX_BYTES {
            return Err(Refusal::ValueTooLarge.into());
        }
        let key = keys.of(Space::Key, &document.key);
        if read::row(&*self.tx, Kind::Document, &key, decode::<String>)?.is_some() {
            return Err(Refusal::Exists.into());
        }
        let size = content.len() as u64;
        let modified_ms = self.context.time_ms;
        let document = Document { size, change: row.change, modified_ms, ..document.clone() };
        self.put(keys.of(Space::Head, name.as_bytes()), encode(&document));
        self.put(key, encode(&name));
        self.put(keys.of(Space::Change, &row.change.to_be_bytes()), encode(&name));
        for (index, chunk) in (0..).zip(content.chunks(CHUNK_BYTES)) {
            self.put(keys.chunk(row.change, index), chunk.to_vec());
        }
        row.documents = row.documents.saturating_add(1);
        row.bytes = row.bytes.saturating_add(size);
        self.account.bytes = self.account.bytes.saturating_add(size);
        Ok(())
    }

    fn add_tombstone(&mut self, keys: Keys<'_>, row: &mut Collection, name: &str) -> Result<(), Abort> {
        if row.tombstones < TOMBSTONES_MAX {
            row.tombstones += 1;
        } else {
            let range = keys.starting_at(Space::Tombstone, &row.floor.to_be_bytes());
            let oldest = read::scan(&*self.tx, range)?.next().transpose()?;
            if let Some(oldest) = oldest {
                row.floor = numbered(&oldest)?.0;
                self.remove_row(oldest.key.to_vec());
            }
        }
        self.put(keys.of(Space::Tombstone, &row.change.to_be_bytes()), encode(&name));
        Ok(())
    }
}
