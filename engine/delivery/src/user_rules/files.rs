//! The pool of files that automatic answers may carry (SPEC D-11): each is a message of one part in a hidden mailbox of the
//! account. So they are replicated, counted, moved and deleted as its mail is.

use bytes::Bytes;
use estafette_filter::Message;
use estafette_mailbox::{AccountRef, MailboxName, read};
use estafette_mailstore::Error;
use estafette_storage::{BodyHash, Store};
use estafette_types::Uid;
use mail_builder::MessageBuilder;
use mail_builder::mime::MimePart;

/// Files of a pool.
pub const FILES_MAX: usize = 100;
/// Bytes of a file.
pub const FILE_MAX_BYTES: usize = 10 * 1024 * 1024;
/// Bytes of the files of one answer, encoded.
pub const SENT_MAX_BYTES: u64 = 20 * 1024 * 1024;
/// Bytes of its message that are read for its name and type.
const HEADER_MAX_BYTES: u64 = 16 * 1024;

/// A file of a pool.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PoolFile {
    /// Its name; each is there once.
    pub name: String,
    /// `application/pdf`.
    pub media_type: String,
    /// Its message.
    pub uid: Uid,
    /// Bytes of that.
    pub size: u64,
    body: BodyHash,
}

impl PoolFile {
    /// One that is not stored yet.
    pub fn new(name: &str, media_type: &str) -> PoolFile {
        let (name, media_type) = (name.to_owned(), media_type.to_owned());
        PoolFile { name, media_type, uid: Uid::MIN, size: 0, body: BodyHash([0; 32]) }
    }

    /// The message that keeps it.
    pub fn message(&self, content: &[u8]) -> Vec<Bytes> {
        let part = MimePart::new(self.media_type.as_str(), content).attachment(self.name.as_str());
        let mut text = Vec::new();
        MessageBuilder::new().subject(self.name.as_str()).body(part).serialize(&mut text);
        vec![text.into()]
    }
}

/// The files of an account, by their names. Its rows must be here.
///
/// # Errors
/// The store's.
pub fn list(store: &Store, at: AccountRef) -> Result<Vec<PoolFile>, Error> {
    let Some((mailbox, _)) = read::mailbox_by_name(store, at, &MailboxName::files())? else {
        return Ok(Vec::new());
    };
    let uids: Vec<Uid> = read::uids(store, mailbox)?.iter().take(FILES_MAX).collect();
    let mut files = Vec::with_capacity(uids.len());
    for message in read::messages_of(store, mailbox, &uids)? {
        let body = store.body_of(message.row.body, message.row.size);
        let start = body.read(0..HEADER_MAX_BYTES.min(message.row.size))?.concat();
        let start = Message::read(&start, false);
        let media_type = start.files().first().map(|file| file.media_type.clone());
        files.push(PoolFile {
            name: start.field("subject").unwrap_or_default(),
            media_type: media_type.unwrap_or_else(|| "application/octet-stream".to_owned()),
            uid: message.uid,
            size: message.row.size,
            body: message.row.body,
        });
    }
    files.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(files)
}

/// What a file holds.
///
/// # Errors
/// The store's.
pub fn content(store: &Store, file: &PoolFile) -> Result<Vec<u8>, Error> {
    let bytes = store.body_of(file.body, file.size).all()?.concat();
    let structure = estafette_mime::Structure::without_envelopes([&bytes]);
    let Some(part) = structure.root() else { return Ok(Vec::new()) };
    let start = usize::try_from(part.body_start).unwrap_or(usize::MAX);
    let body = bytes.get(start..).unwrap_or_default();
    Ok(estafette_mime::decode_body(part.encoding.as_deref(), [body], FILE_MAX_BYTES))
}
