//! Handlers for `/customers`. Operators and resellers change customers, and administrators see theirs.

use crate::http::caller::Caller;
use crate::http::extract::{Authorized, JsonBody, QueryParams};
use crate::http::paging::ShortList;
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{
    Change, Customer, CustomerChange, CustomerFields, CustomerRefusal, Refusal, Reply,
};
use estafette_types::CustomerId;
use std::collections::BTreeSet;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListCustomers => list,
        op::ListCustomerUsage => usage,
        op::ShowCustomer => show,
        op::CreateCustomer => create,
        op::ChangeCustomer => change,
        op::SetCustomerBudgets => set_budgets,
        op::DeleteCustomer => delete,
    ]
}

/// The list is paged by ID and name, so that usage is summed only for the customers of one page.
const CUSTOMERS: ShortList<Listed> = ShortList {
    id: |customer| customer.id.0.into(),
    text: |customer| format!("{}\n{}", customer.name, customer.external_id.as_deref().unwrap_or_default()),
    sorts: &[
        ("created", |customer| customer.id.0.into()),
        ("name", |customer| customer.name.as_str().into()),
    ],
    order: wire::Order::Asc,
};

struct Listed {
    id: CustomerId,
    name: String,
    external_id: Option<String>,
}

pub(crate) fn details(api: &Api, caller: Caller, id: CustomerId) -> Result<wire::CustomerInfo, ApiError> {
    let directory = api.directory();
    let customer = directory.customer(id).ok_or(Refusal::Customer(CustomerRefusal::Unknown))?;
    Ok(directory.customer_info(customer, |domain| caller.administers(&directory, domain)))
}

/// Handles [`op::ListCustomers`].
async fn list(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::CustomerInfo>>, ApiError> {
    page(&api, caller, &params).map(Json)
}

/// Handles [`op::ListCustomerUsage`].
async fn usage(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::CustomerUsage>>, ApiError> {
    let wire::Page { items, more, next, total } = page(&api, caller, &params)?;
    let domains_of = |id: u64| -> Vec<_> { api.directory().domains_of_customer(CustomerId(id)).collect() };
    let domains = items.iter().flat_map(|customer| domains_of(customer.id)).collect();
    api.lists.refresh_if_few(Some(&domains)).await;
    let index = api.lists.read().await;
    let usage = |customer: wire::CustomerInfo| wire::CustomerUsage {
        id: customer.id,
        name: customer.name,
        external_id: customer.external_id,
        plan: customer.plan,
        suspended: customer.suspended,
        domains: customer.domains.used,
        mailboxes: customer.mailboxes.used,
        quota_bytes: customer.storage_bytes.used,
        used_bytes: domains_of(customer.id).into_iter().map(|domain| index.usage(domain).used_bytes).sum(),
    };
    Ok(Json(wire::Page { items: items.into_iter().map(usage).collect(), more, next, total }))
}

/// Selects a page of the customers that the caller may see.
pub(crate) fn page(
    api: &Api,
    caller: Caller,
    params: &wire::ListQuery,
) -> Result<wire::Page<wire::CustomerInfo>, ApiError> {
    let visible: Vec<Listed> = {
        let directory = api.directory();
        let entry = |customer: &Customer| Listed {
            id: customer.id,
            name: customer.name.clone(),
            external_id: customer.external_id.clone(),
        };
        match caller.domains_with(&directory, None) {
            None => directory.all_customers().map(entry).collect(),
            Some(own) => {
                let mut ids: BTreeSet<_> =
                    own.iter().filter_map(|id| directory.customer_of_domain(*id)).collect();
                ids.extend(
                    caller
                        .reseller(&directory)
                        .into_iter()
                        .flat_map(|id| directory.customers_of_reseller(id)),
                );
                ids.retain(|id| caller.sees_customer(&directory, *id));
                ids.into_iter().filter_map(|id| directory.customer(id)).map(entry).collect()
            }
        }
    };
    let wire::Page { items, more, next, total } = CUSTOMERS.page(visible, params)?;
    let items = items.into_iter().filter_map(|customer| details(api, caller, customer.id).ok()).collect();
    Ok(wire::Page { items, more, next, total })
}

/// Handles [`op::ShowCustomer`].
async fn show(
    State(api): State<Api>,
    caller: Caller,
    Authorized(id): Authorized<CustomerId>,
) -> Result<Json<wire::CustomerInfo>, ApiError> {
    details(&api, caller, id).map(Json)
}

/// Handles [`op::CreateCustomer`].
async fn create(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::NewCustomer>,
) -> Result<Json<wire::CustomerInfo>, ApiError> {
    let wire::NewCustomer { name, plan, extra_storage_bytes, extra_mailboxes, external_id } = input;
    let plan = Some(caller.plan(&api.directory(), &plan)?.id);
    let fields = CustomerFields {
        name: Some(name),
        plan,
        extra_storage_bytes,
        extra_mailboxes,
        suspended: None,
        external_id,
    };
    let change = Change::Customer(CustomerChange::Create(fields));
    let reply = api.peers.change(caller.actor, caller.origin, change).await?;
    let Reply::Customer(id) = reply else { return Err(ApiError::Unexpected) };
    Ok(Json(details(&api, caller, id)?))
}

/// Handles [`op::ChangeCustomer`].
async fn change(
    State(api): State<Api>,
    caller: Caller,
    Authorized(customer): Authorized<CustomerId>,
    JsonBody(input): JsonBody<wire::CustomerUpdate>,
) -> Result<Json<wire::CustomerInfo>, ApiError> {
    let wire::CustomerUpdate { name, plan, extra_storage_bytes, extra_mailboxes, suspended, external_id } =
        input;
    let plan = plan.map(|plan| caller.plan(&api.directory(), &plan)).transpose()?.map(|plan| plan.id);
    let update = CustomerFields { name, plan, extra_storage_bytes, extra_mailboxes, suspended, external_id };
    let change = Change::Customer(CustomerChange::Update { customer, update });
    api.peers.change(caller.actor, caller.origin, change).await?;
    details(&api, caller, customer).map(Json)
}

/// Handles [`op::SetCustomerBudgets`].
async fn set_budgets(
    State(api): State<Api>,
    caller: Caller,
    Authorized(customer): Authorized<CustomerId>,
    JsonBody(budgets): JsonBody<wire::CustomerBudgets>,
) -> Result<Json<wire::CustomerInfo>, ApiError> {
    let change = Change::Customer(CustomerChange::SetBudgets(customer, budgets));
    api.peers.change(caller.actor, caller.origin, change).await?;
    details(&api, caller, customer).map(Json)
}

/// Handles [`op::DeleteCustomer`].
async fn delete(
    State(api): State<Api>,
    caller: Caller,
    Authorized(id): Authorized<CustomerId>,
) -> Result<Json<wire::Empty>, ApiError> {
    api.peers.change(caller.actor, caller.origin, Change::Customer(CustomerChange::Delete(id))).await?;
    Ok(Json(wire::Empty {}))
}
