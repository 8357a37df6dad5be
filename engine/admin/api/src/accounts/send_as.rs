//! Handlers for `/accounts/{account}/send-as`. The directory decides who may grant which sender.

use crate::http::authentication::scope::out_of_scope;
use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::PathParams;
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_directory::{Change, SenderPattern};
use estafette_types::AccountId;
use utoipa_axum::router::OpenApiRouter;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(list)).routes(routes!(grant, revoke))
}

/// Lists the senders that an account may use besides its own addresses.
#[utoipa::path(
    get, path = "/accounts/{account}/send-as", operation_id = "list_send_as_grants", tag = "accounts",
    responses((status = 200, description = "Success.", body = wire::Page<wire::SendAsGrant>)),
)]
pub(crate) async fn list(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::Page<wire::SendAsGrant>>, ApiError> {
    let account = caller.account(&api.directory(), &name)?.id;
    Ok(Json(grants(&api, account)))
}

/// Lets an account send as `user@domain`, `@domain` or `*`. A domain administrator may grant only
/// addresses of its own domains.
#[utoipa::path(
    put, path = "/accounts/{account}/send-as/{sender}", operation_id = "grant_send_as", tag = "accounts",
    params(("sender" = String, Path, description = "An address, `@domain` or `*`.")),
    responses((status = 200, description = "Success.", body = wire::Page<wire::SendAsGrant>)),
)]
pub(crate) async fn grant(
    State(api): State<Api>,
    caller: Caller,
    PathParams((account, sender)): PathParams<(String, String)>,
) -> Result<Json<wire::Page<wire::SendAsGrant>>, ApiError> {
    set(&api, caller, &account, &sender, true).await.map(Json)
}

/// Revokes a grant.
#[utoipa::path(
    delete, path = "/accounts/{account}/send-as/{sender}", operation_id = "revoke_send_as", tag = "accounts",
    params(("sender" = String, Path, description = "An address, `@domain` or `*`.")),
    responses((status = 200, description = "Success.", body = wire::Page<wire::SendAsGrant>)),
)]
pub(crate) async fn revoke(
    State(api): State<Api>,
    caller: Caller,
    PathParams((account, sender)): PathParams<(String, String)>,
) -> Result<Json<wire::Page<wire::SendAsGrant>>, ApiError> {
    set(&api, caller, &account, &sender, false).await.map(Json)
}

async fn set(
    api: &Api,
    caller: Caller,
    account: &str,
    sender: &str,
    granted: bool,
) -> Result<wire::Page<wire::SendAsGrant>, ApiError> {
    let account = caller.account(&api.directory(), account)?.id;
    let sender = SenderPattern::parse(sender).map_err(|error| {
        ApiError::invalid("sender", "invalid-sender-pattern", format!("'{sender}': {error}"))
    })?;
    // The directory judges by the rights of a token's account, which may reach other domains.
    let is_reached = {
        let directory = api.directory();
        let domain = sender.domain().and_then(|name| directory.domain_named(name));
        domain.is_some_and(|domain| caller.credential.reaches(&directory, domain.id))
    };
    if granted && !is_reached && !caller.credential.reaches_all() {
        return Err(out_of_scope());
    }
    api.peers.change(caller.actor, caller.origin, Change::SetSendAs { account, sender, granted }).await?;
    Ok(grants(api, account))
}

fn grants(api: &Api, account: AccountId) -> wire::Page<wire::SendAsGrant> {
    let directory = api.directory();
    let grants = directory.send_as_grants(account);
    let items =
        grants.map(|(sender, active)| wire::SendAsGrant { sender: sender.to_string(), active }).collect();
    wire::Page::complete(items)
}
