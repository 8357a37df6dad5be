//! The message log: what happened to each message, and daily counters for each address.
//!
//! The log is a state machine that is replicated with the mailboxes and the queue of each shard. A
//! [`Record`] is written in the shard where the event took place, usually by the Raft entry that
//! delivers or queues the message. The records of one message can therefore lie in several shards,
//! and [`Trace::assemble`] joins them by [`QueueId`].
//!
//! Invariants:
//! - A record is stored and counted once, however often it is proposed.
//! - Every recipient in a record has one owner. A [`Viewer`] sees only the recipients that it owns
//!   or wrote to, and a search matches only what it sees.
//! - Keys begin with the day, so that expiry is one range deletion for each day.
//!
//! This crate reads no clock and sends nothing.
//!
//! ```
//! use estafette_message_log::QueueId;
//!
//! let id = QueueId::new(1_800_000_000_000, [7; 10]);
//! assert_eq!(id.to_string(), "01a3185c500007070707070707070707");
//! assert_eq!(QueueId::parse(&id.to_string()), Some(id));
//! ```
#![forbid(unsafe_code)]

mod apply;
mod counters;
mod erasure;
mod id;
mod index;
mod key;
mod limit;
mod read;
mod record;
mod settings;
mod storage;
#[cfg(test)]
mod tests;
mod trace;

pub use apply::{Command, Writer};
pub use counters::{Counters, CountersQuery, Grouping, Total};
pub use erasure::Erased;
pub use id::QueueId;
pub use key::{Scope, day_of, shard_range};
pub use limit::RejectionLimit;
pub use read::{Answer, Hits, Position, Query, Search, accounts, due_expiry};
pub use record::{
    Body, Destination, Event, Message, Origin, Party, Recipient, Record, Reply, Status, Submitter,
};
pub use settings::Settings;
pub use storage::storage_sample;
pub use trace::{Delivery, Filter, Trace, Viewer};

use estafette_storage::Family;

/// One day in milliseconds. Days are counted in UTC from 1970.
pub const DAY_MS: u64 = 24 * 3600 * 1000;
/// The column family of all rows.
pub const FAMILY: Family = Family::MessageLog;

/// A failure of the message log.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The store cannot be read.
    #[error(transparent)]
    Storage(#[from] estafette_storage::Error),
    /// A command is damaged or was written by a newer release.
    #[error("cannot decode a command of the message log")]
    Undecodable,
    /// The row with this key cannot be decoded.
    #[error("a row of the message log is damaged")]
    Damaged(Vec<u8>),
}

fn encode<T: estafette_record::Encode<()>>(value: &T) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(512);
    estafette_record::encode_into(value, &mut bytes);
    bytes
}

fn decode<T: estafette_record::Record>(bytes: &[u8]) -> Option<T> {
    estafette_record::decode(bytes).ok()
}

/// Returns 64 bits of a hash that is part of the storage format.
fn hash(bytes: &[u8]) -> u64 {
    let [a, b, c, d, e, f, g, h, ..] = *blake3::hash(bytes).as_bytes();
    u64::from_be_bytes([a, b, c, d, e, f, g, h])
}
