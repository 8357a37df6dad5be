//! Relays bytes between a mesh stream and the local session that it proxies.
//!
//! Each direction holds at most one buffer, and none while idle, because most sessions are idle
//! most of the time.

use bytes::BytesMut;
use estafette_mesh::Stream;
use std::future::poll_fn;
use std::io;
use std::pin::pin;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::UnixStream;

/// The buffer size in bytes.
const PIECE_BYTES: usize = 16 * 1024;

/// Relays in both directions until each has ended or failed.
pub(super) async fn run(session: UnixStream, node: Stream) {
    let (from_session, to_session) = tokio::io::split(session);
    let (from_node, to_node) = tokio::io::split(node);
    // A failure ends only its own direction, so that the other one can drain.
    let ended = tokio::join!(copy(from_session, to_node), copy(from_node, to_session));
    tracing::debug!(?ended, "proxied session closed");
}

/// Copies until EOF or a read error, and then shuts down the writer.
async fn copy(mut from: impl AsyncRead + Unpin, mut to: impl AsyncWrite + Unpin) -> io::Result<()> {
    loop {
        let mut piece = BytesMut::new();
        match fill(&mut from, &mut piece).await {
            Ok(1..) => {}
            Ok(0) => return to.shutdown().await,
            Err(error) => {
                to.shutdown().await?;
                return Err(error);
            }
        }
        to.write_all_buf(&mut piece).await?;
        to.flush().await?;
    }
}

async fn fill(from: &mut (impl AsyncRead + Unpin), piece: &mut BytesMut) -> io::Result<usize> {
    poll_fn(|context| {
        piece.reserve(PIECE_BYTES);
        let polled = pin!(from.read_buf(piece)).poll(context);
        if polled.is_pending() {
            *piece = BytesMut::new();
        }
        polled
    })
    .await
}
