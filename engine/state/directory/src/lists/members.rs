//! Lets the members of an alias or a group send from its address.
//!
//! Invariant: the right is derived from the membership at each use, and is never stored. A successor
//! does not get it, because a delegate can name one.

use crate::model::{AliasId, Destination};
use crate::resolve::Node;
use crate::store::tables::Directory;
use estafette_types::{AccountId, Address};
use std::collections::BTreeSet;

impl Directory {
    /// Whether `address` is that of a list which lets `account` send from it.
    pub(crate) fn sends_as_member(&self, account: AccountId, address: &Address) -> bool {
        // A binding prefers an account, so the members of an alias never send as its namesake.
        self.binding(address).is_some_and(|held| match held.target {
            list @ Node::Alias(_) => self.shares_address(list, account),
            list @ Node::Account(group) => self.shares_address(list, account) && self.owns(group, address),
        })
    }

    fn shares_address(&self, list: Node, account: AccountId) -> bool {
        let Some(home) = self.account(account).and_then(|account| account.domain) else { return false };
        let is_named = |members: &[Destination]| {
            members.iter().any(|to| to.account() == Some(account) && to.predecessors().is_empty())
        };
        let is_member = match list {
            Node::Alias(id) => self.alias(id).is_some_and(|alias| {
                alias.options.members_send_as
                    && !alias.options.bounce
                    && !self.is_suspended(alias.domain)
                    && (is_named(&alias.destinations) || (alias.options.everyone && alias.domain == home))
            }),
            Node::Account(id) => {
                let group = self.account(id).filter(|group| group.services.group);
                self.group_policy(id).members_send_as
                    && !self.is_sending_stopped(id)
                    && group
                        .and_then(|group| group.group.as_deref())
                        .is_some_and(|all| is_named(&all.members))
            }
        };
        is_member && self.customer_of_node(list) == self.customer_of_domain(home)
    }

    /// The addresses from which an account may send because it is a member of their lists.
    pub fn addresses_as_member(&self, account: AccountId) -> impl Iterator<Item = Address> {
        let named = self.referrers.get(&account).into_iter().flatten().map(|referrer| referrer.node());
        let home = self.account(account).and_then(|account| account.domain);
        let for_all = home
            .into_iter()
            .flat_map(|home| self.aliases_for_all.range((home, AliasId(0))..=(home, AliasId(u64::MAX))));
        let lists: BTreeSet<Node> = named.chain(for_all.map(|(_, id)| Node::Alias(*id))).collect();
        let shared = lists.into_iter().filter(move |list| self.shares_address(*list, account));
        let addresses = shared.filter_map(move |list| match list {
            Node::Account(id) => self.primary_address(self.account(id)?),
            Node::Alias(id) => {
                let alias = self.alias(id)?;
                Some(Address { local: alias.local.clone(), domain: self.domain(alias.domain)?.name.clone() })
            }
        });
        addresses.filter(move |address| self.sends_as_member(account, address))
    }
}
