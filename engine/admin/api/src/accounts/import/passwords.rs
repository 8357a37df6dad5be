//! Handlers that take password hashes from another server, and check things for a dry run.
//!
//! They are for operators, because an imported hash bypasses the password policy.

use crate::accounts::own_account;
use crate::http::caller::Caller;
use crate::http::extract::{Authorized, JsonBody};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::password::{PasswordHash, check_imported};
use estafette_directory::{Account, Change};
use std::sync::Arc;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ImportPassword => set,
        op::CheckImport => check,
    ]
}

fn check_hash(hash: &str) -> Result<(), ApiError> {
    check_imported(hash).map_err(|error| ApiError::invalid("hash", "unsupported-password-hash", error))
}

/// Handles [`op::ImportPassword`].
async fn set(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    JsonBody(input): JsonBody<wire::PasswordImport>,
) -> Result<Json<wire::ImportedPassword>, ApiError> {
    api.confirm_password(caller, &account, None).await?;
    check_hash(&input.hash)?;
    let outcome = match &account.password_hash {
        Some(old) if old.is_imported() && old.as_str() == input.hash => {
            wire::PasswordImportOutcome::Unchanged
        }
        Some(old) if !old.is_imported() && !input.replace => wire::PasswordImportOutcome::Kept,
        _ => wire::PasswordImportOutcome::Set,
    };
    if outcome == wire::PasswordImportOutcome::Set && !input.dry_run {
        let hasher = api.auth.hasher();
        let imported = PasswordHash::imported(&input.hash)?;
        let hash =
            api.auth.hashes().run(api.peers.claimant(account.id), move || hasher.admit(imported)).await??;
        let change = Change::SetPassword { account: account.id, password_hash: Some(hash) };
        api.peers.change(caller.actor, caller.origin, change).await?;
    }
    Ok(Json(wire::ImportedPassword { outcome }))
}

/// Handles [`op::CheckImport`].
async fn check(JsonBody(input): JsonBody<wire::ImportCheck>) -> Result<Json<wire::Empty>, ApiError> {
    input.hash.as_deref().map(check_hash).transpose()?;
    input.script.as_deref().map(own_account::parse_script).transpose()?;
    Ok(Json(wire::Empty {}))
}
