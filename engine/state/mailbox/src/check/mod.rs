//! The consistency check of a shard: counters, UID blocks, indexes, names, threads and usage.
//!
//! The check scans all rows once, in order, and holds little more than the UIDs of one mailbox in
//! memory. It reports problems and never repairs them.

mod account;
mod history;
mod index;
mod mailbox;

use crate::error::{Error, HexKey};
use crate::key::{MailboxRef, Parsed, shard_range};
use crate::read;
use account::AccountCheck;
use estafette_storage::{BlobHash, Read};
use estafette_types::ShardId;

/// The maximum number of problems that a report lists.
pub const PROBLEMS_MAX: usize = 1000;

/// One inconsistency.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// The key of the row, or the key prefix of the account or mailbox.
    pub key: HexKey,
    /// The description.
    pub what: String,
}

/// The result of a consistency check.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// The number of live accounts.
    pub accounts: u64,
    /// The number of mailboxes in live accounts.
    pub mailboxes: u64,
    /// The number of messages in live accounts.
    pub messages: u64,
    /// The total size of the messages in bytes.
    pub bytes: u64,
    /// The number of rows scanned.
    pub rows: u64,
    /// The first [`PROBLEMS_MAX`] problems.
    pub problems: Vec<Problem>,
    /// The total number of problems.
    pub problem_count: u64,
}

impl Report {
    pub(crate) fn problem(&mut self, key: &[u8], what: impl Into<String>) {
        self.problem_count += 1;
        if self.problems.len() < PROBLEMS_MAX {
            self.problems.push(Problem { key: HexKey(key.to_vec()), what: what.into() });
        }
    }

    /// Reports a problem if a stored counter differs from the counted value.
    pub(crate) fn equal(&mut self, key: &[u8], what: &str, stored: u64, counted: u64) {
        if stored != counted {
            self.problem(key, format!("{what}: stored {stored}, counted {counted}"));
        }
    }
}

/// Checks all rows of a shard in one snapshot. Calls `reference` with the blob hash and size of
/// every row that refers to a blob, so that the caller can verify reference counts
/// ([`estafette_storage::Store::verify`]).
///
/// # Errors
/// [`Error::Storage`] if the store cannot be read. Inconsistencies are listed in the report.
pub fn check<R: Read + ?Sized>(
    rows: &R,
    shard: ShardId,
    reference: &mut dyn FnMut(BlobHash, u64),
) -> Result<Report, Error> {
    let mut report = Report::default();
    let mut current: Option<AccountCheck> = None;
    for row in read::scan(rows, shard_range(shard))? {
        let row = row?;
        report.rows += 1;
        let Some(parsed) = Parsed::of(&row.key) else {
            report.problem(&row.key, "invalid key");
            continue;
        };
        if current.as_ref().is_none_or(|check| check.at() != parsed.at.owner()) {
            if let Some(done) = current.take() {
                done.finish(&mut report);
            }
            current = Some(AccountCheck::new(parsed.at.owner()));
        }
        if let Some(check) = &mut current {
            check.row(rows, &row.key, parsed, &row.value, &mut report, reference)?;
        }
    }
    if let Some(done) = current {
        done.finish(&mut report);
    }
    Ok(report)
}

fn prefix(at: MailboxRef) -> Vec<u8> {
    at.range().start
}
