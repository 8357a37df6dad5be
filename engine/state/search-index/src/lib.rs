//! The search index and the sort keys, which are derived from the mailbox rows.
//!
//! The index of an account is a manifest and a list of segments. A segment covers a range of email
//! IDs, and holds the folded words of those emails with their postings, the pairs of words in
//! their bodies, and their sort keys. A [`Reader`] turns a [`Filter`] into [`Candidates`], and the
//! caller confirms the unproven ones on their [`Content`]. The [`Writer`] follows the account's emails.
//! It indexes them, or installs the segment that another replica has built. Every call here may block.
//!
//! Invariants:
//! - The candidates include every match. An email that no intact segment covers is a candidate.
//! - A proven candidate matches when it is scanned.
//! - A segment never misses an email in its range, because email IDs only grow and the content of
//!   an email never changes.
//! - The index is read from the same snapshot as the rows. Each write is one atomic batch.
//! - Every row has a checksum over its key and value. A row that fails it counts as absent.
//! - The rows are outside the Raft log, the Raft snapshots and the replica checksums.
#![forbid(unsafe_code)]

mod bits;
mod builder;
mod content;
mod declared_metrics;
mod draft;
mod email;
mod encoded;
mod error;
mod filter;
mod html;
mod late;
mod manifest;
mod opaque;
mod outline;
mod pairs;
mod parcel;
mod pattern;
mod reader;
mod rows;
mod snippet;
mod sort;
mod vocabulary;
mod words;
mod writer;

#[cfg(test)]
mod tests;

pub use builder::is_fully_indexable;
pub use content::{Content, Source};
pub use declared_metrics::METRICS;
pub use email::{EmailFilter, EmailSearch, TERMS_MAX, TextField};
pub use error::Error;
pub use filter::Filter;
pub use outline::Outlines;
pub use parcel::{Format, Offer};
pub use reader::{Candidates, Need, Reader, Status, Verdict};
pub use rows::{next_indexed, remove, seal};
pub use snippet::{MatchedFile, Snippet};
pub use sort::{SortAddress, SortFields, SortKeys};
pub use writer::{Limits, Review, Step, Writer};
