//! Handlers for `/session/oidc`: the sign-in through an identity provider (decision 133).
//!
//! The provider sends the browser back to a page of the application, which posts the response here.
//! Every step therefore has the usual protection against forgery. The choice of a provider never
//! depends on whether an account exists.

use super::session::{Browser, Current, Proved, Signed, open, reconfirm, require_confidential};
use crate::http::authentication::{accepted, cookie, host, session_ended};
use crate::http::error::Coded;
use crate::http::extract::JsonBody;
use crate::router::{ArgumentOf, Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, header};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_auth::Method;
use estafette_auth::openid::{Flow, FlowRequest, OpenIdError, Problem};
use estafette_directory::{Account, OpenIdProvider, OpenIdRefusal, Refusal};
use std::sync::Arc;

/// The longest origin, which the cookie must hold.
const ORIGIN_MAX_BYTES: usize = 300;

/// The browser's session, which only a confirmation needs.
type MaybeCurrent = Result<Current, ApiError>;

impl<O> ArgumentOf<O> for MaybeCurrent {}

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::FindIdentityProvider => offer,
        op::StartSingleSignOn => start,
        op::FinishSingleSignOn => finish,
    ]
}

/// The provider for a request, and the session that it is to confirm.
fn choose(
    api: &Api,
    browser: &Browser,
    current: MaybeCurrent,
    input: &wire::OpenIdStart,
) -> Result<(Option<Arc<OpenIdProvider>>, Option<u64>), ApiError> {
    let directory = api.directory();
    if input.confirm == Some(true) {
        let Current(_, session) = current?;
        let home = directory.account(session.home).filter(|home| directory.openid_stamp(home.id).is_some());
        return Ok((home.and_then(|home| directory.openid_provider_of(home)).cloned(), Some(session.id)));
    }
    let by_name = input.username.as_deref().and_then(|name| directory.openid_provider_by_domain(name));
    Ok((by_name.or_else(|| directory.openid_provider_at(host(&browser.headers))).cloned(), None))
}

/// The origin of the page. The provider compares the redirect URI; see also [`check_origin`].
fn origin(headers: &HeaderMap) -> Result<String, ApiError> {
    let text = |name: header::HeaderName| headers.get(name).and_then(|value| value.to_str().ok());
    let found = text(header::ORIGIN).map(str::to_owned);
    let found = found.or_else(|| text(header::HOST).map(|host| format!("https://{host}")));
    found.filter(|origin| origin.len() <= ORIGIN_MAX_BYTES).ok_or(ApiError::CrossSiteRequest)
}

/// Refuses a code of the server's provider that went to a host which is foreign to the account. That
/// provider accepts the host names of customers, who can point them elsewhere and collect codes there.
fn check_origin(api: &Api, origin: &str, account: &Account) -> Result<(), ApiError> {
    let directory = api.directory();
    let host = origin.split("://").nth(1).and_then(|rest| rest.split(':').next()).unwrap_or_default();
    let is_safe = directory.openid_provider_of(account).is_some_and(|one| one.customer.is_some())
        || [&api.public.hostname(), "localhost"].iter().any(|own| own.eq_ignore_ascii_case(host))
        || directory.openid_customer_at(host).is_some_and(|id| directory.is_confined_to(account, id));
    if is_safe {
        return Ok(());
    }
    let code = "oidc-foreign-host";
    let own = &api.public.hostname();
    let message = format!("this account cannot use single sign-on under this host name; sign in at {own}");
    Err(Coded::new(StatusCode::FORBIDDEN, code, message).value("host", own.to_owned()).into())
}

/// Describes a failure to the user. The details are for the log and for the administrator's test.
fn failure(error: OpenIdError) -> ApiError {
    let coded = match error.subject {
        Some(subject) => {
            let message = "no account here belongs to this identity; give the subject to your administrator";
            Coded::new(StatusCode::FORBIDDEN, "oidc-no-account", message).value("subject", subject)
        }
        None if error.problem == Problem::Revoked => {
            let message =
                "the account's sessions were ended; sign out at the identity provider, and sign in again";
            Coded::new(StatusCode::FORBIDDEN, "oidc-revoked", message)
        }
        None if error.problem.is_temporary() => {
            let message = "the identity provider cannot be used now; try again later";
            Coded::new(StatusCode::SERVICE_UNAVAILABLE, "oidc-unavailable", message)
        }
        None => {
            let message = "the response of the identity provider is not valid; sign in again";
            Coded::new(StatusCode::FORBIDDEN, "oidc-refused", message)
        }
    };
    coded.into()
}

fn unknown_flow() -> ApiError {
    let message = "this sign-in has expired, or was begun in another browser; sign in again";
    Coded::new(StatusCode::UNPROCESSABLE_ENTITY, "oidc-unknown-flow", message).into()
}

/// Handles [`op::FindIdentityProvider`].
async fn offer(
    State(api): State<Api>,
    browser: Browser,
    current: MaybeCurrent,
    JsonBody(input): JsonBody<wire::OpenIdStart>,
) -> Result<Json<wire::OpenIdOffer>, ApiError> {
    let (provider, _) = choose(&api, &browser, current, &input)?;
    Ok(Json(wire::OpenIdOffer { name: provider.map(|one| one.settings.label().to_owned()) }))
}

/// Handles [`op::StartSingleSignOn`].
async fn start(
    State(api): State<Api>,
    browser: Browser,
    current: MaybeCurrent,
    JsonBody(input): JsonBody<wire::OpenIdStart>,
) -> Result<(HeaderMap, Json<wire::OpenIdRedirect>), ApiError> {
    require_confidential(&api, &browser)?;
    api.peers.directory_barrier().await?;
    let (provider, confirms) = choose(&api, &browser, current, &input)?;
    let provider = provider.ok_or(Refusal::OpenId(OpenIdRefusal::NoProvider))?;
    let request =
        FlowRequest { origin: origin(&browser.headers)?, remember: input.remember == Some(true), confirms };
    let hint = input.username.as_deref().unwrap_or_default().trim();
    let (url, sealed) = api.auth.begin_flow(provider, request, hint).await.map_err(failure)?;
    let headers = cookie::set_flow(&api, &browser.headers, &sealed, Flow::LIFETIME_SECONDS);
    Ok((headers, Json(wire::OpenIdRedirect { url })))
}

/// Handles [`op::FinishSingleSignOn`].
async fn finish(
    State(api): State<Api>,
    browser: Browser,
    current: MaybeCurrent,
    JsonBody(input): JsonBody<wire::OpenIdCallback>,
) -> Signed {
    require_confidential(&api, &browser)?;
    let sealed = cookie::flow(&api, &browser.headers).ok_or_else(unknown_flow)?;
    let flow = api.auth.resume_flow(sealed, &input.path, &input.state).ok_or_else(unknown_flow)?;
    let FlowRequest { origin, remember, confirms } = flow.request.clone();
    api.peers.directory_barrier().await?;
    let outcome = api.auth.finish_flow(flow, input.code, input.iss, browser.client).await;
    let account = accepted(outcome.map_err(failure)?)?;
    check_origin(&api, &origin, &account)?;
    let (mut headers, status) = match confirms {
        None => open(&api, &browser, &account, Method::OpenId, remember, None).await?,
        Some(id) => {
            let current = current.ok().filter(|current| current.1.id == id).ok_or_else(session_ended)?;
            if current.1.home != account.id {
                let message = "you have signed in at the identity provider as somebody else";
                return Err(Coded::new(StatusCode::FORBIDDEN, "oidc-other-account", message).into());
            }
            reconfirm(&api, &browser, current, Proved::Other(Method::OpenId)).await?
        }
    };
    if let Some(removal) = cookie::set_flow(&api, &browser.headers, "", 0).remove(header::SET_COOKIE) {
        headers.append(header::SET_COOKIE, removal);
    }
    Ok((headers, status))
}
