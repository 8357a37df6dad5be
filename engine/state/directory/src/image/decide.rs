//! Decides the steps that install an image.
//!
//! Invariant: a step writes only the records of an owner that did not exist before its restore.

use super::{InstallStep, StagedAccount};
use crate::command::Reply;
use crate::customer::Customer;
use crate::decide::Draft;
use crate::hosting::decide::restore::records;
use crate::hosting::{DeletedAccount, DeletedDomain, DeletionNote};
use crate::model::{HostedDomain, PlanFields, PlanId, Prefix};
use crate::refusal::Refusal;
use crate::roles::Resale;
use crate::store::image::Image;
use crate::store::table::{Lifetime, Owner, Restore};
use crate::store::tables::{Record, RecordName};
use estafette_types::{AccountId, DomainId, Username};
use std::collections::BTreeSet;

fn require(condition: bool) -> Result<(), Refusal> {
    if condition { Ok(()) } else { Err(Refusal::NotAllowed) }
}

impl<'a> Draft<'a> {
    pub(crate) fn install(&mut self, run: u64, step: &InstallStep) -> Result<Reply, Refusal> {
        match step {
            InstallStep::Reserve(ranges) => self.reserve(ranges)?,
            InstallStep::Provenances(all) => {
                for &(owner, provenance) in all {
                    require(!self.directory.provenances.contains_key(&owner))?;
                    self.put(Record::Provenance(owner, provenance));
                }
            }
            InstallStep::Customer { customer, plan, records } => {
                self.install_customer(Customer::clone(customer), plan.as_deref(), records)?;
            }
            InstallStep::Domain { domain, next_number } => self.stage_domain(run, domain, *next_number)?,
            InstallStep::DomainRecords(id, image) => {
                let mut staged = self.staged_domain(run, *id)?.clone();
                staged.set_aside.append(self.stage_records(Owner::Domain(*id), image)?);
                self.put(staged);
            }
            InstallStep::Accounts(domain, accounts) => self.stage_accounts(run, *domain, accounts)?,
            InstallStep::CommitDomain(id) => return self.restore_domain(*id, None, Some(run)),
            InstallStep::CommitAccount(id) => return self.restore_account(*id, Some(run)),
        }
        Ok(Reply::Done)
    }

    pub(crate) fn await_data(&mut self, accounts: &[AccountId], awaits: bool) -> Reply {
        let directory = self.directory;
        for &id in accounts.iter().filter(|id| directory.is_kept(**id)) {
            match awaits {
                true => self.put(Record::AwaitsData(id, ())),
                false => self.remove(RecordName::AwaitsData(id)),
            }
        }
        Reply::Done
    }

    fn reserve(&mut self, ranges: &[(u64, u64); 4]) -> Result<(), Refusal> {
        let next = &mut self.counters;
        let counters = [&mut next.customer, &mut next.domain, &mut next.account, &mut next.alias];
        for (counter, (first, end)) in
            counters.into_iter().zip(ranges).filter(|(_, (first, end))| first < end)
        {
            require(*counter <= *first)?;
            *counter = *end;
        }
        self.put(Record::Counters(self.counters));
        Ok(())
    }

    fn install_customer(
        &mut self,
        mut customer: Customer,
        plan: Option<&PlanFields>,
        image: &Image,
    ) -> Result<(), Refusal> {
        require(customer.id.0 < self.counters.customer && self.directory.customer(customer.id).is_none())?;
        if self.directory.customer_named(&customer.name).is_some() {
            return Err(Refusal::NameTaken { name: customer.name });
        }
        if let Some(fields) = plan {
            customer.plan = PlanId(self.counters.plan);
            self.create_plan(fields)?;
        } else {
            self.directory.need_plan(&customer)?;
        }
        self.audit.object.clone_from(&customer.name);
        self.stage_records(Owner::Customer(customer.id), image)?;
        let id = customer.id;
        self.put(customer);
        if let Some(reseller) = self.directory.last_reseller(id) {
            self.put(Record::Resale(id, Resale { reseller, suspended: BTreeSet::new() }));
        }
        Ok(())
    }

    fn stage_domain(
        &mut self,
        run: u64,
        domain: &HostedDomain,
        next_number: Option<u32>,
    ) -> Result<(), Refusal> {
        let directory = self.directory;
        let id = domain.id;
        require(directory.domain(id).is_none() && directory.deleted_domain(id).is_none())?;
        // Domains are loaded in the order of their IDs, and a subdomain needs its parent.
        require(id.0 < self.counters.domain && domain.parent.is_none_or(|parent| parent < id))?;
        directory.need_customer(domain.customer)?;
        self.check_new_name(&domain.name)?;
        let mut prefix = self.prefix_for(&domain.name, next_number.map(|_| &domain.prefix))?;
        prefix.next_number = prefix.next_number.max(next_number.unwrap_or(0));
        let domain = HostedDomain { prefix: prefix.name.clone(), ..domain.clone() };
        self.put(prefix);
        self.put(DeletedDomain { domain, note: self.staging_note(run), set_aside: Image::default() });
        Ok(())
    }

    fn staging_note(&self, run: u64) -> DeletionNote {
        DeletionNote {
            time_ms: self.time_ms,
            by: self.actor.clone(),
            by_operator: true,
            staged_by: Some(run),
        }
    }

    fn staged_domain(&self, run: u64, id: DomainId) -> Result<&'a DeletedDomain, Refusal> {
        let staged = self.directory.deleted_domain(id).filter(|one| one.note.staged_by == Some(run));
        staged.map(|one| &**one).ok_or(Refusal::UnknownDomain)
    }

    fn stage_accounts(&mut self, run: u64, domain: DomainId, all: &[StagedAccount]) -> Result<(), Refusal> {
        let directory = self.directory;
        let (home, with_domain) = match directory.domain(domain) {
            Some(home) => (&**home, false),
            None => (&self.staged_domain(run, domain)?.domain, true),
        };
        let mut prefix: Prefix = directory.prefixes.get(&home.prefix).ok_or(Refusal::InvalidPrefix)?.clone();
        for staged in all {
            let mut account = staged.account.clone();
            let id = staged.account.id;
            require(
                id.0 < self.counters.account && !directory.is_kept(id) && account.domain == Some(domain),
            )?;
            directory.need_shard(account.shard.ok_or(Refusal::NoMailbox)?)?;
            if account.password_hash.as_ref().is_some_and(|hash| !hash.is_valid()) {
                return Err(Refusal::PasswordHash);
            }
            if !account.has_login() {
                directory.need_format(crate::FORMAT_V0_2)?;
                require(account.password_hash.is_none())?;
            }
            // An account from the future would escape the rules for those that have seen their domain live.
            account.created_ms = account.created_ms.min(self.time_ms);
            if !staged.keeps_username {
                account.username = prefix.next_username()?;
            }
            if directory.account_named(&account.username).is_some() {
                return Err(Refusal::NameTaken { name: account.username.to_string() });
            }
            let set_aside = self.stage_records(Owner::Account(id), &staged.records)?;
            self.put(Record::AwaitsData(id, ()));
            self.put(DeletedAccount {
                account,
                note: self.staging_note(run),
                with_domain,
                moving_to: None,
                set_aside,
            });
        }
        self.put(prefix);
        Ok(())
    }

    /// Writes the records that stay in place while their owner is deleted, and returns the others.
    fn stage_records(&mut self, owner: Owner, image: &Image) -> Result<Image, Refusal> {
        let directory = self.directory;
        // An erasure may have begun since the restore was planned.
        require(!directory.is_erased(owner))?;
        let keys = directory.names_of(owner, |_, restore| restore == Restore::Copied);
        let mut set_aside = Vec::new();
        for mut record in records(image)? {
            // An image has no authors, because their IDs may name other accounts here.
            if let Record::DomainJournal(_, journal) = &mut record {
                journal.author = None;
            }
            let name = record.name().filter(|name| !directory.has_record(name)).ok_or(Refusal::NotAllowed)?;
            // The keys of these tables are found through indexes that a staged owner is not in.
            require(match &record {
                Record::Alias(id, alias) => *id == alias.id && owner == Owner::Domain(alias.domain),
                Record::DomainAlias(_, id)
                | Record::FormerName((id, _), _)
                | Record::RetiredLogin((id, _), ()) => owner == Owner::Domain(*id),
                Record::Dkim(name, _) => {
                    matches!(owner, Owner::Domain(_)) && !directory.is_local_domain(name)
                }
                Record::AllowedSenders(crate::resolve::Node::Alias(id), all) => {
                    matches!(owner, Owner::Domain(_)) && owner == all.holder && directory.alias(*id).is_none()
                }
                Record::LdapAlias(id, _) => {
                    matches!(owner, Owner::Domain(_)) && directory.alias(*id).is_none()
                }
                Record::Disposable(_, one) => owner == Owner::Account(one.owner),
                // An older replica cannot read such rows.
                _ if record.has_later_language() && directory.format() < crate::FORMAT_V0_2 => {
                    return Err(Refusal::FormatNotActive { format: crate::FORMAT_V0_2 });
                }
                Record::FilterEntry(..)
                | Record::RetentionRules(..)
                | Record::LegalHold(..)
                | Record::DomainJournal(..)
                | Record::SignatureTemplate(..)
                    if directory.format() < crate::FORMAT_V0_2 =>
                {
                    return Err(Refusal::FormatNotActive { format: crate::FORMAT_V0_2 });
                }
                Record::FilterEntry(entry, ()) => entry.scope.owner() == Some(owner),
                Record::Detached(id, _) => owner == Owner::Account(*id),
                _ => keys.contains(&name),
            })?;
            match name.lifetime() {
                Lifetime::SetAside => set_aside.push(record),
                _ => self.put(record),
            }
        }
        Ok(Image::of(set_aside))
    }
}

impl Prefix {
    /// Takes the next username.
    pub(crate) fn next_username(&mut self) -> Result<Username, Refusal> {
        let username = format!("{}{:04}", self.name, self.next_number);
        self.next_number = self.next_number.checked_add(1).ok_or(Refusal::Exhausted)?;
        Username::parse(&username).map_err(|_| Refusal::Exhausted)
    }
}
