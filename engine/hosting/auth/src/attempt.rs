//! One attempt to prove a secret, which is counted and logged whether or not its client waits.
//!
//! A check runs in its caller's task. If the caller is dropped, the check moves to a task of its own
//! and ends there, so an impatient client with the correct password causes no failure. An abandoned
//! attempt for which [`ABANDONED_MAX_BYTES`] has no room counts as a failure without a check.

use crate::limits::{Pair, Subject};
use crate::{Authenticator, Outcome, report, report_failure};
use estafette_node::admission::Claimant;
use estafette_types::client_network;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;
use tokio::runtime::Handle;

/// One customer's memory for the checks whose clients have left.
pub(crate) const ABANDONED_MAX_BYTES: usize = 1024 * 1024;
/// The memory of a check, without its login name and its secret.
const CHECK_BYTES: usize = 4096;

/// The origin and the target of an attempt.
pub(crate) struct Attempt {
    pub(crate) auth: Arc<Authenticator>,
    pub(crate) listener: &'static str,
    pub(crate) name: String,
    pub(crate) client: IpAddr,
    pub(crate) subject: Subject,
    /// The counter of its failure; `None` for an exempt client.
    pub(crate) pair: Option<Pair>,
    bytes: usize,
}

impl Authenticator {
    /// Begins an attempt whose check keeps a secret of `secret_bytes` in memory.
    pub(crate) fn begin(
        self: &Arc<Self>,
        listener: &'static str,
        name: &str,
        subject: Subject,
        client: IpAddr,
        secret_bytes: usize,
    ) -> Arc<Attempt> {
        let pair =
            (!self.settings().exempt_networks.contain(client)).then(|| (client_network(client), subject));
        let bytes = CHECK_BYTES + name.len() + secret_bytes;
        let auth = Arc::clone(self);
        let name = name.to_owned();
        Arc::new(Attempt { auth, listener, name, client, subject, pair, bytes })
    }
}

impl Attempt {
    pub(crate) fn claimant(&self) -> Claimant {
        self.auth.claimant(&self.name, self.pair)
    }

    /// Runs `check` to its end. If the caller is dropped, `unclaimed` gets the result instead.
    pub(crate) async fn complete<T: 'static>(
        self: &Arc<Self>,
        check: BoxFuture<'static, T>,
        unclaimed: fn(&Attempt, T),
    ) -> T {
        let mut running = Running { attempt: self, check: None, unclaimed };
        let result = running.check.insert(check).await;
        running.check = None;
        result
    }

    /// Writes the outcome to the metrics, the log and the sign-in history.
    pub(crate) fn conclude(&self, outcome: &Outcome) {
        report(self.listener, &self.name, self.client, outcome);
        self.auth.record_outcome(self.subject, self.listener, self.client, outcome);
    }
}

/// Hands an unfinished check over to the runtime when it is dropped.
struct Running<'a, T: 'static> {
    attempt: &'a Arc<Attempt>,
    check: Option<BoxFuture<'static, T>>,
    unclaimed: fn(&Attempt, T),
}

impl<T> Drop for Running<'_, T> {
    fn drop(&mut self) {
        // A check that has panicked cannot be resumed.
        let Some(check) = self.check.take().filter(|_| !std::thread::panicking()) else { return };
        let attempt = Arc::clone(self.attempt);
        let unclaimed = self.unclaimed;
        let memory = (attempt.bytes <= ABANDONED_MAX_BYTES)
            .then(|| attempt.auth.abandoned.try_acquire(attempt.claimant(), attempt.bytes));
        let (Some(Ok(memory)), Ok(runtime)) = (memory, Handle::try_current()) else {
            attempt.auth.record_failure(attempt.pair);
            return attempt.conclude(&Outcome::RateLimited);
        };
        runtime.spawn(async move {
            unclaimed(&attempt, check.await);
            drop(memory);
        });
    }
}

/// The number of passwords from each client network that have missed the cache and await their hash.
#[derive(Default)]
pub(crate) struct Undecided(Mutex<HashMap<IpAddr, u32>>);

/// Counts in [`Undecided`] until it is dropped.
pub(crate) struct UndecidedGuard<'a>(&'a Undecided, IpAddr);

impl Undecided {
    pub(crate) fn count(&self, network: IpAddr) -> u32 {
        self.0.lock().get(&network).copied().unwrap_or(0)
    }

    pub(crate) fn add(&self, network: IpAddr) -> UndecidedGuard<'_> {
        *self.0.lock().entry(network).or_default() += 1;
        UndecidedGuard(self, network)
    }
}

impl Drop for UndecidedGuard<'_> {
    fn drop(&mut self) {
        let UndecidedGuard(Undecided(counts), network) = *self;
        let mut counts = counts.lock();
        match counts.get_mut(&network) {
            Some(count) if *count > 1 => *count -= 1,
            _ => _ = counts.remove(&network),
        }
    }
}

/// The use of an API token. Unless it is accepted, it is logged and counted in the metrics when it is
/// dropped. It leads to no block, because 256 random bits cannot be guessed.
#[derive(Debug)]
#[must_use]
pub struct TokenAttempt(Option<IpAddr>);

impl TokenAttempt {
    /// Begins an attempt from the address `client`.
    pub fn begin(client: IpAddr) -> TokenAttempt {
        TokenAttempt(Some(client))
    }

    /// Ends the attempt of a valid token.
    pub fn accept(mut self) {
        self.0.take();
    }
}

impl Drop for TokenAttempt {
    fn drop(&mut self) {
        if let Some(client) = self.0 {
            report_failure("http", "", client, "invalid_token");
        }
    }
}
