//! The services and limits that handlers work with (decision 080).
//!
//! Every handler reaches the common [`Services`] through [`Api`]. It reaches any other service only
//! by extracting the state of that service's group of routes, such as [`DomainApi`]. The limits and
//! caches exist once on a node, however many listeners it has.

use crate::http::caller::Caller;
use crate::http::connection::login_pool;
use crate::http::{listen, public};
use crate::{ApiError, ListenerKind, audit, login, mail};
use axum::extract::FromRef;
use estafette_auth::Authenticator;
use estafette_controller::{ClusterController, Membership};
use estafette_dav_server::Dav;
use estafette_mailstore::MailStore;
use estafette_node::Peers;
use estafette_node::admission::{
    Claimant, Executor, Permit, Pool, RateLimit, Shares, Workers, is_abandoned, processor_share, yield_turn,
};
use estafette_sending_limits::Limiter;
use estafette_spam_filter::SpamFilter;
use estafette_storage::now_ms;
use futures_util::future::BoxFuture;
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

/// The memory for the bodies of all imports in progress, in bytes.
const IMPORT_BODIES: Shares = Shares::new(512 << 20, 192 << 20);
/// The uploads of mail files. Each holds a thread, its open batches and a few copies of one message.
const FILE_IMPORTS: Shares = Shares::new(6, 2).per_account(1);
/// The logins to other IMAP servers that are being tested.
const IMPORT_TESTS: Shares = Shares::new(32, 4);
/// The imports from other DAV servers that an account can have in a row, and the interval of further ones.
const DAV_LOGIN_BURST: u32 = 10;
const DAV_LOGIN_INTERVAL: Duration = Duration::from_secs(60);
/// The running exports. Each holds a thread and a snapshot of the store.
const EXPORTS: Shares = Shares::new(16, 4).per_account(2);
/// The scans of mailboxes for rules, storage and the history.
const SCANS: Shares = Shares::new(8, 2).per_account(2);
/// The searches of the message log, the queue and the quarantine. Each uses a thread in every shard.
const SHARD_SEARCHES_MAX: usize = 32;
/// The most of one customer, however many processors the node has.
const CUSTOMER_SHARD_SEARCHES_MAX: usize = 8;
/// The changes of tickets that an account can make in a row, and the interval of further ones.
const TICKET_BURST: u32 = 40;
const TICKET_INTERVAL: Duration = Duration::from_secs(60);
/// The test events that an account can send in a row, and the interval of further ones.
const WEBHOOK_TEST_BURST: u32 = 10;
const WEBHOOK_TEST_INTERVAL: Duration = Duration::from_secs(10);
/// The LDAP syncs and connection tests that an account can start in a row, and the interval of further ones.
const LDAP_BURST: u32 = 30;
const LDAP_INTERVAL: Duration = Duration::from_secs(10);

/// The services that all groups of routes use.
pub struct Services {
    /// The directory and the other nodes.
    pub peers: Arc<Peers>,
    /// The index of domains, accounts and aliases.
    pub lists: Arc<estafette_listings::Listings>,
    /// The health checks, and the DNS records that domains need.
    pub health: Arc<estafette_health::Health>,
    /// The metrics and the load of the node.
    pub monitoring: Arc<estafette_monitoring::Monitoring>,
    /// The mailboxes and queues.
    pub mail: Arc<MailStore>,
    /// Checks logins and hashes passwords.
    pub auth: Arc<Authenticator>,
    /// The web sessions and the sign-in histories.
    pub sign_ins: Arc<estafette_auth::SignIns>,
    /// Sends the mail that the server writes to its users.
    pub notifier: Arc<estafette_delivery::notices::Notifier>,
    /// Imports calendars and contacts.
    pub dav: Arc<Dav>,
    /// The public host names and ports, and the MTA-STS policies.
    pub public: Arc<estafette_domain_setup::autoconfig::Public>,
    /// The node's host name.
    pub hostname: Arc<str>,
    /// The size limit of an imported message, in bytes.
    pub message_max_bytes: estafette_types::Current<u64>,
}

/// The services of the routes for DNS records, keys, certificates and reports.
pub struct DomainServices {
    /// The DNS resolver and guarded connections to the internet.
    pub net: estafette_egress::Net,
    /// The DKIM keys and the SRS secret.
    pub keyring: Arc<estafette_outbound::signing::Keyring>,
    /// The certificates in the directory.
    pub certificates: Arc<estafette_acme::CertificateService>,
    /// Publishes DNS records in the provider's zones.
    pub publisher: Arc<estafette_dns_publisher::Publisher>,
    /// Sends and stores DMARC and TLS reports.
    pub reports: Arc<estafette_dmarc_tlsrpt::Reports>,
}

/// The services of the routes that filter, send and import mail.
pub struct MailServices {
    /// The spam filter.
    pub spam_filter: Arc<SpamFilter>,
    /// The sending limits and the holds on accounts.
    pub limiter: Arc<Limiter>,
    /// The limits of the destinations of outgoing mail, and its source addresses.
    pub shaper: Arc<estafette_outbound::Shaper>,
    /// Copies mail from other IMAP servers.
    pub importer: Arc<estafette_import_export::Importer>,
}

/// The services of the routes for the status of the node, the cluster and backups.
pub struct ClusterServices {
    /// Reports on the cluster and its shard moves.
    pub cluster: Arc<ClusterController>,
    /// Initializes the cluster and issues join tokens.
    pub membership: Arc<Membership>,
    /// Rotates the data key.
    pub key_rotation: Arc<estafette_controller::KeyRotation>,
    /// The settings of the node and of the cluster.
    pub settings: Arc<estafette_settings::ClusterSettings>,
    /// Takes, verifies and restores backups.
    pub backups: Arc<estafette_backup::Backups>,
    /// Keeps old mail in object storage.
    pub cold_tier: Arc<estafette_cold_tier::ColdTier>,
    /// The spam filter.
    pub spam_filter: Arc<SpamFilter>,
}

/// The API of a node, which all its listeners share.
pub struct Server {
    pub(crate) services: Arc<Services>,
    pub(crate) for_domains: Arc<DomainServices>,
    pub(crate) for_mail: Arc<MailServices>,
    for_cluster: Arc<ClusterServices>,
    pub(crate) started_ms: u64,
    /// Runs the handlers.
    pub(crate) executor: Executor,
    /// The connections with a login, on all addresses of the `http` listener.
    pub(crate) http_logins: Pool,
    /// The same for the `https` listener.
    pub(crate) https_logins: Pool,
    pub(crate) import_bodies: Pool,
    pub(crate) file_imports: Workers,
    pub(crate) import_tests: Pool,
    /// The checks of old servers that this node has run.
    pub(crate) move_checks: crate::old_servers::check::Checks,
    pub(crate) dav_logins: RateLimit,
    pub(crate) exports: Workers,
    pub(crate) scans: Workers,
    shard_searches: Pool,
    pub(crate) ticket_changes: RateLimit,
    pub(crate) webhook_tests: RateLimit,
    /// Limits the LDAP syncs and connection tests of each account.
    pub(crate) ldap_requests: RateLimit,
    /// Limits the rendering of CAPTCHAs.
    pub(crate) captcha_rendering: Pool,
    pub(crate) attempts: mail::release::Attempts,
    pub(crate) recent_activity: audit::Recent,
    pub(crate) throttles: login::credentials::Throttles,
}

impl Server {
    /// Prepares the API. It opens no listener and starts no task.
    pub fn new(
        services: Services,
        domains: DomainServices,
        mail: MailServices,
        cluster: ClusterServices,
    ) -> Arc<Server> {
        Arc::new(Server {
            services: Arc::new(services),
            for_domains: Arc::new(domains),
            for_mail: Arc::new(mail),
            for_cluster: Arc::new(cluster),
            started_ms: now_ms(),
            executor: Executor::new("api"),
            http_logins: login_pool("http-connections", listen::CONNECTIONS_MAX),
            https_logins: login_pool("https-connections", public::connections_max()),
            import_bodies: Pool::new("import-bodies", IMPORT_BODIES),
            file_imports: Workers::new("file-imports", FILE_IMPORTS),
            import_tests: Pool::new("imap-import-tests", IMPORT_TESTS),
            move_checks: crate::old_servers::check::Checks::default(),
            dav_logins: RateLimit::new("dav-import-logins", DAV_LOGIN_BURST, DAV_LOGIN_INTERVAL),
            exports: Workers::new("exports", EXPORTS),
            scans: Workers::new("scans", SCANS),
            shard_searches: Pool::new(
                "shard-searches",
                Shares::new(SHARD_SEARCHES_MAX, processor_share().min(CUSTOMER_SHARD_SEARCHES_MAX)),
            ),
            ticket_changes: RateLimit::new("ticket-changes", TICKET_BURST, TICKET_INTERVAL),
            webhook_tests: RateLimit::new("webhook-tests", WEBHOOK_TEST_BURST, WEBHOOK_TEST_INTERVAL),
            ldap_requests: RateLimit::new("ldap-requests", LDAP_BURST, LDAP_INTERVAL),
            captcha_rendering: Pool::new("captchas", Shares::new(1, 1)),
            attempts: mail::release::Attempts::default(),
            recent_activity: audit::Recent::default(),
            throttles: login::credentials::Throttles::default(),
        })
    }

    /// The services that all groups of routes use.
    pub fn services(&self) -> &Arc<Services> {
        &self.services
    }

    /// Locks the local replica of the directory. The guard must not be held across an await.
    pub(crate) fn directory(&self) -> estafette_directory::ReadGuard<'_> {
        self.peers.directory().read()
    }

    /// Runs a search of the shards once the caller's share allows it. Their nodes do not know for whom
    /// they search, so the share applies here. They do not stop with the client either, so a search that
    /// has begun keeps its place until it ends.
    pub(crate) async fn search_shards<T: Send + 'static>(
        &self,
        caller: Caller,
        search: BoxFuture<'static, Result<T, ApiError>>,
    ) -> Result<T, ApiError> {
        let claimant = caller.claimant(&self.directory());
        let place = self.shard_searches.acquire(claimant).await;
        run_detached(self.executor.clone(), claimant, place, search).await?
    }

    /// The route of ACME challenges, which every listener answers.
    pub(crate) fn challenge_router(&self) -> axum::Router {
        self.for_domains.certificates.challenge_router()
    }
}

/// Runs `work` on the executor, and holds `place` until its end, even if the caller is dropped.
async fn run_detached<T: Send + 'static>(
    executor: Executor,
    claimant: Claimant,
    place: Permit,
    work: BoxFuture<'static, T>,
) -> Result<T, ApiError> {
    let running = tokio::spawn(async move {
        let _place = place;
        executor.run(claimant, work).await
    });
    Ok(running.await??)
}

/// Lets the customer's other requests take a turn, and fails if the client has gone. A long loop of a
/// handler calls it between its items, without the lock of the directory and before any change.
pub(crate) fn pause() -> Result<(), ApiError> {
    yield_turn();
    if is_abandoned() { Err(ApiError::Unexpected) } else { Ok(()) }
}

impl Deref for Server {
    type Target = Services;
    fn deref(&self) -> &Services {
        &self.services
    }
}

/// The state of the handlers on one listener. Cloning it is cheap.
#[derive(Clone)]
pub(crate) struct Api {
    pub(crate) server: Arc<Server>,
    pub(crate) listener: ListenerKind,
}

impl Deref for Api {
    type Target = Server;
    fn deref(&self) -> &Server {
        &self.server
    }
}

/// [`Api`] together with the services of one group of routes.
#[derive(Clone)]
pub(crate) struct GroupApi<S> {
    api: Api,
    pub(crate) group: S,
}

impl<S> Deref for GroupApi<S> {
    type Target = Api;
    fn deref(&self) -> &Api {
        &self.api
    }
}

pub(crate) type DomainApi = GroupApi<Arc<DomainServices>>;

impl FromRef<Api> for DomainApi {
    fn from_ref(api: &Api) -> DomainApi {
        GroupApi { api: api.clone(), group: Arc::clone(&api.for_domains) }
    }
}

pub(crate) type MailApi = GroupApi<Arc<MailServices>>;

impl FromRef<Api> for MailApi {
    fn from_ref(api: &Api) -> MailApi {
        GroupApi { api: api.clone(), group: Arc::clone(&api.for_mail) }
    }
}

pub(crate) type ClusterApi = GroupApi<Arc<ClusterServices>>;

impl FromRef<Api> for ClusterApi {
    fn from_ref(api: &Api) -> ClusterApi {
        GroupApi { api: api.clone(), group: Arc::clone(&api.for_cluster) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::FutureExt;
    use tokio::sync::oneshot;

    #[tokio::test]
    async fn a_search_keeps_its_place_when_its_client_leaves() {
        let pool = Pool::new("test", Shares::new(1, 1));
        let place = pool.acquire(Claimant::SERVER).await;
        let (finish, finished) = oneshot::channel::<()>();
        let searching = run_detached(Executor::new("test"), Claimant::SERVER, place, Box::pin(finished));
        assert!(searching.now_or_never().is_none());
        tokio::task::yield_now().await;
        assert_eq!(pool.held(), 1);
        finish.send(()).unwrap();
        drop(pool.acquire(Claimant::SERVER).await);
    }
}
