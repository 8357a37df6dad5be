//! The erasure of accounts and customers: `/erasures`. Times are in milliseconds since the Unix epoch.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The body of `POST /erasures`. It names either an account or a customer, which may be deleted or purged.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct NewErasure {
    /// The username or an address of the account.
    pub account: Option<String>,
    /// The name of the customer.
    pub customer: Option<String>,
    /// The same name again.
    pub confirm: String,
    /// Chooses among several that have had the name. The error `ambiguous-name` lists their IDs.
    pub id: Option<String>,
}

/// The progress of an erasure.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Erasure {
    /// The ID, such as `account-17`.
    pub id: String,
    /// The number of erased accounts. For a customer, it is 0 until the domains are purged.
    pub accounts: u64,
    /// The time of the request.
    pub requested_ms: u64,
    /// The time at which the last node had wiped its files; `null` until then.
    pub finished_ms: Option<u64>,
    /// The Raft groups that have yet to delete their rows.
    pub pending_groups: Vec<String>,
    /// The nodes that have yet to wipe their files.
    pub pending_nodes: Vec<u64>,
    /// The pending nodes that cannot be reached. They wipe their files when they return.
    pub unreachable_nodes: Vec<u64>,
    /// The errors that hold up pending nodes. The nodes keep trying. Lists omit the errors.
    pub problems: Vec<String>,
}

/// The data of an erasure that remains in the configured backup repository.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ErasureRemains {
    /// The repository; `null` if no reachable node has one in its settings.
    pub repository: Option<String>,
    /// The backups from the creation of the erased objects to their erasure, newest first.
    pub backups: Vec<RemainingBackup>,
    /// Whether the repository may hold erased data. The prune that deletes the last of `backups`, or
    /// the next prune, ends that.
    pub holds_data: bool,
}

/// A backup that may hold erased data.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct RemainingBackup {
    /// The ID of the backup.
    pub id: String,
    /// The time at which it was taken.
    pub time_ms: u64,
    /// The nightly run that deletes it, if all runs succeed; `null` if only an operator will delete it.
    pub expires_ms: Option<u64>,
}
