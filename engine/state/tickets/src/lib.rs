//! Support tickets as a deterministic state machine over the rows of one shard.
//!
//! A user's ticket goes to the administrators of the domain, who may pass it to the provider.
//! Callers check permissions and the length of texts.
//!
//! Invariants:
//! - A command that is applied twice has the effect and the response of its first application.
//! - Each ticket has a summary in the index of its account and its domain, and in that of the
//!   provider once it is escalated. Open tickets come first in an index.
#![forbid(unsafe_code)]

mod apply;
mod rows;
#[cfg(test)]
mod tests;

pub use apply::{Command, Refusal, Response, apply};
pub use rows::{Answer, FAMILY, Page, Position, Query, Scope, shard_range};

use estafette_types::{AccountId, DomainId};
use serde::{Deserialize, Serialize};

/// The most open tickets of one account.
pub const OPEN_MAX: usize = 20;
/// The most comments of one ticket. A ticket that has them all can still be closed.
pub const COMMENTS_MAX: usize = 100;
/// The most tickets that a query returns.
pub const LISTED_MAX: usize = 5000;

/// Why rows could not be read or written.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The store failed.
    #[error(transparent)]
    Storage(#[from] estafette_storage::Error),
    /// A row or a command is damaged, or was written by a newer version.
    #[error("a support ticket cannot be decoded")]
    Undecodable,
}

/// A ticket without its comments. Times are in milliseconds since the Unix epoch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Summary {
    /// The running number, from 1.
    pub number: u64,
    /// The account that opened the ticket.
    pub account: AccountId,
    /// The domain of that account.
    pub domain: DomainId,
    /// The subject.
    pub subject: String,
    /// The name of the category.
    pub category: String,
    /// Whether the ticket is open.
    pub is_open: bool,
    /// Whether the ticket was passed to the provider.
    pub is_escalated: bool,
    /// Whether the last comment is by someone other than the account.
    pub is_answered: bool,
    /// When the ticket was opened.
    pub created_ms: u64,
    /// When the last comment was added.
    pub updated_ms: u64,
    /// The ID of the first comment.
    pub first_comment: [u8; 16],
}

/// A ticket.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ticket {
    /// Its state.
    pub summary: Summary,
    /// Its comments, beginning with the description of the problem.
    pub comments: Vec<Comment>,
}

/// A text, a change of state, or both.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Comment {
    /// A random idempotency key.
    pub id: [u8; 16],
    /// The author's address or username.
    pub author: String,
    /// Whether the author is someone other than the account that opened the ticket.
    pub is_staff: bool,
    /// The time of the log entry, which the state machine fills in.
    pub time_ms: u64,
    /// The change of state.
    pub transition: Option<Transition>,
    /// The text, which may be empty beside a transition.
    pub text: String,
}

/// A change of a ticket's state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Transition {
    /// The ticket is closed.
    Close,
    /// The ticket is opened again.
    Reopen,
    /// The ticket is passed to the provider.
    Escalate,
}

/// The provider's settings.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    /// The URL of a help desk that replaces the tickets.
    pub url: Option<String>,
    /// The address that is told about escalated tickets.
    pub address: Option<String>,
}

/// The first byte of rows, commands and responses.
const VERSION: u8 = 1;

/// Encodes a row, a [`Command`] or a [`Response`].
pub fn encode(value: &impl Serialize) -> Vec<u8> {
    // Serializing to memory cannot fail, and the decoder would reject empty output.
    postcard::to_extend(value, vec![VERSION]).unwrap_or_default()
}

/// Decodes the output of [`encode`].
///
/// # Errors
/// [`Error::Undecodable`].
pub fn decode<T: serde::de::DeserializeOwned>(bytes: &[u8]) -> Result<T, Error> {
    let rest = bytes.strip_prefix(&[VERSION]);
    rest.and_then(|rest| postcard::from_bytes(rest).ok()).ok_or(Error::Undecodable)
}
