//! The change log of an account.
//!
//! Changes are numbered from 1 without gaps. A row holds consecutive changes of one command, and its
//! key is the number of the last one. A state is the number of a change, so it means the same on
//! every replica, and after a shard move.
//!
//! Changes that differ only in consecutive UIDs and IDs are stored as one range, which readers expand.
//! Changes of JMAP objects follow those of the rows that caused them.

use crate::email::ThreadLinks;
use crate::error::Error;
use crate::flags::{KeywordSet, SystemFlags};
use crate::key::{Kind, Parsed};
use crate::objects::ObjectKind;
use crate::read::damaged;
use crate::rows::{DATA_TYPES, LogHead, NameRow};
use estafette_record::{Decode, Encode};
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

impl LogRow {
    pub(crate) fn encode(time_ms: u64, changes: &[Change]) -> Vec<u8> {
        let ranges = changes.chunk_by(|one, next| one.successor().as_ref() == Some(next));
        let ranges: Vec<(&Change, usize)> =
            ranges.filter_map(|all| Some((all.first()?, all.len()))).collect();
        crate::codec::encode(&(time_ms, ranges))
    }

    pub(crate) fn decode(last: u64, bytes: &[u8]) -> Option<LogRow> {
        let (time_ms, ranges): (u64, Vec<(Change, usize)>) = crate::codec::decode(bytes)?;
        let mut changes = Vec::with_capacity(ranges.len());
        for (first, count) in ranges {
            changes.len().checked_add(count).filter(|total| *total <= ROW_CHANGES_MAX)?;
            changes.push(first);
            for _ in 1..count {
                changes.push(changes.last()?.successor()?);
            }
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
