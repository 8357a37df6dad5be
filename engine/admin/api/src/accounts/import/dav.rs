//! Handlers for `/accounts/{account}/dav-import`, which import calendars and contacts (decision 126).
//!
//! An import lasts as long as its request, so the password for another server is never stored.

use super::imap::PASSWORD_MAX_BYTES;
use crate::accounts::messages;
use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{Authorized, JsonBody, QueryParams};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::{Request, State};
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_dav_server::import::{self, Mode, OldAccount, Source};
use estafette_directory::Account;
use estafette_types::AccountId;
use std::sync::Arc;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ImportDavFile => import_dav_file,
        op::ImportDavServer => import_dav_server,
    ]
}

/// An administrator may fill an account before its move, and its owner only afterwards.
fn target(api: &Api, caller: Caller, account: &Account) -> Result<AccountId, ApiError> {
    let account = messages::target(api, account)?.account;
    if caller.own() == Some(account) {
        crate::router::jmap::require_moved(&api.directory(), account)?;
    }
    Ok(account)
}

async fn run(
    api: &Api,
    account: AccountId,
    source: Source,
    dry_run: bool,
) -> Result<Json<wire::DavImport>, ApiError> {
    let importing = api.dav.import(account, source, if dry_run { Mode::DryRun } else { Mode::Store });
    importing.await.map(Json).map_err(|error| {
        let reason = error.to_string();
        let stopped = format!("{reason}; a repeated import adds only what is still missing");
        let coded = match error.status() {
            401 => Coded::invalid("password", "dav-login-rejected", &reason),
            507 => Coded::new(StatusCode::INSUFFICIENT_STORAGE, "dav-import-full", stopped),
            500 => return ApiError::Unexpected,
            503 => Coded::new(StatusCode::SERVICE_UNAVAILABLE, "unavailable", stopped),
            _ => Coded::new(StatusCode::UNPROCESSABLE_ENTITY, "dav-import-failed", &reason),
        };
        coded.value("reason", reason).into()
    })
}

/// Handles [`op::ImportDavFile`].
async fn import_dav_file(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    QueryParams(query): QueryParams<wire::DavFileQuery>,
    request: Request,
) -> Result<Json<wire::DavImport>, ApiError> {
    let account = target(&api, caller, &account)?;
    let wire::DavFileQuery { kind, into, archive, dry_run } = query;
    if into.as_ref().is_some_and(|name| name.trim().is_empty() || name.len() > wire::DAV_NAME_MAX_BYTES) {
        return Err(ApiError::field("into", format!("must have 1 to {} bytes", wire::DAV_NAME_MAX_BYTES)));
    }
    let (body, _permit) =
        messages::body(&api, account, request, "application/octet-stream", wire::DAV_FILE_MAX_BYTES).await?;
    run(&api, account, Source::Files { kind, into, body, is_archive: archive }, dry_run).await
}

/// Handles [`op::ImportDavServer`].
async fn import_dav_server(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    JsonBody(input): JsonBody<wire::NewDavImport>,
) -> Result<Json<wire::DavImport>, ApiError> {
    let account = target(&api, caller, &account)?;
    let by_operator = caller.is_operator(&api.directory());
    let wire::NewDavImport { url, login, master, password, keep_deleted, dry_run } = input;
    let url = url.trim().to_owned();
    import::check_url(&url, by_operator)
        .map_err(|reason| ApiError::invalid("url", "invalid-dav-url", reason))?;
    let texts = [("login", Some(&login)), ("master", master.as_ref()), ("password", Some(&password))];
    let is_bad = |text: &String| !(1..=PASSWORD_MAX_BYTES).contains(&text.len());
    if let Some((field, _)) = texts.into_iter().find(|(_, text)| text.is_some_and(is_bad)) {
        return Err(ApiError::field(field, format!("must have 1 to {PASSWORD_MAX_BYTES} bytes")));
    }
    // This server must not become a means of guessing passwords elsewhere.
    if !by_operator && !api.dav_logins.admit(account) {
        let message = "the account has had too many imports in a short time; try again in a minute";
        return Err(Coded::new(StatusCode::TOO_MANY_REQUESTS, "too-many-dav-imports", message).into());
    }
    let old = OldAccount {
        url,
        login,
        master,
        password: password.into(),
        by_operator,
        keeps_deleted: keep_deleted,
    };
    run(&api, account, Source::Server(old), dry_run).await
}
