//! Reads messages of the selected mailbox, in batches that fit a byte budget.
//!
//! No snapshot is needed: the rows come from one read, and blobs and structures never change. A listing
//! of cold messages is served from their summaries.

use super::snapshot::{keywords_after, missing_blob, require_present};
use super::{AccountSession, INLINE_BYTES_MAX, blocking};
use crate::commands::checkpoint;
use crate::{Error, MailStore};
use bytes::Bytes;
use estafette_mailbox::read::{self, Message};
use estafette_mailbox::{KeywordTable, MailboxRef, cold};
use estafette_mime::{HeaderBlock, HeaderExcerpt, Structure};
use estafette_search_index::Outlines;
use estafette_storage::{Blob, BlobHash};
use estafette_types::{MailboxId, ModSeq, Uid, UidSet};
use std::ops::Range;
use std::sync::Arc;

/// The most messages in one batch.
const MESSAGES_MAX: u32 = 2048;
/// The most messages that are read on the calling thread.
const INLINE_MESSAGES_MAX: u32 = 128;
/// The most ranges that are read on the calling thread. However short, each reads a stored chunk.
const INLINE_RANGES_MAX: usize = 16;
/// A larger batch is part of a pass over a mailbox, whose outlines would only displace others from memory.
const CACHED_OUTLINES_MAX: u32 = 256;
/// The estimated size of one part in a structure, without its header.
const PART_BYTES: u64 = 64;

/// What to read of each message besides its row.
#[derive(Clone, Copy, Debug)]
pub struct FetchOptions {
    /// The MIME structure, with the envelope and the header.
    pub structure: bool,
    /// Whether the structure may lack the header, so that the message need not be read.
    pub outline: bool,
    /// The whole message, if it fits the budget.
    pub body: bool,
    /// The preview, if the message is cold.
    pub preview: bool,
    /// Whether the message must be readable, because the caller marks it as seen before reading it.
    pub readable: bool,
    /// Skips messages that have not changed since this (RFC 7162 §3.1.4).
    pub changed_since: Option<ModSeq>,
    /// The most bytes in the batch. The first message is always included.
    pub budget_bytes: u64,
}

/// One batch of messages.
#[derive(Debug)]
pub struct Fetched {
    /// The messages that exist, by ascending UID.
    pub messages: Vec<FetchedMessage>,
    /// The names of their keywords.
    pub keywords: Arc<KeywordTable>,
    /// The last UID that the batch covers. Later ones must be requested again.
    pub through: Uid,
    /// The rows are at least as new as this.
    pub modseq: ModSeq,
}

/// A message with the content that was requested.
#[derive(Debug)]
pub struct FetchedMessage {
    /// Its UID and row.
    pub message: Message,
    /// Present if requested.
    pub structure: Option<Arc<Structure>>,
    /// Present if requested and no larger than the budget; otherwise see [`AccountSession::read_ranges`].
    pub body: Option<Vec<Bytes>>,
    /// Some header fields of a cold message, whose structure lacks the header block.
    pub excerpt: Option<HeaderExcerpt>,
    /// Present if requested and the message is cold.
    pub preview: Option<String>,
}

struct Request {
    at: MailboxRef,
    uids: UidSet,
    options: FetchOptions,
    modseq: ModSeq,
}

/// The rows of a batch, before any content is read.
struct Rows {
    messages: Vec<Message>,
    /// The cached structure of each message.
    structures: Vec<Option<Arc<Structure>>>,
    through: Uid,
}

impl AccountSession {
    /// Reads the first batch of `uids` from the selected mailbox.
    ///
    /// # Errors
    /// [`Error::MailboxGone`], [`Error::Relocated`]; [`Error::Storage`] if the first message cannot be read.
    #[crate::boxed]
    pub async fn fetch(
        &mut self,
        mailbox: MailboxId,
        uids: UidSet,
        options: FetchOptions,
    ) -> Result<Fetched, Error> {
        let at = self.mailbox(mailbox);
        let request = Request { at, uids, options, modseq: self.latest_modseq(at)? };
        if request.uids.len() <= INLINE_MESSAGES_MAX {
            let rows = request.rows(&self.mail)?;
            if !request.is_heavy(&rows) {
                let keywords = self.keywords_for(at, rows.messages.iter().map(|one| one.row.keywords))?;
                return request.load(&self.mail, rows, keywords);
            }
        }
        let mail = Arc::clone(&self.mail);
        self.compute(true, move || {
            let rows = request.rows(&mail)?;
            request.load(&mail, rows, keywords_after(&mail.store, at)?)
        })
        .await
    }

    /// Reads byte ranges of blobs that [`AccountSession::fetch`] returned; one list of pieces per range.
    ///
    /// # Errors
    /// [`Error::Storage`] if a blob is missing or damaged; [`Error::Cold`].
    #[crate::boxed]
    pub async fn read_ranges(&self, ranges: Vec<(BlobHash, Range<u64>)>) -> Result<Vec<Vec<Bytes>>, Error> {
        match self.read_present(ranges.clone()).await {
            Err(error) if error.unreadable_blob().is_some() => {
                let mail = Arc::clone(&self.mail);
                let at = self.at;
                let blobs = ranges.iter().map(|one| one.0).collect();
                let (_, cold) = blocking(move || mail.lacking(at, blobs)).await?;
                self.mail.fetch_for_client(at, cold).await?;
                self.read_present(ranges).await
            }
            result => result,
        }
    }

    async fn read_present(&self, ranges: Vec<(BlobHash, Range<u64>)>) -> Result<Vec<Vec<Bytes>>, Error> {
        let bytes: u64 = ranges.iter().map(|(_, range)| range.end.saturating_sub(range.start)).sum();
        self.read(bytes > INLINE_BYTES_MAX || ranges.len() > INLINE_RANGES_MAX, move |snapshot| {
            let mut parts = Vec::with_capacity(ranges.len());
            let mut open: Option<(BlobHash, Blob)> = None;
            for (hash, range) in ranges {
                checkpoint()?;
                let blob = match open.take() {
                    Some((of, blob)) if of == hash => blob,
                    _ => snapshot.blob(&hash)?,
                };
                blob.require_undamaged()?;
                parts.push(blob.read(range)?);
                open = Some((hash, blob));
            }
            Ok(parts)
        })
        .await
    }
}

impl Request {
    fn rows(&self, mail: &MailStore) -> Result<Rows, Error> {
        let first = self.uids.clone().split_off_first(MESSAGES_MAX);
        let through = first.last().unwrap_or(Uid::MIN);
        let first: Vec<Uid> = first.iter().collect();
        let messages = read::messages_of(&mail.store, self.at, &first)?;
        if messages.len() < first.len() {
            require_present(&mail.store, self.at.owner())?;
        }
        let cached = |of: &Message| match self.options {
            FetchOptions { structure: false, .. } => None,
            FetchOptions { outline: true, .. } => mail.structures.cached_outline(&of.row.blob),
            _ => mail.structures.cached(&of.row.blob),
        };
        let structures = messages.iter().map(cached).collect();
        Ok(Rows { messages, structures, through })
    }

    /// Whether too much must be read for the calling thread. A structure that is not cached may have to
    /// be computed from the blob.
    fn is_heavy(&self, rows: &Rows) -> bool {
        let FetchOptions { structure, body, .. } = self.options;
        let all = rows.messages.iter().zip(&rows.structures);
        let to_read = all.filter(|(_, cached)| body || structure && cached.is_none());
        to_read.fold(0_u64, |sum, (of, _)| sum.saturating_add(of.row.size)) > INLINE_BYTES_MAX
    }

    fn load(&self, mail: &MailStore, rows: Rows, keywords: Arc<KeywordTable>) -> Result<Fetched, Error> {
        let mut through = rows.through;
        let mut messages = Vec::with_capacity(rows.messages.len());
        let mut left = self.options.budget_bytes;
        let mut outlines = Outlines::new(&mail.store, self.at.owner());
        for (message, cached) in rows.messages.into_iter().zip(rows.structures) {
            checkpoint()?;
            if self.options.changed_since.is_some_and(|since| message.row.modseq <= since) {
                continue;
            }
            let limit = if messages.is_empty() { u64::MAX } else { left };
            match self.load_one(mail, &mut outlines, message, cached, limit) {
                Ok(Some((fetched, bytes))) => {
                    left = left.saturating_sub(bytes);
                    messages.push(fetched);
                }
                Err(error) if messages.is_empty() => return Err(error),
                // The batch ends before a message that does not fit or cannot be read.
                Ok(None) | Err(_) => {
                    through = Uid::new(message.uid.value().saturating_sub(1)).unwrap_or(Uid::MIN);
                    break;
                }
            }
        }
        Ok(Fetched { messages, keywords, through, modseq: self.modseq })
    }

    fn structure(
        &self,
        mail: &MailStore,
        blob: &BlobHash,
        outline: Option<&[u8]>,
    ) -> Result<Arc<Structure>, Error> {
        let keeps = self.uids.len() <= CACHED_OUTLINES_MAX;
        let sufficient = outline.filter(|_| self.options.outline);
        match sufficient.and_then(|outline| mail.structures.decode_outline(blob, outline, keeps)) {
            Some(structure) => Ok(structure),
            None => mail.structures.read_with(&mail.store, blob, outline)?.ok_or_else(|| missing_blob(blob)),
        }
    }

    /// Loads the content of a message and returns its size; `None` if that exceeds `limit`.
    fn load_one(
        &self,
        mail: &MailStore,
        outlines: &mut Outlines<'_>,
        message: Message,
        cached: Option<Arc<Structure>>,
        limit: u64,
    ) -> Result<Option<(FetchedMessage, u64)>, Error> {
        let row = &message.row;
        let summary = || cold::summary(&mail.store, self.at.owner(), row.email);
        if self.options.readable && !self.options.body {
            mail.blob(&row.blob)?;
        }
        let (structure, excerpt) = match cached {
            None if self.options.structure => {
                match self.structure(mail, &row.blob, outlines.get(row.email, &row.blob)) {
                    Ok(structure) => (Some(structure), None),
                    Err(error) => {
                        summary()?.map(|one| (Some(Arc::new(one.outline)), Some(one.header))).ok_or(error)?
                    }
                }
            }
            cached => (cached, None),
        };
        let preview = if self.options.preview { summary()?.map(|one| one.preview) } else { None };
        let with_body = self.options.body && row.size <= self.options.budget_bytes;
        let bytes =
            structure.as_deref().map_or(0, weight).saturating_add(if with_body { row.size } else { 0 });
        if bytes > limit {
            return Ok(None);
        }
        if self.options.body && !with_body {
            // Damage that shows only during the stream would end the session.
            mail.blob(&row.blob)?.probe()?;
        }
        let body = with_body.then(|| mail.store.blob_with_len(row.blob, row.size).all()).transpose()?;
        Ok(Some((FetchedMessage { message, structure, body, excerpt, preview }, bytes)))
    }
}

/// The approximate size of a structure. Everything in it comes from headers.
fn weight(structure: &Structure) -> u64 {
    let kept = match structure.header() {
        HeaderBlock::Kept(header) => header.len() as u64,
        HeaderBlock::InMessage => 0,
    };
    let parts = structure.parts().iter();
    parts.fold(kept, |sum, part| {
        let header = part.body_start.saturating_sub(part.header_start);
        sum.saturating_add(header).saturating_add(PART_BYTES)
    })
}
