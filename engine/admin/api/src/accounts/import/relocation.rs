//! Handlers that rename a domain, and move an account to another domain. Both are for operators.

use crate::http::caller::Caller;
use crate::http::extract::{self, Authorized, JsonBody};
use crate::router::{Route, routes};
use crate::{Api, ApiError, accounts, domains};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{Account, Change, DomainState, HostedDomain, Origin};
use std::sync::Arc;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::RenameDomain => rename,
        op::MoveAccount => move_account,
    ]
}

/// Handles [`op::RenameDomain`].
async fn rename(
    State(api): State<Api>,
    caller: Caller,
    Authorized(hosted): Authorized<Arc<HostedDomain>>,
    JsonBody(input): JsonBody<wire::DomainRename>,
) -> Result<Json<wire::DomainDetails>, ApiError> {
    let domain = hosted.id;
    let name = domains::domain_name(&input.name)?;
    // The directory lets no token rename a domain that is not live, whatever the name.
    let is_token = matches!(caller.origin, Origin::Token(..) | Origin::DomainToken(..));
    if hosted.state == DomainState::Live || !is_token {
        domains::claims::check_further_name(&api, caller, &hosted, &name, input.waive_proof).await?;
    }
    api.peers.change(caller.actor, caller.origin, Change::RenameDomain { domain, name }).await?;
    domains::details(&api.directory(), domain).map(Json)
}

/// Handles [`op::MoveAccount`].
async fn move_account(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    JsonBody(input): JsonBody<wire::AccountMove>,
) -> Result<Json<wire::AccountDetails>, ApiError> {
    let address = extract::address("address", &input.address)?;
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
