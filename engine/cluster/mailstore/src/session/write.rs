//! Flags and expunges messages. Large sets are split into several commands.

use super::{AccountSession, BATCH_MESSAGES, Snapshot};
use crate::Error;
use estafette_mailbox::{Action, FlagChange, Flags, MailboxRow, Refusal, Response, SystemFlags};
use estafette_types::{MailboxId, ModSeq, UidSet};
use std::sync::Arc;

/// The result of [`AccountSession::store_flags`].
#[derive(Debug)]
pub struct Stored {
    /// The messages that were skipped because they changed later (RFC 7162 §3.1.3).
    pub modified: UidSet,
    /// The mod-sequence of the change, if it was one command and changed something.
    pub own_modseq: Option<ModSeq>,
    /// The highest mod-sequence of the mailbox afterwards.
    pub modseq: ModSeq,
}

/// The result of [`AccountSession::expunge`].
#[derive(Debug)]
pub struct Expunged {
    /// The messages that were removed.
    pub uids: UidSet,
    /// The highest mod-sequence of the mailbox afterwards.
    pub modseq: ModSeq,
}

impl AccountSession {
    /// Changes the flags of messages in the selected mailbox (RFC 9051 §6.4.6), and reads none.
    ///
    /// # Errors
    /// [`Error::MailboxGone`], [`Refusal::TooManyKeywords`], [`Error::Relocated`].
    #[crate::boxed]
    pub async fn store_flags(
        &mut self,
        mailbox: MailboxId,
        uids: &UidSet,
        change: FlagChange,
        flags: &Flags,
        unchanged_since: Option<ModSeq>,
    ) -> Result<Stored, Error> {
        let mut modified = UidSet::new();
        let mut own_modseq = None;
        let mut rest = uids.clone();
        while !rest.is_empty() {
            let batch = rest.split_off_first(BATCH_MESSAGES);
            let action =
                Action::Store { mailbox, uids: batch, change, flags: flags.clone(), unchanged_since };
            let response = self.execute(action, Vec::new()).await.map_err(selected_is_gone)?;
            let Response::Stored { modseq, changed, modified: skipped } = response else {
                return Err(Error::Unexpected);
            };
            // With several commands, the client learns of all of them from the change notifications.
            own_modseq = (uids.len() <= BATCH_MESSAGES && !changed.is_empty()).then_some(modseq);
            modified = modified.union(&skipped);
        }
        let at = self.mailbox(mailbox);
        let modseq = self.latest_modseq(at)?;
        let stored = uids.difference(&modified);
        if let Some(observer) = self.observer() {
            if change != FlagChange::Remove && flags.system.has(SystemFlags::ANSWERED) {
                Arc::clone(&observer).answered(at, &stored);
            }
            observer.keywords_changed(at, &stored, change, &flags.keywords);
        }
        Ok(Stored { modified, own_modseq, modseq })
    }

    /// Removes those of `uids` that have `\Deleted` (RFC 9051 §6.4.3).
    ///
    /// # Errors
    /// [`Error::MailboxGone`], [`Error::Relocated`].
    #[crate::boxed]
    pub async fn expunge(&mut self, mailbox: MailboxId, uids: &UidSet) -> Result<Expunged, Error> {
        let at = self.mailbox(mailbox);
        let find = move |snapshot: &Snapshot<'_>, row: MailboxRow| {
            let deleted = if row.deleted > 0 { snapshot.deleted(at)? } else { UidSet::new() };
            Ok((deleted, row.highest_modseq))
        };
        let (deleted, before) = self.read_mailbox(at, |row| row.deleted > BATCH_MESSAGES, find).await?;
        let deleted = deleted.intersection(uids);
        let removed = self.remove(mailbox, deleted, true).await.map_err(selected_is_gone)?;
        Ok(Expunged { modseq: removed.modseq.max(before), ..removed })
    }

    /// Removes messages whatever their flags.
    ///
    /// # Errors
    /// [`Error::MailboxGone`].
    #[crate::boxed]
    pub async fn discard(&mut self, mailbox: MailboxId, uids: UidSet) -> Result<Expunged, Error> {
        self.remove(mailbox, uids, false).await.map_err(selected_is_gone)
    }

    pub(super) async fn remove(
        &mut self,
        mailbox: MailboxId,
        mut rest: UidSet,
        only_deleted: bool,
    ) -> Result<Expunged, Error> {
        let mut removed = Expunged { uids: UidSet::new(), modseq: ModSeq(0) };
        while !rest.is_empty() {
            super::progress::report(rest.len());
            let action =
                Action::Expunge { mailbox, uids: rest.split_off_first(BATCH_MESSAGES), only_deleted };
            let Response::Expunged { modseq, uids } = self.execute(action, Vec::new()).await? else {
                return Err(Error::Unexpected);
            };
            removed = Expunged { uids: removed.uids.union(&uids), modseq };
        }
        Ok(removed)
    }
}

/// A command without a target can only miss the selected mailbox.
fn selected_is_gone(error: Error) -> Error {
    match error {
        Error::Refused(Refusal::NoMailbox) => Error::MailboxGone,
        other => other,
    }
}
