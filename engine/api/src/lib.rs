//! The HTTP API, served on the control socket and on the `http` and `https` listeners.
//!
//! The annotation of a handler yields both its route and its entry in the OpenAPI document.
//! `estafette-api-types` defines the bodies. Handlers import that crate as `wire`, because many of
//! its names also exist in the directory.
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

mod access;
mod account_imports;
mod accounts;
mod acl;
mod activity;
mod address_test;
mod addresses;
mod aliases;
mod attachments;
mod audit;
mod authentication;
mod backups;
mod caller;
mod certificates;
mod cluster;
mod convert;
mod credentials;
mod dav;
mod deleted;
mod domain_dns;
mod domains;
mod drain;
mod error;
mod extract;
mod filter;
mod health;
mod import;
mod jmap;
mod listen;
mod lists;
mod login_blocks;
mod mailboxes;
mod message_log;
mod migration;
mod migrations;
mod monitoring;
mod openapi;
mod operators;
mod overcommit;
mod own_account;
mod pages;
mod paging;
mod passwords;
mod plans;
mod proxy;
mod public;
mod purge;
mod quarantine;
mod queue;
mod release;
mod reports;
mod search_index;
mod send_as;
mod sending;
mod services;
mod sessions;
mod shaping;
mod sign_in;
mod signing;
mod socket;
mod startup;
mod statistics;
mod status;
mod store;
mod tickets;
mod traces;
mod user_rules;
mod warnings;

#[cfg(test)]
mod tests;

pub use convert::explanation;
pub use credentials::first_setup_link;
pub use listen::{serve_local, serve_network};
pub use lists::{Lists, refresh_lists};
pub use monitoring::{recorder, sample_metrics};
pub use openapi::openapi_document;
pub use overcommit::watch_overcommitted;
pub use proxy::serve_proxied;
pub use public::PublicServer;
pub use startup::{Phase, Startup};

use axum::Router;
use axum::extract::{DefaultBodyLimit, Request, State};
use axum::http::{HeaderValue, header};
use axum::middleware::{self, Next};
use axum::response::Response;
use error::ApiError;
use estafette_antispam::Antispam;
use estafette_api_types as wire;
use estafette_auth::Authenticator;
use estafette_cluster::{ClusterController, Membership};
use estafette_dav_server::Dav;
use estafette_delivery::user_rules::files::FILE_MAX_BYTES;
use estafette_jmap_server::Jmap;
use estafette_limits::Limiter;
use estafette_mailstore::MailStore;
use estafette_peers::Peers;
use estafette_raft::Group;
use estafette_storage::now_ms;
use std::sync::{Arc, LazyLock};
use tokio::sync::Semaphore;
use utoipa_axum::router::OpenApiRouter;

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
    /// The index of domains, accounts and aliases.
    pub lists: Lists,
    /// The mailboxes and queues.
    pub mail: Arc<MailStore>,
    /// The DNS resolver and guarded connections to the internet.
    pub net: estafette_net::Net,
    /// The limits of the destinations of outgoing mail, and its source addresses.
    pub shaper: Arc<estafette_outbound::Shaper>,
    /// Checks logins and hashes passwords.
    pub auth: Arc<Authenticator>,
    /// The web sessions and the sign-in histories.
    pub sign_ins: Arc<estafette_auth::SignIns>,
    /// Takes, verifies and restores backups.
    pub backups: Arc<estafette_backup::Backups>,
    /// The DKIM keys and the SRS secret.
    pub keyring: Arc<estafette_signing::Keyring>,
    /// The spam filter.
    pub antispam: Arc<Antispam>,
    /// Sends and stores DMARC and TLS reports.
    pub reports: Arc<estafette_reports::Reports>,
    /// Sends the mail that the server writes to its users.
    pub notifier: Arc<estafette_notify::Notifier>,
    /// Copies mail from other IMAP servers.
    pub importer: Arc<estafette_migration::Importer>,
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

/// The protocols that share the `http` and `https` listeners with the API.
pub struct WebProtocols {
    /// JMAP.
    pub jmap: Arc<Jmap>,
    /// CardDAV and CalDAV.
    pub dav: Arc<Dav>,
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
    recent_activity: audit::Recent,
    throttles: credentials::Throttles,
    findings: warnings::Findings,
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
    fn directory(&self) -> estafette_directory::ReadGuard<'_> {
        self.peers.directory().read()
    }
}

/// Builds the router of all endpoints. A request from the network must carry the client's address
/// as [`axum::extract::ConnectInfo`], which the listeners add.
pub(crate) fn router(services: Arc<Services>, access: Access, protocols: Option<&WebProtocols>) -> Router {
    let documents = estafette_web::router(&services.public).merge(services.certificates.challenge_router());
    let api = Api(Arc::new(Shared {
        services,
        access,
        started_ms: now_ms(),
        hashes: Semaphore::new(CONCURRENT_HASHES_MAX),
        import_budget: Semaphore::new(IMPORT_BUDGET_KIB),
        captcha_rendering: Semaphore::new(1),
        attempts: release::Attempts::default(),
        recent_activity: audit::Recent::default(),
        throttles: credentials::Throttles::default(),
        findings: warnings::Findings::default(),
    }));
    let Routes { directory, mailbox, node, root, .. } = ROUTES.clone();
    let mailbox = mailbox
        .route_layer(middleware::from_fn_with_state(api.clone(), proxy::to_shard_host))
        .route_layer(DefaultBodyLimit::max(FILE_MAX_BYTES));
    let audited =
        |routes: Router<Api>| routes.route_layer(middleware::from_fn_with_state(api.clone(), audit::record));
    let node = audited(node);
    let consistent = audited(directory.merge(mailbox))
        .route_layer(middleware::from_fn_with_state(api.clone(), read_barrier));
    let versioned = consistent
        .merge(node)
        .route_layer(middleware::from_fn(error::locate_field))
        .route_layer(middleware::map_response(forbid_caching));
    root.nest(wire::BASE_PATH, versioned)
        .merge(protocols.map(|web| jmap::routes(&api, &web.jmap)).unwrap_or_default())
        .merge(protocols.map(|web| dav::routes(&api, &web.dav)).unwrap_or_default())
        .fallback(pages::serve)
        .method_not_allowed_fallback(async || ApiError::NoSuchMethod)
        .layer(DefaultBodyLimit::max(JSON_MAX_BYTES))
        .layer(middleware::from_fn(authentication::challenge))
        .with_state(api)
        .merge(documents)
}

/// Middleware that makes reads of the directory linearizable, including the checks before a change.
async fn read_barrier(State(api): State<Api>, request: Request, next: Next) -> Result<Response, ApiError> {
    api.peers.directory_barrier().await?;
    Ok(next.run(request).await)
}

/// Middleware that keeps responses out of the caches of proxies and browsers, where mail and secrets
/// would outlive a sign-out (RFC 9111 §5.2.2.5).
async fn forbid_caching(mut response: Response) -> Response {
    response.headers_mut().entry(header::CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    response
}

/// The routers of the groups of endpoints, without their middleware.
#[derive(Clone)]
struct Routes {
    directory: Router<Api>,
    mailbox: Router<Api>,
    node: Router<Api>,
    root: Router<Api>,
    /// The path templates of all groups.
    templates: Vec<String>,
}

/// Built once for all listeners, because building a router also builds its part of the document.
static ROUTES: LazyLock<Routes> = LazyLock::new(|| {
    let mut templates = Vec::new();
    let [directory, mailbox, node, root] = [directory_paths(), mailbox_paths(), node_paths(), root_paths()]
        .map(|group| {
            let (router, document) = group.split_for_parts();
            templates.extend(document.paths.paths.into_keys());
            router
        });
    Routes { directory, mailbox, node, root, templates }
});

/// The endpoints that wait for a read barrier on the directory.
fn directory_paths() -> OpenApiRouter<Api> {
    OpenApiRouter::new()
        .merge(access::routes())
        .merge(accounts::routes())
        .merge(addresses::routes())
        .merge(aliases::routes())
        .merge(account_imports::routes())
        .merge(address_test::routes())
        .merge(deleted::routes())
        .merge(warnings::routes())
        .merge(audit::routes())
        .merge(backups::account_routes())
        .merge(certificates::routes())
        .merge(credentials::routes())
        .merge(domain_dns::routes())
        .merge(domains::routes())
        .merge(filter::routes())
        .merge(import::routes())
        .merge(migration::routes())
        .merge(lists::routes())
        .merge(mailboxes::routes())
        .merge(acl::routes())
        .merge(operators::routes())
        .merge(own_account::routes())
        .merge(plans::routes())
        .merge(quarantine::list_routes())
        .merge(reports::routes())
        .merge(send_as::routes())
        .merge(sending::routes())
        .merge(services::routes())
        .merge(sign_in::routes())
        .merge(signing::routes())
        .merge(statistics::routes())
        .merge(tickets::routes())
        .merge(traces::routes())
        .merge(user_rules::routes())
}

/// The endpoints that read an account's mailboxes, and are therefore also proxied to its shard.
fn mailbox_paths() -> OpenApiRouter<Api> {
    OpenApiRouter::new()
        .merge(attachments::routes())
        .merge(own_account::mailbox_routes())
        .merge(quarantine::routes())
}

/// The endpoints without a read barrier, so that an operator can inspect a node that has no quorum.
fn node_paths() -> OpenApiRouter<Api> {
    OpenApiRouter::new()
        .merge(backups::routes())
        .merge(cluster::routes())
        .merge(login_blocks::routes())
        .merge(migrations::routes())
        .merge(openapi::routes())
        .merge(queue::routes())
        .merge(queue::summary::routes())
        .merge(activity::routes())
        .merge(search_index::routes())
        .merge(store::routes())
        .merge(sessions::routes())
        .merge(shaping::routes())
        .merge(sign_in::session_routes())
        .merge(status::routes())
}

/// The endpoints outside [`wire::BASE_PATH`].
fn root_paths() -> OpenApiRouter<Api> {
    OpenApiRouter::new().merge(health::routes()).merge(monitoring::routes()).merge(release::routes())
}
