//! A token bucket for each account, kept in the memory of one node.

use estafette_types::AccountId;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::time::Duration;
use tokio::time::Instant;

/// Limits how often each account does something.
pub struct RateLimit {
    name: &'static str,
    burst: u32,
    interval: Duration,
    /// The time at which each bucket is full again. Full buckets are removed before the map grows.
    full_at: Mutex<HashMap<AccountId, Instant>>,
}

impl RateLimit {
    /// Allows `burst` actions at once, and then one in each `interval`. `name` is the label of its metric.
    pub fn new(name: &'static str, burst: u32, interval: Duration) -> RateLimit {
        RateLimit { name, burst, interval, full_at: Mutex::default() }
    }

    /// Counts an action and returns true, unless the account has reached the limit.
    #[must_use]
    pub fn admit(&self, account: AccountId) -> bool {
        self.admit_many(account, 1)
    }

    /// Like [`RateLimit::admit`], for `count` events that are admitted together or not at all.
    pub fn admit_many(&self, account: AccountId, count: u32) -> bool {
        let mut buckets = self.full_at.lock();
        let now = Instant::now();
        let full_at = buckets.get(&account).map_or(now, |time| now.max(*time)) + self.interval * count;
        if full_at > now + self.interval * self.burst {
            metrics::counter!("estafette_admission_refused_total", "pool" => self.name).increment(1);
            return false;
        }
        if buckets.len() == buckets.capacity() {
            buckets.retain(|_, time| *time > now);
        }
        buckets.insert(account, full_at);
        true
    }
}
