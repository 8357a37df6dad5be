//! Handlers for the passkeys of an account.

use super::login_name;
use super::second_factor::confirm_both_factors;
use crate::http::caller::Caller;
use crate::http::extract::{Authorized, JsonBody, PathParam, QueryParams};
use crate::http::paging::ShortList;
use crate::login::sign_in::passkey::{options, origin};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use axum::http::HeaderMap;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{Account, CredentialEdit, CredentialRefusal, Passkey, Refusal};
use estafette_types::AccountId;
use std::sync::Arc;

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

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListPasskeys => list,
        op::BeginPasskeyRegistration => begin,
        op::AddPasskey => add,
        op::RemovePasskey => remove,
    ]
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

/// Handles [`op::ListPasskeys`].
async fn list(
    State(api): State<Api>,
    Authorized(account): Authorized<AccountId>,
    QueryParams(query): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::Passkey>>, ApiError> {
    let directory = api.directory();
    LIST.page(directory.passkeys(account).iter().map(describe), &query).map(Json)
}

/// Handles [`op::BeginPasskeyRegistration`].
async fn begin(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    headers: HeaderMap,
    JsonBody(input): JsonBody<wire::PasswordConfirmation>,
) -> Result<Json<wire::PasskeyOptions>, ApiError> {
    let login = login_name(&api.directory(), &account);
    // An origin without a host name is refused first, so that it does not use up the code.
    let ceremony =
        api.auth.begin_passkey_registration(origin(&headers), account.id, &login, &account.real_name)?;
    confirm_both_factors(&api, caller, &account, &input).await?;
    Ok(options(ceremony))
}

/// Handles [`op::AddPasskey`].
async fn add(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    headers: HeaderMap,
    JsonBody(input): JsonBody<wire::NewPasskey>,
) -> Result<Json<wire::Passkey>, ApiError> {
    let name = input.name.trim();
    let wire::PasskeyAnswer { state, credential } = &input.passkey;
    let key = api.auth.finish_passkey_registration(origin(&headers), account, state, credential).await?;
    let key = Passkey { name: name.to_owned(), ..key };
    api.edit_credentials(caller, account, CredentialEdit::AddPasskey(key)).await?;
    let added = api.directory().passkeys(account).iter().find(|key| key.name == name).map(describe);
    Ok(Json(added.ok_or(Refusal::from(CredentialRefusal::UnknownPasskey))?))
}

/// Handles [`op::RemovePasskey`].
async fn remove(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    PathParam(id): PathParam<u32>,
) -> Result<Json<wire::Empty>, ApiError> {
    api.edit_credentials(caller, account, CredentialEdit::RemovePasskey(id)).await?;
    Ok(Json(wire::Empty {}))
}
