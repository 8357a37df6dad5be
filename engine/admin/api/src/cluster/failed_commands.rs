//! Handlers for `/cluster/failed-commands`: an operator's orders about commands that cannot be applied.

use crate::http::extract::PathParam;
use crate::router::{Route, routes};
use crate::{ApiError, ClusterApi};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_controller::FailedCommandAction;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::SetAsideFailedCommand => set_aside,
        op::RetryFailedCommand => retry,
        op::DiscardFailedCommand => discard,
    ]
}

/// Handles [`op::SetAsideFailedCommand`].
async fn set_aside(
    State(api): State<ClusterApi>,
    PathParam(id): PathParam<String>,
) -> Result<Json<wire::Empty>, ApiError> {
    api.group.cluster.resolve_failed_command(&id, FailedCommandAction::SetAside).await?;
    Ok(Json(wire::Empty {}))
}

/// Handles [`op::RetryFailedCommand`].
async fn retry(
    State(api): State<ClusterApi>,
    PathParam(id): PathParam<String>,
) -> Result<Json<wire::Empty>, ApiError> {
    api.group.cluster.resolve_failed_command(&id, FailedCommandAction::Retry).await?;
    Ok(Json(wire::Empty {}))
}

/// Handles [`op::DiscardFailedCommand`].
async fn discard(
    State(api): State<ClusterApi>,
    PathParam(id): PathParam<String>,
) -> Result<Json<wire::Empty>, ApiError> {
    api.group.cluster.resolve_failed_command(&id, FailedCommandAction::Discard).await?;
    Ok(Json(wire::Empty {}))
}
