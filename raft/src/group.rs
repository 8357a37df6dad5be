//! The handle of a local replica: proposals, read barriers, snapshots and checksums.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use estafette_record::{Decode, Encode, as_bytes};
use estafette_storage::Health;
use futures_util::future::BoxFuture;
use openraft::ReadPolicy;
use openraft::ServerState;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::error::{Fatal, RaftError};
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

use crate::blocking::blocking;
use crate::error::Error;
use crate::group_commit::GroupCommit;
use crate::leader_state::{Leader, LeaderState};
use crate::log::Shared;
use crate::peers::PeerClient;
use crate::peers::blob_cache::BlobPin;
use crate::peers::forward::{self, ReadIndexBatcher};
use crate::proposer::{Response, Waiting};
use crate::snapshot;
use crate::state::{Rows, StateMachine};
use crate::types::{BoxedResult, Raft, Types, Vote};
use crate::{GroupId, NodeId, Proposal, References, TRANSFER_TIME_MAX, until_moving_deadline};

/// A Raft group with a replica on this node. It is cheap to clone.
#[derive(Clone)]
pub struct Group(pub(crate) Arc<Inner>);

pub(crate) struct Inner {
    pub(crate) shared: Arc<Shared>,
    pub(crate) raft: Raft,
    pub(crate) queue: mpsc::Sender<Waiting>,
    pub(crate) group_commit: Arc<GroupCommit>,
    pub(crate) snapshots: PathBuf,
    pub(crate) client: Arc<PeerClient>,
    pub(crate) leader_state: Arc<LeaderState>,
    pub(crate) read_index: ReadIndexBatcher,
    pub(crate) limits: Limits,
}

impl Inner {
    /// Returns the replica's vote, which may not be stored yet, or `None` if the group has stopped.
    pub(crate) async fn current_vote(&self) -> Option<Vote> {
        self.raft.with_raft_state(|state| *state.vote_ref()).await.ok()
    }
}

/// The size limit and timeouts for callers of a group.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    pub(crate) command_bytes_max: usize,
    pub(crate) propose_wait: Duration,
    pub(crate) read_index_timeout: Duration,
}

/// How long a follower waits to apply a proposal that the leader has committed, counted from the last
/// progress of the group's transfers. After this, the call fails with [`Error::Interrupted`].
const READABLE_WAIT: Duration = Duration::from_secs(30);
/// How long a forwarded proposal's blobs stay pinned while its entry has not yet reached this node.
const PIN_TIMEOUT: Duration = Duration::from_secs(1);
/// The interval between attempts to reach a leader while the leader state is unchanged.
const LEADER_RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// How long a request still waits for a leader that has been replaced. One that handed over its
/// leadership responds within this time, and a frozen one never does.
const REPLACED_LEADER_WAIT: Duration = Duration::from_millis(150);

/// How long a leader that has resigned still waits for its proposals. They complete within this time,
/// unless its disk has stalled or it has no quorum.
const RESIGNED_LEADER_WAIT: Duration = Duration::from_secs(1);

/// The stage that a proposal must reach before the call returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Until {
    /// The entry is committed and has been applied on this node.
    Readable,
    /// The entry is committed and has been applied on the leader. A local read sees it only after
    /// [`Group::read_barrier`].
    Done,
}

/// A checksum of a group's whole state. It is equal on all replicas at the same index.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Checksum {
    /// The index of the last applied entry.
    #[n(0)] pub index: Option<u64>,
    /// The number of rows.
    #[n(1)] pub rows: u64,
    /// The BLAKE3 hash of all rows.
    #[cbor(n(2), with = "as_bytes")] pub hash: [u8; 32],
}

impl Group {
    /// Returns the ID of the group.
    #[must_use]
    pub fn id(&self) -> GroupId {
        self.0.shared.group
    }

    /// Proposes a command and returns the state machine's response once the entry is committed and
    /// applied on this node. A follower forwards the proposal to the leader.
    ///
    /// # Errors
    /// As for [`Group::propose_until`].
    #[crate::boxed]
    pub async fn propose(&self, proposal: Proposal) -> Result<Bytes, Error> {
        self.propose_until(proposal, Until::Readable).await
    }

    /// Proposes a command and returns the state machine's response once the entry has reached the
    /// stage `until`.
    ///
    /// The command shares a log entry with other queued proposals. The call waits while the queue
    /// is full, and waits a bounded time for a leader.
    ///
    /// # Errors
    /// After [`Error::NotLeader`], [`Error::Unavailable`], [`Error::Full`] or [`Error::TooLarge`],
    /// nothing was proposed, and after [`Error::SetAside`] nothing was changed.
    /// After [`Error::Interrupted`] or a fatal error, the outcome is unknown.
    #[crate::boxed]
    pub async fn propose_until(&self, proposal: Proposal, until: Until) -> Result<Bytes, Error> {
        let bytes = proposal.command.len();
        let limit = self.0.limits.command_bytes_max;
        if bytes > limit {
            return Err(Error::TooLarge { bytes, limit });
        }
        proposal.pack(&self.0.shared.store).await;
        if self.0.leader_state.is_alone() {
            return Ok(self.propose_as_leader(proposal, None).await?.1);
        }
        let end = Instant::now() + self.0.limits.propose_wait;
        let mut changes = self.0.leader_state.changes();
        loop {
            changes.mark_unchanged();
            if let Some(fault) = self.fault() {
                return Err(fault);
            }
            let error = match self.propose_once(&proposal, until).await {
                Err(error @ Error::NotLeader { .. }) => error,
                decided => return decided,
            };
            if Instant::now() >= end {
                return Err(error);
            }
            // Wake on a leader change. The timeout covers a known leader that was unreachable.
            let _ = tokio::time::timeout(LEADER_RETRY_INTERVAL, changes.changed()).await;
        }
    }

    async fn propose_once(&self, proposal: &Proposal, until: Until) -> Result<Bytes, Error> {
        let group = self.id();
        match self.0.leader_state.leader() {
            Leader::Local => Ok(self.propose_as_leader(proposal.clone(), None).await?.1),
            // The write would commit, but its caller could not read it.
            Leader::Remote(_) if until == Until::Readable && self.has_slow_disk() => {
                Err(Error::Unavailable { group })
            }
            Leader::Remote(leader) => {
                let pin = self.0.client.pinned.pin(&proposal.blobs);
                let forwarded = forward::propose(&self.0.client, leader, group, proposal, until);
                let (index, response) =
                    self.until_replaced(leader, forwarded, Error::Interrupted { group }).await?;
                if until == Until::Readable {
                    self.wait_readable(index).await?;
                } else {
                    self.pin_until_written(pin, index);
                }
                Ok(response)
            }
            Leader::Unknown => Err(Error::NotLeader { group, leader: None }),
        }
    }

    /// Waits for a request to `leader`, or fails with `replaced` once another node leads. The link to a
    /// frozen node would take seconds longer to time out.
    async fn until_replaced<T>(
        &self,
        leader: NodeId,
        request: impl Future<Output = Result<T, Error>>,
        replaced: Error,
    ) -> Result<T, Error> {
        let state = &self.0.leader_state;
        let replacement = async {
            let has_successor =
                |(): &()| ![Leader::Unknown, Leader::Remote(leader)].contains(&state.leader());
            // This cannot fail, because `state` owns the sender.
            let _ = state.changes().wait_for(has_successor).await;
            tokio::time::sleep(REPLACED_LEADER_WAIT).await;
        };
        tokio::select! {
            biased;
            response = request => response,
            () = replacement => Err(replaced),
        }
    }

    /// Keeps the blobs pinned until entry `index` is written here or a timeout passes, because the
    /// leader does not send them back.
    fn pin_until_written(&self, pin: BlobPin, index: u64) {
        let mut written = self.0.shared.written.subscribe();
        if pin.is_empty() || *written.borrow_and_update() >= index {
            return;
        }
        crate::spawn(async move {
            let _ = tokio::time::timeout(PIN_TIMEOUT, written.wait_for(|written| *written >= index)).await;
            drop(pin);
        });
    }

    /// Waits for a committed entry to be applied here, or for the removal of this replica.
    ///
    /// # Errors
    /// [`Error::Interrupted`] if the replica lags for too long. After a success, the caller would decide
    /// its next write from rows that lack this one.
    async fn wait_readable(&self, index: u64) -> Result<(), Error> {
        let mut left = self.0.shared.left.subscribe();
        let mut readable = self.0.shared.readable.subscribe();
        let applied = async { readable.wait_for(|readable| *readable >= index).await.is_ok() };
        let began = Instant::now();
        let deadline = || {
            let latest = self.advanced_at().map_or(began, |at| at.max(began));
            (latest + READABLE_WAIT).min(began + TRANSFER_TIME_MAX)
        };
        tokio::select! {
            applied = until_moving_deadline(deadline, applied) => if applied != Some(true) {
                let group = self.id();
                tracing::warn!(%group, index, "replica is lagging; a committed write is not yet readable on this node");
                return Err(Error::Interrupted { group });
            },
            _ = left.wait_for(|left| *left) => {}
        }
        Ok(())
    }

    /// Returns whether this node's disk is stalled, or much slower than those of its peers.
    pub(crate) fn has_slow_disk(&self) -> bool {
        self.0.client.health.report().has_slow_disk()
    }

    /// Returns the time at which a transfer of the group last advanced.
    pub(crate) fn advanced_at(&self) -> Option<Instant> {
        self.0.client.transfers.advanced_at(self.id())
    }

    /// Queues a proposal on this node as the leader, and returns its index and response. `by` is
    /// the peer that forwarded it, if any.
    pub(crate) async fn propose_as_leader(
        &self,
        proposal: Proposal,
        by: Option<NodeId>,
    ) -> Result<(u64, Bytes), Error> {
        let this = &self.0;
        if let Some(fault) = this.shared.fault.seen() {
            return Err(fault);
        }
        if this.shared.store.health() == Health::Full && !proposal.is_small() {
            return Err(Error::Full);
        }
        if this.leader_state.has_resigned() {
            return Err(Error::NotLeader { group: self.id(), leader: None });
        }
        if self.has_failed_commands() {
            self.screen(&proposal).await?;
        }
        let (to, wait) = oneshot::channel();
        let waiting = Waiting { proposal, by, response: Response { since: std::time::Instant::now(), to } };
        let group = self.id();
        this.queue.send(waiting).await.map_err(|_| self.fault().unwrap_or(Error::Unavailable { group }))?;
        this.group_commit.arrived(|| this.queue.max_capacity() - this.queue.capacity());
        let response = if this.leader_state.is_alone() {
            wait.await.ok()
        } else {
            tokio::select! {
                biased;
                response = wait => response.ok(),
                () = self.resigned() => None,
            }
        };
        response.unwrap_or_else(|| Err(self.fault().unwrap_or(Error::Interrupted { group })))
    }

    /// Resolves shortly after this node has given up the leadership.
    async fn resigned(&self) {
        let state = &self.0.leader_state;
        // This cannot fail, because `state` owns the sender.
        let _ = state.changes().wait_for(|()| state.has_resigned()).await;
        tokio::time::sleep(RESIGNED_LEADER_WAIT).await;
    }

    /// Waits until entry `index` has been applied here. Returns false on timeout.
    async fn readable(&self, index: u64, within: Duration) -> bool {
        if *self.0.shared.readable.borrow() >= index {
            return true;
        }
        let mut readable = self.0.shared.readable.subscribe();
        let there = readable.wait_for(|readable| *readable >= index);
        matches!(tokio::time::timeout(within, there).await, Ok(Ok(_)))
    }

    /// Waits until this node has applied every entry that was committed before the call, which
    /// makes the following reads linearizable (Raft §8).
    ///
    /// The leader relies on its lease. A follower sends a ReadIndex request, which concurrent
    /// callers share.
    ///
    /// # Errors
    /// [`Error::Unavailable`] if no leader responds in time, or a fatal error if the group has
    /// stopped.
    #[crate::boxed]
    pub async fn read_barrier(&self) -> Result<(), Error> {
        #[cfg(feature = "planted")]
        if estafette_storage::planted::is("fresh-does-not-ask") {
            return Ok(());
        }
        if self.0.leader_state.is_alone() {
            // After a restart, the log may hold unapplied entries. A sole member that has failed
            // has already applied everything that it acknowledged.
            return if self.fault().is_some() { Ok(()) } else { self.ready().await };
        }
        let group = self.id();
        let within = self.0.limits.read_index_timeout;
        let until = Instant::now() + within;
        // The callers of a group wait for each other's requests. Each is therefore a task, which goes on
        // while its caller waits for a processor.
        let own = self.clone();
        let mut request = crate::threads::spawn_scoped(async move {
            own.0.read_index.get(|| own.read_index_from_leader(until)).await
        });
        let index = match tokio::time::timeout(within, request.join_next()).await {
            Ok(Some(Ok(response))) => response?,
            _ => return Err(Error::Unavailable { group }),
        };
        let left = until.saturating_duration_since(Instant::now());
        if self.readable(index, left).await {
            Ok(())
        } else {
            Err(self.fault().unwrap_or(Error::Unavailable { group }))
        }
    }

    /// Obtains the read index from the current leader, retrying until the deadline.
    async fn read_index_from_leader(&self, until: Instant) -> Result<u64, Error> {
        let group = self.id();
        let mut changes = self.0.leader_state.changes();
        loop {
            changes.mark_unchanged();
            let reply = match self.0.leader_state.leader() {
                Leader::Local => self.read_index_as_leader().await,
                Leader::Remote(leader) => {
                    let request = forward::index(&self.0.client, leader, group);
                    self.until_replaced(leader, request, Error::NotLeader { group, leader: None }).await
                }
                Leader::Unknown => Err(Error::NotLeader { group, leader: None }),
            };
            match reply {
                Err(Error::NotLeader { .. }) if Instant::now() < until => {
                    let _ = tokio::time::timeout(LEADER_RETRY_INTERVAL, changes.changed()).await;
                }
                Err(Error::NotLeader { .. }) => return Err(Error::Unavailable { group }),
                reply => return reply,
            }
        }
    }

    /// Obtains the read index as the leader: from the lease if it is valid, otherwise by confirming
    /// leadership with a quorum.
    pub(crate) fn read_index_as_leader(&self) -> BoxedResult<'_, u64, Error> {
        Box::pin(async move {
            let group = self.id();
            let raft = &self.0.raft;
            let read = match raft.get_read_linearizer(ReadPolicy::LeaseRead).await {
                Ok(read) => Ok(read),
                Err(_) => raft.get_read_linearizer(ReadPolicy::ReadIndex).await,
            };
            match read {
                Ok(read) => Ok(read.read_log_id().index()),
                Err(RaftError::Fatal(fatal)) => Err(self.stopped(fatal)),
                Err(RaftError::APIError(_)) => Err(Error::NotLeader { group, leader: None }),
            }
        })
    }

    /// Returns whether this node is the leader and the only member. The call is cheap.
    #[must_use]
    pub fn is_alone(&self) -> bool {
        self.0.leader_state.is_alone()
    }

    /// Returns whether this node believes that it is the leader. The call is cheap.
    #[must_use]
    pub fn is_leader(&self) -> bool {
        self.0.leader_state.leader() == Leader::Local
    }

    /// Returns whether this node is the leader, or has accepted a request of one in the last `within`.
    #[must_use]
    pub fn is_led(&self, within: Duration) -> bool {
        self.is_leader() || self.0.shared.led_at.lock().is_some_and(|at| at.elapsed() < within)
    }

    /// Returns the leader if it is another node.
    pub(crate) fn remote_leader(&self) -> Option<NodeId> {
        match self.0.leader_state.leader() {
            Leader::Remote(node) => Some(node),
            Leader::Local | Leader::Unknown => None,
        }
    }

    /// Waits until a leader is known and the entries known to be committed have been applied.
    /// A stalled replica waits for the end of the stall only if it is the sole member.
    ///
    /// # Errors
    /// A fatal error if the group has stopped.
    #[crate::boxed]
    pub async fn ready(&self) -> Result<(), Error> {
        let mut metrics = self.0.raft.metrics();
        loop {
            let ready = {
                let now = metrics.borrow_watched();
                if let Err(fatal) = &now.running_state {
                    return Err(self.stopped(fatal.clone()));
                }
                let term = now.last_applied.as_ref().map(|id| id.leader_id.term);
                match now.state {
                    // The first entry of the leader's own term follows all entries committed
                    // earlier.
                    ServerState::Leader => term == Some(now.current_term),
                    // A vote for itself from before a restart does not make this node the leader.
                    _ => {
                        now.current_leader.is_some_and(|leader| leader != now.id)
                            && now.last_applied >= now.cluster_committed
                    }
                }
            };
            if ready {
                return self.resumed_if_alone().await;
            }
            if metrics.changed().await.is_err() {
                return Err(self.stopped(Fatal::Stopped));
            }
        }
    }

    /// Waits for a sole member to end its stall, for which it needs no other node.
    async fn resumed_if_alone(&self) -> Result<(), Error> {
        while self.0.shared.containment.is_stalled() {
            let status = self.status();
            if !status.running {
                return Err(self.stopped(Fatal::Stopped));
            }
            if status.members.len() > 1 || !status.is_leader {
                break;
            }
            tokio::time::sleep(LEADER_RETRY_INTERVAL).await;
        }
        Ok(())
    }

    /// Triggers log compaction, which syncs the applied state and then purges older entries. No
    /// snapshot file is written.
    ///
    /// The call returns without waiting for completion. Compaction also runs automatically.
    ///
    /// # Errors
    /// A fatal error if the group has stopped.
    pub fn compact(&self) -> BoxFuture<'_, Result<(), Error>> {
        Box::pin(async { self.0.raft.trigger().snapshot().await.map_err(|fatal| self.stopped(fatal)) })
    }

    /// Writes the whole state to a file in the snapshot directory and then compacts the log. The
    /// group keeps running.
    ///
    /// # Errors
    /// [`Error::Snapshot`] if the file cannot be written, or a fatal error if the group has
    /// stopped.
    #[crate::boxed]
    pub async fn snapshot(&self) -> Result<(), Error> {
        let folder = self.0.snapshots.clone();
        let group = self.id();
        let rows = self.rows().await?;
        let shared = Arc::clone(&self.0.shared);
        let (path, _) = self.blocking(move || snapshot::write_exclusive(&shared, &folder, &rows)).await?;
        tracing::info!(%group, path = %path.display(), "snapshot written");
        self.compact().await
    }

    /// Computes the checksum of the current state by reading all rows. The group keeps running.
    ///
    /// # Errors
    /// [`Error::Storage`] if a read fails, or a fatal error if the group has stopped.
    #[crate::boxed]
    pub async fn checksum(&self) -> Result<Checksum, Error> {
        let rows = self.rows().await?;
        self.blocking(move || snapshot::checksum(&rows)).await
    }

    /// Returns a view of the current state, and the state machine's blob reference walker.
    pub(crate) fn rows_and_references(&self) -> BoxedResult<'_, (Rows, Option<References>), Error> {
        self.with_state(|state| (state.rows(), state.references()))
    }

    fn rows(&self) -> BoxedResult<'_, Rows, Error> {
        self.with_state(StateMachine::rows)
    }

    /// Runs `work` on the task of the state machine, between two rounds of entries.
    pub(crate) fn with_state<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut StateMachine) -> T + Send + 'static,
    ) -> BoxedResult<'_, T, Error> {
        Box::pin(async move {
            let done = self.0.raft.with_state_machine(move |state| {
                let value = work(state);
                Box::pin(async move { value })
            });
            done.await.map_err(|fatal| self.stopped(fatal))
        })
    }

    async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Error> {
        let done = blocking(&self.0.shared.store, work).await;
        done.unwrap_or(Err(Error::Interrupted { group: self.id() }))
    }

    fn fault(&self) -> Option<Error> {
        self.0.shared.fault.seen()
    }

    pub(crate) fn stopped(&self, fatal: Fatal<Types>) -> Error {
        self.fault().unwrap_or_else(|| match fatal {
            Fatal::Stopped => Error::Unavailable { group: self.id() },
            fatal => Error::Stopped { group: self.id(), cause: Arc::new(fatal) },
        })
    }
}
