//! The handler for `/accounts/{account}/messages/export`.

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::error::Coded;
use crate::http::extract::{PathParams, QueryParams};
use crate::http::proxy;
use crate::{Api, ApiError};
use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use estafette_api_types as wire;
use estafette_directory::Refusal;
use estafette_types::AccountId;
use parking_lot::Mutex;
use std::io;
use std::sync::Arc;
use utoipa_axum::router::OpenApiRouter;

/// The most exports that a node runs at once. Each holds a thread and a snapshot of the store.
const EXPORTS_MAX: usize = 8;
/// The most exports of one account, so that a slow reader cannot keep all others from theirs.
const ACCOUNT_EXPORTS_MAX: usize = 2;

/// The account of each running export.
static EXPORTS: Mutex<Vec<AccountId>> = Mutex::new(Vec::new());

/// A place in [`EXPORTS`].
struct Permit(AccountId);

impl Permit {
    fn acquire(account: AccountId) -> Option<Permit> {
        let mut running = EXPORTS.lock();
        let own = running.iter().filter(|other| **other == account).count();
        (running.len() < EXPORTS_MAX && own < ACCOUNT_EXPORTS_MAX).then(|| {
            running.push(account);
            Permit(account)
        })
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        let mut running = EXPORTS.lock();
        if let Some(position) = running.iter().position(|other| *other == self.0) {
            running.swap_remove(position);
        }
    }
}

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
    if let Some(at) = proxy::remote_location(&api, account.id) {
        return proxy::download(&api, caller, at, request.map(|_| Body::empty())).await;
    }
    let permit = Permit::acquire(account.id).ok_or_else(|| {
        Coded::new(
            StatusCode::SERVICE_UNAVAILABLE,
            "unavailable",
            "too many exports are running; try again later",
        )
    })?;
    let at = api.mail.account_ref(account.id).ok_or(Refusal::NoMailbox)?;
    api.mail.open_account(at).await?;
    let view = api.mail.account_view(api.mail.read_barrier(at).await?)?;
    let pieces = estafette_import_export::export(Arc::clone(&api.mail), view, query.format, permit);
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
    Ok((headers, Body::from_stream(body)).into_response())
}
