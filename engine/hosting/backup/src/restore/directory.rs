//! Creates the domains and accounts of a backup that have been purged since.
//!
//! They are new objects with new IDs and usernames, made by ordinary changes in the name of the
//! operator. Their further records are copied as the directory's tables declare. Objects that still
//! exist are never changed.

use super::Restorer;
use crate::Error;
use estafette_directory::{
    Account, AccountChange, Administrator, Alias, AliasId, AliasOptions, Change, Customer, CustomerChange,
    CustomerFields, Destination, Directory, DomainChange, Forwarding, HostedDomain, HostingChange, IdMap,
    NewAccount, NewAlias, NewDomain, Owner, PlanId, PlanSource, QuotaChoice, Reply, Role,
};
use estafette_types::{AccountId, Address, CustomerId, DomainId};
use std::collections::{BTreeMap, BTreeSet};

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

impl LiveIds<'_> {
    /// Whether a domain of the backup was created again, so that all its objects have new IDs.
    fn is_recreated(&self, id: DomainId) -> bool {
        let created_ms = |directory: &Directory| directory.domain(id).map(|domain| domain.created_ms);
        self.restorer.current(created_ms) != created_ms(self.old)
    }
}

impl IdMap for LiveIds<'_> {
    fn account(&self, id: AccountId) -> Option<AccountId> {
        let same = || self.restorer.exists(self.old.account(id)?).then_some(id);
        let recreated = || {
            let account = self.old.account(id)?;
            let address = self.domain(account.domain?).and(self.old.primary_address(account))?;
            let holder = self.restorer.current(|now| now.account_at(&address).cloned())?;
            // Hashes are salted, so only an earlier restore can have made an equal one.
            let is_proof = password_of(account).is_some() || self.is_recreated(account.domain?);
            (is_proof && password_of(&holder) == password_of(account)).then_some(holder.id)
        };
        self.mapping.live.get(&id).copied().or_else(same).or_else(recreated)
    }

    fn domain(&self, id: DomainId) -> Option<DomainId> {
        self.restorer.live_domain(self.old, self.old.domain(id)?).ok()?
    }

    fn alias(&self, id: AliasId) -> Option<AliasId> {
        let alias = self.old.alias(id)?;
        if !self.is_recreated(alias.domain) {
            return self.restorer.current(|now| now.alias(id).map(|live| live.id));
        }
        self.domain(alias.domain).and(self.restorer.live_alias(self.old.domain(alias.domain)?, alias))
    }

    /// The directory binds the address when its domain is restored too.
    fn awaited(&self, to: &Destination) -> Option<Address> {
        let address = self.old.destination_address(to)?;
        self.restorer.current(|now| !now.is_local_domain(&address.domain)).then_some(address)
    }
}

/// Maps the customer of a backup to the one that was created for it.
struct NewCustomerId(CustomerId);

impl IdMap for NewCustomerId {
    fn account(&self, _: AccountId) -> Option<AccountId> {
        None
    }

    fn customer(&self, _: CustomerId) -> Option<CustomerId> {
        Some(self.0)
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

/// Whether an address of a domain in the backup has the same password hash now. Hashes are salted, so
/// only an earlier restore can have made an equal one.
fn was_restored(old: &Directory, now: &Directory, domain: DomainId) -> bool {
    old.accounts_of(domain).any(|account| {
        let Some(address) = old.primary_address(account) else { return false };
        let live = now.account_at(&address).and_then(|holder| password_of(holder));
        live.is_some() && live == password_of(account)
    })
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

    /// The same domain, or else the one with its name. Fails if another customer holds that name.
    fn live_domain(&self, old: &Directory, domain: &HostedDomain) -> Result<Option<DomainId>, Error> {
        let customer = old.customer(domain.customer).and_then(|customer| self.live_customer(customer));
        self.current(|now| {
            if now.domain(domain.id).is_some_and(|live| live.created_ms == domain.created_ms) {
                return Ok(Some(domain.id));
            }
            let Some(live) = now.domain_named(&domain.name) else { return Ok(None) };
            if Some(live.customer) == customer || was_restored(old, now, domain.id) {
                return Ok(Some(live.id));
            }
            let advice = "if it is the same owner, restore each account with --account and --into";
            Err(Error::Invalid(format!("{} now belongs to another customer; {advice}", domain.name)))
        })
    }

    fn live_alias(&self, domain: &HostedDomain, alias: &Alias) -> Option<AliasId> {
        let address = Address { local: alias.local.clone(), domain: domain.name.clone() };
        self.current(|now| now.alias_at(&address).map(|live| live.id))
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
        self.map_account(old, account, self.live_domain(old, domain)?.ok_or_else(gone)?, &mut mapping)?;
        self.complete(old, &mapping)?;
        Ok(mapping.live.into_iter().collect())
    }

    pub(super) fn recreate_domain(
        &self,
        old: &Directory,
        domain: &HostedDomain,
    ) -> Result<Vec<(AccountId, AccountId)>, Error> {
        let (mut mapping, existing) = (Mapping::default(), self.live_domain(old, domain)?);
        let id = existing.map_or_else(|| self.create_domain(old, domain, &mut mapping), Ok)?;
        for account in old.accounts_of(domain.id) {
            match self.map_account(old, account, id, &mut mapping) {
                Err(error @ (Error::Invalid(_) | Error::Peers(estafette_node::Error::Refused(_)))) => {
                    self.run.problem(&account.username, error);
                }
                result => result?,
            }
        }
        // Every alias exists, without any effect yet, before the first destination names it.
        let aliases = || old.all_aliases().filter(|alias| existing.is_none() && alias.domain == domain.id);
        for alias in aliases().filter(|alias| !alias.is_default()) {
            let options = AliasOptions { deliver_locally: true, ..AliasOptions::default() };
            let new = NewAlias { domain: id, local: alias.local.clone(), destinations: Vec::new(), options };
            self.attempt(&alias.local, Change::CreateAlias(new))?;
        }
        self.complete(old, &mapping)?;
        if existing.is_none()
            && let Some(change) = self.copy(old, &mapping, [domain.id, id].map(Owner::Domain))
        {
            self.attempt(&domain.name, change)?;
        }
        for alias in aliases() {
            let address = Address { local: alias.local.clone(), domain: domain.name.clone() };
            let (destinations, options) =
                (self.destinations(old, &mapping, Some(domain.id), &alias.destinations), alias.options);
            let change = match self.live_alias(domain, alias) {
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
        if existing.is_none() {
            self.copy_restrictions(old, &domain.name, [domain.id, id].map(Owner::Domain))?;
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
        let customer = old.customer(domain.customer).ok_or_else(|| lacks("customer"))?;
        let live = self.live_customer(customer);
        let person = old.account(domain.administrator).ok_or_else(|| lacks("administrator"))?;
        let is_own = person.domain == Some(domain.id);
        let administrator = match is_own {
            true => Administrator::New(self.new_account(old, person)?),
            false
                if self.exists(person) && self.current(|now| now.customer_of_account(person.id)) == live =>
            {
                Administrator::Existing(person.id)
            }
            false => {
                let successor = self.current(|now| now.customer_administrator(live?));
                Administrator::Existing(successor.ok_or_else(|| lacks("administrator"))?)
            }
        };
        let plan_source = match (domain.parent, live) {
            (None, Some(id)) => PlanSource::Customer(id),
            (None, None) => {
                let name = old.plan(customer.plan).map(|plan| plan.fields.name.as_str()).unwrap_or_default();
                let plan = self.current(|now| now.plan_named(name).map(|plan| plan.id));
                let plan = plan.ok_or_else(|| lacks(&format!("plan '{name}'")))?;
                self.create_customer(old, customer, plan, &administrator)?
            }
            (Some(of), _) => {
                let parent = old.domain(of).map_or(Ok(None), |parent| self.live_domain(old, parent))?;
                PlanSource::Subdomain { of: parent.ok_or_else(|| lacks("parent domain"))? }
            }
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
        if let PlanSource::Plan(_) = plan_source
            && let Some(created) = self.current(|now| now.customer_of_domain(id))
        {
            self.copy_customer(old, customer, created)?;
        }
        if domain.suspended {
            let change = DomainChange { suspended: Some(true), ..DomainChange::default() };
            self.change(Change::ChangeDomain { domain: id, change })?;
        }
        if is_own {
            mapping.add_created(person.id, administrator);
        }
        Ok(id)
    }

    /// The same customer, or else one to which an operator or an earlier restore gave its name. A customer
    /// that only took the name from its domain may be a stranger.
    fn live_customer(&self, customer: &Customer) -> Option<CustomerId> {
        self.current(|now| {
            let same = now.customer(customer.id).filter(|live| live.created_ms == customer.created_ms);
            same.or_else(|| now.customer_named(&customer.name).filter(|live| !live.automatic))
                .map(|live| live.id)
        })
    }

    /// Creates a customer again, unless the creation of its only domain does that.
    fn create_customer(
        &self,
        old: &Directory,
        customer: &Customer,
        plan: PlanId,
        administrator: &Administrator,
    ) -> Result<PlanSource, Error> {
        let has_extras = customer.extra_storage_bytes > 0 || customer.extra_mailboxes > 0;
        let has_one_domain = old.domains_of_customer(customer.id).count() == 1;
        // A repeated restore tells an automatic customer from a stranger only by a restored password.
        let has_password = matches!(administrator, Administrator::New(new) if new.password_hash.is_some());
        if customer.automatic && !has_extras && has_one_domain && has_password {
            return Ok(PlanSource::Plan(plan));
        }
        let fields = CustomerFields {
            name: Some(customer.name.clone()),
            plan: Some(plan),
            extra_storage_bytes: Some(customer.extra_storage_bytes),
            extra_mailboxes: Some(customer.extra_mailboxes),
            suspended: None,
        };
        let Reply::Customer(id) = self.change(Change::Customer(CustomerChange::Create(fields)))? else {
            return Err(estafette_mailstore::Error::Unexpected.into());
        };
        self.copy_customer(old, customer, id)?;
        Ok(PlanSource::Customer(id))
    }

    fn copy_customer(&self, old: &Directory, customer: &Customer, to: CustomerId) -> Result<(), Error> {
        if customer.suspended {
            let update = CustomerFields { suspended: Some(true), ..CustomerFields::default() };
            self.change(Change::Customer(CustomerChange::Update { customer: to, update }))?;
        }
        let records = old.restorable_records(Owner::Customer(customer.id), &NewCustomerId(to));
        if records.is_empty() {
            return Ok(());
        }
        let change = HostingChange::RestoreRecords { owner: Owner::Customer(to), records };
        self.attempt(&customer.name, Change::Hosting(change))
    }

    /// The restore acts as an operator, and so imposes all that it switches off. This keeps only the
    /// restrictions that an operator had imposed.
    fn copy_restrictions(
        &self,
        old: &Directory,
        name: &impl ToString,
        [from, owner]: [Owner; 2],
    ) -> Result<(), Error> {
        let restrictions: BTreeSet<_> = old.restrictions(from).cloned().collect();
        if self.current(|now| now.restrictions(owner).eq(&restrictions)) {
            return Ok(());
        }
        self.attempt(name, Change::Hosting(HostingChange::SetRestrictions { owner, restrictions }))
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

    /// Translates the destinations of a list in the backup's domain `home`. Those that no longer exist
    /// are left out, so that they do not pass to a later holder of the name.
    fn destinations(
        &self,
        old: &Directory,
        mapping: &Mapping,
        home: Option<DomainId>,
        all: &[Destination],
    ) -> Vec<Destination> {
        let ids = LiveIds { restorer: self, old, mapping };
        let home = home.and_then(|id| ids.domain(id));
        let customer = self.current(|now| now.customer_of_domain(home?));
        let mut live: Vec<Destination> = all.iter().filter_map(|to| to.clone().translated(&ids)).collect();
        live.retain(|to| !customer.is_some_and(|customer| self.current(|now| now.is_mistyped(customer, to))));
        live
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
                let forwarding = Forwarding {
                    to: self.destinations(old, mapping, record.domain, to),
                    keep_copy: *keep_copy,
                };
                changes.push(Change::SetForwarding { account, forwarding: Some(forwarding) });
            }
            if let Some(group) = &record.group {
                let (add, keep_copy) =
                    (self.destinations(old, mapping, record.domain, &group.members), Some(group.keep_copy));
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
            self.copy_restrictions(old, &record.username, [record.id, account].map(Owner::Account))?;
        }
        Ok(())
    }
}
