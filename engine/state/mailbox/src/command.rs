//! The commands of the mailbox state machine, and their responses.
//!
//! Commands are replicated through a shard's Raft log, so every nondeterministic input is in the
//! command or in its [`Context`]. An invalid command changes nothing and returns a [`Refusal`]. A
//! command touches at most [`COMMAND_MESSAGES_MAX`] messages.

use crate::edit::{Edit, Edited};
use crate::email::ThreadLinks;
use crate::flags::Flags;
use crate::history::{self, Deleted, HistoryAction, HistoryOutcome, Retention};
use crate::key::Kind;
use crate::log::DataType;
use crate::objects::Object;
use crate::rows::{Delivered, MessageRow, MigrationId, SpecialUse};
use estafette_storage::{BlobHash, NewBlob};
use estafette_types::MailboxName;
use estafette_types::{AccountId, MailboxId, ModSeq, ShardId, Uid, UidSet, UidValidity};
use serde::{Deserialize, Serialize};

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

/// Versions 1 and 2 had no thread links. They exist only in stores that are refused.
const COMMAND_VERSION: u8 = 3;
/// The encoding in which a request ID precedes the command.
const REQUEST_ID_COMMAND_VERSION: u8 = 4;
/// The encoding in which an optional request ID and a retention precede the command.
const RETENTION_COMMAND_VERSION: u8 = 5;
const RESPONSE_VERSION: u8 = 1;

/// The metadata of the log entry that carries a command.
#[derive(Clone, Copy, Debug)]
pub struct Context {
    /// The shard that the log belongs to.
    pub shard: ShardId,
    /// The leader's time in ms since 1970. It never decreases within a log.
    pub time_ms: u64,
}

/// The idempotency key of a delivery: an accepted message and one of its recipients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct DeliveryId {
    /// The ID of the message: random, or derived from the source of an import.
    pub message: [u8; 16],
    /// The index of the recipient in the envelope.
    pub recipient: u32,
}

/// A message to add. Its blob is already stored or is attached to the log entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewMessage {
    /// The initial flags and keywords.
    pub flags: Flags,
    /// INTERNALDATE, ms since 1970; the time of the entry when `None`.
    pub internal_date_ms: Option<i64>,
    /// The size of the message in bytes.
    pub size: u64,
    /// The hash of the blob.
    #[serde(with = "crate::codec::hash")]
    pub blob: BlobHash,
    /// The links that decide its thread.
    pub links: ThreadLinks,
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
        Ok(NewMessage { flags, internal_date_ms, size: blob.len(), blob: blob.hash(), links })
    }
}

/// The destination mailbox of a delivery.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Target {
    /// INBOX.
    Inbox,
    /// The mailbox with this special use. If necessary it is created under its default name, within
    /// the mailbox limit.
    Use(SpecialUse),
    /// The mailbox with this name. If it neither exists nor is created, the message goes to INBOX.
    Name {
        /// The name.
        name: MailboxName,
        /// Whether to create a missing mailbox, within the mailbox limit.
        create: bool,
    },
}

/// A random idempotency key for a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct RequestId(pub [u8; 16]);

/// An action in one account, as stored in the Raft log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Command {
    /// The idempotency key. A retry changes nothing and gets the original response. Rejections are
    /// not stored, because they change nothing.
    #[serde(skip)]
    pub request: Option<RequestId>,
    /// The limits of the account's history. Without them, the command records none.
    #[serde(skip)]
    pub retention: Option<Retention>,
    /// The account.
    pub account: AccountId,
    /// The operation.
    pub action: Action,
}

/// An operation on an account. Except for [`Action::Purge`] and [`Action::DeleteAccount`], the
/// first operation creates the account with its default mailboxes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Action {
    /// Creates the account if it does not exist.
    Ensure,
    /// Adds a message exactly once. → [`Response::Delivered`] or [`Response::Duplicate`].
    Deliver {
        /// The idempotency key.
        id: DeliveryId,
        /// The destination mailbox.
        target: Target,
        /// The message.
        message: NewMessage,
        /// The account's quota in bytes. The command is rejected if it would exceed it.
        quota: Option<u64>,
    },
    /// APPEND: adds messages, all or none. → [`Response::Appended`].
    Append {
        /// The destination mailbox.
        mailbox: MailboxId,
        /// The messages, which get consecutive UIDs.
        messages: Vec<NewMessage>,
        /// The account's quota in bytes. The command is rejected if it would exceed it.
        quota: Option<u64>,
    },
    /// Adds those messages that were not imported before, all or none. → [`Response::Imported`].
    Import {
        /// The destination mailbox, which is created if necessary.
        name: MailboxName,
        /// The messages, with idempotency keys that never expire.
        messages: Vec<(DeliveryId, NewMessage)>,
        /// The account's quota in bytes. The command is rejected if it would exceed it.
        quota: Option<u64>,
    },
    /// COPY (RFC 9051 §6.4.7), atomically. → [`Response::Copied`].
    Copy {
        /// The source mailbox.
        from: MailboxId,
        /// The destination mailbox, which may be the source.
        to: MailboxId,
        /// The messages. UIDs that do not exist are ignored.
        #[serde(with = "uids")]
        uids: UidSet,
        /// The account's quota in bytes. The command is rejected if it would exceed it.
        quota: Option<u64>,
    },
    /// MOVE (RFC 6851): copies and expunges atomically. → [`Response::Copied`].
    Move {
        /// The source mailbox.
        from: MailboxId,
        /// The destination mailbox, which may be the source.
        to: MailboxId,
        /// The messages. UIDs that do not exist are ignored.
        #[serde(with = "uids")]
        uids: UidSet,
    },
    /// STORE. → [`Response::Stored`].
    Store {
        /// The mailbox.
        mailbox: MailboxId,
        /// The messages. UIDs that do not exist are ignored.
        #[serde(with = "uids")]
        uids: UidSet,
        /// Add, remove or replace.
        change: FlagChange,
        /// The flags.
        flags: Flags,
        /// Skips messages with a higher mod-sequence (RFC 7162 §3.1.3).
        unchanged_since: Option<ModSeq>,
    },
    /// EXPUNGE, UID EXPUNGE. → [`Response::Expunged`].
    Expunge {
        /// The mailbox.
        mailbox: MailboxId,
        /// The messages. UIDs that do not exist are ignored.
        #[serde(with = "uids")]
        uids: UidSet,
        /// Whether to remove only messages with `\Deleted`.
        only_deleted: bool,
    },
    /// CREATE; superior names that do not exist are created too. → [`Response::Created`].
    Create {
        /// The name.
        name: MailboxName,
        /// The special-use attribute (RFC 6154 §3).
        special_use: Option<SpecialUse>,
    },
    /// DELETE. A name with children stays as a placeholder (`\Noselect`); a placeholder with children
    /// is refused (RFC 9051 §6.3.5). → [`Response::Purged`].
    Delete {
        /// The name.
        name: MailboxName,
    },
    /// RENAME, including all children. Renaming INBOX moves its messages to a new mailbox and
    /// leaves INBOX and its children in place (RFC 9051 §6.3.6). → [`Response::Done`], or
    /// [`Response::Moving`] for a large INBOX.
    Rename {
        /// The old name.
        from: MailboxName,
        /// The new name.
        to: MailboxName,
    },
    /// SUBSCRIBE, UNSUBSCRIBE; the name need not exist. → [`Response::Done`].
    Subscribe {
        /// The name.
        name: MailboxName,
        /// True to subscribe, false to unsubscribe.
        subscribed: bool,
    },
    /// Sets the special-use attribute of a mailbox (RFC 6154). → [`Response::Done`].
    SetSpecialUse {
        /// The name.
        name: MailboxName,
        /// The new attribute; `None` removes it.
        special_use: Option<SpecialUse>,
    },
    /// Permanently deletes the account and its mail. → [`Response::Purged`].
    DeleteAccount,
    /// Continues removing deleted data. → [`Response::Purged`].
    Purge,
    /// Migration: installs a batch of rows on the target shard. → [`Response::Done`].
    Install {
        /// The migration. A newer one continues from the rows that an older one installed.
        of: MigrationId,
        /// The number of batches installed so far. On a mismatch the batch is stale and is
        /// rejected.
        after: u64,
        /// At most [`INSTALL_ROWS_MAX`] rows and [`INSTALL_BYTES_MAX`] bytes.
        rows: Vec<MigratedRow>,
        /// The source's account row, if this is the final batch. No further batch is accepted after
        /// it.
        whole: Option<Vec<u8>>,
    },
    /// Migration: freezes writes on the source shard for the cutover. → [`Response::Done`].
    Seal {
        /// The migration.
        of: MigrationId,
    },
    /// Migration: resumes writes on the source after the directory has aborted the migration. →
    /// [`Response::Done`].
    Unseal {
        /// The migration.
        of: MigrationId,
    },
    /// Migration: activates the account on the target after the directory has committed the
    /// migration. → [`Response::Done`].
    Adopt {
        /// The migration.
        of: MigrationId,
    },
    /// Migration: starts removing the copy that is no longer needed, after the directory has
    /// committed or aborted the migration. → [`Response::Purged`].
    Clear {
        /// The migration.
        of: MigrationId,
    },
    /// Moves a delivered message that was later classified as spam, unless the user has read,
    /// answered, flagged, moved or deleted it. → [`Response::Copied`], or [`Response::Done`] if it
    /// stays.
    Withdraw {
        /// The delivery.
        id: DeliveryId,
        /// The destination mailbox.
        target: Target,
    },
    /// Records an auto-reply, unless it exceeds the limits. → [`Response::Done`].
    AutoReply {
        /// The responder, the recipient and the reply.
        name: AutoReplyKey,
        /// The rate limits.
        limits: AutoReplyLimits,
    },
    /// Like [`Action::Copy`], but rejected with [`Refusal::Expunged`] unless every message exists.
    CopyAll {
        /// The source mailbox.
        from: MailboxId,
        /// The destination mailbox, which may be the source.
        to: MailboxId,
        /// The messages.
        #[serde(with = "uids")]
        uids: UidSet,
        /// The limit on the account's usage in bytes. The command is rejected if it would exceed it.
        quota: Option<u64>,
    },
    /// Like [`Action::Move`], but rejected with [`Refusal::Expunged`] unless every message exists.
    MoveAll {
        /// The source mailbox.
        from: MailboxId,
        /// The destination mailbox, which may be the source.
        to: MailboxId,
        /// The messages.
        #[serde(with = "uids")]
        uids: UidSet,
    },
    /// Takes `\Recent` (RFC 3501 §2.3.2) for one session. No mod-sequence changes, and no other
    /// session is notified. → [`Response::Claimed`].
    ClaimRecent {
        /// The mailbox.
        mailbox: MailboxId,
        /// The last message that the session knows.
        through: Uid,
    },
    /// Adds attempts to the account's sign-in history.
    RecordSignIns {
        /// The attempts, at most one entry of each kind.
        entries: Vec<crate::SignIn>,
    },
    /// REPLACE (RFC 8508): appends a message and expunges another, atomically. →
    /// [`Response::Replaced`].
    Replace {
        /// The mailbox of the old message.
        from: MailboxId,
        /// The old message. The command is rejected with [`Refusal::Expunged`] if it is gone.
        uid: Uid,
        /// The destination mailbox, which may be `from`.
        to: MailboxId,
        /// The new message.
        message: NewMessage,
        /// The account's quota in bytes. It applies to the usage afterwards, if that is higher.
        quota: Option<u64>,
    },
    /// SETMETADATA (RFC 5464 §4.3): changes all entries or none. → [`Response::Done`].
    SetAnnotations {
        /// The mailbox; `None` for the account.
        mailbox: Option<MailboxId>,
        /// Entry names and their values; `None` removes the entry.
        entries: Vec<(String, Option<Vec<u8>>)>,
    },
    /// Applies edits in order. → [`Response::Edited`].
    Edit {
        /// The command is rejected with [`Refusal::StateMismatch`] unless the type has this state.
        if_state: Option<(DataType, u64)>,
        /// The edits, with a total weight of at most [`crate::EDITS_MAX`].
        edits: Vec<Edit>,
        /// The account's quota in bytes. An edit is rejected if it would exceed it.
        quota: Option<u64>,
    },
    /// Remembers IDs for the Sieve test `duplicate` (RFC 7352). → [`Response::Done`].
    RecordDuplicates {
        /// The IDs of one delivered message.
        ids: Vec<crate::SeenId>,
    },
    /// Changes collections and their documents, all or none. → [`Response::Done`].
    Documents {
        /// The edits.
        edits: Vec<crate::DocumentEdit>,
        /// The account's quota in bytes. It applies to the usage afterwards, if that is higher.
        quota: Option<u64>,
    },
    /// Restores or drops a part of the account's history. → [`Response::History`].
    History(HistoryAction),
    /// One step of copying a folder from another server. → [`Response::Mirrored`].
    Mirror(Box<crate::Mirror>),
}

/// Identifies one auto-reply. All fields are hashes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AutoReplyKey {
    /// The responder. Limits apply to each responder separately.
    pub by: [u8; 16],
    /// The recipient's address.
    pub to: [u8; 16],
    /// The idempotency key. A retry succeeds until the address gets another reply.
    pub reply_id: [u8; 16],
}

/// Rate limits for the auto-replies to one address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AutoReplyLimits {
    /// The maximum number of replies in 24 hours.
    pub per_day: u32,
    /// The minimum interval between two replies, in ms.
    pub interval_ms: u64,
    /// The number of addresses to track, at most [`AUTO_REPLY_ADDRESSES_MAX`]. The least recently
    /// answered one is evicted first.
    pub remembered: u32,
}

/// One row of a migrating account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MigratedRow {
    /// The key without its shard and account prefix.
    pub tail: Vec<u8>,
    /// The value; `None` deletes the row.
    pub value: Option<Vec<u8>>,
}

impl MigratedRow {
    /// Returns the hash and size of the blob that the row refers to, if any.
    pub fn blob(&self) -> Option<(BlobHash, u64)> {
        referenced_blob(Kind::of(*self.tail.get(MAILBOX_BYTES)?)?, self.value.as_deref()?).flatten()
    }
}

/// Finds the blob that a row keeps alive. The outer `None` means that the row is corrupt.
pub(crate) fn referenced_blob(kind: Kind, value: &[u8]) -> Option<Option<(BlobHash, u64)>> {
    match kind {
        Kind::Message => MessageRow::decode(value).map(|row| Some((row.blob, row.size))),
        Kind::Object => Object::decode(value).map(|object| object.blob.map(|blob| (blob.hash, blob.size))),
        Kind::DeletedEmail => history::decode::<Deleted>(value).map(|deleted| deleted.blob()),
        _ => Some(None),
    }
}

impl Action {
    /// Whether the action needs a [`Command::retention`]. Actions that never change or remove a
    /// message or a mailbox do not, which keeps their log entries short.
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
                | Action::Documents { .. }
        )
    }

    /// Whether an immediate retry is safe: it has no further effect and returns no misleading
    /// response. Other actions need a [`Command::request`] to be retried.
    pub fn is_idempotent(&self) -> bool {
        match self {
            Action::Ensure | Action::Deliver { .. } | Action::Import { .. } => true,
            Action::Subscribe { .. } | Action::SetSpecialUse { .. } | Action::Withdraw { .. } => true,
            Action::AutoReply { .. } | Action::RecordSignIns { .. } => true,
            Action::RecordDuplicates { .. } | Action::Mirror(_) => true,
            Action::DeleteAccount | Action::Purge => true,
            // The account state records their effect.
            Action::Seal { .. } | Action::Unseal { .. } | Action::Adopt { .. } | Action::Clear { .. } => true,
            // A retry is rejected, whatever the first response was.
            Action::Install { .. } => true,
            // A retry claims nothing. That costs at most an advisory flag, whereas a request ID would
            // store a row for every new message.
            Action::ClaimRecent { .. } => true,
            Action::SetAnnotations { .. } => true,
            Action::History(action) => *action == HistoryAction::Expire,
            Action::CopyAll { .. } | Action::MoveAll { .. } => false,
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
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FlagChange {
    /// `+FLAGS`
    Add,
    /// `-FLAGS`
    Remove,
    /// `FLAGS`
    Replace,
}

/// The result of a command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Response {
    /// The command succeeded and has nothing to report.
    Done,
    /// The message was added.
    Delivered(Delivered),
    /// The delivery is a retry. The value describes the original delivery.
    Duplicate(Delivered),
    /// The messages were added under these UIDs, in order.
    Appended {
        /// UIDVALIDITY of the mailbox.
        uid_validity: UidValidity,
        /// One UID per message.
        #[serde(with = "uids")]
        uids: UidSet,
    },
    /// One result per message of an import.
    Imported(Vec<Imported>),
    /// The messages `from` were copied or moved, in order, to the UIDs `to`.
    Copied {
        /// The UIDVALIDITY of the destination mailbox.
        uid_validity: UidValidity,
        /// The UIDs in the source mailbox.
        #[serde(with = "uids")]
        from: UidSet,
        /// The UIDs in the destination mailbox, in the same order.
        #[serde(with = "uids")]
        to: UidSet,
        /// HIGHESTMODSEQ of the source after a move.
        source_modseq: ModSeq,
    },
    /// The flags were changed.
    Stored {
        /// HIGHESTMODSEQ: the ModSeq of every message in `changed`.
        modseq: ModSeq,
        /// The messages whose flags changed.
        #[serde(with = "uids")]
        changed: UidSet,
        /// The messages that failed the UNCHANGEDSINCE test.
        #[serde(with = "uids")]
        modified: UidSet,
    },
    /// Messages were expunged.
    Expunged {
        /// HIGHESTMODSEQ.
        modseq: ModSeq,
        /// The expunged messages.
        #[serde(with = "uids")]
        uids: UidSet,
    },
    /// The mailbox was created.
    Created {
        /// The ID of the new mailbox.
        mailbox: MailboxId,
        /// Its UIDVALIDITY.
        uid_validity: UidValidity,
    },
    /// The mailbox or account is deleted. Large ones need further [`Action::Purge`] commands.
    Purged {
        /// Whether data remains to be purged.
        more: bool,
    },
    /// The command was rejected and changed nothing.
    Refused(Refusal),
    /// INBOX was renamed, and its first batch of messages was moved. The proposer must move the
    /// rest with [`Action::Move`].
    Moving {
        /// INBOX.
        from: MailboxId,
        /// The new mailbox.
        to: MailboxId,
        /// The messages that remain to be moved.
        #[serde(with = "uids")]
        rest: UidSet,
    },
    /// `\Recent` was claimed.
    Claimed {
        /// The lowest UID that no session had claimed before.
        first_recent: Uid,
    },
    /// The message was replaced.
    Replaced {
        /// The UIDVALIDITY of the destination mailbox.
        uid_validity: UidValidity,
        /// The UID of the new message.
        uid: Uid,
        /// HIGHESTMODSEQ of the old message's mailbox.
        source_modseq: ModSeq,
    },
    /// The edits were attempted.
    Edited(Box<Edited>),
    /// A part of the history was restored or dropped.
    History(HistoryOutcome),
    /// A step of copying a folder was applied.
    Mirrored(Box<crate::Mirrored>),
}

/// The result for one message of an import.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Imported {
    /// The location of the message.
    pub delivered: Delivered,
    /// Whether the message had been imported before.
    pub duplicate: bool,
}

/// The reason why a command was rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Refusal {
    /// 452 4.2.2, `NO [OVERQUOTA]`.
    #[error("the account is over quota")]
    OverQuota,
    /// The account was deleted.
    #[error("the account is deleted")]
    NoAccount,
    /// `NO [NONEXISTENT]`, `NO [TRYCREATE]`.
    #[error("the mailbox does not exist")]
    NoMailbox,
    /// `NO [ALREADYEXISTS]`.
    #[error("the mailbox already exists")]
    Exists,
    /// The operation is not allowed on INBOX.
    #[error("INBOX cannot be deleted or given a special use")]
    Inbox,
    /// `NO [HASCHILDREN]`.
    #[error("the mailbox has children")]
    HasChildren,
    /// `NO [USEATTR]`.
    #[error("another mailbox has this special use")]
    UseTaken,
    /// `NO [CANNOT]`: the new name is a child of the old one, or is too long.
    #[error("invalid mailbox name")]
    BadName,
    /// `NO [LIMIT]`: [`MAILBOXES_MAX`], [`SUBSCRIPTIONS_MAX`].
    #[error("the account has too many mailboxes or subscriptions")]
    TooManyMailboxes,
    /// `NO [LIMIT]`: [`crate::KEYWORDS_MAX`]. Only STORE fails; other commands drop the excess
    /// keywords.
    #[error("the mailbox has too many keywords")]
    TooManyKeywords,
    /// The command exceeds [`COMMAND_MESSAGES_MAX`] messages. The proposer must split it.
    #[error("the command affects too many messages")]
    TooMuch,
    /// The UIDs of the mailbox are used up.
    #[error("the mailbox has run out of UIDs")]
    MailboxFull,
    /// The account is in another shard or is migrating. Look it up again and retry.
    #[error("the account is in another shard or is migrating")]
    Moved,
    /// The migration step does not match the account's state in this shard. The migration job must
    /// read the state again.
    #[error("the migration step does not match the account's state")]
    NotMigrating,
    /// A migration batch contains an invalid row. This is a bug in the sender.
    #[error("the migration batch contains an invalid row")]
    BadRow,
    /// The address has reached its limit of auto-replies.
    #[error("the auto-reply limit for the address is reached")]
    AutoReplyLimit,
    /// `NO [EXPUNGEISSUED]`: a command that needs all of its messages misses one.
    #[error("some of the messages no longer exist")]
    Expunged,
    /// `notFound`: the email, mailbox or object that an edit addresses does not exist.
    #[error("the object does not exist")]
    NotFound,
    /// `stateMismatch` (RFC 8620 §5.3).
    #[error("the data has changed since the given state")]
    StateMismatch,
    /// An edit would leave an email in no mailbox.
    #[error("an email must be in at least one mailbox")]
    NoMailboxes,
    /// `tooManyMailboxes`: [`crate::EMAIL_COPIES_MAX`].
    #[error("the email is in too many mailboxes")]
    TooManyCopies,
    /// `mailboxHasEmail` (RFC 8621 §2.5).
    #[error("the mailbox is not empty")]
    HasEmails,
    /// [`crate::ANNOTATION_MAX_BYTES`], [`crate::OBJECT_MAX_BYTES`].
    #[error("the value is too large")]
    ValueTooLarge,
    /// [`crate::ANNOTATIONS_MAX`], [`crate::ANNOTATIONS_MAX_BYTES`].
    #[error("there are too many annotations; remove some")]
    TooManyAnnotations,
    /// [`crate::OBJECTS_MAX`], [`crate::OBJECTS_MAX_BYTES`], [`crate::OBJECT_BLOBS_MAX_BYTES`].
    #[error("the account has too many objects of this kind; remove some")]
    TooManyObjects,
}

fn encode<T: Serialize>(version: u8, value: &T) -> Vec<u8> {
    // Serializing to memory cannot fail, and the decoder would reject empty output.
    postcard::to_extend(value, vec![version]).unwrap_or_default()
}

fn decode<'a, T: Deserialize<'a>>(version: u8, bytes: &'a [u8]) -> Result<T, crate::Error> {
    match bytes.split_first() {
        Some((first, rest)) if *first == version => {
            postcard::from_bytes(rest).map_err(|_| crate::Error::Version(version))
        }
        other => Err(crate::Error::Version(other.map_or(0, |(first, _)| *first))),
    }
}

impl Command {
    /// Creates a command without a request ID and without a retention.
    pub fn new(account: AccountId, action: Action) -> Command {
        Command { request: None, retention: None, account, action }
    }

    /// Encodes the command for the Raft log.
    pub fn encode(&self) -> Vec<u8> {
        if let Some(retention) = self.retention {
            return encode(RETENTION_COMMAND_VERSION, &(self.request.map(|id| id.0), retention, self));
        }
        let Some(RequestId(id)) = self.request else { return encode(COMMAND_VERSION, self) };
        let mut bytes = vec![REQUEST_ID_COMMAND_VERSION];
        bytes.extend_from_slice(&id);
        postcard::to_extend(self, bytes).unwrap_or_default()
    }

    /// Decodes a command from the Raft log.
    ///
    /// # Errors
    /// [`crate::Error::Version`] if it is corrupt or was written by a newer version.
    pub fn decode(bytes: &[u8]) -> Result<Command, crate::Error> {
        if bytes.first() == Some(&RETENTION_COMMAND_VERSION) {
            let (request, retention, command): (Option<[u8; 16]>, Retention, Command) =
                decode(RETENTION_COMMAND_VERSION, bytes)?;
            return Ok(Command { request: request.map(RequestId), retention: Some(retention), ..command });
        }
        let Some((&REQUEST_ID_COMMAND_VERSION, rest)) = bytes.split_first() else {
            return decode(COMMAND_VERSION, bytes);
        };
        let bad = || crate::Error::Version(REQUEST_ID_COMMAND_VERSION);
        let (id, rest) = rest.split_first_chunk::<16>().ok_or_else(bad)?;
        let command: Command = postcard::from_bytes(rest).map_err(|_| bad())?;
        Ok(Command { request: Some(RequestId(*id)), ..command })
    }
}

impl Response {
    /// Encodes the response for the proposer.
    pub fn encode(&self) -> Vec<u8> {
        encode(RESPONSE_VERSION, self)
    }

    /// Decodes a response of the state machine.
    ///
    /// # Errors
    /// [`crate::Error::Version`] if it is corrupt or was written by a newer version.
    pub fn decode(bytes: &[u8]) -> Result<Response, crate::Error> {
        decode(RESPONSE_VERSION, bytes)
    }
}

impl Delivered {
    /// Returns the UID as a set.
    pub fn uids(&self) -> UidSet {
        UidSet::one(self.uid)
    }
}

/// Sets of UIDs as lists of runs.
mod uids {
    use super::{Uid, UidSet};
    use serde::{Deserialize, Deserializer, Serializer};

    pub(super) fn serialize<S: Serializer>(set: &UidSet, to: S) -> Result<S::Ok, S::Error> {
        to.collect_seq(set.runs())
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<UidSet, D::Error> {
        Ok(UidSet::from_runs(Vec::<(Uid, Uid)>::deserialize(from)?))
    }
}
