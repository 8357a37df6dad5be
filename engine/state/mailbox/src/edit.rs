//! The changes that address emails, mailboxes and objects by ID, as JMAP's `/set` does (RFC 8620
//! §5.3). Each edit of a command takes effect completely or not at all.

use crate::command::{NewMessage, Refusal};
use crate::log::States;
use crate::objects::{Object, ObjectKind};
use crate::{Flags, SpecialUse};
use estafette_types::{EmailId, MailboxId, ThreadId};
use serde::{Deserialize, Serialize};

/// The maximum total [`Edit::weight`] of a command.
pub const EDITS_MAX: usize = 1024;
/// The weight of an edit that reads all names of the account, or all objects of a kind.
const SCAN_WEIGHT: usize = 32;

/// A change of a set: `clear` empties it, then `remove` and `add` apply. The default changes nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Patch<T> {
    /// Whether the present members are dropped.
    pub clear: bool,
    /// The members to add.
    pub add: T,
    /// The members to remove.
    pub remove: T,
}

impl<T: Default> Patch<T> {
    /// A patch that sets the value.
    pub fn replace(value: T) -> Patch<T> {
        Patch { clear: true, add: value, remove: T::default() }
    }
}

/// One change. `\Deleted` is ignored in all flags. The order of the variants is in Raft logs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Edit {
    /// Adds an email with one copy in each mailbox. → [`Outcome::Email`].
    CreateEmail {
        /// The message.
        message: NewMessage,
        /// At least one mailbox.
        mailboxes: Vec<MailboxId>,
    },
    /// Changes the flags and mailboxes of an email. All of its visible copies then have the same
    /// flags. Additional copies count towards the quota.
    UpdateEmail {
        /// The email.
        id: EmailId,
        /// The change of the union of its flags.
        flags: Patch<Flags>,
        /// The change of its mailboxes. At least one must remain.
        mailboxes: Patch<Vec<MailboxId>>,
    },
    /// Expunges all visible copies of an email.
    DestroyEmail {
        /// The email.
        id: EmailId,
    },
    /// Creates a mailbox. → [`Outcome::Mailbox`].
    CreateMailbox {
        /// The parent; `None` for the top level.
        parent: Option<MailboxId>,
        /// The name below the parent, without a separator.
        name: String,
        /// The special-use attribute.
        special_use: Option<SpecialUse>,
        /// Whether to subscribe to it.
        subscribed: bool,
        /// Its place among its siblings.
        sort_order: u32,
    },
    /// Changes the properties that are given. INBOX cannot be renamed or moved.
    UpdateMailbox {
        /// The mailbox.
        id: MailboxId,
        /// The parent; `Some(None)` for the top level.
        parent: Option<Option<MailboxId>>,
        /// The name below the parent.
        name: Option<String>,
        /// The special-use attribute; `Some(None)` removes it.
        special_use: Option<Option<SpecialUse>>,
        /// Whether it is subscribed.
        subscribed: Option<bool>,
        /// Its place among its siblings.
        sort_order: Option<u32>,
    },
    /// Deletes a mailbox that has no children, and its subscription.
    DestroyMailbox {
        /// The mailbox.
        id: MailboxId,
        /// Whether it may have emails (`onDestroyRemoveEmails`).
        with_emails: bool,
    },
    /// Creates or replaces an object.
    PutObject {
        /// Its kind.
        kind: ObjectKind,
        /// Its ID within the kind, which the caller chooses.
        id: u64,
        /// The object.
        object: Object,
    },
    /// Removes an object.
    DestroyObject {
        /// Its kind.
        kind: ObjectKind,
        /// Its ID.
        id: u64,
    },
}

impl Edit {
    /// The relative cost of applying the edit; 1 for an email.
    pub fn weight(&self) -> usize {
        match self {
            Edit::CreateEmail { .. } | Edit::UpdateEmail { .. } | Edit::DestroyEmail { .. } => 1,
            _ => SCAN_WEIGHT,
        }
    }
}

/// The result of one edit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// The edit succeeded and has nothing to report.
    Done,
    /// An email was created.
    Email {
        /// Its ID.
        id: EmailId,
        /// Its thread.
        thread: ThreadId,
    },
    /// A mailbox was created.
    Mailbox(MailboxId),
    /// The edit was rejected and changed nothing.
    Refused(Refusal),
}

/// The result of [`crate::Action::Edit`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Edited {
    /// The states before the first edit.
    pub before: States,
    /// The states after the last edit.
    pub after: States,
    /// One outcome per edit.
    pub outcomes: Vec<Outcome>,
    /// Whether a deleted mailbox needs [`crate::Action::Purge`].
    pub must_purge: bool,
}
