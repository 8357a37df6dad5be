//! The state of a connection in the io_uring driver: unread input, unsent output and requests in
//! flight.
//!
//! A socket, and all of its memory that requests refer to, is kept until `in_flight` is zero. Only
//! then is its descriptor closed.

use crate::thread::sockets::advance;
use bytes::{Bytes, BytesMut};
use std::collections::VecDeque;
use std::task::Waker;

/// The receive request in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Receiving {
    /// None.
    Not,
    /// A multishot receive into small buffers.
    Commands,
    /// A multishot receive that is being cancelled.
    Stopping,
    /// A single receive into a large buffer.
    Bulk,
}

pub(super) struct Socket {
    /// A direct descriptor of the ring.
    pub(super) descriptor: u32,
    pub(super) receiving: Receiving,
    /// The last receive filled its buffer, so more data is probably waiting.
    pub(super) last_read_full: bool,
    /// The peer has closed its sending side.
    pub(super) ended: bool,
    /// Zero copy does not work for this peer, and is no longer attempted.
    pub(super) copied: bool,
    /// The bytes of zero-copy sends that the kernel may still read.
    pub(super) pinned: usize,
    /// The task has released the socket.
    pub(super) closing: bool,
    /// The number of requests that still use the socket.
    pub(super) in_flight: u32,
    pub(super) inbox: BytesMut,
    pub(super) read_fault: Option<i32>,
    pub(super) reader: Option<Waker>,
    pub(super) outbox: Outbox,
    pub(super) writer: Option<Waker>,
}

impl Socket {
    pub(super) fn new(descriptor: u32) -> Socket {
        Socket {
            descriptor,
            receiving: Receiving::Not,
            last_read_full: false,
            ended: false,
            copied: false,
            pinned: 0,
            closing: false,
            in_flight: 0,
            inbox: BytesMut::new(),
            read_fault: None,
            reader: None,
            outbox: Outbox::default(),
            writer: None,
        }
    }

    /// Creates the state of an adopted socket. It is not a TCP socket, so zero copy is disabled.
    pub(super) fn adopted(descriptor: u32) -> Socket {
        Socket { copied: true, ..Socket::new(descriptor) }
    }
}

/// The send request in flight.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Sending {
    /// None.
    #[default]
    Nothing,
    /// None yet, but the next submission will include one.
    Queued,
    /// A non-blocking send of this many bytes. It has succeeded if its submission yields no
    /// completion.
    NonBlocking(usize),
    /// A send that waits for buffer space, and always has a completion.
    Waiting,
}

/// The unsent output, in order. At most one request at a time sends from its front.
#[derive(Default)]
pub(super) struct Outbox {
    chunks: VecDeque<Bytes>,
    bytes: usize,
    pub(super) sending: Sending,
    /// The `errno` with which sending has failed permanently.
    pub(super) fault: Option<i32>,
}

impl Outbox {
    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(super) fn chunks(&self) -> &VecDeque<Bytes> {
        &self.chunks
    }

    /// Appends all of `output`, leaving it empty.
    pub(super) fn put(&mut self, output: &mut VecDeque<Bytes>) {
        self.bytes += output.iter().map(Bytes::len).sum::<usize>();
        if self.chunks.is_empty() {
            std::mem::swap(&mut self.chunks, output);
        } else {
            self.chunks.append(output);
        }
    }

    /// Removes `count` sent bytes from the front.
    pub(super) fn sent(&mut self, count: usize) {
        assert!(count <= self.bytes, "a send cannot exceed the queued output");
        self.bytes -= count;
        advance(&mut self.chunks, count);
        if self.bytes == 0 {
            // Empty chunks may remain.
            self.chunks.clear();
        }
    }

    pub(super) fn fail(&mut self, errno: i32) {
        self.fault = Some(errno);
        self.chunks = VecDeque::new();
        self.bytes = 0;
    }
}
