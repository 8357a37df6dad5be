//! Handlers for `/cluster/migrations` and `/cluster/rebalance`, which start and abort
//! shard moves. `GET /cluster` reports their progress.

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::{JsonBody, PathParams};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_controller::plan_rebalance;
use estafette_directory::{Change, Directory, Rebalancing, Refusal};
use estafette_mailbox::AccountRef;
use estafette_record::format::ClusterFormat;
use estafette_types::{AccountId, ShardId};
use utoipa_axum::router::OpenApiRouter;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(start)).routes(routes!(abort)).routes(routes!(rebalance))
}

/// Starts migrating an account to another shard.
#[utoipa::path(
    post, path = "/cluster/migrations", operation_id = "start_migration", tag = "cluster",
    request_body = wire::NewMigration,
    responses((status = 200, description = "Success.", body = wire::StartedMigration)),
)]
pub(crate) async fn start(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::NewMigration>,
) -> Result<Json<wire::StartedMigration>, ApiError> {
    api.peers.directory_barrier().await?;
    let (account, from, to) = {
        let directory = api.directory();
        caller.require_operator(&directory)?;
        let account = caller.account(&directory, &input.account)?;
        let from = account.shard.ok_or(Refusal::NoMailbox)?;
        let to = input.to.map(ShardId).or_else(|| emptiest_other(&directory, account.id, from));
        let to = to.ok_or_else(|| ApiError::invalid("to", "no-other-shard", "there is no other shard"))?;
        (account.id, from, to)
    };
    let change = Change::StartShardMove { account, to };
    api.peers.change(caller.actor, caller.origin, change).await?;
    Ok(Json(wire::StartedMigration { account: input.account, from: from.0, to: to.0 }))
}

/// Returns the target of a shard move in progress, or else the other shard with the fewest accounts.
fn emptiest_other(directory: &Directory, account: AccountId, from: ShardId) -> Option<ShardId> {
    let shard_move = directory.shard_move_of(account).map(|shard_move| shard_move.to);
    shard_move.or_else(|| directory.emptiest_shard_but(Some(from)))
}

/// Aborts a migration in progress.
#[utoipa::path(
    delete, path = "/cluster/migrations/{account}", operation_id = "abort_migration", tag = "cluster",
    responses((status = 200, description = "Success.", body = wire::AbortedMigration)),
)]
pub(crate) async fn abort(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::AbortedMigration>, ApiError> {
    api.peers.directory_barrier().await?;
    let shard_move = {
        let directory = api.directory();
        caller.require_operator(&directory)?;
        let account = caller.account(&directory, &name)?;
        *directory.shard_move_of(account.id).ok_or(Refusal::NoShardMove)?
    };
    api.peers.change(caller.actor, caller.origin, Change::AbortShardMove(shard_move)).await?;
    // The shard move scheduler removes the partial copy from the target shard later.
    let from = AccountRef { shard: shard_move.from, account: shard_move.account };
    if let Err(error) = api.mail.locator().reconcile(from).await {
        tracing::warn!(account = shard_move.account.0, %error, "cannot reach the source shard after aborting a migration");
    }
    Ok(Json(wire::AbortedMigration { account: name, shard: shard_move.from.0 }))
}

/// Plans and starts up to 500 migrations that balance the shards. The cluster goes on emptying the
/// shards in `without` by itself, and assigns no accounts to them until a later request omits them.
#[utoipa::path(
    post, path = "/cluster/rebalance", operation_id = "rebalance_shards", tag = "cluster",
    request_body = wire::RebalanceRequest,
    responses((status = 200, description = "Success.", body = wire::RebalancePlan)),
)]
pub(crate) async fn rebalance(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::RebalanceRequest>,
) -> Result<Json<wire::RebalancePlan>, ApiError> {
    api.peers.directory_barrier().await?;
    caller.require_operator(&api.directory())?;
    let without: Vec<ShardId> = input.without.into_iter().map(ShardId).collect();
    {
        let directory = api.directory();
        let unknown = without.iter().find(|shard| !directory.shards().contains(shard));
        if let Some(unknown) = unknown {
            return Err(Refusal::UnknownShard { shard: unknown.0 }.into());
        }
        if directory.shards().iter().all(|shard| without.contains(shard)) {
            let reason = "at least one shard must remain";
            return Err(ApiError::invalid("without", "no-other-shard", reason));
        }
    }
    let (before, format) = (api.directory().rebalancing().clone(), api.directory().format());
    let has_changed = before.draining != without;
    let change = Change::SetRebalancing(Rebalancing { draining: without.clone(), ..before });
    if has_changed && !input.dry_run && change.format() <= format {
        api.peers.change(caller.actor, caller.origin, change).await?;
    }
    let planned = plan_rebalance(&api.mail, without).await;
    let mut started = Vec::new();
    for one in planned {
        if !input.dry_run {
            let change = Change::StartShardMove { account: one.id, to: one.to };
            match api.peers.change(caller.actor, caller.origin, change).await {
                Ok(_) => {}
                // The limit on concurrent shard moves is reached.
                Err(estafette_node::Error::Refused(Refusal::TooMany { .. })) => break,
                // The account was deleted or is being moved already.
                Err(estafette_node::Error::Refused(_)) => continue,
                Err(error) => return Err(error.into()),
            }
        }
        started.push(wire::PlannedMigration {
            account: one.account,
            from: one.from.0,
            to: one.to.0,
            bytes: one.bytes,
        });
    }
    Ok(Json(wire::RebalancePlan { migrations: started, dry_run: input.dry_run }))
}
