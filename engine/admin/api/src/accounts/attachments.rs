//! Handlers for `/accounts/{account}/files`, the files that auto-replies can attach. Each file is
//! stored as a message in a hidden mailbox.

use super::mailboxes::locate;
use crate::http::extract::{Authorized, PathParam, RawBody};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use axum::http::{HeaderMap, header};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_delivery::user_rules::files::{self, AttachmentFile, FILES_MAX};
use estafette_directory::{Account, Refusal};
use estafette_mailbox::{
    AccountRef, Action, DeliveryId, Flags, MailboxName, NewMessage, Response, Target, read,
};
use estafette_raft::NewBlob;
use estafette_types::{AccountId, Uid, UidSet};
use std::sync::Arc;

/// The maximum length of a file name in characters.
const NAME_MAX_CHARS: usize = 200;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListFiles => list,
        op::PutFile => put,
        op::DeleteFile => delete,
    ]
}

async fn stored(api: &Api, at: AccountRef) -> Result<Vec<AttachmentFile>, ApiError> {
    Ok(api.mail.read_fetching(at, || files::list(api.mail.store(), at)).await?)
}

async fn listing(api: &Api, at: AccountRef) -> Result<Json<wire::Page<wire::Attachment>>, ApiError> {
    let files = stored(api, at).await?;
    let items = files.into_iter().map(|file| wire::Attachment {
        name: file.name,
        media_type: file.media_type,
        size: file.size,
    });
    Ok(Json(wire::Page::complete(items.collect())))
}

/// Handles [`op::ListFiles`].
async fn list(
    State(api): State<Api>,
    Authorized(account): Authorized<AccountId>,
) -> Result<Json<wire::Page<wire::Attachment>>, ApiError> {
    let at = locate(&api, account).await?;
    listing(&api, at).await
}

/// Handles [`op::PutFile`].
async fn put(
    State(api): State<Api>,
    Authorized(account): Authorized<Arc<Account>>,
    PathParam(name): PathParam<String>,
    headers: HeaderMap,
    RawBody(content): RawBody,
) -> Result<Json<wire::Page<wire::Attachment>>, ApiError> {
    let is_bad = |c: char| c.is_control() || c == '/' || c == '\\';
    // The name is stored in a header, which loses extra spaces and decodes `=?` as an encoded word.
    let is_odd = name.trim() != name || name.contains("=?") || name.contains("  ");
    if name.is_empty() || is_odd || name.chars().count() > NAME_MAX_CHARS || name.chars().any(is_bad) {
        return Err(ApiError::invalid("name", "invalid-file-name", "invalid file name"));
    }
    let media_type = headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
    let media_type = media_type.filter(|kind| kind.contains('/')).unwrap_or("application/octet-stream");
    let at = locate(&api, account.id).await?;
    let before = stored(&api, at).await?;
    let same: Vec<Uid> = before.iter().filter(|file| file.name == name).map(|file| file.uid).collect();
    if same.is_empty() && before.len() >= FILES_MAX {
        return Err(Refusal::TooMany { field: "files".to_owned(), max: FILES_MAX as u64 }.into());
    }
    let body = NewBlob::of(AttachmentFile::new(&name, media_type).message(&content));
    let mut message = [0; 16];
    getrandom::fill(&mut message).map_err(|_| estafette_mailstore::Error::Random)?;
    let action = Action::Deliver {
        id: DeliveryId { message, recipient: 0 },
        target: Target::Name { name: MailboxName::files(), create: true },
        message: NewMessage {
            flags: Flags::default(),
            internal_date_ms: None,
            size: body.len(),
            blob: body.hash(),
            links: Default::default(),
            has_files: None,
        },
        quota: account.quota_bytes,
    };
    if let (_, Response::Refused(refusal)) = api.mail.execute(at, action, vec![body]).await? {
        return Err(refusal.into());
    }
    remove_all(&api, at, same).await?;
    listing(&api, locate(&api, account.id).await?).await
}

/// Handles [`op::DeleteFile`].
async fn delete(
    State(api): State<Api>,
    Authorized(account): Authorized<AccountId>,
    PathParam(name): PathParam<String>,
) -> Result<Json<wire::Page<wire::Attachment>>, ApiError> {
    let at = locate(&api, account).await?;
    let found = stored(&api, at).await?.into_iter().filter(|file| file.name == name);
    let found: Vec<Uid> = found.map(|file| file.uid).collect();
    if found.is_empty() {
        return Err(ApiError::NoSuchFile);
    }
    remove_all(&api, at, found).await?;
    listing(&api, locate(&api, account).await?).await
}

async fn remove_all(api: &Api, at: AccountRef, uids: Vec<Uid>) -> Result<(), ApiError> {
    let pool = read::mailbox_by_name(api.mail.store(), at, &MailboxName::files())?;
    let Some((mailbox, _)) = pool.filter(|_| !uids.is_empty()) else { return Ok(()) };
    let uids: UidSet = uids.into_iter().collect();
    let action = Action::Expunge { mailbox: mailbox.mailbox, uids, only_deleted: false };
    match api.mail.execute(at, action, Vec::new()).await? {
        (_, Response::Refused(refusal)) => Err(refusal.into()),
        _ => Ok(()),
    }
}
