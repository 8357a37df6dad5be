//! Handlers for `/accounts/{account}/send-as`. The directory decides who may grant which sender.

use crate::http::authentication::scope::out_of_scope;
use crate::http::caller::Caller;
use crate::http::extract::{Authorized, PathParam};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{Change, SenderPattern};
use estafette_types::AccountId;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListSendAsGrants => list,
        op::GrantSendAs => grant,
        op::RevokeSendAs => revoke,
    ]
}

/// Handles [`op::ListSendAsGrants`].
async fn list(
    State(api): State<Api>,
    Authorized(account): Authorized<AccountId>,
) -> Result<Json<wire::Page<wire::SendAsGrant>>, ApiError> {
    Ok(Json(grants(&api, account)))
}

/// Handles [`op::GrantSendAs`].
async fn grant(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    PathParam(sender): PathParam<String>,
) -> Result<Json<wire::Page<wire::SendAsGrant>>, ApiError> {
    set(&api, caller, account, &sender, true).await.map(Json)
}

/// Handles [`op::RevokeSendAs`].
async fn revoke(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    PathParam(sender): PathParam<String>,
) -> Result<Json<wire::Page<wire::SendAsGrant>>, ApiError> {
    set(&api, caller, account, &sender, false).await.map(Json)
}

async fn set(
    api: &Api,
    caller: Caller,
    account: AccountId,
    sender: &str,
    granted: bool,
) -> Result<wire::Page<wire::SendAsGrant>, ApiError> {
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
