//! Mailboxes, messages, flags and quotas as a deterministic state machine over key-value rows.
//!
//! [`apply`] executes each command of a shard's Raft log identically on every replica. The
//! functions in [`read`] bypass the log and work on any snapshot of the store. All state is in the
//! rows, so a restart has nothing to load.
//!
//! Guarantees:
//! - A delivery ID adds one message, however often it is proposed. A command with a request ID is
//!   executed once.
//! - UIDs are never reused, UIDVALIDITY is never reused within an account, and UIDNEXT and
//!   mod-sequences only grow. New messages, flag changes and expunges can be found by mod-sequence
//!   ([`read::changed_since`], [`read::vanished_since`]).
//! - Usage, EXISTS, UNSEEN and DELETED are exact after each command. [`check`] verifies this.
//! - An email keeps its ID and its thread in every mailbox that it is copied or moved to. Every
//!   change of mail appears in the account's change log, in the same write ([`AccountView`]).
//! - A command with a [`Retention`] keeps what it deletes or overwrites in the [`History`].
//! - While a legal hold is in force, no command on a live account erases an email or a document.
//! - A delivery writes a few small rows, regardless of the mailbox size. A command on many messages
//!   reads and writes pages of them.
//!
//! This crate must not read a clock, use randomness, open sockets or depend on a protocol.
//!
//! ```
//! use estafette_mailbox::{AccountRef, Action, Command, Context, apply, read};
//! use estafette_storage::{Settings, Store};
//! use estafette_types::{AccountId, ShardId};
//!
//! let dir = tempfile::tempdir()?;
//! let store = Store::open(dir.path(), Settings { min_free_bytes: 0, ..Settings::default() })?;
//! let at = AccountRef { shard: ShardId(1), account: AccountId(7) };
//! let context = Context { shard: at.shard, time_ms: 1_790_000_000_000, time_in_doubt: false };
//! let mut tx = store.transaction();
//! apply(&context, &Command::new(at.account, Action::Ensure), &mut tx, &mut Vec::new())?;
//! store.apply(tx)?;
//! assert_eq!(read::mailboxes(&store, at)?.len(), 5); // INBOX, Drafts, Sent, Junk, Trash
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
#![forbid(unsafe_code)]

mod age;
mod apply;
pub mod backup;
mod block;
mod cache;
mod check;
mod codec;
pub mod cold;
mod command;
mod documents;
mod duplicates;
mod edit;
mod email;
mod error;
mod export;
pub mod extracted;
mod flags;
mod history;
mod key;
mod legal_hold;
mod links;
mod log;
mod lookup;
mod maildrops;
mod messages;
mod mirror;
mod objects;
mod page;
mod page_index;
mod pages;
pub mod read;
mod rows;
mod senders;
mod sent_by;
mod sign_ins;
mod structure;
mod tables;
mod transfer;
mod uid_maps;
mod view;
mod watch;

pub use age::Overdue;
pub use apply::{EXPUNGE_ROWS_MAX, apply};
pub use cache::{Delta, Derived, MailboxCache};
pub use check::{PROBLEMS_MAX, Problem, Report, check};
pub use command::{
    AUTO_REPLY_ADDRESSES_MAX, Action, AutoReplyKey, AutoReplyLimits, COMMAND_MESSAGES_MAX, Command, Context,
    DELIVERY_DEDUP_WINDOW_MS, DeliveryId, FlagChange, INSTALL_BYTES_MAX, INSTALL_ROWS_MAX, Imported,
    MAILBOXES_MAX, NewMessage, REQUEST_DEDUP_WINDOW_MS, Refusal, RequestId, Response, SUBSCRIPTIONS_MAX,
    Target, TransferredRow,
};
pub use documents::{
    COLLECTIONS_MAX, Collection, DOCUMENT_EDITS_MAX_BYTES, DOCUMENT_MAX_BYTES, DOCUMENT_NAME_MAX_BYTES,
    DOCUMENTS_MAX, DOCUMENTS_MAX_BYTES, Document, DocumentEdit, PROPERTIES_MAX_BYTES, TOMBSTONES_MAX,
    is_transient,
};
pub use duplicates::SeenId;
pub use edit::{EDITS_MAX, Edit, Edited, Outcome, Patch};
pub use email::{
    EMAIL_COPIES_MAX, EmailContent, EmailCopy, EmailRow, Received, THREAD_EMAILS_MAX, ThreadLinks,
};
pub use error::{Error, HexKey};
pub use estafette_types::{
    Keyword, KeywordError, LEVEL_MAX_BYTES, LEVELS_MAX, MailboxName, NAME_MAX_BYTES, NameError, SEPARATOR,
};
pub use export::{Content, describe_row};
pub use flags::{Flags, KEYWORDS_MAX, KeywordSet, KeywordTable, SystemFlags};
pub use history::{
    CurrentLocation, HISTORY_ITEMS_MAX, History, HistoryAction, HistoryOutcome, HistoryPage, HistoryUsage,
    PastDocument, PastMailbox, PastMessage, Retention, Source, rewind,
};
pub use key::{AccountRef, MailboxRef, shard_range};
pub use legal_hold::{LegalHoldState, Whereabouts};
pub use log::{CHANGE_RETENTION_MS, CHANGES_MAX, Change, DataType, Event, Logged, States};
pub use lookup::Lookup;
pub use maildrops::{MAILDROPS_BYTES, Maildrop, Maildrops};
pub use mirror::{
    ADOPTED_UID_NEXT_MAX, Mirror, MirrorFolder, MirrorKey, MirrorMessage, MirrorStep, Mirrored,
    MirroredFolder, MirroredMessage, SourceFolder, UNIQUE_ID_MAX_BYTES, unique_ids,
};
pub use objects::{
    ANNOTATION_MAX_BYTES, ANNOTATION_NAME_MAX_BYTES, ANNOTATIONS_MAX, ANNOTATIONS_MAX_BYTES, HeldBlob,
    OBJECT_BLOBS_MAX_BYTES, OBJECT_MAX_BYTES, OBJECTS_MAX, OBJECTS_MAX_BYTES, Object, ObjectKind,
};
pub use rows::{
    AccountRow, AccountState, Delivered, LogHead, MailboxRow, MessageRow, NameRow, ShardMoveId, SpecialUse,
    Totals,
};
pub use senders::{
    KnownSender, Newcomer, SENDER_CHANGES_MAX, SenderChange, SenderDecision, SenderEvent, SenderRecord,
    known_senders, sender_record,
};
pub use sent_by::{SentBy, sent_by};
pub use sign_ins::{SIGN_INS_MAX, SignIn, SignInAttempt, SignInHistory, SignInProtocol, SignInResult};
pub use structure::{STRUCTURES_BYTES, Structures};
pub use transfer::{Batch, Transfer};
pub use uid_maps::{UID_MAPS_BYTES, UidMaps};
pub use view::{AccountView, ChangeSet, Email, Mailbox};
pub use watch::{EMAIL_BATCH, Listener, Notification, Topic, Watch, Watchers};
