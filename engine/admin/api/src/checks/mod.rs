//! Handlers for the health checks of the server and of each domain, which [`estafette_health`] computes.

pub(crate) mod domain;

use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use std::sync::Arc;

pub(crate) fn routes() -> Vec<Route> {
    routes![op::ListHealthChecks => list]
}

/// Handles [`op::ListHealthChecks`].
async fn list(State(api): State<Api>) -> Result<Json<wire::HealthChecks>, ApiError> {
    Ok(Json(wire::HealthChecks { items: Arc::clone(&api.health).check_server().await }))
}
