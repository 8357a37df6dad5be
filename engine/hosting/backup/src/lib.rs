//! Backups of a whole cluster to a folder or to S3, and restores from them (decision 070).
//!
//! A backup is a tree of content-addressed *items*: blobs, chunks of rows, and lists of items. Items
//! are stored in *packs*, which are compressed with zstd and encrypted with age. The crate does not
//! interpret rows to save them, so it covers every kind of row that a shard holds. Cold mail is saved
//! with its content, so that no restore depends on the cold tier.
//!
//! Invariants:
//! - Objects are written whole and under new names, and the manifest of a backup is written last.
//!   An interruption leaves only objects that nothing refers to.
//! - A pack is deleted only under the exclusive lock, after all of its needed items are in others.
//! - The trees of a shard refer only to its own packs and to the common ones.
//! - Backups are ordered by their positions in the Raft logs, and not by their dates or names.
//! - An item is identified by hashing it when it is read, so damage never yields other bytes.
//! - Sets that grow with the mail are on disk. Memory grows only with the number of accounts and of
//!   packs, and with the size of the largest message.
//!
//! [`Backups`] runs the jobs of a node. [`Offline`] works without a server.
#![forbid(unsafe_code)]

mod batch;
mod cache;
mod carry;
mod cluster_restore;
mod condition;
mod contents;
mod continuous;
mod create;
mod declared_metrics;
mod delegate;
mod drill;
mod erasure;
mod error;
mod format;
mod heal;
mod identity;
mod image;
mod key;
mod legal_holds;
mod margins;
mod object_lock;
mod offline;
mod order;
mod pin;
mod prune;
mod rebuild;
mod refill;
mod rekey;
mod reload;
mod repository;
mod restore;
mod run;
mod schedule;
mod service;
mod settings;
mod shard_rebuild;
mod source;
mod target;
mod tree;
mod verify;
mod walk;
mod writer;

use estafette_boxed::boxed;

pub use condition::{Condition, Trial};
pub use declared_metrics::METRICS;
pub use error::Error;
pub use format::parse_any;
pub use key::{generate_key, new_key};
pub use offline::{FoundBackup, Offline};
pub use rebuild::{FindColdPacks, Rebuild};
pub use refill::Refill;
pub use service::{Backups, Requester, Task};
pub use settings::Settings;
