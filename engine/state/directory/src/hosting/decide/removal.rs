//! Deletes accounts, aliases and domains, and all references to them.
//!
//! A destination that names a deleted account by username is removed; one that names an address
//! stays. An alias without any remaining effect is deleted too. A default address falls back to the
//! domain's administrator.
//!
//! A deletion has two halves. Detaching takes the object out of the directory. Forgetting removes
//! the records that are keyed by its ID, and waits for the purge if the deletion can be undone.

use crate::command::{Removed, Reply};
use crate::decide::{Draft, at};
use crate::hosting::HostingKey;
use crate::model::{Account, Alias, AliasId, CatchAll, Destination, HostedDomain, Prefix, Settings};
use crate::policy::filter::FilterScope;
use crate::refusal::Refusal;
use crate::store::rows::{Record, RecordName};
use crate::store::tables::{DomainEntry, Referrer};
use estafette_types::{AccountId, DomainId};
use std::collections::BTreeSet;

/// The objects that are being deleted.
#[derive(Default)]
struct Deletion {
    accounts: BTreeSet<AccountId>,
    aliases: BTreeSet<AliasId>,
    domain: Option<DomainId>,
}

impl<'a> Draft<'a> {
    pub(crate) fn delete_account(&mut self, id: AccountId) -> Result<Reply, Refusal> {
        let account = self.detach_account(id)?;
        self.forget_account(id);
        Ok(Reply::Removed(self.removed(account)))
    }

    pub(crate) fn detach_account(&mut self, id: AccountId) -> Result<&'a Account, Refusal> {
        let account = self.directory.need_account(id)?;
        self.directory.need_operator(|other| other.id != id)?;
        self.audit.object = account.username.to_string();
        let mut deletion = Deletion { accounts: BTreeSet::from([id]), ..Deletion::default() };
        let Some(domain) = account.domain else {
            self.delete_all(&mut deletion)?;
            return Ok(account);
        };
        let entry = self.directory.need_domain(domain)?;
        self.check_administrators(&deletion, self.directory.root_of(&entry.record))?;
        for address in &account.addresses {
            self.audit.changed("address", Some(at(&address.local, &entry.record)), None);
        }
        self.delete_all(&mut deletion)?;
        for address in &account.addresses {
            let alias = self.directory.holder_in(entry, &address.local).alias;
            if crate::model::is_default_name(&address.local)
                && alias.is_none_or(|a| deletion.aliases.contains(&a))
            {
                self.put_default_alias(domain, address.local.clone(), entry.record.administrator)?;
            }
        }
        Ok(account)
    }

    pub(crate) fn delete_alias(&mut self, id: AliasId) -> Result<Reply, Refusal> {
        let alias = self.directory.need_alias(id)?;
        let entry = self.directory.need_domain(alias.domain)?;
        if alias.is_default() && self.directory.holder_in(entry, &alias.local).account.is_none() {
            return Err(Refusal::DefaultAddress { name: alias.local.to_string() });
        }
        self.audit.object = at(&alias.local, &entry.record);
        let words = self.words(&alias.destinations);
        self.audit.changed("destinations", Some(words), None);
        self.delete_all(&mut Deletion { aliases: BTreeSet::from([id]), ..Deletion::default() })?;
        Ok(Reply::Done)
    }

    pub(crate) fn delete_domain(&mut self, id: DomainId) -> Result<Reply, Refusal> {
        let entry = self.detach_domain(id)?;
        entry.accounts.iter().for_each(|account| self.forget_account(*account));
        self.forget_domain(id);
        let accounts = entry.accounts.iter().filter_map(|id| self.directory.account(*id));
        let mut removed: Vec<Removed> = accounts.flat_map(|account| self.removed(account)).collect();
        removed.extend(self.purge_accounts_of(id));
        Ok(Reply::Removed(removed))
    }

    pub(crate) fn detach_domain(&mut self, id: DomainId) -> Result<&'a DomainEntry, Refusal> {
        let entry = self.directory.need_domain(id)?;
        if !entry.subdomains.is_empty() {
            return Err(Refusal::HasSubdomains);
        }
        self.directory.need_operator(|account| account.domain != Some(id))?;
        let mut deletion = Deletion {
            accounts: entry.accounts.iter().copied().collect(),
            aliases: entry.aliases.iter().copied().collect(),
            domain: Some(id),
        };
        self.check_administrators(&deletion, self.directory.root_of(&entry.record))?;
        self.audit.object = entry.record.name.to_string();
        self.audit.changed("accounts", Some(entry.accounts.len()), None);
        self.audit.changed("aliases", Some(entry.aliases.len()), None);
        self.delete_all(&mut deletion)?;
        for name in &entry.domain_aliases {
            self.audit.changed("alias", Some(name), None);
            self.remove(RecordName::DomainAlias(name.clone()));
            self.forget_name(name);
        }
        self.forget_name(&entry.record.name);
        if let Some(prefix) = self.directory.prefixes.get(&entry.record.prefix) {
            self.put(Record::Prefix(Prefix { domain: None, ..prefix.clone() }));
        }
        if self.directory.settings().postmaster_domain == Some(id) {
            let settings = Settings { postmaster_domain: None, ..self.directory.settings().clone() };
            self.put(Record::Settings(settings));
        }
        self.remove(RecordName::Domain(id));
        Ok(entry)
    }

    /// Removes the records that are keyed by a domain's ID. The domain may be detached already.
    pub(crate) fn forget_domain(&mut self, id: DomainId) {
        if self.directory.filter_policy(FilterScope::Domain(id)).is_some() {
            self.remove(RecordName::Filter(FilterScope::Domain(id)));
        }
        if self.directory.domain_sending.contains_key(&id) {
            self.remove(RecordName::DomainSending(id));
        }
        self.remove(RecordName::DomainAccess(id));
        self.remove(RecordName::Hosting(HostingKey::StorageFull(id)));
        self.remove(RecordName::Hosting(HostingKey::ManagerHost(id)));
        self.remove(RecordName::Hosting(HostingKey::NoAddressBook(id)));
    }

    /// Removes the records that are keyed by an account's ID. The account may be detached already.
    pub(crate) fn forget_account(&mut self, id: AccountId) {
        if self.directory.filter_policy(FilterScope::Account(id)).is_some() {
            self.remove(RecordName::Filter(FilterScope::Account(id)));
        }
        if self.directory.credentials(id).is_some() {
            self.remove(RecordName::Credentials(id));
        }
        if self.directory.credentials.scram.contains_key(&id) {
            self.remove(RecordName::Scram(id));
        }
        self.put_delegated(id, Default::default());
        self.forget_owner(id);
        for (_, alias) in self.directory.owner.by_owner.range((id, AliasId(0))..=(id, AliasId(u64::MAX))) {
            self.forget_disposable(*alias);
        }
        if self.directory.user_rules(id).is_some() {
            self.remove(RecordName::UserRules(id));
        }
        if self.directory.access.accounts.contains_key(&id) {
            self.remove(RecordName::Permissions(id));
        }
        if self.directory.send_as.contains_key(&id) {
            self.remove(RecordName::SendAs(id));
        }
        if self.directory.account_sending.contains_key(&id) {
            self.remove(RecordName::AccountSending(id));
        }
        if self.directory.hosting.references.contains_key(&id) {
            self.remove(RecordName::Hosting(HostingKey::References(id)));
        }
    }

    /// The shards that hold an account's mail: its own, and the target of its migration.
    fn removed(&self, account: &Account) -> Vec<Removed> {
        let migration = self.directory.migration_of(account.id).map(|migration| Some(migration.to));
        let shards = [account.shard].into_iter().chain(migration);
        shards.map(|shard| Removed { account: account.id, shard }).collect()
    }

    /// Refuses if a remaining domain would lose its administrator.
    fn check_administrators(&self, deletion: &Deletion, root: DomainId) -> Result<(), Refusal> {
        let staying = self.directory.family(root).filter(|entry| Some(entry.record.id) != deletion.domain);
        let mut losing = staying.filter(|entry| deletion.accounts.contains(&entry.record.administrator));
        match losing.next() {
            Some(entry) => Err(Refusal::AdministratorNeeded { domain: entry.record.name.to_string() }),
            None => Ok(()),
        }
    }

    /// Removes references to the deleted objects, then the objects. Emptied aliases are deleted
    /// too.
    fn delete_all(&mut self, deletion: &mut Deletion) -> Result<(), Refusal> {
        let disposables = deletion.accounts.iter().flat_map(|id| self.directory.disposables_of(*id));
        deletion.aliases.extend(disposables.map(|(alias, _)| alias.id));
        let mentions: BTreeSet<Referrer> = deletion
            .accounts
            .iter()
            .filter_map(|id| self.directory.mentions.get(id))
            .flat_map(|set| set.iter().copied())
            .collect();
        for mention in mentions {
            match mention {
                Referrer::Account(id) if !deletion.accounts.contains(&id) => {
                    self.forget_in_account(id, deletion)?
                }
                Referrer::Alias(id) if !deletion.aliases.contains(&id) => {
                    self.forget_in_alias(id, deletion)?
                }
                Referrer::UserRules(id) if !deletion.accounts.contains(&id) => {
                    self.forget_in_user_rules(id, deletion)?
                }
                Referrer::Account(_) | Referrer::Alias(_) | Referrer::UserRules(_) => {}
            }
        }
        self.forget_catch_alls(deletion);
        for id in &deletion.aliases {
            self.remove(RecordName::Alias(*id));
            if self.directory.disposable(*id).is_some_and(|one| !deletion.accounts.contains(&one.owner)) {
                self.forget_disposable(*id);
            }
        }
        for id in &deletion.accounts {
            self.remove(RecordName::Account(*id));
            if self.directory.migration_of(*id).is_some() {
                self.remove(RecordName::Migration(*id));
            }
            if self.directory.imap_import(*id).is_some() {
                self.remove(RecordName::ImapImport(*id));
            }
        }
        Ok(())
    }

    fn forget_in_account(&mut self, id: AccountId, deletion: &Deletion) -> Result<(), Refusal> {
        let mut account = Account::clone(self.directory.need_account(id)?);
        account.retain_destinations(|to| stays(to, deletion));
        self.audit.changed("removed from", Some(account.username.to_string()), None);
        self.put(Record::Account(account));
        Ok(())
    }

    fn forget_in_user_rules(&mut self, id: AccountId, deletion: &Deletion) -> Result<(), Refusal> {
        let mut user_rules = self.user_rules(id);
        for bcc in user_rules.bcc.values_mut() {
            bcc.retain(|to| stays(to, deletion));
        }
        user_rules.bcc.retain(|_, bcc| !bcc.is_empty());
        for responder in user_rules.responders.values_mut() {
            responder.forward_to = responder.forward_to.take().filter(|to| stays(to, deletion));
        }
        let username = self.directory.kept_account(id).map(|account| account.username.to_string());
        self.audit.changed("removed from", username, None);
        self.put_user_rules(id, user_rules).map(drop)
    }

    fn forget_in_alias(&mut self, id: AliasId, deletion: &mut Deletion) -> Result<(), Refusal> {
        let mut alias = Alias::clone(self.directory.need_alias(id)?);
        let domain = &self.directory.need_domain(alias.domain)?.record;
        self.audit.changed("removed from", Some(at(&alias.local, domain)), None);
        if !alias.retain_destinations(|to| stays(to, deletion), domain.administrator) {
            deletion.aliases.insert(id);
            return Ok(());
        }
        self.put(Record::Alias(alias));
        Ok(())
    }

    /// Clears the catch-alls that point to a deleted object. Only related domains can have one.
    fn forget_catch_alls(&mut self, deletion: &Deletion) {
        let directory = self.directory;
        let homes = deletion.accounts.iter().filter_map(|id| directory.account(*id)?.domain);
        let homes = homes.chain(deletion.aliases.iter().filter_map(|id| Some(directory.alias(*id)?.domain)));
        let homes: BTreeSet<DomainId> = homes.collect();
        let roots: BTreeSet<DomainId> =
            homes.iter().filter_map(|id| Some(directory.root_of(directory.domain(*id)?))).collect();
        let goes = |to: CatchAll| match to {
            CatchAll::Account(id) => deletion.accounts.contains(&id),
            CatchAll::Alias(id) => deletion.aliases.contains(&id),
        };
        for entry in roots.into_iter().flat_map(|root| directory.family(root)) {
            if entry.record.catch_all.is_some_and(goes) && Some(entry.record.id) != deletion.domain {
                let domain = HostedDomain { catch_all: None, ..HostedDomain::clone(&entry.record) };
                self.audit.changed("catch-all of", Some(domain.name.to_string()), None);
                self.put(Record::Domain(domain));
            }
        }
    }
}

fn stays(destination: &Destination, deletion: &Deletion) -> bool {
    !matches!(destination, Destination::Account(id) if deletion.accounts.contains(id))
}
