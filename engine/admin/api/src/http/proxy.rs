//! Proxies requests that read an account's mailboxes to a node that hosts its shard.
//!
//! The receiving node authenticates the caller, and the backend node trusts that result. A request
//! is proxied at most once.

use super::caller::Caller;
use super::extract::{PathParams, RawBody};
use crate::Server;
use crate::http::listen::serve_node;
use crate::{Access, Api, ApiError};
use axum::Router;
use axum::body::{Body, Bytes};
use axum::extract::{FromRequest, OriginalUri, Request, State};
use axum::http::{HeaderValue, Uri, header};
use axum::middleware::Next;
use axum::response::Response;
use estafette_directory::Right;
use estafette_mailbox::AccountRef;
use estafette_mailstore::MailStore;
use estafette_mesh::{AcceptedStream, BoxFuture};
use estafette_node::job::Jobs;
use estafette_node::{StreamHandler, StreamService};
use estafette_raft::NodeId;
use estafette_types::AccountId;
use http_body_util::{BodyExt, Limited};
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use serde::{Deserialize, Serialize};
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

/// The maximum size of a proxied response.
const RESPONSE_MAX_BYTES: usize = 64 * 1024 * 1024;
/// The timeout for a request and its complete response.
const EXCHANGE_TIMEOUT: Duration = Duration::from_secs(120);
/// The version of [`Head`].
const VERSION: u8 = 2;

/// The preamble of a proxied request, which identifies the account and the caller.
#[derive(Serialize, Deserialize)]
struct Head {
    version: u8,
    account: AccountId,
    /// `None` for a public page.
    caller: Option<Caller>,
}

/// Accepts the requests that other nodes proxy here.
struct ProxyAcceptor {
    mail: Arc<MailStore>,
    router: Router,
}

/// Serves the requests that other nodes proxy here, and their part of `/sessions`, until the jobs stop.
pub fn serve_proxied(server: &Arc<Server>, jobs: &mut Jobs) {
    crate::login::sessions::serve(&server.services, jobs);
    crate::cluster::activity::serve(&server.services, jobs);
    let router = crate::router(server, Access::OtherNode, None);
    let acceptor = Arc::new(ProxyAcceptor { mail: Arc::clone(&server.mail), router });
    server.peers.network().handlers().register_stream(StreamService::Http, &acceptor);
    // The registry holds its handlers weakly.
    jobs.keep(acceptor);
}

impl StreamHandler for ProxyAcceptor {
    fn accept(self: Arc<Self>, _: NodeId, head: Bytes) -> BoxFuture<'static, Result<AcceptedStream, String>> {
        Box::pin(async move {
            let head = postcard::from_bytes(&head).ok().filter(|head: &Head| head.version == VERSION);
            let head = head.ok_or("incompatible version of the session proxy protocol")?;
            self.mail.accept_proxy(head.account).await?;
            let router = self.router.clone();
            Ok(AcceptedStream {
                response: Bytes::new(),
                hold: Box::new(move |stream| Box::pin(serve_node(stream, head.caller, router))),
            })
        })
    }
}

/// Middleware that proxies a request for `/accounts/{account}/…` unless the shard is local.
pub(crate) async fn to_shard_host(
    State(api): State<Api>,
    caller: Caller,
    PathParams(names): PathParams<HashMap<String, String>>,
    mut request: Request,
    next: Next,
) -> Result<Response, ApiError> {
    let name = names.get("account").map(String::as_str).unwrap_or_default();
    // The handler checks for the right that it needs.
    let account = caller.account_for(&api.directory(), name, Right::Quarantine)?.id;
    match remote_location(&api, account) {
        Some(at) => {
            let (head, body) = request.into_parts();
            let RawBody(body) = <RawBody>::from_request(Request::from_parts(head.clone(), body), &()).await?;
            forward(&api, Some(caller), at, Request::from_parts(head, body.into())).await
        }
        None => {
            request.extensions_mut().insert(caller);
            Ok(next.run(request).await)
        }
    }
}

/// Returns the location of the account's mailboxes if the request must be proxied.
pub(crate) fn remote_location(api: &Api, account: AccountId) -> Option<AccountRef> {
    let at = api.mail.account_ref(account).filter(|_| api.access != Access::OtherNode)?;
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
    let exchange = exchange(open(api, caller, at).await?, request);
    match tokio::time::timeout(EXCHANGE_TIMEOUT, exchange).await {
        Ok(Ok(response)) => Ok(response),
        Ok(Err(error)) => {
            tracing::warn!(%error, shard = %at.shard, "a proxied API request failed");
            Err(ApiError::OutcomeUnknown)
        }
        Err(_) => Err(ApiError::OutcomeUnknown),
    }
}

async fn open(
    api: &Api,
    caller: Option<Caller>,
    at: AccountRef,
) -> Result<TokioIo<estafette_mesh::Stream>, ApiError> {
    let head =
        postcard::to_allocvec(&Head { version: VERSION, account: at.account, caller }).unwrap_or_default();
    let stream = api.mail.open_proxy(StreamService::Http, "http", at, &head).await;
    Ok(TokioIo::new(stream.ok_or(estafette_mailstore::Error::NoShard(at.shard))?.1))
}

/// Like [`forward`], for a read whose response is streamed. The backend node limits the wait for a
/// slow client.
pub(crate) async fn download(
    api: &Api,
    caller: Caller,
    at: AccountRef,
    request: Request,
) -> Result<Response, ApiError> {
    let stream = open(api, Some(caller), at).await?;
    let (sender, connection) = http1::handshake(stream).await.map_err(|_| ApiError::NotReady)?;
    // It ends with the response, or when that is dropped.
    tokio::spawn(connection);
    match tokio::time::timeout(EXCHANGE_TIMEOUT, begin(sender, request)).await {
        Ok(Ok(response)) => Ok(response.map(Body::new)),
        _ => Err(estafette_mailstore::Error::NoShard(at.shard).into()),
    }
}

/// Sends one request and buffers its response.
async fn exchange<T>(
    stream: T,
    request: Request,
) -> Result<Response, Box<dyn std::error::Error + Send + Sync>>
where
    T: hyper::rt::Read + hyper::rt::Write + Unpin,
{
    let (sender, connection) = http1::handshake(stream).await?;
    let mut response = std::pin::pin!(send(sender, request));
    tokio::select! {
        biased;
        response = &mut response => response,
        // The response may already be buffered when the connection ends.
        _ = connection => response.await,
    }
}

async fn send(
    sender: http1::SendRequest<Body>,
    request: Request,
) -> Result<Response, Box<dyn std::error::Error + Send + Sync>> {
    let (head, body) = begin(sender, request).await?.into_parts();
    let body: Bytes = Limited::new(body, RESPONSE_MAX_BYTES).collect().await?.to_bytes();
    Ok(Response::from_parts(head, Body::from(body)))
}

/// Sends a request, and returns its response as soon as the header has arrived.
async fn begin(
    mut sender: http1::SendRequest<Body>,
    mut request: Request,
) -> Result<Response<hyper::body::Incoming>, hyper::Error> {
    // Nested routers strip their prefix from the URI, so the original one is needed.
    let uri =
        request.extensions().get::<OriginalUri>().map_or_else(|| request.uri().clone(), |uri| uri.0.clone());
    *request.uri_mut() = uri.path_and_query().cloned().map_or_else(Uri::default, Uri::from);
    let headers = request.headers_mut();
    headers.remove(header::AUTHORIZATION);
    headers.remove(header::COOKIE);
    headers.remove(header::EXPECT);
    headers.remove(header::TRANSFER_ENCODING);
    headers.insert(header::CONNECTION, HeaderValue::from_static("close"));
    let (mut head, body) = sender.send_request(request).await?.into_parts();
    head.headers.remove(header::CONNECTION);
    head.headers.remove(header::TRANSFER_ENCODING);
    Ok(Response::from_parts(head, body))
}
