//! Handlers for `/accounts/{account}/sieve-scripts`: the named scripts that ManageSieve also manages.

use super::commit;
use super::rules::parse_script;
use crate::http::caller::Caller;
use crate::http::extract::{Authorized, JsonBody, PathParam, RawBody};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{OwnerChange, OwnerRefusal, Refusal, ScriptChange};
use estafette_types::AccountId;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListSieveScripts => list,
        op::ShowSieveScript => show,
        op::StoreSieveScript => store,
        op::DeleteSieveScript => delete,
        op::ActivateSieveScript => activate,
    ]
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

/// Handles [`op::ListSieveScripts`].
async fn list(
    State(api): State<Api>,
    Authorized(account): Authorized<AccountId>,
) -> Result<Json<wire::Page<wire::SieveScriptInfo>>, ApiError> {
    Ok(current(&api, account))
}

/// Handles [`op::ShowSieveScript`].
async fn show(
    State(api): State<Api>,
    Authorized(account): Authorized<AccountId>,
    PathParam(name): PathParam<String>,
) -> Result<Json<wire::SieveScript>, ApiError> {
    let scripts = api.directory().sieve_scripts(account);
    let script = scripts.get(&name).ok_or(Refusal::Owner(OwnerRefusal::UnknownScript { name }))?;
    Ok(Json(wire::SieveScript { script: Some(script.text().to_owned()) }))
}

/// Handles [`op::StoreSieveScript`].
async fn store(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    PathParam(name): PathParam<String>,
    RawBody(body): RawBody,
) -> Result<Json<wire::Page<wire::SieveScriptInfo>>, ApiError> {
    let script = checked_script(&api, account, &body)?;
    commit(&api, caller, account, OwnerChange::Script(ScriptChange::Put { name, script })).await?;
    Ok(current(&api, account))
}

/// Handles [`op::DeleteSieveScript`].
async fn delete(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    PathParam(name): PathParam<String>,
) -> Result<Json<wire::Page<wire::SieveScriptInfo>>, ApiError> {
    commit(&api, caller, account, OwnerChange::Script(ScriptChange::Delete(name))).await?;
    Ok(current(&api, account))
}

/// Handles [`op::ActivateSieveScript`].
async fn activate(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    JsonBody(input): JsonBody<wire::ActiveSieveScript>,
) -> Result<Json<wire::Page<wire::SieveScriptInfo>>, ApiError> {
    commit(&api, caller, account, OwnerChange::Script(ScriptChange::Activate(input.name))).await?;
    Ok(current(&api, account))
}
