//! Handlers for the sign-in history and the session settings of an account.

use crate::http::caller::Caller;
use crate::http::extract::{Authorized, JsonBody};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{Change, SignInChange};
use estafette_mailbox::SignIn;
use estafette_types::AccountId;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListSignIns => list,
        op::ShowSignInSettings => show_settings,
        op::SetSignInSettings => set_settings,
    ]
}

fn to_wire(SignIn { attempt, first_ms, last_ms, count }: SignIn) -> wire::SignInEntry {
    let protocol = attempt.protocol;
    let result = attempt.result;
    wire::SignInEntry { protocol, client: attempt.client.to_string(), result, first_ms, last_ms, count }
}

/// Handles [`op::ListSignIns`].
async fn list(
    State(api): State<Api>,
    Authorized(account): Authorized<AccountId>,
) -> Result<Json<wire::Page<wire::SignInEntry>>, ApiError> {
    let history = api.sign_ins.history(account).await?;
    Ok(Json(wire::Page::complete(history.0.into_iter().map(to_wire).collect())))
}

/// Handles [`op::ShowSignInSettings`].
async fn show_settings(
    State(api): State<Api>,
    Authorized(account): Authorized<AccountId>,
) -> Result<Json<wire::SignInSettings>, ApiError> {
    let directory = api.directory();
    let record = directory.sign_in(account);
    Ok(Json(wire::SignInSettings { single_session: record.is_some_and(|record| record.single_session) }))
}

/// Handles [`op::SetSignInSettings`].
async fn set_settings(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    JsonBody(input): JsonBody<wire::SignInSettings>,
) -> Result<Json<wire::SignInSettings>, ApiError> {
    let change = SignInChange::SetSingleSession(input.single_session);
    api.peers.change(caller.actor, caller.origin, Change::SignIn { account, change }).await?;
    if input.single_session {
        api.sign_ins.barrier().await?;
        let mut sessions = api.sign_ins.list(Some(account));
        sessions.retain(|session| session.account == account && session.is_valid(&api.directory()));
        sessions.sort_by_key(|session| (caller.session() == Some(session.id), session.used_ms));
        sessions.pop();
        api.sign_ins.end(&sessions.iter().map(|session| session.id).collect::<Vec<_>>()).await?;
    }
    Ok(Json(input))
}
