//! Handlers for the password of an account.

use super::status;
use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{Authorized, JsonBody};
use crate::login::passwords::{Names, NewPassword};
use crate::router::{Route, routes};
use crate::{Api, ApiError, accounts};
use axum::Json;
use axum::extract::State;
use axum::http::HeaderMap;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{Account, Change, CredentialChange, CredentialEdit, ScramChange};
use estafette_types::AccountId;
use std::sync::Arc;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::SetPassword => set,
        op::RequirePasswordChange => change,
        op::RemovePassword => remove,
        op::DeleteScramVerifiers => delete_scram_verifiers,
    ]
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

/// Handles [`op::SetPassword`].
async fn set(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    headers: HeaderMap,
    JsonBody(input): JsonBody<wire::NewPassword>,
) -> Result<(HeaderMap, Json<wire::Credentials>), ApiError> {
    let id = account.id;
    let is_own = caller.own() == Some(account.id);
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

/// Handles [`op::RequirePasswordChange`].
async fn change(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    JsonBody(input): JsonBody<wire::PasswordUpdate>,
) -> Result<Json<wire::CredentialStatus>, ApiError> {
    api.edit_credentials(caller, account, CredentialEdit::RequirePasswordChange(input.must_change)).await?;
    status(&api, account).await
}

/// Handles [`op::RemovePassword`].
async fn remove(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
) -> Result<Json<wire::AccountDetails>, ApiError> {
    api.confirm_password(caller, &account, None).await?;
    api.peers
        .change(caller.actor, caller.origin, Change::SetPassword { account: account.id, password_hash: None })
        .await?;
    accounts::details(&api, account.id).await.map(Json)
}

/// Handles [`op::DeleteScramVerifiers`].
async fn delete_scram_verifiers(
    State(api): State<Api>,
    caller: Caller,
) -> Result<Json<wire::Empty>, ApiError> {
    let change = Change::Credential(CredentialChange::Scram(ScramChange::DeleteAll));
    api.peers.change(caller.actor, caller.origin, change).await?;
    Ok(Json(wire::Empty {}))
}
