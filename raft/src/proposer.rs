//! Batches the proposals that queue up during an append into one log entry, so that throughput is
//! not limited by fsync latency.
//!
//! Each group has one proposer task. The queue length, the entries in flight, and the commands and
//! bytes per entry are all bounded.
//!
//! This is the last point at which a proposal can be rejected for a full disk. Once openraft has an
//! entry, the log store waits for free space instead.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use estafette_storage::{BlobHash, Health};
use openraft::error::ClientWriteError;
use tokio::sync::{Semaphore, mpsc, oneshot};

use crate::clock::{Clock, Stamp};
use crate::error::Error;
use crate::group_commit::{BatchBackoff, GroupCommit};
use crate::log::Shared;
use crate::settings::BATCH_DELAY_MS_MAX;
use crate::types::{Callback, Command, Commands, EntryData, Outcome, PendingBlob, Raft};
use crate::{GroupId, NewBlob, NodeId, Proposal, Settings};

/// A queued proposal.
pub(crate) struct Waiting {
    pub(crate) proposal: Proposal,
    /// The peer that forwarded the proposal, if any.
    pub(crate) by: Option<NodeId>,
    pub(crate) response: Response,
}

/// The channel for a proposal's response, and the time at which it was queued.
pub(crate) struct Response {
    pub(crate) since: Instant,
    pub(crate) to: oneshot::Sender<Result<(u64, Bytes), Error>>,
}

/// The task that turns a group's queued proposals into log entries.
pub(crate) struct Proposer {
    raft: Raft,
    shared: Arc<Shared>,
    queue: mpsc::Receiver<Waiting>,
    /// A dequeued proposal that did not fit into the previous entry.
    next: Option<Waiting>,
    /// Limits the entries that are not yet committed.
    appends: Arc<Semaphore>,
    /// Limits the entries whose callers have no response yet.
    unanswered: Arc<Semaphore>,
    group_commit: Arc<GroupCommit>,
    batch_delay: Duration,
    backoff: BatchBackoff,
    /// The number of commands in the previous entry.
    before: usize,
    /// The most commands that can be both queued and batched into one entry.
    most: usize,
    max_commands: usize,
    max_bytes: usize,
    clock: Arc<Clock>,
}

impl Proposer {
    pub(crate) fn new(
        raft: Raft,
        shared: Arc<Shared>,
        queue: mpsc::Receiver<Waiting>,
        group_commit: Arc<GroupCommit>,
        clock: Arc<Clock>,
        settings: &Settings,
    ) -> Self {
        let max_commands = settings.max_entry_commands.max(1);
        // With several entries in flight, the callers of the newest one are not about to return, so
        // a delay is useless.
        let batch_delay_ms = if settings.entries_in_flight > 1 { 0 } else { settings.batch_delay_ms };
        Self {
            raft,
            shared,
            most: max_commands.min(queue.max_capacity()),
            queue,
            next: None,
            appends: Arc::new(Semaphore::new(settings.entries_in_flight.max(1))),
            unanswered: Arc::new(Semaphore::new(settings.entries_unanswered.max(1))),
            group_commit,
            batch_delay: Duration::from_millis(batch_delay_ms.min(BATCH_DELAY_MS_MAX)),
            backoff: BatchBackoff::default(),
            before: 0,
            max_commands,
            max_bytes: settings.max_entry_bytes,
            clock,
        }
    }

    /// Runs until all senders are dropped or the group stops. Remaining callers then see their
    /// channel close.
    pub(crate) async fn run(mut self) {
        loop {
            let Ok(unanswered) = Arc::clone(&self.unanswered).acquire_owned().await else { return };
            let Ok(append) = Arc::clone(&self.appends).acquire_owned().await else { return };
            let Some(first) = self.first().await else { return };
            self.clock.await_first_sample().await;
            let batch = self.gather(first);
            let batch = self.refuse_if_full(batch);
            self.before = batch.len();
            if batch.is_empty() {
                continue;
            }
            let (data, waiting) = self.join(batch);
            let group = self.shared.group;
            let shared = Arc::clone(&self.shared);
            let done = Box::new(move |outcome| response(group, &shared, waiting, outcome));
            let callback = Callback { append: Some(append), unanswered, done };
            if self.raft.client_write_ff(data, Some(callback)).await.is_err() {
                return;
            }
        }
    }

    /// Returns the first proposal of the next entry, after any group commit delay. The previous
    /// entry has just been committed, so its callers are about to get their responses.
    async fn first(&mut self) -> Option<Waiting> {
        if let Some(first) = self.next.take() {
            return Some(first);
        }
        let wanted = self.backoff.wanted(self.before, self.queue.len(), self.most);
        if let Some(wanted) = wanted.filter(|_| !self.batch_delay.is_zero()) {
            let came = self.group_commit.wait(wanted, self.batch_delay, || self.queue.len()).await;
            // A timeout with an empty queue delayed no caller, so it does not count towards the
            // backoff.
            if came || !self.queue.is_empty() {
                self.backoff.waited(came);
            }
        }
        self.queue.recv().await
    }

    /// Dequeues as many proposals as fit into one entry.
    fn gather(&mut self, first: Waiting) -> Vec<Waiting> {
        let mut bytes = first.proposal.bytes();
        let mut batch = vec![first];
        while batch.len() < self.max_commands && bytes < self.max_bytes {
            let Ok(another) = self.queue.try_recv() else { break };
            bytes = bytes.saturating_add(another.proposal.bytes());
            if bytes > self.max_bytes {
                self.next = Some(another);
                break;
            }
            batch.push(another);
        }
        batch
    }

    /// Rejects all but small proposals if the disk filled up while they were queued.
    fn refuse_if_full(&self, batch: Vec<Waiting>) -> Vec<Waiting> {
        if self.shared.store.health() != Health::Full {
            return batch;
        }
        let (small, refused): (Vec<_>, Vec<_>) =
            batch.into_iter().partition(|waiting| waiting.proposal.is_small());
        self.shared.gauges.refused.increment(refused.len() as u64);
        for waiting in refused {
            let _ = waiting.response.to.send(Err(Error::Full));
        }
        small
    }

    fn join(&mut self, batch: Vec<Waiting>) -> (EntryData, Vec<Response>) {
        self.shared.gauges.proposals.increment(batch.len() as u64);
        #[allow(clippy::cast_precision_loss)] // The count is at most a few hundred.
        self.shared.gauges.entry_commands.record(batch.len() as f64);
        let mut list = Vec::with_capacity(batch.len());
        let mut waiting = Vec::with_capacity(batch.len());
        let mut blobs: Vec<PendingBlob> = Vec::new();
        for one in batch {
            let hashes: Vec<BlobHash> = one.proposal.blobs.iter().map(NewBlob::hash).collect();
            list.push(Command { payload: one.proposal.command, blobs: hashes });
            blobs.extend(one.proposal.blobs.into_iter().map(|blob| PendingBlob { blob, by: one.by }));
            waiting.push(one.response);
        }
        if blobs.len() > 1 {
            // Sort blobs with content before absent ones, so that deduplication keeps the content.
            blobs.sort_unstable_by_key(|pending| (pending.blob.hash().0, pending.blob.is_absent()));
            blobs.dedup_by(|left, right| left.blob.hash() == right.blob.hash());
        }
        let Stamp { time_ms, in_doubt } = self.clock.stamp(self.shared.time_ms.load(Ordering::Relaxed));
        let commands = Commands { time_ms, time_in_doubt: in_doubt, seed: seed(), list, directive: None };
        (EntryData { commands: Arc::new(commands), blobs }, waiting)
    }
}

/// Returns a random seed from the operating system.
pub(crate) fn seed() -> [u8; 16] {
    let mut seed = [0; 16];
    if getrandom::fill(&mut seed).is_err() {
        // Fall back to the clock. The seed only has to be unique.
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        seed = now.as_nanos().to_le_bytes();
    }
    seed
}

/// Sends each proposal of an entry its response or the error.
fn response(group: GroupId, shared: &Shared, waiting: Vec<Response>, outcome: Outcome) {
    let error = match outcome {
        Ok(response) => {
            let index = response.log_id.index;
            for (waiting, output) in waiting.into_iter().zip(response.data.0) {
                shared.gauges.propose_seconds.record(waiting.since.elapsed());
                // The caller may have given up. Its proposal was applied regardless.
                let _ = waiting.to.send(output.map(|bytes| (index, bytes)).ok_or(Error::SetAside { group }));
            }
            return;
        }
        Err(ClientWriteError::ForwardToLeader(to)) => {
            Error::NotLeader { group, leader: to.leader_id.map(NodeId) }
        }
        Err(_) => Error::Interrupted { group },
    };
    shared.gauges.refused.increment(waiting.len() as u64);
    for waiting in waiting {
        let _ = waiting.to.send(Err(error.clone()));
    }
}
