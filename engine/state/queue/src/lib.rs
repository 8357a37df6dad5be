//! The mail queue: a state machine that is replicated with the mailboxes of each shard.
//!
//! The rows in [`estafette_storage::Family::Queue`] hold the entries, an index of due times by
//! [`Lane`], counters, the IDs of removed entries, leases, transcripts, and totals of waiting copies and of
//! journal reports. [`check`] verifies their consistency.
//!
//! Invariants:
//! - An entry is added once, however often it is proposed.
//! - An entry is removed when all recipients have a final state and all due DSNs were sent.
//! - The final state of a recipient never changes.
//!
//! This crate sends nothing and reads no clock.
//!
//! ```
//! use estafette_queue::{Command, EntryKey};
//!
//! let key: EntryKey = "4-00112233445566778899aabbccddeeff".parse().unwrap();
//! let command = Command::RetryNow { id: key.id };
//! assert_eq!(Command::decode(&command.encode()).unwrap(), command);
//! ```
#![forbid(unsafe_code)]

mod apply;
mod backlog;
pub mod backup;
mod change;
mod check;
mod command;
mod control;
mod edit;
mod entry;
mod error;
mod id;
mod info;
mod key;
mod lane;
mod listing;
mod local_action;
pub mod read;
#[cfg(any(test, feature = "samples"))]
pub mod samples;
mod select;
#[cfg(test)]
mod tests;
mod waiting;
mod wakeup;

pub use apply::{KNOWN_MS, apply, rewind};
pub use backlog::journal_backlogs;
pub use change::{Cause, Change};
pub use check::{PROBLEMS_MAX, Report, check};
pub use command::{AttemptResult, Command, Response};
pub use control::{
    Control, Fallback, Forwarder, Forwarders, Hold, JournalReport, Retry, Rewrite, Transcript,
};
pub use entry::{DsnKind, Entry, LastReply, REPLY_TEXT_MAX, Recipient, State};
pub use error::Error;
pub use id::{EntryId, EntryKey, EntryKeyError};
pub use info::{EntryInfo, EntryPage, RecipientInfo};
pub use key::shard_range;
pub use lane::{Destination, Lane};
pub use listing::{Listed, Listing, Place, Sort};
pub use local_action::{
    AutoReply, FileTarget, LocalAction, Notification, RelayedCopy, TextKind, WaitingCopy,
};
pub use read::{Counters, LeaseRow};
pub use select::{Filter, Selection, select};
pub use waiting::can_wait;
pub use wakeup::{News, Notice, Subscription, Wakeup};

/// The reason on a queue entry that is held because its author is held or suspended. It is stored in
/// rows.
pub const ACCOUNT_HOLD: &str = "account hold";
