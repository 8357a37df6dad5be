//! Accepts connections on every session thread, and starts a session for each.

use crate::Error;
use crate::driver::Driver;
use crate::limiter::{ConnectionLimiter, ConnectionPermit};
use crate::listener_metrics::ListenerMetrics;
use crate::protocol::{Limits, Peer, Protocol, Refusal, Service, SessionId};
use crate::proxy_header::read_header;
use crate::stream::Stream;
use crate::thread::{Core, Listening, Socket, Threads, within, yield_now};
use crate::xclient::Xclient;
use estafette_proxy::Addresses;
use estafette_types::Current;
use estafette_types::Networks;
use socket2::{Domain, Protocol as Ip, Socket as Socket2, Type};
use std::collections::VecDeque;
use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::{Notify, mpsc, watch};
use tokio_rustls::TlsAcceptor;
use tracing::field::{self, Empty};
use tracing::{Instrument, debug, info_span, warn};

/// The `listen` backlog of each socket.
const BACKLOG: i32 = 4096;
/// The backoff after a failed accept, which usually means a lack of descriptors or memory.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(50);
/// The connections that a listener accepts before their tasks run. Each holds a descriptor until its
/// task applies the limits, so a whole backlog could take those of the store.
const ACCEPT_BATCH: u64 = 8;

/// The timeout for sending the rejection to a client that exceeds a connection limit.
const REFUSAL_TIMEOUT: Duration = Duration::from_secs(1);

static SESSIONS: AtomicU64 = AtomicU64::new(1);

/// The sockets of one address, and the options for their connections.
pub struct Listener {
    /// The sockets that [`bind`] returned.
    pub sockets: Vec<TcpListener>,
    /// The TLS configuration, for STARTTLS or implicit TLS.
    pub acceptor: Option<TlsAcceptor>,
    /// Whether connections begin with a TLS handshake (RFC 8314).
    pub implicit_tls: bool,
    /// The timeouts of the sessions.
    pub limits: Current<Limits>,
    /// The load balancers, whose connections must begin with a PROXY protocol header.
    pub proxy_from: Arc<Networks>,
    /// The proxies that may name their client within the protocol. The address after any PROXY header counts.
    pub xclient_from: Arc<Networks>,
}

/// Binds `count` sockets to `address` with `SO_REUSEPORT`, one for each session thread. The kernel
/// distributes the connections among them.
///
/// `user_timeout` is the `TCP_USER_TIMEOUT`: how long the kernel waits for a peer that accepts no
/// data, even after the session has ended.
///
/// # Errors
/// [`Error::Bind`] if the address is in use or cannot be bound.
pub fn bind(address: SocketAddr, count: usize, user_timeout: Duration) -> Result<Vec<TcpListener>, Error> {
    let attempt = |address: SocketAddr, shared: bool| {
        let socket = Socket2::new(Domain::for_address(address), Type::STREAM, Some(Ip::TCP))?;
        socket.set_reuse_address(true)?;
        socket.set_reuse_port(shared)?;
        socket.set_nonblocking(true)?;
        socket.bind(&address.into())?;
        if shared {
            // Accepted connections inherit these options.
            socket.set_tcp_nodelay(true)?;
            socket.set_tcp_user_timeout(Some(user_timeout))?;
            socket.listen(BACKLOG)?;
        }
        std::io::Result::Ok(TcpListener::from(socket))
    };
    let bind = || {
        // An exclusive bind comes first. It detects another process that has bound the port with
        // `SO_REUSEPORT`.
        drop(attempt(address, false)?);
        let mut sockets = vec![attempt(address, true)?];
        let address = match sockets.first() {
            Some(first) => first.local_addr()?,
            None => address,
        };
        for _ in 1..count.max(1) {
            sockets.push(attempt(address, true)?);
        }
        std::io::Result::Ok(sockets)
    };
    bind().map_err(|source| Error::Bind { address, source })
}

/// The state that the sessions of a listener share.
pub(crate) struct Serving<P> {
    pub(crate) protocol: Arc<P>,
    pub(crate) acceptor: Option<TlsAcceptor>,
    pub(crate) implicit_tls: bool,
    pub(crate) limits: Current<Limits>,
    pub(crate) proxy_from: Arc<Networks>,
    pub(crate) xclient_from: Arc<Networks>,
    pub(crate) metrics: Arc<ListenerMetrics>,
    pub(crate) limiter: ConnectionLimiter,
}

/// Signals the end of an accept loop, also after a panic.
struct Accepting(Arc<Notify>);

impl Drop for Accepting {
    fn drop(&mut self) {
        self.0.notify_one();
    }
}

/// Serves a listener. Completes after `stopping` has become true and either all sessions have ended
/// or the drain timeout has expired. It completes before that only if an accept loop has failed.
pub async fn serve<P: Protocol>(
    threads: Arc<Threads>,
    protocol: Arc<P>,
    listener: Listener,
    limiter: ConnectionLimiter,
    mut stopping: watch::Receiver<bool>,
) {
    let Listener { sockets, acceptor, implicit_tls, limits, proxy_from, xclient_from } = listener;
    let metrics = Arc::new(ListenerMetrics::new(protocol.name(), P::Service::REQUEST_KINDS));
    let name = protocol.name();
    let serving = Arc::new(Serving {
        protocol,
        acceptor,
        implicit_tls,
        limits: limits.clone(),
        proxy_from,
        xclient_from,
        metrics,
        limiter,
    });
    // Every task holds a clone, so the channel closes when the last session ends.
    let (alive, mut ended) = mpsc::channel::<()>(1);
    let loop_ended = Arc::new(Notify::new());
    for (thread, socket) in sockets.into_iter().enumerate() {
        let serving = Arc::clone(&serving);
        let alive = alive.clone();
        let accepting = Accepting(Arc::clone(&loop_ended));
        threads.spawn(thread, move || async move {
            accept(serving, socket, alive).await;
            drop(accepting);
        });
    }
    drop(alive);
    tokio::select! {
        () = async { drop(stopping.wait_for(|stop| *stop).await) } => {}
        () = loop_ended.notified() => {}
    }
    // At shutdown, another listener may have ended all accept loops already.
    if stopping.has_changed().is_ok() && !*stopping.borrow() {
        tracing::error!(listener = name, "the listener no longer accepts connections");
        return;
    }
    threads.notify_stopping();
    if tokio::time::timeout(limits.value().drain_timeout, ended.recv()).await.is_err() {
        warn!(listener = name, "drain timeout expired; closing the remaining sessions");
    }
}

async fn accept<P: Protocol>(serving: Arc<Serving<P>>, socket: TcpListener, alive: mpsc::Sender<()>) {
    let listening = socket.local_addr().and_then(|local| Ok((Listening::new(socket)?, local)));
    let (mut listening, local) = match listening {
        Ok(listening) => listening,
        Err(error) => {
            tracing::error!(listener = serving.protocol.name(), %error, "cannot register the listening socket");
            return;
        }
    };
    let core = Core::current();
    let mut count = 0_u64;
    while let Some(accepted) = listening.accept().await {
        fail::fail_point!("reactor::accept");
        match accepted {
            Ok((socket, remote)) => {
                let serving = Arc::clone(&serving);
                let alive = alive.clone();
                core.spawn(serving.protocol.name(), async move {
                    connection(&serving, socket, remote, local).await;
                    drop(alive);
                });
                count = count.wrapping_add(1);
                if count.is_multiple_of(ACCEPT_BATCH) {
                    yield_now().await;
                }
            }
            Err(error) => {
                warn!(listener = serving.protocol.name(), %error, "accept failed");
                let _ = within(ACCEPT_BACKOFF, std::future::pending::<()>()).await;
            }
        }
    }
}

async fn connection<P: Protocol>(
    serving: &Serving<P>,
    mut socket: Socket,
    mut remote: SocketAddr,
    mut local: SocketAddr,
) {
    let name = serving.protocol.name();
    if serving.proxy_from.contain(remote.ip()) {
        // The header comes first, because the limiter must count the real client address.
        let core = Core::current();
        let header = core.unless_stopping(read_header(&mut socket));
        let header = Box::pin(within(serving.limits.value().handshake_timeout, header)).await.flatten();
        match header.unwrap_or(Err(Error::Timeout("the PROXY header"))) {
            Ok(Some(Addresses { source, destination })) => {
                remote = source;
                local = destination;
            }
            Ok(None) => {}
            Err(error) => {
                debug!(listener = name, balancer = %remote, %error, "missing or invalid PROXY protocol header");
                return;
            }
        }
    }
    let is_proxy = serving.xclient_from.contain(remote.ip());
    let address = (!is_proxy).then_some(remote.ip());
    let permit = match serving.limiter.acquire_as(serving.protocol.class(), address) {
        Ok(permit) => permit,
        Err(why) => {
            serving.metrics.rejected(why);
            if !serving.implicit_tls {
                let mut say = VecDeque::from([serving.protocol.refusal(why)]);
                let _ = Box::pin(within(REFUSAL_TIMEOUT, socket.send(&mut say))).await;
            }
            return;
        }
    };
    let peer = Peer { session: next_session(), remote, local, implicit_tls: serving.implicit_tls };
    let mut driver = driver(serving, serving.protocol.open(peer), socket);
    if let Some(signal) = driver.revocation_signal() {
        permit.give_way_by(signal);
    }
    let permit = if is_proxy {
        driver.trust_proxy(Xclient {
            proxies: Arc::clone(&serving.xclient_from),
            permit,
            refusal: serving.protocol.refusal(Refusal::Address),
        });
        None
    } else {
        Some(permit)
    };
    session(serving, driver, peer, permit).await;
}

pub(crate) fn next_session() -> SessionId {
    SessionId(SESSIONS.fetch_add(1, Ordering::Relaxed))
}

pub(crate) fn driver<P: Protocol>(
    serving: &Serving<P>,
    opened: (P::SessionMachine, P::Service),
    socket: Socket,
) -> Box<Driver<P>> {
    let stream = Stream::Plain(socket);
    let acceptor = serving.acceptor.clone();
    Box::new(Driver::new(opened, stream, acceptor, serving.limits.value(), Arc::clone(&serving.metrics)))
}

/// Runs a session to its end. No large argument is passed by value, because a future reserves space
/// for its arguments for its whole life, which would enlarge every idle session. `permit` is `None` for
/// a trusted proxy, whose permit the driver holds.
pub(crate) async fn session<P: Protocol>(
    serving: &Serving<P>,
    mut driver: Box<Driver<P>>,
    peer: Peer,
    permit: Option<ConnectionPermit>,
) {
    let name = serving.protocol.name();
    let _open = serving.metrics.opened();
    let span = info_span!(
        "session",
        id = %peer.session,
        listener = name,
        proxy = permit.is_none().then(|| field::display(peer.remote)),
        client = permit.is_some().then(|| field::display(peer.remote)),
        login = Empty
    );
    let ended = driver.run(serving.implicit_tls).instrument(span.clone()).await;
    span.in_scope(|| match ended {
        Ok(()) => debug!("session ended"),
        Err(error) => debug!(%error, "session aborted"),
    });
    serving.metrics.record_traffic(driver.traffic.received_bytes, driver.traffic.sent_bytes);
    drop(permit);
}

#[cfg(test)]
mod tests {
    use super::*;
    use bytes::{Bytes, BytesMut};
    use estafette_machine::{Actions, Now, SessionMachine, Tls};

    /// The size of the test's state machine.
    const BYTES: usize = 64 * 1024;

    struct Large([u8; BYTES]);

    impl SessionMachine for Large {
        type Request = ();
        type Response = ();
        fn opened(&mut self, _: Now, _: &mut Actions<()>) {}
        fn input_limit(&self) -> usize {
            self.0.len()
        }
        fn received(&mut self, _: Now, _: &mut BytesMut, _: &mut Actions<()>) {}
        fn overflowed(&mut self, _: Now, _: &mut BytesMut, _: &mut Actions<()>) {}
        fn responded(&mut self, _: Now, (): (), _: &mut Actions<()>) {}
        fn timed_out(&mut self, _: Now, _: &mut Actions<()>) {}
        fn secured(&mut self, _: Now, _: Tls, _: &mut Actions<()>) {}
        fn closed(&mut self, _: Now, _: &mut Actions<()>) {}
        fn shutdown(&mut self, _: Now, _: &mut Actions<()>) {}
    }

    impl Service<Large> for () {
        const REQUEST_KINDS: &'static [&'static str] = &[];
        fn request_kind((): &()) -> usize {
            0
        }
        async fn handle(&mut self, (): ()) {}
    }

    struct LargeProtocol;

    impl Protocol for LargeProtocol {
        type SessionMachine = Large;
        type Service = ();
        fn name(&self) -> &'static str {
            "large"
        }
        fn open(&self, _: Peer) -> (Large, ()) {
            (Large([0; BYTES]), ())
        }
        fn refusal(&self, _: Refusal) -> Bytes {
            Bytes::new()
        }
    }

    fn size_of_future<S, F>(
        _: impl FnOnce(&'static Serving<LargeProtocol>, S, SocketAddr, SocketAddr) -> F,
    ) -> usize {
        size_of::<F>()
    }

    /// A copy of the state machine in the connection's future would enlarge every idle session.
    #[test]
    fn the_future_of_a_connection_does_not_hold_the_session_itself() {
        let bytes = size_of_future(|serving, socket: Socket, remote, local| {
            connection::<LargeProtocol>(serving, socket, remote, local)
        });
        assert!(bytes < BYTES / 16, "{bytes} bytes");
    }
}
