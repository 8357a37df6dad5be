//! Handlers for `/accounts/{account}/addresses/{address}`.

use crate::http::caller::Caller;
use crate::http::extract::{self, Authorized, JsonBody, PathParam};
use crate::router::{Route, routes};
use crate::{Api, ApiError, accounts};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{Account, Change, Refusal};
use estafette_types::{Address, LocalPart};
use std::sync::Arc;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::AddAddress => add,
        op::EnableAddress => enable,
        op::RemoveAddress => remove,
    ]
}

/// Returns the local part of an address of an account. If the text has a domain, it must be the
/// account's own.
pub(crate) fn local_part_in(api: &Api, account: &Account, text: &str) -> Result<LocalPart, ApiError> {
    let local = extract::local_part("address", text)?;
    if let Ok(Address { domain, .. }) = Address::parse(text) {
        let home = api.directory().domain_named(&domain).map(|domain| domain.id);
        if home.is_none() || home != account.domain {
            return Err(Refusal::OtherDomain.into());
        }
    }
    Ok(local)
}

/// Handles [`op::AddAddress`].
async fn add(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    PathParam(address): PathParam<String>,
) -> Result<Json<wire::AccountDetails>, ApiError> {
    let local = local_part_in(&api, &account, &address)?;
    api.peers.change(caller.actor, caller.origin, Change::AddAddress { account: account.id, local }).await?;
    accounts::details(&api, account.id).await.map(Json)
}

/// Handles [`op::EnableAddress`].
async fn enable(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    PathParam(address): PathParam<String>,
    JsonBody(wire::AddressUpdate { enabled }): JsonBody<wire::AddressUpdate>,
) -> Result<Json<wire::AccountDetails>, ApiError> {
    let local = local_part_in(&api, &account, &address)?;
    let change = Change::EnableAddress { account: account.id, local, enabled };
    api.peers.change(caller.actor, caller.origin, change).await?;
    accounts::details(&api, account.id).await.map(Json)
}

/// Handles [`op::RemoveAddress`].
async fn remove(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    PathParam(address): PathParam<String>,
) -> Result<Json<wire::AccountDetails>, ApiError> {
    let local = local_part_in(&api, &account, &address)?;
    api.peers
        .change(caller.actor, caller.origin, Change::RemoveAddress { account: account.id, local })
        .await?;
    accounts::details(&api, account.id).await.map(Json)
}
