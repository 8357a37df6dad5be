//! APPEND, REPLACE, COPY and MOVE where more than the user's own account is involved. Messages are read
//! from one account and uploaded to the other, with bounded memory.
//!
//! Two accounts share no transaction. Invariants:
//! - An original is removed only after its copy is committed, and that copy is never undone. A failure
//!   can therefore leave a message in both mailboxes, but not in neither.
//! - A failed COPY removes its copies, if the target can still be reached.

use super::super::append::{self, HEADER_MAX_BYTES};
use super::wire::{Call, Reply};
use super::{Place, Router};
use bytes::Bytes;
use estafette_imap::codec::command::Mailbox;
use estafette_imap::codec::date::DateTime;
use estafette_imap::codec::url::MessageUrl;
use estafette_imap::session::request::{BlobKey, Failure, FetchItems, Message, NewMessage, NewPart};
use estafette_imap::session::{Excerpt, Flags, Request, Response, SHARED_MAILBOX};
use estafette_mailstore::{Error, Fragment};
use estafette_raft::NewBlob;
use estafette_types::{AccountId, MailboxId, ModSeq, Rights, Uid, UidSet, UidValidity};
use std::ops::Range;

/// The most bytes that are read at once, and the size from which they are sent on.
const STEP_BYTES: u64 = 1 << 20;
/// The most messages in one commit of a copy.
const BATCH_MESSAGES: u32 = 256;

/// A message on its way to an account.
struct Outgoing {
    to: AccountId,
    binary: bool,
    /// The pieces that have not been sent.
    pieces: Vec<Bytes>,
    held_bytes: u64,
    /// The size so far, and its limit.
    size_bytes: u64,
    limit_bytes: u64,
}

impl Outgoing {
    fn new(to: AccountId, binary: bool, limit_bytes: u64) -> Outgoing {
        Outgoing { to, binary, pieces: Vec::new(), held_bytes: 0, size_bytes: 0, limit_bytes }
    }
}

/// Messages that were copied or moved.
struct Batch {
    uid_validity: UidValidity,
    source: UidSet,
    target: UidSet,
    /// The mod-sequence of the move; 0 for a copy, or if another session's change may have it.
    modseq: ModSeq,
}

fn steps(range: Range<u64>) -> Vec<Range<u64>> {
    let starts = std::iter::successors(Some(range.start), |start| start.checked_add(STEP_BYTES));
    let starts = starts.take_while(|start| *start < range.end);
    starts.map(|start| start..range.end.min(start.saturating_add(STEP_BYTES))).collect()
}

impl Router<'_> {
    pub(super) async fn copy(
        &mut self,
        mailbox: MailboxId,
        uids: UidSet,
        to: &Mailbox,
        remove: bool,
        require_all: bool,
    ) -> Result<Response, Failure> {
        let from = self.owner_of(mailbox)?;
        self.call(from, Call::Check(if remove { Rights::REMOVE } else { Rights::NONE })).await?;
        let Place { owner, name } = self.place(to)?;
        let target = self.call(owner, Call::Begin(name.clone())).await?.into_share()?;
        // Within an account, the store copies atomically, but it keeps all flags.
        let outcome = if owner == from && target.rights.has(Rights::FLAGS) {
            self.request(from, Request::Copy { mailbox, uids, require_all, to: name, remove }).await
        } else {
            self.copy_batches(from, owner, uids, remove, require_all).await
        };
        self.end(owner, outcome.is_err() && !remove).await;
        outcome
    }

    async fn end(&mut self, to: AccountId, undo: bool) {
        if let Err(failure) = self.call(to, Call::End { undo }).await
            && undo
        {
            tracing::warn!(account = to.0, ?failure, "cannot undo a failed copy");
        }
    }

    async fn copy_batches(
        &mut self,
        from: AccountId,
        to: AccountId,
        mut rest: UidSet,
        remove: bool,
        require_all: bool,
    ) -> Result<Response, Failure> {
        let mut all = Box::pin(self.copy_batch(from, to, &mut rest, remove, require_all)).await?;
        let mut interrupted = false;
        while !rest.is_empty() && !interrupted {
            // A move cannot be undone, so once it has begun it skips messages that vanish.
            match Box::pin(self.copy_batch(from, to, &mut rest, remove, require_all && !remove)).await {
                Ok(batch) => {
                    let source = all.source.union(&batch.source);
                    let target = all.target.union(&batch.target);
                    all = Batch { source, target, ..batch };
                }
                Err(_) if remove && !all.source.is_empty() => interrupted = true,
                Err(failure) => return Err(failure),
            }
        }
        let Batch { uid_validity, source, target, modseq } = all;
        Ok(Response::Copied { uid_validity, source, target, modseq, interrupted })
    }

    /// Copies or moves the first messages of `rest`, and takes them from it.
    async fn copy_batch(
        &mut self,
        from: AccountId,
        to: AccountId,
        rest: &mut UidSet,
        remove: bool,
        require_all: bool,
    ) -> Result<Batch, Failure> {
        let (mut messages, mut through) =
            self.fetch(from, rest.clone().split_off_first(BATCH_MESSAGES), true).await?;
        // A large message ends its batch, which bounds the spooled data.
        if let Some(large) = messages.iter().find(|message| message.body.is_none()) {
            through = large.uid;
        }
        messages.retain(|message| message.uid <= through);
        let source: UidSet = messages.iter().map(|message| message.uid).collect();
        match rest.count_to(through) {
            0 => return Err(Failure::Internal),
            covered if require_all && source.len() < covered => return Err(Failure::ExpungeIssued),
            _ => *rest = rest.after(through),
        }
        for Message { flags, internal_date, size_bytes, blob_key, body, .. } in messages {
            let mut message = Outgoing::new(to, true, u64::MAX);
            match body {
                Some(pieces) => message.pieces = pieces,
                None => self.push_stored(&mut message, from, blob_key, 0..size_bytes).await?,
            }
            self.stage(message, flags, Some(internal_date)).await?;
        }
        let (uid_validity, target) = self.commit(to, None).await?;
        let modseq = if remove { self.discard(from, &source).await? } else { ModSeq(0) };
        Ok(Batch { uid_validity, source, target, modseq })
    }

    /// Reads messages of the selected mailbox, and returns the last UID that they cover.
    async fn fetch(
        &mut self,
        from: AccountId,
        uids: UidSet,
        body: bool,
    ) -> Result<(Vec<Message>, Uid), Failure> {
        let items = FetchItems { body, ..FetchItems::default() };
        let request = Request::Fetch { mailbox: SHARED_MAILBOX, uids, items, budget_bytes: STEP_BYTES };
        match self.request(from, request).await? {
            Response::Fetched { messages, through, .. } => Ok((messages, through)),
            _ => Err(Failure::Internal),
        }
    }

    /// Removes originals, and returns the value of [`Batch::modseq`].
    async fn discard(&mut self, from: AccountId, originals: &UidSet) -> Result<ModSeq, Failure> {
        match self.call(from, Call::Discard(originals.clone())).await?.into_response()? {
            Response::Expunged { uids, modseq } if uids == *originals => Ok(modseq),
            _ => Ok(ModSeq(0)),
        }
    }

    pub(super) async fn append(
        &mut self,
        name: &Mailbox,
        messages: Vec<NewMessage>,
        replaces: Option<(MailboxId, Uid)>,
        limit_bytes: u64,
    ) -> Result<Response, Failure> {
        let mut old = None;
        if let Some((mailbox, uid)) = replaces {
            let from = self.owner_of(mailbox)?;
            self.call(from, Call::Check(Rights::REMOVE)).await?;
            if self.fetch(from, UidSet::one(uid), false).await?.0.is_empty() {
                return Err(Failure::ExpungeIssued);
            }
            old = Some((from, uid));
        }
        let Place { owner, name } = self.place(name)?;
        self.call(owner, Call::Begin(name)).await?;
        let outcome = Box::pin(self.upload(owner, messages, old, limit_bytes)).await;
        self.end(owner, false).await;
        outcome
    }

    /// Appends all messages or none, and removes the `old` message.
    async fn upload(
        &mut self,
        to: AccountId,
        messages: Vec<NewMessage>,
        old: Option<(AccountId, Uid)>,
        mut left_bytes: u64,
    ) -> Result<Response, Failure> {
        for NewMessage { flags, date, parts, binary } in messages {
            let mut message = Outgoing::new(to, binary, left_bytes);
            for part in parts {
                match part {
                    NewPart::Text { spool_handle, body, .. } => {
                        let text = append::text(self.session, spool_handle, body).await;
                        match text.map_err(|error| self.failure(error))? {
                            Fragment::Pieces(pieces) => self.push(&mut message, pieces).await?,
                            Fragment::Spooled(blob) => self.push_spooled(&mut message, blob).await?,
                            Fragment::Stored(..) => return Err(Failure::Internal),
                        }
                    }
                    NewPart::Url { text, url } => match self.find(&url).await {
                        Ok((from, key, excerpt)) => {
                            self.push_excerpt(&mut message, from, key, excerpt).await?
                        }
                        Err(Failure::NonExistent | Failure::NoPermission) => {
                            return Ok(Response::BadUrl(text));
                        }
                        Err(failure) => return Err(failure),
                    },
                }
            }
            if message.size_bytes == 0 {
                return Err(Failure::EmptyMessage);
            }
            left_bytes = left_bytes.saturating_sub(message.size_bytes);
            self.stage(message, flags, date).await?;
        }
        let replaces = old.filter(|(from, _)| *from == to).map(|(_, uid)| uid);
        let (uid_validity, uids) = self.commit(to, replaces).await?;
        if let Some((from, uid)) = old.filter(|_| replaces.is_none()) {
            self.discard(from, &UidSet::one(uid)).await?;
        }
        Ok(Response::AppendedAll { uid_validity, uids })
    }

    /// Locates the content that a URL names (RFC 4469 §3). The user must be able to read its mailbox.
    async fn find(&mut self, url: &MessageUrl) -> Result<(AccountId, BlobKey, Excerpt), Failure> {
        let Place { owner, name } = self.place(&url.mailbox)?;
        let call = Call::Find { name, uid_validity: url.uid_validity, uid: url.uid };
        let Reply::Message(key, Some(structure)) = self.call(owner, call).await? else {
            return Err(Failure::Internal);
        };
        match Excerpt::of(url, &structure).ok_or(Failure::NonExistent)? {
            Excerpt::Fields(range, _) if range.end - range.start > HEADER_MAX_BYTES => {
                Err(Failure::NonExistent)
            }
            excerpt => Ok((owner, key, excerpt)),
        }
    }

    async fn push_excerpt(
        &mut self,
        message: &mut Outgoing,
        from: AccountId,
        key: BlobKey,
        excerpt: Excerpt,
    ) -> Result<(), Failure> {
        match excerpt {
            Excerpt::Range(range) => self.push_stored(message, from, key, range).await,
            Excerpt::Fields(range, filter) => {
                let header = self.read(from, key, range).await?;
                let fields = self.session.compute(true, move || Ok(filter.apply(&header))).await;
                let fields = fields.map_err(|error| self.failure(error))?;
                self.push(message, vec![fields]).await
            }
        }
    }

    async fn push_stored(
        &mut self,
        message: &mut Outgoing,
        from: AccountId,
        key: BlobKey,
        range: Range<u64>,
    ) -> Result<(), Failure> {
        for step in steps(range) {
            let piece = self.read(from, key, step).await?;
            self.push(message, vec![piece]).await?;
        }
        Ok(())
    }

    /// Returns a copy, because a small piece would keep its whole chunk in memory.
    async fn read(&mut self, from: AccountId, key: BlobKey, range: Range<u64>) -> Result<Bytes, Failure> {
        match self.request(from, Request::Read { ranges: vec![(key, range)] }).await? {
            Response::Read(texts) => Ok(texts.concat().concat().into()),
            _ => Err(Failure::Internal),
        }
    }

    async fn push_spooled(&mut self, message: &mut Outgoing, blob: NewBlob) -> Result<(), Failure> {
        for step in steps(0..blob.len()) {
            let blob = blob.clone();
            let pieces = tokio::task::spawn_blocking(move || blob.read(step).map_err(Error::from)).await;
            let pieces = pieces.unwrap_or(Err(Error::Unexpected)).map_err(|error| self.failure(error))?;
            self.push(message, pieces).await?;
        }
        Ok(())
    }

    async fn push(&mut self, message: &mut Outgoing, pieces: Vec<Bytes>) -> Result<(), Failure> {
        let bytes: u64 = pieces.iter().map(|piece| piece.len() as u64).sum();
        message.size_bytes = message.size_bytes.saturating_add(bytes);
        if message.size_bytes > message.limit_bytes {
            return Err(Failure::TooBig);
        }
        message.pieces.extend(pieces);
        message.held_bytes += bytes;
        if message.held_bytes >= STEP_BYTES {
            message.held_bytes = 0;
            let pieces = std::mem::take(&mut message.pieces);
            let size_bytes = message.size_bytes;
            self.call(message.to, Call::Write { pieces, size_bytes, binary: message.binary }).await?;
        }
        Ok(())
    }

    async fn stage(
        &mut self,
        message: Outgoing,
        flags: Flags,
        date: Option<DateTime>,
    ) -> Result<(), Failure> {
        let Outgoing { to, binary, pieces, .. } = message;
        self.call(to, Call::Stage { pieces, flags, date, binary }).await.map(drop)
    }

    async fn commit(
        &mut self,
        to: AccountId,
        replaces: Option<Uid>,
    ) -> Result<(UidValidity, UidSet), Failure> {
        match self.call(to, Call::Commit { replaces }).await?.into_response()? {
            Response::AppendedAll { uid_validity, uids } => Ok((uid_validity, uids)),
            _ => Err(Failure::Internal),
        }
    }
}
