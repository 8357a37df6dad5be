//! Handlers for sign-in links, with which a billing system leads a customer to the pages.
//!
//! The session of a link is limited by [`crate::http::authentication::billing`].

use super::session::{Browser, Signed, open, require_confidential};
use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::{JsonBody, PathParams};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_auth::{Method, secrets};
use estafette_directory::{Actor, CredentialEdit, CredentialRefusal, LinkPurpose, Origin, Refusal};
use estafette_storage::now_ms;
use utoipa_axum::router::OpenApiRouter;

pub(super) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(create)).routes(routes!(sign_in))
}

/// Creates a link that signs a browser in to an account.
///
/// The link works once, for five minutes, and replaces an earlier one. It is announced to the owner.
/// Its session needs the second factor, if there is one, and opens no mail. The accounts of operators,
/// resellers and support staff have no such links.
#[utoipa::path(
    post, path = "/accounts/{account}/sign-in-link", operation_id = "create_sign_in_link", tag = "credentials",
    responses((status = 201, description = "Created.", body = wire::CreatedSingleUseLink)),
)]
async fn create(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<(StatusCode, Json<wire::CreatedSingleUseLink>), ApiError> {
    let account = caller.account(&api.directory(), &name)?;
    let token = secrets::token(Some(account.id))?;
    let expires_ms = now_ms().saturating_add(LinkPurpose::SignIn.lifetime_ms());
    let change = CredentialEdit::CreateSignInLink(token.digest).of(account.id);
    api.peers.change(caller.actor, caller.origin, change).await?;
    let url = Some(api.link_url(&account, "/sign-in/link", &token.text));
    Ok((StatusCode::CREATED, Json(wire::CreatedSingleUseLink { url, expires_ms })))
}

/// Signs in with a sign-in link, and sets the session cookie.
#[utoipa::path(
    post, path = "/session/link", operation_id = "sign_in_with_link", tag = "sign-in", security(()),
    request_body = wire::SingleUseToken,
    responses((status = 200, description = "The new session.", body = wire::SignInStatus)),
)]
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
    {
        let directory = api.directory();
        directory.single_use_link(Some(account), &digest, now_ms())?;
        if let Some(block) = directory.block(directory.account(account).ok_or_else(invalid)?) {
            return Err(super::blocked(block));
        }
    }
    let change = CredentialEdit::UseSignInLink(digest).of(account);
    api.peers.change(Actor::Account(account), Origin::Client(browser.client), change).await?;
    open(&api, &browser, account, Method::Link, false).await
}
