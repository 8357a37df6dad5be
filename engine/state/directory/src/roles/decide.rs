//! Decides [`RoleChange`]s, and keeps the invariants of resellers across all other commands.

use super::{Allowance, Resale, RoleChange, RoleRefusal};
use crate::command::{Change, Reply};
use crate::decide::{Draft, Write};
use crate::login::credentials::AccountCredentials;
use crate::login::sign_in::SignInRecord;
use crate::model::Role;
use crate::policy::permissions::Denial;
use crate::refusal::Refusal;
use crate::store::table::Owner;
use crate::store::tables::{Record, RecordName};
use estafette_types::{AccountId, CustomerId};
use std::collections::BTreeSet;

impl Draft<'_> {
    pub(crate) fn change_role(&mut self, change: &RoleChange) -> Result<Reply, Refusal> {
        match change {
            RoleChange::CreateAccount { username, real_name, password_hash, allowance } => {
                let role = if allowance.is_some() { Role::Reseller } else { Role::Support };
                let id = self.create_without_mailbox(role, username, real_name, password_hash.as_ref())?;
                if let Some(allowance) = allowance {
                    self.put_allowance(id, allowance)?;
                }
                return Ok(Reply::Account { id, username: username.clone() });
            }
            RoleChange::SetAllowance { reseller, allowance } => {
                self.audit.object = self.reseller_name(*reseller)?;
                self.audit.account = Some(*reseller);
                self.put_allowance(*reseller, allowance)?;
            }
            RoleChange::Assign { customer, reseller } => self.assign(*customer, *reseller)?,
        }
        Ok(Reply::Done)
    }

    fn reseller_name(&self, id: AccountId) -> Result<String, Refusal> {
        let reseller = self.directory.account(id).filter(|account| account.role == Role::Reseller);
        Ok(reseller.ok_or(RoleRefusal::UnknownReseller)?.username.to_string())
    }

    fn put_allowance(&mut self, id: AccountId, new: &Allowance) -> Result<(), Refusal> {
        let directory = self.directory;
        let old = self.directory.allowance(id);
        if new.plans.iter().any(|plan| directory.plan(*plan).is_none()) {
            return Err(Refusal::UnknownPlan);
        }
        let plans = |allowance: &Allowance| {
            let plans = allowance.plans.iter().filter_map(|plan| directory.plan(*plan));
            plans.map(|plan| plan.fields.name.as_str()).collect::<Vec<_>>().join(", ")
        };
        let audit = &mut self.audit;
        audit.changed("plans", old.map(plans), Some(plans(new)));
        audit.changed("customers", old.and_then(|old| old.customers), new.customers);
        audit.changed("domains", old.and_then(|old| old.domains), new.domains);
        audit.changed("mailboxes", old.and_then(|old| old.mailboxes), new.mailboxes);
        audit.changed("storage-bytes", old.and_then(|old| old.storage_bytes), new.storage_bytes);
        audit.changed("any-domain", Some(old.is_some_and(|old| old.any_domain)), Some(new.any_domain));
        self.put(Record::Allowance(id, new.clone()));
        Ok(())
    }

    /// The audit entry names two resellers, so it is not in the log of any domain. The suspensions of
    /// the former reseller become the operator's.
    fn assign(&mut self, customer: CustomerId, to: Option<AccountId>) -> Result<(), Refusal> {
        let from = self.directory.reseller_of(customer);
        self.audit.object.clone_from(&self.directory.need_customer(customer)?.name);
        let before = from.map(|id| self.reseller_name(id)).transpose()?;
        let after = to.map(|id| self.reseller_name(id)).transpose()?;
        if from == to {
            return Ok(());
        }
        self.audit.changed("reseller", before, after);
        match to {
            Some(reseller) => {
                self.put(Record::Resale(customer, Resale { reseller, suspended: BTreeSet::new() }))
            }
            None => self.remove(RecordName::Resale(customer)),
        }
        if let Some(former) = from {
            self.shut_out(former, customer);
        }
        Ok(())
    }

    /// Revokes the single-use links of a customer's accounts, which its former reseller may hold, and
    /// the reseller's links to those accounts.
    fn shut_out(&mut self, former: AccountId, customer: CustomerId) {
        let directory = self.directory;
        for id in directory.customer_entries(customer).flat_map(|entry| &entry.accounts) {
            if let Some(all) = directory.credentials(*id).filter(|all| !all.links.is_empty()) {
                self.put(Record::Credentials(*id, AccountCredentials { links: Vec::new(), ..all.clone() }));
            }
        }
        if let Some(record) = directory.sign_in(former) {
            let mut record = SignInRecord::clone(record);
            record.links.retain(|link| directory.customer_of_account(link.to) != Some(customer));
            self.put(Record::SignIn(former, record));
        }
    }

    /// Records who suspends `owner`, which is `customer` or one of its domains, and refuses that a
    /// reseller ends a suspension by an operator. An operator's suspension replaces the reseller's.
    pub(crate) fn track_suspension(
        &mut self,
        customer: CustomerId,
        owner: Owner,
        was_suspended: bool,
        suspended: bool,
    ) -> Result<(), Refusal> {
        let directory = self.directory;
        let Some(mut resale) = directory.resales.get(&customer).cloned() else { return Ok(()) };
        let is_imposed = was_suspended && !resale.suspended.remove(&owner);
        if !self.by_operator && suspended && !is_imposed {
            resale.suspended.insert(owner);
        } else if !self.by_operator && !suspended && is_imposed {
            return Err(Denial::Imposed.into());
        } else {
            resale.suspended.remove(&owner);
        }
        let is_kept = |id| directory.domain(id).is_some() || directory.deleted_domain(id).is_some();
        resale.suspended.retain(|one| !matches!(one, Owner::Domain(id) if !is_kept(*id)));
        self.put(Record::Resale(customer, resale));
        Ok(())
    }

    /// Gives a reseller the customers that it creates, and checks the pending writes against the
    /// invariants of the module.
    pub(crate) fn track_roles(&mut self, change: &Change) -> Result<(), Refusal> {
        let directory = self.directory;
        let is_fixed = |role: Role| matches!(role, Role::Reseller | Role::Support);
        let mut created = BTreeSet::new();
        for write in &self.writes {
            match write {
                Write::Put(Record::Account(id, new)) => {
                    let is_valid = match directory.account(*id) {
                        Some(old) => old.role == new.role || !(is_fixed(old.role) || is_fixed(new.role)),
                        None => !is_fixed(new.role) || new.domain.is_none(),
                    };
                    if !is_valid {
                        return Err(RoleRefusal::Fixed.into());
                    }
                }
                Write::Remove(RecordName::Account(id)) => {
                    if let Some(held) =
                        directory.customers_of_reseller(*id).find_map(|id| directory.customer(id))
                    {
                        return Err(RoleRefusal::HasCustomer { name: held.name.clone() }.into());
                    }
                }
                Write::Put(Record::Customer(id, _)) if directory.customer(*id).is_none() => {
                    created.extend([*id])
                }
                _ => {}
            }
        }
        if let Some(reseller) = self.reseller {
            for customer in created {
                self.put(Record::Resale(customer, Resale { reseller, suspended: BTreeSet::new() }));
            }
        }
        if directory.allowances.is_empty() { Ok(()) } else { self.check_allowances(change) }
    }
}
