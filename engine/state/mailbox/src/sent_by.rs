//! Who has sent an email for an account that several people send from.
//!
//! Invariants:
//! - Only the server's own submission writes the row. It is no header field and no keyword, so neither a
//!   client nor incoming mail can set it, and no recipient gets it.
//! - The first sender of an email stays, even if somebody sends the same email again.
//! - The row goes with its email: into a copy, through the history, and at its erasure.

use crate::error::Error;
use crate::key::{AccountRef, Kind};
use crate::{codec, read};
use estafette_record::{Decode, Encode};
use estafette_storage::Read;
use estafette_types::EmailId;

/// The longest name, and the longest address, in bytes.
pub(crate) const TEXT_MAX_BYTES: usize = 2048;

/// A person as they were called when they sent an email. An account ID would lose its meaning with the
/// deletion of that account, and on another server.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SentBy {
    /// The full name, which may be empty.
    #[n(0)] pub name: String,
    /// The primary address.
    #[n(1)] pub address: String,
}

pub(crate) fn key(at: AccountRef, email: EmailId) -> Vec<u8> {
    at.key(Kind::SentBy, &email.0.to_be_bytes())
}

/// Reads who has sent an email. It is `None` for received mail, and for what the owner has sent.
///
/// # Errors
/// [`Error::Storage`] if the row cannot be read, and an error that names it if it is corrupt.
pub fn sent_by(rows: &dyn Read, at: AccountRef, email: EmailId) -> Result<Option<SentBy>, Error> {
    read::row(rows, Kind::SentBy, key(at, email), codec::decode::<SentBy>)
}
