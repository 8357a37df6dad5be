//! Handlers for the linked accounts of an account, and for its shared sign-in.

use super::{SHARED_SUFFIX, address, check_code, check_password};
use crate::http::authentication::{duty, incomplete};
use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{Authorized, JsonBody, PathParam};
use crate::login::passwords::Names;
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{Account, AccountLink, Change, Directory, Refusal, SignInChange};
use estafette_types::AccountId;
use std::sync::Arc;

type Links = Result<Json<wire::LinkedAccounts>, ApiError>;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListLinkedAccounts => list,
        op::LinkAccount => add,
        op::UnlinkAccount => remove,
        op::SetSharedSignIn => set_shared,
        op::RemoveSharedSignIn => remove_shared,
    ]
}

fn links(directory: &Directory, account: AccountId) -> wire::LinkedAccounts {
    let to_wire = |other: AccountId, link: &AccountLink| {
        directory.account(other).map(|other| wire::LinkedAccount {
            username: other.username.to_string(),
            address: address(directory, other),
            real_name: other.real_name.to_string(),
            created_ms: link.created_ms,
            usable: directory.is_usable(link),
        })
    };
    let own = directory.sign_in(account);
    let from = directory.links_to(account).filter_map(|(holder, link)| to_wire(holder, link));
    let holder = directory.account(account).filter(|_| own.is_some_and(|own| own.shared_password.is_some()));
    wire::LinkedAccounts {
        links: own.into_iter().flat_map(|own| &own.links).filter_map(|link| to_wire(link.to, link)).collect(),
        linked_from: from.collect(),
        shared_sign_in: holder.map(|holder| format!("{}{SHARED_SUFFIX}", holder.username)),
    }
}

async fn change(api: &Api, caller: Caller, account: AccountId, change: SignInChange) -> Links {
    api.peers.change(caller.actor, caller.origin, Change::SignIn { account, change }).await?;
    Ok(Json(links(&api.directory(), account)))
}

/// Handles [`op::ListLinkedAccounts`].
async fn list(State(api): State<Api>, Authorized(account): Authorized<AccountId>) -> Links {
    let directory = api.directory();
    Ok(Json(links(&directory, account)))
}

/// Handles [`op::LinkAccount`].
async fn add(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    JsonBody(input): JsonBody<wire::NewLink>,
) -> Links {
    let other = match check_password(&api, &input.username, &input.password, caller.client()).await {
        Err(ApiError::AuthenticationFailed) => {
            return Err(Coded::invalid(
                "password",
                "link-refused",
                "the other account's name or password is wrong",
            )
            .into());
        }
        other => other?,
    };
    if other.id == account {
        return Err(
            Coded::invalid("username", "link-to-self", "an account cannot be linked to itself").into()
        );
    }
    let (state, has_second_factor) = {
        let directory = api.directory();
        (duty(&directory, other.id), directory.has_second_factor(other.id))
    };
    if state != wire::SignInState::Active {
        return Err(incomplete(state, StatusCode::CONFLICT));
    }
    if has_second_factor {
        check_code(&api, &other, input.code.as_deref(), caller.client()).await?;
    }
    let verified = other.password_hash.clone().ok_or(Refusal::NotAllowed)?;
    change(&api, caller, account, SignInChange::Link { to: other.id, verified }).await
}

/// Handles [`op::UnlinkAccount`].
async fn remove(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    PathParam(other): PathParam<String>,
) -> Links {
    let (account, other) = {
        let directory = api.directory();
        let leads =
            |from, to| directory.sign_in(from).is_some_and(|own| own.links.iter().any(|link| link.to == to));
        let other = directory.login(&other).map(|login| login.account.id);
        // The answer for an account that is not linked must not reveal whether it exists.
        (
            account,
            other
                .filter(|other| leads(account, *other) || leads(*other, account))
                .ok_or(Refusal::UnknownAccount)?,
        )
    };
    change(&api, caller, account, SignInChange::Unlink { other }).await
}

/// Handles [`op::SetSharedSignIn`].
async fn set_shared(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    JsonBody(input): JsonBody<wire::NewSharedSignIn>,
) -> Links {
    if caller.own().is_some() {
        let current = input.current_password.unwrap_or_default();
        match check_password(&api, account.username.as_str(), &current, caller.client()).await {
            Err(ApiError::AuthenticationFailed) => {
                return Err(Coded::invalid(
                    "current_password",
                    "wrong-password",
                    "the current password is wrong",
                )
                .into());
            }
            other => drop(other?),
        }
    }
    let addresses = address(&api.directory(), &account).into_iter().collect();
    let names = Names { username: Some(&account.username), prefix: None, addresses };
    let hash = api.password(Some(Some(input.password)), names).await?.hash;
    change(&api, caller, account.id, SignInChange::SetSharedPassword(hash)).await
}

/// Handles [`op::RemoveSharedSignIn`].
async fn remove_shared(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
) -> Links {
    change(&api, caller, account, SignInChange::SetSharedPassword(None)).await
}
