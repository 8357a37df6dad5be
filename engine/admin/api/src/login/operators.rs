//! Handlers for `/operators`, the accounts that may manage everything.

use super::passwords::Names;
use crate::http::caller::Caller;
use crate::http::extract::{self, JsonBody, QueryParams};
use crate::http::paging::ShortList;
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{Change, Refusal, Reply};

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListOperators => list,
        op::CreateOperator => create,
    ]
}

pub(super) const OPERATORS: ShortList<wire::AccountInfo> = ShortList {
    id: |account| account.id.into(),
    text: |account| {
        let addresses = account.addresses.iter().map(|address| address.address.as_str());
        addresses.chain([account.username.as_str(), &account.real_name]).collect::<Vec<_>>().join(" ")
    },
    sorts: &[
        ("created", |account| account.id.into()),
        ("username", |account| account.username.as_str().into()),
        ("name", |account| account.real_name.as_str().into()),
    ],
    order: wire::Order::Asc,
};

/// Handles [`op::ListOperators`].
async fn list(
    State(api): State<Api>,
    QueryParams(params): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::AccountInfo>>, ApiError> {
    let directory = api.directory();
    OPERATORS.page(directory.operator_list(), &params).map(Json)
}

/// Handles [`op::CreateOperator`].
async fn create(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::NewOperator>,
) -> Result<Json<wire::CreatedOperator>, ApiError> {
    let username = extract::new_username(&input.username)?;
    let names = Names { username: Some(&username), prefix: None, addresses: Vec::new() };
    let password = api.password(input.password, names).await?;
    let change =
        Change::CreateOperator { username, real_name: input.real_name, password_hash: password.hash };
    let reply = api.peers.change(caller.actor, caller.origin, change).await?;
    let Reply::Account { id, .. } = reply else { return Err(ApiError::Unexpected) };
    let directory = api.directory();
    let account = directory.account_info(directory.account(id).ok_or(Refusal::UnknownAccount)?);
    Ok(Json(wire::CreatedOperator { account, password: password.generated }))
}
