//! Fetches blobs from other nodes. A corrupt blob is treated like a missing one.
//!
//! After a snapshot or a shard move, a replica refers to blobs that it does not have yet. A request
//! that reads messages must therefore fetch them, whereas background work waits for the repair.
//! Blobs belong to no group, so any node may supply one; its hash verifies it. Requests are hedged:
//! when a node stalls, the next one is asked as well. A failed fetch is a transient error, so that
//! no reader takes a late message for a damaged one. The blob of a cold email comes from `cold` instead.
//! While the cluster is being restored, what neither can supply is read from the backup at once.

use crate::{Error, MailStore};
use estafette_mailbox::AccountRef;
use estafette_mailbox::cold::ColdEmail;
use estafette_node::admission::while_idle;
use estafette_node::{Channel, PeerCall};
use estafette_raft::{GroupId, NodeId, TRANSFER_TIME_MAX, until_moving_deadline};
use estafette_storage::{Batch, BlobHash, CHUNK_BYTES, NewBlob};
use futures_util::StreamExt;
use futures_util::stream::{self, FuturesUnordered};
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::time::{Instant, sleep_until};

/// How long a node may take for one part of a blob before another node is asked as well.
pub const HEDGE_DELAY: Duration = Duration::from_secs(1);
/// How long a session waits for a missing blob, or for the next part of a large one.
const ON_DEMAND_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a request waits for a batch of missing blobs, or for the next part of a large one.
const BATCH_TIMEOUT: Duration = Duration::from_secs(15);
/// The most concurrent fetches of one batch.
const FETCHES_MAX: usize = 8;

/// Asks a node to copy blobs from its backup repository to its store, from which any node can fetch
/// them. The response lists those that it has found.
pub const BLOBS_FROM_BACKUP: PeerCall<Vec<BlobHash>, Option<Vec<BlobHash>>> =
    PeerCall::new("backup-blobs", Channel::Bulk, Duration::from_secs(60));

impl MailStore {
    /// Whether a blob that no connected node has supplied counts as damaged, and not merely as late.
    pub fn is_lost(&self, at: AccountRef, hash: &BlobHash) -> bool {
        !self.store.can_read(hash)
            && !self.is_being_restored()
            && matches!(self.find_cold(at, hash), Ok(None))
            && (!self.peers.is_joined()
                || self.peers.members().into_iter().all(|node| self.peers.reaches(node)))
    }

    /// Whether a restore has yet to replicate all mail. The caller must not hold the directory's lock.
    pub fn is_being_restored(&self) -> bool {
        self.directory().read().cluster_restore().is_some()
    }

    /// Copies blobs from the backup that is being restored to the store. Returns whether all have arrived.
    #[crate::boxed]
    pub(crate) async fn fetch_from_restore(&self, wanted: Vec<BlobHash>) -> bool {
        if !self.is_being_restored() {
            return false;
        }
        // A failure is logged where it occurs, and leaves the blobs unreadable.
        let _ = self.peers.call(BLOBS_FROM_BACKUP, self.peers.id(), &wanted).await;
        wanted.iter().all(|hash| self.store.can_read(hash))
    }

    /// Fetches those of the blobs that this node cannot read, and returns how many it can read then.
    #[crate::boxed]
    pub async fn repair_from_peers(&self, blobs: Vec<BlobHash>) -> usize {
        let progress = Progress(Mutex::new(Instant::now()));
        let mut readable = 0;
        for hash in blobs {
            if !self.store.is_unreadable(&hash)
                || self.fetch_from_peers(hash, &progress).await.unwrap_or(false)
            {
                readable += 1;
            }
        }
        readable
    }

    /// Has any node with a backup repository copy blobs from it to its store, from which this node can
    /// fetch them. Returns those that the repository has.
    #[crate::boxed]
    pub async fn find_in_backup(&self, wanted: Vec<BlobHash>) -> Vec<BlobHash> {
        let nodes = self.peers.members().into_iter().filter(|node| self.peers.reaches(*node)).collect();
        self.peers.call_any(BLOBS_FROM_BACKUP, nodes, &wanted).await.unwrap_or_default()
    }

    /// Runs `read`, and repeats it after fetching each blob that it finds missing.
    ///
    /// # Errors
    /// [`Error::FetchFailed`], [`Error::Cold`], or the error of `read` if it has another cause or no node
    /// has the blob.
    pub async fn read_fetching<T>(
        self: &Arc<Self>,
        at: AccountRef,
        read: impl Fn() -> Result<T, Error>,
    ) -> Result<T, Error> {
        let deadline = Instant::now() + BATCH_TIMEOUT;
        loop {
            let result = read();
            match result.as_ref().err().and_then(Error::unreadable_blob) {
                Some(_) if Instant::now() >= deadline => return Err(Error::FetchFailed),
                Some(hash) if self.fetch_on_demand(at, hash).await? => {}
                _ => return result,
            }
        }
    }

    /// Fetches those of the blobs that this node lacks, in the given order. A blob that no connected
    /// node has stays missing. This call blocks, and must run on a blocking thread of the runtime.
    ///
    /// # Errors
    /// [`Error::FetchFailed`] if a transfer fails, or after 15 seconds without a large part; as [`MailStore::fetch_cold`].
    pub fn prefetch(
        self: &Arc<Self>,
        at: AccountRef,
        blobs: impl IntoIterator<Item = BlobHash>,
    ) -> Result<(), Error> {
        let (missing, cold) = self.lacking(at, blobs.into_iter().collect())?;
        self.wait_for_peers(missing).and(self.wait_for_cold(at, cold))
    }

    /// Like [`MailStore::prefetch`], for a listing, which reads the summaries of cold messages.
    ///
    /// # Errors
    /// [`Error::FetchFailed`].
    pub fn prefetch_headers(
        self: &Arc<Self>,
        at: AccountRef,
        blobs: impl IntoIterator<Item = BlobHash>,
    ) -> Result<(), Error> {
        self.wait_for_peers(self.lacking(at, blobs.into_iter().collect())?.0)
    }

    /// Sorts the blobs that this node cannot read into those that other nodes have, and cold ones.
    pub(crate) fn lacking(
        &self,
        at: AccountRef,
        blobs: Vec<BlobHash>,
    ) -> Result<(Vec<BlobHash>, Vec<ColdEmail>), Error> {
        let mut seen = BTreeSet::new();
        let mut missing = Vec::new();
        let mut cold = Vec::new();
        for hash in blobs.into_iter().filter(|hash| !self.store.can_read(hash) && seen.insert(*hash)) {
            match self.find_cold(at, &hash)? {
                Some(email) => cold.push(email),
                None => missing.push(hash),
            }
        }
        Ok((missing, cold))
    }

    fn wait_for_peers(self: &Arc<Self>, missing: Vec<BlobHash>) -> Result<(), Error> {
        if missing.is_empty() || !(self.peers.is_joined() || self.is_being_restored()) {
            return Ok(());
        }
        let mail = Arc::clone(self);
        let runtime = tokio::runtime::Handle::current();
        // A task is cancelled at shutdown, whereas a timer on this thread would panic.
        let task = runtime.spawn(async move { mail.fetch_batch(missing, BATCH_TIMEOUT).await });
        while_idle(|| runtime.block_on(task)).unwrap_or(Err(Error::FetchFailed))
    }

    /// Fetches and stores blobs. After a failure, those that have arrived are kept.
    pub(crate) async fn fetch_batch(&self, missing: Vec<BlobHash>, timeout: Duration) -> Result<(), Error> {
        let progress = Progress(Mutex::new(Instant::now()));
        let fetches = stream::iter(missing).map(|hash| self.fetch_and_store(hash, &progress));
        let results: Vec<_> =
            within(timeout, &progress, fetches.buffer_unordered(FETCHES_MAX).collect()).await?;
        results.into_iter().try_for_each(|result| result.map(drop))
    }

    /// Fetches a blob that a session is waiting for. Returns whether it has arrived.
    pub(crate) async fn fetch_on_demand(
        self: &Arc<Self>,
        at: AccountRef,
        hash: BlobHash,
    ) -> Result<bool, Error> {
        if let Some(email) = self.find_cold(at, &hash)? {
            return Arc::clone(self).open_cold(at, email).await.map(|()| true);
        }
        let progress = Progress(Mutex::new(Instant::now()));
        within(ON_DEMAND_TIMEOUT, &progress, self.fetch_and_store(hash, &progress)).await?
    }

    async fn fetch_and_store(&self, hash: BlobHash, progress: &Progress) -> Result<bool, Error> {
        // The pack of an earlier blob may have brought this one too.
        if self.is_being_restored() && self.store.can_read(&hash) {
            return Ok(true);
        }
        let fetched = self.fetch_from_peers(hash, progress).await;
        if !matches!(fetched, Ok(true)) && self.fetch_from_restore(vec![hash]).await {
            progress.at(Instant::now());
            return Ok(true);
        }
        fetched
    }

    /// Only the full parts of a large blob count as `progress`, so that a long list of small ones does not
    /// hold a request for minutes.
    async fn fetch_from_peers(&self, hash: BlobHash, progress: &Progress) -> Result<bool, Error> {
        if !self.peers.is_joined() {
            return Ok(false);
        }
        let received = |bytes: u64| {
            let now = Instant::now();
            if bytes >= CHUNK_BYTES as u64 { progress.at(now) } else { now }
        };
        let Some(blob) = self.try_fetch(hash, &received).await? else { return Ok(false) };
        if self.store_fetched(vec![blob]).await { Ok(true) } else { Err(Error::FetchFailed) }
    }

    /// Fetches a blob from any node that has it. After each part, `throttle` is given its size in bytes
    /// and returns the time at which to request the next.
    #[crate::boxed]
    pub async fn fetch_blob(
        &self,
        hash: BlobHash,
        throttle: &(dyn Fn(u64) -> Instant + Sync),
    ) -> Option<NewBlob> {
        self.try_fetch(hash, throttle).await.ok().flatten()
    }

    /// Returns `None` only if every connected node has answered that it lacks the blob.
    async fn try_fetch(
        &self,
        hash: BlobHash,
        throttle: &(dyn Fn(u64) -> Instant + Sync),
    ) -> Result<Option<NewBlob>, Error> {
        let progress = Progress(Mutex::new(Instant::now()));
        let has_failed = &AtomicBool::new(false);
        let received = &|bytes| progress.at(throttle(bytes));
        let from = |node| async move {
            self.peers.raft().fetch(GroupId::CONTROL, hash, &[node], received).await.unwrap_or_else(|error| {
                tracing::debug!(blob = %hash, %node, %error, "blob fetch failed");
                has_failed.store(true, Ordering::Relaxed);
                None
            })
        };
        match first_of(self.blob_sources(&hash).into_iter(), from, &progress).await {
            None if has_failed.load(Ordering::Relaxed) => Err(Error::FetchFailed),
            None => {
                tracing::debug!(blob = %hash, "blob not found on any reachable node");
                Ok(None)
            }
            blob => Ok(blob),
        }
    }

    /// The other connected nodes, in an order that depends on the hash to spread the load.
    pub fn blob_sources(&self, hash: &BlobHash) -> Vec<NodeId> {
        let mut nodes: Vec<NodeId> = self.directory().read().nodes().map(|node| node.id).collect();
        nodes.retain(|node| *node != self.peers.id() && self.peers.reaches(*node));
        let turn = usize::from(hash.0[0]).checked_rem(nodes.len()).unwrap_or(0);
        nodes.rotate_left(turn);
        nodes
    }

    /// Writes fetched blobs with one fsync. Returns whether that succeeded; a failure is logged.
    #[crate::boxed]
    pub async fn store_fetched(&self, fetched: Vec<NewBlob>) -> bool {
        let count = fetched.len();
        let mut batch = Batch::new();
        fetched.into_iter().for_each(|blob| batch.add_blob(blob));
        let (done, wait) = tokio::sync::oneshot::channel();
        self.store.commit(batch, Vec::new(), move |result| {
            let _ = done.send(result);
        });
        match wait.await {
            Ok(Ok(())) => {
                metrics::counter!("estafette_storage_blobs_fetched_total").increment(count as u64);
                true
            }
            Ok(Err(error)) => {
                tracing::warn!(%error, "cannot store fetched blobs");
                false
            }
            Err(_) => false,
        }
    }
}

/// Awaits `fetch` until it has made no progress for `timeout`.
async fn within<T>(
    timeout: Duration,
    progress: &Progress,
    fetch: impl Future<Output = T>,
) -> Result<T, Error> {
    let latest = Instant::now() + TRANSFER_TIME_MAX;
    let deadline = || (*progress.0.lock() + timeout).min(latest);
    until_moving_deadline(deadline, fetch).await.ok_or(Error::FetchFailed)
}

/// The time of the latest progress from any node. Deliberate throttling does not count as a stall.
struct Progress(Mutex<Instant>);

impl Progress {
    /// Records progress, with the next part due at `next_at`, and returns that time.
    fn at(&self, next_at: Instant) -> Instant {
        *self.0.lock() = next_at;
        next_at
    }

    fn late_at(&self) -> Instant {
        *self.0.lock() + HEDGE_DELAY
    }
}

/// Returns the first successful result. When a node fails or stalls, the next one is tried in
/// parallel.
async fn first_of<T, F: Future<Output = Option<T>>>(
    mut left: impl Iterator<Item = NodeId>,
    fetch: impl Fn(NodeId) -> F,
    progress: &Progress,
) -> Option<T> {
    let mut attempts = FuturesUnordered::new();
    loop {
        let more = left.next();
        let is_last = more.is_none();
        attempts.extend(more.map(&fetch));
        progress.at(Instant::now());
        loop {
            let late_at = progress.late_at();
            tokio::select! {
                result = attempts.next() => match result {
                    Some(Some(found)) => return Some(found),
                    Some(None) if is_last => {}
                    None if is_last => return None,
                    Some(None) | None => break,
                },
                () = sleep_until(late_at), if !is_last => if progress.late_at() <= late_at {
                    break;
                },
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the times in ms at which two nodes are tried, if parts arrive `pause_ms` apart.
    async fn attempts(pause_ms: u64, parts: u32) -> Vec<u128> {
        let began = Instant::now();
        let progress = Progress(Mutex::new(Instant::now()));
        let attempts = Mutex::new(Vec::new());
        let fetch = async |node: NodeId| {
            attempts.lock().push(began.elapsed().as_millis());
            for _ in 0..parts {
                tokio::time::sleep(Duration::from_millis(pause_ms)).await;
                progress.at(Instant::now());
            }
            Some(node)
        };
        first_of([NodeId(1), NodeId(2)].into_iter(), fetch, &progress).await.unwrap();
        attempts.into_inner()
    }

    /// A large blob that makes steady progress must not be requested from every node.
    #[tokio::test(start_paused = true)]
    async fn the_next_node_is_tried_only_after_a_stall() {
        assert_eq!(attempts(900, 20).await, [0]);
        assert_eq!(attempts(1_500, 2).await, [0, 1_000]);
        let progress = Progress(Mutex::new(Instant::now()));
        let nobody = first_of([NodeId(1), NodeId(2)].into_iter(), async |_| None::<()>, &progress).await;
        assert_eq!(nobody, None);
    }
}
