//! The handler for `/status/jobs`. The status of jobs is local, so it can be read without a quorum.

use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;

pub(crate) fn routes() -> Vec<Route> {
    routes![op::ListJobs => list]
}

/// Handles [`op::ListJobs`].
async fn list(State(api): State<Api>) -> Result<Json<wire::JobList>, ApiError> {
    Ok(Json(wire::JobList { node: api.peers.id().0, items: api.peers.jobs().list() }))
}
