//! The io_uring driver.
//!
//! Commands are received by one multishot request per socket, into small buffers that all sockets
//! share. A buffer returns to the kernel as soon as its data is copied to the socket's inbox.
//! Messages are received by single requests into large buffers, which are given to the session. An
//! idle socket has no buffer. Sends are queued and submitted together when the thread runs out of
//! work, and a session does not wait for the completion of a small send.
//!
//! Cancellation is safe by construction. All memory that the kernel may read or write
//! (`KernelMemory`) belongs to the driver, never to a task, and lives until the last completion of
//! its request. A task that is dropped only marks its socket as closing.

mod accept;
mod adopt;
mod buffers;
mod message;
mod probe;
mod receive;
mod ring;
mod send;
mod socket;
mod token;

use super::sockets::{BULK_BYTES, gone, remember};
use accept::{Accept, Listener, concurrent_accepts};
use adopt::Adoption;
use buffers::Group;
use io_uring::{cqueue, opcode, types};
use message::Messages;
pub(super) use probe::probe;
use ring::Ring;
use send::ZeroCopy;
use slab::Slab;
use socket::{Receiving, Sending, Socket};
use std::io;
use std::mem::ManuallyDrop;
use std::net::SocketAddr;
use std::os::fd::{AsRawFd, BorrowedFd, OwnedFd, RawFd};
use std::task::{Context, Poll, Waker, ready};
use std::time::{Duration, Instant};
use token::Token;

/// The number of buffers for commands. Each is provided again at once, so a few serve any number of
/// sockets: the kernel serves about 20 of them before the driver regains control. One socket can fill
/// all buffers in that time, so their total size bounds the input that a flooding peer leaves behind.
const COMMAND_BUFFERS: u16 = 32;
/// The size of a buffer for commands.
const COMMAND_BYTES: usize = 2 * 1024;
/// The number of buffers for messages, of `BULK_BYTES` each. A buffer is given away if it is at
/// least half full and copied otherwise, so the memory held is at most twice the received data.
const LARGE_BUFFERS: u16 = 16;
/// How long an exiting thread waits for its requests to complete.
const EXIT_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) struct Uring {
    ring: Ring,
    memory: ManuallyDrop<KernelMemory>,
    listeners: Slab<Listener>,
    /// The number of direct descriptor slots.
    slots: usize,
    /// The listener that was given the most recently freed slot.
    turn: usize,
    messages: Messages,
    completed: Vec<cqueue::Entry>,
    /// The sockets with a non-blocking send in the next submission.
    nonblocking: Vec<usize>,
    /// A task or a closing socket waits for the result of such a send.
    awaited: bool,
    eventfd: RawFd,
    metrics: send::ZeroCopyMetrics,
}

/// All memory that the kernel may read or write.
struct KernelMemory {
    commands: Group,
    large: Group,
    sockets: Slab<Socket>,
    accepts: Slab<Box<Accept>>,
    adoptions: Slab<Box<Adoption>>,
    zero_copy_sends: Slab<ZeroCopy>,
}

impl KernelMemory {
    /// Returns the number of slots in use, including those that requests in flight will fill.
    fn slots_taken(&self) -> usize {
        self.sockets.len() + self.accepts.len() + self.adoptions.len()
    }
}

impl Uring {
    /// Creates the driver of one thread, with `connections` slots. `eventfd` ends its wait.
    pub(super) fn new(eventfd: BorrowedFd<'_>, connections: u32) -> io::Result<Uring> {
        let ring = Ring::open(connections)?;
        let commands = Group::provide(&ring, 0, COMMAND_BUFFERS, COMMAND_BYTES)?;
        let large = Group::provide(&ring, 1, LARGE_BUFFERS, BULK_BYTES)?;
        let sockets = Slab::new();
        let accepts = Slab::new();
        let adoptions = Slab::new();
        let zero_copy_sends = Slab::new();
        let memory =
            ManuallyDrop::new(KernelMemory { commands, large, sockets, accepts, adoptions, zero_copy_sends });
        let mut uring = Uring {
            ring,
            memory,
            listeners: Slab::new(),
            slots: connections.try_into().unwrap_or(usize::MAX),
            turn: 0,
            messages: Messages::default(),
            completed: Vec::new(),
            nonblocking: Vec::new(),
            awaited: false,
            eventfd: eventfd.as_raw_fd(),
            metrics: send::ZeroCopyMetrics::new(),
        };
        uring.poll_eventfd()?;
        Ok(uring)
    }

    fn poll_eventfd(&mut self) -> io::Result<()> {
        let readable = u32::from(rustix::event::PollFlags::IN.bits());
        let hear = opcode::PollAdd::new(types::Fd(self.eventfd), readable).multi(true).build();
        // SAFETY: the request refers to no memory.
        unsafe { self.ring.push(&hear.user_data(Token::EventFd.encode())) }
    }

    /// Registers a listening socket.
    pub(super) fn add_listener(&mut self, fd: OwnedFd) -> io::Result<usize> {
        // The socket must be blocking. The ring does not wait for readiness of a non-blocking one.
        rustix::io::ioctl_fionbio(&fd, false)?;
        Ok(self.listeners.insert(Listener::new(fd)))
    }

    pub(super) fn remove_listener(&mut self, key: usize) {
        let Some(listener) = self.listeners.get_mut(key) else { return };
        listener.closing = true;
        let ready = std::mem::take(&mut listener.ready);
        let waiting: Vec<usize> = self
            .memory
            .accepts
            .iter()
            .filter(|(_, accept)| accept.listener == key)
            .map(|(at, _)| at)
            .collect();
        waiting.into_iter().for_each(|at| self.cancel(Token::Accept(at)));
        ready.into_iter().flatten().for_each(|(socket, _)| self.remove(socket));
        self.forget_listener(key);
    }

    fn forget_listener(&mut self, key: usize) {
        if self.listeners.get(key).is_some_and(|listener| listener.closing && listener.waiting == 0) {
            self.listeners.remove(key);
        }
    }

    /// Returns the key and the peer address of the next connection.
    pub(super) fn poll_accept(
        &mut self,
        key: usize,
        context: &Context<'_>,
    ) -> Poll<io::Result<(usize, SocketAddr)>> {
        let listener = self.listeners.get_mut(key).ok_or_else(gone)?;
        let polled = match listener.ready.pop_front() {
            Some(accepted) => Poll::Ready(accepted),
            None => {
                remember(&mut listener.reader, context);
                Poll::Pending
            }
        };
        match polled {
            // No request is added, because the caller backs off after an error.
            Poll::Ready(Err(error)) => return Poll::Ready(Err(error)),
            // The accepted connection is returned in any case. The next call reports a persistent
            // error.
            Poll::Ready(Ok(_)) => _ = self.accept_more(key),
            Poll::Pending => self.accept_more(key)?,
        }
        polled
    }

    /// Adds accept requests while slots are free. Further connections wait in the listen backlog.
    fn accept_more(&mut self, key: usize) -> io::Result<()> {
        let most = concurrent_accepts(self.slots, self.memory.sockets.len(), self.listeners.len());
        let Some(listener) = self.listeners.get_mut(key) else { return Ok(()) };
        while listener.waiting + listener.ready.len() < most && self.memory.slots_taken() < self.slots {
            let at = self.memory.accepts.insert(Box::new(Accept::new(key)));
            let Some(accept) = self.memory.accepts.get_mut(at) else { return Ok(()) };
            let address = (&raw mut accept.storage).cast();
            let length = &raw mut accept.length;
            let entry = opcode::Accept::new(types::Fd(listener.fd.as_raw_fd()), address, length)
                .file_index(Some(types::DestinationSlot::auto_target()))
                .build()
                .user_data(Token::Accept(at).encode());
            // SAFETY: the address and its length are in a box that stays in `accepts` until the
            // completion.
            if let Err(error) = unsafe { self.ring.push(&entry) } {
                self.memory.accepts.remove(at);
                return Err(error);
            }
            listener.waiting += 1;
        }
        Ok(())
    }

    fn accepted(&mut self, at: usize, result: i32) {
        self.ring.finished();
        let Some(accept) = self.memory.accepts.try_remove(at) else { return };
        let key = accept.listener;
        let accepted = match u32::try_from(result) {
            Ok(descriptor) => {
                let socket = self.memory.sockets.insert(Socket::new(descriptor));
                match accept.peer() {
                    Ok(peer) => Ok((socket, peer)),
                    Err(error) => {
                        self.remove(socket);
                        Err(error)
                    }
                }
            }
            Err(_) => {
                self.slot_freed();
                Err(io::Error::from_raw_os_error(-result))
            }
        };
        let Some(listener) = self.listeners.get_mut(key) else { return };
        listener.waiting -= 1;
        if !listener.closing {
            listener.ready.push_back(accepted);
            listener.reader.take().into_iter().for_each(Waker::wake);
            return;
        }
        if let Ok((socket, _)) = accepted {
            self.remove(socket);
        }
        self.forget_listener(key);
    }

    /// Releases a socket. It is closed once it has no requests in flight.
    pub(super) fn remove(&mut self, key: usize) {
        let Some(socket) = self.memory.sockets.get_mut(key) else { return };
        socket.closing = true;
        socket.reader = None;
        socket.writer = None;
        socket.inbox = bytes::BytesMut::new();
        let receiving = socket.receiving;
        let sending = socket.outbox.sending;
        if receiving != Receiving::Not {
            self.cancel(Token::Recv(key));
        }
        match sending {
            Sending::Waiting => {
                self.cancel(Token::Send(key));
                let zero_copy_sends: Vec<usize> = self.zero_copy_sends_of(key);
                zero_copy_sends.into_iter().for_each(|at| self.cancel(Token::ZeroCopy(at)));
            }
            // Queued output is sent before the socket is closed.
            Sending::Queued | Sending::NonBlocking(_) => self.awaited = true,
            Sending::Nothing => {}
        }
        self.close_if_free(key);
    }

    fn close_if_free(&mut self, key: usize) {
        let Some(socket) = self.memory.sockets.get(key) else { return };
        if !socket.closing || socket.in_flight > 0 || socket.outbox.sending != Sending::Nothing {
            return;
        }
        let close = opcode::Close::new(types::Fixed(socket.descriptor)).build();
        if socket.pinned > 0 {
            self.detach_zero_copy_sends(key);
        }
        self.memory.sockets.remove(key);
        // SAFETY: the request refers to no memory.
        let closed = unsafe { self.ring.push_silent(close.user_data(Token::Ignored.encode())) };
        if let Err(error) = closed {
            tracing::error!(%error, "cannot close a connection");
        }
        self.slot_freed();
    }

    /// Wakes one of the listeners that lacked a slot for an accept request, in round-robin order.
    fn slot_freed(&mut self) {
        let waits = |listener: &Listener| listener.waiting == 0 && listener.reader.is_some();
        let mut waiting = self.listeners.iter().filter(|(_, listener)| waits(listener)).map(|(key, _)| key);
        let first = waiting.next();
        let Some(key) =
            first.filter(|key| *key > self.turn).or(waiting.find(|key| *key > self.turn)).or(first)
        else {
            return;
        };
        self.turn = key;
        if let Some(listener) = self.listeners.get_mut(key) {
            listener.reader.take().into_iter().for_each(Waker::wake);
        }
    }

    /// Closes the sending side of a socket after all output has been sent.
    pub(super) fn poll_end(&mut self, key: usize, context: &Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_flushed(key, context))?;
        let socket = self.memory.sockets.get_mut(key).ok_or_else(gone)?;
        let end = opcode::Shutdown::new(types::Fixed(socket.descriptor), libc::SHUT_WR).build();
        // SAFETY: the request refers to no memory.
        unsafe { self.ring.push(&end.user_data(Token::End(key).encode())) }?;
        socket.in_flight += 1;
        Poll::Ready(Ok(()))
    }

    /// Asks the kernel to cancel a request. The request completes in any case.
    fn cancel(&mut self, token: Token) {
        let entry = opcode::AsyncCancel::new(token.encode()).build().user_data(Token::Ignored.encode());
        // SAFETY: the request refers to no memory.
        if let Err(error) = unsafe { self.ring.push_silent(entry) } {
            tracing::error!(%error, "cannot cancel an io_uring request");
        }
    }

    /// Submits the queued requests, and waits for completions, at most for `max_wait`.
    pub(super) fn wait(&mut self, max_wait: Option<Duration>) -> io::Result<()> {
        self.queue_nonblocking_sends();
        let awaited = std::mem::take(&mut self.awaited) && !self.nonblocking.is_empty();
        self.ring.enter(if awaited { Some(Duration::ZERO) } else { max_wait })?;
        self.messages.submitted();
        let mut completed = std::mem::take(&mut self.completed);
        // Every completion must be reaped, because the absence of one means that a send has
        // succeeded.
        while self.ring.completed(&mut completed)? {}
        let mut outcome = Ok(());
        for entry in completed.drain(..) {
            outcome = outcome.and(self.complete(&entry));
        }
        self.completed = completed;
        self.complete_nonblocking_sends();
        outcome
    }

    /// Handles a completion. Fails if the thread could no longer be woken through its eventfd.
    fn complete(&mut self, entry: &cqueue::Entry) -> io::Result<()> {
        let result = entry.result();
        let flags = entry.flags();
        match Token::decode(entry.user_data()) {
            Token::EventFd if cqueue::more(flags) => {}
            Token::EventFd => {
                self.ring.finished();
                return match result {
                    0.. => self.poll_eventfd(),
                    error => Err(io::Error::from_raw_os_error(-error)),
                };
            }
            Token::Accept(at) => self.accepted(at, result),
            Token::Adopt(at) => self.adopted(at, result),
            Token::Recv(key) => self.received(key, result, flags),
            Token::Send(key) => self.sent(key, result),
            Token::ZeroCopy(at) => self.zero_copy_completed(at, result, flags),
            Token::End(key) => {
                self.finished(key);
                self.close_if_free(key);
            }
            Token::Ignored => {}
        }
        Ok(())
    }

    /// Accounts for the last completion of a socket's request.
    fn finished(&mut self, key: usize) {
        self.ring.finished();
        self.ended(key);
    }

    /// Records that a request no longer uses its socket.
    fn ended(&mut self, key: usize) {
        if let Some(socket) = self.memory.sockets.get_mut(key) {
            assert!(socket.in_flight > 0, "a socket stays until the last completion");
            socket.in_flight -= 1;
        }
    }
}

impl Drop for Uring {
    /// Cancels all requests and waits for them before their memory is freed. If they do not
    /// complete in time, the memory is leaked.
    fn drop(&mut self) {
        let sockets: Vec<usize> = self.memory.sockets.iter().map(|(key, _)| key).collect();
        let listeners: Vec<usize> = self.listeners.iter().map(|(key, _)| key).collect();
        listeners.into_iter().for_each(|key| self.remove_listener(key));
        sockets.into_iter().for_each(|key| self.remove(key));
        self.cancel(Token::EventFd);
        let began = Instant::now();
        while self.ring.in_flight() > 0 && began.elapsed() < EXIT_TIMEOUT {
            if let Err(error) = self.wait(Some(Duration::from_millis(20)))
                // The cancelled poll of the eventfd reports this error.
                && error.raw_os_error() != Some(libc::ECANCELED)
            {
                tracing::warn!(%error, "io_uring failed during thread exit");
                break;
            }
        }
        if self.ring.in_flight() > 0 {
            tracing::warn!(
                requests = self.ring.in_flight(),
                "io_uring requests still pending at exit; leaking buffers"
            );
            return;
        }
        // SAFETY: the field is not used after this, and is dropped only once.
        unsafe { ManuallyDrop::drop(&mut self.memory) };
    }
}
