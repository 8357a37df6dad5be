//! Installs sockets that were not accepted by the ring as direct descriptors.
//!
//! The `FILES_UPDATE` request reads the file descriptor from memory, and overwrites it there with
//! the index of the slot that the kernel allocated.

use super::Uring;
use super::socket::Socket;
use super::token::Token;
use crate::thread::sockets::{gone, remember};
use io_uring::opcode;
use std::io;
use std::os::fd::{AsRawFd, OwnedFd, RawFd};
use std::task::{Context, Poll, Waker};

/// Asks the kernel to allocate a slot (`IORING_FILE_INDEX_ALLOC`).
const ANY_SLOT: i32 = -1;

/// A socket that is being installed in the descriptor table.
pub(super) struct Adoption {
    /// The file descriptor, and after completion the index of the allocated slot.
    slot: RawFd,
    /// Closed on completion, when the table holds its own reference.
    fd: Option<OwnedFd>,
    outcome: Option<io::Result<usize>>,
    waiting: Option<Waker>,
    abandoned: bool,
}

impl Uring {
    /// Begins to install a connected socket, if a slot is free.
    pub(in crate::thread) fn adopt(&mut self, fd: OwnedFd) -> io::Result<usize> {
        if self.memory.slots_taken() >= self.slots {
            return Err(io::Error::from_raw_os_error(libc::ENFILE));
        }
        // The socket must be blocking, as explained in `add_listener`.
        rustix::io::ioctl_fionbio(&fd, false)?;
        let slot = fd.as_raw_fd();
        let adoption = Adoption { slot, fd: Some(fd), outcome: None, waiting: None, abandoned: false };
        let at = self.memory.adoptions.insert(Box::new(adoption));
        let Some(adoption) = self.memory.adoptions.get_mut(at) else { return Err(gone()) };
        let entry = opcode::FilesUpdate::new((&raw mut adoption.slot).cast_const(), 1)
            .offset(ANY_SLOT)
            .build()
            .user_data(Token::Adopt(at).encode());
        // SAFETY: `slot` is in a box that stays in `adoptions` until the completion, and is not
        // accessed before then.
        if let Err(error) = unsafe { self.ring.push(&entry) } {
            self.memory.adoptions.remove(at);
            return Err(error);
        }
        Ok(at)
    }

    pub(super) fn adopted(&mut self, at: usize, result: i32) {
        self.ring.finished();
        let memory = &mut *self.memory;
        let Some(adoption) = memory.adoptions.get_mut(at) else { return };
        adoption.fd = None;
        let outcome = match (result, u32::try_from(adoption.slot)) {
            (1, Ok(descriptor)) => Ok(memory.sockets.insert(Socket::adopted(descriptor))),
            (0.., _) => Err(gone()),
            (error, _) => Err(io::Error::from_raw_os_error(-error)),
        };
        adoption.outcome = Some(outcome);
        adoption.waiting.take().into_iter().for_each(Waker::wake);
        if adoption.abandoned {
            self.abandon(at);
        }
    }

    /// Returns the key of the connection once it is installed.
    pub(in crate::thread) fn poll_adopted(
        &mut self,
        at: usize,
        context: &Context<'_>,
    ) -> Poll<io::Result<usize>> {
        let adoption = self.memory.adoptions.get_mut(at).ok_or_else(gone)?;
        let Some(outcome) = adoption.outcome.take() else {
            remember(&mut adoption.waiting, context);
            return Poll::Pending;
        };
        self.memory.adoptions.remove(at);
        // Until now, both the adoption and its socket counted as occupying a slot.
        self.slot_freed();
        Poll::Ready(outcome)
    }

    /// Abandons an adoption. Its socket is closed as soon as the request has completed.
    pub(in crate::thread) fn abandon(&mut self, at: usize) {
        let Some(adoption) = self.memory.adoptions.get_mut(at) else { return };
        adoption.abandoned = true;
        let Some(outcome) = adoption.outcome.take() else { return };
        self.memory.adoptions.remove(at);
        match outcome {
            Ok(socket) => self.remove(socket),
            Err(_) => self.slot_freed(),
        }
    }
}
