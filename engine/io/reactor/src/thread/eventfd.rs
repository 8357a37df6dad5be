//! Wakes a sleeping session thread through an eventfd, or through a model of one under loom.

#[cfg(not(feature = "loom"))]
pub(super) use real::EventFd;

#[cfg(feature = "loom")]
pub(super) use model::EventFd;

#[cfg(not(feature = "loom"))]
mod real {
    use rustix::event::EventfdFlags;
    use std::os::fd::{AsFd, BorrowedFd, OwnedFd};

    /// An eventfd that is never read. Its watcher is edge-triggered, so every write is an event.
    pub(crate) struct EventFd(OwnedFd);

    impl EventFd {
        pub(crate) fn new() -> std::io::Result<EventFd> {
            Ok(EventFd(rustix::event::eventfd(0, EventfdFlags::CLOEXEC)?))
        }

        /// The counter would overflow only after 2^64 calls.
        pub(crate) fn notify(&self) {
            let _ = rustix::io::write(&self.0, &1u64.to_ne_bytes());
        }

        pub(crate) fn fd(&self) -> BorrowedFd<'_> {
            self.0.as_fd()
        }
    }
}

#[cfg(feature = "loom")]
mod model {
    use loom::sync::Notify;
    use std::os::fd::{AsFd, BorrowedFd, OwnedFd};

    /// Remembers a notification until it is awaited, as an eventfd does.
    pub(crate) struct EventFd {
        notified: Notify,
        fd: OwnedFd,
    }

    impl EventFd {
        pub(crate) fn new() -> std::io::Result<EventFd> {
            let fd = rustix::event::eventfd(0, rustix::event::EventfdFlags::CLOEXEC)?;
            Ok(EventFd { notified: Notify::new(), fd })
        }

        pub(crate) fn notify(&self) {
            self.notified.notify();
        }

        pub(crate) fn wait(&self) {
            self.notified.wait();
        }

        pub(crate) fn fd(&self) -> BorrowedFd<'_> {
            self.fd.as_fd()
        }
    }
}
