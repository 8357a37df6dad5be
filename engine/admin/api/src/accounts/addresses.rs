//! Handlers for `/accounts/{account}/addresses/{address}`.

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::{self, JsonBody, PathParams};
use crate::{Api, ApiError, accounts};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_directory::{Change, Refusal};
use estafette_types::{AccountId, Address, LocalPart};
use utoipa_axum::router::OpenApiRouter;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(add, enable, remove))
}

/// Resolves the account and the local part of an address. If the address includes a domain, it must
/// be the account's own.
pub(crate) fn find(
    api: &Api,
    caller: Caller,
    account: &str,
    text: &str,
) -> Result<(AccountId, LocalPart), ApiError> {
    let directory = api.directory();
    let account = caller.account(&directory, account)?;
    let local = extract::local_part("address", text)?;
    if let Ok(Address { domain, .. }) = Address::parse(text) {
        let home = directory.domain_named(&domain).map(|domain| domain.id);
        if home.is_none() || home != account.domain {
            return Err(Refusal::OtherDomain.into());
        }
    }
    Ok((account.id, local))
}

/// Adds an address to an account. The domain may be omitted.
#[utoipa::path(
    put, path = "/accounts/{account}/addresses/{address}", operation_id = "add_address", tag = "accounts",
    params(("address" = String, Path, description = "The address. Its domain may be omitted.")),
    responses((status = 200, description = "Success.", body = wire::AccountDetails)),
)]
pub(crate) async fn add(
    State(api): State<Api>,
    caller: Caller,
    PathParams((account, address)): PathParams<(String, String)>,
) -> Result<Json<wire::AccountDetails>, ApiError> {
    let (account, local) = find(&api, caller, &account, &address)?;
    api.peers.change(caller.actor, caller.origin, Change::AddAddress { account, local }).await?;
    accounts::details(&api, account).await.map(Json)
}

/// Enables or disables an address.
#[utoipa::path(
    patch, path = "/accounts/{account}/addresses/{address}",
    operation_id = "enable_address", tag = "accounts",
    params(("address" = String, Path, description = "The address. Its domain may be omitted.")),
    request_body = wire::AddressUpdate,
    responses((status = 200, description = "Success.", body = wire::AccountDetails)),
)]
pub(crate) async fn enable(
    State(api): State<Api>,
    caller: Caller,
    PathParams((account, address)): PathParams<(String, String)>,
    JsonBody(wire::AddressUpdate { enabled }): JsonBody<wire::AddressUpdate>,
) -> Result<Json<wire::AccountDetails>, ApiError> {
    let (account, local) = find(&api, caller, &account, &address)?;
    let change = Change::EnableAddress { account, local, enabled };
    api.peers.change(caller.actor, caller.origin, change).await?;
    accounts::details(&api, account).await.map(Json)
}

/// Removes an address from an account.
#[utoipa::path(
    delete, path = "/accounts/{account}/addresses/{address}",
    operation_id = "remove_address", tag = "accounts",
    params(("address" = String, Path, description = "The address. Its domain may be omitted.")),
    responses((status = 200, description = "Success.", body = wire::AccountDetails)),
)]
pub(crate) async fn remove(
    State(api): State<Api>,
    caller: Caller,
    PathParams((account, address)): PathParams<(String, String)>,
) -> Result<Json<wire::AccountDetails>, ApiError> {
    let (account, local) = find(&api, caller, &account, &address)?;
    api.peers.change(caller.actor, caller.origin, Change::RemoveAddress { account, local }).await?;
    accounts::details(&api, account).await.map(Json)
}
