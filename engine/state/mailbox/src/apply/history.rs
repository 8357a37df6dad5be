//! Records, drops and restores the history of an account; see [`crate::history`].
//!
//! The records are collected where pages are overwritten and emails are dropped, so every way of
//! deleting mail is covered. They are written with the change log, so a rejected edit leaves none.

use super::{Abort, Applier, Arrival};
use crate::command::{COMMAND_MESSAGES_MAX, FlagChange, Refusal, Response};
use crate::documents::CHUNK_BYTES;
use crate::email::{Deleted, Kept, LastCopy};
use crate::flags::{Flags, SystemFlags};
use crate::history::{
    ENTRY_EMAILS_MAX, Entry, HISTORY_ITEMS_MAX, Head, HistoryAction, HistoryOutcome, PastDocument, Queue,
    Record, Resolved, Retention, Version, VersionRow, decode, encode, resolve,
};
use crate::key::Kind;
use crate::log::Change;
use crate::messages::Placed;
use crate::page::Page;
use crate::pages::Pages;
use crate::read;
use crate::rows::{MessageState, NameRow, SpecialUse};
use estafette_record::format::FORMAT_V0_2;
use estafette_types::{EmailId, MailboxId, MailboxName, Uid, UidSet};
use std::collections::BTreeSet;

/// The maximum number of version rows that one entry names.
const ENTRY_VERSIONS_MAX: usize = 32;
/// The number of records that a command may drop from a queue beyond those that it adds.
const DROPPED_MAX: u64 = COMMAND_MESSAGES_MAX as u64;
/// A command drops a bounded number of small emails to make room for a large one, so the deleted
/// emails can exceed their limit for a while. No email is kept beyond this multiple of the limit.
const OVERDRAFT_FACTOR: u64 = 2;

/// A version and the value of its row.
pub(super) type Overwritten = (Version, Vec<u8>);

impl Applier<'_> {
    /// The limits of the history, if the command records one.
    pub(super) fn limits(&self) -> Option<Retention> {
        self.retention.filter(|retention| retention.keep_ms > 0)
    }

    /// Collects the former state of some messages of a page.
    pub(super) fn keep_version(&mut self, mailbox: MailboxId, page: u64, old: &[Placed]) {
        if self.limits().is_none() {
            return;
        }
        let mut row = VersionRow { until_ms: self.context.time_ms, messages: Page::default() };
        // The last one comes first, so that the page grows once.
        for (uid, state) in old.iter().rev() {
            row.messages.set(uid.value().into(), Some(*state));
        }
        let messages = u8::try_from(old.len()).unwrap_or(u8::MAX);
        self.versions.push((Version { mailbox, page, messages }, row.encode()));
    }

    /// Records what the command has overwritten, and drops the records that then exceed the limits.
    /// Dropped emails that find no room are erased.
    pub(super) fn record_history(&mut self) -> Result<(), Abort> {
        let versions = std::mem::take(&mut self.versions);
        let dropped = std::mem::take(&mut self.dropped);
        let names = self.former_names();
        if self.limits().is_none() {
            return names.iter().try_for_each(|(mailbox, name, _)| self.discard_name(*mailbox, name));
        }
        // Every dropped email has left a version.
        let Some(limits) = self.limits().filter(|_| !versions.is_empty() || !names.is_empty()) else {
            return Ok(());
        };
        let before = Head::read(&*self.tx, self.at)?;
        let mut head = before;
        for (mailbox, name, special_use) in names {
            self.keep_name(&mut head, mailbox, &name, special_use)?;
        }
        self.keep(&mut head, &limits, &dropped)?;
        for part in versions.chunks(ENTRY_VERSIONS_MAX) {
            for (sequence, (version, value)) in (head.next..=u64::MAX).zip(part) {
                self.put(version.key(self.at, sequence), value.clone());
            }
            self.enqueue(&mut head, Record::Versions(part.iter().map(|(version, _)| *version).collect()));
        }
        let added = head.next - before.next;
        self.drop_records(&mut head, None, Some(&limits), DROPPED_MAX + added)?;
        self.write_head(before, head);
        Ok(())
    }

    /// Records documents with their content, and drops the records that then exceed the limits.
    pub(super) fn keep_documents(
        &mut self,
        lost: Vec<(PastDocument, Vec<u8>)>,
        limits: &Retention,
    ) -> Result<(), Abort> {
        if lost.is_empty() {
            return Ok(());
        }
        let before = Head::read(&*self.tx, self.at)?;
        let mut head = before;
        let budget = DROPPED_MAX + lost.len() as u64;
        for (past, content) in lost {
            for (key, chunk) in past.chunks(self.at, head.next).zip(content.chunks(CHUNK_BYTES)) {
                self.put(key, chunk.to_vec());
            }
            head.document_bytes = head.document_bytes.saturating_add(past.document.size);
            self.enqueue(&mut head, Record::Document(past));
        }
        self.drop_records(&mut head, None, Some(limits), budget)?;
        self.write_head(before, head);
        Ok(())
    }

    /// The mailboxes whose names were written, with their names and special uses before the command.
    fn former_names(&self) -> Vec<(MailboxId, MailboxName, Option<SpecialUse>)> {
        let mut names = Vec::new();
        let mut named = BTreeSet::new();
        for change in &self.changes {
            if let Change::Name { name, old: Some(NameRow { mailbox: Some(mailbox), special_use }), .. } =
                change
                && !name.is_hidden()
                && named.insert(*mailbox)
            {
                names.push((*mailbox, name.clone(), *special_use));
            }
        }
        names
    }

    fn keep(
        &mut self,
        head: &mut Head,
        limits: &Retention,
        dropped: &[(EmailId, LastCopy)],
    ) -> Result<(), Abort> {
        let mut deleted = Pages::new(self.at.history());
        let deleted_ms = self.context.time_ms;
        for part in dropped.chunks(ENTRY_EMAILS_MAX) {
            let mut emails = Vec::with_capacity(part.len());
            for &(email, last) in part {
                let bytes = head.bytes.saturating_add(last.size);
                if last.size > limits.max_bytes || bytes > limits.max_bytes.saturating_mul(OVERDRAFT_FACTOR) {
                    head.evicted_ms = deleted_ms;
                    self.discard_email(email, last.mailbox, deleted_ms)?;
                    continue;
                }
                head.messages = head.messages.saturating_add(1);
                head.bytes = bytes;
                deleted.set(
                    self.tx,
                    email.0,
                    Some(Deleted::Kept(Kept { entry: head.next, deleted_ms, last })),
                )?;
                emails.push(Some(email));
            }
            if !emails.is_empty() {
                self.enqueue(head, Record::Deleted(emails));
            }
        }
        deleted.write(self.tx);
        Ok(())
    }

    /// Records the former name of a mailbox, unless it still has that name.
    fn keep_name(
        &mut self,
        head: &mut Head,
        mailbox: MailboxId,
        name: &MailboxName,
        special_use: Option<SpecialUse>,
    ) -> Result<(), Abort> {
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
        let is_deleted = keywords.is_some();
        let special_use = special_use.filter(|_| is_deleted && self.cluster_format >= FORMAT_V0_2);
        self.enqueue(head, Record::Name { mailbox, name: name.clone(), created_ms, keywords, special_use });
        Ok(())
    }

    fn enqueue(&mut self, head: &mut Head, record: Record) {
        let (queue, count) = record.place();
        self.put(queue.key(self.at, head.next), encode(&Entry { time_ms: self.context.time_ms, record }));
        head.next = head.next.saturating_add(count);
        let extent = head.extent_mut(queue);
        extent.records = extent.records.saturating_add(count);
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
                let records = head.extent_mut(queue).records;
                head.extent_mut(queue).first = sequence;
                let mut left = budget - dropped;
                self.drop_entry(head, sequence, entry, !is_old, |head, _| {
                    let is_due =
                        left > 0 && (is_old || limits.is_some_and(|limits| head.is_over(queue, limits)));
                    left -= u64::from(is_due);
                    is_due
                })?;
                dropped += records.saturating_sub(head.extent_mut(queue).records).max(1);
            }
        }
        Ok(more)
    }

    /// Removes an entry and the rows that it names. The deleted emails that are not due remain in it.
    fn drop_entry(
        &mut self,
        head: &mut Head,
        sequence: u64,
        mut entry: Entry,
        is_eviction: bool,
        mut is_due: impl FnMut(&Head, EmailId) -> bool,
    ) -> Result<(), Abort> {
        let (queue, count) = entry.record.place();
        self.remove_row(queue.key(self.at, sequence));
        if let Record::Versions(versions) = &entry.record {
            for (sequence, version) in (sequence..=u64::MAX).zip(versions) {
                self.remove_row(version.key(self.at, sequence));
            }
        }
        if let Record::Name { mailbox, name, .. } = &entry.record {
            self.discard_name(*mailbox, name)?;
        }
        if let Record::Document(past) = &entry.record {
            self.discard_document(sequence, past, entry.time_ms)?;
            head.document_bytes = head.document_bytes.saturating_sub(past.document.size);
            head.count_out(queue, count);
            return Ok(());
        }
        let Record::Deleted(emails) = &mut entry.record else {
            head.floor_ms = head.floor_ms.max(entry.time_ms);
            head.count_out(queue, count);
            return Ok(());
        };
        let mut deleted = Pages::new(self.at.history());
        for named in emails.iter_mut() {
            let Some(email) = named.take_if(|email| is_due(head, *email)) else { continue };
            head.count_out(queue, 1);
            if let Some(Deleted::Kept(kept)) = deleted.set(self.tx, email.0, None)? {
                head.count_out_email(&kept);
                self.discard_email(email, kept.last.mailbox, kept.deleted_ms)?;
                if is_eviction {
                    head.evicted_ms = head.evicted_ms.max(entry.time_ms);
                }
            }
        }
        deleted.write(self.tx);
        if emails.iter().any(Option::is_some) {
            self.put(queue.key(self.at, sequence), encode(&entry));
        }
        Ok(())
    }

    pub(super) fn history(&mut self, action: &HistoryAction) -> Result<Response, Abort> {
        let before = Head::read(&*self.tx, self.at)?;
        let mut head = before;
        let now_ms = self.context.time_ms;
        let mut outcome = HistoryOutcome::default();
        match action {
            HistoryAction::Expire => {
                let retention = self.retention;
                let by_age = retention.filter(|_| !self.context.time_in_doubt);
                let until_ms = by_age.map(|retention| now_ms.saturating_sub(retention.keep_ms));
                outcome.more = self.drop_records(&mut head, until_ms, retention.as_ref(), DROPPED_MAX)?;
                if let Some(until_ms) = until_ms {
                    outcome.more |= self.release_preserved(until_ms)?;
                }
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
            if let Some(Resolved::Kept(email, kept)) = resolve(&*self.tx, self.at, *email)?
                && let Some(entry) =
                    read::row(&*self.tx, Kind::HistoryQueue, Queue::Deleted.key(self.at, kept.entry), decode)?
            {
                self.drop_entry(head, kept.entry, entry, false, |_, other| other == email)?;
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
        let mut arriving = Vec::new();
        let mut present = Vec::new();
        let mut seen = BTreeSet::new();
        let mut bytes = 0_u64;
        for (email, flags) in emails {
            let flags = Flags { system: flags.system.without(SystemFlags::DELETED), ..flags.clone() };
            let state = match resolve(&*self.tx, self.at, *email)? {
                Some(Resolved::Live(email, row)) if seen.insert(email) => {
                    let here = row.copies.iter().filter(|copy| copy.mailbox == mailbox);
                    if let Some(copy) = here.max_by_key(|copy| copy.is_visible()) {
                        present.push((copy.uid, flags));
                        continue;
                    }
                    MessageState::new(email, row.thread, row.size, row.received_ms)
                }
                Some(Resolved::Kept(email, kept)) => self.revive(head, email, &kept)?,
                _ => continue,
            };
            let keywords = self.number_keywords(&mut open, &flags.keywords)?.0;
            arriving.push(MessageState { flags: flags.system, keywords, ..state });
            bytes = bytes.saturating_add(state.size);
        }
        if !arriving.is_empty() {
            self.check_quota(bytes, quota)?;
            self.add(&mut open, &arriving, Arrival::Added)?;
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
    fn revive(&mut self, head: &mut Head, old: EmailId, kept: &Kept) -> Result<MessageState, Abort> {
        let state = self.duplicate_email(old)?;
        head.count_out_email(kept);
        // The content lives on under the new ID, so a legal hold has nothing to preserve.
        self.erase_email(old)?;
        let mut deleted = Pages::new(self.at.history());
        deleted.set(self.tx, old.0, Some(Deleted::Restored(state.email)))?;
        deleted.write(self.tx);
        Ok(state)
    }
}

fn check_items(count: usize) -> Result<(), Abort> {
    if count > HISTORY_ITEMS_MAX { Err(Refusal::TooMuch.into()) } else { Ok(()) }
}
