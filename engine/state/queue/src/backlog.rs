//! Counts the journal reports in a shard's queue, so that their state is known without a scan.
//!
//! Invariant: the row of a domain holds the totals of its reports in this shard. A domain without any
//! has no row.

use crate::key::{self, Kind, Parsed};
use crate::read::damaged;
use crate::{Entry, Error};
use estafette_model::JournalBacklog;
use estafette_storage::{Direction, Family, Read, Transaction};
use estafette_types::{DomainId, ShardId};

impl Entry {
    /// Returns the domain whose journal report this entry is.
    pub fn journal_domain(&self) -> Option<DomainId> {
        self.control.journal.map(|report| DomainId(report.domain))
    }

    /// Returns what this report adds to the totals of its journal.
    pub(crate) fn backlog(&self) -> JournalBacklog {
        let Some((_, archive)) = self.pending().next() else { return JournalBacklog::default() };
        JournalBacklog {
            reports: 1,
            bytes: self.size,
            delayed: u64::from(archive.last.is_some() || self.control.hold.is_some()),
            last_reply: archive.last.as_ref().map(ToString::to_string),
            last_attempt_ms: archive.last.is_some().then_some(archive.last_ms),
        }
    }
}

fn decode(key: &[u8], row: &[u8]) -> Result<JournalBacklog, Error> {
    estafette_record::decode(row).map_err(|_| damaged(Kind::Backlog, key))
}

/// Lists the domains that have journal reports in the queue of `shard`, with their totals.
///
/// # Errors
/// Fails if the store cannot be read or a row is damaged.
pub fn journal_backlogs(rows: &impl Read, shard: ShardId) -> Result<Vec<(DomainId, JournalBacklog)>, Error> {
    let mut found = Vec::new();
    for row in rows.scan(Family::Queue, key::kind_range(shard, Kind::Backlog), Direction::Forward)? {
        let row = row?;
        let Some(Parsed::Backlog(domain)) = Parsed::of(&row.key) else {
            return Err(damaged(Kind::Backlog, &row.key));
        };
        found.push((domain, decode(&row.key, &row.value)?));
    }
    Ok(found)
}

/// Updates the totals after a change of an entry. Other entries than reports cost nothing.
pub(crate) fn update(
    tx: &mut Transaction,
    shard: ShardId,
    before: Option<&Entry>,
    after: &Entry,
) -> Result<(), Error> {
    let Some(domain) = after.journal_domain() else { return Ok(()) };
    let key = key::backlog(shard, domain);
    let stored = tx.read(Family::Queue, &key)?.map(|row| decode(&key, &row));
    let mut totals = stored.transpose()?.unwrap_or_default();
    let old = before.map(Entry::backlog).unwrap_or_default();
    totals.reports = totals.reports.saturating_sub(old.reports);
    totals.bytes = totals.bytes.saturating_sub(old.bytes);
    totals.delayed = totals.delayed.saturating_sub(old.delayed);
    // Without a delayed report, the last failure no longer describes the archive.
    if totals.delayed == 0 {
        totals.last_reply = None;
        totals.last_attempt_ms = None;
    }
    totals.add(after.backlog());
    match totals.reports {
        0 => tx.delete(Family::Queue, key),
        _ => tx.put(Family::Queue, key, estafette_record::encode(&totals)),
    }
    Ok(())
}
