//! Handlers for `/plans`.

use crate::http::caller::Caller;
use crate::http::extract::{JsonBody, PathParam, QueryParams};
use crate::http::paging::ShortList;
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{Change, Directory, PlanId, PlanInfo, Reply};

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListPlans => list,
        op::ShowPlan => show,
        op::CreatePlan => create,
        op::ChangePlan => change,
        op::DeletePlan => delete,
    ]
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

/// Handles [`op::ListPlans`].
async fn list(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::PlanInfo>>, ApiError> {
    let directory = api.directory();
    let known =
        directory.plan_list().into_iter().filter(|plan| caller.sees_plan(&directory, PlanId(plan.id)));
    let plans = known.map(|plan| visible(&directory, caller, plan));
    PLANS.page(plans, &params).map(Json)
}

/// Handles [`op::ShowPlan`].
async fn show(
    State(api): State<Api>,
    caller: Caller,
    PathParam(name): PathParam<String>,
) -> Result<Json<wire::PlanInfo>, ApiError> {
    let directory = api.directory();
    let plan = caller.plan(&directory, &name)?;
    Ok(Json(visible(&directory, caller, directory.plan_info(&plan))))
}

/// Handles [`op::CreatePlan`].
async fn create(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::PlanFields>,
) -> Result<Json<wire::PlanInfo>, ApiError> {
    let reply = api.peers.change(caller.actor, caller.origin, Change::CreatePlan(input)).await?;
    let Reply::Plan(id) = reply else { return Err(ApiError::Unexpected) };
    let directory = api.directory();
    let plan = directory.plan(id).ok_or(ApiError::Unexpected)?;
    Ok(Json(directory.plan_info(plan)))
}

/// Handles [`op::ChangePlan`].
async fn change(
    State(api): State<Api>,
    caller: Caller,
    PathParam(name): PathParam<String>,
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

/// Handles [`op::DeletePlan`].
async fn delete(
    State(api): State<Api>,
    caller: Caller,
    PathParam(name): PathParam<String>,
) -> Result<Json<wire::Empty>, ApiError> {
    let plan = caller.plan(&api.directory(), &name)?.id;
    api.peers.change(caller.actor, caller.origin, Change::DeletePlan { plan }).await?;
    Ok(Json(wire::Empty {}))
}
