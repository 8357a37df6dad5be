//! The receive path of the io_uring driver: multishot receives for commands, and single ones for
//! bulk data.

use super::Uring;
use super::socket::Receiving;
use super::token::Token;
use crate::thread::sockets::{BULK_BYTES, gone, remember};
use bytes::BytesMut;
use io_uring::{cqueue, opcode, squeue, types};
use std::io;
use std::task::{Context, Poll, Waker};

/// The amount of unread input at which the multishot receive is cancelled, for backpressure.
const INBOX_MAX: usize = 16 * 1024;

impl Uring {
    /// Appends the received data. `want` selects the buffer size of the next receive. Returns 0 at
    /// end of file.
    pub(in crate::thread) fn poll_recv(
        &mut self,
        key: usize,
        context: &Context<'_>,
        input: &mut BytesMut,
        want: usize,
    ) -> Poll<io::Result<usize>> {
        let socket = self.memory.sockets.get_mut(key).ok_or_else(gone)?;
        if !socket.inbox.is_empty() {
            let inbox = std::mem::take(&mut socket.inbox);
            let count = inbox.len();
            if input.is_empty() {
                *input = inbox;
            } else {
                input.extend_from_slice(&inbox);
            }
            return Poll::Ready(Ok(count));
        }
        if let Some(errno) = socket.read_fault {
            return Poll::Ready(Err(io::Error::from_raw_os_error(errno)));
        }
        if socket.ended {
            return Poll::Ready(Ok(0));
        }
        remember(&mut socket.reader, context);
        self.receive(key, want >= BULK_BYTES)?;
        Poll::Pending
    }

    /// Ensures that a receive is in flight, into a large buffer if `bulk` is set.
    fn receive(&mut self, key: usize, bulk: bool) -> io::Result<()> {
        let memory = &mut *self.memory;
        let Some(socket) = memory.sockets.get_mut(key) else { return Ok(()) };
        let descriptor = types::Fixed(socket.descriptor);
        let (entry, receiving) = match socket.receiving {
            Receiving::Not if bulk => {
                let entry = opcode::Recv::new(descriptor, std::ptr::null_mut(), 0)
                    .buf_group(memory.large.id())
                    .build()
                    .flags(squeue::Flags::BUFFER_SELECT);
                (entry, Receiving::Bulk)
            }
            Receiving::Not => {
                (opcode::RecvMulti::new(descriptor, memory.commands.id()).build(), Receiving::Commands)
            }
            Receiving::Commands if bulk && socket.last_read_full => {
                self.stop_receiving(key);
                return Ok(());
            }
            Receiving::Commands | Receiving::Stopping | Receiving::Bulk => return Ok(()),
        };
        // SAFETY: the kernel writes only into the provided buffers of a group.
        unsafe { self.ring.push(&entry.user_data(Token::Recv(key).encode())) }?;
        socket.receiving = receiving;
        socket.in_flight += 1;
        Ok(())
    }

    fn stop_receiving(&mut self, key: usize) {
        if let Some(socket) = self.memory.sockets.get_mut(key) {
            socket.receiving = Receiving::Stopping;
            self.cancel(Token::Recv(key));
        }
    }

    pub(super) fn received(&mut self, key: usize, result: i32, flags: u32) {
        let memory = &mut *self.memory;
        let Some(socket) = memory.sockets.get_mut(key) else { return };
        let group =
            if socket.receiving == Receiving::Bulk { &mut memory.large } else { &mut memory.commands };
        let count = usize::try_from(result).unwrap_or(0);
        match cqueue::buffer_select(flags) {
            Some(number) if count > 0 && !socket.closing => {
                socket.last_read_full = group.take(number, count, &mut socket.inbox);
            }
            Some(number) => group.recycle(number),
            None => {}
        }
        let mut again = false;
        match result {
            0 => socket.ended = true,
            1.. => {}
            error => match -error {
                libc::ECANCELED => {}
                // `ENOBUFS` is transient, because all buffers are provided again before the next
                // submission.
                libc::ENOBUFS | libc::EINTR | libc::EAGAIN => again = true,
                errno => socket.read_fault = Some(errno),
            },
        }
        if !again {
            socket.reader.take().into_iter().for_each(Waker::wake);
        }
        let full = socket.receiving == Receiving::Commands && socket.inbox.len() >= INBOX_MAX;
        if cqueue::more(flags) {
            if full {
                self.stop_receiving(key);
            }
            return;
        }
        let bulk = socket.receiving == Receiving::Bulk;
        // The receive is retried without waking the reader.
        let again = again && socket.reader.is_some() && !socket.closing;
        socket.receiving = Receiving::Not;
        self.finished(key);
        if again && let Err(error) = self.receive(key, bulk) {
            self.cannot_receive(key, &error);
        }
        self.close_if_free(key);
    }

    fn cannot_receive(&mut self, key: usize, error: &io::Error) {
        if let Some(socket) = self.memory.sockets.get_mut(key) {
            socket.read_fault = Some(error.raw_os_error().unwrap_or(libc::EIO));
            socket.reader.take().into_iter().for_each(Waker::wake);
        }
    }
}
