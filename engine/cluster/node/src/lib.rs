//! A node's view of its cluster: identity, transport, quorum state and the replicated directory.
//!
//! [`Peers`] is the handle that services use to change the directory, to read it linearizably and to
//! call other nodes ([`PeerCall`]). It runs no placement or repair; the controller does that.
//!
//! A standalone node is a cluster of one. It has the id [`FIRST_NODE`] and no peers.
//!
//! ```no_run
//! # async fn example(peers: &estafette_node::Peers) -> Result<(), estafette_raft::Error> {
//! // After the barrier, the local directory has every change that any node has acknowledged.
//! peers.directory_barrier().await?;
//! let nodes = peers.directory().read().nodes().count();
//! # Ok(())
//! # }
//! ```
#![forbid(unsafe_code)]

mod addresses;
pub mod admission;
mod call;
mod clock;
mod declared_metrics;
mod dispatch;
mod error;
mod format;
mod identity;
pub mod job;
mod network;
mod old_server;
mod quorum;
mod readiness;
mod sealing;
mod settings;
mod stop;
mod streams;
mod transport;

pub use call::{AsJson, CallError, PeerCall, PeerStream, StreamHead, StreamTask};
pub use declared_metrics::METRICS;
pub use error::Error;
pub use estafette_raft::{Channel, NodeId};
pub use identity::{
    CERTIFICATE_LIFE, NodeIdentity, begin_recovery, end_recovery, is_recovering, mark_removed, may_start,
    resume_membership, was_removed,
};
pub use network::{Handlers, JoinHandler, Network, RAFT_PREFIX};
pub use old_server::OldServerLease;
pub use sealing::{KeyError, Sealing, bind_store, write_private};
pub use settings::Settings;
pub use stop::{RequestGuard, Stop};
pub use transport::MeshNetwork;

use admission::{ChangeLimits, Claimant};
use bytes::Bytes;
use estafette_boxed::boxed;
use estafette_directory::{Actor, Change, Command, Origin, Reply, View};
use estafette_raft::{GroupClient, GroupId, Node as RaftNode, Proposal, Retry, Standing, Status};
use estafette_types::{AccountId, Current, ShardId};
use job::{Done, Job, Jobs};
use parking_lot::{Mutex, RwLock};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;
use tokio::time::Instant;

/// The id of a standalone node, and of the node that initializes a cluster.
pub const FIRST_NODE: NodeId = NodeId(1);

/// Asks a node to catch up with the committed directory.
const CATCH_UP: PeerCall<(), ()> =
    PeerCall::new("directory-barrier", Channel::Entries, Duration::from_secs(5));
/// How long a directory change waits for each other node to apply it.
const CATCH_UP_TIMEOUT: Duration = Duration::from_millis(250);

/// The interval at which the directory frees decoded records.
const TRIM_INTERVAL: Duration = Duration::from_secs(1);

/// The handle to the cluster, shared by all services of a node.
pub struct Peers {
    network: Arc<dyn Network>,
    raft: Arc<RaftNode>,
    control: GroupClient,
    directory: View,
    addresses: Mutex<addresses::Addresses>,
    /// The start of the last read barrier that confirmed the directory.
    confirmed_at: Mutex<Option<Instant>>,
    quorum_lost: AtomicBool,
    /// The groups that lack a quorum, each with the time when that was first seen.
    without_quorum: RwLock<BTreeMap<GroupId, Instant>>,
    /// The setting `cluster.read_only_without_quorum`.
    stale_reads_for: Current<Duration>,
    /// The result of [`Settings::names_mesh_address`].
    names_mesh_address: bool,
    /// See [`Peers::withhold_service`].
    withheld: RwLock<Option<&'static str>>,
    /// The highest cluster format that this node offers.
    format: u32,
    /// Round-robin counter for [`Peers::replicas_of`].
    next_replica: AtomicUsize,
    jobs: job::Registry,
    changes: ChangeLimits,
    leases: Arc<old_server::Leases>,
    stop: Stop,
}

impl Peers {
    /// Creates the handle. `directory` is the view of the state machine that runs in `control`.
    pub fn new(
        settings: &Settings,
        network: Arc<dyn Network>,
        raft: Arc<RaftNode>,
        control: GroupClient,
        directory: View,
    ) -> Arc<Peers> {
        let peers = Arc::new(Peers {
            network,
            raft,
            control,
            directory,
            addresses: Mutex::new(addresses::Addresses::configured(settings)),
            confirmed_at: Mutex::default(),
            quorum_lost: AtomicBool::new(false),
            without_quorum: RwLock::default(),
            stale_reads_for: Current::new(settings.read_only_without_quorum.get()),
            names_mesh_address: settings.names_mesh_address(),
            withheld: RwLock::default(),
            format: format::offered(settings.max_format),
            next_replica: AtomicUsize::new(0),
            jobs: job::Registry::default(),
            changes: ChangeLimits::new(),
            leases: Arc::default(),
            stop: Stop::default(),
        });
        format::follow(&peers);
        addresses::serve(&peers);
        old_server::serve(&peers);
        readiness::serve(&peers);
        stop::serve(&peers);
        // The caller does not wait for a node that cannot catch up.
        peers.serve(CATCH_UP, &peers, |peers, _, ()| async move { drop(peers.directory_barrier().await) });
        peers.serve(format::FORMAT, &peers, |peers, _, ()| async move { peers.format });
        peers
    }

    /// Applies those of new settings that can change while the node runs.
    pub fn reload(&self, settings: &Settings) {
        self.stale_reads_for.set(settings.read_only_without_quorum.get());
    }

    /// Starts the jobs that announce this node and watch its quorum and its directory.
    pub fn start(self: &Arc<Self>, jobs: &mut Jobs) {
        addresses::start(self, jobs);
        clock::start(self, jobs);
        old_server::start(self, jobs);
        readiness::start(self, jobs);
        jobs.add(Job::every("directory-trim", TRIM_INTERVAL), &self.directory, |directory| async move {
            directory.trim();
            Ok(Done)
        });
        quorum::start(self, jobs);
        streams::start(self, jobs);
    }

    /// The status of this node's background jobs.
    pub fn jobs(&self) -> &job::Registry {
        &self.jobs
    }

    /// This node.
    pub fn id(&self) -> NodeId {
        self.network.local_node().unwrap_or(FIRST_NODE)
    }

    /// Whether this node belongs to a cluster.
    pub fn is_joined(&self) -> bool {
        self.network.local_node().is_some()
    }

    /// The transport to the other nodes.
    pub fn network(&self) -> &dyn Network {
        &*self.network
    }

    /// The Raft groups of this node.
    pub fn raft(&self) -> &Arc<RaftNode> {
        &self.raft
    }

    /// The time on which the destruction of data may rely, in milliseconds since the Unix epoch.
    /// `None` means that the time is in doubt, and that such work must be postponed (decision 149).
    pub fn confirmed_time_ms(&self) -> Option<u64> {
        self.raft.clock().confirmed_ms()
    }

    /// The time with which this node would stamp an entry, in milliseconds since the Unix epoch. While
    /// its clock is wrong, this is the time of the other nodes. The destruction of data must not rely
    /// on it (decision 149).
    pub fn estimated_time_ms(&self) -> u64 {
        self.raft.clock().estimated_ms()
    }

    /// The control group, which replicates the directory.
    pub fn control(&self) -> &GroupClient {
        &self.control
    }

    /// The local replica of the directory. It may lag; see [`Peers::directory_barrier`].
    pub fn directory(&self) -> &View {
        &self.directory
    }

    /// The claimant of work in an account. The caller must not hold the directory's lock.
    pub fn claimant(&self, account: AccountId) -> Claimant {
        Claimant::account(&self.directory.read(), account)
    }

    /// Whether `node` is this node or is connected to it.
    pub fn reaches(&self, node: NodeId) -> bool {
        node == self.id() || self.network.is_connected(node)
    }

    /// This node and all others that the directory lists, connected or not, in ascending order.
    pub fn members(&self) -> Vec<NodeId> {
        let mut members = BTreeSet::from([self.id()]);
        members.extend(self.directory.read().nodes().map(|node| node.id));
        members.into_iter().collect()
    }

    /// The other nodes that are connected.
    pub fn connected(&self) -> Vec<NodeId> {
        self.network.nodes().into_iter().filter(|node| self.reaches(*node)).collect()
    }

    /// The other connected nodes that hold `shard`, rotated on each call to spread the load. Those that
    /// are ill come last.
    pub fn replicas_of(&self, shard: ShardId) -> Vec<NodeId> {
        let mut placed = self.directory.read().placement(shard);
        let turn = self.next_replica.fetch_add(1, Ordering::Relaxed).checked_rem(placed.len());
        placed.rotate_left(turn.unwrap_or(0));
        placed.retain(|node| *node != self.id() && self.reaches(*node));
        placed.sort_by_cached_key(|node| self.is_ill(*node));
        placed
    }

    /// Whether another node says that it is not ready or unfit, or answers none of this node's probes.
    pub fn is_ill(&self, node: NodeId) -> bool {
        // A node that is cut off from a majority has no obstacle while it reaches the leaders that it knows.
        let says_so = self
            .raft
            .health_of(node)
            .is_some_and(|report| report.obstacle.is_some() || report.standing == Standing::Unfit);
        says_so || self.raft.health().cannot_call.contains(&node)
    }

    /// Like [`Peers::replicas_of`], with the healthy nodes of this node's zone first.
    pub fn nearest_replicas_of(&self, shard: ShardId) -> Vec<NodeId> {
        let mut replicas = self.replicas_of(shard);
        let own = self.id();
        let directory = self.directory.read();
        let zone = |id| directory.node(id).map(|node| &node.zone);
        replicas.sort_by_cached_key(|node| (self.is_ill(*node), zone(*node) != zone(own)));
        replicas
    }

    /// Stretches the interval of a job that runs on each node and causes work on all others. The cost of
    /// such a job would otherwise grow with the square of the cluster's size (decision 137).
    ///
    /// Each node beyond the third adds one `interval`, up to 30 in all.
    pub fn paced(&self, interval: Duration) -> Duration {
        const INTERVALS_MAX: u32 = 30;
        let nodes = u32::try_from(self.directory.read().nodes().count()).unwrap_or(u32::MAX);
        interval.saturating_mul(nodes.saturating_sub(2).clamp(1, INTERVALS_MAX))
    }

    /// Validates, commits and applies a change of the directory. A change by a person also waits
    /// briefly for the connected nodes, so that the person sees it on any of them.
    ///
    /// # Errors
    /// [`Error::Refused`] if the change is invalid or not permitted. [`Error::Raft`] if it was not
    /// committed, or its outcome is unknown. [`Error::TooManyChanges`] if an owner is over the rate limit.
    #[crate::boxed]
    pub async fn change(&self, actor: Actor, origin: Origin, change: Change) -> Result<Reply, Error> {
        let by_person = actor != Actor::System;
        let command = Command { actor, origin, change };
        let bytes = self.directory.read().weigh(&command)?;
        self.changes.admit(&self.directory, &command, bytes).await?;
        let proposal = Proposal { command: Bytes::from(command.encode()), blobs: Vec::new() };
        // A retry of a committed change would be rejected as a conflict, which would mislead its author.
        let response = self.control.propose(proposal, Retry::NotIdempotent).await?;
        let reply = Reply::decode_applied(&response)??;
        if by_person {
            let _ = tokio::time::timeout(CATCH_UP_TIMEOUT, self.propagate_directory()).await;
        }
        Ok(reply)
    }

    /// [`Peers::change`] on behalf of the server itself.
    ///
    /// # Errors
    /// As [`Peers::change`].
    #[crate::boxed]
    pub async fn system_change(&self, change: Change) -> Result<Reply, Error> {
        self.change(Actor::System, Origin::Internal, change).await
    }

    /// Waits until the local directory has every change that was committed before the call.
    ///
    /// # Errors
    /// [`estafette_raft::Error::Unavailable`] if there is no quorum or no leader in time.
    #[crate::boxed]
    pub async fn directory_barrier(&self) -> Result<(), estafette_raft::Error> {
        self.require_quorum()?;
        self.control.read_barrier().await
    }

    /// Waits, for some seconds at most, until the connected nodes have applied every committed change of
    /// the directory.
    #[crate::boxed]
    pub async fn propagate_directory(&self) {
        self.call_all(CATCH_UP, self.connected(), &()).await;
    }

    /// The status of a group as its leader reports it; `None` if no leader can be found.
    #[crate::boxed]
    pub async fn leader_status(&self, group: GroupId) -> Option<Status> {
        if let Some(local) = self.raft.group(group)
            && let Ok(status) = local.leader_status().await
        {
            return Some(status);
        }
        for node in self.candidates(group).into_iter().filter(|node| self.reaches(*node)) {
            let Some(status) = self.raft.status_at(node, group).await else { continue };
            if status.is_leader {
                return Some(status);
            }
            let Some(leader) = status.leader.filter(|leader| *leader != node) else { continue };
            if let Some(status) = self.raft.status_at(leader, group).await.filter(|status| status.is_leader) {
                return Some(status);
            }
        }
        None
    }

    /// The present Raft group of a shard. The caller must not hold the directory's lock.
    pub fn shard_group(&self, shard: ShardId) -> GroupId {
        self.directory.read().shard_group(shard)
    }

    /// All nodes, beginning with those on which the directory places `group`.
    fn candidates(&self, group: GroupId) -> Vec<NodeId> {
        let directory = self.directory.read();
        let shard = group.shard_number().map(ShardId);
        let mut nodes = shard.map(|shard| directory.placement(shard)).unwrap_or_default();
        let others: Vec<NodeId> =
            directory.nodes().map(|node| node.id).filter(|node| !nodes.contains(node)).collect();
        nodes.extend(others);
        nodes
    }
}
