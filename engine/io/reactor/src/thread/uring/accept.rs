//! The listening sockets of the io_uring driver, and their accept requests.
//!
//! Each request has its own buffer for the peer address, which saves a system call, and installs
//! the connection as a direct descriptor. A multishot accept would not return the address, and
//! could accept more connections than there are descriptor slots.

use crate::thread::sockets::gone;
use socket2::{SockAddr, SockAddrStorage};
use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::os::fd::OwnedFd;
use std::task::Waker;

/// The maximum number of accept requests in flight per listener.
const CONCURRENT_ACCEPTS_MAX: usize = 16;

/// Returns the number of accept requests that each listener may have: its share of the free slots.
pub(super) fn concurrent_accepts(slots: usize, taken: usize, listeners: usize) -> usize {
    (slots.saturating_sub(taken) / listeners.max(1)).clamp(1, CONCURRENT_ACCEPTS_MAX)
}

pub(super) struct Listener {
    pub(super) fd: OwnedFd,
    /// The number of accept requests in flight.
    pub(super) waiting: usize,
    /// Accepted connections and errors that the listener's task has not taken yet.
    pub(super) ready: VecDeque<io::Result<(usize, SocketAddr)>>,
    pub(super) reader: Option<Waker>,
    pub(super) closing: bool,
}

impl Listener {
    pub(super) fn new(fd: OwnedFd) -> Listener {
        Listener { fd, waiting: 0, ready: VecDeque::new(), reader: None, closing: false }
    }
}

/// The buffer into which the kernel writes the peer address.
pub(super) struct Accept {
    pub(super) listener: usize,
    pub(super) storage: SockAddrStorage,
    pub(super) length: libc::socklen_t,
}

impl Accept {
    pub(super) fn new(listener: usize) -> Accept {
        let storage = SockAddrStorage::zeroed();
        let length = storage.size_of();
        Accept { listener, storage, length }
    }

    pub(super) fn peer(self) -> io::Result<SocketAddr> {
        // SAFETY: either the kernel has written an address of this length, or the storage is still
        // zeroed.
        let address = unsafe { SockAddr::new(self.storage, self.length) };
        address.as_socket().ok_or_else(gone)
    }
}
