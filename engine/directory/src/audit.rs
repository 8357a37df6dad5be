//! The audit log: who changed what, when, and from where.
//!
//! Entries are rows ordered by log time, written in the same transaction as the change. They hold
//! names as they were at that time, and never a password or hash.

use crate::command::Origin;
use crate::error::Error;
use crate::rows::{RowSource, audit_range, read_audit};
use estafette_types::{AccountId, DomainId};
use serde::{Deserialize, Serialize};

/// The most entries that one query returns.
pub const AUDIT_PAGE_MAX: usize = 1_000;
/// The most entries that one query examines. A selective query continues with `before`.
const AUDIT_SCAN_MAX: usize = 100_000;
/// The longest field value, in bytes. Longer values are truncated.
const FIELD_MAX: usize = 1_000;
/// The most fields in one entry.
const FIELDS_MAX: usize = 100;

/// The record of one applied change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditEntry {
    /// Log time, in milliseconds since the Unix epoch.
    pub time_ms: u64,
    /// Increases by one with each change.
    pub sequence: u64,
    /// The username of the actor, or `system` or `console`.
    pub actor: String,
    /// The actor's account, if the actor was logged in.
    pub actor_account: Option<AccountId>,
    /// Where the request came from.
    pub origin: Origin,
    /// The [`crate::Change::code`] of the change.
    pub action: String,
    /// The name of the changed object.
    pub object: String,
    /// The domain that the object belongs to.
    pub domain: Option<DomainId>,
    /// The changed fields.
    pub fields: Vec<AuditField>,
}

/// The old and new value of one field.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditField {
    /// The field's name, such as `quota-bytes`.
    pub name: String,
    /// `None` if the field was unset.
    pub before: Option<String>,
    /// `None` if the field is now unset.
    pub after: Option<String>,
}

/// Selects a page of audit entries.
#[derive(Clone, Debug, Default)]
pub struct AuditQuery {
    /// The earliest log time to return, in milliseconds since the Unix epoch.
    pub from_ms: u64,
    /// The time and sequence number of the last entry of the previous page.
    pub before: Option<(u64, u64)>,
    /// Restricts the result to one domain.
    pub domain: Option<DomainId>,
    /// The page size, capped at [`AUDIT_PAGE_MAX`].
    pub limit: usize,
}

/// Returns matching audit entries, newest first.
///
/// # Errors
/// If the store fails or an entry cannot be decoded.
pub fn audit(rows: &dyn RowSource, query: &AuditQuery) -> Result<Vec<AuditEntry>, Error> {
    let limit = query.limit.min(AUDIT_PAGE_MAX);
    let mut entries = Vec::new();
    let mut seen = 0;
    if limit == 0 {
        return Ok(entries);
    }
    rows.scan(audit_range(query.from_ms, query.before), true, &mut |_, value| {
        let entry = read_audit(value)?;
        seen += 1;
        if query.domain.is_none() || query.domain == entry.domain {
            entries.push(entry);
        }
        Ok(entries.len() < limit && seen < AUDIT_SCAN_MAX)
    })?;
    Ok(entries)
}

/// Collects the fields of an audit entry while a command is decided.
#[derive(Debug, Default)]
pub(crate) struct AuditDraft {
    pub(crate) object: String,
    pub(crate) domain: Option<DomainId>,
    pub(crate) fields: Vec<AuditField>,
}

impl AuditDraft {
    /// Records a field if its value changed.
    pub(crate) fn changed<T: ToString + PartialEq>(
        &mut self,
        name: &str,
        before: Option<T>,
        after: Option<T>,
    ) {
        if before != after && self.fields.len() < FIELDS_MAX {
            let text = |value: Option<T>| value.map(|v| cut(v.to_string()));
            self.fields.push(AuditField { name: name.to_owned(), before: text(before), after: text(after) });
        }
    }

    /// Records a field that had no value before.
    pub(crate) fn set<T: ToString + PartialEq>(&mut self, name: &str, value: T) {
        self.changed(name, None, Some(value));
    }
}

fn cut(mut text: String) -> String {
    if text.len() > FIELD_MAX {
        let end = text.floor_char_boundary(FIELD_MAX);
        text.truncate(end);
        text.push('…');
    }
    text
}
