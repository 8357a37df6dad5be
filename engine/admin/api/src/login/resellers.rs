//! Handlers for `/resellers` and `/support-accounts`, and for the reseller of a customer.

use super::operators::OPERATORS;
use super::passwords::Names;
use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::{JsonBody, PathParams, QueryParams};
use crate::http::paging::ShortList;
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_directory::{Allowance, Change, Directory, Refusal, Reply, Role, RoleChange, RoleRefusal};
use estafette_types::{AccountId, Username};
use utoipa_axum::router::OpenApiRouter;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new()
        .routes(routes!(list, create))
        .routes(routes!(show))
        .routes(routes!(set_allowance))
        .routes(routes!(assign))
        .routes(routes!(list_support, create_support))
}

const RESELLERS: ShortList<wire::Reseller> = ShortList {
    id: |one| one.username.as_str().into(),
    text: |one| format!("{} {}", one.username, one.real_name),
    sorts: &[
        ("created", |one| one.created_ms.into()),
        ("username", |one| one.username.as_str().into()),
        ("name", |one| one.real_name.as_str().into()),
    ],
    order: wire::Order::Asc,
};

type Created = Result<(StatusCode, Json<wire::CreatedOperator>), ApiError>;

fn describe(directory: &Directory, id: AccountId) -> Result<wire::Reseller, Refusal> {
    let found = directory.account(id).zip(directory.allowance(id));
    let (account, allowance) = found.ok_or(RoleRefusal::UnknownReseller)?;
    let Allowance { ref plans, customers, domains, mailboxes, storage_bytes, any_domain } = *allowance;
    let plans =
        plans.iter().filter_map(|id| directory.plan(*id)).map(|plan| plan.fields.name.clone()).collect();
    let (totals, limited) = (directory.totals_of(id), |amount: u64| (amount != u64::MAX).then_some(amount));
    Ok(wire::Reseller {
        username: account.username.to_string(),
        real_name: account.real_name.to_string(),
        disabled: account.disabled,
        created_ms: account.created_ms,
        allowance: wire::ResellerAllowance {
            plans,
            customers,
            domains,
            mailboxes,
            storage_bytes,
            any_domain,
        },
        assigned: wire::ResellerTotals {
            customers: totals.customers,
            domains: limited(totals.domains),
            mailboxes: limited(totals.mailboxes),
            storage_bytes: limited(totals.storage_bytes),
        },
    })
}

fn allowance(directory: &Directory, input: wire::ResellerAllowance) -> Result<Allowance, ApiError> {
    let wire::ResellerAllowance { plans, customers, domains, mailboxes, storage_bytes, any_domain } = input;
    let plan = |name: &String| {
        let unknown = || ApiError::invalid("plans", "unknown-plan", format!("no plan is named '{name}'"));
        directory.plan_named(name).map(|plan| plan.id).ok_or_else(unknown)
    };
    let plans = plans.iter().map(plan).collect::<Result<_, _>>()?;
    Ok(Allowance { plans, customers, domains, mailboxes, storage_bytes, any_domain })
}

/// Finds a reseller by its username. Only operators see others than themselves.
fn find(directory: &Directory, caller: Caller, name: &str) -> Result<AccountId, Refusal> {
    let account = Username::parse(name).ok().and_then(|name| directory.account_named(&name));
    let id = account.filter(|account| account.role == Role::Reseller).map(|account| account.id);
    if id.is_none() || id != caller.reseller(directory) {
        caller.require_operator(directory)?;
    }
    Ok(id.ok_or(RoleRefusal::UnknownReseller)?)
}

async fn create_account(
    api: &Api,
    caller: Caller,
    input: wire::NewOperator,
    allowance: Option<Allowance>,
) -> Created {
    let username = Username::parse(&input.username)
        .map_err(|error| ApiError::invalid("username", "invalid-username", error))?;
    let names = Names { username: Some(&username), prefix: None, addresses: Vec::new() };
    let password = api.password(input.password, names).await?;
    let (real_name, password_hash) = (input.real_name, password.hash);
    let change = Change::Role(RoleChange::CreateAccount { username, real_name, password_hash, allowance });
    let reply = api.peers.change(caller.actor, caller.origin, change).await?;
    let Reply::Account { id, .. } = reply else { return Err(ApiError::Unexpected) };
    let directory = api.directory();
    let account = directory.account_info(directory.account(id).ok_or(Refusal::UnknownAccount)?);
    Ok((StatusCode::CREATED, Json(wire::CreatedOperator { account, password: password.generated })))
}

/// Lists the resellers. The sort keys are `created` (the default), `username` and `name`.
#[utoipa::path(
    get, path = "/resellers", operation_id = "list_resellers", tag = "operators",
    params(wire::ListQuery),
    responses((status = 200, description = "Success.", body = wire::Page<wire::Reseller>)),
)]
async fn list(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::Reseller>>, ApiError> {
    let directory = api.directory();
    caller.require_operator(&directory)?;
    let all = directory.resellers_and_support().filter_map(|account| describe(&directory, account.id).ok());
    RESELLERS.page(all, &params).map(Json)
}

/// Creates a reseller, which has no mailbox. `/accounts/{account}` disables and deletes it.
#[utoipa::path(
    post, path = "/resellers", operation_id = "create_reseller", tag = "operators",
    request_body = wire::NewReseller,
    responses((status = 201, description = "Created.", body = wire::CreatedOperator)),
)]
async fn create(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::NewReseller>,
) -> Created {
    caller.require_operator(&api.directory())?;
    let allowance = allowance(&api.directory(), input.allowance)?;
    let login =
        wire::NewOperator { username: input.username, real_name: input.real_name, password: input.password };
    create_account(&api, caller, login, Some(allowance)).await
}

/// Returns a reseller with its allowance, to an operator or to that reseller.
#[utoipa::path(
    get, path = "/resellers/{reseller}", operation_id = "show_reseller", tag = "operators",
    params(("reseller" = String, Path, description = "The username of the reseller.")),
    responses((status = 200, description = "Success.", body = wire::Reseller)),
)]
async fn show(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::Reseller>, ApiError> {
    let directory = api.directory();
    Ok(Json(describe(&directory, find(&directory, caller, &name)?)?))
}

/// Replaces the allowance of a reseller. It must cover what the reseller has assigned.
#[utoipa::path(
    put, path = "/resellers/{reseller}/allowance", operation_id = "set_reseller_allowance", tag = "operators",
    params(("reseller" = String, Path, description = "The username of the reseller.")),
    request_body = wire::ResellerAllowance,
    responses((status = 200, description = "Success.", body = wire::Reseller)),
)]
async fn set_allowance(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::ResellerAllowance>,
) -> Result<Json<wire::Reseller>, ApiError> {
    caller.require_operator(&api.directory())?;
    let reseller = find(&api.directory(), caller, &name)?;
    let allowance = allowance(&api.directory(), input)?;
    let change = Change::Role(RoleChange::SetAllowance { reseller, allowance });
    api.peers.change(caller.actor, caller.origin, change).await?;
    Ok(Json(describe(&api.directory(), reseller)?))
}

/// Gives a customer to a reseller, or returns it to the provider. The former reseller loses all access,
/// and the open invitations and reset links of the customer's accounts are revoked.
#[utoipa::path(
    put, path = "/customers/{customer}/reseller", operation_id = "set_customer_reseller", tag = "customers",
    request_body = wire::CustomerReseller,
    responses((status = 200, description = "Success.", body = wire::CustomerInfo)),
)]
async fn assign(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::CustomerReseller>,
) -> Result<Json<wire::CustomerInfo>, ApiError> {
    caller.require_operator(&api.directory())?;
    let customer = caller.customer(&api.directory(), &name)?.id;
    let reseller = input.reseller.map(|name| find(&api.directory(), caller, &name)).transpose()?;
    let change = Change::Role(RoleChange::Assign { customer, reseller });
    api.peers.change(caller.actor, caller.origin, change).await?;
    crate::domains::customers::details(&api, caller, customer).map(Json)
}

/// Lists the support accounts. The sort keys are `created` (the default), `username` and `name`.
#[utoipa::path(
    get, path = "/support-accounts", operation_id = "list_support_accounts", tag = "operators",
    params(wire::ListQuery),
    responses((status = 200, description = "Success.", body = wire::Page<wire::AccountInfo>)),
)]
async fn list_support(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::AccountInfo>>, ApiError> {
    let directory = api.directory();
    caller.require_operator(&directory)?;
    let all = directory.resellers_and_support().filter(|account| account.role == Role::Support);
    OPERATORS.page(all.map(|account| directory.account_info(account)), &params).map(Json)
}

/// Creates a support account, which has no mailbox. `/accounts/{account}` disables and deletes it.
#[utoipa::path(
    post, path = "/support-accounts", operation_id = "create_support_account", tag = "operators",
    request_body = wire::NewOperator,
    responses((status = 201, description = "Created.", body = wire::CreatedOperator)),
)]
async fn create_support(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::NewOperator>,
) -> Created {
    caller.require_operator(&api.directory())?;
    create_account(&api, caller, input, None).await
}
