//! Handlers for `/cluster/time`: the clocks of the nodes, and an operator's orders about them.

use crate::http::extract::PathParam;
use crate::router::{Route, routes};
use crate::{ApiError, ClusterApi};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ShowClusterTime => show,
        op::ConfirmTime => confirm,
        op::RepairGroupTime => repair,
    ]
}

/// Handles [`op::ShowClusterTime`].
async fn show(State(api): State<ClusterApi>) -> Result<Json<wire::ClusterTime>, ApiError> {
    Ok(Json(api.group.cluster.clocks().await))
}

/// Handles [`op::ConfirmTime`].
async fn confirm(State(api): State<ClusterApi>) -> Result<Json<wire::NodeClock>, ApiError> {
    Ok(Json(api.group.cluster.confirm_time().await?))
}

/// Handles [`op::RepairGroupTime`].
async fn repair(
    State(api): State<ClusterApi>,
    PathParam(group): PathParam<String>,
) -> Result<Json<wire::Empty>, ApiError> {
    api.group.cluster.repair_time(&group).await?;
    Ok(Json(wire::Empty {}))
}
