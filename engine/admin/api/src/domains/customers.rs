//! Handlers for `/customers`. Operators and resellers change customers, and administrators see theirs.

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::{JsonBody, PathParams, QueryParams};
use crate::http::paging::ShortList;
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_directory::{
    Change, Customer, CustomerChange, CustomerFields, CustomerRefusal, Refusal, Reply,
};
use estafette_types::CustomerId;
use std::collections::BTreeSet;
use utoipa_axum::router::OpenApiRouter;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(list, create)).routes(routes!(show, change, delete))
}

/// The list is paged by ID and name, so that usage is summed only for the customers of one page.
const CUSTOMERS: ShortList<(CustomerId, String)> = ShortList {
    id: |(id, _)| id.0.into(),
    text: |(_, name)| name.clone(),
    sorts: &[("created", |(id, _)| id.0.into()), ("name", |(_, name)| name.as_str().into())],
    order: wire::Order::Asc,
};

pub(crate) fn details(api: &Api, caller: Caller, id: CustomerId) -> Result<wire::CustomerInfo, ApiError> {
    let directory = api.directory();
    let customer = directory.customer(id).ok_or(Refusal::Customer(CustomerRefusal::Unknown))?;
    Ok(directory.customer_info(customer, |domain| caller.administers(&directory, domain)))
}

/// Lists the customers that the caller may see. The sort keys are `created` (the default) and `name`.
#[utoipa::path(
    get, path = "/customers", operation_id = "list_customers", tag = "customers",
    params(wire::ListQuery),
    responses((status = 200, description = "Success.", body = wire::Page<wire::CustomerInfo>)),
)]
async fn list(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::CustomerInfo>>, ApiError> {
    caller.require_administrator(&api.directory())?;
    page(&api, caller, &params).map(Json)
}

/// Selects a page of the customers that the caller may see.
pub(crate) fn page(
    api: &Api,
    caller: Caller,
    params: &wire::ListQuery,
) -> Result<wire::Page<wire::CustomerInfo>, ApiError> {
    let visible: Vec<(CustomerId, String)> = {
        let directory = api.directory();
        let entry = |customer: &Customer| (customer.id, customer.name.clone());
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
    let items = items.into_iter().filter_map(|(id, _)| details(api, caller, id).ok()).collect();
    Ok(wire::Page { items, more, next, total })
}

/// Returns a customer with its use of the plan.
#[utoipa::path(
    get, path = "/customers/{customer}", operation_id = "show_customer", tag = "customers",
    responses((status = 200, description = "Success.", body = wire::CustomerInfo)),
)]
async fn show(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::CustomerInfo>, ApiError> {
    let id = caller.customer(&api.directory(), &name)?.id;
    details(&api, caller, id).map(Json)
}

/// Creates a customer without domains. A customer that a reseller creates belongs to that reseller.
#[utoipa::path(
    post, path = "/customers", operation_id = "create_customer", tag = "customers",
    request_body = wire::NewCustomer,
    responses((status = 201, description = "Created.", body = wire::CustomerInfo)),
)]
async fn create(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::NewCustomer>,
) -> Result<(StatusCode, Json<wire::CustomerInfo>), ApiError> {
    caller.require_seller(&api.directory())?;
    let wire::NewCustomer { name, plan, extra_storage_bytes, extra_mailboxes } = input;
    let plan = Some(caller.plan(&api.directory(), &plan)?.id);
    let fields =
        CustomerFields { name: Some(name), plan, extra_storage_bytes, extra_mailboxes, suspended: None };
    let change = Change::Customer(CustomerChange::Create(fields));
    let reply = api.peers.change(caller.actor, caller.origin, change).await?;
    let Reply::Customer(id) = reply else { return Err(ApiError::Unexpected) };
    Ok((StatusCode::CREATED, Json(details(&api, caller, id)?)))
}

/// Changes, suspends or resumes a customer. A new plan, or fewer extras, must cover its usage.
#[utoipa::path(
    patch, path = "/customers/{customer}", operation_id = "change_customer", tag = "customers",
    request_body = wire::CustomerUpdate,
    responses((status = 200, description = "Success.", body = wire::CustomerInfo)),
)]
async fn change(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::CustomerUpdate>,
) -> Result<Json<wire::CustomerInfo>, ApiError> {
    caller.require_seller(&api.directory())?;
    let customer = caller.customer(&api.directory(), &name)?.id;
    let wire::CustomerUpdate { name, plan, extra_storage_bytes, extra_mailboxes, suspended } = input;
    let plan = plan.map(|plan| caller.plan(&api.directory(), &plan)).transpose()?.map(|plan| plan.id);
    let update = CustomerFields { name, plan, extra_storage_bytes, extra_mailboxes, suspended };
    let change = Change::Customer(CustomerChange::Update { customer, update });
    api.peers.change(caller.actor, caller.origin, change).await?;
    details(&api, caller, customer).map(Json)
}

/// Deletes a customer whose domains have all been purged.
#[utoipa::path(
    delete, path = "/customers/{customer}", operation_id = "delete_customer", tag = "customers",
    responses((status = 200, description = "Success.", body = wire::Empty)),
)]
async fn delete(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::Empty>, ApiError> {
    caller.require_seller(&api.directory())?;
    let id = caller.customer(&api.directory(), &name)?.id;
    api.peers.change(caller.actor, caller.origin, Change::Customer(CustomerChange::Delete(id))).await?;
    Ok(Json(wire::Empty {}))
}
