//! Handlers for `/resellers` and `/support-accounts`, and for the reseller of a customer.

use super::operators::OPERATORS;
use super::passwords::Names;
use crate::http::caller::Caller;
use crate::http::extract::{self, Authorized, JsonBody, PathParam, QueryParams};
use crate::http::paging::ShortList;
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{Allowance, Change, Directory, Refusal, Reply, Role, RoleChange, RoleRefusal};
use estafette_types::{AccountId, CustomerId, Username};

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListResellers => list,
        op::CreateReseller => create,
        op::ShowReseller => show,
        op::SetResellerAllowance => set_allowance,
        op::SetCustomerReseller => assign,
        op::ListSupportAccounts => list_support,
        op::CreateSupportAccount => create_support,
    ]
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
    let totals = directory.totals_of(id);
    let limited = |amount: u64| (amount != u64::MAX).then_some(amount);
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
    let username = extract::new_username(&input.username)?;
    let names = Names { username: Some(&username), prefix: None, addresses: Vec::new() };
    let password = api.password(input.password, names).await?;
    let real_name = input.real_name;
    let password_hash = password.hash;
    let change = Change::Role(RoleChange::CreateAccount { username, real_name, password_hash, allowance });
    let reply = api.peers.change(caller.actor, caller.origin, change).await?;
    let Reply::Account { id, .. } = reply else { return Err(ApiError::Unexpected) };
    let directory = api.directory();
    let account = directory.account_info(directory.account(id).ok_or(Refusal::UnknownAccount)?);
    Ok((StatusCode::CREATED, Json(wire::CreatedOperator { account, password: password.generated })))
}

/// Handles [`op::ListResellers`].
async fn list(
    State(api): State<Api>,
    QueryParams(params): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::Reseller>>, ApiError> {
    let directory = api.directory();
    let all = directory.resellers_and_support().filter_map(|account| describe(&directory, account.id).ok());
    RESELLERS.page(all, &params).map(Json)
}

/// Handles [`op::CreateReseller`].
async fn create(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::NewReseller>,
) -> Created {
    let allowance = allowance(&api.directory(), input.allowance)?;
    let login =
        wire::NewOperator { username: input.username, real_name: input.real_name, password: input.password };
    create_account(&api, caller, login, Some(allowance)).await
}

/// Handles [`op::ShowReseller`].
async fn show(
    State(api): State<Api>,
    caller: Caller,
    PathParam(name): PathParam<String>,
) -> Result<Json<wire::Reseller>, ApiError> {
    let directory = api.directory();
    Ok(Json(describe(&directory, find(&directory, caller, &name)?)?))
}

/// Handles [`op::SetResellerAllowance`].
async fn set_allowance(
    State(api): State<Api>,
    caller: Caller,
    PathParam(name): PathParam<String>,
    JsonBody(input): JsonBody<wire::ResellerAllowance>,
) -> Result<Json<wire::Reseller>, ApiError> {
    let reseller = find(&api.directory(), caller, &name)?;
    let allowance = allowance(&api.directory(), input)?;
    let change = Change::Role(RoleChange::SetAllowance { reseller, allowance });
    api.peers.change(caller.actor, caller.origin, change).await?;
    Ok(Json(describe(&api.directory(), reseller)?))
}

/// Handles [`op::SetCustomerReseller`].
async fn assign(
    State(api): State<Api>,
    caller: Caller,
    Authorized(customer): Authorized<CustomerId>,
    JsonBody(input): JsonBody<wire::CustomerReseller>,
) -> Result<Json<wire::CustomerInfo>, ApiError> {
    let reseller = input.reseller.map(|name| find(&api.directory(), caller, &name)).transpose()?;
    let change = Change::Role(RoleChange::Assign { customer, reseller });
    api.peers.change(caller.actor, caller.origin, change).await?;
    crate::domains::customers::details(&api, caller, customer).map(Json)
}

/// Handles [`op::ListSupportAccounts`].
async fn list_support(
    State(api): State<Api>,
    QueryParams(params): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::AccountInfo>>, ApiError> {
    let directory = api.directory();
    let all = directory.resellers_and_support().filter(|account| account.role == Role::Support);
    OPERATORS.page(all.map(|account| directory.account_info(account)), &params).map(Json)
}

/// Handles [`op::CreateSupportAccount`].
async fn create_support(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::NewOperator>,
) -> Created {
    create_account(&api, caller, input, None).await
}
