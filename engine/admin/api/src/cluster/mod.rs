//! Handlers for `/cluster`: status, initialization, join tokens, nodes and settings.

pub(crate) mod activity;
pub(crate) mod backups;
pub(crate) mod cold_tier;
pub(crate) mod failed_commands;
pub(crate) mod health;
pub(crate) mod jobs;
pub(crate) mod lost_data;
pub(crate) mod monitoring;
pub(crate) mod search_index;
pub(crate) mod settings;
pub(crate) mod shard_moves;
pub(crate) mod status;
pub(crate) mod store;
pub(crate) mod time;

use crate::http::caller::Caller;
use crate::http::extract::{JsonBody, PathParam};
use crate::router::{Route, routes};
use crate::{Api, ApiError, ClusterApi};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_controller::TOKEN_VALID_MS;
use estafette_directory::{Change, NodeChange, Rebalancing};
use estafette_raft::NodeId;
use std::time::Duration;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ShowCluster => show,
        op::CompareCluster => compare,
        op::InitCluster => init,
        op::CreateJoinToken => token,
        op::ChangeNode => change_node,
        op::RemoveNode => remove_node,
        op::ChangeCluster => set,
    ]
}

/// Handles [`op::ShowCluster`].
async fn show(State(api): State<ClusterApi>) -> Result<Json<wire::ClusterStatus>, ApiError> {
    Ok(Json(api.group.cluster.status().await))
}

/// Handles [`op::CompareCluster`].
async fn compare(State(api): State<ClusterApi>) -> Result<Json<wire::Comparison>, ApiError> {
    Ok(Json(wire::Comparison { groups: api.group.cluster.compare_replicas().await }))
}

/// Handles [`op::InitCluster`].
async fn init(State(api): State<ClusterApi>, caller: Caller) -> Result<Json<wire::NodeRef>, ApiError> {
    api.group.membership.init(caller.actor, caller.origin).await?;
    Ok(Json(wire::NodeRef { node: api.peers.id().0 }))
}

/// Handles [`op::CreateJoinToken`].
async fn token(
    State(api): State<ClusterApi>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::NewJoinToken>,
) -> Result<Json<wire::JoinToken>, ApiError> {
    let valid_ms = input.valid_ms.unwrap_or(TOKEN_VALID_MS);
    let valid = Duration::from_millis(valid_ms);
    let token = api.group.membership.token(caller.actor, caller.origin, valid, input.zone).await?;
    Ok(Json(wire::JoinToken { token: token.text().to_string(), valid_ms }))
}

/// Handles [`op::ChangeNode`].
async fn change_node(
    State(api): State<Api>,
    caller: Caller,
    PathParam(node): PathParam<u64>,
    JsonBody(input): JsonBody<wire::NodeUpdate>,
) -> Result<Json<wire::Empty>, ApiError> {
    let changes = [
        input.address.map(NodeChange::Address),
        input.zone.map(NodeChange::Zone),
        input.state.map(NodeChange::State),
    ];
    for change in changes.into_iter().flatten() {
        let change = Change::ChangeNode { node: NodeId(node), change };
        api.peers.change(caller.actor, caller.origin, change).await?;
    }
    Ok(Json(wire::Empty {}))
}

/// Handles [`op::RemoveNode`].
async fn remove_node(
    State(api): State<Api>,
    caller: Caller,
    PathParam(node): PathParam<u64>,
) -> Result<Json<wire::Empty>, ApiError> {
    let change = Change::RemoveNode { node: NodeId(node) };
    api.peers.change(caller.actor, caller.origin, change).await?;
    Ok(Json(wire::Empty {}))
}

/// Handles [`op::ChangeCluster`].
async fn set(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::ClusterUpdate>,
) -> Result<Json<wire::Empty>, ApiError> {
    let mut changes = Vec::new();
    {
        let directory = api.directory();
        if let Some(automatic) = input.auto_rebalance {
            changes
                .push(Change::SetRebalancing(Rebalancing { automatic, ..directory.rebalancing().clone() }));
        }
        if input.replicas.is_some() || input.replace_after_ms.is_some() {
            let present = directory.cluster().ok_or(estafette_directory::Refusal::NoCluster)?;
            changes.push(Change::SetClusterSettings {
                replicas: input.replicas.unwrap_or(present.replicas),
                replace_after_ms: input.replace_after_ms.unwrap_or(present.replace_after_ms),
            });
        }
    }
    changes
        .extend(input.migration_rate_kib.map(|kib_per_second| Change::SetShardMoveRate { kib_per_second }));
    for change in changes {
        api.peers.change(caller.actor, caller.origin, change).await?;
    }
    Ok(Json(wire::Empty {}))
}
