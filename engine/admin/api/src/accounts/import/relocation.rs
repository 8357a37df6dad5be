//! Handlers that rename a domain, and move an account to another domain. Both are for operators.

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::{self, JsonBody, PathParams};
use crate::{Api, ApiError, accounts, domains};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_directory::{Change, DomainState};
use utoipa_axum::router::OpenApiRouter;

pub(super) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(rename)).routes(routes!(move_account))
}

/// Renames a domain. The old name becomes a domain alias, so mail and logins with it go on working.
#[utoipa::path(
    post, path = "/domains/{domain}/rename", operation_id = "rename_domain", tag = "domains",
    request_body = wire::DomainRename,
    responses((status = 200, description = "Success.", body = wire::DomainDetails)),
)]
async fn rename(
    State(api): State<Api>,
    caller: Caller,
    PathParams(domain): PathParams<String>,
    JsonBody(input): JsonBody<wire::DomainRename>,
) -> Result<Json<wire::DomainDetails>, ApiError> {
    caller.require_operator(&api.directory())?;
    let hosted = caller.domain(&api.directory(), &domain)?;
    let domain = hosted.id;
    let name = domains::domain_name(&input.name)?;
    // The directory lets no token rename a domain that is not live, whatever the name.
    if hosted.state == DomainState::Live {
        domains::claims::check_further_name(&api, caller, &hosted, &name).await?;
    }
    api.peers.change(caller.actor, caller.origin, Change::RenameDomain { domain, name }).await?;
    domains::details(&api.directory(), domain).map(Json)
}

/// Moves an account to another domain, with its username, password and mail. Its old addresses become
/// aliases, and its folders are no longer shared.
#[utoipa::path(
    post, path = "/accounts/{account}/move", operation_id = "move_account", tag = "accounts",
    request_body = wire::AccountMove,
    responses((status = 200, description = "Success.", body = wire::AccountDetails)),
)]
async fn move_account(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::AccountMove>,
) -> Result<Json<wire::AccountDetails>, ApiError> {
    caller.require_operator(&api.directory())?;
    let (account, address) =
        (caller.account(&api.directory(), &name)?, extract::address("address", &input.address)?);
    let domain = caller.domain(&api.directory(), address.domain.as_str())?.id;
    if account.domain == Some(domain) {
        return Err(ApiError::field(
            "address",
            "the account is in this domain already; add an address instead",
        ));
    }
    let change = Change::MoveAccount { account: account.id, domain, local: address.local };
    api.peers.change(caller.actor, caller.origin, change).await?;
    accounts::details(&api, account.id).await.map(Json)
}
