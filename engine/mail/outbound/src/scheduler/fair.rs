//! A queue that serves its owners in turn.

use estafette_types::{AccountId, Domain};
use std::collections::{HashMap, VecDeque};

/// Whose mail something is: an account's, or else a sending domain's.
pub(super) type Owner = (Option<AccountId>, Option<Domain>);

/// Round robin among owners, and first in, first out for each owner.
#[derive(Debug)]
pub(super) struct Fair<T> {
    turns: VecDeque<Owner>,
    items: HashMap<Owner, VecDeque<T>>,
}

impl<T> Default for Fair<T> {
    fn default() -> Self {
        Fair { turns: VecDeque::new(), items: HashMap::new() }
    }
}

impl<T> Fair<T> {
    pub(super) fn push(&mut self, owner: Owner, item: T) {
        let items = self.items.entry(owner.clone()).or_default();
        if items.is_empty() {
            self.turns.push_back(owner);
        }
        items.push_back(item);
    }

    pub(super) fn pop(&mut self) -> Option<T> {
        let owner = self.turns.pop_front()?;
        let items = self.items.get_mut(&owner)?;
        let item = items.pop_front();
        if items.is_empty() {
            self.items.remove(&owner);
        } else {
            self.turns.push_back(owner);
        }
        item
    }

    /// Returns the owner whose turn is next.
    pub(super) fn next_owner(&self) -> Option<&Owner> {
        self.turns.front()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.turns.is_empty()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &T> {
        self.items.values().flatten()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn owners_take_turns() {
        let mut fair = Fair::default();
        for (account, item) in [(1, 'a'), (1, 'b'), (1, 'c'), (2, 'x'), (3, 'y'), (2, 'z')] {
            fair.push((Some(AccountId(account)), None), item);
        }
        assert_eq!(std::iter::from_fn(|| fair.pop()).collect::<String>(), "axybzc");
        assert!(fair.is_empty() && fair.items.is_empty());
    }
}
