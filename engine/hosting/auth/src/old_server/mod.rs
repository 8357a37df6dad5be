//! The logins of accounts that have not moved here yet, which the old server serves (decision 120).
//!
//! Invariants:
//! - The old server decides only on the password. Limits, blocks, holds and second factors are applied here.
//! - An IMAP or POP3 session of an account holds a lease from before its connection until after it.
//!   Submission holds none and outlasts the switch, because a cut after DATA would double a message.
//! - A server that no operator has named never sees the password of an account with wider rights.
//! - A master user opens a session only in a mailbox whose password a login has proved.

mod connection;
pub mod dialogue;
mod learn;

pub(crate) use connection::Dialer;
pub use connection::OldSession;

use crate::app_passwords::protocol;
use crate::attempt::Attempt;
use crate::limits::Subject;
use crate::sessions::{is_sending_restricted, proxied_revocation};
use crate::{Authenticator, Credentials, Outcome, Proof, SessionLogin, count_login};
use connection::Lent;
use dialogue::{OldLogin, Service};
use estafette_directory::{Account, AccountHome, AppProtocol, Directory, OldServer};
use estafette_node::admission::{Permit, Shares};
use estafette_node::{OldServerLease, Peers};
use estafette_reactor::{Peer, Revocation, RevocationSignal};
use estafette_types::{Address, DomainId};
use futures_util::future::BoxFuture;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::time::{sleep, timeout};
use zeroize::Zeroizing;

/// The logins that wait for an old server. The limits also end the loop of a node that reaches itself.
pub(crate) const LOGINS: Shares = Shares::new(512, 128).per_account(8);
/// How long a login waits for its share of [`LOGINS`].
const PERMIT_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a login waits for the end of its account's switch, and how often it checks.
const SWITCH_TIMEOUT: Duration = Duration::from_secs(10);
const SWITCH_INTERVAL: Duration = Duration::from_millis(100);
/// How often the session of a name without an account checks that it still belongs on the old server.
const NAME_INTERVAL: Duration = Duration::from_millis(500);

/// The result of an IMAP, POP3 or submission login.
pub enum MailLogin {
    /// The login has failed, or this cluster serves the session.
    Local(Outcome),
    /// The rest of the session is to be relayed to the old server.
    Proxied(OldSession),
}

/// Where a login is decided.
enum Route {
    Here,
    Wait,
    Unavailable,
    Old(Box<Target>),
    /// The old server checks the password, and this cluster serves the session.
    Checked(Box<Target>),
}

/// A login for the old server.
struct Target {
    server: Arc<OldServer>,
    service: Service,
    login: OldLogin,
    /// `None` for a name that has no account here.
    account: Option<Arc<Account>>,
    proof: Proof,
    lease: Option<OldServerLease>,
}

impl Target {
    fn subject(&self, authcid: &str) -> Subject {
        self.account.as_ref().map_or(Subject::of(authcid, None), |one| Subject::Account(one.id))
    }
}

type Checked = Result<(Box<Target>, OldSession), Outcome>;

/// The domain whose old server may know an address that names no account, not even a deleted one.
fn domain_of_unknown(directory: &Directory, name: &str) -> Option<DomainId> {
    let address = Address::parse(name).ok()?;
    let domain = directory.domain_named(&address.domain)?;
    let is_served = directory.has_logins_on_old_server(domain.id) && !directory.is_suspended(domain.id);
    (is_served && directory.login(name).is_none() && !directory.is_retired_login(domain.id, &address.local))
        .then_some(domain.id)
}

impl Authenticator {
    /// Whether SCRAM must not be advertised to a client that has asked for `server_name` (SNI). The client
    /// might prefer it, and would then send no password for the old server.
    pub fn hides_scram(&self, server_name: Option<&str>) -> bool {
        self.offers_scram() && self.peers.directory().read().proxies_logins(server_name)
    }

    /// Checks a login as [`Authenticator::login_session`] does, or at the old server if it belongs there.
    pub fn login_mail<'a>(
        self: &'a Arc<Self>,
        session: &'a mut SessionLogin,
        listener: &'static str,
        peer: &'a Peer,
        credentials: Credentials<'a>,
    ) -> BoxFuture<'a, MailLogin> {
        Box::pin(async move {
            let began = Instant::now();
            loop {
                match self.route(listener, credentials) {
                    Route::Here => {
                        return MailLogin::Local(
                            self.login_session(session, listener, peer, credentials).await,
                        );
                    }
                    Route::Checked(target) => {
                        let check = self.check_there(listener, peer, credentials, target);
                        return MailLogin::Local(match Box::pin(check).await {
                            Ok(()) => self.login_session(session, listener, peer, credentials).await,
                            Err(outcome) => outcome,
                        });
                    }
                    Route::Old(target) => {
                        match Box::pin(self.proxy(session, listener, peer, credentials, target)).await {
                            // The switch has begun during the login.
                            Err(Outcome::NotMoved) if began.elapsed() < SWITCH_TIMEOUT => {}
                            result => return result.map_or_else(MailLogin::Local, MailLogin::Proxied),
                        }
                    }
                    Route::Wait if began.elapsed() < SWITCH_TIMEOUT => {}
                    Route::Wait | Route::Unavailable => {
                        crate::report(listener, credentials.authcid, peer.remote.ip(), &Outcome::Unavailable);
                        return MailLogin::Local(Outcome::Unavailable);
                    }
                }
                sleep(SWITCH_INTERVAL).await;
            }
        })
    }

    fn route(&self, listener: &str, credentials: Credentials<'_>) -> Route {
        let service = match protocol(listener) {
            Some(AppProtocol::Imap) => Service::Imap,
            Some(AppProtocol::Pop3) => Service::Pop3,
            _ => Service::Submission,
        };
        let directory = self.peers.directory().read();
        let name = credentials.authcid.trim();
        let account = directory.login(name).map(|login| login.account);
        let domain = match &account {
            Some(account) if directory.login_home(account) == AccountHome::Here => None,
            Some(account) => account.domain.filter(|_| directory.block(account).is_none()),
            None => domain_of_unknown(&directory, name),
        };
        let Some(domain) = domain else { return Route::Here };
        let Some(server) = directory.old_server(domain).cloned() else { return Route::Unavailable };
        let login = OldLogin {
            name: account.as_ref().map_or_else(|| name.to_owned(), |account| directory.old_login(account)),
            master: None,
            password: credentials.password.to_owned().into(),
        };
        drop(directory);
        if service == Service::Submission && server.submission.is_none() && account.is_none() {
            return Route::Here;
        }
        let proof =
            self.app_login(listener, name, credentials.password).map_or(Proof::Password, |found| found.1);
        self.route_account(Box::new(Target { server, service, login, account, proof, lease: None }))
    }

    /// Applies the rules for an account to a login that would go to the old server.
    fn route_account(&self, mut target: Box<Target>) -> Route {
        let Some(account) = target.account.clone() else { return Route::Old(target) };
        let directory = self.peers.directory().read();
        let is_submission = target.service == Service::Submission;
        if target.proof != Proof::Password {
            // The old server does not know the app password, so it gets the credentials of the move.
            let is_confirmed = directory.is_old_login_confirmed(&account, &target.server);
            let master = target.server.master.as_ref().filter(|_| is_confirmed);
            let own = directory.old_password(account.id).map(|known| &known.password);
            let stored = master.map(|master| &master.password).or(own).filter(|_| !is_submission);
            let Some(sealed) = stored else { return Route::Here };
            let Ok(password) = self.peers.directory().data_key().open(sealed) else {
                return Route::Unavailable;
            };
            let password = Zeroizing::new(String::from_utf8_lossy(&password).into_owned());
            let master = master.map(|master| master.name.clone());
            target.login = OldLogin { name: directory.old_login(&account), master, password };
        } else if Proof::Password.revocation(&directory, account.id).is_some()
            || (!target.server.by_operator && directory.outranks_its_domain(&account))
        {
            return Route::Here;
        } else if is_submission
            && (target.server.submission.is_none() || is_sending_restricted(&directory, &account))
        {
            // The stored hash may be that of a password which the old server has replaced since.
            target.service = Service::Imap;
            return if directory.learns_password(&account) { Route::Checked(target) } else { Route::Here };
        }
        drop(directory);
        if !is_submission {
            let Some(lease) = self.peers.old_server_lease(account.id) else { return Route::Wait };
            target.lease = Some(lease);
        }
        Route::Old(target)
    }

    /// Lets the old server check a password under the limits on failed logins. Only a failure is recorded.
    async fn check_there(
        self: &Arc<Self>,
        listener: &'static str,
        peer: &Peer,
        Credentials { authcid, password, .. }: Credentials<'_>,
        target: Box<Target>,
    ) -> Result<(), Outcome> {
        let attempt =
            self.begin(listener, authcid, target.subject(authcid), peer.remote.ip(), password.len());
        let before = self.counts(attempt.pair);
        let check: BoxFuture<'static, Checked> =
            Box::pin(Arc::clone(&attempt).check_old(target, peer.remote));
        let checked = attempt.complete(check, |attempt, checked| attempt.conclude_old(&checked)).await;
        let Some(outcome) = checked.err() else { return Ok(()) };
        attempt.conclude(&outcome);
        self.delay_failure(&outcome, before).await;
        Err(outcome)
    }

    /// Logs in at the old server under the limits on failed logins, and registers the session.
    async fn proxy(
        self: &Arc<Self>,
        session: &mut SessionLogin,
        listener: &'static str,
        peer: &Peer,
        Credentials { authzid, authcid, password }: Credentials<'_>,
        target: Box<Target>,
    ) -> Result<OldSession, Outcome> {
        let subject = target.subject(authcid);
        let attempt = self.begin(listener, authcid, subject, peer.remote.ip(), password.len());
        let before = self.counts(attempt.pair);
        let check: BoxFuture<'static, Checked> =
            Box::pin(Arc::clone(&attempt).check_old(target, peer.remote));
        let checked = attempt.complete(check, |attempt, checked| attempt.conclude_old(&checked)).await;
        let checked = checked.and_then(|(target, old)| {
            if !authzid.is_empty() && self.subject(authzid) != subject {
                self.record_failure(attempt.pair);
                return Err(Outcome::NotAuthorized);
            }
            if target.lease.as_ref().is_some_and(|lease| lease.is_revoked()) {
                return Err(Outcome::NotMoved);
            }
            if let Some(account) = &target.account {
                let directory = self.peers.directory().read();
                let registered =
                    session.register(&directory, account, (target.proof, proxied_revocation), listener, peer);
                registered.map_err(Outcome::of_revocation)?;
            } else {
                session.take_share(attempt.claimant()).map_err(Outcome::of_revocation)?;
            }
            Ok((target, old))
        });
        attempt.conclude_old(&checked);
        match checked {
            Ok((target, old)) => {
                self.note_familiar(attempt.pair);
                Ok(target.supervise(Arc::clone(&self.peers), old, session.signal()))
            }
            Err(outcome) => {
                self.delay_failure(&outcome, before).await;
                Err(outcome)
            }
        }
    }

    async fn old_login_permit(&self, attempt: &Attempt) -> Option<Permit> {
        let claimant =
            attempt.subject.account().map_or_else(|| attempt.claimant(), |id| self.peers.claimant(id));
        timeout(PERMIT_TIMEOUT, self.old_logins.acquire(claimant)).await.ok()
    }

    async fn ask_old_server(
        &self,
        server: &OldServer,
        service: Service,
        login: &OldLogin,
        client: SocketAddr,
    ) -> Result<OldSession, Outcome> {
        match self.dialer.log_in(server, service, login, client).await {
            Ok(session) => session.ok_or(Outcome::InvalidCredentials),
            Err(error) => {
                tracing::warn!(host = %server.host, ?service, %error, "login deferred: cannot use the old server");
                Err(Outcome::Unavailable)
            }
        }
    }
}

impl Attempt {
    /// Lets the old server check the password. A wrong one is counted, and a right one is learned.
    async fn check_old(self: Arc<Self>, target: Box<Target>, client: SocketAddr) -> Checked {
        let auth = &self.auth;
        let is_stale_allowed = auth.peers.allows_stale_reads();
        auth.peers.require_current_directory(is_stale_allowed).await.map_err(|_| Outcome::Unavailable)?;
        // The permit is held until a failure is counted, which bounds parallel guesses.
        let permit = auth.old_login_permit(&self).await.ok_or(Outcome::Unavailable)?;
        if auth.is_blocked(self.pair, auth.counts(self.pair)) {
            return Err(Outcome::RateLimited);
        }
        let is_own_password = target.proof == Proof::Password;
        let answer = tokio::select! {
            answer = auth.ask_old_server(&target.server, target.service, &target.login, client) => answer,
            () = moved(&auth.peers, target.lease.as_ref(), None) => return Err(Outcome::NotMoved),
        };
        let old = match answer {
            Ok(old) => old,
            Err(Outcome::InvalidCredentials) if is_own_password => {
                auth.record_failure(self.pair);
                return Err(Outcome::InvalidCredentials);
            }
            Err(_) => return Err(Outcome::Unavailable),
        };
        drop(permit);
        if let (Some(account), true) = (&target.account, is_own_password) {
            auth.learn(account, &target.server, &target.login).await;
        }
        Ok((target, old))
    }

    fn conclude_old(&self, checked: &Checked) {
        match checked.as_ref().map(|(target, _)| target.account.clone()) {
            Ok(Some(account)) => self.conclude(&Outcome::Accepted(account)),
            Ok(None) => count_login(self.listener, "success"),
            Err(outcome) => self.conclude(outcome),
        }
    }
}

impl Target {
    /// Ends the session once it no longer belongs on the old server, and closes the connection after it.
    fn supervise(self, peers: Arc<Peers>, old: OldSession, signal: Arc<RevocationSignal>) -> OldSession {
        let lease = self.lease;
        let unknown = self.account.is_none().then_some(self.login.name);
        let (stream, mut returned) = Lent::new(old.stream);
        tokio::spawn(async move {
            let stream = tokio::select! {
                stream = &mut returned => stream,
                () = moved(&peers, lease.as_ref(), unknown.as_deref()) => {
                    signal.raise(Revocation::Moving);
                    returned.await
                }
            };
            if let Ok(stream) = stream {
                connection::close(stream).await;
            }
            drop(lease);
        });
        OldSession { stream: Box::new(stream), capabilities: old.capabilities }
    }
}

/// Completes when a lease is revoked, or when the old server no longer serves an `unknown` name.
async fn moved(peers: &Peers, lease: Option<&OldServerLease>, unknown: Option<&str>) {
    match (lease, unknown) {
        (Some(lease), _) => lease.revoked().await,
        (None, Some(name)) => {
            while domain_of_unknown(&peers.directory().read(), name).is_some() {
                sleep(NAME_INTERVAL).await;
            }
        }
        (None, None) => std::future::pending().await,
    }
}
