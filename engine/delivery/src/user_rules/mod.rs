//! What people want done with their own mail when it comes (SPEC M-3): automatic answers, then their rules.
//!
//! - `heed` asks for both when a message is accepted, and adds to its plan what follows from them.
//! - `rules` runs an account's rules. Whatever they do, a message that nobody threw away is in a mailbox or on its way.
//! - `responders` says what an autoresponder answers, and whom.
//! - `answer` writes the answer, when the queue comes to it (`outbound/answers.rs`), with `files` of the account's pool.
//!
//! A message is read only if somebody has such wishes.

mod apply;
pub mod auto_reply;
pub mod files;
mod responders;
mod sieve;

pub(crate) use apply::Due;

use estafette_filter::{Message, READ_MAX_BYTES};
use estafette_raft::NewBody;
use estafette_storage::Error as StorageError;

/// A message as wishes read it: its beginning, if it is large.
pub struct MessagePrefix {
    bytes: Vec<u8>,
    len: u64,
}

impl MessagePrefix {
    /// Reads the first [`READ_MAX_BYTES`] of a blob.
    ///
    /// # Errors
    /// Those of the store.
    pub fn of(body: &NewBody) -> Result<MessagePrefix, StorageError> {
        Ok(MessagePrefix { bytes: body.read(0..READ_MAX_BYTES as u64)?.concat(), len: body.len() })
    }

    /// The decoded view of it.
    pub fn message(&self) -> Message<'_> {
        Message::read(&self.bytes, self.bytes.len() as u64 == self.len)
    }
}

/// A hash by which something is known again.
pub fn name_of(parts: &[&str]) -> [u8; 16] {
    let mut hasher = blake3::Hasher::new_derive_key("estafette: names of automatic answers");
    for part in parts {
        hasher.update(&(part.len() as u64).to_be_bytes());
        hasher.update(part.as_bytes());
    }
    let mut name = [0; 16];
    hasher.finalize_xof().fill(&mut name);
    name
}
