//! The commands of the mailbox state machine.
//!
//! Commands are replicated through a shard's Raft log, so every nondeterministic input is in the
//! command or in its [`Context`]. An invalid command changes nothing and returns a [`Refusal`]. A
//! command touches at most [`COMMAND_MESSAGES_MAX`] messages.

mod response;

pub use response::{Imported, Refusal, Response};

use crate::edit::Edit;
use crate::email::ThreadLinks;
use crate::flags::Flags;
use crate::history::{HistoryAction, Retention};
use crate::key::Kind;
use crate::log::DataType;
use crate::rows::{ShardMoveId, SpecialUse};
use crate::tables::referenced_blob;
use estafette_record::{Decode, Encode, as_bytes};
use estafette_storage::{BlobHash, NewBlob};
use estafette_types::MailboxName;
use estafette_types::{AccountId, MailboxId, ModSeq, ShardId, Uid, UidSet};

/// The maximum number of messages in one command. Callers split larger operations.
pub const COMMAND_MESSAGES_MAX: usize = 2048;
/// The length of the mailbox ID at the start of a key suffix.
const MAILBOX_BYTES: usize = 4;
/// The maximum number of mailboxes per account.
pub const MAILBOXES_MAX: u32 = 4096;
/// The maximum number of subscriptions per account.
pub const SUBSCRIPTIONS_MAX: usize = 8192;
/// The minimum time for which a delivery ID is deduplicated, in ms.
pub const DELIVERY_DEDUP_WINDOW_MS: u64 = 7 * 24 * 3600 * 1000;
/// The minimum time for which a request ID is deduplicated, in ms of log time. It is far longer
/// than any retry, so that a new leader's clock may be hours ahead. It is not a setting, because
/// all replicas must agree on it.
pub const REQUEST_DEDUP_WINDOW_MS: u64 = 24 * 3600 * 1000;

/// The maximum number of addresses that one auto-responder tracks.
pub const AUTO_REPLY_ADDRESSES_MAX: u32 = 1000;

/// The maximum number of rows in an [`Action::Install`].
pub const INSTALL_ROWS_MAX: usize = COMMAND_MESSAGES_MAX;
/// The maximum total size of the keys and values in an [`Action::Install`].
pub const INSTALL_BYTES_MAX: usize = 1 << 20;

/// The metadata of the log entry that carries a command.
#[derive(Clone, Copy, Debug)]
pub struct Context {
    /// The shard that the log belongs to.
    pub shard: ShardId,
    /// The leader's time in ms since 1970. It decreases within a log only by [`crate::rewind`].
    pub time_ms: u64,
    /// Whether the time is not confirmed, so that nothing may be dropped for its age.
    pub time_in_doubt: bool,
}

/// The idempotency key of a delivery: an accepted message and one of its recipients.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct DeliveryId {
    /// The ID of the message: random, or derived from the source of an import.
    #[cbor(n(0), with = "as_bytes")] pub message: [u8; 16],
    /// The index of the recipient in the envelope.
    #[n(1)] pub recipient: u32,
}

/// A message to add. Its blob is already stored or is attached to the log entry.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct NewMessage {
    /// The initial flags and keywords.
    #[n(0)] pub flags: Flags,
    /// INTERNALDATE, ms since 1970; the time of the entry when `None`.
    #[n(1)] pub internal_date_ms: Option<i64>,
    /// The size of the message in bytes.
    #[n(2)] pub size: u64,
    /// The hash of the blob.
    #[n(3)] pub blob: BlobHash,
    /// The links that decide its thread.
    #[n(4)] pub links: ThreadLinks,
    /// `Some(true)` if it may have files whose text is to be [extracted](crate::extracted). That takes effect
    /// only with a [`Command::cluster_format`]. Other messages have `None`, which takes no space.
    #[n(5)] pub has_files: Option<bool>,
}

impl NewMessage {
    /// Describes the message in a blob. This may block, like [`ThreadLinks::of_blob`].
    ///
    /// # Errors
    /// [`crate::Error::Storage`] if the blob cannot be read.
    pub fn of(
        blob: &NewBlob,
        flags: Flags,
        internal_date_ms: Option<i64>,
    ) -> Result<NewMessage, crate::Error> {
        let links = ThreadLinks::of_blob(blob)?;
        Ok(NewMessage { flags, internal_date_ms, ..NewMessage::linked(blob, links) })
    }

    /// Describes a message that arrives now, without flags. If its header cannot be read, it gets a thread
    /// of its own. This may block, like [`ThreadLinks::of_blob`].
    pub fn arriving(blob: &NewBlob) -> NewMessage {
        NewMessage::linked(blob, ThreadLinks::of_blob(blob).unwrap_or_default())
    }

    fn linked(blob: &NewBlob, links: ThreadLinks) -> NewMessage {
        NewMessage {
            flags: Flags::default(),
            internal_date_ms: None,
            size: blob.len(),
            blob: blob.hash(),
            links,
            has_files: crate::extracted::blob_has_files(blob).then_some(true),
        }
    }
}

/// The destination mailbox of a delivery.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum Target {
    /// INBOX.
    #[n(0)] Inbox,
    /// The mailbox with this special use. If necessary it is created under its default name, within
    /// the mailbox limit.
    #[n(1)] Use(#[n(0)] SpecialUse),
    /// The mailbox with this name. If it neither exists nor is created, the message goes to INBOX.
    #[n(2)] Name {
        /// The name.
        #[n(0)] name: MailboxName,
        /// Whether to create a missing mailbox, within the mailbox limit.
        #[n(1)] create: bool,
    },
}

/// A random idempotency key for a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
#[cbor(transparent)]
pub struct RequestId(#[cbor(n(0), with = "as_bytes")] pub [u8; 16]);

/// An action in one account, as stored in the Raft log.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Command {
    /// The idempotency key. A retry changes nothing and gets the original response. Rejections are
    /// not stored, because they change nothing.
    #[n(2)] pub request: Option<RequestId>,
    /// The limits of the account's history. Without them, the command records none.
    #[n(3)] pub retention: Option<Retention>,
    /// The most messages that the account may have. The command is rejected if it would add some beyond
    /// them. It must be `None` before the cluster format of version 0.2 is active.
    #[n(4)] pub max_messages: Option<u64>,
    /// The active cluster format, whose row layouts the command may write. With `None`, it writes those of
    /// version 0.1.0. It must be `None` before the cluster format of version 0.2 is active.
    #[n(5)] pub cluster_format: Option<u32>,
    /// The account.
    #[n(0)] pub account: AccountId,
    /// The operation.
    #[n(1)] pub action: Action,
}

/// An operation on an account. Except for [`Action::Purge`] and [`Action::DeleteAccount`], the
/// first operation creates the account with its default mailboxes.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum Action {
    /// Creates the account if it does not exist.
    #[n(0)] Ensure,
    /// Adds a message exactly once. → [`Response::Delivered`] or [`Response::Duplicate`].
    #[n(1)] Deliver {
        /// The idempotency key.
        #[n(0)] id: DeliveryId,
        /// The destination mailbox.
        #[n(1)] target: Target,
        /// The message.
        #[n(2)] message: NewMessage,
        /// The account's quota in bytes. The command is rejected if it would exceed it.
        #[n(3)] quota: Option<u64>,
    },
    /// APPEND: adds messages, all or none. → [`Response::Appended`].
    #[n(2)] Append {
        /// The destination mailbox.
        #[n(0)] mailbox: MailboxId,
        /// The messages, which get consecutive UIDs.
        #[n(1)] messages: Vec<NewMessage>,
        /// The account's quota in bytes. The command is rejected if it would exceed it.
        #[n(2)] quota: Option<u64>,
    },
    /// Adds those messages that were not imported before, all or none. → [`Response::Imported`].
    #[n(3)] Import {
        /// The destination mailbox, which is created if necessary.
        #[n(0)] name: MailboxName,
        /// The messages, with idempotency keys that never expire.
        #[n(1)] messages: Vec<(DeliveryId, NewMessage)>,
        /// The account's quota in bytes. The command is rejected if it would exceed it.
        #[n(2)] quota: Option<u64>,
    },
    /// COPY (RFC 9051 §6.4.7), atomically. → [`Response::Copied`].
    #[n(4)] Copy {
        /// The source mailbox.
        #[n(0)] from: MailboxId,
        /// The destination mailbox, which may be the source.
        #[n(1)] to: MailboxId,
        /// The messages.
        #[n(2)] uids: UidSet,
        /// The account's quota in bytes. The command is rejected if it would exceed it.
        #[n(3)] quota: Option<u64>,
        /// Whether a UID that does not exist causes [`Refusal::Expunged`]. Otherwise it is ignored.
        #[n(4)] require_all: bool,
    },
    /// MOVE (RFC 6851): copies and expunges atomically. → [`Response::Copied`].
    #[n(5)] Move {
        /// The source mailbox.
        #[n(0)] from: MailboxId,
        /// The destination mailbox, which may be the source.
        #[n(1)] to: MailboxId,
        /// The messages.
        #[n(2)] uids: UidSet,
        /// Whether a UID that does not exist causes [`Refusal::Expunged`]. Otherwise it is ignored.
        #[n(3)] require_all: bool,
    },
    /// STORE. → [`Response::Stored`].
    #[n(6)] Store {
        /// The mailbox.
        #[n(0)] mailbox: MailboxId,
        /// The messages. UIDs that do not exist are ignored.
        #[n(1)] uids: UidSet,
        /// Add, remove or replace.
        #[n(2)] change: FlagChange,
        /// The flags.
        #[n(3)] flags: Flags,
        /// Skips messages with a higher mod-sequence (RFC 7162 §3.1.3).
        #[n(4)] unchanged_since: Option<ModSeq>,
    },
    /// EXPUNGE, UID EXPUNGE. → [`Response::Expunged`].
    #[n(7)] Expunge {
        /// The mailbox.
        #[n(0)] mailbox: MailboxId,
        /// The messages. UIDs that do not exist are ignored.
        #[n(1)] uids: UidSet,
        /// Whether to remove only messages with `\Deleted`.
        #[n(2)] only_deleted: bool,
    },
    /// CREATE; superior names that do not exist are created too. → [`Response::Created`].
    #[n(8)] Create {
        /// The name.
        #[n(0)] name: MailboxName,
        /// The special-use attribute (RFC 6154 §3).
        #[n(1)] special_use: Option<SpecialUse>,
    },
    /// DELETE. A name with children stays as a placeholder (`\Noselect`); a placeholder with children
    /// is refused (RFC 9051 §6.3.5). → [`Response::Purged`].
    #[n(9)] Delete {
        /// The name.
        #[n(0)] name: MailboxName,
    },
    /// RENAME, including all children. Renaming INBOX moves its messages to a new mailbox and
    /// leaves INBOX and its children in place (RFC 9051 §6.3.6). → [`Response::Done`], or
    /// [`Response::Moving`] for a large INBOX.
    #[n(10)] Rename {
        /// The old name.
        #[n(0)] from: MailboxName,
        /// The new name.
        #[n(1)] to: MailboxName,
    },
    /// SUBSCRIBE, UNSUBSCRIBE; the name need not exist. → [`Response::Done`].
    #[n(11)] Subscribe {
        /// The name.
        #[n(0)] name: MailboxName,
        /// True to subscribe, false to unsubscribe.
        #[n(1)] subscribed: bool,
    },
    /// Sets the special-use attribute of a mailbox (RFC 6154). → [`Response::Done`].
    #[n(12)] SetSpecialUse {
        /// The name.
        #[n(0)] name: MailboxName,
        /// The new attribute; `None` removes it.
        #[n(1)] special_use: Option<SpecialUse>,
    },
    /// Permanently deletes the account and its mail. → [`Response::Purged`].
    #[n(13)] DeleteAccount {
        /// If the account row has a later shard move, a restore may have overtaken the command, and it
        /// gets [`Refusal::Exists`]. `None` is for an account that can never return.
        #[n(0)] fence: Option<ShardMoveId>,
    },
    /// Continues removing deleted data. → [`Response::Purged`].
    #[n(14)] Purge,
    /// Shard move: installs a batch of rows on the target shard. → [`Response::Done`].
    #[n(15)] Install {
        /// The shard move. A newer one continues from the rows that an older one installed.
        #[n(0)] of: ShardMoveId,
        /// The number of batches installed so far. On a mismatch the batch is stale and is
        /// rejected.
        #[n(1)] after: u64,
        /// At most [`INSTALL_ROWS_MAX`] rows and [`INSTALL_BYTES_MAX`] bytes.
        #[n(2)] rows: Vec<TransferredRow>,
        /// The source's account row, if this is the final batch. No further batch is accepted after
        /// it.
        #[cbor(n(3), with = "as_bytes")] whole: Option<Vec<u8>>,
    },
    /// Shard move: freezes writes on the source shard for the cutover. → [`Response::Done`].
    #[n(16)] Seal {
        /// The shard move.
        #[n(0)] of: ShardMoveId,
    },
    /// Shard move: resumes writes on the source after the directory has aborted the shard move. →
    /// [`Response::Done`].
    #[n(17)] Unseal {
        /// The shard move.
        #[n(0)] of: ShardMoveId,
    },
    /// Shard move: activates the account on the target after the directory has committed the
    /// shard move. → [`Response::Done`].
    #[n(18)] Adopt {
        /// The shard move.
        #[n(0)] of: ShardMoveId,
    },
    /// Shard move: starts removing the copy that is no longer needed, after the directory has
    /// committed or aborted the shard move. → [`Response::Purged`].
    #[n(19)] Clear {
        /// The shard move.
        #[n(0)] of: ShardMoveId,
    },
    /// Moves a delivered message that was later classified as spam, unless the user has read,
    /// answered, flagged, moved or deleted it. → [`Response::Copied`], or [`Response::Done`] if it
    /// stays.
    #[n(20)] Withdraw {
        /// The delivery.
        #[n(0)] id: DeliveryId,
        /// The destination mailbox.
        #[n(1)] target: Target,
    },
    /// Records an auto-reply, unless it exceeds the limits. → [`Response::Done`].
    #[n(21)] AutoReply {
        /// The responder, the recipient and the reply.
        #[n(0)] name: AutoReplyKey,
        /// The rate limits.
        #[n(1)] limits: AutoReplyLimits,
    },
    /// Takes `\Recent` (RFC 3501 §2.3.2) for one session. No mod-sequence changes, and no other
    /// session is notified. → [`Response::Claimed`].
    #[n(22)] ClaimRecent {
        /// The mailbox.
        #[n(0)] mailbox: MailboxId,
        /// The last message that the session knows.
        #[n(1)] through: Uid,
    },
    /// Adds attempts to the account's sign-in history.
    #[n(23)] RecordSignIns {
        /// The attempts, at most one entry of each kind.
        #[n(0)] entries: Vec<crate::SignIn>,
    },
    /// REPLACE (RFC 8508): appends a message and expunges another, atomically. →
    /// [`Response::Replaced`].
    #[n(24)] Replace {
        /// The mailbox of the old message.
        #[n(0)] from: MailboxId,
        /// The old message. The command is rejected with [`Refusal::Expunged`] if it is gone.
        #[n(1)] uid: Uid,
        /// The destination mailbox, which may be `from`.
        #[n(2)] to: MailboxId,
        /// The new message.
        #[n(3)] message: NewMessage,
        /// The account's quota in bytes. It applies to the usage afterwards, if that is higher.
        #[n(4)] quota: Option<u64>,
    },
    /// SETMETADATA (RFC 5464 §4.3): changes all entries or none. → [`Response::Done`].
    #[n(25)] SetAnnotations {
        /// The mailbox; `None` for the account.
        #[n(0)] mailbox: Option<MailboxId>,
        /// Entry names and their values; `None` removes the entry.
        #[cbor(n(1), with = "as_bytes")] entries: Vec<(String, Option<Vec<u8>>)>,
    },
    /// Applies edits in order. → [`Response::Edited`].
    #[n(26)] Edit {
        /// The command is rejected with [`Refusal::StateMismatch`] unless the type has this state.
        #[n(0)] if_state: Option<(DataType, u64)>,
        /// The edits, with a total weight of at most [`crate::EDITS_MAX`].
        #[n(1)] edits: Vec<Edit>,
        /// The account's quota in bytes. An edit is rejected if it would exceed it.
        #[n(2)] quota: Option<u64>,
    },
    /// Remembers IDs for the Sieve test `duplicate` (RFC 7352). → [`Response::Done`].
    #[n(27)] RecordDuplicates {
        /// The IDs of one delivered message.
        #[n(0)] ids: Vec<crate::SeenId>,
    },
    /// Changes collections and their documents, all or none. → [`Response::Done`].
    #[n(28)] Documents {
        /// The edits.
        #[n(0)] edits: Vec<crate::DocumentEdit>,
        /// The account's quota in bytes. It applies to the usage afterwards, if that is higher.
        #[n(1)] quota: Option<u64>,
    },
    /// Restores or drops a part of the account's history. → [`Response::History`].
    #[n(29)] History(#[n(0)] HistoryAction),
    /// One step of copying a folder from another server. → [`Response::Mirrored`].
    #[n(30)] Mirror(#[n(0)] Box<crate::Mirror>),
    /// Lets [`Action::Install`] bring back a purged account. → [`Response::Done`], or
    /// [`Refusal::Exists`] if the account is live.
    #[n(31)] Revive,
    /// Moves content to or from the cold tier. → [`Response::Done`].
    #[n(32)] Cold(#[n(0)] crate::cold::ColdAction),
    /// Changes the history of senders. → [`Response::Done`].
    #[n(33)] RecordSenders {
        /// At most [`crate::SENDER_CHANGES_MAX`] changes, in order.
        #[n(0)] changes: Vec<crate::SenderChange>,
    },
    /// Records a result of the extraction of text from files. → [`Response::Done`].
    #[n(34)] Extraction(#[n(0)] crate::extracted::ExtractionAction),
    /// Applies a revision of the account's legal hold, unless a later one has come first. →
    /// [`Response::LegalHold`].
    #[n(40)] LegalHold {
        /// The revision of the directory's record.
        #[n(0)] revision: u64,
        /// False if the legal hold is lifted.
        #[n(1)] is_in_force: bool,
    },
    /// Records who has sent an email, unless that is known or the email is gone. → [`Response::Done`].
    #[n(44)] RecordSentBy {
        /// The email.
        #[n(0)] email: estafette_types::EmailId,
        /// Its message, which is the one that was sent.
        #[n(1)] blob: BlobHash,
        /// The person.
        #[n(2)] by: crate::SentBy,
    },
}

estafette_record::cluster_formats!(Action {
    FORMAT_FIRST: [
        Ensure, Deliver, Append, Import, Copy, Move, Store, Expunge, Create, Delete, Rename, Subscribe,
        SetSpecialUse, DeleteAccount, Purge, Install, Seal, Unseal, Adopt, Clear, Withdraw, AutoReply,
        ClaimRecent, RecordSignIns, Replace, SetAnnotations, Edit, RecordDuplicates, Documents, History,
        Mirror, Revive,
    ],
    FORMAT_V0_2: [RecordSenders, LegalHold, RecordSentBy],
} nested { Cold: 0, Extraction: 0 });

/// Identifies one auto-reply. All fields are hashes.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct AutoReplyKey {
    /// The responder. Limits apply to each responder separately.
    #[cbor(n(0), with = "as_bytes")] pub by: [u8; 16],
    /// The recipient's address.
    #[cbor(n(1), with = "as_bytes")] pub to: [u8; 16],
    /// The idempotency key. A retry succeeds until the address gets another reply.
    #[cbor(n(2), with = "as_bytes")] pub reply_id: [u8; 16],
}

/// Rate limits for the auto-replies to one address.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct AutoReplyLimits {
    /// The maximum number of replies in 24 hours.
    #[n(0)] pub per_day: u32,
    /// The minimum interval between two replies, in ms.
    #[n(1)] pub interval_ms: u64,
    /// The number of addresses to track, at most [`AUTO_REPLY_ADDRESSES_MAX`]. The least recently
    /// answered one is evicted first.
    #[n(2)] pub remembered: u32,
}

/// One row of a moving account.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct TransferredRow {
    /// The key without its shard and account prefix.
    #[cbor(n(0), with = "as_bytes")] pub tail: Vec<u8>,
    /// The value; `None` deletes the row.
    #[cbor(n(1), with = "as_bytes")] pub value: Option<Vec<u8>>,
}

impl TransferredRow {
    /// Returns the hash and size of the blob that the row refers to, if any.
    pub fn blob(&self) -> Option<(BlobHash, u64)> {
        referenced_blob(Kind::of(*self.tail.get(MAILBOX_BYTES)?)?, self.value.as_deref()?).flatten()
    }
}

impl Action {
    /// Whether the action needs a [`Command::retention`]. Actions that never change or remove a
    /// message, a mailbox or a document do not, which keeps their log entries short.
    pub fn concerns_history(&self) -> bool {
        !matches!(
            self,
            Action::Ensure
                | Action::Deliver { .. }
                | Action::Append { .. }
                | Action::Import { .. }
                | Action::ClaimRecent { .. }
                | Action::AutoReply { .. }
                | Action::RecordSignIns { .. }
                | Action::RecordDuplicates { .. }
                | Action::RecordSenders { .. }
                | Action::LegalHold { .. }
                | Action::RecordSentBy { .. }
                | Action::Cold(_)
                | Action::Extraction(_)
        )
    }

    /// Whether the action needs a [`Command::cluster_format`]. The others keep their log entries short.
    pub fn depends_on_format(&self) -> bool {
        let has_files = |message: &NewMessage| message.has_files.is_some();
        match self {
            // An existing mailbox may get the special use, which restarts its retention time.
            Action::Deliver { target: Target::Use(_), .. } => true,
            Action::Deliver { message, .. } => has_files(message),
            Action::Append { messages, .. } => messages.iter().any(has_files),
            Action::Import { messages, .. } => messages.iter().any(|(_, message)| has_files(message)),
            _ => self.concerns_history(),
        }
    }

    /// The quota in bytes under which the action adds messages, or `u64::MAX` if it has none. The result
    /// is `None` for an action that never raises their number.
    pub fn quota_for_messages(&self) -> Option<u64> {
        let quota = match self {
            Action::Deliver { quota, .. }
            | Action::Append { quota, .. }
            | Action::Import { quota, .. }
            | Action::Copy { quota, .. }
            | Action::Edit { quota, .. }
            | Action::History(HistoryAction::Restore { quota, .. }) => quota,
            Action::Mirror(mirror) => match &mirror.step {
                crate::MirrorStep::Add { quota, .. } => quota,
                _ => return None,
            },
            _ => return None,
        };
        Some(quota.unwrap_or(u64::MAX))
    }

    /// Whether an immediate retry is safe: it has no further effect and returns no misleading
    /// response. Other actions need a [`Command::request`] to be retried.
    pub fn is_idempotent(&self) -> bool {
        match self {
            Action::Ensure | Action::Deliver { .. } | Action::Import { .. } => true,
            Action::Subscribe { .. } | Action::SetSpecialUse { .. } | Action::Withdraw { .. } => true,
            Action::AutoReply { .. } | Action::RecordSignIns { .. } => true,
            Action::RecordDuplicates { .. } | Action::RecordSenders { .. } | Action::Mirror(_) => true,
            Action::DeleteAccount { .. } | Action::Purge | Action::Revive => true,
            // The account state records their effect.
            Action::Seal { .. } | Action::Unseal { .. } | Action::Adopt { .. } | Action::Clear { .. } => true,
            // A retry is rejected, whatever the first response was.
            Action::Install { .. } => true,
            // The fence rejects a second `Place`, and the proposer then reads the rows again.
            Action::Cold(_) => true,
            Action::Extraction(_) | Action::RecordSentBy { .. } => true,
            Action::LegalHold { .. } => true,
            // A retry claims nothing. That costs at most an advisory flag, whereas a request ID would
            // store a row for every new message.
            Action::ClaimRecent { .. } => true,
            Action::SetAnnotations { .. } => true,
            Action::History(action) => *action == HistoryAction::Expire,
            Action::Replace { .. } | Action::Edit { .. } | Action::Documents { .. } => false,
            // A retry would fail the UNCHANGEDSINCE test.
            Action::Store { unchanged_since, .. } => unchanged_since.is_none(),
            // A retry would find nothing to report.
            Action::Expunge { .. } | Action::Delete { .. } | Action::Rename { .. } => false,
            Action::Append { .. } | Action::Copy { .. } | Action::Move { .. } | Action::Create { .. } => {
                false
            }
        }
    }
}

/// How STORE changes flags.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum FlagChange {
    /// `+FLAGS`
    #[n(0)] Add,
    /// `-FLAGS`
    #[n(1)] Remove,
    /// `FLAGS`
    #[n(2)] Replace,
}

impl Command {
    /// Creates a command without a request ID, a retention, a limit on messages and a cluster format.
    pub fn new(account: AccountId, action: Action) -> Command {
        Command { request: None, retention: None, max_messages: None, cluster_format: None, account, action }
    }

    /// Encodes the command for the Raft log.
    pub fn encode(&self) -> Vec<u8> {
        estafette_record::encode(self)
    }

    /// Decodes a command from the Raft log.
    ///
    /// # Errors
    /// [`crate::Error::Undecodable`] if it is corrupt or was written by a newer version.
    pub fn decode(bytes: &[u8]) -> Result<Command, crate::Error> {
        estafette_record::decode(bytes).map_err(|_| crate::Error::Undecodable)
    }
}
