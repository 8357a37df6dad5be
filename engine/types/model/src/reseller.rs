//! Resellers and their allowances.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// What a reseller may give to all its customers together. An omitted total is unlimited.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ResellerAllowance {
    /// The names of the plans that the reseller may assign.
    pub plans: Vec<String>,
    /// The number of customers.
    pub customers: Option<u32>,
    /// The sum of the domains that the customers' plans allow.
    pub domains: Option<u32>,
    /// The sum of the mailboxes that the customers' plans and extras allow.
    pub mailboxes: Option<u32>,
    /// The sum of the storage that the customers' plans and extras allow, in bytes.
    pub storage_bytes: Option<u64>,
    /// Whether the domains that the reseller enters need no proof.
    pub any_domain: bool,
}

/// What the customers of a reseller take of its allowance. `null` means that a plan has no such limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ResellerTotals {
    /// The number of customers.
    pub customers: u64,
    /// The number of domains.
    pub domains: Option<u64>,
    /// The number of mailboxes.
    pub mailboxes: Option<u64>,
    /// The storage, in bytes.
    pub storage_bytes: Option<u64>,
}

/// An account that creates and manages customers within an allowance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Reseller {
    /// The login name.
    pub username: String,
    /// The name of the person or company.
    pub real_name: String,
    /// Whether its login and its API tokens are rejected. Its customers are not affected.
    pub disabled: bool,
    /// The time of creation, in milliseconds since the Unix epoch.
    pub created_ms: u64,
    /// What it may give to its customers.
    pub allowance: ResellerAllowance,
    /// What it has given to them.
    pub assigned: ResellerTotals,
}

/// The body of `PUT /customers/{customer}/reseller`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CustomerReseller {
    /// The username of the reseller; `null` returns the customer to the provider.
    pub reseller: Option<String>,
}
