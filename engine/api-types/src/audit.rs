//! The audit log of directory changes: `/audit`.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// Selects a page of the audit log, which is ordered from newest to oldest.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct AuditQuery {
    /// Restricts the log to this domain. Required for domain administrators.
    pub domain: Option<String>,
    /// Omits entries before this time, in milliseconds since the Unix epoch.
    pub from_ms: u64,
    /// The `time_ms` of the last entry of the previous page.
    pub before_ms: Option<u64>,
    /// The `sequence` of the last entry of the previous page.
    pub before_sequence: Option<u64>,
    /// The maximum number of entries.
    pub limit: Option<usize>,
}

/// One change to the directory.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct AuditEntry {
    /// The time of the change, in milliseconds since the Unix epoch.
    pub time_ms: u64,
    /// A counter that increases with every change.
    pub sequence: u64,
    /// The username of the author, or `console` or `system`.
    pub actor: String,
    /// The client's IP address, `local` for the control socket, or `internal`.
    pub origin: String,
    /// The kind of change.
    pub action: String,
    /// The name of the changed object.
    pub object: String,
    /// The changed fields.
    pub fields: Vec<AuditField>,
}

/// The old and new value of a field.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct AuditField {
    /// The name of the field.
    pub name: String,
    /// The old value; `null` if it was not set.
    pub before: Option<String>,
    /// The new value; `null` if it was removed.
    pub after: Option<String>,
}
