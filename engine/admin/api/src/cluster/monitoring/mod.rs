//! The Prometheus endpoint `/metrics`. [`estafette_monitoring`] renders the response.

pub(crate) use estafette_monitoring::{CONTENT_TYPE, render_startup};

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::{Api, ApiError, ClusterApi, ListenerKind};
use axum::extract::{FromRequestParts, State};
use axum::http::header;
use axum::http::request::Parts;
use axum::response::IntoResponse;
use utoipa_axum::router::OpenApiRouter;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(metrics))
}

/// Renders all metrics in the Prometheus text format. On the `https` listener, only operators may
/// read them.
#[utoipa::path(
    get, path = "/metrics", operation_id = "show_metrics", tag = "monitoring",
    responses((status = 200, description = "The metrics.", body = String, content_type = "text/plain")),
    security(()),
)]
pub(crate) async fn metrics(
    State(api): State<ClusterApi>,
    mut parts: Parts,
) -> Result<impl IntoResponse, ApiError> {
    if api.listener == ListenerKind::Internet {
        let caller = Caller::from_request_parts(&mut parts, &*api).await?;
        caller.require_operator(&api.directory())?;
    }
    let text = tokio::task::spawn_blocking(move || api.monitoring.render()).await?;
    Ok(([(header::CONTENT_TYPE, CONTENT_TYPE)], text))
}
