//! The handlers for `/accounts/{account}/messages/export` and `/store/dump`.

use crate::http::authentication::{Credential, VerifiedLogin};
use crate::http::caller::Caller;
use crate::http::extract::{Authorized, QueryParams};
use crate::http::proxy;
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::header;
use axum::response::{IntoResponse, Response};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{Account, Refusal};
use estafette_import_export::{ExportOptions, Pieces};
use std::io;
use std::sync::Arc;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ExportAccount => export,
        op::DumpAccount => dump,
    ]
}

/// Handles [`op::ExportAccount`].
async fn export(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    QueryParams(query): QueryParams<wire::ExportQuery>,
    request: Request,
) -> Result<Response, ApiError> {
    let options = ExportOptions {
        format: query.format,
        with_settings: !matches!(caller.credential, Credential::Token { .. } | Credential::AppPassword),
        with_history: caller.own().is_none_or(|own| own == account.id),
        with_legal_hold: false,
    };
    archive(&api, caller, &account, options, request).await
}

/// Responds with the archive of an account. A node without its shard passes the request on.
pub(crate) async fn archive(
    api: &Api,
    caller: Caller,
    account: &Account,
    options: ExportOptions,
    request: Request,
) -> Result<Response, ApiError> {
    let login = request.extensions().get::<VerifiedLogin>().cloned();
    let until_revoked = |body: Body| match login {
        Some(login) => login.until_revoked(body),
        None => body,
    };
    if let Some(at) = proxy::remote_location(api, account.id) {
        let response = proxy::download(api, caller, at, request.map(|_| Body::empty())).await?;
        return Ok(response.map(until_revoked));
    }
    let worker = api.exports.try_admit(api.peers.claimant(account.id))?;
    let at = api.mail.account_ref(account.id).ok_or(Refusal::NoMailbox)?;
    api.mail.open_account(at).await?;
    let view = api.mail.account_view(api.mail.read_barrier(at).await?)?;
    let pieces = estafette_import_export::export(Arc::clone(&api.mail), view, options, worker);
    let headers = [
        (header::CONTENT_TYPE, "application/x-tar".to_owned()),
        (header::CONTENT_DISPOSITION, format!("attachment; filename=\"{}.tar\"", account.username)),
    ];
    Ok((headers, until_revoked(body(pieces))).into_response())
}

/// Handles [`op::DumpAccount`].
async fn dump(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(query): QueryParams<wire::DumpQuery>,
    request: Request,
) -> Result<Response, ApiError> {
    let account = caller.account(&api.directory(), &query.account)?;
    if let Some(at) = proxy::remote_location(&api, account.id) {
        return proxy::download(&api, caller, at, request.map(|_| Body::empty())).await;
    }
    let worker = api.exports.try_admit(api.peers.claimant(account.id))?;
    let at = api.mail.account_ref(account.id).ok_or(Refusal::NoMailbox)?;
    api.mail.open_account(at).await?;
    let view = api.mail.account_view(api.mail.read_barrier(at).await?)?;
    let records = api.directory().dump(&account, api.peers.directory().data_key());
    let pieces = estafette_import_export::dump(records, view, worker);
    Ok(([(header::CONTENT_TYPE, "text/plain")], body(pieces)).into_response())
}

fn body(pieces: Pieces) -> Body {
    Body::from_stream(futures_util::stream::unfold(Some(pieces), |pieces| async move {
        let mut pieces = pieces?;
        match pieces.recv().await {
            Some(piece) => Some((Ok(piece?), Some(pieces))),
            None => Some((Err(io::Error::other("the export has failed")), None)),
        }
    }))
}
