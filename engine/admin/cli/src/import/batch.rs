//! The encoding of import batches, and the derivation of import IDs.

use bytes::{BufMut, Bytes, BytesMut};
use estafette_api_types as wire;
use estafette_mailfile::header;
use estafette_types::MailboxName;
use std::collections::HashMap;

/// The key derivation context of import IDs. Changing it makes every imported message new again.
const ID_CONTEXT: &str = "estafette import of messages, 1";

/// A message that was read from the source.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Message {
    /// The message with CRLF line endings, except in binary MIME parts.
    pub(super) body: Vec<u8>,
    pub(super) flags: Vec<String>,
    pub(super) date_ms: Option<i64>,
    /// The location in the source, for error messages.
    pub(super) place: String,
}

/// A message with its batch header line.
pub(super) struct Part {
    line: Vec<u8>,
    body: Vec<u8>,
    pub(super) place: String,
}

impl Part {
    pub(super) fn new(message: Message, id: &str) -> Part {
        Part::keeping(message, id, None, None)
    }

    /// A message that asks for the UID and the POP3 unique ID that it had on another server.
    pub(super) fn keeping(message: Message, id: &str, uid: Option<u32>, unique_id: Option<String>) -> Part {
        let header = wire::BatchHeader {
            id: id.to_owned(),
            flags: message.flags,
            date_ms: message.date_ms,
            size: message.body.len() as u64,
            uid,
            unique_id,
        };
        Part { line: wire::batch::header_line(&header), body: message.body, place: message.place }
    }

    /// The encoded size in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.line.len() + self.body.len()
    }
}

/// Messages for one mailbox.
pub(super) struct Batch {
    pub(super) mailbox: MailboxName,
    pub(super) parts: Vec<Part>,
}

/// Encodes the body of a batch request.
pub(super) fn encode(parts: &[Part]) -> Bytes {
    let mut body = BytesMut::with_capacity(parts.iter().map(Part::bytes).sum());
    for part in parts {
        body.put_slice(&part.line);
        body.put_slice(&part.body);
    }
    body.freeze()
}

/// Derives import IDs. It stores about 32 bytes for each distinct message.
#[derive(Default)]
pub(super) struct Ids {
    seen: HashMap<[u8; 16], u64>,
}

impl Ids {
    /// Returns the import ID of the next message as 32 hexadecimal digits. The ID depends on the
    /// mailbox, the content, and the number of identical messages before it. The header fields in
    /// which mail programs keep flags are no part of the content.
    pub(super) fn next(&mut self, mailbox: &MailboxName, body: &[u8]) -> String {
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
        hex::encode(id)
    }
}
