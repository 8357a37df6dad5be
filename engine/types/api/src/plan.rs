//! Plans, which limit the resources of a domain and its subdomains: `/plans`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A plan. A limit of `null` means unlimited.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Plan {
    /// The identifier.
    pub id: u32,
    /// The name, unique regardless of case.
    pub name: String,
    /// The limit on the sum of all account quotas, in bytes.
    pub storage_bytes: Option<u64>,
    /// The limit on the number of accounts that have a mailbox.
    pub mailboxes: Option<u32>,
    /// The limit on the number of subdomains.
    pub subdomains: Option<u32>,
    /// The limit on the number of aliases, not counting the default addresses.
    pub aliases: Option<u32>,
    /// Whether `storage_bytes` limits real use, so that the sum of quotas may exceed it.
    pub overcommit: bool,
    /// The number of domains on this plan.
    pub domains: usize,
}

/// The body of `POST /plans`. An omitted limit means unlimited.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewPlan {
    /// The name, unique regardless of case.
    pub name: String,
    /// The limit on the sum of all account quotas, in bytes.
    pub storage_bytes: Option<u64>,
    /// The limit on the number of accounts that have a mailbox.
    pub mailboxes: Option<u32>,
    /// The limit on the number of subdomains.
    pub subdomains: Option<u32>,
    /// The limit on the number of aliases.
    pub aliases: Option<u32>,
    /// Whether `storage_bytes` limits real use, so that the sum of quotas may exceed it.
    #[serde(default)]
    pub overcommit: bool,
}

/// The body of `PATCH /plans/{plan}`. Omitted fields are unchanged; `null` removes a limit.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct PlanUpdate {
    /// The new name.
    pub name: Option<String>,
    /// The limit on the sum of all account quotas, in bytes.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub storage_bytes: Option<Option<u64>>,
    /// The limit on the number of accounts that have a mailbox.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub mailboxes: Option<Option<u32>>,
    /// The limit on the number of subdomains.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub subdomains: Option<Option<u32>>,
    /// The limit on the number of aliases.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub aliases: Option<Option<u32>>,
    /// Whether `storage_bytes` limits real use, so that the sum of quotas may exceed it.
    pub overcommit: Option<bool>,
}
