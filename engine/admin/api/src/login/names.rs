//! Handlers for `/accounts/{account}/login-names`. The directory decides who may assign which name.

use crate::http::caller::Caller;
use crate::http::extract::{Authorized, PathParam};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::CredentialEdit;
use estafette_types::AccountId;

type Names = Json<wire::Page<wire::LoginName>>;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListLoginNames => list,
        op::AddLoginName => add,
        op::RemoveLoginName => remove,
    ]
}

/// Handles [`op::ListLoginNames`].
async fn list(State(api): State<Api>, Authorized(account): Authorized<AccountId>) -> Result<Names, ApiError> {
    Ok(names(&api, account))
}

/// Handles [`op::AddLoginName`].
async fn add(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    PathParam(name): PathParam<String>,
) -> Result<Names, ApiError> {
    change(&api, caller, account, CredentialEdit::AddLoginName(name)).await
}

/// Handles [`op::RemoveLoginName`].
async fn remove(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    PathParam(name): PathParam<String>,
) -> Result<Names, ApiError> {
    change(&api, caller, account, CredentialEdit::RemoveLoginName(name)).await
}

async fn change(
    api: &Api,
    caller: Caller,
    account: AccountId,
    edit: CredentialEdit,
) -> Result<Names, ApiError> {
    api.peers.change(caller.actor, caller.origin, edit.of(account)).await?;
    Ok(names(api, account))
}

fn names(api: &Api, account: AccountId) -> Names {
    let names = api.directory().login_names(account).to_vec();
    Json(wire::Page::complete(names.into_iter().map(|name| wire::LoginName { name }).collect()))
}
