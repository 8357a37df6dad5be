//! The scheduler's view of the lanes on disk.
//!
//! For each lane it keeps a short list of due entries, and a cursor before which the index has no
//! row that the scheduler does not know of. New mail goes straight to the list, so the index is
//! read only for a backlog and for retries. Memory grows with the number of lanes, not of entries.
//!
//! A listed entry is only a hint: it may be listed twice, or be gone.

use crate::Error;
use estafette_queue::read::{self, Position};
use estafette_queue::{EntryId, Lane};
use estafette_storage::Store;
use estafette_types::ShardId;
use std::collections::{BTreeSet, HashMap, VecDeque};
use std::sync::Arc;

/// The number of entries that a lane lists.
const LISTED_MAX: usize = 256;
/// The number of rows that one read of the index returns.
const READ_ROWS: usize = 64;

/// A lane of one shard.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct LaneKey {
    pub(crate) shard: ShardId,
    pub(crate) lane: Lane,
    /// Marks a list of the lane's entries that get a reply without an attempt, because they have
    /// waited beyond a deadline or wait for a slow-down. It has no cursor.
    pub(crate) is_late: bool,
}

pub(crate) type LaneRef = Arc<LaneKey>;

#[derive(Debug, Default)]
struct State {
    listed: VecDeque<EntryId>,
    /// The listed entries that [`Lanes::unexplained`] has returned.
    explained: BTreeSet<EntryId>,
    cursor: Option<Position>,
    /// The time under which the lane is in `timers`.
    timer_ms: Option<u64>,
    /// Whether the lane was handed out by [`Lanes::woken`], and has not run dry since.
    is_awake: bool,
}

/// The lanes of the shards that this node leads.
#[derive(Debug, Default)]
pub(super) struct Lanes {
    states: HashMap<LaneRef, State>,
    timers: BTreeSet<(u64, LaneRef)>,
    woken: VecDeque<LaneRef>,
    late: usize,
}

impl Lanes {
    /// Notes that an entry is due at this position.
    pub(super) fn add(&mut self, key: &LaneRef, position: Position, now_ms: u64) {
        let state = self.state(key);
        let is_next = position.0 <= now_ms && state.cursor.is_none_or(|cursor| cursor.0 > now_ms);
        if is_next && state.listed.len() < LISTED_MAX {
            state.listed.push_back(position.1);
            self.schedule(key, now_ms);
        } else {
            self.rewind(key, position, now_ms);
        }
    }

    /// Notes that the index may have unknown rows from this position on.
    pub(super) fn rewind(&mut self, key: &LaneRef, position: Position, now_ms: u64) {
        if !key.is_late {
            let state = self.state(key);
            state.cursor = Some(state.cursor.map_or(position, |cursor| cursor.min(position)));
        }
        self.schedule(key, now_ms);
    }

    /// Puts an entry that was taken from a lane back at its front.
    pub(super) fn put_back(&mut self, key: &LaneRef, id: EntryId) {
        self.state(key).listed.push_front(id);
        self.schedule(key, 0);
    }

    fn state(&mut self, key: &LaneRef) -> &mut State {
        self.states.entry(Arc::clone(key)).or_insert_with(|| {
            self.late += usize::from(key.is_late);
            State::default()
        })
    }

    /// Wakes a sleeping lane, sets its timer, or forgets it.
    fn schedule(&mut self, key: &LaneRef, now_ms: u64) {
        let Some(state) = self.states.get_mut(key).filter(|state| !state.is_awake) else { return };
        if let Some(time_ms) = state.timer_ms.take() {
            self.timers.remove(&(time_ms, Arc::clone(key)));
        }
        let next_ms = if state.listed.is_empty() { state.cursor.map(|cursor| cursor.0) } else { Some(0) };
        match next_ms {
            Some(next_ms) if next_ms <= now_ms => {
                state.is_awake = true;
                self.woken.push_back(Arc::clone(key));
            }
            Some(next_ms) => {
                state.timer_ms = Some(next_ms);
                self.timers.insert((next_ms, Arc::clone(key)));
            }
            None => {
                self.states.remove(key);
                self.late -= usize::from(key.is_late);
            }
        }
    }

    /// Returns a lane that has become due. The caller keeps it until [`Lanes::front`] gives `None`.
    pub(super) fn woken(&mut self, now_ms: u64) -> Option<LaneRef> {
        if self.next_ms().is_some_and(|time_ms| time_ms <= now_ms)
            && let Some((_, key)) = self.timers.pop_first()
        {
            self.schedule(&key, now_ms);
        }
        self.woken.pop_front()
    }

    /// Returns the time at which the next sleeping lane is due, in ms since 1970.
    pub(super) fn next_ms(&self) -> Option<u64> {
        self.timers.first().map(|(time_ms, _)| *time_ms)
    }

    /// Returns the first due entry of a lane. If there is none, the lane goes to sleep.
    ///
    /// # Errors
    /// Fails if the index cannot be read. The lane is then forgotten until the index is read anew.
    pub(super) fn front(
        &mut self,
        store: &Store,
        key: &LaneRef,
        now_ms: u64,
    ) -> Result<Option<EntryId>, Error> {
        let Some(state) = self.states.get_mut(key) else { return Ok(None) };
        let mut result = Ok(());
        if state.listed.is_empty()
            && let Some(from) = state.cursor.take_if(|cursor| cursor.0 <= now_ms)
        {
            result = read::lane(store, key.shard, &key.lane, from, READ_ROWS + 1).map(|rows| {
                let due = rows.partition_point(|(time_ms, _)| *time_ms <= now_ms).min(READ_ROWS);
                state.listed.extend(rows.iter().take(due).map(|(_, id)| *id));
                state.cursor = rows.get(due).copied();
            });
        }
        let front = state.listed.front().copied();
        if front.is_none() {
            state.is_awake = false;
            state.listed = VecDeque::new();
            self.schedule(key, now_ms);
        }
        Ok(result.map(|()| front)?)
    }

    /// Removes the entry that [`Lanes::front`] returned.
    pub(super) fn pop(&mut self, key: &LaneRef) {
        if let Some(state) = self.states.get_mut(key)
            && let Some(id) = state.listed.pop_front()
        {
            state.explained.remove(&id);
        }
    }

    /// Returns the entries of a lane that were listed since the last call.
    pub(super) fn unexplained(&mut self, key: &LaneRef) -> Vec<EntryId> {
        let Some(State { listed, explained, .. }) = self.states.get_mut(key) else { return Vec::new() };
        listed.iter().copied().filter(|id| explained.insert(*id)).collect()
    }

    /// Iterates over the listed entries of a lane.
    pub(super) fn listed(&self, key: &LaneRef) -> impl Iterator<Item = EntryId> + use<'_> {
        self.states.get(key).into_iter().flat_map(|state| state.listed.iter().copied())
    }

    /// Returns whether late entries still await processing.
    pub(super) fn has_late(&self) -> bool {
        self.late > 0
    }

    /// Forgets the lanes of all other shards.
    pub(super) fn keep(&mut self, shards: &BTreeSet<ShardId>) {
        self.states.retain(|key, _| shards.contains(&key.shard));
        self.timers.retain(|(_, key)| shards.contains(&key.shard));
        self.late = self.states.keys().filter(|key| key.is_late).count();
    }
}
