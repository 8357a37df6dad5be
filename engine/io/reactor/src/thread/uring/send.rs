//! The send path of the io_uring driver: non-blocking sends, waiting sends and zero-copy sends.
//!
//! A non-blocking send finishes during submission. If it sends everything, it has no completion,
//! which saves a wake-up of the thread. Otherwise its completion reports the bytes sent, and a
//! waiting send takes the rest.
//!
//! The buffers of a zero-copy send are kept until the kernel's notification, which may come long
//! after the data counts as sent. Only then is a slice of the database's memory released. Closing a
//! connection does not wait for the notification, so a peer that never reads cannot keep it open.

use super::Uring;
use super::socket::Sending;
use super::token::Token;
use crate::thread::sockets::{SLICES_MAX, gone, remember};
use bytes::Bytes;
use io_uring::{cqueue, opcode, types};
use std::collections::VecDeque;
use std::io;
use std::task::{Context, Poll, Waker};

/// The amount of unsent output with which a session continues as if it had been sent.
const UNSENT_BYTES_MAX: usize = 16 * 1024;
/// The minimum size of a zero-copy send.
const ZERO_COPY_BYTES: usize = 32 * 1024;
/// The maximum amount of memory that zero-copy sends pin per socket: one blob chunk and its
/// framing. Further output is copied, which bounds the memory that a peer can pin by not reading.
const PINNED_BYTES_MAX: usize = 320 * 1024;
/// Requests a report on whether the data was copied (`IORING_SEND_ZC_REPORT_USAGE`).
const REPORT_USAGE: u16 = 1 << 3;
/// The kernel had to copy the data (`IORING_NOTIF_USAGE_ZC_COPIED`).
const COPIED: u32 = 1 << 31;

/// A zero-copy send in flight, which owns its buffers.
pub(super) struct ZeroCopy {
    /// `None` if the socket has been closed while the kernel still reads the buffers.
    socket: Option<usize>,
    bytes: usize,
    _chunks: Vec<Bytes>,
}

pub(super) struct ZeroCopyMetrics {
    zero_copy: metrics::Counter,
    copied: metrics::Counter,
}

impl ZeroCopyMetrics {
    pub(super) fn new() -> ZeroCopyMetrics {
        let counter = |how| metrics::counter!("estafette_zero_copy_sends_total", "result" => how);
        ZeroCopyMetrics { zero_copy: counter("zero_copy"), copied: counter("copied") }
    }
}

impl Uring {
    /// Queues all of `output`. Ready once at most `UNSENT_BYTES_MAX` bytes are unsent.
    pub(in crate::thread) fn poll_send(
        &mut self,
        key: usize,
        context: &Context<'_>,
        output: &mut VecDeque<Bytes>,
    ) -> Poll<io::Result<()>> {
        let socket = self.memory.sockets.get_mut(key).ok_or_else(gone)?;
        if let Some(errno) = socket.outbox.fault {
            return Poll::Ready(Err(io::Error::from_raw_os_error(errno)));
        }
        if !output.is_empty() && socket.outbox.bytes() <= UNSENT_BYTES_MAX {
            socket.outbox.put(output);
            if socket.outbox.sending == Sending::Nothing && socket.outbox.bytes() > 0 {
                socket.outbox.sending = Sending::Queued;
                self.nonblocking.push(key);
            }
        }
        if output.is_empty() && socket.outbox.bytes() <= UNSENT_BYTES_MAX {
            return Poll::Ready(Ok(()));
        }
        remember(&mut socket.writer, context);
        self.awaited = true;
        Poll::Pending
    }

    /// Ready once all output has been sent.
    pub(in crate::thread) fn poll_flushed(
        &mut self,
        key: usize,
        context: &Context<'_>,
    ) -> Poll<io::Result<()>> {
        let socket = self.memory.sockets.get_mut(key).ok_or_else(gone)?;
        match socket.outbox.fault {
            Some(errno) => Poll::Ready(Err(io::Error::from_raw_os_error(errno))),
            None if socket.outbox.bytes() == 0 => Poll::Ready(Ok(())),
            None => {
                remember(&mut socket.writer, context);
                self.awaited = true;
                Poll::Pending
            }
        }
    }

    /// Queues a request for the socket's output, unless one is in flight.
    fn send(&mut self, key: usize, nonblocking: bool) -> io::Result<()> {
        let memory = &mut *self.memory;
        let Some(socket) = memory.sockets.get_mut(key) else { return Ok(()) };
        let outbox = &mut socket.outbox;
        if !matches!(outbox.sending, Sending::Nothing | Sending::Queued) {
            return Ok(());
        }
        outbox.sending = Sending::Nothing;
        if outbox.bytes() == 0 {
            return Ok(());
        }
        let descriptor = types::Fixed(socket.descriptor);
        let room = PINNED_BYTES_MAX.saturating_sub(socket.pinned);
        let worth_it = !socket.copied && outbox.bytes() >= ZERO_COPY_BYTES;
        let chunks = if worth_it { zero_copy_prefix(outbox.chunks(), room) } else { Vec::new() };
        if !chunks.is_empty() {
            let list = self.messages.list(&chunks);
            let bytes = chunks.iter().map(Bytes::len).sum();
            let at = memory.zero_copy_sends.insert(ZeroCopy { socket: Some(key), bytes, _chunks: chunks });
            let entry = opcode::SendMsgZc::new(descriptor, list)
                .ioprio(REPORT_USAGE)
                .flags((libc::MSG_NOSIGNAL | libc::MSG_WAITALL).cast_unsigned())
                .build()
                .user_data(Token::ZeroCopy(at).encode());
            // SAFETY: `list` stays valid until submission, and the chunks stay in `zero_copy_sends` until
            // the last completion.
            if let Err(error) = unsafe { self.ring.push(&entry) } {
                memory.zero_copy_sends.remove(at);
                return Err(error);
            }
            outbox.sending = Sending::Waiting;
            socket.pinned += bytes;
            socket.in_flight += 1;
            return Ok(());
        }
        let how = libc::MSG_NOSIGNAL | libc::MSG_WAITALL | if nonblocking { libc::MSG_DONTWAIT } else { 0 };
        let entry = match outbox.chunks().front() {
            Some(chunk) if outbox.chunks().len() == 1 => {
                let length = u32::try_from(chunk.len()).unwrap_or(u32::MAX);
                opcode::Send::new(descriptor, chunk.as_ptr(), length).flags(how).build()
            }
            _ => {
                let list = self.messages.list(outbox.chunks());
                opcode::SendMsg::new(descriptor, list).flags(how.cast_unsigned()).build()
            }
        };
        let entry = entry.user_data(Token::Send(key).encode());
        // Safety of both branches: `list` stays valid until submission. The chunks stay in the
        // outbox, which only the end of the request shortens, and the socket with its outbox is
        // kept until then.
        if nonblocking {
            let bytes = outbox.chunks().iter().take(SLICES_MAX).map(Bytes::len).sum();
            // SAFETY: see the comment above the `if`.
            unsafe { self.ring.push_silent(entry) }?;
            outbox.sending = Sending::NonBlocking(bytes);
        } else {
            // SAFETY: see the comment above the `if`.
            unsafe { self.ring.push(&entry) }?;
            outbox.sending = Sending::Waiting;
        }
        socket.in_flight += 1;
        Ok(())
    }

    /// Turns the output that tasks have queued into one request per socket. Called before a
    /// submission.
    pub(super) fn queue_nonblocking_sends(&mut self) {
        let keys = std::mem::take(&mut self.nonblocking);
        for key in &keys {
            if let Err(error) = self.send(*key, true) {
                self.cannot_send(*key, &error);
                self.close_if_free(*key);
            }
        }
        self.nonblocking = keys;
    }

    fn cannot_send(&mut self, key: usize, error: &io::Error) {
        if let Some(socket) = self.memory.sockets.get_mut(key) {
            socket.outbox.sending = Sending::Nothing;
            socket.outbox.fail(error.raw_os_error().unwrap_or(libc::EIO));
            socket.writer.take().into_iter().for_each(Waker::wake);
            // The woken task must run without waiting for another event.
            self.awaited = true;
        }
    }

    /// Treats the non-blocking sends without a completion as successful. Called after a submission,
    /// once all completions are reaped.
    pub(super) fn complete_nonblocking_sends(&mut self) {
        let mut keys = std::mem::take(&mut self.nonblocking);
        for key in keys.drain(..) {
            if let Some(socket) = self.memory.sockets.get(key)
                && let Sending::NonBlocking(bytes) = socket.outbox.sending
            {
                self.sent(key, i32::try_from(bytes).unwrap_or(i32::MAX));
            }
        }
        self.nonblocking = keys;
    }

    /// Handles the end of a copying send.
    pub(super) fn sent(&mut self, key: usize, result: i32) {
        let Some(socket) = self.memory.sockets.get_mut(key) else { return };
        assert!(
            socket.outbox.sending != Sending::Nothing,
            "a send that counted as successful has no completion"
        );
        if socket.outbox.sending == Sending::Waiting {
            self.ring.finished();
        }
        self.ended(key);
        self.account(key, result);
        self.close_if_free(key);
    }

    /// Handles a completion of a zero-copy send. The first one reports the bytes sent. Unless
    /// nothing was sent, a notification follows when the kernel has released the buffers.
    pub(super) fn zero_copy_completed(&mut self, at: usize, result: i32, flags: u32) {
        let Some(copy) = self.memory.zero_copy_sends.get(at) else { return };
        let key = copy.socket;
        let bytes = copy.bytes;
        let is_notification = cqueue::notif(flags);
        let copied = is_notification && result.cast_unsigned() & COPIED != 0;
        if is_notification {
            let counter = if copied { &self.metrics.copied } else { &self.metrics.zero_copy };
            counter.increment(1);
        }
        if !cqueue::more(flags) {
            self.memory.zero_copy_sends.remove(at);
            self.ring.finished();
            if let Some(socket) = key.and_then(|key| self.memory.sockets.get_mut(key)) {
                socket.pinned -= bytes;
                socket.copied |= copied;
            }
        }
        if let (false, Some(key)) = (is_notification, key) {
            self.ended(key);
            self.account(key, result);
            self.close_if_free(key);
        }
    }

    /// Detaches the zero-copy sends of a closing socket, so that the close does not wait for their
    /// notifications.
    pub(super) fn detach_zero_copy_sends(&mut self, key: usize) {
        for (_, copy) in self.memory.zero_copy_sends.iter_mut().filter(|(_, copy)| copy.socket == Some(key)) {
            copy.socket = None;
        }
    }

    /// Applies the result of a send to the outbox, and sends the remainder.
    fn account(&mut self, key: usize, result: i32) {
        let Some(socket) = self.memory.sockets.get_mut(key) else { return };
        let outbox = &mut socket.outbox;
        outbox.sending = Sending::Nothing;
        match usize::try_from(result) {
            Ok(count) => outbox.sent(count),
            Err(_) => match -result {
                // The send is retried if the socket buffer was full. If zero copy is impossible, it
                // is retried with a copy.
                libc::EAGAIN | libc::EINTR => {}
                libc::ENOBUFS | libc::ENOMEM | libc::EOPNOTSUPP | libc::EINVAL if !socket.copied => {
                    socket.copied = true;
                }
                errno => outbox.fail(errno),
            },
        }
        if socket.closing {
            return;
        }
        if socket.outbox.bytes() <= UNSENT_BYTES_MAX {
            socket.writer.take().into_iter().for_each(Waker::wake);
        }
        if let Err(error) = self.send(key, false) {
            self.cannot_send(key, &error);
        }
    }

    /// Returns the keys of a socket's zero-copy sends.
    pub(super) fn zero_copy_sends_of(&self, key: usize) -> Vec<usize> {
        self.memory
            .zero_copy_sends
            .iter()
            .filter(|(_, copy)| copy.socket == Some(key))
            .map(|(at, _)| at)
            .collect()
    }
}

/// Returns the leading chunks that fit into `room` bytes, or none if they are too small for a
/// zero-copy send.
fn zero_copy_prefix(chunks: &VecDeque<Bytes>, room: usize) -> Vec<Bytes> {
    let mut bytes = 0usize;
    let fits = |chunk: &&Bytes| {
        bytes = bytes.saturating_add(chunk.len());
        bytes <= room
    };
    let first: Vec<&Bytes> = chunks.iter().take(SLICES_MAX).take_while(fits).collect();
    let bytes: usize = first.iter().map(|chunk| chunk.len()).sum();
    if bytes < ZERO_COPY_BYTES { Vec::new() } else { first.into_iter().cloned().collect() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn zero_copy_sends_pin_a_bounded_amount() {
        let chunks =
            |sizes: &[usize]| sizes.iter().map(|size| Bytes::from(vec![0; *size])).collect::<VecDeque<_>>();
        let count = |sizes: &[usize], room| zero_copy_prefix(&chunks(sizes), room).len();
        let chunk = 256 * 1024;
        assert_eq!(count(&[60, chunk, 1], PINNED_BYTES_MAX), 3);
        assert_eq!(count(&[60, chunk, chunk], PINNED_BYTES_MAX), 2);
        assert_eq!(count(&[chunk], chunk - 1), 0);
        // Small output is copied.
        assert_eq!(count(&[60, 4096], PINNED_BYTES_MAX), 0);
        assert_eq!(count(&[60, chunk], 1000), 0);
        assert_eq!(count(&[ZERO_COPY_BYTES; 100], usize::MAX), SLICES_MAX);
    }
}
