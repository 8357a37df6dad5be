//! Divides the limit on open files among the store, sessions and proxy streams.
//!
//! Sessions never use the store's share. A store that fails to open a file accepts no mail until it
//! is restarted, so a connection flood must not be able to cause that failure.

use crate::Io;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// The extra connection slots of each io_uring thread. The kernel distributes connections unevenly,
/// and every listener holds slots for its pending accepts.
const SLACK: usize = 256;

/// The store keeps this fraction of the descriptors open as table files. All of its tables should fit,
/// because opening one reads its whole index and filter. A store of 30 TB has about 50,000.
const STORE_FILES_DIVISOR: u64 = 8;
/// The bounds on that share.
const STORE_FILES_MIN: u64 = 1024;
const STORE_FILES_MAX: u64 = 131_072;
/// The allowance for the store's other files, the API, the relay host, logs and the runtime.
const OTHERS: u64 = 768;
/// The kernel's limit on the direct descriptors of one ring. The limit on open files also applies.
const DIRECT_MAX: u64 = 1 << 20;
/// The descriptors of one proxied session on its proxy and its backend together. A node can have
/// both roles.
const STREAM_FILES: usize = 3;
/// The maximum number of proxied sessions in each direction.
const STREAMS_MAX: usize = 50_000;
/// The number of proxied sessions that is always allowed, within the [`OTHERS`] allowance.
const STREAMS_MIN: usize = 64;
/// The limit that is assumed if the system has none.
const UNLIMITED: u64 = 1 << 20;

/// The division of the file descriptors.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Descriptors {
    /// The descriptors for sessions.
    pub sessions: usize,
    /// The descriptors for the store's table files.
    pub store_files: i32,
    /// The direct descriptors of one ring, which do not count as open files.
    direct: usize,
}

/// The session limits that follow from the available descriptors.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SessionLimits {
    /// The maximum number of sessions on all threads.
    pub sessions: usize,
    /// The size of each io_uring thread's connection table; 0 for epoll.
    pub connections: u32,
    /// The maximum number of proxied sessions in each direction.
    pub streams: usize,
}

impl Descriptors {
    /// Raises the soft limit on open files to the hard limit, and divides it.
    pub fn of_system() -> Descriptors {
        let limit = getrlimit(Resource::Nofile);
        let raised = setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, maximum: limit.maximum });
        let current = if raised.is_ok() { limit.maximum } else { limit.current };
        Descriptors::divide(current.unwrap_or(UNLIMITED))
    }

    /// Computes how many of the `wanted` sessions fit on `threads` threads. If `joined` is true,
    /// the node is a cluster member and reserves descriptors for proxied sessions.
    pub fn limits(self, io: Io, threads: usize, wanted: usize, joined: bool) -> SessionLimits {
        let for_streams = if joined { self.sessions / 4 } else { 0 };
        let (sessions, connections) = match io {
            Io::Epoll => (wanted.min(self.sessions - for_streams), 0),
            Io::Uring => {
                let share = wanted.div_ceil(threads);
                let each = self.direct.min(share.saturating_add(share / 4).saturating_add(SLACK));
                // A tenth is left as headroom, because a full thread delays new connections.
                (wanted.min((each - each / 10).saturating_mul(threads)), each)
            }
        };
        let left = match io {
            Io::Epoll => self.sessions - sessions,
            Io::Uring => self.sessions,
        };
        // A node that runs `cluster init` has reserved none, and gets the minimum.
        let streams = STREAMS_MAX.min(left / STREAM_FILES).max(STREAMS_MIN);
        SessionLimits { sessions, connections: u32::try_from(connections).unwrap_or(u32::MAX), streams }
    }

    /// Under a low limit, half of the descriptors are withheld from sessions.
    fn divide(limit: u64) -> Descriptors {
        let wanted = (limit / STORE_FILES_DIVISOR).clamp(STORE_FILES_MIN, STORE_FILES_MAX);
        let kept = (wanted + OTHERS).min(limit / 2);
        let store_files = kept.saturating_sub(OTHERS).max(kept / 4);
        Descriptors {
            sessions: usize::try_from(limit - kept).unwrap_or(usize::MAX),
            store_files: i32::try_from(store_files).unwrap_or(i32::MAX),
            direct: usize::try_from(limit.min(DIRECT_MAX)).unwrap_or(usize::MAX),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_store_keeps_its_share() {
        let divided = |limit| {
            let Descriptors { sessions, store_files, .. } = Descriptors::divide(limit);
            (sessions, store_files)
        };
        assert_eq!(divided(524_288), (457_984, 65_536));
        assert_eq!(divided(4096), (2304, 1024));
        assert_eq!(divided(1024), (512, 128));
        assert_eq!(divided(256), (128, 32));
        assert_eq!(divided(0), (0, 0));
    }

    #[test]
    fn direct_descriptors_bypass_the_open_file_limit() {
        let limits = |io, limit, threads, wanted| {
            let limits = Descriptors::divide(limit).limits(io, threads, wanted, false);
            (limits.sessions, limits.connections)
        };
        assert_eq!(limits(Io::Epoll, 20_000, 2, 100_000), (16_732, 0));
        assert_eq!(limits(Io::Uring, 20_000, 2, 100_000), (36_000, 20_000));
        assert_eq!(limits(Io::Uring, 20_000, 3, 50_000), (50_000, 20_000));
        assert_eq!(limits(Io::Uring, 1 << 20, 2, 1_000), (1_000, 881));
    }

    #[test]
    fn cluster_members_reserve_descriptors_for_proxy_streams() {
        let limits = |io, limit, joined| {
            let SessionLimits { sessions, streams, .. } =
                Descriptors::divide(limit).limits(io, 2, 100_000, joined);
            (sessions, streams)
        };
        assert_eq!(limits(Io::Epoll, 20_000, false), (16_732, STREAMS_MIN));
        assert_eq!(limits(Io::Epoll, 20_000, true), (12_549, 1394));
        assert_eq!(limits(Io::Uring, 20_000, true), (36_000, 5577));
        assert_eq!(limits(Io::Epoll, 524_288, true), (100_000, STREAMS_MAX));
    }
}
