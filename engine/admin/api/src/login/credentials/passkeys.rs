//! Handlers for the passkeys of an account.

use super::login_name;
use super::second_factor::confirm_both_factors;
use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::{JsonBody, PathParams, QueryParams};
use crate::http::paging::ShortList;
use crate::login::sign_in::passkey::{options, origin};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use estafette_api_types as wire;
use estafette_directory::{CredentialEdit, CredentialRefusal, Passkey, Refusal};
use utoipa_axum::router::OpenApiRouter;

const LIST: ShortList<wire::Passkey> = ShortList {
    id: |item| u64::from(item.id).into(),
    text: |item| item.name.clone(),
    sorts: &[
        ("name", |item| item.name.as_str().into()),
        ("created", |item| item.created_ms.into()),
        ("last_used", |item| item.last_used_ms.unwrap_or(0).into()),
    ],
    order: wire::Order::Asc,
};

pub(super) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(list, add)).routes(routes!(begin)).routes(routes!(remove))
}

fn describe(key: &Passkey) -> wire::Passkey {
    wire::Passkey {
        id: key.id,
        name: key.name.clone(),
        host: key.host.clone(),
        created_ms: key.created_ms,
        last_used_ms: Some(key.used_ms).filter(|ms| *ms != 0),
    }
}

/// Lists the passkeys of an account.
///
/// The sort keys are `name`, `created` and `last_used`.
#[utoipa::path(
    get, path = "/accounts/{account}/passkeys", operation_id = "list_passkeys", tag = "credentials",
    params(wire::ListQuery),
    responses((status = 200, description = "Success.", body = wire::Page<wire::Passkey>)),
)]
async fn list(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    QueryParams(query): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::Passkey>>, ApiError> {
    let directory = api.directory();
    let account = caller.managed_account(&directory, &name)?;
    LIST.page(directory.passkeys(account).iter().map(describe), &query).map(Json)
}

/// Begins to register a passkey for the caller's own account.
///
/// A passkey replaces the password and the second factor, so the caller proves both. It belongs to the
/// host name in the request's `Origin`.
#[utoipa::path(
    post, path = "/accounts/{account}/passkeys/options", operation_id = "begin_passkey_registration",
    tag = "credentials", request_body = wire::PasswordConfirmation,
    responses((status = 200, description = "Success.", body = wire::PasskeyOptions)),
)]
async fn begin(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    headers: HeaderMap,
    JsonBody(input): JsonBody<wire::PasswordConfirmation>,
) -> Result<Json<wire::PasskeyOptions>, ApiError> {
    let account = api.own_account(caller, &name)?;
    let login = login_name(&api.directory(), &account);
    // An origin without a host name is refused first, so that it does not use up the code.
    let ceremony =
        api.auth.begin_passkey_registration(origin(&headers), account.id, &login, &account.real_name)?;
    confirm_both_factors(&api, caller, &account, &input).await?;
    Ok(options(ceremony))
}

/// Adds the passkey that the browser has made from the options.
#[utoipa::path(
    post, path = "/accounts/{account}/passkeys", operation_id = "add_passkey", tag = "credentials",
    request_body = wire::NewPasskey,
    responses((status = 201, description = "Created.", body = wire::Passkey)),
)]
async fn add(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    headers: HeaderMap,
    JsonBody(input): JsonBody<wire::NewPasskey>,
) -> Result<(StatusCode, Json<wire::Passkey>), ApiError> {
    let account = api.own_account(caller, &name)?.id;
    let (name, wire::PasskeyAnswer { state, credential }) = (input.name.trim(), &input.passkey);
    let key = api.auth.finish_passkey_registration(origin(&headers), account, state, credential).await?;
    let key = Passkey { name: name.to_owned(), ..key };
    api.edit_credentials(caller, account, CredentialEdit::AddPasskey(key)).await?;
    let added = api.directory().passkeys(account).iter().find(|key| key.name == name).map(describe);
    Ok((StatusCode::CREATED, Json(added.ok_or(Refusal::from(CredentialRefusal::UnknownPasskey))?)))
}

/// Removes a passkey, and ends the sessions that began with it.
#[utoipa::path(
    delete, path = "/accounts/{account}/passkeys/{id}", operation_id = "remove_passkey", tag = "credentials",
    params(("id" = u32, Path, description = "The ID of the passkey.")),
    responses((status = 200, description = "Success.", body = wire::Empty)),
)]
async fn remove(
    State(api): State<Api>,
    caller: Caller,
    PathParams((name, id)): PathParams<(String, u32)>,
) -> Result<Json<wire::Empty>, ApiError> {
    let account = caller.account(&api.directory(), &name)?.id;
    api.edit_credentials(caller, account, CredentialEdit::RemovePasskey(id)).await?;
    Ok(Json(wire::Empty {}))
}
