//! The `msghdr` and `iovec` structures of vectored sends, which the kernel reads at submission.

use crate::thread::sockets::SLICES_MAX;
use bytes::Bytes;

/// The maximum number of structures that are kept for reuse.
const SPARE_MAX: usize = 64;

struct Message {
    header: libc::msghdr,
    slices: [libc::iovec; SLICES_MAX],
}

/// The structures in use since the last submission, and spare ones. They are boxed because their
/// addresses must stay stable while they are in use.
#[derive(Default)]
#[allow(clippy::vec_box)]
pub(super) struct Messages {
    used: Vec<Box<Message>>,
    spare: Vec<Box<Message>>,
}

impl Messages {
    /// Returns a `msghdr` for up to [`SLICES_MAX`] chunks. It is valid until
    /// [`Messages::submitted`].
    pub(super) fn list<'a>(&mut self, chunks: impl IntoIterator<Item = &'a Bytes>) -> *const libc::msghdr {
        let mut message = self.spare.pop().unwrap_or_else(|| Box::new(Message::empty()));
        let mut count = 0;
        for (slice, chunk) in message.slices.iter_mut().zip(chunks) {
            // The kernel only reads through this pointer.
            *slice = libc::iovec { iov_base: chunk.as_ptr().cast_mut().cast(), iov_len: chunk.len() };
            count += 1;
        }
        message.header.msg_iov = message.slices.as_mut_ptr();
        message.header.msg_iovlen = count;
        let header: *const libc::msghdr = &raw const message.header;
        self.used.push(message);
        header
    }

    /// Releases all structures, after the kernel has read them.
    pub(super) fn submitted(&mut self) {
        self.spare.append(&mut self.used);
        self.spare.truncate(SPARE_MAX);
    }
}

impl Message {
    fn empty() -> Message {
        let nothing = libc::iovec { iov_base: std::ptr::null_mut(), iov_len: 0 };
        // SAFETY: an all-zero `msghdr` is valid, and points to nothing.
        let header = unsafe { std::mem::zeroed() };
        Message { header, slices: [nothing; SLICES_MAX] }
    }
}
