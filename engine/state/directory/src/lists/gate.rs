//! Decides whether the sender of a message may write to a list.
//!
//! Invariants:
//! - An address that is served here counts only after a login. SPF and DKIM cannot tell the
//!   customers of one server apart.
//! - Each list is examined once for a message, and all of them together in [`STEPS_MAX`] steps.

use super::{AllowedSender, Writers};
use crate::model::{Account, Destination};
use crate::resolve::{DEPTH_MAX, Node, STEPS_MAX};
use crate::store::tables::Directory;
use crate::{AccountHome, DomainState};
use estafette_types::{AccountId, Address, DomainId, ReversePath};
use std::collections::HashMap;

/// What is known for certain about the sender of a message. The default is nothing.
#[derive(Clone, Copy, Debug, Default)]
pub struct Poster<'a> {
    /// The account that has logged in to send the message.
    pub account: Option<AccountId>,
    /// The envelope sender, if that account may use it, or if SPF or DKIM proves it.
    pub address: Option<&'a Address>,
}

impl<'a> Poster<'a> {
    /// Describes the sender of an envelope. `is_proven` applies to mail without a `submitter`.
    pub fn new(submitter: Option<AccountId>, sender: &'a ReversePath, is_proven: bool) -> Poster<'a> {
        let address = match sender {
            ReversePath::Address(address) if submitter.is_some() || is_proven => Some(address),
            ReversePath::Address(_) | ReversePath::Null => None,
        };
        Poster { account: submitter, address }
    }
}

/// Compares one sender with the lists that its message meets.
pub(crate) struct Gate<'a> {
    directory: &'a Directory,
    /// The account that has logged in, and the one that has the sender's address.
    accounts: Vec<AccountId>,
    address: Option<&'a Address>,
    /// Whether the sender is a member of each list that was examined.
    known: HashMap<Node, bool>,
    steps: usize,
}

impl<'a> Gate<'a> {
    pub(crate) fn new(directory: &'a Directory, poster: Poster<'a>) -> Gate<'a> {
        let is_here = |account: &Account| directory.account_home(account) == AccountHome::Here;
        let is_elsewhere = |address: &Address| {
            directory.receiving_domain(&address.domain).is_none_or(|own| {
                own.state == DomainState::Migrating
                    && directory.account_at(address).is_none_or(|account| !is_here(account))
            })
        };
        let address = poster.address.filter(|address| poster.account.is_some() || is_elsewhere(address));
        let holder = address.and_then(|address| directory.account_at(address)).map(|account| account.id);
        let accounts = poster.account.into_iter().chain(holder).collect();
        Gate { directory, accounts, address, known: HashMap::new(), steps: 0 }
    }

    /// Whether the sender may write to `list`, which has these `writers`.
    pub(crate) fn admits(&mut self, list: Node, writers: Writers) -> bool {
        let directory = self.directory;
        match writers {
            Writers::Anyone => true,
            Writers::Domain => directory.domain_of_list(list).is_some_and(|domain| self.is_in(domain)),
            Writers::Members => self.is_member(list, 0),
            Writers::Listed => directory.senders_of(list).any(|allowed| self.matches(allowed)),
        }
    }

    fn matches(&mut self, allowed: &AllowedSender) -> bool {
        match allowed {
            AllowedSender::Account(id) => self.is_member(Node::Account(*id), 0),
            AllowedSender::Alias(id) => self.is_member(Node::Alias(*id), 0),
            AllowedSender::Hosted(id) => self.is_in(*id),
            AllowedSender::Address(address) => self.has_address(address),
            AllowedSender::Domain(domain) => self.address.is_some_and(|own| own.domain == *domain),
        }
    }

    fn is_in(&self, domain: DomainId) -> bool {
        let mut accounts = self.accounts.iter().filter_map(|id| self.directory.account(*id));
        accounts.any(|account| account.domain == Some(domain))
    }

    fn has_address(&self, address: &Address) -> bool {
        self.address
            .is_some_and(|own| own.domain == address.domain && own.local.folded() == address.local.folded())
    }

    /// Whether the sender is `node`, or one of its members through aliases and groups.
    fn is_member(&mut self, node: Node, depth: usize) -> bool {
        if matches!(node, Node::Account(id) if self.accounts.contains(&id)) {
            return true;
        }
        if let Some(known) = self.known.get(&node) {
            return *known;
        }
        // A loop ends at this entry.
        self.known.insert(node, false);
        let directory = self.directory;
        let found = match node {
            Node::Account(id) => {
                let group = directory.account(id).filter(|account| account.services.group);
                let group = group.and_then(|account| account.group.as_deref());
                group.is_some_and(|group| self.is_among(&group.members, depth))
            }
            Node::Alias(id) => directory.alias(id).is_some_and(|alias| {
                let namesake = directory.holder(alias.domain, &alias.local.folded()).account;
                (alias.options.everyone && self.is_in(alias.domain))
                    || namesake.is_some_and(|id| self.accounts.contains(&id))
                    || self.is_among(&alias.destinations, depth)
            }),
        };
        self.known.insert(node, found);
        found
    }

    fn is_among(&mut self, members: &[Destination], depth: usize) -> bool {
        self.steps = self.steps.saturating_add(members.len());
        if depth >= DEPTH_MAX || self.steps > STEPS_MAX {
            return false;
        }
        members.iter().any(|member| match member.target() {
            Some(node) => self.is_member(node, depth + 1),
            None => self.directory.destination_address(member).is_some_and(|text| self.has_address(&text)),
        })
    }
}

impl Directory {
    pub(crate) fn domain_of_list(&self, list: Node) -> Option<DomainId> {
        match list {
            Node::Account(id) => self.account(id)?.domain,
            Node::Alias(id) => Some(self.alias(id)?.domain),
        }
    }
}
