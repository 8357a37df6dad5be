//! The files that an account can attach to its auto-replies.
//!
//! Each file is a single-part message in a hidden mailbox. It is therefore replicated, counted
//! against the quota, moved and deleted like the account's mail.

use bytes::Bytes;
use estafette_mailbox::{AccountRef, MailboxName, read};
use estafette_mailstore::Error;
use estafette_spam_checks::Message;
use estafette_storage::{BlobHash, Store};
use estafette_types::Uid;
use mail_builder::MessageBuilder;
use mail_builder::mime::MimePart;

/// The maximum number of files per account.
pub const FILES_MAX: usize = 100;
/// The maximum size of a file in bytes.
pub const FILE_MAX_BYTES: usize = 10 * 1024 * 1024;
/// The maximum encoded size of all attachments of one auto-reply, in bytes.
pub const SENT_MAX_BYTES: u64 = 20 * 1024 * 1024;
/// The number of bytes of the stored message that are read to find the name and media type.
const HEADER_MAX_BYTES: u64 = 16 * 1024;

/// A file that auto-replies can attach.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AttachmentFile {
    /// The file name, which is unique within the account.
    pub name: String,
    /// The media type, such as `application/pdf`.
    pub media_type: String,
    /// The UID of the message that holds the file.
    pub uid: Uid,
    /// The size of that message in bytes.
    pub size: u64,
    body: BlobHash,
}

impl AttachmentFile {
    /// Describes a file that is not stored yet.
    pub fn new(name: &str, media_type: &str) -> AttachmentFile {
        let name = name.to_owned();
        let media_type = media_type.to_owned();
        AttachmentFile { name, media_type, uid: Uid::MIN, size: 0, body: BlobHash([0; 32]) }
    }

    /// Builds the message that stores `content` as this file.
    pub fn message(&self, content: &[u8]) -> Vec<Bytes> {
        let part = MimePart::new(self.media_type.as_str(), content).attachment(self.name.as_str());
        let mut text = Vec::new();
        MessageBuilder::new().subject(self.name.as_str()).body(part).serialize(&mut text);
        vec![text.into()]
    }
}

/// Lists the files of an account, sorted by name. The account's shard must be on this node.
///
/// # Errors
/// Fails if the store cannot be read.
pub fn list(store: &Store, at: AccountRef) -> Result<Vec<AttachmentFile>, Error> {
    let Some((mailbox, _)) = read::mailbox_by_name(store, at, &MailboxName::files())? else {
        return Ok(Vec::new());
    };
    let uids: Vec<Uid> = read::uids(store, mailbox)?.iter().take(FILES_MAX).collect();
    let mut files = Vec::with_capacity(uids.len());
    for message in read::messages_of(store, mailbox, &uids)? {
        let body = store.blob_with_len(message.row.blob, message.row.size);
        let start = body.read(0..HEADER_MAX_BYTES.min(message.row.size))?.concat();
        let start = Message::read_wrapped(&start, false);
        let media_type = start.files().first().map(|file| file.media_type.clone());
        files.push(AttachmentFile {
            name: start.field("subject").unwrap_or_default(),
            media_type: media_type.unwrap_or_else(|| "application/octet-stream".to_owned()),
            uid: message.uid,
            size: message.row.size,
            body: message.row.blob,
        });
    }
    files.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(files)
}

/// Reads and decodes the content of a file.
///
/// # Errors
/// Fails if the store cannot be read.
pub fn content(store: &Store, file: &AttachmentFile) -> Result<Vec<u8>, Error> {
    let bytes = store.blob_with_len(file.body, file.size).all()?.concat();
    let structure = estafette_mime::Structure::without_envelopes([&bytes]);
    let Some(part) = structure.root() else { return Ok(Vec::new()) };
    let start = usize::try_from(part.body_start).unwrap_or(usize::MAX);
    let body = bytes.get(start..).unwrap_or_default();
    Ok(estafette_mime::decode_body(part.encoding.as_deref(), [body], FILE_MAX_BYTES))
}
