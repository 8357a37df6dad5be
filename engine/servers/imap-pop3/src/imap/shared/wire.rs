//! The calls that a session makes to a [`super::guest::Guest`], and their replies.
//!
//! They are encoded as records if the guest runs on another node.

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
use estafette_record::{Decode, Encode, as_bytes, in_arc};
use estafette_types::{AccountId, MailboxId, ModSeq, Rights, Uid, UidSet, UidValidity};
use std::ops::Range;
use std::sync::Arc;

/// The beginning of a stream or of a query.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct Head {
    /// The account whose mailboxes are used.
    #[n(0)] pub(super) owner: AccountId,
    /// The authenticated account.
    #[n(1)] pub(super) user: AccountId,
}

/// An operation in the owner's account. Names are those that the owner sees.
#[rustfmt::skip]
#[derive(Debug, Encode, Decode)]
#[cbor(flat)]
pub(super) enum Call {
    /// A request of the session. Its mailbox ID is ignored: it concerns the selected mailbox.
    #[n(0)] Request(#[n(0)] Forwarded),
    /// Looks up a mailbox on which the user needs these rights. Returns [`Reply::Share`].
    #[n(1)] Lookup(#[n(0)] Mailbox, #[n(1)] Rights),
    /// Checks that the user has these rights on the selected mailbox.
    #[n(2)] Check(#[n(0)] Rights),
    /// Looks up a message, so that it can be read. Returns [`Reply::Message`].
    #[n(3)] Find { #[n(0)] name: Mailbox, #[n(1)] uid_validity: Option<UidValidity>, #[n(2)] uid: Uid },
    /// Removes messages of the selected mailbox, whatever their flags. Returns [`Response::Expunged`].
    #[n(4)] Discard(#[n(0)] UidSet),
    /// Begins an upload to a mailbox. Returns [`Reply::Share`].
    #[n(5)] Begin(#[n(0)] Mailbox),
    /// Spools the next pieces of a message that has at least `size_bytes`.
    #[n(6)] Write {
        #[cbor(n(0), with = "wire::pieces")] pieces: Vec<Bytes>,
        #[n(1)] size_bytes: u64,
        #[n(2)] binary: bool,
    },
    /// Completes a message with its last pieces.
    #[n(7)] Stage {
        #[cbor(n(0), with = "wire::pieces")] pieces: Vec<Bytes>,
        #[n(1)] flags: Flags,
        #[n(2)] date: Option<DateTime>,
        #[n(3)] binary: bool,
    },
    /// Appends the completed messages, all or none, and expunges a message of the selected mailbox in
    /// the same step. Returns [`Response::AppendedAll`].
    #[n(8)] Commit { #[n(0)] replaces: Option<Uid> },
    /// Ends the upload. `undo` removes the messages that it has appended.
    #[n(9)] End { #[n(0)] undo: bool },
}

/// The result of a successful [`Call`].
#[rustfmt::skip]
#[derive(Debug, Encode, Decode)]
#[cbor(flat)]
pub(super) enum Reply {
    #[n(0)] Response(#[n(0)] Returned),
    #[n(1)] Share(#[n(0)] Share),
    #[n(2)] Message(#[n(0)] BlobKey, #[cbor(n(1), with = "wire::structure")] Option<Arc<Structure>>),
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
        [$(#[$number:meta] $named:ident { $($(#[$how:meta])* $field:ident: $type:ty),* $(,)? })*]
        [$(#[$index:meta] $tuple:ident ( $($(#[$way:meta])* $item:ident: $kind:ty),* ))*]
    ) => {
        $(#[$doc])*
        #[derive(Debug, Encode, Decode)]
        #[cbor(flat)]
        pub(super) enum $part {
            $(#[$number] $named { $($(#[$how])* $field: $type),* },)*
            $(#[$index] $tuple($($(#[$way])* $kind),*),)*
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
        #[n(0)] Mailboxes { #[n(0)] counts: bool, #[n(1)] deleted_bytes: bool }
        #[n(1)] Create { #[n(0)] name: Mailbox, #[n(1)] special_use: Vec<SpecialUse> }
        #[n(2)] Delete { #[n(0)] name: Mailbox }
        #[n(3)] Rename { #[n(0)] from: Mailbox, #[n(1)] to: Mailbox }
        #[n(4)] Status { #[n(0)] name: Mailbox, #[n(1)] deleted_bytes: bool }
        #[n(5)] Select { #[n(0)] name: Mailbox, #[n(1)] read_only: bool, #[n(2)] claim_recent: bool }
        #[n(6)] Metadata { #[n(0)] name: Option<Mailbox> }
        #[n(7)] SetMetadata {
            #[n(0)] name: Option<Mailbox>,
            #[cbor(n(1), with = "as_bytes")] entries: Vec<(String, Option<Vec<u8>>)>,
        }
        #[n(8)] Fetch {
            #[n(0)] mailbox: MailboxId,
            #[n(1)] uids: UidSet,
            #[n(2)] items: FetchItems,
            #[n(3)] budget_bytes: u64,
        }
        #[n(9)] Read { #[n(0)] ranges: Vec<(BlobKey, Range<u64>)> }
        #[n(10)] Store {
            #[n(0)] mailbox: MailboxId,
            #[n(1)] uids: UidSet,
            #[n(2)] how: StoreAction,
            #[n(3)] flags: Flags,
            #[n(4)] unchanged_since: Option<ModSeq>,
            #[n(5)] silent: bool,
        }
        #[n(11)] Copy {
            #[n(0)] mailbox: MailboxId,
            #[n(1)] uids: UidSet,
            #[n(2)] require_all: bool,
            #[n(3)] to: Mailbox,
            #[n(4)] remove: bool,
        }
        #[n(12)] Expunge { #[n(0)] mailbox: MailboxId, #[n(1)] uids: UidSet }
        #[n(13)] Search {
            #[n(0)] mailbox: MailboxId,
            #[cbor(n(1), with = "in_arc")] among: Arc<UidSet>,
            #[n(2)] criterion: Box<Criterion>,
            #[n(3)] modseq_scope: ModSeqScope,
        }
        #[n(14)] Arrange {
            #[n(0)] mailbox: MailboxId,
            #[cbor(n(1), with = "in_arc")] among: Arc<UidSet>,
            #[n(2)] criterion: Box<Criterion>,
            #[n(3)] order: Order,
            #[n(4)] with_modseq: bool,
        }
        #[n(15)] Resync {
            #[n(0)] mailbox: MailboxId,
            #[cbor(n(1), with = "in_arc")] among: Arc<UidSet>,
            #[n(2)] since: ModSeq,
        }
        #[n(16)] Changes {
            #[n(0)] mailbox: MailboxId,
            #[n(1)] since: ModSeq,
            #[cbor(n(2), with = "in_arc")] known: Arc<UidSet>,
            #[n(3)] limit: u32,
            #[n(4)] linearizable: bool,
        }
        #[n(17)] Recent { #[n(0)] mailbox: MailboxId, #[n(1)] uids: UidSet, #[n(2)] claim: bool }
        #[n(18)] Flags { #[n(0)] mailbox: MailboxId, #[n(1)] uids: UidSet }
    ] []
}

subset! {
    /// The responses to [`Forwarded`] requests and to other calls.
    Returned of Response [
        #[n(0)] Done {}
        #[n(1)] AppendedAll { #[n(0)] uid_validity: UidValidity, #[n(1)] uids: UidSet }
        #[n(2)] Arranged {
            #[n(0)] messages: Arranged,
            #[n(1)] found_modseq: Option<ModSeq>,
            #[n(2)] modseq: ModSeq,
        }
        #[n(3)] Resynced { #[n(0)] vanished: UidSet, #[n(1)] changed: UidSet, #[n(2)] modseq: ModSeq }
        #[n(4)] Fetched { #[n(0)] messages: Vec<Message>, #[n(1)] through: Uid, #[n(2)] modseq: ModSeq }
        #[n(5)] Stored {
            #[n(0)] messages: Vec<Changed>,
            #[n(1)] modified: UidSet,
            #[n(2)] own_modseq: Option<ModSeq>,
            #[n(3)] modseq: ModSeq,
        }
        #[n(6)] Copied {
            #[n(0)] uid_validity: UidValidity,
            #[n(1)] source: UidSet,
            #[n(2)] target: UidSet,
            #[n(3)] modseq: ModSeq,
            #[n(4)] interrupted: bool,
        }
        #[n(7)] Expunged { #[n(0)] uids: UidSet, #[n(1)] modseq: ModSeq }
        #[n(8)] Found {
            #[n(0)] uids: UidSet,
            #[n(1)] found_modseq: Option<ModSeq>,
            #[n(2)] modseq: ModSeq,
            #[n(3)] damaged: UidSet,
        }
        #[n(18)] Flags { #[n(0)] messages: Vec<Changed>, #[n(1)] modseq: ModSeq }
    ] [
        #[n(9)] Mailboxes(#[n(0)] all: Vec<MailboxInfo>)
        #[n(10)] Created(#[n(0)] id: MailboxId)
        #[n(11)] SharedCreated(#[n(0)] share: Share)
        #[n(12)] SharedStatus(#[n(0)] share: Share, #[n(1)] counts: Counts)
        #[n(13)] Selected(#[n(0)] selected: Box<Selected>)
        #[n(14)] Metadata(#[cbor(n(0), with = "as_bytes")] entries: Vec<(String, Vec<u8>)>)
        #[n(15)] Read(#[cbor(n(0), with = "wire::texts")] texts: Vec<Vec<Bytes>>)
        #[n(16)] Changed(#[n(0)] changes: Changes)
        #[n(17)] Recent(#[n(0)] uids: UidSet)
    ]
}
