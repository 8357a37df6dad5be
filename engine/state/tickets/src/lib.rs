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
pub use estafette_model::{SupportSettings, TicketAction};
pub use rows::{Answer, FAMILY, Page, Position, Query, Scope, shard_range};

use estafette_record::{Decode, Encode, Record, as_bytes};
use estafette_types::{AccountId, DomainId};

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
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Summary {
    /// The running number, from 1.
    #[n(0)] pub number: u64,
    /// The account that opened the ticket.
    #[n(1)] pub account: AccountId,
    /// The domain of that account.
    #[n(2)] pub domain: DomainId,
    /// The subject.
    #[n(3)] pub subject: String,
    /// The name of the category.
    #[n(4)] pub category: String,
    /// Whether the ticket is open.
    #[n(5)] pub is_open: bool,
    /// Whether the ticket was passed to the provider.
    #[n(6)] pub is_escalated: bool,
    /// Whether the last comment is by someone other than the account.
    #[n(7)] pub is_answered: bool,
    /// When the ticket was opened.
    #[n(8)] pub created_ms: u64,
    /// When the last comment was added.
    #[n(9)] pub updated_ms: u64,
    /// The ID of the first comment.
    #[cbor(n(10), with = "as_bytes")] pub first_comment: [u8; 16],
}

/// A ticket.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Ticket {
    /// Its state.
    #[n(0)] pub summary: Summary,
    /// Its comments, beginning with the description of the problem.
    #[n(1)] pub comments: Vec<Comment>,
}

/// A text, a change of state, or both.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Comment {
    /// A random idempotency key.
    #[cbor(n(0), with = "as_bytes")] pub id: [u8; 16],
    /// The author's address or username.
    #[n(1)] pub author: String,
    /// Whether the author is someone other than the account that opened the ticket.
    #[n(2)] pub is_staff: bool,
    /// The time of the log entry, which the state machine fills in.
    #[n(3)] pub time_ms: u64,
    /// The change of state.
    #[n(4)] pub transition: Option<TicketAction>,
    /// The text, which may be empty beside a transition.
    #[n(5)] pub text: String,
}

pub use estafette_record::encode;

/// Decodes a row, a [`Command`] or a [`Response`].
///
/// # Errors
/// [`Error::Undecodable`].
pub fn decode<T: Record>(bytes: &[u8]) -> Result<T, Error> {
    estafette_record::decode(bytes).map_err(|_| Error::Undecodable)
}
