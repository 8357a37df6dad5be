//! Finds what serves a request: an operation of the API, JMAP, DAV, or the web pages.
//!
//! Invariants:
//! - No code of this crate outside this module inspects the path of a request.
//! - Every declared operation has exactly one handler, and every handler has a declaration.

mod challenge;
mod dav;
mod dispatch;
mod handlers;
pub(crate) mod jmap;
mod pages;
mod route;
mod subresource;

pub(crate) use route::{ArgumentOf, Route, routes};

use crate::{Api, ApiError, ListenerKind, Server, WebProtocols};
use axum::Router;
use axum::extract::{DefaultBodyLimit, Request, State};
use axum::http::Uri;
use axum::middleware::{self, Next};
use axum::response::Response;
use axum::routing::{MethodFilter, on};
use estafette_api_types::BASE_PATH;
use estafette_api_types::operations::{self as op, Method, Operation};
use estafette_node::Peers;
use std::sync::{Arc, LazyLock};

/// The maximum size of a request body other than a message or an attachment.
const BODY_MAX_BYTES: usize = 1024 * 1024;

/// The routes of all operations, which the listeners share.
static OPERATIONS: LazyLock<Router<Api>> = LazyLock::new(|| {
    let mut router = Router::new();
    for route in handlers::all() {
        let declaration = route.declaration;
        let path = format!("{}{}", declaration.prefix(), declaration.path);
        router = router.route(&path, on(method_filter(declaration.method), route));
    }
    router
});

fn method_filter(method: Method) -> MethodFilter {
    match method {
        Method::Get => MethodFilter::GET,
        Method::Post => MethodFilter::POST,
        Method::Put => MethodFilter::PUT,
        Method::Patch => MethodFilter::PATCH,
        Method::Delete => MethodFilter::DELETE,
    }
}

/// Builds the router of a listener. A request from the network must carry the client's address as
/// [`axum::extract::ConnectInfo`], which the listeners add.
pub(crate) fn build(
    server: &Arc<Server>,
    listener: ListenerKind,
    protocols: Option<&WebProtocols>,
) -> Router {
    let documents =
        estafette_domain_setup::autoconfig::router(&server.public).merge(server.challenge_router());
    let api = Api { server: Arc::clone(server), listener };
    let router = OPERATIONS
        .clone()
        .merge(protocols.map(|web| jmap::routes(&api, &web.jmap)).unwrap_or_default())
        .merge(protocols.map(|web| dav::routes(&api, &web.dav)).unwrap_or_default())
        .merge(challenge::routes())
        .fallback(pages::serve)
        .method_not_allowed_fallback(async || ApiError::NoSuchMethod)
        .layer(DefaultBodyLimit::max(BODY_MAX_BYTES))
        .layer(middleware::from_fn_with_state(api.clone(), challenge::complete))
        .layer(middleware::from_fn(subresource::refuse))
        .with_state(api)
        .merge(documents);
    match listener {
        // A command may wait for minutes, and the proxy itself keeps a node for the requests of others.
        ListenerKind::LocalSocket | ListenerKind::OtherNode => router,
        ListenerKind::Network | ListenerKind::Internet => {
            router.layer(middleware::from_fn_with_state(Arc::clone(&server.peers), delay_stop))
        }
    }
}

/// Middleware that makes a stopping node wait for the request, and for a load balancer that probes it.
async fn delay_stop(State(peers): State<Arc<Peers>>, request: Request, next: Next) -> Response {
    if request.uri().path() == op::CheckReadiness::declaration().path {
        peers.stop().note_probe();
    }
    estafette_http_proxy::finish_before_stop(&peers, next.run(request)).await
}

/// Whether a request is for the API, JMAP or DAV, and not for a page.
pub(crate) fn is_service(uri: &Uri) -> bool {
    let path = uri.path();
    path.starts_with(BASE_PATH) || jmap::owns(path) || dav::owns(path)
}

/// Middleware that makes the reads of the directory by JMAP and DAV linearizable.
async fn read_barrier(State(api): State<Api>, request: Request, next: Next) -> Result<Response, ApiError> {
    api.peers.directory_barrier().await?;
    Ok(next.run(request).await)
}

#[cfg(test)]
mod tests {
    use estafette_api_types::operations;

    #[test]
    fn every_operation_has_one_handler() {
        let mut handled: Vec<&str> =
            super::handlers::all().iter().map(|route| route.declaration.name).collect();
        let mut declared: Vec<&str> = operations::all().map(|declaration| declaration.name).collect();
        handled.sort_unstable();
        declared.sort_unstable();
        assert_eq!(handled, declared);
    }
}
