//! Restores deleted accounts and domains.
//!
//! The world has moved on meanwhile, so names and plan limits are checked as for new objects, and
//! destinations that no longer exist are taken out.

use crate::command::Reply;
use crate::decide::{Draft, at};
use crate::hosting::{DeletedDomain, HostingKey, Reference, in_account, in_alias};
use crate::model::{
    Account, Alias, AliasOptions, CatchAll, Destination, HostedDomain, PlanId, PlanSource, Prefix,
};
use crate::policy::decide::limits::{check_subdomains, check_usage};
use crate::refusal::Refusal;
use crate::store::rows::{DomainAlias, Record, RecordName};
use crate::store::tables::Usage;
use estafette_types::{AccountId, DomainId};
use std::collections::BTreeSet;

fn stays(to: &Destination, is_absent: &impl Fn(AccountId) -> bool) -> bool {
    !matches!(to, Destination::Account(id) if is_absent(*id))
}

impl Draft<'_> {
    pub(crate) fn restore_account(&mut self, id: AccountId) -> Result<Reply, Refusal> {
        let directory = self.directory;
        let deleted = directory.deleted_account(id).ok_or(Refusal::UnknownAccount)?;
        let account = &deleted.account;
        self.audit.object = account.username.to_string();
        if directory.account_named(&account.username).is_some() {
            return Err(Refusal::NameTaken { name: account.username.to_string() });
        }
        if let Some(domain) = account.domain {
            let entry = directory.need_domain(domain)?;
            for address in &account.addresses {
                let holder = self.directory.holder_in(entry, &address.local);
                // The deletion itself made an alias if the account had a default address.
                let stand_in = holder.alias.and_then(|id| directory.alias(id)).filter(|alias| {
                    alias.is_default()
                        && alias.created_ms == deleted.note.time_ms
                        && alias.options == AliasOptions::default()
                        && entry.record.catch_all != Some(CatchAll::Alias(alias.id))
                });
                match stand_in {
                    Some(alias) => self.remove(RecordName::Alias(alias.id)),
                    None => self.check_free(entry, &address.local)?,
                }
                self.audit.set("address", at(&address.local, &entry.record));
            }
            self.check_growth(domain, Usage::default(), Usage::of_account(account))?;
        }
        let waiting = self.put_back(account, &|other| other != id && directory.account(other).is_none());
        self.put_references(waiting);
        Ok(Reply::Account { id, username: account.username.clone() })
    }

    /// Writes an account without its absent destinations, and returns those.
    fn put_back(
        &mut self,
        account: &Account,
        is_absent: &impl Fn(AccountId) -> bool,
    ) -> Vec<(AccountId, Reference)> {
        self.audit.deleted_or_restored.push(account.id);
        let mut restored = account.clone();
        restored.retain_destinations(|to| stays(to, is_absent));
        self.put(Record::Account(restored));
        self.remove(RecordName::Hosting(HostingKey::DeletedAccount(account.id)));
        in_account(account, is_absent)
    }

    pub(crate) fn restore_domain(&mut self, id: DomainId, plan: Option<PlanId>) -> Result<Reply, Refusal> {
        let directory = self.directory;
        let deleted = directory.deleted_domain(id).ok_or(Refusal::UnknownDomain)?;
        let accounts = directory.deleted_accounts_of(id).filter(|one| one.with_domain);
        let accounts: Vec<&Account> = accounts.map(|one| &one.account).collect();
        let own: BTreeSet<AccountId> = accounts.iter().map(|account| account.id).collect();
        let is_absent = |id: AccountId| !own.contains(&id) && directory.account(id).is_none();
        let mut domain = deleted.domain.clone();
        if let Some(plan) = plan {
            let PlanSource::Plan(_) = domain.plan_source else { return Err(Refusal::SubdomainPlan) };
            domain.plan_source = PlanSource::Plan(plan);
        }
        self.check_room(&domain, deleted, &accounts)?;
        if is_absent(domain.administrator) {
            domain.administrator = match domain.plan_source {
                PlanSource::Subdomain { of } => directory.need_domain(of)?.record.administrator,
                PlanSource::Plan(_) => *own.first().ok_or(Refusal::UnknownAccount)?,
            };
        }
        let mut waiting = Vec::new();
        let mut aliases = Vec::new();
        for alias in &deleted.aliases {
            waiting.extend(in_alias(alias, &is_absent));
            let mut alias = alias.clone();
            if alias.retain_destinations(|to| stays(to, &is_absent), domain.administrator) {
                aliases.push(alias);
            }
        }
        domain.catch_all = domain.catch_all.filter(|to| match *to {
            CatchAll::Account(account) if is_absent(account) => {
                waiting.push((account, Reference::CatchAll { domain: id, to: *to }));
                false
            }
            CatchAll::Account(_) => true,
            CatchAll::Alias(id) => aliases.iter().any(|alias: &Alias| alias.id == id),
        });
        self.audit.object = domain.name.to_string();
        self.audit.set("accounts", accounts.len());
        self.take_prefix(&domain)?;
        self.put(Record::Domain(domain));
        self.remove(RecordName::Hosting(HostingKey::DeletedDomain(id)));
        for name in &deleted.domain_aliases {
            self.put(Record::DomainAlias(DomainAlias { name: name.clone(), domain: id }));
        }
        deleted.dkim.iter().for_each(|keys| self.put(Record::Dkim(keys.clone())));
        for account in accounts {
            waiting.extend(self.put_back(account, &is_absent));
        }
        aliases.into_iter().for_each(|alias| self.put(Record::Alias(alias)));
        self.put_references(waiting);
        Ok(Reply::Done)
    }

    /// Checks that the names of a deleted domain are free, and that its plan has room for it.
    fn check_room(
        &self,
        domain: &HostedDomain,
        deleted: &DeletedDomain,
        accounts: &[&Account],
    ) -> Result<(), Refusal> {
        let directory = self.directory;
        let mut names = [&domain.name].into_iter().chain(&deleted.domain_aliases);
        if let Some(name) = names.find(|name| directory.is_local_domain(name)) {
            return Err(Refusal::NameTaken { name: name.to_string() });
        }
        let (plan, total) = match domain.plan_source {
            PlanSource::Plan(plan) => (directory.plan(plan).ok_or(Refusal::UnknownPlan)?, Usage::default()),
            PlanSource::Subdomain { of } => {
                let parent = directory.need_domain(of)?;
                let plan = self.plan_of(&parent.record)?;
                check_subdomains(&plan.fields, parent.subdomains.len() as u64, 1)?;
                (plan, directory.family_usage(of))
            }
        };
        let usages = accounts.iter().map(|account| Usage::of_account(account));
        let asked =
            usages.chain(deleted.aliases.iter().map(Usage::of_alias)).fold(Usage::default(), Usage::plus);
        check_usage(&directory.limits_of(plan), total, Usage::default(), asked)
    }

    fn take_prefix(&mut self, domain: &HostedDomain) -> Result<(), Refusal> {
        let prefix = self.directory.prefixes.get(&domain.prefix).ok_or(Refusal::InvalidPrefix)?;
        if prefix.domain.is_some() {
            return Err(Refusal::PrefixTaken { prefix: domain.prefix.clone() });
        }
        self.put(Record::Prefix(Prefix { domain: Some(domain.id), ..prefix.clone() }));
        Ok(())
    }
}
