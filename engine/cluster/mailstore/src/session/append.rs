//! Appends and replaces messages (RFC 9051 §6.3.12, RFC 3502, RFC 8508). All messages of a batch are
//! one command, so either all arrive or none.

use super::{AccountSession, INLINE_BYTES_MAX, Snapshot};
use crate::{Error, LineEndings, Spool, spooling};
use bytes::Bytes;
use estafette_mailbox::{
    Action, COMMAND_MESSAGES_MAX, Flags, MailboxName, MailboxRef, NewMessage, Refusal, Response, read,
};
use estafette_raft::NewBlob;
use estafette_types::{MailboxId, ModSeq, Uid, UidSet, UidValidity};

/// Once a batch holds this much in memory, further messages are spooled.
const BATCH_INLINE_BYTES_MAX: usize = 1 << 20;
/// The most memory for the MIME structures of a batch's spooled messages and for its keywords.
const BATCH_METADATA_BYTES_MAX: usize = 8 << 20;
/// The most bytes of a batch that are parsed on the calling thread. They may all be header fields.
const PARSED_BYTES_MAX: usize = 64 << 10;

/// The messages that [`AccountSession::stage`] has prepared. Dropping it leaves nothing behind.
#[derive(Debug, Default)]
pub struct AppendBatch {
    messages: Vec<NewMessage>,
    blobs: Vec<NewBlob>,
    inline_bytes: usize,
    metadata_bytes: usize,
}

/// The result of [`AccountSession::replace`].
#[derive(Clone, Copy, Debug)]
pub struct Replaced {
    /// The UIDVALIDITY of the target mailbox.
    pub uid_validity: UidValidity,
    /// The UID of the new message.
    pub uid: Uid,
    /// The highest mod-sequence of the old message's mailbox afterwards.
    pub modseq: ModSeq,
}

impl AppendBatch {
    fn push(&mut self, message: NewMessage, blob: NewBlob) -> Result<(), Refusal> {
        self.metadata_bytes += message.flags.keywords.iter().map(|one| one.as_str().len() + 1).sum::<usize>();
        let bytes = if blob.is_spooled() { &mut self.metadata_bytes } else { &mut self.inline_bytes };
        *bytes += blob.memory_bytes();
        if !self.messages.is_empty() && self.metadata_bytes > BATCH_METADATA_BYTES_MAX {
            return Err(Refusal::TooMuch);
        }
        if self.blobs.iter().all(|known| known.hash() != blob.hash()) {
            self.blobs.push(blob);
        }
        self.messages.push(message);
        Ok(())
    }

    fn bytes(&self) -> u64 {
        self.messages.iter().fold(0, |sum, message| sum.saturating_add(message.size))
    }
}

impl AccountSession {
    /// Writes the next pieces of a large message of `size` bytes to its spool, which the first call creates.
    ///
    /// # Errors
    /// [`Error::is_disk_full`], [`Refusal::OverQuota`].
    #[crate::boxed]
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
        spooling(&self.mail.store, move || spool.push(&pieces).map(|()| spool)).await
    }

    /// Appends one message; see [`AccountSession::stage`].
    ///
    /// # Errors
    /// [`Refusal::NoMailbox`], [`Refusal::OverQuota`], [`Error::is_disk_full`].
    #[crate::boxed]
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
        let mut batch = AppendBatch::default();
        self.stage(&mut batch, flags, date_ms, spool, pieces, line_endings).await?;
        let (uid_validity, uids) = self.append_to(at, batch).await?;
        Ok((uid_validity, uids.first().ok_or(Error::Unexpected)?))
    }

    /// Adds the message that consists of `spool` followed by `pieces` to a batch. `date_ms` is its
    /// INTERNALDATE, by default the time of the append. Keywords for which the mailbox has no room are
    /// dropped.
    ///
    /// # Errors
    /// [`Refusal::TooMuch`] if the batch is full, [`Refusal::OverQuota`], [`Error::is_disk_full`].
    #[crate::boxed]
    pub async fn stage(
        &self,
        batch: &mut AppendBatch,
        flags: Flags,
        date_ms: Option<i64>,
        spool: Option<Spool>,
        pieces: Vec<Bytes>,
        line_endings: LineEndings,
    ) -> Result<(), Error> {
        self.require_disk_space()?;
        let bytes = pieces.iter().map(Bytes::len).sum::<usize>();
        let is_large = bytes as u64 > INLINE_BYTES_MAX;
        // Conversion can double the size, and so exceed what a log entry should carry.
        let may_grow = is_large && line_endings.may_change(&pieces);
        let spool = match spool {
            None if may_grow || batch.inline_bytes >= BATCH_INLINE_BYTES_MAX => {
                Some(Spool::new(&self.mail.store)?.with_line_endings(line_endings))
            }
            spool => spool,
        };
        let describe = move |blob: NewBlob| Ok::<_, Error>((NewMessage::of(&blob, flags, date_ms)?, blob));
        let (message, blob) = match spool {
            Some(mut spool) => {
                let finish = move || describe(spool.push(&pieces).and_then(|()| spool.finish())?);
                spooling(&self.mail.store, finish).await?
            }
            None if is_large => self.compute(true, move || describe(NewBlob::of(pieces))).await?,
            None => {
                let heavy = batch.inline_bytes + bytes > PARSED_BYTES_MAX;
                self.compute(heavy, move || describe(NewBlob::of(line_endings.apply(pieces)))).await?
            }
        };
        self.add_staged(batch, message, blob)
    }

    pub(super) fn add_staged(
        &self,
        batch: &mut AppendBatch,
        message: NewMessage,
        blob: NewBlob,
    ) -> Result<(), Error> {
        if batch.messages.len() >= COMMAND_MESSAGES_MAX {
            return Err(Refusal::TooMuch.into());
        }
        if blob.is_spooled() {
            self.check_quota(batch.bytes().saturating_add(blob.len()))?;
        }
        Ok(batch.push(message, blob)?)
    }

    /// Appends all messages of a batch or none, and returns their UIDs, which follow their order.
    ///
    /// # Errors
    /// [`Refusal::NoMailbox`], [`Refusal::OverQuota`], [`Error::is_disk_full`].
    #[crate::boxed]
    pub async fn append_all(
        &mut self,
        name: &MailboxName,
        batch: AppendBatch,
    ) -> Result<(UidValidity, UidSet), Error> {
        let at = self.target(name).await?;
        self.append_to(at, batch).await
    }

    async fn append_to(
        &mut self,
        at: MailboxRef,
        batch: AppendBatch,
    ) -> Result<(UidValidity, UidSet), Error> {
        let quota = self.mail.quota(at.account);
        let action = Action::Append { mailbox: at.mailbox, messages: batch.messages, quota };
        match self.execute(action, batch.blobs).await? {
            Response::Appended { uid_validity, uids } => Ok((uid_validity, uids)),
            _ => Err(Error::Unexpected),
        }
    }

    /// Appends the one message of a batch to `name`, and expunges `uid` from `mailbox`, atomically.
    ///
    /// # Errors
    /// [`Refusal::Expunged`] if the old message is gone, [`Error::MailboxGone`]; as
    /// [`AccountSession::append_all`].
    #[crate::boxed]
    pub async fn replace(
        &mut self,
        mailbox: MailboxId,
        uid: Uid,
        name: &MailboxName,
        batch: AppendBatch,
    ) -> Result<Replaced, Error> {
        let to = self.target(name).await?.mailbox;
        Snapshot::now(&self.mail).mailbox(self.mailbox(mailbox))?;
        let [message] = <[NewMessage; 1]>::try_from(batch.messages).map_err(|_| Error::Unexpected)?;
        let action =
            Action::Replace { from: mailbox, uid, to, message, quota: self.mail.quota(self.at.account) };
        match self.execute(action, batch.blobs).await? {
            Response::Replaced { uid_validity, uid, source_modseq } => {
                Ok(Replaced { uid_validity, uid, modseq: source_modseq })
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
}
