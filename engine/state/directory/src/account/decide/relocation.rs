//! Decides the renaming of a domain, and the move of an account to another domain.
//!
//! Both keep every ID and username, so no mail is touched, and both leave the old addresses in
//! service: the old name becomes a domain alias, and an account's old addresses become aliases.

use crate::account::send_as::{Grant, SenderPattern};
use crate::command::Reply;
use crate::decide::{Draft, at};
use crate::model::{
    Account, AccountAddress, Alias, AliasOptions, CatchAll, Destination, HostedDomain, Role, is_default_name,
};
use crate::refusal::Refusal;
use crate::resolve::Overlay;
use crate::store::indexes::{DomainEntry, Usage};
use crate::store::table::{Lifetime, Owner};
use crate::store::tables::{Record, RecordName};
use estafette_types::{AccountId, Address, Domain, DomainId, LocalPart};

/// The most former names that a domain remembers.
const FORMER_NAMES_MAX: usize = 16;

impl Draft<'_> {
    pub(crate) fn rename_domain(&mut self, id: DomainId, name: &Domain) -> Result<Reply, Refusal> {
        let directory = self.directory;
        let entry = directory.need_domain(id)?;
        let old = &entry.record.name;
        // The old server knows the addresses only under the present name.
        if entry.record.state == crate::DomainState::Migrating {
            return Err(crate::MigrationRefusal::Migrating.into());
        }
        if entry.domain_aliases.contains(name) {
            self.remove(RecordName::DomainAlias(name.clone()));
        } else {
            self.check_new_name(name)?;
            // Destinations in this domain become local, and may now form a loop.
            let overlay = Overlay { domain_alias: Some((name, id)), ..Overlay::saving(directory) };
            directory.nodes_naming(name).into_iter().try_for_each(|node| overlay.check_loop(node))?;
        }
        if let Some(of) = entry.record.parent {
            let parent = directory.need_domain(of)?.record.name.as_str();
            if !name.as_str().strip_suffix(parent).is_some_and(|rest| rest.ends_with('.')) {
                return Err(Refusal::NotSubdomain { name: name.to_string(), parent: parent.to_owned() });
            }
        }
        let mut domain = HostedDomain::clone(&entry.record);
        if domain.claimed_name().is_some() {
            domain.ownership = Some(crate::Ownership::Claimed { name: None });
        }
        self.put_renamed(domain, name);
        self.put(Record::DomainAlias(old.clone(), id));
        Ok(Reply::Done)
    }

    /// Writes a domain under a name that is free, together with the grants for its addresses.
    pub(crate) fn put_renamed(&mut self, domain: HostedDomain, name: &Domain) {
        let directory = self.directory;
        let id = domain.id;
        let old = &domain.name.clone();
        self.audit.changed("name", Some(old), Some(name));
        let mut former_names = domain.former_names.clone();
        former_names.retain(|(former, _)| former != name);
        former_names.push((old.clone(), self.time_ms));
        former_names.drain(..former_names.len().saturating_sub(FORMER_NAMES_MAX));
        self.put(HostedDomain { name: name.clone(), former_names, mx_elsewhere_ms: None, ..domain });
        // Send-as grants are stored under the domain's own name.
        let is_old = |(pattern, grant): (&SenderPattern, &Grant)| {
            grant.domain == Some(id) && pattern.domain() == Some(old)
        };
        let mut holders: Vec<_> =
            directory.send_as.iter().filter(|(_, all)| all.iter().any(is_old)).collect();
        holders.sort_unstable_by_key(|(account, _)| **account);
        for (account, all) in holders {
            let (renamed, others): (Vec<_>, Vec<_>) = all.iter().partition(|grant| is_old(*grant));
            let others = others.into_iter().map(|(pattern, bound)| (pattern.clone(), bound.clone()));
            let renamed =
                renamed.into_iter().map(|(pattern, bound)| (pattern.folded(Some(name)), bound.clone()));
            let grants = others.chain(renamed).collect();
            self.put(Record::SendAs(*account, grants));
        }
    }

    pub(crate) fn move_account(
        &mut self,
        id: AccountId,
        domain: DomainId,
        local: &LocalPart,
    ) -> Result<Reply, Refusal> {
        let directory = self.directory;
        let (old, from) = directory.need_mailbox(id)?;
        let to = directory.need_domain(domain)?;
        if from.record.id == domain {
            return Err(Refusal::InvalidText { field: "address".to_owned() });
        }
        crate::lists::check_literal(local)?;
        self.check_free(to, local)?;
        self.check_may_leave(old, &from.record)?;
        let customer = from.record.customer;
        if let Some(led) = directory.customer_entries(customer).find(|entry| entry.record.administrator == id)
        {
            return Err(Refusal::AdministratorNeeded { domain: led.record.name.to_string() });
        }
        let mut account = self.edit(id)?;
        account.domain = Some(domain);
        account.addresses = vec![AccountAddress { local: local.clone(), enabled: true }];
        // Nobody has seen a preview of what the rules there would delete in this account.
        if directory.changes_retention(from.record.id, domain) {
            account.retention_since_ms = Some(self.time_ms);
        }
        // The role would give it the new domain.
        if account.role == Role::DomainAdministrator {
            account.role = Role::Owner;
        }
        if directory.is_suspended(domain) {
            directory.need_operator(|other| other.id != id)?;
        }
        let leaves_plan = to.record.customer != customer;
        if leaves_plan {
            directory.check_archives(&[id].into(), None)?;
            self.check_growth(domain, Usage::default(), Usage::of_account(&account))?;
        }
        self.check_account_loop(&account)?;
        let primary = old.addresses.first().map(|address| &address.local);
        self.audit.changed(
            "address",
            primary.map(|local| at(local, &from.record)),
            Some(at(local, &to.record)),
        );
        self.put(account);
        let alias =
            self.leave_aliases(old, from, &Address { local: local.clone(), domain: to.record.name.clone() })?;
        // A catch-all can name only an account of its own plan.
        for entry in directory.customer_entries(customer).filter(|_| leaves_plan) {
            if entry.record.catch_all == Some(CatchAll::Account(id)) {
                let catch_all = alias.filter(|_| entry.record.id == from.record.id);
                if catch_all.is_none() {
                    self.audit.changed("catch-all of", Some(&entry.record.name), None);
                }
                self.put(HostedDomain { catch_all, ..HostedDomain::clone(&entry.record) });
            }
        }
        if leaves_plan {
            self.leave_customer(id, from);
        }
        self.move_grants(id, domain, leaves_plan);
        self.remove_owned(Owner::Account(id), |lifetime, _| lifetime == Lifetime::UntilMove);
        self.keep_here(id, &to.record);
        let mut rules = self.user_rules(id);
        let bcc = primary.and_then(|primary| rules.bcc.remove(&primary.folded()));
        rules.bcc = bcc.map(|to| (local.folded(), to)).into_iter().collect();
        self.put_user_rules(id, rules)
    }

    /// Ends the grants and the appointments that an account has at the customer of `from`.
    fn leave_customer(&mut self, id: AccountId, from: &DomainEntry) {
        let directory = self.directory;
        let is_left = |domain: DomainId| {
            let deleted = || directory.deleted_domain(domain).map(|deleted| deleted.domain.customer);
            directory.customer_of_domain(domain).or_else(deleted) == Some(from.record.customer)
        };
        if let Some(mut grants) = directory.send_as.get(&id).cloned() {
            grants.retain(|_, grant| !grant.domain.is_some_and(is_left));
            match grants.is_empty() {
                true => self.remove(RecordName::SendAs(id)),
                false => self.put(Record::SendAs(id, grants)),
            }
        }
        for domain in directory.domains_naming(id).filter(|domain| is_left(*domain)) {
            let mut access = self.domain_access(domain);
            access.delegates.remove(&id);
            // A program that lacks this format keeps the assignment, and all replicas must agree.
            if directory.format() >= crate::FORMAT_COLD_TIER {
                access.administrators.remove(&id);
            }
            self.put_domain_access(domain, access);
        }
    }

    /// The destinations of the alias that replaces an address, such that its Bcc list stays in effect.
    /// The list of the primary address moves to the `new` one, and applies only to mail for that address.
    fn destinations_left(&self, account: &Account, local: &LocalPart, new: &Address) -> Vec<Destination> {
        let bcc = self.directory.user_rules(account.id).and_then(|rules| rules.bcc.get(&local.folded()));
        if bcc.is_some() && account.addresses.first().is_some_and(|primary| primary.local == *local) {
            return vec![Destination::Address(new.clone())];
        }
        let directory = self.directory;
        let is_in_effect =
            |to: &&Destination| directory.may_forward_to(account, to) && !directory.is_paused(account, to);
        let allowed = bcc.into_iter().flatten().filter(is_in_effect);
        [Destination::Account(account.id)].into_iter().chain(allowed.cloned()).collect()
    }

    /// Turns the enabled addresses of an account that leaves a domain into aliases. Returns the first.
    fn leave_aliases(
        &mut self,
        account: &Account,
        from: &DomainEntry,
        new: &Address,
    ) -> Result<Option<CatchAll>, Refusal> {
        let domain = from.record.id;
        let mut first = None;
        let mut added = Usage::default();
        for AccountAddress { local, enabled } in &account.addresses {
            let mut alias = match self.directory.holder_in(from, local).alias {
                Some(id) => Alias::clone(self.directory.need_alias(id)?),
                None if *enabled => {
                    added.aliases += u64::from(!is_default_name(local));
                    let id = self.next_alias()?;
                    let local = local.clone();
                    let options = AliasOptions::default();
                    Alias { id, domain, local, destinations: Vec::new(), options, created_ms: self.time_ms }
                }
                None => {
                    if is_default_name(local) {
                        self.put_default_alias(domain, local.clone(), from.record.administrator)?;
                    }
                    continue;
                }
            };
            alias.options.deliver_locally = false;
            for to in self.destinations_left(account, local, new).into_iter().filter(|_| *enabled) {
                if !alias.destinations.contains(&to) {
                    alias.destinations.push(to);
                }
            }
            first = first.or(enabled.then_some(CatchAll::Alias(alias.id)));
            self.put(alias);
        }
        self.check_growth(domain, Usage::default(), added)?;
        Ok(first)
    }
}
