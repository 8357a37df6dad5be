//! The consistency check of an account's emails, threads, links and change log.
//!
//! These rows restate facts of other rows. Both sides of each fact are summed as hashes, so the check
//! needs neither lookups nor memory for each email. A mismatch names the account, not the row.

use super::Report;
use crate::email::{EMAIL_COPIES_MAX, EmailRow, LinkRow, Received, THREAD_EMAILS_MAX, ThreadRow};
use crate::key::{Kind, Parsed};
use crate::log::LogRow;
use crate::rows::{AccountRow, DATA_TYPES, MailboxRow, MessageRow, Totals};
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
    dates: Balance,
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

    pub(super) fn message(&mut self, mailbox: MailboxId, uid: Uid, row: &MessageRow) {
        let content = (row.thread, row.blob, row.size, row.internal_date_ms);
        self.copies.expect((row.email, mailbox, uid, row.flags, content), 1);
    }

    pub(super) fn received(&mut self, mailbox: MailboxId, entry: Received) {
        if self.mailboxes.contains_key(&mailbox) {
            self.dates.found((mailbox, entry), 1);
        }
    }

    /// Returns `None` if the row is corrupt.
    pub(super) fn row(&mut self, parsed: Parsed<'_>, value: &[u8]) -> Option<()> {
        let number = parsed.long()?;
        match parsed.kind {
            Kind::Email => self.email(EmailId(number), &EmailRow::decode(value)?),
            Kind::Thread => self.thread(ThreadId(number), &ThreadRow::decode(value)?),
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

    fn email(&mut self, email: EmailId, row: &EmailRow) -> Option<()> {
        let EmailRow { thread, blob, size, received_ms, .. } = *row;
        let mut is_valid = (1..=EMAIL_COPIES_MAX).contains(&row.copies.len());
        for copy in &row.copies {
            self.copies
                .found((email, copy.mailbox, copy.uid, copy.flags, (thread, blob, size, received_ms)), 1);
            is_valid &= self.mailboxes.get(&copy.mailbox).is_none_or(|(row, _)| row.hidden == copy.hidden);
        }
        let presence = row.presence();
        for mailbox in presence.mailboxes {
            if self.mailboxes.contains_key(&mailbox) {
                self.dates.expect((mailbox, Received { received_ms, email, thread }), 1);
            }
            self.shares.expect((thread, mailbox, false), 1);
            self.shares.expect((thread, mailbox, true), presence.is_unread.into());
        }
        self.members.expect((thread, email), 1);
        row.links.iter().for_each(|link| self.links.expect(link, 1));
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
            (&self.dates, "the date indexes disagree with the emails"),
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
