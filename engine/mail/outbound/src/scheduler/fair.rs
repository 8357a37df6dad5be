//! A queue that serves customers in turn, and within a customer its senders.

use estafette_directory::Directory;
use estafette_node::admission::Claimant;
use estafette_queue::Lane;
use estafette_types::{AccountId, Domain};
use std::collections::{HashMap, VecDeque};
use std::hash::Hash;

/// Whose share some mail uses.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Owner {
    /// The customer as a whole, or the server.
    pub(super) customer: Claimant,
    /// The sending account, or else the forwarding or sending domain.
    sender: (Option<AccountId>, Option<Domain>),
    /// Notices are a sender of their own, because strangers can cause any number of DSNs.
    has_notices: bool,
}

/// Returns for whom the mail of a lane is sent. A forward counts for the customer that has chosen its
/// destination, and not for the author, who cannot know where it leads. A DSN or a notice counts for the
/// customer that it concerns.
pub(super) fn claimant(directory: &Directory, lane: &Lane) -> Claimant {
    match (lane.account, &lane.sender) {
        (_, Some(domain)) if lane.forwarded => Claimant::domain_named(directory, domain),
        (Some(account), _) => Claimant::account(directory, account),
        (None, _) => Claimant::domain(directory, lane.charged_to),
    }
}

impl Owner {
    pub(super) fn of(directory: &Directory, lane: &Lane) -> Owner {
        let domain = if lane.account.is_none() { lane.sender.clone() } else { None };
        Owner {
            customer: claimant(directory, lane).customer(),
            sender: (lane.account, domain),
            has_notices: lane.has_notices && lane.account.is_none(),
        }
    }
}

/// Values whose keys take turns.
#[derive(Debug)]
struct Turns<K, V> {
    order: VecDeque<K>,
    values: HashMap<K, V>,
}

impl<K, V> Default for Turns<K, V> {
    fn default() -> Self {
        Turns { order: VecDeque::new(), values: HashMap::new() }
    }
}

impl<K: Clone + Eq + Hash, V: Default> Turns<K, V> {
    /// Returns the value of `key`. A new key has the last turn.
    fn entry(&mut self, key: K) -> &mut V {
        if !self.values.contains_key(&key) {
            self.order.push_back(key.clone());
        }
        self.values.entry(key).or_default()
    }

    /// Gives `key` the last turn, or forgets it if it `is_done`.
    fn served(&mut self, key: &K, is_done: bool) {
        if let Some(at) = self.order.iter().position(|other| other == key) {
            self.order.remove(at);
        }
        if is_done {
            self.values.remove(key);
        } else {
            self.order.push_back(key.clone());
        }
    }
}

/// Round robin among customers and among their owners, and first in, first out for each owner.
#[derive(Debug)]
pub(super) struct Fair<T>(Turns<Claimant, Turns<Owner, VecDeque<T>>>);

impl<T> Default for Fair<T> {
    fn default() -> Self {
        Fair(Turns::default())
    }
}

impl<T> Fair<T> {
    pub(super) fn push(&mut self, owner: Owner, item: T) {
        self.0.entry(owner.customer).entry(owner).push_back(item);
    }

    /// Puts an item before the others of its owner.
    pub(super) fn push_front(&mut self, owner: Owner, item: T) {
        self.0.entry(owner.customer).entry(owner).push_front(item);
    }

    /// Returns the owner whose turn is next, among the customers and the owners that have room.
    pub(super) fn next_owner(
        &self,
        customer_has_room: impl Fn(Claimant) -> bool,
        owner_has_room: impl Fn(&Owner) -> bool,
    ) -> Option<Owner> {
        let mut customers = self.0.order.iter().filter(|customer| customer_has_room(**customer));
        let next = customers.find_map(|customer| {
            self.0.values.get(customer)?.order.iter().find(|owner| owner_has_room(owner))
        });
        next.cloned()
    }

    /// Takes the first item of `owner`, which ends its turn and that of its customer.
    pub(super) fn pop_of(&mut self, owner: &Owner) -> Option<T> {
        let owners = self.0.values.get_mut(&owner.customer)?;
        let items = owners.values.get_mut(owner)?;
        let item = items.pop_front();
        let is_owner_done = items.is_empty();
        owners.served(owner, is_owner_done);
        let is_customer_done = owners.order.is_empty();
        self.0.served(&owner.customer, is_customer_done);
        item
    }

    pub(super) fn pop(&mut self) -> Option<T> {
        let owner = self.next_owner(|_| true, |_| true)?;
        self.pop_of(&owner)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.order.is_empty()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &T> {
        self.0.values.values().flat_map(|owners| owners.values.values().flatten())
    }
}

#[cfg(test)]
impl Owner {
    pub(super) fn sample(customer: Claimant, account: u64) -> Owner {
        Owner { customer, sender: (Some(AccountId(account)), None), has_notices: false }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn owners_take_turns() {
        let mut fair = Fair::default();
        for (account, item) in [(1, 'a'), (1, 'b'), (1, 'c'), (2, 'x'), (3, 'y'), (2, 'z')] {
            fair.push(Owner::sample(Claimant::SERVER, account), item);
        }
        assert_eq!(std::iter::from_fn(|| fair.pop()).collect::<String>(), "axybzc");
        assert!(fair.is_empty() && fair.0.values.is_empty());
    }

    #[test]
    fn a_customer_gains_no_turns_by_its_number_of_accounts() {
        let mut fair = Fair::default();
        for (account, item) in [(1, 'a'), (2, 'b'), (3, 'c')] {
            fair.push(Owner::sample(Claimant::SERVER, account), item);
        }
        for item in ['x', 'y'] {
            fair.push(Owner::sample(Claimant::UNRESTRICTED, 4), item);
        }
        assert_eq!(std::iter::from_fn(|| fair.pop()).collect::<String>(), "axbyc");
    }
}
