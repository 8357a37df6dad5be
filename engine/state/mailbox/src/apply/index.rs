//! Keeps emails, threads and the JMAP counts in step with the messages.
//!
//! A command reports each copy that it adds, flags or removes. The emails concerned are
//! held in memory until [`Applier::settle`], which writes each page once and logs the net effect. An
//! email therefore survives a moment without copies, as in a move. Changes of flags are only
//! listed, and settled in the pages themselves, because one command makes thousands of them.

use super::threads::{Effect, Tally};
use super::{Abort, Applier, Open};
use crate::command::Refusal;
use crate::email::{
    Copies, EmailContent, EmailCopy, LastCopy, LinkRow, Presence, THREAD_EMAILS_MAX, ThreadRow,
};
use crate::flags::SystemFlags;
use crate::key::{AccountRef, Kind};
use crate::log::Change;
use crate::messages::Placed;
use crate::pages::Pages;
use crate::read;
use crate::rows::{MessageState, NameRow};
use crate::watch::{EMAIL_BATCH, Notification};
use estafette_types::{EmailId, MailboxId, MailboxName, ThreadId, Uid};
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

/// An email with the copies that the command has added or removed. Its page has its former state.
struct Touched {
    row: Copies,
    /// Whether JMAP clients that know the email must read it again.
    is_updated: bool,
}

/// A change to the flags or keywords of a copy.
#[derive(Clone, Copy)]
struct FlagUpdate {
    email: EmailId,
    thread: ThreadId,
    mailbox: MailboxId,
    uid: Uid,
    /// The new [`EmailCopy::flags`], if they have changed.
    counted: Option<SystemFlags>,
    /// Whether JMAP clients must learn of it, because they see the copy before or after the change.
    is_reported: bool,
}

fn apply_flags(row: &mut Copies, changes: &[FlagUpdate]) {
    for FlagUpdate { mailbox, uid, counted, .. } in changes {
        // The command may have removed the copy afterwards.
        let copy = row.all.iter_mut().find(|copy| (copy.mailbox, copy.uid) == (*mailbox, *uid));
        if let Some((copy, flags)) = copy.zip(*counted) {
            copy.flags = flags;
        }
    }
}

/// The work that [`Applier::settle`] finishes.
pub(super) struct Pending {
    /// The emails, each with the latest copy that it lost outside the hidden mailboxes.
    emails: BTreeMap<EmailId, (Touched, Option<LastCopy>)>,
    /// The emails that threads gain. A thread without an entry also gains its first email and its shares.
    pub(super) joined: BTreeMap<ThreadId, ThreadRow>,
    /// The changes of flags, oldest first. Neither `emails` nor the pages have them yet.
    flagged: Vec<FlagUpdate>,
    email_pages: Pages<Copies>,
    /// The previous row and subscription of each name that was written.
    pub(super) names: BTreeMap<MailboxName, (Option<NameRow>, bool)>,
}

impl Pending {
    pub(super) fn new(at: AccountRef) -> Pending {
        let (emails, joined, flagged, names) = Default::default();
        Pending { emails, joined, flagged, email_pages: Pages::new(at.index()), names }
    }
}

impl Applier<'_> {
    /// Assigns an ID and a thread to an email that has no copies yet. It joins the oldest thread that
    /// has one of its links and has room. Threads are never merged, because a THREADID never changes.
    pub(super) fn new_email(&mut self, content: EmailContent) -> Result<MessageState, Abort> {
        let email = self.account.next_email;
        self.account.next_email = EmailId(email.0.checked_add(1).ok_or(Refusal::MailboxFull)?);
        let mut links = Vec::new();
        let mut joinable = BTreeSet::new();
        for link in content.links.iter() {
            let found = self.link(link)?;
            if let Some(LinkRow { thread, .. }) = found
                && self.has_room(thread)?
            {
                joinable.insert(thread);
            }
            links.push((link, found));
        }
        let row = Copies { shared_thread: joinable.first().copied(), all: Default::default() };
        let thread = row.thread(email);
        for (link, found) in links {
            let thread = found.map(|row| row.thread).filter(|old| joinable.contains(old)).unwrap_or(thread);
            let emails = found.map_or(0, |row| row.emails).saturating_add(1);
            self.put(self.at.indexed(Kind::Link, link), LinkRow { thread, emails }.encode());
        }
        if row.shared_thread.is_some() {
            self.join(thread, email)?;
        }
        self.pending.emails.insert(email, (Touched { row, is_updated: false }, None));
        self.put(self.at.indexed(Kind::Email, email.0), content.encode());
        if content.cold.is_none() {
            self.tx.add_blob_ref(content.blob, self.at.shard.0, 1);
        }
        if email.0.is_multiple_of(EMAIL_BATCH) || content.cold.is_some() {
            self.notify(Notification::of_emails(self.at));
        }
        self.changes.push(Change::Stored { email, thread, links: content.links });
        Ok(MessageState::new(email, thread, content.size, content.received_ms))
    }

    /// Whether a thread exists and can take another email.
    fn has_room(&mut self, thread: ThreadId) -> Result<bool, Abort> {
        Ok(match self.thread_size(thread)? {
            // A thread without an entry exists as long as its only email does.
            0 => {
                self.pending.emails.contains_key(&EmailId(thread.0))
                    || self.pending.email_pages.get(&*self.tx, thread.0)?.is_some()
            }
            emails => emails < THREAD_EMAILS_MAX,
        })
    }

    fn join(&mut self, thread: ThreadId, email: EmailId) -> Result<(), Abort> {
        if self.thread_size(thread)? == 0 {
            // The thread gets the entry that it would have had before this command.
            let first = EmailId(thread.0);
            let mut row = ThreadRow { emails: [first].into(), ..ThreadRow::default() };
            let presence = Presence::of(self.pending.email_pages.get(&*self.tx, first.0)?);
            for mailbox in presence.mailboxes {
                row.count(mailbox, presence.is_unread, 1);
            }
            self.pending.joined.insert(thread, row);
            self.email(first)?.0.row.shared_thread = Some(thread);
        }
        self.pending.joined.entry(thread).or_default().emails.push(email);
        Ok(())
    }

    /// Removes the row of an email that has no copies, and releases its blob and its links.
    pub(super) fn erase_email(&mut self, email: EmailId) -> Result<(), Abort> {
        let content = read::content(&*self.tx, self.at, email)?;
        self.remove_row(self.at.indexed(Kind::Email, email.0));
        self.release_content(email, &content);
        self.erase_texts(email)?;
        self.erase_sent_by(email)?;
        content.links.iter().try_for_each(|link| self.release_link(link))?;
        self.changes.push(Change::Erased { email, links: content.links });
        Ok(())
    }

    /// The current number of copies of an email that exists.
    pub(super) fn copy_count(&mut self, id: EmailId) -> Result<usize, Abort> {
        Ok(self.email(id)?.0.row.all.len())
    }

    /// Reports a new message.
    pub(super) fn copy_added(&mut self, open: &Open, &(uid, state): &Placed) -> Result<(), Abort> {
        let mailbox = open.at.mailbox;
        let flags = EmailCopy::counted(state.flags);
        let copy = EmailCopy { mailbox, uid, flags, hidden: open.row.hidden };
        let (email, _) = self.email(state.email)?;
        email.is_updated |= copy.is_visible();
        email.row.all.push(copy);
        self.changes.push(Change::Added { mailbox, uid, email: state.email, thread: state.thread });
        Ok(())
    }

    /// Reports that the flags or keywords of a message have changed.
    pub(super) fn copy_flagged(&mut self, open: &Open, &(uid, old): &Placed, flags: SystemFlags) {
        let mailbox = open.at.mailbox;
        let MessageState { email, thread, flags: old_flags, keywords: old_keywords, .. } = old;
        self.changes.push(Change::Flagged { mailbox, uid, email, thread, old_flags, old_keywords });
        let counted = Some(EmailCopy::counted(flags)).filter(|new| *new != EmailCopy::counted(old_flags));
        let stays_deleted = old_flags.has(SystemFlags::DELETED) && flags.has(SystemFlags::DELETED);
        let is_reported = !open.row.hidden && !stays_deleted;
        self.pending.flagged.push(FlagUpdate { email, thread, mailbox, uid, counted, is_reported });
    }

    /// Reports that a message was removed. Returns whether it was in a hidden mailbox.
    pub(super) fn copy_removed(&mut self, mailbox: MailboxId, &(uid, old): &Placed) -> Result<bool, Abort> {
        let MessageState { email, thread, flags, keywords, size, .. } = old;
        self.changes.push(Change::Removed {
            mailbox,
            uid,
            email,
            thread,
            old_flags: flags,
            old_keywords: keywords,
        });
        #[cfg(feature = "planted")]
        if estafette_storage::planted::is("reference-stays") {
            let blob = read::content(&*self.tx, self.at, email)?.blob;
            self.tx.add_blob_ref(blob, self.at.shard.0, 1);
        }
        let (email, last) = self.email(email)?;
        let place = email.row.all.iter().position(|copy| (copy.mailbox, copy.uid) == (mailbox, uid));
        let Some(copy) = place.map(|place| email.row.all.remove(place)) else { return Ok(false) };
        email.is_updated |= copy.is_visible();
        if !copy.hidden {
            *last = Some(LastCopy { mailbox, flags, keywords, size });
        }
        Ok(copy.hidden)
    }

    /// Writes what is pending. No mailbox may be open, because this updates mailbox rows.
    pub(super) fn settle(&mut self) -> Result<(), Abort> {
        self.settle_names()?;
        self.settle_joined()?;
        let mut tally = Tally::default();
        self.settle_flags(&mut tally)?;
        let erased = self.settle_emails(&mut tally)?;
        self.pending.email_pages.write(self.tx);
        self.log_events(&mut tally);
        for (id, mailbox) in erased {
            match mailbox {
                Some(mailbox) => self.discard_email(id, mailbox, self.context.time_ms)?,
                None => self.erase_email(id)?,
            }
        }
        self.settle_tally(tally)
    }

    /// Settles the emails of which only flags have changed. The others are left to `settle_emails`.
    fn settle_flags(&mut self, tally: &mut Tally) -> Result<(), Abort> {
        let mut flagged = std::mem::take(&mut self.pending.flagged);
        flagged.sort_by_key(|change| change.email);
        let counted = flagged.iter().filter(|change| change.counted.is_some());
        self.pending.email_pages.prefetch(&*self.tx, counted.clone().map(|change| change.email.0))?;
        self.thread_pages.prefetch(&*self.tx, counted.map(|change| change.thread.0))?;
        self.changes.reserve(flagged.len());
        let mut effect = Effect::default();
        for changes in flagged.chunk_by(|one, next| one.email == next.email) {
            let Some(&FlagUpdate { email: id, thread, .. }) = changes.first() else { continue };
            let is_updated = changes.iter().any(|change| change.is_reported);
            if let Some((email, _)) = self.pending.emails.get_mut(&id) {
                apply_flags(&mut email.row, changes);
                email.is_updated |= is_updated;
            } else if changes.iter().any(|change| change.counted.is_some()) {
                let row = self.pending.email_pages.existing_mut(self.tx, id.0)?;
                effect.was.set(Some(row));
                apply_flags(row, changes);
                effect.set(row, is_updated);
                self.count_email(tally, id, &effect)?;
            } else if is_updated {
                tally.update(id, thread);
            }
        }
        Ok(())
    }

    /// Returns the emails that have lost their last copy and that the history does not keep. Each comes
    /// with the mailbox that it was in, unless it has never been in one.
    fn settle_emails(&mut self, tally: &mut Tally) -> Result<Vec<(EmailId, Option<MailboxId>)>, Abort> {
        let mut erased = Vec::new();
        let mut effect = Effect::default();
        for (id, (Touched { row, is_updated }, last)) in std::mem::take(&mut self.pending.emails) {
            let before = self.pending.email_pages.get(&*self.tx, id.0)?;
            let thread = row.thread(id);
            let is_changed = before != Some(&row);
            let was_in = before.and_then(|row| row.all.first()).map(|copy| copy.mailbox);
            effect.was.set(before);
            effect.set(&row, is_updated);
            self.count_email(tally, id, &effect)?;
            if is_changed {
                self.pending.email_pages.set(self.tx, id.0, (!effect.is_dropped).then_some(row))?;
            }
            if effect.is_dropped {
                match last.filter(|_| self.limits().is_some()) {
                    Some(last) => self.dropped.push((id, last)),
                    None => erased.push((id, last.map(|last| last.mailbox).or(was_in))),
                }
                self.changes.push(Change::Dropped { email: id, thread });
            }
        }
        Ok(erased)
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

    fn email(&mut self, id: EmailId) -> Result<&mut (Touched, Option<LastCopy>), Abort> {
        Ok(match self.pending.emails.entry(id) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => {
                let row = self.pending.email_pages.existing(&*self.tx, id.0)?.clone();
                entry.insert((Touched { row, is_updated: false }, None))
            }
        })
    }

    /// The number of emails in a thread; 0 if it has no entry and is not about to get one.
    fn thread_size(&mut self, id: ThreadId) -> Result<usize, Abort> {
        let parts = [self.thread_pages.get(&*self.tx, id.0)?, self.pending.joined.get(&id)];
        Ok(parts.into_iter().flatten().map(|row| row.emails.len()).sum())
    }
}
