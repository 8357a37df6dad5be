//! The consistency check of one mailbox. Its rows are scanned in the order of their kinds.

use super::index::{Balance, IndexCheck};
use super::{Report, prefix};
use crate::block;
use crate::email::EmailContent;
use crate::error::Error;
use crate::flags::{KeywordTable, SystemFlags};
use crate::key::{Kind, MailboxRef, Parsed};
use crate::messages::{Placed, contents, within};
use crate::page::Page;
use crate::page_index::IndexRow;
use crate::read::decode_expunged;
use crate::rows::MailboxRow;
use estafette_storage::Read;
use estafette_types::{ModSeq, Uid, UidSet};

/// The totals of a mailbox so far.
pub(super) struct MailboxCheck {
    pub(super) at: MailboxRef,
    pub(super) row: Option<MailboxRow>,
    pub(super) messages: u64,
    pub(super) bytes: u64,
    pub(super) last_email: u64,
    keywords: usize,
    blocks: UidSet,
    unseen: u64,
    with_deleted: u64,
    /// The index rows that the pages call for, against those that exist.
    indexes: Balance,
    last_arrival: ModSeq,
    last_expunged: ModSeq,
    expunges: u64,
}

impl MailboxCheck {
    pub(super) fn new(at: MailboxRef) -> MailboxCheck {
        MailboxCheck {
            at,
            row: None,
            messages: 0,
            bytes: 0,
            last_email: 0,
            keywords: 0,
            blocks: UidSet::new(),
            unseen: 0,
            with_deleted: 0,
            indexes: Balance::default(),
            last_arrival: ModSeq(0),
            last_expunged: ModSeq(0),
            expunges: 0,
        }
    }

    pub(super) fn row<R: Read + ?Sized>(
        &mut self,
        rows: &R,
        (key, value): (&[u8], &[u8]),
        parsed: Parsed<'_>,
        index: &mut IndexCheck,
        report: &mut Report,
    ) -> Result<(), Error> {
        let read = match parsed.kind {
            Kind::Mailbox => MailboxRow::decode(value).map(|row| {
                self.row = Some(row);
                self.blocks = row.last_uids();
                index.mailbox(self.at.mailbox, row);
            }),
            Kind::Keywords => KeywordTable::decode(value).map(|table| self.keywords = table.all().len()),
            Kind::Block => self.block(key, parsed, value, report),
            Kind::Message => self.page(rows, (key, value), parsed, index, report)?,
            Kind::Expunged => self.expunged(key, parsed, value, report),
            Kind::UniqueId => parsed.uid().and(crate::mirror::decode::<String>(value)).map(drop),
            Kind::Change | Kind::Deleted | Kind::Received => {
                self.indexes.found((key, value), 1);
                Some(())
            }
            _ => None,
        };
        if read.is_none() {
            report.problem(key, format!("the {} row is corrupt", parsed.kind.name()));
        }
        Ok(())
    }

    fn block(&mut self, key: &[u8], parsed: Parsed<'_>, value: &[u8], report: &mut Report) -> Option<()> {
        let uids = block::decode(parsed.number()?, value)?;
        if uids.is_empty() {
            report.problem(key, "an empty block has a row");
        }
        self.blocks = self.blocks.union(&uids);
        Some(())
    }

    fn page<R: Read + ?Sized>(
        &mut self,
        rows: &R,
        (key, value): (&[u8], &[u8]),
        parsed: Parsed<'_>,
        index: &mut IndexCheck,
        report: &mut Report,
    ) -> Result<Option<()>, Error> {
        let Some((number, page)) = parsed.long().zip(Page::decode(value)) else { return Ok(None) };
        for row in IndexRow::of(&page, |_| true) {
            self.indexes.expect((row.key(self.at, number), row.value()), 1);
        }
        let messages: Vec<Placed> = within(number, page, Uid::MIN..=Uid::MAX).collect();
        let ids: Vec<_> = messages.iter().map(|(_, state)| state.email).collect();
        // The check of the emails reports the rows that are corrupt or missing.
        let found = contents(rows, self.at.owner(), &ids, |value| Some(EmailContent::decode(value)))?;
        for ((uid, state), content) in messages.into_iter().zip(found) {
            if content
                .flatten()
                .is_some_and(|one| (one.size, one.received_ms) != (state.size, state.received_ms))
            {
                report.problem(key, "the size or date of a message differs from that of its email");
            }
            index.message(self.at.mailbox, uid, &state);
            self.message(key, (uid, state), report);
        }
        Ok(Some(()))
    }

    fn message(&mut self, key: &[u8], (uid, message): Placed, report: &mut Report) {
        self.messages += 1;
        self.bytes = self.bytes.saturating_add(message.size);
        self.unseen += u64::from(!message.flags.has(SystemFlags::SEEN));
        self.with_deleted += u64::from(message.flags.has(SystemFlags::DELETED));
        self.last_email = self.last_email.max(message.email.0);
        if self.row.is_some() && !self.blocks.contains(uid) {
            report.problem(key, "the UID is missing from the UID index");
        }
        if message.arrival < self.last_arrival {
            report.problem(key, "a message with a lower UID arrived later");
        }
        self.last_arrival = message.arrival;
        if message.keywords.ids().any(|id| usize::from(id) >= self.keywords) {
            report.problem(key, "the message has a keyword that is not in the keyword table");
        }
        if let Some(row) = &self.row {
            if message.modseq > row.highest_modseq {
                report.problem(key, "the ModSeq is above HIGHESTMODSEQ");
            }
            if uid >= row.uid_next {
                report.problem(key, "the UID is not below UIDNEXT");
            }
        }
    }

    fn expunged(&mut self, key: &[u8], parsed: Parsed<'_>, value: &[u8], report: &mut Report) -> Option<()> {
        let modseq = parsed.modseq()?;
        let uids = decode_expunged(value)?;
        self.expunges += 1;
        self.last_expunged = modseq;
        if !uids.intersection(&self.blocks).is_empty() {
            report.problem(key, "an expunged UID exists");
        }
        if self.row.is_some_and(|row| modseq <= row.expunge_floor) {
            report.problem(key, "the expunge record is below the expunge floor");
        }
        Some(())
    }

    /// Compares the totals with the stored counters. `named` is false for a mailbox that is being
    /// purged.
    pub(super) fn finish(&self, named: bool, report: &mut Report) {
        let key = prefix(self.at);
        let Some(row) = &self.row else {
            if named {
                report.problem(&key, "the mailbox row is missing");
            }
            return;
        };
        if !named {
            report.problem(&key, "the mailbox has no name");
        }
        if row.first_recent > row.uid_next {
            report.problem(&key, "the first \\Recent UID is above UIDNEXT");
        }
        report.equal(&key, "UIDs in blocks", u64::from(self.blocks.len()), self.messages);
        report.equal(&key, "EXISTS", u64::from(row.exists), self.messages);
        report.equal(&key, "bytes", row.bytes, self.bytes);
        report.equal(&key, "UNSEEN", u64::from(row.unseen), self.unseen);
        report.equal(&key, "DELETED", u64::from(row.deleted), self.with_deleted);
        if self.indexes.0 != 0 {
            report.problem(&key, "the indexes of changes, \\Deleted and dates disagree with the messages");
        }
        report.equal(&key, "recorded expunges", u64::from(row.expunge_rows), self.expunges);
        report.equal(&key, "ModSeq of the last expunge", row.expunged_modseq.0, self.last_expunged.0);
        if row.expunged_modseq > row.highest_modseq {
            report.problem(&key, "the last expunge is above HIGHESTMODSEQ");
        }
    }
}
