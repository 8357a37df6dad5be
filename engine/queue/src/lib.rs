//! The queue of mail for other servers: items in the rows of a shard, replicated like its mailboxes.
//!
//! Rows in [`estafette_storage::Family::Queue`]: items, the times at which there is something to be done
//! for them, counters, the names of those that were here, and who works on which. [`check`] holds them against each other.
//!
//! Promises: an item is added once, however often it is proposed; it leaves when every recipient is
//! decided and the sender was told what it wanted to know; what is decided for a recipient stays.
//!
//! Must not: send anything, read a clock.
#![forbid(unsafe_code)]

mod apply;
mod check;
mod command;
mod error;
mod id;
mod info;
mod item;
mod key;
mod local_action;
pub mod read;
#[cfg(any(test, feature = "samples"))]
pub mod samples;
#[cfg(test)]
mod tests;
mod wakeup;

pub use apply::{KNOWN_MS, apply};
pub use check::{PROBLEMS_MAX, Report, check};
pub use command::{Answer, AttemptResult, Command};
pub use error::Error;
pub use id::{ItemId, ItemKey, ItemKeyError};
pub use info::{ItemInfo, ItemPage, RecipientInfo};
pub use item::{Item, LastReply, NoticeKind, REPLY_TEXT_MAX, Recipient, State};
pub use key::shard_range;
pub use local_action::{AutoReply, Filing, LocalAction, TextKind};
pub use read::{ClaimRow, Counters};
pub use wakeup::Wakeup;

use serde::{Deserialize, Serialize};

fn encode<T: Serialize>(version: u8, value: &T) -> Vec<u8> {
    // Writing plain values into memory cannot fail; an empty value would be refused by the reader.
    postcard::to_extend(value, vec![version]).unwrap_or_default()
}

/// The same with what came later than the rest behind it.
fn encode_with<T: Serialize, U: Serialize>(version: u8, value: &T, more: &U) -> Vec<u8> {
    postcard::to_extend(more, encode(version, value)).unwrap_or_default()
}

fn decode_with<'a, T: Deserialize<'a>, U: Deserialize<'a>>(version: u8, bytes: &'a [u8]) -> Option<(T, U)> {
    let (first, rest) = bytes.split_first()?;
    let (value, rest) = postcard::take_from_bytes(rest).ok()?;
    let (more, left) = postcard::take_from_bytes(rest).ok()?;
    (*first == version && left.is_empty()).then_some((value, more))
}

fn decode<'a, T: Deserialize<'a>>(version: u8, bytes: &'a [u8]) -> Option<T> {
    let (first, rest) = bytes.split_first()?;
    let (value, left) = postcard::take_from_bytes(rest).ok()?;
    (*first == version && left.is_empty()).then_some(value)
}
