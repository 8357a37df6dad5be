//! The consistency check of one account. Its account-level rows are scanned before its mailboxes.

use super::history::HistoryCheck;
use super::index::IndexCheck;
use super::mailbox::MailboxCheck;
use super::{Report, prefix};
use crate::apply::PERMANENT;
use crate::command::Response;
use crate::documents;
use crate::error::Error;
use crate::key::{AccountRef, HISTORY, INDEX, Kind, Parsed};
use crate::objects::{Object, ObjectKind};
use crate::rows::{AccountRow, AccountState, Delivered, NameRow};
use estafette_storage::{BlobHash, Read};
use estafette_types::MailboxId;
use estafette_types::MailboxName;
use std::collections::{BTreeMap, BTreeSet};

pub(super) struct AccountCheck {
    at: AccountRef,
    row: Option<AccountRow>,
    names: BTreeMap<MailboxName, NameRow>,
    /// The mailboxes that have a name, and whether their rows were seen.
    named: BTreeMap<MailboxId, bool>,
    purging: BTreeSet<MailboxId>,
    validities: BTreeSet<u32>,
    /// The mailboxes whose UIDVALIDITY another server may have assigned.
    mirrored: BTreeSet<MailboxId>,
    bytes: u64,
    /// The size of the documents according to the collections.
    collection_bytes: u64,
    documents: documents::Totals,
    messages: u64,
    mailbox: Option<MailboxCheck>,
    index: IndexCheck,
    history: HistoryCheck,
}

impl AccountCheck {
    pub(super) fn new(at: AccountRef) -> AccountCheck {
        AccountCheck {
            at,
            row: None,
            names: BTreeMap::new(),
            named: BTreeMap::new(),
            purging: BTreeSet::new(),
            validities: BTreeSet::new(),
            mirrored: BTreeSet::new(),
            bytes: 0,
            collection_bytes: 0,
            documents: documents::Totals::default(),
            messages: 0,
            mailbox: None,
            index: IndexCheck::default(),
            history: HistoryCheck::default(),
        }
    }

    pub(super) fn at(&self) -> AccountRef {
        self.at
    }

    pub(super) fn row<R: Read + ?Sized>(
        &mut self,
        rows: &R,
        key: &[u8],
        parsed: Parsed<'_>,
        value: &[u8],
        report: &mut Report,
        reference: &mut dyn FnMut(BlobHash, u64),
    ) -> Result<(), Error> {
        // A partly moved account is inconsistent by design, but its blob references are exact.
        let mut passed_over = Report::default();
        let report = if self.is_partial() { &mut passed_over } else { report };
        if matches!(parsed.at.mailbox, MailboxId(0) | HISTORY | INDEX) {
            let read = match (parsed.at.mailbox, parsed.kind) {
                (INDEX, _) => self.index.row(parsed, value, reference),
                (HISTORY, _) => self.history.row(parsed, value, &mut self.index),
                (_, Kind::Object) => self.object(parsed, value, reference),
                _ => self.own_row(key, parsed, value, report),
            };
            if read.is_none() {
                report.problem(key, format!("the {} row is corrupt", parsed.kind.name()));
            }
            return Ok(());
        }
        if self.mailbox.as_ref().is_none_or(|check| check.at != parsed.at) {
            self.finish_mailbox(report);
            self.mailbox = Some(MailboxCheck::new(parsed.at));
        }
        match &mut self.mailbox {
            Some(check) => check.row(rows, (key, value), parsed, &mut self.index, report),
            None => Ok(()),
        }
    }

    fn is_partial(&self) -> bool {
        let state = self.row.map(|row| row.state);
        matches!(state, Some(AccountState::Arriving | AccountState::Leaving))
    }

    fn own_row(&mut self, key: &[u8], parsed: Parsed<'_>, value: &[u8], report: &mut Report) -> Option<()> {
        let name = || MailboxName::stored(std::str::from_utf8(parsed.tail).ok()?).ok();
        match parsed.kind {
            Kind::Account => self.row = Some(AccountRow::decode(value)?),
            Kind::Name => {
                let row = NameRow::decode(value)?;
                if row.mailbox.is_some_and(|id| self.named.insert(id, false).is_some()) {
                    report.problem(key, "the mailbox has two names");
                }
                self.names.insert(name()?, row);
            }
            Kind::Subscription => drop(name()?),
            Kind::Delivery => self.delivery(key, parsed, value, report)?,
            Kind::Request => self.request(key, parsed, value, report)?,
            Kind::AutoReply => {
                drop(crate::apply::auto_reply::decode(value).filter(|_| parsed.tail.len() == 16)?)
            }
            Kind::SignIns => drop(crate::SignInHistory::decode(value)?),
            Kind::Annotation => {
                let (mailbox, name) = parsed.tail.split_first_chunk::<4>()?;
                std::str::from_utf8(name).ok().and(crate::read::decode_annotation(value))?;
                let mailbox = MailboxId(u32::from_be_bytes(*mailbox));
                if mailbox.0 != 0 && !self.named.contains_key(&mailbox) {
                    report.problem(key, "the annotation belongs to a nonexistent mailbox");
                }
            }
            Kind::Collection => {
                self.collection_bytes += documents::decode::<documents::Collection>(value)?.bytes
            }
            Kind::Document => self.documents.add(parsed.tail, value)?,
            Kind::Mirror => self.mirrored.extend(crate::mirror::check_row(parsed.tail, value)?),
            Kind::Senders => crate::senders::check_row(parsed.tail, value)?,
            Kind::Extraction => drop(crate::codec::decode::<estafette_types::EmailId>(value)?),
            Kind::SentBy => drop(crate::codec::decode::<crate::SentBy>(value)?),
            Kind::Duplicates => drop(crate::duplicates::decode(value)?),
            Kind::Purging => drop(self.purging.insert(MailboxId(parsed.number()?))),
            _ => return None,
        }
        Some(())
    }

    fn object(
        &self,
        parsed: Parsed<'_>,
        value: &[u8],
        reference: &mut dyn FnMut(BlobHash, u64),
    ) -> Option<()> {
        let object = ObjectKind::parse(parsed.tail).and(Object::decode(value))?;
        object.blob.into_iter().for_each(|blob| reference(blob.hash, blob.size));
        let next_ms = self.row.and_then(|row| row.next_expiry_ms);
        object
            .expires_ms
            .is_none_or(|time_ms| next_ms.is_some_and(|next_ms| next_ms <= time_ms))
            .then_some(())
    }

    fn delivery(&self, key: &[u8], parsed: Parsed<'_>, value: &[u8], report: &mut Report) -> Option<()> {
        let (period, id) = parsed.tail.split_first_chunk::<4>()?;
        Delivered::decode(value).filter(|_| id.len() == 20)?;
        let period = u32::from_be_bytes(*period);
        let newest = self.row.map_or(0, |row| row.delivery_period);
        if period != PERMANENT && (period > newest || period.saturating_add(1) < newest) {
            report.problem(key, "the delivery record is in an expired or future period");
        }
        Some(())
    }

    fn request(&self, key: &[u8], parsed: Parsed<'_>, value: &[u8], report: &mut Report) -> Option<()> {
        let (period, id) = parsed.tail.split_first_chunk::<4>()?;
        Response::decode(value).ok().filter(|_| id.len() == 16)?;
        let period = u32::from_be_bytes(*period);
        let newest = self.row.map_or(0, |row| row.request_period);
        if period > newest || period.saturating_add(1) < newest {
            report.problem(key, "the request record is in an expired or future period");
        }
        Some(())
    }

    fn finish_mailbox(&mut self, report: &mut Report) {
        let Some(check) = self.mailbox.take() else { return };
        let key = prefix(check.at);
        let id = check.at.mailbox;
        let named = self.named.contains_key(&id);
        check.finish(named, report);
        if named {
            self.named.insert(id, true);
            self.bytes = self.bytes.saturating_add(check.bytes);
            self.messages = self.messages.saturating_add(check.messages);
            report.mailboxes += 1;
        } else if !self.purging.contains(&id) && self.row.is_none_or(|row| row.state != AccountState::Purging)
        {
            report.problem(&key, "orphaned rows of a nonexistent mailbox");
        }
        // An account that was deleted during its shard move has no allocation counters to check.
        let Some(account) = self.row.filter(|row| row.state.is_complete()) else { return };
        if id >= account.next_mailbox {
            report.problem(&key, "the mailbox ID was never assigned");
        }
        if check.last_email >= account.next_email.0 {
            report.problem(&key, "a message has an EMAILID that was never assigned");
        }
        if let Some(row) = check.row.filter(|_| !self.mirrored.contains(&check.at.mailbox)) {
            let validity = row.uid_validity.0.get();
            if !self.validities.insert(validity) || validity > account.last_uid_validity {
                report.problem(&key, "the UIDVALIDITY is duplicated or was never assigned");
            }
        }
    }

    pub(super) fn finish(mut self, report: &mut Report) {
        if self.is_partial() {
            return;
        }
        self.finish_mailbox(report);
        let key = prefix(self.at.mailbox(MailboxId(0)));
        let Some(row) = self.row else {
            report.problem(&key, "the account row is missing");
            return;
        };
        if !row.state.is_complete() {
            if !self.names.is_empty() {
                report.problem(&key, "a deleted account has mailboxes");
            }
            return;
        }
        self.index.finish(&key, &row, report);
        self.history.finish(&key, report);
        report.accounts += 1;
        report.messages = report.messages.saturating_add(self.messages);
        report.bytes = report.bytes.saturating_add(self.bytes);
        let documents::Totals { bytes: counted, changes: (changes, indexed) } = self.documents;
        report.equal(&key, "bytes of the collections", self.collection_bytes, counted);
        report.equal(&key, "changes in the index of the documents", indexed, changes);
        report.equal(&key, "bytes of the account", row.bytes, self.bytes.saturating_add(counted));
        report.equal(&key, "messages of the account", row.messages, self.messages);
        report.equal(&key, "mailboxes of the account", u64::from(row.mailboxes), self.names.len() as u64);
        for (id, seen) in &self.named {
            if !seen {
                report.problem(&prefix(self.at.mailbox(*id)), "a name refers to a mailbox without rows");
            }
        }
        if !self.names.contains_key(&MailboxName::inbox()) {
            report.problem(&key, "INBOX is missing");
        }
        let mut uses = Vec::new();
        for (name, name_row) in &self.names {
            let name_key = self.at.key(Kind::Name, name.as_str().as_bytes());
            if name.parent().is_some_and(|parent| !self.names.contains_key(&parent)) {
                report.problem(&name_key, "the parent mailbox is missing");
            }
            if let Some(special_use) = name_row.special_use {
                if uses.contains(&special_use) {
                    report.problem(&name_key, "two mailboxes have the same special use");
                }
                uses.push(special_use);
            }
        }
    }
}
