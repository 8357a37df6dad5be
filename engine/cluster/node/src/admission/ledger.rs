//! The accounting of one pool: the units that are held, and the order of the waiting claims.
//!
//! Invariants:
//! - Only holders and waiters have entries, so the memory does not grow with the directory.
//! - A claim whose turn has come is not overtaken by smaller ones that need the same units.

use super::claimant::{Member, Party};
use super::{Busy, Claimant, Shares};
use std::collections::{BTreeMap, HashMap};
use std::hash::Hash;
use tokio::sync::oneshot;

/// A map whose entries are served in turn.
struct RoundRobin<K, V> {
    order: BTreeMap<u64, K>,
    entries: HashMap<K, (u64, V)>,
}

impl<K, V> Default for RoundRobin<K, V> {
    fn default() -> Self {
        RoundRobin { order: BTreeMap::new(), entries: HashMap::new() }
    }
}

impl<K: Copy + Eq + Hash, V: Default> RoundRobin<K, V> {
    /// Returns the value of `key`. A new key takes the last place.
    fn entry(&mut self, key: K) -> &mut V {
        let (_, value) = self.entries.entry(key).or_insert_with(|| {
            let place = self.order.last_key_value().map_or(0, |(last, _)| last + 1);
            self.order.insert(place, key);
            (place, V::default())
        });
        value
    }

    fn get_mut(&mut self, key: K) -> Option<&mut V> {
        self.entries.get_mut(&key).map(|(_, value)| value)
    }

    fn remove(&mut self, key: K) -> Option<V> {
        let (place, value) = self.entries.remove(&key)?;
        self.order.remove(&place);
        Some(value)
    }

    fn move_to_end(&mut self, key: K) {
        if let Some(value) = self.remove(key) {
            *self.entry(key) = value;
        }
    }

    fn iter(&self) -> impl Iterator<Item = (K, &V)> {
        self.order.values().filter_map(|key| Some((*key, &self.entries.get(key)?.1)))
    }
}

/// The units and the wake-up of each waiting claim of one claimant, by ticket.
type Claims = BTreeMap<u64, (usize, oneshot::Sender<()>)>;

pub(super) struct Ledger {
    pub(super) shares: Shares,
    pub(super) held: usize,
    pub(super) waiting: usize,
    by_party: HashMap<Party, usize>,
    by_member: HashMap<Member, usize>,
    queue: RoundRobin<Party, RoundRobin<Member, Claims>>,
    last_ticket: u64,
}

fn subtract<K: Eq + Hash>(counts: &mut HashMap<K, usize>, key: K, units: usize) {
    if let Some(count) = counts.remove(&key).filter(|count| *count > units) {
        counts.insert(key, count - units);
    }
}

impl Ledger {
    pub(super) fn new(shares: Shares) -> Ledger {
        let (by_party, by_member, queue) = Default::default();
        Ledger { shares, held: 0, waiting: 0, by_party, by_member, queue, last_ticket: 0 }
    }

    /// The most units of the claimant's member and of its party.
    fn limits(&self, claimant: Claimant) -> (usize, usize) {
        let is_account = matches!(claimant.member, Member::Account(_));
        (
            if is_account { self.shares.account } else { usize::MAX },
            if claimant.party == Party::Sole { usize::MAX } else { self.shares.customer },
        )
    }

    /// Reduces a claim to the most that can ever be granted.
    pub(super) fn clamp(&self, claimant: Claimant, units: usize) -> usize {
        let (of_member, of_party) = self.limits(claimant);
        units.min(of_member).min(of_party).min(self.shares.total)
    }

    /// Returns the units that the party of `claimant` holds.
    pub(super) fn held_by_party(&self, claimant: Claimant) -> usize {
        self.by_party.get(&claimant.party).copied().unwrap_or(0)
    }

    fn check(&self, claimant: Claimant, units: usize) -> Result<(), Busy> {
        let (of_member, of_party) = self.limits(claimant);
        if self.by_member.get(&claimant.member).unwrap_or(&0) + units > of_member {
            Err(Busy::Account)
        } else if self.by_party.get(&claimant.party).unwrap_or(&0) + units > of_party {
            Err(Busy::Customer)
        } else if self.held + units > self.shares.total {
            Err(Busy::Pool)
        } else {
            Ok(())
        }
    }

    pub(super) fn take(&mut self, claimant: Claimant, units: usize) -> Result<(), Busy> {
        if units > 0 {
            self.check(claimant, units)?;
            self.held += units;
            *self.by_party.entry(claimant.party).or_default() += units;
            *self.by_member.entry(claimant.member).or_default() += units;
        }
        Ok(())
    }

    pub(super) fn release(&mut self, claimant: Claimant, units: usize) {
        self.held -= units;
        subtract(&mut self.by_party, claimant.party, units);
        subtract(&mut self.by_member, claimant.member, units);
    }

    pub(super) fn enqueue(&mut self, claimant: Claimant, units: usize) -> (u64, oneshot::Receiver<()>) {
        let (wake, granted) = oneshot::channel();
        self.last_ticket += 1;
        self.waiting += 1;
        self.queue.entry(claimant.party).entry(claimant.member).insert(self.last_ticket, (units, wake));
        (self.last_ticket, granted)
    }

    /// Removes a claim from the queue. Returns `None` if it has been granted.
    pub(super) fn dequeue(&mut self, claimant: Claimant, ticket: u64) -> Option<oneshot::Sender<()>> {
        let members = self.queue.get_mut(claimant.party)?;
        let claims = members.get_mut(claimant.member)?;
        let (_, wake) = claims.remove(&ticket)?;
        if claims.is_empty() {
            members.remove(claimant.member);
        }
        if members.order.is_empty() {
            self.queue.remove(claimant.party);
        }
        self.waiting -= 1;
        Some(wake)
    }

    /// The claimant, the ticket and the units of the first claim in turn that is within its shares.
    fn next_in_turn(&self) -> Option<(Claimant, u64, usize)> {
        for (party, members) in self.queue.iter() {
            for (member, claims) in members.iter() {
                let (ticket, (units, _)) = claims.first_key_value()?;
                let claimant = Claimant { party, member };
                match self.check(claimant, *units) {
                    Err(Busy::Account) => {}
                    Err(Busy::Customer) => break,
                    Ok(()) | Err(Busy::Pool) => return Some((claimant, *ticket, *units)),
                }
            }
        }
        None
    }

    /// Grants the claim whose turn it is, if the pool has room for it, and returns its wake-up.
    pub(super) fn grant_next(&mut self) -> Option<oneshot::Sender<()>> {
        let (claimant, ticket, units) = self.next_in_turn()?;
        self.take(claimant, units).ok()?;
        self.queue.entry(claimant.party).move_to_end(claimant.member);
        self.queue.move_to_end(claimant.party);
        self.dequeue(claimant, ticket)
    }

    pub(super) fn has_unserved_party(&self) -> bool {
        self.queue.order.values().any(|party| !self.by_party.contains_key(party))
    }
}
