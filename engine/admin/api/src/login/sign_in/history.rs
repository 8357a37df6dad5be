//! Handlers for the sign-in history and the session settings of an account.

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::{JsonBody, PathParams};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_directory::{Change, SignInChange};
use estafette_mailbox::SignIn;
use utoipa_axum::router::OpenApiRouter;

pub(super) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(list)).routes(routes!(show_settings, set_settings))
}

fn to_wire(SignIn { attempt, first_ms, last_ms, count }: SignIn) -> wire::SignInEntry {
    let (protocol, result) = (attempt.protocol, attempt.result);
    wire::SignInEntry { protocol, client: attempt.client.to_string(), result, first_ms, last_ms, count }
}

/// Lists the last 50 entries of successful sign-ins and the last 50 of failed ones, latest first.
#[utoipa::path(
    get, path = "/accounts/{account}/sign-ins", operation_id = "list_sign_ins", tag = "sign-in",
    responses((status = 200, description = "The history.", body = wire::Page<wire::SignInEntry>)),
)]
async fn list(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::Page<wire::SignInEntry>>, ApiError> {
    let account = caller.managed_account(&api.directory(), &name)?;
    let history = api.sign_ins.history(account).await?;
    Ok(Json(wire::Page::complete(history.0.into_iter().map(to_wire).collect())))
}

/// Shows whether the account allows only one web session at a time.
#[utoipa::path(
    get, path = "/accounts/{account}/sign-in-settings", operation_id = "show_sign_in_settings",
    tag = "sign-in", params(("account" = String, Path, description = "A username or an address.")),
    responses((status = 200, description = "The settings.", body = wire::SignInSettings)),
)]
async fn show_settings(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::SignInSettings>, ApiError> {
    let directory = api.directory();
    let record = directory.sign_in(caller.managed_account(&directory, &name)?);
    Ok(Json(wire::SignInSettings { single_session: record.is_some_and(|record| record.single_session) }))
}

/// Sets whether the account allows only one web session at a time. Switching this on ends all its
/// web sessions but the caller's, or else the one that was used last.
#[utoipa::path(
    put, path = "/accounts/{account}/sign-in-settings", operation_id = "set_sign_in_settings",
    tag = "sign-in", params(("account" = String, Path, description = "A username or an address.")),
    request_body = wire::SignInSettings,
    responses((status = 200, description = "The settings.", body = wire::SignInSettings)),
)]
async fn set_settings(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::SignInSettings>,
) -> Result<Json<wire::SignInSettings>, ApiError> {
    let account = caller.managed_account(&api.directory(), &name)?;
    let change = SignInChange::SetSingleSession(input.single_session);
    api.peers.change(caller.actor, caller.origin, Change::SignIn { account, change }).await?;
    if input.single_session {
        api.sign_ins.barrier().await?;
        let mut sessions = api.sign_ins.list(Some(account));
        sessions.retain(|session| session.account == account && session.is_valid(&api.directory()));
        sessions.sort_by_key(|session| (caller.session() == Some(session.id), session.used_ms));
        sessions.pop();
        api.sign_ins.end(&sessions.iter().map(|session| session.id).collect::<Vec<_>>()).await?;
    }
    Ok(Json(input))
}
