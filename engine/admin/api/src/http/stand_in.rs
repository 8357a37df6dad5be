//! Answers the probes and scrapes of the `http` listener while the runtime is stalled (decision 140).
//!
//! A load balancer takes silence for a failure, so one stall on every node would take all of them out of
//! service. During a stall, a thread of its own therefore accepts on the same socket. It serves the
//! connections that begin with a probe or a scrape, and leaves the others to the runtime.

use super::listen::{ACCEPT_BACKOFF, Peer, handle};
use axum::Router;
use estafette_node::admission::Pool;
use estafette_types::Networks;
use estafette_watchdog::{Stall, ThreadKind};
use hyper::server::conn::http1::Builder;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use std::io;
use std::net::SocketAddr;
use std::os::fd::{AsFd, OwnedFd};
use std::sync::Arc;
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Mutex, mpsc};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

/// The beginnings of the requests that are answered during a stall.
const PROBES: [&[u8]; 3] = [b"GET /health/", b"HEAD /health/", b"GET /metrics"];
/// The most connections that are examined or served at one time, and the most that wait for the runtime.
/// Further ones that would have to wait are closed.
const CONNECTIONS_MAX: usize = 64;
/// The time in which a probe must begin its request, and the time in which it must have read the response.
const REQUEST_TIMEOUT: Duration = Duration::from_millis(200);
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);

/// A connection that belongs to no runtime, and its client.
type Connection = (std::net::TcpStream, SocketAddr);

/// A listening socket whose probes are answered even while the runtime is stalled.
pub(crate) struct ProbedListener {
    listener: TcpListener,
    /// The other connections that the stand-in has accepted. Dropping this ends its thread.
    left_over: Mutex<mpsc::Receiver<Connection>>,
}

#[derive(Clone)]
struct StandIn {
    router: Router,
    forwarded_from: Arc<Networks>,
    logins: Pool,
    left_over: mpsc::Sender<Connection>,
}

impl ProbedListener {
    /// Starts the stand-in, on a blocking thread of the current runtime.
    pub(crate) fn new(
        listener: TcpListener,
        router: &Router,
        forwarded_from: &Arc<Networks>,
        logins: &Pool,
    ) -> Self {
        let (left_over, receiver) = mpsc::channel(CONNECTIONS_MAX);
        let stand_in = StandIn {
            router: router.clone(),
            forwarded_from: Arc::clone(forwarded_from),
            logins: logins.clone(),
            left_over,
        };
        let socket = listener.as_fd().try_clone_to_owned();
        tokio::task::spawn_blocking(move || {
            if let Err(error) = socket.and_then(|socket| stand_in.run(&socket)) {
                tracing::warn!(%error, "probes will not be answered during a stall");
            }
        });
        ProbedListener { listener, left_over: Mutex::new(receiver) }
    }

    /// Returns the next connection. The future is cancellation safe.
    pub(crate) async fn accept(&self) -> io::Result<(TcpStream, SocketAddr)> {
        let mut left_over = self.left_over.lock().await;
        tokio::select! {
            biased;
            Some((stream, client)) = left_over.recv() => Ok((TcpStream::from_std(stream)?, client)),
            accepted = self.listener.accept() => accepted,
        }
    }
}

fn stalls_runtime(stalls: &[Stall]) -> bool {
    stalls.iter().any(|stall| stall.thread == ThreadKind::Runtime)
}

impl StandIn {
    /// Blocks until the [`ProbedListener`] is dropped.
    fn run(&self, socket: &OwnedFd) -> io::Result<()> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        runtime.block_on(async {
            tokio::select! {
                () = self.left_over.closed() => Ok(()),
                failed = self.serve_stalls(socket) => failed,
            }
        })
    }

    async fn serve_stalls(&self, socket: &OwnedFd) -> io::Result<()> {
        let mut stalls = estafette_watchdog::stalls();
        let mut connections = JoinSet::new();
        while stalls.wait_for(|stalls| stalls_runtime(stalls)).await.is_ok() {
            let listener = TcpListener::from_std(socket.try_clone()?.into())?;
            tokio::select! {
                _ = stalls.wait_for(|stalls| !stalls_runtime(stalls)) => {}
                () = self.accept_all(&listener, &mut connections) => {}
            }
        }
        Ok(())
    }

    async fn accept_all(&self, listener: &TcpListener, connections: &mut JoinSet<()>) {
        loop {
            if connections.len() >= CONNECTIONS_MAX {
                connections.join_next().await;
            }
            match listener.accept().await {
                Ok((stream, client)) => drop(connections.spawn(self.clone().connection(stream, client))),
                Err(_) => sleep(ACCEPT_BACKOFF).await,
            }
        }
    }

    async fn connection(self, stream: TcpStream, client: SocketAddr) {
        let mut beginning = [0; 16];
        let _ = timeout(REQUEST_TIMEOUT, stream.peek(&mut beginning)).await;
        if !PROBES.iter().any(|probe| beginning.starts_with(probe)) {
            if let Ok(stream) = stream.into_std() {
                let _ = self.left_over.try_send((stream, client));
            }
            return;
        }
        let connection =
            super::connection::Connection::new(client, self.forwarded_from, self.logins, Arc::default());
        let peer = Peer::Client(connection);
        let router = self.router;
        let service = service_fn(move |request| handle(request, peer.clone(), router.clone()));
        let stream: Box<dyn super::listen::Stream> = Box::new(stream);
        // A second request on the connection could be anything.
        let serving = Builder::new().keep_alive(false).serve_connection(TokioIo::new(stream), service);
        let _ = timeout(RESPONSE_TIMEOUT, serving).await;
    }
}
