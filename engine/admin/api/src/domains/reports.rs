//! Handlers for DMARC aggregate reports and TLS reports.
//!
//! Domain administrators read the reports of their domains. Only operators send reports.

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::{PathParams, QueryParams};
use crate::{Api, ApiError, DomainApi};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use utoipa_axum::router::OpenApiRouter;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new()
        .routes(routes!(list))
        .routes(routes!(summary))
        .routes(routes!(show))
        .routes(routes!(send))
}

/// Lists the DMARC and TLS reports that a domain has received, the newest first.
#[utoipa::path(
    get, path = "/domains/{domain}/reports", operation_id = "list_reports", tag = "reports",
    params(wire::ReportQuery),
    responses((status = 200, description = "Success.", body = wire::Page<wire::ReportInfo>)),
)]
pub(crate) async fn list(
    State(api): State<DomainApi>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    QueryParams(query): QueryParams<wire::ReportQuery>,
) -> Result<Json<wire::Page<wire::ReportInfo>>, ApiError> {
    let domain = caller.domain(&api.directory(), &name)?.id;
    Ok(Json(api.group.reports.list(domain, query).await?))
}

/// Shows a received report with all its records.
#[utoipa::path(
    get, path = "/domains/{domain}/reports/{id}", operation_id = "show_report", tag = "reports",
    params(("id" = String, Path, description = "The ID of the report.")),
    responses((status = 200, description = "Success.", body = wire::ReportDetails)),
)]
pub(crate) async fn show(
    State(api): State<DomainApi>,
    caller: Caller,
    PathParams((name, id)): PathParams<(String, String)>,
) -> Result<Json<wire::ReportDetails>, ApiError> {
    let domain = caller.domain(&api.directory(), &name)?.id;
    api.group.reports.show(domain, id).await?.map(Json).ok_or(ApiError::UnknownReport)
}

/// Sums the reports of a domain: who sends as the domain, and which TLS sessions with it fail.
#[utoipa::path(
    get, path = "/domains/{domain}/reports/summary", operation_id = "summarize_reports", tag = "reports",
    params(wire::ReportQuery),
    responses((status = 200, description = "Success.", body = wire::ReportSummary)),
)]
pub(crate) async fn summary(
    State(api): State<DomainApi>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    QueryParams(query): QueryParams<wire::ReportQuery>,
) -> Result<Json<wire::ReportSummary>, ApiError> {
    let domain = caller.domain(&api.directory(), &name)?.id;
    Ok(Json(api.group.reports.summary(domain, query).await?))
}

/// Sends the reports on all that was counted so far, without waiting for the end of the day.
#[utoipa::path(
    post, path = "/reports/send", operation_id = "send_reports", tag = "reports",
    responses((status = 200, description = "Success.", body = wire::SentReports)),
)]
pub(crate) async fn send(
    State(api): State<DomainApi>,
    caller: Caller,
) -> Result<Json<wire::SentReports>, ApiError> {
    caller.require_operator(&api.directory())?;
    let by = caller.name(&api.directory());
    tracing::info!(by, "sending the pending reports on request");
    Ok(Json(api.group.reports.send_now().await?))
}
