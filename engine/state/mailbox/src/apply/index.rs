//! Keeps emails, threads, date indexes and the JMAP counts in step with the message rows.
//!
//! A command reports each copy that it adds, flags or removes. The emails and threads concerned are
//! held in memory until [`Applier::settle`], which writes each once and logs the net effect. An email
//! therefore survives a moment without copies, as in a move.

use super::{Abort, Applier, Open};
use crate::command::Refusal;
use crate::email::{EmailCopy, EmailRow, LinkRow, Presence, Received, THREAD_EMAILS_MAX, ThreadRow};
use crate::key::Kind;
use crate::log::{Change, Event};
use crate::read;
use crate::rows::{MailboxRow, MessageRow, NameRow, Totals};
use estafette_types::{EmailId, MailboxId, MailboxName, ThreadId, Uid};
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

/// A row as it is stored, and as it will be.
struct Touched<T> {
    before: T,
    row: T,
    /// Whether JMAP clients that know the object must read it again.
    is_updated: bool,
}

impl<T: Clone> Touched<T> {
    fn new(row: T) -> Touched<T> {
        Touched { before: row.clone(), row, is_updated: false }
    }
}

/// The work that [`Applier::settle`] finishes.
#[derive(Default)]
pub(super) struct Pending {
    emails: BTreeMap<EmailId, Touched<EmailRow>>,
    threads: BTreeMap<ThreadId, Touched<ThreadRow>>,
    /// The previous row and subscription of each name that was written.
    pub(super) names: BTreeMap<MailboxName, (Option<NameRow>, bool)>,
}

impl Applier<'_> {
    /// Assigns an ID and a thread to an email that has no copies yet. It joins the oldest thread that
    /// has one of its links and has room. Threads are never merged, because a THREADID never changes.
    pub(super) fn new_email(&mut self, row: EmailRow) -> Result<(EmailId, ThreadId), Abort> {
        let email = self.account.next_email;
        self.account.next_email = EmailId(email.0.checked_add(1).ok_or(Refusal::MailboxFull)?);
        let (mut links, mut joinable) = (Vec::new(), BTreeSet::new());
        for link in row.links.iter() {
            let found = self.link(link)?;
            if let Some(LinkRow { thread, .. }) = found
                && (1..THREAD_EMAILS_MAX).contains(&self.thread(thread)?.row.emails.len())
            {
                joinable.insert(thread);
            }
            links.push((link, found));
        }
        let thread = joinable.first().copied().unwrap_or(ThreadId(email.0));
        for (link, found) in links {
            let thread = found.map(|row| row.thread).filter(|old| joinable.contains(old)).unwrap_or(thread);
            let emails = found.map_or(0, |row| row.emails).saturating_add(1);
            self.put(self.at.indexed(Kind::Link, link), LinkRow { thread, emails }.encode());
        }
        // Every thread that can be joined has been loaded.
        let joined = self.pending.threads.entry(thread).or_insert_with(|| Touched::new(ThreadRow::default()));
        joined.row.emails.push(email);
        self.changes.push(Change::Stored { email, thread, links: row.links.clone() });
        self.pending.emails.insert(email, Touched::new(EmailRow { thread, copies: Vec::new(), ..row }));
        Ok((email, thread))
    }

    /// The current row of an email that exists.
    pub(super) fn email_row(&mut self, id: EmailId) -> Result<&EmailRow, Abort> {
        Ok(&self.email(id)?.row)
    }

    /// Reports a new message row.
    pub(super) fn copy_added(&mut self, open: &Open, uid: Uid, row: &MessageRow) -> Result<(), Abort> {
        let copy = EmailCopy { mailbox: open.at.mailbox, uid, flags: row.flags, hidden: open.row.hidden };
        let email = self.email(row.email)?;
        email.is_updated |= copy.is_visible();
        email.row.copies.push(copy);
        self.changes.push(Change::Added { mailbox: copy.mailbox, uid, email: row.email, thread: row.thread });
        Ok(())
    }

    /// Reports that the flags or keywords of a message row have changed.
    pub(super) fn copy_flagged(
        &mut self,
        mailbox: MailboxId,
        uid: Uid,
        old: &MessageRow,
        new: &MessageRow,
    ) -> Result<(), Abort> {
        let email = self.email(old.email)?;
        if let Some(copy) =
            email.row.copies.iter_mut().find(|copy| (copy.mailbox, copy.uid) == (mailbox, uid))
        {
            let was_visible = copy.is_visible();
            copy.flags = new.flags;
            email.is_updated |= was_visible || copy.is_visible();
        }
        let MessageRow { email, thread, flags: old_flags, keywords: old_keywords, .. } = *old;
        self.changes.push(Change::Flagged { mailbox, uid, email, thread, old_flags, old_keywords });
        Ok(())
    }

    /// Reports that a message row was removed.
    pub(super) fn copy_removed(
        &mut self,
        mailbox: MailboxId,
        uid: Uid,
        old: &MessageRow,
    ) -> Result<(), Abort> {
        let email = self.email(old.email)?;
        if let Some(place) =
            email.row.copies.iter().position(|copy| (copy.mailbox, copy.uid) == (mailbox, uid))
        {
            email.is_updated |= email.row.copies.remove(place).is_visible();
        }
        self.changes.push(Change::Removed { mailbox, uid, old: *old });
        Ok(())
    }

    /// Writes what is pending. No mailbox may be open, because this updates mailbox rows.
    pub(super) fn settle(&mut self) -> Result<(), Abort> {
        self.settle_names()?;
        for (id, email) in std::mem::take(&mut self.pending.emails) {
            self.settle_email(id, email)?;
        }
        // The contribution of the touched threads to each mailbox, before and after.
        let mut totals: BTreeMap<MailboxId, (Totals, Totals)> = BTreeMap::new();
        for (id, Touched { before, row, is_updated }) in std::mem::take(&mut self.pending.threads) {
            for (mailbox, share) in &before.shares {
                totals.entry(*mailbox).or_default().0.add_thread(share.emails, share.unread);
            }
            for (mailbox, share) in &row.shares {
                totals.entry(*mailbox).or_default().1.add_thread(share.emails, share.unread);
            }
            let key = self.at.indexed(Kind::Thread, id.0);
            if row != before {
                if row.emails.is_empty() { self.remove_row(key) } else { self.put(key, row.encode()) }
            }
            let event = Event::between(!before.shares.is_empty(), !row.shares.is_empty(), is_updated);
            self.changes.extend(event.map(|event| Change::Thread { id, event }));
        }
        for (id, (before, after)) in totals.into_iter().filter(|(_, (before, after))| before != after) {
            let at = self.at.mailbox(id);
            let Some(row) = read::mailbox(&*self.tx, at)? else { continue };
            let row = MailboxRow { totals: row.totals.replace(before, after), ..row };
            self.put(at.key(Kind::Mailbox, &[]), row.encode());
            self.changes.push(Change::Counts { id });
        }
        Ok(())
    }

    fn settle_email(&mut self, id: EmailId, email: Touched<EmailRow>) -> Result<(), Abort> {
        let Touched { before, row, is_updated } = email;
        let (was, is) = (before.presence(), row.presence());
        let (was_visible, is_visible) = (!was.mailboxes.is_empty(), !is.mailboxes.is_empty());
        if was != is {
            let thread = self.thread(row.thread)?;
            thread.row.count(&was, -1);
            thread.row.count(&is, 1);
            thread.is_updated |= was_visible != is_visible;
            self.index_by_date(id, &row, &was, &is);
        }
        let (key, thread) = (self.at.indexed(Kind::Email, id.0), row.thread);
        if row.copies.is_empty() {
            self.remove_row(key);
            self.thread(thread)?.row.emails.retain(|email| *email != id);
            row.links.iter().try_for_each(|link| self.release_link(link))?;
            self.changes.push(Change::Dropped { email: id, thread, links: row.links });
        } else if row != before {
            self.put(key, row.encode());
        }
        let event = Event::between(was_visible, is_visible, is_updated);
        self.changes.extend(event.map(|event| Change::Email { id, thread, event }));
        Ok(())
    }

    fn index_by_date(&mut self, id: EmailId, row: &EmailRow, was: &Presence, is: &Presence) {
        for mailbox in was.mailboxes.iter().filter(|mailbox| !is.mailboxes.contains(mailbox)) {
            self.remove_row(self.at.mailbox(*mailbox).received(row.received_ms, id));
        }
        for mailbox in is.mailboxes.iter().filter(|mailbox| !was.mailboxes.contains(mailbox)) {
            self.put(self.at.mailbox(*mailbox).received(row.received_ms, id), Received::encode(row.thread));
        }
    }

    fn link(&self, link: u64) -> Result<Option<LinkRow>, Abort> {
        Ok(read::row(&*self.tx, Kind::Link, self.at.indexed(Kind::Link, link), LinkRow::decode)?)
    }

    fn release_link(&mut self, link: u64) -> Result<(), Abort> {
        let key = self.at.indexed(Kind::Link, link);
        match self.link(link)?.filter(|row| row.emails > 1) {
            Some(row) => self.put(key, LinkRow { emails: row.emails - 1, ..row }.encode()),
            None => self.remove_row(key),
        }
        Ok(())
    }

    fn email(&mut self, id: EmailId) -> Result<&mut Touched<EmailRow>, Abort> {
        Ok(match self.pending.emails.entry(id) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(Touched::new(read::existing_email(&*self.tx, self.at, id)?)),
        })
    }

    fn thread(&mut self, id: ThreadId) -> Result<&mut Touched<ThreadRow>, Abort> {
        Ok(match self.pending.threads.entry(id) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(Touched::new(read::thread(&*self.tx, self.at, id)?)),
        })
    }
}
