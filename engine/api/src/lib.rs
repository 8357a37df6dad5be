//! The HTTP API, served on the control socket and on the `http` and `https` listeners.
//!
//! `docs/reference/api.md` describes the endpoints, and `estafette-api-types` defines their bodies. Handlers
//! import that crate as `wire`, because many of its names also exist in the directory.
//!
//! Every change goes through [`Peers::change`], where the directory checks the caller's
//! permissions. The `caller` module decides only what a caller may read. Responses never contain
//! password hashes, and contain a password only when the request generated it. The API keeps no
//! durable state.
//!
//! ```no_run
//! use estafette_api::{Services, serve_local};
//! use std::{path::Path, sync::Arc};
//! use tokio::task::JoinSet;
//!
//! fn start(services: &Arc<Services>, tasks: &mut JoinSet<()>) -> std::io::Result<()> {
//!     serve_local(services, Path::new("/var/lib/estafette"), tasks)
//! }
//! ```

#![forbid(unsafe_code)]

mod accounts;
mod addresses;
mod aliases;
mod attachments;
mod audit;
mod caller;
mod certificates;
mod cluster;
mod convert;
mod domain_dns;
mod domains;
mod drain;
mod error;
mod extract;
mod filter;
mod health;
mod import;
mod listen;
mod login_blocks;
mod mailboxes;
mod message_log;
mod migrations;
mod monitoring;
mod operators;
mod passwords;
mod plans;
mod proxy;
mod public;
mod purge;
mod quarantine;
mod queue;
mod release;
mod reports;
mod send_as;
mod sending;
mod services;
mod sessions;
mod shaping;
mod signing;
mod socket;
mod statistics;
mod status;
mod traces;
mod user_rules;

#[cfg(test)]
mod tests;

pub use convert::explanation;
pub use listen::{serve_local, serve_network};
pub use monitoring::{recorder, sample_metrics};
pub use proxy::serve_proxied;
pub use public::PublicServer;

use axum::Router;
use axum::extract::{DefaultBodyLimit, Request, State};
use axum::middleware::{self, Next};
use axum::response::Response;
use axum::routing::{delete, get, patch, post, put};
use error::ApiError;
use estafette_antispam::Antispam;
use estafette_api_types as wire;
use estafette_auth::Authenticator;
use estafette_cluster::{ClusterController, Membership};
use estafette_delivery::user_rules::files::FILE_MAX_BYTES;
use estafette_directory::Directory;
use estafette_limits::Limiter;
use estafette_mailstore::MailStore;
use estafette_peers::Peers;
use estafette_raft::Group;
use estafette_storage::now_ms;
use parking_lot::RwLockReadGuard;
use std::sync::Arc;
use tokio::sync::Semaphore;

/// The maximum size of a request body other than a message or an attachment.
const JSON_MAX_BYTES: usize = 1024 * 1024;
/// The maximum number of concurrent password hashes. Each needs about 20 MiB.
const CONCURRENT_HASHES_MAX: usize = 2;
/// The memory budget for the bodies of all imports in progress, in KiB.
const IMPORT_BUDGET_KIB: usize = 256 * 1024;

/// The services of a node that the API exposes.
pub struct Services {
    /// The directory and the other nodes.
    pub peers: Arc<Peers>,
    /// The mailboxes and queues.
    pub mail: Arc<MailStore>,
    /// The DNS resolver and guarded connections to the internet.
    pub net: estafette_net::Net,
    /// The limits of the destinations of outgoing mail, and its source addresses.
    pub shaper: Arc<estafette_outbound::Shaper>,
    /// Checks logins and hashes passwords.
    pub auth: Arc<Authenticator>,
    /// The DKIM keys and the SRS secret.
    pub keyring: Arc<estafette_signing::Keyring>,
    /// The spam filter.
    pub antispam: Arc<Antispam>,
    /// Sends and stores DMARC and TLS reports.
    pub reports: Arc<estafette_reports::Reports>,
    /// The sending limits and the holds on accounts.
    pub limiter: Arc<Limiter>,
    /// Reports on the cluster and its migrations.
    pub cluster: Arc<ClusterController>,
    /// Initializes the cluster and issues join tokens.
    pub membership: Arc<Membership>,
    /// The public host names and ports, and the MTA-STS policies.
    pub public: Arc<estafette_web::Public>,
    /// The certificates in the directory.
    pub certificates: Arc<estafette_acme::CertificateService>,
    /// The shared-state group, for its status.
    pub shared_state: Group,
    /// The node's host name.
    pub hostname: Arc<str>,
    /// The size limit of an imported message, in bytes.
    pub message_max_bytes: u64,
    /// The disk reserve, in bytes.
    pub min_free_bytes: u64,
}

/// The way by which requests reach a router, which determines how they are authenticated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Access {
    /// The control socket. Only the owner of the data directory can open it, and may do everything.
    LocalSocket,
    /// The `http` listener, which requires a login.
    Network,
    /// The `https` listener, which requires a login for `/metrics` too.
    Internet,
    /// A stream from another node, which has authenticated the caller.
    OtherNode,
}

/// A cheaply cloned handle to the state that all handlers share.
#[derive(Clone)]
pub(crate) struct Api(Arc<Shared>);

pub(crate) struct Shared {
    services: Arc<Services>,
    access: Access,
    started_ms: u64,
    hashes: Semaphore,
    import_budget: Semaphore,
    /// Limits the rendering of CAPTCHAs.
    captcha_rendering: Semaphore,
    attempts: release::Attempts,
}

impl std::ops::Deref for Api {
    type Target = Shared;
    fn deref(&self) -> &Shared {
        &self.0
    }
}

impl std::ops::Deref for Shared {
    type Target = Services;
    fn deref(&self) -> &Services {
        &self.services
    }
}

impl Shared {
    /// Locks the local replica of the directory. The guard must not be held across an await.
    fn directory(&self) -> RwLockReadGuard<'_, Directory> {
        self.peers.directory().read()
    }
}

/// Builds the router of all endpoints. A request from the network must carry the client's address
/// as [`axum::extract::ConnectInfo`], which the listeners add.
pub(crate) fn router(services: Arc<Services>, access: Access) -> Router {
    let documents = estafette_web::router(&services.public).merge(services.certificates.challenge_router());
    let api = Api(Arc::new(Shared {
        services,
        access,
        started_ms: now_ms(),
        hashes: Semaphore::new(CONCURRENT_HASHES_MAX),
        import_budget: Semaphore::new(IMPORT_BUDGET_KIB),
        captcha_rendering: Semaphore::new(1),
        attempts: release::Attempts::default(),
    }));
    Router::new()
        .nest(wire::BASE_PATH, directory_paths(&api).merge(node_paths()))
        .route("/release/{challenge}", get(release::show).post(release::release))
        .route("/release/{challenge}/captcha", get(release::captcha_image))
        .route("/release/{challenge}/captcha/audio/{position}", get(release::captcha_audio))
        .route("/metrics", get(monitoring::metrics))
        .route("/health/live", get(health::live))
        .route("/health/ready", get(health::ready))
        .fallback(async || ApiError::NoSuchPath)
        .method_not_allowed_fallback(async || ApiError::NoSuchMethod)
        .layer(DefaultBodyLimit::max(JSON_MAX_BYTES))
        .with_state(api)
        .merge(documents)
}

/// Middleware that makes reads of the directory linearizable, including the checks before a change.
async fn read_barrier(State(api): State<Api>, request: Request, next: Next) -> Result<Response, ApiError> {
    api.peers.directory_barrier().await?;
    Ok(next.run(request).await)
}

fn directory_paths(api: &Api) -> Router<Api> {
    Router::new()
        .route("/plans", get(plans::list).post(plans::create))
        .route("/plans/{plan}", get(plans::show).patch(plans::change).delete(plans::delete))
        .route("/domains", get(domains::list).post(domains::create))
        .route("/domains/{domain}", get(domains::show).patch(domains::change).delete(domains::delete))
        .route("/domains/{domain}/aliases/{alias}", put(domains::add_alias).delete(domains::remove_alias))
        .route("/domains/{domain}/catch-all", put(domains::set_catch_all).delete(domains::remove_catch_all))
        .route("/domains/{domain}/dns", get(domain_dns::show))
        .route("/domains/{domain}/dns/check", post(domain_dns::check))
        .route("/operators", get(operators::list).post(operators::create))
        .route("/me", get(accounts::me))
        .route("/accounts", get(accounts::list).post(accounts::create))
        .route("/accounts/{account}", get(accounts::show).patch(accounts::change).delete(accounts::delete))
        .route("/accounts/{account}/password", put(accounts::set_password).delete(accounts::remove_password))
        .route(
            "/accounts/{account}/addresses/{address}",
            put(addresses::add).patch(addresses::enable).delete(addresses::remove),
        )
        .route("/accounts/{account}/addresses/{address}/bcc", put(user_rules::set_bcc))
        .route("/accounts/{account}/auto-replies", get(user_rules::list_auto_replies))
        .route(
            "/accounts/{account}/auto-replies/{name}",
            put(user_rules::set_auto_reply).delete(user_rules::remove_auto_reply),
        )
        .route(
            "/accounts/{account}/sieve",
            get(user_rules::show_sieve).put(user_rules::set_sieve).delete(user_rules::remove_sieve),
        )
        .route("/accounts/{account}/send-as", get(send_as::list))
        .route("/accounts/{account}/send-as/{sender}", put(send_as::grant).delete(send_as::revoke))
        .route("/accounts/{account}/services", patch(services::change))
        .route("/accounts/{account}/forward", put(services::set_forward).delete(services::remove_forward))
        .route("/accounts/{account}/members", patch(services::change_members))
        .route("/aliases", get(aliases::list).post(aliases::create))
        .route("/aliases/{alias}", get(aliases::show).patch(aliases::change).delete(aliases::delete))
        .route("/certificates", get(certificates::list).post(certificates::import))
        .route("/certificates/{name}", delete(certificates::delete))
        .route("/certificate-requests", post(certificates::request))
        .route("/audit", get(audit::list))
        .route("/filter", get(filter::show).patch(filter::change))
        .route("/filter/training", delete(filter::reset_cluster_training))
        .route("/filter/explain", post(filter::explain))
        .route("/domains/{domain}/filter", get(filter::show_domain).patch(filter::change_domain))
        .route("/accounts/{account}/filter", get(filter::show_account).patch(filter::change_account))
        .route("/accounts/{account}/filter/training", delete(filter::reset_account_training))
        .route("/traces", get(traces::list))
        .route("/statistics", get(statistics::show))
        .route("/accounts/{account}/mailboxes", get(mailboxes::list).post(mailboxes::create))
        .route("/accounts/{account}/messages", post(import::one))
        .route("/accounts/{account}/messages/batch", post(import::batch))
        .merge(signing_paths())
        .merge(report_paths())
        .merge(mailbox_paths(api))
        .merge(sending_paths())
        .route_layer(middleware::from_fn_with_state(api.clone(), read_barrier))
}

fn report_paths() -> Router<Api> {
    Router::new()
        .route("/domains/{domain}/reports", get(reports::list))
        .route("/domains/{domain}/reports/summary", get(reports::summary))
        .route("/domains/{domain}/reports/{id}", get(reports::show))
        .route("/reports/send", post(reports::send))
}

/// The endpoints for sending settings, limits and holds.
fn sending_paths() -> Router<Api> {
    Router::new()
        .route("/domains/{domain}/sending", get(sending::show_domain).patch(sending::change_domain))
        .route("/senders", get(sending::list))
        .route("/senders/{account}", get(sending::show).patch(sending::change))
        .route("/senders/{account}/hold", put(sending::hold).delete(sending::release))
        .route("/senders/{account}/purge", post(sending::purge))
}

/// The endpoints of DKIM and SRS.
fn signing_paths() -> Router<Api> {
    Router::new()
        .route("/domains/{domain}/dkim", get(signing::list))
        .route("/domains/{domain}/dkim/check", post(signing::check))
        .route("/domains/{domain}/dkim/rotate", post(signing::rotate))
        .route("/domains/{domain}/dkim/import", post(signing::import))
        .route("/domains/{domain}/dkim/keys/{selector}", delete(signing::remove))
        .route("/domains/{domain}/dkim/keys/{selector}/activate", post(signing::activate))
        .route("/srs", get(signing::show_srs).patch(signing::change_srs))
        .route("/srs/secrets", post(signing::add_secrets))
        .route("/srs/secrets/old", delete(signing::remove_old_secrets))
}

/// The endpoints that read an account's mailboxes, and are therefore proxied to its shard.
fn mailbox_paths(api: &Api) -> Router<Api> {
    Router::new()
        .route("/accounts/{account}/files", get(attachments::list))
        .route("/accounts/{account}/files/{name}", put(attachments::put).delete(attachments::delete))
        .route("/accounts/{account}/quarantine", get(quarantine::list))
        .route("/accounts/{account}/quarantine/{id}/release", post(quarantine::release))
        .route_layer(middleware::from_fn_with_state(api.clone(), proxy::to_shard_host))
        .route_layer(DefaultBodyLimit::max(FILE_MAX_BYTES))
}

/// The endpoints without a read barrier, so that an operator can inspect a node that has no quorum.
fn node_paths() -> Router<Api> {
    Router::new()
        .route("/queue", get(queue::list))
        .route("/queue/actions", post(queue::act))
        .route("/queue/destinations", get(shaping::list))
        .route("/queue/destinations/{name}/resume", post(shaping::resume))
        .route("/queue/{id}", get(queue::show).delete(queue::cancel))
        .route("/queue/{id}/retry", post(queue::retry))
        .route("/cluster", get(cluster::show).post(cluster::init).patch(cluster::set))
        .route("/cluster/comparison", get(cluster::compare))
        .route("/cluster/migrations", post(migrations::start))
        .route("/cluster/migrations/{account}", delete(migrations::abort))
        .route("/cluster/rebalance", post(migrations::rebalance))
        .route("/cluster/tokens", post(cluster::token))
        .route("/cluster/nodes/{node}", patch(cluster::change_node).delete(cluster::remove_node))
        .route("/sessions", get(sessions::list).delete(sessions::end))
        .route("/sessions/{id}", delete(sessions::end_one))
        .route("/login-blocks", get(login_blocks::list).delete(login_blocks::lift))
        .route("/limits", get(status::limits))
        .route("/status", get(status::status))
}
