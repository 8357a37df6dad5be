//! Handlers for DMARC aggregate reports and TLS reports.
//!
//! Domain administrators read the reports of their domains. Only operators send reports.

use crate::http::caller::Caller;
use crate::http::extract::{Authorized, PathParam, QueryParams};
use crate::router::{Route, routes};
use crate::{ApiError, DomainApi};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_types::DomainId;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListReports => list,
        op::ShowReport => show,
        op::SummarizeReports => summary,
        op::SendReports => send,
    ]
}

/// Handles [`op::ListReports`].
async fn list(
    State(api): State<DomainApi>,
    Authorized(domain): Authorized<DomainId>,
    QueryParams(query): QueryParams<wire::ReportQuery>,
) -> Result<Json<wire::Page<wire::ReportInfo>>, ApiError> {
    Ok(Json(api.group.reports.list(domain, query).await?))
}

/// Handles [`op::ShowReport`].
async fn show(
    State(api): State<DomainApi>,
    Authorized(domain): Authorized<DomainId>,
    PathParam(id): PathParam<String>,
) -> Result<Json<wire::ReportDetails>, ApiError> {
    api.group.reports.show(domain, id).await?.map(Json).ok_or(ApiError::UnknownReport)
}

/// Handles [`op::SummarizeReports`].
async fn summary(
    State(api): State<DomainApi>,
    Authorized(domain): Authorized<DomainId>,
    QueryParams(query): QueryParams<wire::ReportQuery>,
) -> Result<Json<wire::ReportSummary>, ApiError> {
    Ok(Json(api.group.reports.summary(domain, query).await?))
}

/// Handles [`op::SendReports`].
async fn send(State(api): State<DomainApi>, caller: Caller) -> Result<Json<wire::SentReports>, ApiError> {
    let by = caller.name(&api.directory());
    tracing::info!(by, "sending the pending reports on request");
    Ok(Json(api.group.reports.send_now().await?))
}
