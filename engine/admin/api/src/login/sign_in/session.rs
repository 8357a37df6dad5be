//! Handlers for `/session`, the web session of the browser that makes the request.
//!
//! Every step issues a new token and invalidates the previous one, so a token never gains rights.

use super::{SHARED_SUFFIX, address, blocked, check_code, check_password, passkey};
use crate::http::authentication::{self, cookie, find_session, incomplete, session_ended, token};
use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::JsonBody;
use crate::router::{ArgumentOf, Route, routes};
use crate::{Api, ApiError, ListenerKind};
use axum::Json;
use axum::extract::{FromRequestParts, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_auth::{Guarded, Method, Stage, TokenHash, WebSession};
use estafette_directory::password::PasswordHash;
use estafette_directory::{Account, Directory, Issuer, Origin, Refusal};
use estafette_mailbox::{SignInProtocol, SignInResult};
use estafette_storage::now_ms;
use estafette_types::{AccountId, Username};
use std::net::IpAddr;
use std::sync::Arc;

/// A session keeps this many characters of the `User-Agent` header.
const USER_AGENT_MAX_CHARS: usize = 200;
/// The ID of a session is its start time and this many random bits, so IDs sort by start.
const ID_RANDOM_BITS: u32 = 22;

pub(super) type Signed = Result<(HeaderMap, Json<wire::SignInStatus>), ApiError>;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::SignIn => sign_in,
        op::GiveSecondFactor => second_factor,
        op::ChooseAccount => choose,
        op::ConfirmSession => confirm,
        op::ShowSession => show,
        op::SignOut => sign_out,
    ]
}

/// A request that has passed the checks against forgery.
pub(super) struct Browser {
    pub(super) headers: HeaderMap,
    pub(super) client: IpAddr,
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

impl<O> ArgumentOf<O> for Browser {}

/// The valid session of a request, in whatever state.
pub(super) struct Current(pub(super) TokenHash, pub(super) Arc<WebSession>);

impl FromRequestParts<Api> for Current {
    type Rejection = ApiError;
    async fn from_request_parts(parts: &mut Parts, api: &Api) -> Result<Current, ApiError> {
        find_session(api, parts).await.map(|(hash, session)| Current(hash, session))
    }
}

impl<O> ArgumentOf<O> for Current {}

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
    let by_link = session.method == Method::Link;
    let links = directory.sign_in(session.home).into_iter().flat_map(|record| &record.links);
    let linked = links.filter(move |link| !by_link && directory.is_usable(link)).map(|link| link.to);
    [session.home].into_iter().chain(linked).filter_map(|id| directory.account(id))
}

pub(crate) fn method_name(method: Method) -> wire::SignInMethod {
    match method {
        Method::Password => wire::SignInMethod::Password,
        Method::Passkey(_) => wire::SignInMethod::Passkey,
        Method::OpenId => wire::SignInMethod::OpenId,
        Method::Link => wire::SignInMethod::Link,
    }
}

fn status(api: &Api, session: &WebSession) -> Result<wire::SignInStatus, ApiError> {
    let directory = &*api.directory();
    let find = |id| directory.account(id).ok_or_else(session_ended);
    let account = find(session.account)?;
    let home = find(session.home)?;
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
        method: method_name(session.method),
        direct: authentication::is_direct(session),
        recent: authentication::is_recent(api, session),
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
    let client = browser.client;
    let is_complete = session.stage == Stage::SignedIn;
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
        Guarded::Unavailable => Err(ApiError::AuthenticationUnavailable),
        guarded => found.filter(|_| guarded == Guarded::Right).ok_or(ApiError::AuthenticationFailed),
    }
}

/// What a browser has proved of an account.
#[derive(Clone, Copy)]
pub(super) enum Proved<'a> {
    /// The password with this hash; `None` if an LDAP server has checked it.
    Password(Option<&'a PasswordHash>),
    /// The password of the shared sign-in.
    Shared(&'a PasswordHash),
    Other(Method),
}

/// Checks that a credential still admits an account, and returns its method.
fn admit(directory: &Directory, verified: &Account, proved: Proved<'_>) -> Result<Method, ApiError> {
    let home = verified.id;
    let account = directory.account(home).ok_or(ApiError::AuthenticationFailed)?;
    // The password may have changed while it was checked.
    let (is_current, method) = match proved {
        Proved::Password(hash) => (account.password_hash.as_ref() == hash, Method::Password),
        Proved::Shared(hash) => {
            let current = directory.sign_in(home).and_then(|record| record.shared_password.as_ref());
            (current == Some(hash), Method::Password)
        }
        Proved::Other(method) => (true, method),
    };
    if !is_current {
        return Err(ApiError::AuthenticationFailed);
    }
    if let Some(block) = directory.block(account) {
        return Err(blocked(block));
    }
    if account.generation() != verified.generation() {
        return Err(ApiError::AuthenticationFailed);
    }
    if method != Method::OpenId && directory.requires_openid(account) {
        let message = "this account signs in at its identity provider";
        return Err(Coded::new(StatusCode::FORBIDDEN, "single-sign-on-only", message).into());
    }
    directory.permit_web(home)?;
    Ok(method)
}

/// Makes the session for a credential that was verified against this state of its account.
fn begin(
    api: &Api,
    browser: &Browser,
    account: &Account,
    proved: Proved<'_>,
) -> Result<WebSession, ApiError> {
    let directory = api.directory();
    let method = admit(&directory, account, proved)?;
    let home = account.id;
    let shared = matches!(proved, Proved::Shared(_));
    let (stage, verified) = match method {
        _ if shared => (Stage::Choice, Vec::new()),
        _ if !directory.has_second_factor(home) => (Stage::SignedIn, Vec::new()),
        // The authenticator has checked a PIN or a fingerprint.
        Method::Passkey(_) => (Stage::SignedIn, vec![home]),
        _ => (Stage::SecondFactor, Vec::new()),
    };
    let user_agent = browser.headers.get(header::USER_AGENT).and_then(|value| value.to_str().ok());
    let session = WebSession {
        id: now_ms() << ID_RANDOM_BITS | u64::from_be_bytes(token::random()?) >> (64 - ID_RANDOM_BITS),
        home,
        account: home,
        shared,
        stage,
        stamp: [0; 16],
        verified,
        remember: false,
        client: browser.client,
        user_agent: user_agent.unwrap_or_default().chars().take(USER_AGENT_MAX_CHARS).collect(),
        created_ms: now_ms(),
        used_ms: 0,
        idle_ms: 0,
        expires_ms: 0,
        confirmed_ms: None,
        method,
        issuer: None,
    };
    let stamp = session.current_stamp(&directory).ok_or(ApiError::AuthenticationFailed)?;
    Ok(WebSession { stamp, ..session })
}

/// Refuses a sign-in whose secret and cookie would cross the network in the clear.
pub(super) fn require_confidential(api: &Api, browser: &Browser) -> Result<(), ApiError> {
    if api.listener != ListenerKind::Internet && !browser.is_confidential && !api.auth.allows_plaintext() {
        let message = "signing in requires HTTPS; use the https listener, or set login.allow_plaintext";
        return Err(ApiError::Coded(Coded::new(StatusCode::FORBIDDEN, "https-required", message)));
    }
    Ok(())
}

/// Stores a new session in place of the browser's previous one, whose cookie it overwrites.
async fn start(api: &Api, browser: &Browser, session: WebSession) -> Signed {
    if let Some(previous) = cookie::token_hash(api, &browser.headers).and_then(|hash| api.sign_ins.get(&hash))
    {
        api.sign_ins.end(&[previous.id]).await?;
    }
    advance(api, browser, session, None).await
}

/// The present state of an account, for a credential that a cut-off would have deleted.
pub(super) fn current_account(api: &Api, id: AccountId) -> Result<Arc<Account>, ApiError> {
    api.directory().account(id).cloned().ok_or(ApiError::AuthenticationFailed)
}

/// Opens a session for a credential other than a password, which the caller has verified against this
/// state of its account. `issuer` is that of a sign-in link.
pub(super) async fn open(
    api: &Api,
    browser: &Browser,
    account: &Account,
    method: Method,
    remember: bool,
    issuer: Option<Issuer>,
) -> Signed {
    require_confidential(api, browser)?;
    api.peers.directory_barrier().await?;
    let session = begin(api, browser, account, Proved::Other(method))?;
    start(api, browser, WebSession { remember, issuer, ..session }).await
}

/// Makes a session recent, or a link's session an ordinary one. The caller has verified a credential of
/// its `home` account anew.
pub(super) async fn reconfirm(
    api: &Api,
    browser: &Browser,
    Current(hash, old): Current,
    proved: Proved<'_>,
) -> Signed {
    if old.stage != Stage::SignedIn {
        return Err(incomplete(wire::SignInState::Active, StatusCode::CONFLICT));
    }
    let session = if old.method == Method::Link {
        // The second factor was given when the link was used.
        let home = current_account(api, old.home)?;
        let lifted = begin(api, browser, &home, proved)?;
        // The new stamp must not carry the session across a cut-off that came during the check.
        if !old.is_valid(&api.directory()) {
            return Err(session_ended());
        }
        WebSession { stage: Stage::SignedIn, verified: old.verified.clone(), ..lifted }
    } else {
        WebSession { confirmed_ms: Some(now_ms()), ..WebSession::clone(&old) }
    };
    advance(api, browser, session, Some(hash)).await
}

/// Handles [`op::SignIn`].
async fn sign_in(
    State(api): State<Api>,
    browser: Browser,
    JsonBody(input): JsonBody<wire::SignInRequest>,
) -> Signed {
    require_confidential(&api, &browser)?;
    let session = match input.username.trim().to_lowercase().strip_suffix(SHARED_SUFFIX) {
        Some(holder) => {
            let (holder, hash) = check_shared(&api, holder, &input.password, browser.client).await?;
            let holder = current_account(&api, holder)?;
            begin(&api, &browser, &holder, Proved::Shared(&hash))?
        }
        None => {
            let account = check_password(&api, &input.username, &input.password, browser.client).await?;
            // A second factor may be newer than this node's directory.
            api.peers.directory_barrier().await?;
            begin(&api, &browser, &account, Proved::Password(account.password_hash.as_ref()))?
        }
    };
    start(&api, &browser, WebSession { remember: input.remember, ..session }).await
}

/// Handles [`op::GiveSecondFactor`].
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

/// Handles [`op::ChooseAccount`].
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
        if state != wire::SignInState::Active && old.account == old.home && !old.shared {
            return Err(incomplete(state, StatusCode::CONFLICT));
        }
        let named = directory.login(&input.account).map(|login| login.account.id);
        let account = choices(&directory, &old).find(|account| Some(account.id) == named);
        let account = account.cloned().ok_or(Refusal::NotAllowed)?;
        directory.permit_web(account.id)?;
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

/// Handles [`op::ConfirmSession`].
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
    let proved = prove(&api, &browser, &session, &home, &input).await.map_err(|error| match error {
        ApiError::AuthenticationFailed => {
            ApiError::invalid("password", "wrong-password", "the password is wrong")
        }
        other => other,
    })?;
    reconfirm(&api, &browser, Current(hash, session), proved).await
}

/// Checks the credential of a confirmation.
async fn prove<'a>(
    api: &Api,
    browser: &Browser,
    session: &WebSession,
    home: &'a Account,
    input: &wire::SessionConfirmation,
) -> Result<Proved<'a>, ApiError> {
    let name = home.username.as_str();
    let client = browser.client;
    match (input.password.as_deref(), &input.passkey, input.code.as_deref()) {
        (Some(password), ..) if session.shared => drop(check_shared(api, name, password, client).await?),
        (Some(password), ..) => drop(check_password(api, name, password, client).await?),
        (None, Some(answer), _) => {
            let (account, method) = passkey::verify(api, browser, answer).await?;
            let other = || Coded::invalid("passkey", "other-passkey", "this passkey is another account's");
            return if account == home.id { Ok(Proved::Other(method)) } else { Err(other().into()) };
        }
        (None, None, Some(code)) if session.method != Method::Link => {
            check_code(api, home, Some(code), client).await?;
        }
        _ => return Err(ApiError::invalid("password", "value-required", "give the password or a passkey")),
    }
    Ok(Proved::Password(home.password_hash.as_ref()))
}

/// Handles [`op::ShowSession`].
async fn show(
    State(api): State<Api>,
    Current(_, session): Current,
) -> Result<Json<wire::SignInStatus>, ApiError> {
    status(&api, &session).map(Json)
}

/// Handles [`op::SignOut`].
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
            let account = directory.account(old.account)?;
            // Without a hash, only the generation tells that the account was taken back.
            let is_cut_off = password_hash.is_none()
                && matches!(caller.origin, Origin::Login(_, checked) if checked != account.generation());
            if is_cut_off || account.password_hash.as_ref() != password_hash {
                return None;
            }
            // The caller has proved the account's own credential, so the session rests on that alone.
            let verified = Vec::from_iter(directory.has_second_factor(old.account).then_some(old.account));
            let mut session =
                WebSession { home: old.account, shared: false, verified, ..WebSession::clone(&old) };
            // A new password may have removed the session's passkey.
            if session.current_stamp(&directory).is_none() {
                session.method = Method::Password;
            }
            let stamp = session.current_stamp(&directory)?;
            Some((hash, WebSession { stamp, confirmed_ms: Some(now_ms()), ..session }))
        });
        let Some((hash, session)) = renewed else { return Ok(HeaderMap::new()) };
        // The change has been made, and its response may hold recovery codes that must not be lost.
        Ok(issue(self, headers, session, Some(hash)).await.map(|(headers, _)| headers).unwrap_or_default())
    }
}
