//! The handler for `/status/jobs`. The status of jobs is local, so it can be read without a quorum.

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use utoipa_axum::router::OpenApiRouter;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(list))
}

/// Lists the background jobs of this node, each with its last run and its last error.
#[utoipa::path(
    get, path = "/status/jobs", operation_id = "list_jobs", tag = "cluster",
    responses((status = 200, description = "Success.", body = wire::JobList)),
)]
pub(crate) async fn list(State(api): State<Api>, caller: Caller) -> Result<Json<wire::JobList>, ApiError> {
    caller.require_operator(&api.directory())?;
    Ok(Json(wire::JobList { node: api.peers.id().0, items: api.peers.jobs().list() }))
}
