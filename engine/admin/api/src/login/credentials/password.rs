//! Handlers for the password of an account.

use super::status;
use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::error::Coded;
use crate::http::extract::{JsonBody, PathParams};
use crate::login::passwords::{Names, NewPassword};
use crate::{Api, ApiError, accounts};
use axum::Json;
use axum::extract::State;
use axum::http::HeaderMap;
use estafette_api_types as wire;
use estafette_directory::{Account, Change, CredentialChange, CredentialEdit, ScramChange};
use utoipa_axum::router::OpenApiRouter;

pub(super) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(set, change, remove)).routes(routes!(delete_scram_verifiers))
}

impl Api {
    /// Checks and hashes a new password for an existing account, or generates one.
    pub(super) async fn password_of(
        &self,
        account: &Account,
        input: Option<String>,
    ) -> Result<NewPassword, ApiError> {
        let addresses = self.directory().account_info(account).addresses;
        let addresses = addresses.into_iter().map(|address| address.address).collect();
        self.password(input.map(Some), Names { username: Some(&account.username), prefix: None, addresses })
            .await
    }
}

/// Sets a password, or generates one.
///
/// All other sessions of the account end, and so do its single-use links. Its app passwords, passkeys
/// and API tokens are revoked too, unless the account itself sets `keep_credentials`.
#[utoipa::path(
    put, path = "/accounts/{account}/password", operation_id = "set_password", tag = "credentials",
    request_body = wire::NewPassword,
    responses((status = 200, description = "Success.", body = wire::Credentials)),
)]
async fn set(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    headers: HeaderMap,
    JsonBody(input): JsonBody<wire::NewPassword>,
) -> Result<(HeaderMap, Json<wire::Credentials>), ApiError> {
    let account = caller.account(&api.directory(), &name)?;
    let (id, is_own) = (account.id, caller.own() == Some(account.id));
    let require_change = CredentialEdit::RequirePasswordChange(true);
    caller.require_permission(&api.directory(), &Change::SetPassword { account: id, password_hash: None })?;
    if input.must_change {
        caller.require_permission(&api.directory(), &require_change.clone().of(id))?;
    }
    if input.keep_credentials && !is_own {
        return Err(ApiError::field("keep_credentials", "only the account itself can keep its credentials"));
    }
    api.confirm_password(caller, &account, input.current_password.as_deref()).await?;
    let is_due = is_own && api.directory().must_change_password(id);
    if is_due
        && let Some(new) = &input.password
        && api.auth.verify_password(&account, new).await
    {
        let message = "the new password must differ from the current one";
        return Err(Coded::invalid("password", "password-unchanged", message).into());
    }
    let password = api.password_of(&account, input.password).await?;
    let change = match password.hash.clone() {
        Some(hash) if is_own && !input.keep_credentials => CredentialEdit::ReplacePassword(hash).of(id),
        password_hash => Change::SetPassword { account: id, password_hash },
    };
    api.peers.change(caller.actor, caller.origin, change).await?;
    if input.must_change {
        api.edit_credentials(caller, id, require_change).await?;
    }
    api.store_scram_verifier(id, &password).await;
    let cookie = if is_own {
        api.renew_session(caller, &headers, password.hash.as_ref()).await?
    } else {
        HeaderMap::new()
    };
    Ok((
        cookie,
        Json(wire::Credentials { username: account.username.to_string(), password: password.generated }),
    ))
}

/// Sets whether the next sign-in must replace the password.
#[utoipa::path(
    patch, path = "/accounts/{account}/password", operation_id = "require_password_change", tag = "credentials",
    request_body = wire::PasswordUpdate,
    responses((status = 200, description = "Success.", body = wire::CredentialStatus)),
)]
async fn change(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::PasswordUpdate>,
) -> Result<Json<wire::CredentialStatus>, ApiError> {
    let account = caller.account(&api.directory(), &name)?.id;
    api.edit_credentials(caller, account, CredentialEdit::RequirePasswordChange(input.must_change)).await?;
    status(&api, account)
}

/// Removes the password, the app passwords and the API tokens, which prevents logins.
#[utoipa::path(
    delete, path = "/accounts/{account}/password", operation_id = "remove_password", tag = "credentials",
    responses((status = 200, description = "Success.", body = wire::AccountDetails)),
)]
async fn remove(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::AccountDetails>, ApiError> {
    let account = caller.account(&api.directory(), &name)?;
    api.confirm_password(caller, &account, None).await?;
    api.peers
        .change(caller.actor, caller.origin, Change::SetPassword { account: account.id, password_hash: None })
        .await?;
    accounts::details(&api, account.id).await.map(Json)
}

/// Deletes the SCRAM verifiers of all passwords and app passwords.
///
/// The passwords stay valid. Nodes on which `login.scram` is on store new verifiers at later logins.
#[utoipa::path(
    delete, path = "/password-verifiers", operation_id = "delete_scram_verifiers", tag = "credentials",
    responses((status = 200, description = "Success.", body = wire::Empty)),
)]
async fn delete_scram_verifiers(
    State(api): State<Api>,
    caller: Caller,
) -> Result<Json<wire::Empty>, ApiError> {
    let change = Change::Credential(CredentialChange::Scram(ScramChange::DeleteAll));
    api.peers.change(caller.actor, caller.origin, change).await?;
    Ok(Json(wire::Empty {}))
}
