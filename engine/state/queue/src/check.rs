//! Checks that the entries, due times, leases and counters of a shard's queue are consistent.
//!
//! Problems are reported and never repaired.

use super::apply::EMPTY_ROW;
use super::key::{self, Parsed, shard_range};
use super::read::{Counters, LeaseRow};
use super::waiting::Totals;
use super::{Entry, Transcript};
use crate::Error;
use estafette_mailbox::{HexKey, Problem};
use estafette_model::JournalBacklog;
use estafette_storage::{BlobHash, Direction, Family, Read};
use estafette_types::{AccountId, DomainId, ShardId};
use std::collections::BTreeMap;

/// The maximum number of problems that a report lists.
pub const PROBLEMS_MAX: usize = 1000;

/// The result of a consistency check.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// The number of queue entries.
    pub entries: u64,
    /// The number of pending recipients.
    pub recipients: u64,
    /// The total size of the queued messages in bytes.
    pub bytes: u64,
    /// The number of rows read.
    pub rows: u64,
    /// The first [`PROBLEMS_MAX`] problems.
    pub problems: Vec<Problem>,
    /// The total number of problems.
    pub problem_count: u64,
}

impl Report {
    fn problem(&mut self, key: &[u8], what: impl Into<String>) {
        self.problem_count += 1;
        if self.problems.len() < PROBLEMS_MAX {
            self.problems.push(Problem { key: HexKey(key.to_vec()), what: what.into() });
        }
    }
}

/// Checks all rows of a shard's queue in one snapshot. Calls `reference` with the blob and size of
/// each entry.
///
/// # Errors
/// Fails only if the store cannot be read. Inconsistencies are listed in the report.
pub fn check<R: Read + ?Sized>(
    rows: &R,
    shard: ShardId,
    reference: &mut dyn FnMut(BlobHash, u64),
) -> Result<Report, Error> {
    let mut report = Report::default();
    let mut stored = Counters::default();
    let mut counted = Counters::default();
    let mut waiting = WaitingCopies::default();
    let mut backlogs = Backlogs::default();
    let entry = |id| -> Result<Option<Entry>, Error> {
        Ok(rows.read(Family::Queue, &key::entry(shard, id))?.and_then(|value| Entry::decode(&value)))
    };
    for row in rows.scan(Family::Queue, shard_range(shard), Direction::Forward)? {
        let row = row?;
        report.rows += 1;
        match Parsed::of(&row.key) {
            None => report.problem(&row.key, "unknown row key"),
            Some(Parsed::Counters) => match Counters::decode(&row.value) {
                Some(counters) => stored = counters,
                None => report.problem(&row.key, "damaged counters row"),
            },
            Some(Parsed::Entry(id)) => match Entry::decode(&row.value) {
                Some(entry) => {
                    if entry.is_settled() {
                        report.problem(&row.key, "completed queue entry was not removed");
                    }
                    reference(entry.body, entry.size);
                    counted.add(Some(&entry));
                    waiting.count(&entry);
                    backlogs.count(&entry);
                    for (lane, time_ms) in entry.lanes() {
                        if rows.read(Family::Queue, &key::due(shard, &lane, time_ms, id))?.is_none() {
                            report.problem(&row.key, "queue entry has no due row");
                        }
                    }
                }
                None => report.problem(&row.key, "damaged queue entry row"),
            },
            Some(Parsed::Transcript { id, destination }) => {
                let is_listed = entry(id)?.is_some_and(|one| one.control.transcripts.contains(&destination));
                if !is_listed || estafette_record::decode::<Transcript>(&row.value).is_err() {
                    report.problem(&row.key, "transcript is damaged or matches no queue entry");
                }
            }
            Some(Parsed::Due { lane, time_ms, id }) => {
                if entry(id)?.and_then(|entry| entry.lanes().remove(&lane)) != Some(time_ms) {
                    report.problem(&row.key, "due row matches no queue entry");
                }
                empty(&mut report, &row.key, &row.value);
            }
            Some(Parsed::Waiting(account)) => waiting.read(account, &row.value),
            Some(Parsed::Backlog(domain)) => backlogs.read(domain, &row.value),
            Some(Parsed::Lease(id)) => {
                if LeaseRow::decode(&row.value).is_none() {
                    report.problem(&row.key, "damaged lease row");
                }
                if rows.read(Family::Queue, &key::entry(shard, id))?.is_none() {
                    report.problem(&row.key, "lease on a missing queue entry");
                }
            }
            Some(Parsed::Known { period }) => {
                if period > stored.period || period.saturating_add(1) < stored.period {
                    report.problem(&row.key, "deduplication row is outside the retained periods");
                }
                empty(&mut report, &row.key, &row.value);
            }
        }
    }
    if stored != (Counters { period: stored.period, ..counted }) {
        let what = format!("counter mismatch: stored {stored:?}, counted {counted:?}");
        report.problem(&key::counters(shard), what);
    }
    waiting.compare(shard, &mut report);
    backlogs.compare(shard, &mut report);
    report.entries = counted.entries;
    report.recipients = counted.recipients;
    report.bytes = counted.bytes;
    Ok(report)
}

/// For each account, the totals of its waiting copies as counted, and as stored.
#[derive(Default)]
struct WaitingCopies(BTreeMap<AccountId, (Totals, Option<Totals>)>);

impl WaitingCopies {
    fn count(&mut self, entry: &Entry) {
        for (_, account) in entry.waiting_copies() {
            self.0.entry(account).or_default().0.add(entry.size);
        }
    }

    fn read(&mut self, account: AccountId, row: &[u8]) {
        self.0.entry(account).or_default().1 = estafette_record::decode(row).ok();
    }

    fn compare(self, shard: ShardId, report: &mut Report) {
        for (account, (counted, stored)) in self.0 {
            if stored != Some(counted) {
                let what = format!("mismatch of waiting copies: stored {stored:?}, counted {counted:?}");
                report.problem(&key::waiting(shard, account), what);
            }
        }
    }
}

/// For each domain, the totals of its journal reports as counted, and as stored.
#[derive(Default)]
struct Backlogs(BTreeMap<DomainId, (JournalBacklog, Option<JournalBacklog>)>);

impl Backlogs {
    fn count(&mut self, entry: &Entry) {
        if let Some(domain) = entry.journal_domain() {
            self.0.entry(domain).or_default().0.add(entry.backlog());
        }
    }

    fn read(&mut self, domain: DomainId, row: &[u8]) {
        self.0.entry(domain).or_default().1 = estafette_record::decode(row).ok();
    }

    fn compare(self, shard: ShardId, report: &mut Report) {
        let numbers = |totals: &JournalBacklog| (totals.reports, totals.bytes, totals.delayed);
        for (domain, (counted, stored)) in self.0 {
            if stored.as_ref().map(numbers) != Some(numbers(&counted)) {
                let what = format!("mismatch of journal reports: stored {stored:?}, counted {counted:?}");
                report.problem(&key::backlog(shard, domain), what);
            }
        }
    }
}

fn empty(report: &mut Report, key: &[u8], value: &[u8]) {
    if value != EMPTY_ROW {
        report.problem(key, "damaged row value");
    }
}
