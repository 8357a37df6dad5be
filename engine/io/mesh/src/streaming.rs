//! Opens and accepts streams. After the hellos, the client sends one opening message (the head) and
//! the server responds to it.
//!
//! - The client learns whether the stream is accepted, or why not, before it sends any data.
//! - The size of both messages, the time and the number of concurrent handshakes are limited.

use crate::connection::peer_reason;
use crate::frame::{self, Kind};
use crate::handshake::{self, Established, finish, receive, refuse, send};
use crate::hello::Purpose;
use crate::listener::Incoming;
use crate::members::{Shared, StreamRoute};
use crate::stream::Stream;
use crate::streams::Slot;
use crate::{Error, NodeName, meters};
use bytes::{Bytes, BytesMut};
use socket2::{SockRef, TcpKeepalive};
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_rustls::client::TlsStream;

/// The idle time before the first TCP keepalive probe. A stream may be idle for hours.
const KEEPALIVE_AFTER: Duration = Duration::from_secs(30);
/// The interval between TCP keepalive probes.
const KEEPALIVE_EVERY: Duration = Duration::from_secs(10);
/// The number of unanswered probes after which the kernel closes the connection.
const KEEPALIVE_TRIES: u32 = 3;

/// Opens a stream to a peer, and returns it with the peer's response to `head`.
pub(crate) async fn open(
    shared: Arc<Shared>,
    alive: Option<mpsc::Sender<()>>,
    to: NodeName,
    head: Bytes,
) -> Result<(Bytes, Stream), Error> {
    let not_sent = |reason: &str| Error::NotSent { to, reason: reason.into() };
    let alive = alive.ok_or_else(|| not_sent("the node is shutting down"))?;
    let settings = &shared.local.settings;
    let limit = settings.stream_head_max();
    if head.len() > limit {
        return Err(Error::TooLarge { bytes: head.len(), limit });
    }
    let StreamRoute { slot, address, dials } =
        shared.stream_to(to).map_err(|reason| Error::NotSent { to, reason })?;
    let dialling = async {
        let _slot = dials.acquire().await.map_err(|e| e.to_string())?;
        dial(&shared, to, &address).await
    };
    let dialled = tokio::select! {
        dialled = timeout(settings.connect_timeout(), dialling) => dialled,
        reason = slot.abort_signal.aborted() => return Err(Error::NotSent { to, reason }),
    };
    let mut established = match dialled {
        Ok(established) => established.map_err(|reason| not_sent(&reason))?,
        Err(_) => return Err(not_sent("connection timed out")),
    };
    let answering = timeout(settings.stream_response_timeout(), exchange(&mut established, &head, limit));
    let response = tokio::select! {
        response = answering => response.unwrap_or_else(|_| Err(StreamOpenError::Silent("request timed out".to_owned()))),
        reason = slot.abort_signal.aborted() => Err(StreamOpenError::Silent(reason.to_string())),
    };
    let response = response.map_err(|unanswered| match unanswered {
        StreamOpenError::Silent(reason) => Error::NoResponse { to, reason: reason.into() },
        StreamOpenError::Refused(reason) => Error::Refused { address, reason: reason.into() },
    })?;
    Ok((response, Stream::new(established.stream.into(), established.buffer, slot, alive)))
}

async fn dial(
    shared: &Shared,
    to: NodeName,
    address: &str,
) -> Result<Established<TlsStream<TcpStream>>, String> {
    let tls = shared.local.tls.load_full();
    let name = tls.server_name(to).map_err(|e| e.to_string())?;
    let ours = shared.local.hello(Purpose::Stream);
    let established = handshake::dial(address, (tls.connector.clone(), name), &ours).await;
    let established = established.map_err(handshake::ConnectError::into_reason)?;
    keep_alive(established.stream.get_ref().0);
    Ok(established)
}

/// The reason why a stream's opening message was not accepted.
enum StreamOpenError {
    Silent(String),
    Refused(String),
}

async fn exchange(
    established: &mut Established<TlsStream<TcpStream>>,
    head: &[u8],
    limit: usize,
) -> Result<Bytes, StreamOpenError> {
    send(&mut established.stream, Kind::Request, head).await.map_err(StreamOpenError::Silent)?;
    let response = receive(&mut established.stream, &mut established.buffer, limit).await;
    let response = response.map_err(StreamOpenError::Silent)?;
    match response.kind {
        Kind::Response => Ok(response.body),
        Kind::Failed | Kind::Bye => Err(StreamOpenError::Refused(peer_reason(&response.body))),
        other => Err(StreamOpenError::Silent(format!("expected a Response frame, got {other:?}"))),
    }
}

/// Enables TCP keepalive. A failure is only logged, because the stream works without it.
fn keep_alive(stream: &TcpStream) {
    let often = TcpKeepalive::new()
        .with_time(KEEPALIVE_AFTER)
        .with_interval(KEEPALIVE_EVERY)
        .with_retries(KEEPALIVE_TRIES);
    if let Err(error) = SockRef::from(stream).set_tcp_keepalive(&often) {
        tracing::debug!(%error, "cannot enable TCP keepalive on stream");
    }
}

/// Offers a member's stream to the handler and, if it is accepted, runs the handler until it ends.
pub(crate) async fn take(
    shared: &Shared,
    mut incoming: Incoming,
    slot: Slot,
    from: NodeName,
    alive: mpsc::Sender<()>,
) {
    let settings = &shared.local.settings;
    let abort_signal = Arc::clone(&slot.abort_signal);
    let head = match timeout(settings.connect_timeout(), head(shared, &mut incoming)).await {
        Err(_) => return meters::refused("timeout"),
        Ok(Err(reason)) => return refuse(incoming.stream, &reason, settings.goodbye()).await,
        Ok(Ok(head)) => head,
    };
    let deciding = timeout(settings.stream_response_timeout(), shared.serve.stream(from, head));
    let decided = tokio::select! {
        decided = deciding => decided.unwrap_or_else(|_| Err("stream request timed out".to_owned())),
        reason = abort_signal.aborted() => Err(reason.to_string()),
    };
    let response = decided.and_then(|accepted| match accepted.response.len() > settings.stream_head_max() {
        true => Err("the stream response exceeds the size limit".to_owned()),
        false => Ok(accepted),
    });
    match response {
        Ok(accepted) => {
            let answered = send(&mut incoming.stream, Kind::Response, &accepted.response);
            if !matches!(timeout(settings.connect_timeout(), answered).await, Ok(Ok(()))) {
                return tracing::debug!(peer = from.0, "stream closed during setup");
            }
            keep_alive(incoming.stream.get_ref().0);
            let stream = Stream::new(incoming.stream.into(), incoming.buffer, slot, alive);
            tokio::select! {
                () = (accepted.hold)(stream) => {}
                reason = abort_signal.aborted() => tracing::info!(peer = from.0, %reason, "incoming stream aborted"),
            }
        }
        Err(reason) => {
            meters::refused("stream");
            tracing::info!(peer = from.0, reason, "incoming stream refused");
            let reason = frame::truncate_reason(&reason).as_bytes();
            finish(incoming.stream, Kind::Failed, reason, settings.goodbye()).await;
        }
    }
}

async fn head(shared: &Shared, incoming: &mut Incoming) -> Result<Bytes, String> {
    let ours = shared.local.hello(Purpose::Stream);
    send(&mut incoming.stream, Kind::Hello, &ours.encode()).await?;
    let buffer: &mut BytesMut = &mut incoming.buffer;
    let head = receive(&mut incoming.stream, buffer, shared.local.settings.stream_head_max()).await?;
    match head.kind {
        Kind::Request => Ok(head.body),
        other => Err(format!("expected a Request frame, got {other:?}")),
    }
}
