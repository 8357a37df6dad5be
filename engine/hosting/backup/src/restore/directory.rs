//! Creates the domains and accounts of a backup that have been purged since.
//!
//! They are new objects with new IDs and usernames, made by ordinary changes in the name of the
//! operator. Their further records are copied as the directory's tables declare. Objects that still
//! exist are never changed.

use super::Restorer;
use crate::Error;
use estafette_directory::{
    Account, AccountChange, Administrator, AliasId, Change, Destination, Directory, Forwarding, HostedDomain,
    HostingChange, IdMap, NewAccount, NewAlias, NewDomain, Owner, PlanSource, QuotaChoice, Reply, Role,
};
use estafette_types::{AccountId, Address, DomainId};
use std::collections::BTreeMap;

/// The live accounts that stand for those of the backup, and the ones among them that were created.
#[derive(Default)]
struct Mapping {
    live: BTreeMap<AccountId, AccountId>,
    created: Vec<AccountId>,
}

impl Mapping {
    fn add_created(&mut self, old: AccountId, new: AccountId) {
        self.live.insert(old, new);
        self.created.push(old);
    }
}

/// Maps the IDs of a backup to live ones.
struct LiveIds<'a> {
    restorer: &'a Restorer<'a>,
    old: &'a Directory,
    mapping: &'a Mapping,
}

impl IdMap for LiveIds<'_> {
    fn account(&self, id: AccountId) -> Option<AccountId> {
        let same = || self.restorer.exists(self.old.account(id)?).then_some(id);
        self.mapping.live.get(&id).copied().or_else(same)
    }

    fn domain(&self, id: DomainId) -> Option<DomainId> {
        self.restorer.live_domain(self.old.domain(id)?)
    }

    fn alias(&self, _: AliasId) -> Option<AliasId> {
        None
    }
}

fn still_deleted(what: &str, name: impl std::fmt::Display) -> Error {
    Error::Invalid(format!(
        "{name} is deleted but not purged; run `estafette deleted restore {what} {name}` first"
    ))
}

/// The identity of a password, which the upgrade of an imported hash does not change.
fn password_of(account: &Account) -> Option<&str> {
    account.password_hash.as_ref().map(estafette_directory::password::PasswordHash::identity)
}

impl Restorer<'_> {
    fn change(&self, change: Change) -> Result<Reply, Error> {
        Ok(self.live.wait(self.live.mail.peers().change(self.by.actor, self.by.origin, change))?)
    }

    /// Makes a change whose refusal is a problem of `object`, but does not end the restore.
    fn attempt(&self, object: &impl ToString, change: Change) -> Result<(), Error> {
        match self.change(change) {
            Err(Error::Peers(estafette_node::Error::Refused(refusal))) => {
                self.run.problem(object.to_string(), refusal)
            }
            result => drop(result?),
        }
        Ok(())
    }

    /// Reads the live directory.
    fn current<T>(&self, read: impl FnOnce(&Directory) -> T) -> T {
        read(&self.live.mail.directory().read())
    }

    fn exists(&self, account: &Account) -> bool {
        self.current(|now| now.account(account.id).is_some_and(|live| live.created_ms == account.created_ms))
    }

    fn live_domain(&self, domain: &HostedDomain) -> Option<DomainId> {
        self.current(|now| {
            let same = now.domain(domain.id).filter(|live| live.created_ms == domain.created_ms);
            same.or_else(|| now.domain_named(&domain.name)).map(|live| live.id)
        })
    }

    pub(super) fn recreate_account(
        &self,
        old: &Directory,
        id: AccountId,
    ) -> Result<Vec<(AccountId, AccountId)>, Error> {
        let account = old.account(id).filter(|account| account.shard.is_some());
        let found = account.and_then(|account| Some((account, old.domain(account.domain?)?)));
        let (account, domain) =
            found.ok_or_else(|| Error::NotFound("the account has no mailbox".to_owned()))?;
        let gone = || {
            Error::Invalid(format!("the domain {} does not exist; restore it, or use --into", domain.name))
        };
        let mut mapping = Mapping::default();
        self.map_account(old, account, self.live_domain(domain).ok_or_else(gone)?, &mut mapping)?;
        self.complete(old, &mapping)?;
        Ok(mapping.live.into_iter().collect())
    }

    pub(super) fn recreate_domain(
        &self,
        old: &Directory,
        domain: &HostedDomain,
    ) -> Result<Vec<(AccountId, AccountId)>, Error> {
        let (mut mapping, existing) = (Mapping::default(), self.live_domain(domain));
        let id = existing.map_or_else(|| self.create_domain(old, domain, &mut mapping), Ok)?;
        for account in old.accounts_of(domain.id) {
            match self.map_account(old, account, id, &mut mapping) {
                Err(error @ (Error::Invalid(_) | Error::Peers(estafette_node::Error::Refused(_)))) => {
                    self.run.problem(&account.username, error);
                }
                result => result?,
            }
        }
        self.complete(old, &mapping)?;
        if existing.is_none()
            && let Some(change) = self.copy(old, &mapping, [domain.id, id].map(Owner::Domain))
        {
            self.attempt(&domain.name, change)?;
        }
        for alias in old.all_aliases().filter(|alias| existing.is_none() && alias.domain == domain.id) {
            let address = Address { local: alias.local.clone(), domain: domain.name.clone() };
            let (destinations, options) =
                (self.destinations(old, &mapping, &alias.destinations), alias.options);
            let change = match self.current(|now| now.alias_at(&address).map(|live| live.id)) {
                Some(alias) => Change::ChangeAlias { alias, destinations, options },
                None => Change::CreateAlias(NewAlias {
                    domain: id,
                    local: alias.local.clone(),
                    destinations,
                    options,
                }),
            };
            self.attempt(&address, change)?;
        }
        Ok(mapping.live.into_iter().collect())
    }

    fn create_domain(
        &self,
        old: &Directory,
        domain: &HostedDomain,
        mapping: &mut Mapping,
    ) -> Result<DomainId, Error> {
        if self.current(|now| now.deleted_domain(domain.id).is_some()) {
            return Err(still_deleted("domain", &domain.name));
        }
        let lacks = |what: &str| {
            Error::Invalid(format!("the {what} of {} no longer exists; create it first", domain.name))
        };
        let plan_source = match domain.plan_source {
            PlanSource::Plan(plan) => {
                let name = old.plan(plan).map(|plan| plan.fields.name.as_str()).unwrap_or_default();
                let plan = self.current(|now| now.plan_named(name).map(|plan| plan.id));
                PlanSource::Plan(plan.ok_or_else(|| lacks(&format!("plan '{name}'")))?)
            }
            PlanSource::Subdomain { of } => {
                let parent = old.domain(of).and_then(|parent| self.live_domain(parent));
                PlanSource::Subdomain { of: parent.ok_or_else(|| lacks("parent domain"))? }
            }
        };
        let person = old.account(domain.administrator).ok_or_else(|| lacks("administrator"))?;
        let is_own = person.domain == Some(domain.id);
        let administrator = match is_own {
            true => Administrator::New(self.new_account(old, person)?),
            false if self.exists(person) => Administrator::Existing(person.id),
            false => return Err(lacks("administrator")),
        };
        let new = NewDomain {
            name: domain.name.clone(),
            prefix: None,
            plan_source,
            description: domain.description.clone(),
            contact: domain.contact.clone(),
            default_quota_bytes: Some(domain.default_quota_bytes),
            administrator,
        };
        let Reply::Domain { id, administrator, .. } = self.change(Change::CreateDomain(new))? else {
            return Err(estafette_mailstore::Error::Unexpected.into());
        };
        if is_own {
            mapping.add_created(person.id, administrator);
        }
        Ok(id)
    }

    fn new_account(&self, old: &Directory, account: &Account) -> Result<NewAccount, Error> {
        let place = account.addresses.first().zip(self.current(Directory::emptiest_shard));
        let (address, shard) = place.ok_or(estafette_mailstore::Error::Unexpected)?;
        Ok(NewAccount {
            local: address.local.clone(),
            real_name: account.real_name.to_string(),
            quota: account.quota_bytes.map_or(QuotaChoice::Unlimited, QuotaChoice::Bytes),
            // A password alone must not open an account that needed a second factor.
            password_hash: account.password_hash.clone().filter(|_| !old.has_second_factor(account.id)),
            role: if account.role == Role::Operator { Role::DomainAdministrator } else { account.role },
            shard,
        })
    }

    fn map_account(
        &self,
        old: &Directory,
        account: &Account,
        domain: DomainId,
        mapping: &mut Mapping,
    ) -> Result<(), Error> {
        if self.exists(account) {
            mapping.live.insert(account.id, account.id);
        }
        let Some(address) = old.primary_address(account).filter(|_| !mapping.live.contains_key(&account.id))
        else {
            return Ok(());
        };
        if self.current(|now| now.deleted_account(account.id).is_some()) {
            return Err(still_deleted("account", address));
        }
        match self.current(|now| now.account_at(&address).cloned()) {
            // Hashes are salted, so only an earlier restore can have made an equal one.
            Some(holder)
                if password_of(&holder).is_some() && password_of(&holder) == password_of(account) =>
            {
                mapping.live.insert(account.id, holder.id);
            }
            Some(_) => {
                let advice = "if it is the same person, restore with --account and --into";
                return Err(Error::Invalid(format!("{address} now belongs to another account; {advice}")));
            }
            None => {
                let change = Change::CreateAccount { domain, account: self.new_account(old, account)? };
                if let Reply::Account { id, .. } = self.change(change)? {
                    mapping.add_created(account.id, id);
                }
            }
        }
        Ok(())
    }

    /// Translates destinations, and leaves out the accounts that no longer exist.
    fn destinations(&self, old: &Directory, mapping: &Mapping, all: &[Destination]) -> Vec<Destination> {
        let translate = |to: &Destination| match to {
            Destination::Account(id) => {
                LiveIds { restorer: self, old, mapping }.account(*id).map(Destination::Account)
            }
            other => Some(other.clone()),
        };
        all.iter().filter_map(translate).collect()
    }

    /// The change that copies the records of an owner in the backup to the live one, if there are any.
    fn copy(&self, old: &Directory, mapping: &Mapping, [from, owner]: [Owner; 2]) -> Option<Change> {
        let records = old.restorable_records(from, &LiveIds { restorer: self, old, mapping });
        (!records.is_empty()).then_some(Change::Hosting(HostingChange::RestoreRecords { owner, records }))
    }

    /// Gives the created accounts their further addresses, services, forwards, members and records.
    fn complete(&self, old: &Directory, mapping: &Mapping) -> Result<(), Error> {
        for (record, &account) in
            mapping.created.iter().filter_map(|id| old.account(*id).zip(mapping.live.get(id)))
        {
            let mut changes = Vec::new();
            for (place, address) in record.addresses.iter().enumerate() {
                changes.extend(
                    (place > 0).then(|| Change::AddAddress { account, local: address.local.clone() }),
                );
                let disable =
                    || Change::EnableAddress { account, local: address.local.clone(), enabled: false };
                changes.extend((!address.enabled).then(disable));
            }
            changes.push(Change::SetServices { account, services: record.services });
            if let Some(Forwarding { to, keep_copy }) = record.forwarding.as_deref() {
                let forwarding =
                    Forwarding { to: self.destinations(old, mapping, to), keep_copy: *keep_copy };
                changes.push(Change::SetForwarding { account, forwarding: Some(forwarding) });
            }
            if let Some(group) = &record.group {
                let (add, keep_copy) =
                    (self.destinations(old, mapping, &group.members), Some(group.keep_copy));
                changes.push(Change::ChangeMembers { group: account, add, remove: Vec::new(), keep_copy });
            }
            if record.disabled || record.locked {
                let (disabled, locked) = (Some(record.disabled), Some(record.locked));
                let change = AccountChange { disabled, locked, ..AccountChange::default() };
                changes.push(Change::ChangeAccount { account, change });
            }
            // The permissions come last, because they may forbid a forward that the account already had.
            changes.extend(self.copy(old, mapping, [record.id, account].map(Owner::Account)));
            changes.into_iter().try_for_each(|change| self.attempt(&record.username, change))?;
        }
        Ok(())
    }
}
