//! The handler for `/accounts/{account}/messages/export`.

use crate::http::authentication::VerifiedLogin;
use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::{PathParams, QueryParams};
use crate::http::proxy;
use crate::{Api, ApiError};
use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::header;
use axum::response::{IntoResponse, Response};
use estafette_api_types as wire;
use estafette_directory::Refusal;
use std::io;
use std::sync::Arc;
use utoipa_axum::router::OpenApiRouter;

pub(super) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(export))
}

/// Streams the account's mail, contacts and calendars as a tar archive, from one snapshot. If a
/// message cannot be read, the connection is closed before the end of the response.
#[utoipa::path(
    get, path = "/accounts/{account}/messages/export", operation_id = "export_account", tag = "mailboxes",
    params(wire::ExportQuery),
    responses((status = 200, description = "Success.", body = String, content_type = "application/x-tar")),
)]
async fn export(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    QueryParams(query): QueryParams<wire::ExportQuery>,
    request: Request,
) -> Result<Response, ApiError> {
    let account = caller.account(&api.directory(), &name)?;
    let login = request.extensions().get::<VerifiedLogin>().cloned();
    let until_revoked = |body: Body| match login {
        Some(login) => login.until_revoked(body),
        None => body,
    };
    if let Some(at) = proxy::remote_location(&api, account.id) {
        let response = proxy::download(&api, caller, at, request.map(|_| Body::empty())).await?;
        return Ok(response.map(until_revoked));
    }
    let worker = api.exports.try_admit(api.peers.claimant(account.id))?;
    let at = api.mail.account_ref(account.id).ok_or(Refusal::NoMailbox)?;
    api.mail.open_account(at).await?;
    let view = api.mail.account_view(api.mail.read_barrier(at).await?)?;
    let pieces = estafette_import_export::export(Arc::clone(&api.mail), view, query.format, worker);
    let body = futures_util::stream::unfold(Some(pieces), |pieces| async move {
        let mut pieces = pieces?;
        match pieces.recv().await {
            Some(piece) => Some((Ok(piece?), Some(pieces))),
            None => Some((Err(io::Error::other("the export has failed")), None)),
        }
    });
    let headers = [
        (header::CONTENT_TYPE, "application/x-tar".to_owned()),
        (header::CONTENT_DISPOSITION, format!("attachment; filename=\"{}.tar\"", account.username)),
    ];
    Ok((headers, until_revoked(Body::from_stream(body))).into_response())
}
