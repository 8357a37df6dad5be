//! Handlers for `/plans`.

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::{JsonBody, PathParams, QueryParams};
use crate::http::paging::ShortList;
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_directory::{Change, Directory, PlanId, PlanInfo, Reply};
use utoipa_axum::router::OpenApiRouter;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(list, create)).routes(routes!(show, change, delete))
}

/// Converts a plan, counting only the domains that the caller may see.
fn visible(directory: &Directory, caller: Caller, plan: PlanInfo) -> wire::PlanInfo {
    let Some(own) = caller.domains_with(directory, None) else { return plan };
    let own = own.into_iter().filter(|id| caller.administers(directory, *id));
    let own = own.filter_map(|id| directory.domain(id)).filter(|domain| domain.parent.is_none());
    let domains =
        own.filter_map(|one| directory.plan_of(one)).filter(|one| one.id == PlanId(plan.id)).count();
    PlanInfo { domains, ..plan }
}

const PLANS: ShortList<wire::PlanInfo> = ShortList {
    id: |plan| u64::from(plan.id).into(),
    text: |plan| plan.name.clone(),
    sorts: &[
        ("created", |plan| u64::from(plan.id).into()),
        ("name", |plan| plan.name.as_str().into()),
        ("storage", |plan| plan.storage_bytes.unwrap_or(u64::MAX).into()),
        ("mailboxes", |plan| plan.mailboxes.map_or(u64::MAX, u64::from).into()),
        ("subdomains", |plan| plan.subdomains.map_or(u64::MAX, u64::from).into()),
        ("aliases", |plan| plan.aliases.map_or(u64::MAX, u64::from).into()),
        ("domains", |plan| (plan.domains as u64).into()),
    ],
    order: wire::Order::Asc,
};

/// Lists the plans. The sort keys are `created` (the default), `name`, `storage`, `mailboxes`,
/// `subdomains`, `aliases` and `domains`.
#[utoipa::path(
    get, path = "/plans", operation_id = "list_plans", tag = "plans",
    params(wire::ListQuery),
    responses((status = 200, description = "Success.", body = wire::Page<wire::PlanInfo>)),
)]
pub(crate) async fn list(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::PlanInfo>>, ApiError> {
    let directory = api.directory();
    caller.require_administrator(&directory)?;
    let known =
        directory.plan_list().into_iter().filter(|plan| caller.sees_plan(&directory, PlanId(plan.id)));
    let plans = known.map(|plan| visible(&directory, caller, plan));
    PLANS.page(plans, &params).map(Json)
}

/// Returns a plan.
#[utoipa::path(
    get, path = "/plans/{plan}", operation_id = "show_plan", tag = "plans",
    params(("plan" = String, Path, description = "The name of the plan.")),
    responses((status = 200, description = "Success.", body = wire::PlanInfo)),
)]
pub(crate) async fn show(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::PlanInfo>, ApiError> {
    let directory = api.directory();
    let plan = caller.plan(&directory, &name)?;
    Ok(Json(visible(&directory, caller, directory.plan_info(&plan))))
}

/// Creates a plan.
#[utoipa::path(
    post, path = "/plans", operation_id = "create_plan", tag = "plans",
    request_body = wire::PlanFields,
    responses((status = 201, description = "Created.", body = wire::PlanInfo)),
)]
pub(crate) async fn create(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::PlanFields>,
) -> Result<(StatusCode, Json<wire::PlanInfo>), ApiError> {
    let reply = api.peers.change(caller.actor, caller.origin, Change::CreatePlan(input)).await?;
    let Reply::Plan(id) = reply else { return Err(ApiError::Unexpected) };
    let directory = api.directory();
    let plan = directory.plan(id).ok_or(ApiError::Unexpected)?;
    Ok((StatusCode::CREATED, Json(directory.plan_info(plan))))
}

/// Changes a plan.
#[utoipa::path(
    patch, path = "/plans/{plan}", operation_id = "change_plan", tag = "plans",
    params(("plan" = String, Path, description = "The name of the plan.")),
    request_body = wire::PlanUpdate,
    responses((status = 200, description = "Success.", body = wire::PlanInfo)),
)]
pub(crate) async fn change(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::PlanUpdate>,
) -> Result<Json<wire::PlanInfo>, ApiError> {
    let plan = caller.plan(&api.directory(), &name)?;
    let fields = input.apply(plan.fields);
    let change = Change::ChangePlan { plan: plan.id, fields };
    api.peers.change(caller.actor, caller.origin, change).await?;
    let directory = api.directory();
    let plan = directory.plan(plan.id).ok_or(ApiError::Unexpected)?;
    Ok(Json(directory.plan_info(plan)))
}

/// Deletes a plan that no domain uses.
#[utoipa::path(
    delete, path = "/plans/{plan}", operation_id = "delete_plan", tag = "plans",
    params(("plan" = String, Path, description = "The name of the plan.")),
    responses((status = 200, description = "Success.", body = wire::Empty)),
)]
pub(crate) async fn delete(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::Empty>, ApiError> {
    let plan = caller.plan(&api.directory(), &name)?.id;
    api.peers.change(caller.actor, caller.origin, Change::DeletePlan { plan }).await?;
    Ok(Json(wire::Empty {}))
}
