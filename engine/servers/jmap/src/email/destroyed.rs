//! Keeps the blobs of a destroyed email usable for as long as an upload.
//!
//! Clients destroy a draft, and then build its successor from the `blobId`s of its parts. The history
//! of the account has the message. If the history is switched off, a draft becomes an upload instead.
//!
//! Invariant: a guest reaches only the drafts that it has destroyed itself, which an upload records.
//! The history also has the mail that the owner deleted before sharing, and its IDs can be guessed.

use crate::blob::{UPLOAD_RETENTION_MS, uploader};
use crate::context::Context;
use crate::error::OrFail;
use estafette_jmap::Error;
use estafette_mailbox::{AccountView, Edit, HeldBlob, Object, ObjectKind, SystemFlags};
use estafette_storage::BlobHash;
use estafette_types::EmailId;

/// The most drafts of one call that become uploads. More would displace the real uploads.
const HELD_MAX: usize = 4;

/// The ID of the upload that holds a draft. The IDs of other uploads are random.
fn upload_id(email: EmailId) -> u64 {
    !email.0
}

/// The value of an upload that stands for a draft that the user has destroyed. No other upload has it.
fn holder(context: &Context) -> Vec<u8> {
    [b"draft", uploader(context.user.account, context.at.account).as_slice()].concat()
}

/// Returns the edits that keep the drafts among `emails`, which the call is about to destroy.
pub(super) fn hold(context: &Context, view: &AccountView, emails: &[EmailId]) -> Result<Vec<Edit>, Error> {
    let mut edits = Vec::new();
    let has_history = context.mail().locator().retention(context.at.account).keep_ms > 0;
    if has_history && context.rights.is_none() {
        return Ok(edits);
    }
    for id in emails.iter().take(HELD_MAX) {
        let draft = view.email(*id).or_fail()?.filter(|email| email.flags.system.has(SystemFlags::DRAFT));
        let Some(draft) = draft else { continue };
        // No replica has the blob of a cold message.
        let holds_blob =
            !has_history && context.mail().find_cold(context.at, &draft.blob).or_fail()?.is_none();
        let object = Object {
            value: holder(context),
            blob: holds_blob.then_some(HeldBlob { hash: draft.blob, size: draft.size }),
            expires_ms: Some(context.jmap.now_ms() + UPLOAD_RETENTION_MS),
        };
        edits.push(Edit::PutObject { kind: ObjectKind::Upload, id: upload_id(*id), object });
    }
    Ok(edits)
}

/// Finds the blob of an email that was destroyed recently.
pub(crate) fn find(context: &Context, view: &AccountView, id: EmailId) -> Result<Option<BlobHash>, Error> {
    let upload = view.object(ObjectKind::Upload, upload_id(id)).or_fail()?;
    let upload = upload.filter(|upload| upload.value == holder(context));
    if context.rights.is_some() && upload.is_none() {
        return Ok(None);
    }
    let since_ms = context.jmap.now_ms().saturating_sub(UPLOAD_RETENTION_MS);
    let held = upload.and_then(|upload| upload.blob).map(|blob| blob.hash);
    Ok(view.destroyed(id, since_ms).or_fail()?.or(held))
}
