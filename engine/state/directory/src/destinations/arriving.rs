//! Lists the addresses whose mail arrives in an account.
//!
//! Invariant: the list names only the account's own addresses, and aliases, groups and catch-alls of
//! its customer. It does not reveal the forwards, Bcc lists or rules of other accounts.

use crate::model::{Account, Alias, CatchAll};
use crate::resolve::Node;
use crate::store::indexes::Referrer;
use crate::store::tables::Directory;
use estafette_model::{ArrivingAddress, ArrivingKind, Feature};
use estafette_types::{Address, DomainId, LocalPart};

/// The most aliases and groups that are followed.
const LISTS_MAX: usize = 100;
/// The most aliases of the domain that are searched for those that deliver without naming an account.
const EXAMINED_MAX: usize = 5_000;

impl Directory {
    /// The addresses that lead to an account, beginning with its own, and whether some were left out.
    pub fn arriving_addresses(&self, account: &Account) -> (Vec<ArrivingAddress>, bool) {
        let (nodes, is_truncated) = self.lists_reaching(account);
        let mut found = Vec::new();
        let may_submit = self.has_feature(account, Feature::Submission);
        let mut add = |domain: Option<DomainId>, local: &LocalPart, kind: ArrivingKind| {
            let Some(entry) = domain.and_then(|id| self.domains.get(&id)) else { return };
            let address = Address { local: local.clone(), domain: entry.record.name.clone() };
            // An alias takes the mail of an account with the same address, unless it delivers locally.
            let is_taken = |alias: &Alias| alias.options.bounce || !alias.options.deliver_locally;
            let is_lost =
                kind != ArrivingKind::Alias && self.alias_at(&address).is_some_and(|alias| is_taken(alias));
            let text = address.to_string();
            if !is_lost && !found.iter().any(|other: &ArrivingAddress| other.address == text) {
                found.push(ArrivingAddress {
                    address: text,
                    kind,
                    may_send: may_submit && self.may_send_as(account.id, &address),
                    other_domains: entry.domain_aliases.iter().map(ToString::to_string).collect(),
                });
            }
        };
        for node in &nodes {
            match *node {
                Node::Account(id) => {
                    let Some(holder) = self.account(id) else { continue };
                    let kind = if id == account.id { ArrivingKind::Own } else { ArrivingKind::Group };
                    for own in holder.addresses.iter().filter(|own| own.enabled) {
                        add(holder.domain, &own.local, kind);
                    }
                }
                Node::Alias(id) => {
                    let Some(alias) = self.alias(id) else { continue };
                    add(Some(alias.domain), &alias.local, ArrivingKind::Alias);
                }
            }
        }
        let customer = self.customer_of_account(account.id);
        let domains = customer.into_iter().flat_map(|customer| self.domains_of_customer(customer));
        for entry in domains.filter_map(|id| self.domains.get(&id)) {
            let catcher = entry.record.catch_all.map(|catch_all| match catch_all {
                CatchAll::Account(id) => Node::Account(id),
                CatchAll::Alias(id) => Node::Alias(id),
            });
            if catcher.is_some_and(|catcher| nodes.contains(&catcher)) {
                found.push(ArrivingAddress {
                    address: format!("*@{}", entry.record.name),
                    kind: ArrivingKind::CatchAll,
                    may_send: false,
                    other_domains: entry.domain_aliases.iter().map(ToString::to_string).collect(),
                });
            }
        }
        (found, is_truncated)
    }

    /// The account and the aliases and groups that lead to it, nearest first, and whether there are more.
    fn lists_reaching(&self, account: &Account) -> (Vec<Node>, bool) {
        let mut nodes = vec![Node::Account(account.id)];
        let entry = account.domain.and_then(|id| self.domains.get(&id));
        let mut aliases = entry.into_iter().flat_map(|entry| entry.aliases.iter());
        let examined = aliases.by_ref().take(EXAMINED_MAX).filter_map(|id| self.peek_alias(*id));
        let for_all = examined
            .filter(|alias| alias.options.everyone && !alias.options.bounce && account.counts_as_everyone());
        nodes.extend(for_all.take(LISTS_MAX).map(|alias| Node::Alias(alias.id)));
        let is_truncated = aliases.next().is_some();
        for position in 0..=LISTS_MAX {
            let Some(node) = nodes.get(position).copied() else { break };
            let referrers = match node {
                Node::Account(id) => self.referrers.get(&id),
                Node::Alias(id) => self.alias_referrers.get(&id),
            };
            for referrer in
                referrers.into_iter().flatten().filter(|referrer| self.passes_on(**referrer, node))
            {
                if nodes.len() > LISTS_MAX {
                    return (nodes, true);
                }
                if !nodes.contains(&referrer.node()) {
                    nodes.push(referrer.node());
                }
            }
        }
        (nodes, is_truncated)
    }

    /// Whether a record that names `node` is an alias or a group that is in effect.
    fn passes_on(&self, referrer: Referrer, node: Node) -> bool {
        match referrer {
            Referrer::Alias(id) => self.alias(id).is_some_and(|alias| !alias.options.bounce),
            Referrer::Account(id) => self.account(id).is_some_and(|group| {
                let mut members = group.group.iter().flat_map(|group| &group.members);
                group.services.group && members.any(|member| member.target() == Some(node))
            }),
            Referrer::UserRules(_) | Referrer::Redirects(_) => false,
        }
    }
}
