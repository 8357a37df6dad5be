//! Transfers the emails, threads, links and change log of an account.
//!
//! Comparing all of these rows would take too long for the cutover of a large account, so the change
//! log names the rows to compare.
//!
//! Invariant: if the target's log ends at change *n*, then a row of the target can differ from the
//! source only if a change after *n* names it. A row of the log is therefore sent after the rows that
//! it names. If the target has no log, or the source has trimmed what follows it, all rows are
//! compared first. So they are after a [`Change::Cold`], which names no rows.

use super::{Batch, Limits, Sides, Tail};
use crate::email::{Copies, ThreadLinks, ThreadRow};
use crate::error::Error;
use crate::key::{ACCOUNT_HEAD, AccountRef, Kind};
use crate::log::{Change, LogRow};
use crate::page::Packed;
use crate::read;
use estafette_storage::{Direction, Family, Read};
use estafette_types::{EmailId, ThreadId};
use std::collections::{BTreeSet, VecDeque};

enum Stage {
    /// Compares all rows except the log, from a key on.
    Compare(Tail),
    /// Sends the log, preceded by the rows that it names unless all were compared.
    Log { is_compared: bool },
    /// Removes the log rows that the source has trimmed, from a key on.
    Trim(Tail),
}

/// One pass over the account-wide rows.
pub(super) struct IndexTransfer {
    sides: Sides,
    stage: Stage,
    /// The last change that the target has, or that is in `queue`.
    sent: u64,
    /// The source's last change at the start of the pass. Every row is read at least this late.
    end: u64,
    /// The rows to compare next.
    queue: VecDeque<Tail>,
}

impl IndexTransfer {
    pub(super) fn new<R: Read + ?Sized>(rows: &R, sides: Sides) -> Result<IndexTransfer, Error> {
        let last = |at| edge(rows, at, Direction::Backward).map(Option::unwrap_or_default);
        let sent = last(sides.to)?;
        let end = last(sides.from)?;
        let stage = match sent {
            0 => Stage::Compare(tail(sides.from, Kind::PendingFiles, 0)),
            _ => Stage::Log { is_compared: false },
        };
        Ok(IndexTransfer { sides, stage, sent, end: end.max(sent), queue: VecDeque::new() })
    }

    /// Adds the next differences to the batch. Returns false if the batch filled up first.
    pub(super) fn next<R: Read + ?Sized>(
        &mut self,
        rows: &R,
        batch: &mut Batch,
        limits: Limits,
    ) -> Result<bool, Error> {
        let sides = self.sides;
        loop {
            self.stage = match &mut self.stage {
                Stage::Compare(next) => {
                    if !sides.compare(rows, next, &tail(sides.from, Kind::Log, 0), batch, limits)? {
                        return Ok(false);
                    }
                    Stage::Log { is_compared: true }
                }
                &mut Stage::Log { is_compared } => match self.send_log(rows, is_compared, batch, limits)? {
                    Some(stage) => stage,
                    None => return Ok(false),
                },
                Stage::Trim(next) => {
                    let first = edge(rows, sides.from, Direction::Forward)?.unwrap_or(u64::MAX);
                    let end = tail(sides.from, Kind::Log, first).max(next.clone());
                    return sides.compare(rows, next, &end, batch, limits);
                }
            };
        }
    }

    /// Returns the next stage, or `None` if the batch is full.
    fn send_log<R: Read + ?Sized>(
        &mut self,
        rows: &R,
        is_compared: bool,
        batch: &mut Batch,
        limits: Limits,
    ) -> Result<Option<Stage>, Error> {
        let from = self.sides.from;
        let mut log = read::log_rows(rows, from, self.sent)?;
        let mut seen = BTreeSet::new();
        while !limits.is_reached(batch) {
            if let Some(tail) = self.queue.pop_front() {
                if seen.insert(tail.clone()) {
                    self.compare_row(rows, tail, batch)?;
                }
                continue;
            }
            let Some(row) = log.next().transpose()?.filter(|row| row.last <= self.end) else {
                return Ok(Some(Stage::Trim(tail(from, Kind::Log, 0))));
            };
            if !is_compared && (row.after != self.sent || row.changes.contains(&Change::Cold)) {
                return Ok(Some(Stage::Compare(tail(from, Kind::PendingFiles, 0))));
            }
            self.sent = row.last;
            if !is_compared {
                let named: BTreeSet<_> = row.entries().flat_map(|entry| named(&entry.change)).collect();
                self.queue.extend(named.into_iter().map(|(kind, number)| tail(from, kind, number)));
            }
            self.queue.push_back(tail(from, Kind::Log, self.sent));
        }
        Ok(None)
    }

    fn compare_row<R: Read + ?Sized>(&self, rows: &R, tail: Tail, batch: &mut Batch) -> Result<(), Error> {
        let source = rows.read(Family::Row, &self.sides.from.full_key(&tail))?;
        let target = rows.read(Family::Row, &self.sides.to.full_key(&tail))?;
        if source.as_deref() != target.as_deref() {
            batch.push(tail, source.map(|value| value.to_vec()));
        }
        Ok(())
    }
}

fn tail(at: AccountRef, kind: Kind, number: u64) -> Tail {
    at.indexed(kind, number).split_off(ACCOUNT_HEAD)
}

/// The key of the first or the last row of a log.
fn edge<R: Read + ?Sized>(rows: &R, at: AccountRef, direction: Direction) -> Result<Option<u64>, Error> {
    let row = rows.scan(Family::Row, at.index().kind_range(Kind::Log), direction)?.next().transpose()?;
    row.map(|row| LogRow::of(&row).map(|row| row.last)).transpose()
}

/// The account-wide rows that a change may have written.
fn named(change: &Change) -> Vec<(Kind, u64)> {
    let copies = |email: u64| (Kind::Copies, email / Copies::WIDTH);
    let pages = |email: &EmailId, thread: &ThreadId| {
        vec![copies(email.0), (Kind::Thread, thread.0 / ThreadRow::WIDTH)]
    };
    let files = |email: &EmailId| [(Kind::PendingFiles, email.0), (Kind::FileTexts, email.0)];
    let content = |email: &EmailId, links: &ThreadLinks| -> Vec<(Kind, u64)> {
        links
            .iter()
            .map(|link| (Kind::Link, link))
            .chain([(Kind::Email, email.0)])
            .chain(files(email))
            .collect()
    };
    match change {
        // The first email of the thread may have been alone until then.
        Change::Stored { email, thread, links } => {
            [pages(email, thread), content(email, links), vec![copies(thread.0)]].concat()
        }
        Change::Erased { email, links } => content(email, links),
        Change::Extracted { email, .. } => files(email).into(),
        Change::Dropped { email, thread }
        | Change::Added { email, thread, .. }
        | Change::Flagged { email, thread, .. }
        | Change::Removed { email, thread, .. } => pages(email, thread),
        _ => Vec::new(),
    }
}
