//! The server side: accepts connections, performs the handshake and serves members. Other clients
//! may only send a join request.
//!
//! - A peer's identity comes from its certificate.
//! - Unauthenticated connections are limited in time, bytes and number. At the limit, the oldest is
//!   closed.
//! - A member has one connection per channel. A new connection replaces the old one.

use crate::connection::{self, ConnectionParams};
use crate::frame::{Kind, TEXT_MAX_BYTES};
use crate::handshake::{finish, receive, refuse, same_cluster, send};
use crate::hello::{Hello, Purpose};
use crate::members::{Admitted, Shared};
use crate::meters::{self, Traffic};
use crate::outgoing::queue;
use crate::serving::Serving;
use crate::{NodeName, streaming, tls};
use bytes::{Bytes, BytesMut};
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::task::AbortHandle;
use tokio::time::{sleep, timeout};
use tokio_rustls::server::TlsStream;

/// The delay after a failed accept, for example when file descriptors run out.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);

/// Accepts connections until the future is dropped. Each connection holds a clone of `alive`.
pub(crate) async fn listen(listener: TcpListener, shared: Arc<Shared>, alive: mpsc::Sender<()>) {
    let pending = Arc::new(PendingHandshakes::default());
    loop {
        match listener.accept().await {
            Ok((stream, from)) => {
                let shared = Arc::clone(&shared);
                let alive = alive.clone();
                pending.enter(shared.local.settings.handshakes_max, |slot| {
                    let task = tokio::spawn(estafette_watchdog::watch("mesh", async move {
                        handle_connection(&shared, stream, from, slot, alive).await;
                    }));
                    task.abort_handle()
                });
            }
            Err(error) => {
                tracing::warn!(%error, "cannot accept peer connection");
                sleep(ACCEPT_BACKOFF).await;
            }
        }
    }
}

/// The connections that have not completed the handshake, oldest first.
#[derive(Default)]
struct PendingHandshakes(Mutex<Waiting>);

#[derive(Default)]
struct Waiting {
    last: u64,
    /// The handle is `None` until the task has been spawned.
    oldest_first: VecDeque<(u64, Option<AbortHandle>)>,
}

impl PendingHandshakes {
    /// Spawns a handshake task in a new slot, and aborts the oldest task if there are more than
    /// `max`.
    fn enter(self: &Arc<Self>, max: usize, begin: impl FnOnce(Slot) -> AbortHandle) {
        let number = {
            let mut waiting = self.0.lock();
            waiting.last += 1;
            let number = waiting.last;
            waiting.oldest_first.push_back((number, None));
            number
        };
        let task = begin(Slot { pending: Arc::clone(self), number });
        let mut waiting = self.0.lock();
        // The entry is gone if the handshake has already finished.
        if let Some((_, slot)) = waiting.oldest_first.iter_mut().rfind(|(n, _)| *n == number) {
            *slot = Some(task);
        }
        let too_many = waiting.oldest_first.len() > max.max(1);
        let oldest = if too_many { waiting.oldest_first.pop_front() } else { None };
        drop(waiting);
        if let Some((_, Some(oldest))) = oldest {
            meters::refused("connection_limit");
            oldest.abort();
        }
    }
}

/// A slot in [`PendingHandshakes`], released on drop.
struct Slot {
    pending: Arc<PendingHandshakes>,
    number: u64,
}

impl Drop for Slot {
    fn drop(&mut self) {
        self.pending.0.lock().oldest_first.retain(|(number, _)| *number != self.number);
    }
}

/// An accepted connection after the TLS handshake and the peer's hello.
pub(crate) struct Incoming {
    pub(crate) stream: TlsStream<TcpStream>,
    pub(crate) buffer: BytesMut,
    /// The node named in the client certificate, if there is one.
    node: Option<NodeName>,
    hello: Result<Hello, String>,
}

/// Authenticates the peer and dispatches on the purpose of the connection. `alive` is held until
/// the connection ends.
async fn handle_connection(
    shared: &Arc<Shared>,
    stream: TcpStream,
    from: SocketAddr,
    slot: Slot,
    alive: mpsc::Sender<()>,
) {
    let settings = &shared.local.settings;
    let incoming = match timeout(settings.connect_timeout(), accept_handshake(shared, stream)).await {
        Ok(Ok(incoming)) => incoming,
        Ok(Err(reason)) => {
            meters::refused("handshake");
            return tracing::debug!(%from, reason, "peer handshake failed");
        }
        Err(_) => return meters::refused("timeout"),
    };
    let refused = match (&incoming.hello, incoming.node) {
        (Err(reason), _) => reason.clone(),
        (Ok(Hello { purpose: Purpose::Join, .. }), _) => return join(shared, incoming, from, slot).await,
        (Ok(hello @ Hello { purpose: Purpose::Requests(channel), .. }), Some(node)) => {
            match shared.admit(node, *channel) {
                Ok(admitted) => {
                    drop(slot);
                    let hello = *hello;
                    let channel = channel.label();
                    let reason = response(shared, incoming, admitted, &hello).await;
                    return tracing::info!(peer = node.0, channel, %from, %reason, "peer disconnected");
                }
                Err(reason) => reason,
            }
        }
        (Ok(Hello { purpose: Purpose::Stream, .. }), Some(node)) => match shared.admit_stream(node) {
            Ok(admitted) => {
                drop(slot);
                return Box::pin(streaming::take(shared, incoming, admitted, node, alive)).await;
            }
            Err(reason) => reason,
        },
        (Ok(_), None) => "a client certificate is required, except for join requests".to_owned(),
    };
    meters::refused("unauthorized");
    tracing::warn!(%from, node = incoming.node.map(|node| node.0), reason = refused, "peer connection refused");
    refuse(incoming.stream, &refused, settings.goodbye()).await;
}

async fn accept_handshake(shared: &Shared, stream: TcpStream) -> Result<Incoming, String> {
    stream.set_nodelay(true).map_err(|e| e.to_string())?;
    let tls = shared.local.tls.load_full();
    let mut stream = tls.acceptor.accept(stream).await.map_err(|e| tls::describe(&e))?;
    let node = tls::peer(stream.get_ref().1);
    let mut buffer = BytesMut::new();
    let first = receive(&mut stream, &mut buffer, TEXT_MAX_BYTES).await?;
    if first.kind != Kind::Hello {
        return Err(format!("expected a Hello frame, got {:?}", first.kind));
    }
    let hello = Hello::decode(&first.body, shared.local.settings.versions).and_then(|(hello, _)| {
        same_cluster(tls.identity.cluster(), hello.cluster)?;
        match node {
            Some(node) if node != hello.node => {
                Err(format!("the certificate belongs to {node}, not to {}", hello.node))
            }
            _ => Ok(hello),
        }
    });
    Ok(Incoming { stream, buffer, node, hello })
}

/// Serves a member's requests until the connection closes, and returns the reason.
async fn response(shared: &Shared, mut incoming: Incoming, admitted: Admitted, theirs: &Hello) -> Arc<str> {
    let node = admitted.node;
    let channel = admitted.channel;
    let stop = admitted.stop.clone();
    let settings = shared.local.settings.channel(channel);
    let ours = shared.local.hello(Purpose::Requests(channel));
    if let Err(reason) = send(&mut incoming.stream, Kind::Hello, &ours.encode()).await {
        return reason.into();
    }
    let (out, queue) = queue(settings.requests_max);
    let response_max_bytes = ours.limits.both(theirs.limits).frame_max_bytes;
    let serve = Arc::clone(&shared.serve);
    let mut serving = Serving::new((node, channel), serve, ours.limits, response_max_bytes, out.clone());
    let params = ConnectionParams {
        channel: *settings,
        keepalive_origin: shared.local.settings.keepalive_origin,
        goodbye: shared.local.settings.goodbye(),
        is_client: false,
        traffic: Traffic::new(node, channel),
        last_sent: Arc::default(),
        progress: Arc::default(),
        round_trip_ns: Arc::default(),
    };
    connection::run(incoming.stream, incoming.buffer, &mut serving, (out, queue), &params, stop).await
}

/// Serves one join request.
async fn join(shared: &Shared, mut incoming: Incoming, from: SocketAddr, slot: Slot) {
    let settings = &shared.local.settings;
    let response = match timeout(settings.connect_timeout(), join_request(shared, &mut incoming)).await {
        Err(_) => return meters::refused("timeout"),
        Ok(Err(reason)) => Err(reason),
        Ok(Ok(request)) => match shared.joins.try_acquire() {
            Err(_) => Err("too many concurrent join requests; try again later".to_owned()),
            Ok(_permit) => {
                drop(slot);
                let within = Duration::from_millis(settings.join_timeout_ms);
                let response = timeout(within, shared.serve.join(from, request)).await;
                response.unwrap_or_else(|_| Err("join request timed out".to_owned()))
            }
        },
    };
    match response {
        Ok(body) => finish(incoming.stream, Kind::Response, &body, settings.connect_timeout()).await,
        Err(reason) => {
            meters::refused("join");
            tracing::warn!(%from, reason, "join request refused");
            refuse(incoming.stream, &reason, settings.goodbye()).await;
        }
    }
}

async fn join_request(shared: &Shared, incoming: &mut Incoming) -> Result<Bytes, String> {
    let ours = shared.local.hello(Purpose::Join);
    send(&mut incoming.stream, Kind::Hello, &ours.encode()).await?;
    let max = usize::try_from(shared.local.settings.join_max_bytes).unwrap_or(usize::MAX);
    let request = receive(&mut incoming.stream, &mut incoming.buffer, max).await?;
    match request.kind {
        Kind::Join => Ok(request.body),
        other => Err(format!("expected a Join frame, got {other:?}")),
    }
}
