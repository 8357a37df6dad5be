//! Handlers for `/cluster/failed-commands`: an operator's orders about commands that cannot be applied.

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::PathParams;
use crate::{Api, ApiError, ClusterApi};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_controller::FailedCommandAction;
use utoipa_axum::router::OpenApiRouter;

pub(super) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(set_aside)).routes(routes!(retry)).routes(routes!(discard))
}

/// Sets a failed command aside without waiting for the replicas that are down.
#[utoipa::path(
    post, path = "/cluster/failed-commands/{id}/set-aside",
    operation_id = "set_aside_failed_command", tag = "cluster",
    params(("id" = String, Path, description = "The ID of the command, from `GET /cluster`.")),
    responses((status = 200, description = "Success.", body = wire::Empty)),
)]
pub(super) async fn set_aside(
    State(api): State<ClusterApi>,
    caller: Caller,
    PathParams(id): PathParams<String>,
) -> Result<Json<wire::Empty>, ApiError> {
    caller.require_operator(&api.directory())?;
    api.group.cluster.resolve_failed_command(&id, FailedCommandAction::SetAside).await?;
    Ok(Json(wire::Empty {}))
}

/// Submits a command that was set aside once more. It stays in the list.
#[utoipa::path(
    post, path = "/cluster/failed-commands/{id}/retry",
    operation_id = "retry_failed_command", tag = "cluster",
    params(("id" = String, Path, description = "The ID of the command, from `GET /cluster`.")),
    responses((status = 200, description = "Success.", body = wire::Empty)),
)]
pub(super) async fn retry(
    State(api): State<ClusterApi>,
    caller: Caller,
    PathParams(id): PathParams<String>,
) -> Result<Json<wire::Empty>, ApiError> {
    caller.require_operator(&api.directory())?;
    api.group.cluster.resolve_failed_command(&id, FailedCommandAction::Retry).await?;
    Ok(Json(wire::Empty {}))
}

/// Deletes a command that was set aside, with its messages.
#[utoipa::path(
    delete, path = "/cluster/failed-commands/{id}",
    operation_id = "discard_failed_command", tag = "cluster",
    params(("id" = String, Path, description = "The ID of the command, from `GET /cluster`.")),
    responses((status = 200, description = "Success.", body = wire::Empty)),
)]
pub(super) async fn discard(
    State(api): State<ClusterApi>,
    caller: Caller,
    PathParams(id): PathParams<String>,
) -> Result<Json<wire::Empty>, ApiError> {
    caller.require_operator(&api.directory())?;
    api.group.cluster.resolve_failed_command(&id, FailedCommandAction::Discard).await?;
    Ok(Json(wire::Empty {}))
}
