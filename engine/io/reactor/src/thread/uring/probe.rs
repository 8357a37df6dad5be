//! Tests for kernel behaviour that the version number does not reveal.
//!
//! Up to Linux 6.12, a file that is removed from the table of direct descriptors is released only
//! after all older requests have completed. Every idle connection has a pending request, so closed
//! connections would stay open. Distributions backport fixes, so the behaviour itself is tested.

use super::ring::Ring;
use io_uring::{opcode, types};
use std::io::{self, Read};
use std::os::fd::AsRawFd;
use std::os::unix::net::UnixStream;
use std::time::Duration;

/// How long the probe waits for the close to be visible. On a suitable kernel it is immediate.
const CLOSE_TIMEOUT: Duration = Duration::from_millis(500);

/// Tests whether a connection really closes while an older request is pending.
///
/// # Errors
/// `Unsupported` if it stays open, or the error of a failed system call.
pub(in crate::thread) fn probe() -> io::Result<()> {
    let mut ring = Ring::open(2)?;
    let (_peer, idle) = UnixStream::pair()?;
    let (mut watching, closed) = UnixStream::pair()?;
    ring.submitter().register_files_update(0, &[idle.as_raw_fd(), closed.as_raw_fd()])?;
    drop((idle, closed));
    let readable = u32::from(rustix::event::PollFlags::IN.bits());
    let pending = opcode::PollAdd::new(types::Fixed(0), readable).build();
    let close = opcode::Close::new(types::Fixed(1)).build();
    // SAFETY: neither request refers to memory.
    unsafe {
        ring.push(&pending)?;
        ring.push(&close)?;
    }
    ring.enter(Some(CLOSE_TIMEOUT))?;
    watching.set_read_timeout(Some(CLOSE_TIMEOUT))?;
    match watching.read(&mut [0]) {
        Ok(0) => Ok(()),
        _ => Err(io::Error::new(
            io::ErrorKind::Unsupported,
            "closed connections stay open, as in kernels before Linux 6.13",
        )),
    }
}
