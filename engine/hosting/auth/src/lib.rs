//! Password authentication for all protocols, with protection against brute-force attacks.
//!
//! Known and unknown login names take the same time to check. Failed logins are delayed, and are
//! counted by client address and account in the shared-state Raft group, so the limits apply to the
//! whole cluster. An attempt over a limit is rejected without a password check.
//!
//! A failure counts on the local node at once, before it is replicated. Parallel guesses at a node
//! can therefore exceed the limit only by the number of hashes in progress. An attempt is counted
//! and logged whether or not its client waits for the result.
//!
//! A credential that was verified recently is accepted from the [`CredentialCache`], on the
//! session's thread and without Argon2. A client that returns later pays a reduced hash, under the
//! same permits and limits as a full one.
//!
//! The [`SessionRegistry`] ends a session as soon as its login would no longer succeed.
//! [`SignIns`] keeps the web sessions and the sign-in histories.
//! [`old_server`] passes on the logins of accounts that have not moved here yet.
//! [`openid`] lets identity providers vouch for accounts.
#![forbid(unsafe_code)]

mod app_passwords;
mod attempt;
mod cache;
mod declared_metrics;
mod failures;
mod guard;
mod history;
pub mod ldap;
mod limits;
pub mod old_server;
pub mod openid;
mod passkeys;
mod pending;
pub mod request;
mod retained;
mod scram;
pub mod secrets;
mod sessions;
mod settings;
#[cfg(test)]
mod tests;
pub mod totp;
mod upgrade;
mod web;

pub use app_passwords::{Proof, WEB_LISTENER};
pub use attempt::TokenAttempt;
pub use cache::CredentialCache;
pub use declared_metrics::METRICS;
pub use failures::{FailureMachine, FailureView};
pub use guard::Guarded;
pub use limits::{Block, SITE_PREFIX_BITS, Subject};
pub use openid::SaslOutcome;
pub use passkeys::{Ceremony, PasskeyError};
pub use scram::ScramOutcome;
pub use sessions::{Purpose, SessionInfo, SessionLogin, SessionRegistry, revocation};
pub use settings::Settings;
pub use web::{
    CredentialId, Fingerprint, Method, SESSIONS_PER_ACCOUNT_MAX, SignIns, Stage, TokenHash, WebSession,
    WebSessionMachine, WebSessionView,
};

use app_passwords::{RECORD_INTERVAL, password_login};
use arc_swap::ArcSwap;
use attempt::{ABANDONED_MAX_BYTES, Attempt, Undecided};
use cache::{Credential, Lookup};
use estafette_boxed::boxed;
use estafette_directory::password::{HashError, Hasher, Parameters};
use estafette_directory::{Account, Directory, Login};
use estafette_node::Peers;
use estafette_node::admission::{Claimant, Permit, Pool, Shares};
use estafette_node::job::{Backlog, Done, Job, Jobs};
use estafette_raft::Group;
use estafette_reactor::{Peer, Revocation};
use estafette_storage::now_ms;
use estafette_types::AccountId;
use futures_util::future::BoxFuture;
use limits::{Counts, Pair};
use parking_lot::Mutex;
use quick_cache::sync::Cache;
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};
use zeroize::Zeroizing;

/// The maximum number of concurrent checks that end in a [`Guarded`].
const GUARDED_CHECKS: Shares = Shares::new(4, 2);
/// The maximum number of pairs of address and account whose successful login is remembered.
const FAMILIAR_MAX: usize = 200_000;
/// The log shows at most this many bytes of a login name.
const LOGGED_NAME_MAX_BYTES: usize = 256;
/// The interval at which failures are batched into one proposal.
const FLUSH_INTERVAL: Duration = Duration::from_millis(200);
/// The interval at which expired credentials are removed from the cache, and idle Argon2 buffers freed.
const EXPIRE_INTERVAL: Duration = Duration::from_secs(30);

/// Verifies logins, with a bounded number of concurrent password hashes.
///
/// # Examples
/// ```no_run
/// # async fn example(authenticator: &std::sync::Arc<estafette_auth::Authenticator>) {
/// use estafette_auth::Outcome;
///
/// let client = std::net::IpAddr::from([192, 0, 2, 1]);
/// match authenticator.login("imap", "ann@example.org", "secret", client).await {
///     Outcome::Accepted(account) => println!("logged in as {}", account.username),
///     failure => println!("login failed: {failure:?}"),
/// }
/// # }
/// ```
pub struct Authenticator {
    hasher: Hasher,
    hashes: Pool,
    /// Logins from unfamiliar addresses pass this pool first, so that few of them wait in `hashes`.
    unfamiliar: Pool,
    undecided: Undecided,
    /// The memory of the checks whose clients have left.
    abandoned: Pool,
    guard_permits: Pool,
    old_logins: Pool,
    dialer: old_server::Dialer,
    providers: openid::Providers,
    binds: ldap::Binds,
    syncs: ldap::Syncs,
    wrong_codes: guard::WrongCodes,
    attempts: history::Attempts,
    verified: Arc<CredentialCache>,
    /// Locked before `failures`.
    pending: Mutex<pending::Pending>,
    /// Held while failures or their reset are proposed.
    flushing: tokio::sync::Mutex<()>,
    /// The pairs with a successful login on this node since it started.
    familiar: Cache<Pair, ()>,
    sessions: Arc<SessionRegistry>,
    /// The uses of app passwords that are not in the directory yet.
    used_app_passwords: Mutex<BTreeSet<(AccountId, u32)>>,
    missing_verifiers: Backlog<scram::Missing>,
    upgrades: Backlog<upgrade::Proved>,
    config: ArcSwap<Settings>,
    peers: Arc<Peers>,
    shared_state: Group,
    failures: FailureView,
}

/// The check of a login's secret. It owns its data, so that it can outlive its caller.
type Check = BoxFuture<'static, (Outcome, Proof)>;

/// What a client presents at a login (RFC 4616 §2).
#[derive(Clone, Copy)]
pub struct Credentials<'a> {
    /// The identity to act as: empty, or any login name of the same account.
    pub authzid: &'a str,
    /// The login name: a username or an address.
    pub authcid: &'a str,
    /// The password.
    pub password: &'a str,
}

/// The result of a login attempt.
#[derive(Debug)]
pub enum Outcome {
    /// The client is authenticated as this account.
    Accepted(Arc<Account>),
    /// The login name is unknown, or the password is wrong.
    InvalidCredentials,
    /// The password is correct, but the account may not log in.
    Disabled,
    /// The password is correct, but the protocol is switched off for the account.
    ServiceDisabled,
    /// The password is correct, but the authorization identity names another account.
    NotAuthorized,
    /// The client address or the account has reached a limit of failed logins.
    RateLimited,
    /// A temporary failure: the local directory rejects the login, and the node cannot confirm that
    /// its directory is current, or an LDAP server or the old server of a domain does not answer.
    Unavailable,
    /// A temporary failure: the password is correct, but the mailbox is still on the old server.
    NotMoved,
    /// A temporary failure: the password is correct, but this limit on sessions is reached.
    TooManySessions(Revocation),
}

impl Outcome {
    /// The outcome of a login with the correct password that would be revoked at once.
    fn of_revocation(why: Revocation) -> Outcome {
        match why {
            Revocation::PasswordChanged | Revocation::AccountDeleted => Outcome::InvalidCredentials,
            Revocation::Moving => Outcome::NotMoved,
            Revocation::ServiceDisabled => Outcome::ServiceDisabled,
            Revocation::AccountSessions | Revocation::CustomerSessions | Revocation::ServerFull => {
                Outcome::TooManySessions(why)
            }
            _ => Outcome::Disabled,
        }
    }
}

impl Authenticator {
    /// Creates the authenticator. This computes one password hash, so it blocks.
    ///
    /// `cache` must observe the directory of `peers`, and `failures` is the view of the
    /// [`FailureMachine`] that runs in `shared_state`. `net` reaches identity providers, LDAP servers and
    /// the old servers of migrating domains. `hostname` is the name in EHLO.
    ///
    /// # Errors
    /// [`HashError`] if the Argon2 parameters are invalid.
    pub fn new(
        config: &Settings,
        cache: Arc<CredentialCache>,
        peers: Arc<Peers>,
        shared_state: Group,
        failures: FailureView,
        net: estafette_egress::Net,
        hostname: Arc<str>,
    ) -> Result<Arc<Authenticator>, HashError> {
        let parameters =
            Parameters { memory_kib: config.argon2_memory_kib(), passes: config.argon2_passes, lanes: 1 };
        let sessions = Arc::<SessionRegistry>::default();
        peers.directory().observe(Arc::clone(&sessions) as _);
        Ok(Arc::new(Authenticator {
            hasher: Hasher::new(parameters)?,
            hashes: Pool::new("hashes", Shares::of_processors(config.concurrent_hashes())),
            unfamiliar: Pool::new("unfamiliar-logins", Shares::of_processors(config.concurrent_hashes())),
            undecided: Undecided::default(),
            abandoned: Pool::new(
                "abandoned-logins",
                Shares::new(4 * ABANDONED_MAX_BYTES, ABANDONED_MAX_BYTES),
            ),
            guard_permits: Pool::new("confirmations", GUARDED_CHECKS),
            old_logins: Pool::new("old-server-logins", old_server::LOGINS),
            dialer: old_server::Dialer { net: net.clone(), hostname },
            providers: openid::Providers::new(net),
            binds: ldap::Binds::default(),
            syncs: ldap::Syncs::default(),
            wrong_codes: guard::WrongCodes::default(),
            attempts: history::Attempts::default(),
            verified: cache,
            pending: Mutex::default(),
            flushing: tokio::sync::Mutex::default(),
            familiar: Cache::new(FAMILIAR_MAX),
            sessions,
            used_app_passwords: Mutex::default(),
            missing_verifiers: Backlog::new(scram::MISSING_MAX),
            upgrades: Backlog::new(upgrade::WAITING_MAX),
            config: ArcSwap::from_pointee(config.clone()),
            peers,
            shared_state,
            failures,
        }))
    }

    /// Applies new settings, except for those of password hashing and the size of the credential cache.
    pub fn reload(&self, settings: Settings) {
        self.verified.reload(&settings);
        self.config.store(Arc::new(settings));
    }

    fn settings(&self) -> Arc<Settings> {
        self.config.load_full()
    }

    /// Starts replicating failed logins and uses of app passwords, expiring cached credentials,
    /// upgrading imported password hashes, and deriving the SCRAM verifiers that logins find missing.
    pub fn start(self: &Arc<Self>, jobs: &mut Jobs) {
        jobs.add(self.missing_verifiers.job("scram-verifiers"), self, Self::derive_missing_verifier);
        self.start_ldap(jobs);
        jobs.add(self.upgrades.job("password-upgrade"), self, Self::upgrade_password);
        jobs.add(Job::every("app-password-use", RECORD_INTERVAL), self, Self::record_uses);
        jobs.add(Job::every("login-failure-flush", FLUSH_INTERVAL), self, |auth| async move {
            auth.flush().await?;
            Ok(Done)
        });
        jobs.add(Job::every("credential-cache-expiry", EXPIRE_INTERVAL), self, |auth| async move {
            let expire = move || {
                auth.verified.expire(Instant::now());
                auth.hasher.free_buffers();
            };
            tokio::task::spawn_blocking(expire).await?;
            Ok(Done)
        });
    }

    /// Returns the authenticated sessions of this node.
    pub fn sessions(&self) -> &SessionRegistry {
        &self.sessions
    }

    /// Creates the login state of a new connection, for [`Authenticator::login_session`].
    pub fn new_session(&self, purpose: Purpose) -> SessionLogin {
        SessionLogin::new(Arc::clone(&self.sessions), purpose)
    }

    /// Returns a hasher for new passwords, with the configured parameters.
    pub fn hasher(&self) -> Hasher {
        self.hasher.clone()
    }

    /// The pool in which all password hashes of the node are computed.
    pub fn hashes(&self) -> &Pool {
        &self.hashes
    }

    /// The claimant of an attempt. It does not depend on whether the login exists.
    fn claimant(&self, name: &str, pair: Option<Pair>) -> Claimant {
        Claimant::login(&self.peers.directory().read(), name, pair.map(|(network, _)| limits::site(network)))
    }

    /// Whether passwords may be sent without TLS.
    pub fn allows_plaintext(&self) -> bool {
        self.settings().allow_plaintext
    }

    /// Whether changes to credentials and forwards are announced to the account's owner.
    pub fn announces_changes(&self) -> bool {
        self.settings().announce_changes
    }

    fn window_ms(&self) -> u64 {
        self.settings().failure_window.millis().max(1000)
    }

    fn window(&self) -> u64 {
        now_ms() / self.window_ms()
    }

    /// Returns the delay of a failed login after `failures` earlier ones: an exponential backoff.
    fn delay(&self, failures: u32) -> Duration {
        let doubled = self.settings().failure_delay.millis().saturating_mul(1u64 << failures.min(16));
        Duration::from_millis(doubled.min(self.settings().max_failure_delay.millis()))
    }

    /// Checks a login from the address `client` that is valid for one request, and delays the
    /// result if the login failed.
    ///
    /// `listener` names the listener in metrics and in the log. After a successful login, the
    /// `login` field of the current span holds the user name.
    pub async fn login(
        self: &Arc<Self>,
        listener: &'static str,
        name: &str,
        password: &str,
        client: IpAddr,
    ) -> Outcome {
        self.login_once(listener, name, password, client).await.0
    }

    /// Checks the first step of a web sign-in as [`Authenticator::login`] does. Only the account's
    /// own password is accepted, and the caller must then ask for the second factor, if there is one.
    pub async fn login_web(self: &Arc<Self>, name: &str, password: &str, client: IpAddr) -> Outcome {
        self.login(WEB_LISTENER, name, password, client).await
    }

    /// Checks HTTP Basic credentials as [`Authenticator::login`] does, and also returns which
    /// credential an accepted login has presented.
    pub async fn login_basic(
        self: &Arc<Self>,
        name: &str,
        password: &str,
        client: IpAddr,
    ) -> (Outcome, Proof) {
        self.login_once("http", name, password, client).await
    }

    /// Like [`Authenticator::login_basic`], for JMAP, which has its own app passwords.
    pub async fn login_jmap(
        self: &Arc<Self>,
        name: &str,
        password: &str,
        client: IpAddr,
    ) -> (Outcome, Proof) {
        self.login_once("jmap", name, password, client).await
    }

    /// Like [`Authenticator::login_basic`], for CardDAV and CalDAV, which have their own app passwords.
    pub async fn login_dav(self: &Arc<Self>, name: &str, password: &str, client: IpAddr) -> (Outcome, Proof) {
        self.login_once("dav", name, password, client).await
    }

    fn login_once<'a>(
        self: &'a Arc<Self>,
        listener: &'static str,
        name: &'a str,
        password: &'a str,
        client: IpAddr,
    ) -> BoxFuture<'a, (Outcome, Proof)> {
        Box::pin(async move {
            let admit = |directory: &Directory, account: &Arc<Account>, proof: Proof| {
                admit_once(directory, account, proof, listener)
            };
            self.attempt(listener, Credentials { authzid: "", authcid: name, password }, client, admit).await
        })
    }

    /// Whether `password` is the account's own password. The caller must limit the rate of attempts.
    pub fn verify_password<'a>(
        &'a self,
        account: &'a Arc<Account>,
        password: &'a str,
    ) -> BoxFuture<'a, bool> {
        Box::pin(async move {
            let target = ldap::Target::of(&self.peers.directory().read(), account);
            if let Some(target) = target {
                return self.verify_by_ldap(&target, password).await == Some(true);
            }
            let login = Login { account: Arc::clone(account), block: None };
            let hasher = self.hasher();
            let password = Zeroizing::new(password.to_owned());
            let verify = move || hasher.verify(login.password_hash(), &password);
            self.hashes.run(self.peers.claimant(account.id), verify).await.unwrap_or(false)
        })
    }

    /// Checks a login as [`Authenticator::login`] does, and registers the session if it succeeds.
    /// The signal of `session` is raised when the login is revoked.
    pub fn login_session<'a>(
        self: &'a Arc<Self>,
        session: &'a mut SessionLogin,
        listener: &'static str,
        peer: &'a Peer,
        credentials: Credentials<'a>,
    ) -> BoxFuture<'a, Outcome> {
        Box::pin(async move {
            let admit = |directory: &Directory, account: &Arc<Account>, proof| {
                session.register(directory, account, (proof, revocation), listener, peer)
            };
            self.attempt(listener, credentials, peer.remote.ip(), admit).await.0
        })
    }

    /// Checks a login that presents its password.
    async fn attempt(
        self: &Arc<Self>,
        listener: &'static str,
        Credentials { authzid, authcid, password }: Credentials<'_>,
        client: IpAddr,
        admit: impl FnOnce(&Directory, &Arc<Account>, Proof) -> Result<(), Revocation>,
    ) -> (Outcome, Proof) {
        let attempt = self.begin(listener, authcid, self.subject(authcid), client, password.len());
        let own = Arc::clone(&attempt);
        let secret = Zeroizing::new(password.to_owned());
        let check = || -> Check {
            Box::pin(async move {
                let (outcome, proof) = own.auth.check_any(listener, &own.name, &secret, own.pair).await;
                if !matches!(outcome, Outcome::InvalidCredentials) {
                    return (outcome, proof);
                }
                (Box::pin(own.auth.ask_after_failure(&own, &secret)).await.unwrap_or(outcome), proof)
            })
        };
        let (outcome, proof) = self.limited_attempt(&attempt, authzid, check, admit).await;
        // A SCRAM verifier names its hash, and would keep a copy of an imported one.
        if let Outcome::Accepted(account) = &outcome
            && !self.note_imported(account, proof, password)
        {
            self.note_password(account, proof, password);
        }
        (outcome, proof)
    }

    fn subject(&self, name: &str) -> Subject {
        Subject::of(name, self.peers.directory().read().login(name).as_ref())
    }

    /// Runs `check` unless a limit is reached, and logs, records and delays its outcome. `check` counts
    /// its own failure.
    ///
    /// `admit` has the last word on a correct password, under the directory's read lock, because
    /// the account may have changed while the password was hashed.
    async fn limited_attempt(
        &self,
        attempt: &Arc<Attempt>,
        authzid: &str,
        check: impl FnOnce() -> Check,
        admit: impl FnOnce(&Directory, &Arc<Account>, Proof) -> Result<(), Revocation>,
    ) -> (Outcome, Proof) {
        if let Err(error) = self.peers.require_current_directory(self.peers.allows_stale_reads()).await {
            tracing::warn!(%error, "login deferred: cannot confirm that the directory is current");
            attempt.conclude(&Outcome::Unavailable);
            return (Outcome::Unavailable, Proof::Password);
        }
        if self.lacks_mailboxes_for(attempt) {
            tracing::warn!("login deferred: this server hosts no domain");
            attempt.conclude(&Outcome::Unavailable);
            return (Outcome::Unavailable, Proof::Password);
        }
        let pair = attempt.pair;
        let before = self.counts(pair);
        let (mut outcome, proof) = match self.is_blocked(pair, before) {
            true => (Outcome::RateLimited, Proof::Password),
            false => attempt.complete(check(), |attempt, (outcome, _)| attempt.conclude(&outcome)).await,
        };
        if let Outcome::Accepted(account) = outcome {
            outcome = self.authorize(account, authzid, |directory, account| admit(directory, account, proof));
            match &outcome {
                Outcome::Accepted(_) => self.note_familiar(pair),
                Outcome::NotAuthorized => self.record_failure(pair),
                _ => {}
            }
        }
        attempt.conclude(&outcome);
        self.delay_failure(&outcome, before).await;
        (outcome, proof)
    }

    /// Whether an attempt is for a mailbox, on a server without any domain. Such a server may have lost
    /// its data, and a client that is told of a wrong password forgets the right one.
    ///
    /// Operators must still sign in over HTTP. Their names have no `@` and end with no digit. The form
    /// of the name decides, so that the answer does not reveal which operators exist.
    fn lacks_mailboxes_for(&self, attempt: &Attempt) -> bool {
        let name = attempt.name.trim();
        let is_mail_protocol = app_passwords::protocol(attempt.listener)
            .is_some_and(|protocol| protocol != estafette_directory::AppProtocol::Http);
        let is_mailbox_name = name.contains('@') || name.ends_with(|last: char| last.is_ascii_digit());
        (is_mail_protocol || is_mailbox_name) && !self.peers.directory().read().has_domains()
    }

    fn note_familiar(&self, pair: Option<Pair>) {
        if let Some(pair) = pair.filter(|pair| self.familiar.get(pair).is_none()) {
            self.familiar.insert(pair, ());
        }
    }

    async fn delay_failure(&self, outcome: &Outcome, before: Counts) {
        if matches!(outcome, Outcome::InvalidCredentials | Outcome::NotAuthorized | Outcome::RateLimited) {
            tokio::time::sleep(self.delay(before.failures.max(before.subjects))).await;
        }
    }

    fn authorize(
        &self,
        account: Arc<Account>,
        authzid: &str,
        admit: impl FnOnce(&Directory, &Arc<Account>) -> Result<(), Revocation>,
    ) -> Outcome {
        let directory = self.peers.directory().read();
        if !authzid.is_empty() && directory.login(authzid).is_none_or(|login| login.account.id != account.id)
        {
            return Outcome::NotAuthorized;
        }
        admit(&directory, &account).map_or_else(Outcome::of_revocation, |()| Outcome::Accepted(account))
    }

    fn is_blocked(&self, pair: Option<Pair>, counts: Counts) -> bool {
        pair.is_some_and(|pair| counts.is_blocked(&self.settings(), self.familiar.peek(&pair).is_some()))
    }

    /// Checks `password` as an app password, and then as the account's own.
    async fn check_any(
        &self,
        listener: &str,
        name: &str,
        password: &str,
        pair: Option<Pair>,
    ) -> (Outcome, Proof) {
        let mut found = self.app_login(listener, name, password);
        if found.is_none() {
            let outcome = self.check(listener, name, password, pair).await;
            if !matches!(outcome, Outcome::InvalidCredentials) {
                return (outcome, Proof::Password);
            }
            // The failed check has passed a read barrier, which may have brought a new app password.
            found = self.app_login(listener, name, password).inspect(|_| self.retract_failure(pair));
        }
        let (login, proof) = found.unzip();
        (outcome_of_correct_password(login), proof.unwrap_or(Proof::Password))
    }

    async fn check(&self, listener: &str, name: &str, password: &str, pair: Option<Pair>) -> Outcome {
        if let Some(found) = self.ldap_login(listener, name) {
            return Box::pin(self.check_ldap(listener, found, password, pair)).await;
        }
        let (login, credential) = self.look_up(listener, name, password);
        let is_cached = self.verified.contains(&credential, Instant::now());
        if is_cached && self.may_answer_at_once(pair) {
            self.verified.count(Lookup::Hit);
            return self
                .recheck(listener, name, password, login.clone(), outcome_of_correct_password(login))
                .await;
        }
        let undecided = pair.filter(|_| !is_cached).map(|(network, _)| self.undecided.add(network));
        let claimant = self.claimant(name, pair);
        let place = match pair.filter(|pair| self.familiar.peek(pair).is_none()) {
            Some(_) => Some(self.unfamiliar.acquire(claimant).await),
            None => None,
        };
        let permit = self.hashes.acquire(claimant).await;
        drop(place);
        // Other logins may have failed during the wait for the permit.
        if self.is_blocked(pair, self.counts(pair)) {
            return Outcome::RateLimited;
        }
        // Clients often open several connections at once, so the credential may be cached by now.
        let (login, credential) = self.look_up(listener, name, password);
        let outcome = if self.verified.contains(&credential, Instant::now()) {
            self.verified.count(Lookup::Hit);
            outcome_of_correct_password(login.clone())
        } else {
            self.verify_and_cache(&permit, login.clone(), password, credential).await
        };
        let wrong = matches!(outcome, Outcome::InvalidCredentials);
        if wrong {
            self.record_failure(pair);
        }
        drop((undecided, permit));
        let outcome = self.recheck(listener, name, password, login, outcome).await;
        // Without a quorum the right password may still succeed, so a wrong one must still count.
        if wrong && !matches!(outcome, Outcome::InvalidCredentials | Outcome::Unavailable) {
            self.retract_failure(pair);
        }
        outcome
    }

    /// Whether the client would stay below its limit if all its undecided passwords were wrong. A client
    /// that gets no immediate answer knows that its guess is not the cached password, so parallel guesses
    /// would otherwise be tested before any of them is counted.
    fn may_answer_at_once(&self, pair: Option<Pair>) -> bool {
        let undecided = pair.map_or(0, |(network, _)| self.undecided.count(network));
        if undecided == 0 {
            return true;
        }
        let Counts { failures, subjects, .. } = self.counts(pair);
        failures.max(subjects).saturating_add(undecided) < self.settings().failures_per_address
    }

    /// Repeats a failed check after a read barrier on the directory, because the local replica may
    /// lag. The password is hashed again only if the account has changed.
    async fn recheck(
        &self,
        listener: &str,
        name: &str,
        password: &str,
        before: Option<Login>,
        first: Outcome,
    ) -> Outcome {
        if matches!(first, Outcome::Accepted(_)) {
            return first;
        }
        if let Err(error) = self.peers.directory_barrier().await {
            tracing::warn!(%error, "login deferred: cannot confirm that the directory is current");
            return Outcome::Unavailable;
        }
        let (login, credential) = self.look_up(listener, name, password);
        let facts = |login: &Option<Login>| {
            login.as_ref().map(|login| (login.account.id, login.password_hash().cloned(), login.block))
        };
        if facts(&before) == facts(&login) {
            return first;
        }
        let permit = self.hashes.acquire(self.claimant(name, None)).await;
        self.verify_and_cache(&permit, login, password, credential).await
    }

    /// Verifies a password by the second tier of the cache, or else by its stored hash.
    async fn verify_and_cache(
        &self,
        permit: &Permit,
        login: Option<Login>,
        password: &str,
        mut credential: Credential,
    ) -> Outcome {
        let hasher = self.hasher();
        let cache = Arc::clone(&self.verified);
        let password = Zeroizing::new(password.to_owned());
        let verify = move || {
            credential.reduce(&hasher);
            let is_retained = cache.retains(&credential, Instant::now());
            cache.count(if is_retained { Lookup::Retained } else { Lookup::Miss });
            if !is_retained && !hasher.verify(login.as_ref().and_then(Login::password_hash), &password) {
                return Outcome::InvalidCredentials;
            }
            let outcome = outcome_of_correct_password(login);
            if matches!(outcome, Outcome::Accepted(_)) {
                cache.insert(credential, Instant::now());
            }
            outcome
        };
        permit.run(verify).await.unwrap_or(Outcome::InvalidCredentials)
    }

    /// Looks up a login name in the directory, and computes the cache key of the attempt.
    fn look_up(&self, listener: &str, name: &str, password: &str) -> (Option<Login>, Credential) {
        let directory = self.peers.directory().read();
        let login = password_login(&directory, listener, name);
        let customer = login.as_ref().and_then(|login| directory.customer_of_domain(login.account.domain?));
        drop(directory);
        let mut credential = self.verified.credential(login.as_ref(), password);
        // A browser returns with its cookie, and not with the password.
        if listener != WEB_LISTENER {
            self.verified.allow_retention(&mut credential, customer);
        }
        (login, credential)
    }
}

/// Checks that a login for one request, whose secret is right, is valid in `directory`.
fn admit_once(
    directory: &Directory,
    account: &Account,
    proof: Proof,
    listener: &str,
) -> Result<(), Revocation> {
    let of_proof = proof.revocation(directory, account.id).filter(|_| listener != WEB_LISTENER);
    revocation(directory, account, Purpose::Other).or(of_proof).map_or(Ok(()), Err)
}

/// Counts and logs a login attempt.
fn report(listener: &'static str, name: &str, client: IpAddr, outcome: &Outcome) {
    let result = match outcome {
        Outcome::Accepted(account) => {
            count_login(listener, "success");
            tracing::Span::current().record("login", tracing::field::display(&account.username));
            return tracing::debug!("login succeeded");
        }
        Outcome::InvalidCredentials => "invalid_credentials",
        Outcome::Disabled => "account_disabled",
        Outcome::ServiceDisabled => "service_disabled",
        Outcome::NotAuthorized => "authorization_failed",
        Outcome::RateLimited => "rate_limited",
        Outcome::Unavailable | Outcome::NotMoved | Outcome::TooManySessions(_) => "unavailable",
    };
    report_failure(listener, name, client, result);
}

fn count_login(listener: &'static str, result: &'static str) {
    metrics::counter!("estafette_logins_total", "listener" => listener, "result" => result).increment(1);
}

fn report_failure(listener: &'static str, name: &str, client: IpAddr, result: &'static str) {
    count_login(listener, result);
    let login = name.get(..name.floor_char_boundary(LOGGED_NAME_MAX_BYTES)).unwrap_or_default();
    // The filter in `deploy/fail2ban` matches this text and the first three fields, in this order.
    // The client chose the login name, so it must come last, and be logged as a quoted string.
    tracing::info!(client = %client.to_canonical(), listener, reason = result, login, "login failed");
}

/// Returns the outcome of a login whose password is correct.
fn outcome_of_correct_password(login: Option<Login>) -> Outcome {
    match login {
        None => Outcome::InvalidCredentials,
        Some(login) if login.block.is_some() => Outcome::Disabled,
        Some(login) => Outcome::Accepted(login.account),
    }
}
