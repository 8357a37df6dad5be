//! The consistency check of an account's emails, threads, links and change log.
//!
//! These rows restate facts of other rows. Both sides of each fact are summed as hashes, so the check
//! needs neither lookups nor memory for each email. A mismatch names the account, not the row.

use super::Report;
use crate::cold::{self, HASH_BYTES, Summary};
use crate::email::{
    Copies, EMAIL_COPIES_MAX, EmailContent, EmailCopy, LinkRow, Presence, THREAD_EMAILS_MAX, ThreadRow,
};
use crate::key::{Kind, Parsed};
use crate::log::LogRow;
use crate::page::Page;
use crate::rows::{AccountRow, DATA_TYPES, MailboxRow, MessageState, Totals};
use estafette_storage::BlobHash;
use estafette_types::{EmailId, MailboxId, ThreadId, Uid};
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};

/// The difference between two multisets of facts. It is zero if they are equal.
#[derive(Default)]
pub(super) struct Balance(pub(super) u64);

impl Balance {
    fn hash(fact: impl Hash, times: u64) -> u64 {
        let mut hasher = DefaultHasher::new();
        fact.hash(&mut hasher);
        hasher.finish().wrapping_mul(times)
    }

    pub(super) fn expect(&mut self, fact: impl Hash, times: u64) {
        self.0 = self.0.wrapping_add(Balance::hash(fact, times));
    }

    pub(super) fn found(&mut self, fact: impl Hash, times: u64) {
        self.0 = self.0.wrapping_sub(Balance::hash(fact, times));
    }
}

#[derive(Default)]
pub(super) struct IndexCheck {
    /// The row of each mailbox that is not deleted, and its totals according to the threads.
    mailboxes: BTreeMap<MailboxId, (MailboxRow, Totals)>,
    copies: Balance,
    /// The emails that have copies or are kept by the history, against the content rows.
    pub(super) contents: Balance,
    /// The cold emails, against their summaries and hash rows.
    cold: Balance,
    members: Balance,
    shares: Balance,
    links: Balance,
    /// The numbers before the first change and of the last change, and the time of the first.
    log: Option<(u64, u64, u64)>,
    has_gap: bool,
    states: [u64; DATA_TYPES],
}

impl IndexCheck {
    pub(super) fn mailbox(&mut self, id: MailboxId, row: MailboxRow) {
        self.mailboxes.insert(id, (row, Totals::default()));
    }

    pub(super) fn message(&mut self, mailbox: MailboxId, uid: Uid, row: &MessageState) {
        self.copies.expect((row.email, mailbox, uid, EmailCopy::counted(row.flags), row.thread), 1);
    }

    /// Returns `None` if the row is corrupt.
    pub(super) fn row(
        &mut self,
        parsed: Parsed<'_>,
        value: &[u8],
        reference: &mut dyn FnMut(BlobHash, u64),
    ) -> Option<()> {
        if parsed.kind == Kind::ColdHash {
            let (hash, id) = parsed.tail.split_last_chunk()?;
            self.cold.found((hash, u64::from_be_bytes(*id)), 1);
            return Some(());
        }
        let number = parsed.long()?;
        match parsed.kind {
            Kind::PendingFiles => value.is_empty().then_some(()),
            Kind::FileTexts => crate::extracted::decode_texts(value).map(drop),
            Kind::ColdState => crate::codec::decode::<cold::State>(value).map(drop),
            Kind::ColdSummary => Summary::decode(value).map(|_| self.cold.found(number, 1)),
            Kind::Copies => Page::decode(value)?
                .into_entries(number)
                .try_for_each(|(id, row)| self.email(EmailId(id), &row)),
            Kind::Email => {
                let content = EmailContent::decode(value)?;
                if let Some((blob, size)) = content.reference() {
                    reference(blob, size);
                } else {
                    self.cold.expect(number, 1);
                    self.cold.expect((&content.blob.0[..HASH_BYTES], number), 1);
                }
                self.contents.found(number, 1);
                content.links.iter().for_each(|link| self.links.expect(link, 1));
                Some(())
            }
            Kind::Thread => Page::decode(value)?
                .into_entries(number)
                .try_for_each(|(id, row)| self.thread(ThreadId(id), &row)),
            Kind::Link => {
                self.links.found(number, LinkRow::decode(value).filter(|row| row.emails > 0)?.emails);
                Some(())
            }
            Kind::Log => {
                let row = LogRow::decode(number, value)?;
                let (_, last, _) = self.log.get_or_insert((row.after, row.after, row.time_ms));
                self.has_gap |= std::mem::replace(last, row.last) != row.after;
                row.entries().for_each(|entry| entry.change.mark(entry.number, &mut self.states));
                Some(())
            }
            _ => None,
        }
    }

    fn email(&mut self, email: EmailId, row: &Copies) -> Option<()> {
        let thread = row.thread(email);
        let is_shared = row.shared_thread.is_some();
        let mut is_valid = row.all.len() <= EMAIL_COPIES_MAX;
        for copy in &row.all {
            self.copies.found((email, copy.mailbox, copy.uid, copy.flags, thread), 1);
            is_valid &= self.mailboxes.get(&copy.mailbox).is_none_or(|(row, _)| row.hidden == copy.hidden);
        }
        let presence = Presence::of(Some(row));
        for mailbox in presence.mailboxes {
            if is_shared {
                self.shares.expect((thread, mailbox, false), 1);
                self.shares.expect((thread, mailbox, true), presence.is_unread.into());
            } else if let Some((_, totals)) = self.mailboxes.get_mut(&mailbox) {
                totals.add_thread(1, presence.is_unread.into());
            }
        }
        self.members.expect((thread, email), is_shared.into());
        self.contents.expect(email.0, 1);
        is_valid.then_some(())
    }

    fn thread(&mut self, thread: ThreadId, row: &ThreadRow) -> Option<()> {
        row.emails.iter().for_each(|email| self.members.found((thread, *email), 1));
        for (mailbox, share) in &row.shares {
            self.shares.found((thread, *mailbox, false), share.emails.into());
            self.shares.found((thread, *mailbox, true), share.unread.into());
            if let Some((_, totals)) = self.mailboxes.get_mut(mailbox) {
                totals.add_thread(share.emails, share.unread);
            }
        }
        (1..=THREAD_EMAILS_MAX).contains(&row.emails.len()).then_some(())
    }

    /// Compares the sums of a complete account, whose rows begin with `key`.
    pub(super) fn finish(&self, key: &[u8], account: &AccountRow, report: &mut Report) {
        let balances = [
            (&self.copies, "the emails disagree with the messages"),
            (&self.contents, "the content of an email is missing, or belongs to none"),
            (&self.cold, "the summaries disagree with the cold emails"),
            (&self.members, "the threads disagree with the emails"),
            (&self.shares, "the counts of the threads disagree with the emails"),
            (&self.links, "the thread links disagree with the emails"),
        ];
        for (_, what) in balances.into_iter().filter(|(balance, _)| balance.0 != 0) {
            report.problem(key, what);
        }
        for (id, (row, counted)) in self.mailboxes.iter().filter(|(_, (row, counted))| row.totals != *counted)
        {
            report.problem(
                key,
                format!("totals of mailbox {id}: stored {:?}, counted {counted:?}", row.totals),
            );
        }
        let head = &account.log;
        let mut states = head.states.iter().zip(&head.floors).zip(&self.states);
        if self.has_gap
            || self.log != Some((head.floor, head.last, head.oldest_ms))
            || states.any(|((state, trimmed), logged)| state != trimmed.max(logged))
        {
            report.problem(key, "the change log has a gap, or disagrees with the account row");
        }
    }
}
