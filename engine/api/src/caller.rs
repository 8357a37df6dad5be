//! Authentication of API requests, and the rules for what a caller may see.
//!
//! The control socket and operators see everything, domain administrators their domains and
//! subdomains, and owners their own account. Only operators learn whether a name exists: all others
//! get 403 where an operator would get 404.

use super::{Access, Api, ApiError};
use axum::extract::{ConnectInfo, FromRequestParts};
use axum::http::request::Parts;
use axum::http::{Method, header};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use estafette_auth::{Outcome, Purpose, revocation};
use estafette_directory::{
    Account, Actor, Alias, Change, Directory, HostedDomain, Origin, Plan, Refusal, Role, View,
};
use estafette_types::{AccountId, Address, Domain, DomainId, Username};
use serde::{Deserialize, Serialize};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;

/// The maximum length of an `Authorization` header.
const AUTHORIZATION_MAX_BYTES: usize = 2048;

/// The authenticated author of a request, and its origin.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Caller {
    pub(super) actor: Actor,
    pub(super) origin: Origin,
}

/// The login of a request, which is checked again once the body has arrived. Otherwise a client
/// could delay a body until after a password change, and still act with the old password.
#[derive(Clone)]
pub(super) struct VerifiedLogin {
    directory: View,
    account: Arc<Account>,
}

impl VerifiedLogin {
    pub(super) fn confirm(&self) -> Result<(), ApiError> {
        match revocation(&self.directory.read(), &self.account, Purpose::Other) {
            Some(_) => Err(ApiError::AuthenticationFailed),
            None => Ok(()),
        }
    }
}

impl FromRequestParts<Api> for Caller {
    type Rejection = ApiError;
    async fn from_request_parts(parts: &mut Parts, api: &Api) -> Result<Caller, ApiError> {
        // The proxy middleware or another node has authenticated the request already.
        if let Some(caller) = parts.extensions.get::<Caller>() {
            return Ok(*caller);
        }
        if api.access == Access::LocalSocket {
            return Ok(Caller { actor: Actor::Console, origin: Origin::LocalSocket });
        }
        reject_cross_site(parts)?;
        let (name, password) = credentials(parts)?;
        let from = client(parts);
        match api.auth.login("http", &name, &password, from).await {
            Outcome::Accepted(account) => {
                let directory = api.peers.directory().clone();
                parts.extensions.insert(VerifiedLogin { directory, account: Arc::clone(&account) });
                Ok(Caller { actor: Actor::Account(account.id), origin: Origin::Client(from) })
            }
            Outcome::InvalidCredentials | Outcome::NotAuthorized => Err(ApiError::AuthenticationFailed),
            Outcome::Disabled => Err(ApiError::AccountDisabled),
            Outcome::RateLimited => Err(ApiError::TooManyFailures),
            Outcome::Unavailable => Err(ApiError::AuthenticationUnavailable),
        }
    }
}

fn client(parts: &Parts) -> IpAddr {
    let info = parts.extensions.get::<ConnectInfo<SocketAddr>>();
    info.map_or(IpAddr::V4(Ipv4Addr::UNSPECIFIED), |info| info.0.ip().to_canonical())
}

/// Prevents cross-site request forgery. Browsers attach cached credentials to requests from other
/// sites, but mark such requests with `Sec-Fetch-Site`.
fn reject_cross_site(parts: &Parts) -> Result<(), ApiError> {
    let safe = matches!(parts.method, Method::GET | Method::HEAD);
    let site = parts.headers.get("sec-fetch-site").map(|value| value.as_bytes());
    match site {
        Some(b"same-origin" | b"none") | None => Ok(()),
        Some(_) if safe => Ok(()),
        Some(_) => Err(ApiError::CrossSiteRequest),
    }
}

/// Extracts the username and password of Basic authentication (RFC 7617 §2).
pub(super) fn credentials(parts: &Parts) -> Result<(String, String), ApiError> {
    let value = parts.headers.get(header::AUTHORIZATION).ok_or(ApiError::AuthenticationRequired)?;
    let text = value.to_str().map_err(|_| ApiError::AuthenticationRequired)?;
    let (scheme, encoded) = text.split_once(' ').ok_or(ApiError::AuthenticationRequired)?;
    if !scheme.eq_ignore_ascii_case("basic") || text.len() > AUTHORIZATION_MAX_BYTES {
        return Err(ApiError::AuthenticationRequired);
    }
    let bytes = BASE64_STANDARD.decode(encoded.trim()).map_err(|_| ApiError::AuthenticationRequired)?;
    let pair = String::from_utf8(bytes).map_err(|_| ApiError::AuthenticationRequired)?;
    let (name, password) = pair.split_once(':').ok_or(ApiError::AuthenticationRequired)?;
    Ok((name.to_owned(), password.to_owned()))
}

impl Caller {
    /// The caller's own account.
    pub(super) fn own(self) -> Option<AccountId> {
        match self.actor {
            Actor::Account(id) => Some(id),
            Actor::System | Actor::Console => None,
        }
    }

    fn role(self, directory: &Directory) -> Role {
        match self.actor {
            Actor::System | Actor::Console => Role::Operator,
            Actor::Account(id) => directory.account(id).map_or(Role::Owner, |account| account.role),
        }
    }

    pub(super) fn is_operator(self, directory: &Directory) -> bool {
        self.role(directory) == Role::Operator
    }

    pub(super) fn require_operator(self, directory: &Directory) -> Result<(), Refusal> {
        if self.is_operator(directory) { Ok(()) } else { Err(Refusal::NotAllowed) }
    }

    /// Requires a domain administrator or an operator.
    pub(super) fn require_administrator(self, directory: &Directory) -> Result<(), Refusal> {
        if self.role(directory) == Role::Owner { Err(Refusal::NotAllowed) } else { Ok(()) }
    }

    pub(super) fn administers(self, directory: &Directory, domain: DomainId) -> bool {
        match self.actor {
            Actor::System | Actor::Console => true,
            Actor::Account(id) => directory.administers(id, domain),
        }
    }

    /// Checks the permission for a change before expensive work such as password hashing. The
    /// directory checks it again when the change is applied.
    pub(super) fn require_permission(self, directory: &Directory, change: &Change) -> Result<(), Refusal> {
        match self.actor {
            Actor::System | Actor::Console => Ok(()),
            Actor::Account(id) => directory.allowed(id, change),
        }
    }

    fn sees(self, directory: &Directory, account: &Account) -> bool {
        self.is_operator(directory)
            || self.own() == Some(account.id)
            || account.domain.is_some_and(|domain| self.administers(directory, domain))
    }

    /// Whether the caller may see and end the sessions and login blocks of an account. As with
    /// changes, a domain administrator has no power over an operator.
    pub(super) fn manages(self, directory: &Directory, id: AccountId) -> bool {
        self.is_operator(directory)
            || directory
                .account(id)
                .is_some_and(|account| account.role != Role::Operator && self.sees(directory, account))
    }

    /// Finds an account that the caller [manages](Caller::manages) by its username or an address.
    pub(super) fn managed_account(self, directory: &Directory, name: &str) -> Result<AccountId, Refusal> {
        let id = self.account(directory, name)?.id;
        if self.manages(directory, id) { Ok(id) } else { Err(Refusal::NotAllowed) }
    }

    /// The caller's username, or `console`, for the log.
    pub(super) fn name(self, directory: &Directory) -> String {
        let account = self.own().and_then(|id| directory.account(id));
        account.map_or_else(|| "console".to_owned(), |account| account.username.to_string())
    }

    /// Chooses the error for a name that is unknown or invisible to the caller.
    fn absent(self, directory: &Directory, unknown: Refusal) -> Refusal {
        if self.is_operator(directory) { unknown } else { Refusal::NotAllowed }
    }

    /// Finds a plan by name.
    pub(super) fn plan(self, directory: &Directory, name: &str) -> Result<Plan, Refusal> {
        self.require_administrator(directory)?;
        directory.plan_named(name).cloned().ok_or(Refusal::UnknownPlan)
    }

    /// Finds a visible domain by its name or a domain alias.
    pub(super) fn domain(self, directory: &Directory, name: &str) -> Result<Arc<HostedDomain>, Refusal> {
        let found = Domain::parse(name).ok().and_then(|name| directory.domain_named(&name));
        let visible = found.filter(|domain| self.administers(directory, domain.id));
        visible.cloned().ok_or_else(|| self.absent(directory, Refusal::UnknownDomain))
    }

    /// Finds a visible account by its username or an address.
    pub(super) fn account(self, directory: &Directory, name: &str) -> Result<Arc<Account>, Refusal> {
        let found = if name.contains('@') {
            Address::parse(name).ok().and_then(|address| directory.account_at(&address))
        } else {
            Username::parse(name).ok().and_then(|username| directory.account_named(&username))
        };
        let visible = found.filter(|account| self.sees(directory, account));
        visible.cloned().ok_or_else(|| self.absent(directory, Refusal::UnknownAccount))
    }

    /// Finds a visible alias by its address.
    pub(super) fn alias(self, directory: &Directory, name: &str) -> Result<Arc<Alias>, Refusal> {
        let found = Address::parse(name).ok().and_then(|address| directory.alias_at(&address));
        let visible = found.filter(|alias| self.administers(directory, alias.domain));
        visible.cloned().ok_or_else(|| self.absent(directory, Refusal::UnknownAlias))
    }
}
