//! The handler for `/cluster/activity`: the load of all nodes during the last day.

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::QueryParams;
use crate::{Api, ApiError, Services};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_monitoring::ACTIVITY_HOURS_MAX as HOURS_MAX;
use estafette_node::job::Jobs;
use std::sync::Arc;
use utoipa_axum::router::OpenApiRouter;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(show))
}

/// Returns the version, the disk and the recent load of every node.
#[utoipa::path(
    get,
    path = "/cluster/activity",
    operation_id = "show_cluster_activity",
    tag = "cluster",
    params(wire::ClusterActivityQuery),
    responses((status = 200, description = "The load of the nodes", body = wire::ClusterActivity))
)]
async fn show(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(query): QueryParams<wire::ClusterActivityQuery>,
) -> Result<Json<wire::ClusterActivity>, ApiError> {
    caller.require_operator(&api.directory())?;
    let hours = query.hours.unwrap_or(HOURS_MAX);
    if !(1..=HOURS_MAX).contains(&hours) {
        return Err(ApiError::invalid("hours", "out-of-range", format!("must be from 1 to {HOURS_MAX}"))
            .with("min", 1)
            .with("max", HOURS_MAX));
    }
    Ok(Json(api.monitoring.activity(hours).await))
}

/// Has the monitoring service start its jobs.
pub(crate) fn serve(services: &Arc<Services>, jobs: &mut Jobs) {
    services.monitoring.start(jobs);
}
