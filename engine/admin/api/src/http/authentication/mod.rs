//! Authentication of API requests: by the control socket, a session cookie, an API token, or HTTP
//! Basic. What the caller may then do is decided in `authorization`, within the limits of [`scope`].

pub(crate) mod cookie;
pub(crate) mod scope;
mod support;
pub(crate) mod token;

use crate::http::anonymous::AnonymousLimits;
use crate::http::caller::Caller;
use crate::http::connection::Connection;
use crate::http::error::Coded;
use crate::{Api, ApiError, ListenerKind};
use axum::body::Body;
use axum::extract::ConnectInfo;
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode, header};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use estafette_api_types::SignInState;
use estafette_auth::request::TOKEN_PREFIX;
use estafette_auth::{
    CredentialId, Fingerprint, Method, Outcome, Purpose, Stage, TokenAttempt, TokenHash, WebSession,
    revocation,
};
use estafette_directory::{Account, Actor, Change, Command, Directory, Origin, Reply};
use estafette_mailbox::{SignInProtocol, SignInResult};
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, DomainId};
use futures_util::StreamExt;
use scope::Target;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;

/// The maximum length of an `Authorization` header.
const AUTHORIZATION_MAX_BYTES: usize = 2048;
/// The same for a bearer token. Those of identity providers can be long.
const BEARER_MAX_BYTES: usize = 8200;

/// How a caller has proved its identity.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub(crate) enum Credential {
    /// By opening the control socket.
    #[n(0)] Console,
    /// With the account's password, in HTTP Basic.
    #[n(1)] Password,
    /// With an app password in HTTP Basic, or with the access token of an identity provider.
    #[n(2)] AppPassword,
    /// With a session cookie. `direct` is false unless a credential of the account opened it, and
    /// `recent` says whether it may take sensitive actions.
    #[n(3)] Session { #[n(0)] id: u64, #[n(1)] direct: bool, #[n(2)] recent: bool, #[n(3)] method: Method },
    /// With an API token, which may be restricted to one domain.
    #[n(4)] Token { #[n(0)] domain: Option<DomainId> },
}

impl Credential {
    /// Whether the credential leaves the account's rights over other accounts as they are.
    pub(crate) fn reaches_all(self) -> bool {
        !matches!(self, Credential::AppPassword | Credential::Token { domain: Some(_) })
    }

    /// Whether the credential leaves the account its rights in a domain.
    pub(crate) fn reaches(self, directory: &Directory, domain: DomainId) -> bool {
        match self {
            Credential::Token { domain: Some(only) } => scope::covers(directory, only, domain),
            _ => self.reaches_all(),
        }
    }
}

#[derive(Clone)]
enum Proof {
    Password(Arc<Account>, estafette_auth::Proof),
    Session(TokenHash),
    Token(token::Presented),
}

/// The login of a request, which is checked again once the body has arrived. Otherwise a client
/// could delay a body until after a password change, and still act with the old password.
#[derive(Clone)]
pub(crate) struct VerifiedLogin {
    api: Api,
    proof: Proof,
}

impl VerifiedLogin {
    /// Whether the credential is a token that allows no changes.
    pub(crate) fn is_read_only(&self) -> bool {
        let Proof::Token(presented) = &self.proof else { return false };
        presented.scope(&self.api.directory()).is_none_or(|scope| scope.read_only)
    }

    /// Identifies the credential; `None` if its session or its account is gone.
    pub(crate) fn fingerprint(&self, account: AccountId) -> Option<Fingerprint> {
        let credential = match &self.proof {
            Proof::Password(verified, estafette_auth::Proof::Password) => CredentialId::Password(verified),
            Proof::Password(_, estafette_auth::Proof::AppPassword(id)) => CredentialId::AppPassword(*id),
            Proof::Password(_, estafette_auth::Proof::OpenId(stamp)) => CredentialId::OpenId(*stamp),
            Proof::Session(hash) => CredentialId::Session(self.api.sign_ins.get(hash)?.id),
            Proof::Token(presented) => CredentialId::Token(presented.hash.as_bytes()),
        };
        self.api.sign_ins.fingerprint(account, credential)
    }

    /// Breaks a download off once the login would no longer succeed.
    pub(crate) fn until_revoked(self, body: Body) -> Body {
        Body::from_stream(body.into_data_stream().map(move |chunk| match self.confirm() {
            Ok(()) => chunk,
            Err(_) => Err(axum::Error::new("the login has been revoked")),
        }))
    }

    /// The origin of the request's commands. It names the token or the generation, so that the directory
    /// refuses a command that is committed after their end.
    fn origin(&self, account: AccountId, from: IpAddr) -> Result<Origin, ApiError> {
        let directory = self.api.directory();
        if let Proof::Token(presented) = &self.proof {
            let stored = presented.stored(&directory).ok_or_else(token::invalid)?;
            let id = directory.has_cut_offs().then_some(stored.id);
            return Ok(match stored.scope.domain {
                Some(_) => Origin::DomainToken(from, id),
                None => Origin::Token(from, id),
            });
        }
        if !directory.has_cut_offs() {
            return Ok(Origin::Client(from));
        }
        self.confirm_in(&directory)?;
        let account = directory.account(account).ok_or(ApiError::AuthenticationFailed)?;
        Ok(Origin::Login(from, account.generation()))
    }

    pub(crate) fn confirm(&self) -> Result<(), ApiError> {
        self.confirm_in(&self.api.directory())
    }

    fn confirm_in(&self, directory: &Directory) -> Result<(), ApiError> {
        match &self.proof {
            Proof::Password(account, proof) => {
                let of_account = revocation(directory, account, Purpose::Other);
                match of_account.or_else(|| proof.revocation(directory, account.id)) {
                    Some(_) => Err(ApiError::AuthenticationFailed),
                    None => Ok(()),
                }
            }
            Proof::Session(hash) => match self.api.sign_ins.get(hash) {
                Some(session) if session.is_valid(directory) => Ok(()),
                _ => Err(session_ended()),
            },
            Proof::Token(presented) => presented.scope(directory).map(drop).ok_or_else(token::invalid),
        }
    }
}

/// Identifies the caller, and checks that its credential reaches `target`.
pub(crate) async fn authenticate(
    parts: &mut Parts,
    api: &Api,
    target: Target<'_>,
) -> Result<Caller, ApiError> {
    // Another node has authenticated the request already.
    if let Some(caller) = parts.extensions.get::<Caller>() {
        return Ok(*caller);
    }
    if api.listener == ListenerKind::LocalSocket {
        let credential = Credential::Console;
        return Ok(Caller {
            actor: Actor::Console,
            origin: Origin::LocalSocket,
            credential,
            inspects: false,
        });
    }
    if !is_open_to_other_sites(parts, target) {
        cookie::reject_cross_site(parts)?;
    }
    let from = client(parts);
    let has_authorization = parts.headers.contains_key(header::AUTHORIZATION);
    let (account, credential, proof) = if let Some(text) = authorization(parts, "bearer") {
        let is_foreign = !text.starts_with(TOKEN_PREFIX) && api.directory().accepts_access_tokens();
        match is_foreign {
            true => by_access_token(api, target, host(&parts.headers), text, from).await?,
            false => by_token(api, target, text, from).await?,
        }
    } else if cookie::is_application(&parts.headers) || !has_authorization {
        // A browser adds Basic credentials that it has cached, which would outlive a sign-out.
        by_session(api, target, parts, from).await?
    } else {
        by_password(api, target, parts, from).await?
    };
    if let Some(connection) = parts.extensions.get::<Arc<Connection>>() {
        connection.log_in(&api.directory(), account)?;
    }
    if let Some(limits) = parts.extensions.get::<AnonymousLimits>() {
        limits.lift();
    }
    let login = VerifiedLogin { api: api.clone(), proof };
    let origin = login.origin(account, from)?;
    parts.extensions.insert(login);
    let caller = Caller { actor: Actor::Account(account), origin, credential, inspects: false };
    match target {
        Target::Operation(call) => Ok(support::admit(api, call, &parts.uri, caller).await),
        Target::Jmap | Target::Dav => Ok(caller),
    }
}

/// Whether a page of another site may send the request. [`find_session`] checks a cookie again.
fn is_open_to_other_sites(parts: &Parts, target: Target<'_>) -> bool {
    match target {
        // JMAP is open, unless the browser may have supplied the credentials.
        Target::Jmap => {
            authorization(parts, "bearer").is_some() || crate::router::jmap::needs_preflight(&parts.headers)
        }
        // Any method but POST needs a preflight, which DAV never allows.
        Target::Dav => parts.method != axum::http::Method::POST,
        Target::Operation(_) => false,
    }
}

type Authenticated = (AccountId, Credential, Proof);

async fn by_token(
    api: &Api,
    target: Target<'_>,
    text: &str,
    from: IpAddr,
) -> Result<Authenticated, ApiError> {
    api.peers.require_current_directory(true).await?;
    let attempt = TokenAttempt::begin(from);
    let presented = token::Presented::parse(text).ok_or_else(token::invalid)?;
    if presented.scope(&api.directory()).is_none() {
        // The token may be newer than this node's directory.
        api.peers.directory_barrier().await?;
    }
    let directory = api.directory();
    let scope = presented.scope(&directory).ok_or_else(token::invalid)?;
    attempt.accept();
    api.auth.record_sign_in(presented.account, SignInProtocol::Token, from, SignInResult::Success);
    target.allow_token(&directory, presented.account, scope)?;
    Ok((presented.account, Credential::Token { domain: scope.domain }, Proof::Token(presented)))
}

/// Checks the access token of an identity provider, which may do what an app password may.
async fn by_access_token(
    api: &Api,
    target: Target<'_>,
    host: &str,
    text: &str,
    from: IpAddr,
) -> Result<Authenticated, ApiError> {
    let listener = match target {
        Target::Jmap => "jmap",
        Target::Dav => "dav",
        Target::Operation(_) => "http",
    };
    let (outcome, proof) = api.auth.login_bearer(listener, host, text, from).await;
    if matches!(outcome, Outcome::InvalidCredentials) {
        let message = "the access token is expired, revoked, for another service, or leads to no account";
        return Err(Coded::new(StatusCode::UNAUTHORIZED, "invalid-access-token", message).into());
    }
    let account = accepted(outcome)?;
    target.allow_app_password(&api.directory(), account.id)?;
    Ok((account.id, Credential::AppPassword, Proof::Password(account, proof)))
}

async fn by_session(
    api: &Api,
    target: Target<'_>,
    parts: &Parts,
    from: IpAddr,
) -> Result<Authenticated, ApiError> {
    let (hash, session) = find_session(api, parts).await?;
    let directory = api.directory();
    let state = state(&directory, &session);
    if !target.is_open_in(&directory, state, session.account) {
        return Err(incomplete(state, StatusCode::UNAUTHORIZED));
    }
    api.sign_ins.touch(hash, &session, from);
    let recent = is_recent(api, &session);
    let method = session.method;
    if method == Method::Link {
        target.allow_link()?;
    } else if !recent && target.needs_recent_sign_in(&directory, session.account) {
        return Err(not_recent());
    }
    let credential = Credential::Session { id: session.id, direct: is_direct(&session), recent, method };
    Ok((session.account, credential, Proof::Session(hash)))
}

async fn by_password(
    api: &Api,
    target: Target<'_>,
    parts: &Parts,
    from: IpAddr,
) -> Result<Authenticated, ApiError> {
    let (name, password) = credentials(parts)?;
    let (outcome, proof) = match target {
        Target::Jmap => api.auth.login_jmap(&name, &password, from).await,
        Target::Dav => api.auth.login_dav(&name, &password, from).await,
        Target::Operation(_) => api.auth.login_basic(&name, &password, from).await,
    };
    let account = accepted(outcome)?;
    let directory = api.directory();

    if let estafette_auth::Proof::AppPassword(_) = proof {
        target.allow_app_password(&directory, account.id)?;
        return Ok((account.id, Credential::AppPassword, Proof::Password(account, proof)));
    }
    // Like the other mail protocols, JMAP and DAV accept a password that its owner has yet to change.
    let state = duty(&directory, account.id);
    if matches!(target, Target::Operation(_)) && !target.is_open_in(&directory, state, account.id) {
        return Err(incomplete(state, StatusCode::FORBIDDEN));
    }
    Ok((account.id, Credential::Password, Proof::Password(account, proof)))
}

/// Returns the account of a successful login.
pub(crate) fn accepted(outcome: Outcome) -> Result<Arc<Account>, ApiError> {
    match outcome {
        Outcome::Accepted(account) => Ok(account),
        Outcome::InvalidCredentials | Outcome::NotAuthorized => Err(ApiError::AuthenticationFailed),
        Outcome::Disabled | Outcome::ServiceDisabled => Err(ApiError::AccountDisabled),
        Outcome::RateLimited => Err(ApiError::TooManyFailures),
        Outcome::Unavailable | Outcome::NotMoved | Outcome::TooManySessions(_) => {
            Err(ApiError::AuthenticationUnavailable)
        }
    }
}

/// Finds the valid session of a request's cookie, in whatever state.
///
/// Without a quorum the local replicas decide in favour of a session, so that an operator can still
/// inspect the node. They never decide against one, because that would sign the user out.
pub(crate) async fn find_session(api: &Api, parts: &Parts) -> Result<(TokenHash, Arc<WebSession>), ApiError> {
    let hash = cookie::token_hash(api, &parts.headers).ok_or(ApiError::AuthenticationRequired)?;
    cookie::require_application(parts)?;
    api.peers.require_current_directory(true).await?;
    let current = api.sign_ins.barrier().await;
    let is_usable = |session: &Arc<WebSession>| {
        let directory = api.directory();
        session.is_valid(&directory) && directory.permit_web(session.account).is_ok()
    };
    let find = || api.sign_ins.get(&hash).filter(is_usable);
    if let Some(session) = find() {
        return Ok((hash, session));
    }
    current?;
    api.peers.directory_barrier().await?;
    find().map(|session| (hash, session)).ok_or_else(session_ended)
}

/// Whether the owner of the session's present account opened it, with a credential of that account.
pub(crate) fn is_direct(session: &WebSession) -> bool {
    session.account == session.home && !session.shared && session.method != Method::Link
}

/// Whether the session may take sensitive actions. A sign-in link does not prove who uses it.
pub(crate) fn is_recent(api: &Api, session: &WebSession) -> bool {
    session.method != Method::Link && api.sign_ins.is_recent(session)
}

/// What a session may do now.
pub(crate) fn state(directory: &Directory, session: &WebSession) -> SignInState {
    match session.stage {
        Stage::SecondFactor => SignInState::SecondFactorDue,
        Stage::Choice => SignInState::AccountChoiceDue,
        Stage::SignedIn => match duty(directory, session.account) {
            // The user may not know the password, and has not used it.
            SignInState::MustChangePassword if matches!(session.method, Method::OpenId | Method::Link) => {
                second_factor_duty(directory, session.account)
            }
            state => state,
        },
    }
}

/// What the owner of an account must do before anything else.
pub(crate) fn duty(directory: &Directory, account: AccountId) -> SignInState {
    match directory.must_change_password(account) {
        true => SignInState::MustChangePassword,
        false => second_factor_duty(directory, account),
    }
}

fn second_factor_duty(directory: &Directory, account: AccountId) -> SignInState {
    if directory.must_set_up_second_factor(account) {
        SignInState::MustSetUpSecondFactor
    } else {
        SignInState::Active
    }
}

/// The error for a request that must wait until the sign-in is complete.
pub(crate) fn incomplete(state: SignInState, status: StatusCode) -> ApiError {
    let (code, message) = match state {
        SignInState::MustChangePassword => ("must-change-password", "the password must be changed first"),
        SignInState::MustSetUpSecondFactor => {
            ("must-set-up-second-factor", "a second factor must be set up first")
        }
        _ => ("sign-in-incomplete", "the sign-in is at another step; see GET /session"),
    };
    ApiError::Coded(Coded::new(status, code, message))
}

pub(crate) fn not_recent() -> ApiError {
    let message = "this needs a recent sign-in; give the password or a code to POST /session/confirmation";
    ApiError::Coded(Coded::new(StatusCode::FORBIDDEN, "recent-sign-in-required", message))
}

impl Api {
    /// Commits a change that needs a recent sign-in if it [diverts mail](Directory::diverts_mail).
    pub(crate) async fn change_forwards(&self, caller: Caller, change: Change) -> Result<Reply, ApiError> {
        self.check_member_change(caller, &change)?;
        let command = Command { actor: caller.actor, origin: caller.origin, change };
        let is_stale = matches!(caller.credential, Credential::Session { recent: false, .. });
        if is_stale && self.directory().diverts_mail(&command)? {
            return Err(not_recent());
        }
        Ok(self.peers.change(command.actor, command.origin, command.change).await?)
    }
}

pub(crate) fn session_ended() -> ApiError {
    ApiError::Coded(Coded::new(
        StatusCode::UNAUTHORIZED,
        "session-ended",
        "the session has ended; sign in again",
    ))
}

pub(crate) fn client(parts: &Parts) -> IpAddr {
    let info = parts.extensions.get::<ConnectInfo<SocketAddr>>();
    info.map_or(IpAddr::V4(Ipv4Addr::UNSPECIFIED), |info| info.0.ip().to_canonical())
}

/// The name in the `Host` header, without its port. It is empty if there is none.
pub(crate) fn host(headers: &HeaderMap) -> &str {
    let text = headers.get(header::HOST).and_then(|value| value.to_str().ok());
    text.and_then(|text| text.split(':').next()).unwrap_or_default()
}

/// Returns the credentials of the `Authorization` header if it has this scheme (RFC 9110 §11.6.2).
fn authorization<'a>(parts: &'a Parts, wanted: &str) -> Option<&'a str> {
    let text = parts.headers.get(header::AUTHORIZATION)?.to_str().ok()?;
    let max_bytes = if wanted == "bearer" { BEARER_MAX_BYTES } else { AUTHORIZATION_MAX_BYTES };
    let (scheme, rest) = text.split_once(' ').filter(|_| text.len() <= max_bytes)?;
    scheme.eq_ignore_ascii_case(wanted).then(|| rest.trim())
}

/// Extracts the username and password of Basic authentication (RFC 7617 §2).
pub(crate) fn credentials(parts: &Parts) -> Result<(String, String), ApiError> {
    let encoded = authorization(parts, "basic").ok_or(ApiError::AuthenticationRequired)?;
    let bytes = BASE64_STANDARD.decode(encoded).map_err(|_| ApiError::AuthenticationRequired)?;
    let pair = String::from_utf8(bytes).map_err(|_| ApiError::AuthenticationRequired)?;
    let (name, password) = pair.split_once(':').ok_or(ApiError::AuthenticationRequired)?;
    Ok((name.to_owned(), password.to_owned()))
}

impl Caller {
    /// Requires that the caller has given the account's own password. Otherwise a token, an app
    /// password or a link could be turned into a credential that outlives it.
    pub(crate) fn require_direct(self) -> Result<(), ApiError> {
        match self.credential {
            Credential::Console | Credential::Password | Credential::Session { direct: true, .. } => Ok(()),
            _ => Err(ApiError::Coded(Coded::new(
                StatusCode::FORBIDDEN,
                "direct-sign-in-required",
                "sign in with this account's own password to do this",
            ))),
        }
    }

    /// Requires the control socket, or the owner of `account` with a [direct](Caller::require_direct) login.
    pub(crate) fn require_owner_in_person(self, account: AccountId) -> Result<(), ApiError> {
        if self.own().is_some_and(|own| own != account) {
            return Err(estafette_directory::Refusal::NotAllowed.into());
        }
        self.require_direct()
    }

    /// Refuses a token that would give a role, because it can know the password of a new account.
    pub(crate) fn may_give_role(self, gives_role: bool) -> Result<(), ApiError> {
        match self.credential {
            Credential::Token { .. } if gives_role => Err(scope::out_of_scope()),
            _ => Ok(()),
        }
    }

    /// The ID of the caller's web session.
    pub(crate) fn session(self) -> Option<u64> {
        if let Credential::Session { id, .. } = self.credential { Some(id) } else { None }
    }

    /// The credential that opened the caller's web session.
    pub(crate) fn method(self) -> Option<Method> {
        if let Credential::Session { method, .. } = self.credential { Some(method) } else { None }
    }

    /// The client's address; the loopback address on the control socket.
    pub(crate) fn client(self) -> IpAddr {
        self.origin.client().unwrap_or(Ipv4Addr::LOCALHOST.into())
    }
}
