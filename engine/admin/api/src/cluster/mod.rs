//! Handlers for `/cluster`: status, initialization, join tokens, nodes and settings.

pub(crate) mod activity;
pub(crate) mod backups;
pub(crate) mod cold_tier;
mod failed_commands;
pub(crate) mod health;
pub(crate) mod jobs;
pub(crate) mod lost_data;
pub(crate) mod monitoring;
pub(crate) mod search_index;
pub(crate) mod shard_moves;
pub(crate) mod status;
pub(crate) mod store;

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::{JsonBody, PathParams};
use crate::{Api, ApiError, ClusterApi};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_controller::TOKEN_VALID_MS;
use estafette_directory::{Change, NodeChange, Rebalancing};
use estafette_raft::NodeId;
use std::time::Duration;
use utoipa_axum::router::OpenApiRouter;

pub(super) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new()
        .routes(routes!(show, init, set))
        .routes(routes!(compare))
        .routes(routes!(token))
        .routes(routes!(change_node, remove_node))
        .merge(failed_commands::routes())
}

/// Returns the nodes, Raft groups and migrations of the cluster.
#[utoipa::path(
    get, path = "/cluster", operation_id = "show_cluster", tag = "cluster",
    responses((status = 200, description = "Success.", body = wire::ClusterStatus)),
)]
pub(super) async fn show(
    State(api): State<ClusterApi>,
    caller: Caller,
) -> Result<Json<wire::ClusterStatus>, ApiError> {
    caller.require_operator(&api.directory())?;
    Ok(Json(api.group.cluster.status().await))
}

/// Compares the replicas of all groups by checksum. This reads every row on every node.
#[utoipa::path(
    get, path = "/cluster/comparison", operation_id = "compare_cluster", tag = "cluster",
    responses((status = 200, description = "Success.", body = wire::Comparison)),
)]
pub(super) async fn compare(
    State(api): State<ClusterApi>,
    caller: Caller,
) -> Result<Json<wire::Comparison>, ApiError> {
    caller.require_operator(&api.directory())?;
    Ok(Json(wire::Comparison { groups: api.group.cluster.compare_replicas().await }))
}

/// Creates a cluster from a standalone node. It can be repeated until another node has joined.
#[utoipa::path(
    post, path = "/cluster", operation_id = "init_cluster", tag = "cluster",
    responses((status = 200, description = "Success.", body = wire::NodeRef)),
)]
pub(super) async fn init(
    State(api): State<ClusterApi>,
    caller: Caller,
) -> Result<Json<wire::NodeRef>, ApiError> {
    caller.require_operator(&api.directory())?;
    api.group.membership.init(caller.actor, caller.origin).await?;
    Ok(Json(wire::NodeRef { node: api.peers.id().0 }))
}

/// Issues a join token.
#[utoipa::path(
    post, path = "/cluster/tokens", operation_id = "create_join_token", tag = "cluster",
    request_body = wire::NewJoinToken,
    responses((status = 200, description = "Success.", body = wire::JoinToken)),
)]
pub(super) async fn token(
    State(api): State<ClusterApi>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::NewJoinToken>,
) -> Result<Json<wire::JoinToken>, ApiError> {
    caller.require_operator(&api.directory())?;
    let valid_ms = input.valid_ms.unwrap_or(TOKEN_VALID_MS);
    let valid = Duration::from_millis(valid_ms);
    let token = api.group.membership.token(caller.actor, caller.origin, valid, input.zone).await?;
    Ok(Json(wire::JoinToken { token: token.text().to_string(), valid_ms }))
}

/// Changes the address, zone or state of a node.
#[utoipa::path(
    patch, path = "/cluster/nodes/{node}", operation_id = "change_node", tag = "cluster",
    params(("node" = u64, Path, description = "The ID of the node.")),
    request_body = wire::NodeUpdate,
    responses((status = 200, description = "Success.", body = wire::Empty)),
)]
pub(super) async fn change_node(
    State(api): State<Api>,
    caller: Caller,
    PathParams(node): PathParams<u64>,
    JsonBody(input): JsonBody<wire::NodeUpdate>,
) -> Result<Json<wire::Empty>, ApiError> {
    caller.require_operator(&api.directory())?;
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

/// Removes a node that has no replicas.
#[utoipa::path(
    delete, path = "/cluster/nodes/{node}", operation_id = "remove_node", tag = "cluster",
    params(("node" = u64, Path, description = "The ID of the node.")),
    responses((status = 200, description = "Success.", body = wire::Empty)),
)]
pub(super) async fn remove_node(
    State(api): State<Api>,
    caller: Caller,
    PathParams(node): PathParams<u64>,
) -> Result<Json<wire::Empty>, ApiError> {
    caller.require_operator(&api.directory())?;
    let change = Change::RemoveNode { node: NodeId(node) };
    api.peers.change(caller.actor, caller.origin, change).await?;
    Ok(Json(wire::Empty {}))
}

/// Changes the settings of the cluster.
#[utoipa::path(
    patch, path = "/cluster", operation_id = "change_cluster", tag = "cluster",
    request_body = wire::ClusterUpdate,
    responses((status = 200, description = "Success.", body = wire::Empty)),
)]
pub(super) async fn set(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::ClusterUpdate>,
) -> Result<Json<wire::Empty>, ApiError> {
    let mut changes = Vec::new();
    {
        let directory = api.directory();
        caller.require_operator(&directory)?;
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
