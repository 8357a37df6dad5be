//! Keeps destinations and former names true when names appear, move or end.
//!
//! The work is derived from a command's pending writes, so no command can bypass it. It is found
//! without the write lock, and done after the writes, because it reads their result.

use super::names::{FormerName, LocalName, fingerprint};
use crate::FORMAT_V0_2;
use crate::decide::Write;
use crate::error::Error;
use crate::model::{Account, AliasId, Destination};
use crate::resolve::Node;
use crate::store::indexes::{Referrer, destinations_of};
use crate::store::rows::Rows;
use crate::store::tables::{Directory, Record, RecordName};
use estafette_types::{AccountId, CustomerId, Domain, DomainId};
use std::collections::{BTreeMap, BTreeSet};

/// The consequences of a command for destinations and former names.
#[derive(Default)]
pub(crate) struct NameChanges {
    /// The accounts and aliases whose destinations may need another form.
    lists: BTreeSet<Node>,
    /// The names that gain or lose a holder, each with its record in case it is free then.
    names: BTreeMap<LocalName, FormerName>,
    /// The other names of the accounts that gain or lose one. Text can be unbound although it has a
    /// holder, as after a change of the detail separator. It is bound before a rename breaks it.
    kept_names: BTreeSet<LocalName>,
}

fn local_names(account: &Account) -> BTreeSet<LocalName> {
    account.addresses.iter().filter_map(|address| Some((account.domain?, address.local.folded()))).collect()
}

fn nodes(referrers: Option<&BTreeSet<Referrer>>) -> impl Iterator<Item = Node> {
    referrers.into_iter().flatten().map(|referrer| referrer.node())
}

impl Directory {
    /// Examines the pending writes of a command.
    pub(crate) fn name_changes(&self, writes: &[Write]) -> NameChanges {
        let mut found = NameChanges::default();
        let mut deleted = BTreeSet::new();
        for write in writes {
            match write {
                Write::Put(Record::Account(_, account)) => self.account_written(account, &mut found),
                Write::Put(Record::UserRules(id, _) | Record::Redirects(id, _)) => {
                    found.lists.extend([Node::Account(*id)])
                }
                Write::Put(Record::Alias(id, alias)) => {
                    found
                        .lists
                        .extend(self.names_hosted(alias.destinations.iter()).then_some(Node::Alias(*id)));
                    if self.alias(*id).is_none() {
                        found.lists.extend(nodes(self.alias_referrers.get(id)));
                        found.names.insert((alias.domain, alias.local.folded()), FormerName::default());
                    }
                }
                Write::Put(Record::Domain(_, domain)) if !self.is_local_domain(&domain.name) => {
                    found.lists.extend(self.unbound_lists(&domain.name, Some(domain.customer)));
                }
                Write::Put(Record::DomainAlias(name, id)) => {
                    found.lists.extend(self.unbound_lists(name, self.customer_of_domain(*id)));
                }
                Write::Remove(RecordName::Account(id)) => {
                    found.names.extend(
                        self.peek_account(*id)
                            .iter()
                            .flat_map(local_names)
                            .map(|name| (name, FormerName::default())),
                    );
                }
                Write::Remove(RecordName::Alias(id)) => {
                    let owner = self.disposable(*id).map(|record| record.owner);
                    let Some(old) = self.peek_alias(*id) else { continue };
                    let alias = owner.is_none().then(|| (*id, fingerprint(&old)));
                    found
                        .names
                        .insert((old.domain, old.local.folded()), FormerName { owner, alias, time_ms: 0 });
                }
                Write::Remove(RecordName::Domain(id)) => deleted.extend([*id]),
                _ => {}
            }
        }
        // The names of a whole domain come and go together.
        found.names.retain(|(domain, _), _| self.domains.contains_key(domain) && !deleted.contains(domain));
        if self.format() >= FORMAT_V0_2 {
            for (domain, local) in found.names.keys().chain(&found.kept_names) {
                self.add_lists_with_text(*domain, local, &mut found.lists);
            }
            return found;
        }
        // Version 0.1.0 also binds any other text in these domains, and all replicas must write alike.
        let domains: BTreeSet<DomainId> = found.names.keys().map(|(domain, _)| *domain).collect();
        for entry in domains.iter().filter_map(|id| self.domains.get(id)) {
            for name in entry.domain_aliases.iter().chain([&entry.record.name]) {
                found.lists.extend(self.unbound_lists(name, Some(entry.record.customer)));
            }
        }
        found
    }

    /// Adds the lists of a domain's customer that have one of its names as text.
    fn add_lists_with_text(&self, domain: DomainId, folded: &str, lists: &mut BTreeSet<Node>) {
        let customer = self.customer_of_domain(domain);
        for by in self.candidates_for_name(domain, folded) {
            if !lists.contains(&by.node())
                && self.customer_of_node(by.node()) == customer
                && self.has_as_text(by, domain, folded)
            {
                lists.insert(by.node());
            }
        }
    }

    fn account_written(&self, account: &Account, found: &mut NameChanges) {
        let old = self.peek_account(account.id);
        let before = old.as_ref().map(local_names).unwrap_or_default();
        let after = local_names(account);
        found
            .names
            .extend(before.symmetric_difference(&after).map(|name| (name.clone(), FormerName::default())));
        if before != after {
            found.kept_names.extend(before.intersection(&after).cloned());
        }
        for alias in after.difference(&before).filter_map(|(domain, local)| self.holder(*domain, local).alias)
        {
            found.lists.extend(nodes(self.alias_referrers.get(&alias)));
        }
        if old.as_ref().is_some_and(|old| old.domain == account.domain) {
            return;
        }
        let rules = self.user_rules(account.id).into_iter().flat_map(|rules| rules.destinations());
        let rules = rules.chain(self.listed_by(Referrer::Redirects(account.id)));
        found.lists.extend(
            self.names_hosted(destinations_of(account).chain(rules)).then_some(Node::Account(account.id)),
        );
        found.lists.extend(nodes(self.referrers.get(&account.id)));
    }

    fn names_hosted<'a>(&self, mut list: impl Iterator<Item = &'a Destination>) -> bool {
        list.any(|to| self.customer_of_destination(to).is_some())
    }

    /// The lists of a customer that have an address in the domain `name` as text.
    fn unbound_lists(&self, name: &Domain, customer: Option<CustomerId>) -> Vec<Node> {
        nodes(self.domain_referrers.get(name))
            .filter(|node| self.customer_of_node(*node) == customer)
            .collect()
    }

    /// Does the work that [`Directory::name_changes`] has found.
    pub(crate) fn follow_names(
        &mut self,
        changes: NameChanges,
        time_ms: u64,
        rows: &mut impl Rows,
    ) -> Result<(), Error> {
        for node in changes.lists {
            let Some(customer) = self.customer_of_node(node) else { continue };
            let records = match node {
                Node::Account(id) => self.rebound_account(customer, id),
                Node::Alias(id) => Vec::from_iter(self.rebound_alias(customer, id)),
            };
            records.into_iter().try_for_each(|record| self.put(record, rows))?;
        }
        for (name, former) in changes.names {
            self.update_former_name(name, FormerName { time_ms, ..former }, rows)?;
        }
        Ok(())
    }

    /// Gives destinations their [`Directory::stored_form`], and returns whether one has changed.
    fn rebind<'a>(&self, customer: CustomerId, list: impl Iterator<Item = &'a mut Destination>) -> bool {
        let mut changed = false;
        for to in list {
            let new = self.stored_form(customer, to);
            changed |= new != *to;
            *to = new;
        }
        changed
    }

    fn rebound_alias(&self, customer: CustomerId, id: AliasId) -> Option<Record> {
        let mut alias = self.peek_alias(id)?;
        self.rebind(customer, alias.destinations.iter_mut()).then(|| Record::from(alias))
    }

    fn rebound_account(&self, customer: CustomerId, id: AccountId) -> Vec<Record> {
        let mut records = Vec::new();
        if let Some(mut account) = self.peek_account(id) {
            let members = account.group.iter_mut().flat_map(|group| &mut group.members);
            let forwards = account.forwarding.iter_mut().flat_map(|forward| &mut forward.to);
            if self.rebind(customer, members.chain(forwards)) {
                records.push(Record::from(account));
            }
        }
        // A delegate's destinations are revoked by comparison, so they must keep the same form.
        if let Some(mut set) = self.delegated.get(&id).filter(|_| !records.is_empty()).cloned() {
            set.forwards = set.forwards.iter().map(|to| self.stored_form(customer, to)).collect();
            records.push(Record::Delegated(id, set));
        }
        if let Some(mut rules) = self.user_rules(id).cloned() {
            let forwards = rules.responders.values_mut().filter_map(|rule| rule.forward_to.as_mut());
            if self.rebind(customer, rules.bcc.values_mut().flatten().chain(forwards)) {
                records.push(Record::UserRules(id, rules));
            }
        }
        if let Some(mut redirects) = self.redirects.get(&id).cloned()
            && self.rebind(customer, redirects.values_mut().flatten())
        {
            records.push(Record::Redirects(id, redirects));
        }
        records
    }
}
