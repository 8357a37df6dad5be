//! The Prometheus endpoint `/metrics`. [`estafette_monitoring`] renders the response.

pub(crate) use estafette_monitoring::{CONTENT_TYPE, render_startup};

use crate::router::{Route, routes};
use crate::{ApiError, ClusterApi};
use axum::extract::State;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use estafette_api_types::operations as op;

pub(crate) fn routes() -> Vec<Route> {
    routes![op::ShowMetrics => metrics]
}

/// Handles [`op::ShowMetrics`].
async fn metrics(State(api): State<ClusterApi>) -> Result<Response, ApiError> {
    let text = tokio::task::spawn_blocking(move || api.monitoring.render()).await?;
    Ok(([(header::CONTENT_TYPE, CONTENT_TYPE)], text).into_response())
}
