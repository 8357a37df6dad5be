//! Handlers for `/accounts/{account}/sieve-scripts`: the named scripts that ManageSieve also manages.

use super::commit;
use super::rules::parse_script;
use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::{JsonBody, PathParams, RawBody};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_directory::{OwnerChange, OwnerRefusal, Refusal, ScriptChange};
use estafette_types::AccountId;
use utoipa_axum::router::OpenApiRouter;

pub(super) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(list)).routes(routes!(show, store, delete)).routes(routes!(activate))
}

/// Returns the source of an uploaded script, if it compiles and the account may redirect as it does.
pub(crate) fn checked_script(api: &Api, account: AccountId, body: &[u8]) -> Result<String, ApiError> {
    let source = str::from_utf8(body)
        .map_err(|_| ApiError::invalid("script", "invalid-text", "the script is not UTF-8"))?;
    let script = parse_script(source)?;
    api.directory().check_redirects(account, &script)?;
    Ok(source.to_owned())
}

fn current(api: &Api, account: AccountId) -> Json<wire::Page<wire::SieveScriptInfo>> {
    let scripts = api.directory().sieve_scripts(account);
    let items = scripts.all().into_iter().map(|(name, script)| wire::SieveScriptInfo {
        name: name.to_owned(),
        size: script.text().len() as u64,
        active: scripts.active_name() == Some(name),
    });
    Json(wire::Page::complete(items.collect()))
}

/// Lists the Sieve scripts of an account.
#[utoipa::path(
    get, path = "/accounts/{account}/sieve-scripts", operation_id = "list_sieve_scripts", tag = "user-rules",
    responses((status = 200, description = "Success.", body = wire::Page<wire::SieveScriptInfo>)),
)]
async fn list(
    State(api): State<Api>,
    caller: Caller,
    PathParams(account): PathParams<String>,
) -> Result<Json<wire::Page<wire::SieveScriptInfo>>, ApiError> {
    let account = caller.account(&api.directory(), &account)?.id;
    Ok(current(&api, account))
}

/// Returns a named Sieve script.
#[utoipa::path(
    get, path = "/accounts/{account}/sieve-scripts/{name}", operation_id = "show_sieve_script", tag = "user-rules",
    params(("name" = String, Path, description = "The name of the script.")),
    responses((status = 200, description = "Success.", body = wire::SieveScript)),
)]
async fn show(
    State(api): State<Api>,
    caller: Caller,
    PathParams((account, name)): PathParams<(String, String)>,
) -> Result<Json<wire::SieveScript>, ApiError> {
    let account = caller.account(&api.directory(), &account)?.id;
    let scripts = api.directory().sieve_scripts(account);
    let script = scripts.get(&name).ok_or(Refusal::Owner(OwnerRefusal::UnknownScript { name }))?;
    Ok(Json(wire::SieveScript { script: Some(script.text().to_owned()) }))
}

/// Validates the Sieve script that the body contains, and stores it under a name. This does not
/// change which script is active.
#[utoipa::path(
    put, path = "/accounts/{account}/sieve-scripts/{name}", operation_id = "store_sieve_script", tag = "user-rules",
    params(("name" = String, Path, description = "The name of the script, of at most 128 characters.")),
    request_body(content = String, content_type = "application/sieve"),
    responses((status = 200, description = "Success.", body = wire::Page<wire::SieveScriptInfo>)),
)]
async fn store(
    State(api): State<Api>,
    caller: Caller,
    PathParams((account, name)): PathParams<(String, String)>,
    RawBody(body): RawBody<{ crate::JSON_MAX_BYTES }>,
) -> Result<Json<wire::Page<wire::SieveScriptInfo>>, ApiError> {
    let account = caller.account(&api.directory(), &account)?.id;
    let script = checked_script(&api, account, &body)?;
    commit(&api, caller, account, OwnerChange::Script(ScriptChange::Put { name, script })).await?;
    Ok(current(&api, account))
}

/// Deletes a named Sieve script. Fails with `script-active` for the active one.
#[utoipa::path(
    delete, path = "/accounts/{account}/sieve-scripts/{name}",
    operation_id = "delete_sieve_script", tag = "user-rules",
    params(("name" = String, Path, description = "The name of the script.")),
    responses((status = 200, description = "Success.", body = wire::Page<wire::SieveScriptInfo>)),
)]
async fn delete(
    State(api): State<Api>,
    caller: Caller,
    PathParams((account, name)): PathParams<(String, String)>,
) -> Result<Json<wire::Page<wire::SieveScriptInfo>>, ApiError> {
    let account = caller.account(&api.directory(), &account)?.id;
    commit(&api, caller, account, OwnerChange::Script(ScriptChange::Delete(name))).await?;
    Ok(current(&api, account))
}

/// Chooses the Sieve script that runs at delivery.
#[utoipa::path(
    put, path = "/accounts/{account}/sieve/active", operation_id = "activate_sieve_script", tag = "user-rules",
    request_body = wire::ActiveSieveScript,
    responses((status = 200, description = "Success.", body = wire::Page<wire::SieveScriptInfo>)),
)]
async fn activate(
    State(api): State<Api>,
    caller: Caller,
    PathParams(account): PathParams<String>,
    JsonBody(input): JsonBody<wire::ActiveSieveScript>,
) -> Result<Json<wire::Page<wire::SieveScriptInfo>>, ApiError> {
    let account = caller.account(&api.directory(), &account)?.id;
    commit(&api, caller, account, OwnerChange::Script(ScriptChange::Activate(input.name))).await?;
    Ok(current(&api, account))
}
