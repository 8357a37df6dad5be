//! Runs sessions on connections that the program injects, such as sessions proxied by other nodes.
//!
//! Injected sessions use the same driver, metrics and timeouts as accepted ones, and are notified
//! and drained with them at shutdown. They do not count towards the limit per client address, which
//! the node that holds the client's connection enforces. An injected connection has no TLS, so the
//! caller is responsible for its security.

use crate::Error;
use crate::limiter::ConnectionLimiter;
use crate::listener::{Serving, driver, next_session, session};
use crate::listener_metrics::ListenerMetrics;
use crate::protocol::{Limits, Peer, Protocol, Service};
use crate::thread::{Socket, Threads};
use estafette_types::Current;
use estafette_types::Networks;
use parking_lot::Mutex;
use std::future::Future;
use std::net::SocketAddr;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use tokio::sync::{mpsc, oneshot, watch};
use tracing::warn;

/// Starts sessions of one protocol on connections that no listener accepted.
pub struct Injector<P> {
    serving: Arc<Serving<P>>,
    /// `None` after shutdown has begun.
    open: Mutex<Option<Open>>,
    next_thread: AtomicUsize,
}

struct Open {
    threads: Arc<Threads>,
    /// Every session holds a clone, so the channel closes when the last session ends.
    alive: mpsc::Sender<()>,
}

impl<P: Protocol> Injector<P> {
    /// Returns the injector and its drain future. The future completes after `stopping` has become
    /// true and either all sessions have ended or the drain timeout has expired.
    pub fn new(
        threads: Arc<Threads>,
        protocol: Arc<P>,
        limits: Current<Limits>,
        limiter: ConnectionLimiter,
        mut stopping: watch::Receiver<bool>,
    ) -> (Arc<Injector<P>>, impl Future<Output = ()> + Send + 'static) {
        let name = protocol.name();
        let metrics = Arc::new(ListenerMetrics::new(name, P::Service::REQUEST_KINDS));
        let acceptor = None;
        let proxy_from = Arc::new(Networks::default());
        let xclient_from = Arc::default();
        let serving = Serving {
            protocol,
            acceptor,
            implicit_tls: false,
            limits: limits.clone(),
            proxy_from,
            xclient_from,
            metrics,
            limiter,
        };
        let (alive, mut ended) = mpsc::channel::<()>(1);
        let injector = Arc::new(Injector {
            serving: Arc::new(serving),
            open: Mutex::new(Some(Open { threads, alive })),
            next_thread: AtomicUsize::new(0),
        });
        let stopped = Arc::clone(&injector);
        let drained = async move {
            let _ = stopping.wait_for(|stop| *stop).await;
            let open = stopped.open.lock().take();
            if let Some(Open { threads, .. }) = &open {
                threads.notify_stopping();
            }
            drop(open.map(|open| open.alive));
            if tokio::time::timeout(limits.value().drain_timeout, ended.recv()).await.is_err() {
                warn!(listener = name, "drain timeout expired; closing the remaining proxied sessions");
            }
        };
        (injector, drained)
    }

    /// Returns the listener name of the sessions in logs and metrics.
    pub fn name(&self) -> &'static str {
        self.serving.protocol.name()
    }

    /// Returns the protocol of the sessions.
    pub fn protocol(&self) -> &P {
        &self.serving.protocol
    }

    /// Runs the session that `open` creates on one end of a socket pair, and returns once it has
    /// started. `remote` and `local` are the addresses of the client's own connection.
    ///
    /// # Errors
    /// [`Error::Full`] at the session limit, [`Error::Stopping`] during shutdown, and
    /// [`Error::Connection`] if the I/O driver cannot register the socket.
    pub async fn inject(
        &self,
        socket: UnixStream,
        (remote, local): (SocketAddr, SocketAddr),
        open: impl FnOnce(Peer) -> (P::SessionMachine, P::Service) + Send + 'static,
    ) -> Result<(), Error> {
        let (threads, alive) = match &*self.open.lock() {
            Some(Open { threads, alive }) => (Arc::clone(threads), alive.clone()),
            None => return Err(Error::Stopping),
        };
        let permit = self.serving.limiter.acquire_injected().map_err(|why| {
            self.serving.metrics.rejected(why);
            Error::Full
        })?;
        let peer = Peer { session: next_session(), remote, local, implicit_tls: false };
        let serving = Arc::clone(&self.serving);
        let socket = OwnedFd::from(socket);
        let (begun, outcome) = oneshot::channel();
        let thread = self.next_thread.fetch_add(1, Ordering::Relaxed);
        threads.spawn(thread, move || async move {
            match Socket::adopt(socket).await {
                Ok(socket) => {
                    // If the caller is gone, the other end is closed, and the session sees the end
                    // of input.
                    let _ = begun.send(Ok(()));
                    let driver = driver(&serving, open(peer), socket);
                    session(&serving, driver, peer, Some(permit)).await;
                }
                Err(error) => _ = begun.send(Err(error)),
            }
            drop(alive);
        });
        drop(threads);
        match outcome.await {
            Ok(begun) => Ok(begun?),
            // The session thread has exited.
            Err(_) => Err(Error::Stopping),
        }
    }
}
