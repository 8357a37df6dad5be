//! Resellers and support accounts, which work on the provider's side (decision 131).
//!
//! Invariants:
//! - Such an account has no mailbox and never changes its role, so no customer has power over it.
//! - A customer has at most one reseller, and a reseller that has customers cannot be deleted.
//! - No command takes a reseller beyond its [`Allowance`].
//! - A support account has no right in any domain. The API decides what it may read.

mod allowance;
mod decide;
mod rights;

pub use allowance::{Allowance, Totals};
pub(crate) use rights::is_within;

use crate::login::password::PasswordHash;
use crate::model::{Account, PlanId, Role};
use crate::store::table::{Indexing, Owner};
use crate::store::tables::Directory;
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, CustomerId, DomainId, Username};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The argument of [`crate::Change::Role`]. Only operators may make these changes.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum RoleChange {
    /// Creates a reseller, or a support account. Neither has a mailbox.
    #[n(0)] CreateAccount {
        /// The login name. It must not end with a digit.
        #[n(0)] username: Username,
        /// The person's full name.
        #[n(1)] real_name: String,
        /// A hash from [`crate::login::password::Hasher`]; `None` for no password.
        #[n(2)] password_hash: Option<PasswordHash>,
        /// The allowance of a reseller; `None` creates a support account.
        #[n(3)] allowance: Option<Allowance>,
    },
    /// Replaces the allowance of a reseller. It must cover the reseller's customers.
    #[n(1)] SetAllowance {
        /// The reseller.
        #[n(0)] reseller: AccountId,
        /// The new allowance.
        #[n(1)] allowance: Allowance,
    },
    /// Gives a customer to a reseller, whose allowance must cover it. Idempotent.
    #[n(2)] Assign {
        /// The customer.
        #[n(0)] customer: CustomerId,
        /// `None` returns the customer to the provider.
        #[n(1)] reseller: Option<AccountId>,
    },
}

impl RoleChange {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            RoleChange::CreateAccount { allowance: Some(_), .. } => "reseller.create",
            RoleChange::CreateAccount { .. } => "support.create",
            RoleChange::SetAllowance { .. } => "reseller.allowance",
            RoleChange::Assign { .. } => "customer.reseller",
        }
    }
}

/// Why a change that concerns a reseller or a support account was refused.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error, Encode, Decode)]
#[cbor(flat)]
pub enum RoleRefusal {
    /// No reseller has this ID or name.
    #[error("no such reseller")]
    #[n(0)] UnknownReseller,
    /// The change would give or take the role of a reseller or of support.
    #[error("resellers and support have accounts of their own, whose role is fixed; create another account")]
    #[n(1)] Fixed,
    /// The reseller still has a customer.
    #[error("the reseller has the customer {name}; assign its customers to somebody else first")]
    #[n(2)] HasCustomer {
        /// One of its customers.
        #[n(0)] name: String,
    },
    /// The customers of a reseller would get more than its allowance.
    #[error("the allowance of the reseller {reseller} for {total} is {allowed}, but its customers would need {needed}")]
    #[n(3)] Exceeded {
        /// The reseller's username.
        #[n(0)] reseller: String,
        /// `customers`, `domains`, `mailboxes` or `storage`.
        #[n(1)] total: String,
        /// The allowance, in readable form.
        #[n(2)] allowed: String,
        /// The sum after the change, in readable form.
        #[n(3)] needed: String,
    },
    /// A customer would have no limit on something that the allowance limits.
    #[error("the allowance of the reseller {reseller} limits {total}, so the plans of its customers must too")]
    #[n(4)] Unlimited {
        /// The reseller's username.
        #[n(0)] reseller: String,
        /// `domains`, `mailboxes` or `storage`.
        #[n(1)] total: String,
    },
    /// The name is, contains or lies within a name of somebody else.
    #[error("the name {name} is not available; ask an operator")]
    #[n(5)] ForeignName {
        /// The name that was asked for.
        #[n(0)] name: String,
    },
    /// The domain is only a claim.
    #[error("{name} is not proven to belong to its customer; see `estafette domain proof {name}`")]
    #[n(6)] Unproven {
        /// The name of the domain.
        #[n(0)] name: String,
    },
}

impl RoleRefusal {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            RoleRefusal::UnknownReseller => "unknown-reseller",
            RoleRefusal::Fixed => "fixed-role",
            RoleRefusal::HasCustomer { .. } => "has-customers",
            RoleRefusal::Exceeded { .. } => "allowance-exceeded",
            RoleRefusal::Unlimited { .. } => "allowance-needs-limit",
            RoleRefusal::ForeignName { .. } => "foreign-name",
            RoleRefusal::Unproven { .. } => "unproven-name",
        }
    }
}

impl From<RoleRefusal> for crate::Refusal {
    fn from(refusal: RoleRefusal) -> crate::Refusal {
        crate::Refusal::Role(refusal)
    }
}

/// The record of a customer that belongs to a reseller.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Resale {
    #[n(0)] pub(crate) reseller: AccountId,
    /// The customer and the domains that the reseller has suspended. Other suspensions are an operator's.
    #[n(1)] pub(crate) suspended: BTreeSet<Owner>,
}

impl Resale {
    pub(crate) fn index(directory: &mut Directory, &id: &CustomerId, resale: &Resale, step: Indexing) {
        step.apply(&mut directory.resold, [(resale.reseller, id)]);
    }
}

impl Directory {
    /// The reseller of a customer; `None` if the provider serves the customer directly.
    pub fn reseller_of(&self, customer: CustomerId) -> Option<AccountId> {
        self.resales.get(&customer).map(|resale| resale.reseller)
    }

    /// The reseller of a domain's customer; `None` also if the domain is deleted.
    pub fn reseller_of_domain(&self, domain: DomainId) -> Option<AccountId> {
        self.reseller_of(self.customer_of_domain(domain)?)
    }

    /// The customers of a reseller, oldest first. Any other account has none.
    pub fn customers_of_reseller(&self, reseller: AccountId) -> impl Iterator<Item = CustomerId> {
        self.resold.range((reseller, CustomerId(0))..=(reseller, CustomerId(u64::MAX))).map(|(_, id)| *id)
    }

    /// All resellers and support accounts, oldest first.
    pub fn resellers_and_support(&self) -> impl Iterator<Item = &Account> {
        self.resellers_and_support.iter().filter_map(|id| self.account(*id)).map(|account| &**account)
    }

    /// Whether an account decides on the settings of a whole customer: as an operator, as its reseller,
    /// or as an administrator of all its domains, of which there must be one.
    pub fn administers_customer(&self, actor: AccountId, customer: CustomerId) -> bool {
        let mut domains = self.domains_of_customer(customer).peekable();
        // A deleted domain returns under the identity provider or LDAP server that was set meanwhile.
        let deleted = self.deleted_domains().map(|one| &one.domain);
        let mut deleted = deleted.filter(|one| one.customer == customer && one.parent.is_none());
        let has_withdrawn = |one: &crate::HostedDomain| self.is_claim(one) && self.is_assigned(actor, one.id);
        self.account(actor).is_some_and(|account| account.role == Role::Operator)
            || self.reseller_of(customer) == Some(actor)
            || (domains.peek().is_some()
                && domains.all(|domain| self.administers(actor, domain))
                && deleted.all(|one| one.administrator == actor || has_withdrawn(one)))
    }

    /// Whether an account is in a domain of a customer, and has no power beyond that customer.
    pub fn is_confined_to(&self, account: &Account, customer: CustomerId) -> bool {
        let is_own = |domain: DomainId| self.customer_of_domain(domain) == Some(customer);
        // An appointment in a deleted domain returns with that domain.
        let is_own_deleted = |id| self.deleted_domain(id).is_some_and(|one| one.domain.customer == customer);
        !account.role.is_provider()
            && account.domain.is_some_and(is_own)
            && self.domains_naming(account.id).all(|domain| is_own(domain) || is_own_deleted(domain))
    }

    /// Whether an account may know of a plan. A reseller knows only the plans that it may assign or
    /// that its customers hold, and a customer's account only those of the domains that it administers.
    pub fn knows_plan(&self, actor: AccountId, plan: PlanId) -> bool {
        let holds = |id: CustomerId| self.customer(id).is_some_and(|customer| customer.plan == plan);
        if let Some(allowance) = self.allowance(actor) {
            return allowance.plans.contains(&plan) || self.customers_of_reseller(actor).any(holds);
        }
        self.account(actor).is_some_and(|account| account.role.is_provider())
            || self
                .administered_domains(actor)
                .into_iter()
                .filter_map(|id| self.customer_of_domain(id))
                .any(holds)
    }

    /// Whether the reseller of `customer` made the present suspension of `owner`, which is the customer
    /// or one of its domains.
    pub(crate) fn is_suspended_by_reseller(&self, customer: CustomerId, owner: Owner) -> bool {
        self.resales.get(&customer).is_some_and(|resale| resale.suspended.contains(&owner))
    }
}
