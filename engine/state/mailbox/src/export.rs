//! The rows of an account as its owner's export and a dump see them.
//!
//! Invariant: every kind of row belongs to a [`Content`], or is listed as the server's bookkeeping.

use crate::history::Head;
use crate::key::{Kind, Parsed};
use crate::rows::{AccountRow, MailboxRow};
use std::collections::BTreeSet;

/// A part of an owner's export.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Content {
    /// The messages of all mailboxes, including the hidden ones.
    Mail,
    /// Names, subscriptions and annotations, and the flags of each message.
    Folders,
    /// Address books and calendars.
    Documents,
    /// Identities, submissions, snoozes and uploads.
    Objects,
    /// The sign-in history.
    SignIns,
    /// The history of senders.
    Senders,
    /// The deleted messages that the history keeps.
    DeletedMail,
    /// The earlier versions of contacts and events.
    PastDocuments,
    /// What only a legal hold keeps. The owner never gets it.
    Preserved,
}

impl Content {
    /// The parts that cover all declared kinds of rows.
    pub fn all() -> BTreeSet<Content> {
        Kind::ALL.iter().copied().filter_map(Content::of).collect()
    }

    fn of(kind: Kind) -> Option<Content> {
        match kind {
            Kind::Email | Kind::Message | Kind::UniqueId => Some(Content::Mail),
            Kind::Name | Kind::Mailbox | Kind::Subscription | Kind::Annotation | Kind::Keywords => {
                Some(Content::Folders)
            }
            Kind::Collection | Kind::Document => Some(Content::Documents),
            Kind::Object => Some(Content::Objects),
            Kind::SignIns => Some(Content::SignIns),
            Kind::Senders => Some(Content::Senders),
            Kind::DeletedEmail => Some(Content::DeletedMail),
            Kind::PastDocument => Some(Content::PastDocuments),
            Kind::PreservedEmail | Kind::PreservedDocument | Kind::PreservedName => Some(Content::Preserved),
            // It is no part of a message, so no file of mail has a place for it.
            Kind::SentBy => None,
            // Counters and indexes.
            Kind::Account | Kind::Block | Kind::Deleted | Kind::Received | Kind::Copies => None,
            Kind::Thread | Kind::Link | Kind::History | Kind::LegalHold | Kind::Purging => None,
            Kind::ColdState | Kind::ColdHash | Kind::ColdSummary => None,
            // What is derived from the mail.
            Kind::PendingFiles | Kind::FileTexts | Kind::Extraction => None,
            // The logs by which clients synchronize and changes are undone.
            Kind::Change | Kind::Expunged | Kind::Log | Kind::HistoryQueue | Kind::Version => None,
            // The records that keep an action from being repeated.
            Kind::Delivery | Kind::Request | Kind::AutoReply | Kind::Mirror | Kind::Duplicates => None,
        }
    }
}

/// Returns the declared name of a row's kind, and the decoded value if the row holds counters.
pub fn describe_row(key: &[u8], value: &[u8]) -> (String, Option<String>) {
    let Some(Parsed { kind, .. }) = Parsed::of(key) else { return ("Unknown".to_owned(), None) };
    let text = match kind {
        Kind::Account => AccountRow::decode(value).map(|row| format!("{row:?}")),
        Kind::Mailbox => MailboxRow::decode(value).map(|row| format!("{row:?}")),
        Kind::History => crate::codec::decode::<Head>(value).map(|row| format!("{row:?}")),
        _ => None,
    };
    (format!("{kind:?}"), text)
}
