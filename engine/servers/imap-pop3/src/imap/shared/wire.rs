//! The calls that a session makes to a [`super::guest::Guest`], and their replies.
//!
//! They are encoded with postcard if the guest runs on another node. The encoding follows the types of
//! the IMAP session, so both nodes must run the same release; [`Head`] checks that.

use bytes::Bytes;
use estafette_imap::codec::command::{Mailbox, StoreAction};
use estafette_imap::codec::date::DateTime;
use estafette_imap::codec::flag::SpecialUse;
use estafette_imap::codec::order::Order;
use estafette_imap::session::order::Arranged;
use estafette_imap::session::request::{
    BlobKey, Changed, Changes, Counts, Failure, FetchItems, MailboxInfo, Message, ModSeqScope, Selected,
};
use estafette_imap::session::{Criterion, Flags, Request, Response, Share, wire};
use estafette_mime::Structure;
use estafette_types::{AccountId, MailboxId, ModSeq, Rights, Uid, UidSet, UidValidity};
use serde::{Deserialize, Serialize};
use std::ops::Range;
use std::sync::Arc;

const RELEASE: &str = env!("CARGO_PKG_VERSION");

/// The beginning of a stream or of a query.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Head {
    /// The account whose mailboxes are used.
    pub(super) owner: AccountId,
    /// The authenticated account.
    pub(super) user: AccountId,
}

impl Head {
    pub(super) fn encode(self) -> Vec<u8> {
        // Serializing to memory cannot fail, and the decoder would reject empty output.
        postcard::to_allocvec(&(RELEASE, self)).unwrap_or_default()
    }

    /// Returns the head and the bytes after it; `None` if it comes from another release.
    pub(super) fn decode(bytes: &[u8]) -> Option<(Head, &[u8])> {
        let ((release, head), rest) = postcard::take_from_bytes::<(&str, Head)>(bytes).ok()?;
        (release == RELEASE).then_some((head, rest))
    }
}

/// An operation in the owner's account. Names are those that the owner sees.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Call {
    /// A request of the session. Its mailbox ID is ignored: it concerns the selected mailbox.
    Request(Forwarded),
    /// Looks up a mailbox on which the user needs these rights. Returns [`Reply::Share`].
    Lookup(Mailbox, Rights),
    /// Checks that the user has these rights on the selected mailbox.
    Check(Rights),
    /// Looks up a message, so that it can be read. Returns [`Reply::Message`].
    Find { name: Mailbox, uid_validity: Option<UidValidity>, uid: Uid },
    /// Removes messages of the selected mailbox, whatever their flags. Returns [`Response::Expunged`].
    Discard(UidSet),
    /// Begins an upload to a mailbox. Returns [`Reply::Share`].
    Begin(Mailbox),
    /// Spools the next pieces of a message that has at least `size_bytes`.
    Write {
        #[serde(with = "wire::pieces")]
        pieces: Vec<Bytes>,
        size_bytes: u64,
        binary: bool,
    },
    /// Completes a message with its last pieces.
    Stage {
        #[serde(with = "wire::pieces")]
        pieces: Vec<Bytes>,
        flags: Flags,
        date: Option<DateTime>,
        binary: bool,
    },
    /// Appends the completed messages, all or none, and expunges a message of the selected mailbox in
    /// the same step. Returns [`Response::AppendedAll`].
    Commit { replaces: Option<Uid> },
    /// Ends the upload. `undo` removes the messages that it has appended.
    End { undo: bool },
}

/// The result of a successful [`Call`].
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Reply {
    Response(Returned),
    Share(Share),
    Message(BlobKey, #[serde(with = "wire::structure")] Option<Arc<Structure>>),
}

impl Reply {
    pub(super) fn into_response(self) -> Result<Response, Failure> {
        if let Reply::Response(response) = self { Ok(response.into()) } else { Err(Failure::Internal) }
    }

    pub(super) fn into_share(self) -> Result<Share, Failure> {
        if let Reply::Share(share) = self { Ok(share) } else { Err(Failure::Internal) }
    }
}

/// Defines an encodable enum with some of the variants of another: those with named fields, and then
/// those with positional ones. Converting any other variant is an internal error.
macro_rules! subset {
    (
        $(#[$doc:meta])* $part:ident of $whole:ident
        [$($named:ident { $($(#[$how:meta])* $field:ident: $type:ty),* })*]
        [$($tuple:ident ( $($(#[$way:meta])* $item:ident: $kind:ty),* ))*]
    ) => {
        $(#[$doc])*
        #[derive(Debug, Serialize, Deserialize)]
        pub(super) enum $part {
            $($named { $($(#[$how])* $field: $type),* },)*
            $($tuple($($(#[$way])* $kind),*),)*
        }

        impl TryFrom<$whole> for $part {
            type Error = Failure;

            fn try_from(whole: $whole) -> Result<$part, Failure> {
                match whole {
                    $($whole::$named { $($field),* } => Ok($part::$named { $($field),* }),)*
                    $($whole::$tuple($($item),*) => Ok($part::$tuple($($item),*)),)*
                    _ => Err(Failure::Internal),
                }
            }
        }

        impl From<$part> for $whole {
            fn from(part: $part) -> $whole {
                match part {
                    $($part::$named { $($field),* } => $whole::$named { $($field),* },)*
                    $($part::$tuple($($item),*) => $whole::$tuple($($item),*),)*
                }
            }
        }
    };
}

subset! {
    /// The requests that can concern a shared mailbox.
    Forwarded of Request [
        Mailboxes { counts: bool, deleted_bytes: bool }
        Create { name: Mailbox, special_use: Vec<SpecialUse> }
        Delete { name: Mailbox }
        Rename { from: Mailbox, to: Mailbox }
        Status { name: Mailbox, deleted_bytes: bool }
        Select { name: Mailbox, read_only: bool, claim_recent: bool }
        Metadata { name: Option<Mailbox> }
        SetMetadata { name: Option<Mailbox>, entries: Vec<(String, Option<Vec<u8>>)> }
        Fetch { mailbox: MailboxId, uids: UidSet, items: FetchItems, budget_bytes: u64 }
        Read { ranges: Vec<(BlobKey, Range<u64>)> }
        Store {
            mailbox: MailboxId, uids: UidSet, how: StoreAction, flags: Flags, unchanged_since: Option<ModSeq>
        }
        Copy { mailbox: MailboxId, uids: UidSet, require_all: bool, to: Mailbox, remove: bool }
        Expunge { mailbox: MailboxId, uids: UidSet }
        Search {
            mailbox: MailboxId,
            #[serde(with = "wire::uids")] among: Arc<UidSet>,
            criterion: Box<Criterion>,
            modseq_scope: ModSeqScope
        }
        Arrange {
            mailbox: MailboxId,
            #[serde(with = "wire::uids")] among: Arc<UidSet>,
            criterion: Box<Criterion>,
            order: Order,
            with_modseq: bool
        }
        Resync { mailbox: MailboxId, #[serde(with = "wire::uids")] among: Arc<UidSet>, since: ModSeq }
        Changes {
            mailbox: MailboxId,
            since: ModSeq,
            #[serde(with = "wire::uids")] known: Arc<UidSet>,
            limit: u32,
            linearizable: bool
        }
        Recent { mailbox: MailboxId, uids: UidSet, claim: bool }
    ] []
}

subset! {
    /// The responses to [`Forwarded`] requests and to other calls.
    Returned of Response [
        Done {}
        AppendedAll { uid_validity: UidValidity, uids: UidSet }
        Arranged { messages: Arranged, found_modseq: Option<ModSeq>, modseq: ModSeq }
        Resynced { vanished: UidSet, changed: UidSet, modseq: ModSeq }
        Fetched { messages: Vec<Message>, through: Uid, modseq: ModSeq }
        Stored { messages: Vec<Changed>, modified: UidSet, own_modseq: Option<ModSeq>, modseq: ModSeq }
        Copied {
            uid_validity: UidValidity, source: UidSet, target: UidSet, modseq: ModSeq, interrupted: bool
        }
        Expunged { uids: UidSet, modseq: ModSeq }
        Found { uids: UidSet, found_modseq: Option<ModSeq>, modseq: ModSeq }
    ] [
        Mailboxes(all: Vec<MailboxInfo>)
        Created(id: MailboxId)
        SharedCreated(share: Share)
        SharedStatus(share: Share, counts: Counts)
        Selected(selected: Box<Selected>)
        Metadata(entries: Vec<(String, Vec<u8>)>)
        Read(#[serde(with = "wire::texts")] texts: Vec<Vec<Bytes>>)
        Changed(changes: Changes)
        Recent(uids: UidSet)
    ]
}
