//! The shares of customers and accounts in the deliveries of this node (decision 143).
//!
//! A job counts from its first look-up to the last reply, so a share bounds whatever a slow
//! destination can hold: a connection, a DNS query or the fetch of a policy.
//!
//! Invariant: only the sole customer of a server can take all jobs of the node, or all of a site
//! that allows several.

use super::fair::Owner;
use estafette_node::admission::Claimant;
use std::collections::HashMap;
use std::hash::Hash;

/// One customer may run one in this many of the node's direct deliveries.
const CUSTOMER_DIVISOR: usize = 4;
/// One in this many of the node's direct deliveries is kept for customers that have none.
const RESERVE_DIVISOR: usize = 10;
/// One in this many of a limit is left to others: by an account to its colleagues, and at a site by a
/// customer to the other customers.
const LEFT_DIVISOR: usize = 4;

/// The number of running jobs of each key that has any.
#[derive(Debug)]
pub(super) struct Counts<K>(HashMap<K, usize>);

impl<K> Default for Counts<K> {
    fn default() -> Self {
        Counts(HashMap::new())
    }
}

impl<K: Clone + Eq + Hash> Counts<K> {
    pub(super) fn get(&self, key: &K) -> usize {
        self.0.get(key).copied().unwrap_or(0)
    }

    pub(super) fn increment(&mut self, key: &K) {
        *self.0.entry(key.clone()).or_default() += 1;
    }

    pub(super) fn decrement(&mut self, key: &K) {
        if let Some((key, count @ 2..)) = self.0.remove_entry(key) {
            self.0.insert(key, count - 1);
        }
    }
}

/// Returns how much of `limit` remains after a part has been left to others. It is at least 1.
fn leaving_room(limit: usize) -> usize {
    limit.saturating_sub((limit / LEFT_DIVISOR).max(1)).max(1)
}

/// Returns the number of jobs that `customer` may run at a site that allows `connections`.
pub(super) fn site_share(customer: Claimant, connections: usize) -> usize {
    if customer.is_sole() { connections } else { leaving_room(connections) }
}

/// Returns the number of direct deliveries that `customer` may run on a node.
pub(crate) fn customer_share(customer: Claimant, connections_max: usize) -> usize {
    if customer.is_sole() { connections_max } else { connections_max.div_ceil(CUSTOMER_DIVISOR) }
}

/// The running direct deliveries, by customer and by owner.
#[derive(Debug, Default)]
pub(super) struct Usage {
    total: usize,
    customers: Counts<Claimant>,
    owners: Counts<Owner>,
}

impl Usage {
    pub(super) fn begin(&mut self, owner: &Owner) {
        self.total += 1;
        self.customers.increment(&owner.customer);
        self.owners.increment(owner);
    }

    pub(super) fn end(&mut self, owner: &Owner) {
        self.total = self.total.saturating_sub(1);
        self.customers.decrement(&owner.customer);
        self.owners.decrement(owner);
    }

    pub(super) fn of(&self, customer: Claimant) -> usize {
        self.customers.get(&customer)
    }

    pub(super) fn customer_has_room(&self, customer: Claimant, connections_max: usize) -> bool {
        let running = self.customers.get(&customer);
        let is_reserved = self.total >= connections_max - connections_max / RESERVE_DIVISOR;
        customer.is_sole()
            || running == 0
            || (running < customer_share(customer, connections_max) && !is_reserved)
    }

    pub(super) fn owner_has_room(&self, owner: &Owner, connections_max: usize) -> bool {
        self.owners.get(owner) < leaving_room(customer_share(owner.customer, connections_max))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CONNECTIONS: usize = 400;

    /// Starts as many jobs as an account may have, and returns their number.
    fn fill(usage: &mut Usage, customer: Claimant, account: u64) -> usize {
        let owner = Owner::sample(customer, account);
        let before = usage.total;
        while usage.customer_has_room(customer, CONNECTIONS) && usage.owner_has_room(&owner, CONNECTIONS) {
            usage.begin(&owner);
        }
        usage.total - before
    }

    #[test]
    fn accounts_and_customers_leave_room() {
        let mut usage = Usage::default();
        assert_eq!([1, 2, 3].map(|account| fill(&mut usage, Claimant::SERVER, account)), [75, 25, 0]);
        usage.end(&Owner::sample(Claimant::SERVER, 1));
        assert_eq!(fill(&mut usage, Claimant::SERVER, 3), 1);
    }

    #[test]
    fn the_reserve_serves_a_customer_without_jobs() {
        let mut usage = Usage::default();
        assert_eq!(fill(&mut usage, Claimant::UNRESTRICTED, 1), 300);
        (0..60).for_each(|_| usage.begin(&Owner::sample(Claimant::UNRESTRICTED, 2)));
        assert_eq!(fill(&mut usage, Claimant::SERVER, 3), 1);
    }

    #[test]
    fn a_site_keeps_a_connection_for_other_customers() {
        assert_eq!([1, 2, 5, 20].map(|limit| site_share(Claimant::SERVER, limit)), [1, 1, 4, 15]);
        assert_eq!(site_share(Claimant::UNRESTRICTED, 5), 5);
    }
}
