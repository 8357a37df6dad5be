//! Rotates the data key while the cluster runs (decision 161).
//!
//! Invariants:
//! - A version becomes active only after every node has stored it under its own sealing key.
//! - A version travels only over the mesh. Nothing that an earlier version opens contains it.
//! - The secrets of the directory are resealed by a job, so an interrupted rotation is completed.

use crate::Error;
use estafette_directory::{Actor, Change, DataKey, DataKeyChange, KeyId, Origin, StoreRows, resealed_rows};
use estafette_node::job::{Done, Due, Job, JobResult, Jobs, NotDue};
use estafette_node::{Channel, PeerCall, Peers, Sealing};
use estafette_record::format::FORMAT_V0_2;
use parking_lot::Mutex;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

const CALL_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// The interval between searches for secrets that were sealed just before a rotation.
const RESEAL_INTERVAL: Duration = Duration::from_secs(24 * 3600);

/// Makes a node store the versions that it lacks. The response is its failure.
const STORE: PeerCall<DataKey, Option<String>> =
    PeerCall::new("data-key-store", Channel::Entries, CALL_TIMEOUT);
/// Asks a node for the key, if it has a certain version.
const FETCH: PeerCall<KeyId, Option<DataKey>> =
    PeerCall::new("data-key-fetch", Channel::Entries, CALL_TIMEOUT);

/// Keeps this node's versions of the data key, and makes new ones.
pub struct KeyRotation {
    peers: Arc<Peers>,
    sealing: Sealing,
    data: PathBuf,
    /// Held while the file of the key is replaced.
    writing: Mutex<()>,
}

impl KeyRotation {
    /// Creates the service for the node in the data directory `data`.
    pub fn new(peers: &Arc<Peers>, sealing: &Sealing, data: &Path) -> Arc<KeyRotation> {
        let rotation = Arc::new(KeyRotation {
            peers: Arc::clone(peers),
            sealing: sealing.clone(),
            data: data.to_owned(),
            writing: Mutex::default(),
        });
        peers.serve_blocking(STORE, &rotation, |rotation, key| {
            let error = rotation.store(&key).err()?;
            Some(format!("node {}: {error}", rotation.peers.id()))
        });
        peers.serve(FETCH, &rotation, |rotation, _, id| async move {
            let key = rotation.peers.directory().data_key();
            (key.active_id() == id).then(|| key.clone())
        });
        rotation
    }

    /// Starts the jobs that fetch a missing version, and that reseal the directory.
    pub fn start(self: &Arc<Self>, jobs: &mut Jobs) {
        jobs.add(Job::every("data-key-fetch", POLL_INTERVAL).at_once(), self, KeyRotation::fetch_missing);
        let job = Job::every("data-key-reseal", POLL_INTERVAL).on_control_leader();
        jobs.add_with_state(job, self, |rotation, due| Box::pin(rotation.reseal_if_due(due)));
    }

    /// Makes a new version, activates it, and reseals the secrets of the directory. Returns the identifier of
    /// the version.
    ///
    /// # Errors
    /// [`Error::KeyRotation`] if a node does not store the version, after which nothing has changed;
    /// [`Error::Peers`] if the directory fails.
    #[crate::boxed]
    pub async fn rotate(&self, actor: Actor, origin: Origin) -> Result<KeyId, Error> {
        let peers = &self.peers;
        peers.directory_barrier().await?;
        let key = peers.directory().data_key();
        let refuse = |reason: String| Err(Error::KeyRotation(reason));
        if peers.directory().read().format() < FORMAT_V0_2 {
            return refuse("upgrade all nodes first".to_owned());
        }
        if key.version_count() >= DataKey::VERSIONS_MAX {
            return refuse(format!("it has reached its limit of {} versions", DataKey::VERSIONS_MAX));
        }
        let unreachable = |node| format!("node {node} does not respond; bring it back, or remove it");
        if let Some(node) = peers.members().into_iter().find(|node| !peers.reaches(*node)) {
            return refuse(unreachable(node));
        }
        let (wider, id) = key.with_new_version().map_err(estafette_node::Error::from)?;
        let (failures, silent) = peers.call_all(STORE, peers.members(), &wider).await;
        if let Some(reason) = failures.into_iter().flatten().chain(silent.into_iter().map(unreachable)).next()
        {
            return refuse(reason);
        }
        peers.change(actor, origin, Change::DataKey(DataKeyChange::Activate(id))).await?;
        peers.propagate_directory().await;
        self.reseal().await?;
        Ok(id)
    }

    /// This call blocks.
    fn store(&self, offered: &DataKey) -> Result<(), estafette_node::Error> {
        let _alone = self.writing.lock();
        let key = self.peers.directory().data_key();
        let union = key.union(offered)?;
        // No secret may be sealed with a version that a crash could lose.
        self.sealing.install(&self.data, &union)?;
        key.learn(&union);
        self.peers.directory().activate_key_version();
        Ok(())
    }

    /// A node lacks the active version if it has joined during the rotation, or has started from an old copy.
    async fn fetch_missing(self: Arc<Self>) -> JobResult {
        let directory = self.peers.directory();
        let wanted = directory.read().active_key_version();
        let Some(id) = wanted.filter(|_| !directory.activate_key_version()) else { return Ok(Done) };
        let key = self.peers.call_any(FETCH, self.peers.connected(), &id).await;
        let key = key.ok_or("no reachable node has the active version of the data key")?;
        tokio::task::spawn_blocking(move || self.store(&key)).await??;
        Ok(Done)
    }

    async fn reseal_if_due(self: Arc<Self>, due: &mut Due<Option<KeyId>>) -> JobResult {
        let active = self.peers.directory().read().active_key_version();
        if active.is_none() {
            return Ok(Done);
        }
        if !due.begin(active, RESEAL_INTERVAL) {
            return Ok(NotDue);
        }
        self.reseal().await.inspect_err(|_| *due = Due::default())?;
        Ok(Done)
    }

    async fn reseal(&self) -> Result<(), Error> {
        self.peers.directory_barrier().await?;
        if !self.peers.directory().activate_key_version() {
            return Err(Error::KeyRotation("this node lacks the active version".to_owned()));
        }
        let mut rows = Vec::new();
        loop {
            let view = self.peers.raft().store().view();
            let key = self.peers.directory().data_key().clone();
            let found =
                tokio::task::spawn_blocking(move || resealed_rows(&StoreRows(&view), &key, &rows)).await;
            let found = found.map_err(|_| estafette_node::Error::Cancelled)?;
            rows = found.map_err(|error| Error::KeyRotation(error.to_string()))?;
            if rows.is_empty() {
                return Ok(());
            }
            self.peers.system_change(Change::DataKey(DataKeyChange::Reseal(rows.clone()))).await?;
        }
    }
}
