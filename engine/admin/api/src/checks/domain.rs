//! The handler for `/domains/{domain}/warnings`.

use crate::http::extract::Authorized;
use crate::router::{Route, routes};
use crate::{ApiError, DomainApi};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::HostedDomain;
use std::sync::Arc;

pub(crate) fn routes() -> Vec<Route> {
    routes![op::ShowDomainWarnings => show]
}

/// Handles [`op::ShowDomainWarnings`].
async fn show(
    State(api): State<DomainApi>,
    Authorized(domain): Authorized<Arc<HostedDomain>>,
) -> Result<Json<wire::DomainWarnings>, ApiError> {
    Ok(Json(Arc::clone(&api.health).check_domain(&domain).await))
}
