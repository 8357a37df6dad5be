//! A wrapper around one io_uring instance, independent of the purpose of its requests.
//!
//! Only the thread that created the ring uses it. After each successful [`Ring::enter`], all queued
//! requests have been submitted. The wrapper counts the requests whose last completion is
//! outstanding.

use io_uring::{IoUring, Probe, cqueue, opcode, squeue, types};
use std::io;
use std::time::Duration;

/// The size of the submission queue.
const SUBMISSIONS: u32 = 1024;
/// The size of the completion queue. The kernel keeps further completions in an overflow list.
const COMPLETIONS: u32 = 8192;

/// The maximum number of attempts to submit requests that the kernel has not consumed.
const SUBMIT_ATTEMPTS_MAX: usize = 10_000;

/// The required opcodes, whose support a successful ring set-up does not imply.
const NEEDED: [(u8, &str); 8] = [
    (opcode::Accept::CODE, "ACCEPT"),
    (opcode::RecvMulti::CODE, "RECV"),
    (opcode::Send::CODE, "SEND"),
    (opcode::SendMsgZc::CODE, "SENDMSG_ZC"),
    (opcode::AsyncCancel::CODE, "ASYNC_CANCEL"),
    (opcode::Shutdown::CODE, "SHUTDOWN"),
    (opcode::PollAdd::CODE, "POLL_ADD"),
    (opcode::FilesUpdate::CODE, "FILES_UPDATE"),
];

pub(super) struct Ring {
    io: IoUring,
    /// The number of requests whose last completion is outstanding.
    in_flight: usize,
}

impl Ring {
    /// Creates a ring with `descriptors` slots for direct descriptors.
    pub(super) fn open(descriptors: u32) -> io::Result<Ring> {
        // These flags need Linux 6.1, which also has multishot receive and provided buffer rings.
        // The `probe` module tests the remaining requirements.
        let io = IoUring::builder()
            .setup_single_issuer()
            .setup_defer_taskrun()
            .setup_taskrun_flag()
            .setup_submit_all()
            .setup_clamp()
            .setup_cqsize(COMPLETIONS)
            .dontfork()
            .build(SUBMISSIONS)?;
        let mut probe = Probe::new();
        io.submitter().register_probe(&mut probe)?;
        if let Some((_, name)) = NEEDED.iter().find(|(code, _)| !probe.is_supported(*code)) {
            return Err(io::Error::new(
                io::ErrorKind::Unsupported,
                format!("the kernel lacks the opcode {name}"),
            ));
        }
        if !io.params().is_feature_nodrop() || !io.params().is_feature_ext_arg() {
            return Err(io::Error::new(io::ErrorKind::Unsupported, "the kernel's io_uring is too old"));
        }
        io.submitter().register_files_sparse(descriptors)?;
        Ok(Ring { io, in_flight: 0 })
    }

    pub(super) fn submitter(&self) -> io_uring::Submitter<'_> {
        self.io.submitter()
    }

    pub(super) fn in_flight(&self) -> usize {
        self.in_flight
    }

    /// Queues a request, to be submitted by the next [`Ring::enter`] at the latest.
    ///
    /// # Safety
    ///
    /// Memory that the request reads or writes must stay valid and must not move until the
    /// request's last completion. Structures that the kernel copies at submission (`msghdr`,
    /// `iovec`) must do so until the request is submitted.
    pub(super) unsafe fn push(&mut self, entry: &squeue::Entry) -> io::Result<()> {
        for _ in 0..SUBMIT_ATTEMPTS_MAX {
            // SAFETY: the caller upholds the contract of this function.
            if unsafe { self.io.submission().push(entry) }.is_ok() {
                self.in_flight += 1;
                return Ok(());
            }
            // The queue is full, and submitting makes room.
            ignore_transient(self.io.submit())?;
        }
        Err(io::ErrorKind::OutOfMemory.into())
    }

    /// Queues a request that has no completion if it succeeds, and is not counted as in flight.
    ///
    /// # Safety
    ///
    /// The contract of [`Ring::push`] applies.
    pub(super) unsafe fn push_silent(&mut self, entry: squeue::Entry) -> io::Result<()> {
        // SAFETY: the caller upholds the contract of this function.
        unsafe { self.push(&entry.flags(squeue::Flags::SKIP_SUCCESS)) }?;
        self.in_flight -= 1;
        Ok(())
    }

    /// Submits all queued requests, and waits for a completion, at most for `max_wait`.
    pub(super) fn enter(&mut self, max_wait: Option<Duration>) -> io::Result<()> {
        let submission = self.io.submission();
        let idle = submission.is_empty() && !submission.taskrun() && !submission.cq_overflow();
        drop(submission);
        match max_wait {
            Some(Duration::ZERO) if idle => return Ok(()),
            Some(Duration::ZERO) => ignore_transient(self.io.submit())?,
            max_wait => {
                let time = max_wait.map(types::Timespec::from);
                let mut arguments = types::SubmitArgs::new();
                if let Some(time) = &time {
                    arguments = arguments.timespec(time);
                }
                // Without NO_IOWAIT (Linux 6.15), the kernel reports an idle server's time as I/O wait.
                let mut flags = io_uring::EnterFlags::empty();
                flags.set(io_uring::EnterFlags::NO_IOWAIT, self.io.params().is_feature_no_iowait());
                ignore_transient(self.io.submitter().submit_with_args_and_flags(1, &arguments, flags))?;
            }
        }
        // The kernel consumes only part of the queue if it is short of memory.
        for _ in 0..SUBMIT_ATTEMPTS_MAX {
            if self.io.submission().is_empty() {
                return Ok(());
            }
            ignore_transient(self.io.submit())?;
            std::thread::yield_now();
        }
        Err(io::ErrorKind::OutOfMemory.into())
    }

    /// Reaps the completion queue. Returns true if further completions had overflowed.
    pub(super) fn completed(&mut self, into: &mut Vec<cqueue::Entry>) -> io::Result<bool> {
        into.extend(self.io.completion());
        let more = self.io.submission().cq_overflow();
        if more {
            ignore_transient(self.io.submit())?;
        }
        Ok(more)
    }

    /// Must be called for the last completion of every counted request.
    pub(super) fn finished(&mut self) {
        assert!(self.in_flight > 0, "a completion for each request and no more");
        self.in_flight -= 1;
    }
}

/// Ignores the errors that are not failures of the ring: a timeout, a signal, a temporary lack of
/// memory, and a completion queue that must be reaped first.
fn ignore_transient(outcome: io::Result<usize>) -> io::Result<()> {
    match outcome {
        Ok(_) => Ok(()),
        Err(error) => match error.raw_os_error() {
            Some(libc::ETIME | libc::EINTR | libc::EBUSY | libc::EAGAIN) => Ok(()),
            _ => Err(error),
        },
    }
}
