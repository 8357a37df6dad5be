//! The history of an account: its deleted mail, and the former state of its mailboxes (decision 071).
//!
//! A command that carries a [`Retention`] records what it overwrites: former flags and removed copies
//! as versions, former mailbox names, and each email that loses its last copy. Additions are not
//! recorded, because a message has its save date and a mailbox its creation time. Hidden mailboxes
//! have no history.
//!
//! Invariants:
//! - Each record has a sequence number, and an entry in one of three queues. Records expire from the
//!   front of their queue, so flag changes never displace deleted mail.
//! - Only a deleted email holds a blob reference. Versions name their email by ID, and are shown only
//!   while that ID leads to a live or a deleted email ([`resolve`]).
//! - Every change of these rows raises [`Head::next`], so equal heads mean equal histories.

mod view;

pub use view::{CurrentLocation, History, HistoryPage, PastMailbox, PastMessage, Source};

pub(crate) use crate::codec::{decode, encode};
use crate::email::{EmailRow, ThreadLinks};
use crate::error::Error;
use crate::flags::{Flags, KeywordSet, SystemFlags};
use crate::key::{AccountRef, Kind, Parsed, after};
use crate::read::{self, damaged};
use crate::rows::MessageRow;
use estafette_record::{Decode, Encode, as_bytes};
use estafette_storage::{BlobHash, Read, Row};
use estafette_types::{EmailId, MailboxId, MailboxName, Uid};
use std::ops::Range;

/// The maximum number of emails and mailboxes in one [`HistoryAction`].
pub const HISTORY_ITEMS_MAX: usize = 512;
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
}

/// An operation on the history.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum HistoryAction {
    /// Drops a batch of the records that exceed the command's [`Retention`].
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
        Ok(false)
    }
}

/// The queues of records. The numbers are on disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub(crate) enum Queue {
    Deleted = 1,
    Versions = 2,
    Names = 3,
}

impl Queue {
    pub(crate) const ALL: [Queue; 3] = [Queue::Deleted, Queue::Versions, Queue::Names];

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
        }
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
    /// Names a [`Deleted`] row.
    #[n(0)] Deleted(#[n(0)] EmailId),
    /// Names [`Version`] rows, whose sequence numbers count up from that of the entry.
    #[n(1)] Versions(#[n(0)] Vec<(MailboxId, Uid)>),
    /// The name that a mailbox had until it was renamed or deleted.
    #[n(2)] Name {
        #[n(0)] mailbox: MailboxId,
        #[n(1)] name: MailboxName,
        #[n(2)] created_ms: u64,
        /// The encoded keyword table, if the mailbox was deleted.
        #[cbor(n(3), with = "as_bytes")] keywords: Option<Vec<u8>>,
    },
}

impl Record {
    /// The queue of the record, and the number of records that it counts as.
    pub(crate) fn place(&self) -> (Queue, u64) {
        match self {
            Record::Deleted(_) => (Queue::Deleted, 1),
            Record::Versions(messages) => (Queue::Versions, messages.len() as u64),
            Record::Name { .. } => (Queue::Names, 1),
        }
    }
}

/// The state of a copy until a time, in ms since 1970.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub(crate) enum Version {
    #[n(0)] Flagged { #[n(0)] until_ms: u64, #[n(1)] flags: SystemFlags, #[n(2)] keywords: KeywordSet },
    #[n(1)] Removed { #[n(0)] until_ms: u64, #[n(1)] row: MessageRow },
}

impl Version {
    pub(crate) fn key(at: AccountRef, mailbox: MailboxId, uid: Uid, sequence: u64) -> Vec<u8> {
        [Version::prefix(at, mailbox, uid), sequence.to_be_bytes().to_vec()].concat()
    }

    fn prefix(at: AccountRef, mailbox: MailboxId, uid: Uid) -> Vec<u8> {
        at.history().key(Kind::Version, &[mailbox.0.to_be_bytes(), uid.value().to_be_bytes()].concat())
    }

    fn range(at: AccountRef, mailbox: MailboxId, first: Uid, last: Uid) -> Range<Vec<u8>> {
        Version::prefix(at, mailbox, first)..after(Version::prefix(at, mailbox, last))
    }

    /// Decodes a row into its UID, its sequence number and its value.
    fn of(row: &Row) -> Result<(Uid, u64, Version), Error> {
        let parse = || {
            let (uid, sequence) = Parsed::of(&row.key)?.tail.get(4..)?.split_first_chunk::<4>()?;
            let sequence = u64::from_be_bytes(sequence.try_into().ok()?);
            Some((Uid::new(u32::from_be_bytes(*uid))?, sequence, decode(&row.value)?))
        };
        parse().ok_or_else(|| damaged(Kind::Version, &row.key))
    }
}

/// An email that has lost its last copy.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub(crate) enum Deleted {
    /// It holds a reference to its blob.
    #[n(0)] Kept(#[n(0)] Box<Kept>),
    /// It came back under this ID.
    #[n(1)] Restored(#[n(0)] EmailId),
}

/// A deleted email that can be restored.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Kept {
    /// The sequence number of its entry.
    #[n(0)] pub(crate) sequence: u64,
    #[n(1)] pub(crate) deleted_ms: u64,
    /// The mailbox and the row of its last copy.
    #[n(2)] pub(crate) mailbox: MailboxId,
    #[n(3)] pub(crate) row: MessageRow,
    #[n(4)] pub(crate) links: ThreadLinks,
}

impl Deleted {
    pub(crate) fn key(at: AccountRef, email: EmailId) -> Vec<u8> {
        at.history().key(Kind::DeletedEmail, &email.0.to_be_bytes())
    }

    pub(crate) fn read<R: Read + ?Sized>(
        rows: &R,
        at: AccountRef,
        email: EmailId,
    ) -> Result<Option<Deleted>, Error> {
        read::row(rows, Kind::DeletedEmail, Deleted::key(at, email), decode)
    }

    /// The hash and size of the blob that the row keeps alive.
    pub(crate) fn blob(&self) -> Option<(BlobHash, u64)> {
        match self {
            Deleted::Kept(kept) => Some((kept.row.blob, kept.row.size)),
            Deleted::Restored(_) => None,
        }
    }
}

/// What has become of an email.
pub(crate) enum Resolved {
    Live(EmailId, EmailRow),
    Kept(Box<Kept>),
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
        match Deleted::read(rows, at, email)? {
            Some(Deleted::Kept(kept)) => return Ok(Some(Resolved::Kept(kept))),
            Some(Deleted::Restored(next)) => email = next,
            None => break,
        }
    }
    Ok(None)
}
