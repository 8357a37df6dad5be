//! A node's local storage: rows and Raft logs in one RocksDB database, and blobs in files beside it.
//!
//! The store handles bytes and key ranges, and knows nothing about mail. It guarantees the
//! following:
//!
//! - One committer thread performs all synced writes, with one fsync for all queued batches
//!   ([`Store::commit`]).
//! - [`Store::apply`] writes without an fsync, for data that can be rebuilt from the Raft log.
//! - After a failed write or fsync, all later writes are rejected ([`Error::Failed`]), and the
//!   fsync is never retried. A full disk is not a failure, because writes wait for space before
//!   they start.
//! - Corruption and truncation are reported, with their position, by [`Store::open`] or by the read
//!   that meets them. Acknowledged writes are never lost silently.
//! - A blob (a whole message) is stored once under its hash. It is kept while a reference or a hold
//!   exists, and for a grace period afterwards. A *reference* comes from a row, and is counted per
//!   *scope* (a shard). A *hold* comes from a log entry that is not applied yet.
//!
//! # Examples
//!
//! ```
//! use estafette_storage::{Family, Read, Settings, Store};
//!
//! let dir = tempfile::tempdir()?;
//! let store = Store::open(dir.path(), Settings { min_free_bytes: 0, ..Settings::default() })?;
//! let mut transaction = store.transaction();
//! transaction.put(Family::Row, b"key", b"value");
//! store.apply(transaction)?;
//! assert_eq!(store.read(Family::Row, b"key")?.as_deref(), Some(&b"value"[..]));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
#![deny(unsafe_code)]

mod batch;
mod blob;
mod blob_cache;
mod blobs;
mod chunks;
mod committer;
mod compaction;
mod content;
pub mod count;
mod database;
mod declared_metrics;
mod error;
mod family;
mod gc;
mod holds;
mod journal;
mod key;
mod missing;
mod new_blob;
mod observe;
mod open;
mod options;
mod overlay;
mod packed;
#[cfg(feature = "planted")]
pub mod planted;
mod read;
mod recover;
mod references;
mod reserve;
mod row_cache;
mod scrub;
mod sizing;
mod space;
mod spool;
mod store;
mod stored;
#[cfg(test)]
mod tests;
mod transaction;
mod unpacked;
mod verification;
mod verify;
mod versions;
mod view;
mod wal;
mod watermark;
mod wipe;

pub use batch::Batch;
pub use blob::{BlobHash, CHUNK_BYTES, SCOPE_LIMIT, StoredChunk};
pub use declared_metrics::METRICS;
pub use error::Error;
pub use family::Family;
pub use gc::Collected;
pub use journal::JournalPosition;
pub use key::{Key, prefix_range, successor};
pub use new_blob::NewBlob;
pub use observe::record_metrics;
pub use open::FORMAT;
pub use packed::survives_packing;
pub use read::{Direction, Pinned, Read, Row, Scan, rows_read};
pub use references::{FormerCounts, Rebuilt};
pub use row_cache::RowCache;
pub use scrub::{Scrub, Scrubbed};
pub use sizing::Machine;
pub use space::MIN_FREE_BYTES_MIN;
pub use spool::SpoolWriter;
pub use store::{Behind, CommitMode, Health, Settings, Store, now_ms};
pub use stored::Blob;
pub use transaction::{Savepoint, Transaction};
pub use verify::{PROBLEMS_MAX, Problem, Progress, Report};
pub use view::View;
pub use watermark::{MARKS_MAX, Mark};
