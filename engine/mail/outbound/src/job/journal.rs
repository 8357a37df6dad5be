//! Decides before each attempt whether a journal report still goes where it is addressed (decision 179).
//!
//! Invariants:
//! - A report leaves the queue undelivered only if its domain is purged, or on request.
//! - A report follows its journal to a new archive, unless it may hold mail beyond the journal's scope.

use super::{Context, End, Job};
use crate::Error;
use estafette_directory::Archive;
use estafette_mailstore::NewQueueEntry;
use estafette_queue::{Command, Entry, EntryId, JournalReport, LastReply, State};
use estafette_raft::NewBlob;
use estafette_types::DomainId;

/// What happens to a report instead of an attempt.
pub(super) enum Detour {
    /// It is queued again for this archive.
    Follow(JournalReport, Archive),
    /// Its address must not get it.
    Wait,
    /// Its domain is gone for good.
    Drop,
}

/// Returns the state that an attempt leaves a recipient of `entry` in. A refused report waits.
pub(super) fn state_after(entry: &Entry, state: State) -> State {
    if entry.control.journal.is_some() && !state.is_delivered() { State::Pending } else { state }
}

impl Context {
    /// Returns `None` for a report that needs an ordinary attempt, and for all other mail.
    pub(super) fn detour(&self, entry: &Entry) -> Option<Detour> {
        let report = entry.control.journal?;
        let domain = DomainId(report.domain);
        let to = entry.recipients.first()?;
        let directory = self.acceptor.directory().read();
        if directory.was_domain_purged(domain) {
            return Some(Detour::Drop);
        }
        let addressed = Archive { address: to.address.clone(), mailbox: to.local };
        let journal = directory.domain_journal(domain).filter(|journal| journal.scope >= report.scope);
        let is_other = |archive: &Archive| match archive.mailbox {
            Some(_) => archive.mailbox != addressed.mailbox,
            None => *archive != addressed,
        };
        match journal.map(|journal| directory.archive_of(journal)).filter(is_other) {
            Some(archive) => Some(Detour::Follow(report, archive)),
            None => (!directory.is_valid_archive(domain, &addressed)).then_some(Detour::Wait),
        }
    }
}

impl Job<'_> {
    pub(super) async fn take_detour(&self, detour: Detour) -> Result<End, Error> {
        let context = self.context;
        let entry = &self.order.entry;
        let commands = match detour {
            Detour::Follow(report, archive) => {
                let body = NewBlob::stored(&self.body(entry)?);
                let new =
                    NewQueueEntry::of_report(EntryId(entry.message), report, archive, &body, entry.body_type);
                // Each transfer needs a new entry ID, or the queue would drop it as a duplicate.
                let part = self.key.id.spread(0) | 1;
                let new =
                    NewQueueEntry { part, require_tls: entry.require_tls, about: entry.control.about, ..new };
                let deadline = context.acceptor.shards().deadline();
                context.acceptor.queue().enqueue_in(&[self.key.shard], new, &[body], deadline).await?;
                let reply = LastReply::own(250, (2, 0, 0), "Queued for the new archive");
                context.commands(self.order, vec![(0, State::Relayed, reply)], None)
            }
            Detour::Wait => {
                let reply = LastReply::own(450, (4, 7, 1), "The archive is no longer valid; choose another");
                context.commands(self.order, vec![(0, State::Pending, reply)], None)
            }
            Detour::Drop => {
                tracing::warn!(queue_entry = %self.key, "journal report dropped, because its domain was purged");
                let reply = LastReply::own(550, (5, 1, 2), "The domain of the journal was purged");
                Command::attempted(self.key.id, entry.attempts, 0, vec![(0, State::Failed, reply)])
            }
        };
        Ok(End::Attempted { commands, is_complete: false })
    }
}
