//! Limits the number of concurrent sessions, in total and per client address.
//!
//! The total covers only this node. The count of an address includes the sessions that other nodes
//! have reported ([`ConnectionLimiter::set_remote_counts`]).

use crate::Refusal;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;

/// The limits of a [`ConnectionLimiter`].
#[derive(Clone, Copy, Debug)]
pub struct ConnectionLimits {
    /// The maximum number of sessions on all listeners together.
    pub sessions: usize,
    /// The maximum number of sessions of one IPv4 address or IPv6 /64 network.
    pub sessions_per_address: usize,
}

/// Counts and limits the sessions of all listeners. Clones share the counts.
///
/// # Examples
/// ```
/// use estafette_reactor::{ConnectionLimiter, ConnectionLimits, Refusal};
///
/// let limits = ConnectionLimits { sessions: 100, sessions_per_address: 1 };
/// let limiter = ConnectionLimiter::new(limits);
/// let client = std::net::IpAddr::from([192, 0, 2, 1]);
///
/// let permit = limiter.acquire(client);
/// assert_eq!(limiter.acquire(client).err(), Some(Refusal::Address));
/// drop(permit);
/// assert!(limiter.acquire(client).is_ok());
/// ```
#[derive(Clone)]
pub struct ConnectionLimiter {
    limits: ConnectionLimits,
    counts: Arc<Mutex<Counts>>,
}

#[derive(Default)]
struct Counts {
    total: usize,
    by_address: HashMap<IpAddr, usize>,
    /// The sessions per address on other nodes.
    remote: HashMap<IpAddr, usize>,
}

/// The right to run one session. Dropping the permit releases it.
pub struct ConnectionPermit {
    counts: Arc<Mutex<Counts>>,
    /// `None` if another node counts the client address.
    address: Option<IpAddr>,
}

impl ConnectionLimiter {
    /// Creates a limiter without sessions.
    pub fn new(limits: ConnectionLimits) -> ConnectionLimiter {
        ConnectionLimiter { limits, counts: Arc::default() }
    }

    /// Acquires a permit for a connection from `address`.
    ///
    /// # Errors
    /// The [`Refusal`] that names the exceeded limit.
    pub fn acquire(&self, address: IpAddr) -> Result<ConnectionPermit, Refusal> {
        let address = network(address);
        let mut counts = self.counts.lock();
        if counts.total >= self.limits.sessions {
            return Err(Refusal::Full);
        }
        let local = counts.by_address.get(&address).copied().unwrap_or(0);
        let remote = counts.remote.get(&address).copied().unwrap_or(0);
        if local.saturating_add(remote) >= self.limits.sessions_per_address {
            return Err(Refusal::Address);
        }
        counts.by_address.insert(address, local + 1);
        counts.total += 1;
        Ok(ConnectionPermit { counts: Arc::clone(&self.counts), address: Some(address) })
    }

    /// Acquires a permit for an injected session, which counts only towards the total.
    ///
    /// # Errors
    /// [`Refusal::Full`] if the session limit is reached.
    pub fn acquire_injected(&self) -> Result<ConnectionPermit, Refusal> {
        let mut counts = self.counts.lock();
        if counts.total >= self.limits.sessions {
            return Err(Refusal::Full);
        }
        counts.total += 1;
        Ok(ConnectionPermit { counts: Arc::clone(&self.counts), address: None })
    }

    /// Returns the configured limits.
    pub fn limits(&self) -> ConnectionLimits {
        self.limits
    }

    /// Returns up to `addresses_max` addresses that have at least `sessions_min` sessions on this
    /// node, with their counts, in descending order of count.
    pub fn busiest(&self, sessions_min: usize, addresses_max: usize) -> Vec<(IpAddr, usize)> {
        let counts = self.counts.lock();
        let busy = counts.by_address.iter().filter(|(_, sessions)| **sessions >= sessions_min);
        let mut busy: Vec<(IpAddr, usize)> = busy.map(|(address, sessions)| (*address, *sessions)).collect();
        drop(counts);
        busy.sort_unstable_by_key(|(_, sessions)| std::cmp::Reverse(*sessions));
        busy.truncate(addresses_max);
        busy
    }

    /// Replaces the session counts of the other nodes. The addresses must have the form that
    /// [`ConnectionLimiter::busiest`] returns.
    pub fn set_remote_counts(&self, sessions: HashMap<IpAddr, usize>) {
        let before = std::mem::replace(&mut self.counts.lock().remote, sessions);
        // The previous map is freed outside the lock.
        drop(before);
    }

    /// Returns the number of sessions on this node.
    pub fn sessions(&self) -> usize {
        self.counts.lock().total
    }
}

impl Drop for ConnectionPermit {
    fn drop(&mut self) {
        let mut counts = self.counts.lock();
        counts.total = counts.total.saturating_sub(1);
        let Some(address) = self.address else { return };
        if let Some(of_address) = counts.by_address.get_mut(&address) {
            *of_address -= 1;
            if *of_address == 0 {
                counts.by_address.remove(&address);
            }
        }
    }
}

/// The unit in which addresses are counted: one IPv4 address, one IPv6 /64.
fn network(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(six) => ipnet::Ipv6Net::new_assert(six, 64).network().into(),
        four @ IpAddr::V4(_) => four,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn permits_are_counted_and_released() {
        let limiter = ConnectionLimiter::new(ConnectionLimits { sessions: 3, sessions_per_address: 2 });
        let one: IpAddr = "2001:db8::1".parse().unwrap();
        let same_network: IpAddr = "2001:db8::2".parse().unwrap();
        let other: IpAddr = "192.0.2.1".parse().unwrap();
        let first = limiter.acquire(one).unwrap();
        let _second = limiter.acquire(same_network).unwrap();
        assert_eq!(limiter.acquire(one).err(), Some(Refusal::Address));
        let _third = limiter.acquire(other).unwrap();
        assert_eq!(limiter.acquire(other).err(), Some(Refusal::Full));
        drop(first);
        assert_eq!(limiter.sessions(), 2);
        assert!(limiter.acquire(one).is_ok());
    }

    #[test]
    fn remote_sessions_count_only_towards_the_address_limit() {
        let limits = ConnectionLimits { sessions: 3, sessions_per_address: 2 };
        let local = ConnectionLimiter::new(limits);
        let other_node = ConnectionLimiter::new(limits);
        let one: IpAddr = "2001:db8::1".parse().unwrap();
        let other: IpAddr = "192.0.2.1".parse().unwrap();
        let remote_permits = (
            other_node.acquire(one).unwrap(),
            other_node.acquire(one).unwrap(),
            other_node.acquire(other).unwrap(),
        );
        let reported = other_node.busiest(2, 10);
        assert_eq!(reported, [("2001:db8::".parse::<IpAddr>().unwrap(), 2)]);
        assert_eq!(other_node.busiest(1, 1), reported, "the busiest goes first");
        local.set_remote_counts(reported.into_iter().collect());
        assert_eq!(local.acquire(one).err(), Some(Refusal::Address));
        let local_permits = (local.acquire(other).unwrap(), local.acquire(other).unwrap());
        assert_eq!(local.sessions(), 2);
        drop(remote_permits);
        local.set_remote_counts(other_node.busiest(1, 10).into_iter().collect());
        assert!(local.acquire(one).is_ok());
        drop(local_permits);
    }

    #[test]
    fn injected_sessions_count_only_towards_the_total() {
        let limiter = ConnectionLimiter::new(ConnectionLimits { sessions: 2, sessions_per_address: 1 });
        let one: IpAddr = "192.0.2.1".parse().unwrap();
        let injected = limiter.acquire_injected().unwrap();
        let _own = limiter.acquire(one).unwrap();
        assert_eq!(limiter.acquire_injected().err(), Some(Refusal::Full));
        assert_eq!(limiter.acquire(one).err(), Some(Refusal::Full));
        drop(injected);
        assert_eq!((limiter.sessions(), limiter.acquire(one).err()), (1, Some(Refusal::Address)));
        assert!(limiter.acquire_injected().is_ok());
    }
}
