//! The changes of an account for a user who reads only some of its mailboxes (decision 124).
//!
//! The log's events of emails and threads describe what the owner sees. These changes are therefore
//! derived from the entries about copies, and from the present rows.
//!
//! Invariant: a change names only an email that is or was in a mailbox that the user reads.

use super::{AccountView, CHANGES_READ_MAX, ChangeSet};
use crate::error::Error;
use crate::flags::SystemFlags;
use crate::log::{Change, DataType, Event};
use estafette_types::{EmailId, MailboxId, ThreadId, Uid};
use std::collections::{BTreeMap, BTreeSet};

/// The most emails whose changes are compared in one call.
const TOUCHED_MAX: usize = 50_000;

/// What the log says about the readable copies of one email.
#[derive(Default)]
struct Touched {
    /// The copies that have an entry.
    copies: BTreeSet<(MailboxId, Uid)>,
    /// Whether one of them was visible before its first entry.
    was_visible: bool,
}

type EmailEvents = BTreeMap<(ThreadId, EmailId), Event>;

impl AccountView {
    /// [`AccountView::changes`] up to the present. The rows know no intermediate state, so the result is
    /// `None` if more than `max` objects have changed. So it is for any change of a stored object.
    pub(super) fn restricted_changes(
        &self,
        of: DataType,
        since: u64,
        max: usize,
    ) -> Result<Option<ChangeSet>, Error> {
        let head = &self.row.log;
        let state = self.states().of(of);
        let mut set = ChangeSet { state, ..ChangeSet::default() };
        if since >= state {
            return Ok((since <= head.last).then_some(set));
        }
        let is_readable = since >= head.floor && head.last.saturating_sub(since) <= CHANGES_READ_MAX as u64;
        if !is_readable || matches!(of, DataType::Object(_)) {
            return Ok(None);
        }
        let Some(emails) = self.email_events(since)? else { return Ok(None) };
        let events = match of {
            DataType::Thread => self.thread_events(&emails)?,
            _ => emails
                .into_iter()
                .filter(|(_, event)| of == DataType::Email || *event == Event::Created)
                .map(|((_, id), event)| (id.0, event))
                .collect(),
        };
        for (id, event) in &events {
            match event {
                Event::Created => set.created.push(*id),
                Event::Updated => set.updated.push(*id),
                Event::Destroyed => set.destroyed.push(*id),
            }
        }
        Ok((events.len() <= max.max(1)).then_some(set))
    }

    /// The net event of each email since a state; `None` if there are too many.
    fn email_events(&self, since: u64) -> Result<Option<EmailEvents>, Error> {
        let mut touched: BTreeMap<(ThreadId, EmailId), Touched> = BTreeMap::new();
        for entry in self.entries(since)? {
            let (key, copy, was_visible) = match entry?.change {
                Change::Added { mailbox, uid, email, thread } => ((thread, email), (mailbox, uid), false),
                Change::Flagged { mailbox, uid, email, thread, old_flags, .. }
                | Change::Removed { mailbox, uid, email, thread, old_flags, .. } => {
                    ((thread, email), (mailbox, uid), !old_flags.has(SystemFlags::DELETED))
                }
                // No copy has changed, so the email counts as updated if it is visible.
                Change::Extracted { email, thread } if self.visible(email)?.is_some() => {
                    touched.entry((thread, email)).or_default();
                    continue;
                }
                _ => continue,
            };
            if self.reads(copy.0) {
                let one = touched.entry(key).or_default();
                one.was_visible |= one.copies.insert(copy) && was_visible;
            }
            if touched.len() > TOUCHED_MAX {
                return Ok(None);
            }
        }
        let mut events = EmailEvents::new();
        for (key @ (_, id), one) in touched {
            let now = self.visible(id)?.map(|email| email.copies).unwrap_or_default();
            let was_visible = one.was_visible || now.iter().any(|copy| !one.copies.contains(copy));
            events.extend(Event::between(was_visible, !now.is_empty(), true).map(|event| (key, event)));
        }
        Ok(Some(events))
    }

    /// The events of the threads in which an email has appeared or disappeared.
    fn thread_events(&self, emails: &EmailEvents) -> Result<BTreeMap<u64, Event>, Error> {
        let mut has_lost: BTreeMap<ThreadId, bool> = BTreeMap::new();
        for ((thread, _), event) in emails.iter().filter(|(_, event)| **event != Event::Updated) {
            *has_lost.entry(*thread).or_default() |= *event == Event::Destroyed;
        }
        let mut events = BTreeMap::new();
        for (thread, has_lost) in has_lost {
            let now = self.thread(thread)?;
            let has_kept = now.iter().any(|id| emails.get(&(thread, *id)) != Some(&Event::Created));
            let event = Event::between(has_lost || has_kept, !now.is_empty(), true);
            events.extend(event.map(|event| (thread.0, event)));
        }
        Ok(events)
    }
}
