//! Handlers for `/operators`, the accounts that may manage everything.

use super::passwords::Names;
use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::{JsonBody, QueryParams};
use crate::http::paging::ShortList;
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_directory::{Change, Refusal, Reply};
use estafette_types::Username;
use utoipa_axum::router::OpenApiRouter;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(list, create))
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

/// Lists the operators. The sort keys are `created` (the default), `username` and `name`.
#[utoipa::path(
    get, path = "/operators", operation_id = "list_operators", tag = "operators",
    params(wire::ListQuery),
    responses((status = 200, description = "Success.", body = wire::Page<wire::AccountInfo>)),
)]
pub(crate) async fn list(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::AccountInfo>>, ApiError> {
    let directory = api.directory();
    caller.require_operator(&directory)?;
    OPERATORS.page(directory.operator_list(), &params).map(Json)
}

/// Creates an operator without a mailbox.
#[utoipa::path(
    post, path = "/operators", operation_id = "create_operator", tag = "operators",
    request_body = wire::NewOperator,
    responses((status = 201, description = "Created.", body = wire::CreatedOperator)),
)]
pub(crate) async fn create(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::NewOperator>,
) -> Result<(StatusCode, Json<wire::CreatedOperator>), ApiError> {
    caller.require_operator(&api.directory())?;
    let username = Username::parse(&input.username)
        .map_err(|error| ApiError::invalid("username", "invalid-username", error))?;
    let names = Names { username: Some(&username), prefix: None, addresses: Vec::new() };
    let password = api.password(input.password, names).await?;
    let change =
        Change::CreateOperator { username, real_name: input.real_name, password_hash: password.hash };
    let reply = api.peers.change(caller.actor, caller.origin, change).await?;
    let Reply::Account { id, .. } = reply else { return Err(ApiError::Unexpected) };
    let directory = api.directory();
    let account = directory.account_info(directory.account(id).ok_or(Refusal::UnknownAccount)?);
    Ok((StatusCode::CREATED, Json(wire::CreatedOperator { account, password: password.generated })))
}
