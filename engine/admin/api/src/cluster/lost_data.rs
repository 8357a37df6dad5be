//! The handler of `/cluster/abandoned-data`, by which an operator gives up data that a recovery lacked.

use crate::http::caller::Caller;
use crate::http::extract::JsonBody;
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{Change, HostingChange};

pub(crate) fn routes() -> Vec<Route> {
    routes![op::AbandonData => abandon]
}

/// Handles [`op::AbandonData`].
async fn abandon(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::AbandonData>,
) -> Result<Json<wire::AbandonedData>, ApiError> {
    api.peers.directory_barrier().await?;
    let awaiting: Vec<_> = {
        let directory = api.directory();
        let named =
            input.account.map(|name| caller.account(&directory, &name).map(|one| one.id)).transpose()?;
        let chosen = directory.accounts_awaiting_data().filter(|id| input.all || named == Some(*id));
        let chosen = chosen.filter_map(|id| directory.peek_account(id));
        chosen
            .map(|account| (account.id, account.created_ms, directory.address_or_username(&account)))
            .collect()
    };
    let mut accounts = Vec::new();
    for (id, created_ms, name) in awaiting {
        // A restore may have filled the account meanwhile.
        if !api.directory().awaits_data(id) {
            continue;
        }
        api.mail.start_empty(id, created_ms).await?;
        let change = Change::Hosting(HostingChange::AwaitData { accounts: vec![id], awaits: false });
        api.peers.change(caller.actor, caller.origin, change).await?;
        accounts.push(name);
    }
    Ok(Json(wire::AbandonedData { accounts }))
}
