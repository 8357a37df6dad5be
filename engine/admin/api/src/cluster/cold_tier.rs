//! Handlers for `/cold-tier`, which are for operators.
//!
//! A request is a change of the directory, which the leader of each shard serves in its next pass. The
//! response does not wait for that, so the client polls the status.

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::error::Coded;
use crate::http::extract::JsonBody;
use crate::{Api, ApiError, ClusterApi};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_directory::{Change, ColdTierChange, Directory, FORMAT_COLD_TIER, Refusal};
use utoipa_axum::router::OpenApiRouter;

type Status = Result<Json<wire::ColdTierStatus>, ApiError>;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new()
        .routes(routes!(show))
        .routes(routes!(run))
        .routes(routes!(recall))
        .routes(routes!(resume))
        .routes(routes!(take_over))
}

/// Returns the state of the cold tier, and the result of the last pass over each shard.
#[utoipa::path(
    get, path = "/cold-tier", operation_id = "show_cold_tier", tag = "cluster",
    responses((status = 200, description = "Success.", body = wire::ColdTierStatus)),
)]
async fn show(State(api): State<ClusterApi>, caller: Caller) -> Status {
    caller.require_operator(&api.directory())?;
    Ok(Json(api.group.cold_tier.status().await))
}

/// Starts a pass of the cold tier over every shard, without waiting for its end.
#[utoipa::path(
    post, path = "/cold-tier/run", operation_id = "run_cold_tier", tag = "cluster",
    request_body = wire::ColdTierRun,
    responses((status = 200, description = "Success.", body = wire::ColdTierStatus)),
)]
async fn run(
    State(api): State<ClusterApi>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::ColdTierRun>,
) -> Status {
    request(&api, caller, ColdTierChange::Run { verify: input.verify }).await
}

/// Stops moving mail to the cold tier, and starts to bring all of it back to the nodes.
#[utoipa::path(
    post, path = "/cold-tier/recall", operation_id = "recall_cold_tier", tag = "cluster",
    responses((status = 200, description = "Success.", body = wire::ColdTierStatus)),
)]
async fn recall(State(api): State<ClusterApi>, caller: Caller) -> Status {
    request(&api, caller, ColdTierChange::Recall).await
}

/// Ends a recall, so that old mail moves to the cold tier again. A lost owner marker is written anew.
#[utoipa::path(
    post, path = "/cold-tier/resume", operation_id = "resume_cold_tier", tag = "cluster",
    responses((status = 200, description = "Success.", body = wire::ColdTierStatus)),
)]
async fn resume(State(api): State<ClusterApi>, caller: Caller) -> Status {
    request(&api, caller, ColdTierChange::Resume).await
}

/// Lets copies of data directories replace their stopped originals, and starts a pass that verifies every
/// pack. The packs that only the originals know are deleted.
#[utoipa::path(
    post, path = "/cold-tier/take-over", operation_id = "take_over_cold_tier", tag = "cluster",
    responses((status = 200, description = "Success.", body = wire::ColdTierStatus)),
)]
async fn take_over(State(api): State<ClusterApi>, caller: Caller) -> Status {
    require_usable(&api, &caller).await?;
    api.group.cold_tier.take_over().await.map_err(failed)?;
    request(&api, caller, ColdTierChange::Run { verify: true }).await
}

fn failed(error: estafette_cold_tier::Error) -> Coded {
    Coded::new(StatusCode::SERVICE_UNAVAILABLE, "cold-tier-failed", error)
}

async fn require_usable(api: &ClusterApi, caller: &Caller) -> Result<(), ApiError> {
    caller.require_operator(&api.directory())?;
    if !api.group.cold_tier.is_configured() {
        let message = "this node has no cold tier; set cold_tier.bucket on all nodes, and restart them";
        return Err(Coded::new(StatusCode::CONFLICT, "cold-tier-not-configured", message).into());
    }
    api.peers.directory_barrier().await?;
    require_started(&api.directory())
}

async fn request(api: &ClusterApi, caller: Caller, change: ColdTierChange) -> Status {
    require_usable(api, &caller).await?;
    let tier = &api.group.cold_tier;
    if change == ColdTierChange::Resume {
        tier.write_marker().await.map_err(failed)?;
    }
    api.peers.change(caller.actor, caller.origin, Change::ColdTier(change)).await?;
    // The status must have the number of this request, because the client waits for it.
    api.peers.directory_barrier().await?;
    Ok(Json(tier.status().await))
}

fn require_started(directory: &Directory) -> Result<(), ApiError> {
    if directory.format() < FORMAT_COLD_TIER {
        return Err(Refusal::FormatNotActive { format: FORMAT_COLD_TIER }.into());
    }
    if directory.cold_tier().is_none() {
        let message = "the cold tier has not reached its bucket yet; see `estafette cold-tier status`";
        return Err(Coded::new(StatusCode::CONFLICT, "cold-tier-not-started", message).into());
    }
    Ok(())
}
