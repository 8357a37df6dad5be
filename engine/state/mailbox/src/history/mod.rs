//! The history of an account: its deleted mail, and the former state of its mailboxes (decision 071).
//!
//! A command that carries a [`Retention`] records what it overwrites: former flags and removed copies
//! as versions, former mailbox names, and each email that loses its last copy. Additions are not
//! recorded, because a message has its save date and a mailbox its creation time. Hidden mailboxes
//! have no history. Overwritten and deleted documents are kept with their content.
//!
//! Invariants:
//! - Each record has a sequence number, and an entry in one of four queues. Records expire from the
//!   front of their queue, so flag changes never displace deleted mail.
//! - A deleted email keeps its [`crate::EmailContent`], and thus its blob. Versions name their email
//!   by ID, and are shown only while that ID leads to a live or a deleted email ([`resolve`]).
//! - Every change of these rows raises [`Head::next`], so equal heads mean equal histories.

mod documents;
mod rewind;
mod view;

pub use documents::PastDocument;
pub(crate) use documents::{PAST_DOCUMENTS_MAX, PAST_DOCUMENTS_MAX_BYTES};
pub use rewind::rewind;
pub use view::{CurrentLocation, History, HistoryPage, PastMailbox, PastMessage, Source};

use crate::codec::{Reader, Writer};
pub(crate) use crate::codec::{decode, encode};
use crate::email::{Deleted, EmailRow, Kept};
use crate::error::Error;
use crate::flags::Flags;
use crate::key::{AccountRef, Kind, Parsed, after};
use crate::page::Page;
use crate::pages::Paged;
use crate::read::{self, damaged};
use crate::rows::{MessageState, SpecialUse};
use estafette_record::{Decode, Encode, as_bytes};
use estafette_storage::{Read, Row};
use estafette_types::{EmailId, MailboxId, MailboxName};
use std::ops::Range;

/// The maximum number of emails and mailboxes in one [`HistoryAction`].
pub const HISTORY_ITEMS_MAX: usize = 512;
/// The maximum number of deleted emails that one entry names.
pub(crate) const ENTRY_EMAILS_MAX: usize = 128;
/// The maximum number of former mailbox names per account.
const NAMES_MAX: u64 = 2 * crate::MAILBOXES_MAX as u64;
/// How often an email can be deleted and restored before its first versions no longer lead to it.
const RESTORES_MAX: usize = 64;

/// The limits of an account's history. They are part of the command, so all replicas agree on them.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Retention {
    /// How long records are kept, in ms of log time. With 0, nothing is recorded.
    #[n(0)] pub keep_ms: u64,
    /// The total size of the deleted emails beyond which the oldest are dropped early.
    #[n(1)] pub max_bytes: u64,
    /// The number of records in a queue beyond which the oldest are dropped early.
    #[n(2)] pub max_records: u64,
    /// The revision of the legal hold that the proposer knows to be in force. It protects a shard that was
    /// rebuilt from an earlier backup. It must be `None` before the cluster format of version 0.2 is active.
    #[n(3)] pub legal_hold: Option<u64>,
}

/// An operation on the history.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum HistoryAction {
    /// Drops a batch of the records that exceed the command's [`Retention`], and of what a legal hold
    /// has preserved if it was lifted as long ago.
    #[n(0)] Expire,
    /// Drops deleted emails for good. Live and unknown ones are skipped.
    #[n(1)] Erase(#[n(0)] Vec<EmailId>),
    /// Drops a batch of records, whatever their age.
    #[n(2)] EraseAll,
    /// Adds a copy of each email to a mailbox, all or none. An email that has a copy there already
    /// gets no other, and that copy loses `\Deleted`. A deleted email comes back under a new ID.
    #[n(3)] Restore {
        /// The mailboxes, which are created if necessary, each with its emails and their flags.
        #[n(0)] mailboxes: Vec<(MailboxName, Vec<(EmailId, Flags)>)>,
        /// Whether a copy that exists already gets the given flags.
        #[n(1)] reset_flags: bool,
        /// The account's quota in bytes. The command is rejected if it would exceed it.
        #[n(2)] quota: Option<u64>,
    },
}

estafette_record::cluster_formats!(unchecked HistoryAction {
    FORMAT_FIRST: [Expire, Erase, EraseAll, Restore],
});

/// The result of a [`HistoryAction`].
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct HistoryOutcome {
    /// The number of emails that were dropped or restored, or whose flags were reset.
    #[n(0)] pub messages: u64,
    /// Whether records remain to be dropped, so that the command must be repeated.
    #[n(1)] pub more: bool,
}

/// The extent of an account's history.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct HistoryUsage {
    /// The number of deleted emails.
    pub messages: u64,
    /// Their total size in bytes.
    pub bytes: u64,
    /// The state before this time is no longer known, in ms since 1970.
    pub floor_ms: u64,
    /// The deletion time of the latest email that was dropped, or not kept, for lack of room; 0 if
    /// there was none.
    pub evicted_ms: u64,
}

impl HistoryUsage {
    /// Reads the extent of a history.
    ///
    /// # Errors
    /// [`Error`] if the store fails or a row is corrupt.
    pub fn of<R: Read + ?Sized>(rows: &R, at: AccountRef) -> Result<HistoryUsage, Error> {
        let Head { messages, bytes, floor_ms, evicted_ms, .. } = Head::read(rows, at)?;
        Ok(HistoryUsage { messages, bytes, floor_ms, evicted_ms })
    }
}

impl Retention {
    /// Whether [`HistoryAction::Expire`] would drop a record at `now_ms`, in ms since 1970.
    ///
    /// # Errors
    /// [`Error`] if the store fails or a row is corrupt.
    pub fn is_exceeded<R: Read + ?Sized>(
        &self,
        rows: &R,
        at: AccountRef,
        now_ms: u64,
    ) -> Result<bool, Error> {
        let head = Head::read(rows, at)?;
        for queue in Queue::ALL {
            let is_old = |(_, entry): (u64, Entry)| entry.time_ms <= now_ms.saturating_sub(self.keep_ms);
            if head.is_over(queue, self) || head.oldest(rows, at, queue)?.is_some_and(is_old) {
                return Ok(true);
            }
        }
        Ok(crate::LegalHoldState::read(rows, at)?.is_due(now_ms.saturating_sub(self.keep_ms)))
    }
}

/// The queues of records. The numbers are on disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub(crate) enum Queue {
    Deleted = 1,
    Versions = 2,
    Names = 3,
    Documents = 4,
}

impl Queue {
    pub(crate) const ALL: [Queue; 4] = [Queue::Deleted, Queue::Versions, Queue::Names, Queue::Documents];

    pub(crate) fn key(self, at: AccountRef, sequence: u64) -> Vec<u8> {
        at.history().key(Kind::HistoryQueue, &[&[self as u8][..], &sequence.to_be_bytes()].concat())
    }

    /// The keys of the entries with sequence numbers from `first` to `last`.
    fn range(self, at: AccountRef, first: u64, last: u64) -> Range<Vec<u8>> {
        self.key(at, first)..[self.key(at, last), vec![0]].concat()
    }
}

/// The counters of a queue.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Extent {
    /// No entry has a lower sequence number. Scans start here, behind the tombstones of expired rows.
    #[n(0)] pub(crate) first: u64,
    #[n(1)] pub(crate) records: u64,
}

/// The counters of a history; see [`HistoryUsage`].
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Head {
    /// The next sequence number.
    #[n(0)] pub(crate) next: u64,
    #[n(1)] pub(crate) floor_ms: u64,
    #[n(2)] pub(crate) evicted_ms: u64,
    #[n(3)] pub(crate) messages: u64,
    #[n(4)] pub(crate) bytes: u64,
    #[n(5)] pub(crate) queues: [Extent; 3],
    #[cbor(n(6), default)] pub(crate) documents: Extent,
    #[cbor(n(7), default)] pub(crate) document_bytes: u64,
}

impl Head {
    pub(crate) fn read<R: Read + ?Sized>(rows: &R, at: AccountRef) -> Result<Head, Error> {
        let key = at.history().key(Kind::History, &[]);
        Ok(read::row(rows, Kind::History, key, decode)?.unwrap_or_default())
    }

    pub(crate) fn extent_mut(&mut self, queue: Queue) -> &mut Extent {
        let [deleted, versions, names] = &mut self.queues;
        match queue {
            Queue::Deleted => deleted,
            Queue::Versions => versions,
            Queue::Names => names,
            Queue::Documents => &mut self.documents,
        }
    }

    pub(crate) fn count_out(&mut self, queue: Queue, records: u64) {
        let extent = self.extent_mut(queue);
        extent.records = extent.records.saturating_sub(records);
    }

    pub(crate) fn count_out_email(&mut self, kept: &Kept) {
        self.messages = self.messages.saturating_sub(1);
        self.bytes = self.bytes.saturating_sub(kept.last.size);
    }

    fn extent(mut self, queue: Queue) -> Extent {
        *self.extent_mut(queue)
    }

    pub(crate) fn is_over(&self, queue: Queue, limits: &Retention) -> bool {
        let records = self.extent(queue).records;
        match queue {
            Queue::Deleted => records > limits.max_records || self.bytes > limits.max_bytes,
            Queue::Versions => records > limits.max_records,
            Queue::Names => records > limits.max_records.min(NAMES_MAX),
            Queue::Documents => {
                records > limits.max_records.min(PAST_DOCUMENTS_MAX)
                    || self.document_bytes > PAST_DOCUMENTS_MAX_BYTES
            }
        }
    }

    /// Reads the first entry of a queue, with its sequence number.
    pub(crate) fn oldest<R: Read + ?Sized>(
        &self,
        rows: &R,
        at: AccountRef,
        queue: Queue,
    ) -> Result<Option<(u64, Entry)>, Error> {
        let Extent { first, records: 1.. } = self.extent(queue) else { return Ok(None) };
        let row = read::scan(rows, queue.range(at, first, u64::MAX))?.next().transpose()?;
        row.as_ref().map(Entry::of).transpose()
    }
}

/// An entry of a queue.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Entry {
    /// The time of the command, in ms since 1970.
    #[n(0)] pub(crate) time_ms: u64,
    #[n(1)] pub(crate) record: Record,
}

impl Entry {
    fn of(row: &Row) -> Result<(u64, Entry), Error> {
        let sequence = row.key.last_chunk().copied().map(u64::from_be_bytes);
        sequence.zip(decode(&row.value)).ok_or_else(|| damaged(Kind::HistoryQueue, &row.key))
    }
}

/// The content of an [`Entry`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub(crate) enum Record {
    /// Names [`Deleted`] emails, whose sequence numbers count up from that of the entry. `None` is one
    /// that was dropped before the others.
    #[n(0)] Deleted(#[n(0)] Vec<Option<EmailId>>),
    /// Names [`Version`] rows, whose sequence numbers count up from that of the entry.
    #[n(1)] Versions(#[n(0)] Vec<Version>),
    /// The name that a mailbox had until it was renamed or deleted.
    #[n(2)] Name {
        #[n(0)] mailbox: MailboxId,
        #[n(1)] name: MailboxName,
        #[n(2)] created_ms: u64,
        /// The encoded keyword table, if the mailbox was deleted.
        #[cbor(n(3), with = "as_bytes")] keywords: Option<Vec<u8>>,
        /// The special use with which the mailbox was deleted. It is `None` before the cluster format of
        /// version 0.2 is active.
        #[n(4)] special_use: Option<SpecialUse>,
    },
    /// A document, whose content is stored under the sequence number of the entry.
    #[n(3)] Document(#[n(0)] PastDocument),
}

impl Record {
    /// The queue of the record, and the number of records that it counts as.
    pub(crate) fn place(&self) -> (Queue, u64) {
        match self {
            Record::Deleted(emails) => (Queue::Deleted, emails.iter().flatten().count() as u64),
            Record::Versions(rows) => (Queue::Versions, rows.iter().map(|row| u64::from(row.messages)).sum()),
            Record::Name { .. } => (Queue::Names, 1),
            Record::Document(_) => (Queue::Documents, 1),
        }
    }
}

/// Names a row with the state that some messages of a page had until they were flagged or removed.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Version {
    #[n(0)] pub(crate) mailbox: MailboxId,
    #[n(1)] pub(crate) page: u64,
    #[n(2)] pub(crate) messages: u8,
}

impl Version {
    pub(crate) fn key(self, at: AccountRef, sequence: u64) -> Vec<u8> {
        [&Version::prefix(at, self.mailbox, self.page)[..], &sequence.to_be_bytes()].concat()
    }

    fn prefix(at: AccountRef, mailbox: MailboxId, page: u64) -> Vec<u8> {
        at.history().key(Kind::Version, &[&mailbox.0.to_be_bytes()[..], &page.to_be_bytes()].concat())
    }

    fn range(at: AccountRef, mailbox: MailboxId, first: u64, last: u64) -> Range<Vec<u8>> {
        Version::prefix(at, mailbox, first)..after(Version::prefix(at, mailbox, last))
    }
}

/// The value of a [`Version`].
pub(crate) struct VersionRow {
    /// The time of the command, in ms since 1970.
    pub(crate) until_ms: u64,
    pub(crate) messages: Page<MessageState>,
}

impl VersionRow {
    pub(crate) fn encode(&self) -> Vec<u8> {
        Writer::new(1).number(self.until_ms).raw(&self.messages.encode()).done()
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<VersionRow> {
        let mut reader = Reader::new(bytes, 1)?;
        Some(VersionRow { until_ms: reader.number()?, messages: Page::decode(reader.rest())? })
    }

    /// Decodes a row into its page number and its value.
    fn of(row: &Row) -> Result<(u64, VersionRow), Error> {
        let page = Parsed::of(&row.key).and_then(|key| key.tail.get(4..)?.first_chunk().copied());
        let found = page.map(u64::from_be_bytes).zip(VersionRow::decode(&row.value));
        found.ok_or_else(|| damaged(Kind::Version, &row.key))
    }
}

/// What has become of an email.
pub(crate) enum Resolved {
    Live(EmailId, EmailRow),
    Kept(EmailId, Kept),
}

/// Follows an email through its restores. `None` if it is gone for good, or only in hidden mailboxes.
pub(crate) fn resolve<R: Read + ?Sized>(
    rows: &R,
    at: AccountRef,
    mut email: EmailId,
) -> Result<Option<Resolved>, Error> {
    for _ in 0..=RESTORES_MAX {
        if let Some(row) = read::email(rows, at, email)? {
            return Ok(row.copies.iter().any(|copy| !copy.hidden).then_some(Resolved::Live(email, row)));
        }
        match Deleted::find(rows, at.history(), email.0)? {
            Some(Deleted::Kept(kept)) => return Ok(Some(Resolved::Kept(email, kept))),
            Some(Deleted::Restored(next)) => email = next,
            None => break,
        }
    }
    Ok(None)
}
