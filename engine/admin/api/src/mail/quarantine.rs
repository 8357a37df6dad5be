//! Handlers for one quarantined message, which run on a node that hosts its account. Releasing a
//! message moves it to the inbox and trains the classifier with it as ham.

pub(crate) mod describe;
pub(crate) mod list;

use crate::accounts::mailboxes::locate;
use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{Authorized, PathParam, QueryParams};
use crate::router::{Route, routes};
use crate::{Api, ApiError, MailApi};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{Change, FilterChange, FilterScope, Permission};
use estafette_mailbox::{AccountRef, Action, MailboxName, MailboxRef, MessageRow, Response, read};
use estafette_mailstore::QuarantinePosition;
use estafette_message_log::{Event, QueueId, Record, Status};
use estafette_model::phrase;
use estafette_spam_checks::{Message, READ_MAX_BYTES};
use estafette_spam_filter::Report;
use estafette_storage::now_ms;
use estafette_types::{AccountId, Uid, UidSet};

/// Only this much of a message is read to find its headers.
const HEADER_MAX_BYTES: u64 = 64 * 1024;
/// The number of messages that a search for a queue ID reads at once.
const LISTED_MAX: usize = 1000;
/// The maximum difference between the time of a challenge and the save date of its message.
const NEAR_MS: u64 = 3600 * 1000;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::PreviewQuarantinedMessage => preview,
        op::DeleteQuarantinedMessage => delete,
        op::ReleaseQuarantinedMessage => release,
        op::BlockQuarantinedSender => block,
    ]
}

fn mailbox(api: &Api, at: AccountRef, name: &MailboxName) -> Result<Option<MailboxRef>, ApiError> {
    let names = read::names(api.mail.store(), at)?;
    let found = names.into_iter().find(|(known, _)| known == name).and_then(|(_, row)| row.mailbox);
    Ok(found.map(|mailbox| at.mailbox(mailbox)))
}

async fn header(api: &Api, at: AccountRef, message: &MessageRow) -> Result<Vec<u8>, ApiError> {
    let store = api.mail.store();
    let end = HEADER_MAX_BYTES.min(message.size);
    let read = || Ok(store.blob_with_len(message.blob, message.size).read(0..end)?.concat());
    Ok(api.mail.read_fetching(at, read).await?)
}

/// Finds the quarantined message with the queue ID `trace`.
pub(crate) async fn find_by_queue_id(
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
                && Message::read(&header(api, at, &message.row).await?, false).field("x-queue-id").as_deref()
                    == Some(trace)
            {
                return Ok(message.uid);
            }
        }
    }
    Err(ApiError::UnknownMessage)
}

/// A quarantined message on this node.
struct Found {
    at: AccountRef,
    quarantine: MailboxRef,
    uid: Uid,
    row: MessageRow,
}

async fn find(api: &Api, account: AccountId, id: u32) -> Result<Found, ApiError> {
    let at = locate(api, account).await?;
    let uid = Uid::new(id).ok_or(ApiError::UnknownMessage)?;
    let quarantine = mailbox(api, at, &MailboxName::quarantine())?.ok_or(ApiError::UnknownMessage)?;
    let row = read::message(api.mail.store(), quarantine, uid)?.ok_or(ApiError::UnknownMessage)?;
    Ok(Found { at, quarantine, uid, row })
}

/// Handles [`op::PreviewQuarantinedMessage`].
async fn preview(
    State(api): State<MailApi>,
    Authorized(account): Authorized<AccountId>,
    PathParam(id): PathParam<u32>,
) -> Result<Json<wire::QuarantinePreview>, ApiError> {
    let Found { at, row, .. } = find(&api, account, id).await?;
    api.mail.prefetch(at, [row.blob])?;
    let read_bytes = row.size.min(READ_MAX_BYTES as u64);
    let bytes = api.mail.store().blob_with_len(row.blob, row.size).read(0..read_bytes)?.concat();
    let message = Message::read(&bytes, read_bytes == row.size);
    let position = QuarantinePosition { time_ms: row.save_date_ms, account: at.account, uid: id };
    Ok(Json(describe::preview(describe::summary(&api, position, row.size, &message), &message)))
}

/// Handles [`op::DeleteQuarantinedMessage`].
async fn delete(
    State(api): State<Api>,
    Authorized(account): Authorized<AccountId>,
    PathParam(id): PathParam<u32>,
) -> Result<Json<wire::Empty>, ApiError> {
    let Found { at, quarantine, uid, .. } = find(&api, account, id).await?;
    let action = Action::Expunge { mailbox: quarantine.mailbox, uids: UidSet::one(uid), only_deleted: false };
    match api.mail.execute(at, action, Vec::new()).await? {
        (_, Response::Refused(refusal)) => Err(refusal.into()),
        _ => Ok(Json(wire::Empty {})),
    }
}

/// Handles [`op::ReleaseQuarantinedMessage`].
async fn release(
    State(api): State<MailApi>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    PathParam(id): PathParam<u32>,
    QueryParams(params): QueryParams<wire::ReleaseQuery>,
) -> Result<Json<wire::ListedSender>, ApiError> {
    let found = find(&api, account, id).await?;
    // The list comes first, so that a failed request can be repeated.
    let sender = if params.allow { Some(list_sender(&api, caller, &found, true).await?) } else { None };
    let (inbox, released) = release_one(&api, found.at, found.uid).await?;
    if api.group.spam_filter.mark(inbox, &released, Report::Ham).is_err() {
        tracing::warn!("cannot train the classifier with a released message");
    }
    Ok(Json(wire::ListedSender { sender }))
}

/// Handles [`op::BlockQuarantinedSender`].
async fn block(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    PathParam(id): PathParam<u32>,
) -> Result<Json<wire::ListedSender>, ApiError> {
    let found = find(&api, account, id).await?;
    Ok(Json(wire::ListedSender { sender: Some(list_sender(&api, caller, &found, false).await?) }))
}

/// Moves the sender of a message to one of the account's lists, and returns the address. The directory
/// requires the right to change the account's filter, which that to its quarantine does not include.
async fn list_sender(api: &Api, caller: Caller, found: &Found, allows: bool) -> Result<String, ApiError> {
    let account = found.at.account;
    caller.permit(&api.directory(), account, Permission::ChangeFilter)?;
    let sender = describe::sender(&Message::read(&header(api, found.at, &found.row).await?, false))
        .ok_or_else(|| {
            let message = "the message has no sender address that can be put on a list";
            Coded::new(StatusCode::UNPROCESSABLE_ENTITY, "no-listable-sender", message)
        })?;
    let mut change = FilterChange { unlist: vec![sender.clone()], ..FilterChange::default() };
    let list = if allows { &mut change.allow } else { &mut change.deny };
    list.push(sender.clone());
    let change = Change::ChangeFilter { scope: FilterScope::Account(account), change };
    api.peers.change(caller.actor, caller.origin, change).await?;
    Ok(sender)
}

/// Moves a message to the inbox, and returns its new location.
pub(crate) async fn release_one(
    api: &Api,
    at: AccountRef,
    uid: Uid,
) -> Result<(MailboxRef, UidSet), ApiError> {
    // The message would take a UID that the old server gives to another one.
    crate::router::jmap::require_moved(&api.directory(), at.account).map_err(|_| {
        let message = "the mailbox is still on its previous server; release the message after the move";
        Coded::new(StatusCode::CONFLICT, "release-before-move", message)
    })?;
    let quarantine = mailbox(api, at, &MailboxName::quarantine())?.ok_or(ApiError::UnknownMessage)?;
    let inbox = mailbox(api, at, &MailboxName::inbox())?.ok_or(ApiError::UnknownMessage)?;
    let found = read::messages_of(api.mail.store(), quarantine, &[uid])?;
    let header_bytes = header(api, at, &found.first().ok_or(ApiError::UnknownMessage)?.row).await?;
    let action = Action::Move {
        from: quarantine.mailbox,
        to: inbox.mailbox,
        uids: UidSet::one(uid),
        require_all: false,
    };
    match api.mail.execute(at, action, Vec::new()).await? {
        (_, Response::Copied { to, .. }) if !to.is_empty() => {
            let id = Message::read(&header_bytes, false).field("x-queue-id");
            if let Some(id) = id.and_then(|id| QueueId::parse(id.trim())) {
                let event = Event::new(now_ms(), Status::Released, phrase!("released"));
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
