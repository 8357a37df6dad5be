//! Frees disk space: purges deleted accounts and collects unreferenced blobs.
//!
//! Blocking work ends soon after its future is dropped, so it does not hold up a shutdown.

use crate::{Error, MailStore};
use estafette_directory::Removed;
use estafette_mailbox::AccountRef;
use estafette_node::job::{Done, Job, Jobs, Postponed};
use estafette_storage::Store;
use futures_util::StreamExt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

/// The interval between runs of garbage collection.
const GC_INTERVAL: Duration = Duration::from_secs(30);
/// The number of blobs that one round examines. Commits wait for a round.
const GC_BLOBS_MAX: usize = 500;
/// The scheduling priority of the work, as a nice value.
const NICENESS: i32 = 10;
/// The number of accounts whose mail is deleted concurrently, so that they share log entries.
const PURGED_AT_ONCE: usize = 32;

/// The result of [`MailStore::compact`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Compacted {
    /// The size of the database before, in bytes.
    pub bytes_before: u64,
    /// Its size afterwards.
    pub bytes_after: u64,
    /// The number of blobs that were garbage-collected.
    pub deleted: u64,
}

struct StopOnDrop(Arc<AtomicBool>);

impl Drop for StopOnDrop {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Counts an account in [`MailStore::purging_accounts`] until it is dropped.
struct Purging<'a>(&'a AtomicU64);

impl Drop for Purging<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

fn collect_garbage(store: &Store, should_stop: impl Fn() -> bool) -> Result<u64, estafette_storage::Error> {
    let mut deleted = 0;
    while !should_stop() {
        let round = store.collect_garbage(GC_BLOBS_MAX)?;
        deleted += round.blobs as u64;
        if !round.more {
            break;
        }
    }
    Ok(deleted)
}

impl MailStore {
    /// Runs `work` at a low priority. Its flag is set when the future is dropped.
    pub(crate) async fn in_background<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Store, &AtomicBool) -> Result<T, estafette_storage::Error> + Send + 'static,
    ) -> Result<T, Error> {
        let store = self.store.clone();
        let guard = StopOnDrop(Arc::default());
        let stop = Arc::clone(&guard.0);
        // A thread cannot get its priority back, so that of the pool only waits.
        let lowered = move || {
            // On Linux, this concerns only the calling thread. The work is right at any priority.
            let _ = rustix::process::setpriority_process(None, NICENESS);
            work(&store, &stop)
        };
        let done = tokio::task::spawn_blocking(|| std::thread::scope(|scope| scope.spawn(lowered).join()));
        Ok(done.await.ok().and_then(Result::ok).unwrap_or(Err(estafette_storage::Error::Closed))?)
    }

    /// Starts deleting unreferenced blobs after their grace period, except while `is_paused`.
    pub(crate) fn start_blob_maintenance(
        self: &Arc<Self>,
        is_paused: Arc<dyn Fn() -> bool + Send + Sync>,
        jobs: &mut Jobs,
    ) {
        let job = Job::every("blob-garbage-collection", GC_INTERVAL);
        jobs.add(job, &(Arc::clone(self), is_paused), |(mail, is_paused)| async move {
            if mail.peers.confirmed_time_ms().is_none() {
                return Ok(Postponed);
            }
            let run = mail.in_background(move |store, stop| {
                collect_garbage(store, || is_paused() || stop.load(Ordering::Relaxed))
            });
            run.await?;
            Ok(Done)
        });
    }

    /// Does all pending work that frees space on this node: expires the deleted mail of the shards that
    /// it leads, collects garbage unless `is_paused`, purges the Raft logs and rewrites the files.
    ///
    /// # Errors
    /// [`Error::Storage`] if the store fails, or has too little free space for the work.
    pub async fn compact(&self, is_paused: impl Fn() -> bool + Send + 'static) -> Result<Compacted, Error> {
        let bytes_before = self.store.disk_bytes();
        for shard in self.shards.led() {
            self.expire_shard(shard).await?;
        }
        let is_in_doubt = self.peers.confirmed_time_ms().is_none();
        let collect = self.in_background(move |store, stop| {
            collect_garbage(store, || is_in_doubt || is_paused() || stop.load(Ordering::Relaxed))
        });
        let deleted = collect.await?;
        if let Err(error) = self.peers.raft().purge_logs().await {
            tracing::warn!(%error, "the compaction leaves a Raft log as it is");
        }
        self.in_background(Store::compact_all).await?;
        Ok(Compacted { bytes_before, bytes_after: self.store.disk_bytes(), deleted })
    }

    /// Deletes the mail of accounts that the directory has forgotten. Returns whether all is gone. The
    /// orphan cleanup removes what remains.
    #[crate::boxed]
    pub async fn purge_accounts(&self, removed: Vec<Removed>) -> bool {
        let all = removed
            .into_iter()
            .filter_map(|Removed { account, shard }| Some(AccountRef { shard: shard?, account }));
        let all: Vec<_> = all.map(|at| (at, Purging(&self.purging))).collect();
        self.purging.fetch_add(all.len() as u64, Ordering::Relaxed);
        let purges = futures_util::stream::iter(all).map(|(at, counted)| self.purge_account(at, counted));
        let purges: futures_util::stream::BoxStream<'_, bool> =
            purges.buffer_unordered(PURGED_AT_ONCE).boxed();
        purges.fold(true, |all, one| std::future::ready(all && one)).await
    }

    async fn purge_account(&self, at: AccountRef, _counted: Purging<'_>) -> bool {
        let removed = self.locator().delete_account(at).await;
        if let Err(error) = &removed {
            tracing::warn!(account = at.account.0, shard = at.shard.0, %error, "orphan cleanup will remove the mail of a purged account");
        }
        removed.is_ok()
    }

    /// The number of deleted accounts whose mail this node has yet to remove.
    pub fn purging_accounts(&self) -> u64 {
        self.purging.load(Ordering::Relaxed)
    }
}
