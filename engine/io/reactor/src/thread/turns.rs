//! Divides the time of a session thread among the parties that want it.
//!
//! In each round of the thread's loop, the sessions of one party run for about one [`TIME_SLICE`]
//! together. Its other ready sessions wait for later rounds, in the order in which they became ready.
//! The wait of a session therefore grows with the number of busy parties, and not with the number of
//! their sessions. A thread never sleeps while a session waits.

use estafette_types::{AccountId, CustomerId};
use std::collections::{HashMap, VecDeque};
use std::net::{IpAddr, Ipv6Addr};
use std::time::Duration;

/// The time after which a session yields, and after which a party's part of a round ends.
pub(super) const TIME_SLICE: Duration = Duration::from_micros(200);
/// The bits of an IPv6 address that name its network.
const NETWORK_MASK: u128 = u128::MAX << 64;

/// Those whose sessions together get one share of a session thread.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Party {
    /// The clients of one network that have not logged in. See [`Party::client`].
    Network(IpAddr),
    /// The accounts of a customer.
    Customer(CustomerId),
    /// An account that has no customer, or whose customer is the only one of the server.
    Account(AccountId),
}

impl Party {
    /// The party of a client without a login: its IPv4 address, or its IPv6 /64.
    pub fn client(address: IpAddr) -> Party {
        Party::Network(match address.to_canonical() {
            IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() & NETWORK_MASK).into(),
            address => address,
        })
    }
}

/// The account of the current round. Only parties that run or wait have entries.
#[derive(Default)]
pub(super) struct Turns {
    used: HashMap<Party, Duration>,
    /// The keys of the tasks that wait for their party's turn. No queue is empty.
    waiting: HashMap<Party, VecDeque<usize>>,
}

impl Turns {
    fn has_time(&self, party: Party) -> bool {
        self.used.get(&party).is_none_or(|used| *used < TIME_SLICE)
    }

    /// Returns whether a task that has become ready may run now. Otherwise it is queued.
    pub(super) fn admit(&mut self, party: Party, key: usize) -> bool {
        let may_run = self.has_time(party) && !self.waiting.contains_key(&party);
        if !may_run {
            self.waiting.entry(party).or_default().push_back(key);
        }
        may_run
    }

    pub(super) fn charge(&mut self, party: Party, time: Duration) {
        *self.used.entry(party).or_default() += time;
    }

    pub(super) fn has_waiting(&self) -> bool {
        !self.waiting.is_empty()
    }

    pub(super) fn waiting_parties(&self) -> Vec<Party> {
        self.waiting.keys().copied().collect()
    }

    /// Takes the party's first waiting task, if the party has time left in this round.
    pub(super) fn take_next(&mut self, party: Party) -> Option<usize> {
        if !self.has_time(party) {
            return None;
        }
        let queue = self.waiting.get_mut(&party)?;
        let key = queue.pop_front();
        if queue.is_empty() {
            self.waiting.remove(&party);
        }
        key
    }

    pub(super) fn end_round(&mut self) {
        self.used.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_busy_party_waits_in_order_and_delays_no_other() {
        let busy = Party::client("2001:db8::1".parse().unwrap());
        let other = Party::client("192.0.2.1".parse().unwrap());
        assert_eq!(busy, Party::client("2001:db8::2".parse().unwrap()));
        let mut turns = Turns::default();
        assert!(turns.admit(busy, 1));
        turns.charge(busy, TIME_SLICE);
        assert!(!turns.admit(busy, 2));
        assert!(turns.admit(other, 3));
        assert_eq!(turns.take_next(busy), None);
        turns.end_round();
        assert!(!turns.admit(busy, 1), "a task that has yielded goes to the end");
        assert_eq!(turns.waiting_parties(), [busy]);
        assert_eq!([turns.take_next(busy), turns.take_next(busy)], [Some(2), Some(1)]);
        assert!(!turns.has_waiting());
    }
}
