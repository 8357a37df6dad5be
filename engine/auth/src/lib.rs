//! Password authentication for all protocols, with protection against brute-force attacks.
//!
//! Known and unknown login names take the same time to check. Failed logins are delayed, and are
//! counted per client address in the shared-state Raft group, so the limit applies to the whole
//! cluster. An address over the limit is rejected without a password check.
//!
//! A failure counts on the local node at once, before it is replicated. Parallel guesses at a node
//! can therefore exceed the limit only by the number of hashes in progress.
//!
//! A credential that was verified recently is accepted from the [`CredentialCache`], on the
//! session's thread and without Argon2.
#![forbid(unsafe_code)]

mod cache;
mod failures;
mod settings;
#[cfg(test)]
mod tests;

pub use cache::CredentialCache;
pub use failures::{FailureMachine, FailureView};
pub use settings::Settings;

use cache::Credential;
use estafette_directory::password::{HashError, Hasher, Parameters};
use estafette_directory::{Account, Login};
use estafette_peers::Peers;
use estafette_raft::{Group, Proposal};
use estafette_storage::now_ms;
use estafette_types::client_network;
use failures::{FailureCommand, Failures};
use parking_lot::Mutex;
use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use zeroize::Zeroizing;

/// The maximum number of addresses with unreplicated failures. Failures of further addresses are
/// not counted until the next flush.
const PENDING_ADDRESSES_MAX: usize = 100_000;
/// The log shows at most this many bytes of a login name.
const LOGGED_NAME_MAX_BYTES: usize = 256;
/// The interval at which failures are batched into one proposal.
const FLUSH_INTERVAL: Duration = Duration::from_millis(200);
/// The interval at which expired credentials are removed from the cache.
const EXPIRE_INTERVAL: Duration = Duration::from_secs(30);

/// Verifies logins, with a bounded number of concurrent password hashes.
///
/// # Examples
/// ```no_run
/// # async fn example(authenticator: &estafette_auth::Authenticator) {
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
    hash_permits: Semaphore,
    verified: Arc<CredentialCache>,
    pending: Mutex<HashMap<IpAddr, u32>>,
    config: Settings,
    peers: Arc<Peers>,
    shared_state: Group,
    failures: FailureView,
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
    /// The client address has reached the limit of failed logins.
    RateLimited,
    /// A temporary failure: the local directory rejects the login, and the node cannot confirm that
    /// its directory is current.
    Unavailable,
}

impl Authenticator {
    /// Creates the authenticator. This computes one password hash, so it blocks.
    ///
    /// `cache` must observe the directory of `peers`, and `failures` is the view of the
    /// [`FailureMachine`] that runs in `shared_state`.
    ///
    /// # Errors
    /// [`HashError`] if the Argon2 parameters are invalid.
    pub fn new(
        config: &Settings,
        cache: Arc<CredentialCache>,
        peers: Arc<Peers>,
        shared_state: Group,
        failures: FailureView,
    ) -> Result<Arc<Authenticator>, HashError> {
        let parameters =
            Parameters { memory_kib: config.argon2_memory_kib(), passes: config.argon2_passes, lanes: 1 };
        Ok(Arc::new(Authenticator {
            hasher: Hasher::new(parameters)?,
            hash_permits: Semaphore::new(config.max_concurrent_hashes),
            verified: cache,
            pending: Mutex::default(),
            config: config.clone(),
            peers,
            shared_state,
            failures,
        }))
    }

    /// Starts replicating failed logins and expiring cached credentials.
    pub fn start(self: &Arc<Self>, tasks: &mut JoinSet<()>) {
        let (replicating, cache) = (Arc::clone(self), Arc::clone(&self.verified));
        tasks.spawn(async move {
            loop {
                tokio::time::sleep(FLUSH_INTERVAL).await;
                replicating.flush().await;
            }
        });
        tasks.spawn(async move {
            loop {
                tokio::time::sleep(EXPIRE_INTERVAL).await;
                cache.expire(Instant::now());
            }
        });
    }

    /// Proposes the failed logins that have not been replicated yet. On an error they stay pending.
    pub async fn flush(&self) {
        let failures = self.unreplicated();
        if failures.is_empty() {
            return;
        }
        let command = FailureCommand { window_ms: self.window_ms(), failures };
        let proposal = Proposal { command: command.encode().into(), blobs: Vec::new() };
        match self.shared_state.propose(proposal).await {
            Ok(_) => self.mark_replicated(&command.failures),
            Err(error) => tracing::warn!(%error, "cannot replicate failed logins; will retry"),
        }
    }

    /// Returns a hasher for new passwords, with the configured parameters.
    pub fn hasher(&self) -> Hasher {
        self.hasher.clone()
    }

    /// Whether passwords may be sent without TLS.
    pub fn allows_plaintext(&self) -> bool {
        self.config.allow_plaintext
    }

    fn window_ms(&self) -> u64 {
        self.config.failure_window.millis().max(1000)
    }

    /// Returns the delay of a failed login after `failures` earlier ones: an exponential backoff.
    fn delay(&self, failures: u32) -> Duration {
        let doubled = self.config.failure_delay.millis().saturating_mul(1u64 << failures.min(16));
        Duration::from_millis(doubled.min(self.config.max_failure_delay.millis()))
    }

    fn record_failure(&self, address: IpAddr) {
        let mut pending = self.pending.lock();
        if pending.len() < PENDING_ADDRESSES_MAX || pending.contains_key(&address) {
            *pending.entry(address).or_insert(0) += 1;
        }
    }

    /// Retracts a recorded failure, unless it has been replicated already.
    fn retract_failure(&self, address: IpAddr) {
        self.mark_replicated(&[(address, 1)].into_iter().collect());
    }

    fn pending_of(&self, address: IpAddr) -> u32 {
        self.pending.lock().get(&address).copied().unwrap_or(0)
    }

    /// Returns the unreplicated failures. They stay pending until
    /// [`Authenticator::mark_replicated`], so that they count towards the limit without a gap.
    fn unreplicated(&self) -> Failures {
        self.pending.lock().iter().map(|(address, count)| (*address, *count)).collect()
    }

    fn mark_replicated(&self, failures: &Failures) {
        let mut pending = self.pending.lock();
        for (address, count) in failures {
            if let Entry::Occupied(mut waiting) = pending.entry(*address) {
                *waiting.get_mut() = waiting.get().saturating_sub(*count);
                if *waiting.get() == 0 {
                    waiting.remove();
                }
            }
        }
    }

    /// Checks a login from the address `client`, and delays the result if the login failed.
    ///
    /// `listener` names the listener in metrics and in the log. After a successful login, the
    /// `login` field of the current span holds the user name.
    pub async fn login(&self, listener: &'static str, name: &str, password: &str, client: IpAddr) -> Outcome {
        let from = client_network(client);
        let before = self.failures_of(from);
        let outcome = if before >= self.config.failures_per_address {
            Outcome::RateLimited
        } else {
            self.check(name, password, from).await
        };
        report(listener, name, client, &outcome);
        if matches!(outcome, Outcome::InvalidCredentials | Outcome::RateLimited) {
            tokio::time::sleep(self.delay(before)).await;
        }
        outcome
    }

    fn failures_of(&self, from: IpAddr) -> u32 {
        let shared = self.failures.count(from, now_ms(), self.window_ms());
        shared.saturating_add(self.pending_of(from))
    }

    async fn check(&self, name: &str, password: &str, from: IpAddr) -> Outcome {
        let (login, credential) = self.look_up(name, password);
        if self.verified.contains(&credential, Instant::now()) {
            self.verified.count(true);
            return self.recheck(name, password, login.clone(), outcome_of_correct_password(login)).await;
        }
        let Ok(permit) = self.hash_permits.acquire().await else { return Outcome::InvalidCredentials };
        // Other logins from this address may have failed during the wait for the permit.
        if self.failures_of(from) >= self.config.failures_per_address {
            return Outcome::RateLimited;
        }
        // Clients often open several connections at once, so the credential may be cached by now.
        let (login, credential) = self.look_up(name, password);
        let known = self.verified.contains(&credential, Instant::now());
        self.verified.count(known);
        let outcome = match known {
            true => outcome_of_correct_password(login.clone()),
            false => self.verify_and_cache(login.clone(), password, credential).await,
        };
        let wrong = matches!(outcome, Outcome::InvalidCredentials);
        if wrong {
            self.record_failure(from);
        }
        drop(permit);
        let outcome = self.recheck(name, password, login, outcome).await;
        if wrong && !matches!(outcome, Outcome::InvalidCredentials) {
            self.retract_failure(from);
        }
        outcome
    }

    /// Repeats a failed check after a read barrier on the directory, because the local replica may
    /// lag. The password is hashed again only if the account has changed.
    async fn recheck(&self, name: &str, password: &str, before: Option<Login>, first: Outcome) -> Outcome {
        if matches!(first, Outcome::Accepted(_)) {
            return first;
        }
        if let Err(error) = self.peers.directory_barrier().await {
            tracing::warn!(%error, "login deferred: cannot confirm that the directory is current");
            return Outcome::Unavailable;
        }
        let (login, credential) = self.look_up(name, password);
        let facts = |login: &Option<Login>| {
            login.as_ref().map(|login| (login.account.id, login.password_hash().cloned(), login.block))
        };
        if facts(&before) == facts(&login) {
            return first;
        }
        let Ok(_permit) = self.hash_permits.acquire().await else { return first };
        self.verify_and_cache(login, password, credential).await
    }

    async fn verify_and_cache(
        &self,
        login: Option<Login>,
        password: &str,
        credential: Credential,
    ) -> Outcome {
        if !self.verify(login.as_ref(), password).await {
            return Outcome::InvalidCredentials;
        }
        let outcome = outcome_of_correct_password(login);
        if matches!(outcome, Outcome::Accepted(_)) {
            self.verified.insert(credential, Instant::now());
        }
        outcome
    }

    /// Looks up a login name in the directory, and computes the cache key of the attempt.
    fn look_up(&self, name: &str, password: &str) -> (Option<Login>, Credential) {
        let login = self.peers.directory().read().login(name);
        let credential = self.verified.credential(login.as_ref(), password);
        (login, credential)
    }

    /// Verifies a password. This costs one hash even if the login name is unknown.
    async fn verify(&self, login: Option<&Login>, password: &str) -> bool {
        let hash = login.and_then(Login::password_hash).cloned();
        let (hasher, password) = (self.hasher(), Zeroizing::new(password.to_owned()));
        let verified = tokio::task::spawn_blocking(move || hasher.verify(hash.as_ref(), &password));
        verified.await.unwrap_or(false)
    }
}

/// Counts and logs a login attempt.
fn report(listener: &'static str, name: &str, client: IpAddr, outcome: &Outcome) {
    let result = match outcome {
        Outcome::Accepted(_) => "success",
        Outcome::InvalidCredentials => "invalid_credentials",
        Outcome::Disabled => "account_disabled",
        Outcome::RateLimited => "rate_limited",
        Outcome::Unavailable => "unavailable",
    };
    metrics::counter!("estafette_logins_total", "listener" => listener, "result" => result).increment(1);
    if let Outcome::Accepted(account) = outcome {
        tracing::Span::current().record("login", tracing::field::display(&account.username));
        tracing::debug!("login succeeded");
        return;
    }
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
