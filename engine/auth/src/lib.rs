//! Who is it? Checks names and passwords, slows failures down, and counts them by address.
//!
//! A known and an unknown name take the same time. Failures are counted for the whole cluster in the
//! traffic group; an address with too many is refused without a look at the password. A failure counts
//! from the moment it is known, before it is shared: guesses made at once are no more than the limit
//! and those under check. Who was let in a short while ago is known again without a hash, on the thread of
//! the session ([`CredentialCache`]).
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

/// Addresses whose failures wait to be proposed; past it they are dropped until the next round.
const PENDING_ADDRESSES_MAX: usize = 100_000;
/// Pause in which failures are gathered into one proposal.
const GATHER: Duration = Duration::from_millis(200);
/// Pause between two looks for credentials that are known no longer.
const EXPIRE_PAUSE: Duration = Duration::from_secs(30);

/// Checks passwords, some at a time.
pub struct Authenticator {
    hasher: Hasher,
    places: Semaphore,
    verified: Arc<CredentialCache>,
    pending: Mutex<HashMap<IpAddr, u32>>,
    config: Settings,
    peers: Arc<Peers>,
    shared_state: Group,
    failures: FailureView,
}

/// How a login went.
#[derive(Debug)]
pub enum Outcome {
    /// It is this account.
    Accepted(Arc<Account>),
    /// Unknown name or wrong password.
    Wrong,
    /// Right, but the account may not log in.
    Disabled,
    /// Too many failures from this address.
    TooMany,
    /// It is wrong by what this node knows, and others cannot be asked whether that is all.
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
            Parameters { memory_kib: config.argon2_memory_kib, passes: config.argon2_passes, lanes: 1 };
        Ok(Arc::new(Authenticator {
            hasher: Hasher::new(parameters)?,
            places: Semaphore::new(config.checks_at_once),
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
                tokio::time::sleep(GATHER).await;
                replicating.flush().await;
            }
        });
        tasks.spawn(async move {
            loop {
                tokio::time::sleep(EXPIRE_PAUSE).await;
                cache.expire(Instant::now());
            }
        });
    }

    /// Proposes the failed logins that have not been replicated yet. On an error they stay pending.
    pub async fn flush(&self) {
        let failures = self.to_share();
        if failures.is_empty() {
            return;
        }
        let command = FailureCommand { window_ms: self.window_ms(), failures };
        let proposal = Proposal { command: command.encode().into(), bodies: Vec::new() };
        match self.shared_state.propose(proposal).await {
            Ok(_) => self.shared(&command.failures),
            Err(error) => tracing::warn!(%error, "failed logins could not be counted; they are tried again"),
        }
    }

    /// Hashes new passwords with the configured parameters.
    pub fn hasher(&self) -> Hasher {
        self.hasher.clone()
    }

    /// Whether passwords may be sent without TLS.
    pub fn allows_plaintext(&self) -> bool {
        self.config.allow_plaintext
    }

    fn window_ms(&self) -> u64 {
        self.config.failure_window_seconds.saturating_mul(1000).max(1000)
    }

    /// How long the answer to a failure is held back after so many before it.
    fn delay(&self, failures: u32) -> Duration {
        let doubled = self.config.failure_delay_ms.saturating_mul(1u64 << failures.min(16));
        Duration::from_millis(doubled.min(self.config.failure_delay_max_ms))
    }

    fn note_failure(&self, address: IpAddr) {
        let mut pending = self.pending.lock();
        if pending.len() < PENDING_ADDRESSES_MAX || pending.contains_key(&address) {
            *pending.entry(address).or_insert(0) += 1;
        }
    }

    /// What was noted was none, unless it was shared already.
    fn forgive_failure(&self, address: IpAddr) {
        self.shared(&[(address, 1)].into_iter().collect());
    }

    fn pending_of(&self, address: IpAddr) -> u32 {
        self.pending.lock().get(&address).copied().unwrap_or(0)
    }

    /// What waits to be shared; it stays until [`Authenticator::shared`], so that it counts all the time.
    fn to_share(&self) -> Failures {
        self.pending.lock().iter().map(|(address, count)| (*address, *count)).collect()
    }

    fn shared(&self, failures: &Failures) {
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

    /// Checks a login; the answer to a failure comes late.
    pub async fn login(&self, service: &'static str, name: &str, password: &str, from: IpAddr) -> Outcome {
        let from = client_network(from);
        let before = self.failures_of(from);
        let outcome = if before >= self.config.failures_per_address {
            Outcome::TooMany
        } else {
            self.check(name, password, from).await
        };
        let label = match &outcome {
            Outcome::Accepted(_) => "welcome",
            Outcome::Wrong => "wrong",
            Outcome::Disabled => "barred",
            Outcome::TooMany => "too-many",
            Outcome::Unavailable => "later",
        };
        metrics::counter!("estafette_logins_total", "service" => service, "outcome" => label).increment(1);
        match &outcome {
            Outcome::Accepted(account) => tracing::debug!(username = %account.username, "logged in"),
            Outcome::Disabled | Outcome::Unavailable => {}
            Outcome::Wrong | Outcome::TooMany => {
                tracing::info!(service, %from, outcome = label, failures = before + 1, "a login failed");
                tokio::time::sleep(self.delay(before)).await;
            }
        }
        outcome
    }

    fn failures_of(&self, from: IpAddr) -> u32 {
        let shared = self.failures.count(from, now_ms(), self.window_ms());
        shared.saturating_add(self.pending_of(from))
    }

    async fn check(&self, name: &str, password: &str, from: IpAddr) -> Outcome {
        let (login, credential) = self.claim(name, password);
        if self.verified.knows(&credential, Instant::now()) {
            self.verified.count(true);
            return self.look_again(name, password, login.clone(), admitted(login)).await;
        }
        let Ok(place) = self.places.acquire().await else { return Outcome::Wrong };
        // While this one waited for its place, others from there may have failed.
        if self.failures_of(from) >= self.config.failures_per_address {
            return Outcome::TooMany;
        }
        // Or the same client was let in, which often connects several times at once.
        let (login, credential) = self.claim(name, password);
        let known = self.verified.knows(&credential, Instant::now());
        self.verified.count(known);
        let outcome = match known {
            true => admitted(login.clone()),
            false => self.judge(login.clone(), password, credential).await,
        };
        let wrong = matches!(outcome, Outcome::Wrong);
        if wrong {
            self.note_failure(from);
        }
        drop(place);
        let outcome = self.look_again(name, password, login, outcome).await;
        if wrong && !matches!(outcome, Outcome::Wrong) {
            self.forgive_failure(from);
        }
        outcome
    }

    /// Whom this node refused is looked at once more when it knows all that others know. That takes a second hash only
    /// if something has changed.
    async fn look_again(&self, name: &str, password: &str, before: Option<Login>, first: Outcome) -> Outcome {
        if matches!(first, Outcome::Accepted(_)) {
            return first;
        }
        if let Err(error) = self.peers.directory_barrier().await {
            tracing::warn!(%error, "a login that this node refuses cannot be judged now");
            return Outcome::Unavailable;
        }
        let (login, credential) = self.claim(name, password);
        let facts = |login: &Option<Login>| {
            login.as_ref().map(|login| (login.account.id, login.password_hash().cloned(), login.bar))
        };
        if facts(&before) == facts(&login) {
            return first;
        }
        let Ok(_place) = self.places.acquire().await else { return first };
        self.judge(login, password, credential).await
    }

    async fn judge(&self, login: Option<Login>, password: &str, credential: Credential) -> Outcome {
        if !self.verify(login.as_ref(), password).await {
            return Outcome::Wrong;
        }
        let outcome = admitted(login);
        if matches!(outcome, Outcome::Accepted(_)) {
            self.verified.remember(credential, Instant::now());
        }
        outcome
    }

    /// Who is meant, and what the cache knows it by.
    fn claim(&self, name: &str, password: &str) -> (Option<Login>, Credential) {
        let login = self.peers.directory().read().login(name);
        let credential = self.verified.credential(login.as_ref(), password);
        (login, credential)
    }

    /// Takes the time of one hash, for nobody too.
    async fn verify(&self, login: Option<&Login>, password: &str) -> bool {
        let hash = login.and_then(Login::password_hash).cloned();
        let (hasher, password) = (self.hasher(), Zeroizing::new(password.to_owned()));
        let verified = tokio::task::spawn_blocking(move || hasher.verify(hash.as_ref(), &password));
        verified.await.unwrap_or(false)
    }
}

/// The password was right.
fn admitted(login: Option<Login>) -> Outcome {
    match login {
        None => Outcome::Wrong,
        Some(login) if login.bar.is_some() => Outcome::Disabled,
        Some(login) => Outcome::Accepted(login.account),
    }
}
