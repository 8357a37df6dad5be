//! The lifecycle of a node.
//!
//! Startup order: data folder, store, groups and services, initial contents, listeners, background tasks.
//! Shutdown order: drain the sessions, wait for other nodes that are stopping too, transfer leadership,
//! stop the groups, close the store.

use crate::bootstrap::{self, Demo};
use crate::config::{Config, ConfigError};
use crate::descriptors::{Descriptors, Places};
use crate::listeners::{self, Bound};
use crate::ready::Ready;
use crate::signals::Signals;
use crate::{background, services};
use estafette_api::Services;
use estafette_cluster::{ConnectionCounts, Shutdown, StoreFailure, is_dispensable};
use estafette_peers::{FIRST_NODE, MeshNetwork, NodeIdentity};
use estafette_reactor::{Io, Threads, tls};
use estafette_storage::Store;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// How long a node that stops waits until others lead what it led.
const HAND_OVER: Duration = Duration::from_secs(2);

/// Nodes that stop too are waited for as long as their sessions may take, and so much longer: they may have been told later.
const OTHERS_LATER: Duration = Duration::from_secs(2);

/// For what is to be kept of the last moments: failed logins that were not shared yet.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);

/// What the start is told.
#[derive(Clone, Debug)]
pub(crate) struct StartOptions {
    /// The data folder.
    pub(crate) data: PathBuf,
    /// Accounts of the demonstration domain; `None`: no such domain.
    pub(crate) demo_accounts: Option<usize>,
    /// Where to say that all listeners serve.
    pub(crate) ready_file: Option<PathBuf>,
}

/// Why a node cannot start, or had to stop.
#[derive(Debug, thiserror::Error)]
pub(crate) enum StartError {
    /// A file or folder.
    #[error("{path}: {source}", path = path.display())]
    File {
        /// Which.
        path: PathBuf,
        /// Why not.
        source: std::io::Error,
    },
    /// The settings.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// The store.
    #[error(transparent)]
    Storage(#[from] estafette_storage::Error),
    /// The groups.
    #[error(transparent)]
    Raft(#[from] estafette_raft::Error),
    /// Listeners and certificates.
    #[error(transparent)]
    Reactor(#[from] estafette_reactor::Error),
    /// The node's identity, the mesh or the directory.
    #[error(transparent)]
    Peers(#[from] estafette_peers::Error),
    /// Its part in a cluster.
    #[error(transparent)]
    Cluster(#[from] estafette_cluster::Error),
    /// Signals of the system.
    #[error("signals cannot be awaited: {0}")]
    Signals(std::io::Error),
    /// Threads of the mail filter.
    #[error("the threads of the mail filter cannot be started: {0}")]
    ScanThreads(std::io::Error),
    /// Password hashing.
    #[error(transparent)]
    Hash(#[from] estafette_directory::password::HashError),
    /// The relay's settings.
    #[error(transparent)]
    Outbound(#[from] estafette_outbound::Error),
    /// A name of the demonstration is none.
    #[error(transparent)]
    Username(#[from] estafette_types::UsernameError),
    /// Likewise.
    #[error(transparent)]
    Address(#[from] estafette_types::AddressError),
    /// The directory answered a change with something that does not belong to it.
    #[error("the directory gave an answer that does not fit the question")]
    Answer,
    /// A listener without an address.
    #[error("a listener has no address")]
    NoAddress,
    /// A part of the start was lost.
    #[error("a part of the start ended before its time: {0}")]
    Task(#[from] tokio::task::JoinError),
    /// A storage that refuses to write any more.
    #[error(
        "the node stopped because its disk failed: a write or sync went wrong, and it is not tried again; see the log"
    )]
    DiskFailed,
    /// A storage that has lost what was written to it.
    #[error(
        "the database of this node is damaged ({0}): if other nodes have its data, remove it from the cluster, \
         empty its data folder, and join it anew; else save the folder, and restore a backup"
    )]
    Damaged(Arc<str>),
}

impl StartError {
    /// True if no further start of the program helps, since the data is not whole.
    pub(crate) fn is_damage(&self) -> bool {
        use estafette_raft::Error::{Hole, LogBehind, VoteBehind};
        use estafette_storage::Error::{Behind, Damaged};
        matches!(
            self,
            StartError::Damaged(_)
                | StartError::Peers(estafette_peers::Error::StoreLost(_))
                | StartError::Storage(Damaged { .. } | Behind { .. })
                | StartError::Raft(LogBehind { .. } | VoteBehind { .. } | Hole { .. })
        )
    }
}

/// A running node.
pub(crate) struct Node {
    services: Arc<Services>,
    network: Arc<MeshNetwork>,
    shutdown: Arc<Shutdown>,
    data: PathBuf,
    drain_timeout: Duration,
    bound: Bound,
    stop: watch::Sender<bool>,
    tasks: tokio::task::JoinSet<()>,
    sender: tokio::task::JoinHandle<()>,
}

impl Node {
    /// Starts everything; when it returns, all listeners serve.
    pub(crate) async fn start(config: Config, options: &StartOptions) -> Result<(Node, Ready), StartError> {
        let mut config = config;
        let descriptors = Descriptors::of_system();
        let joined = NodeIdentity::read(&options.data)?.is_some();
        estafette_peers::may_start(&options.data)?;
        let places = |io| descriptors.places(io, config.node.threads(), config.sessions.max, joined);
        let runtime = tokio::runtime::Handle::current();
        let connections = |io| places(io).connections;
        let (threads, choice) =
            config.node.io.wanted().start(config.node.threads(), connections, &runtime)?;
        tracing::info!(io = choice.io.name(), reason = choice.reason, "how sessions move their bytes");
        let places = places(choice.io);
        if config.sessions.max > places.sessions {
            tracing::warn!(
                sessions = places.sessions,
                "sessions.max is lowered to what the limit of open files leaves"
            );
            config.sessions.max = places.sessions;
        }
        let data = &options.data;
        let file = |path: &Path| {
            let path = path.to_owned();
            move |source| StartError::File { path, source }
        };
        make_folder(data).map_err(file(data))?;
        let store = open_store(&config, data, descriptors.store_files).await?;
        let started = Node::start_on(store.clone(), config, (threads, choice.io), places, options).await;
        started.map_err(|error| because_of(&store, error))
    }

    /// The same with the store open.
    async fn start_on(
        store: Store,
        config: Config,
        (threads, io): (Threads, Io),
        places: Places,
        options: &StartOptions,
    ) -> Result<(Node, Ready), StartError> {
        let data = &options.data;
        let network = Arc::new(MeshNetwork::new(data, config.cluster.listen, places.streams)?);
        let services = Arc::new(services::open(&config, data, store, &network).await?);
        let peers = &services.peers;
        // A node that joined gets its contents from the others.
        let made =
            if peers.is_joined() { None } else { bootstrap::first_contents(&services, &config).await? };
        services::open_shards(&services.cluster, &services.mail).await?;
        let demo = match options.demo_accounts {
            Some(accounts) if peers.id() == FIRST_NODE => {
                Some(bootstrap::demo(&services, data, accounts, made.as_ref()).await?)
            }
            _ => None,
        };
        let (files, authority) = certificates(&config, &services.hostname, data)?;
        let certificates = tls::Certificates::load(files)?;
        let (stop, stopping) = watch::channel(false);
        let mut tasks = tokio::task::JoinSet::new();
        let sessions = config.sessions.share(threads, stopping.clone());
        ConnectionCounts::start(Arc::clone(peers), sessions.gate.clone(), &mut tasks);
        let bound = listeners::start(&services, &config, &certificates, sessions, data, &mut tasks)?;
        let sender = background::start(&services, &config, certificates, stopping, &mut tasks)?;
        let shutdown = Shutdown::new(Arc::clone(peers));
        let ready = Ready::new(io, &bound, made.as_ref(), demo.as_ref().map(Demo::described), authority);
        let drain_timeout = Duration::from_secs(config.sessions.drain_timeout_seconds);
        let data = data.clone();
        Ok((Node { services, network, shutdown, data, drain_timeout, bound, stop, tasks, sender }, ready))
    }

    /// Serves until a signal comes, or its store fails and others serve.
    pub(crate) async fn run(mut self, mut signals: Signals) -> Result<(), StartError> {
        let failure = self.until_told(&mut signals).await;
        tracing::info!("stopping: sessions are told and drained");
        self.shutdown.begin();
        let _ = self.stop.send(true);
        self.bound.drained().await;
        let _ = tokio::time::timeout(FLUSH_TIMEOUT, self.services.auth.flush()).await;
        // It bounds its own end.
        let _ = self.sender.await;
        let _ = tokio::time::timeout(FLUSH_TIMEOUT, self.services.antispam.flush()).await;
        self.shutdown.wait_for_others(self.drain_timeout + OTHERS_LATER).await;
        self.tasks.shutdown().await;
        self.services.peers.raft().hand_over(HAND_OVER).await;
        self.network.shutdown().await;
        self.services.peers.raft().shutdown().await;
        match failure {
            Some(StoreFailure::Damaged(reason)) => Err(StartError::Damaged(reason)),
            Some(StoreFailure::Disk) => Err(StartError::DiskFailed),
            None => Ok(()),
        }
    }

    /// Gives the failure when it ends because its store failed.
    async fn until_told(&self, signals: &mut Signals) -> Option<StoreFailure> {
        let mut look = tokio::time::interval(Duration::from_secs(1));
        let (Services { peers, mail, cluster, .. }, mut told) = (&*self.services, None);
        loop {
            tokio::select! {
                () = signals.stop() => return None,
                _ = look.tick() => {
                    if cluster.is_removed() {
                        tracing::error!("this node was removed from the cluster: it ends, and its data folder can be removed");
                        if let Err(error) = estafette_peers::mark_removed(&self.data) {
                            tracing::error!(%error, "that this node was removed cannot be noted in its data folder");
                        }
                        return None;
                    }
                    let failure = StoreFailure::of(mail.store());
                    if let Some(failure) = failure.as_ref().filter(|failure| told.as_ref() != Some(*failure)) {
                        failure.log(peers.id(), peers.is_joined());
                    }
                    if failure.is_some() && is_dispensable(mail).await {
                        tracing::error!("the other nodes go on, and this one ends");
                        return failure;
                    }
                    told = failure;
                }
            }
        }
    }
}

/// A start that failed, and came upon damage, failed because of it.
fn because_of(store: &Store, error: StartError) -> StartError {
    let Some(reason) = store.damage() else { return error };
    tracing::error!(%error, "the node cannot start");
    StartError::Damaged(reason)
}

fn make_folder(path: &Path) -> std::io::Result<()> {
    use std::os::unix::fs::DirBuilderExt;
    std::fs::DirBuilder::new().recursive(true).mode(0o700).create(path)
}

async fn open_store(config: &Config, data: &Path, open_files: i32) -> Result<Store, StartError> {
    let settings = config.storage.database(open_files);
    let folder = data.join("store");
    let opened = tokio::task::spawn_blocking(move || Store::open(&folder, settings)).await;
    opened?.map_err(|error| match error {
        damage @ estafette_storage::Error::Damaged { .. } => StartError::Damaged(damage.to_string().into()),
        error => error.into(),
    })
}

/// The certificates to load, and the authority that clients may trust when they are our own.
fn certificates(
    config: &Config,
    hostname: &str,
    data: &Path,
) -> Result<(Vec<tls::CertificateFiles>, Option<PathBuf>), StartError> {
    if config.tls.certificates.is_empty() {
        let mut names = vec![hostname.to_owned()];
        names.extend(["localhost", "127.0.0.1", "::1"].map(str::to_owned));
        names.extend(config.listen.addresses().iter().map(ToString::to_string));
        let mut known = std::collections::HashSet::new();
        names.retain(|name| known.insert(name.clone()));
        let (files, authority) = tls::self_signed(&data.join("tls"), &names)?;
        return Ok((vec![files], Some(authority)));
    }
    let files = config.tls.certificates.iter().map(|certificate| tls::CertificateFiles {
        chain: certificate.chain.clone(),
        key: certificate.key.clone(),
        names: certificate.names.clone(),
    });
    Ok((files.collect(), None))
}
