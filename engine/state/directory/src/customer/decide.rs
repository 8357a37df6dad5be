//! Decides commands on customers, and keeps a customer from locking itself out.

use super::{Customer, CustomerChange, CustomerFields, CustomerRefusal};
use crate::command::{Actor, Reply};
use crate::decide::limits::check_fits;
use crate::decide::{Draft, Write, check_text};
use crate::model::{Account, HostedDomain, PlanId};
use crate::refusal::Refusal;
use crate::store::table::Owner;
use crate::store::tables::{Directory, Record, RecordName};
use estafette_types::{AccountId, CustomerId, Domain, DomainId};
use std::collections::{BTreeMap, BTreeSet};

impl Draft<'_> {
    pub(crate) fn change_customer(&mut self, change: &CustomerChange) -> Result<Reply, Refusal> {
        match change {
            CustomerChange::Create(fields) => {
                let name = fields.name.clone().ok_or_else(invalid_name)?;
                let customer = self.new_customer(fields.plan.ok_or(Refusal::UnknownPlan)?)?;
                let id = customer.id;
                self.audit.object = name;
                self.update_customer(customer, fields)?;
                return Ok(Reply::Customer(id));
            }
            CustomerChange::Update { customer, update } => {
                let customer = self.edit_customer(*customer)?;
                self.update_customer(customer, update)?;
            }
            CustomerChange::SetBudgets(id, budgets) => return self.set_budgets(*id, *budgets),
            CustomerChange::Delete(id) => {
                self.edit_customer(*id)?;
                if let Some(domain) = self.directory.kept_domains(*id).next() {
                    let domain = domain.name.to_string();
                    return Err(Refusal::Customer(CustomerRefusal::HasDomain { domain }));
                }
                self.purge(Owner::Customer(*id));
            }
        }
        Ok(Reply::Done)
    }

    /// Returns a copy of a customer for updating. The audit log of its oldest domain lists the change.
    pub(crate) fn edit_customer(&mut self, id: CustomerId) -> Result<Customer, Refusal> {
        let customer = self.directory.need_customer(id)?.clone();
        self.audit.object.clone_from(&customer.name);
        self.audit.domain = self.directory.domains_of_customer(id).next();
        Ok(customer)
    }

    /// Builds a customer that has no name yet.
    fn new_customer(&mut self, plan: PlanId) -> Result<Customer, Refusal> {
        let id = CustomerId(self.counters.customer);
        self.counters.customer = id.0.checked_add(1).ok_or(Refusal::Exhausted)?;
        Ok(Customer {
            id,
            name: String::new(),
            plan,
            extra_storage_bytes: 0,
            extra_mailboxes: 0,
            suspended: false,
            storage_full: false,
            automatic: true,
            created_ms: self.time_ms,
            created_by: self.actor.clone(),
            pool: None,
            external_id: None,
        })
    }

    /// Creates the customer of a new domain. It has the domain's name, with a number if that is taken.
    pub(crate) fn create_customer_for(&mut self, domain: &Domain, plan: PlanId) -> Result<Customer, Refusal> {
        let numbered = (2..=self.directory.customers.len() + 1).map(|number| format!("{domain}-{number}"));
        let mut names = std::iter::once(domain.to_string()).chain(numbered);
        let name =
            names.find(|name| self.directory.customer_named(name).is_none()).ok_or(Refusal::Exhausted)?;
        let customer = Customer { name, ..self.new_customer(plan)? };
        self.put(customer.clone());
        Ok(customer)
    }

    /// Writes a customer with new values, and returns it.
    pub(crate) fn update_customer(
        &mut self,
        mut new: Customer,
        fields: &CustomerFields,
    ) -> Result<Customer, Refusal> {
        let directory = self.directory;
        let old = self.directory.customer(new.id);
        if let Some(name) = &fields.name {
            check_name(name)?;
            if directory.customer_named(name).is_some_and(|other| other.id != new.id) {
                return Err(Refusal::NameTaken { name: name.clone() });
            }
            new.automatic &= *name == new.name;
            new.name.clone_from(name);
        }
        if let Some(id) = &fields.external_id {
            if directory.format() < crate::FORMAT_V0_2 {
                return Err(Refusal::FormatNotActive { format: crate::FORMAT_V0_2 });
            }
            crate::decide::check_text("external_id", id, true)?;
            let given = Some(id.clone()).filter(|id| !id.is_empty());
            self.audit.changed("external-id", new.external_id.as_ref(), given.as_ref());
            new.external_id = given;
        }
        new.plan = fields.plan.unwrap_or(new.plan);
        new.extra_storage_bytes = fields.extra_storage_bytes.unwrap_or(new.extra_storage_bytes);
        new.extra_mailboxes = fields.extra_mailboxes.unwrap_or(new.extra_mailboxes);
        if let Some(suspended) = fields.suspended {
            self.track_suspension(new.id, Owner::Customer(new.id), new.suspended, suspended)?;
            new.suspended = suspended;
        }
        let plan = directory.need_plan(&new)?;
        let may_shrink = |old: &Customer| {
            new.plan != old.plan
                || new.extra_storage_bytes < old.extra_storage_bytes
                || new.extra_mailboxes < old.extra_mailboxes
        };
        if old.is_some_and(may_shrink) {
            check_fits(&new.limits(plan), directory.customer_usage(&new))?;
        }
        if new.suspended && old.is_some_and(|old| !old.suspended) {
            self.suspend(&directory.domains_of_customer(new.id).collect())?;
        }
        let audit = &mut self.audit;
        let old_plan = old.and_then(|old| directory.plan(old.plan));
        audit.changed("name", old.map(|old| &old.name), Some(&new.name));
        audit.changed("plan", old_plan.map(|plan| &plan.fields.name), Some(&plan.fields.name));
        audit.changed(
            "extra-storage-bytes",
            old.map(|old| old.extra_storage_bytes),
            Some(new.extra_storage_bytes),
        );
        audit.changed("extra-mailboxes", old.map(|old| old.extra_mailboxes), Some(new.extra_mailboxes));
        audit.changed("suspended", Some(old.is_some_and(|old| old.suspended)), Some(new.suspended));
        self.put(new.clone());
        Ok(new)
    }

    /// Ends the web sessions in the domains that a new suspension covers. An operator must remain.
    pub(crate) fn suspend(&mut self, domains: &BTreeSet<DomainId>) -> Result<(), Refusal> {
        let directory = self.directory;
        let session_epoch = self.counters.audit;
        directory.need_operator(|account| account.domain.is_none_or(|home| !domains.contains(&home)))?;
        for domain in domains.iter().filter_map(|id| directory.domain(*id)) {
            self.put(HostedDomain { session_epoch, ..HostedDomain::clone(domain) });
        }
        Ok(())
    }

    /// Removes the remaining records of a domain, and a customer that existed only for it.
    pub(crate) fn purge_domain(&mut self, domain: &HostedDomain) {
        let directory = self.directory;
        self.retire_shared_server(domain);
        self.purge(Owner::Domain(domain.id));
        if directory.customer(domain.customer).is_some_and(|customer| customer.automatic)
            && directory.kept_domains(domain.customer).all(|other| other.id == domain.id)
        {
            self.purge(Owner::Customer(domain.customer));
        }
    }

    /// Refuses pending writes that leave a domain without an administrator who can log in. An operator
    /// may do that. Any other actor remains an administrator itself, unless the writes concern it.
    pub(crate) fn check_last_administrator(&self, actor: Actor) -> Result<(), Refusal> {
        let directory = self.directory;
        if self.by_operator {
            return Ok(());
        }
        let Actor::Account(actor) = actor else { return Ok(()) };
        let Some(old) = directory.account(actor) else { return Ok(()) };
        let mut own: Option<&Account> = Some(&**old);
        let mut named = BTreeMap::new();
        let mut removed = BTreeSet::new();
        for write in &self.writes {
            match write {
                Write::Put(Record::Account(id, new)) if *id == actor => own = Some(new),
                Write::Remove(RecordName::Account(id)) if *id == actor => own = None,
                Write::Put(Record::Domain(id, new)) => named.extend([(*id, new.administrator)]),
                Write::Remove(RecordName::Domain(id)) => removed.extend([*id]),
                _ => {}
            }
        }
        if named.is_empty() && own.is_some_and(|own| !own.disabled && own.role >= old.role) {
            return Ok(());
        }
        let head =
            |id: DomainId| named.get(&id).copied().or_else(|| Some(directory.domain(id)?.administrator));
        let remains = |id: AccountId, domain: DomainId| {
            let account = if id == actor { own } else { directory.account(id).map(|other| &**other) };
            account.is_some_and(|one| {
                directory.block(one).is_none() && directory.administers_with(one, domain, head)
            })
        };
        for &id in directory.administered_domains(actor).difference(&removed) {
            let others = || directory.administrators_of(id).into_iter().chain(named.values().copied());
            if !remains(actor, id) && !others().any(|other| remains(other, id)) {
                let domain = directory.need_domain(id)?.record.name.to_string();
                return Err(Refusal::Customer(CustomerRefusal::LastAdministrator { domain }));
            }
        }
        Ok(())
    }
}

impl Directory {
    /// The domains of a customer that exist or can be restored.
    fn kept_domains(&self, id: CustomerId) -> impl Iterator<Item = &HostedDomain> {
        let deleted = self.deleted_domains().map(|one| &one.domain).filter(move |one| one.customer == id);
        self.customer_entries(id).map(|entry| &*entry.record).chain(deleted)
    }
}

fn invalid_name() -> Refusal {
    Refusal::InvalidText { field: "name".to_owned() }
}

/// A name must be usable as one segment of a URL's path.
fn check_name(name: &str) -> Result<(), Refusal> {
    check_text("name", name, false)?;
    let is_usable = name == name.trim() && !name.contains(['\n', '/']) && !matches!(name, "." | "..");
    if is_usable { Ok(()) } else { Err(invalid_name()) }
}
