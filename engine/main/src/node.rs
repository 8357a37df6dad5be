//! The lifecycle of a node.
//!
//! Startup order: data directory, store, groups and services, initial contents, listeners, background jobs.
//! Shutdown order: become unready, transfer leadership and wait for the load balancer, close the mail
//! listeners, drain sessions and HTTP requests, wait for other nodes that are stopping too, close the HTTP
//! listeners, stop the groups, close the store (decision 150).

use crate::bootstrap;
use crate::config::{Config, ConfigError};
use crate::listeners::{self, Bound, Protocols};
use crate::logging::LogHandle;
use crate::ready::Ready;
use crate::reload::{Reloader, Source};
use crate::services::Services;
use crate::signals::Signals;
use crate::{background, services};
use estafette_controller::{ConnectionCounts, Shutdown, StoreFailure, is_dispensable};
use estafette_directory::Sealed;
use estafette_node::job::Jobs;
use estafette_node::{FIRST_NODE, MeshNetwork, NodeIdentity};
use estafette_outbound::Sender;
use estafette_reactor::{Descriptors, Io, SessionLimits, Threads, tls};
use estafette_storage::Store;
use std::mem::ManuallyDrop;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::signal::unix::SignalKind;
use tokio::sync::watch;
use tokio::time::Instant;

/// The timeout for transferring Raft leadership at shutdown.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(2);

/// How much longer than the drain timeout a node waits for other stopping nodes, which may have
/// received their signal later.
const SHUTDOWN_SKEW: Duration = Duration::from_secs(2);

/// The timeout for replicating pending login failures, filter events or report counts at shutdown.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);

/// The command-line options that affect startup.
#[derive(Clone)]
pub(crate) struct StartOptions {
    /// The settings file, and the options that override it.
    pub(crate) source: Source,
    /// Changes the filter of the log.
    pub(crate) log: LogHandle,
    /// The data directory.
    pub(crate) data: PathBuf,
    /// The number of demo accounts, or `None` for no demo domain.
    pub(crate) demo_accounts: Option<usize>,
    /// The file to write once all listeners accept connections.
    pub(crate) ready_file: Option<PathBuf>,
}

/// The reason why a node cannot start, or had to stop.
#[derive(Debug, thiserror::Error)]
pub(crate) enum StartError {
    /// A file or directory cannot be accessed.
    #[error("{path}: {source}", path = path.display())]
    File { path: PathBuf, source: std::io::Error },
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error(transparent)]
    Storage(#[from] estafette_storage::Error),
    #[error(transparent)]
    Directory(#[from] estafette_directory::Error),
    #[error(transparent)]
    Raft(#[from] estafette_raft::Error),
    #[error(transparent)]
    Reactor(#[from] estafette_reactor::Error),
    #[error(transparent)]
    Peers(#[from] estafette_node::Error),
    #[error(transparent)]
    Net(#[from] estafette_egress::Error),
    #[error(transparent)]
    Shaping(#[from] estafette_outbound::ShapingError),
    #[error(transparent)]
    Cluster(#[from] estafette_controller::Error),
    #[error("cannot set up the cold tier: {0}")]
    ColdTier(#[from] estafette_cold_tier::Error),
    #[error("cannot install the signal handlers: {0}")]
    Signals(std::io::Error),
    #[error("cannot start the threads of the spam filter: {0}")]
    ScanThreads(std::io::Error),
    #[error(transparent)]
    Hash(#[from] estafette_directory::password::HashError),
    #[error(transparent)]
    Outbound(#[from] estafette_outbound::Error),
    #[error(transparent)]
    Username(#[from] estafette_types::UsernameError),
    #[error(transparent)]
    Address(#[from] estafette_types::AddressError),
    #[error("unexpected reply from the directory")]
    UnexpectedReply,
    #[error("a listener has no address")]
    NoAddress,
    #[error("a startup task failed: {0}")]
    Task(#[from] tokio::task::JoinError),
    /// An accept loop has ended. Its socket is closed, so it cannot be restarted like a job.
    #[error("the node stopped because a listener failed; see the log, and start the node again")]
    ListenerFailed,
    /// A write or an fsync failed, after which the store accepts no writes.
    #[error(
        "the node stopped because its disk failed a write or an fsync, which is never retried; see the log"
    )]
    DiskFailed,
    /// The store has lost or corrupted data.
    #[error(
        "the database of this node is damaged ({0}): if other nodes have replicas, remove it from the cluster, \
         empty its data directory, and join it again; otherwise save the directory and restore a backup"
    )]
    Damaged(Arc<str>),
}

impl StartError {
    /// Whether the data is damaged, so that a restart cannot help.
    pub(crate) fn is_damage(&self) -> bool {
        use estafette_raft::Error::{Hole, LogBehind, VoteBehind};
        use estafette_storage::Error::{Behind, Damaged};
        matches!(
            self,
            StartError::Damaged(_)
                | StartError::Peers(estafette_node::Error::StoreLost(_))
                | StartError::Storage(Damaged { .. } | Behind { .. })
                | StartError::Raft(LogBehind { .. } | VoteBehind { .. } | Hole { .. })
        )
    }
}

/// The reason why a running node stops.
enum StopReason {
    /// SIGTERM has arrived, as from a service manager. A load balancer is given time to notice.
    Terminated,
    /// SIGINT has arrived, or the node was removed from its cluster.
    Immediate,
    Failed(StartError),
}

/// A running node.
pub(crate) struct Node {
    services: Arc<Services>,
    network: Arc<MeshNetwork>,
    shutdown: Arc<Shutdown>,
    data: PathBuf,
    bound: Bound,
    stop: watch::Sender<bool>,
    jobs: Jobs,
    reloader: Arc<Reloader>,
}

impl Node {
    /// Starts the node. On return, all listeners accept connections.
    pub(crate) async fn start(config: Config, options: &StartOptions) -> Result<(Node, Ready), StartError> {
        let descriptors = Descriptors::of_system();
        let joined = NodeIdentity::read(&options.data)?.is_some();
        estafette_node::may_start(&options.data)?;
        config.secrets.check(&options.data)?;
        let limits = |io| descriptors.limits(io, config.node.threads(), config.sessions.max, joined);
        let runtime = tokio::runtime::Handle::current();
        let connections = |io| limits(io).connections;
        let (threads, choice) =
            config.node.io.wanted().start(config.node.threads(), connections, &runtime)?;
        tracing::info!(io = choice.io.name(), reason = choice.reason, "I/O driver selected");
        let limits = limits(choice.io);
        if config.sessions.max > limits.sessions {
            tracing::warn!(sessions = limits.sessions, "sessions.max lowered to fit the limit on open files");
        }
        let data = &options.data;
        let file = |path: &Path| {
            let path = path.to_owned();
            move |source| StartError::File { path, source }
        };
        create_data_directory(data).map_err(file(data))?;
        let store = open_store(&config, data, descriptors.store_files).await?;
        // After a start that fails or is cancelled, the store stays open until the process has ended.
        // Otherwise a thread of Raft could close it while the exit destroys RocksDB's global locks, which
        // aborts the process.
        let kept_open = ManuallyDrop::new(store.clone());
        let started = Node::start_on(store, config, (threads, choice.io), limits, options).await;
        let node = started.map_err(|error| attribute_to_damage(&kept_open, error))?;
        drop(ManuallyDrop::into_inner(kept_open));
        Ok(node)
    }

    /// Continues the startup once the store is open.
    async fn start_on(
        store: Store,
        config: Config,
        (threads, io): (Threads, Io),
        limits: SessionLimits,
        options: &StartOptions,
    ) -> Result<(Node, Ready), StartError> {
        let data = &options.data;
        let key = config.secrets.unlock(data)?;
        let network = Arc::new(MeshNetwork::new(data, key, config.cluster.listen, limits.streams)?);
        let startup = listeners::start_provisional(&config, data)?;
        let enter = |phase: estafette_api::Phase| {
            crate::systemd::notify(&format!("STATUS=Waiting for {}", phase.describe()));
            startup.enter(phase);
        };
        let (services, config) =
            services::open(&config, &options.source, data, store, &network, enter).await?;
        let services = Arc::new(services);
        let peers = &services.peers;
        let unattended = options.ready_file.is_some() || options.demo_accounts.is_some();
        // A cluster member receives the directory by replication.
        let first_operator = if peers.is_joined() {
            None
        } else {
            bootstrap::initialize(&services, &config, unattended).await?
        };
        peers.announcing(services::open_shards(&services)).await?;
        let demo = match options.demo_accounts {
            Some(accounts) if peers.id() == FIRST_NODE => {
                Some(bootstrap::demo(&services, data, accounts, first_operator.as_ref()).await?)
            }
            _ => None,
        };
        let (stop, stopping) = watch::channel(false);
        let mut jobs = services.mail.job_runner();
        let mut session_settings = config.sessions.clone();
        session_settings.max = session_settings.max.min(limits.sessions);
        services.auth.sessions().set_shares(session_settings.login_shares());
        let sessions = session_settings.share(threads, stopping.clone());
        ConnectionCounts::start(Arc::clone(peers), sessions.limiter.clone(), &mut jobs);
        let connections = sessions.limiter.clone();
        let session_limits = sessions.limits.clone();
        let protocols = Protocols::new(&services, &config);
        startup.end().await;
        let bound = listeners::start(&services, &config, &protocols, sessions, data, &mut jobs)?;
        services.certificates.start_renewal(&mut jobs);
        let sender = background::start(&services, &config, &mut jobs);
        let queue = sender.handle();
        sender.start(stopping, &mut jobs);
        let shutdown = Shutdown::new(Arc::clone(peers));
        let mut ready = Ready::new(io, &bound, first_operator.as_ref(), demo, services.authority.clone());
        ready.setup_link = estafette_api::first_setup_link(protocols.api.services()).await;
        let reloader = Arc::new(Reloader {
            config: config.into(),
            source: options.source.clone(),
            log: options.log.clone(),
            data: data.clone(),
            services: Arc::clone(&services),
            protocols,
            queue,
            connections,
            session_limits,
        });
        services.settings.start(&(Arc::clone(&reloader) as _), &mut jobs);
        let node = Node { services, network, shutdown, data: data.clone(), bound, stop, jobs, reloader };
        Ok((node, ready))
    }

    /// Describes what the node waits for, if it has the settings of a member but no cluster.
    pub(crate) fn awaited_cluster(&self) -> Option<String> {
        let peers = &self.services.peers;
        if peers.awaits_cluster() { peers.waiting_for() } else { None }
    }

    /// Runs until a signal arrives, the node is removed from the cluster, a listener fails, or its store
    /// fails while other nodes can take over. Then shuts down.
    pub(crate) async fn run(mut self, mut signals: Signals) -> Result<(), StartError> {
        if let Some(hangup) = signals.hangup.take() {
            self.reloader.follow_signal(hangup, &mut self.jobs);
        }
        let reason = self.wait_for_stop(&mut signals).await;
        let began = Instant::now();
        crate::systemd::notify("STOPPING=1");
        self.shutdown.begin();
        self.withdraw(&reason, &mut signals).await;
        // Other nodes that stop at the same time may wait for their balancer when this one has not.
        let delay_left = self.stop_delay().saturating_sub(began.elapsed());
        self.drain().await;
        let _ = tokio::time::timeout(FLUSH_TIMEOUT, self.services.auth.flush()).await;
        let _ = tokio::time::timeout(FLUSH_TIMEOUT, self.services.sign_ins.flush()).await;
        let _ = tokio::time::timeout(FLUSH_TIMEOUT, self.services.limiter.flush()).await;
        // The sender applies its own shutdown timeout.
        self.services.peers.jobs().wait_for_run(Sender::JOB).await;
        let _ = tokio::time::timeout(FLUSH_TIMEOUT, self.services.spam_filter.flush()).await;
        let _ = tokio::time::timeout(FLUSH_TIMEOUT, self.services.reports.flush()).await;
        let _ = tokio::time::timeout(FLUSH_TIMEOUT, self.services.mail.shards().flush_log()).await;
        self.shutdown.wait_for_others(delay_left + self.drain_timeout() + SHUTDOWN_SKEW).await;
        self.jobs.shutdown().await;
        self.services.peers.raft().transfer_leadership(TRANSFER_TIMEOUT).await;
        self.network.shutdown().await;
        self.services.peers.raft().shutdown().await;
        match reason {
            StopReason::Terminated | StopReason::Immediate => Ok(()),
            StopReason::Failed(error) => Err(error),
        }
    }

    fn stop_delay(&self) -> Duration {
        self.reloader.config.get().sessions.stop_delay.get()
    }

    fn drain_timeout(&self) -> Duration {
        self.reloader.config.get().sessions.drain_timeout.get()
    }

    /// Makes the node unready and hands over its leaderships, while it keeps serving. Another signal ends
    /// the wait for the load balancer.
    async fn withdraw(&self, reason: &StopReason, signals: &mut Signals) {
        let peers = &self.services.peers;
        peers.begin_stop();
        if peers.members().len() == 1 {
            return;
        }
        tracing::info!("shutting down; this node is no longer ready, and hands over its leaderships");
        let delay = if matches!(reason, StopReason::Terminated) { self.stop_delay() } else { Duration::ZERO };
        let balancer = async {
            tokio::select! {
                () = peers.stop().wait_for_balancer(delay) => {}
                _ = signals.stop() => {}
            }
        };
        tokio::join!(peers.raft().transfer_leadership(TRANSFER_TIMEOUT), balancer);
    }

    /// Closes the mail listeners, and lets transactions and HTTP requests finish.
    async fn drain(&mut self) {
        tracing::info!("shutting down; draining sessions");
        let deadline = Instant::now() + self.drain_timeout();
        let _ = self.stop.send(true);
        self.bound.drained().await;
        if tokio::time::timeout_at(deadline, self.services.peers.stop().wait_for_requests()).await.is_err() {
            tracing::warn!("drain timeout expired; closing the remaining HTTP requests");
        }
    }

    /// Waits for a reason to shut down.
    async fn wait_for_stop(&mut self, signals: &mut Signals) -> StopReason {
        let mut poll = tokio::time::interval(Duration::from_secs(1));
        let Services { peers, mail, cluster, .. } = &*self.services;
        let mut reported = None;
        loop {
            tokio::select! {
                signal = signals.stop() => {
                    return if signal == SignalKind::terminate() { StopReason::Terminated } else { StopReason::Immediate };
                }
                _ = poll.tick() => {
                    if cluster.is_removed() {
                        tracing::error!("this node was removed from the cluster and is shutting down; its data directory can be deleted");
                        if let Err(error) = estafette_node::mark_removed(&self.data) {
                            tracing::error!(%error, "cannot record the removal in the data directory");
                        }
                        return StopReason::Immediate;
                    }
                    if self.bound.has_failed() {
                        return StopReason::Failed(StartError::ListenerFailed);
                    }
                    let failure = StoreFailure::of(mail.store());
                    if let Some(failure) = failure.as_ref().filter(|failure| reported.as_ref() != Some(*failure)) {
                        failure.log(peers.id(), peers.is_joined());
                    }
                    if let Some(failure) = &failure && is_dispensable(mail).await {
                        tracing::error!("shutting down after a store failure; the other nodes keep serving");
                        return StopReason::Failed(match failure {
                            StoreFailure::Damaged(reason) => StartError::Damaged(Arc::clone(reason)),
                            StoreFailure::Disk => StartError::DiskFailed,
                        });
                    }
                    reported = failure;
                }
            }
        }
    }
}

/// Attributes a failed start to damage, if the store has detected any.
fn attribute_to_damage(store: &Store, error: StartError) -> StartError {
    let Some(reason) = store.damage() else { return error };
    tracing::error!(%error, "startup failed");
    StartError::Damaged(reason)
}

fn create_data_directory(path: &Path) -> std::io::Result<()> {
    use std::os::unix::fs::DirBuilderExt;
    std::fs::DirBuilder::new().recursive(true).mode(0o700).create(path)
}

async fn open_store(config: &Config, data: &Path, open_files: i32) -> Result<Store, StartError> {
    let settings = config.storage.database(data, open_files);
    let folder = data.join("store");
    let opened = tokio::task::spawn_blocking(move || Store::open(&folder, settings)).await;
    let store = opened?.map_err(|error| match error {
        damage @ estafette_storage::Error::Damaged { .. } => StartError::Damaged(damage.to_string().into()),
        error => error.into(),
    })?;
    estafette_directory::require_known_format(&store)?;
    Ok(store)
}

/// Returns the certificate files to load, and the CA certificate if they are self-signed.
pub(crate) fn certificates(
    config: &Config,
    hostname: &str,
    peers: &estafette_node::Peers,
    data: &Path,
) -> Result<(Vec<tls::CertificateFiles>, Option<PathBuf>), StartError> {
    if config.tls.certificates.is_empty() {
        let mut names = vec![hostname.to_owned()];
        let key = peers.directory().data_key();
        names.extend(["localhost", "127.0.0.1", "::1"].map(str::to_owned));
        names.extend(config.listen.addresses().iter().map(ToString::to_string));
        let mut known = std::collections::HashSet::new();
        names.retain(|name| known.insert(name.clone()));
        let seal = |pem: Vec<u8>| key.seal(&pem).into_bytes();
        let open = |bytes| Some(key.open(&Sealed::from_bytes(bytes)).ok()?.to_vec());
        let (files, authority) = tls::self_signed(&data.join("tls"), &names, seal, open)?;
        return Ok((vec![files], Some(authority)));
    }
    Ok((config.tls.files(), None))
}
