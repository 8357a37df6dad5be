//! Customers: `/customers`.

use crate::PlanUsage;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A customer with its use of the plan. The limits include the extra storage and mailboxes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = Customer)]
pub struct CustomerInfo {
    /// The identifier.
    pub id: u64,
    /// The name, unique regardless of case.
    pub name: String,
    /// The name of its plan. It is empty if the plan and all domains of the customer were deleted.
    pub plan: String,
    /// The storage in addition to that of the plan, in bytes.
    pub extra_storage_bytes: u64,
    /// The mailboxes in addition to those of the plan.
    pub extra_mailboxes: u32,
    /// Whether mail is deferred and logins are rejected in all its domains.
    pub suspended: bool,
    /// Whether the customer is suspended, and only an operator can end that.
    pub suspension_imposed: bool,
    /// The username of its reseller; `null` if the provider serves it directly.
    pub reseller: Option<String>,
    /// Whether the storage limits real use instead of the sum of quotas.
    pub overcommit: bool,
    /// Whether mail is deferred, because real use has reached the storage of an overcommitted plan.
    pub storage_full: bool,
    /// The username of the administrator of its oldest domain, who does not count as a mailbox.
    pub administrator: Option<String>,
    /// The domains and subdomains that the caller administers, oldest first.
    pub domain_names: Vec<String>,
    /// Domains, not counting subdomains and domain aliases.
    pub domains: PlanUsage,
    /// Subdomains.
    pub subdomains: PlanUsage,
    /// Accounts, not counting the administrator.
    pub mailboxes: PlanUsage,
    /// The sum of all account quotas, less the administrator's allowance, in bytes.
    pub storage_bytes: PlanUsage,
    /// Aliases, not counting the default addresses.
    pub aliases: PlanUsage,
    /// The time of creation, in milliseconds since the Unix epoch.
    pub created_ms: u64,
    /// The username of the creator, or `console` or `system`.
    pub created_by: String,
}

/// The body of `POST /customers`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewCustomer {
    /// The name, unique regardless of case.
    pub name: String,
    /// The name of the plan.
    pub plan: String,
    /// The storage in addition to that of the plan, in bytes. The default is none.
    pub extra_storage_bytes: Option<u64>,
    /// The mailboxes in addition to those of the plan. The default is none.
    pub extra_mailboxes: Option<u32>,
}

/// The body of `PATCH /customers/{customer}`. Omitted fields are unchanged.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CustomerUpdate {
    /// The new name.
    pub name: Option<String>,
    /// The name of the new plan.
    pub plan: Option<String>,
    /// The storage in addition to that of the plan, in bytes.
    pub extra_storage_bytes: Option<u64>,
    /// The mailboxes in addition to those of the plan.
    pub extra_mailboxes: Option<u32>,
    /// Whether mail is deferred and logins are rejected in all its domains.
    pub suspended: Option<bool>,
}
