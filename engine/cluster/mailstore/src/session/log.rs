//! Follows the change log of the whole account, for IMAP NOTIFY (RFC 5465).
//!
//! The caller keeps a position in the log. The changes after it are condensed to the mailboxes and
//! names that they touch, whose present state comes from the same snapshot. A position means the
//! same on every replica and after a shard move.

use super::{AccountSession, Detail, Folder, Snapshot};
use crate::Error;
use estafette_mailbox::{AccountRef, AccountView, Change, MailboxName, NameRow, Refusal};
use estafette_types::MailboxId;
use std::collections::{BTreeMap, BTreeSet};

/// The most changes that are condensed at once. A delivery makes five.
const BACKLOG_MAX: u64 = 1_000_000;
/// The number of changes that are in memory at once.
const BATCH_CHANGES: usize = 4096;
/// The most changes and mailboxes, taken together, that are read on the calling thread.
const INLINE_ROWS_MAX: u64 = 128;
/// The approximate memory of a map entry in bytes, without its name.
const ENTRY_BYTES: usize = 64;

/// The changes of an account between two positions of its log.
#[derive(Debug, Default)]
pub struct LogSummary {
    /// The position up to which this is complete.
    pub through: u64,
    /// All folders as of `through`, or none if no mailbox, name or annotation has changed. Only
    /// those that have changed messages or are new under their name have counts.
    pub folders: Vec<Folder>,
    /// The mailboxes with counts in which no message has appeared or disappeared.
    pub same_messages: BTreeSet<MailboxId>,
    /// The visible names that were touched.
    pub names: BTreeMap<MailboxName, NameHistory>,
    /// The annotations that were set or removed, by mailbox. `None` stands for the account.
    pub annotations: BTreeMap<Option<MailboxId>, BTreeSet<String>>,
}

/// What has happened to a name. A change counts even if a later one has undone it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NameHistory {
    /// Its row at the start; `None` if it did not exist.
    pub before: Option<NameRow>,
    /// Whether it was added or removed, or its mailbox or special use changed.
    pub row_changed: bool,
    /// Whether its subscription changed.
    pub subscription_changed: bool,
    was_subscribed: bool,
}

impl NameHistory {
    fn note(&mut self, row: Option<NameRow>, subscribed: bool) {
        self.row_changed |= row != self.before;
        self.subscription_changed |= subscribed != self.was_subscribed;
    }
}

impl AccountSession {
    /// Makes [`AccountSession::changed`] also resolve for every change of the account. Returns the
    /// position of its log after a read barrier.
    ///
    /// # Errors
    /// As [`AccountSession::read_barrier`]; [`Error::Relocated`].
    #[crate::boxed]
    pub async fn watch_account(&mut self) -> Result<u64, Error> {
        let at = self.read_barrier().await?;
        self.account_watch.get_or_insert_with(|| Box::new(self.mail.watch_account(at.account)));
        Ok(self.mail.account_view(at)?.states().last)
    }

    /// Undoes [`AccountSession::watch_account`].
    pub fn unwatch_account(&mut self) {
        self.account_watch = None;
    }

    /// Whether [`AccountSession::watch_account`] is in effect.
    pub fn watches_account(&self) -> bool {
        self.account_watch.is_some()
    }

    /// Condenses the local log after the position `since`. The mailbox `also` counts as changed.
    ///
    /// # Errors
    /// [`Refusal::TooMuch`] if the changes are trimmed or too many, or if the names in them take more
    /// than `budget_bytes`; [`Error::Relocated`].
    #[crate::boxed]
    pub async fn summarize_log(
        &self,
        since: u64,
        also: Option<MailboxId>,
        budget_bytes: usize,
    ) -> Result<LogSummary, Error> {
        let notified = self.account_watch.as_ref().map_or(0, |watch| watch.latest());
        let account = self.mail.account_view(self.at)?;
        let last = account.states().last;
        // The target shard of a shard move applies changes before the local directory names it.
        if last < since.max(notified) {
            return Err(Error::Relocated);
        }
        if last - since > BACKLOG_MAX {
            return Err(Refusal::TooMuch.into());
        }
        if last == since && also.is_none() {
            return Ok(LogSummary { through: last, ..LogSummary::default() });
        }
        let heavy = last - since + u64::from(account.row().mailboxes) > INLINE_ROWS_MAX;
        self.read(heavy, move |now| {
            let mut digest = Digest { messages: also.into_iter().collect(), ..Digest::default() };
            digest.read(&account, since, budget_bytes)?;
            digest.finish(&Snapshot { view: account.rows().clone(), mail: now.mail }, account.at())
        })
        .await
    }
}

/// A summary in the making.
#[derive(Default)]
struct Digest {
    summary: LogSummary,
    /// The mailboxes in which messages were added or removed.
    messages: BTreeSet<MailboxId>,
    /// The mailboxes in which flags changed.
    flags: BTreeSet<MailboxId>,
    name_bytes: usize,
}

impl Digest {
    fn read(&mut self, account: &AccountView, since: u64, budget_bytes: usize) -> Result<(), Error> {
        self.summary.through = since;
        while self.summary.through < account.states().last {
            let batch = account.log(self.summary.through, BATCH_CHANGES)?;
            for entry in batch.filter(|batch| !batch.is_empty()).ok_or(Refusal::TooMuch)? {
                self.summary.through = entry.number;
                self.add(entry.change);
                if self.name_bytes > budget_bytes {
                    return Err(Refusal::TooMuch.into());
                }
            }
        }
        Ok(())
    }

    fn add(&mut self, change: Change) {
        match change {
            Change::Added { mailbox, .. } | Change::Removed { mailbox, .. } => {
                self.messages.insert(mailbox);
            }
            Change::Flagged { mailbox, .. } => {
                self.flags.insert(mailbox);
            }
            Change::Name { name, old, was_subscribed } if !name.is_hidden() => {
                let bytes = name.as_str().len() + ENTRY_BYTES;
                let history = self.summary.names.entry(name).or_insert_with(|| {
                    self.name_bytes += bytes;
                    NameHistory {
                        before: old,
                        row_changed: false,
                        subscription_changed: false,
                        was_subscribed,
                    }
                });
                history.note(old, was_subscribed);
            }
            Change::Annotation { mailbox, name } => {
                let bytes = name.len() + ENTRY_BYTES;
                if self.summary.annotations.entry(mailbox).or_default().insert(name) {
                    self.name_bytes += bytes;
                }
            }
            _ => {}
        }
    }

    /// Adds the present state of the folders.
    fn finish(self, snapshot: &Snapshot<'_>, at: AccountRef) -> Result<LogSummary, Error> {
        let Digest { mut summary, messages, flags, .. } = self;
        if messages.is_empty()
            && flags.is_empty()
            && summary.names.is_empty()
            && summary.annotations.is_empty()
        {
            return Ok(summary);
        }
        summary.folders = snapshot.folders(at, Detail::Names)?;
        let present: BTreeMap<&MailboxName, &Folder> =
            summary.folders.iter().map(|folder| (&folder.name, folder)).collect();
        for (name, history) in &mut summary.names {
            let folder = present.get(name);
            history
                .note(folder.and_then(|folder| folder.row), folder.is_some_and(|folder| folder.subscribed));
        }
        for folder in &mut summary.folders {
            let Some(id) = folder.row.and_then(|row| row.mailbox) else { continue };
            let before =
                summary.names.get(&folder.name).map(|history| history.before.and_then(|row| row.mailbox));
            // A name with another mailbox has another UIDVALIDITY.
            let is_new = before.is_some_and(|before| before != Some(id));
            if is_new || messages.contains(&id) || flags.contains(&id) {
                let row = snapshot.mailbox(at.mailbox(id))?;
                if !(messages.contains(&id) || (is_new && row.exists > 0)) {
                    summary.same_messages.insert(id);
                }
                folder.counts = Some(snapshot.counts(at.mailbox(id), row, Detail::Counts)?);
            }
        }
        Ok(summary)
    }
}
