//! The unauthenticated health checks: `/health/live` and `/health/ready`.

use crate::http::endpoint::routes;
use crate::{Api, ClusterApi};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_storage::Health;
use utoipa_axum::router::OpenApiRouter;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(live)).routes(routes!(ready))
}

/// Succeeds whenever the process can answer.
#[utoipa::path(
    get, path = "/health/live", operation_id = "check_liveness", tag = "monitoring",
    responses((status = 200, description = "Success.", body = wire::Liveness)),
    security(()),
)]
pub(crate) async fn live(State(api): State<ClusterApi>) -> Json<wire::Liveness> {
    Json(wire::Liveness { live: true, waiting_for: api.peers.waiting_for() })
}

/// Returns 200 if a leader reaches the node, its directory is current, all groups have a leader and
/// the store has not failed, and 503 otherwise. A full disk does not make the node unready, because
/// reads still work.
#[utoipa::path(
    get, path = "/health/ready", operation_id = "check_readiness", tag = "monitoring",
    responses(
        (status = 200, description = "The node is ready.", body = wire::Readiness),
        (status = 503, description = "The node is not ready.", body = wire::Readiness),
    ),
    security(()),
)]
pub(crate) async fn ready(State(api): State<ClusterApi>) -> (StatusCode, Json<wire::Readiness>) {
    let health = api.mail.store().health();
    let led = api.health.has_leaders();
    let ready = led && health != Health::Failed;
    let accepts_mail = led && api.mail.accepts_mail();
    let status = if ready { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    (status, Json(wire::Readiness { ready, accepts_mail, waiting_for: api.peers.waiting_for() }))
}
