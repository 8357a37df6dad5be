//! The HTTP API, served on the control socket and on the `http` and `https` listeners.
//!
//! The annotation of a handler yields both its route and its entry in the OpenAPI document.
//! `estafette-api-types` defines the bodies. Handlers import that crate as `wire`, because many of
//! its names also exist in the directory.
//!
//! Every change goes through `Peers::change`, where the directory checks the caller's
//! permissions. The `caller` module decides only what a caller may read. Responses never contain
//! password hashes, and contain a password only when the request generated it. The API keeps no
//! durable state.
//!
//! ```no_run
//! use estafette_api::{Server, serve_local};
//! use std::{path::Path, sync::Arc};
//! use estafette_node::job::Jobs;
//!
//! fn start(server: &Arc<Server>, jobs: &mut Jobs) -> std::io::Result<()> {
//!     serve_local(server, Path::new("/var/lib/estafette"), jobs)
//! }
//! ```

#![forbid(unsafe_code)]

mod accounts;
mod audit;
mod checks;
mod cluster;
mod convert;
mod declared_metrics;
mod domains;
mod erasure;
mod http;
mod listings;
mod login;
mod mail;
mod state;
mod tickets;
mod webhooks;

#[cfg(test)]
mod tests;

pub use convert::explanation;
pub use declared_metrics::METRICS;
pub use http::listen::{serve_local, serve_network};
pub use http::openapi::openapi_document;
pub use http::proxy::serve_proxied;
pub use http::public::PublicServer;
pub use http::startup::{Phase, Startup};
pub use login::credentials::first_setup_link;
pub use state::{ClusterServices, DomainServices, MailServices, Server, Services};

use axum::Router;
use axum::extract::{DefaultBodyLimit, Request, State};
use axum::http::{HeaderValue, header};
use axum::middleware::{self, Next};
use axum::response::Response;
use estafette_api_types as wire;
use estafette_boxed::boxed;
use estafette_dav_server::Dav;
use estafette_delivery::user_rules::files::FILE_MAX_BYTES;
use estafette_jmap_server::Jmap;
use http::error::ApiError;
use state::{Api, ClusterApi, DomainApi, MailApi};
use std::sync::{Arc, LazyLock};
use utoipa_axum::router::OpenApiRouter;

/// The maximum size of a request body other than a message or an attachment.
const JSON_MAX_BYTES: usize = 1024 * 1024;

/// The protocols that share the `http` and `https` listeners with the API.
pub struct WebProtocols {
    /// JMAP.
    pub jmap: Arc<Jmap>,
    /// CardDAV and CalDAV.
    pub dav: Arc<Dav>,
}

/// The way by which requests reach a router, which determines how they are authenticated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ListenerKind {
    /// The control socket. Only the owner of the data directory can open it, and may do everything.
    LocalSocket,
    /// The `http` listener, which requires a login.
    Network,
    /// The `https` listener, which requires a login for `/metrics` too.
    Internet,
    /// A stream from another node, which has authenticated the caller.
    OtherNode,
}

/// Builds the router of all endpoints. A request from the network must carry the client's address
/// as [`axum::extract::ConnectInfo`], which the listeners add.
pub(crate) fn router(
    server: &Arc<Server>,
    listener: ListenerKind,
    protocols: Option<&WebProtocols>,
) -> Router {
    let documents =
        estafette_domain_setup::autoconfig::router(&server.public).merge(server.challenge_router());
    let api = Api { server: Arc::clone(server), listener };
    let Routes { directory, mailbox, node, root, .. } = ROUTES.clone();
    let mailbox = mailbox
        .route_layer(middleware::from_fn_with_state(api.clone(), http::proxy::to_shard_host))
        .route_layer(DefaultBodyLimit::max(FILE_MAX_BYTES));
    let audited =
        |routes: Router<Api>| routes.route_layer(middleware::from_fn_with_state(api.clone(), audit::record));
    let node = audited(node);
    let consistent = audited(directory.merge(mailbox))
        .route_layer(middleware::from_fn_with_state(api.clone(), read_barrier));
    let versioned = consistent
        .merge(node)
        .route_layer(middleware::from_fn(http::error::locate_field))
        .route_layer(middleware::map_response(forbid_caching));
    root.nest(wire::BASE_PATH, versioned)
        .merge(protocols.map(|web| http::jmap::routes(&api, &web.jmap)).unwrap_or_default())
        .merge(protocols.map(|web| http::dav::routes(&api, &web.dav)).unwrap_or_default())
        .fallback(http::pages::serve)
        .method_not_allowed_fallback(async || ApiError::NoSuchMethod)
        .layer(DefaultBodyLimit::max(JSON_MAX_BYTES))
        .layer(middleware::from_fn(http::authentication::challenge))
        .layer(middleware::from_fn(http::subresource::refuse))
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
        .merge(login::permissions::routes())
        .merge(accounts::routes())
        .merge(accounts::addresses::routes())
        .merge(domains::aliases::routes())
        .merge(accounts::bulk_creation::routes())
        .merge(domains::address_test::routes())
        .merge(accounts::deleted::routes())
        .merge(erasure::routes())
        .merge(checks::domain_routes())
        .merge(audit::routes())
        .merge(cluster::backups::account_routes())
        .merge(domains::certificates::routes())
        .merge(login::credentials::routes())
        .merge(domains::dns::routes())
        .merge(domains::routes())
        .merge(domains::migration::routes())
        .merge(mail::filter::routes())
        .merge(accounts::messages::routes())
        .merge(accounts::import::routes())
        .merge(listings::routes())
        .merge(accounts::mailboxes::routes())
        .merge(accounts::acl::routes())
        .merge(login::operators::routes())
        .merge(login::resellers::routes())
        .merge(accounts::own_account::routes())
        .merge(domains::plans::routes())
        .merge(domains::customers::routes())
        .merge(mail::quarantine::list_routes())
        .merge(domains::reports::routes())
        .merge(accounts::send_as::routes())
        .merge(login::ldap::routes())
        .merge(login::names::routes())
        .merge(login::openid::routes())
        .merge(mail::sending::routes())
        .merge(mail::sending_rates::routes())
        .merge(accounts::services::routes())
        .merge(login::sign_in::routes())
        .merge(domains::signing::routes())
        .merge(mail::statistics::routes())
        .merge(tickets::routes())
        .merge(domains::service_mail::routes())
        .merge(domains::branding::routes())
        .merge(mail::traces::routes())
        .merge(accounts::user_rules::routes())
        .merge(webhooks::routes())
}

/// The endpoints that read an account's mailboxes, and are therefore also proxied to its shard.
fn mailbox_paths() -> OpenApiRouter<Api> {
    OpenApiRouter::new()
        .merge(accounts::attachments::routes())
        .merge(accounts::import::mirror::mailbox_routes())
        .merge(accounts::own_account::mailbox_routes())
        .merge(mail::quarantine::routes())
}

/// The endpoints without a read barrier, so that an operator can inspect a node that has no quorum.
fn node_paths() -> OpenApiRouter<Api> {
    OpenApiRouter::new()
        .merge(cluster::backups::routes())
        .merge(cluster::cold_tier::routes())
        .merge(cluster::routes())
        .merge(login::blocks::routes())
        .merge(cluster::shard_moves::routes())
        .merge(cluster::lost_data::routes())
        .merge(http::openapi::routes())
        .merge(mail::queue::routes())
        .merge(mail::queue::summary::routes())
        .merge(cluster::activity::routes())
        .merge(cluster::search_index::routes())
        .merge(cluster::jobs::routes())
        .merge(checks::node_routes())
        .merge(cluster::store::routes())
        .merge(login::sessions::routes())
        .merge(mail::shaping::routes())
        .merge(login::sign_in::session_routes())
        .merge(cluster::status::routes())
}

/// The endpoints outside [`wire::BASE_PATH`].
fn root_paths() -> OpenApiRouter<Api> {
    OpenApiRouter::new()
        .merge(cluster::health::routes())
        .merge(cluster::monitoring::routes())
        .merge(mail::release::routes())
}
