//! The handler for `/cluster/activity`: the load of all nodes during the last day.

use crate::http::extract::QueryParams;
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_monitoring::ACTIVITY_HOURS_MAX as HOURS_MAX;

pub(crate) fn routes() -> Vec<Route> {
    routes![op::ShowClusterActivity => show]
}

/// Handles [`op::ShowClusterActivity`].
async fn show(
    State(api): State<Api>,
    QueryParams(query): QueryParams<wire::ClusterActivityQuery>,
) -> Result<Json<wire::ClusterActivity>, ApiError> {
    let hours = query.hours.unwrap_or(HOURS_MAX);
    if !(1..=HOURS_MAX).contains(&hours) {
        return Err(ApiError::invalid("hours", "out-of-range", format!("must be from 1 to {HOURS_MAX}"))
            .with("min", 1)
            .with("max", HOURS_MAX));
    }
    Ok(Json(api.monitoring.activity(hours).await))
}
