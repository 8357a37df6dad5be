//! Handlers for `/accounts/{account}/quarantine`. Releasing a message moves it to the inbox and
//! trains the classifier with it as ham.

use super::caller::Caller;
use super::extract::PathParams;
use super::mailboxes::locate;
use super::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_antispam::Report;
use estafette_api_types as wire;
use estafette_directory::Right;
use estafette_filter::Message;
use estafette_mailbox::{AccountRef, Action, MailboxName, MailboxRef, MessageRow, Response, read};
use estafette_msglog::{Event, QueueId, Record, Status};
use estafette_storage::now_ms;
use estafette_types::{Uid, UidSet};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

/// Only this much of a message is read to find its headers.
const HEADER_MAX_BYTES: u64 = 64 * 1024;
/// The maximum number of messages in a listing, which shows the newest.
const LISTED_MAX: usize = 1000;
/// The maximum difference between the time of a challenge and the save date of its message.
const NEAR_MS: u64 = 3600 * 1000;

pub(super) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(list)).routes(routes!(release))
}

async fn locate_quarantine(api: &Api, caller: Caller, name: &str) -> Result<AccountRef, ApiError> {
    let account = caller.account_for(&api.directory(), name, Right::Quarantine)?.id;
    locate(api, account).await
}

fn mailbox(api: &Api, at: AccountRef, name: &MailboxName) -> Result<Option<MailboxRef>, ApiError> {
    let names = read::names(api.mail.store(), at)?;
    let found = names.into_iter().find(|(known, _)| known == name).and_then(|(_, row)| row.mailbox);
    Ok(found.map(|mailbox| at.mailbox(mailbox)))
}

fn header(api: &Api, message: &MessageRow) -> Result<Vec<u8>, ApiError> {
    let body = api.mail.store().blob_with_len(message.blob, message.size);
    Ok(body.read(0..HEADER_MAX_BYTES.min(message.size))?.concat())
}

/// Finds the quarantined message with the queue ID `trace`.
pub(super) fn find_by_queue_id(
    api: &Api,
    at: AccountRef,
    trace: &str,
    arrival_ms: u64,
) -> Result<Uid, ApiError> {
    let store = api.mail.store();
    let quarantine = mailbox(api, at, &MailboxName::quarantine())?.ok_or(ApiError::UnknownMessage)?;
    let uids: Vec<Uid> = read::uids(store, quarantine)?.iter().collect();
    for part in uids.chunks(LISTED_MAX).rev() {
        for message in read::messages_of(store, quarantine, part)? {
            if message.row.save_date_ms.abs_diff(arrival_ms) < NEAR_MS
                && Message::read(&header(api, &message.row)?, false).field("x-queue-id").as_deref()
                    == Some(trace)
            {
                return Ok(message.uid);
            }
        }
    }
    Err(ApiError::UnknownMessage)
}

/// Lists the quarantined messages of an account, newest first.
#[utoipa::path(
    get, path = "/accounts/{account}/quarantine",
    operation_id = "list_quarantined_messages", tag = "quarantine",
    params(("account" = String, Path, description = "The username or an address of the account.")),
    responses((status = 200, description = "Success.", body = wire::Page<wire::QuarantinedMessage>)),
)]
pub(super) async fn list(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::Page<wire::QuarantinedMessage>>, ApiError> {
    let at = locate_quarantine(&api, caller, &name).await?;
    let Some(quarantine) = mailbox(&api, at, &MailboxName::quarantine())? else {
        return Ok(Json(wire::Page::complete(Vec::new())));
    };
    let uids: Vec<Uid> = read::uids(api.mail.store(), quarantine)?.iter().collect();
    let newest = uids.get(uids.len().saturating_sub(LISTED_MAX)..).unwrap_or_default();
    let messages = read::messages_of(api.mail.store(), quarantine, newest)?;
    let mut items = Vec::with_capacity(messages.len());
    for message in messages.into_iter().rev() {
        let header = header(&api, &message.row)?;
        let header = Message::read(&header, false);
        items.push(wire::QuarantinedMessage {
            id: message.uid.value(),
            time_ms: message.row.save_date_ms,
            size: message.row.size,
            from: header.field("from"),
            subject: header.field("subject"),
            status: header.field("x-spam-status"),
        });
    }
    Ok(Json(wire::Page::partial(items, newest.len() < uids.len())))
}

/// Moves a quarantined message to the inbox, and trains the classifier with it as ham.
#[utoipa::path(
    post, path = "/accounts/{account}/quarantine/{id}/release",
    operation_id = "release_quarantined_message", tag = "quarantine",
    params(
        ("account" = String, Path, description = "The username or an address of the account."),
        ("id" = u32, Path, description = "The ID of the quarantined message."),
    ),
    responses((status = 200, description = "Success.", body = wire::Empty)),
)]
pub(super) async fn release(
    State(api): State<Api>,
    caller: Caller,
    PathParams((name, id)): PathParams<(String, u32)>,
) -> Result<Json<wire::Empty>, ApiError> {
    let at = locate_quarantine(&api, caller, &name).await?;
    let (inbox, released) = release_one(&api, at, Uid::new(id).ok_or(ApiError::UnknownMessage)?).await?;
    let services = std::sync::Arc::clone(&api.services);
    let learned =
        tokio::task::spawn_blocking(move || services.antispam.mark(inbox, &released, Report::Ham)).await;
    if !matches!(learned, Ok(Ok(_))) {
        tracing::warn!("cannot train the classifier with a released message");
    }
    Ok(Json(wire::Empty {}))
}

/// Moves a message to the inbox, and returns its new location.
pub(super) async fn release_one(
    api: &Api,
    at: AccountRef,
    uid: Uid,
) -> Result<(MailboxRef, UidSet), ApiError> {
    let quarantine = mailbox(api, at, &MailboxName::quarantine())?.ok_or(ApiError::UnknownMessage)?;
    let inbox = mailbox(api, at, &MailboxName::inbox())?.ok_or(ApiError::UnknownMessage)?;
    let found = read::messages_of(api.mail.store(), quarantine, &[uid])?;
    let header_bytes = found.first().map(|message| header(api, &message.row)).transpose()?;
    let action = Action::Move { from: quarantine.mailbox, to: inbox.mailbox, uids: UidSet::one(uid) };
    match api.mail.execute(at, action, Vec::new()).await? {
        (_, Response::Copied { to, .. }) if !to.is_empty() => {
            let id = header_bytes.and_then(|header| Message::read(&header, false).field("x-queue-id"));
            if let Some(id) = id.and_then(|id| QueueId::parse(id.trim())) {
                let event = Event::new(now_ms(), Status::Released, "released to the inbox");
                api.mail
                    .shards()
                    .record_now(Some(at.shard), vec![Record::moved(id, at.account, event)])
                    .await;
            }
            Ok((inbox, to))
        }
        (_, Response::Refused(refusal)) => Err(refusal.into()),
        _ => Err(ApiError::UnknownMessage),
    }
}
