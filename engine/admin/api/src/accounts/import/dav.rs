//! Handlers for `/accounts/{account}/dav-import`, which import calendars and contacts (decision 126).
//!
//! An import lasts as long as its request, so the password for another server is never stored.

use super::imap::PASSWORD_MAX_BYTES;
use crate::accounts::messages;
use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::error::Coded;
use crate::http::extract::{JsonBody, PathParams, QueryParams};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::{Request, State};
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_dav_server::import::{self, Mode, OldAccount, Source};
use estafette_types::AccountId;
use utoipa_axum::router::OpenApiRouter;

pub(super) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(import_dav_file)).routes(routes!(import_dav_server))
}

/// An administrator may fill an account before its move, and its owner only afterwards.
fn target(api: &Api, caller: Caller, name: &str) -> Result<AccountId, ApiError> {
    let account = messages::target(api, caller, name)?.account;
    if caller.own() == Some(account) {
        crate::http::jmap::require_moved(&api.directory(), account)?;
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

/// Imports an iCalendar or vCard file of up to 64 MiB into one collection, without sending any invitation.
/// With `archive`, the body is a tar archive of such files. A repeated import adds nothing twice, and
/// replaces only the objects that nobody has changed here.
#[utoipa::path(
    post, path = "/accounts/{account}/dav-import/file", operation_id = "import_dav_file", tag = "mailboxes",
    params(wire::DavFileQuery),
    request_body(content = String, content_type = "application/octet-stream"),
    responses((status = 200, description = "Success, even if objects were left out.", body = wire::DavImport)),
)]
async fn import_dav_file(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    QueryParams(query): QueryParams<wire::DavFileQuery>,
    request: Request,
) -> Result<Json<wire::DavImport>, ApiError> {
    let account = target(&api, caller, &name)?;
    let wire::DavFileQuery { kind, into, archive, dry_run } = query;
    if into.as_ref().is_some_and(|name| name.trim().is_empty() || name.len() > wire::DAV_NAME_MAX_BYTES) {
        return Err(ApiError::field("into", format!("must have 1 to {} bytes", wire::DAV_NAME_MAX_BYTES)));
    }
    let (body, _permit) =
        messages::body(&api, account, request, "application/octet-stream", wire::DAV_FILE_MAX_BYTES).await?;
    run(&api, account, Source::Files { kind, into, body, is_archive: archive }, dry_run).await
}

/// Copies all calendars and address books of an account on another CalDAV or CardDAV server, without sending
/// any invitation. A repeated import carries over the changes and deletions of that server, except for the
/// objects that were changed here.
#[utoipa::path(
    post, path = "/accounts/{account}/dav-import/server", operation_id = "import_dav_server", tag = "mailboxes",
    request_body = wire::NewDavImport,
    responses((status = 200, description = "Success, even if objects were left out.", body = wire::DavImport)),
)]
async fn import_dav_server(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::NewDavImport>,
) -> Result<Json<wire::DavImport>, ApiError> {
    let account = target(&api, caller, &name)?;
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
