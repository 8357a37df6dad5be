//! Decides the deletion of an account whose places go to a successor.
//!
//! Invariants:
//! - The successor belongs to the same customer, and gets no place in its own lists.
//! - It replaces each destination by one that names the deleted account, even in a list that it is
//!   already on. An undo therefore withdraws exactly the places that its deletion gave.

use crate::command::Reply;
use crate::decide::Draft;
use crate::model::Destination;
use crate::refusal::Refusal;
use crate::resolve::{Node, Overlay};
use crate::store::indexes::Referrer;
use crate::store::references::IdMap;
use crate::store::tables::Directory;
use estafette_types::AccountId;
use std::collections::BTreeSet;

/// Replaces deleted accounts by their successor, or drops them if they have none.
pub(super) struct Succession<'a> {
    pub(super) deleted: &'a BTreeSet<AccountId>,
    pub(super) successor: Option<AccountId>,
}

impl IdMap for Succession<'_> {
    fn account(&self, id: AccountId) -> Option<AccountId> {
        (!self.deleted.contains(&id)).then_some(id)
    }

    fn successor(&self) -> Option<AccountId> {
        self.successor
    }
}

impl Directory {
    /// The successor, unless `list` is its own, or a disposable alias, which goes with its owner.
    pub(super) fn successor_in(&self, list: Referrer, successor: Option<AccountId>) -> Option<AccountId> {
        successor.filter(|successor| match list.node() {
            Node::Account(id) => id != *successor,
            Node::Alias(id) => self.disposable(id).is_none(),
        })
    }
}

impl Draft<'_> {
    pub(super) fn hand_over(
        &mut self,
        id: AccountId,
        successor: AccountId,
        purge: bool,
    ) -> Result<Reply, Refusal> {
        let directory = self.directory;
        let customer = directory.need_mailbox(id)?.1.record.customer;
        let overlay = Overlay::saving(directory);
        let receives = directory.account(successor).is_some_and(|account| {
            account.services.mailbox
                || account.passes_to().any(|(to, _)| to.account() != Some(id) && !overlay.is_dead(to))
        });
        if successor == id || directory.customer_of_account(successor) != Some(customer) || !receives {
            return Err(Refusal::InvalidSuccessor);
        }
        let routes = |list: &&Referrer| {
            !matches!(list, Referrer::UserRules(_) | Referrer::Redirects(_))
                && directory.successor_in(**list, Some(successor)).is_some()
        };
        let lists = directory.referrers.get(&id).into_iter().flatten().filter(routes);
        let start = Node::Account(successor);
        let goals = Vec::from_iter(lists.map(|list| list.node()));
        if let Some(path) = overlay.path(start, &goals)? {
            return Err(overlay.loop_refusal(path.into_iter().chain([start]).collect()));
        }
        self.audit.set("successor", directory.destination_name(&Destination::Account(successor)));
        if purge {
            self.delete_account(id, Some(successor))
        } else {
            self.set_account_aside(id, Some(successor))
        }
    }
}
