//! Handlers for `/search-index`. Each node derives its own index, so they concern only this node.

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::QueryParams;
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_directory::Refusal;
use estafette_mailbox::AccountRef;
use utoipa_axum::router::OpenApiRouter;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(show)).routes(routes!(rebuild))
}

fn selected(
    api: &Api,
    caller: Caller,
    query: &wire::SearchIndexQuery,
) -> Result<Option<AccountRef>, ApiError> {
    let at = {
        let directory = api.directory();
        caller.require_operator(&directory)?;
        let Some(name) = &query.account else { return Ok(None) };
        let account = caller.account(&directory, name)?;
        AccountRef { shard: account.shard.ok_or(Refusal::NoMailbox)?, account: account.id }
    };
    if !api.mail.shards().is_local(at.shard) {
        let reason = format!("this node has no replica of shard {}, which stores the account", at.shard);
        return Err(ApiError::invalid("account", "account-on-other-nodes", reason));
    }
    Ok(Some(at))
}

/// Returns the extent of this node's search index.
#[utoipa::path(
    get, path = "/search-index", operation_id = "get_search_index", tag = "cluster",
    params(wire::SearchIndexQuery),
    responses((status = 200, description = "Success.", body = wire::SearchIndex)),
)]
pub(crate) async fn show(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::SearchIndexQuery>,
) -> Result<Json<wire::SearchIndex>, ApiError> {
    let status = api.mail.index_status(selected(&api, caller, &params)?).await?;
    Ok(Json(wire::SearchIndex {
        enabled: status.is_enabled,
        pending_accounts: status.pending_accounts,
        indexed_messages: status.indexed,
        unindexed_messages: status.unindexed,
        stale_messages: status.stale,
        bytes: status.bytes,
    }))
}

/// Starts rebuilding this node's search index from the messages. Searches stay exact meanwhile.
#[utoipa::path(
    post, path = "/search-index/rebuild", operation_id = "rebuild_search_index", tag = "cluster",
    params(wire::SearchIndexQuery),
    responses((status = 200, description = "Success.", body = wire::SearchIndexRebuild)),
)]
pub(crate) async fn rebuild(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::SearchIndexQuery>,
) -> Result<Json<wire::SearchIndexRebuild>, ApiError> {
    let accounts = api.mail.rebuild_index(selected(&api, caller, &params)?).await?;
    let by = caller.name(&api.directory());
    tracing::info!(by, accounts, "rebuild of the search index requested");
    Ok(Json(wire::SearchIndexRebuild { accounts }))
}
