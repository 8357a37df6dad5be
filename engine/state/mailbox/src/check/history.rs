//! The consistency check of an account's history: its counters, and that each record is in its queue.

use super::Report;
use super::index::{Balance, IndexCheck};
use crate::email::Deleted;
use crate::history::{Entry, Head, Record, VersionRow, decode};
use crate::key::{HEAD, Kind, Parsed};
use crate::legal_hold::{LegalHoldState, PreservedDocument, PreservedEmail};
use crate::page::Page;

#[derive(Default)]
pub(super) struct HistoryCheck {
    stored: Head,
    counted: Head,
    stored_legal_hold: LegalHoldState,
    counted_legal_hold: LegalHoldState,
    /// The size of the preserved documents, whose content rows are like those of the history.
    preserved_document_bytes: u64,
    /// The records that the entries name, against those of the rows.
    records: Balance,
}

impl HistoryCheck {
    /// Returns `None` if the row is corrupt.
    pub(super) fn row(&mut self, parsed: Parsed<'_>, value: &[u8], index: &mut IndexCheck) -> Option<()> {
        match parsed.kind {
            Kind::History => self.stored = decode(value)?,
            Kind::HistoryQueue => self.entry(parsed, decode(value)?)?,
            Kind::Version => {
                self.records.found(parsed.tail, VersionRow::decode(value)?.messages.iter().count() as u64);
            }
            Kind::DeletedEmail => {
                for (email, deleted) in Page::decode(value)?.into_entries(parsed.long()?) {
                    if let Deleted::Kept(kept) = deleted {
                        index.contents.expect(email, 1);
                        self.counted.messages += 1;
                        self.counted.bytes = self.counted.bytes.saturating_add(kept.last.size);
                    }
                    self.records.found(email, 1);
                }
            }
            Kind::PastDocument => {
                self.counted.document_bytes = self.counted.document_bytes.saturating_add(value.len() as u64);
                self.records.found(parsed.tail, 1);
            }
            Kind::LegalHold => self.stored_legal_hold = decode(value)?,
            Kind::PreservedEmail => {
                let email: PreservedEmail = decode(value)?;
                index.contents.expect(parsed.long()?, 1);
                self.counted_legal_hold.messages += 1;
                self.counted_legal_hold.bytes = self.counted_legal_hold.bytes.saturating_add(email.size);
            }
            Kind::PreservedDocument => self.preserved_document(parsed, &decode(value)?)?,
            Kind::PreservedName => drop(decode::<estafette_types::MailboxName>(value)?),
            _ => return None,
        }
        Some(())
    }

    fn preserved_document(&mut self, parsed: Parsed<'_>, document: &PreservedDocument) -> Option<()> {
        let size = document.past.document.size;
        for key in document.past.chunks(parsed.at.owner(), parsed.long()?) {
            self.records.expect(key.get(HEAD..)?, 1);
        }
        self.counted_legal_hold.documents += 1;
        self.counted_legal_hold.bytes = self.counted_legal_hold.bytes.saturating_add(size);
        self.preserved_document_bytes = self.preserved_document_bytes.saturating_add(size);
        Some(())
    }

    fn entry(&mut self, parsed: Parsed<'_>, entry: Entry) -> Option<()> {
        let at = parsed.at.owner();
        let (queue, count) = entry.record.place();
        let sequence = u64::from_be_bytes(parsed.tail.strip_prefix(&[queue as u8])?.try_into().ok()?);
        self.counted.extent_mut(queue).records += count;
        let end = sequence.checked_add(count)?;
        match entry.record {
            Record::Deleted(emails) => {
                emails.iter().flatten().for_each(|email| self.records.expect(email.0, 1))
            }
            Record::Versions(versions) => {
                for (sequence, version) in (sequence..end).zip(versions) {
                    self.records.expect(version.key(at, sequence).get(HEAD..)?, version.messages.into());
                }
            }
            Record::Name { .. } => {}
            Record::Document(past) => {
                for key in past.chunks(at, sequence) {
                    self.records.expect(key.get(HEAD..)?, 1);
                }
            }
        }
        (self.stored.extent_mut(queue).first <= sequence && end <= self.stored.next).then_some(())
    }

    /// Compares the sums of a complete account, whose rows begin with `key`.
    pub(super) fn finish(&self, key: &[u8], report: &mut Report) {
        let HistoryCheck { stored, counted, records, stored_legal_hold, counted_legal_hold, .. } = self;
        report.equal(key, "deleted messages of the history", stored.messages, counted.messages);
        report.equal(key, "bytes of the history", stored.bytes, counted.bytes);
        report.equal(key, "documents of the history", stored.documents.records, counted.documents.records);
        let document_bytes = stored.document_bytes.saturating_add(self.preserved_document_bytes);
        report.equal(key, "bytes of past documents", document_bytes, counted.document_bytes);
        report.equal(key, "preserved messages", stored_legal_hold.messages, counted_legal_hold.messages);
        report.equal(key, "preserved documents", stored_legal_hold.documents, counted_legal_hold.documents);
        report.equal(key, "preserved bytes", stored_legal_hold.bytes, counted_legal_hold.bytes);
        for (stored, counted) in stored.queues.iter().zip(&counted.queues) {
            report.equal(key, "records of the history", stored.records, counted.records);
        }
        if records.0 != 0 {
            report.problem(key, "the queues of the history disagree with its records");
        }
    }
}
