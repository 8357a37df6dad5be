//! Customers: `/customers`.

use crate::PlanUsage;
use minicbor::{Decode, Encode};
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
    /// Its identifier in a billing system.
    pub external_id: Option<String>,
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
    /// The bytes of its accounts, aliases, lists, rules and other settings in the directory.
    pub directory_bytes: PlanUsage,
    /// The account with the most of those bytes; `null` while less than half of the budget is used.
    pub largest_account: Option<LargestAccount>,
    /// The budgets that an operator has chosen.
    pub budgets: CustomerBudgets,
    /// The time of creation, in milliseconds since the Unix epoch.
    pub created_ms: u64,
    /// The username of the creator, or `console` or `system`.
    pub created_by: String,
}

/// An account and its part of the directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LargestAccount {
    /// The login name of the account.
    pub username: String,
    /// Its bytes in the directory.
    pub bytes: u64,
}

/// The budgets that replace the defaults of a customer, and the body of
/// `PUT /customers/{customer}/budgets`. A member that is omitted or `null` has its default.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema, Encode, Decode)]
#[serde(default, deny_unknown_fields)]
pub struct CustomerBudgets {
    /// The most bytes in the directory. The default is 16 MiB, and 256 KiB for each mailbox.
    #[n(0)] pub directory_bytes: Option<u64>,
    /// The most messages of each account. The default is 10,000, and one for each 4 KiB of its quota.
    #[n(1)] pub account_messages: Option<u64>,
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
    /// Its identifier in a billing system.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub external_id: Option<String>,
}

/// The body of `PATCH /customers/{customer}`. Omitted fields are unchanged.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CustomerUpdate {
    /// The new name.
    pub name: Option<String>,
    /// Its identifier in a billing system; an empty one removes it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub external_id: Option<String>,
    /// The name of the new plan.
    pub plan: Option<String>,
    /// The storage in addition to that of the plan, in bytes.
    pub extra_storage_bytes: Option<u64>,
    /// The mailboxes in addition to those of the plan.
    pub extra_mailboxes: Option<u32>,
    /// Whether mail is deferred and logins are rejected in all its domains.
    pub suspended: Option<bool>,
}
