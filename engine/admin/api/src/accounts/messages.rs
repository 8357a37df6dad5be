//! Handlers for `/accounts/{account}/messages`, which import messages.
//!
//! The account remembers the import ID of every message permanently, so a repeated request adds
//! nothing. A batch is applied in order.

use crate::http::caller::Caller;
use crate::http::extract::{Authorized, QueryParams};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::body::{Body, HttpBody};
use axum::extract::{Request, State};
use axum::http::{HeaderMap, header};
use bytes::Bytes;
use estafette_api_types as wire;
use estafette_api_types::batch;
use estafette_api_types::operations as op;
use estafette_directory::{Account, Refusal};
use estafette_mailbox::{AccountRef, DeliveryId, Flags, Imported, MailboxName};
use estafette_mailfile::import::BATCH_BYTES;
use estafette_mailstore::ImportedMessage;
use estafette_node::admission::Permit;
use estafette_types::AccountId;
use http_body_util::BodyExt;
use std::sync::Arc;
use std::time::Duration;

/// The amount by which a batch may exceed the maximum size of one message.
const BATCH_MORE_BYTES: u64 = 8 * 1024 * 1024;
/// The timeout for receiving a body.
const BODY_TIMEOUT: Duration = Duration::from_secs(300);
/// The maximum number of flags and keywords of one message. Further ones are ignored.
const FLAGS_MAX: usize = 256;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ImportMessage => one,
        op::ImportBatch => batch,
    ]
}

/// The maximum size of a batch.
pub(crate) fn batch_max_bytes(api: &Api) -> u64 {
    api.message_max_bytes.value().saturating_add(BATCH_MORE_BYTES)
}

/// Handles [`op::ImportMessage`].
async fn one(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    QueryParams(params): QueryParams<wire::ImportQuery>,
    request: Request,
) -> Result<Json<wire::ImportedMessage>, ApiError> {
    let at = target(&api, &account)?;
    let name = MailboxName::parse(&params.mailbox)?;
    let id = import_id(&params.id)?;
    let flags = flags(params.flags.split(' ').filter(|flag| !flag.is_empty()))?;
    let limit = api.message_max_bytes.value();
    let (body, _permit) = body(&api, at.account, request, "message/rfc822", limit).await?;
    let message = ImportedMessage { id, flags, date_ms: params.date_ms, body };
    let imported = api.mail.import(at, name, vec![message]).await?;
    note_import(&api, caller, at);
    imported.first().map(to_wire).map(Json).ok_or(ApiError::Unexpected)
}

/// Handles [`op::ImportBatch`].
async fn batch(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    QueryParams(params): QueryParams<wire::BatchQuery>,
    request: Request,
) -> Result<Json<wire::ImportedBatch>, ApiError> {
    let at = target(&api, &account)?;
    let name = MailboxName::parse(&params.mailbox)?;
    let (body, _permit) = body(&api, at.account, request, batch::MEDIA_TYPE, batch_max_bytes(&api)).await?;
    let messages = parse_batch(body, api.message_max_bytes.value())?;
    let imported = api.mail.import(at, name, messages).await?;
    note_import(&api, caller, at);
    Ok(Json(wire::ImportedBatch { items: imported.iter().map(to_wire).collect() }))
}

/// A user's own uploads must not train the spam filter beyond the share of an account.
pub(crate) fn note_import(api: &Api, caller: Caller, at: AccountRef) {
    if caller.own() != Some(at.account) {
        api.mail.note_import(at.account);
    }
}

fn to_wire(imported: &Imported) -> wire::ImportedMessage {
    wire::ImportedMessage {
        uid: imported.delivered.uid.value(),
        uid_validity: imported.delivered.uid_validity.0.get(),
        duplicate: imported.duplicate,
    }
}

/// Returns the location of the target account.
pub(crate) fn target(api: &Api, account: &Account) -> Result<AccountRef, ApiError> {
    let shard = account.shard.filter(|_| account.services.mailbox).ok_or(Refusal::NoMailbox)?;
    if !api.mail.accepts_mail() {
        return Err(ApiError::DiskFull);
    }
    Ok(AccountRef { shard, account: account.id })
}

/// Buffers a body for `account` after checking its type and size. The permit counts the bytes that
/// have arrived against the memory for imports, and must be held until the messages are stored.
pub(crate) async fn body(
    api: &Api,
    account: AccountId,
    request: Request,
    kind: &'static str,
    limit: u64,
) -> Result<(Bytes, Permit), ApiError> {
    check_headers(request.headers(), kind, limit)?;
    let memory = api.import_bodies.empty_permit(api.peers.claimant(account));
    let body = tokio::time::timeout(BODY_TIMEOUT, collect(request.into_body(), limit, memory)).await;
    body.map_err(|_| ApiError::IncompleteBody)?
}

pub(crate) fn check_headers(headers: &HeaderMap, kind: &'static str, limit: u64) -> Result<(), ApiError> {
    let text = |name| headers.get(name).and_then(|value| value.to_str().ok());
    let given = text(header::CONTENT_TYPE).unwrap_or_default();
    if !given.get(..kind.len()).is_some_and(|start| start.eq_ignore_ascii_case(kind)) {
        return Err(ApiError::ContentType { wanted: kind });
    }
    let length = text(header::CONTENT_LENGTH).and_then(|text| text.parse().ok()).unwrap_or(limit);
    if length > limit { Err(ApiError::TooLarge { limit }) } else { Ok(()) }
}

/// A body that finds no memory is discarded to its end, so that its sender gets the response.
async fn collect(mut body: Body, limit: u64, memory: Permit) -> Result<(Bytes, Permit), ApiError> {
    // The pages of the buffer take memory only when they are written.
    let announced = usize::try_from(body.size_hint().lower()).unwrap_or(usize::MAX);
    let mut kept = Ok((Vec::with_capacity(announced.min(BATCH_BYTES)), memory));
    let mut size = 0;
    while let Some(frame) = body.frame().await {
        let piece = frame.map_err(|_| ApiError::IncompleteBody)?.into_data().unwrap_or_default();
        size += piece.len() as u64;
        if size > limit {
            return Err(ApiError::TooLarge { limit });
        }
        if let Ok((bytes, memory)) = &mut kept {
            match memory.try_grow(piece.len()) {
                Ok(()) => bytes.extend_from_slice(&piece),
                Err(busy) => kept = Err(busy),
            }
        }
    }
    let (bytes, memory) = kept?;
    Ok((bytes.into_boxed_slice().into(), memory))
}

pub(crate) fn parse_batch(body: Bytes, message_max: u64) -> Result<Vec<ImportedMessage>, ApiError> {
    let message = |(header, body): (wire::BatchHeader, Bytes)| {
        Ok(ImportedMessage {
            id: import_id(&header.id)?,
            flags: flags(header.flags.iter().map(String::as_str))?,
            date_ms: header.date_ms,
            body,
        })
    };
    batch::parse(body, message_max)?.into_iter().map(message).collect()
}

pub(crate) fn import_id(text: &str) -> Result<DeliveryId, ApiError> {
    let message = hex::FromHex::from_hex(text)
        .map_err(|_| ApiError::invalid("id", "invalid-import-id", "must be 32 hexadecimal digits"))?;
    Ok(DeliveryId { message, recipient: 0 })
}

/// Parses flags and keywords. `\Recent` cannot be set and is ignored (RFC 3501 §2.3.2).
pub(crate) fn flags<'a>(names: impl Iterator<Item = &'a str>) -> Result<Flags, ApiError> {
    let mut flags = Flags::default();
    for name in names.take(FLAGS_MAX).filter(|name| !name.eq_ignore_ascii_case("\\Recent")) {
        flags
            .add(name)
            .map_err(|error| ApiError::invalid("flags", "invalid-flag", format!("'{name}': {error}")))?;
    }
    Ok(flags)
}
