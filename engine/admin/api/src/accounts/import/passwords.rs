//! Handlers that take password hashes from another server, and check things for a dry run.
//!
//! They are for operators, because an imported hash bypasses the password policy.

use crate::accounts::own_account;
use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::{JsonBody, PathParams};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_directory::Change;
use estafette_directory::password::{PasswordHash, check_imported};
use utoipa_axum::router::OpenApiRouter;

pub(super) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(set)).routes(routes!(check))
}

fn check_hash(hash: &str) -> Result<(), ApiError> {
    check_imported(hash).map_err(|error| ApiError::invalid("hash", "unsupported-password-hash", error))
}

/// Gives an account a password hash in one of Dovecot's schemes. The first login with the password
/// replaces it by Argon2id. An account that has an Argon2id hash keeps it, unless `replace` is set.
#[utoipa::path(
    put, path = "/accounts/{account}/password/hash", operation_id = "import_password", tag = "credentials",
    request_body = wire::PasswordImport,
    responses((status = 200, description = "Success.", body = wire::ImportedPassword)),
)]
async fn set(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::PasswordImport>,
) -> Result<Json<wire::ImportedPassword>, ApiError> {
    caller.require_operator(&api.directory())?;
    let account = caller.account(&api.directory(), &name)?;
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
        let (hasher, imported) = (api.auth.hasher(), PasswordHash::imported(&input.hash)?);
        let hash =
            api.auth.hashes().run(api.peers.claimant(account.id), move || hasher.admit(imported)).await??;
        let change = Change::SetPassword { account: account.id, password_hash: Some(hash) };
        api.peers.change(caller.actor, caller.origin, change).await?;
    }
    Ok(Json(wire::ImportedPassword { outcome }))
}

/// Checks that a password hash is supported and that a Sieve script compiles. Nothing is changed.
#[utoipa::path(
    post, path = "/import-checks", operation_id = "check_import", tag = "accounts",
    request_body = wire::ImportCheck,
    responses((status = 200, description = "Success.", body = wire::Empty)),
)]
async fn check(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::ImportCheck>,
) -> Result<Json<wire::Empty>, ApiError> {
    caller.require_operator(&api.directory())?;
    input.hash.as_deref().map(check_hash).transpose()?;
    input.script.as_deref().map(own_account::parse_script).transpose()?;
    Ok(Json(wire::Empty {}))
}
