//! Handlers for `/aliases`.

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::{self, JsonBody, PathParams};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_directory::{AliasId, AliasOptions, Change, Directory, NewAlias, Refusal, Reply, Right};
use utoipa_axum::router::OpenApiRouter;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(create)).routes(routes!(show, change, delete))
}

fn info(directory: &Directory, id: AliasId) -> Result<wire::AliasInfo, ApiError> {
    Ok(directory.alias_info(directory.alias(id).ok_or(Refusal::UnknownAlias)?))
}

/// Returns an alias.
#[utoipa::path(
    get, path = "/aliases/{alias}", operation_id = "show_alias", tag = "aliases",
    params(("alias" = String, Path, description = "The address of the alias.")),
    responses((status = 200, description = "Success.", body = wire::AliasInfo)),
)]
pub(crate) async fn show(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::AliasInfo>, ApiError> {
    let directory = api.directory();
    let alias = caller.alias(&directory, &name)?;
    Ok(Json(directory.alias_info(&alias)))
}

/// Creates an alias.
#[utoipa::path(
    post, path = "/aliases", operation_id = "create_alias", tag = "aliases",
    request_body = wire::NewAlias,
    responses((status = 201, description = "Created.", body = wire::AliasInfo)),
)]
pub(crate) async fn create(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::NewAlias>,
) -> Result<(StatusCode, Json<wire::AliasInfo>), ApiError> {
    let address = extract::address("address", &input.address)?;
    let new = {
        let directory = api.directory();
        NewAlias {
            domain: caller.domain_for(&directory, address.domain.as_str(), Right::Aliases)?.id,
            local: address.local,
            destinations: extract::destinations(&directory, caller, &input.destinations)?,
            options: input.options,
        }
    };
    let reply = api.peers.change(caller.actor, caller.origin, Change::CreateAlias(new)).await?;
    let Reply::Alias(id) = reply else { return Err(ApiError::Unexpected) };
    Ok((StatusCode::CREATED, Json(info(&api.directory(), id)?)))
}

/// Changes an alias.
#[utoipa::path(
    patch, path = "/aliases/{alias}", operation_id = "change_alias", tag = "aliases",
    params(("alias" = String, Path, description = "The address of the alias.")),
    request_body = wire::AliasUpdate,
    responses((status = 200, description = "Success.", body = wire::AliasInfo)),
)]
pub(crate) async fn change(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::AliasUpdate>,
) -> Result<Json<wire::AliasInfo>, ApiError> {
    let (alias, change) = {
        let directory = api.directory();
        let alias = caller.alias(&directory, &name)?;
        let mut destinations = match &input.destinations {
            Some(texts) => extract::destinations(&directory, caller, texts)?,
            None => alias.destinations.clone(),
        };
        let customer = directory.customer_of_domain(alias.domain).ok_or(Refusal::UnknownDomain)?;
        // An added address means its present holder, and replaces a dead destination of that name.
        for typed in extract::destinations(&directory, caller, &input.add)? {
            destinations.push(directory.stored_form(customer, &typed));
        }
        let remove = extract::destinations(&directory, caller, &input.remove)?;
        directory.remove_destinations(customer, &mut destinations, &remove);
        let options = AliasOptions {
            deliver_locally: input.deliver_locally.unwrap_or(alias.options.deliver_locally),
            bounce: input.bounce.unwrap_or(alias.options.bounce),
            everyone: input.everyone.unwrap_or(alias.options.everyone),
        };
        (alias.id, Change::ChangeAlias { alias: alias.id, destinations, options })
    };
    api.peers.change(caller.actor, caller.origin, change).await?;
    Ok(Json(info(&api.directory(), alias)?))
}

/// Deletes an alias.
#[utoipa::path(
    delete, path = "/aliases/{alias}", operation_id = "delete_alias", tag = "aliases",
    params(("alias" = String, Path, description = "The address of the alias.")),
    responses((status = 200, description = "Success.", body = wire::Empty)),
)]
pub(crate) async fn delete(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::Empty>, ApiError> {
    let alias = caller.alias(&api.directory(), &name)?.id;
    api.peers.change(caller.actor, caller.origin, Change::DeleteAlias { alias }).await?;
    Ok(Json(wire::Empty {}))
}
