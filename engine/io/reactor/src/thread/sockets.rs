//! The common interface of the io_uring and epoll drivers of one thread.
//!
//! A call that returns `Pending` stores its waker, and each socket has one waker per direction.
//! `remove` never requires the caller to wait.

use super::epoll::Epoll;
use super::uring::Uring;
use crate::io::Io;
use bytes::{Buf, Bytes, BytesMut};
use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::os::fd::{BorrowedFd, OwnedFd};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

/// The size of a read while a message is being received.
pub(crate) const BULK_BYTES: usize = 64 * 1024;
/// The maximum number of chunks in one vectored send.
pub(super) const SLICES_MAX: usize = 64;

pub(super) enum Sockets {
    Uring(Box<Uring>),
    Epoll(Epoll),
}

impl Sockets {
    /// Creates a driver for the current thread. Its wait also ends when `eventfd` is signalled.
    pub(super) fn open(io: Io, eventfd: BorrowedFd<'_>, connections: u32) -> io::Result<Sockets> {
        Ok(match io {
            Io::Uring => Sockets::Uring(Box::new(Uring::new(eventfd, connections)?)),
            Io::Epoll => Sockets::Epoll(Epoll::new(eventfd)?),
        })
    }

    /// Registers a listening socket.
    pub(super) fn add_listener(&mut self, fd: OwnedFd) -> io::Result<usize> {
        match self {
            Sockets::Uring(uring) => uring.add_listener(fd),
            Sockets::Epoll(epoll) => epoll.add(fd),
        }
    }

    /// Closes a listening socket.
    pub(super) fn remove_listener(&mut self, key: usize) {
        match self {
            Sockets::Uring(uring) => uring.remove_listener(key),
            Sockets::Epoll(epoll) => epoll.remove(key),
        }
    }

    /// Returns the key and the peer address of a listening socket's next connection.
    pub(super) fn poll_accept(
        &mut self,
        key: usize,
        context: &Context<'_>,
    ) -> Poll<io::Result<(usize, SocketAddr)>> {
        match self {
            Sockets::Uring(uring) => uring.poll_accept(key, context),
            Sockets::Epoll(epoll) => epoll.poll_accept(key, context),
        }
    }

    /// Begins to register a connected socket. The returned key identifies the registration, not yet
    /// the connection.
    pub(super) fn adopt(&mut self, fd: OwnedFd) -> io::Result<usize> {
        match self {
            Sockets::Uring(uring) => uring.adopt(fd),
            Sockets::Epoll(epoll) => epoll.adopt(fd),
        }
    }

    /// Returns the key of the connection once its registration is complete.
    pub(super) fn poll_adopted(&mut self, at: usize, context: &Context<'_>) -> Poll<io::Result<usize>> {
        match self {
            Sockets::Uring(uring) => uring.poll_adopted(at, context),
            Sockets::Epoll(_) => Poll::Ready(Ok(at)),
        }
    }

    /// Abandons a registration, and closes its socket.
    pub(super) fn abandon(&mut self, at: usize) {
        match self {
            Sockets::Uring(uring) => uring.abandon(at),
            Sockets::Epoll(epoll) => epoll.remove(at),
        }
    }

    /// Closes a connection.
    pub(super) fn remove(&mut self, key: usize) {
        match self {
            Sockets::Uring(uring) => uring.remove(key),
            Sockets::Epoll(epoll) => epoll.remove(key),
        }
    }

    /// Appends up to about `want` available bytes. Returns 0 at end of file.
    pub(super) fn poll_recv(
        &mut self,
        key: usize,
        context: &Context<'_>,
        input: &mut BytesMut,
        want: usize,
    ) -> Poll<io::Result<usize>> {
        match self {
            Sockets::Uring(uring) => uring.poll_recv(key, context, input, want),
            Sockets::Epoll(epoll) => epoll.poll_recv(key, context, input, want),
        }
    }

    /// Sends all of `output`. A small amount may still be in flight when the call is ready.
    pub(super) fn poll_send(
        &mut self,
        key: usize,
        context: &Context<'_>,
        output: &mut VecDeque<Bytes>,
    ) -> Poll<io::Result<()>> {
        match self {
            Sockets::Uring(uring) => uring.poll_send(key, context, output),
            Sockets::Epoll(epoll) => epoll.poll_send(key, context, output),
        }
    }

    /// Ready once all output has been sent.
    pub(super) fn poll_flushed(&mut self, key: usize, context: &Context<'_>) -> Poll<io::Result<()>> {
        match self {
            Sockets::Uring(uring) => uring.poll_flushed(key, context),
            Sockets::Epoll(_) => Poll::Ready(Ok(())),
        }
    }

    /// Closes the sending side after all output has been sent.
    pub(super) fn poll_end(&mut self, key: usize, context: &Context<'_>) -> Poll<io::Result<()>> {
        match self {
            Sockets::Uring(uring) => uring.poll_end(key, context),
            Sockets::Epoll(epoll) => Poll::Ready(epoll.end(key)),
        }
    }

    /// Waits for events, at most for `max_wait`, and wakes the affected tasks.
    pub(super) fn wait(&mut self, max_wait: Option<Duration>) -> io::Result<()> {
        match self {
            Sockets::Uring(uring) => uring.wait(max_wait),
            Sockets::Epoll(epoll) => epoll.wait(max_wait),
        }
    }
}

pub(super) fn remember(place: &mut Option<Waker>, context: &Context<'_>) {
    if !place.as_ref().is_some_and(|old| old.will_wake(context.waker())) {
        *place = Some(context.waker().clone());
    }
}

/// Removes `sent` bytes from the front of `output`.
pub(super) fn advance(output: &mut VecDeque<Bytes>, mut sent: usize) {
    while let Some(front) = output.front_mut() {
        if sent < front.len() {
            front.advance(sent);
            return;
        }
        sent -= front.len();
        output.pop_front();
    }
}

pub(super) fn gone() -> io::Error {
    io::ErrorKind::NotConnected.into()
}
