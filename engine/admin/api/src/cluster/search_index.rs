//! Handlers for `/search-index`. Each node has its own index, so they concern only this node.

use crate::http::caller::Caller;
use crate::http::extract::QueryParams;
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::Refusal;
use estafette_mailbox::AccountRef;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::GetSearchIndex => show,
        op::RebuildSearchIndex => rebuild,
        op::UpdateSearchIndex => update,
    ]
}

fn selected(
    api: &Api,
    caller: Caller,
    query: &wire::SearchIndexQuery,
) -> Result<Option<AccountRef>, ApiError> {
    let at = {
        let directory = api.directory();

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

/// Handles [`op::GetSearchIndex`].
async fn show(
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

/// Handles [`op::RebuildSearchIndex`].
async fn rebuild(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::SearchIndexQuery>,
) -> Result<Json<wire::SearchIndexRebuild>, ApiError> {
    let accounts = api.mail.rebuild_index(selected(&api, caller, &params)?).await?;
    let by = caller.name(&api.directory());
    tracing::info!(by, accounts, "rebuild of the search index requested");
    Ok(Json(wire::SearchIndexRebuild { accounts }))
}

/// Handles [`op::UpdateSearchIndex`].
async fn update(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::SearchIndexQuery>,
) -> Result<Json<wire::SearchIndexUpdate>, ApiError> {
    let accounts = api.mail.update_index(selected(&api, caller, &params)?).await?;
    Ok(Json(wire::SearchIndexUpdate { accounts }))
}
