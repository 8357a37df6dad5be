//! The one mailbox API: every protocol and tool reads and changes mail through this crate.
//!
//! [`MailStore`] locates an account's shard, proposes commands to it and reads its rows.
//! [`AccountSession`] adds what a logged-in client needs: folders, append, fetch, flags, copy,
//! expunge, search and change notifications. [`MaildropSession`] is the POP3 view of an INBOX.
//! [`Spool`] streams a large message to disk, and [`QueueClient`] adds to the outbound queue.
//!
//! Invariants:
//! - A change is durable on a quorum, and applied on this node, when its call returns.
//! - A command takes effect in exactly one shard, even while its account migrates.
//! - No type of a wire protocol appears here; adapters convert.
#![forbid(unsafe_code)]

mod blob_fetch;
mod error;
mod locator;
mod maildrop;
mod proxy;
mod queue_client;
mod remote_query;
mod session;
mod settings;
mod shard;
mod spool;
mod store;

pub use blob_fetch::HEDGE_DELAY;
pub use error::Error;
pub use locator::{AccountLocator, locate, move_id};
pub use maildrop::MaildropSession;
pub use proxy::PROXY_TIMEOUT;
pub use queue_client::{NewItem, NewRecipient, PAGE_MAX, QueueClient, RECIPIENTS_MAX};
pub use remote_query::{MailboxInfo, Usage};
pub use session::{
    AccountSession, BATCH_MESSAGES, Candidate, Changes, Copied, Counts, Depth, Detail, Expunged,
    FetchOptions, Fetched, FetchedMessage, Folder, Matches, Query, Quota, Selection, Snapshot, Stored,
};
pub use settings::Settings;
pub use shard::{ShardMachine, Shards};
pub use spool::Spool;
pub use store::{FeedbackObserver, ImportedMessage, Location, MailStore};
