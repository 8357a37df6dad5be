//! Decides [`HostingChange`]s, except for restores.

use crate::cluster::ClusterOptions;
use crate::command::{Removed, Reply};
use crate::decide::{DAY_MS, Draft, check_range};
use crate::hosting::{DeletedAccount, DeletedDomain, DeletionNote, HostingChange, Place, Reference};
use crate::model::{Account, CatchAll, HostedDomain};
use crate::refusal::Refusal;
use crate::store::image::Image;
use crate::store::indexes::Referrer;
use crate::store::table::{Lifetime, Owner};
use crate::store::tables::Record;
use estafette_types::{AccountId, DomainId};
use std::collections::{BTreeMap, BTreeSet};

/// The longest time for which deleted accounts and domains can be kept.
const KEEP_MAX_MS: u64 = 365 * DAY_MS;

impl Draft<'_> {
    pub(crate) fn change_hosting(&mut self, change: &HostingChange) -> Result<Reply, Refusal> {
        match change {
            HostingChange::DeleteAccount(id) => self.set_account_aside(*id, None),
            HostingChange::HandOver { account, successor, purge } => {
                self.hand_over(*account, *successor, *purge)
            }
            HostingChange::DeleteDomain(id) => self.set_domain_aside(*id),
            HostingChange::RestoreAccount(id) => self.restore_account(*id, None),
            HostingChange::RestoreDomain { domain, plan } => self.restore_domain(*domain, *plan, None),
            HostingChange::Install { run, step } => self.install(*run, step),
            HostingChange::AwaitData { accounts, awaits } => Ok(self.await_data(accounts, *awaits)),
            HostingChange::PurgeAccount(id) => {
                let deleted = self.directory.deleted_account(*id).filter(|deleted| !deleted.with_domain);
                let deleted = deleted.ok_or(Refusal::UnknownAccount)?;
                self.audit.object = deleted.account.username.to_string();
                Ok(Reply::Removed(self.purge_account(deleted)))
            }
            HostingChange::PurgeDomain(id) => {
                let deleted = self.directory.deleted_domain(*id).ok_or(Refusal::UnknownDomain)?;
                self.audit.object = deleted.domain.name.to_string();
                self.purge_domain(&deleted.domain);
                Ok(Reply::Removed(self.purge_accounts_of(*id)))
            }
            HostingChange::KeepDeleted { keep_ms } => {
                check_range("keep_ms", *keep_ms, 0, KEEP_MAX_MS)?;
                self.audit.changed("keep-ms", Some(self.directory.keep_deleted_ms()), Some(*keep_ms));
                self.put(Record::Options(ClusterOptions {
                    keep_deleted_ms: *keep_ms,
                    ..self.directory.options.clone()
                }));
                Ok(Reply::Done)
            }
            HostingChange::SetRestrictions { owner, restrictions } => {
                self.set_restrictions(*owner, restrictions)
            }
            HostingChange::StorageFull { customer, full } => {
                let customer = self.edit_customer(*customer)?;
                self.audit.set("full", full);
                self.put(crate::Customer { storage_full: *full, ..customer });
                Ok(Reply::Done)
            }
            HostingChange::Host { domain, host, service } => self.set_host(*domain, *service, host.as_ref()),
            HostingChange::WorkingHosts { domain, hosts } => self.set_working_hosts(*domain, hosts),
            HostingChange::ServiceMail(settings) => self.set_service_mail(settings),
            HostingChange::Translation(language, texts) => self.set_translation(*language, texts.as_deref()),
            HostingChange::Signature { domain, template } => {
                self.set_signature_template(*domain, template.as_ref())
            }
            HostingChange::Journal { domain, change } => self.change_journal(*domain, change),
            HostingChange::AddressBook { domain, enabled } => {
                let domain = self.edit_domain(*domain)?;
                self.audit.changed("address-book", Some(domain.address_book), Some(*enabled));
                self.put(HostedDomain { address_book: *enabled, ..domain });
                Ok(Reply::Done)
            }
        }
    }

    fn set_aside(&self, owner: Owner) -> Image {
        Image::of(self.directory.records_of(owner, |lifetime, _| lifetime == Lifetime::SetAside))
    }

    fn note(&self) -> DeletionNote {
        DeletionNote {
            time_ms: self.time_ms,
            by: self.actor.clone(),
            by_operator: self.by_operator,
            staged_by: None,
        }
    }

    pub(super) fn set_account_aside(
        &mut self,
        id: AccountId,
        successor: Option<AccountId>,
    ) -> Result<Reply, Refusal> {
        self.keep_account(self.directory.need_account(id)?, false);
        self.detach_account(id, successor)?;
        self.keep_references(&BTreeSet::from([id]), None, successor);
        Ok(Reply::Done)
    }

    fn set_domain_aside(&mut self, id: DomainId) -> Result<Reply, Refusal> {
        let directory = self.directory;
        let entry = directory.need_domain(id)?;
        for account in entry.accounts.iter().filter_map(|id| directory.account(*id)) {
            self.keep_account(account, true);
        }

        let set_aside = self.set_aside(Owner::Domain(id));
        self.put(DeletedDomain { domain: HostedDomain::clone(&entry.record), note: self.note(), set_aside });
        self.detach_domain(id)?;
        self.keep_references(&entry.accounts.iter().copied().collect(), Some(id), None);
        Ok(Reply::Done)
    }

    fn keep_account(&mut self, account: &Account, with_domain: bool) {
        self.audit.deleted_or_restored.push(account.id);
        let moving_to = self.directory.shard_move_of(account.id).map(|shard_move| shard_move.to);
        let note = self.note();
        let set_aside = self.set_aside(Owner::Account(account.id));
        self.put(DeletedAccount { account: account.clone(), note, with_domain, moving_to, set_aside });
    }

    /// Records the places from which the deletion of `accounts`, and of `domain`, takes them.
    fn keep_references(
        &mut self,
        accounts: &BTreeSet<AccountId>,
        domain: Option<DomainId>,
        successor: Option<AccountId>,
    ) {
        let directory = self.directory;
        let goes = |holder: Owner| match holder {
            Owner::Account(id) => accounts.contains(&id),
            _ => Some(holder) == domain.map(Owner::Domain),
        };
        let mut found = Vec::new();
        let mut emptied = BTreeSet::new();
        for (id, reference) in directory.places_of(accounts) {
            let successor = match &reference.place {
                place if goes(place.holder()) => continue,
                Place::Alias { alias, .. } => directory.successor_in(Referrer::Alias(alias.id), successor),
                Place::Member { group: of }
                | Place::Forward { from: of, .. }
                | Place::Bcc { of, .. }
                | Place::AutoReplyRule { of, .. } => {
                    directory.successor_in(Referrer::Account(*of), successor)
                }
                Place::CatchAll { to: CatchAll::Alias(alias), .. } if !emptied.contains(alias) => continue,
                Place::CatchAll { .. } => successor,
                Place::Administrator { .. } | Place::Delegate { .. } => None,
                // The other places last until the purge.
                _ => continue,
            };
            let reference = reference.taken_by(successor);
            if let Place::Alias { alias, emptied: true } = &reference.place {
                emptied.insert(alias.id);
            }
            found.push((id, reference));
        }
        self.put_references(found);
    }

    /// Adds references to those that wait. Those to an account that was purged are dropped.
    pub(crate) fn put_references(&mut self, found: Vec<(AccountId, Reference)>) {
        let directory = self.directory;
        let mut lists: BTreeMap<AccountId, Vec<Reference>> = BTreeMap::new();
        for (id, reference) in found.into_iter().filter(|(id, _)| directory.is_kept(*id)) {
            let waiting = || directory.detached.get(&id).cloned().unwrap_or_default();
            lists.entry(id).or_insert_with(waiting).push(reference);
        }
        for (id, list) in lists {
            self.put(Record::Detached(id, list));
        }
    }

    pub(crate) fn purge_account(&mut self, deleted: &DeletedAccount) -> Vec<Removed> {
        let account = deleted.account.id;
        self.purge(Owner::Account(account));
        let shards = [deleted.account.shard].into_iter().chain(deleted.moving_to.map(Some));
        shards.map(|shard| Removed { account, shard }).collect()
    }

    /// Purges the deleted accounts of a domain that can no longer come back.
    pub(crate) fn purge_accounts_of(&mut self, domain: DomainId) -> Vec<Removed> {
        let directory = self.directory;
        directory.deleted_accounts_of(domain).flat_map(|deleted| self.purge_account(deleted)).collect()
    }
}
