//! The INBOX as a POP3 maildrop (RFC 1939): a fixed list of messages that are read and then deleted.

use crate::session::BATCH_MESSAGES;
use crate::settings::GC_GRACE_MIN;
use crate::{Error, MailStore};
use bytes::Bytes;
use estafette_mailbox::{
    AccountRef, Action, FlagChange, MailboxName, MailboxRef, Maildrop, Response, SystemFlags, read,
};
use estafette_storage::BlobHash;
use estafette_types::{AccountId, Uid, UidSet, UidValidity};
use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The number of message rows to read ahead for a sequential client.
const AHEAD_MAX: usize = 16;
/// The most message rows that are read on the calling thread.
const INLINE_ROWS_MAX: usize = 128;
/// How long read-ahead results are trusted. It is well below the garbage collection grace period.
const AHEAD_VALID: Duration = Duration::from_secs(1);
const _: () = assert!(AHEAD_VALID.as_secs() < GC_GRACE_MIN.get().as_secs());

/// One client's access to a maildrop.
pub struct MaildropSession {
    mail: Arc<MailStore>,
    inbox: Option<MailboxRef>,
    /// The message whose start was read last. It can be read to its end even if it is expunged.
    begun: Option<MessageRef>,
    /// The last message of the maildrop.
    last: Uid,
    ahead: ReadAhead,
}

/// The UID, blob hash and size of a message.
type MessageRef = (Uid, BlobHash, u64);

/// The messages that a sequential client will request next.
struct ReadAhead {
    since: Instant,
    next: VecDeque<MessageRef>,
}

impl ReadAhead {
    fn take(&mut self, uid: Uid) -> Option<MessageRef> {
        if self.since.elapsed() > AHEAD_VALID {
            self.next.clear();
        }
        while self.next.pop_front_if(|(next, ..)| *next < uid).is_some() {}
        self.next.pop_front_if(|(next, ..)| *next == uid)
    }
}

impl MaildropSession {
    /// A session with no maildrop open.
    pub fn new(mail: Arc<MailStore>) -> MaildropSession {
        let ahead = ReadAhead { since: Instant::now(), next: VecDeque::new() };
        MaildropSession { mail, inbox: None, begun: None, last: Uid::MAX, ahead }
    }

    /// Whether only other nodes serve the open maildrop now.
    pub fn is_remote(&self) -> bool {
        self.inbox.is_some_and(|inbox| self.mail.remote_location(inbox.owner()).is_some())
    }

    /// Opens the INBOX and returns its current listing; `None` for an account without mailboxes.
    ///
    /// # Errors
    /// As [`MailStore::read_barrier`].
    #[crate::boxed]
    pub async fn open(&mut self, account: AccountId) -> Result<Option<(UidValidity, Arc<Maildrop>)>, Error> {
        let Some(at) = self.mail.account_ref(account) else { return Ok(None) };
        let at = self.mail.session_barrier(at).await?;
        let found = match self.snapshot(at).await? {
            Some(found) => Some(found),
            None => {
                let (at, _) = self.mail.execute(at, Action::Ensure, Vec::new()).await?;
                self.snapshot(at).await?
            }
        };
        Ok(found.map(|(inbox, uid_validity, maildrop)| {
            self.inbox = Some(inbox);
            self.last = maildrop.uids.last().unwrap_or(Uid::MAX);
            (uid_validity, maildrop)
        }))
    }

    async fn snapshot(
        &self,
        at: AccountRef,
    ) -> Result<Option<(MailboxRef, UidValidity, Arc<Maildrop>)>, Error> {
        let view = self.mail.store.view();
        let Some((inbox, row)) = read::mailbox_by_name(&view, at, &MailboxName::inbox())? else {
            return Ok(None);
        };
        let is_slow = self.mail.maildrops.is_slow(inbox, &row);
        let mail = Arc::clone(&self.mail);
        let read = move || Ok(Some((inbox, row.uid_validity, mail.maildrops.read(&view, inbox, &row)?)));
        if is_slow { self.mail.compute(Some(at.account), read).await } else { read() }
    }

    /// Reads a byte range of a message; `None` if the message is gone.
    ///
    /// # Errors
    /// [`Error::Storage`] if its blob is damaged, or missing on all reachable nodes.
    #[crate::boxed]
    pub async fn read(&mut self, uid: Uid, range: Range<u64>) -> Result<Option<Vec<Bytes>>, Error> {
        let begun = self.begun.filter(|(of, ..)| *of == uid && range.start > 0);
        let found = match (begun, self.inbox) {
            (Some(begun), _) => Some(begun),
            (None, Some(inbox)) => match self.look_up(inbox, uid)? {
                Some(found) => Some(found),
                None => self.look_up_after_shard_move(inbox, uid).await?,
            },
            (None, None) => None,
        };
        self.begun = found;
        let Some(((_, hash, size), inbox)) = found.zip(self.inbox) else { return Ok(None) };
        let store = &self.mail.store;
        let read = || {
            let blob = store.blob_with_len(hash, size);
            // Damage that shows only after the first range ends the session.
            blob.require_undamaged()?;
            Ok(Some(blob.read(range.clone())?))
        };
        self.mail.read_fetching(inbox.owner(), read).await
    }

    /// Retries a failed lookup in the account's new shard, if it has moved.
    async fn look_up_after_shard_move(
        &mut self,
        inbox: MailboxRef,
        uid: Uid,
    ) -> Result<Option<MessageRef>, Error> {
        let state = read::state(&self.mail.store, inbox.owner())?;
        if !state.is_some_and(|(state, _)| state.is_relocated()) {
            return Ok(None);
        }
        let inbox = self.mail.read_barrier(inbox.owner()).await?.mailbox(inbox.mailbox);
        self.inbox = Some(inbox);
        self.look_up(inbox, uid)
    }

    fn look_up(&mut self, inbox: MailboxRef, uid: Uid) -> Result<Option<MessageRef>, Error> {
        if let Some(known) = self.ahead.take(uid) {
            return Ok(Some(known));
        }
        self.ahead = ReadAhead { since: Instant::now(), next: VecDeque::new() };
        if self.begun.is_none_or(|(last, ..)| last >= uid) {
            let message = read::message(&self.mail.store, inbox, uid)?;
            return Ok(message.map(|row| (uid, row.blob, row.size)));
        }
        for message in read::messages(&self.mail.store, inbox, uid..=self.last)?.take(AHEAD_MAX) {
            let message = message?;
            self.ahead.next.push_back((message.uid, message.row.blob, message.row.size));
        }
        Ok(self.ahead.take(uid))
    }

    /// Expunges messages.
    ///
    /// # Errors
    /// [`Error::Refused`] if the account was deleted; as [`MailStore::execute`].
    #[crate::boxed]
    pub async fn delete(&self, mut uids: UidSet) -> Result<(), Error> {
        let inbox = self.inbox.ok_or(Error::Unexpected)?;
        while !uids.is_empty() {
            let uids = uids.split_off_first(BATCH_MESSAGES);
            self.execute(inbox, Action::Expunge { mailbox: inbox.mailbox, uids, only_deleted: false })
                .await?;
        }
        Ok(())
    }

    /// Sets `\Seen`. Nothing is written for messages that have it already.
    ///
    /// # Errors
    /// As [`MaildropSession::delete`].
    #[crate::boxed]
    pub async fn mark_seen(&self, mut uids: UidSet) -> Result<(), Error> {
        let inbox = self.inbox.ok_or(Error::Unexpected)?;
        while !uids.is_empty() {
            let batch = uids.split_off_first(BATCH_MESSAGES);
            let wanted: Vec<Uid> = batch.iter().collect();
            let is_slow = wanted.len() > INLINE_ROWS_MAX;
            let mail = Arc::clone(&self.mail);
            let read = move || Ok(read::messages_of(&mail.store, inbox, &wanted)?);
            let rows = if is_slow { self.mail.compute(Some(inbox.account), read).await? } else { read()? };
            let seen = rows.iter().filter(|message| message.row.flags.has(SystemFlags::SEEN));
            let uids = batch.difference(&seen.map(|message| message.uid).collect());
            if !uids.is_empty() {
                let mailbox = inbox.mailbox;
                let change = FlagChange::Add;
                let flags = SystemFlags::SEEN.into();
                self.execute(inbox, Action::Store { mailbox, uids, change, flags, unchanged_since: None })
                    .await?;
            }
        }
        Ok(())
    }

    async fn execute(&self, inbox: MailboxRef, action: Action) -> Result<(), Error> {
        match self.mail.execute(inbox.owner(), action, Vec::new()).await? {
            (_, Response::Refused(refusal)) => Err(refusal.into()),
            _ => Ok(()),
        }
    }
}
