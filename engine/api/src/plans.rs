//! Handlers for `/plans`.

use super::caller::Caller;
use super::extract::{JsonBody, PathParams, QueryParams};
use super::{Api, ApiError, convert};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_directory::{Change, Directory, PlanFields, PlanId, PlanInfo, Reply};

/// Converts a plan, counting only the domains that the caller may see.
fn visible(directory: &Directory, caller: Caller, plan: PlanInfo) -> wire::Plan {
    let domains = directory.domains_with_plan(PlanId(plan.id));
    let domains = domains.filter(|domain| caller.administers(directory, *domain)).count();
    convert::plan(PlanInfo { domains, ..plan })
}

/// Lists the plans.
pub(super) async fn list(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::Plan>>, ApiError> {
    let directory = api.directory();
    caller.require_administrator(&directory)?;
    let search = params.search.to_lowercase();
    let mut items = directory.plan_list();
    items.retain(|plan| plan.name.to_lowercase().contains(&search));
    Ok(Json(wire::Page::complete(items.into_iter().map(|plan| visible(&directory, caller, plan)).collect())))
}

/// Returns a plan.
pub(super) async fn show(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::Plan>, ApiError> {
    let directory = api.directory();
    let plan = caller.plan(&directory, &name)?;
    Ok(Json(visible(&directory, caller, directory.plan_info(&plan))))
}

/// Creates a plan.
pub(super) async fn create(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::NewPlan>,
) -> Result<(StatusCode, Json<wire::Plan>), ApiError> {
    let wire::NewPlan { name, storage_bytes, mailboxes, subdomains, aliases } = input;
    let fields = PlanFields { name, storage_bytes, mailboxes, subdomains, aliases };
    let reply = api.peers.change(caller.actor, caller.origin, Change::CreatePlan(fields)).await?;
    let Reply::Plan(id) = reply else { return Err(ApiError::Unexpected) };
    let directory = api.directory();
    let plan = directory.plan(id).ok_or(ApiError::Unexpected)?;
    Ok((StatusCode::CREATED, Json(convert::plan(directory.plan_info(plan)))))
}

/// Changes a plan.
pub(super) async fn change(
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
    let directory = api.directory();
    let plan = directory.plan(plan.id).ok_or(ApiError::Unexpected)?;
    Ok(Json(convert::plan(directory.plan_info(plan))))
}

/// Deletes a plan that no domain uses.
pub(super) async fn delete(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::Empty>, ApiError> {
    let plan = caller.plan(&api.directory(), &name)?.id;
    api.peers.change(caller.actor, caller.origin, Change::DeletePlan { plan }).await?;
    Ok(Json(wire::Empty {}))
}
