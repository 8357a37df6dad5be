//! The audit log of directory changes: `/audit`.

use crate::AuditField;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// Selects a page of the audit log, which is ordered from newest to oldest.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct AuditQuery {
    /// Restricts the log to this domain and its subdomains. Required for domain administrators.
    pub domain: Option<String>,
    /// The author: a username, an address, `console` or `system`.
    pub actor: String,
    /// Part of the name of the object, or an address of an account.
    pub object: String,
    /// An action such as `account.password`, or its first components, such as `account`.
    pub action: String,
    /// Part of the author's username, the object, the client's address or a value.
    pub search: String,
    /// Omits entries before this time, in milliseconds since the Unix epoch.
    pub from_ms: u64,
    /// Omits entries from this time on, in milliseconds since the Unix epoch.
    pub before_ms: Option<u64>,
    /// Keeps those entries at `before_ms` whose `sequence` is lower than this.
    pub before_sequence: Option<u64>,
    /// The `next` of the previous page.
    pub after: Option<String>,
    /// The maximum number of entries.
    pub limit: Option<usize>,
}

/// One change to the directory, or an administrator's activity outside it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct AuditEntry {
    /// The time of the change, in milliseconds since the Unix epoch.
    pub time_ms: u64,
    /// A counter that increases with every change.
    pub sequence: u64,
    /// The username of the author, or `console` or `system`.
    pub actor: String,
    /// The present primary address of the author.
    pub actor_address: Option<String>,
    /// The client's IP address, `local` for the control socket, or `internal`.
    pub origin: String,
    /// The kind of change: a stable code such as `account.create`.
    pub action: String,
    /// The name of the changed object.
    pub object: String,
    /// The present primary address of the object, if that is an account.
    pub object_address: Option<String>,
    /// The domain of the object; `null` for the cluster, or if the domain has been deleted.
    pub domain: Option<String>,
    /// The changed fields.
    pub fields: Vec<AuditField>,
}

impl AuditEntry {
    /// The changed fields in one line.
    pub fn changes(&self) -> String {
        let change = |field: &AuditField| {
            let name = &field.name;
            let after = field.after.as_deref().unwrap_or_default();
            match field.before.as_deref() {
                None | Some("") => format!("{name}: {after}"),
                Some(before) => format!("{name}: {before} → {after}"),
            }
        };
        self.fields.iter().map(change).collect::<Vec<_>>().join("; ")
    }
}
