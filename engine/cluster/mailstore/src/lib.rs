//! The one mailbox API: every protocol and tool reads and changes mail through this crate.
//!
//! [`MailStore`] locates an account's shard, proposes commands to it and reads its rows.
//! [`AccountSession`] adds what a logged-in client needs: folders, append, fetch, flags, copy,
//! expunge, search and change notifications. [`MaildropSession`] is the POP3 view of an INBOX.
//! [`MailStore::account_view`], [`MailStore::edit`] and [`MailStore::watch_account`] serve JMAP.
//! [`MailStore::start`] starts the jobs that maintain the search index, and that drop
//! deleted mail.
//! [`Spool`] streams a large message to disk, and [`QueueClient`] adds to the outbound queue.
//! [`Recorder`] and [`MailStore::search_log`] write and read the message log.
//!
//! Invariants:
//! - A change is durable on a quorum, and applied on this node, when its call returns.
//! - A command takes effect in exactly one shard, even while its account moves.
//! - No type of a wire protocol appears here; adapters convert.
//!
//! ```no_run
//! use estafette_mailbox::{AccountRef, MailboxName};
//! use estafette_mailstore::{AccountSession, Error, Location, MailStore};
//! use std::sync::Arc;
//!
//! async fn inbox_size(mail: Arc<MailStore>, at: AccountRef) -> Result<u32, Error> {
//!     let Location::Local(at) = mail.open_account(at).await? else { return Err(Error::Remote) };
//!     let mut session = AccountSession::new(mail, at);
//!     Ok(session.select(&MailboxName::inbox()).await?.uids.len())
//! }
//! ```
#![forbid(unsafe_code)]

mod account;
mod blob_fetch;
mod brevity;
mod clearance;
mod cold;
mod commands;
mod declared_metrics;
mod erasure;
mod error;
mod history;
mod import;
mod indexer;
mod install;
mod jobs;
mod journal;
mod legal_hold;
mod line_endings;
mod locator;
mod maildrop;
mod maintenance;
mod message_limit;
mod message_log;
mod proxy;
mod quarantine;
mod queue_client;
mod queue_metrics;
mod remote_query;
mod search;
mod senders;
mod session;
mod settings;
mod shard;
mod sharing;
mod spool;
mod store;
mod subject;
mod tickets;
pub mod verify;

use estafette_boxed::boxed;

pub use account::AccountWatch;
pub use blob_fetch::{BLOBS_FROM_BACKUP, HEDGE_DELAY};
pub use clearance::{Author, Charge, Clearance, Cleared, RateLimits, Reservation, Stop, Unlimited};
pub use cold::{ColdError, ColdReader};
pub use declared_metrics::METRICS;
pub use error::Error;
pub use estafette_search_index::{
    EmailFilter, EmailSearch, Filter, SortAddress, SortFields, SortKeys, TextField,
};
pub use indexer::IndexStatus;
pub use install::Installation;
pub use journal::{Backlogs, ReportSelection};
pub use line_endings::LineEndings;
pub use locator::{AccountLocator, locate, shard_move_id};
pub use maildrop::MaildropSession;
pub use maintenance::Compacted;
pub use message_limit::{EXEMPT_FROM_LIMITS, UNLIMITED_WITH_GRACE, max_messages};
pub use message_log::{Gathered, Recorder, TracePage};
pub use proxy::PROXY_TIMEOUT;
pub use quarantine::{QuarantineCount, QuarantineEntry, QuarantineOrder, QuarantinePosition};
pub use queue_client::{NewQueueEntry, NewRecipient, PAGE_MAX, QueueClient, RECIPIENTS_MAX};
pub use remote_query::{AccountActivity, MailboxInfo, Usage};
pub use session::{
    AccountSession, AppendBatch, BATCH_MESSAGES, Candidate, Changes, Copied, CopyOptions, Counts, Depth,
    Detail, Expunged, FetchOptions, Fetched, FetchedMessage, FlagList, Folder, Fragment, Listed, LogSummary,
    Matches, NameHistory, Progress, Query, Quota, Replaced, Selection, Snapshot, Stored,
};
pub use settings::Settings;
pub use shard::{ShardMachine, Shards};
pub use spool::{Spool, spooling};
pub use store::{FeedbackObserver, ImportedMessage, Location, MailStore};

/// The first key byte of the records of deferred messages, in the shared-state column family.
pub const DEFERRED_PREFIX: u8 = b'P';
