//! Handlers for `/plans`.

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::{JsonBody, PathParams, QueryParams};
use crate::http::paging::ShortList;
use crate::{Api, ApiError, convert};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_directory::{
    Change, Directory, HostingChange, PlanFields, PlanId, PlanInfo, PlanSource, Reply,
};
use utoipa_axum::router::OpenApiRouter;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(list, create)).routes(routes!(show, change, delete))
}

/// Converts a plan, counting only the domains that the caller may see.
fn visible(directory: &Directory, caller: Caller, plan: PlanInfo) -> wire::Plan {
    let Some(own) = caller.domains_with(directory, None) else { return convert::plan(plan) };
    let own = own.into_iter().filter(|id| caller.administers(directory, *id));
    let source = PlanSource::Plan(PlanId(plan.id));
    let domains = own.filter_map(|id| directory.domain(id)).filter(|own| own.plan_source == source).count();
    convert::plan(PlanInfo { domains, ..plan })
}

const PLANS: ShortList<wire::Plan> = ShortList {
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
    responses((status = 200, description = "Success.", body = wire::Page<wire::Plan>)),
)]
pub(crate) async fn list(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::Plan>>, ApiError> {
    let directory = api.directory();
    caller.require_administrator(&directory)?;
    let plans = directory.plan_list().into_iter().map(|plan| visible(&directory, caller, plan));
    PLANS.page(plans, &params).map(Json)
}

async fn set_overcommit(api: &Api, caller: Caller, plan: PlanId, allowed: bool) -> Result<(), ApiError> {
    if api.directory().is_overcommitted(plan) != allowed {
        crate::accounts::deleted::change(api, caller, HostingChange::Overcommit { plan, allowed }).await?;
    }
    Ok(())
}

/// Returns a plan.
#[utoipa::path(
    get, path = "/plans/{plan}", operation_id = "show_plan", tag = "plans",
    params(("plan" = String, Path, description = "The name of the plan.")),
    responses((status = 200, description = "Success.", body = wire::Plan)),
)]
pub(crate) async fn show(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::Plan>, ApiError> {
    let directory = api.directory();
    let plan = caller.plan(&directory, &name)?;
    Ok(Json(visible(&directory, caller, directory.plan_info(&plan))))
}

/// Creates a plan.
#[utoipa::path(
    post, path = "/plans", operation_id = "create_plan", tag = "plans",
    request_body = wire::NewPlan,
    responses((status = 201, description = "Created.", body = wire::Plan)),
)]
pub(crate) async fn create(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::NewPlan>,
) -> Result<(StatusCode, Json<wire::Plan>), ApiError> {
    let wire::NewPlan { name, storage_bytes, mailboxes, subdomains, aliases, overcommit } = input;
    let fields = PlanFields { name, storage_bytes, mailboxes, subdomains, aliases };
    let reply = api.peers.change(caller.actor, caller.origin, Change::CreatePlan(fields)).await?;
    let Reply::Plan(id) = reply else { return Err(ApiError::Unexpected) };
    set_overcommit(&api, caller, id, overcommit).await?;
    let directory = api.directory();
    let plan = directory.plan(id).ok_or(ApiError::Unexpected)?;
    Ok((StatusCode::CREATED, Json(convert::plan(directory.plan_info(plan)))))
}

/// Changes a plan.
#[utoipa::path(
    patch, path = "/plans/{plan}", operation_id = "change_plan", tag = "plans",
    params(("plan" = String, Path, description = "The name of the plan.")),
    request_body = wire::PlanUpdate,
    responses((status = 200, description = "Success.", body = wire::Plan)),
)]
pub(crate) async fn change(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::PlanUpdate>,
) -> Result<Json<wire::Plan>, ApiError> {
    let plan = caller.plan(&api.directory(), &name)?;
    let before = plan.fields;
    let fields = PlanFields {
        name: input.name.unwrap_or(before.name),
        storage_bytes: input.storage_bytes.unwrap_or(before.storage_bytes),
        mailboxes: input.mailboxes.unwrap_or(before.mailboxes),
        subdomains: input.subdomains.unwrap_or(before.subdomains),
        aliases: input.aliases.unwrap_or(before.aliases),
    };
    let change = Change::ChangePlan { plan: plan.id, fields };
    api.peers.change(caller.actor, caller.origin, change).await?;
    if let Some(allowed) = input.overcommit {
        set_overcommit(&api, caller, plan.id, allowed).await?;
    }
    let directory = api.directory();
    let plan = directory.plan(plan.id).ok_or(ApiError::Unexpected)?;
    Ok(Json(convert::plan(directory.plan_info(plan))))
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
