//! The kinds of rows (decision 077). The account that a key names owns the row, so snapshots, backups,
//! shard moves and purges work on key ranges. They take the rest from these declarations.
//!
//! Invariants:
//! - The numbers are on disk: never change or reuse one.
//! - The first kind of a section has its lowest number.

use crate::email::EmailContent;
use crate::key::{HISTORY, INDEX, Parsed};
use crate::objects::{Object, ObjectKind};
use estafette_storage::BlobHash;
use estafette_types::MailboxId;

/// A part of an account's key range.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Section {
    /// The rows under mailbox 0.
    Account,
    /// The rows of one mailbox.
    Mailbox,
    /// The rows under [`INDEX`]. A shard move finds the changed ones through the change log; see
    /// `transfer/index.rs`.
    Index,
    /// The rows under [`HISTORY`].
    History,
}

/// The hash and size of the blob that a row keeps alive, if it has one.
type Blob = Option<(BlobHash, u64)>;

/// How the rows of a kind refer to blobs.
pub(crate) struct BlobReference {
    /// Whether readers find a row with this key, and can therefore release its blob.
    pub(crate) is_valid_key: fn(&Parsed<'_>) -> bool,
    /// Returns `None` if the value is corrupt.
    read: fn(&[u8]) -> Option<Blob>,
}

const EMAIL: BlobReference = BlobReference {
    is_valid_key: |key| key.long().is_some(),
    read: |value| EmailContent::decode(value).map(|row| row.reference()),
};
const OBJECT: BlobReference = BlobReference {
    is_valid_key: |key| ObjectKind::parse(key.tail).is_some(),
    read: |value| Object::decode(value).map(|object| object.blob.map(|blob| (blob.hash, blob.size))),
};

macro_rules! tables {
    ($($section:ident {
        $($(#[$doc:meta])* $number:literal $kind:ident: $name:literal, blob: $blob:expr;)*
    })*) => {
        /// The kind of a row.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        #[repr(u8)]
        pub(crate) enum Kind {
            $($($(#[$doc])* $kind = $number,)*)*
        }

        impl Kind {
            pub(crate) const ALL: &[Kind] = &[$($(Kind::$kind,)*)*];

            pub(crate) fn of(byte: u8) -> Option<Kind> {
                match byte {
                    $($($number => Some(Kind::$kind),)*)*
                    _ => None,
                }
            }

            /// The name in error messages.
            pub(crate) fn name(self) -> &'static str {
                match self { $($(Kind::$kind => $name,)*)* }
            }

            pub(crate) fn blob(self) -> Option<BlobReference> {
                match self { $($(Kind::$kind => $blob,)*)* }
            }

            fn section(self) -> Section {
                match self { $($(Kind::$kind)|* => Section::$section,)* }
            }
        }
    };
}

tables! {
    Account {
        /// Counters and usage of an account.
        1 Account: "account", blob: None;
        /// Name of a mailbox → its number.
        2 Name: "mailbox name", blob: None;
        /// A subscribed name.
        3 Subscription: "subscription", blob: None;
        /// The deduplication record of a delivery.
        4 Delivery: "delivery", blob: None;
        /// A deleted mailbox whose messages are not all removed yet.
        5 Purging: "deleted mailbox", blob: None;
        /// The stored response to a request ID.
        6 Request: "request", blob: None;
        /// The addresses that got an auto-reply.
        7 AutoReply: "auto-reply", blob: None;
        /// The sign-in history.
        8 SignIns: "sign-in history", blob: None;
        /// Mailbox and entry name → the value of an annotation.
        9 Annotation: "annotation", blob: None;
        /// Kind and ID → a stored object.
        10 Object: "object", blob: Some(OBJECT);
        /// Name → a collection of documents.
        11 Collection: "collection", blob: None;
        /// The documents of a collection, with their indexes.
        12 Document: "document", blob: None;
        /// The state of a folder or a message that was copied from another server.
        14 Mirror: "import state", blob: None;
        /// Some of the IDs that the Sieve test `duplicate` has seen.
        15 Duplicates: "duplicate list", blob: None;
        /// A page of the history of senders.
        25 Senders: "history of senders", blob: None;
        /// The email ID down to which the text of old mail's files has been extracted.
        36 Extraction: "extraction state", blob: None;
        /// Email ID → the person who has sent it for the account.
        44 SentBy: "sender of an email", blob: None;
    }
    Mailbox {
        /// Counters of a mailbox.
        16 Mailbox: "mailbox", blob: None;
        /// Keywords of a mailbox.
        17 Keywords: "keyword", blob: None;
        /// Which UIDs of a block exist.
        18 Block: "UID block", blob: None;
        /// A page of messages.
        19 Message: "message", blob: None;
        /// ModSeq and page → the messages whose flags last changed then.
        20 Change: "change", blob: None;
        /// ModSeq → UIDs expunged by it.
        21 Expunged: "expunge", blob: None;
        /// Page → its messages with `\Deleted`.
        22 Deleted: "\\Deleted", blob: None;
        /// Direction, first date and page → the last date of the page.
        23 Received: "date index", blob: None;
        /// UID → the POP3 unique ID that the message had on another server.
        24 UniqueId: "POP3 unique ID", blob: None;
    }
    Index {
        /// An email whose files wait for the extraction of their text.
        26 PendingFiles: "pending extraction", blob: None;
        /// The texts of an email's files.
        27 FileTexts: "texts of files", blob: None;
        /// The state of the account's packs in the cold tier.
        28 ColdState: "pack state", blob: None;
        /// The beginning of a cold email's hash, and its ID.
        29 ColdHash: "cold email hash", blob: None;
        /// The parts of a cold email that listings need.
        30 ColdSummary: "summary", blob: None;
        /// A page of emails with their copies.
        31 Copies: "email copies", blob: None;
        /// The content of an email that has a copy, or is kept by the history or a legal hold.
        32 Email: "email", blob: Some(EMAIL);
        /// A page of the threads that have had several emails.
        33 Thread: "thread", blob: None;
        /// A hash of message ID and subject → a thread.
        34 Link: "thread link", blob: None;
        /// The number of a change → that change and those just before it.
        35 Log: "change log", blob: None;
    }
    History {
        /// Counters of the history.
        48 History: "history", blob: None;
        /// Queue and sequence number → records of the history, in the order in which they expire.
        49 HistoryQueue: "history queue", blob: None;
        /// Mailbox, page and sequence number → a former state of some of its messages.
        50 Version: "message version", blob: None;
        /// A page of emails that have lost their last copy.
        51 DeletedEmail: "deleted email", blob: None;
        /// Sequence number and chunk → the content of an overwritten or deleted document.
        52 PastDocument: "document version", blob: None;
        /// The state of the legal hold.
        53 LegalHold: "legal hold", blob: None;
        /// ID → a deleted email that only the legal hold keeps.
        54 PreservedEmail: "preserved email", blob: None;
        /// Sequence number → a version of a document that only the legal hold keeps.
        55 PreservedDocument: "preserved document", blob: None;
        /// Mailbox → the last of its former names that has left the history during a legal hold.
        56 PreservedName: "preserved mailbox name", blob: None;
    }
}

impl Kind {
    /// Whether rows of this kind may have this mailbox ID in their key.
    pub(crate) fn belongs_in(self, mailbox: MailboxId) -> bool {
        let section = match mailbox {
            MailboxId(0) => Section::Account,
            INDEX => Section::Index,
            HISTORY => Section::History,
            _ => Section::Mailbox,
        };
        self.section() == section
    }

    /// The kinds under a mailbox ID whose rows can keep a blob alive.
    pub(crate) fn with_blobs(mailbox: MailboxId) -> impl Iterator<Item = Kind> {
        Kind::ALL.iter().copied().filter(move |kind| kind.belongs_in(mailbox) && kind.blob().is_some())
    }
}

/// Finds the blob that a row keeps alive. `None` means that the row is corrupt.
pub(crate) fn referenced_blob(kind: Kind, value: &[u8]) -> Option<Blob> {
    kind.blob().map_or(Some(None), |blob| (blob.read)(value))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shard_moves_and_purges_cover_every_kind() {
        let kinds = |mailbox| Kind::ALL.iter().copied().filter(move |kind| kind.belongs_in(mailbox));
        let first = [MailboxId(0), MailboxId(1), HISTORY].map(|mailbox| kinds(mailbox).min().unwrap());
        assert_eq!(first, [Kind::Account, Kind::Mailbox, Kind::History]);
        assert!(
            kinds(INDEX).eq([
                Kind::PendingFiles,
                Kind::FileTexts,
                Kind::ColdState,
                Kind::ColdHash,
                Kind::ColdSummary,
                Kind::Copies,
                Kind::Email,
                Kind::Thread,
                Kind::Link,
                Kind::Log
            ]),
            "see transfer/index.rs"
        );
        assert!(Kind::with_blobs(MailboxId(1)).next().is_none(), "see `purge_mailbox`");
    }
}
