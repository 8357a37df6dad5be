//! Selects the I/O driver: io_uring where the kernel allows it, and epoll otherwise.

use crate::Error;
use crate::thread::{Threads, probe};

/// An I/O driver.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Io {
    /// `io_uring`, which needs Linux 6.13 or newer and may be disabled by policy.
    Uring,
    /// epoll, which is always available.
    Epoll,
}

impl Io {
    /// Returns the driver's name in the settings and in the ready file.
    pub fn name(self) -> &'static str {
        match self {
            Io::Uring => "uring",
            Io::Epoll => "epoll",
        }
    }
}

/// The configured choice of I/O driver.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum IoPreference {
    /// io_uring if it is available, and epoll otherwise.
    #[default]
    Auto,
    /// This driver, without a fallback.
    Only(Io),
}

/// The selected I/O driver.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Choice {
    /// The driver.
    pub io: Io,
    /// The reason for the selection, for the log.
    pub reason: String,
}

impl IoPreference {
    /// Selects a driver. To test io_uring, it creates a ring for `connections` connections, as a
    /// session thread would.
    ///
    /// # Errors
    /// [`Error::Io`] if io_uring is required and unavailable.
    pub fn choose(self, connections: u32) -> Result<Choice, Error> {
        let choice = |io, reason: String| Ok(Choice { io, reason });
        match self {
            IoPreference::Only(Io::Epoll) => choice(Io::Epoll, "node.io is set to epoll".to_owned()),
            IoPreference::Only(Io::Uring) => match probe(connections) {
                Ok(()) => choice(Io::Uring, "node.io is set to uring".to_owned()),
                Err(why) => Err(Error::Io(explain(&why))),
            },
            IoPreference::Auto => match probe(connections) {
                Ok(()) => choice(Io::Uring, "io_uring is available".to_owned()),
                Err(why) => choice(Io::Epoll, explain(&why)),
            },
        }
    }

    /// Selects a driver and starts `count` session threads. `connections` gives the capacity of one
    /// thread under each driver.
    ///
    /// With [`IoPreference::Auto`], all threads fall back to epoll unless each of them obtains a
    /// ring. A successful probe does not guarantee that, because the rings of other processes count
    /// towards the locked-memory limit too. The call blocks, for some seconds if that limit is
    /// reached.
    ///
    /// # Errors
    /// [`Error::Io`] as in [`IoPreference::choose`], or if a ring or an epoll instance cannot be
    /// created. [`Error::Thread`] if a thread cannot be started.
    pub fn start(
        self,
        count: usize,
        connections: impl Fn(Io) -> u32,
        runtime: &tokio::runtime::Handle,
    ) -> Result<(Threads, Choice), Error> {
        let choice = self.choose(connections(Io::Uring))?;
        match Threads::start(count, choice.io, connections(choice.io), runtime) {
            Err(Error::Io(reason)) if self == IoPreference::Auto && choice.io == Io::Uring => {
                let threads = Threads::start(count, Io::Epoll, connections(Io::Epoll), runtime)?;
                Ok((
                    threads,
                    Choice {
                        io: Io::Epoll,
                        reason: format!("cannot create an io_uring instance for every thread: {reason}"),
                    },
                ))
            }
            started => Ok((started?, choice)),
        }
    }
}

/// Explains to an operator why io_uring is unavailable.
pub(crate) fn explain(why: &std::io::Error) -> String {
    let cause = match why.kind() {
        std::io::ErrorKind::PermissionDenied => {
            "it is blocked by seccomp, as in many containers, or by kernel.io_uring_disabled"
        }
        std::io::ErrorKind::OutOfMemory => "the locked-memory limit (RLIMIT_MEMLOCK) is too low",
        std::io::ErrorKind::Unsupported => "the kernel lacks io_uring or a required feature",
        std::io::ErrorKind::InvalidInput => "the kernel is older than Linux 6.13",
        _ => "its set-up failed",
    };
    format!("io_uring is unavailable: {cause} ({why})")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn epoll_is_always_available_and_every_choice_has_a_reason() {
        let epoll = IoPreference::Only(Io::Epoll).choose(1).unwrap();
        assert_eq!((epoll.io, epoll.io.name()), (Io::Epoll, "epoll"));
        let auto = IoPreference::Auto.choose(1).unwrap();
        assert!(!auto.reason.is_empty());
        assert_eq!(auto.io == Io::Uring, IoPreference::Only(Io::Uring).choose(1).is_ok());
    }

    #[test]
    fn the_cause_of_a_missing_io_uring_is_explained() {
        let forbidden = explain(&std::io::Error::from_raw_os_error(libc::EPERM));
        assert!(forbidden.contains("seccomp"), "{forbidden}");
        let missing = explain(&std::io::Error::from_raw_os_error(libc::ENOSYS));
        assert!(missing.contains("lacks io_uring"), "{missing}");
    }
}
