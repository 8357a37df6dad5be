//! Records, drops and restores the history of an account; see [`crate::history`].
//!
//! The records are derived from the entries of the change log, so every way of deleting mail is
//! covered, and a rejected edit leaves none.

use super::add::Arriving;
use super::{Abort, Applier, BlobRefs};
use crate::command::{COMMAND_MESSAGES_MAX, FlagChange, NewMessage, Refusal, Response};
use crate::email::ThreadLinks;
use crate::flags::{Flags, SystemFlags};
use crate::history::{
    Deleted, Entry, HISTORY_ITEMS_MAX, Head, HistoryAction, HistoryOutcome, Kept, Queue, Record, Resolved,
    Retention, Version, encode, resolve,
};
use crate::key::Kind;
use crate::log::Change;
use crate::read;
use crate::rows::{MessageRow, NameRow};
use estafette_types::{EmailId, MailboxId, MailboxName, Uid, UidSet};
use std::collections::{BTreeMap, BTreeSet, btree_map};

/// The maximum number of versions that one entry names.
const ENTRY_VERSIONS_MAX: usize = 256;
/// The number of records that a command may drop from a queue beyond those that it adds.
const DROPPED_MAX: u64 = COMMAND_MESSAGES_MAX as u64;
/// A command drops a bounded number of small emails to make room for a large one, so the deleted
/// emails can exceed their limit for a while. No email is kept beyond this multiple of the limit.
const OVERDRAFT_FACTOR: u64 = 2;

/// Whether a change overwrites something. Deliveries make only other changes.
fn overwrites(change: &Change) -> bool {
    matches!(change, Change::Flagged { .. } | Change::Removed { .. } | Change::Name { old: Some(_), .. })
}

impl Applier<'_> {
    /// Records what the changes have overwritten, and drops the records that then exceed the limits.
    pub(super) fn record_history(&mut self, changes: &[Change]) -> Result<(), Abort> {
        let Some(retention) = self.retention.filter(|retention| retention.keep_ms > 0) else { return Ok(()) };
        if !changes.iter().any(overwrites) {
            return Ok(());
        }
        let before = Head::read(&*self.tx, self.at)?;
        let (mut head, until_ms) = (before, self.context.time_ms);
        let (mut versions, mut last_copies) = (Vec::new(), BTreeMap::new());
        let (mut hidden, mut named) = (BTreeMap::new(), BTreeSet::new());
        for change in changes {
            match *change {
                Change::Flagged { mailbox, uid, old_flags: flags, old_keywords: keywords, .. }
                    if !self.is_hidden(mailbox, &mut hidden)? =>
                {
                    versions.push((mailbox, uid, Version::Flagged { until_ms, flags, keywords }));
                }
                Change::Removed { mailbox, uid, old: row } if !self.is_hidden(mailbox, &mut hidden)? => {
                    versions.push((mailbox, uid, Version::Removed { until_ms, row }));
                    last_copies.insert(row.email, (mailbox, row));
                }
                Change::Dropped { email, ref links, .. } => {
                    if let Some((mailbox, row)) = last_copies.remove(&email) {
                        self.keep(&mut head, &retention, mailbox, row, links.clone());
                    }
                }
                // Only the name before the command matters.
                Change::Name { ref name, old: Some(NameRow { mailbox: Some(mailbox), .. }), .. }
                    if !name.is_hidden() && named.insert(mailbox) =>
                {
                    self.keep_name(&mut head, mailbox, name)?;
                }
                _ => {}
            }
        }
        for part in versions.chunks(ENTRY_VERSIONS_MAX) {
            for (sequence, (mailbox, uid, version)) in (head.next..=u64::MAX).zip(part) {
                self.put(Version::key(self.at, *mailbox, *uid, sequence), encode(version));
            }
            let messages = part.iter().map(|(mailbox, uid, _)| (*mailbox, *uid)).collect();
            self.enqueue(&mut head, Record::Versions(messages));
        }
        let added = head.next - before.next;
        self.drop_records(&mut head, None, Some(&retention), DROPPED_MAX + added)?;
        self.write_head(before, head);
        Ok(())
    }

    fn is_hidden(&self, mailbox: MailboxId, known: &mut BTreeMap<MailboxId, bool>) -> Result<bool, Abort> {
        Ok(*match known.entry(mailbox) {
            btree_map::Entry::Occupied(entry) => entry.into_mut(),
            btree_map::Entry::Vacant(entry) => entry
                .insert(read::mailbox(&*self.tx, self.at.mailbox(mailbox))?.is_some_and(|row| row.hidden)),
        })
    }

    fn keep(
        &mut self,
        head: &mut Head,
        limits: &Retention,
        mailbox: MailboxId,
        row: MessageRow,
        links: ThreadLinks,
    ) {
        let (bytes, deleted_ms) = (head.bytes.saturating_add(row.size), self.context.time_ms);
        if row.size > limits.max_bytes || bytes > limits.max_bytes.saturating_mul(OVERDRAFT_FACTOR) {
            head.evicted_ms = deleted_ms;
            return;
        }
        (head.messages, head.bytes) = (head.messages.saturating_add(1), bytes);
        self.tx.add_blob_ref(row.blob, self.at.shard.0, 1);
        let kept = Kept { sequence: head.next, deleted_ms, mailbox, row, links };
        self.put(Deleted::key(self.at, row.email), encode(&Deleted::Kept(Box::new(kept))));
        self.enqueue(head, Record::Deleted(row.email));
    }

    /// Records the former name of a mailbox, unless it still has that name.
    fn keep_name(&mut self, head: &mut Head, mailbox: MailboxId, name: &MailboxName) -> Result<(), Abort> {
        if self.mailbox_named(name)? == Some(mailbox) {
            return Ok(());
        }
        let (created_ms, keywords) = match read::mailbox(&*self.tx, self.at.mailbox(mailbox))? {
            Some(row) => (row.created_ms, None),
            None => match self.deleted_mailboxes.remove(&mailbox) {
                Some((created_ms, table)) => (created_ms, Some(table.encode())),
                None => return Ok(()),
            },
        };
        self.enqueue(head, Record::Name { mailbox, name: name.clone(), created_ms, keywords });
        Ok(())
    }

    fn enqueue(&mut self, head: &mut Head, record: Record) {
        let (queue, count) = record.place();
        self.put(queue.key(self.at, head.next), encode(&Entry { time_ms: self.context.time_ms, record }));
        head.next = head.next.saturating_add(count);
        let extent = head.extent_mut(queue);
        extent.records = extent.records.saturating_add(count);
    }

    fn dequeue(&mut self, head: &mut Head, queue: Queue, sequence: u64, count: u64) {
        self.remove_row(queue.key(self.at, sequence));
        let extent = head.extent_mut(queue);
        extent.records = extent.records.saturating_sub(count);
    }

    fn write_head(&mut self, before: Head, head: Head) {
        if head != before {
            let head = Head { next: head.next.saturating_add(1), ..head };
            self.put(self.at.history().key(Kind::History, &[]), encode(&head));
        }
    }

    /// Drops from each queue about `budget` records that are from `until_ms` or before, or exceed the
    /// limits. Returns whether more are due.
    fn drop_records(
        &mut self,
        head: &mut Head,
        until_ms: Option<u64>,
        limits: Option<&Retention>,
        budget: u64,
    ) -> Result<bool, Abort> {
        let mut more = false;
        for queue in Queue::ALL {
            let mut dropped = 0;
            loop {
                let is_over = limits.is_some_and(|limits| head.is_over(queue, limits));
                if !is_over && until_ms.is_none() {
                    break;
                }
                let Some((sequence, entry)) = head.oldest(&*self.tx, self.at, queue)? else { break };
                let is_old = until_ms.is_some_and(|until_ms| entry.time_ms <= until_ms);
                if !(is_old || is_over) || dropped >= budget {
                    more |= is_old || is_over;
                    break;
                }
                let (_, count) = entry.record.place();
                self.drop_record(head, sequence, entry, is_old)?;
                self.dequeue(head, queue, sequence, count);
                head.extent_mut(queue).first = sequence.saturating_add(1);
                dropped += count;
            }
        }
        Ok(more)
    }

    /// Removes the rows that an entry names.
    fn drop_record(
        &mut self,
        head: &mut Head,
        sequence: u64,
        entry: Entry,
        is_old: bool,
    ) -> Result<(), Abort> {
        match entry.record {
            Record::Deleted(email) => {
                if let Some(Deleted::Kept(kept)) = Deleted::read(&*self.tx, self.at, email)? {
                    self.release(head, &kept);
                    if !is_old {
                        head.evicted_ms = head.evicted_ms.max(entry.time_ms);
                    }
                }
                self.remove_row(Deleted::key(self.at, email));
                return Ok(());
            }
            Record::Versions(messages) => {
                for (sequence, (mailbox, uid)) in (sequence..=u64::MAX).zip(messages) {
                    self.remove_row(Version::key(self.at, mailbox, uid, sequence));
                }
            }
            Record::Name { .. } => {}
        }
        head.floor_ms = head.floor_ms.max(entry.time_ms);
        Ok(())
    }

    fn release(&mut self, head: &mut Head, kept: &Kept) {
        self.tx.add_blob_ref(kept.row.blob, self.at.shard.0, -1);
        head.messages = head.messages.saturating_sub(1);
        head.bytes = head.bytes.saturating_sub(kept.row.size);
    }

    pub(super) fn history(&mut self, action: &HistoryAction) -> Result<Response, Abort> {
        let before = Head::read(&*self.tx, self.at)?;
        let (mut head, now_ms, mut outcome) = (before, self.context.time_ms, HistoryOutcome::default());
        match action {
            HistoryAction::Expire => {
                let retention = self.retention;
                let until_ms = retention.map(|retention| now_ms.saturating_sub(retention.keep_ms));
                outcome.more = self.drop_records(&mut head, until_ms, retention.as_ref(), DROPPED_MAX)?;
            }
            HistoryAction::EraseAll => {
                outcome.more = self.drop_records(&mut head, Some(u64::MAX), None, DROPPED_MAX)?;
                head.evicted_ms = 0;
            }
            HistoryAction::Erase(emails) => self.erase(&mut head, emails)?,
            HistoryAction::Restore { mailboxes, reset_flags, quota } => {
                check_items(mailboxes.iter().map(|(_, emails)| 1 + emails.len()).sum())?;
                for (name, emails) in mailboxes {
                    outcome.messages += self.restore(&mut head, name, emails, *reset_flags, *quota)?;
                    // The next mailbox may get the same emails, and reads them from the rows.
                    self.settle()?;
                }
            }
        }
        if !matches!(action, HistoryAction::Restore { .. }) {
            outcome.messages = before.messages.saturating_sub(head.messages);
        }
        self.write_head(before, head);
        Ok(Response::History(outcome))
    }

    fn erase(&mut self, head: &mut Head, emails: &[EmailId]) -> Result<(), Abort> {
        check_items(emails.len())?;
        for email in emails {
            if let Some(Resolved::Kept(kept)) = resolve(&*self.tx, self.at, *email)? {
                self.release(head, &kept);
                self.remove_row(Deleted::key(self.at, kept.row.email));
                self.dequeue(head, Queue::Deleted, kept.sequence, 1);
            }
        }
        Ok(())
    }

    /// Restores emails to one mailbox, and returns how many were added or changed.
    fn restore(
        &mut self,
        head: &mut Head,
        name: &MailboxName,
        emails: &[(EmailId, Flags)],
        reset_flags: bool,
        quota: Option<u64>,
    ) -> Result<u64, Abort> {
        if name.is_hidden() {
            return Err(Refusal::BadName.into());
        }
        let mailbox = self.mailbox_or_create(name)?;
        let mut open = self.open(mailbox)?;
        let (mut arriving, mut present, mut seen, mut bytes) =
            (Vec::new(), Vec::new(), BTreeSet::new(), 0_u64);
        for (email, flags) in emails {
            let flags = Flags { system: flags.system.without(SystemFlags::DELETED), ..flags.clone() };
            let (email, size) = match resolve(&*self.tx, self.at, *email)? {
                Some(Resolved::Live(email, row)) if seen.insert(email) => {
                    let here = row.copies.iter().filter(|copy| copy.mailbox == mailbox);
                    if let Some(copy) = here.max_by_key(|copy| copy.is_visible()) {
                        present.push((copy.uid, flags));
                        continue;
                    }
                    (email, row.size)
                }
                Some(Resolved::Kept(kept)) => (self.revive(head, &kept)?, kept.row.size),
                _ => continue,
            };
            let keywords = self.number_keywords(&mut open, &flags.keywords)?.0;
            arriving.push(Arriving { email, flags: flags.system, keywords });
            bytes = bytes.saturating_add(size);
        }
        if !arriving.is_empty() {
            self.check_quota(bytes, quota)?;
            self.add(&mut open, &arriving, BlobRefs::Update)?;
            self.close(open);
        }
        let mut count = arriving.len() as u64;
        for (uid, flags) in present {
            count += u64::from(self.restore_flags(mailbox, uid, flags, reset_flags)?);
        }
        Ok(count)
    }

    /// Returns whether the flags of the copy have changed.
    fn restore_flags(
        &mut self,
        mailbox: MailboxId,
        uid: Uid,
        flags: Flags,
        reset: bool,
    ) -> Result<bool, Abort> {
        let (change, flags) = if reset {
            (FlagChange::Replace, flags)
        } else {
            (FlagChange::Remove, SystemFlags::DELETED.into())
        };
        let stored = self.store(mailbox, &UidSet::one(uid), change, &flags, None)?;
        Ok(matches!(stored, Response::Stored { changed, .. } if !changed.is_empty()))
    }

    /// Makes a deleted email a new one, because JMAP clients and the search index have forgotten its
    /// ID. The command must give it a copy.
    fn revive(&mut self, head: &mut Head, kept: &Kept) -> Result<EmailId, Abort> {
        let MessageRow { email: old, internal_date_ms, size, blob, .. } = kept.row;
        let (flags, internal_date_ms, links) = (Flags::default(), Some(internal_date_ms), kept.links.clone());
        let (email, _) = self.register(&NewMessage { flags, internal_date_ms, size, blob, links })?;
        self.release(head, kept);
        self.put(Deleted::key(self.at, old), encode(&Deleted::Restored(email)));
        Ok(email)
    }
}

fn check_items(count: usize) -> Result<(), Abort> {
    if count > HISTORY_ITEMS_MAX { Err(Refusal::TooMuch.into()) } else { Ok(()) }
}
