//! Reports the lists that lead to an account, and the destinations that receive no mail.
//!
//! Invariant: only a report for operators names the accounts and aliases of another customer.

use crate::model::{Account, Alias, CatchAll, Destination};
use crate::resolve::{Node, Overlay};
use crate::store::indexes::{Referrer, destinations_of};
use crate::store::tables::Directory;
use estafette_model::{AccountReference, ReferenceKind};
use estafette_types::{AccountId, CustomerId, Domain, DomainId};
use std::collections::BTreeSet;

/// The most destinations that are examined for the warnings of one domain.
const EXAMINED_MAX: usize = 20_000;
/// The most addresses in that warning.
const REPORTED_MAX: usize = 20;

impl Directory {
    /// The destinations of a record.
    pub(crate) fn listed_by(&self, referrer: Referrer) -> Vec<&Destination> {
        match referrer {
            Referrer::Account(id) => {
                self.account(id).into_iter().flat_map(|one| destinations_of(one)).collect()
            }
            Referrer::Alias(id) => self.alias(id).into_iter().flat_map(|one| &one.destinations).collect(),
            Referrer::UserRules(id) => {
                self.user_rules(id).into_iter().flat_map(|one| one.destinations()).collect()
            }
            Referrer::Redirects(id) => {
                self.redirects.get(&id).into_iter().flat_map(|all| all.values().flatten()).collect()
            }
        }
    }

    /// The domain and the address of an account or alias.
    fn domain_and_address(&self, node: Node) -> Option<(DomainId, String)> {
        match node {
            Node::Account(id) => {
                let account = self.account(id)?;
                Some((account.domain?, self.primary_address(account)?.to_string()))
            }
            Node::Alias(id) => self.alias(id).map(|alias| (alias.domain, self.alias_address(alias))),
        }
    }

    /// Everything within its customer that leads directly to an account, each with its domain.
    pub fn references_to(&self, id: AccountId) -> Vec<(DomainId, AccountReference)> {
        let Some(customer) = self.customer_of_account(id) else { return Vec::new() };
        let mut found = Vec::new();
        for referrer in self.referrers.get(&id).into_iter().flatten() {
            found.extend(
                self.kinds_in(*referrer, id).into_iter().flatten().map(|kind| (kind, referrer.node())),
            );
        }
        let lists = found.into_iter().filter_map(|(kind, node)| Some((kind, self.domain_and_address(node)?)));
        let domains = self.domains_of_customer(customer).filter_map(|domain| self.domain(domain));
        let catching = domains.filter(|domain| domain.catch_all == Some(CatchAll::Account(id)));
        let catch_alls =
            catching.map(|domain| (ReferenceKind::CatchAll, (domain.id, domain.name.to_string())));
        lists
            .chain(catch_alls)
            .map(|(kind, (domain, name))| (domain, AccountReference { kind, name }))
            .collect()
    }

    /// The addresses of the accounts and aliases of all customers that have a destination in the domain
    /// `name` as text. Only operators may see the result.
    pub fn lists_naming(&self, name: &Domain) -> BTreeSet<String> {
        let referrers = self.domain_referrers.get(name).into_iter().flatten();
        referrers.filter_map(|referrer| Some(self.domain_and_address(referrer.node())?.1)).collect()
    }

    /// The ways in which a record names an account.
    fn kinds_in(&self, referrer: Referrer, id: AccountId) -> Option<Vec<ReferenceKind>> {
        let names = |list: &[Destination]| list.iter().any(|to| to.account() == Some(id));
        let kinds = match referrer {
            Referrer::Redirects(_) => return Some(vec![ReferenceKind::Rule]),
            Referrer::Alias(alias) => {
                let is_disposable = self.disposable(alias).is_some();
                [(ReferenceKind::Alias, !is_disposable), (ReferenceKind::DisposableAlias, is_disposable)]
            }
            Referrer::Account(of) => {
                let account = self.account(of)?;
                [
                    (ReferenceKind::Group, account.group.as_ref().is_some_and(|group| names(&group.members))),
                    (
                        ReferenceKind::Forward,
                        account.forwarding.as_ref().is_some_and(|forward| names(&forward.to)),
                    ),
                ]
            }
            Referrer::UserRules(of) => {
                let rules = self.user_rules(of)?;
                [
                    (ReferenceKind::Bcc, rules.bcc.values().flatten().any(|to| to.account() == Some(id))),
                    (
                        ReferenceKind::AutoReply,
                        rules.responders.values().any(|rule| names(rule.forward_to.as_slice())),
                    ),
                ]
            }
        };
        Some(kinds.into_iter().filter_map(|(kind, applies)| applies.then_some(kind)).collect())
    }

    fn is_dead(&self, customer: Option<CustomerId>, to: &Destination) -> bool {
        let is_own = to.target().is_some() || self.customer_of_destination(to) == customer;
        is_own && Overlay::plain(self).is_dead(to)
    }

    /// The destinations of an alias that receive no mail.
    pub(crate) fn dead_in_alias(&self, alias: &Alias) -> Vec<String> {
        let customer = self.customer_of_domain(alias.domain);
        let dead = alias.destinations.iter().filter(|to| self.is_dead(customer, to));
        dead.map(|to| self.destination_name(to)).collect()
    }

    /// The members, forwards, Bcc recipients and redirects of an account that receive no mail.
    pub(crate) fn dead_in_account(&self, account: &Account) -> Vec<String> {
        let customer = account.domain.and_then(|id| self.customer_of_domain(id));
        let listed = destinations_of(account).chain(self.listed_by(Referrer::UserRules(account.id)));
        let mut dead: BTreeSet<String> =
            listed.filter(|to| self.is_dead(customer, to)).map(|to| self.destination_name(to)).collect();
        for (address, to) in self.redirects.get(&account.id).into_iter().flatten() {
            if to.as_ref().is_none_or(|to| self.is_dead(customer, to)) {
                dead.insert(address.to_string());
            }
        }
        dead.into_iter().collect()
    }

    /// The addresses of the first aliases and accounts of a domain that have a dead destination.
    pub fn with_dead_destinations(&self, domain: DomainId) -> Vec<String> {
        let Some(entry) = self.domains.get(&domain) else { return Vec::new() };
        let has_lists = |id: &&AccountId| self.forwarders.contains(*id) || self.user_rules.contains_key(*id);
        let accounts = entry.accounts.iter().filter(has_lists).filter_map(|id| {
            let account = self.peek_account(*id)?;
            let rules = self.listed_by(Referrer::UserRules(*id)).len()
                + self.redirects.get(id).map_or(0, |all| all.len());
            let count = destinations_of(&account).count() + rules;
            Some((Node::Account(*id), count, self.dead_in_account(&account)))
        });
        let aliases = entry.aliases.iter().filter_map(|id| self.peek_alias(*id));
        let aliases = aliases
            .map(|alias| (Node::Alias(alias.id), alias.destinations.len(), self.dead_in_alias(&alias)));
        let mut found = Vec::new();
        let mut examined = 0;
        for (node, count, dead) in aliases.chain(accounts) {
            if !dead.is_empty() {
                found.extend(self.domain_and_address(node).map(|(_, address)| address));
            }
            examined += count.max(1);
            if examined >= EXAMINED_MAX || found.len() >= REPORTED_MAX {
                break;
            }
        }
        found
    }
}
