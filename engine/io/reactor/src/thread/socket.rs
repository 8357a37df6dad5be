//! The handles through which tasks use the connections and listening sockets of their thread.

use super::Core;
use bytes::{Bytes, BytesMut};
use std::collections::VecDeque;
use std::future::poll_fn;
use std::io;
use std::net::{SocketAddr, TcpListener};
use std::os::fd::OwnedFd;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, ready};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// A connection. Closed when it is dropped.
pub(crate) struct Socket {
    core: Rc<Core>,
    key: usize,
    /// Input that has been received but not consumed, because TLS reads in sizes of its own.
    read: BytesMut,
    /// TLS output that has not been passed to the driver yet.
    written: VecDeque<Bytes>,
}

/// The amount of buffered TLS output at which a write first flushes the buffer.
const WRITTEN_MAX: usize = 64 * 1024;

impl Socket {
    fn new(core: Rc<Core>, key: usize) -> Socket {
        Socket { core, key, read: BytesMut::new(), written: VecDeque::new() }
    }

    /// Registers a connected socket with the current thread's driver.
    pub(crate) async fn adopt(fd: OwnedFd) -> io::Result<Socket> {
        let core = Core::current();
        let at = core.sockets.borrow_mut().adopt(fd)?;
        let mut adoption = Adoption { core, at: Some(at) };
        let key = poll_fn(|context| adoption.core.sockets.borrow_mut().poll_adopted(at, context)).await;
        adoption.at = None;
        Ok(Socket::new(Rc::clone(&adoption.core), key?))
    }

    /// Waits for data and appends up to about `want` bytes. Returns 0 at end of file.
    pub(crate) async fn recv(&mut self, input: &mut BytesMut, want: usize) -> io::Result<usize> {
        if !self.read.is_empty() {
            let read = std::mem::take(&mut self.read);
            input.extend_from_slice(&read);
            return Ok(read.len());
        }
        poll_fn(|context| self.core.sockets.borrow_mut().poll_recv(self.key, context, input, want)).await
    }

    /// Makes `bytes` the next input.
    pub(crate) fn put_back(&mut self, bytes: BytesMut) {
        self.read = bytes;
    }

    /// Sends all of `output`.
    pub(crate) async fn send(&mut self, output: &mut VecDeque<Bytes>) -> io::Result<()> {
        poll_fn(|context| self.core.sockets.borrow_mut().poll_send(self.key, context, output)).await
    }

    /// Closes the sending side after all output has been sent.
    pub(crate) async fn end(&self) -> io::Result<()> {
        poll_fn(|context| self.poll_end(context)).await
    }

    /// Waits until all output has been sent.
    pub(crate) async fn flushed(&self) -> io::Result<()> {
        poll_fn(|context| self.core.sockets.borrow_mut().poll_flushed(self.key, context)).await
    }

    fn poll_end(&self, context: &Context<'_>) -> Poll<io::Result<()>> {
        self.core.sockets.borrow_mut().poll_end(self.key, context)
    }

    fn poll_written(&mut self, context: &Context<'_>) -> Poll<io::Result<()>> {
        self.core.sockets.borrow_mut().poll_send(self.key, context, &mut self.written)
    }
}

impl Drop for Socket {
    fn drop(&mut self) {
        self.core.sockets.borrow_mut().remove(self.key);
    }
}

/// A registration in progress. Dropping it before completion abandons the socket.
struct Adoption {
    core: Rc<Core>,
    at: Option<usize>,
}

impl Drop for Adoption {
    fn drop(&mut self) {
        if let Some(at) = self.at {
            self.core.sockets.borrow_mut().abandon(at);
        }
    }
}

/// The transport under TLS.
impl AsyncRead for Socket {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        to: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        if this.read.is_empty() {
            let mut sockets = this.core.sockets.borrow_mut();
            ready!(sockets.poll_recv(this.key, context, &mut this.read, to.remaining()))?;
        }
        let some = this.read.split_to(this.read.len().min(to.remaining()));
        to.put_slice(&some);
        if this.read.is_empty() {
            this.read = BytesMut::new();
        }
        Poll::Ready(Ok(()))
    }
}

/// The transport under TLS.
impl AsyncWrite for Socket {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, from: &[u8]) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        if this.written.iter().map(Bytes::len).sum::<usize>() >= WRITTEN_MAX {
            ready!(this.poll_written(context))?;
        }
        this.written.push_back(Bytes::copy_from_slice(from));
        Poll::Ready(Ok(from.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.get_mut().poll_written(context)
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        ready!(this.poll_written(context))?;
        this.poll_end(context)
    }
}

/// A listening socket of this thread.
pub(crate) struct Listening {
    core: Rc<Core>,
    key: usize,
}

impl Listening {
    pub(crate) fn new(socket: TcpListener) -> io::Result<Listening> {
        let core = Core::current();
        let key = core.sockets.borrow_mut().add_listener(socket.into())?;
        Ok(Listening { core, key })
    }

    /// Returns the next connection and its peer address, or `None` at shutdown.
    pub(crate) async fn accept(&mut self) -> Option<io::Result<(Socket, SocketAddr)>> {
        poll_fn(|context| {
            if self.core.is_stopping() {
                return Poll::Ready(None);
            }
            let accepted = ready!(self.core.sockets.borrow_mut().poll_accept(self.key, context));
            Poll::Ready(Some(accepted.map(|(key, peer)| (Socket::new(Rc::clone(&self.core), key), peer))))
        })
        .await
    }
}

impl Drop for Listening {
    fn drop(&mut self) {
        self.core.sockets.borrow_mut().remove_listener(self.key);
    }
}
