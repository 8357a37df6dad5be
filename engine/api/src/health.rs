//! The unauthenticated health checks: `/health/live` and `/health/ready`.

use super::Api;
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_storage::Health;

/// Succeeds whenever the process can answer.
pub(super) async fn live() -> Json<wire::Liveness> {
    Json(wire::Liveness { live: true })
}

/// Returns 200 if all groups have a leader and the store has not failed, and 503 otherwise. A full
/// disk does not make the node unready, because reads still work.
pub(super) async fn ready(State(api): State<Api>) -> (StatusCode, Json<wire::Readiness>) {
    let health = api.mail.store().health();
    let led = api.has_leaders();
    let ready = led && health != Health::Failed;
    let accepts_mail = led && api.mail.accepts_mail();
    let status = if ready { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    (status, Json(wire::Readiness { ready, accepts_mail }))
}
