//! The second tier of the credential cache, which serves clients that poll (decision 095).
//!
//! An account's entry is a reduced Argon2id hash of its tag in the first tier. A full table makes room
//! at the expense of the customer with the most entries, so no customer can displace a smaller one.

use blake3::Hash;
use estafette_directory::Directory;
use estafette_types::{AccountId, CustomerId};
use std::collections::BTreeMap;
use std::time::Instant;

/// An account and its customer. Operators have no customer, and share like one.
pub(crate) type Key = (Option<CustomerId>, AccountId);

struct Entry {
    hash: Hash,
    until: Instant,
}

/// A bounded table of reduced hashes.
pub(crate) struct Retained {
    customers: BTreeMap<Option<CustomerId>, BTreeMap<AccountId, Entry>>,
    len: usize,
    capacity: usize,
}

impl Retained {
    pub(crate) fn new(capacity: usize) -> Retained {
        Retained { customers: BTreeMap::new(), len: 0, capacity }
    }

    pub(crate) fn contains(&self, (customer, account): Key, hash: &Hash, now: Instant) -> bool {
        let entry = self.customers.get(&customer).and_then(|entries| entries.get(&account));
        // Hashes are compared in constant time.
        entry.is_some_and(|entry| (entry.hash == *hash) & (now < entry.until))
    }

    pub(crate) fn insert(&mut self, (customer, account): Key, hash: Hash, until: Instant) {
        let previous = self.customers.entry(customer).or_default().insert(account, Entry { hash, until });
        self.len += usize::from(previous.is_none());
        if self.len > self.capacity {
            // Clients poll in turn, so evicting the least recently used entry would make all of them miss.
            let largest =
                self.customers.iter_mut().max_by_key(|(id, entries)| (entries.len(), **id == customer));
            self.len -= usize::from(largest.and_then(|(_, entries)| entries.pop_last()).is_some());
        }
    }

    /// Searches all customers, because the directory no longer names that of a deleted account.
    pub(crate) fn remove(&mut self, account: AccountId) {
        for entries in self.customers.values_mut() {
            self.len -= usize::from(entries.remove(&account).is_some());
        }
    }

    /// Removes the accounts that are not in `directory`.
    pub(crate) fn remove_deleted(&mut self, directory: &Directory) {
        self.retain(|account, _| directory.account(account).is_some());
    }

    pub(crate) fn expire(&mut self, now: Instant) {
        self.retain(|_, entry| now < entry.until);
    }

    fn retain(&mut self, keep: impl Fn(AccountId, &Entry) -> bool) {
        self.customers.retain(|_, entries| {
            entries.retain(|account, entry| keep(*account, entry));
            !entries.is_empty()
        });
        self.len = self.customers.values().map(BTreeMap::len).sum();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    #[test]
    fn a_full_table_evicts_from_the_largest_customer() {
        let mut table = Retained::new(10);
        let now = Instant::now();
        let hash = blake3::hash(b"");
        let until = now + Duration::from_secs(1);
        let keys = |customer, count| (0..count).map(move |id| (Some(CustomerId(customer)), AccountId(id)));
        for key in keys(1, 3).chain(keys(2, 100)).chain(keys(3, 2)).chain(keys(2, 100)) {
            table.insert(key, hash, until);
        }
        let held = |customer| keys(customer, 100).filter(|key| table.contains(*key, &hash, now)).count();
        assert_eq!(([1, 2, 3].map(held), table.len), ([3, 5, 2], 10));
        table.remove(AccountId(0));
        table.remove(AccountId(99));
        assert_eq!(table.len, 7);
        table.expire(until);
        assert_eq!((table.len, table.customers.len()), (0, 0));
    }
}
