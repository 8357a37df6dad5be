//! The listeners that face the internet: `https`, and `http_public` without TLS.
//!
//! Every stage of a connection has a timeout. A connection counts as a session, and also against a
//! lower limit of its own, so that web clients cannot use up the sessions or the file descriptors of
//! mail. Without TLS, no path accepts credentials.

use crate::http::connection::Connection;
use crate::http::listen::{ACCEPT_BACKOFF, Peer, Stream, handle};
use crate::http::write_timeout::{WRITE_TIMEOUT, WriteTimeout};
use crate::{ListenerKind, Server, WebProtocols, router};
use axum::Router;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use estafette_node::admission::Pool;
use estafette_node::job::{Job, Jobs};
use estafette_proxy::{Parsed, parse};
use estafette_reactor::tls::{ACME_PROTOCOL, Certificates};
use estafette_reactor::{
    ConnectionClass, ConnectionLimiter, ConnectionLimits, ConnectionPermit, RevocationSignal, Sessions,
};
use estafette_types::Current;
use estafette_types::Networks;
use hyper::Request;
use hyper::body::Incoming;
use hyper::server::conn::http1::Builder;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use rustix::process::{Resource, getrlimit};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;

/// The maximum number of connections on these listeners together.
const CONNECTIONS_MAX: usize = 4096;
/// The listeners may use one in this many of the process's file descriptors.
const DESCRIPTOR_SHARE: u64 = 8;
/// One client address, or IPv6 /64 network, may use one in this many of the connections.
const ADDRESS_SHARE: usize = 16;
/// The timeout for the header of the next request, which also ends idle connections.
const HEADER_TIMEOUT: Duration = Duration::from_secs(20);
const HEADER_MAX_BYTES: usize = 16 * 1024;
/// The timeout for the body and the handling of a request that needs no login.
const PAGE_TIMEOUT: Duration = Duration::from_secs(30);
/// The same timeout for the API, JMAP and DAV, which accept a large body only after the login.
const API_TIMEOUT: Duration = Duration::from_secs(600);

/// Serves connections from the internet.
#[derive(Clone)]
pub struct PublicServer {
    secure: Router,
    plain: Router,
    acceptor: TlsAcceptor,
    /// The time in `Strict-Transport-Security`, which is sent only with TLS (RFC 6797 §7.2).
    hsts_max_age: Current<Duration>,
    sessions: ConnectionLimiter,
    connections: ConnectionLimiter,
    logins: Pool,
    limits: Current<estafette_reactor::Limits>,
    proxy_from: Arc<Networks>,
    forwarded_from: Arc<Networks>,
}

/// The places of a connection among the web connections and among all sessions.
struct Admitted {
    permits: [ConnectionPermit; 2],
    /// Raised when the connection must give way.
    signal: Arc<RevocationSignal>,
}

/// Returns the number of connections that the limit on open files allows these listeners.
pub(crate) fn connections_max() -> usize {
    let share = getrlimit(Resource::Nofile).current.map(|files| files / DESCRIPTOR_SHARE);
    share.and_then(|share| usize::try_from(share).ok()).unwrap_or(usize::MAX).min(CONNECTIONS_MAX)
}

impl PublicServer {
    /// Prepares the routers and limits that all these listeners share. Connections from
    /// `proxy_from` must begin with a PROXY protocol header, and those from `forwarded_from` may name
    /// the client in `X-Forwarded-For`. Browsers are told to use only HTTPS for `hsts_max_age`.
    pub fn new(
        server: &Arc<Server>,
        protocols: &WebProtocols,
        certificates: &Certificates,
        sessions: &Sessions,
        proxy_from: Arc<Networks>,
        forwarded_from: Arc<Networks>,
        hsts_max_age: Current<Duration>,
    ) -> PublicServer {
        let total = connections_max();
        let limits =
            ConnectionLimits { sessions: total, sessions_per_address: total.div_ceil(ADDRESS_SHARE) };
        PublicServer {
            secure: router::build(server, ListenerKind::Internet, Some(protocols)),
            plain: estafette_domain_setup::autoconfig::plain_router(&server.public)
                .merge(server.challenge_router()),
            acceptor: certificates.https_acceptor(),
            hsts_max_age,
            sessions: sessions.limiter.clone(),
            connections: ConnectionLimiter::new(limits),
            logins: server.https_logins.clone(),
            limits: sessions.limits.clone(),
            proxy_from,
            forwarded_from,
        }
    }

    fn handshake_timeout(&self) -> Duration {
        self.limits.value().handshake_timeout
    }

    fn hsts(&self) -> Option<HeaderValue> {
        HeaderValue::try_from(format!("max-age={}", self.hsts_max_age.value().as_secs())).ok()
    }

    /// Serves a listener until the jobs stop: HTTPS if `tls` is true, and otherwise only ACME
    /// challenges, autoconfig and a redirect.
    pub fn serve(&self, listener: TcpListener, tls: bool, jobs: &mut Jobs) {
        let job = Job::continuous(if tls { "https-listener" } else { "public-http-listener" });
        jobs.add(job, &(Arc::new(self.clone()), Arc::new(listener)), move |(server, listener)| async move {
            let mut connections = JoinSet::new();
            loop {
                let accepted = listener.accept().await;
                while connections.try_join_next().is_some() {}
                match accepted {
                    Ok((stream, peer)) => {
                        let proxied = server.proxy_from.contain(peer.ip().to_canonical());
                        if let Some(admitted) = server.admit((!proxied).then_some(peer)) {
                            let serving =
                                Arc::clone(&server).connection(stream, peer, proxied, tls, admitted);
                            connections.spawn(estafette_watchdog::watch("https", serving));
                        }
                        // During a flood, the connections that have given way need a turn to close.
                        tokio::task::yield_now().await;
                    }
                    Err(error) => {
                        tracing::warn!(%error, "cannot accept an HTTP connection");
                        tokio::time::sleep(ACCEPT_BACKOFF).await;
                    }
                }
            }
        });
    }

    /// Counts a connection, against the limits per address too if its client is known. A reverse proxy
    /// carries the requests of many clients.
    fn admit(&self, client: Option<SocketAddr>) -> Option<Admitted> {
        let client = client.filter(|client| !self.forwarded_from.contain(client.ip()));
        let address = client.map(|client| client.ip());
        let acquire = |limiter: &ConnectionLimiter| limiter.acquire_as(ConnectionClass::Client, address).ok();
        let permits = acquire(&self.connections).and_then(|own| Some([own, acquire(&self.sessions)?]));
        let Some(permits) = permits else {
            metrics::counter!("estafette_http_connections_refused_total").increment(1);
            return None;
        };
        // This cannot wait for the connection's task, which may start only after a whole burst.
        let signal = Arc::<RevocationSignal>::default();
        permits.iter().for_each(|permit| permit.give_way_by(&signal));
        Some(Admitted { permits, signal })
    }

    /// Serves a connection until it ends or gives way to a new one.
    async fn connection(
        self: Arc<Self>,
        stream: TcpStream,
        client: SocketAddr,
        proxied: bool,
        tls: bool,
        admitted: Admitted,
    ) {
        let signal = Arc::clone(&admitted.signal);
        tokio::select! {
            () = self.converse(stream, client, proxied, tls, admitted) => {}
            () = signal.raised() => {}
        }
    }

    async fn converse(
        &self,
        mut stream: TcpStream,
        mut client: SocketAddr,
        proxied: bool,
        tls: bool,
        Admitted { mut permits, signal }: Admitted,
    ) {
        if proxied {
            let header = timeout(self.handshake_timeout(), read_proxy_header(&mut stream)).await;
            let Ok(Ok(source)) = header else { return };
            client = source.unwrap_or(client);
            let is_counted = !self.forwarded_from.contain(client.ip());
            if is_counted && permits.iter_mut().any(|permit| permit.set_address(client.ip()).is_err()) {
                return metrics::counter!("estafette_http_connections_refused_total").increment(1);
            }
        }
        let connection =
            Connection::new(client, Arc::clone(&self.forwarded_from), self.logins.clone(), signal);
        if !tls {
            return exchange(Box::new(stream), connection, self.plain.clone(), None).await;
        }
        match timeout(self.handshake_timeout(), Box::pin(self.acceptor.accept(stream))).await {
            // The handshake itself has answered the challenge (RFC 8737 §4).
            Ok(Ok(mut stream)) if stream.get_ref().1.alpn_protocol() == Some(ACME_PROTOCOL) => {
                let _ = timeout(self.handshake_timeout(), stream.shutdown()).await;
            }
            Ok(Ok(stream)) => exchange(Box::new(stream), connection, self.secure.clone(), self.hsts()).await,
            Ok(Err(error)) => tracing::debug!(%client, %error, "HTTPS handshake failed"),
            Err(_) => tracing::debug!(%client, "HTTPS handshake timed out"),
        }
    }
}

/// Reads exactly the PROXY protocol header, and returns the client's address if it has one.
async fn read_proxy_header(stream: &mut TcpStream) -> io::Result<Option<SocketAddr>> {
    let mut header = Vec::new();
    loop {
        match parse(&header).map_err(io::Error::other)? {
            Parsed::Header { addresses, .. } => return Ok(addresses.map(|addresses| addresses.source)),
            Parsed::Partial { wanted_bytes } => {
                let mut rest = vec![0; wanted_bytes.saturating_sub(header.len()).max(1)];
                stream.read_exact(&mut rest).await?;
                header.append(&mut rest);
            }
        }
    }
}

async fn exchange(
    stream: Box<dyn Stream>,
    connection: Arc<Connection>,
    router: Router,
    hsts: Option<HeaderValue>,
) {
    let stream = WriteTimeout::new(stream, WRITE_TIMEOUT);
    let client = connection.address;
    let peer = Peer::Client(connection);
    let service = service_fn(move |request| respond(request, peer.clone(), router.clone(), hsts.clone()));
    let mut builder = Builder::new();
    builder.timer(TokioTimer::new()).header_read_timeout(HEADER_TIMEOUT).max_buf_size(HEADER_MAX_BYTES);
    if let Err(error) = builder.serve_connection(TokioIo::new(stream), service).await {
        tracing::debug!(%client, %error, "HTTP connection failed");
    }
}

async fn respond(
    request: Request<Incoming>,
    peer: Peer,
    router: Router,
    hsts: Option<HeaderValue>,
) -> Result<Response, !> {
    let limit = if router::is_service(request.uri()) { API_TIMEOUT } else { PAGE_TIMEOUT };
    let mut response = match timeout(limit, handle(request, peer, router)).await {
        Ok(response) => response?,
        Err(_) => (StatusCode::REQUEST_TIMEOUT, [(header::CONNECTION, "close")]).into_response(),
    };
    response.headers_mut().insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    if let Some(hsts) = hsts {
        response.headers_mut().insert(header::STRICT_TRANSPORT_SECURITY, hsts);
    }
    Ok(response)
}
