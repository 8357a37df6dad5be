//! Reads and changes stored messages for the handlers of rules and storage.

use crate::{Api, ApiError};
use estafette_api_types as wire;
use estafette_directory::Refusal;
use estafette_mailbox::{AccountRef, Action, MailboxName, MessageRow, Response, SpecialUse, read};
use estafette_mailstore::MailStore;
use estafette_spam_checks::{Message, READ_MAX_BYTES};
use estafette_storage::{BlobHash, Store};
use estafette_types::AccountId;
use std::sync::Arc;

/// The first read of a message, which nearly always covers its header.
const HEADER_BYTES: u64 = 16 * 1024;
/// The most characters of a header in a summary.
const FIELD_MAX_CHARS: usize = 300;

/// Locates the mailboxes of an account, after a read barrier.
pub(crate) async fn locate(api: &Api, account: AccountId) -> Result<AccountRef, ApiError> {
    let at = api.mail.account_ref(account).ok_or(Refusal::NoMailbox)?;
    Ok(api.mail.read_barrier(at).await?)
}

/// Runs a scan of an account on a blocking thread.
pub(crate) async fn scan<T: Send + 'static>(
    api: &Api,
    at: AccountRef,
    work: impl FnOnce(&Arc<MailStore>) -> Result<T, ApiError> + Send + 'static,
) -> Result<T, ApiError> {
    let mail = Arc::clone(&api.mail);
    api.scans.run(api.peers.claimant(at.account), move || work(&mail)).await?
}

/// Commits an action, and turns a refusal into an error.
pub(super) async fn execute(api: &Api, at: AccountRef, action: Action) -> Result<Response, ApiError> {
    match api.mail.execute(at, action, Vec::new()).await? {
        (_, Response::Refused(refusal)) => Err(refusal.into()),
        (_, response) => Ok(response),
    }
}

/// The name of the mailbox with a special use, or else its default name. A client that creates
/// Trash again seldom sets the attribute.
pub(super) fn special_name(api: &Api, at: AccountRef, wanted: SpecialUse) -> Result<MailboxName, ApiError> {
    let names = read::names(api.mail.store(), at)?;
    let found = names.into_iter().find(|(_, row)| row.special_use == Some(wanted));
    Ok(found.map_or_else(|| MailboxName::parse(wanted.default_name()), |(name, _)| Ok(name))?)
}

/// Reads the header of a message, or as much of the message as delivery examines. The caller
/// first calls [`MailStore::prefetch`].
pub(super) fn prefix(store: &Store, row: &MessageRow, with_body: bool) -> Result<Vec<u8>, ApiError> {
    blob_prefix(store, row.blob, row.size, with_body)
}

/// Reads the header fields that a listing shows, or nothing if the message is unreadable. The caller
/// first calls [`MailStore::prefetch_headers`].
pub(crate) fn listed_header(mail: &MailStore, at: AccountRef, hash: BlobHash, size: u64) -> Vec<u8> {
    blob_prefix(mail.store(), hash, size, false)
        .unwrap_or_else(|_| mail.cold_header(at, &hash).unwrap_or_default().into())
}

/// Like [`prefix`], for a message that may have no row.
pub(crate) fn blob_prefix(
    store: &Store,
    hash: BlobHash,
    size: u64,
    with_body: bool,
) -> Result<Vec<u8>, ApiError> {
    let blob = store.blob_with_len(hash, size);
    if !with_body {
        let mut bytes = blob.read(0..HEADER_BYTES.min(size))?.concat();
        if let Some(end) = bytes.windows(4).position(|window| window == b"\r\n\r\n") {
            bytes.truncate(end + 4);
            return Ok(bytes);
        }
    }
    Ok(blob.read(0..size.min(READ_MAX_BYTES as u64))?.concat())
}

pub(super) fn summary(
    mailbox: &MailboxName,
    stored: &read::Message,
    message: &Message<'_>,
) -> wire::MessageSummary {
    let field = |name| message.field(name).map(|text| text.chars().take(FIELD_MAX_CHARS).collect());
    wire::MessageSummary {
        mailbox: mailbox.to_string(),
        uid: stored.uid.value(),
        time_ms: u64::try_from(stored.row.internal_date_ms).unwrap_or(0),
        size: stored.row.size,
        from: field("from"),
        subject: field("subject"),
    }
}
