//! Proxies requests that read an account's mailboxes to a node that hosts its shard.
//!
//! The receiving node authenticates the caller, and the backend node trusts that result. A request
//! is proxied at most once.

use super::caller::Caller;
use crate::Server;
use crate::{Api, ApiError, ListenerKind};
use axum::Router;
use axum::body::Body;
use axum::extract::Request;
use axum::response::Response;
use estafette_http_proxy::{Error, HttpProxy};
use estafette_mailbox::AccountRef;
use estafette_node::job::Jobs;
use estafette_types::AccountId;
use futures_util::future::BoxFuture;
use std::sync::Arc;
use std::time::Duration;
use tower_service::Service;

/// The maximum size of a proxied response.
const RESPONSE_MAX_BYTES: usize = 64 * 1024 * 1024;
/// The caller is `None` for a public page.
const PROXY: HttpProxy<Option<Caller>> = HttpProxy::new("http", Duration::from_secs(120));

/// Serves the requests that other nodes proxy here, and their questions about sessions and connections,
/// until the jobs stop.
pub fn serve_proxied(server: &Arc<Server>, jobs: &mut Jobs) {
    crate::login::sessions::serve(&server.services);
    crate::domains::connections::serve(server);
    crate::old_servers::check::serve(server, jobs);

    let router = Arc::new(crate::router::build(server, ListenerKind::OtherNode, None));
    PROXY.serve(&server.mail, &router, answer);
    // The registry holds its handlers weakly.
    jobs.keep(router);
}

fn answer(router: Arc<Router>, caller: Option<Caller>, mut request: Request) -> BoxFuture<'static, Response> {
    if let Some(caller) = caller {
        request.extensions_mut().insert(caller);
    }
    Box::pin(async move {
        let Ok(response) = Router::clone(&router).call(request).await;
        response
    })
}

/// Returns the location of the account's mailboxes if the request must be proxied.
pub(crate) fn remote_location(api: &Api, account: AccountId) -> Option<AccountRef> {
    let at = api.mail.account_ref(account).filter(|_| api.listener != ListenerKind::OtherNode)?;
    api.mail.remote_location(at)
}

/// Sends a request to a node that hosts the shard. The body must already be buffered, so that a
/// slow client cannot occupy the backend node.
pub(crate) async fn forward(
    api: &Api,
    caller: Option<Caller>,
    at: AccountRef,
    request: Request,
) -> Result<Response, ApiError> {
    match PROXY.request(&api.mail, at, caller, request).buffered(RESPONSE_MAX_BYTES).await {
        Ok(response) => Ok(response.map(Body::from)),
        Err(Error::Unavailable) => Err(estafette_mailstore::Error::NoShard(at.shard).into()),
        Err(Error::OutcomeUnknown) => Err(ApiError::OutcomeUnknown),
    }
}

/// Like [`forward`], for a read whose response is streamed. The backend node limits the wait for a
/// slow client.
pub(crate) async fn download(
    api: &Api,
    caller: Caller,
    at: AccountRef,
    request: Request,
) -> Result<Response, ApiError> {
    let response = PROXY.request(&api.mail, at, Some(caller), request).streamed().await;
    response.map_err(|_| estafette_mailstore::Error::NoShard(at.shard).into())
}
