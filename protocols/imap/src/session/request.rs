//! The requests that a session sends to its backend, and the responses.
//!
//! These types are independent of the mail store; an adapter translates them. They contain no I/O,
//! sequence numbers or syntax. A selected mailbox is identified by [`MailboxId`], so that a rename
//! does not disturb the session.
//!
//! Any request may get [`Response::Failed`], and a long one may get [`Response::InProgress`].

mod failure;

pub use failure::{Failure, Refusal};

use super::criteria::Criterion;
use super::flags::Flags;
use super::order::Arranged;
use super::share::Share;
use super::wire;
use crate::codec::acl::AclAction;
use crate::codec::command::{Mailbox, Secret, StoreAction};
use crate::codec::date::DateTime;
use crate::codec::flag::{Keyword, SpecialUse};
use crate::codec::order::Order;
use crate::codec::response::Progress;
use crate::codec::url::MessageUrl;
use bytes::Bytes;
use estafette_machine::SpoolHandle;
use estafette_mime::Structure;
use estafette_record::{Decode, Encode, as_bytes, in_arc};
use estafette_types::{EmailId, MailboxId, ModSeq, Rights, ThreadId, Uid, UidSet, UidValidity};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

/// The authentication mechanism.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mechanism {
    /// The LOGIN command (RFC 9051 §6.2.3), or AUTHENTICATE LOGIN.
    Login,
    /// AUTHENTICATE PLAIN (RFC 4616).
    Plain,
}

/// A request to the backend.
#[derive(Debug)]
pub enum Request {
    /// Verifies credentials. Returns [`Response::LoggedIn`], [`Response::Refused`] or
    /// [`Failure::Unavailable`]. The backend delays failures to slow down guessing.
    Authenticate {
        /// The mechanism used.
        mechanism: Mechanism,
        /// The SASL authorization identity; empty for the user's own (RFC 4616 §2).
        authorization: String,
        /// The login name as typed.
        user: String,
        /// The password.
        password: Secret,
    },
    /// Takes a step of SCRAM or OAuth. Returns [`Response::Challenge`], or the result of the login as for
    /// [`Request::Authenticate`].
    Sasl(estafette_sasl::Request),
    /// Ends the login, so that another one can follow. Returns [`Response::Done`].
    Unauthenticate,
    /// Lists the user's own and shared mailboxes, sorted by name. Returns [`Response::Mailboxes`].
    Mailboxes {
        /// Whether to fill [`MailboxInfo::counts`].
        counts: bool,
        /// Whether to fill [`Counts::deleted_bytes`], which is slower.
        deleted_bytes: bool,
    },
    /// Creates a mailbox and its missing parents. Returns [`Response::Created`].
    Create {
        /// The full mailbox name.
        name: Mailbox,
        /// The special-use attributes (RFC 6154).
        special_use: Vec<SpecialUse>,
    },
    /// Deletes a mailbox with its messages. Returns [`Response::Done`].
    Delete {
        /// The full mailbox name.
        name: Mailbox,
    },
    /// Renames a mailbox and its children. Renaming INBOX moves its messages to a new mailbox
    /// (RFC 9051 §6.3.6). Returns [`Response::Done`].
    Rename {
        /// The old name.
        from: Mailbox,
        /// The new name.
        to: Mailbox,
    },
    /// Changes a subscription. Returns [`Response::Done`].
    Subscribe {
        /// The name, which need not exist.
        name: Mailbox,
        /// True to subscribe.
        subscribed: bool,
    },
    /// Reads the counters of a mailbox. Returns [`Response::Status`].
    Status {
        /// The full mailbox name.
        name: Mailbox,
        /// Whether to fill [`Counts::deleted_bytes`], which is slower.
        deleted_bytes: bool,
    },
    /// Selects a mailbox and starts notifications of its changes. Returns [`Response::Selected`].
    Select {
        /// The full mailbox name.
        name: Mailbox,
        /// True for EXAMINE.
        read_only: bool,
        /// Whether [`Selected::recent`] is claimed, as by [`Request::Recent`].
        claim_recent: bool,
    },
    /// Reads a mailbox without selecting it, for a [`Request::Search`] in it. The result may lag
    /// behind other nodes. Returns [`Response::Selected`].
    Peek {
        /// The full mailbox name.
        name: Mailbox,
    },
    /// Starts notifications of all changes to the account. From now on, a change to the selected
    /// mailbox is notified unless [`Request::Changes`] has returned it. Returns
    /// [`Response::Watching`].
    Watch,
    /// Undoes [`Request::Watch`]. Returns [`Response::Done`].
    Unwatch,
    /// Reads the changes to the account. Returns [`Response::Events`], or [`Failure::Limit`] if they
    /// are too many or no longer recorded.
    Events {
        /// The position in the account's change log after which to read.
        since: u64,
        /// A mailbox that counts as changed in any case.
        also: Option<MailboxId>,
        /// The limit on the memory for changed mailbox names and metadata entries.
        budget_bytes: usize,
        /// As in [`Request::Changes`].
        linearizable: bool,
    },
    /// Waits for the request that got [`Response::InProgress`], and returns its response.
    Continue,
    /// Spools a part of a large APPEND message that is still arriving. Returns
    /// [`Response::Spooled`]. After a failure, the rest of the message is discarded.
    Spool {
        /// The spool of the earlier parts; `None` for the first part.
        spool_handle: Option<SpoolHandle>,
        /// The size of the whole literal in bytes. A spool that reaches it is complete.
        size: u64,
        /// The next bytes.
        pieces: Vec<Bytes>,
        /// As in [`Request::Append`].
        binary: bool,
    },
    /// Appends a message. Returns [`Response::Appended`].
    Append {
        /// The full mailbox name.
        name: Mailbox,
        /// The initial flags.
        flags: Flags,
        /// INTERNALDATE; the default is the current time.
        date: Option<DateTime>,
        /// The spooled beginning of a large message.
        spool_handle: Option<SpoolHandle>,
        /// The message, or the remainder after the spooled parts.
        body: Vec<Bytes>,
        /// Whether the message is stored byte for byte (RFC 3516 §4.4). Otherwise bare LF becomes CRLF.
        binary: bool,
    },
    /// Appends all of the messages or none. Returns [`Response::AppendedAll`] or
    /// [`Response::BadUrl`].
    AppendAll {
        /// The full mailbox name.
        name: Mailbox,
        /// One or more messages; exactly one with `replaces`.
        messages: Vec<NewMessage>,
        /// A message that is expunged in the same step (RFC 8508). If it no longer exists, the
        /// request fails with [`Failure::ExpungeIssued`].
        replaces: Option<(MailboxId, Uid)>,
        /// The limit on the total size of the messages.
        limit_bytes: u64,
    },
    /// Reads or changes an access control list (RFC 4314). Returns [`Response::Acl`] for GETACL,
    /// [`Response::Rights`] for MYRIGHTS and LISTRIGHTS, and otherwise [`Response::Done`].
    Acl {
        /// The full mailbox name.
        name: Mailbox,
        /// The command.
        action: AclAction,
    },
    /// Reads all metadata entries (RFC 5464). Returns [`Response::Metadata`].
    Metadata {
        /// The mailbox; `None` for the server.
        name: Option<Mailbox>,
    },
    /// Changes all of the metadata entries or none. Returns [`Response::Done`].
    SetMetadata {
        /// The mailbox; `None` for the server.
        name: Option<Mailbox>,
        /// The names in lower case, and the values. `None` removes an entry.
        entries: Vec<(String, Option<Vec<u8>>)>,
    },
    /// Reads messages in ascending UID order. Returns [`Response::Fetched`].
    Fetch {
        /// The selected mailbox.
        mailbox: MailboxId,
        /// The messages; at most [`super::Config::fetch_batch_messages`].
        uids: UidSet,
        /// The data to return for each message.
        items: FetchItems,
        /// The limit on the total size of bodies and encoded structures. At least one message is
        /// returned. A body that alone exceeds the limit is omitted and is read in ranges.
        budget_bytes: u64,
    },
    /// Reads only the flags of messages. Returns [`Response::Flags`].
    Flags {
        /// The selected mailbox.
        mailbox: MailboxId,
        /// The messages; at most [`super::Config::changes_batch`].
        uids: UidSet,
    },
    /// Reads byte ranges of fetched messages. This must work even after an expunge, because their
    /// length may already have been sent. Returns [`Response::Read`].
    Read {
        /// The blobs and ranges, which together fit the budget.
        ranges: Vec<(BlobKey, Range<u64>)>,
    },
    /// Changes flags. Returns [`Response::Stored`].
    Store {
        /// The selected mailbox.
        mailbox: MailboxId,
        /// The messages. Expunged ones are ignored.
        uids: UidSet,
        /// Whether to add, remove or replace the flags.
        how: StoreAction,
        /// The flags.
        flags: Flags,
        /// Skips messages with a higher mod-sequence (RFC 7162 §3.1.3).
        unchanged_since: Option<ModSeq>,
        /// Whether the response may omit the messages, because the client is not told of them.
        silent: bool,
    },
    /// Copies or moves any number of messages. Returns [`Response::Copied`].
    Copy {
        /// The selected mailbox.
        mailbox: MailboxId,
        /// The messages.
        uids: UidSet,
        /// Whether an expunged message fails the request with [`Failure::ExpungeIssued`] and leaves
        /// both mailboxes unchanged. Otherwise it is ignored.
        require_all: bool,
        /// The destination mailbox.
        to: Mailbox,
        /// True for MOVE, which expunges the originals in the same step (RFC 9051 §6.4.8).
        remove: bool,
    },
    /// Expunges any number of messages that have `\Deleted`. Returns [`Response::Expunged`].
    Expunge {
        /// The selected mailbox.
        mailbox: MailboxId,
        /// The candidates.
        uids: UidSet,
    },
    /// Searches a mailbox. Returns [`Response::Found`].
    Search {
        /// The selected mailbox, or that of a [`Request::Peek`].
        mailbox: MailboxId,
        /// The messages in the session's view.
        among: Arc<UidSet>,
        /// The search condition.
        criterion: Box<Criterion>,
        /// The matches whose highest mod-sequence is reported.
        modseq_scope: ModSeqScope,
    },
    /// Searches a mailbox, and sorts or threads the matches. Returns [`Response::Arranged`].
    Arrange {
        /// The selected mailbox.
        mailbox: MailboxId,
        /// The messages in the session's view.
        among: Arc<UidSet>,
        /// The search condition.
        criterion: Box<Criterion>,
        /// The order of the result.
        order: Order,
        /// Whether the highest mod-sequence of the matches is reported.
        with_modseq: bool,
    },
    /// Finds the messages that were expunged or changed while the client was away (RFC 7162 §3.2).
    /// Returns [`Response::Resynced`].
    Resync {
        /// The selected mailbox.
        mailbox: MailboxId,
        /// The messages whose changes are wanted.
        among: Arc<UidSet>,
        /// The client's mod-sequence.
        since: ModSeq,
    },
    /// Reads the changes to a mailbox. Returns [`Response::Changed`].
    Changes {
        /// The selected mailbox.
        mailbox: MailboxId,
        /// The mod-sequence up to which the session is synchronized.
        since: ModSeq,
        /// The messages in the session's view. Those that no longer exist are reported as vanished.
        known: Arc<UidSet>,
        /// The maximum number of changed messages. One mod-sequence is never split.
        limit: u32,
        /// Whether to include changes that this node has not applied yet, because the client is
        /// polling. Fails with [`Failure::Unavailable`] if that is impossible.
        linearizable: bool,
    },
    /// Finds the messages that are `\Recent` in this session (RFC 3501 §2.3.2). Returns
    /// [`Response::Recent`].
    Recent {
        /// The selected mailbox.
        mailbox: MailboxId,
        /// The messages that the client has just learned of.
        uids: UidSet,
        /// Whether they cease to be recent for other sessions.
        claim: bool,
    },
    /// Reads the account's quota and usage. Returns [`Response::Quota`].
    Quota {
        /// For GETQUOTAROOT, the mailbox, which must exist.
        of_mailbox: Option<Mailbox>,
    },
}

/// A message to be appended.
#[derive(Debug)]
pub struct NewMessage {
    /// The initial flags.
    pub flags: Flags,
    /// INTERNALDATE; the default is the current time.
    pub date: Option<DateTime>,
    /// The parts whose concatenation is the message.
    pub parts: Vec<NewPart>,
    /// As in [`Request::Append`].
    pub binary: bool,
}

/// A part of a [`NewMessage`] (RFC 4469).
#[derive(Debug)]
pub enum NewPart {
    /// A literal.
    Text {
        /// Its spooled beginning, which may be all of it.
        spool_handle: Option<SpoolHandle>,
        /// The remainder.
        body: Vec<Bytes>,
        /// The size of both together.
        size_bytes: u64,
    },
    /// A section of a message of the account.
    Url {
        /// The URL as the client wrote it.
        text: String,
        /// Its components.
        url: MessageUrl,
    },
}

/// A response of the backend.
#[derive(Debug)]
pub enum Response {
    /// The part was spooled.
    Spooled(SpoolHandle),
    /// Authentication succeeded.
    LoggedIn {
        /// The largest message that may be added, in bytes (RFC 7889).
        append_limit: u64,
        /// Whether the credentials are also valid for JMAP (RFC 9698 §3).
        jmap_access: bool,
        /// The form in which the client names mailboxes.
        naming: estafette_types::FolderNaming,
    },
    /// Authentication succeeded at another server, which has these capabilities and takes over the session.
    LoggedInElsewhere(Vec<String>),
    /// The SASL exchange continues with this challenge.
    Challenge(estafette_sasl::Challenge),
    /// Authentication failed, or the account may not log in.
    Refused(Refusal),
    /// All mailboxes.
    Mailboxes(Vec<MailboxInfo>),
    /// The mailbox was created.
    Created(MailboxId),
    /// The request succeeded and has nothing to report.
    Done,
    /// The counts of one mailbox.
    Status(MailboxId, Counts),
    /// The mailbox is open.
    Selected(Box<Selected>),
    /// The account is watched.
    Watching {
        /// The position in its change log, which includes every change that any node has confirmed.
        position: u64,
    },
    /// The changes to the account.
    Events(Box<AccountChanges>),
    /// The request is still running. The next one must be [`Request::Continue`].
    InProgress(Option<Progress>),
    /// The message was added.
    Appended {
        /// The UIDVALIDITY of the mailbox.
        uid_validity: UidValidity,
        /// The UID of the new message.
        uid: Uid,
    },
    /// The messages were added.
    AppendedAll {
        /// The UIDVALIDITY of the mailbox.
        uid_validity: UidValidity,
        /// The UIDs of the new messages, which ascend in their order.
        uids: UidSet,
    },
    /// Nothing was added, because this URL names no existing section.
    BadUrl(String),
    /// The identifiers that have rights on a mailbox, beginning with its owner.
    Acl(Vec<(String, Rights)>),
    /// The user's rights; for LISTRIGHTS, those that the identifier always has.
    Rights(Rights),
    /// Like [`Response::Created`], for a mailbox of another user.
    SharedCreated(Share),
    /// Like [`Response::Status`], for a mailbox of another user.
    SharedStatus(Share, Counts),
    /// The metadata entries, with names in lower case.
    Metadata(Vec<(String, Vec<u8>)>),
    /// The result of SORT or THREAD.
    Arranged {
        /// The matching messages.
        messages: Arranged,
        /// Their highest mod-sequence, if it was requested and there are any.
        found_modseq: Option<ModSeq>,
        /// The highest MODSEQ of the mailbox now.
        modseq: ModSeq,
    },
    /// The changes after a mod-sequence.
    Resynced {
        /// The expunged messages of the whole mailbox. Earlier expunges may be included.
        vanished: UidSet,
        /// The requested messages that have changed.
        changed: UidSet,
        /// The highest MODSEQ of the mailbox now.
        modseq: ModSeq,
    },
    /// A batch of messages.
    Fetched {
        /// The messages that exist, by ascending UID.
        messages: Vec<Message>,
        /// The last UID that the batch covers. Later ones must be requested again.
        through: Uid,
        /// The highest MODSEQ of the mailbox now.
        modseq: ModSeq,
    },
    /// The flags of a batch of messages.
    Flags {
        /// The messages that exist, by ascending UID.
        messages: Vec<Changed>,
        /// The highest MODSEQ of the mailbox now.
        modseq: ModSeq,
    },
    /// The bytes of each requested range, in order, as a list of pieces.
    Read(Vec<Vec<Bytes>>),
    /// Flags were changed.
    Stored {
        /// The messages that now have the requested flags, by ascending UID.
        messages: Vec<Changed>,
        /// The messages that failed the UNCHANGEDSINCE test.
        modified: UidSet,
        /// The mod-sequence of this change; `None` if nothing changed.
        own_modseq: Option<ModSeq>,
        /// The highest MODSEQ of the mailbox now.
        modseq: ModSeq,
    },
    /// Messages were copied or moved.
    Copied {
        /// The UIDVALIDITY of the destination mailbox.
        uid_validity: UidValidity,
        /// The UIDs in the source mailbox.
        source: UidSet,
        /// The UIDs in the destination mailbox, in the same order.
        target: UidSet,
        /// The current highest mod-sequence of the source mailbox.
        modseq: ModSeq,
        /// Whether a move failed after these messages (RFC 6851 §3.3).
        interrupted: bool,
    },
    /// Messages were removed.
    Expunged {
        /// The expunged messages.
        uids: UidSet,
        /// The highest MODSEQ of the mailbox now.
        modseq: ModSeq,
    },
    /// The result of a search.
    Found {
        /// The matching messages.
        uids: UidSet,
        /// The messages that could not be read.
        damaged: UidSet,
        /// The highest mod-sequence of the matches, if it was requested and there are any.
        found_modseq: Option<ModSeq>,
        /// The highest MODSEQ of the mailbox now.
        modseq: ModSeq,
    },
    /// The changes to the mailbox.
    Changed(Changes),
    /// The messages that are `\Recent` in this session.
    Recent(UidSet),
    /// The quota and usage.
    Quota(Quota),
    /// The request failed.
    Failed(Failure),
}

/// A mailbox in a list.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct MailboxInfo {
    /// Its identifier; `None` for a name that is subscribed but does not exist.
    #[n(0)] pub id: Option<MailboxId>,
    /// The full name, with `/` as hierarchy delimiter.
    #[n(1)] pub name: Mailbox,
    /// The special-use attributes (RFC 6154).
    #[n(2)] pub special_use: Vec<SpecialUse>,
    /// The user subscribed to the name.
    #[n(3)] pub subscribed: bool,
    /// Whether it is a `\Noselect` placeholder for its children.
    #[n(4)] pub no_select: bool,
    /// Its counts, when they were asked for and it can be selected.
    #[n(5)] pub counts: Option<Counts>,
    /// Present for a mailbox of another user, whose `id` is [`super::SHARED_MAILBOX`].
    #[n(6)] pub share: Option<Share>,
}

/// The changes to an account since a position in its change log.
#[derive(Clone, Debug, Default)]
pub struct AccountChanges {
    /// The position up to which this is complete.
    pub through: u64,
    /// All mailboxes as they are now; possibly none if none has changed. Only those that have
    /// changed messages or are new under their name have [`MailboxInfo::counts`].
    pub mailboxes: Vec<MailboxInfo>,
    /// The mailboxes with counts in which no message has appeared or disappeared.
    pub same_messages: BTreeSet<MailboxId>,
    /// The names that have changed.
    pub names: Vec<NameChange>,
    /// The metadata entries that were set or removed, by mailbox. `None` stands for the server.
    pub metadata: BTreeMap<Option<MailboxId>, BTreeSet<String>>,
}

/// What has happened to a mailbox name. A change counts even if a later one has undone it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NameChange {
    /// The full name.
    pub name: Mailbox,
    /// Its [`MailboxInfo::id`] before the changes.
    pub before: Option<MailboxId>,
    /// Whether it was added or removed, or its mailbox or special use changed.
    pub mailbox_changed: bool,
    /// Whether its subscription changed.
    pub subscription_changed: bool,
}

/// The counts of a mailbox (RFC 9051 §6.3.11).
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Counts {
    /// MESSAGES
    #[n(0)] pub messages: u32,
    /// RECENT: messages that no session has claimed.
    #[n(1)] pub recent: u32,
    /// UNSEEN: messages without `\Seen`.
    #[n(2)] pub unseen: u32,
    /// DELETED: messages with `\Deleted`.
    #[n(3)] pub deleted: u32,
    /// SIZE in bytes.
    #[n(4)] pub size_bytes: u64,
    /// DELETED-STORAGE in bytes: of those with `\Deleted` (RFC 9208 §4.1.4); 0 when it was not
    /// asked for.
    #[n(5)] pub deleted_bytes: u64,
    /// UIDNEXT
    #[n(6)] pub uid_next: Uid,
    /// UIDVALIDITY
    #[n(7)] pub uid_validity: UidValidity,
    /// HIGHESTMODSEQ
    #[n(8)] pub highest_modseq: ModSeq,
}

/// A mailbox that has been opened.
#[rustfmt::skip]
#[derive(Clone, Debug, Encode, Decode)]
pub struct Selected {
    /// Its identifier.
    #[n(0)] pub id: MailboxId,
    /// The full mailbox name.
    #[n(1)] pub name: Mailbox,
    /// UIDVALIDITY
    #[n(2)] pub uid_validity: UidValidity,
    /// UIDNEXT
    #[n(3)] pub uid_next: Uid,
    /// HIGHESTMODSEQ at the time of the selection.
    #[n(4)] pub highest_modseq: ModSeq,
    /// The UIDs of its messages. Shared: a session that never sees an expunge keeps no own copy.
    #[cbor(n(5), with = "in_arc")] pub uids: Arc<UidSet>,
    /// The messages that are `\Recent` in this session (RFC 3501 §2.3.2).
    #[n(6)] pub recent: UidSet,
    /// The first message without `\Seen`; for IMAP4rev1 (RFC 3501 §7.1).
    #[n(7)] pub first_unseen: Option<Uid>,
    /// The keywords that its messages have.
    #[n(8)] pub keywords: Vec<Keyword>,
    /// Whether new keywords can be created: `\*` in PERMANENTFLAGS.
    #[n(9)] pub allows_new_keywords: bool,
    /// Whether the mailbox is read-only even for SELECT.
    #[n(10)] pub read_only: bool,
    /// Present for a mailbox of another user, whose `id` is [`super::SHARED_MAILBOX`].
    #[n(11)] pub share: Option<Share>,
    /// The special-use attributes (RFC 6154).
    #[n(12)] pub special_use: Vec<SpecialUse>,
}

/// The data to fetch. Flags, MODSEQ, dates, size and identifiers are always returned.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default, Encode, Decode)]
pub struct FetchItems {
    /// The structure, with envelope and header block.
    #[n(0)] pub structure: bool,
    /// The whole message, where it fits the budget.
    #[n(1)] pub body: bool,
    /// The preview text (RFC 8970).
    #[n(2)] pub preview: bool,
    /// Only messages changed after this (RFC 7162 §3.1.4).
    #[n(3)] pub changed_since: Option<ModSeq>,
    /// Whether the structure may lack the header block.
    #[n(4)] pub outline: bool,
    /// Whether a message whose content is out of reach must fail, because it is about to get `\Seen`.
    #[cbor(n(5), default)] pub readable: bool,
}

/// An opaque key with which the backend finds the blob of a fetched message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(transparent)]
pub struct BlobKey(#[cbor(n(0), with = "as_bytes")] pub [u8; 32]);

/// A message.
#[rustfmt::skip]
#[derive(Clone, Debug, Encode, Decode)]
pub struct Message {
    /// UID
    #[n(0)] pub uid: Uid,
    /// FLAGS
    #[n(1)] pub flags: Flags,
    /// MODSEQ
    #[n(2)] pub modseq: ModSeq,
    /// INTERNALDATE
    #[n(3)] pub internal_date: DateTime,
    /// RFC822.SIZE in bytes.
    #[n(4)] pub size_bytes: u64,
    /// EMAILID (RFC 8474 §5.1).
    #[n(5)] pub email_id: EmailId,
    /// THREADID (RFC 8474 §5.2).
    #[n(6)] pub thread_id: ThreadId,
    /// SAVEDATE (RFC 8514), seconds since 1970-01-01 UTC.
    #[n(7)] pub save_date: Option<i64>,
    /// The MIME structure, if requested.
    #[cbor(n(8), with = "wire::structure")] pub structure: Option<Arc<Structure>>,
    /// PREVIEW, if requested and the message has text: at most 200 characters.
    #[n(9)] pub preview: Option<String>,
    /// The key for [`Request::Read`].
    #[n(10)] pub blob_key: BlobKey,
    /// The whole message, if it was requested and fits the budget.
    #[cbor(n(11), with = "wire::optional_pieces")] pub body: Option<Vec<Bytes>>,
    /// An [`estafette_mime::HeaderExcerpt`], if the structure lacks a header block that is slow to read.
    #[cbor(n(12), with = "as_bytes", default)] pub excerpt: Option<Bytes>,
}

/// The matches of a search whose highest mod-sequence is reported (RFC 7162 §3.1.5).
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum ModSeqScope {
    /// No mod-sequence is reported.
    #[n(0)] None,
    /// All matches.
    #[n(1)] All,
    /// Only the first or last match, or both, as for MIN and MAX.
    #[n(2)] Ends {
        /// Whether to include the first match.
        #[n(0)] first: bool,
        /// Whether to include the last match.
        #[n(1)] last: bool,
    },
}

/// The current flags of a message.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Changed {
    /// The message.
    #[n(0)] pub uid: Uid,
    /// All its flags. Messages with equal flags may share them.
    #[cbor(n(1), with = "in_arc")] pub flags: Arc<Flags>,
    /// The mod-sequence of the latest change.
    #[n(2)] pub modseq: ModSeq,
}

/// The changes to a mailbox since a mod-sequence.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, Encode, Decode)]
pub struct Changes {
    /// Known messages whose flags changed, by ascending mod-sequence, up to the limit.
    #[n(0)] pub changed: Vec<Changed>,
    /// Known messages that were expunged.
    #[n(1)] pub vanished: UidSet,
    /// New messages. Their UIDs are above all known ones.
    #[n(2)] pub arrived: UidSet,
    /// The mod-sequence up to which this is complete.
    #[n(3)] pub through: ModSeq,
    /// Whether further changes follow `through`.
    #[n(4)] pub more: bool,
}

/// The quota and usage of an account (RFC 9208 §5).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub struct Quota {
    /// The total size of the messages.
    pub used_bytes: u64,
    /// The storage limit; `None` if it is unlimited.
    pub limit_bytes: Option<u64>,
    /// The number of messages.
    pub used_messages: u64,
    /// The message limit; `None` if it is unlimited.
    pub limit_messages: Option<u64>,
}
