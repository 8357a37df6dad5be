//! Handlers for `/login-blocks`, the blocks that follow from too many failed logins.
//!
//! Operators manage all blocks, and domain administrators those of their accounts.

use crate::http::caller::Caller;
use crate::http::extract::QueryParams;
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_auth::{Block, SITE_PREFIX_BITS, Subject};
use estafette_directory::Directory;
use estafette_types::{AccountId, client_network};
use std::net::IpAddr;

/// The maximum number of blocks in a response.
const LISTED_MAX: usize = 10_000;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListLoginBlocks => list,
        op::LiftLoginBlocks => lift,
    ]
}

/// Returns the client network and the account that a query selects.
fn conditions(
    api: &Api,
    caller: Caller,
    query: &wire::LoginBlockQuery,
) -> Result<(Option<IpAddr>, Option<AccountId>), ApiError> {
    let directory = api.directory();

    let account =
        query.account.as_deref().map(|name| caller.managed_account(&directory, name)).transpose()?;
    let parse = |text: &str| {
        text.parse().map_err(|_| {
            ApiError::invalid("client", "invalid-ip-address", format!("'{text}' is not an IP address"))
        })
    };
    Ok((query.client.as_deref().map(parse).transpose()?.map(client_network), account))
}

fn account_of(block: &Block) -> Option<AccountId> {
    block.subject.and_then(Subject::account)
}

fn visible_blocks(api: &Api, caller: Caller) -> Vec<Block> {
    let mut blocks = api.auth.blocks();
    let directory = api.directory();
    if !caller.is_operator(&directory) {
        blocks.retain(|block| account_of(block).is_some_and(|account| caller.manages(&directory, account)));
    }
    blocks
}

fn to_wire(directory: &Directory, block: &Block) -> wire::LoginBlock {
    let account = account_of(block).and_then(|account| directory.account(account));
    let site = block.site.map(|site| format!("{site}/{SITE_PREFIX_BITS}"));
    wire::LoginBlock {
        scope: match (block.address, block.subject) {
            (Some(_), Some(_)) => wire::LoginBlockScope::ClientAndAccount,
            (Some(_), None) => wire::LoginBlockScope::Client,
            (None, _) if site.is_some() => wire::LoginBlockScope::SiteAndAccount,
            (None, _) => wire::LoginBlockScope::Account,
        },
        client: block.address.map(|address| address.to_string()).or(site),
        account: account.map(|account| account.username.to_string()),
        failures: block.failures,
    }
}

/// Handles [`op::ListLoginBlocks`].
async fn list(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::LoginBlockQuery>,
) -> Result<Json<wire::Page<wire::LoginBlock>>, ApiError> {
    let (client, account) = conditions(&api, caller, &params)?;
    let mut blocks = visible_blocks(&api, caller);
    blocks.retain(|block| {
        (client.is_none() || block.address == client) && (account.is_none() || account_of(block) == account)
    });
    let directory = api.directory();
    let items = blocks.iter().take(LISTED_MAX).map(|block| to_wire(&directory, block)).collect();
    Ok(Json(wire::Page::partial(items, blocks.len() > LISTED_MAX)))
}

/// Handles [`op::LiftLoginBlocks`].
async fn lift(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::LoginBlockQuery>,
) -> Result<Json<wire::LiftedBlocks>, ApiError> {
    let (client, account) = conditions(&api, caller, &params)?;
    match (client, account) {
        (None, None) => {
            return Err(ApiError::invalid(
                "client",
                "selection-required",
                "either 'client' or 'account' is required",
            ));
        }
        (Some(_), None) => caller.require_operator(&api.directory())?,
        (_, Some(_)) => {}
    }
    let before = visible_blocks(&api, caller).len();
    api.auth.reset_failures(client, account).await?;
    let lifted = before.saturating_sub(visible_blocks(&api, caller).len());
    let by = caller.name(&api.directory());
    let address = params.client;
    let account = params.account;
    tracing::info!(by, lifted, address, account, "login blocks lifted");
    Ok(Json(wire::LiftedBlocks { lifted }))
}
