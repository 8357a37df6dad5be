//! Deleted accounts and domains that can still be restored: `/deleted`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// An account that was deleted on its own, and whose mail and settings are still kept.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct DeletedAccount {
    /// The identifier that the account had, and has again after a restore.
    pub id: u64,
    /// The login name.
    pub username: String,
    /// The primary address; `null` for an operator without a mailbox.
    pub address: Option<String>,
    /// The person's name.
    pub real_name: String,
    /// The time of the deletion, in milliseconds since the Unix epoch.
    pub deleted_ms: u64,
    /// The username of whoever deleted it, or `console`.
    pub deleted_by: String,
    /// When it will be purged, in milliseconds since the Unix epoch.
    pub purge_ms: u64,
    /// Whether the caller may restore and purge it.
    pub permitted: bool,
}

/// A deleted domain whose accounts, mail and settings are still kept.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct DeletedDomain {
    /// The identifier that the domain had, and has again after a restore.
    pub id: u64,
    /// The primary name.
    pub name: String,
    /// The name of its plan; `null` for a subdomain, or if the plan has been deleted since.
    pub plan: Option<String>,
    /// Whether it is a subdomain.
    pub subdomain: bool,
    /// The number of accounts that were deleted with it.
    pub accounts: usize,
    /// The time of the deletion, in milliseconds since the Unix epoch.
    pub deleted_ms: u64,
    /// The username of whoever deleted it, or `console`.
    pub deleted_by: String,
    /// When it will be purged, in milliseconds since the Unix epoch.
    pub purge_ms: u64,
    /// Whether the caller may restore and purge it.
    pub permitted: bool,
}

/// The body of `POST /deleted/domains/{id}/restore`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DomainRestore {
    /// The name of a plan to use in place of the one that the domain had.
    pub plan: Option<String>,
    /// Whether the name may overlap another customer's. Only an operator in person may set this. The control socket implies it.
    pub waive_proof: bool,
}

/// How long deletions can be undone.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DeletionSettings {
    /// The time in milliseconds, from 0 to 365 days. It also applies to earlier deletions.
    pub keep_ms: u64,
}
