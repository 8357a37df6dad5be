//! Restores deleted accounts and domains, and those that the restore `run` has staged from a backup.
//!
//! The world has moved on meanwhile, so names and plan limits are checked as for new objects, and
//! destinations that no longer exist are taken out. A restore from a backup has checked the plan itself.

use crate::command::Reply;
use crate::customer::Customer;
use crate::decide::{Draft, at};
use crate::hosting::{DeletedAccount, Place, Reference, in_account, in_alias, in_user_rules};
use crate::model::{Alias, AliasId, AliasOptions, CatchAll, DEFAULT_ADDRESSES, HostedDomain, PlanId, Prefix};
use crate::refusal::Refusal;
use crate::store::image::Image;
use crate::store::indexes::{DomainEntry, Usage};
use crate::store::references::{References, Without};
use crate::store::table::Owner;
use crate::store::tables::{Directory, Record, RecordName};
use estafette_types::{AccountId, Domain, DomainId, LocalPart};
use std::collections::BTreeSet;

pub(crate) fn records(image: &Image) -> Result<Vec<Record>, Refusal> {
    image.records().ok_or_else(|| Refusal::InvalidText { field: "records".to_owned() })
}

impl Directory {
    /// The name and the domain aliases with which a deleted domain would return.
    pub fn names_of_deleted(&self, domain: &HostedDomain) -> Vec<Domain> {
        let set_aside = self.deleted_domain(domain.id).and_then(|deleted| deleted.set_aside.records());
        let aliases = set_aside.into_iter().flatten().filter_map(|record| match record {
            Record::DomainAlias(name, _) => Some(name),
            _ => None,
        });
        std::iter::once(domain.name.clone()).chain(aliases).collect()
    }

    /// The alias that the deletion of an account has made for one of its default addresses.
    pub(crate) fn stand_in(&self, id: AccountId, entry: &DomainEntry, local: &LocalPart) -> Option<AliasId> {
        let alias = self.alias(self.holder_in(entry, local).alias?)?;
        let is_unchanged = alias.is_default()
            && alias.created_ms == self.tombstones.get(&Owner::Account(id))?.deleted_ms
            && alias.options == AliasOptions::default()
            && entry.record.catch_all != Some(CatchAll::Alias(alias.id));
        is_unchanged.then_some(alias.id)
    }
}

impl Draft<'_> {
    pub(crate) fn restore_account(&mut self, id: AccountId, run: Option<u64>) -> Result<Reply, Refusal> {
        let directory = self.directory;
        let deleted = directory.deleted_account(id).filter(|one| one.note.staged_by == run);
        let deleted = deleted.ok_or(Refusal::UnknownAccount)?;
        let account = &deleted.account;
        self.audit.object = account.username.to_string();
        if directory.account_named(&account.username).is_some() {
            return Err(Refusal::NameTaken { name: account.username.to_string() });
        }
        if let Some(domain) = account.domain {
            let entry = directory.need_domain(domain)?;
            for address in &account.addresses {
                match directory.stand_in(id, entry, &address.local) {
                    Some(alias) => self.remove(RecordName::Alias(alias)),
                    None => self.check_free(entry, &address.local)?,
                }
                self.audit.set("address", at(&address.local, &entry.record));
            }
            if run.is_none() {
                self.check_growth(domain, Usage::default(), Usage::of_account(account))?;
            }
        }
        let waiting = self.put_back(deleted, &|other| other != id && directory.account(other).is_none())?;
        self.put_references(waiting);
        Ok(Reply::Account { id, username: account.username.clone() })
    }

    /// Writes an account without its absent destinations, and returns those.
    fn put_back(
        &mut self,
        deleted: &DeletedAccount,
        is_absent: &impl Fn(AccountId) -> bool,
    ) -> Result<Vec<(AccountId, Reference)>, Refusal> {
        let account = &deleted.account;
        self.audit.deleted_or_restored.push(account.id);
        let mut restored = account.clone();
        restored.translate(&Without(is_absent));
        self.put(restored);
        self.put_without(records(&deleted.set_aside)?, is_absent);
        self.remove(RecordName::DeletedAccount(account.id));
        self.close_tombstone(Owner::Account(account.id), deleted.note.staged_by.is_some());
        let mut rules = self.user_rules(account.id);
        let mut waiting = in_user_rules(account.id, &rules, is_absent);
        if !waiting.is_empty() {
            rules.translate(&Without(is_absent));
            self.put_user_rules(account.id, rules)?;
        }
        waiting.extend(in_account(account, is_absent));
        Ok(waiting)
    }

    /// Writes records without their references to absent accounts.
    fn put_without(&mut self, records: Vec<Record>, is_absent: &dyn Fn(AccountId) -> bool) {
        let records = records.into_iter().filter_map(|record| record.translated(&Without(is_absent)));
        records.for_each(|record| self.put(record));
    }

    /// Names an existing owner in the audit entry.
    pub(crate) fn name_in_audit(&mut self, owner: Owner) -> Result<(), Refusal> {
        let directory = self.directory;
        (self.audit.object, self.audit.account) = match owner {
            Owner::Customer(id) => (directory.need_customer(id)?.name.clone(), None),
            Owner::Domain(id) => (directory.need_domain(id)?.record.name.to_string(), None),
            Owner::Account(id) => (directory.need_mailbox(id)?.0.username.to_string(), Some(id)),
        };
        Ok(())
    }

    pub(crate) fn restore_domain(
        &mut self,
        id: DomainId,
        plan: Option<PlanId>,
        run: Option<u64>,
    ) -> Result<Reply, Refusal> {
        let directory = self.directory;
        let deleted = directory.deleted_domain(id).filter(|one| one.note.staged_by == run);
        let deleted = deleted.ok_or(Refusal::UnknownDomain)?;
        let accounts = directory.deleted_accounts_of(id).filter(|one| one.with_domain);
        let accounts: Vec<&DeletedAccount> = accounts.map(AsRef::as_ref).collect();
        let set_aside = records(&deleted.set_aside)?;
        let own: BTreeSet<AccountId> = accounts.iter().map(|one| one.account.id).collect();
        let is_absent = |id: AccountId| !own.contains(&id) && directory.account(id).is_none();
        let mut domain = deleted.domain.clone();
        let customer = match plan {
            Some(plan) => self.change_domain_plan(&domain, plan)?,
            None => directory.need_customer(domain.customer)?.clone(),
        };
        domain.administrator = self.restored_administrator(&domain, &own)?;
        directory.need_plan(&customer)?;
        self.check_room(run.is_none().then_some(&customer), &domain, &set_aside, &accounts)?;
        let mut waiting = Vec::new();
        let mut aliases = Vec::new();
        let mut others = Vec::new();
        for record in set_aside {
            let Record::Alias(_, mut alias) = record else {
                others.push(record);
                continue;
            };
            waiting.extend(in_alias(&alias, &is_absent));
            if alias.translate_destinations(&Without(&is_absent), domain.administrator) {
                aliases.push(alias);
            }
        }
        domain.catch_all = domain.catch_all.filter(|to| match *to {
            CatchAll::Account(account) if is_absent(account) => {
                waiting
                    .push((account, Reference::new(account, Place::CatchAll { domain: id, to: *to }, None)));
                false
            }
            CatchAll::Account(to) => {
                own.contains(&to) || directory.customer_of_account(to) == Some(customer.id)
            }
            CatchAll::Alias(id) => aliases.iter().any(|alias: &Alias| alias.id == id),
        });
        self.audit.object = domain.name.to_string();
        self.audit.set("accounts", accounts.len());
        self.take_prefix(&domain)?;
        self.put(domain.clone());
        self.close_tombstone(Owner::Domain(id), run.is_some());
        self.add_default_aliases(&domain, &accounts, &aliases)?;
        self.remove(RecordName::DeletedDomain(id));
        self.put_without(others, &is_absent);
        for account in accounts {
            waiting.extend(self.put_back(account, &is_absent)?);
        }
        aliases.into_iter().for_each(|alias| self.put(alias));
        self.put_references(waiting);
        Ok(Reply::Done)
    }

    /// Creates the default addresses that belonged to an account which does not return with its domain.
    fn add_default_aliases(
        &mut self,
        domain: &HostedDomain,
        accounts: &[&DeletedAccount],
        aliases: &[Alias],
    ) -> Result<(), Refusal> {
        let addresses = accounts.iter().flat_map(|one| &one.account.addresses).map(|address| &address.local);
        let held: BTreeSet<String> =
            addresses.chain(aliases.iter().map(|one| &one.local)).map(LocalPart::folded).collect();
        let missing = DEFAULT_ADDRESSES.into_iter().filter(|name| !held.contains(*name));
        missing
            .flat_map(LocalPart::parse)
            .try_for_each(|name| self.put_default_alias(domain.id, name, domain.administrator))
    }

    /// The administrator of a deleted domain, or a successor if it was deleted or has left the customer.
    fn restored_administrator(
        &self,
        domain: &HostedDomain,
        own: &BTreeSet<AccountId>,
    ) -> Result<AccountId, Refusal> {
        let directory = self.directory;
        let former = domain.administrator;
        let parent = domain.parent.map(|id| directory.need_domain(id)).transpose()?;
        if own.contains(&former) || directory.customer_of_account(former) == Some(domain.customer) {
            return Ok(former);
        }
        let successor = parent
            .map(|parent| parent.record.administrator)
            .or(directory.customer_administrator(domain.customer));
        successor.or(own.first().copied()).ok_or(Refusal::UnknownAccount)
    }

    /// Checks that the names of a deleted domain are free, and that `customer` has room for it.
    fn check_room(
        &self,
        customer: Option<&Customer>,
        domain: &HostedDomain,
        set_aside: &[Record],
        accounts: &[&DeletedAccount],
    ) -> Result<(), Refusal> {
        let directory = self.directory;
        let mut names = vec![&domain.name];
        let mut asked = accounts
            .iter()
            .fold(Usage::of_domain(domain), |sum, one| sum.plus(Usage::of_account(&one.account)));
        for record in set_aside {
            match record {
                Record::DomainAlias(name, _) => names.push(name),
                Record::Alias(_, alias) => asked = asked.plus(Usage::of_alias(alias)),
                _ => {}
            }
        }
        if let Some(name) = names.into_iter().find(|name| directory.is_local_domain(name)) {
            return Err(Refusal::NameTaken { name: name.to_string() });
        }
        let administrator =
            accounts.iter().map(|one| &one.account).find(|one| one.id == domain.administrator);
        customer.map_or(Ok(()), |customer| self.check_room_for_domain(customer, asked, administrator))
    }

    fn take_prefix(&mut self, domain: &HostedDomain) -> Result<(), Refusal> {
        let prefix = self.directory.prefixes.get(&domain.prefix).ok_or(Refusal::InvalidPrefix)?;
        if prefix.domain.is_some() {
            return Err(Refusal::PrefixTaken { prefix: domain.prefix.clone() });
        }
        self.put(Prefix { domain: Some(domain.id), ..prefix.clone() });
        Ok(())
    }
}
