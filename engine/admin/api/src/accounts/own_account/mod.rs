//! Handlers for what an owner manages in an account, and an administrator on the owner's behalf.
//!
//! Work on stored mail is bounded per request. The client continues it with further requests, which
//! any node can answer.

mod disposables;
mod history;
mod messages;
mod rule_runs;
mod rules;
mod scripts;
mod settings;
mod storage;

pub(crate) use rules::parse_script;

pub(crate) use scripts::checked_script;

use crate::http::caller::Caller;
use crate::{Api, ApiError};
use estafette_directory::{Change, OwnerChange, Reply};
use estafette_types::AccountId;
use utoipa_axum::router::OpenApiRouter;

/// The endpoints that need only the directory.
pub(crate) fn routes() -> OpenApiRouter<Api> {
    disposables::routes().merge(rules::routes()).merge(scripts::routes()).merge(settings::routes())
}

/// The endpoints that run on a node with the account's shard.
pub(crate) fn mailbox_routes() -> OpenApiRouter<Api> {
    rule_runs::routes().merge(storage::routes()).merge(history::routes())
}

async fn commit(
    api: &Api,
    caller: Caller,
    account: AccountId,
    change: OwnerChange,
) -> Result<Reply, ApiError> {
    api.change_forwards(caller, Change::Owner { account, change }).await
}
