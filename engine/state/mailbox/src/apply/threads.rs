//! Keeps the entries of threads and the JMAP counts of mailboxes in step with the emails.
//!
//! Thread pages change only in [`Applier::settle`], which refuses nothing, so they outlast a refused
//! edit. A command therefore reads and writes each of them once. The work for an email depends on the
//! number of its own mailboxes, and not on that of its thread.

use super::{Abort, Applier};
use crate::email::{Copies, Presence, Share, ThreadRow};
use crate::key::Kind;
use crate::log::{Change, Event};
use crate::page::Packed;
use crate::read;
use crate::rows::{MailboxRow, Totals};
use estafette_types::{EmailId, MailboxId, ThreadId};
use std::collections::BTreeMap;

/// The effect of a command on one email. A value is reused for many emails, to keep its memory.
#[derive(Default)]
pub(super) struct Effect {
    pub(super) was: Presence,
    is: Presence,
    shared_thread: Option<ThreadId>,
    /// Whether the email has lost its last copy.
    pub(super) is_dropped: bool,
    /// Whether JMAP clients that know the email must read it again.
    is_updated: bool,
}

impl Effect {
    /// Records the state in which the command leaves the email. The caller sets the former state.
    pub(super) fn set(&mut self, row: &Copies, is_updated: bool) {
        self.is.set(Some(row));
        self.shared_thread = row.shared_thread;
        self.is_dropped = row.all.is_empty();
        self.is_updated = is_updated;
    }
}

/// The effect of some emails on threads and mailboxes. Each email may be counted once.
#[derive(Default)]
pub(super) struct Tally {
    /// The counts that each mailbox loses and gains.
    totals: BTreeMap<MailboxId, (Totals, Totals)>,
    /// The former and present visibility of the threads whose visible emails have changed.
    threads: BTreeMap<ThreadId, (bool, bool)>,
    /// The events of emails, and of threads without an entry. Changes of one kind stay together, so
    /// that the log can store them as ranges.
    email_events: Vec<(EmailId, ThreadId, Event)>,
    thread_events: Vec<(ThreadId, Event)>,
}

impl Tally {
    /// Notes a change to a visible email that has no effect on any count.
    pub(super) fn update(&mut self, id: EmailId, thread: ThreadId) {
        self.email_events.push((id, thread, Event::Updated));
    }

    /// Counts the change of an email. `thread` is `None` if its thread has no entry.
    fn count(&mut self, mut thread: Option<&mut ThreadRow>, was: &Presence, is: &Presence) {
        for (Presence { mailboxes, is_unread }, sign) in [(is, 1), (was, -1)] {
            for mailbox in mailboxes {
                let others =
                    thread.as_mut().map_or_else(Share::default, |row| row.count(*mailbox, *is_unread, sign));
                let own = Totals {
                    emails: 1,
                    unread_emails: u32::from(*is_unread),
                    threads: u32::from(others.emails == 0),
                    unread_threads: u32::from(*is_unread && others.unread == 0),
                };
                let (lost, gained) = self.totals.entry(*mailbox).or_default();
                let sum = if sign > 0 { gained } else { lost };
                *sum = sum.replace(Totals::default(), own);
            }
        }
    }
}

impl Applier<'_> {
    /// Adds the new emails to the entries of their threads.
    pub(super) fn settle_joined(&mut self) -> Result<(), Abort> {
        for (id, gained) in std::mem::take(&mut self.pending.joined) {
            let mut row = self.thread_pages.set(self.tx, id.0, None)?.unwrap_or_default();
            row.emails.extend(gained.emails);
            // Only a thread that had no entry gains shares here, so they stay in order.
            row.shares.extend(gained.shares);
            self.thread_pages.set(self.tx, id.0, Some(row))?;
        }
        Ok(())
    }

    /// Counts the change of an email in its thread and its mailboxes, and notes its events.
    pub(super) fn count_email(
        &mut self,
        tally: &mut Tally,
        id: EmailId,
        effect: &Effect,
    ) -> Result<(), Abort> {
        let Effect { was, is, shared_thread, is_dropped, is_updated } = effect;
        let was_visible = !was.mailboxes.is_empty();
        let is_visible = !is.mailboxes.is_empty();
        let thread = shared_thread.unwrap_or(ThreadId(id.0));
        if shared_thread.is_none() {
            tally.count(None, was, is);
            let event = Event::between(was_visible, is_visible, false);
            tally.thread_events.extend(event.map(|event| (thread, event)));
        } else if was != is || *is_dropped {
            self.count_in_thread(tally, thread, was, is, is_dropped.then_some(id))?;
        }
        let event = Event::between(was_visible, is_visible, *is_updated);
        tally.email_events.extend(event.map(|event| (id, thread, event)));
        Ok(())
    }

    /// Logs the events of emails, and of threads without an entry.
    pub(super) fn log_events(&mut self, tally: &mut Tally) {
        let emails = tally.email_events.drain(..);
        self.changes.extend(emails.map(|(id, thread, event)| Change::Email { id, thread, event }));
        self.changes.extend(tally.thread_events.drain(..).map(|(id, event)| Change::Thread { id, event }));
    }

    /// Counts the change of an email whose thread has an entry, and removes it there if it is `dropped`.
    fn count_in_thread(
        &mut self,
        tally: &mut Tally,
        id: ThreadId,
        was: &Presence,
        is: &Presence,
        dropped: Option<EmailId>,
    ) -> Result<(), Abort> {
        let page = self.thread_pages.page_mut(self.tx, id.0 / ThreadRow::WIDTH)?;
        let mut row = page.set(id.0, None).unwrap_or_default();
        let was_visible = !row.shares.is_empty();
        tally.count(Some(&mut row), was, is);
        if was.mailboxes.is_empty() != is.mailboxes.is_empty() {
            tally.threads.entry(id).or_insert((was_visible, false)).1 = !row.shares.is_empty();
        }
        if let Some(dropped) = dropped {
            row.emails.retain(|email| *email != dropped);
        }
        if !row.emails.is_empty() {
            page.set(id.0, Some(row));
        }
        Ok(())
    }

    /// Logs the changes of threads, and updates the mailbox rows.
    pub(super) fn settle_tally(&mut self, tally: Tally) -> Result<(), Abort> {
        for (id, (was_visible, is_visible)) in tally.threads {
            let event = Event::between(was_visible, is_visible, true);
            self.changes.extend(event.map(|event| Change::Thread { id, event }));
        }
        for (id, (lost, gained)) in tally.totals.into_iter().filter(|(_, (lost, gained))| lost != gained) {
            let at = self.at.mailbox(id);
            let Some(row) = read::mailbox(&*self.tx, at)? else { continue };
            let row = MailboxRow { totals: row.totals.replace(lost, gained), ..row };
            self.put(at.key(Kind::Mailbox, &[]), row.encode());
            self.changes.push(Change::Counts { id });
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::{Action, Context, NewMessage};
    use crate::edit::Edit;
    use crate::flags::Flags;
    use crate::key::AccountRef;
    use crate::pages::Paged;
    use estafette_storage::{BlobHash, Settings, Store};
    use estafette_types::{AccountId, ShardId};

    /// A page can hold thousands of shares, which are too many to write for each edit.
    #[test]
    fn a_thread_outlasts_refused_edits_and_is_written_once() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), Settings { min_free_bytes: 0, ..Settings::default() }).unwrap();
        let at = AccountRef { shard: ShardId(1), account: AccountId(7) };
        let context = Context { shard: at.shard, time_ms: 1_790_000_000_000, time_in_doubt: false };
        let create = |mailbox| {
            let flags = Flags::default();
            let blob = BlobHash([9; 32]);
            let links = vec![1_u64].into();
            let message = NewMessage { flags, internal_date_ms: None, size: 1, blob, links, has_files: None };
            Edit::CreateEmail { message, mailboxes: vec![MailboxId(mailbox)] }
        };
        // There is no mailbox 99 and no email 99.
        let mut edits = Vec::from([1, 99, 1, 99, 2, 1].map(create));
        edits.extend([1, 99, 3, 3].map(|id| Edit::DestroyEmail { id: EmailId(id) }));
        let mut tx = store.transaction();
        let mut notifications = Vec::new();
        let mut applier = Applier::begin(context, at, None, &mut tx, &mut notifications).ok().unwrap();
        assert!(applier.execute(&Action::Edit { if_state: None, edits, quota: None }).is_ok());
        assert_eq!(ThreadRow::find(&*applier.tx, at.index(), 1).unwrap(), None);
        assert!(applier.finish().is_ok());
        assert_eq!(
            ThreadRow::find(&tx, at.index(), 1).unwrap().unwrap().emails[..],
            [EmailId(2), EmailId(4)]
        );
        store.apply(tx).unwrap();
        assert_eq!(crate::check(&store.view(), at.shard, &mut |_, _| {}).unwrap().problems, []);
    }
}
