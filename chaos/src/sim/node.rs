//! One incarnation of a node, from start to crash: the real store, Raft groups, mail store and
//! controllers, wired as in the server.

use super::committer::{Committer, DiskSpeed};
use super::disk::Loss;
use super::network::{Endpoint, Network};
use super::plan::Plan;
use crate::random::Random;
use bytes::Bytes;
use estafette_controller::ClusterController;
use estafette_directory::DirectoryMachine;
use estafette_mailstore::{MailStore, QueueClient};
use estafette_node::job::Jobs;
use estafette_node::{FIRST_NODE, Peers};
use estafette_raft::{
    Context, Error, Group, GroupClient, GroupId, Machine, MachineError, Node, NodeId, Timeouts,
};
use estafette_storage::{BlobHash, CommitMode, Family, Read, Store, Transaction};
use estafette_types::ShardId;
use parking_lot::Mutex;
use std::future::Future;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// The clients' response timeout.
const PATIENCE: Duration = Duration::from_secs(8);
/// The grace period of unreferenced blobs.
const COLLECT_AFTER: Duration = Duration::from_secs(3);
/// The rate limits of blob repair and of the scrub, in bytes per second.
const REPAIR_RATE: u64 = 1 << 20;
const SCRUB_RATE: u64 = 16 << 10;

/// One running incarnation of a node.
pub(super) struct Live {
    pub(super) id: u64,
    pub(super) life: u32,
    pub(super) folder: PathBuf,
    pub(super) store: Store,
    pub(super) raft: Arc<Node>,
    pub(super) mail: Arc<MailStore>,
    pub(super) queue: QueueClient,
    /// The background jobs of the services.
    jobs: Mutex<Jobs>,
    dead: watch::Sender<bool>,
    running: watch::Sender<bool>,
    disk_speed: watch::Sender<DiskSpeed>,
}

impl Live {
    /// Opens the data directory. Does not wait until groups have leaders.
    pub(super) async fn open(
        plan: &Plan,
        id: u64,
        life: u32,
        folder: &Path,
        network: &Network,
    ) -> Result<Live, String> {
        let says = |error: &dyn std::fmt::Display| error.to_string();
        let store = Store::open(&folder.join("store"), store_settings()).map_err(|e| says(&e))?;
        let (dead, is_dead) = watch::channel(false);
        let (running, is_running) = watch::channel(true);
        let endpoint = Arc::new(Endpoint {
            is_joined: plan.nodes > 1,
            nodes: Mutex::default(),
            handlers: Arc::default(),
            network: network.clone(),
            id,
            running: is_running.clone(),
            dead: is_dead,
        });
        // Commits are manual, so a task must drive the committer from here on.
        let disk_speed = watch::Sender::new(DiskSpeed::Usual);
        let committer = Committer {
            store: store.clone(),
            random: Random::new(plan.seed ^ (id << 32) ^ u64::from(life)),
            usual_us_max: plan.sync_us_max,
            speed: disk_speed.subscribe(),
            running: is_running,
            disks: Arc::clone(&plan.disks),
        };
        let turning = tokio::spawn(committer.run());
        let (mail, jobs) = match start_services(plan, life, folder, store.clone(), endpoint).await {
            Ok(started) => started,
            Err(error) => {
                network.leave(id, Loss::Process);
                turning.abort();
                return Err(error.to_string());
            }
        };
        let raft = Arc::clone(mail.peers().raft());
        let queue = QueueClient::new(mail.shards().clone());
        let folder = folder.to_owned();
        let jobs = Mutex::new(jobs);
        Ok(Live { id, life, folder, store, raft, mail, queue, jobs, dead, running, disk_speed })
    }

    pub(super) fn peers(&self) -> &Peers {
        self.mail.peers()
    }

    /// All shards that this node's directory lists.
    pub(super) fn shard_ids(&self) -> Vec<ShardId> {
        self.mail.directory().read().shards().to_vec()
    }

    /// Returns the node ID and the incarnation number.
    pub(super) fn name(&self) -> (u64, u32) {
        (self.id, self.life)
    }

    /// Waits for the node's answer; `None` if it crashed, or took too long.
    pub(super) async fn ask<T>(&self, question: impl Future<Output = T>) -> Option<T> {
        let mut dead = self.dead.subscribe();
        let mut running = self.running.subscribe();
        let answered = async {
            running.wait_for(|running| *running).await.ok()?;
            let answer = question.await;
            // A paused node does not respond.
            running.wait_for(|running| *running).await.ok()?;
            Some(answer)
        };
        tokio::select! {
            biased;
            _ = dead.wait_for(|dead| *dead) => None,
            answer = tokio::time::timeout(PATIENCE, answered) => answer.ok().flatten(),
        }
    }

    /// Pauses or resumes the node.
    pub(super) fn set_running(&self, running: bool) {
        self.running.send_replace(running);
    }

    /// Sets how long the syncs of the node take, including one that is in progress.
    pub(super) fn set_disk_speed(&self, speed: DiskSpeed) {
        self.disk_speed.send_if_modified(|current| std::mem::replace(current, speed) != speed);
    }

    /// Moves the wall clock of this incarnation away from those of the other nodes.
    pub(super) fn set_clock_offset_ms(&self, offset_ms: i64) {
        self.raft.clock().set_simulated_offset_ms(offset_ms);
    }

    /// Ends the pause, and the faults of the disk and of the clock.
    pub(super) fn heal(&self) {
        self.set_running(true);
        self.set_disk_speed(DiskSpeed::Usual);
        self.set_clock_offset_ms(0);
    }

    /// Marks the node as crashed, so that it no longer communicates.
    pub(super) fn die(&self) {
        self.dead.send_replace(true);
        self.jobs.lock().abort_all();
        // Resume the remaining tasks so that they can finish.
        self.running.send_replace(true);
        self.set_disk_speed(DiskSpeed::Usual);
    }

    /// All groups of the node.
    pub(super) fn groups(&self) -> Vec<Group> {
        self.raft.groups()
    }
}

pub(super) fn group_of(shard: ShardId) -> GroupId {
    GroupId::shard(shard.0)
}

fn store_settings() -> estafette_storage::Settings {
    estafette_storage::Settings {
        cache_bytes: 1 << 20,
        // Small enough for files to be completed and removed within a run.
        content_file_bytes: 64 << 10,
        min_free_bytes: 0,
        gc_grace: COLLECT_AFTER,
        background_jobs: 1,
        commit_mode: CommitMode::Manual,
        ..estafette_storage::Settings::default()
    }
}

/// Opens the groups and starts the controllers.
async fn start_services(
    plan: &Plan,
    life: u32,
    folder: &Path,
    store: Store,
    endpoint: Arc<Endpoint>,
) -> Result<(Arc<MailStore>, Jobs), estafette_controller::Error> {
    let id = NodeId(endpoint.id);
    let settings = plan.raft_settings(&folder.join("snapshots"));
    let settings =
        estafette_raft::Settings { failing_markers: super::containment::markers(plan, id.0), ..settings };
    let raft = Arc::new(Node::connected(store.clone(), id, Arc::clone(&endpoint) as _, settings)?);
    endpoint.network.join(&endpoint, &raft);
    let bootstrap = id == FIRST_NODE && life == 0;
    let machine = DirectoryMachine::new();
    let directory = machine.view();
    let control = open_group(&raft, GroupId::CONTROL, Box::new(machine), bootstrap).await?;
    open_group(&raft, GroupId::SHARED_STATE, Box::new(EmptyMachine), bootstrap).await?;
    let timeouts = Timeouts::default();
    let network = endpoint.network.clone();
    let settings = estafette_node::Settings {
        // A wildcard is never published, which suits a node that has no address.
        advertise: network.address(id.0).unwrap_or_else(|| "*:7400".to_owned()),
        peers: network.configured().iter().map(|(node, address)| format!("{}={address}", node.0)).collect(),
        ..estafette_node::Settings::default()
    };
    let peers = Peers::new(&settings, endpoint, raft, GroupClient::new(control, timeouts), directory);
    peers.sync_nodes();
    let settings = estafette_mailstore::Settings::default();
    let mail = MailStore::new(&settings, store, Arc::clone(&peers), timeouts, None, None);
    let settings = estafette_controller::Settings {
        shards_per_node: plan.shards_per_node,
        repair_bytes_per_second: REPAIR_RATE,
        scrub_bytes_per_second: SCRUB_RATE,
        scrub_period: Duration::ZERO,
        stop_delay: Duration::ZERO,
    };
    let controller = ClusterController::new(settings, Arc::clone(&mail));
    controller.open_shards().await?;
    let mut jobs = mail.job_runner();
    peers.start(&mut jobs);
    controller.start(&mut jobs);
    Ok((mail, jobs))
}

async fn open_group(
    raft: &Node,
    group: GroupId,
    machine: Box<dyn Machine>,
    bootstrap: bool,
) -> Result<Group, Error> {
    if bootstrap { raft.open(group, machine).await } else { raft.join(group, machine).await }
}

/// Stands in for the shared anti-abuse state. Nothing is proposed to its group, but the reconciler
/// manages the members and removes a node only after it has left that group too.
struct EmptyMachine;

impl Machine for EmptyMachine {
    fn apply(
        &mut self,
        _: &Context,
        _: &[u8],
        _: &[BlobHash],
        _: &mut Transaction,
    ) -> Result<Bytes, MachineError> {
        Ok(Bytes::new())
    }

    fn ranges(&self) -> Vec<(Family, Range<Vec<u8>>)> {
        Vec::new()
    }

    fn load(&mut self, _: &dyn Read) -> Result<(), MachineError> {
        Ok(())
    }
}
