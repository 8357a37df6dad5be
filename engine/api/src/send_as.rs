//! Handlers for `/accounts/{account}/send-as`. The directory decides who may grant which sender.

use super::caller::Caller;
use super::extract::PathParams;
use super::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_directory::{Change, SenderPattern};
use estafette_types::AccountId;

/// Lists the senders that an account may use besides its own addresses.
pub(super) async fn list(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::Page<wire::SendAsGrant>>, ApiError> {
    let account = caller.account(&api.directory(), &name)?.id;
    Ok(Json(grants(&api, account)))
}

/// Lets an account send as `user@domain`, `@domain` or `*`. A domain administrator may grant only
/// addresses of its own domains.
pub(super) async fn grant(
    State(api): State<Api>,
    caller: Caller,
    PathParams((account, sender)): PathParams<(String, String)>,
) -> Result<Json<wire::Page<wire::SendAsGrant>>, ApiError> {
    set(&api, caller, &account, &sender, true).await.map(Json)
}

/// Revokes a grant.
pub(super) async fn revoke(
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
    let sender = SenderPattern::parse(sender)
        .map_err(|error| ApiError::field("sender", format!("'{sender}': {error}")))?;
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
