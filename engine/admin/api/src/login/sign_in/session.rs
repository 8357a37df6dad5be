//! Handlers for `/session`, the web session of the browser that makes the request.
//!
//! Every step issues a new token and invalidates the previous one, so a token never gains rights.

use super::{SHARED_SUFFIX, address, blocked, check_code, check_password};
use crate::http::authentication::{self, cookie, find_session, incomplete, session_ended, token};
use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::error::Coded;
use crate::http::extract::JsonBody;
use crate::{Api, ApiError, ListenerKind};
use axum::Json;
use axum::extract::{FromRequestParts, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use estafette_api_types as wire;
use estafette_auth::{Guarded, Stage, TokenHash, WebSession};
use estafette_directory::password::PasswordHash;
use estafette_directory::{Account, Directory, Permission, Refusal};
use estafette_mailbox::{SignInProtocol, SignInResult};
use estafette_storage::now_ms;
use estafette_types::{AccountId, Username};
use std::net::IpAddr;
use std::sync::Arc;
use utoipa_axum::router::OpenApiRouter;

/// A session keeps this many characters of the `User-Agent` header.
const USER_AGENT_MAX_CHARS: usize = 200;
/// The ID of a session is its start time and this many random bits, so IDs sort by start.
const ID_RANDOM_BITS: u32 = 22;

type Signed = Result<(HeaderMap, Json<wire::SignInStatus>), ApiError>;

pub(super) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new()
        .routes(routes!(sign_in, show, sign_out))
        .routes(routes!(second_factor))
        .routes(routes!(choose))
        .routes(routes!(confirm))
}

/// A request that has passed the checks against forgery.
struct Browser {
    headers: HeaderMap,
    client: IpAddr,
    is_confidential: bool,
}

impl FromRequestParts<Api> for Browser {
    type Rejection = ApiError;
    async fn from_request_parts(parts: &mut Parts, _: &Api) -> Result<Browser, ApiError> {
        cookie::require_application(parts)?;
        let is_confidential = parts.extensions.get::<crate::http::listen::Confidential>().is_some();
        Ok(Browser { headers: parts.headers.clone(), client: authentication::client(parts), is_confidential })
    }
}

/// The valid session of a request, in whatever state.
struct Current(TokenHash, Arc<WebSession>);

impl FromRequestParts<Api> for Current {
    type Rejection = ApiError;
    async fn from_request_parts(parts: &mut Parts, api: &Api) -> Result<Current, ApiError> {
        find_session(api, parts).await.map(|(hash, session)| Current(hash, session))
    }
}

/// Whether a switch to `account` needs a code. The second factor of the account that signed in
/// stands in for it, but only one that is older than the link: a thief could add a newer one.
fn needs_code(directory: &Directory, session: &WebSession, account: AccountId) -> bool {
    let is_vouched_for = session.verified.contains(&session.home)
        && directory
            .link(session.home, account)
            .is_some_and(|link| directory.second_factor_stamp(session.home) <= link.created_ms);
    directory.has_second_factor(account) && !session.verified.contains(&account) && !is_vouched_for
}

/// The accounts among which a session can switch.
fn choices<'a>(directory: &'a Directory, session: &WebSession) -> impl Iterator<Item = &'a Arc<Account>> {
    let links = directory.sign_in(session.home).into_iter().flat_map(|record| &record.links);
    let linked = links.filter(|link| directory.is_usable(link)).map(|link| link.to);
    [session.home].into_iter().chain(linked).filter_map(|id| directory.account(id))
}

fn status(api: &Api, session: &WebSession) -> Result<wire::SignInStatus, ApiError> {
    let directory = &*api.directory();
    let find = |id| directory.account(id).ok_or_else(session_ended);
    let (account, home) = (find(session.account)?, find(session.home)?);
    let is_known = session.stage != Stage::SecondFactor;
    let accounts = choices(directory, session).filter(|_| is_known).map(|account| wire::SessionAccount {
        username: account.username.to_string(),
        address: address(directory, account),
        real_name: account.real_name.to_string(),
        needs_code: needs_code(directory, session, account.id),
    });
    Ok(wire::SignInStatus {
        state: authentication::state(directory, session),
        username: account.username.to_string(),
        address: address(directory, account).filter(|_| is_known),
        sign_in_name: format!("{}{}", home.username, if session.shared { SHARED_SUFFIX } else { "" }),
        direct: authentication::is_direct(session),
        recent: api.sign_ins.is_recent(session),
        remember: session.remember,
        expires_ms: session.expires_ms,
        accounts: accounts.collect(),
    })
}

/// Stores a session under a new token, and returns the cookie with the stored session.
async fn issue(
    api: &Api,
    headers: &HeaderMap,
    session: WebSession,
    replaces: Option<TokenHash>,
) -> Result<(HeaderMap, WebSession), ApiError> {
    let token = hex::encode(token::random::<32>()?);
    let opened = api.sign_ins.open(*blake3::hash(token.as_bytes()).as_bytes(), session, replaces).await?;
    let session = opened.ok_or_else(session_ended)?;
    let max_age = session.remember.then(|| session.expires_ms.saturating_sub(now_ms()) / 1000);
    Ok((cookie::set(api, headers, &token, max_age), session))
}

/// Completes one step of a sign-in.
async fn advance(api: &Api, browser: &Browser, session: WebSession, replaces: Option<TokenHash>) -> Signed {
    let (client, is_complete) = (browser.client, session.stage == Stage::SignedIn);
    let (headers, session) = issue(api, &browser.headers, WebSession { client, ..session }, replaces).await?;
    if is_complete {
        api.auth.record_sign_in(session.account, SignInProtocol::Web, client, SignInResult::Success);
    }
    Ok((headers, Json(status(api, &session)?)))
}

/// Checks the password of a shared sign-in, and returns its holder and the verified hash.
async fn check_shared(
    api: &Api,
    holder: &str,
    password: &str,
    client: IpAddr,
) -> Result<(AccountId, PasswordHash), ApiError> {
    api.peers.directory_barrier().await?;
    let found = Username::parse(holder).ok().and_then(|username| {
        let directory = api.directory();
        let id = directory.account_named(&username)?.id;
        Some((id, directory.sign_in(id)?.shared_password.clone()?))
    });
    let name = format!("{holder}{SHARED_SUFFIX}");
    match api.auth.check_shared_password(&name, found.clone(), password, client).await {
        Guarded::RateLimited => Err(ApiError::TooManyFailures),
        guarded => found.filter(|_| guarded == Guarded::Right).ok_or(ApiError::AuthenticationFailed),
    }
}

/// Makes the session for a password that was verified against `hash`.
fn begin(
    api: &Api,
    browser: &Browser,
    home: AccountId,
    shared: bool,
    hash: Option<&PasswordHash>,
) -> Result<WebSession, ApiError> {
    let directory = api.directory();
    let account = directory.account(home).ok_or(ApiError::AuthenticationFailed)?;
    let (current, stage) = match shared {
        true => (directory.sign_in(home).and_then(|record| record.shared_password.as_ref()), Stage::Choice),
        false if directory.has_second_factor(home) => (account.password_hash.as_ref(), Stage::SecondFactor),
        false => (account.password_hash.as_ref(), Stage::SignedIn),
    };
    // The password may have changed while it was checked.
    if current != hash {
        return Err(ApiError::AuthenticationFailed);
    }
    if let Some(block) = directory.block(account) {
        return Err(blocked(block));
    }
    directory.permit(home, Permission::Manager)?;
    let user_agent = browser.headers.get(header::USER_AGENT).and_then(|value| value.to_str().ok());
    let session = WebSession {
        id: now_ms() << ID_RANDOM_BITS | u64::from_be_bytes(token::random()?) >> (64 - ID_RANDOM_BITS),
        home,
        account: home,
        shared,
        stage,
        stamp: [0; 16],
        verified: Vec::new(),
        remember: false,
        client: browser.client,
        user_agent: user_agent.unwrap_or_default().chars().take(USER_AGENT_MAX_CHARS).collect(),
        created_ms: now_ms(),
        used_ms: 0,
        idle_ms: 0,
        expires_ms: 0,
        confirmed_ms: None,
    };
    let stamp = session.current_stamp(&directory).ok_or(ApiError::AuthenticationFailed)?;
    Ok(WebSession { stamp, ..session })
}

/// Signs in with a password, and sets the session cookie.
///
/// This and every other request that changes something with the cookie must have the header
/// `X-Requested-With: estafette`.
#[utoipa::path(
    post, path = "/session", operation_id = "sign_in", tag = "sign-in", security(()),
    request_body = wire::SignInRequest,
    responses((status = 200, description = "The new session.", body = wire::SignInStatus)),
)]
async fn sign_in(
    State(api): State<Api>,
    browser: Browser,
    JsonBody(input): JsonBody<wire::SignInRequest>,
) -> Signed {
    if api.listener != ListenerKind::Internet && !browser.is_confidential && !api.auth.allows_plaintext() {
        let message = "signing in requires HTTPS; use the https listener, or set login.allow_plaintext";
        return Err(ApiError::Coded(Coded::new(StatusCode::FORBIDDEN, "https-required", message)));
    }
    let session = match input.username.trim().to_lowercase().strip_suffix(SHARED_SUFFIX) {
        Some(holder) => {
            let (holder, hash) = check_shared(&api, holder, &input.password, browser.client).await?;
            begin(&api, &browser, holder, true, Some(&hash))?
        }
        None => {
            let account = check_password(&api, &input.username, &input.password, browser.client).await?;
            // A second factor may be newer than this node's directory.
            api.peers.directory_barrier().await?;
            begin(&api, &browser, account.id, false, account.password_hash.as_ref())?
        }
    };
    // The browser is about to lose the cookie of its previous session.
    if let Some(previous) =
        cookie::token_hash(&api, &browser.headers).and_then(|hash| api.sign_ins.get(&hash))
    {
        api.sign_ins.end(&[previous.id]).await?;
    }
    advance(&api, &browser, WebSession { remember: input.remember, ..session }, None).await
}

/// Completes a sign-in with a code of the second factor, or with a recovery code.
#[utoipa::path(
    post, path = "/session/second-factor", operation_id = "give_second_factor", tag = "sign-in",
    security(("session" = [])), request_body = wire::SecondFactorAnswer,
    responses((status = 200, description = "The session, under a new token.", body = wire::SignInStatus)),
)]
async fn second_factor(
    State(api): State<Api>,
    Current(hash, session): Current,
    browser: Browser,
    JsonBody(input): JsonBody<wire::SecondFactorAnswer>,
) -> Signed {
    if session.stage != Stage::SecondFactor {
        return Err(incomplete(wire::SignInState::Active, StatusCode::CONFLICT));
    }
    let account = api.directory().account(session.home).cloned().ok_or_else(session_ended)?;
    check_code(&api, &account, Some(&input.code), browser.client).await?;
    let session =
        WebSession { stage: Stage::SignedIn, verified: vec![account.id], ..WebSession::clone(&session) };
    advance(&api, &browser, session, Some(hash)).await
}

/// Switches to a linked account, or chooses an account after a shared sign-in.
#[utoipa::path(
    post, path = "/session/account", operation_id = "choose_account", tag = "sign-in",
    security(("session" = [])), request_body = wire::AccountChoice,
    responses((status = 200, description = "The session, under a new token.", body = wire::SignInStatus)),
)]
async fn choose(
    State(api): State<Api>,
    Current(hash, old): Current,
    browser: Browser,
    JsonBody(input): JsonBody<wire::AccountChoice>,
) -> Signed {
    api.peers.directory_barrier().await?;
    let (account, mut session, is_code_due) = {
        let directory = api.directory();
        if !old.is_valid(&directory) {
            return Err(session_ended());
        }
        // The duties of the account that signed in cannot be left behind.
        let state = authentication::state(&directory, &old);
        if state != wire::SignInState::Active && authentication::is_direct(&old) {
            return Err(incomplete(state, StatusCode::CONFLICT));
        }
        let named = directory.login(&input.account).map(|login| login.account.id);
        let account = choices(&directory, &old).find(|account| Some(account.id) == named);
        let account = account.cloned().ok_or(Refusal::NotAllowed)?;
        directory.permit(account.id, Permission::Manager)?;
        let session = WebSession { account: account.id, stage: Stage::SignedIn, ..WebSession::clone(&old) };
        let stamp = session.current_stamp(&directory).ok_or(Refusal::NotAllowed)?;
        let is_code_due = needs_code(&directory, &old, account.id);
        (account, WebSession { stamp, ..session }, is_code_due)
    };
    if is_code_due {
        check_code(&api, &account, input.code.as_deref(), browser.client).await?;
        session.verified.push(account.id);
    }
    advance(&api, &browser, session, Some(hash)).await
}

/// Makes the sign-in recent again, with the password that opened the session or with a code.
///
/// A request that was refused with `recent-sign-in-required` can then be repeated.
#[utoipa::path(
    post, path = "/session/confirmation", operation_id = "confirm_session", tag = "sign-in",
    security(("session" = [])), request_body = wire::SessionConfirmation,
    responses((status = 200, description = "The session, under a new token.", body = wire::SignInStatus)),
)]
async fn confirm(
    State(api): State<Api>,
    Current(hash, session): Current,
    browser: Browser,
    JsonBody(input): JsonBody<wire::SessionConfirmation>,
) -> Signed {
    if session.stage != Stage::SignedIn {
        return Err(incomplete(wire::SignInState::Active, StatusCode::CONFLICT));
    }
    let home = api.directory().account(session.home).cloned().ok_or_else(session_ended)?;
    let (name, client) = (home.username.as_str(), browser.client);
    let checked = match (input.password.as_deref(), input.code.as_deref()) {
        (Some(password), _) if session.shared => check_shared(&api, name, password, client).await.map(drop),
        (Some(password), _) => check_password(&api, name, password, client).await.map(drop),
        (None, Some(code)) => check_code(&api, &home, Some(code), client).await,
        (None, None) => Err(ApiError::invalid("password", "value-required", "give the password or a code")),
    };
    checked.map_err(|error| match error {
        ApiError::AuthenticationFailed => {
            ApiError::invalid("password", "wrong-password", "the password is wrong")
        }
        other => other,
    })?;
    let session = WebSession { confirmed_ms: Some(now_ms()), ..WebSession::clone(&session) };
    advance(&api, &browser, session, Some(hash)).await
}

/// Shows the session of the cookie, and what it may do.
#[utoipa::path(
    get, path = "/session", operation_id = "show_session", tag = "sign-in", security(("session" = [])),
    responses((status = 200, description = "The session.", body = wire::SignInStatus)),
)]
async fn show(
    State(api): State<Api>,
    Current(_, session): Current,
) -> Result<Json<wire::SignInStatus>, ApiError> {
    status(&api, &session).map(Json)
}

/// Ends the session of the cookie, if there is one, and tells the browser to clear its data.
#[utoipa::path(
    delete, path = "/session", operation_id = "sign_out", tag = "sign-in", security(()),
    responses((status = 200, description = "The browser is signed out.", body = wire::Empty)),
)]
async fn sign_out(
    State(api): State<Api>,
    browser: Browser,
) -> Result<(HeaderMap, Json<wire::Empty>), ApiError> {
    if let Some(hash) = cookie::token_hash(&api, &browser.headers) {
        api.sign_ins.barrier().await?;
        if let Some(session) = api.sign_ins.get(&hash) {
            api.sign_ins.end(&[session.id]).await?;
        }
    }
    let mut headers = cookie::set(&api, &browser.headers, "", Some(0));
    // The directive "cookies" would also clear those of all other hosts in the domain.
    headers.insert("clear-site-data", HeaderValue::from_static("\"storage\""));
    Ok((headers, Json(wire::Empty {})))
}

impl Api {
    /// Keeps the caller's web session after it has changed its own password or second factor, which
    /// ends all sessions. Returns the headers with the new cookie; none for other callers.
    ///
    /// `password_hash` is the hash that the caller has set or proved. If the account has another one
    /// by now, it was reset meanwhile, and the session stays ended.
    pub(crate) async fn renew_session(
        &self,
        caller: Caller,
        headers: &HeaderMap,
        password_hash: Option<&PasswordHash>,
    ) -> Result<HeaderMap, ApiError> {
        let renewed = cookie::token_hash(self, headers).and_then(|hash| {
            let old = self.sign_ins.get(&hash).filter(|old| caller.session() == Some(old.id))?;
            let directory = self.directory();
            directory
                .account(old.account)
                .filter(|account| account.password_hash.as_ref() == password_hash)?;
            // The caller has proved the account's own password, so the session rests on that alone.
            let verified = Vec::from_iter(directory.has_second_factor(old.account).then_some(old.account));
            let session =
                WebSession { home: old.account, shared: false, verified, ..WebSession::clone(&old) };
            let stamp = session.current_stamp(&directory)?;
            Some((hash, WebSession { stamp, confirmed_ms: Some(now_ms()), ..session }))
        });
        let Some((hash, session)) = renewed else { return Ok(HeaderMap::new()) };
        // The change has been made, and its response may hold recovery codes that must not be lost.
        Ok(issue(self, headers, session, Some(hash)).await.map(|(headers, _)| headers).unwrap_or_default())
    }
}
