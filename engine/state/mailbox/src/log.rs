//! The change log of an account.
//!
//! Changes are numbered from 1 without gaps. A row holds consecutive changes of one command, and its
//! key is the number of the last one. A state is the number of a change, so it means the same on
//! every replica, and after a shard move.
//!
//! Changes that differ only in consecutive UIDs and IDs are stored as one range, which readers expand.
//! From cluster format 4 on, a row can list the threads of replies in a column of their own, so that
//! they do not break its ranges (decision 155). Changes of JMAP objects follow those of the rows that
//! caused them.

use crate::codec::{Reader, Writer};
use crate::email::ThreadLinks;
use crate::error::Error;
use crate::flags::{KeywordSet, SystemFlags};
use crate::key::{Kind, Parsed};
use crate::objects::ObjectKind;
use crate::read::damaged;
use crate::rows::{DATA_TYPES, LogHead, NameRow};
use estafette_record::{AsBytes, Decode, Encode, as_bytes};
use estafette_storage::Row;
use estafette_types::{EmailId, MailboxId, MailboxName, ThreadId, Uid};

/// The minimum time for which a change is kept, in ms of log time. It is not a setting, because all
/// replicas must agree on it.
pub const CHANGE_RETENTION_MS: u64 = 30 * 24 * 3600 * 1000;
/// The number of changes beyond which the oldest are dropped early. A delivery makes five.
pub const CHANGES_MAX: u64 = 2_000_000;
/// The maximum number of changes in a row.
pub(crate) const ROW_CHANGES_MAX: usize = 1024;

/// What happened to an object (RFC 8620 §5.2).
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum Event {
    /// It became visible. An email can do so again, when it loses `\Deleted`.
    #[n(0)] Created,
    /// Its properties changed.
    #[n(1)] Updated,
    /// It is no longer visible.
    #[n(2)] Destroyed,
}

impl Event {
    /// Derives the event from the visibility before and after a command.
    pub(crate) fn between(was_visible: bool, is_visible: bool, is_updated: bool) -> Option<Event> {
        match (was_visible, is_visible) {
            (false, true) => Some(Event::Created),
            (true, false) => Some(Event::Destroyed),
            (true, true) if is_updated => Some(Event::Updated),
            _ => None,
        }
    }
}

/// An entry of the change log.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum Change {
    /// An email entered the account, visible or not.
    #[n(0)] Stored {
        /// The email.
        #[n(0)] email: EmailId,
        /// Its thread.
        #[n(1)] thread: ThreadId,
        /// Its links.
        #[n(2)] links: ThreadLinks,
    },
    /// The last copy of an email was removed.
    #[n(1)] Dropped {
        /// The email.
        #[n(0)] email: EmailId,
        /// Its thread.
        #[n(1)] thread: ThreadId,
    },
    /// A copy was added to a mailbox.
    #[n(2)] Added {
        /// The mailbox.
        #[n(0)] mailbox: MailboxId,
        /// The new UID.
        #[n(1)] uid: Uid,
        /// The email.
        #[n(2)] email: EmailId,
        /// Its thread.
        #[n(3)] thread: ThreadId,
    },
    /// The flags of a copy changed.
    #[n(3)] Flagged {
        /// The mailbox.
        #[n(0)] mailbox: MailboxId,
        /// The UID.
        #[n(1)] uid: Uid,
        /// The email.
        #[n(2)] email: EmailId,
        /// Its thread.
        #[n(3)] thread: ThreadId,
        /// The previous system flags.
        #[n(4)] old_flags: SystemFlags,
        /// The previous keywords, by their numbers in the mailbox.
        #[n(5)] old_keywords: KeywordSet,
    },
    /// A copy was expunged, moved away, or purged with its mailbox.
    #[n(4)] Removed {
        /// The mailbox.
        #[n(0)] mailbox: MailboxId,
        /// The UID.
        #[n(1)] uid: Uid,
        /// The email.
        #[n(2)] email: EmailId,
        /// Its thread.
        #[n(3)] thread: ThreadId,
        /// The system flags that it had.
        #[n(4)] old_flags: SystemFlags,
        /// The keywords that it had, by their numbers in the mailbox.
        #[n(5)] old_keywords: KeywordSet,
    },
    /// A name was added or removed, or its mailbox, special use or subscription changed.
    #[n(5)] Name {
        /// The name.
        #[n(0)] name: MailboxName,
        /// The previous row; `None` if the name did not exist.
        #[n(1)] old: Option<NameRow>,
        /// Whether it was subscribed.
        #[n(2)] was_subscribed: bool,
    },
    /// An annotation was set or removed (RFC 5464).
    #[n(6)] Annotation {
        /// The mailbox; `None` for the account.
        #[n(0)] mailbox: Option<MailboxId>,
        /// The entry name.
        #[n(1)] name: String,
    },
    /// A JMAP email changed.
    #[n(7)] Email {
        /// The email.
        #[n(0)] id: EmailId,
        /// Its thread.
        #[n(1)] thread: ThreadId,
        /// What happened to it.
        #[n(2)] event: Event,
    },
    /// The visible emails of a thread changed.
    #[n(8)] Thread {
        /// The thread.
        #[n(0)] id: ThreadId,
        /// What happened to it.
        #[n(1)] event: Event,
    },
    /// A JMAP mailbox changed in something other than its counts.
    #[n(9)] Mailbox {
        /// The mailbox.
        #[n(0)] id: MailboxId,
        /// What happened to it.
        #[n(1)] event: Event,
    },
    /// The [`crate::Totals`] of a mailbox changed.
    #[n(10)] Counts {
        /// The mailbox.
        #[n(0)] id: MailboxId,
    },
    /// A stored object changed.
    #[n(11)] Object {
        /// Its kind.
        #[n(0)] kind: ObjectKind,
        /// Its ID.
        #[n(1)] id: u64,
        /// What happened to it.
        #[n(2)] event: Event,
    },
    /// A dropped email released its blob and its links, at once or when it left the history.
    #[n(12)] Erased {
        /// The email.
        #[n(0)] email: EmailId,
        /// Its links.
        #[n(1)] links: ThreadLinks,
    },
    /// Rows of [cold emails](crate::cold) changed. Clients see no difference.
    #[n(13)] Cold,
    /// The [texts of an email's files](crate::extracted) were stored, or it turned out to have none.
    #[n(14)] Extracted {
        /// The email.
        #[n(0)] email: EmailId,
        /// Its thread.
        #[n(1)] thread: ThreadId,
    },
}

impl Change {
    /// The next change of a range: the same for the next UID, email and thread.
    fn successor(&self) -> Option<Change> {
        let mut next = self.clone();
        let thread = match &mut next {
            Change::Added { uid, email, thread, .. }
            | Change::Flagged { uid, email, thread, .. }
            | Change::Removed { uid, email, thread, .. } => {
                (uid.0, email.0) = (uid.0.checked_add(1)?, email.0.checked_add(1)?);
                thread
            }
            Change::Dropped { email, thread } | Change::Email { id: email, thread, .. } => {
                email.0 = email.0.checked_add(1)?;
                thread
            }
            Change::Thread { id, .. } => id,
            _ => return None,
        };
        thread.0 = thread.0.checked_add(1)?;
        Some(next)
    }

    /// The email and the thread of a change that can be part of a range.
    fn email_and_thread(&mut self) -> Option<(EmailId, &mut ThreadId)> {
        match self {
            Change::Added { email, thread, .. }
            | Change::Flagged { email, thread, .. }
            | Change::Removed { email, thread, .. }
            | Change::Dropped { email, thread }
            | Change::Email { id: email, thread, .. } => Some((*email, thread)),
            _ => None,
        }
    }

    /// The ID and event of the object that this changes, if it is of the given type.
    pub fn event(&self, of: DataType) -> Option<(u64, Event)> {
        match (self, of) {
            (Change::Email { id, event, .. }, DataType::Email) => Some((id.0, *event)),
            (Change::Email { id, event: Event::Created, .. }, DataType::Delivery) => {
                Some((id.0, Event::Created))
            }
            (Change::Thread { id, event }, DataType::Thread) => Some((id.0, *event)),
            (Change::Mailbox { id, event }, DataType::Mailbox) => Some((id.0.into(), *event)),
            (Change::Counts { id }, DataType::Mailbox) => Some((id.0.into(), Event::Updated)),
            (Change::Object { kind, id, event }, DataType::Object(of)) if *kind == of => Some((*id, *event)),
            _ => None,
        }
    }

    /// Sets the entries of the types that this changes to its `number`.
    pub(crate) fn mark(&self, number: u64, states: &mut [u64; DATA_TYPES]) {
        for (of, state) in DataType::ALL.into_iter().zip(states) {
            if self.event(of).is_some() {
                *state = number;
            }
        }
    }
}

/// A type of objects that has a state of its own (RFC 8620 §5.1).
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
#[cbor(flat)]
pub enum DataType {
    /// Mailboxes, with their counts.
    #[n(0)] Mailbox,
    /// Threads.
    #[n(1)] Thread,
    /// Emails.
    #[n(2)] Email,
    /// `EmailDelivery`, which changes only for new emails (RFC 8621 §1.5).
    #[n(3)] Delivery,
    /// The stored objects of one kind.
    #[n(4)] Object(#[n(0)] ObjectKind),
}

impl DataType {
    /// All types, in the order of their states on disk.
    pub const ALL: [DataType; DATA_TYPES] = [
        DataType::Mailbox,
        DataType::Thread,
        DataType::Email,
        DataType::Delivery,
        DataType::Object(ObjectKind::Identity),
        DataType::Object(ObjectKind::Submission),
        DataType::Object(ObjectKind::PushSubscription),
        DataType::Object(ObjectKind::Snooze),
        DataType::Object(ObjectKind::Upload),
    ];

    /// Selects this type's entry of an array in the order of [`DataType::ALL`].
    pub(crate) fn pick(self, numbers: &[u64; DATA_TYPES]) -> u64 {
        DataType::ALL.iter().zip(numbers).find(|(of, _)| **of == self).map_or(0, |(_, number)| *number)
    }
}

/// The states of an account at one moment.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct States {
    /// The number of the latest change of any kind.
    #[n(0)] pub last: u64,
    #[n(1)] types: [u64; DATA_TYPES],
}

impl States {
    /// The number of the latest change of a type; 0 if there was none.
    pub fn of(&self, of: DataType) -> u64 {
        of.pick(&self.types)
    }

    /// The states for a user who reads only some mailboxes. For that user, any move of an email may be
    /// a delivery, and may change a thread.
    pub(crate) fn following_emails(mut self) -> States {
        let emails = self.of(DataType::Email);
        for (of, state) in DataType::ALL.into_iter().zip(&mut self.types) {
            if matches!(of, DataType::Thread | DataType::Delivery) {
                *state = emails.max(*state);
            }
        }
        self
    }
}

impl From<&LogHead> for States {
    fn from(head: &LogHead) -> States {
        States { last: head.last, types: head.states }
    }
}

/// A change and its place in the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Logged {
    /// Its number.
    pub number: u64,
    /// The time of its command, in ms since 1970.
    pub time_ms: u64,
    /// The change.
    pub change: Change,
}

/// A row of the log.
pub(crate) struct LogRow {
    /// The number of the change before its first one.
    pub(crate) after: u64,
    /// The number of its last change.
    pub(crate) last: u64,
    pub(crate) time_ms: u64,
    pub(crate) changes: Vec<Change>,
}

/// The value of a [`LogRow`] as it is read. The encoders write the same fields from borrowed changes.
#[rustfmt::skip]
#[derive(Decode)]
struct StoredRow {
    #[n(0)] time_ms: u64,
    /// The first change of each range, and the length of the range.
    #[n(1)] ranges: Vec<(Change, usize)>,
    /// The output of [`take_threads`].
    #[cbor(n(2), with = "as_bytes")] threads: Option<Vec<u8>>,
}

fn ranges(changes: &[Change]) -> Vec<(&Change, usize)> {
    let ranges = changes.chunk_by(|one, next| one.successor().as_ref() == Some(next));
    ranges.filter_map(|all| Some((all.first()?, all.len()))).collect()
}

/// Gives each change the thread that its email would have alone. Returns the column that reverses this,
/// or `None` if nothing was changed.
///
/// The column has two numbers for each change with another thread: how many changes lie between it and
/// the previous such change, and the ID of its email minus that of its thread.
fn take_threads(changes: &mut [Change]) -> Option<Vec<u8>> {
    let mut column = None;
    let mut skipped = 0;
    for change in changes {
        match change.email_and_thread() {
            Some((email, thread)) if thread.0 != email.0 => {
                let column = column.get_or_insert_with(|| Writer::new(1));
                column.push_number(std::mem::take(&mut skipped));
                column.push_number(email.0.wrapping_sub(thread.0));
                thread.0 = email.0;
            }
            _ => skipped += 1,
        }
    }
    column.map(Writer::done)
}

/// Reverses [`take_threads`]. Returns `None` if the column is corrupt.
fn restore_threads(changes: &mut [Change], column: &[u8]) -> Option<()> {
    let mut reader = Reader::new(column, 1)?;
    let mut rest = changes.iter_mut();
    while !reader.is_at_end() {
        let skipped = usize::try_from(reader.number()?).ok()?;
        let (email, thread) = rest.nth(skipped)?.email_and_thread()?;
        thread.0 = email.0.wrapping_sub(reader.number()?);
    }
    Some(())
}

impl LogRow {
    /// Encodes a row that every version reads.
    pub(crate) fn encode(time_ms: u64, changes: &[Change]) -> Vec<u8> {
        crate::codec::encode(&(time_ms, ranges(changes)))
    }

    /// Encodes a row of cluster format 4. `changes` have lost their threads afterwards.
    pub(crate) fn encode_with_thread_column(time_ms: u64, changes: &mut [Change]) -> Vec<u8> {
        match take_threads(changes) {
            Some(column) => crate::codec::encode(&(time_ms, ranges(changes), AsBytes(column))),
            None => LogRow::encode(time_ms, changes),
        }
    }

    pub(crate) fn decode(last: u64, bytes: &[u8]) -> Option<LogRow> {
        let StoredRow { time_ms, ranges, threads } = estafette_record::decode(bytes).ok()?;
        let mut changes = Vec::with_capacity(ranges.len());
        for (first, count) in ranges {
            changes.len().checked_add(count).filter(|total| *total <= ROW_CHANGES_MAX)?;
            changes.push(first);
            for _ in 1..count {
                changes.push(changes.last()?.successor()?);
            }
        }
        if let Some(column) = threads {
            restore_threads(&mut changes, &column)?;
        }
        Some(LogRow { after: last.checked_sub(changes.len() as u64)?, last, time_ms, changes })
    }

    pub(crate) fn of(row: &Row) -> Result<LogRow, Error> {
        let last = Parsed::of(&row.key).and_then(|key| key.long());
        last.and_then(|last| LogRow::decode(last, &row.value)).ok_or_else(|| damaged(Kind::Log, &row.key))
    }

    pub(crate) fn entries(self) -> impl Iterator<Item = Logged> {
        let time_ms = self.time_ms;
        let numbers = self.after.saturating_add(1)..=self.last;
        numbers.zip(self.changes).map(move |(number, change)| Logged { number, time_ms, change })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::collection::vec;
    use proptest::prelude::*;

    /// Changes of consecutive emails, of which some are replies, and changes without an email.
    fn changes() -> impl Strategy<Value = Vec<Change>> {
        let change = |(number, (kind, thread)): (u64, (u8, Option<u64>))| {
            let email = EmailId(number);
            let thread = ThreadId(thread.unwrap_or(number));
            match kind {
                0 => Change::Counts { id: MailboxId(1) },
                1 => Change::Dropped { email, thread },
                _ => Change::Email { id: email, thread, event: Event::Updated },
            }
        };
        let thread = proptest::option::of(prop_oneof![0..300_u64, any::<u64>()]);
        vec((0..12_u8, thread), 0..300).prop_map(move |kinds| (1..).zip(kinds).map(change).collect())
    }

    proptest! {
        #[test]
        fn both_layouts_round_trip(changes in changes()) {
            let with_column = LogRow::encode_with_thread_column(7, &mut changes.clone());
            for bytes in [LogRow::encode(7, &changes), with_column] {
                let row = LogRow::decode(300, &bytes).unwrap();
                prop_assert_eq!((row.time_ms, &row.changes), (7, &changes));
            }
        }

        #[test]
        fn reading_a_column_is_total(mut changes in changes(), bytes in vec(any::<u8>(), 0..40)) {
            let _ = restore_threads(&mut changes, &[&[1], bytes.as_slice()].concat());
        }
    }

    #[test]
    fn a_column_that_names_no_email_is_corrupt() {
        let changes = [Change::Dropped { email: EmailId(9), thread: ThreadId(9) }, Change::Cold];
        let is_readable = |column: &[u8]| {
            let bytes = crate::codec::encode(&(7_u64, ranges(&changes), AsBytes(column.to_vec())));
            LogRow::decode(2, &bytes).is_some()
        };
        assert!(is_readable(&[1, 0, 5]));
        for column in [&[1, 1, 5][..], &[1, 2, 5], &[1, 0], &[2, 0, 5], &[]] {
            assert!(!is_readable(column), "{column:?}");
        }
    }
}
