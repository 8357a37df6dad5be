//! Handlers for the second factor of an account, and for the roles that must have one.

use super::{login_name, status, wrong_code};
use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::{JsonBody, PathParams};
use crate::login::sign_in::check_code;
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use axum::http::HeaderMap;
use estafette_api_types as wire;
use estafette_auth::{secrets, totp};
use estafette_directory::{Account, Change, CredentialChange, CredentialEdit};
use std::sync::Arc;
use utoipa_axum::router::OpenApiRouter;

pub(super) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new()
        .routes(routes!(new_secret))
        .routes(routes!(enable))
        .routes(routes!(reset))
        .routes(routes!(replace_recovery_codes))
        .routes(routes!(show_policy, set_policy))
}

/// Generates a secret for an authenticator app.
///
/// Nothing changes until the secret is sent back with a code.
#[utoipa::path(
    post, path = "/accounts/{account}/second-factor/secret", operation_id = "generate_second_factor_secret",
    tag = "credentials",
    responses((status = 200, description = "Success.", body = wire::SecondFactorSecret)),
)]
async fn new_secret(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::SecondFactorSecret>, ApiError> {
    let account = api.own_account(caller, &name)?;
    let (secret, login) = (totp::generate()?, login_name(&api.directory(), &account));
    let directory = api.directory();
    let brand = directory.branding(directory.customer_of_account(account.id));
    let uri = totp::uri(&secret, brand.name.unwrap_or(api.public.hostname()), &login)
        .ok_or(ApiError::Unexpected)?;
    Ok(Json(wire::SecondFactorSecret { secret: totp::encode(&secret), uri }))
}

/// Switches the second factor on.
///
/// From then on, mail protocols and HTTP Basic authentication accept only app passwords. All other
/// sessions that began with the account's password end.
#[utoipa::path(
    put, path = "/accounts/{account}/second-factor", operation_id = "enable_second_factor", tag = "credentials",
    request_body = wire::NewSecondFactor,
    responses((status = 200, description = "Success.", body = wire::RecoveryCodes)),
)]
async fn enable(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    headers: HeaderMap,
    JsonBody(input): JsonBody<wire::NewSecondFactor>,
) -> Result<(HeaderMap, Json<wire::RecoveryCodes>), ApiError> {
    let account = api.own_account(caller, &name)?;
    let secret = totp::decode(&input.secret)
        .ok_or_else(|| ApiError::field("secret", "expected 160 bits in Base32"))?;
    api.confirm_password(caller, &account, input.current_password.as_deref()).await?;
    // The caller knows the secret, so guessing a code gains nothing and needs no limit.
    if !api.auth.use_totp_code(account.id, &secret, &input.code).await? {
        return Err(wrong_code().into());
    }
    let (recovery_codes, digests) = secrets::recovery_codes()?;
    let secret = api.peers.directory().data_key().seal(&secret.0);
    api.edit_credentials(
        caller,
        account.id,
        CredentialEdit::EnableSecondFactor { secret, recovery_codes: digests },
    )
    .await?;
    let cookie = api.renew_session(caller, &headers, account.password_hash.as_ref()).await?;
    Ok((cookie, Json(wire::RecoveryCodes { recovery_codes })))
}

/// Requires the password and a code of a caller who changes their own second factor.
pub(super) async fn confirm_both_factors(
    api: &Api,
    caller: Caller,
    account: &Arc<Account>,
    input: &wire::PasswordConfirmation,
) -> Result<(), ApiError> {
    api.confirm_password(caller, account, input.current_password.as_deref()).await?;
    let needs_code = caller.own() == Some(account.id) && api.directory().has_second_factor(account.id);
    if needs_code { check_code(api, account, input.code.as_deref(), caller.client()).await } else { Ok(()) }
}

/// Switches the second factor off, and deletes the recovery codes. The owner needs a code.
#[utoipa::path(
    post, path = "/accounts/{account}/second-factor/reset", operation_id = "reset_second_factor", tag = "credentials",
    request_body = wire::PasswordConfirmation,
    responses((status = 200, description = "Success.", body = wire::CredentialStatus)),
)]
async fn reset(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    headers: HeaderMap,
    JsonBody(input): JsonBody<wire::PasswordConfirmation>,
) -> Result<(HeaderMap, Json<wire::CredentialStatus>), ApiError> {
    let account = caller.account(&api.directory(), &name)?;
    confirm_both_factors(&api, caller, &account, &input).await?;
    api.edit_credentials(caller, account.id, CredentialEdit::RemoveSecondFactor).await?;
    let is_own = caller.own() == Some(account.id);
    let cookie = if is_own {
        api.renew_session(caller, &headers, account.password_hash.as_ref()).await?
    } else {
        HeaderMap::new()
    };
    Ok((cookie, status(&api, account.id)?))
}

/// Replaces all recovery codes. The owner needs a code.
#[utoipa::path(
    post, path = "/accounts/{account}/second-factor/recovery-codes", operation_id = "replace_recovery_codes",
    tag = "credentials",
    request_body = wire::PasswordConfirmation,
    responses((status = 200, description = "Success.", body = wire::RecoveryCodes)),
)]
async fn replace_recovery_codes(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::PasswordConfirmation>,
) -> Result<Json<wire::RecoveryCodes>, ApiError> {
    let account = api.own_account(caller, &name)?;
    confirm_both_factors(&api, caller, &account, &input).await?;
    let (recovery_codes, digests) = secrets::recovery_codes()?;
    api.edit_credentials(caller, account.id, CredentialEdit::ReplaceRecoveryCodes(digests)).await?;
    Ok(Json(wire::RecoveryCodes { recovery_codes }))
}

fn policy(api: &Api) -> Json<wire::SecondFactorPolicy> {
    let roles = api.directory().second_factor_roles().iter().copied().collect();
    Json(wire::SecondFactorPolicy { roles })
}

/// Returns the roles that must use a second factor.
#[utoipa::path(
    get, path = "/second-factor-policy", operation_id = "show_second_factor_policy", tag = "credentials",
    responses((status = 200, description = "Success.", body = wire::SecondFactorPolicy)),
)]
async fn show_policy(
    State(api): State<Api>,
    caller: Caller,
) -> Result<Json<wire::SecondFactorPolicy>, ApiError> {
    caller.require_operator(&api.directory())?;
    Ok(policy(&api))
}

/// Sets the roles that must use a second factor.
///
/// An account of such a role can do nothing else in the API until it has set one up.
#[utoipa::path(
    put, path = "/second-factor-policy", operation_id = "set_second_factor_policy", tag = "credentials",
    request_body = wire::SecondFactorPolicy,
    responses((status = 200, description = "Success.", body = wire::SecondFactorPolicy)),
)]
async fn set_policy(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::SecondFactorPolicy>,
) -> Result<Json<wire::SecondFactorPolicy>, ApiError> {
    let change = CredentialChange::RequireSecondFactor(input.roles.into_iter().collect());
    api.peers.change(caller.actor, caller.origin, Change::Credential(change)).await?;
    Ok(policy(&api))
}
