//! Handlers for `/cluster/migrations` and `/cluster/rebalance`, which start and abort
//! shard moves. `GET /cluster` reports their progress.

use crate::http::caller::Caller;
use crate::http::extract::{Authorized, JsonBody, PathParam};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_controller::plan_rebalance;
use estafette_directory::{Change, Directory, Rebalancing, Refusal};
use estafette_mailbox::AccountRef;
use estafette_record::format::ClusterFormat;
use estafette_types::{AccountId, ShardId};

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::StartMigration => start,
        op::AbortMigration => abort,
        op::RebalanceShards => rebalance,
    ]
}

/// Handles [`op::StartMigration`].
async fn start(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::NewMigration>,
) -> Result<Json<wire::StartedMigration>, ApiError> {
    api.peers.directory_barrier().await?;
    let (account, from, to) = {
        let directory = api.directory();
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

/// Handles [`op::AbortMigration`].
async fn abort(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    PathParam(name): PathParam<String>,
) -> Result<Json<wire::AbortedMigration>, ApiError> {
    let shard_move = *api.directory().shard_move_of(account).ok_or(Refusal::NoShardMove)?;
    api.peers.change(caller.actor, caller.origin, Change::AbortShardMove(shard_move)).await?;
    // The shard move scheduler removes the partial copy from the target shard later.
    let from = AccountRef { shard: shard_move.from, account: shard_move.account };
    if let Err(error) = api.mail.locator().reconcile(from).await {
        tracing::warn!(account = shard_move.account.0, %error, "cannot reach the source shard after aborting a migration");
    }
    Ok(Json(wire::AbortedMigration { account: name, shard: shard_move.from.0 }))
}

/// Handles [`op::RebalanceShards`].
async fn rebalance(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::RebalanceRequest>,
) -> Result<Json<wire::RebalancePlan>, ApiError> {
    api.peers.directory_barrier().await?;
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
    let before = api.directory().rebalancing().clone();
    let format = api.directory().format();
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
