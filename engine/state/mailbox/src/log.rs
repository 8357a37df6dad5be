//! The change log of an account.
//!
//! Changes are numbered from 1 without gaps. A row holds consecutive changes of one command, and its
//! key is the number of the last one. A state is the number of a change, so it means the same on
//! every replica, and after a migration.
//!
//! Changes of rows carry the old value, except that the blob of an expunged message is not kept.
//! Changes of JMAP objects follow those of the rows that caused them.

use crate::email::ThreadLinks;
use crate::error::Error;
use crate::flags::{KeywordSet, SystemFlags};
use crate::key::{Kind, Parsed};
use crate::objects::ObjectKind;
use crate::read::damaged;
use crate::rows::{DATA_TYPES, LogHead, MessageRow, NameRow};
use estafette_storage::Row;
use estafette_types::{EmailId, MailboxId, MailboxName, ThreadId, Uid};
use serde::{Deserialize, Serialize};

/// The minimum time for which a change is kept, in ms of log time. It is not a setting, because all
/// replicas must agree on it.
pub const CHANGE_RETENTION_MS: u64 = 30 * 24 * 3600 * 1000;
/// The number of changes beyond which the oldest are dropped early. A delivery makes five.
pub const CHANGES_MAX: u64 = 2_000_000;
/// The maximum number of changes in a row.
pub(crate) const ROW_CHANGES_MAX: usize = 256;
const ROW_VERSION: u8 = 1;

/// What happened to an object (RFC 8620 §5.2).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    /// It became visible. An email can do so again, when it loses `\Deleted`.
    Created,
    /// Its properties changed.
    Updated,
    /// It is no longer visible.
    Destroyed,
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

/// An entry of the change log. The order of the variants is on disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    /// An email entered the account, visible or not.
    Stored {
        /// The email.
        email: EmailId,
        /// Its thread.
        thread: ThreadId,
        /// Its links.
        links: ThreadLinks,
    },
    /// The last copy of an email was removed.
    Dropped {
        /// The email.
        email: EmailId,
        /// Its thread.
        thread: ThreadId,
        /// Its links.
        links: ThreadLinks,
    },
    /// A copy was added to a mailbox.
    Added {
        /// The mailbox.
        mailbox: MailboxId,
        /// The new UID.
        uid: Uid,
        /// The email.
        email: EmailId,
        /// Its thread.
        thread: ThreadId,
    },
    /// The flags of a copy changed.
    Flagged {
        /// The mailbox.
        mailbox: MailboxId,
        /// The UID.
        uid: Uid,
        /// The email.
        email: EmailId,
        /// Its thread.
        thread: ThreadId,
        /// The previous system flags.
        old_flags: SystemFlags,
        /// The previous keywords, by their numbers in the mailbox.
        old_keywords: KeywordSet,
    },
    /// A copy was expunged, moved away, or purged with its mailbox.
    Removed {
        /// The mailbox.
        mailbox: MailboxId,
        /// The UID.
        uid: Uid,
        /// The row that was removed.
        old: MessageRow,
    },
    /// A name was added or removed, or its mailbox, special use or subscription changed.
    Name {
        /// The name.
        name: MailboxName,
        /// The previous row; `None` if the name did not exist.
        old: Option<NameRow>,
        /// Whether it was subscribed.
        was_subscribed: bool,
    },
    /// An annotation was set or removed (RFC 5464).
    Annotation {
        /// The mailbox; `None` for the account.
        mailbox: Option<MailboxId>,
        /// The entry name.
        name: String,
    },
    /// A JMAP email changed.
    Email {
        /// The email.
        id: EmailId,
        /// Its thread.
        thread: ThreadId,
        /// What happened to it.
        event: Event,
    },
    /// The visible emails of a thread changed.
    Thread {
        /// The thread.
        id: ThreadId,
        /// What happened to it.
        event: Event,
    },
    /// A JMAP mailbox changed in something other than its counts.
    Mailbox {
        /// The mailbox.
        id: MailboxId,
        /// What happened to it.
        event: Event,
    },
    /// The [`crate::Totals`] of a mailbox changed.
    Counts {
        /// The mailbox.
        id: MailboxId,
    },
    /// A stored object changed.
    Object {
        /// Its kind.
        kind: ObjectKind,
        /// Its ID.
        id: u64,
        /// What happened to it.
        event: Event,
    },
}

impl Change {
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
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum DataType {
    /// Mailboxes, with their counts.
    Mailbox,
    /// Threads.
    Thread,
    /// Emails.
    Email,
    /// `EmailDelivery`, which changes only for new emails (RFC 8621 §1.5).
    Delivery,
    /// The stored objects of one kind.
    Object(ObjectKind),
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
        DataType::Object(ObjectKind::Vacation),
        DataType::Object(ObjectKind::Snooze),
        DataType::Object(ObjectKind::Upload),
    ];

    /// Selects this type's entry of an array in the order of [`DataType::ALL`].
    pub(crate) fn pick(self, numbers: &[u64; DATA_TYPES]) -> u64 {
        DataType::ALL.iter().zip(numbers).find(|(of, _)| **of == self).map_or(0, |(_, number)| *number)
    }
}

/// The states of an account at one moment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct States {
    /// The number of the latest change of any kind.
    pub last: u64,
    types: [u64; DATA_TYPES],
}

impl States {
    /// The number of the latest change of a type; 0 if there was none.
    pub fn of(&self, of: DataType) -> u64 {
        of.pick(&self.types)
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
    changes: Vec<Change>,
}

impl LogRow {
    pub(crate) fn encode(time_ms: u64, changes: &[Change]) -> Vec<u8> {
        // Serializing to memory cannot fail, and the decoder would reject empty output.
        postcard::to_extend(&(time_ms, changes), vec![ROW_VERSION]).unwrap_or_default()
    }

    pub(crate) fn decode(last: u64, bytes: &[u8]) -> Option<LogRow> {
        let (time_ms, changes): (u64, Vec<Change>) =
            postcard::from_bytes(bytes.strip_prefix(&[ROW_VERSION])?).ok()?;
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
