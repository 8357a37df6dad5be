//! The handler for `/domains/{domain}/warnings`.

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::PathParams;
use crate::{Api, ApiError, DomainApi};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use utoipa_axum::router::OpenApiRouter;

pub(super) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(show))
}

/// Returns the health checks of a domain, and their facts. If `dns` is `null`, ask again in a moment.
#[utoipa::path(
    get, path = "/domains/{domain}/warnings", operation_id = "show_domain_warnings", tag = "domains",
    responses((status = 200, description = "Success.", body = wire::DomainWarnings)),
)]
async fn show(
    State(api): State<DomainApi>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::DomainWarnings>, ApiError> {
    let domain = caller.domain_any(&api.directory(), &name)?;
    Ok(Json(api.health.check_domain(&domain).await))
}
