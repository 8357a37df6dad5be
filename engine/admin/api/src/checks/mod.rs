//! Handlers for the health checks of the server and of each domain, which [`estafette_health`] computes.

mod domain;

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::{Api, ApiError, Server};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_node::job::Jobs;
use std::sync::Arc;
use utoipa_axum::router::OpenApiRouter;

/// The routes that need no quorum.
pub(crate) fn node_routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(list))
}

pub(crate) fn domain_routes() -> OpenApiRouter<Api> {
    domain::routes()
}

/// Returns the health checks of the whole server, including those that have passed. It needs no quorum.
#[utoipa::path(
    get, path = "/status/checks", operation_id = "list_health_checks", tag = "monitoring",
    responses((status = 200, description = "Success.", body = wire::HealthChecks)),
)]
async fn list(State(api): State<Api>, caller: Caller) -> Result<Json<wire::HealthChecks>, ApiError> {
    caller.require_operator(&api.directory())?;
    Ok(Json(wire::HealthChecks { items: api.health.check_server().await }))
}

/// Has the health checks start their jobs.
pub(crate) fn start(server: &Arc<Server>, jobs: &mut Jobs) {
    server.health.start(jobs);
}
