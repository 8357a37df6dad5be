//! Turns mbox files, Maildirs and single messages into batches for mailboxes.
//!
//! The command line and the upload of a file share this module, so each recognizes the mail that the
//! other has imported. The source is read once, in order.

mod pack;
mod read;

#[cfg(test)]
mod tests;

pub use pack::{BATCH_BYTES, Event, KEYWORDS_MAX, Limits, Loss, Stopped};
pub use read::{Format, Source, SourceError, TRUNCATED, UNNAMED_KEYWORDS, obstacle, read, read_stream};

use crate::header;
use estafette_types::MailboxName;
use std::collections::HashMap;

/// The key derivation context of import IDs. Changing it makes every imported message new again.
const ID_CONTEXT: &str = "estafette import of messages, 1";
/// The room in a batch for the ID, date and size of a message, and for the delimiters of a flag.
const HEAD_BYTES: usize = 128;
const FLAG_BYTES: usize = 4;

/// A message that was read from the source.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// The message with CRLF line endings, except in binary MIME parts.
    pub body: Vec<u8>,
    /// Valid IMAP flags and keywords.
    pub flags: Vec<String>,
    /// The INTERNALDATE in milliseconds since the Unix epoch.
    pub date_ms: Option<i64>,
    /// The location in the source, for error messages.
    pub place: String,
}

/// A message in a batch.
pub struct Part {
    /// The import ID, by which an account recognizes the message.
    pub id: [u8; 16],
    /// The content and the state.
    pub message: Message,
}

impl Part {
    /// An upper bound of the encoded size in bytes.
    fn bytes(&self) -> usize {
        let flags: usize = self.message.flags.iter().map(|flag| flag.len() + FLAG_BYTES).sum();
        HEAD_BYTES + flags + self.message.body.len()
    }
}

/// Messages for one mailbox.
pub struct Batch {
    /// The mailbox, which may not exist yet.
    pub mailbox: MailboxName,
    /// The messages in the order of the source.
    pub parts: Vec<Part>,
}

/// Derives import IDs. It stores about 32 bytes for each distinct message.
#[derive(Default)]
struct Ids {
    seen: HashMap<[u8; 16], u64>,
}

impl Ids {
    /// Returns the import ID of the next message. The ID depends on the
    /// mailbox, the content, and the number of identical messages before it. The header fields in
    /// which mail programs keep flags are no part of the content.
    fn next(&mut self, mailbox: &MailboxName, body: &[u8]) -> [u8; 16] {
        let mut hasher = blake3::Hasher::new_derive_key(ID_CONTEXT);
        hasher.update(&(mailbox.as_str().len() as u64).to_le_bytes());
        hasher.update(mailbox.as_str().as_bytes());
        let mut content = blake3::Hasher::new();
        header::stable_parts(body, |part| {
            content.update(part);
        });
        hasher.update(content.finalize().as_bytes());
        let mut key = [0; 16];
        hasher.finalize_xof().fill(&mut key);
        let ordinal = self.seen.entry(key).or_insert(0);
        hasher.update(&ordinal.to_le_bytes());
        *ordinal += 1;
        let mut id = [0; 16];
        hasher.finalize_xof().fill(&mut id);
        id
    }
}
