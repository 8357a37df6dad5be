//! The changes that a reseller may make beyond those of an administrator of its customers' domains.
//!
//! Invariant: a reseller gives no account power at another customer, so that a customer can leave it
//! without taking anything along or leaving anything behind.

use super::RoleRefusal;
use crate::command::{Administrator, Change, DomainChange, NewDomain};
use crate::customer::CustomerChange;
use crate::hosting::HostingChange;
use crate::model::{HostedDomain, PlanId, PlanSource};
use crate::policy::permissions::{PermissionsChange, Right};
use crate::refusal::Refusal;
use crate::store::table::Owner;
use crate::store::tables::Directory;
use estafette_types::{AccountId, CustomerId, Domain, DomainId};

fn require(is_allowed: bool) -> Result<(), Refusal> {
    if is_allowed { Ok(()) } else { Err(Refusal::NotAllowed) }
}

/// Whether `name` is `parent` or lies below it.
pub(crate) fn is_within(name: &str, parent: &str) -> bool {
    name.strip_suffix(parent).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
}

impl Directory {
    /// The part of [`Directory::allowed`] for resellers. `None` leaves the change to the general rules.
    pub(crate) fn allowed_to_reseller(
        &self,
        actor: AccountId,
        change: &Change,
    ) -> Option<Result<(), Refusal>> {
        let owns = |customer: CustomerId| require(self.reseller_of(customer) == Some(actor));
        let refuses = |is_refused: bool| is_refused.then_some(Err(Refusal::NotAllowed));
        match change {
            Change::Customer(CustomerChange::Create(fields)) => {
                Some(self.may_assign(actor, None, fields.plan))
            }
            Change::Customer(CustomerChange::Update { customer, update }) => {
                Some(owns(*customer).and_then(|()| self.may_assign(actor, Some(*customer), update.plan)))
            }
            Change::Customer(CustomerChange::Delete(customer)) => Some(owns(*customer)),
            Change::CreateDomain(new) => Some(self.may_create_domain(actor, new)),
            Change::ChangeDomain { domain, change: DomainChange { plan, .. } } => {
                let customer = self.customer_of_domain(*domain)?;
                Some(owns(customer).and_then(|()| self.may_assign(actor, Some(customer), *plan)))
            }
            Change::DeleteDomain { domain } => {
                let entry = self.domains.get(domain)?;
                let mut accounts = entry.accounts.iter().filter_map(|id| self.account(*id));
                let is_own = owns(entry.record.customer);
                Some(
                    is_own
                        .and_then(|()| accounts.try_for_each(|one| self.opens(actor, one, Right::Accounts))),
                )
            }
            Change::Hosting(HostingChange::PurgeDomain(id)) => Some(self.own_deleted(actor, *id).map(drop)),
            Change::Hosting(HostingChange::RestoreDomain { domain, plan }) => {
                Some(self.own_deleted(actor, *domain).and_then(|domain| {
                    self.may_assign(actor, Some(domain.customer), *plan)?;
                    self.check_claim(actor, &domain.name)
                }))
            }
            Change::Permissions(PermissionsChange::SetDelegate { domain, account, delegation: Some(_) }) => {
                refuses(self.customer_of_account(*account) != self.customer_of_domain(*domain))
            }
            Change::SetSendAs { account, sender, granted: true } => {
                let customer = self.hosted_domain_of(sender).and_then(|id| self.customer_of_domain(id));
                refuses(customer != self.customer_of_account(*account))
            }
            _ => None,
        }
    }

    /// A customer may keep a plan that the reseller cannot assign.
    fn may_assign(
        &self,
        actor: AccountId,
        customer: Option<CustomerId>,
        plan: Option<PlanId>,
    ) -> Result<(), Refusal> {
        let held = customer.and_then(|id| self.customer(id)).map(|customer| customer.plan);
        let Some(plan) = plan.filter(|plan| Some(*plan) != held) else { return Ok(()) };
        require(self.allowance(actor).is_some_and(|allowance| allowance.plans.contains(&plan)))
    }

    fn may_create_domain(&self, actor: AccountId, new: &NewDomain) -> Result<(), Refusal> {
        match new.plan_source {
            PlanSource::Plan(plan) => self.may_assign(actor, None, Some(plan))?,
            PlanSource::Customer(customer) => require(self.reseller_of(customer) == Some(actor))?,
            PlanSource::Subdomain { of } => require(self.administers(actor, of))?,
        }
        match &new.administrator {
            Administrator::New(account) => require(!account.role.is_provider())?,
            Administrator::Existing(id) => {
                self.opens(actor, self.account(*id).ok_or(Refusal::NotAllowed)?, Right::Accounts)?;
            }
        }
        self.check_claim(actor, &new.name)
    }

    /// A deleted domain of one of the reseller's customers, unless an operator has deleted it.
    fn own_deleted(&self, actor: AccountId, id: DomainId) -> Result<&HostedDomain, Refusal> {
        let deleted = self.deleted_domain(id).filter(|one| !one.note.by_operator).map(|one| &one.domain);
        deleted.filter(|domain| self.reseller_of(domain.customer) == Some(actor)).ok_or(Refusal::NotAllowed)
    }

    /// Whether a name is, contains or lies within a name of a domain for which `is_foreign` holds.
    /// Claims do not count. It examines all hosted names.
    pub fn overlaps_domain(&self, name: &Domain, is_foreign: impl Fn(DomainId) -> bool) -> bool {
        let name = name.as_str();
        let hosted = || self.names.iter().map(|(other, id)| (other.as_str(), *id));
        // A name below several hosted domains belongs to the nearest one.
        let above = hosted().filter(|(other, id)| is_within(name, other) && !self.is_claim_id(*id));
        let nearest = above.max_by_key(|(other, _)| other.len());
        nearest.is_some_and(|(_, id)| is_foreign(id))
            || hosted().any(|(other, id)| is_within(other, name) && is_foreign(id) && !self.is_claim_id(id))
    }

    /// Refuses a name that overlaps a stranger's domain, or one whose deletion only somebody else can
    /// undo.
    fn check_claim(&self, actor: AccountId, name: &Domain) -> Result<(), Refusal> {
        let is_foreign = self.overlaps_domain(name, |id| self.reseller_of_domain(id) != Some(actor));
        let name = name.as_str();
        let is_strangers_claim =
            |domain: &HostedDomain| self.is_claim(domain) && self.reseller_of(domain.customer) != Some(actor);
        let deleted = self.deleted_domains().filter(|one| !is_strangers_claim(&one.domain));
        let mut reserved = deleted.filter(|one| self.own_deleted(actor, one.domain.id).is_err());
        let is_taken = !name.contains('.')
            || is_foreign
            || reserved.any(|one| {
                is_within(name, one.domain.name.as_str()) || is_within(one.domain.name.as_str(), name)
            });
        if is_taken { Err(RoleRefusal::ForeignName { name: name.to_owned() }.into()) } else { Ok(()) }
    }

    /// Whether a reseller could rid a domain of something that an operator has imposed on it or on its
    /// customer, by deleting it and creating it anew.
    pub(crate) fn binds_reseller(&self, id: DomainId) -> bool {
        let Some(domain) = self.domain(id) else { return false };
        let Some(customer) = self.customer(domain.customer) else { return false };
        let is_imposed = |owner: Owner| !self.is_suspended_by_reseller(customer.id, owner);
        let mut lineage = [Some(id), domain.parent].into_iter().flatten().filter_map(|id| self.domain(id));
        (customer.suspended && is_imposed(Owner::Customer(customer.id)))
            || lineage.any(|one| one.suspended && is_imposed(Owner::Domain(one.id)))
            || customer.pool.is_some()
            || self.domain_sending(id).pool.is_some()
            || !self.customer_limits(customer.id).operator.is_empty()
    }
}
