//! Redates the directory after the time of the control group has been set back (decision 149).
//!
//! The audit log is ordered by time, and webhooks follow it. Its entries from the future all get the
//! new time, and their sequence numbers keep them in order. Deletions get it too, so that they become
//! final, and so do the times that would delay a security notice or suspend hijack detection. Cut-offs
//! keep their time, because an earlier one could revive a credential.

use crate::audit::{self, AuditEntry};
use crate::error::Error;
use crate::hosting::{DeletedAccount, DeletedDomain};
use crate::store::rows::{RowSource, Rows, audit_range};
use crate::store::tables::{Directory, Record};
use crate::webhook::{EventPosition, Webhook};

/// Rows to move: the old key, and the new key with its value.
pub(crate) type Moves = Vec<(Vec<u8>, (Vec<u8>, Vec<u8>))>;

/// Finds the rows of the audit log and its index that are later than `time_ms`.
pub(crate) fn audit_moves(rows: &dyn RowSource, time_ms: u64) -> Result<Moves, Error> {
    let mut moves = Moves::new();
    rows.scan(audit_range(time_ms.saturating_add(1), None), false, &mut |key, value| {
        let entry = AuditEntry { time_ms, ..audit::read_audit(value)? };
        moves.push((key.to_vec(), audit::audit_row(&entry)));
        Ok(true)
    })?;
    rows.scan(audit::index_since(time_ms), false, &mut |key, _| {
        if let Some((scope, (_, sequence))) = audit::listing(key).filter(|(_, at)| at.0 > time_ms) {
            moves.push((key.to_vec(), (audit::index_key(scope, (time_ms, sequence)), Vec::new())));
        }
        Ok(true)
    })?;
    Ok(moves)
}

impl Directory {
    /// Redates the records that refer to the audit log, the deletions, the security notices and the holds.
    pub(crate) fn rewind(&mut self, time_ms: u64, rows: &mut impl Rows) -> Result<(), Error> {
        let mut changed: Vec<Record> = Vec::new();
        let redated = |at: EventPosition| EventPosition { time_ms: at.time_ms.min(time_ms), ..at };
        for old in self.webhooks().filter(|webhook| webhook.progress.cursor.time_ms > time_ms) {
            let mut webhook = Webhook::clone(old);
            webhook.progress.cursor = redated(old.progress.cursor);
            webhook.progress.retries =
                old.progress.retries.iter().map(|(at, kind)| (redated(*at), *kind)).collect();
            changed.push(webhook.into());
        }
        for old in self.deleted_accounts().filter(|deleted| deleted.note.time_ms > time_ms) {
            let mut deleted = DeletedAccount::clone(old);
            deleted.note.time_ms = time_ms;
            changed.push(deleted.into());
        }
        for old in self.deleted_domains().filter(|deleted| deleted.note.time_ms > time_ms) {
            let mut deleted = DeletedDomain::clone(old);
            deleted.note.time_ms = time_ms;
            changed.push(deleted.into());
        }
        for (id, old) in &self.announcements {
            let redated = old.redated(time_ms);
            if redated != *old {
                changed.push(Record::Announcements(*id, redated));
            }
        }
        for (id, old) in &self.account_sending {
            let mut sending = old.clone();
            sending.released_ms = old.released_ms.min(time_ms);
            sending.appointed_ms = old.appointed_ms.map(|appointed_ms| appointed_ms.min(time_ms));
            if let Some(hold) = &mut sending.hold {
                hold.since_ms = hold.since_ms.min(time_ms);
            }
            if sending != *old {
                changed.push(Record::AccountSending(*id, sending));
            }
        }
        if self.counters.audit_from_ms > time_ms {
            let mut counters = self.counters;
            counters.audit_from_ms = time_ms;
            changed.push(Record::Counters(counters));
        }
        changed.into_iter().try_for_each(|record| self.put(record, rows))
    }
}
