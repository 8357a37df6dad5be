//! The admission layer, which gives each customer a fair share of a node (decision 088).
//!
//! A [`Pool`] bounds places or memory, [`Workers`] bound blocking threads and their use of the
//! processors, and a [`RateLimit`] bounds how often an account does something. A [`metered`] future
//! begins on a shared thread, and moves to a worker if it proves costly. An [`Executor`] runs a future
//! on workers from its start.
//!
//! Invariants:
//! - A [`Permit`] returns to its pool only when its holders have dropped it and all work that was
//!   started with it has ended. A blocking thread goes on when its client has disconnected, until
//!   it tests [`is_abandoned`].
//! - A caller that is dropped while it waits starts no work and keeps no units.
//! - A customer never holds more than its share, even of an idle pool, because running work cannot
//!   be taken back. Only the sole customer of a server may fill a pool.
//! - Waiting customers take turns, and so do the accounts of one customer.

mod blocking;
mod changes;
mod claimant;
mod executor;
mod ledger;
mod metered;
mod rate;
#[cfg(test)]
mod tests;
mod workers;

pub use blocking::{ShuttingDown, block_on};
pub(crate) use changes::ChangeLimits;
pub use claimant::Claimant;
pub use executor::{Executor, Interrupted};
pub use metered::{metered, offload, offload_for, pace};
pub use rate::RateLimit;
pub use workers::{Worker, Workers, is_abandoned, processor_share, while_idle, yield_turn};

use ledger::Ledger;
use metrics::{Counter, Gauge};
use parking_lot::Mutex;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use tokio::sync::oneshot;
use tokio::task::{JoinError, JoinHandle};

/// The size of a pool and of its shares, in the pool's unit, such as threads or bytes.
#[derive(Clone, Copy, Debug)]
pub struct Shares {
    total: usize,
    customer: usize,
    account: usize,
}

impl Shares {
    /// A pool of `total` units, of which one customer may hold `customer`.
    pub const fn new(total: usize, customer: usize) -> Shares {
        Shares { total, customer, account: total }
    }

    /// A pool of `total` computations. One customer may run three quarters of them, and at least one.
    pub fn of_processors(total: usize) -> Shares {
        Shares::new(total, (total * 3 / 4).max(1))
    }

    /// Also limits the units of one account.
    pub const fn per_account(self, account: usize) -> Shares {
        Shares { account, ..self }
    }
}

/// The limit that keeps a claim from being granted now. A later attempt may succeed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Busy {
    /// The account holds its share.
    #[error("the account has too many such requests in progress; try again later")]
    Account,
    /// The customer holds its share.
    #[error("the customer's accounts have too many such requests in progress; try again later")]
    Customer,
    /// The pool is full.
    #[error("the server is busy; try again later")]
    Pool,
}

/// A bounded resource of a node. Clones refer to the same pool.
///
/// A claim that exceeds the claimant's share counts as the whole share, so it is granted alone.
#[derive(Clone)]
pub struct Pool(Arc<Shared>);

struct Shared {
    ledger: Mutex<Ledger>,
    metrics: PoolMetrics,
}

/// The use of one customer's share on this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShareUse {
    /// The units that the customer holds.
    pub used: usize,
    /// The most units that it may hold.
    pub share: usize,
}

/// The metrics of a [`Pool`], or of a scheduler that keeps shares by itself.
pub struct PoolMetrics {
    held: Gauge,
    waiting: Gauge,
    delayed: Counter,
    refused: Counter,
}

impl PoolMetrics {
    /// Registers the metrics, with `name` as their label `pool`.
    pub fn new(name: &str) -> PoolMetrics {
        PoolMetrics {
            held: metrics::gauge!("estafette_admission_used_ratio", "pool" => name.to_owned()),
            waiting: metrics::gauge!("estafette_admission_waiting", "pool" => name.to_owned()),
            delayed: metrics::counter!("estafette_admission_delayed_total", "pool" => name.to_owned()),
            refused: metrics::counter!("estafette_admission_refused_total", "pool" => name.to_owned()),
        }
    }

    /// Shows that `held` of `total` units are in use, and that `waiting` claims wait.
    pub fn set(&self, held: usize, total: usize, waiting: usize) {
        self.held.set(held as f64 / total as f64);
        self.waiting.set(waiting as f64);
    }

    /// Counts a claim that has to wait.
    pub fn count_delayed(&self) {
        self.delayed.increment(1);
    }
}

/// Units of a [`Pool`]. They return when the last clone is dropped.
#[derive(Clone)]
#[must_use]
pub struct Permit(Arc<Claim>);

struct Claim {
    pool: Pool,
    claimant: Claimant,
    /// Changed only under the lock of the ledger.
    units: AtomicUsize,
    /// The claim's number in the queue, if it had to wait.
    ticket: Option<u64>,
}

impl Drop for Claim {
    fn drop(&mut self) {
        let units = *self.units.get_mut();
        if units > 0 || self.ticket.is_some() {
            self.pool.update(|ledger| {
                if self.ticket.and_then(|ticket| ledger.dequeue(self.claimant, ticket)).is_none() {
                    ledger.release(self.claimant, units);
                }
            });
        }
    }
}

impl Pool {
    /// Creates a pool. `name` is the label of its metrics.
    pub fn new(name: &str, shares: Shares) -> Pool {
        let ledger = Mutex::new(Ledger::new(shares));
        Pool(Arc::new(Shared { ledger, metrics: PoolMetrics::new(name) }))
    }

    /// Changes the size and the shares. Holders keep their units. No claim may be waiting for more than
    /// the new shares allow.
    pub fn resize(&self, shares: Shares) {
        self.update(|ledger| ledger.shares = shares);
    }

    /// Changes the ledger, and then wakes the claims that have become possible.
    fn update<T>(&self, change: impl FnOnce(&mut Ledger) -> T) -> T {
        let mut ledger = self.0.ledger.lock();
        let result = change(&mut ledger);
        let granted: Vec<_> = std::iter::from_fn(|| ledger.grant_next()).collect();
        self.0.metrics.set(ledger.held, ledger.shares.total, ledger.waiting);
        drop(ledger);
        for wake in granted {
            // A claim whose caller has gone returns its units when it is dropped.
            let _ = wake.send(());
        }
        result
    }

    fn permit(&self, claimant: Claimant, units: usize, ticket: Option<u64>) -> Permit {
        Permit(Arc::new(Claim { pool: self.clone(), claimant, units: AtomicUsize::new(units), ticket }))
    }

    /// Makes a claim. If a receiver comes with it, the permit is valid only once that has its message.
    fn claim(&self, claimant: Claimant, units: usize) -> (Permit, Option<oneshot::Receiver<()>>) {
        let (units, queued) = self.update(|ledger| {
            let units = ledger.clamp(claimant, units);
            let is_taken = ledger.waiting == 0 && ledger.take(claimant, units).is_ok();
            (units, (!is_taken).then(|| ledger.enqueue(claimant, units)))
        });
        let (ticket, mut granted) = queued.unzip();
        drop(granted.take_if(|granted| granted.try_recv().is_ok()));
        self.0.metrics.delayed.increment(u64::from(granted.is_some()));
        (self.permit(claimant, units, ticket.filter(|_| granted.is_some())), granted)
    }

    /// Waits for one unit.
    pub async fn acquire(&self, claimant: Claimant) -> Permit {
        self.acquire_many(claimant, 1).await
    }

    /// Waits for `units`. The caller must hold no other permit of this pool, or it may wait for itself.
    pub async fn acquire_many(&self, claimant: Claimant, units: usize) -> Permit {
        let (permit, granted) = self.claim(claimant, units);
        if let Some(granted) = granted {
            // The sender stays in the queue until the claim is granted or dropped.
            let _ = granted.await;
        }
        permit
    }

    /// Takes `units` without waiting.
    ///
    /// # Errors
    /// The narrowest limit that they would exceed.
    pub fn try_acquire(&self, claimant: Claimant, units: usize) -> Result<Permit, Busy> {
        let permit = self.empty_permit(claimant);
        permit.try_grow(units).map(|()| permit)
    }

    /// Returns how much of its share the customer of `claimant` uses.
    pub fn use_by(&self, claimant: Claimant) -> ShareUse {
        let ledger = self.0.ledger.lock();
        ShareUse {
            used: ledger.held_by_party(claimant),
            share: ledger.clamp(claimant.customer(), usize::MAX),
        }
    }

    /// Returns a permit without units, for memory that is charged as it is used.
    pub fn empty_permit(&self, claimant: Claimant) -> Permit {
        self.permit(claimant, 0, None)
    }

    /// Waits for one unit, and runs `work` with it on a blocking thread.
    ///
    /// # Errors
    /// [`JoinError`] if the work has panicked or the runtime is shutting down.
    pub async fn run<T: Send + 'static>(
        &self,
        claimant: Claimant,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, JoinError> {
        let running = self.acquire(claimant).await.run(work);
        running.await
    }

    /// The number of units that are in use.
    pub fn held(&self) -> usize {
        self.0.ledger.lock().held
    }
}

impl fmt::Debug for Pool {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pool").finish_non_exhaustive()
    }
}

impl fmt::Debug for Permit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Permit").field(&self.0.claimant).finish()
    }
}

impl Permit {
    /// Starts `work` on a blocking thread, which shares the permit until the work ends.
    pub fn run<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> JoinHandle<T> {
        let shared = self.clone();
        tokio::task::spawn_blocking(move || {
            let _shared = shared;
            work()
        })
    }

    /// Adds `more` units. It never waits, because holders that wait for each other's units would deadlock.
    ///
    /// # Errors
    /// The narrowest limit that they would exceed. The permit keeps its earlier units.
    pub fn try_grow(&self, more: usize) -> Result<(), Busy> {
        let Claim { pool, claimant, units, .. } = &*self.0;
        let taken = pool.update(|ledger| {
            let before = units.load(Ordering::Relaxed);
            let after = ledger.clamp(*claimant, before.saturating_add(more));
            ledger.take(*claimant, after - before).map(|()| units.store(after, Ordering::Relaxed))
        });
        taken.inspect_err(|_| pool.0.metrics.refused.increment(1))
    }

    /// Whether a customer that holds nothing is waiting. Work of unbounded length then makes way.
    pub fn is_wanted(&self) -> bool {
        self.0.pool.0.ledger.lock().has_unserved_party()
    }
}
