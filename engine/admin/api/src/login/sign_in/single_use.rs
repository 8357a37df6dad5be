//! Handlers for sign-in links, with which a billing system leads a customer to the pages.
//!
//! The session of a link is limited by [`crate::http::authentication::billing`].

use super::session::{Browser, Signed, open, require_confidential};
use crate::http::caller::Caller;
use crate::http::extract::{Authorized, JsonBody};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_auth::{Method, secrets};
use estafette_directory::{Account, Actor, CredentialEdit, CredentialRefusal, LinkPurpose, Origin, Refusal};
use estafette_storage::now_ms;
use std::sync::Arc;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::CreateSignInLink => create,
        op::SignInWithLink => sign_in,
    ]
}

/// Handles [`op::CreateSignInLink`].
async fn create(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
) -> Result<Json<wire::CreatedSingleUseLink>, ApiError> {
    let token = secrets::token(Some(account.id))?;
    let expires_ms = now_ms().saturating_add(LinkPurpose::SignIn.lifetime_ms());
    let change = CredentialEdit::CreateSignInLink(token.digest).of(account.id);
    api.peers.change(caller.actor, caller.origin, change).await?;
    let url = Some(api.link_url(&account, "/sign-in/link", &token.text));
    Ok(Json(wire::CreatedSingleUseLink { url, expires_ms }))
}

/// Handles [`op::SignInWithLink`].
async fn sign_in(
    State(api): State<Api>,
    browser: Browser,
    JsonBody(input): JsonBody<wire::SingleUseToken>,
) -> Signed {
    require_confidential(&api, &browser)?;
    let invalid = || Refusal::from(CredentialRefusal::InvalidLink);
    let Some((Some(account), digest)) = secrets::parse_token(&input.token) else {
        return Err(invalid().into());
    };
    let (verified, issuer) = {
        let directory = api.directory();
        let issuer = directory.single_use_link(Some(account), &digest, now_ms())?.issuer;
        let verified = directory.account(account).cloned().ok_or_else(invalid)?;
        if issuer.is_some_and(|issuer| !directory.may_still_sign_in_as(issuer.account, &verified)) {
            return Err(invalid().into());
        }
        if let Some(block) = directory.block(&verified) {
            return Err(super::blocked(block));
        }
        (verified, issuer)
    };
    let change = CredentialEdit::UseSignInLink(digest).of(account);
    api.peers.change(Actor::Account(account), Origin::Client(browser.client), change).await?;
    open(&api, &browser, &verified, Method::Link, false, issuer).await
}
