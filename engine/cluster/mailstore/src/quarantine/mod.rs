//! Lists the quarantines of many accounts as one, in order of time, wherever their shards are.
//!
//! A listing has two steps. The [`index`] tells which accounts hold messages, and how recent these
//! are. Each shard then merges the quarantines of its accounts, and opens one only when its newest
//! message could be next. To list the oldest first, it opens them all.

mod index;

pub(crate) use index::Index;

use crate::{Error, Gathered, MailStore};
use estafette_mailbox::{AccountRef, MailboxName, MailboxRef, MessageRow, read};
use estafette_record::{Decode, Encode, as_bytes};
use estafette_storage::{BlobHash, Store, View};
use estafette_types::{AccountId, DomainId, ShardId, UidSet};
use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, BinaryHeap, HashMap};
use std::time::Duration;

/// How long a listing waits for missing blobs. It must be less than the timeout of a remote query.
const FETCH_TIMEOUT: Duration = Duration::from_secs(2);
/// Only this much of a message is searched for its headers.
const HEADER_MAX_BYTES: u64 = 64 * 1024;
/// A longer header field is truncated.
const FIELD_MAX_BYTES: usize = 2048;
/// The header fields that a listing carries.
const LISTED_FIELDS: [&str; 6] =
    ["From", "Subject", "X-Spam-Status", "X-Denylist-Reason", "X-Envelope-From", "X-Queue-ID"];

/// The content of one account's quarantine.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct QuarantineCount {
    /// The account.
    #[n(0)] pub account: AccountId,
    /// The number of messages.
    #[n(1)] pub messages: u32,
    /// Their total size.
    #[n(2)] pub bytes: u64,
    /// When the latest was quarantined, in ms since 1970.
    #[n(3)] pub newest_ms: u64,
}

/// The place of a message in a listing. It serves as the cursor.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, Encode, Decode)]
pub struct QuarantinePosition {
    /// When the message was quarantined, in ms since 1970.
    #[n(0)] pub time_ms: u64,
    /// The recipient.
    #[n(1)] pub account: AccountId,
    /// The UID in the recipient's quarantine.
    #[n(2)] pub uid: u32,
}

/// The direction of a listing, and its cursor.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Encode, Decode)]
pub struct QuarantineOrder {
    /// Whether the oldest messages come first.
    #[n(0)] pub oldest_first: bool,
    /// The last message of the previous page.
    #[n(1)] pub after: Option<QuarantinePosition>,
}

impl QuarantineOrder {
    /// Returns a value that is the greater the earlier a position is listed.
    fn rank(self, QuarantinePosition { time_ms, account, uid }: QuarantinePosition) -> (u64, u64, u32) {
        if self.oldest_first { (!time_ms, !account.0, !uid) } else { (time_ms, account.0, uid) }
    }
}

/// A quarantined message in a listing.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct QuarantineEntry {
    /// Its place.
    #[n(0)] pub position: QuarantinePosition,
    /// Its size in bytes.
    #[n(1)] pub size: u64,
    /// A header section with the sender, the subject and the filter's results, not yet decoded. It
    /// is empty if the message cannot be read.
    #[cbor(n(2), with = "as_bytes")] pub header: Vec<u8>,
    /// The blob, if the node that reads the shard does not have it.
    #[cbor(skip)] missing: Option<BlobHash>,
}

/// A question to one shard.
#[rustfmt::skip]
#[derive(Clone, Debug, Encode, Decode)]
#[cbor(flat)]
pub(crate) enum Query {
    #[n(0)] Counts(#[n(0)] DomainId),
    /// `accounts` pairs each account with a time that none of its messages exceeds.
    #[n(1)] Entries {
        #[n(0)] accounts: Vec<(AccountId, u64)>,
        #[n(1)] order: QuarantineOrder,
        #[n(2)] limit: usize,
    },
}

#[rustfmt::skip]
#[derive(Clone, Debug, Encode, Decode)]
#[cbor(flat)]
pub(crate) enum Answer {
    #[n(0)] Counts(#[n(0)] Vec<QuarantineCount>),
    #[n(1)] Entries(#[n(0)] Vec<QuarantineEntry>),
}

impl Query {
    /// Answers the query from the local rows. Blocks.
    pub(crate) fn run(
        self,
        store: &Store,
        index: &Index,
        directory: &estafette_directory::View,
        shard: ShardId,
    ) -> Result<Answer, Error> {
        match self {
            Query::Counts(domain) => {
                let mut counts = index.counts(store, shard)?;
                let directory = directory.read();
                let home = |id| directory.account(id).and_then(|account| account.domain.zip(account.shard));
                counts.retain(|count| home(count.account) == Some((domain, shard)));
                Ok(Answer::Counts(counts))
            }
            Query::Entries { accounts, order, limit } => {
                merge(&store.view(), shard, accounts, order, limit).map(Answer::Entries)
            }
        }
    }
}

/// An open quarantine.
struct Reader {
    mailbox: MailboxRef,
    uids: UidSet,
    oldest_first: bool,
    /// The number of messages that have not been read.
    left: u32,
}

impl Reader {
    /// Opens a quarantine at its first message beyond the cursor.
    fn open(view: &View, at: AccountRef, order: QuarantineOrder) -> Result<Option<Reader>, Error> {
        let Some((mailbox, _)) = read::mailbox_by_name(view, at, &MailboxName::quarantine())? else {
            return Ok(None);
        };
        let uids = read::uids(view, mailbox)?;
        let mut reader = Reader { mailbox, left: uids.len(), uids, oldest_first: order.oldest_first };
        let Some(after) = order.after else { return Ok(Some(reader)) };
        // Save dates are log times, which grow with the UID.
        let mut low = 0;
        while low < reader.left {
            let middle = low + (reader.left - low).div_ceil(2);
            match reader.message(view, middle)? {
                Some((position, _)) if order.rank(position) < order.rank(after) => low = middle,
                _ => reader.left = middle - 1,
            }
        }
        Ok(Some(reader))
    }

    /// Returns the message that is next when `left` messages have not been read.
    fn message(&self, view: &View, left: u32) -> Result<Option<(QuarantinePosition, MessageRow)>, Error> {
        let sequence = if self.oldest_first && left > 0 { self.uids.len() - left + 1 } else { left };
        let Some(uid) = self.uids.uid_at(sequence) else { return Ok(None) };
        let account = self.mailbox.account;
        let row = read::message(view, self.mailbox, uid)?;
        Ok(row.map(|row| (QuarantinePosition { time_ms: row.save_date_ms, account, uid: uid.value() }, row)))
    }
}

fn merge(
    view: &View,
    shard: ShardId,
    accounts: Vec<(AccountId, u64)>,
    order: QuarantineOrder,
    limit: usize,
) -> Result<Vec<QuarantineEntry>, Error> {
    // The rank of the next message of each open quarantine, and an upper bound for each of the others.
    let bound = |(account, newest_ms)| {
        ((if order.oldest_first { u64::MAX } else { newest_ms }, u64::MAX, u32::MAX), account)
    };
    let mut heads: BinaryHeap<_> = accounts.into_iter().map(bound).collect();
    let mut readers = HashMap::<AccountId, Reader>::new();
    let mut entries = Vec::new();
    while let Some((_, account)) = heads.pop().filter(|_| entries.len() < limit) {
        let reader = match readers.remove(&account) {
            Some(reader) => {
                if let Some((position, row)) = reader.message(view, reader.left)? {
                    entries.push(entry(view, position, row.blob, row.size));
                }
                Some(Reader { left: reader.left.saturating_sub(1), ..reader })
            }
            None => Reader::open(view, AccountRef { shard, account }, order)?,
        };
        if let Some(reader) = reader
            && let Some((position, _)) = reader.message(view, reader.left)?
        {
            heads.push((order.rank(position), account));
            readers.insert(account, reader);
        }
    }
    Ok(entries)
}

/// Collects the first of each listed field. One unreadable message must not hide the others.
fn entry(view: &View, position: QuarantinePosition, blob: BlobHash, size: u64) -> QuarantineEntry {
    let start = view.blob_with_len(blob, size).read(0..HEADER_MAX_BYTES.min(size)).map_err(Error::from);
    let missing = start.as_ref().err().and_then(Error::unreadable_blob);
    let start = start.map(|pieces| pieces.concat()).unwrap_or_default();
    let mut header = Vec::new();
    for name in LISTED_FIELDS {
        if let Some(field) = estafette_mime::fields(&start).find(|field| field.is(name)) {
            let raw = field.raw();
            header.extend_from_slice(raw.get(..FIELD_MAX_BYTES).unwrap_or(raw).trim_ascii_end());
            header.extend_from_slice(b"\r\n");
        }
    }
    header.extend_from_slice(b"\r\n");
    QuarantineEntry { position, size, header, missing }
}

impl MailStore {
    /// Fetches the messages of a local answer that this node lacks, and fills in their headers.
    pub(crate) async fn complete_quarantine(&self, answer: Answer) -> Result<Answer, Error> {
        let Answer::Entries(mut entries) = answer else { return Ok(answer) };
        self.fetch_batch(entries.iter().filter_map(|one| one.missing).collect(), FETCH_TIMEOUT).await?;
        let view = self.store.view();
        crate::session::blocking(move || {
            for one in &mut entries {
                if let Some(blob) = one.missing {
                    *one = entry(&view, one.position, blob, one.size);
                }
            }
            Ok(Answer::Entries(entries))
        })
        .await
    }

    /// Returns the quarantines of a domain's accounts that are not empty, in no particular order.
    #[crate::boxed]
    pub async fn quarantine_counts(&self, domain: DomainId) -> Gathered<Vec<QuarantineCount>> {
        let shards = self.directory().read().shards().to_vec();
        let queries = shards.into_iter().map(|shard| (shard, Query::Counts(domain))).collect();
        let Gathered { value, unreachable } = self.ask_quarantines(queries).await;
        let counts = value.into_iter().flat_map(|answer| match answer {
            Answer::Counts(counts) => counts,
            Answer::Entries(_) => Vec::new(),
        });
        Gathered { value: counts.collect(), unreachable }
    }

    /// Returns the quarantines that are not empty in a shard of this node, in no particular order.
    ///
    /// # Errors
    /// If this node lacks the shard, the shard has no quorum, or the store fails.
    #[crate::boxed]
    pub async fn shard_quarantine_counts(&self, shard: ShardId) -> Result<Vec<QuarantineCount>, Error> {
        self.shards.read_barrier(shard).await?;
        let store = self.store.clone();
        let index = std::sync::Arc::clone(&self.quarantines);
        crate::session::blocking(move || index.counts(&store, shard)).await
    }

    /// Lists the first `limit` messages beyond the cursor in the quarantines of `accounts`. Each
    /// account comes with a time that none of its messages exceeds, in ms since 1970.
    #[crate::boxed]
    pub async fn quarantine_entries(
        &self,
        accounts: &[(AccountId, u64)],
        order: QuarantineOrder,
        limit: usize,
    ) -> Gathered<Vec<QuarantineEntry>> {
        let mut by_shard = BTreeMap::<ShardId, Vec<_>>::new();
        for (account, newest_ms) in accounts {
            if let Some(at) = self.account_ref(*account) {
                by_shard.entry(at.shard).or_default().push((*account, *newest_ms));
            }
        }
        let query = |(shard, accounts)| (shard, Query::Entries { accounts, order, limit });
        let queries: Vec<_> = by_shard.into_iter().map(query).collect();
        let Gathered { value, mut unreachable } = self.ask_quarantines(queries).await;
        let awaiting = accounts.iter().filter(|(account, _)| self.locator().awaits_data(*account));
        unreachable.extend(awaiting.filter_map(|(account, _)| Some(self.account_ref(*account)?.shard)));
        let mut entries = Vec::new();
        for answer in value {
            if let Answer::Entries(some) = answer {
                entries.extend(some);
            }
        }
        entries.sort_unstable_by_key(|entry| std::cmp::Reverse(order.rank(entry.position)));
        entries.truncate(limit);
        Gathered { value: entries, unreachable }
    }

    async fn ask_quarantines(&self, queries: Vec<(ShardId, Query)>) -> Gathered<Vec<Answer>> {
        let shards: Vec<ShardId> = queries.iter().map(|(shard, _)| *shard).collect();
        let asked = queries.into_iter().map(|(shard, query)| self.query_quarantine(shard, query));
        let mut value = Vec::new();
        let mut unreachable = BTreeSet::new();
        for (shard, response) in shards.into_iter().zip(join_all(asked).await) {
            match response {
                Ok(answer) => value.push(answer),
                Err(error) => {
                    tracing::warn!(%shard, %error, "cannot read the quarantine");
                    unreachable.insert(shard);
                }
            }
        }
        Gathered { value, unreachable }
    }
}
