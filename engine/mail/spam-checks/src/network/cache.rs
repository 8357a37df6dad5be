//! A short-lived cache of results derived from DNS.
//!
//! Even a hit in the resolver's cache parses names and builds records, which was a seventh of the
//! cost of a scan. An entry here can outlive its TTL by up to [`TTL`]. Senders control the queried
//! names, so values are small, and each kind of result has its own cache.

use quick_cache::sync::Cache;
use std::time::{Duration, Instant};

/// The lifetime of an entry.
const TTL: Duration = Duration::from_secs(30);
/// The capacity of each cache.
const CAPACITY: usize = 20_000;
/// The longest domain name (RFC 1035 §2.3.4).
const NAME_MAX_BYTES: usize = 255;

/// The results of one kind, keyed by the queried name.
pub(super) struct ResultCache<V>(Cache<Box<str>, (V, Instant)>);

impl<V: Clone> Default for ResultCache<V> {
    fn default() -> ResultCache<V> {
        ResultCache(Cache::new(CAPACITY))
    }
}

impl<V: Clone> ResultCache<V> {
    pub(super) fn find(&self, name: &str) -> Option<V> {
        self.0.get(name).filter(|(_, came)| came.elapsed() < TTL).map(|(value, _)| value)
    }

    pub(super) fn keep(&self, name: &str, value: V) {
        self.keep_since(name, value, Instant::now());
    }

    fn keep_since(&self, name: &str, value: V, came: Instant) {
        if name.len() <= NAME_MAX_BYTES {
            self.0.insert(name.into(), (value, came));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_expire() {
        let recent = ResultCache::default();
        let long = "c".repeat(256);
        recent.keep("a", 1);
        recent.keep(&long, 3);
        if let Some(before) = Instant::now().checked_sub(TTL) {
            recent.keep_since("b", 2, before);
        }
        assert_eq!((recent.find("a"), recent.find("b"), recent.find(&long)), (Some(1), None, None));
    }
}
