//! The steps of the indexer that need cold mail. They have a job of their own, so that a slow bucket
//! does not hold up the index of recent mail.
//!
//! A new replica copies such an index from another one, and downloads the mail only if none has it.
//!
//! Invariant: the manifest of a copy is written last, and only if it was the same for all pages.

use super::Indexer;
use crate::session::blocking;
use crate::{ColdError, Error, MailStore};
use bytes::Bytes;
use estafette_mailbox::AccountRef;
use estafette_node::job::{Job, JobResult, Jobs, NotDue, Pause};
use estafette_node::{Channel, PeerCall};
use estafette_raft::NodeId;
use estafette_record::AsBytes;
use estafette_search_index::{Limits, key_range};
use estafette_storage::{Batch, Direction, Family, Read, now_ms};
use estafette_types::{AccountId, ShardId};
use std::sync::Arc;
use std::time::Duration;

/// The size at which a page of rows ends, in bytes.
const PAGE_BYTES: usize = 1 << 20;
/// The pause between steps, in which an erasure sees that none is running.
const STEP_PAUSE: Duration = Duration::from_millis(5);
/// The pauses after a failure.
const BACKOFF: Duration = Duration::from_secs(1);
const BACKOFF_MAX: Duration = Duration::from_secs(10);

/// An account, and the key after which rows are wanted.
type Request = (ShardId, AccountId, AsBytes<Bytes>);
/// The manifest of an index, and the keys and values of some of its other rows.
type Page = (AsBytes<Bytes>, Vec<(AsBytes<Bytes>, AsBytes<Bytes>)>);

/// Reads the index of an account. The response is `None` if the node has none.
const ROWS: PeerCall<Request, Option<Page>> =
    PeerCall::new("search-index-rows", Channel::Bulk, Duration::from_secs(20));

impl Indexer {
    pub(super) fn hand_over(&self, at: AccountRef) {
        let mut queue = self.queue.lock();
        queue.handed_over.insert(at, None);
        queue.cold_order.push_back(at);
        self.wake_cold.notify_one();
    }
}

/// Returns an account to the indexer when it is dropped.
struct Turn<'a>(&'a Indexer, AccountRef);

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        let mut queue = self.0.queue.lock();
        let review = queue.handed_over.remove(&self.1).flatten();
        self.0.enqueue(&mut queue, self.1, review);
        self.0.wake_cold.notify_one();
    }
}

fn read_page(mail: &MailStore, (shard, account, AsBytes(after)): Request) -> Option<Page> {
    let view = mail.store.view();
    let keys = key_range(AccountRef { shard, account });
    let manifest = view.read(Family::Search, &keys.start).ok()??.into_bytes();
    let start = [&after[..], &[0]].concat().max(keys.start);
    let mut rows = Vec::new();
    let mut bytes = 0;
    for row in view.scan(Family::Search, start..keys.end, Direction::Forward).ok()? {
        let row = row.ok()?;
        bytes += row.value.len();
        rows.push((AsBytes(row.key), AsBytes(row.value)));
        if bytes >= PAGE_BYTES {
            break;
        }
    }
    Some((AsBytes(manifest), rows))
}

impl MailStore {
    pub(super) fn start_cold_indexer(self: &Arc<Self>, jobs: &mut Jobs) {
        self.peers.serve_blocking(ROWS, self, read_page);
        let job = Job::on_wakeup("search-index-cold", &self.indexer.wake_cold).backoff(BACKOFF, BACKOFF_MAX);
        jobs.add(job, self, MailStore::index_cold);
    }

    /// Makes one step for the account that has waited longest.
    async fn index_cold(self: Arc<Self>) -> JobResult {
        let Some(at) = self.indexer.queue.lock().cold_order.pop_front() else { return Ok(NotDue) };
        let _turn = Turn(&self.indexer, at);
        let [first, second, third] = [(); 3].map(|()| Arc::clone(&self));
        if blocking(move || first.with_writer(at, |writer| Ok(writer.starts_cold()))).await? == Some(true) {
            for node in self.peers.replicas_of(at.shard) {
                if node != self.peers.id() && self.peers.reaches(node) && self.copy_index(at, node).await? {
                    break;
                }
            }
        }
        let lacking =
            blocking(move || second.with_writer(at, |writer| writer.lacking(Limits::default(), now_ms())));
        match self.fetch_cold(at.account, lacking.await?.unwrap_or_default()).await {
            // The index notes an unreadable email, and a later review tries it again.
            Ok(()) | Err(Error::Cold(ColdError::Damaged)) => {}
            Err(error) => return Err(error.into()),
        }
        blocking(move || third.with_writer(at, |writer| writer.step(Limits::default(), now_ms()))).await?;
        Ok(Pause(STEP_PAUSE))
    }

    /// Replaces the index of an account with that of another node. Returns whether that node had one.
    async fn copy_index(&self, at: AccountRef, node: NodeId) -> Result<bool, Error> {
        let keys = key_range(at);
        let store = self.store.clone();
        blocking(move || Ok(estafette_search_index::remove(&store, at)?)).await?;
        let mut after = Bytes::from(keys.start.clone());
        let mut first = None;
        loop {
            let page = self.peers.call(ROWS, node, &(at.shard, at.account, AsBytes(after.clone()))).await;
            let Ok(Some((AsBytes(manifest), rows))) = page else { return Ok(false) };
            let mut batch = Batch::new();
            let store = self.store.clone();
            let is_last = rows.is_empty();
            if *first.get_or_insert_with(|| manifest.clone()) != manifest {
                return Ok(false);
            }
            for (AsBytes(key), AsBytes(value)) in rows {
                if key <= after || key >= keys.end {
                    return Ok(false);
                }
                batch.put(Family::Search, &key, value);
                after = key;
            }
            if is_last {
                // A manifest that is ahead of the rows would count as damaged.
                self.shards.read_barrier(at.shard).await?;
                batch.put(Family::Search, &keys.start, manifest);
            }
            blocking(move || Ok(store.apply_batch(batch)?)).await?;
            if is_last {
                return Ok(true);
            }
        }
    }
}
