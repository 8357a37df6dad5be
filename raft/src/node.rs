//! The Raft groups of one node: startup checks, opening and leaving groups, and shutdown.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use estafette_storage::{Batch, BlobHash, Family, Mark, NewBlob, Read, Store};
use futures_util::future::{BoxFuture, join_all};
use openraft::async_runtime::watch::WatchReceiver;
use openraft::error::{Fatal, InitializeError, RaftError};
use openraft::{Config, SnapshotPolicy};
use parking_lot::Mutex;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use crate::blocking::blocking;
use crate::clock::Clock;
use crate::containment::{rebuild, resolve};
use crate::erase;
use crate::error::Error;
use crate::group::{Group, Inner, Limits};
use crate::group_commit::GroupCommit;
use crate::health::monitor;
use crate::keys::{self, Meta};
use crate::leader_state::{self, LeaderState};
use crate::log::{Alive, LogBounds, LogStore, Shared};
use crate::peers::forward::ReadIndexBatcher;
use crate::peers::network::Network;
use crate::peers::{PeerClient, serve, wire};
use crate::proposer::Proposer;
use crate::rollback;
use crate::runtime;
use crate::state::StateMachine;
use crate::types::{BoxedResult, NO_VOTE, Raft, Types, Vote};
use crate::{
    Channel, Checksum, GroupId, HealthReport, Machine, NoTransport, NodeId, Reconfiguration, RemoteGroup,
    Settings, Status, Transport, codec,
};

/// Hosts all Raft groups of one node, on the dedicated [`crate::Threads`] or else on the current runtime.
pub struct Node {
    store: Store,
    id: NodeId,
    client: Arc<PeerClient>,
    settings: Settings,
    groups: Arc<Groups>,
    /// The task of the health monitor, which runs from the opening of a group until the shutdown.
    monitor: Mutex<Option<JoinHandle<()>>>,
}

type Groups = Mutex<BTreeMap<GroupId, Opened>>;

/// An entry in the table of groups. It is `None` while the group is being opened.
struct Opened(Option<Running>);

struct Running {
    group: Group,
    tasks: Vec<JoinHandle<()>>,
    /// Closes when all of openraft's tasks have released the group.
    gone: mpsc::Receiver<!>,
}

/// How long a group may take to stop.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);

impl Node {
    /// Starts a node without peers.
    ///
    /// # Errors
    /// As for [`Node::connected`].
    pub fn start(store: Store, id: NodeId, settings: Settings) -> Result<Self, Error> {
        Self::connected(store, id, Arc::new(NoTransport), settings)
    }

    /// Starts a node that reaches its peers through `transport`. Pass their requests to
    /// [`Node::serve`].
    ///
    /// The call checks that the store belongs to this node and that no log or vote is behind the
    /// watermark.
    ///
    /// # Errors
    /// [`Error::OtherNode`] if the store belongs to another node, [`Error::LogBehind`] or
    /// [`Error::VoteBehind`] if acknowledged writes are lost and [`Settings::accept_loss`] is not
    /// set, or a storage error.
    pub fn connected(
        store: Store,
        id: NodeId,
        transport: Arc<dyn Transport>,
        settings: Settings,
    ) -> Result<Self, Error> {
        if !store.is_manual() {
            runtime::align_ticks(heartbeat_ms(&settings));
        }
        store.set_waiting(true);
        claim_store(&store, id)?;
        erase::finish_all(&store)?;
        for mark in store.marks() {
            check(&store, &mark, settings.accept_loss)?;
        }
        let client = Arc::new(PeerClient::new(id, store.clone(), transport, settings.snapshots.clone()));
        client.generations.load(&store)?;
        Ok(Self { store, id, client, settings, groups: Arc::default(), monitor: Mutex::default() })
    }

    /// Opens a group. A new group is initialized with this node as its only voter.
    ///
    /// The call does not wait for [`Group::ready`], so that several groups can start in parallel.
    ///
    /// # Errors
    /// [`Error::AlreadyOpen`], or a fatal error if the log is corrupt, the state machine cannot
    /// load, or the store fails.
    #[crate::boxed]
    pub async fn open(&self, group: GroupId, machine: Box<dyn Machine>) -> Result<Group, Error> {
        self.open_as(group, machine, true).await
    }

    /// Opens a group that exists on other nodes. A new replica stays idle until the leader adds
    /// this node.
    ///
    /// # Errors
    /// As for [`Node::open`].
    #[crate::boxed]
    pub async fn join(&self, group: GroupId, machine: Box<dyn Machine>) -> Result<Group, Error> {
        self.open_as(group, machine, false).await
    }

    fn open_as(
        &self,
        group: GroupId,
        machine: Box<dyn Machine>,
        bootstrap: bool,
    ) -> BoxedResult<'_, Group, Error> {
        Box::pin(async move {
            if self.groups.lock().contains_key(&group) {
                return Err(Error::AlreadyOpen { group });
            }
            self.groups.lock().insert(group, Opened(None));
            match self.open_now(group, machine, bootstrap).await {
                Ok(running) => {
                    let opened = running.group.clone();
                    self.groups.lock().insert(group, Opened(Some(running)));
                    self.monitor.lock().get_or_insert_with(|| self.start_monitor());
                    Ok(opened)
                }
                Err(error) => {
                    self.groups.lock().remove(&group);
                    Err(error)
                }
            }
        })
    }

    async fn open_now(
        &self,
        group: GroupId,
        machine: Box<dyn Machine>,
        bootstrap: bool,
    ) -> Result<Running, Error> {
        let store = self.store.clone();
        let finished = blocking(&self.store, move || erase::finish(&store, group)).await;
        finished.map_err(|_| Error::Interrupted { group })??;
        let (alive, gone) = Alive::new();
        let generations = Arc::clone(&self.client.generations);
        let (shared, log) = Shared::open(&self.store, group, &self.settings, alive.clone(), generations)?;
        let state = StateMachine::open(Arc::clone(&shared), machine, self.settings.snapshots.clone(), alive)?;
        let raft = self.raft(&shared, log, state).await?;
        let (sender, queue) = mpsc::channel(self.settings.queue.max(1));
        let group_commit = Arc::new(GroupCommit::default());
        let leader_state = Arc::new(LeaderState::new(self.id));
        let opened = Group(Arc::new(Inner {
            shared: Arc::clone(&shared),
            raft: raft.clone(),
            queue: sender,
            group_commit: Arc::clone(&group_commit),
            snapshots: self.settings.snapshots.clone(),
            client: Arc::clone(&self.client),
            leader_state: Arc::clone(&leader_state),
            read_index: ReadIndexBatcher::default(),
            limits: self.limits(),
        }));
        lead(&opened, bootstrap).await?;
        let clock = Arc::clone(self.clock());
        let proposer =
            Proposer::new(raft.clone(), Arc::clone(&shared), queue, group_commit, clock, &self.settings);
        let control = self.group(GroupId::CONTROL).unwrap_or_else(|| opened.clone());
        let mut tasks = vec![
            crate::spawn(rollback::survey::run(opened.clone(), control, bootstrap)),
            crate::spawn(proposer.run()),
            crate::spawn(resolve::run(opened.clone())),
            crate::spawn(rebuild::run(opened.clone())),
            crate::spawn(compact(raft.clone(), Arc::clone(&shared))),
            crate::spawn(leader_state::track(raft, shared, leader_state)),
        ];
        if group == GroupId::CONTROL {
            tasks.push(crate::spawn(rollback::announce(opened.clone())));
        }
        Ok(Running { group: opened, tasks, gone })
    }

    fn start_monitor(&self) -> JoinHandle<()> {
        let groups = Arc::downgrade(&self.groups);
        let groups = move || Some(open_groups(&*groups.upgrade()?));
        let lease = Duration::from_millis(lease_ms(&self.settings));
        crate::spawn(monitor::run(Arc::clone(&self.client), lease, groups))
    }

    /// Returns the health of this node. The call is cheap, and does not touch the disk.
    #[must_use]
    pub fn health(&self) -> HealthReport {
        self.client.health.report()
    }

    /// Returns the health of `node`, which may be this node. Returns `None` if no report has arrived in
    /// the last seconds, because the node is unreachable or runs version 0.1.0.
    #[must_use]
    pub fn health_of(&self, node: NodeId) -> Option<HealthReport> {
        if node == self.id { Some(self.health()) } else { self.client.health.report_of(node) }
    }

    /// Makes this node unready and unfit for the rest of its run, so that it gives up its leaderships.
    pub fn begin_stop(&self) {
        self.client.health.begin_stop();
    }

    fn limits(&self) -> Limits {
        Limits {
            command_bytes_max: self.settings.max_command_bytes,
            propose_wait: Duration::from_millis(self.settings.propose_wait_ms),
            read_index_timeout: Duration::from_millis(self.settings.read_index_timeout_ms),
        }
    }

    async fn raft(&self, shared: &Arc<Shared>, log: LogStore, state: StateMachine) -> Result<Raft, Error> {
        let group = shared.group;
        let mut config = config(group, &self.settings);
        config.enable_elect = !shared.abstains();
        let config = config.validate().map_err(|cause| Error::Stopped { group, cause: Arc::new(cause) })?;
        let network = Network { client: Arc::clone(&self.client), shared: Arc::clone(shared) };
        Raft::new(self.id.0, Arc::new(config), network, log, state).await.map_err(|fatal| {
            shared.fault.seen().unwrap_or_else(|| Error::Stopped { group, cause: Arc::new(fatal) })
        })
    }

    /// Returns the store that holds all groups of this node.
    #[must_use]
    pub fn store(&self) -> &Store {
        &self.store
    }

    /// Returns this node's clock.
    #[must_use]
    pub fn clock(&self) -> &Arc<Clock> {
        &self.client.clock
    }

    /// Records the time on disk, so that the next start can notice a jump of the clock. A simulation
    /// records nothing, because the record includes the uptime of the real machine.
    ///
    /// # Errors
    /// If the file cannot be written.
    #[crate::boxed]
    pub async fn save_clock(&self) -> std::io::Result<()> {
        if self.store.is_manual() {
            return Ok(());
        }
        let clock = Arc::clone(self.clock());
        let store = self.store.clone();
        blocking(&self.store, move || clock.save(&store)).await.map_err(std::io::Error::other)?
    }

    /// Returns the evidence that this node started from an old copy of its store, until it is rebuilt.
    #[must_use]
    pub fn rollback(&self) -> Option<String> {
        self.client.generations.evidence()
    }

    /// Ends the rebuild after a [rollback](Node::rollback) if all open replicas have regained their
    /// entries. The caller must first open every group in which this node is a voter.
    pub fn end_rebuild(&self) {
        if self.rollback().is_some() && !self.groups().iter().any(|group| group.0.shared.abstains()) {
            self.client.generations.end_rebuild(&self.store);
        }
    }

    /// Handles a request from a peer's [`Transport`] and returns the encoded response. `from` is
    /// the sender as authenticated by the transport.
    #[crate::boxed]
    pub async fn serve(&self, from: NodeId, request: Bytes) -> Bytes {
        let Ok((request, tail)) = wire::read_request(request) else {
            tracing::warn!(%from, "cannot decode request from peer");
            return Bytes::new();
        };
        let group = self.group(GroupId(request.group));
        serve::serve(&self.client, group, from, request, tail).await
    }

    /// Returns a group if it is open on this node.
    #[must_use]
    pub fn group(&self, group: GroupId) -> Option<Group> {
        let groups = self.groups.lock();
        Some(groups.get(&group)?.0.as_ref()?.group.clone())
    }

    /// Returns a write-only handle to a group that need not be open on this node.
    #[must_use]
    pub fn remote(&self, group: GroupId) -> RemoteGroup {
        RemoteGroup::new(Arc::clone(&self.client), group, self.limits())
    }

    /// Fetches a group's status from `node`, which may be this node. Returns `None` if the node
    /// does not respond or has no replica.
    #[crate::boxed]
    pub async fn status_at(&self, node: NodeId, group: GroupId) -> Option<Status> {
        if node == self.id {
            return self.group(group).map(|group| group.status());
        }
        match self.client.call(node, Channel::Urgent, group, wire::Rpc::Status, []).await {
            Ok(wire::Reply::Value(status)) => Some(status),
            _ => None,
        }
    }

    /// Computes the checksum of the replica on `node`, which reads all of its rows. Returns `None`
    /// if the node does not respond or has no replica.
    #[crate::boxed]
    pub async fn checksum_at(&self, node: NodeId, group: GroupId) -> Option<Checksum> {
        if node == self.id {
            return self.group(group)?.checksum().await.ok();
        }
        match self.client.call(node, Channel::Bulk, group, wire::Rpc::Checksum, []).await {
            Ok(wire::Reply::Value(checksum)) => Some(checksum),
            _ => None,
        }
    }

    /// Returns whether `node` confirms that it has no missing blobs.
    #[crate::boxed]
    pub async fn has_all_blobs(&self, node: NodeId) -> bool {
        if node == self.id {
            return self.client.has_all_blobs().await.unwrap_or(false);
        }
        let reply =
            self.client.call(node, Channel::Urgent, GroupId::CONTROL, wire::Rpc::HasAllBlobs, []).await;
        matches!(reply, Ok(wire::Reply::Value(true)))
    }

    /// Sends a reconfiguration request to the presumed `leader` of a group that need not be open on
    /// this node.
    ///
    /// # Errors
    /// As for [`Group::reconfigure`].
    #[crate::boxed]
    pub async fn reconfigure(
        &self,
        leader: NodeId,
        group: GroupId,
        change: Reconfiguration,
    ) -> Result<(), Error> {
        match self.group(group).filter(|_| leader == self.id) {
            Some(here) => here.reconfigure(change).await,
            None => self.client.reconfigure(leader, group, change).await,
        }
    }

    /// Fetches a blob from the first of `peers` that has it, and verifies its hash. Returns `None`
    /// if no peer has it.
    ///
    /// The blob arrives in parts. `came` throttles the transfer: it receives the size of each part
    /// and returns the time at which to continue.
    ///
    /// # Errors
    /// [`Error::Unavailable`] if the blob was not found and a peer did not respond, or
    /// [`Error::Full`] or another storage error if the blob cannot be spooled.
    #[crate::boxed]
    pub async fn fetch(
        &self,
        group: GroupId,
        hash: BlobHash,
        peers: &[NodeId],
        came: &(dyn Fn(u64) -> Instant + Sync),
    ) -> Result<Option<NewBlob>, Error> {
        let mut problem = None;
        for peer in peers.iter().filter(|peer| **peer != self.id) {
            match self.client.fetch(*peer, group, hash, came).await {
                Ok(Some(blob)) => return Ok(Some(blob)),
                Ok(None) => {}
                Err(error) => problem = Some(error),
            }
        }
        problem.map_or(Ok(None), Err)
    }

    /// Fetches as many small blobs among the first 256 of `wanted` as fit into one response, and
    /// verifies their hashes. The result is empty only if the peer has no small blob among them.
    ///
    /// # Errors
    /// [`Error::Unavailable`] if the peer does not respond or rejects the request.
    #[crate::boxed]
    pub async fn fetch_small(&self, from: NodeId, wanted: &[BlobHash]) -> Result<Vec<NewBlob>, Error> {
        self.client.fetch_small(from, GroupId::CONTROL, wanted).await
    }

    /// Returns all groups that are open on this node.
    #[must_use]
    pub fn groups(&self) -> Vec<Group> {
        open_groups(&self.groups)
    }

    /// Returns whether this node has a log for the group, whether or not the group is open.
    ///
    /// # Errors
    /// A fatal error if the store cannot be read or the log is corrupt.
    pub fn has_log(&self, group: GroupId) -> Result<bool, Error> {
        Ok(LogBounds::read(&self.store, group)?.last.is_some())
    }

    /// Stops a group on this node, and then erases its replica if `should_erase` yields true.
    /// Erasing is safe only if the node is no longer a member and cannot become one in the
    /// meantime. Does nothing if the group is not open.
    ///
    /// # Errors
    /// A storage error, or a fatal error if the group had already stopped.
    pub async fn leave(&self, group: GroupId, should_erase: impl Future<Output = bool>) -> Result<(), Error> {
        let Some(Opened(Some(running))) = self.groups.lock().remove(&group) else { return Ok(()) };
        let shared = Arc::clone(&running.group.0.shared);
        shared.left.send_replace(true);
        let (rows, references) = running.group.rows_and_references().await?;
        stop(running).await;
        if !should_erase.await {
            return Ok(());
        }
        erase::erase(&shared, &rows, references.map(|references| references.scope)).await
    }

    /// Applies the rest of the log of a group that is not open, without asking any other member. Entries that
    /// were never committed take effect too, so the group must not be opened again. A command that fails ends
    /// the work, and later entries are left out.
    ///
    /// # Errors
    /// [`Error::AlreadyOpen`], or a fatal error if the log is corrupt or the store fails.
    #[crate::boxed]
    pub async fn apply_whole_log(&self, group: GroupId, machine: Box<dyn Machine>) -> Result<(), Error> {
        if self.groups.lock().contains_key(&group) {
            return Err(Error::AlreadyOpen { group });
        }
        let (alive, _gone) = Alive::new();
        let generations = Arc::clone(&self.client.generations);
        let (shared, _log) = Shared::open(&self.store, group, &self.settings, alive.clone(), generations)?;
        StateMachine::open(shared, machine, self.settings.snapshots.clone(), alive)?.apply_whole_log().await
    }

    /// Deletes the log and the snapshot files of a group that is not open, and never will be again. With
    /// `machine`, its rows are deleted too. This call blocks.
    ///
    /// # Errors
    /// If the store fails, or the log is corrupt.
    pub fn discard(&self, group: GroupId, machine: Option<&dyn Machine>) -> Result<(), Error> {
        let ranges = machine.map(Machine::ranges).unwrap_or_default();
        crate::snapshot::remove_older(&self.settings.snapshots, group, std::path::Path::new(""));
        crate::recovery::replace(&self.store, None, group, &ranges, machine.and_then(Machine::references))
    }

    /// Transfers the leadership of all groups to caught-up voters, and waits at most `within`. Call
    /// this before shutdown to avoid an election timeout.
    #[crate::boxed]
    pub async fn transfer_leadership(&self, within: Duration) {
        let groups = self.groups();
        // Groups that were not transferred in time fall back to an election.
        let _ = tokio::time::timeout(within, join_all(groups.iter().map(Group::hand_over))).await;
    }

    /// Stops all groups, without waiting for space on a full disk. Acknowledged proposals are
    /// durable. The outcome of those in flight is unknown.
    #[crate::boxed]
    pub async fn shutdown(&self) {
        self.store.set_waiting(false);
        let monitor = self.monitor.lock().take();
        if let Some(monitor) = monitor {
            monitor.abort();
            // The task holds the store, which the caller may be about to close.
            let _ = monitor.await;
        }
        let groups = std::mem::take(&mut *self.groups.lock());
        for running in groups.into_values().filter_map(|opened| opened.0) {
            stop(running).await;
        }
    }
}

fn open_groups(groups: &Groups) -> Vec<Group> {
    let groups = groups.lock();
    groups.values().filter_map(|opened| opened.0.as_ref()).map(|running| running.group.clone()).collect()
}

/// Initializes a new group if `bootstrap` is set, and starts an election if this node is the
/// only voter.
pub(crate) async fn lead(group: &Group, bootstrap: bool) -> Result<(), Error> {
    let raft = &group.0.raft;
    let id = group.0.client.id.0;
    let stopped = |fatal: Fatal<Types>| group.stopped(fatal);
    if !raft.is_initialized().await.map_err(stopped)? {
        if !bootstrap || group.0.shared.fence.is_closed() {
            return Ok(());
        }
        let members: BTreeSet<u64> = BTreeSet::from([id]);
        return match raft.initialize(members).await {
            // `NotAllowed` means that the group was initialized in the meantime.
            Ok(()) | Err(RaftError::APIError(InitializeError::NotAllowed(_))) => Ok(()),
            Err(RaftError::APIError(error)) => {
                Err(Error::Stopped { group: group.id(), cause: Arc::new(error) })
            }
            Err(RaftError::Fatal(fatal)) => Err(stopped(fatal)),
        };
    }
    let voters: Vec<u64> = raft.voter_ids().collect();
    // With several voters, the election timeout starts elections.
    if voters == [id] && !group.0.shared.abstains() {
        raft.trigger().elect(false).await.map_err(stopped)
    } else {
        Ok(())
    }
}

fn stop(mut running: Running) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        for task in running.tasks {
            task.abort();
            // The task was either cancelled or had already ended.
            let _ = task.await;
        }
        running.group.0.shared.stopping.send_replace(true);
        let stopped = running.group.0.raft.shutdown().await.is_ok();
        let gone = tokio::time::timeout(STOP_TIMEOUT, running.gone.recv()).await.is_ok();
        if !(stopped && gone) {
            tracing::warn!(group = %running.group.id(), "Raft group did not shut down cleanly");
        }
    })
}

fn heartbeat_ms(settings: &Settings) -> u64 {
    settings.heartbeat_ms.max(50)
}

/// The leader's lease, which is also the longest election timeout.
fn lease_ms(settings: &Settings) -> u64 {
    heartbeat_ms(settings).saturating_mul(11) / 5
}

fn config(group: GroupId, settings: &Settings) -> Config {
    let heartbeat = heartbeat_ms(settings);
    Config {
        cluster_name: group.to_string(),
        // A heartbeat falls due slightly before its aligned tick, so that it does not slip to the
        // next one.
        heartbeat_interval: heartbeat - heartbeat / 5,
        // The leader's lease lasts for the maximum election timeout, and voters wait for the lease
        // plus their election timeout. Two heartbeats may thus be lost. With the defaults, failover
        // takes about two seconds.
        election_timeout_min: heartbeat.saturating_mul(6) / 5,
        election_timeout_max: lease_ms(settings),
        // A sole member needs no timers. `leader_state::track` enables them when there are more
        // members.
        enable_tick: false,
        enable_elect: false,
        enable_pre_vote: Some(true),
        // A restarted leader may have lost entries, so it must not stand for election before `track`
        // allows it.
        enable_leader_restore: Some(false),
        // This crate triggers compaction itself, because openraft does not count bytes.
        snapshot_policy: SnapshotPolicy::Never,
        max_in_snapshot_log_to_keep: settings.keep_entries,
        replication_lag_threshold: settings.keep_entries.max(1),
        // Entries are replicated in parallel with the local fsync.
        broadcast_submitted_on_append: Some(true),
        // A follower reports lost entries only after its survey has made it safe to send them again.
        allow_log_reversion: Some(true),
        ..Config::default()
    }
}

/// Compacts the log whenever enough has been appended.
async fn compact(raft: Raft, shared: Arc<Shared>) {
    loop {
        shared.compaction.due.notified().await;
        // openraft keeps a number of entries whatever their size, which can be gigabytes. The entries
        // since the previous compaction remain for lagging replicas.
        let previous = raft.metrics().borrow_watched().snapshot;
        if shared.compaction.by_size.swap(false, Ordering::Relaxed)
            && let Some(previous) = previous
            && raft.trigger().purge_log(previous.index).await.is_err()
        {
            return;
        }
        if raft.trigger().snapshot().await.is_err() {
            return;
        }
    }
}

/// Records the node's ID in a new store, and rejects a store that belongs to another node.
fn claim_store(store: &Store, id: NodeId) -> Result<(), Error> {
    let Some(row) = store.read(Family::RaftMeta, &keys::NODE)? else {
        let mut batch = Batch::new();
        batch.put(Family::RaftMeta, keys::NODE, codec::encode_node(id.0));
        return Ok(store.apply_batch(batch)?);
    };
    match codec::decode_node(&row) {
        Ok(found) if found == id.0 => Ok(()),
        Ok(found) => Err(Error::OtherNode { found: NodeId(found), given: id }),
        Err(_) => Err(Error::Undecodable { group: GroupId(u32::MAX), index: None }),
    }
}

/// Checks a group's log and vote against its watermark.
fn check(store: &Store, mark: &Mark, accept_loss: bool) -> Result<(), Error> {
    let group = GroupId(mark.group);
    let found = LogBounds::read(store, group)?;
    let vote = found.vote.unwrap_or(NO_VOTE);
    let last = found.last.map_or(0, |id| id.index);
    let voted = (vote.leader_id.term, vote.leader_id.node_id, vote.committed);
    let acknowledged = (mark.term, mark.voted_for, mark.voted_committed);
    let lost = if last < mark.last_index {
        Error::LogBehind { group, found: last, acknowledged: mark.last_index }
    } else if voted < acknowledged {
        Error::VoteBehind { group, found_term: vote.leader_id.term, acknowledged_term: mark.term }
    } else {
        return Ok(());
    };
    if !accept_loss {
        return Err(lost);
    }
    tracing::error!(error = %lost, "continuing despite lost writes because accept_loss is set");
    if voted < acknowledged {
        // Restore the vote, so that no term is used twice.
        let vote = Vote::new(mark.term, mark.voted_for);
        let mut batch = Batch::new();
        batch.put(Family::RaftMeta, keys::meta(group, Meta::Vote), codec::encode_vote(&vote));
        store.apply_batch(batch)?;
    }
    Ok(())
}
