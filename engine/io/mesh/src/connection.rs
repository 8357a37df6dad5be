//! Runs a connection after the handshake: frame I/O, keepalive, and closing with a reason.
//!
//! Both sides run this code. A [`FrameHandler`] interprets the frames: `calls.rs` on the client
//! side and `serving.rs` on the server side. The read loop and the write loop run concurrently in
//! one task and end together.
//!
//! - The writer combines all queued frames into one write.
//! - The reader never waits for the writer, because the two sides could otherwise deadlock.

use crate::frame::{self, Frame, HEADER_BYTES, Kind};
use crate::handshake::linger_close;
use crate::keepalive::Keepalive;
use crate::meters::Traffic;
use crate::outgoing::{Outgoing, Queue, Rope};
use crate::progress::WriteProgress;
use crate::settings::ChannelSettings;
use crate::tls;
use bytes::{Buf, BytesMut};
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::Poll;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, timeout};

/// The maximum number of frames in one write.
const BATCH_FRAMES_MAX: usize = 256;
/// The size of a new receive buffer. It grows further only to hold a single frame.
const READ_BYTES: usize = 64 * 1024;
/// The receive buffer is reallocated when it has less free capacity than this.
const READ_MIN_BYTES: usize = 4096;

/// Handles all incoming frames except ping, pong and bye.
pub(crate) trait FrameHandler: Send {
    /// Handles one frame. Reading pauses until this returns. An error closes the connection.
    fn take(&mut self, frame: Frame) -> impl Future<Output = Result<(), String>> + Send;
}

/// Tells a connection to close. A value is sent to the peer as the reason. Dropping the sender
/// closes the connection without a reason.
pub(crate) type Stop = watch::Receiver<Option<Arc<str>>>;

/// The settings and shared counters of a connection.
pub(crate) struct ConnectionParams {
    pub(crate) channel: ChannelSettings,
    /// See [`crate::Settings::keepalive_origin`].
    pub(crate) keepalive_origin: Option<Instant>,
    pub(crate) goodbye: Duration,
    /// Whether this side is the client. A client always pings; a server pings only when no ping arrives.
    pub(crate) is_client: bool,
    pub(crate) traffic: Traffic,
    /// The highest request number that may have been sent.
    pub(crate) last_sent: Arc<AtomicU64>,
    pub(crate) progress: Arc<WriteProgress>,
    /// The round-trip time of the last ping in nanoseconds, or 0 before the first.
    pub(crate) round_trip_ns: Arc<AtomicU64>,
}

/// The reason why a connection closes.
struct End {
    reason: Arc<str>,
    /// Whether to send the reason to the peer.
    notify_peer: bool,
}

impl End {
    fn silent(reason: impl Into<Arc<str>>) -> End {
        End { reason: reason.into(), notify_peer: false }
    }
}

/// Runs a connection until it closes, and returns the reason. `buffer` holds bytes that were
/// already read.
pub(crate) async fn run<S: AsyncRead + AsyncWrite + Send>(
    stream: S,
    buffer: BytesMut,
    handler: &mut impl FrameHandler,
    (out, mut queue): Queue,
    params: &ConnectionParams,
    mut stop: Stop,
) -> Arc<str> {
    let (mut reader, mut writer) = tokio::io::split(stream);
    let keepalive = Keepalive::new();
    let end = {
        let mut writing = pin!(write(&mut writer, &mut queue, &keepalive, params));
        let end = tokio::select! {
            end = &mut writing => end,
            end = read(&mut reader, buffer, handler, &out, &keepalive, params) => end,
            reason = keepalive.watch(&out, params) => End::silent(reason),
            reason = stopped(&mut stop) => match reason {
                Some(reason) => End { reason, notify_peer: true },
                None => End::silent("closed"),
            },
        };
        // The reason is queued behind pending writes, so that it cannot land inside a partly
        // written frame.
        if end.notify_peer && out.try_send(Outgoing::with_reason(Kind::Bye, 0, &end.reason)).is_ok() {
            _ = timeout(params.goodbye, &mut writing).await;
        }
        end
    };
    if end.notify_peer {
        _ = timeout(params.goodbye, linger_close(&mut reader, &mut writer)).await;
    }
    end.reason
}

async fn write(
    writer: &mut (impl AsyncWrite + Unpin),
    queue: &mut mpsc::Receiver<Outgoing>,
    keepalive: &Keepalive,
    params: &ConnectionParams,
) -> End {
    let mut batch = Vec::with_capacity(BATCH_FRAMES_MAX);
    let mut rope = Rope::default();
    loop {
        batch.clear();
        if queue.recv_many(&mut batch, BATCH_FRAMES_MAX).await == 0 {
            return End::silent("closed");
        }
        let requests = batch.iter().filter(|frame| frame.kind == Kind::Request);
        if let Some(number) = requests.map(|frame| frame.number).max() {
            params.last_sent.store(number, Ordering::Release);
        }
        let last = batch.iter().any(|frame| frame.kind == Kind::Bye);
        for frame in &batch {
            if !rope.push(frame) {
                return End::silent("frame too large to send");
            }
        }
        params.traffic.sent(batch.len(), rope.remaining());
        if let Err(e) = write_all(writer, &mut rope, keepalive, &params.progress).await {
            return End::silent(tls::describe(&e));
        }
        let progress = params.progress.latest();
        for permits in batch.iter().filter_map(|frame| frame.permits.as_ref()) {
            _ = permits.written.set(progress);
        }
        if last {
            return End::silent("closed");
        }
    }
}

async fn write_all(
    writer: &mut (impl AsyncWrite + Unpin),
    rope: &mut Rope,
    keepalive: &Keepalive,
    progress: &WriteProgress,
) -> std::io::Result<()> {
    while rope.has_remaining() {
        let mut writing = pin!(writer.write_buf(rope));
        let written = match poll_fn(|cx| Poll::Ready(writing.as_mut().poll(cx))).await {
            Poll::Ready(written) => written?,
            Poll::Pending => {
                let written = writing.await?;
                keepalive.record_activity();
                progress.record();
                written
            }
        };
        if written == 0 {
            return Err(std::io::ErrorKind::WriteZero.into());
        }
    }
    writer.flush().await
}

async fn read(
    reader: &mut (impl AsyncRead + Unpin),
    mut buffer: BytesMut,
    handler: &mut impl FrameHandler,
    out: &mpsc::Sender<Outgoing>,
    keepalive: &Keepalive,
    params: &ConnectionParams,
) -> End {
    let content_max_bytes = usize::try_from(params.channel.frame_max_bytes).unwrap_or(usize::MAX);
    loop {
        loop {
            match frame::decode(&mut buffer, content_max_bytes) {
                Ok(Some(frame)) => {
                    params.traffic.received(HEADER_BYTES + frame.body.len());
                    if let Err(end) = take(frame, handler, out, keepalive, params).await {
                        return end;
                    }
                }
                Ok(None) => break,
                Err(e) => return End { reason: e.to_string().into(), notify_peer: true },
            }
        }
        let wanted = match frame::wanted_bytes(&buffer, content_max_bytes) {
            0 => READ_MIN_BYTES,
            wanted => wanted,
        };
        // Reserve in large steps, because reserving may copy the partial frame.
        if buffer.capacity() - buffer.len() < wanted {
            buffer.reserve(wanted.max(READ_BYTES));
        }
        match reader.read_buf(&mut buffer).await {
            Ok(0) => return End::silent("connection closed by peer"),
            Ok(_) => keepalive.record_activity(),
            Err(e) => return End::silent(tls::describe(&e)),
        }
    }
}

async fn take(
    frame: Frame,
    handler: &mut impl FrameHandler,
    out: &mpsc::Sender<Outgoing>,
    keepalive: &Keepalive,
    params: &ConnectionParams,
) -> Result<(), End> {
    match frame.kind {
        Kind::Ping => {
            keepalive.record_ping();
            // If the queue is full, the queued frames prove liveness as well as a pong would.
            _ = out.try_send(Outgoing::bare(Kind::Pong, frame.number));
        }
        Kind::Pong => {
            if let Some(took_ns) = keepalive.pong(frame.number) {
                params.round_trip_ns.store(took_ns, Ordering::Relaxed);
            }
        }
        Kind::Bye => return Err(End::silent(peer_reason(&frame.body))),
        _ => handler.take(frame).await.map_err(|reason| End { reason: reason.into(), notify_peer: true })?,
    }
    Ok(())
}

/// Formats a reason that the peer sent.
pub(crate) fn peer_reason(body: &[u8]) -> String {
    format!("peer reported: {}", String::from_utf8_lossy(body))
}

/// Waits for the stop signal, and returns the reason to send, if any.
pub(crate) async fn stopped(stop: &mut Stop) -> Option<Arc<str>> {
    match stop.wait_for(Option::is_some).await {
        Ok(reason) => reason.clone(),
        Err(_) => None,
    }
}
