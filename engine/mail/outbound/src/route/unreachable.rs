//! Remembers the addresses that recently failed to answer, so that they are tried last.

use quick_cache::sync::Cache;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;
use tokio::time::Instant;

/// The time after which an unreachable address gets its turn again.
const RETRY_AFTER: Duration = Duration::from_secs(5 * 60);
/// The maximum number of addresses that are remembered.
const ADDRESSES_MAX: usize = 10_000;

/// A remote address and the source address, because a server may block only one of ours.
pub(super) type Path = (SocketAddr, Option<IpAddr>);

#[derive(Debug)]
pub(super) struct Unreachable(Cache<Path, Instant>);

impl Unreachable {
    pub(super) fn new() -> Unreachable {
        Unreachable(Cache::new(ADDRESSES_MAX))
    }

    pub(super) fn mark(&self, path: Path) {
        self.0.insert(path, Instant::now() + RETRY_AFTER);
    }

    pub(super) fn clear(&self, path: Path) {
        self.0.remove(&path);
    }

    /// Returns whether other addresses should be tried first. When the time is up, one caller gets
    /// `false` and probes the address, while the others keep avoiding it.
    pub(super) fn should_avoid(&self, path: Path) -> bool {
        let Some(until) = self.0.get(&path) else { return false };
        let is_over = until <= Instant::now();
        if is_over {
            self.mark(path);
        }
        !is_over
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_caller_probes_when_the_time_is_up() {
        let unreachable = Unreachable::new();
        let path = (([192, 0, 2, 1], 25).into(), None);
        unreachable.0.insert(path, Instant::now());
        assert_eq!([(); 3].map(|()| unreachable.should_avoid(path)), [false, true, true]);
        unreachable.clear(path);
        assert!(!unreachable.should_avoid(path));
    }
}
