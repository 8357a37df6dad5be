//! Logins with an access token, by SASL and by HTTP, under the rules of all other logins.
//!
//! Invariant: the shape of a refusal depends on the domain of the login name and on the token, and
//! never on whether the account exists.

use super::claims::Identity;
use super::jwt::{Jwt, is_jwt};
use super::remote::Remote;
use super::{OpenIdError, Problem, quoted};
use crate::{Authenticator, Check, Outcome, Proof, ScramOutcome, SessionLogin, Subject, revocation};
use estafette_directory::{Account, Actor, Directory, OpenIdChange, OpenIdProvider, Origin, Vouching};
use estafette_reactor::{Peer, Revocation};
use estafette_sasl::bearer::{self, Bearer};
use estafette_sasl::{Challenge, Request, Secret};
use estafette_types::client_network;
use futures_util::future::BoxFuture;
use std::net::IpAddr;
use std::sync::{Arc, OnceLock};
use zeroize::Zeroizing;

/// A shorter text is no opaque token. Generated passwords are shorter, and the tokens of providers longer.
const OPAQUE_MIN_BYTES: usize = 26;

/// An account for which a provider has vouched, with its [`Directory::openid_stamp`].
pub(super) type Vouched = Result<(Arc<Account>, u64), OpenIdError>;

/// The result of one step of SCRAM, OAUTHBEARER or XOAUTH2.
#[derive(Debug)]
pub enum SaslOutcome {
    /// The exchange continues with this challenge.
    Challenge(Challenge),
    /// The exchange has ended.
    Done(Outcome),
    /// The client has put a password where a token belongs. The caller checks it for this login name.
    Password(String, Secret),
}

/// Whether a text has the syntax (RFC 6750 §2.1) and the length of an opaque token.
fn is_opaque(text: &str) -> bool {
    text.len() >= OPAQUE_MIN_BYTES
        && text.bytes().all(|one| one.is_ascii_alphanumeric() || b"-._~+/=:".contains(&one))
}

/// The provider of a named account. An unknown name goes the way of the other names in its domain.
fn provider_of_name<'a>(directory: &'a Directory, name: &str) -> Option<&'a Arc<OpenIdProvider>> {
    match directory.login(name) {
        Some(login) => directory.openid_provider_of(&login.account),
        None => directory.openid_provider_by_domain(name),
    }
}

/// The provider of a token that names no account. A JWT is checked here, so its claims may choose.
fn provider_of_token<'a>(
    directory: &'a Directory,
    host: &str,
    token: &str,
) -> Option<&'a Arc<OpenIdProvider>> {
    if !is_jwt(token) || directory.openid_customer_at(host).is_some() {
        return directory.openid_provider_at(host);
    }
    let claims = Jwt::parse(token).ok()?.claims;
    let mut found = directory.token_providers(claims.text("iss"));
    found.retain(|one| claims.has_audience(&one.settings.audience));
    // Any customer can copy these settings, and bind any subject. It can forge none of the ranks.
    let rank = |one: &OpenIdProvider| {
        let account = directory.openid_account(one, claims.text("sub"));
        let binding = account.and_then(|account| directory.openid_binding(account.id));
        // The customer chooses the claim, and a word without `@` could pass for one of its usernames.
        let address = claims.address(&one.settings).filter(|to| to.contains('@'));
        let by_address = address.and_then(|to| directory.openid_provider_by_domain(&to));
        (
            binding.is_some() && one.customer.is_none(),
            by_address.is_some_and(|own| own.customer == one.customer),
            binding.is_some_and(|binding| binding.by_address),
        )
    };
    let best = found.iter().map(|one| rank(one)).max()?;
    found.retain(|one| rank(one) == best);
    if let [only] = found.as_slice() { Some(*only) } else { None }
}

impl Remote {
    pub(super) fn bound_account(&self, subject: &str) -> Option<(Arc<Account>, u64)> {
        let directory = self.auth.peers.directory().read();
        let account = directory.openid_account(&self.provider, subject)?;
        Some((Arc::clone(account), directory.openid_stamp(account.id)?))
    }

    /// The account that is bound to an identity, or else the one that its address would bind.
    pub(super) fn account_for(&self, identity: &Identity) -> Result<Arc<Account>, OpenIdError> {
        let directory = self.auth.peers.directory().read();
        let by_address = || directory.openid_candidate(&self.provider, identity.address.as_deref()?);
        let found = directory.openid_account(&self.provider, &identity.subject).or_else(by_address);
        found.cloned().ok_or_else(|| no_account(identity))
    }

    /// Refuses an identity for which the provider has vouched before the cut-off of `account`.
    pub(super) fn check_cut_off(
        &self,
        account: &Account,
        identity: &Identity,
        vouching: Vouching,
    ) -> Result<(), OpenIdError> {
        let directory = self.auth.peers.directory().read();
        if directory.is_vouched_after_cut_off(account, vouching, identity.authenticated_ms) {
            return Ok(());
        }
        Err(Problem::Revoked.because(match vouching {
            Vouching::Token(None) => {
                "the token has no claim 'iat', so an administrator must bind the account"
            }
            _ => {
                "the token, or the sign-in at the provider, is older than the account or its last revocation"
            }
        }))
    }

    /// Finds the account of an identity, and binds it at its first login. `name` may be empty.
    pub(super) async fn vouch(
        &self,
        identity: &Identity,
        vouching: Vouching,
        name: &str,
        client: IpAddr,
    ) -> Vouched {
        let peers = &self.auth.peers;
        let is_named =
            |account: &Account| name.is_empty() || self.auth.subject(name).account() == Some(account.id);
        if let Some(found) = self.bound_account(&identity.subject).filter(|(account, _)| is_named(account)) {
            self.check_cut_off(&found.0, identity, vouching)?;
            return Ok(found);
        }
        peers.directory_barrier().await.map_err(|error| Problem::Unreachable.because(error))?;
        let account = self.account_for(identity)?;
        if !is_named(&account) {
            return Err(no_account(identity));
        }
        self.check_cut_off(&account, identity, vouching)?;
        if self.bound_account(&identity.subject).is_none() {
            let epoch = self.provider.epoch;
            let subject = identity.subject.clone();
            let change = OpenIdChange::Bind { account: account.id, epoch, subject, by_address: true };
            match peers.change(Actor::System, Origin::Client(client.to_canonical()), change.into()).await {
                // Another login has been faster, and the look-up below decides.
                Ok(_) | Err(estafette_node::Error::Refused(_)) => {}
                Err(error) => return Err(Problem::Unreachable.because(error)),
            }
        }
        let bound = self.bound_account(&identity.subject).filter(|(bound, _)| bound.id == account.id);
        let bound = bound.ok_or_else(|| no_account(identity))?;
        // The account may have been cut off while it was being bound.
        self.check_cut_off(&bound.0, identity, vouching)?;
        Ok(bound)
    }
}

fn no_account(identity: &Identity) -> OpenIdError {
    let reason = match &identity.address {
        Some(address) => {
            format!("{} is not the primary address of an unbound account of this provider", quoted(address))
        }
        None => "the token has no verified address".to_owned(),
    };
    let detail =
        format!("the subject {} is not bound to the account, and {reason}", quoted(&identity.subject));
    OpenIdError { problem: Problem::NoAccount, detail, subject: Some(identity.subject.clone()) }
}

impl Authenticator {
    /// Whether OAUTHBEARER and XOAUTH2 are offered to a client that has asked for `server_name` (SNI).
    pub fn offers_bearer(&self, server_name: Option<&str>) -> bool {
        let directory = self.peers.directory().read();
        directory.accepts_access_tokens()
            && server_name.and_then(|name| directory.openid_customer_at(name)).is_none_or(|customer| {
                directory.openid_provider_in(customer).is_some_and(|one| one.settings.accepts_tokens())
            })
    }

    /// Takes one step of a SASL exchange, under the rules of [`Authenticator::login_session`].
    pub fn login_sasl<'a>(
        self: &'a Arc<Self>,
        session: &'a mut SessionLogin,
        listener: &'static str,
        peer: &'a Peer,
        request: Request,
    ) -> BoxFuture<'a, SaslOutcome> {
        Box::pin(async move {
            match request {
                Request::Scram(step) => match self.login_scram(session, listener, peer, step).await {
                    ScramOutcome::Challenge(next) => SaslOutcome::Challenge(Challenge::Scram(next)),
                    ScramOutcome::Done(outcome) => SaslOutcome::Done(outcome),
                },
                Request::Bearer(bearer::Request::Verify(given)) => {
                    self.login_sasl_bearer(session, listener, peer, *given).await
                }
                // The failure was counted and delayed before its challenge.
                Request::Bearer(bearer::Request::Refused) => SaslOutcome::Done(Outcome::InvalidCredentials),
            }
        })
    }

    async fn login_sasl_bearer(
        self: &Arc<Self>,
        session: &mut SessionLogin,
        listener: &'static str,
        peer: &Peer,
        given: Bearer,
    ) -> SaslOutcome {
        let name = given.name.trim();
        let host = given.host.as_str();
        let token = given.token.0.as_str();
        let Some(refusal) = self.refusal_of(listener, &given) else {
            return SaslOutcome::Password(given.name, given.token);
        };
        // A request for the configuration (RFC 7628 §4.3) guesses nothing.
        let mut outcome = Outcome::InvalidCredentials;
        if !token.is_empty() {
            let admit = |directory: &Directory, account: &Arc<Account>, proof| {
                session.register(directory, account, (proof, revocation), listener, peer)
            };
            outcome = self.attempt_token(listener, [name, host, token], peer.remote.ip(), admit).await.0;
        }
        match (outcome, refusal) {
            (Outcome::InvalidCredentials, Some(error)) => SaslOutcome::Challenge(Challenge::Bearer(error)),
            (outcome, _) => SaslOutcome::Done(outcome),
        }
    }

    /// Returns `None` if the client has sent a password: some pick XOAUTH2 whenever it is offered. For a
    /// token, returns the challenge of a refusal, unless an unknown name would get none.
    fn refusal_of(&self, listener: &str, given: &Bearer) -> Option<Option<bearer::Challenge>> {
        let name = given.name.trim();
        let token = given.token.0.as_str();
        let may_be_token = is_opaque(token) && self.app_login(listener, name, token).is_none();
        let directory = self.peers.directory().read();
        let accepts = |one: &&Arc<OpenIdProvider>| one.settings.accepts_tokens();
        let public = match name {
            "" => directory.openid_provider_at(&given.host),
            _ => directory.openid_provider_by_domain(name),
        };
        let public = public.filter(accepts).map(|one| &one.settings);
        if name.is_empty() || token.is_empty() || is_jwt(token) || (may_be_token && public.is_some()) {
            let (scope, url) =
                public.map(|one| (one.token_scope.as_str(), one.discovery_url())).unwrap_or_default();
            return Some(Some(given.refuse(scope, &url)));
        }
        (may_be_token && provider_of_name(&directory, name).filter(accepts).is_some()).then_some(None)
    }

    /// Checks an access token that is valid for one HTTP request to `host`. `listener` is `http`, `jmap`
    /// or `dav`.
    pub fn login_bearer<'a>(
        self: &'a Arc<Self>,
        listener: &'static str,
        host: &'a str,
        token: &'a str,
        client: IpAddr,
    ) -> BoxFuture<'a, (Outcome, Proof)> {
        let admit = move |directory: &Directory, account: &Arc<Account>, proof| {
            crate::admit_once(directory, account, proof, listener)
        };
        Box::pin(self.attempt_token(listener, ["", host, token], client, admit))
    }

    async fn attempt_token(
        self: &Arc<Self>,
        listener: &'static str,
        [name, host, token]: [&str; 3],
        client: IpAddr,
        admit: impl FnOnce(&Directory, &Arc<Account>, Proof) -> Result<(), Revocation>,
    ) -> (Outcome, Proof) {
        let auth = Arc::clone(self);
        let owned = [name, host, token].map(|text| Zeroizing::new(text.to_owned()));
        let check = Box::pin(async move {
            let [name, host, token] = &owned;
            auth.check_token(name, host, token, client).await
        });
        let (outcome, proof, _) =
            self.attempt_openid(listener, (name, client), host.len() + token.len(), check, admit).await;
        (outcome, proof)
    }

    async fn check_token(self: &Arc<Self>, name: &str, host: &str, token: &str, client: IpAddr) -> Vouched {
        let route = || {
            let directory = self.peers.directory().read();
            let found = match name {
                "" => provider_of_token(&directory, host, token),
                _ => provider_of_name(&directory, name),
            };
            found.filter(|one| one.settings.accepts_tokens()).cloned()
        };
        if route().is_none() {
            self.peers.directory_barrier().await.map_err(|error| Problem::Unreachable.because(error))?;
        }
        let provider =
            route().ok_or_else(|| Problem::Issuer.because("no provider is responsible for the token"))?;
        let remote = Remote { auth: Arc::clone(self), provider };
        let identity = remote.identify(token).await?;
        remote.vouch(&identity, Vouching::Token(identity.issued_ms), name, client).await
    }

    /// Runs `check` as an attempt of `client`, for a login name that may be empty.
    pub(super) async fn attempt_openid(
        self: &Arc<Self>,
        listener: &'static str,
        (name, client): (&str, IpAddr),
        secret_bytes: usize,
        check: BoxFuture<'static, Vouched>,
        admit: impl FnOnce(&Directory, &Arc<Account>, Proof) -> Result<(), Revocation>,
    ) -> (Outcome, Proof, Option<OpenIdError>) {
        let subject = if name.is_empty() { self.nameless(client) } else { self.subject(name) };
        let attempt = self.begin(listener, name, subject, client, secret_bytes);
        let own = Arc::clone(&attempt);
        let reason = Arc::new(OnceLock::<OpenIdError>::new());
        let noted = Arc::clone(&reason);
        let check = move || -> Check {
            Box::pin(async move {
                let error = match check.await {
                    Ok((account, stamp)) => return (Outcome::Accepted(account), Proof::OpenId(stamp)),
                    Err(error) => noted.get_or_init(|| error),
                };
                tracing::info!(%client, problem = error.problem.code(), %error, "token not accepted");
                if error.problem.is_temporary() {
                    return (Outcome::Unavailable, Proof::Password);
                }
                // A genuine token is no guess, and clients learn of its expiry by using it.
                if !matches!(error.problem, Problem::Expired | Problem::NoAccount | Problem::Revoked) {
                    own.auth.record_failure(own.pair);
                }
                (Outcome::InvalidCredentials, Proof::Password)
            })
        };
        let (outcome, proof) = self.limited_attempt(&attempt, "", check, admit).await;
        if let (Outcome::Accepted(account), true) = (&outcome, name.is_empty()) {
            self.record_outcome(Subject::Account(account.id), listener, client, &outcome);
        }
        (outcome, proof, reason.get().cloned())
    }

    /// The target of attempts without a login name. Each network has its own, which nobody else can name,
    /// because a block of a common one would stop all such logins.
    fn nameless(&self, client: IpAddr) -> Subject {
        let hash =
            self.peers.directory().data_key().derive(&format!("tokens from {}", client_network(client)));
        Subject::Unknown(hash.first_chunk().map_or(0, |bytes| u64::from_be_bytes(*bytes)))
    }
}
