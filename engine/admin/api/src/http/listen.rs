//! Serves the API over HTTP/1.1 on the control socket and on a TCP listener.
//!
//! Each listener bounds its connections and closes those that are slow to send a header or to
//! read a response. Aborting a listener's task also closes its connections.

use super::anonymous::AnonymousLimits;
use super::connection::Connection;
use super::drain::Drain;
use super::socket;
use super::stand_in::ProbedListener;
use super::write_timeout::{WRITE_TIMEOUT, WriteTimeout};
use crate::{ListenerKind, router};
use crate::{Server, WebProtocols};
use axum::Router;
use axum::extract::ConnectInfo;
use axum::response::{IntoResponse, Response};
use estafette_node::admission::Pool;
use estafette_node::job::{Done, Job, Jobs};
use estafette_proxy::forwarded_client;
use estafette_reactor::{ConnectionLimiter, ConnectionLimits};
use estafette_types::Networks;
use hyper::Request;
use hyper::body::Incoming;
use hyper::header::{EXPECT, HeaderValue};
use hyper::server::conn::http1::Builder;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use std::future::Future;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpListener;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tower_service::Service;

/// The maximum number of concurrent connections on one listener.
pub(crate) const CONNECTIONS_MAX: usize = 256;
/// How long a connection without a login keeps its place on a full `http` listener. New connections wait
/// meanwhile, so that a burst of requests is served in order.
const PATIENCE: Duration = Duration::from_secs(2);
/// The interval at which a new connection asks a full `http` listener for a place.
const PLACE_POLL: Duration = Duration::from_millis(5);
/// The timeout for receiving the header of the next request.
const HEADER_TIMEOUT: Duration = Duration::from_secs(60);
/// The timeout for a blocked write on the control socket, whose client may be writing to a slow pipe.
const LOCAL_WRITE_TIMEOUT: Duration = Duration::from_secs(120);
/// The maximum size of a request header.
const HEADER_MAX_BYTES: usize = 64 * 1024;
/// The backoff after `accept` fails, for example for lack of file descriptors.
pub(crate) const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);

/// Serves the control socket in the data directory.
///
/// # Errors
/// If the socket cannot be created.
pub fn serve_local(server: &Arc<Server>, data: &Path, jobs: &mut Jobs) -> io::Result<()> {
    let listener = socket::listen(data)?;
    let router = router::build(server, ListenerKind::LocalSocket, None);
    jobs.add(
        Job::continuous("control-socket"),
        &(Arc::new(listener), router),
        |(listener, router)| async move {
            serve(|| async { Ok((listener.accept().await?.0, Peer::Local)) }, router).await;
            Ok(Done)
        },
    );
    Ok(())
}

/// Serves a TCP listener, on which requests must authenticate. The hosts in `forwarded_from` may name
/// the client in `X-Forwarded-For`.
pub fn serve_network(
    server: &Arc<Server>,
    protocols: &WebProtocols,
    listener: TcpListener,
    forwarded_from: &Arc<Networks>,
    jobs: &mut Jobs,
) {
    let router = router::build(server, ListenerKind::Network, Some(protocols));
    let logins = server.http_logins.clone();
    let listener = ProbedListener::new(listener, &router, forwarded_from, &logins);
    jobs.add(
        Job::continuous("http-listener"),
        &(Arc::new(listener), router, Arc::clone(forwarded_from), logins),
        |(listener, router, forwarded_from, logins)| async move {
            accept_network(&listener, router, forwarded_from, logins).await;
            Ok(Done)
        },
    );
}

async fn accept_network(listener: &ProbedListener, router: Router, proxies: Arc<Networks>, logins: Pool) {
    let limits = ConnectionLimits { sessions: CONNECTIONS_MAX, sessions_per_address: CONNECTIONS_MAX };
    let limiter = ConnectionLimiter::new(limits).with_patience(PATIENCE);
    let mut connections = JoinSet::new();
    loop {
        let (stream, address) = match listener.accept().await {
            Ok(accepted) => accepted,
            Err(error) => {
                tracing::warn!(%error, "cannot accept an API connection");
                tokio::time::sleep(ACCEPT_BACKOFF).await;
                continue;
            }
        };
        while connections.try_join_next().is_some() {}
        // Without this option, responses are only slower.
        let _ = stream.set_nodelay(true);
        // Logins cannot fill the listener, so a place becomes free within `PATIENCE`.
        let permit = loop {
            match limiter.acquire_injected() {
                Ok(permit) => break permit,
                Err(_) => tokio::time::sleep(PLACE_POLL).await,
            }
        };
        let signal = Arc::default();
        permit.give_way_by(&signal);
        let connection = Connection::new(address, Arc::clone(&proxies), logins.clone(), Arc::clone(&signal));
        let router = router.clone();
        connections.spawn(estafette_watchdog::watch("http", async move {
            tokio::select! {
                () = exchange(Box::new(stream), Peer::Client(connection), router) => {}
                () = signal.raised() => {}
            }
            drop(permit);
        }));
    }
}

/// The other end of a connection.
#[derive(Clone)]
pub(crate) enum Peer {
    Local,
    Client(Arc<Connection>),
}

/// Marks a request that comes from this host, or from a trusted proxy that has received it with TLS.
#[derive(Clone, Copy)]
pub(crate) struct Confidential;

pub(crate) async fn serve<S, F, A>(accept: F, router: Router)
where
    S: AsyncRead + AsyncWrite + Send + Unpin + 'static,
    A: Future<Output = io::Result<(S, Peer)>>,
    F: Fn() -> A,
{
    let permits = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    let mut connections = JoinSet::new();
    while let Ok(permit) = Arc::clone(&permits).acquire_owned().await {
        while connections.try_join_next().is_some() {}
        match accept().await {
            Ok((stream, peer)) => {
                let router = router.clone();
                connections.spawn(estafette_watchdog::watch("http", async move {
                    exchange(Box::new(stream), peer, router).await;
                    drop(permit);
                }));
            }
            Err(error) => {
                tracing::warn!(%error, "cannot accept an API connection");
                tokio::time::sleep(ACCEPT_BACKOFF).await;
            }
        }
    }
}

/// A connection of any kind. hyper's server is large, and is compiled for each type of stream.
pub(crate) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

async fn exchange(stream: Box<dyn Stream>, peer: Peer, router: Router) {
    let timeout = if matches!(peer, Peer::Local) { LOCAL_WRITE_TIMEOUT } else { WRITE_TIMEOUT };
    let stream = WriteTimeout::new(stream, timeout);
    let service = service_fn(move |request| handle(request, peer.clone(), router.clone()));
    let mut builder = Builder::new();
    builder.timer(TokioTimer::new()).header_read_timeout(HEADER_TIMEOUT).max_buf_size(HEADER_MAX_BYTES);
    if let Err(error) = builder.serve_connection(TokioIo::new(stream), service).await {
        tracing::debug!(%error, "API connection failed");
    }
}

pub(crate) async fn handle(
    request: Request<Incoming>,
    peer: Peer,
    mut router: Router,
) -> Result<Response, !> {
    let expects_continue = request.headers().contains_key(EXPECT);
    let drain = Drain::default();
    let limits = AnonymousLimits::default();
    let mut request = request.map(|body| limits.wrap(drain.wrap(body)));
    let mut in_progress = None;
    if let Peer::Client(connection) = peer {
        let address = connection.address;
        let proxies = &connection.proxies;
        let has_tls = request.headers().get("x-forwarded-proto").is_some_and(|scheme| scheme == "https");
        if address.ip().to_canonical().is_loopback() || (has_tls && proxies.contain(address.ip())) {
            request.extensions_mut().insert(Confidential);
        }
        let fields = request.headers().get_all("x-forwarded-for").into_iter().map(HeaderValue::as_bytes);
        let client = forwarded_client(address, fields, |ip| proxies.contain(ip));
        request.extensions_mut().insert(ConnectInfo(client));
        request.extensions_mut().insert(limits.clone());
        in_progress = Some(connection.begin_request());
        request.extensions_mut().insert(connection);
    } else {
        limits.lift();
    }
    let response = router.call(request).await?;
    drain.discard(expects_continue).await;
    let response = limits.violation().map_or(response, IntoResponse::into_response);
    Ok(match in_progress {
        Some(in_progress) => in_progress.end_with(response),
        None => response,
    })
}
