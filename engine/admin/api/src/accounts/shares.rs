//! Handlers for `/accounts/{account}/shares`: what other accounts share with an account.
//!
//! Invariant: no response tells whether an account or an object exists that is not shared with it.

use super::acl::kind_of;
use crate::http::caller::Caller;
use crate::http::extract::{Authorized, JsonBody};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{Change, Directory, Grantee, OwnerChange, OwnerRefusal, Refusal, Shared};
use estafette_types::{AccountId, Rights};
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// The most shares of one owner in the list. One answer can decline all that an owner shares, which
/// therefore cannot push the others out of the list.
const PER_OWNER_MAX: usize = 200;
/// The number of shares after which the list takes no further owner.
const LISTED_MAX: usize = 10_000;
/// How long the list waits for the shards that know the names of folders.
const NAMES_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) fn routes() -> Vec<Route> {
    routes![op::ListReceivedShares => list, op::AnswerShare => answer]
}

fn id_of(on: &Shared) -> String {
    match on {
        Shared::Mail => "mail".to_owned(),
        Shared::Mailbox(id) => format!("m/{}", id.0),
        Shared::Collection(key) => key.clone(),
    }
}

/// Handles [`op::ListReceivedShares`].
async fn list(
    State(api): State<Api>,
    Authorized(user): Authorized<AccountId>,
) -> Result<Json<wire::Page<wire::ReceivedShare>>, ApiError> {
    let deadline = Instant::now() + NAMES_TIMEOUT;
    let owners: Vec<AccountId> = api.directory().sharing_with(user).iter().map(|owner| owner.id).collect();
    let mut items = Vec::new();
    for owner in owners {
        if items.len() >= LISTED_MAX {
            break;
        }
        items.extend(shares_of(&api, owner, user, deadline).await);
    }
    items.sort_by_cached_key(|one| (one.owner.clone(), one.kind, one.name.clone()));
    Ok(Json(wire::Page::complete(items)))
}

async fn shares_of(
    api: &Api,
    owner: AccountId,
    user: AccountId,
    deadline: Instant,
) -> Vec<wire::ReceivedShare> {
    let offered = api.directory().offered(owner, user);
    let Some(at) = api.mail.account_ref(owner).filter(|_| !offered.is_empty()) else { return Vec::new() };
    let names = timeout_at(deadline, api.mail.shareable(at)).await.ok().and_then(Result::ok);
    let directory = api.directory();
    let Some(address) = directory.grantee_name(Grantee::Account(owner)) else { return Vec::new() };
    let uses_whole =
        offered.contains_key(&Shared::Mail) && !directory.has_declined(user, owner, &Shared::Mail);
    let is_listed = |on: &Shared| {
        let exists = names.as_ref().is_none_or(|names| names.contains_key(on));
        exists && !(uses_whole && matches!(on, Shared::Mailbox(_)))
    };
    let listed = offered.iter().filter(|(on, _)| is_listed(on)).take(PER_OWNER_MAX);
    listed
        .map(|(on, rights)| {
            // Without the right `l`, a folder must not show its name (RFC 4314 §2.1).
            let is_named = !matches!(on, Shared::Mailbox(_)) || rights.has(Rights::LOOKUP);
            wire::ReceivedShare {
                owner: address.clone(),
                id: id_of(on),
                kind: kind_of(on),
                name: names.as_ref().and_then(|names| names.get(on)).filter(|_| is_named).cloned(),
                rights: rights.to_string(),
                declined: directory.has_declined(user, owner, on),
            }
        })
        .collect()
}

/// The change that an answer asks for; `None` if it names nothing that is shared with the user.
fn change_for(directory: &Directory, user: AccountId, input: &wire::ShareAnswer) -> Option<OwnerChange> {
    let address = input.owner.trim().to_lowercase();
    let is_named = |id: &AccountId| {
        directory.grantee_name(Grantee::Account(*id)).is_some_and(|name| name.to_lowercase() == address)
    };
    let owner = directory.sharing_with(user).iter().map(|owner| owner.id).find(is_named)?;
    let on = match &input.id {
        Some(id) => Some(directory.offered(owner, user).into_keys().find(|on| id_of(on) == *id)?),
        None => None,
    };
    Some(OwnerChange::AnswerShare { owner, on, accepted: !input.declined })
}

/// Handles [`op::AnswerShare`].
async fn answer(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    JsonBody(input): JsonBody<wire::ShareAnswer>,
) -> Result<Json<wire::Empty>, ApiError> {
    let change = change_for(&api.directory(), account, &input);
    let change = change.ok_or(Refusal::Owner(OwnerRefusal::UnknownShare))?;
    api.peers.change(caller.actor, caller.origin, Change::Owner { account, change }).await?;
    Ok(Json(wire::Empty {}))
}
