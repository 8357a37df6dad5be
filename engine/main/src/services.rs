//! Opens the Raft groups of a node and constructs its services, from the lowest layer up.
//!
//! Invariant: a service gets everything that it uses as an argument of its constructor. Where a lower layer
//! has news for a higher one, a queue is created first and given to both.

use crate::config::{Config, ConfigError};
use crate::node::StartError;
use crate::reload::Source;
use crate::shared_state::{SharedStateMachine, SharedViews};
use estafette_acme::CertificateService;
use estafette_api::Phase;
use estafette_auth::{Authenticator, CredentialCache};
use estafette_cold_tier::ColdTier;
use estafette_controller::{ClusterController, KeyRotation, Membership};
use estafette_dav_server::{CalendarMail, Dav};
use estafette_delivery::Acceptor;
use estafette_delivery::notices::{Notifier, QuotaChecks};
use estafette_directory::DirectoryMachine;
use estafette_dmarc_tlsrpt::Reports;
use estafette_dns_publisher::Publisher;
use estafette_domain_setup::autoconfig::Public;
use estafette_egress::Net;
use estafette_erasure::Eraser;
use estafette_health::{DomainRecords, Health};
use estafette_import_export::Importer;
use estafette_listings::Listings;
use estafette_mailstore::MailStore;
use estafette_monitoring::Monitoring;
use estafette_node::{FIRST_NODE, MeshNetwork, Network, Peers};
use estafette_outbound::signing::Keyring;
use estafette_outbound::{Callouts, CurrentRouter, Router};
use estafette_raft::{Group, GroupClient, GroupId, Machine, Node as RaftNode};
use estafette_sending_limits::Limiter;
use estafette_settings::ClusterSettings;
use estafette_smtp_server::{GeneratedMailFilter, Inbound, Retries};
use estafette_spam_filter::{FeedbackQueue, SpamFilter};
use estafette_storage::Store;
use estafette_types::Current;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::task::spawn_blocking;

/// How long a cluster member waits for a leader of the control group before it starts without one.
const CONTROL_TIMEOUT: Duration = Duration::from_secs(20);
/// How long a cluster member waits for the leader of any other group.
const GROUP_TIMEOUT: Duration = Duration::from_secs(5);
/// How long one attempt of a proposal waits for a leader. [`GroupClient`] retries it.
const ATTEMPT_TIMEOUT_MS: u64 = 250;

/// The services of a node.
pub(crate) struct Services {
    pub(crate) peers: Arc<Peers>,
    pub(crate) settings: Arc<ClusterSettings>,
    pub(crate) mail: Arc<MailStore>,
    pub(crate) net: Net,
    pub(crate) shaper: Arc<estafette_outbound::Shaper>,
    pub(crate) router: CurrentRouter,
    pub(crate) auth: Arc<Authenticator>,
    pub(crate) sign_ins: Arc<estafette_auth::SignIns>,
    pub(crate) backups: Arc<estafette_backup::Backups>,
    pub(crate) cold_tier: Arc<ColdTier>,
    pub(crate) extractor: Arc<estafette_extraction::Extractor>,
    pub(crate) keyring: Arc<Keyring>,
    pub(crate) spam_filter: Arc<SpamFilter>,
    pub(crate) feedback: Arc<FeedbackQueue>,
    /// Takes the mail that the server writes on its own behalf, which is not filtered.
    pub(crate) acceptor: Acceptor,
    pub(crate) reports: Arc<Reports>,
    /// The SMTP server. A reload replaces it for new sessions.
    pub(crate) inbound: Current<Inbound>,
    pub(crate) calendar_mail: Arc<CalendarMail>,
    pub(crate) dav: Arc<Dav>,
    pub(crate) notifier: Arc<Notifier>,
    pub(crate) lists: Arc<Listings>,
    pub(crate) importer: Arc<Importer>,
    pub(crate) limiter: Arc<Limiter>,
    pub(crate) cluster: Arc<ClusterController>,
    pub(crate) membership: Arc<Membership>,
    pub(crate) key_rotation: Arc<KeyRotation>,
    pub(crate) public: Arc<Public>,
    pub(crate) certificates: Arc<CertificateService>,
    pub(crate) records: Arc<DomainRecords>,
    pub(crate) publisher: Arc<Publisher>,
    /// The setting `smtp.max_message_size` in bytes, which also limits imports.
    message_max_bytes: Current<u64>,
    /// The certificate of the CA, if the listeners use a self-signed certificate.
    pub(crate) authority: Option<PathBuf>,
    pub(crate) shared_state: Group,
    pub(crate) hostname: Arc<str>,
}

impl Services {
    /// Constructs the service that erases accounts and customers from the others.
    pub(crate) fn eraser(&self) -> Arc<Eraser> {
        Arc::new(Eraser {
            peers: Arc::clone(&self.peers),
            mail: Arc::clone(&self.mail),
            spam_filter: Arc::clone(&self.spam_filter),
            sign_ins: Arc::clone(&self.sign_ins),
            reports: Arc::clone(&self.reports),
            backups: Arc::clone(&self.backups),
            cold_tier: Arc::clone(&self.cold_tier),
        })
    }

    /// Hands new settings to the services. The caller does so for the listeners and the queue sender.
    pub(crate) fn reload(&self, config: &Config) -> Result<(), StartError> {
        self.shaper.reload(&config.shaping)?;
        self.cold_tier.reload(&config.cold_tier, config.storage.gc_grace.get(), &self.net)?;
        self.peers.reload(&config.cluster);
        self.net.reload(&config.dns, &config.egress);
        self.public.reload(&config.public);
        self.certificates.reload(certificate_setup(config, &self.public));
        self.notifier.reload(&self.public.hostname(), self.public.ports().https);
        self.mail.locator().reload(&config.storage);
        self.mail.shards().recorder().reload(config.message_log.clone());
        self.auth.reload(config.login.clone());
        self.limiter.reload(config.limits.clone());
        self.spam_filter.reload(config.filter.clone());
        self.reports.reload(config.reports.clone());
        self.dav.reload(config.dav.clone());
        self.extractor.reload(&config.extraction);
        self.backups.reload(&config.backup);
        self.keyring.reload(config.dkim.clone(), config.dns_update.delegation().is_some());
        self.publisher.reload(&config.dns_update);
        self.cluster.reload(cluster_settings(config));
        self.message_max_bytes.set(config.smtp.max_message_size.bytes());
        let inbound = self.inbound.get();
        inbound.acceptor.set_public_name(&self.public.hostname());
        self.inbound.set(Inbound { settings: config.smtp.clone(), ..Inbound::clone(&inbound) });
        Ok(())
    }

    fn health(&self, config: &Config) -> Arc<Health> {
        Health::new(estafette_health::Services {
            peers: Arc::clone(&self.peers),
            mail: Arc::clone(&self.mail),
            auth: Arc::clone(&self.auth),
            cluster: Arc::clone(&self.cluster),
            backups: Arc::clone(&self.backups),
            cold_tier: Arc::clone(&self.cold_tier),
            spam_filter: Arc::clone(&self.spam_filter),
            lists: Arc::clone(&self.lists),
            shared_state: self.shared_state.clone(),
            records: Arc::clone(&self.records),
            settings: Arc::clone(&self.settings),
            min_free_bytes: config.storage.min_free_space.bytes(),
        })
    }

    /// Constructs the API, giving each group of routes the services that it uses.
    pub(crate) fn api(&self, config: &Config) -> Arc<estafette_api::Server> {
        let health = self.health(config);
        estafette_api::Server::new(
            estafette_api::Services {
                peers: Arc::clone(&self.peers),
                mail: Arc::clone(&self.mail),
                auth: Arc::clone(&self.auth),
                sign_ins: Arc::clone(&self.sign_ins),
                notifier: Arc::clone(&self.notifier),
                dav: Arc::clone(&self.dav),
                public: Arc::clone(&self.public),
                hostname: Arc::clone(&self.hostname),
                lists: Arc::clone(&self.lists),
                monitoring: Monitoring::new(Arc::clone(&health), Arc::clone(&self.hostname)),
                health,
                message_max_bytes: self.message_max_bytes.clone(),
            },
            estafette_api::DomainServices {
                net: self.net.clone(),
                keyring: Arc::clone(&self.keyring),
                certificates: Arc::clone(&self.certificates),
                publisher: Arc::clone(&self.publisher),
                reports: Arc::clone(&self.reports),
            },
            estafette_api::MailServices {
                spam_filter: Arc::clone(&self.spam_filter),
                limiter: Arc::clone(&self.limiter),
                shaper: Arc::clone(&self.shaper),
                importer: Arc::clone(&self.importer),
            },
            estafette_api::ClusterServices {
                cluster: Arc::clone(&self.cluster),
                membership: Arc::clone(&self.membership),
                key_rotation: Arc::clone(&self.key_rotation),
                settings: Arc::clone(&self.settings),
                backups: Arc::clone(&self.backups),
                cold_tier: Arc::clone(&self.cold_tier),
                spam_filter: Arc::clone(&self.spam_filter),
            },
        )
    }
}

/// What the services are built on: the store, and the groups that every node has.
pub(crate) struct Foundation {
    pub(crate) store: Store,
    pub(crate) peers: Arc<Peers>,
    pub(crate) membership: Arc<Membership>,
    pub(crate) settings: Arc<ClusterSettings>,
    /// It observes the directory.
    pub(crate) credentials: Arc<CredentialCache>,
    pub(crate) shared_state: Group,
    pub(crate) views: SharedViews,
}

/// Connects to the cluster and constructs the services. No shard is open and no task runs yet.
///
/// `config` has only this node's file. The settings that are returned have the shared ones too.
pub(crate) async fn open(
    config: &Config,
    source: &Source,
    data: &Path,
    store: Store,
    network: &Arc<MeshNetwork>,
    enter: impl Fn(Phase),
) -> Result<(Services, Config), StartError> {
    let id = network.local_node().unwrap_or(FIRST_NODE);
    let joined = network.local_node().is_some();
    let raft = RaftNode::connected(store.clone(), id, Arc::clone(network) as _, raft_settings(config, data))?;
    let cache = Arc::new(CredentialCache::new(&config.login)?);
    let machine =
        DirectoryMachine::sealed_with(network.data_key().clone()).observed_by(Arc::clone(&cache) as _);
    let directory = machine.view();
    let control = open_group(&raft, GroupId::CONTROL, machine, joined).await?;
    let machine = SharedStateMachine::default();
    let views = machine.views();
    let shared_state = open_group(&raft, GroupId::SHARED_STATE, machine, joined).await?;

    let timeouts = config.cluster.timeouts();
    let control = GroupClient::new(control, timeouts);
    let peers = Peers::new(&config.cluster, Arc::clone(network) as _, Arc::new(raft), control, directory);
    let settings = shared_settings(config, source, &peers)?;
    let membership = Membership::new(Arc::clone(&peers), Arc::clone(network), config.cluster.clone());
    membership.connect().await?;
    enter(Phase::Quorum(Arc::clone(&peers)));
    peers.announcing(wait_for_leader(peers.control().group(), joined.then_some(CONTROL_TIMEOUT))).await?;
    peers.announcing(wait_for_leader(&shared_state, joined.then_some(GROUP_TIMEOUT))).await?;

    enter(Phase::Shards(Arc::clone(&peers)));
    let values = peers.announcing(Arc::clone(&settings).initial()).await.map_err(ConfigError::from)?;
    let config = source.overrides.config(&values)?;
    let foundation =
        Foundation { store, peers, membership, settings, credentials: cache, shared_state, views };
    let data = data.to_owned();
    spawn_blocking(move || Ok((construct(&config, &data, foundation)?, config))).await?
}

/// Creates the service that combines this node's file with the shared settings.
fn shared_settings(
    config: &Config,
    source: &Source,
    peers: &Arc<Peers>,
) -> Result<Arc<ClusterSettings>, StartError> {
    let overrides = source.overrides;
    let net = Net::new(&config.dns, &config.egress)?;
    let check = move |values: &estafette_settings::Values| {
        let config = overrides.config(values)?;
        config.check_services(&net)?;
        Ok(config.values()?)
    };
    Ok(ClusterSettings::new(Config::catalogue(), source.file.clone(), Box::new(check), peers))
}

/// Constructs the services. This blocks, and needs a tokio runtime.
pub(crate) fn construct(
    config: &Config,
    data: &Path,
    foundation: Foundation,
) -> Result<Services, StartError> {
    let Foundation { store, peers, membership, settings, credentials, shared_state, views } = foundation;
    let hostname: Arc<str> = hostname(config).into();
    let net = Net::new(&config.dns, &config.egress)?;
    let public = Public::new(&config.public, &hostname, peers.directory().clone());
    let https_port = public.ports().https;
    let (certificates, authority) = certificate_service(config, data, &hostname, &public, &peers, &net)?;

    let feedback = Arc::<FeedbackQueue>::default();
    let (mail, cold_reader) = mail_store(config, store, &peers, &feedback, &net)?;
    let auth = Authenticator::new(
        &config.login,
        credentials,
        Arc::clone(&peers),
        shared_state.clone(),
        views.failures,
        net.clone(),
        Arc::clone(&hostname),
    )?;

    let shared = || shared_state.clone();
    let threads = config.node.threads();
    let spam_filter =
        SpamFilter::new(&config.filter, &hostname, threads, Arc::clone(&mail), shared(), views.filter)
            .map_err(StartError::ScanThreads)?;
    let usage = (shared(), views.usage);
    let limiter = Limiter::new(&config.limits, &hostname, &mail, &spam_filter, net.resolver(), usage);
    let router = Router::new(net.clone(), config.relay.routing(&hostname, &config.delivery)?)?;
    let router = CurrentRouter::new(router.with_policy_folder(data.join("mta-sts")));
    let callouts = Arc::new(Callouts::new(peers.directory(), router.clone()));
    let acceptor = Acceptor::of(&mail, &hostname, Arc::clone(&limiter) as _, callouts);
    let reports =
        Reports::new(&config.reports, &hostname, Arc::clone(&mail), acceptor.clone(), net.clone(), shared());

    let quota_checks = Arc::<QuotaChecks>::default();
    let calendar_mail = CalendarMail::new(Arc::clone(&peers));
    let inbound = Current::new(Inbound {
        settings: config.smtp.clone(),
        hostname: Arc::clone(&hostname),
        spool_threshold: config.storage.spool_threshold.as_usize(),
        mail: Arc::clone(&mail),
        auth: Arc::clone(&auth),
        spam_filter: Arc::clone(&spam_filter),
        reports: Arc::clone(&reports),
        quota_checks: Arc::clone(&quota_checks),
        limiter: Arc::clone(&limiter),
        acceptor: acceptor.clone().with_public_name(&public.hostname()),
        observer: Arc::clone(&calendar_mail) as _,
        retries: Retries::new(&mail),
    });
    let filter = Arc::new(GeneratedMailFilter(inbound.clone()));
    let notifier =
        Notifier::new(&mail, acceptor.clone(), filter, quota_checks, &public.hostname(), https_port);
    let dav = Dav::new(&inbound, &net, &config.dav);
    let records = Arc::new(DomainRecords {
        directory: peers.directory().clone(),
        net: net.clone(),
        router: router.clone(),
        hostname: Arc::clone(&hostname),
        public: Arc::clone(&public),
        keyring: Keyring::new(config.dkim.clone(), Arc::clone(&peers), net.resolver()),
        certificates: Arc::clone(&certificates),
        shaper: estafette_outbound::Shaper::new(&config.shaping, Some(Arc::clone(&peers)))?,
        delegation: Current::default(),
    });
    let message_max_bytes = Current::default();
    let services = Services {
        importer: importer(&message_max_bytes, data, &mail, &net, Arc::clone(&auth), Arc::clone(&dav)),
        publisher: Publisher::new(&config.dns_update, Arc::clone(&peers), Arc::clone(&records)),
        backups: estafette_backup::Backups::new(&config.backup, data, &mail, &net),
        cold_tier: ColdTier::new(&config.cold_tier, &mail, cold_reader),
        extractor: estafette_extraction::Extractor::new(&config.extraction, &mail),
        key_rotation: KeyRotation::new(&peers, &config.secrets, data),
        keyring: Arc::clone(&records.keyring),
        shaper: Arc::clone(&records.shaper),
        lists: Listings::new(Arc::clone(&mail)),
        sign_ins: estafette_auth::SignIns::new(&auth, &mail, views.web),
        cluster: ClusterController::new(cluster_settings(config), Arc::clone(&mail)),
        peers,
        mail,
        net,
        router,
        auth,
        spam_filter,
        feedback,
        acceptor,
        reports,
        inbound,
        calendar_mail,
        dav,
        notifier,
        limiter,
        membership,
        public,
        certificates,
        authority,
        shared_state,
        hostname,
        settings,
        records,
        message_max_bytes,
    };
    // The store and the first services were made before the shared settings were known.
    services.reload(config)?;
    Ok(services)
}

/// Constructs the mail store, and the reader through which it gets cold mail.
fn mail_store(
    config: &Config,
    store: Store,
    peers: &Arc<Peers>,
    feedback: &Arc<FeedbackQueue>,
    net: &Net,
) -> Result<(Arc<MailStore>, Arc<estafette_cold_tier::Reader>), StartError> {
    let cold_reader =
        estafette_cold_tier::Reader::new(&config.cold_tier, store.clone(), Arc::clone(peers), net)?;
    let mail = MailStore::new(
        &config.storage,
        store,
        Arc::clone(peers),
        config.cluster.timeouts(),
        Some(Arc::clone(feedback) as _),
        Some(Arc::clone(&cold_reader) as _),
    );
    Ok((mail, cold_reader))
}

/// Loads the certificates. Also returns the certificate of their CA, if they are self-signed.
fn certificate_service(
    config: &Config,
    data: &Path,
    hostname: &str,
    public: &Public,
    peers: &Arc<Peers>,
    net: &Net,
) -> Result<(Arc<CertificateService>, Option<PathBuf>), StartError> {
    let (files, authority) = crate::node::certificates(config, hostname, peers, data)?;
    let service = CertificateService::new(
        certificate_setup(config, public),
        config.listen.has_reverse_proxy(),
        files,
        Arc::clone(peers),
        net.clone(),
    )?;
    Ok((service, authority))
}

pub(crate) fn certificate_setup(config: &Config, public: &Public) -> estafette_acme::Setup {
    estafette_acme::Setup {
        acme: config.acme.clone(),
        dns_update: config.dns_update.clone(),
        names: public.configured_names(),
        https_port: public.ports().https,
    }
}

/// Opens the shards of this node, and waits for their leaders.
pub(crate) async fn open_shards(services: &Services) -> Result<(), StartError> {
    let Services { cluster, mail, shared_state, .. } = services;
    cluster.open_shards().await?;
    let shards = mail.shards();
    let timeout = mail.peers().is_joined().then_some(GROUP_TIMEOUT);
    let mut groups: Vec<Group> =
        shards.all().into_iter().filter_map(|shard| shards.group(shard).ok()).collect();
    groups.extend(shards.learned().into_iter().map(|(_, group)| group));
    futures_util::future::try_join_all(groups.iter().map(|group| wait_for_leader(group, timeout))).await?;
    // A restarted node remembers its leaders, so only a read barrier shows that it has caught up.
    let web_sessions = async { drop(shared_state.read_barrier().await) };
    tokio::join!(cluster.serve_caught_up_shards(), mail.peers().await_confirmation(), web_sessions);
    Ok(())
}

fn cluster_settings(config: &Config) -> estafette_controller::Settings {
    estafette_controller::Settings {
        shards_per_node: config.node.shards(),
        repair_bytes_per_second: config.cluster.repair_rate.bytes(),
        scrub_bytes_per_second: config.storage.scrub_rate.bytes(),
        scrub_period: config.storage.scrub_period.get(),
        stop_delay: config.sessions.stop_delay.get(),
    }
}

pub(crate) fn raft_settings(config: &Config, data: &Path) -> estafette_raft::Settings {
    let mut settings = estafette_raft::Settings::new(data.join("snapshots"));
    settings.compact_entries = config.raft.snapshot_after_entries;
    settings.batch_delay_ms = config.raft.batch_delay.millis();
    settings.commit_notify_delay_ms = config.raft.commit_notify_delay.millis();
    settings.row_cache_bytes = config.raft.row_cache_size.as_usize();
    settings.propose_wait_ms = ATTEMPT_TIMEOUT_MS.min(config.cluster.write_timeout.millis());
    settings.read_index_timeout_ms = config.cluster.read_index_timeout.millis();
    settings
}

/// A standalone node bootstraps the group; a cluster member waits to be added to it.
async fn open_group(
    raft: &RaftNode,
    group: GroupId,
    machine: impl Machine,
    joined: bool,
) -> Result<Group, estafette_raft::Error> {
    if joined { raft.join(group, Box::new(machine)).await } else { raft.open(group, Box::new(machine)).await }
}

/// A cluster member waits only for `timeout`, because the other nodes may be down.
async fn wait_for_leader(group: &Group, timeout: Option<Duration>) -> Result<(), estafette_raft::Error> {
    let Some(timeout) = timeout else { return group.ready().await };
    tokio::time::timeout(timeout, group.ready()).await.unwrap_or_else(|_| {
        tracing::warn!(group = %group.id(), "Raft group has no leader yet; continuing startup");
        Ok(())
    })
}

/// Returns `node.hostname`, or else the name of the system if that is a valid domain name.
fn hostname(config: &Config) -> String {
    if !config.node.hostname.is_empty() {
        return config.node.hostname.clone();
    }
    let own = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    let own = own.trim();
    if estafette_types::Domain::parse(own).is_ok() { own.to_owned() } else { "localhost".to_owned() }
}

fn importer(
    message_max_bytes: &Current<u64>,
    data: &Path,
    mail: &Arc<MailStore>,
    net: &Net,
    auth: Arc<Authenticator>,
    dav: Arc<Dav>,
) -> Arc<Importer> {
    let learn = move |account, password| Arc::clone(&auth).learn_from_move(account, password);
    Importer::new(mail, net.clone(), data.join("import-keys"), message_max_bytes.clone(), learn, dav)
}
