//! The I/O of a byte stream between two nodes. Every read and write first checks whether the stream
//! was aborted.

use crate::streams::{Slot, WakerSlot};
use bytes::{Buf, BytesMut};
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio_rustls::TlsStream;

/// A bidirectional byte stream to another node, on a dedicated TLS connection. Dropping it closes
/// the connection.
///
/// - Each direction closes separately. After `shutdown`, the peer reads end-of-file.
/// - A close without `shutdown` is an error: the peer or the network has failed.
/// - I/O also fails when the peer is removed or has long been unreachable, or when the mesh shuts
///   down.
/// - Written data may stay buffered until `flush`.
pub struct Stream {
    tls: TlsStream<TcpStream>,
    /// Bytes that were read together with the opening frames.
    front: BytesMut,
    slot: Slot,
    /// Makes [`crate::Mesh::shutdown`] wait for this stream.
    _alive: mpsc::Sender<()>,
}

impl Stream {
    pub(crate) fn new(
        tls: TlsStream<TcpStream>,
        front: BytesMut,
        slot: Slot,
        alive: mpsc::Sender<()>,
    ) -> Stream {
        Stream { tls, front, slot, _alive: alive }
    }
}

impl std::fmt::Debug for Stream {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Stream(…)")
    }
}

impl AsyncRead for Stream {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        to: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        this.slot.abort_signal.check(WakerSlot::Reading, context)?;
        let before = to.filled().len();
        if this.front.is_empty() {
            ready!(Pin::new(&mut this.tls).poll_read(context, to))?;
        } else {
            let count = this.front.len().min(to.remaining());
            to.put_slice(this.front.get(..count).unwrap_or_default());
            this.front.advance(count);
            if this.front.is_empty() {
                this.front = BytesMut::new();
            }
        }
        this.slot.meters.received(to.filled().len().saturating_sub(before));
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Stream {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, from: &[u8]) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        this.slot.abort_signal.check(WakerSlot::Writing, context)?;
        let written = ready!(Pin::new(&mut this.tls).poll_write(context, from))?;
        this.slot.meters.sent(written);
        Poll::Ready(Ok(written))
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        from: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        this.slot.abort_signal.check(WakerSlot::Writing, context)?;
        let written = ready!(Pin::new(&mut this.tls).poll_write_vectored(context, from))?;
        this.slot.meters.sent(written);
        Poll::Ready(Ok(written))
    }

    fn is_write_vectored(&self) -> bool {
        self.tls.is_write_vectored()
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        this.slot.abort_signal.check(WakerSlot::Writing, context)?;
        Pin::new(&mut this.tls).poll_flush(context)
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        this.slot.abort_signal.check(WakerSlot::Writing, context)?;
        Pin::new(&mut this.tls).poll_shutdown(context)
    }
}
