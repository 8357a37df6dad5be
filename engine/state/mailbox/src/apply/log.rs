//! Appends a command's changes to the account's log, and trims the log.
//!
//! Only a command that appends trims, so the log of an idle account neither grows nor shrinks. Its
//! newest row is never removed.

use super::{Abort, Applier};
use crate::key::Kind;
use crate::log::{CHANGE_RETENTION_MS, CHANGES_MAX, Change, Event, LogRow, ROW_CHANGES_MAX};
use crate::read;
use crate::rows::NameRow;
use crate::watch::Notification;
use estafette_record::format::FORMAT_V0_2;
use estafette_types::MailboxId;
use std::collections::BTreeSet;

/// Trimming waits until this much is overdue, so that few commands have to read the log.
const SLACK_MS: u64 = 24 * 3600 * 1000;
const SLACK_CHANGES: u64 = 1024;
/// The number of rows that a command may remove beyond those that it adds.
const TRIMMED_ROWS_MAX: usize = 64;
/// The maximum number of changes with a name in a row, which must fit into a batch of a shard move.
const ROW_NAMES_MAX: usize = 256;

impl Applier<'_> {
    /// Numbers and writes the changes so far.
    pub(super) fn write_log(&mut self) -> Result<(), Abort> {
        if self.changes.is_empty() && !self.has_cold_changes {
            return Ok(());
        }
        self.record_history()?;
        let mut changes = std::mem::take(&mut self.changes);
        changes.extend(std::mem::take(&mut self.has_cold_changes).then_some(Change::Cold));
        let mut head = self.account.log;
        let now_ms = self.context.time_ms;
        if head.last == 0 {
            head.oldest_ms = now_ms;
        }
        let named =
            changes.iter().filter(|one| matches!(one, Change::Name { .. } | Change::Annotation { .. }));
        let per_row = if named.count() > ROW_NAMES_MAX { ROW_NAMES_MAX } else { ROW_CHANGES_MAX };
        for part in changes.chunks_mut(per_row) {
            for change in &*part {
                head.last = head.last.saturating_add(1);
                change.mark(head.last, &mut head.states);
                if matches!(change, Change::Dropped { .. }) {
                    head.last_dropped = head.last;
                }
            }
            let row = if self.cluster_format >= FORMAT_V0_2 {
                LogRow::encode_with_thread_column(now_ms, part)
            } else {
                LogRow::encode(now_ms, part)
            };
            self.put(self.at.indexed(Kind::Log, head.last), row);
        }
        self.account.log = head;
        self.notify(Notification::of_account(self.at, head.last));
        let is_old = self.age_ms(head.oldest_ms) > CHANGE_RETENTION_MS + SLACK_MS;
        if is_old || head.last.saturating_sub(head.floor) > CHANGES_MAX + SLACK_CHANGES {
            self.trim_log(TRIMMED_ROWS_MAX + changes.len() / per_row)?;
        }
        Ok(())
    }

    /// Nothing ages while the time is in doubt.
    fn age_ms(&self, time_ms: u64) -> u64 {
        if self.context.time_in_doubt { 0 } else { self.context.time_ms.saturating_sub(time_ms) }
    }

    /// Rows are deleted one by one, because range deletions slow down every read until a compaction.
    fn trim_log(&mut self, rows_max: usize) -> Result<(), Abort> {
        let mut head = self.account.log;
        let mut expired = Vec::new();
        for row in read::log_rows(&*self.tx, self.at, head.floor)? {
            let row = row?;
            head.oldest_ms = row.time_ms;
            let is_old = self.age_ms(row.time_ms) > CHANGE_RETENTION_MS;
            let is_excess = head.last.saturating_sub(row.last) >= CHANGES_MAX;
            if expired.len() == rows_max || !(is_old || is_excess) {
                break;
            }
            head.floor = row.last;
            expired.push(row.last);
            row.entries().for_each(|entry| entry.change.mark(entry.number, &mut head.floors));
        }
        for number in expired {
            self.remove_row(self.at.indexed(Kind::Log, number));
        }
        self.account.log = head;
        Ok(())
    }

    /// Logs the names that have changed, and the effect on the mailboxes that JMAP shows.
    pub(super) fn settle_names(&mut self) -> Result<(), Abort> {
        let mut before = BTreeSet::<MailboxId>::new();
        let mut after = BTreeSet::new();
        // A name that turns from a mailbox into a placeholder, or back, gives its children a new parent.
        let mut parents = Vec::new();
        for (name, (old, was_subscribed)) in std::mem::take(&mut self.pending.names) {
            let new = self.name_row(&name)?;
            if new == old && self.is_subscribed(&name)? == was_subscribed {
                continue;
            }
            let id = |row: Option<NameRow>| row.and_then(|row| row.mailbox).filter(|_| !name.is_hidden());
            before.extend(id(old));
            after.extend(id(new));
            if old.is_some() && new.is_some() && id(old) != id(new) {
                parents.push(name.clone());
            }
            self.changes.push(Change::Name { name, old, was_subscribed });
        }
        if !parents.is_empty() {
            for (name, row) in read::names(&*self.tx, self.at)? {
                if let Some(id) = row.mailbox
                    && parents.iter().any(|parent| name.is_below(parent))
                    && after.insert(id)
                {
                    before.insert(id);
                }
            }
        }
        for id in before.union(&after) {
            let event = Event::between(before.contains(id), after.contains(id), true);
            self.changes.extend(event.map(|event| Change::Mailbox { id: *id, event }));
        }
        Ok(())
    }
}
