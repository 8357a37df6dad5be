//! The changes that address emails, mailboxes and objects by ID, as JMAP's `/set` does (RFC 8620
//! §5.3). Each edit of a command takes effect completely or not at all.

use crate::command::{NewMessage, Refusal};
use crate::log::States;
use crate::objects::{Object, ObjectKind};
use crate::{Flags, SpecialUse};
use estafette_record::{Decode, Encode, nested_option};
use estafette_types::{EmailId, MailboxId, ThreadId};

/// The maximum total [`Edit::weight`] of a command.
pub const EDITS_MAX: usize = 1024;
/// The weight of an edit that reads all names of the account, or all objects of a kind.
const SCAN_WEIGHT: usize = 32;

/// A change of a set: `clear` empties it, then `remove` and `add` apply. The default changes nothing.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Patch<T> {
    /// Whether the present members are dropped.
    #[n(0)] pub clear: bool,
    /// The members to add.
    #[n(1)] pub add: T,
    /// The members to remove.
    #[n(2)] pub remove: T,
}

impl<T: Default> Patch<T> {
    /// A patch that sets the value.
    pub fn replace(value: T) -> Patch<T> {
        Patch { clear: true, add: value, remove: T::default() }
    }
}

/// One change. `\Deleted` is ignored in all flags.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum Edit {
    /// Adds an email with one copy in each mailbox. → [`Outcome::Email`].
    #[n(0)] CreateEmail {
        /// The message.
        #[n(0)] message: NewMessage,
        /// At least one mailbox.
        #[n(1)] mailboxes: Vec<MailboxId>,
    },
    /// Changes the flags and mailboxes of an email. All of its visible copies then have the same
    /// flags. Additional copies count towards the quota.
    #[n(1)] UpdateEmail {
        /// The email.
        #[n(0)] id: EmailId,
        /// The change of the union of its flags.
        #[n(1)] flags: Patch<Flags>,
        /// The change of its mailboxes. At least one must remain.
        #[n(2)] mailboxes: Patch<Vec<MailboxId>>,
    },
    /// Expunges all visible copies of an email.
    #[n(2)] DestroyEmail {
        /// The email.
        #[n(0)] id: EmailId,
    },
    /// Creates a mailbox. → [`Outcome::Mailbox`].
    #[n(3)] CreateMailbox {
        /// The parent; `None` for the top level.
        #[n(0)] parent: Option<MailboxId>,
        /// The name below the parent, without a separator.
        #[n(1)] name: String,
        /// The special-use attribute.
        #[n(2)] special_use: Option<SpecialUse>,
        /// Whether to subscribe to it.
        #[n(3)] subscribed: bool,
        /// Its place among its siblings.
        #[n(4)] sort_order: u32,
    },
    /// Changes the properties that are given. INBOX cannot be renamed or moved.
    #[n(4)] UpdateMailbox {
        /// The mailbox.
        #[n(0)] id: MailboxId,
        /// The parent; `Some(None)` for the top level.
        #[cbor(n(1), with = "nested_option")] parent: Option<Option<MailboxId>>,
        /// The name below the parent.
        #[n(2)] name: Option<String>,
        /// The special-use attribute; `Some(None)` removes it.
        #[cbor(n(3), with = "nested_option")] special_use: Option<Option<SpecialUse>>,
        /// Whether it is subscribed.
        #[n(4)] subscribed: Option<bool>,
        /// Its place among its siblings.
        #[n(5)] sort_order: Option<u32>,
    },
    /// Deletes a mailbox that has no children, and its subscription.
    #[n(5)] DestroyMailbox {
        /// The mailbox.
        #[n(0)] id: MailboxId,
        /// Whether it may have emails (`onDestroyRemoveEmails`).
        #[n(1)] with_emails: bool,
    },
    /// Creates or replaces an object.
    #[n(6)] PutObject {
        /// Its kind.
        #[n(0)] kind: ObjectKind,
        /// Its ID within the kind, which the caller chooses.
        #[n(1)] id: u64,
        /// The object.
        #[n(2)] object: Object,
    },
    /// Removes an object.
    #[n(7)] DestroyObject {
        /// Its kind.
        #[n(0)] kind: ObjectKind,
        /// Its ID.
        #[n(1)] id: u64,
    },
    /// Like [`Edit::UpdateEmail`], for the copies of an email in some mailboxes. It neither reads nor
    /// changes the other copies, and may leave the email without any. The spam filter learns nothing.
    #[n(8)] UpdateCopies {
        /// The email.
        #[n(0)] id: EmailId,
        /// The mailboxes. At least one must have a visible copy.
        #[n(1)] within: Vec<MailboxId>,
        /// The change of the flags in each of those mailboxes. A new copy gets the union.
        #[n(2)] flags: Patch<Flags>,
        /// The change of their mailboxes.
        #[n(3)] mailboxes: Patch<Vec<MailboxId>>,
    },
}

estafette_record::cluster_formats!(unchecked Edit {
    FORMAT_FIRST: [
        CreateEmail, UpdateEmail, DestroyEmail, CreateMailbox, UpdateMailbox, DestroyMailbox, PutObject,
        DestroyObject, UpdateCopies,
    ],
});

impl Edit {
    /// The relative cost of applying the edit; 1 for an email.
    pub fn weight(&self) -> usize {
        if matches!(self, Edit::CreateEmail { .. }) || self.email().is_some() { 1 } else { SCAN_WEIGHT }
    }

    /// The existing email that the edit updates or destroys.
    pub fn email(&self) -> Option<EmailId> {
        match self {
            Edit::UpdateEmail { id, .. } | Edit::UpdateCopies { id, .. } | Edit::DestroyEmail { id } => {
                Some(*id)
            }
            _ => None,
        }
    }
}

/// The result of one edit.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum Outcome {
    /// The edit succeeded and has nothing to report.
    #[n(0)] Done,
    /// An email was created.
    #[n(1)] Email {
        /// Its ID.
        #[n(0)] id: EmailId,
        /// Its thread.
        #[n(1)] thread: ThreadId,
    },
    /// A mailbox was created.
    #[n(2)] Mailbox(#[n(0)] MailboxId),
    /// The edit was rejected and changed nothing.
    #[n(3)] Refused(#[n(0)] Refusal),
}

/// The result of [`crate::Action::Edit`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Edited {
    /// The states before the first edit.
    #[n(0)] pub before: States,
    /// The states after the last edit.
    #[n(1)] pub after: States,
    /// One outcome per edit.
    #[n(2)] pub outcomes: Vec<Outcome>,
    /// Whether a deleted mailbox needs [`crate::Action::Purge`].
    #[n(3)] pub must_purge: bool,
}
