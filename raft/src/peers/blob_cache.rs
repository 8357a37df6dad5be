//! Blobs that are kept temporarily for replication.
//!
//! [`BlobCache`] holds blobs that a peer sent ahead of the request that refers to them.
//! [`PinnedBlobs`] holds the blobs of proposals that this node forwarded to a leader. Both release
//! a blob when its request completes. Unused cached blobs expire.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::Arc;
use std::time::Duration;

use estafette_storage::{BlobHash, NewBlob, SpoolWriter, Store};
use parking_lot::Mutex;
use tokio::time::Instant;

use super::wire::{BlobHead, Refused, Transfer};
use crate::{NodeId, TRANSFER_TIME_MAX};

/// How long a partial blob waits for its next part, and a complete one for its request. The
/// time does not count while other parts arrive from the sender, for which the request may be waiting.
const CACHE_TTL: Duration = Duration::from_secs(60);
/// The maximum number of partial and complete blobs in the cache.
pub(crate) const CACHED_BLOBS_MAX: usize = 1024;

/// The blobs that peers have sent or are sending in parts.
#[derive(Default)]
pub(crate) struct BlobCache(Mutex<Table>);

#[derive(Default)]
struct Table {
    incoming: HashMap<(NodeId, u64), Incoming>,
    complete: HashMap<BlobHash, CachedBlob>,
    /// When each sender last continued a blob of several parts.
    last_part: HashMap<NodeId, Instant>,
}

/// A complete blob that waits for the requests that refer to it.
struct CachedBlob {
    blob: NewBlob,
    from: NodeId,
    /// The number of times the blob was received, minus the requests that have used it.
    wanted: usize,
    since: Instant,
}

struct Incoming {
    writer: SpoolWriter,
    since: Instant,
}

impl BlobCache {
    pub(super) fn waiting(&self, hash: &BlobHash) -> Option<NewBlob> {
        self.0.lock().complete.get(hash).map(|complete| complete.blob.clone())
    }

    /// Removes expired blobs.
    fn expire(table: &mut Table) {
        let now = Instant::now();
        table.last_part.retain(|_, at| now.duration_since(*at) < CACHE_TTL);
        let is_live = |from: &NodeId, since: Instant| {
            let lifetime = if table.last_part.contains_key(from) { TRANSFER_TIME_MAX } else { CACHE_TTL };
            now.duration_since(since) < lifetime
        };
        table.incoming.retain(|(from, _), incoming| is_live(from, incoming.since));
        table.complete.retain(|_, complete| is_live(&complete.from, complete.since));
    }

    /// Removes a partial blob from the table so that a part can be appended. Offset 0 starts a new
    /// transfer.
    pub(super) fn take(
        &self,
        store: &Store,
        key: (NodeId, u64),
        offset: u64,
    ) -> Result<SpoolWriter, Refused> {
        let mut table = self.0.lock();
        Self::expire(&mut table);
        if offset > 0 {
            table.last_part.insert(key.0, Instant::now());
            let incoming = table.incoming.remove(&key).filter(|incoming| incoming.writer.len() == offset);
            return incoming.map(|incoming| incoming.writer).ok_or(Refused::Unknown);
        }
        if table.incoming.len() + table.complete.len() >= CACHED_BLOBS_MAX {
            return Err(Refused::Storage);
        }
        store.spool().map_err(|_| Refused::Storage)
    }

    pub(super) fn put_back(&self, key: (NodeId, u64), writer: SpoolWriter) {
        self.0.lock().incoming.insert(key, Incoming { writer, since: Instant::now() });
    }

    /// Releases the blobs of a completed request.
    pub(crate) fn used(&self, heads: &[BlobHead]) {
        let before: Vec<_> = heads.iter().filter(|head| head.transfer == Transfer::Separate).collect();
        if !before.is_empty() {
            let mut table = self.0.lock();
            for head in before {
                if let Entry::Occupied(mut place) = table.complete.entry(BlobHash(head.hash)) {
                    place.get_mut().wanted = place.get().wanted.saturating_sub(1);
                    if place.get().wanted == 0 {
                        place.remove();
                    }
                }
            }
        }
    }

    /// Returns a guard that releases the request's blobs on drop, even if the request is cancelled.
    pub(crate) fn using<'a>(&'a self, heads: &'a [BlobHead]) -> Using<'a> {
        Using { blob_cache: self, heads }
    }

    pub(super) fn arrived(&self, from: NodeId, blob: NewBlob) {
        let mut table = self.0.lock();
        // Another request may be about to use an earlier copy.
        let wanted = table.complete.get(&blob.hash()).map_or(0, |complete| complete.wanted) + 1;
        table.complete.insert(blob.hash(), CachedBlob { blob, from, wanted, since: Instant::now() });
    }
}

/// The guard that [`BlobCache::using`] returns.
pub(crate) struct Using<'a> {
    blob_cache: &'a BlobCache,
    heads: &'a [BlobHead],
}

impl Drop for Using<'_> {
    fn drop(&mut self) {
        self.blob_cache.used(self.heads);
    }
}

/// The blobs of proposals that this node is forwarding to a leader.
#[derive(Default)]
pub(crate) struct PinnedBlobs(Mutex<HashMap<BlobHash, (NewBlob, usize)>>);

impl PinnedBlobs {
    /// Pins the blobs of a proposal until the guard is dropped. Stored and absent blobs need no
    /// pin.
    pub(crate) fn pin(self: &Arc<Self>, blobs: &[NewBlob]) -> BlobPin {
        let mut pinned = self.0.lock();
        let own = blobs.iter().filter(|blob| blob.is_spooled() || blob.memory_bytes() > 0);
        let hashes = own.map(|blob| {
            pinned.entry(blob.hash()).or_insert_with(|| (blob.clone(), 0)).1 += 1;
            blob.hash()
        });
        let hashes = hashes.collect();
        BlobPin { pinned: Arc::clone(self), hashes }
    }

    pub(super) fn find(&self, hash: &BlobHash) -> Option<NewBlob> {
        self.0.lock().get(hash).map(|(blob, _)| blob.clone())
    }
}

/// The guard that [`PinnedBlobs::pin`] returns.
pub(crate) struct BlobPin {
    pinned: Arc<PinnedBlobs>,
    hashes: Vec<BlobHash>,
}

impl BlobPin {
    /// Returns whether the guard pins no blobs.
    pub(crate) fn is_empty(&self) -> bool {
        self.hashes.is_empty()
    }
}

impl Drop for BlobPin {
    fn drop(&mut self) {
        let mut pinned = self.pinned.0.lock();
        for hash in &self.hashes {
            if let Entry::Occupied(mut place) = pinned.entry(*hash) {
                place.get_mut().1 -= 1;
                if place.get().1 == 0 {
                    place.remove();
                }
            }
        }
    }
}
