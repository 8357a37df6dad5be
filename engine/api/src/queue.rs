//! Handlers for `/queue`, the messages that wait for delivery.

use super::caller::Caller;
use super::extract::{PathParams, QueryParams};
use super::{Api, ApiError, Shared};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_mailstore::{PAGE_MAX, QueueClient};
use estafette_queue::{EntryId, EntryInfo, EntryKey};
use estafette_types::ShardId;

impl Shared {
    pub(super) fn queue(&self) -> QueueClient {
        QueueClient::new(self.mail.shards().clone())
    }
}

fn key(text: &str) -> Result<EntryKey, ApiError> {
    text.parse().map_err(|error| ApiError::field("id", error))
}

fn to_wire(item: EntryInfo) -> wire::QueueEntry {
    let recipients = item.recipients.into_iter().map(|recipient| wire::QueueRecipient {
        address: recipient.address,
        account: recipient.account,
        state: recipient.state,
        last_reply: recipient.last_reply,
        last_attempt_ms: recipient.last_attempt_ms,
    });
    wire::QueueEntry {
        id: item.id,
        sender: item.sender,
        submitter: item.submitter,
        size: item.size,
        created_ms: item.created_ms,
        attempts: item.attempts,
        next_ms: item.next_ms,
        recipients: recipients.collect(),
    }
}

fn matches(item: &EntryInfo, search: &str) -> bool {
    item.sender.to_lowercase().contains(search)
        || item.recipients.iter().any(|recipient| recipient.address.to_lowercase().contains(search))
}

/// Lists the queued messages of all reachable shards.
pub(super) async fn list(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::QueueQuery>,
) -> Result<Json<wire::QueuePage>, ApiError> {
    caller.require_operator(&api.directory())?;
    let after = params.after.as_deref().map(key).transpose()?;
    let limit = params.limit.unwrap_or(PAGE_MAX).clamp(1, PAGE_MAX);
    let search = params.search.to_lowercase();
    let mut shards = api.directory().shards().to_vec();
    shards.retain(|shard| after.is_none_or(|after| after.shard <= *shard));
    let (mut items, mut missing) = (Vec::new(), Vec::new());
    for shard in shards {
        let after = after.filter(|after| after.shard == shard).map(|after| after.id);
        match of_shard(&api, shard, after, &search, limit + 1 - items.len()).await {
            Ok(more) => items.extend(more),
            // The entries of reachable shards are still useful during a partition.
            Err(error) if error.is_transient() => missing.push(shard.0),
            Err(error) => return Err(error.into()),
        }
        if items.len() > limit {
            break;
        }
    }
    let more = items.len() > limit;
    items.truncate(limit);
    Ok(Json(wire::QueuePage {
        items: items.into_iter().map(to_wire).collect(),
        more,
        missing_shards: missing,
    }))
}

/// Returns up to `limit` matching entries of one shard.
async fn of_shard(
    api: &Api,
    shard: ShardId,
    mut after: Option<EntryId>,
    search: &str,
    limit: usize,
) -> Result<Vec<EntryInfo>, estafette_mailstore::Error> {
    let mut found = Vec::new();
    loop {
        let page = api.mail.queue_page(shard, after, PAGE_MAX).await?;
        let last = page.last().and_then(|item| item.id.parse::<EntryKey>().ok());
        let is_last = page.len() < PAGE_MAX;
        found.extend(page.into_iter().filter(|item| matches(item, search)));
        if is_last || last.is_none() || found.len() >= limit {
            found.truncate(limit);
            return Ok(found);
        }
        after = last.map(|key| key.id);
    }
}

/// Returns a queue entry with the last reply for each recipient.
pub(super) async fn show(
    State(api): State<Api>,
    caller: Caller,
    PathParams(id): PathParams<String>,
) -> Result<Json<wire::QueueEntry>, ApiError> {
    caller.require_operator(&api.directory())?;
    api.mail.queue_entry(key(&id)?).await?.map(to_wire).map(Json).ok_or(ApiError::UnknownMessage)
}

/// Schedules a delivery attempt now.
pub(super) async fn retry(
    State(api): State<Api>,
    caller: Caller,
    PathParams(id): PathParams<String>,
) -> Result<Json<wire::Empty>, ApiError> {
    caller.require_operator(&api.directory())?;
    match api.queue().retry(key(&id)?).await? {
        true => Ok(Json(wire::Empty {})),
        false => Err(ApiError::UnknownMessage),
    }
}

/// Removes a message from the queue.
pub(super) async fn cancel(
    State(api): State<Api>,
    caller: Caller,
    PathParams(id): PathParams<String>,
    QueryParams(params): QueryParams<wire::CancelQuery>,
) -> Result<Json<wire::Empty>, ApiError> {
    caller.require_operator(&api.directory())?;
    match api.queue().cancel(key(&id)?, params.bounce).await? {
        true => Ok(Json(wire::Empty {})),
        false => Err(ApiError::UnknownMessage),
    }
}
