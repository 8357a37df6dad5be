//! Starts, crashes and restarts the nodes of a simulation.

use super::disk::Loss;
use super::history::History;
use super::network::Network;
use super::node::Live;
use super::plan::Plan;
use super::trace::Trace;
use super::violation::Rule;
use crate::error::ChaosError;
use crate::random::Random;
use estafette_raft::NodeId;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The nodes, network and history of a run. Cheap to clone.
#[derive(Clone)]
pub(super) struct Cluster(Arc<Inner>);

struct Inner {
    plan: Plan,
    folder: PathBuf,
    network: Network,
    trace: Trace,
    history: Mutex<History>,
    places: Mutex<BTreeMap<u64, Place>>,
    failed: Mutex<Option<ChaosError>>,
    /// Held while a node is opened.
    opening: tokio::sync::Mutex<()>,
}

/// The state of a node across restarts.
#[derive(Default)]
struct Place {
    /// `None` while it is down.
    live: Option<Arc<Live>>,
    lives: u32,
    /// It could not be started.
    broken: bool,
}

impl Cluster {
    pub(super) fn new(plan: Plan, folder: &Path, trace: Trace) -> Cluster {
        let network = Network::new(Random::new(plan.seed ^ 0x6e65_7477_6f72_6b00));
        Cluster(Arc::new(Inner {
            plan,
            folder: folder.to_owned(),
            network,
            history: Mutex::new(History::new(trace.clone())),
            trace,
            places: Mutex::default(),
            failed: Mutex::new(None),
            opening: tokio::sync::Mutex::new(()),
        }))
    }

    pub(super) fn plan(&self) -> &Plan {
        &self.0.plan
    }

    pub(super) fn network(&self) -> &Network {
        &self.0.network
    }

    pub(super) fn trace(&self) -> &Trace {
        &self.0.trace
    }

    pub(super) fn history(&self) -> parking_lot::MutexGuard<'_, History> {
        self.0.history.lock()
    }

    /// Takes the error that stopped the harness, if any.
    pub(super) fn failure(&self) -> Option<ChaosError> {
        self.0.failed.lock().take()
    }

    /// The node, if it is up.
    pub(super) fn live(&self, id: u64) -> Option<Arc<Live>> {
        self.0.places.lock().get(&id)?.live.clone()
    }

    /// All nodes that are up.
    pub(super) fn all(&self) -> Vec<Arc<Live>> {
        self.0.places.lock().values().filter_map(|place| place.live.clone()).collect()
    }

    /// All nodes that have been added and not retired, up or down.
    pub(super) fn ids(&self) -> Vec<u64> {
        self.0.places.lock().keys().copied().collect()
    }

    /// Starts a new node on an empty data directory.
    pub(super) async fn add(&self, id: u64) {
        self.0.places.lock().entry(id).or_default();
        self.start(id).await;
    }

    /// Crashes a node, which is never started again.
    pub(super) fn retire(&self, id: u64, loss: Loss, random: &mut Random) {
        self.crash(id, loss, random);
        self.0.places.lock().remove(&id);
    }

    /// Retires the nodes that any directory lists as removed. Until this is called they keep running
    /// and reach the others, which is harsher than the mesh, which refuses them.
    pub(super) fn retire_removed(&self) {
        let nodes = self.all();
        for id in self.ids() {
            if nodes.iter().any(|live| live.mail.directory().read().former_node(NodeId(id)).is_some()) {
                self.retire(id, Loss::Process, &mut Random::new(id));
            }
        }
    }

    /// The nodes that are down.
    pub(super) fn down(&self) -> Vec<u64> {
        let places = self.0.places.lock();
        places.iter().filter(|(_, place)| place.live.is_none()).map(|(id, _)| *id).collect()
    }

    fn folder(&self, id: u64, life: u32) -> PathBuf {
        self.0.folder.join(format!("node-{id}-{life}"))
    }

    /// Starts a node on the data directory that its last crash left. Does nothing if it is up.
    pub(super) async fn start(&self, id: u64) {
        // Two tasks may start the same node. The lock ensures that it is opened only once.
        let _one = self.0.opening.lock().await;
        let life = match self.0.places.lock().get(&id) {
            Some(place) if place.live.is_none() && !place.broken => place.lives,
            _ => return,
        };
        let opened = Live::open(&self.0.plan, id, life, &self.folder(id, life), &self.0.network).await;
        match opened {
            Ok(live) => {
                self.0.trace.say(format_args!("node {id} starts, life {life}"));
                if let Err(error) = self.0.plan.disks.lock().watch(&live.folder) {
                    self.0.failed.lock().get_or_insert(error);
                }
                match self.0.places.lock().get_mut(&id) {
                    Some(place) => place.live = Some(Arc::new(live)),
                    // It was retired while it was being opened.
                    None => {
                        self.0.network.leave(id, Loss::Process);
                        live.die();
                    }
                }
            }
            Err(error) => {
                self.history().violation(Rule::NoStart, format!("node {id}: {error}"));
                if let Some(place) = self.0.places.lock().get_mut(&id) {
                    place.broken = true;
                }
            }
        }
    }

    /// Ends the faults of the network and of all nodes, and starts the nodes that are down.
    pub(super) async fn heal(&self) {
        self.0.network.heal();
        self.all().iter().for_each(|live| live.heal());
        for node in self.down() {
            self.start(node).await;
        }
    }

    /// Crashes a node immediately.
    pub(super) fn crash(&self, id: u64, loss: Loss, random: &mut Random) {
        let Some((live, life)) = self.take(id) else { return };
        self.0.trace.say(format_args!("node {id} crashes: {loss:?}"));
        self.0.network.leave(id, loss);
        live.die();
        let mut disks = self.0.plan.disks.lock();
        let crashed = disks.freeze(&live.folder).and_then(|()| {
            // A pending commit has usually been written. Its fsync comes after the freeze, and is ignored.
            let is_written = live.store.has_queued_commits() && !random.one_in(8) && live.store.commit_step();
            disks.accept_content_syncs(&live.folder)?;
            disks.losses.all += u64::from(loss == Loss::Power);
            disks.losses.before_sync += u64::from(loss == Loss::Power && is_written);
            disks.crash(&live.folder, &self.folder(id, life), loss, random)
        });
        drop(disks);
        if let Err(error) = crashed {
            self.0.failed.lock().get_or_insert(error);
        }
        tokio::spawn(async move {
            live.raft.shutdown().await;
        });
    }

    /// Copies the data directory of a running node, like the snapshot of a virtual machine's disk.
    pub(super) fn copy_disk(&self, id: u64) -> Result<PathBuf, String> {
        let live = self.live(id).ok_or("the node is down")?;
        let copy = live.folder.with_extension("copy");
        self.copy(&live.folder, &copy).map(|()| copy)
    }

    /// Crashes a node, and gives it an earlier copy of its data directory for its next start.
    pub(super) fn roll_back(&self, id: u64, copy: &Path) -> Result<(), String> {
        self.crash(id, Loss::Process, &mut Random::new(id));
        self.0.trace.say(format_args!("the disk of node {id} is rolled back"));
        let mut places = self.0.places.lock();
        let place = places.get_mut(&id).ok_or("the node is retired")?;
        place.lives += 1;
        self.copy(copy, &self.folder(id, place.lives))
    }

    fn copy(&self, from: &Path, to: &Path) -> Result<(), String> {
        let copied = self.0.plan.disks.lock().crash(from, to, Loss::Process, &mut Random::new(0));
        copied.map_err(|error| error.to_string())
    }

    /// Marks a node as down. Returns its instance and the number of its next incarnation.
    fn take(&self, id: u64) -> Option<(Arc<Live>, u32)> {
        let mut places = self.0.places.lock();
        let place = places.get_mut(&id)?;
        let live = place.live.take()?;
        place.lives += 1;
        Some((live, place.lives))
    }
}
