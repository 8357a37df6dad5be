//! Appends, flags and expunges messages. Large sets are split into several commands.

use super::snapshot::require_present;
use super::{AccountSession, BATCH_MESSAGES, INLINE_BYTES_MAX, Snapshot, blocking};
use crate::{Error, LineEndings, Spool};
use bytes::Bytes;
use estafette_mailbox::read::{self, Message};
use estafette_mailbox::{
    Action, FlagChange, Flags, KeywordTable, MailboxName, NewMessage, Refusal, Response, SystemFlags,
};
use estafette_raft::NewBlob;
use estafette_types::{MailboxId, ModSeq, Uid, UidSet, UidValidity};
use std::sync::Arc;

/// The result of [`AccountSession::store_flags`].
#[derive(Debug)]
pub struct Stored {
    /// The addressed messages that exist and were not skipped, with their new flags.
    pub messages: Vec<Message>,
    /// The names of their keywords.
    pub keywords: Arc<KeywordTable>,
    /// The messages that were skipped because they changed later (RFC 7162 §3.1.3).
    pub modified: UidSet,
    /// The mod-sequence of the change, if it was one command and changed something.
    pub own_modseq: Option<ModSeq>,
    /// The rows are at least as new as this.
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
    /// Writes the next pieces of a large message of `size` bytes to its spool, which the first call creates.
    ///
    /// # Errors
    /// [`Error::is_disk_full`], [`Refusal::OverQuota`].
    pub async fn spool(
        &self,
        spool: Option<Spool>,
        size: u64,
        pieces: Vec<Bytes>,
        line_endings: LineEndings,
    ) -> Result<Spool, Error> {
        self.require_disk_space()?;
        let mut spool = match spool {
            Some(spool) => spool,
            None => {
                self.check_quota(size)?;
                Spool::new(&self.mail.store)?.with_line_endings(line_endings)
            }
        };
        blocking(move || spool.push(&pieces).map(|()| spool)).await
    }

    /// Appends the message that consists of `spool` followed by `pieces`. `date_ms` is its INTERNALDATE,
    /// by default now. Keywords for which the mailbox has no room are dropped.
    ///
    /// # Errors
    /// [`Refusal::NoMailbox`], [`Refusal::OverQuota`], [`Error::is_disk_full`].
    pub async fn append(
        &mut self,
        name: &MailboxName,
        flags: Flags,
        date_ms: Option<i64>,
        spool: Option<Spool>,
        pieces: Vec<Bytes>,
        line_endings: LineEndings,
    ) -> Result<(UidValidity, Uid), Error> {
        let at = self.target(name).await?;
        self.require_disk_space()?;
        let is_large = pieces.iter().map(Bytes::len).sum::<usize>() as u64 > INLINE_BYTES_MAX;
        let spool = match spool {
            // Conversion can double the size, and so exceed what a log entry should carry.
            None if is_large && line_endings.may_change(&pieces) => {
                Some(Spool::new(&self.mail.store)?.with_line_endings(line_endings))
            }
            spool => spool,
        };
        let blob = match spool {
            Some(mut spool) => blocking(move || spool.push(&pieces).and_then(|()| spool.finish())).await?,
            None if is_large => blocking(move || Ok(NewBlob::of(pieces))).await?,
            None => NewBlob::of(line_endings.apply(pieces)),
        };
        if blob.is_spooled() {
            self.check_quota(blob.len())?;
        }
        let message = NewMessage { flags, internal_date_ms: date_ms, size: blob.len(), blob: blob.hash() };
        let quota = self.mail.quota(at.account);
        let action = Action::Append { mailbox: at.mailbox, messages: vec![message], quota };
        match self.execute(action, vec![blob]).await? {
            Response::Appended { uid_validity, uids } => {
                Ok((uid_validity, uids.first().ok_or(Error::Unexpected)?))
            }
            _ => Err(Error::Unexpected),
        }
    }

    fn require_disk_space(&self) -> Result<(), Error> {
        if self.mail.accepts_mail() { Ok(()) } else { Err(Error::DiskFull) }
    }

    /// Rejects a large message early, so that it does not occupy the store until garbage collection. The
    /// state machine makes the binding check.
    fn check_quota(&self, size: u64) -> Result<(), Error> {
        let Some(quota) = self.mail.quota(self.at.account) else { return Ok(()) };
        let (used, _) = read::usage(&self.mail.store, self.at)?;
        if used.saturating_add(size) > quota { Err(Refusal::OverQuota.into()) } else { Ok(()) }
    }

    /// Changes the flags of messages in the selected mailbox (RFC 9051 §6.4.6).
    ///
    /// # Errors
    /// [`Error::MailboxGone`], [`Refusal::TooManyKeywords`], [`Error::Relocated`].
    pub async fn store_flags(
        &mut self,
        mailbox: MailboxId,
        uids: &UidSet,
        change: FlagChange,
        flags: &Flags,
        unchanged_since: Option<ModSeq>,
    ) -> Result<Stored, Error> {
        let (mut modified, mut own_modseq, mut rest) = (UidSet::new(), None, uids.clone());
        while !rest.is_empty() {
            let batch = rest.split_off_first(BATCH_MESSAGES);
            let action =
                Action::Store { mailbox, uids: batch, change, flags: flags.clone(), unchanged_since };
            let response = self.execute(action, Vec::new()).await.map_err(selected_is_gone)?;
            let Response::Stored { modseq, changed, modified: skipped } = response else {
                return Err(Error::Unexpected);
            };
            // With several commands, the client learns of all of them from the change notifications.
            own_modseq = Some(modseq).filter(|_| uids.len() <= BATCH_MESSAGES && !changed.is_empty());
            modified = modified.union(&skipped);
        }
        let at = self.mailbox(mailbox);
        let modseq = self.latest_modseq(at)?;
        let stored = uids.difference(&modified);
        if let Some(observer) = self.mail.observer() {
            if change != FlagChange::Remove && flags.system.has(SystemFlags::ANSWERED) {
                Arc::clone(&observer).answered(at, &stored);
            }
            observer.keywords_changed(at, &stored, change, &flags.keywords);
        }
        let stored: Vec<Uid> = stored.iter().collect();
        let messages = read::messages_of(&self.mail.store, at, &stored)?;
        if messages.len() < stored.len() {
            require_present(&self.mail.store, at.owner())?;
        }
        let keywords = self.keywords_for(at, &messages)?;
        Ok(Stored { messages, keywords, modified, own_modseq, modseq })
    }

    /// Removes those of `uids` that have `\Deleted` (RFC 9051 §6.4.3).
    ///
    /// # Errors
    /// [`Error::MailboxGone`], [`Error::Relocated`].
    pub async fn expunge(&mut self, mailbox: MailboxId, uids: &UidSet) -> Result<Expunged, Error> {
        let (deleted, before) = {
            let (snapshot, at) = (Snapshot::now(&self.mail), self.mailbox(mailbox));
            let row = snapshot.mailbox(at)?;
            let deleted = if row.deleted > 0 { snapshot.deleted(at)? } else { UidSet::new() };
            (deleted.intersection(uids), row.highest_modseq)
        };
        let removed = self.remove(mailbox, deleted, true).await.map_err(selected_is_gone)?;
        Ok(Expunged { modseq: removed.modseq.max(before), ..removed })
    }

    pub(super) async fn remove(
        &mut self,
        mailbox: MailboxId,
        mut rest: UidSet,
        only_deleted: bool,
    ) -> Result<Expunged, Error> {
        let mut removed = Expunged { uids: UidSet::new(), modseq: ModSeq(0) };
        while !rest.is_empty() {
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
