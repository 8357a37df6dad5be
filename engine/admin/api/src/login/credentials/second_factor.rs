//! Handlers for the second factor of an account, and for the roles that must have one.

use super::{login_name, status, wrong_code};
use crate::http::caller::Caller;
use crate::http::extract::{Authorized, JsonBody};
use crate::login::sign_in::check_code;
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use axum::http::HeaderMap;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_auth::{secrets, totp};
use estafette_directory::{Account, Change, CredentialChange, CredentialEdit};
use std::sync::Arc;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::GenerateSecondFactorSecret => new_secret,
        op::EnableSecondFactor => enable,
        op::ResetSecondFactor => reset,
        op::ReplaceRecoveryCodes => replace_recovery_codes,
        op::ShowSecondFactorPolicy => show_policy,
        op::SetSecondFactorPolicy => set_policy,
    ]
}

/// Handles [`op::GenerateSecondFactorSecret`].
async fn new_secret(
    State(api): State<Api>,
    Authorized(account): Authorized<Arc<Account>>,
) -> Result<Json<wire::SecondFactorSecret>, ApiError> {
    let secret = totp::generate()?;
    let login = login_name(&api.directory(), &account);
    let directory = api.directory();
    let brand = directory.branding(directory.customer_of_account(account.id));
    let uri = totp::uri(&secret, brand.name.unwrap_or(&api.public.hostname()), &login)
        .ok_or(ApiError::Unexpected)?;
    Ok(Json(wire::SecondFactorSecret { secret: totp::encode(&secret), uri }))
}

/// Handles [`op::EnableSecondFactor`].
async fn enable(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    headers: HeaderMap,
    JsonBody(input): JsonBody<wire::NewSecondFactor>,
) -> Result<(HeaderMap, Json<wire::RecoveryCodes>), ApiError> {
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

/// Handles [`op::ResetSecondFactor`].
async fn reset(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    headers: HeaderMap,
    JsonBody(input): JsonBody<wire::PasswordConfirmation>,
) -> Result<(HeaderMap, Json<wire::CredentialStatus>), ApiError> {
    confirm_both_factors(&api, caller, &account, &input).await?;
    api.edit_credentials(caller, account.id, CredentialEdit::RemoveSecondFactor).await?;
    let is_own = caller.own() == Some(account.id);
    let cookie = if is_own {
        api.renew_session(caller, &headers, account.password_hash.as_ref()).await?
    } else {
        HeaderMap::new()
    };
    Ok((cookie, status(&api, account.id).await?))
}

/// Handles [`op::ReplaceRecoveryCodes`].
async fn replace_recovery_codes(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    JsonBody(input): JsonBody<wire::PasswordConfirmation>,
) -> Result<Json<wire::RecoveryCodes>, ApiError> {
    confirm_both_factors(&api, caller, &account, &input).await?;
    let (recovery_codes, digests) = secrets::recovery_codes()?;
    api.edit_credentials(caller, account.id, CredentialEdit::ReplaceRecoveryCodes(digests)).await?;
    Ok(Json(wire::RecoveryCodes { recovery_codes }))
}

fn policy(api: &Api) -> Json<wire::SecondFactorPolicy> {
    let roles = api.directory().second_factor_roles().iter().copied().collect();
    Json(wire::SecondFactorPolicy { roles })
}

/// Handles [`op::ShowSecondFactorPolicy`].
async fn show_policy(State(api): State<Api>) -> Result<Json<wire::SecondFactorPolicy>, ApiError> {
    Ok(policy(&api))
}

/// Handles [`op::SetSecondFactorPolicy`].
async fn set_policy(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::SecondFactorPolicy>,
) -> Result<Json<wire::SecondFactorPolicy>, ApiError> {
    let change = CredentialChange::RequireSecondFactor(input.roles.into_iter().collect());
    api.peers.change(caller.actor, caller.origin, Change::Credential(change)).await?;
    Ok(policy(&api))
}
