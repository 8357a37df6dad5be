//! Customers, which own domains and hold a plan (decision 084).
//!
//! Invariants:
//! - Every domain, even a deleted one, belongs to one existing customer, and never to another.
//! - The plan of a customer exists while the customer has a domain that is not deleted.
//! - Every account of a customer counts in its plan, except for one administrator.

mod decide;

use crate::model::{Account, HostedDomain, Plan, PlanFields, PlanId};
use crate::refusal::Refusal;
use crate::store::indexes::{DomainEntry, Usage};
use crate::store::tables::Directory;
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, CustomerId, DomainId};
use serde::{Deserialize, Serialize};

/// The largest part of the administrator's quota that does not count in the plan.
const ALLOWANCE_MAX_BYTES: u64 = 100 << 20;

/// The holder of a plan and the owner of domains. Customers are strangers to each other.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Customer {
    /// The customer ID.
    #[n(0)] pub id: CustomerId,
    /// The name, unique regardless of case.
    #[n(1)] pub name: String,
    /// The plan that all its domains share.
    #[n(2)] pub plan: PlanId,
    /// The storage in addition to that of the plan, in bytes.
    #[n(3)] pub extra_storage_bytes: u64,
    /// The mailboxes in addition to those of the plan.
    #[n(4)] pub extra_mailboxes: u32,
    /// Whether mail is deferred and logins are refused in all its domains.
    #[n(5)] pub suspended: bool,
    /// Whether real use has reached the storage of an overcommitted plan.
    #[n(6)] pub storage_full: bool,
    /// Whether it was made for a domain and never renamed. It then ends with its last domain.
    #[n(7)] pub automatic: bool,
    /// The creation time: log time, in milliseconds since the Unix epoch.
    #[n(8)] pub created_ms: u64,
    /// The creator: a username, `console` or `system`.
    #[n(9)] pub created_by: String,
    /// The source address pool of all its mail, which overrides every other choice of a pool.
    #[n(10)] pub pool: Option<String>,
    /// Its identifier in a billing system. Several customers may have the same one.
    #[n(11)] pub external_id: Option<String>,
}

/// The argument of [`crate::Change::Customer`]. Only operators and resellers may make these changes.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum CustomerChange {
    /// Creates a customer without domains. The name and the plan are required.
    #[n(0)] Create(#[n(0)] CustomerFields),
    /// Updates a customer. A new plan, or fewer extras, must cover its usage.
    #[n(1)] Update {
        /// The customer.
        #[n(0)] customer: CustomerId,
        /// The fields to update.
        #[n(1)] update: CustomerFields,
    },
    /// Deletes a customer that has no domain, not even one that can be restored.
    #[n(2)] Delete(#[n(0)] CustomerId),
    /// Replaces the budgets that are chosen for a customer. Only operators may.
    #[n(3)] SetBudgets(#[n(0)] CustomerId, #[n(1)] crate::CustomerBudgets),
}

impl CustomerChange {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            CustomerChange::Create(_) => "customer.create",
            CustomerChange::Update { .. } => "customer.change",
            CustomerChange::Delete(_) => "customer.delete",
            CustomerChange::SetBudgets(..) => "customer.budgets",
        }
    }
}

/// The fields of a customer to set. `None` leaves a field unchanged.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct CustomerFields {
    /// The name.
    #[n(0)] pub name: Option<String>,
    /// The plan.
    #[n(1)] pub plan: Option<PlanId>,
    /// The storage in addition to that of the plan, in bytes.
    #[n(2)] pub extra_storage_bytes: Option<u64>,
    /// The mailboxes in addition to those of the plan.
    #[n(3)] pub extra_mailboxes: Option<u32>,
    /// Whether the customer is suspended.
    #[n(4)] pub suspended: Option<bool>,
    /// The identifier in a billing system; an empty one removes it. It needs the format of version 0.2.
    #[n(5)] pub external_id: Option<String>,
}

/// Why a change that concerns a customer was refused.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error, Encode, Decode)]
#[cbor(flat)]
pub enum CustomerRefusal {
    /// No customer has this ID or name.
    #[error("no such customer")]
    #[n(0)] Unknown,
    /// The customer has a domain, which may be deleted.
    #[error("the customer owns {domain}; delete and purge its domains first")]
    #[n(1)] HasDomain {
        /// One of its domains.
        #[n(0)] domain: String,
    },
    /// A customer without domains holds the plan.
    #[error("the customer {name} holds the plan; assign it another plan first")]
    #[n(2)] HoldsPlan {
        /// The customer.
        #[n(0)] name: String,
    },
    /// Only an operator could administer a domain after the change.
    #[error("this is the last administrator of {domain} who can log in; appoint another one first")]
    #[n(3)] LastAdministrator {
        /// The domain.
        #[n(0)] domain: String,
    },
}

impl CustomerRefusal {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            CustomerRefusal::Unknown => "unknown-customer",
            CustomerRefusal::HasDomain { .. } => "has-domains",
            CustomerRefusal::HoldsPlan { .. } => "plan-held",
            CustomerRefusal::LastAdministrator { .. } => "last-administrator",
        }
    }
}

impl Customer {
    /// The limits of `plan` with this customer's extras.
    pub(crate) fn limits(&self, plan: &Plan) -> PlanFields {
        PlanFields {
            storage_bytes: self.storage_bytes(plan),
            mailboxes: plan.fields.mailboxes.map(|count| count.saturating_add(self.extra_mailboxes)),
            ..plan.fields.clone()
        }
    }

    pub(crate) fn storage_bytes(&self, plan: &Plan) -> Option<u64> {
        plan.fields.storage_bytes.map(|bytes| bytes.saturating_add(self.extra_storage_bytes))
    }
}

impl Plan {
    /// The part of the administrator's quota that does not count, in bytes. It is never zero.
    pub(crate) fn allowance_bytes(&self) -> u64 {
        self.share_bytes().min(self.fields.storage_bytes.unwrap_or(u64::MAX)).clamp(1, ALLOWANCE_MAX_BYTES)
    }

    /// The part of `usage` that counts, given that it includes the customer's `administrator`.
    pub(crate) fn counted(&self, usage: Usage, administrator: &Account) -> Usage {
        let quota_bytes = administrator.quota_bytes.unwrap_or(0).min(self.allowance_bytes());
        usage.minus(Usage { mailboxes: 1, quota_bytes, ..Usage::default() })
    }
}

impl Directory {
    /// Looks up a customer by ID.
    pub fn customer(&self, id: CustomerId) -> Option<&Customer> {
        self.customers.get(&id)
    }

    /// Looks up a customer by name, ignoring case.
    pub fn customer_named(&self, name: &str) -> Option<&Customer> {
        let lower = name.to_lowercase();
        let ids = self.customer_names.candidates(lower.as_str());
        ids.filter_map(|id| self.customer(CustomerId(id))).find(|one| one.name.to_lowercase() == lower)
    }

    /// All customers, in the order of their IDs.
    pub fn all_customers(&self) -> impl Iterator<Item = &Customer> {
        self.customers.values()
    }

    /// The customer that owns a domain; `None` if the domain is unknown or deleted.
    pub fn customer_of_domain(&self, id: DomainId) -> Option<CustomerId> {
        self.domain(id).map(|domain| domain.customer)
    }

    /// The customer of an account; `None` if the account is unknown, or an operator without a domain.
    pub fn customer_of_account(&self, id: AccountId) -> Option<CustomerId> {
        self.customer_of_domain(self.account(id)?.domain?)
    }

    /// The domains and subdomains of a customer, oldest first.
    pub fn domains_of_customer(&self, id: CustomerId) -> impl Iterator<Item = DomainId> {
        self.customer_domains.range((id, DomainId(0))..=(id, DomainId(u64::MAX))).map(|(_, domain)| *domain)
    }

    /// The administrator of a customer's oldest domain, who does not count as a mailbox.
    pub fn customer_administrator(&self, id: CustomerId) -> Option<AccountId> {
        self.customer_entries(id).next().map(|entry| entry.record.administrator)
    }

    /// Whether a domain, its parent or its customer is suspended.
    pub fn is_suspended(&self, id: DomainId) -> bool {
        self.domain(id).is_some_and(|domain| domain.suspended || self.suspended_with(domain).is_some())
    }

    /// The name of the customer or the parent whose suspension covers a domain.
    pub(crate) fn suspended_with(&self, domain: &HostedDomain) -> Option<&str> {
        if let Some(customer) = self.customer(domain.customer).filter(|customer| customer.suspended) {
            return Some(customer.name.as_str());
        }
        self.domain(domain.parent?).filter(|parent| parent.suspended).map(|parent| parent.name.as_str())
    }

    pub(crate) fn need_customer(&self, id: CustomerId) -> Result<&Customer, Refusal> {
        self.customer(id).ok_or(Refusal::Customer(CustomerRefusal::Unknown))
    }

    pub(crate) fn need_plan(&self, customer: &Customer) -> Result<&Plan, Refusal> {
        self.plan(customer.plan).ok_or(Refusal::UnknownPlan)
    }

    pub(crate) fn customer_entries(&self, id: CustomerId) -> impl Iterator<Item = &DomainEntry> {
        self.domains_of_customer(id).filter_map(|domain| self.domains.get(&domain))
    }

    /// The usage of all domains of a customer that counts in its plan. The deleted data of accounts under
    /// legal hold takes storage as a quota does.
    pub(crate) fn customer_usage(&self, customer: &Customer) -> Usage {
        let add =
            |sum: Usage, entry: &DomainEntry| sum.plus(entry.usage).plus(Usage::of_domain(&entry.record));
        let preserved = Usage { quota_bytes: self.legal_hold_bytes(customer.id), ..Usage::default() };
        let total = self.customer_entries(customer.id).fold(preserved, add);
        let administrator = self.customer_administrator(customer.id).and_then(|id| self.account(id));
        self.plan(customer.plan).zip(administrator).map_or(total, |(plan, one)| plan.counted(total, one))
    }
}
