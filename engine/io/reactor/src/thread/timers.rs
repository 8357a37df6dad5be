//! The timers of one session thread.
//!
//! Most deadlines are postponed repeatedly and never expire. Postponing therefore only records the
//! new deadline, and the heap is corrected when the old one is reached. Each entry is owned by a
//! [`super::Timer`], which removes it when dropped.

use slab::Slab;
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::task::Waker;
use std::time::Instant;

/// The number of stale heap entries that is always tolerated before the heap is purged.
const STALE_MIN: usize = 1024;

#[derive(Default)]
pub(super) struct Timers {
    heap: BinaryHeap<Reverse<(Instant, usize, u64)>>,
    entries: Slab<Entry>,
    next: u64,
}

struct Entry {
    deadline: Option<Instant>,
    /// The time and the sequence number of this timer's valid heap entry, if it has one.
    queued: Option<(Instant, u64)>,
    waker: Option<Waker>,
}

impl Timers {
    /// Adds a timer without a deadline.
    pub(super) fn add(&mut self) -> usize {
        self.entries.insert(Entry { deadline: None, queued: None, waker: None })
    }

    pub(super) fn remove(&mut self, key: usize) {
        self.entries.try_remove(key);
        // Stale entries are purged once they are the majority.
        if self.heap.len() > STALE_MIN + 2 * self.entries.len() {
            let entries = &self.entries;
            self.heap.retain(|Reverse((time, key, number))| {
                entries.get(*key).is_some_and(|entry| entry.queued == Some((*time, *number)))
            });
        }
    }

    /// Sets or clears the deadline.
    pub(super) fn set(&mut self, key: usize, deadline: Option<Instant>) {
        let Some(entry) = self.entries.get_mut(key) else { return };
        entry.deadline = deadline;
        let Some(deadline) = deadline else { return };
        if entry.queued.is_none_or(|(queued, _)| deadline < queued) {
            self.next = self.next.wrapping_add(1);
            entry.queued = Some((deadline, self.next));
            self.heap.push(Reverse((deadline, key, self.next)));
        }
    }

    /// Returns true if the deadline has passed. Otherwise `waker` is woken when it does.
    pub(super) fn poll(&mut self, key: usize, now: Instant, waker: &Waker) -> bool {
        let Some(entry) = self.entries.get_mut(key) else { return false };
        let expired = entry.deadline.is_some_and(|deadline| deadline <= now);
        if !expired && !entry.waker.as_ref().is_some_and(|old| old.will_wake(waker)) {
            entry.waker = Some(waker.clone());
        }
        expired
    }

    /// Wakes the tasks whose deadlines have passed.
    pub(super) fn expire(&mut self, now: Instant) {
        while let Some(Reverse((time, key, number))) = self.heap.peek().copied() {
            if time > now {
                return;
            }
            self.heap.pop();
            let Some(entry) = self.entries.get_mut(key) else { continue };
            if entry.queued != Some((time, number)) {
                continue;
            }
            entry.queued = None;
            match entry.deadline {
                Some(deadline) if deadline > now => self.set(key, Some(deadline)),
                Some(_) => entry.waker.iter().for_each(Waker::wake_by_ref),
                None => {}
            }
        }
    }

    /// Returns the earliest time at which a timer may expire.
    pub(super) fn next(&self) -> Option<Instant> {
        self.heap.peek().map(|Reverse((time, _, _))| *time)
    }
}
