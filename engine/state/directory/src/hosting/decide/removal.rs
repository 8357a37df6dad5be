//! Deletes accounts, aliases and domains, and all references to them.
//!
//! A destination that is bound to a deleted account is removed, or goes to its successor. An alias
//! without any remaining effect is deleted too. A default address falls back to the domain's
//! administrator. A destination that is bound to a deleted alias stays, and is dead.
//!
//! A deletion has two halves. Detaching takes the object out of the directory. Purging removes its
//! remaining records, and comes later if the deletion can be undone. Each table declares its half.

use super::successor::Succession;
use crate::command::{Removed, Reply};
use crate::decide::{Draft, at};
use crate::model::{Account, Alias, AliasId, CatchAll, HostedDomain, Prefix, Settings};
use crate::refusal::Refusal;
use crate::store::indexes::{DomainEntry, Referrer};
use crate::store::references::References;
use crate::store::table::{Lifetime, Owner, Restore, Selection};
use crate::store::tables::{Record, RecordName};
use estafette_types::{AccountId, CustomerId, DomainId};
use std::collections::BTreeSet;

/// The objects that are being deleted.
#[derive(Default)]
struct Deletion {
    accounts: BTreeSet<AccountId>,
    aliases: BTreeSet<AliasId>,
    domain: Option<DomainId>,
    successor: Option<AccountId>,
}

impl<'a> Draft<'a> {
    pub(crate) fn delete_account(
        &mut self,
        id: AccountId,
        successor: Option<AccountId>,
    ) -> Result<Reply, Refusal> {
        let account = self.detach_account(id, successor)?;
        self.purge(Owner::Account(id));
        Ok(Reply::Removed(self.removed(account)))
    }

    pub(crate) fn detach_account(
        &mut self,
        id: AccountId,
        successor: Option<AccountId>,
    ) -> Result<&'a Account, Refusal> {
        let account = self.directory.need_account(id)?;
        self.directory.need_operator(|other| other.id != id)?;
        self.audit.object = account.username.to_string();
        let mut deletion = Deletion { accounts: BTreeSet::from([id]), successor, ..Deletion::default() };
        let Some(domain) = account.domain else {
            self.delete_all(&mut deletion)?;
            return Ok(account);
        };
        let entry = self.directory.need_domain(domain)?;
        self.check_administrators(&deletion, entry.record.customer)?;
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
        entry.accounts.iter().for_each(|account| self.purge(Owner::Account(*account)));
        self.purge_domain(&entry.record);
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
            successor: None,
        };
        self.check_administrators(&deletion, entry.record.customer)?;
        self.audit.object = entry.record.name.to_string();
        self.audit.changed("accounts", Some(entry.accounts.len()), None);
        self.audit.changed("aliases", Some(entry.aliases.len()), None);
        self.delete_all(&mut deletion)?;
        for name in &entry.domain_aliases {
            self.audit.changed("alias", Some(name), None);
            self.forget_srs_domain(name);
        }
        self.forget_srs_domain(&entry.record.name);
        if let Some(prefix) = self.directory.prefixes.get(&entry.record.prefix) {
            self.put(Prefix { domain: None, ..prefix.clone() });
        }
        if self.directory.settings().postmaster_domain == Some(id) {
            let settings = Settings { postmaster_domain: None, ..self.directory.settings().clone() };
            self.put(Record::Settings(settings));
        }
        // The domain's own record goes last, because it holds the indexes of the others.
        self.owned(Owner::Domain(id), is_detached).into_iter().rev().for_each(|name| self.remove(name));
        Ok(entry)
    }

    /// Removes the records that outlast the detachment of their owner.
    pub(crate) fn purge(&mut self, owner: Owner) {
        // A customer is purged without being detached first.
        if let Owner::Customer(_) = owner {
            self.put_tombstone(owner, None, Default::default());
        }
        self.remove_owned(owner, |lifetime, restore| !is_detached(lifetime, restore));
    }

    /// Removes the records of an owner from the selected tables.
    pub(crate) fn remove_owned(&mut self, owner: Owner, tables: Selection) {
        self.owned(owner, tables).into_iter().for_each(|name| self.remove(name));
    }

    fn owned(&self, owner: Owner, tables: Selection) -> Vec<RecordName> {
        let mut names = self.directory.names_of(owner, tables);
        names.retain(|name| self.directory.has_record(name));
        names
    }

    /// The shards that hold an account's mail: its own, and the target of its shard move.
    fn removed(&self, account: &Account) -> Vec<Removed> {
        let shard_move = self.directory.shard_move_of(account.id).map(|shard_move| Some(shard_move.to));
        let shards = [account.shard].into_iter().chain(shard_move);
        shards.map(|shard| Removed { account: account.id, shard }).collect()
    }

    /// Refuses if a remaining domain would lose its administrator, or the archive of its journal.
    fn check_administrators(&self, deletion: &Deletion, customer: CustomerId) -> Result<(), Refusal> {
        // All domains of an erased customer go, and they may administer each other.
        if self.directory.is_erased(Owner::Customer(customer)) {
            return Ok(());
        }
        self.directory.check_archives(&deletion.accounts, deletion.domain)?;
        let staying = self
            .directory
            .customer_entries(customer)
            .filter(|entry| Some(entry.record.id) != deletion.domain);
        let mut losing = staying.filter(|entry| deletion.accounts.contains(&entry.record.administrator));
        match losing.next() {
            Some(entry) => Err(Refusal::AdministratorNeeded { domain: entry.record.name.to_string() }),
            None => Ok(()),
        }
    }

    /// Removes references to the deleted objects, then the objects. Emptied aliases are deleted
    /// too.
    fn delete_all(&mut self, deletion: &mut Deletion) -> Result<(), Refusal> {
        self.put_tombstones(&deletion.accounts, deletion.domain);
        let disposables = deletion.accounts.iter().flat_map(|id| self.directory.disposables_of(*id));
        deletion.aliases.extend(disposables.map(|(alias, _)| alias.id));
        let referrers: BTreeSet<Referrer> = deletion
            .accounts
            .iter()
            .filter_map(|id| self.directory.referrers.get(id))
            .flat_map(|set| set.iter().copied())
            .collect();
        for referrer in referrers {
            match referrer {
                Referrer::Account(id) if !deletion.accounts.contains(&id) => {
                    self.forget_in_account(id, deletion)?
                }
                Referrer::Alias(id) if !deletion.aliases.contains(&id) => {
                    self.forget_in_alias(id, deletion)?
                }
                Referrer::UserRules(id) if !deletion.accounts.contains(&id) => {
                    self.forget_in_user_rules(id, deletion)?
                }
                Referrer::Account(_)
                | Referrer::Alias(_)
                | Referrer::UserRules(_)
                | Referrer::Redirects(_) => {}
            }
        }
        self.forget_catch_alls(deletion);
        for id in &deletion.aliases {
            // The aliases of a deleted domain go with its other records.
            if self.directory.alias(*id).map(|alias| alias.domain) != deletion.domain {
                self.remove(RecordName::Alias(*id));
                self.forget_senders(crate::resolve::Node::Alias(*id));
            }
            if self.directory.disposable(*id).is_some_and(|one| !deletion.accounts.contains(&one.owner)) {
                self.forget_disposable(*id);
            }
        }
        for id in &deletion.accounts {
            self.remove_owned(Owner::Account(*id), is_detached);
        }
        Ok(())
    }

    fn succession<'d>(&self, list: Referrer, deletion: &'d Deletion) -> Succession<'d> {
        Succession {
            deleted: &deletion.accounts,
            successor: self.directory.successor_in(list, deletion.successor),
        }
    }

    fn forget_in_account(&mut self, id: AccountId, deletion: &Deletion) -> Result<(), Refusal> {
        let mut account = Account::clone(self.directory.need_account(id)?);
        account.translate(&self.succession(Referrer::Account(id), deletion));
        self.audit.changed("removed from", Some(account.username.to_string()), None);
        self.put(account);
        Ok(())
    }

    fn forget_in_user_rules(&mut self, id: AccountId, deletion: &Deletion) -> Result<(), Refusal> {
        let mut user_rules = self.user_rules(id);
        user_rules.translate(&self.succession(Referrer::UserRules(id), deletion));
        let username = self.directory.kept_account(id).map(|account| account.username.to_string());
        self.audit.changed("removed from", username, None);
        self.put_user_rules(id, user_rules).map(drop)
    }

    fn forget_in_alias(&mut self, id: AliasId, deletion: &mut Deletion) -> Result<(), Refusal> {
        let mut alias = Alias::clone(self.directory.need_alias(id)?);
        let domain = &self.directory.need_domain(alias.domain)?.record;
        self.audit.changed("removed from", Some(at(&alias.local, domain)), None);
        if !alias
            .translate_destinations(&self.succession(Referrer::Alias(id), deletion), domain.administrator)
        {
            deletion.aliases.insert(id);
            return Ok(());
        }
        self.put(alias);
        Ok(())
    }

    /// Clears the catch-alls that point to a deleted object. Only related domains can have one.
    fn forget_catch_alls(&mut self, deletion: &Deletion) {
        let directory = self.directory;
        let homes = deletion.accounts.iter().filter_map(|id| directory.account(*id)?.domain);
        let homes = homes.chain(deletion.aliases.iter().filter_map(|id| Some(directory.alias(*id)?.domain)));
        let homes: BTreeSet<DomainId> = homes.collect();
        let customers: BTreeSet<CustomerId> =
            homes.iter().filter_map(|id| directory.customer_of_domain(*id)).collect();
        let goes = |to: CatchAll| match to {
            CatchAll::Account(id) => deletion.accounts.contains(&id),
            CatchAll::Alias(id) => deletion.aliases.contains(&id),
        };
        for entry in customers.into_iter().flat_map(|id| directory.customer_entries(id)) {
            if entry.record.catch_all.is_some_and(goes) && Some(entry.record.id) != deletion.domain {
                let catch_all = deletion.successor.map(CatchAll::Account);
                let domain = HostedDomain { catch_all, ..HostedDomain::clone(&entry.record) };
                self.audit.changed("catch-all of", Some(domain.name.to_string()), None);
                self.put(domain);
            }
        }
    }
}

/// Whether the records of a table leave the directory as soon as their owner is deleted.
fn is_detached(lifetime: Lifetime, _: Restore) -> bool {
    matches!(lifetime, Lifetime::SetAside | Lifetime::UntilDeletion)
}
