//! Handlers for `/cold-tier`, which are for operators.
//!
//! A request is a change of the directory, which the leader of each shard serves in its next pass. The
//! response does not wait for that, so the client polls the status.

use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::JsonBody;
use crate::router::{Route, routes};
use crate::{ApiError, ClusterApi};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{Change, ColdTierChange, Directory, FORMAT_COLD_TIER, Refusal};

type Status = Result<Json<wire::ColdTierStatus>, ApiError>;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ShowColdTier => show,
        op::RunColdTier => run,
        op::RecallColdTier => recall,
        op::ResumeColdTier => resume,
        op::TakeOverColdTier => take_over,
    ]
}

/// Handles [`op::ShowColdTier`].
async fn show(State(api): State<ClusterApi>) -> Status {
    Ok(Json(api.group.cold_tier.status().await))
}

/// Handles [`op::RunColdTier`].
async fn run(
    State(api): State<ClusterApi>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::ColdTierRun>,
) -> Status {
    request(&api, caller, ColdTierChange::Run { verify: input.verify }).await
}

/// Handles [`op::RecallColdTier`].
async fn recall(State(api): State<ClusterApi>, caller: Caller) -> Status {
    request(&api, caller, ColdTierChange::Recall).await
}

/// Handles [`op::ResumeColdTier`].
async fn resume(State(api): State<ClusterApi>, caller: Caller) -> Status {
    request(&api, caller, ColdTierChange::Resume).await
}

/// Handles [`op::TakeOverColdTier`].
async fn take_over(State(api): State<ClusterApi>, caller: Caller) -> Status {
    require_usable(&api).await?;
    api.group.cold_tier.take_over().await.map_err(failed)?;
    request(&api, caller, ColdTierChange::Run { verify: true }).await
}

fn failed(error: estafette_cold_tier::Error) -> Coded {
    Coded::new(StatusCode::SERVICE_UNAVAILABLE, "cold-tier-failed", error)
}

async fn require_usable(api: &ClusterApi) -> Result<(), ApiError> {
    if !api.group.cold_tier.is_configured() {
        let message = "this node has no cold tier; set cold_tier.bucket with `estafette config set`";
        return Err(Coded::new(StatusCode::CONFLICT, "cold-tier-not-configured", message).into());
    }
    api.peers.directory_barrier().await?;
    require_started(&api.directory())
}

async fn request(api: &ClusterApi, caller: Caller, change: ColdTierChange) -> Status {
    require_usable(api).await?;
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
