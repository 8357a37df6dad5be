//! Handlers for `/accounts/{account}/login-names`. The directory decides who may assign which name.

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::PathParams;
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_directory::CredentialEdit;
use estafette_types::AccountId;
use utoipa_axum::router::OpenApiRouter;

type Names = Json<wire::Page<wire::LoginName>>;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(list)).routes(routes!(add, remove))
}

/// Lists the names with which an account can log in besides its username and addresses. The first one
/// is its name on the old server.
#[utoipa::path(
    get, path = "/accounts/{account}/login-names", operation_id = "list_login_names", tag = "accounts",
    responses((status = 200, description = "Success.", body = wire::Page<wire::LoginName>)),
)]
pub(crate) async fn list(
    State(api): State<Api>,
    caller: Caller,
    PathParams(account): PathParams<String>,
) -> Result<Names, ApiError> {
    let account = caller.account(&api.directory(), &account)?.id;
    Ok(names(&api, account))
}

/// Adds a login name. Only an operator may add one that is not an address in the account's domain.
#[utoipa::path(
    put, path = "/accounts/{account}/login-names/{name}", operation_id = "add_login_name", tag = "accounts",
    params(("name" = String, Path, description = "The login name.")),
    responses((status = 200, description = "Success.", body = wire::Page<wire::LoginName>)),
)]
pub(crate) async fn add(
    State(api): State<Api>,
    caller: Caller,
    PathParams((account, name)): PathParams<(String, String)>,
) -> Result<Names, ApiError> {
    change(&api, caller, &account, CredentialEdit::AddLoginName(name)).await
}

/// Removes a login name. Open sessions stay.
#[utoipa::path(
    delete, path = "/accounts/{account}/login-names/{name}", operation_id = "remove_login_name",
    tag = "accounts", params(("name" = String, Path, description = "The login name.")),
    responses((status = 200, description = "Success.", body = wire::Page<wire::LoginName>)),
)]
pub(crate) async fn remove(
    State(api): State<Api>,
    caller: Caller,
    PathParams((account, name)): PathParams<(String, String)>,
) -> Result<Names, ApiError> {
    change(&api, caller, &account, CredentialEdit::RemoveLoginName(name)).await
}

async fn change(api: &Api, caller: Caller, account: &str, edit: CredentialEdit) -> Result<Names, ApiError> {
    let account = caller.account(&api.directory(), account)?.id;
    api.peers.change(caller.actor, caller.origin, edit.of(account)).await?;
    Ok(names(api, account))
}

fn names(api: &Api, account: AccountId) -> Names {
    let names = api.directory().login_names(account).to_vec();
    Json(wire::Page::complete(names.into_iter().map(|name| wire::LoginName { name }).collect()))
}
