//! Reads cold mail: finds its place, decides how far to read ahead, and lets the cold tier put it into
//! the store's cache, where all readers find it (decision 138).
//!
//! Invariant: a cold message that cannot be read is a transient error, and never counts as lost.

use crate::session::{blocking, require_present};
use crate::{Error, MailStore};
use bytes::Bytes;
use estafette_mailbox::cold::{self, ColdEmail};
use estafette_mailbox::{AccountRef, MailboxRef, read};
use estafette_node::admission::{Pool, Shares, while_idle};
use estafette_storage::BlobHash;
use estafette_types::{AccountId, Uid};
use futures_util::future::BoxFuture;
use quick_cache::sync::Cache;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// A fetch ends with the message that reaches this size, in bytes.
const FETCH_BYTES: u64 = 32 << 20;
/// The number of messages that are read ahead grows by this factor, up to the maximum.
const AHEAD_GROWTH: u32 = 16;
const AHEAD_MESSAGES_MAX: u32 = 4096;
/// The most frames that are read ahead. The mail of a folder may be scattered over many.
const AHEAD_FRAMES_MAX: usize = 96;
/// A sequential reader may skip so many messages, and pause for so long.
const SKIPPED_MAX: u32 = 8;
const PAUSE_MAX: Duration = Duration::from_secs(60);
/// The number of mailboxes whose last read is remembered.
const CURSORS_MAX: usize = 1024;
/// A thread that waits for longer needs one of the [`LONG_WAITS`], so that a slow bucket leaves
/// threads for recent mail.
const SHORT_WAIT: Duration = Duration::from_secs(1);
/// Each share is below that of the searches, whose places a waiting thread keeps.
const LONG_WAITS: Shares = Shares::new(12, 4).per_account(3);

/// The reason why cold mail cannot be read now.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ColdError {
    /// The bucket fails or is slow, or this node cannot take the message. The log has the details.
    #[error("old mail is temporarily unavailable; try again later")]
    Unavailable,
    /// The pack is missing or damaged, and waits for its repair.
    #[error("an old message is being repaired; try again later")]
    Damaged,
}

/// The reading side of the cold tier.
pub trait ColdReader: Send + Sync {
    /// Caches the `wanted` emails within a bounded time. Those `ahead` follow in the background.
    fn fetch(
        self: Arc<Self>,
        account: AccountId,
        wanted: Vec<ColdEmail>,
        ahead: Vec<ColdEmail>,
    ) -> BoxFuture<'static, Result<(), ColdError>>;
}

/// The last message of a mailbox for which a reader had to wait.
#[derive(Clone, Copy)]
struct Cursor {
    sequence: u32,
    /// The number of messages that were read ahead.
    ahead: u32,
    at: Instant,
}

pub(crate) struct Cold {
    reader: Option<Arc<dyn ColdReader>>,
    cursors: Cache<MailboxRef, Cursor>,
    long_waits: Pool,
}

impl Cold {
    pub(crate) fn new(reader: Option<Arc<dyn ColdReader>>) -> Cold {
        Cold { reader, cursors: Cache::new(CURSORS_MAX), long_waits: Pool::new("cold-waits", LONG_WAITS) }
    }
}

impl MailStore {
    /// Finds a cold email by its hash, also if the account has just moved to another local shard.
    ///
    /// # Errors
    /// [`Error::Relocated`], [`Error::Mailbox`].
    pub fn find_cold(&self, at: AccountRef, hash: &BlobHash) -> Result<Option<ColdEmail>, Error> {
        if let found @ Some(_) = cold::find(&self.store, at, hash)? {
            return Ok(found);
        }
        match self.account_ref(at.account).filter(|now| *now != at && self.shards.is_local(now.shard)) {
            Some(now) => Ok(cold::find(&self.store, now, hash)?),
            None => require_present(&self.store, at).map(|()| None),
        }
    }

    /// Returns the header fields that listings show of a cold message; `None` for any other.
    pub fn cold_header(&self, at: AccountRef, hash: &BlobHash) -> Option<Bytes> {
        cold::summary_of_blob(&self.store, at, hash).ok()??.header.block_with::<&str>(&[])
    }

    /// Makes the first 32 MiB of these emails readable, and at least one. The account may be in any shard.
    ///
    /// # Errors
    /// [`Error::Cold`]. The emails that have arrived are readable nevertheless.
    #[crate::boxed]
    pub async fn fetch_cold(&self, account: AccountId, mut emails: Vec<ColdEmail>) -> Result<(), Error> {
        let mut bytes = 0;
        emails.retain(|email| {
            bytes < FETCH_BYTES && !self.store.can_read(&email.blob) && {
                bytes += email.size;
                true
            }
        });
        self.read_cold(account, emails, Vec::new()).await
    }

    /// A restored cluster may name packs that were deleted after its backup, which then supplies the mail.
    async fn read_cold(
        &self,
        account: AccountId,
        wanted: Vec<ColdEmail>,
        ahead: Vec<ColdEmail>,
    ) -> Result<(), Error> {
        let blobs = wanted.iter().map(|email| email.blob).collect();
        let result = self.cold_reader()?.fetch(account, wanted, ahead).await;
        if result.is_err() && self.fetch_from_restore(blobs).await {
            return Ok(());
        }
        Ok(result?)
    }

    /// Makes one email readable. If its mailbox is being read in order, the next ones follow.
    ///
    /// # Errors
    /// [`Error::Cold`], [`Error::Mailbox`].
    #[crate::boxed]
    pub async fn open_cold(self: Arc<Self>, at: AccountRef, email: ColdEmail) -> Result<(), Error> {
        let mail = Arc::clone(&self);
        let ahead = blocking(move || mail.read_ahead(at, &email)).await?;
        self.read_cold(at.account, vec![email], ahead).await.inspect_err(|_| self.stop_reading_ahead(at))
    }

    fn cold_reader(&self) -> Result<Arc<dyn ColdReader>, ColdError> {
        self.cold.reader.clone().ok_or(ColdError::Unavailable)
    }

    pub(crate) async fn fetch_for_client(
        self: &Arc<Self>,
        at: AccountRef,
        emails: Vec<ColdEmail>,
    ) -> Result<(), Error> {
        match emails.as_slice() {
            [] => Ok(()),
            [email] => Arc::clone(self).open_cold(at, *email).await,
            _ => self.fetch_cold(at.account, emails).await,
        }
    }

    /// Like [`MailStore::fetch_for_client`], on a blocking thread of the runtime.
    pub(crate) fn wait_for_cold(
        self: &Arc<Self>,
        at: AccountRef,
        emails: Vec<ColdEmail>,
    ) -> Result<(), Error> {
        if emails.is_empty() {
            return Ok(());
        }
        let mail = Arc::clone(self);
        let runtime = tokio::runtime::Handle::current();
        let task = runtime.spawn(async move {
            let mut fetch = Box::pin(mail.fetch_for_client(at, emails));
            if let Ok(result) = tokio::time::timeout(SHORT_WAIT, &mut fetch).await {
                return result;
            }
            let place = mail.cold.long_waits.try_acquire(mail.peers.claimant(at.account), 1);
            let _place = place.map_err(|_| ColdError::Unavailable)?;
            fetch.await
        });
        while_idle(|| runtime.block_on(task)).unwrap_or(Err(ColdError::Unavailable.into()))
    }

    /// Keeps each of many failing messages from costing a scan of those after it.
    fn stop_reading_ahead(&self, at: AccountRef) {
        self.cold.cursors.retain(|mailbox, _| mailbox.owner() != at);
    }

    /// Notes that a reader waits for `email`, and lists the cold emails that it is likely to want next.
    fn read_ahead(&self, at: AccountRef, email: &ColdEmail) -> Result<Vec<ColdEmail>, Error> {
        let view = self.store.view();
        let copy = read::email(&view, at, email.id)?.and_then(|row| row.copies.first().copied());
        let Some((mailbox, uid)) = copy.map(|copy| (at.mailbox(copy.mailbox), copy.uid)) else {
            return Ok(Vec::new());
        };
        let Some(row) = read::mailbox(&view, mailbox)? else { return Ok(Vec::new()) };
        let all = self.uid_maps.read(&view, mailbox, &row)?;
        let sequence = all.count_to(uid);
        let last = self.cold.cursors.get(&mailbox).filter(|last| {
            last.at.elapsed() < PAUSE_MAX
                && (1..=last.ahead + SKIPPED_MAX).contains(&last.sequence.abs_diff(sequence))
        });
        let ahead = last.map_or(0, |last| (last.ahead.max(1) * AHEAD_GROWTH).min(AHEAD_MESSAGES_MAX));
        self.cold.cursors.insert(mailbox, Cursor { sequence, ahead, at: Instant::now() });
        let is_backward = last.is_some_and(|last| last.sequence > sequence);
        let numbers = match is_backward {
            true => sequence.saturating_sub(ahead).max(1)..sequence,
            false => sequence.saturating_add(1)..sequence.saturating_add(1 + ahead),
        };
        let uids: Vec<Uid> = numbers.map_while(|number| all.uid_at(number)).collect();
        let mut next = read::messages_of(&view, mailbox, &uids)?;
        if is_backward {
            next.reverse();
        }
        let mut emails = Vec::<ColdEmail>::new();
        let mut bytes = 0_u64;
        let mut frames = BTreeSet::new();
        for read::Message { row, .. } in next {
            bytes = bytes.saturating_add(row.size);
            if bytes > FETCH_BYTES || frames.len() >= AHEAD_FRAMES_MAX {
                break;
            }
            if !self.store.can_read(&row.blob) {
                emails.extend(cold::email(&view, at, row.email)?);
            }
            frames.extend(emails.last().map(|email| (email.location.pack, email.location.frame_start)));
        }
        Ok(emails)
    }
}
