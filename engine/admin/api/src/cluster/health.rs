//! The unauthenticated health checks: `/health/live` and `/health/ready`.

use crate::ClusterApi;
use crate::router::{Route, routes};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_storage::Health;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::CheckLiveness => live,
        op::CheckReadiness => ready,
    ]
}

/// Handles [`op::CheckLiveness`].
async fn live(State(api): State<ClusterApi>) -> Json<wire::Liveness> {
    Json(wire::Liveness { live: true, waiting_for: api.peers.waiting_for() })
}

/// Handles [`op::CheckReadiness`].
async fn ready(State(api): State<ClusterApi>) -> (StatusCode, Json<wire::Readiness>) {
    let stall = api.health.disabling_stall().await;
    let health = api.mail.store().health();
    let obstacle = api.health.waiting_for();
    let led = obstacle.is_none();
    let removal = api.peers.is_leaving().then(|| "its removal, because it is leaving the cluster".to_owned());
    let ready = led && health != Health::Failed && stall.is_none() && removal.is_none();
    let accepts_mail = led && api.mail.accepts_mail();
    let status = if ready { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    let failure = (health == Health::Failed).then(|| "an operator, because its store has failed".to_owned());
    let waiting_for = failure.or(removal).or(obstacle).or(stall);
    (status, Json(wire::Readiness { ready, accepts_mail, waiting_for }))
}
