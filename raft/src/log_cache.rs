//! An in-memory cache of the newest entries of a group's log.
//!
//! The cache holds a contiguous range that includes every entry which is not yet durable, so that
//! appended entries are readable immediately. A durable entry is evicted from the front once it is
//! applied or the cache is over its size limit. Purged entries are always evicted.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;

use crate::settings::LOG_CACHE_BYTES;
use crate::types::{Commands, Entry, EntryData, LogId, Membership, Payload, PendingBlob};

/// The payload of a cached entry, without blobs. It is cheap to clone.
#[derive(Clone, Debug)]
pub(crate) enum CachedPayload {
    Blank,
    Commands(Arc<Commands>),
    Membership(Membership),
}

#[derive(Debug)]
struct CachedEntry {
    log_id: LogId,
    payload: CachedPayload,
    /// The blobs to replicate with the entry. Empty if the group has no peers.
    blobs: Vec<PendingBlob>,
    bytes: usize,
}

/// The newest entries of one log.
#[derive(Debug, Default)]
pub(crate) struct LogCache {
    entries: VecDeque<CachedEntry>,
    bytes: usize,
    written: Option<u64>,
    applied: Option<u64>,
}

impl LogCache {
    /// Adds an entry, which must directly follow the last one.
    pub(crate) fn push(&mut self, log_id: LogId, payload: CachedPayload, blobs: Vec<PendingBlob>) {
        let bytes = match &payload {
            CachedPayload::Commands(commands) => commands.bytes(),
            CachedPayload::Blank | CachedPayload::Membership(_) => 64,
        };
        let bytes = bytes + blobs.iter().map(|pending| pending.blob.memory_bytes()).sum::<usize>();
        self.bytes += bytes;
        self.entries.push_back(CachedEntry { log_id, payload, blobs, bytes });
    }

    /// Returns the index of the first cached entry.
    pub(crate) fn first(&self) -> Option<u64> {
        self.entries.front().map(|kept| kept.log_id.index)
    }

    /// Returns the cached entries within `range`, in order.
    pub(crate) fn read(&self, range: &Range<u64>) -> Vec<Entry> {
        let Some(first) = self.first() else { return Vec::new() };
        let place = |index: u64| {
            usize::try_from(index.saturating_sub(first)).unwrap_or(usize::MAX).min(self.entries.len())
        };
        let from = place(range.start);
        let until = place(range.end);
        self.entries.range(from..until.max(from)).map(CachedEntry::entry).collect()
    }

    /// Records that all entries up to `index` are durable.
    pub(crate) fn written(&mut self, index: u64) {
        self.written = self.written.max(Some(index));
        self.shrink();
    }

    /// Records that all entries up to `index` are applied.
    pub(crate) fn applied(&mut self, index: u64) {
        self.applied = self.applied.max(Some(index));
        self.shrink();
    }

    /// Removes all entries after `index`, or all entries if it is `None`.
    pub(crate) fn truncate_after(&mut self, index: Option<u64>) {
        while let Some(last) = self.entries.back() {
            if index.is_some_and(|index| last.log_id.index <= index) {
                break;
            }
            self.bytes -= last.bytes;
            self.entries.pop_back();
        }
        self.written = self.written.min(index);
    }

    /// Removes all entries up to `index`, whether or not they are durable.
    pub(crate) fn purged(&mut self, index: u64) {
        while let Some(first) = self.entries.front().filter(|first| first.log_id.index <= index) {
            self.bytes -= first.bytes;
            self.entries.pop_front();
        }
    }

    fn shrink(&mut self) {
        while let Some(first) = self.entries.front() {
            let index = Some(first.log_id.index);
            let free = index <= self.written && (index <= self.applied || self.bytes > LOG_CACHE_BYTES);
            if !free {
                break;
            }
            self.bytes -= first.bytes;
            self.entries.pop_front();
        }
    }
}

impl CachedEntry {
    fn entry(&self) -> Entry {
        let payload = match &self.payload {
            CachedPayload::Blank => Payload::Blank,
            CachedPayload::Membership(membership) => Payload::Membership(membership.clone()),
            CachedPayload::Commands(commands) => {
                Payload::Normal(EntryData { commands: Arc::clone(commands), blobs: self.blobs.clone() })
            }
        };
        Entry { log_id: self.log_id, payload }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codec::log_id;

    fn indexes(log_cache: &LogCache, range: Range<u64>) -> Vec<u64> {
        log_cache.read(&range).iter().map(|entry| entry.log_id.index).collect()
    }

    fn log_cache(range: Range<u64>) -> LogCache {
        let mut log_cache = LogCache::default();
        range.for_each(|index| log_cache.push(log_id(1, 1, index), CachedPayload::Blank, Vec::new()));
        log_cache
    }

    #[test]
    fn entries_stay_until_written_and_applied() {
        let mut log_cache = log_cache(5..10);
        assert_eq!(indexes(&log_cache, 0..100), [5, 6, 7, 8, 9]);
        assert_eq!(indexes(&log_cache, 6..8), [6, 7]);
        log_cache.applied(7);
        assert_eq!(log_cache.first(), Some(5));
        log_cache.written(6);
        assert_eq!(indexes(&log_cache, 0..100), [7, 8, 9]);
        assert_eq!(indexes(&log_cache, 0..6), Vec::<u64>::new());
        assert_eq!(indexes(&log_cache, 20..30), Vec::<u64>::new());
    }

    #[test]
    fn a_purge_evicts_the_oldest_entries() {
        let mut log_cache = log_cache(5..10);
        log_cache.purged(6);
        assert_eq!(indexes(&log_cache, 0..100), [7, 8, 9]);
        log_cache.purged(50);
        log_cache.push(log_id(2, 1, 51), CachedPayload::Blank, Vec::new());
        assert_eq!(indexes(&log_cache, 0..100), [51]);
    }

    #[test]
    fn a_truncation_evicts_the_newest_entries() {
        let mut log_cache = log_cache(5..10);
        log_cache.written(9);
        log_cache.truncate_after(Some(6));
        assert_eq!(indexes(&log_cache, 0..100), [5, 6]);
        log_cache.push(log_id(2, 1, 7), CachedPayload::Blank, Vec::new());
        log_cache.applied(9);
        assert_eq!(indexes(&log_cache, 0..100), [7], "not written since the cut");
        log_cache.truncate_after(None);
        assert_eq!(log_cache.first(), None);
    }
}
