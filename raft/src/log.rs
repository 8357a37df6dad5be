//! The log store of one group, kept in the node's shared store.
//!
//! Entries, votes and blobs become durable through the store's committer, and every write carries
//! the group's watermark. The committer preserves the order in which openraft issues writes. An
//! append does not wait for its fsync: the entry is readable from the [`LogCache`] immediately, and
//! the committer thread calls openraft back. After a failed commit, the store rejects all writes.

use std::fmt::Debug;
use std::io;
use std::ops::{Bound, Range, RangeBounds};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use estafette_storage::{Batch, Direction, Family, Mark, Read, Store};
use futures_util::Stream;
use openraft::storage::{IOFlushed, LogState, RaftLogStorage};
use openraft::{OptionalSend, RaftLogReader};
use parking_lot::Mutex;
use tokio::sync::{Notify, mpsc, oneshot, watch};

use crate::codec;
use crate::containment::Containment;
use crate::error::{Error, Fault};
use crate::gauges::Gauges;
use crate::invariants;
use crate::keys::{self, Meta};
use crate::log_cache::{CachedPayload, LogCache};
use crate::rollback::Generations;
use crate::rollback::survey::Fence;
use crate::settings::{READ_BYTES, READ_ENTRIES};
use crate::threads::{aside_if, is_long_copy};
use crate::types::{Entry, EntryData, LogId, NO_VOTE, Payload, Types, Vote};
use crate::{GroupId, Settings};

/// The state that all readers and writers of a group's log share.
pub(crate) struct Shared {
    pub(crate) store: Store,
    pub(crate) group: GroupId,
    pub(crate) fault: Fault,
    pub(crate) containment: Containment,
    /// See [`Settings::failing_markers`].
    pub(crate) failing_markers: Vec<[u8; 8]>,
    pub(crate) gauges: Gauges,
    pub(crate) compaction: Compaction,
    /// The index of the last entry submitted to the store.
    pub(crate) appended: watch::Sender<u64>,
    /// The index of the last entry that is durable here with its blobs, and may therefore be
    /// applied.
    pub(crate) written: watch::Sender<u64>,
    /// The index of the last applied entry.
    pub(crate) readable: watch::Sender<u64>,
    /// The log's time at the last applied entry, in milliseconds since the Unix epoch.
    pub(crate) time_ms: AtomicU64,
    /// The highest index that a caller on a follower is known to wait for.
    pub(crate) awaited: watch::Sender<u64>,
    /// How long a commit notification waits for entries to piggyback on.
    pub(crate) commit_notify_delay: Duration,
    /// The size of the state machine's row cache in bytes.
    pub(crate) row_cache_bytes: usize,
    /// Held while a snapshot file of the group is written.
    pub(crate) snapshot_lock: Mutex<()>,
    /// Set when this node leaves the group, after which nothing more is applied.
    pub(crate) left: watch::Sender<bool>,
    /// Set when this replica shuts down, which ends its requests to peers.
    pub(crate) stopping: watch::Sender<bool>,
    /// Whether the group has other members, which need blobs along with the entries.
    pub(crate) has_peers: AtomicBool,
    pub(crate) fence: Fence,
    /// When this replica last accepted entries or a heartbeat.
    pub(crate) led_at: Mutex<Option<tokio::time::Instant>>,
    /// Turns the invariant checks off. openraft's storage test suite leaves gaps on purpose.
    #[cfg(test)]
    pub(crate) unchecked: AtomicBool,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    log_cache: LogCache,
    /// The index of the first entry, which may not exist yet. Earlier entries are purged, even if
    /// they are still on disk.
    first: u64,
    /// The index of the next entry to be appended.
    next: u64,
    vote: Option<Vote>,
}

/// Counts the entries and bytes appended since the last compaction, and wakes the compaction task.
pub(crate) struct Compaction {
    max_entries: u64,
    max_bytes: u64,
    entries: AtomicU64,
    bytes: AtomicU64,
    /// Whether the compaction that is due was caused by the limit on bytes.
    pub(crate) by_size: AtomicBool,
    pub(crate) due: Notify,
}

impl Compaction {
    fn count(&self, entries: u64, bytes: u64) {
        let entries = self.entries.fetch_add(entries, Ordering::Relaxed).saturating_add(entries);
        let bytes = self.bytes.fetch_add(bytes, Ordering::Relaxed).saturating_add(bytes);
        if entries >= self.max_entries || bytes >= self.max_bytes {
            self.entries.store(0, Ordering::Relaxed);
            self.bytes.store(0, Ordering::Relaxed);
            self.by_size.fetch_or(bytes >= self.max_bytes, Ordering::Relaxed);
            self.due.notify_one();
        }
    }
}

/// A token held by everything that openraft's tasks own. The group has fully stopped when the last
/// one is dropped.
#[derive(Clone)]
pub(crate) struct Alive {
    _sender: mpsc::Sender<!>,
}

impl Alive {
    pub(crate) fn new() -> (Self, mpsc::Receiver<!>) {
        let (sender, gone) = mpsc::channel(1);
        (Self { _sender: sender }, gone)
    }
}

/// The writing half of the log, owned by openraft's core.
pub(crate) struct LogStore {
    pub(crate) shared: Arc<Shared>,
    alive: Alive,
    purged: Option<LogId>,
    last: Option<LogId>,
}

/// A reader of the log. Any number of tasks may hold one.
#[derive(Clone)]
pub(crate) struct LogReader {
    // This field must drop first, because the task that waits for `_alive` may close the store.
    shared: Arc<Shared>,
    _alive: Alive,
}

/// The stored vote and the bounds of a log.
#[derive(Debug, Default)]
pub(crate) struct LogBounds {
    pub(crate) vote: Option<Vote>,
    pub(crate) purged: Option<LogId>,
    pub(crate) last: Option<LogId>,
}

impl LogBounds {
    /// Reads the bounds of a group's log. A fully purged log ends at its last purged entry.
    pub(crate) fn read(store: &Store, group: GroupId) -> Result<Self, Error> {
        let undecodable = |index| move |_| Error::Undecodable { group, index };
        let row = |what| store.read(Family::RaftMeta, &keys::meta(group, what));
        let vote =
            row(Meta::Vote)?.map(|row| codec::decode_vote(&row)).transpose().map_err(undecodable(None))?;
        let purged = row(Meta::Purged)?
            .map(|row| codec::decode_log_id(&row))
            .transpose()
            .map_err(undecodable(None))?;
        let next = next(purged);
        let end = |direction| -> Result<Option<LogId>, Error> {
            let Some(row) = store.scan(Family::RaftLog, keys::entries(group, next, None), direction)?.next()
            else {
                return Ok(None);
            };
            let row = row?;
            let index = keys::index(&row.key).ok_or(Error::Undecodable { group, index: None })?;
            codec::decode_entry_id(index, &row.value).map(Some).map_err(undecodable(Some(index)))
        };
        if let Some(first) = end(Direction::Forward)?
            && first.index != next
        {
            return Err(Error::Hole { group, index: next });
        }
        Ok(Self { vote, purged, last: end(Direction::Backward)?.or(purged) })
    }
}

impl Shared {
    /// Opens a group's log, and returns the shared state and the writing half.
    pub(crate) fn open(
        store: &Store,
        group: GroupId,
        settings: &Settings,
        alive: Alive,
        generations: Arc<Generations>,
    ) -> Result<(Arc<Self>, LogStore), Error> {
        let found = LogBounds::read(store, group)?;
        let last_before_erase = store.read(Family::RaftMeta, &keys::meta(group, Meta::LastBeforeErase))?;
        let last_before_erase = last_before_erase.map(|row| codec::decode_log_id(&row)).transpose();
        let kept = found.last.map_or(0, |id| id.index) - found.purged.map_or(0, |id| id.index);
        let shared = Arc::new(Self {
            store: store.clone(),
            group,
            fault: Fault::default(),
            containment: Containment::default(),
            failing_markers: settings.failing_markers.clone(),
            gauges: Gauges::new(group),
            compaction: Compaction {
                max_entries: settings.compact_entries.max(1),
                max_bytes: settings.compact_bytes.max(1),
                entries: AtomicU64::new(kept.saturating_sub(settings.keep_entries)),
                bytes: AtomicU64::new(0),
                by_size: AtomicBool::new(false),
                due: Notify::new(),
            },
            appended: watch::Sender::new(found.last.map_or(0, |id| id.index)),
            written: watch::Sender::new(found.last.map_or(0, |id| id.index)),
            readable: watch::Sender::new(0),
            awaited: watch::Sender::new(0),
            commit_notify_delay: settings.commit_notify_delay(group),
            row_cache_bytes: settings.row_cache_bytes,
            snapshot_lock: Mutex::default(),
            left: watch::Sender::new(false),
            stopping: watch::Sender::new(false),
            has_peers: AtomicBool::new(false),
            time_ms: AtomicU64::new(0),
            led_at: Mutex::default(),
            fence: Fence::new(
                generations,
                last_before_erase.map_err(|_| Error::Undecodable { group, index: None })?,
            ),
            #[cfg(test)]
            unchecked: AtomicBool::new(false),
            state: Mutex::new(State {
                log_cache: LogCache::default(),
                first: next(found.purged),
                next: next(found.last),
                vote: found.vote,
            }),
        });
        let log = LogStore { shared: Arc::clone(&shared), alive, purged: found.purged, last: found.last };
        Ok((shared, log))
    }

    /// Returns whether the log may lack entries that this node has acknowledged, so that it must not lead.
    pub(crate) fn abstains(&self) -> bool {
        let has_reached =
            |floor| LogBounds::read(&self.store, self.group).is_ok_and(|log| log.last >= Some(floor));
        self.fence.is_closed() || !self.fence.floor().is_none_or(has_reached)
    }

    /// Adds the store's next generation to a write, if one is due and other nodes can remember it.
    fn raise_generation(&self, batch: &mut Batch) -> Option<u64> {
        self.has_peers.load(Ordering::Relaxed).then(|| self.fence.generations.raise(batch))?
    }

    /// Records that all entries up to `index` are applied.
    pub(crate) fn applied(&self, index: u64) {
        self.state.lock().log_cache.applied(index);
        self.readable.send_replace(index);
    }

    /// Records that a caller on a follower waits for entry `index`.
    pub(crate) fn awaits(&self, index: u64) {
        self.awaited.send_if_modified(|awaited| {
            let is_news = index > *awaited;
            *awaited = (*awaited).max(index);
            is_news
        });
    }

    /// Waits until entry `index` has been appended, so that its successor can be.
    pub(crate) async fn appended_to(&self, index: u64) {
        // This cannot fail, because `self` owns the sender.
        let _ = self.appended.subscribe().wait_for(|appended| *appended >= index).await;
    }

    /// Waits until an entry is durable on this node. A quorum may commit it earlier, but applying
    /// it requires its blobs and their holds to be in the local store.
    pub(crate) async fn written_to(&self, index: u64) {
        let was_appended = index < self.state.lock().next;
        if was_appended && *self.written.borrow() < index {
            // This cannot fail, because `self` owns the sender.
            let _ = self.written.subscribe().wait_for(|written| *written >= index).await;
        }
    }

    /// Reads one chunk of the entries in `from..until` that are still in the log.
    pub(crate) fn present(&self, from: u64, until: u64) -> Result<Vec<Entry>, Error> {
        let (first, next) = {
            let state = self.state.lock();
            (state.first, state.next)
        };
        let range = from.max(first)..until.min(next).min(from.max(first).saturating_add(READ_ENTRIES));
        if range.is_empty() { Ok(Vec::new()) } else { self.entries(&range, READ_BYTES) }
    }

    pub(crate) fn raise(&self, error: impl Into<Error>) -> io::Error {
        self.fault.raise(error.into())
    }

    /// Stops the group if an invariant is violated.
    pub(crate) fn enforce(&self, checked: invariants::Checked) -> io::Result<()> {
        #[cfg(test)]
        if self.unchecked.load(Ordering::Relaxed) {
            return Ok(());
        }
        checked.map_err(|violation| {
            self.raise(Error::Invariant { group: self.group, violation: violation.into() })
        })
    }

    /// Returns whether a write failed on a full disk and should be retried after a delay.
    pub(crate) fn waits_for_space(&self, result: &Result<(), estafette_storage::Error>) -> bool {
        matches!(result, Err(estafette_storage::Error::Full { .. })) && self.store.waits_for_space()
    }

    /// Reads the entries of `range` from the store and the log cache. Stops after `limit` bytes
    /// from the store, but always includes the first entry.
    fn entries(&self, range: &Range<u64>, limit: usize) -> Result<Vec<Entry>, Error> {
        let (range, first, in_memory) = {
            let state = self.state.lock();
            let range = range.start.max(state.first)..range.end;
            (range.clone(), state.log_cache.first(), state.log_cache.read(&range))
        };
        let until = first.map_or(range.end, |first| first.min(range.end));
        if range.start >= until {
            return Ok(in_memory);
        }
        aside_if(true, || self.stored_entries(range.start..until, limit, in_memory))
    }

    /// Reads entries from the store. Unless they reach `limit` bytes, those `in_memory` follow them.
    fn stored_entries(
        &self,
        range: Range<u64>,
        limit: usize,
        in_memory: Vec<Entry>,
    ) -> Result<Vec<Entry>, Error> {
        let mut entries = Vec::new();
        let mut bytes = 0_usize;
        let keys = keys::entries(self.group, range.start, Some(range.end));
        for row in self.store.scan(Family::RaftLog, keys, Direction::Forward)? {
            let row = row?;
            let index = keys::index(&row.key).unwrap_or_default();
            let expected = entries.last().map(|entry: &Entry| entry.log_id.index.saturating_add(1));
            if let Some(expected) = expected.filter(|expected| *expected != index) {
                return Err(Error::Hole { group: self.group, index: expected });
            }
            let undecodable = |_| Error::Undecodable { group: self.group, index: Some(index) };
            entries.push(codec::decode_entry(index, &row.value).map_err(undecodable)?);
            bytes = bytes.saturating_add(row.value.len());
            if bytes >= limit {
                return Ok(entries);
            }
        }
        let next = entries.last().map(|entry| entry.log_id.index.saturating_add(1));
        if let (Some(next), Some(after)) = (next, in_memory.first())
            && next != after.log_id.index
        {
            return Err(Error::Hole { group: self.group, index: next });
        }
        entries.extend(in_memory);
        Ok(entries)
    }
}

impl LogStore {
    fn reader(&self) -> LogReader {
        LogReader { shared: Arc::clone(&self.shared), _alive: self.alive.clone() }
    }

    /// Returns the group's watermark as it will be once all submitted writes are durable.
    fn mark(&self) -> Mark {
        let vote = self.shared.state.lock().vote.unwrap_or(NO_VOTE);
        Mark {
            group: self.shared.group.0,
            term: vote.leader_id.term,
            voted_for: vote.leader_id.node_id,
            voted_committed: vote.committed,
            last_index: self.last.map_or(0, |id| id.index),
        }
    }

    /// Submits a batch to the committer and waits until it is durable.
    async fn commit(&self, batch: Batch) -> io::Result<()> {
        let (done, wait) = oneshot::channel();
        self.shared.store.commit(batch, vec![self.mark()], move |result| {
            // The receiver is gone if openraft has shut down.
            let _ = done.send(result);
        });
        let result = wait.await.unwrap_or(Err(estafette_storage::Error::Closed));
        result.map_err(|error| self.shared.raise(error))
    }

    /// Adds an entry and its blobs to the batch and the log cache. Returns the encoded size of the
    /// entry.
    fn add(&self, batch: &mut Batch, log_cache: &mut LogCache, entry: Entry) -> u64 {
        let key = keys::entry(self.shared.group, entry.log_id.index);
        let row = codec::encode_entry(&entry);
        batch.put(Family::RaftLog, key, &row);
        let log_id = entry.log_id;
        let mut kept = Vec::new();
        let payload = match entry.payload {
            Payload::Blank => CachedPayload::Blank,
            Payload::Membership(membership) => CachedPayload::Membership(membership),
            Payload::Normal(EntryData { commands, blobs }) => {
                if self.shared.has_peers.load(Ordering::Relaxed) {
                    kept.clone_from(&blobs);
                }
                for pending in blobs {
                    self.shared.store.keep_unpacked(&pending.blob);
                    batch.add_blob(pending.blob);
                }
                batch.hold_blobs(&commands.blobs(), &key);
                CachedPayload::Commands(commands)
            }
        };
        log_cache.push(log_id, payload, kept);
        row.len() as u64
    }
}

impl RaftLogStorage<Types> for LogStore {
    type LogReader = LogReader;

    async fn get_log_state(&mut self) -> io::Result<LogState<Types>> {
        Ok(LogState { last_purged_log_id: self.purged, last_log_id: self.last })
    }

    async fn get_log_reader(&mut self) -> LogReader {
        self.reader()
    }

    async fn save_vote(&mut self, vote: &Vote) -> io::Result<()> {
        let saved = self.shared.state.lock().vote;
        self.shared.enforce(invariants::vote_advances(saved, vote))?;
        self.shared.state.lock().vote = Some(*vote);
        #[cfg(feature = "planted")]
        if estafette_storage::planted::is("vote-not-stored") {
            return Ok(());
        }
        let mut batch = Batch::new();
        batch.put(Family::RaftMeta, keys::meta(self.shared.group, Meta::Vote), codec::encode_vote(vote));
        let generation = self.shared.raise_generation(&mut batch);
        self.commit(batch).await?;
        self.shared.fence.generations.written(generation);
        Ok(())
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<Types>) -> io::Result<()>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        // All entries are checked first, because readers see an entry as soon as it is in the log
        // cache.
        let entries: Vec<Entry> = entries.into_iter().collect();
        self.shared.enforce(invariants::all_consecutive(self.last, &entries))?;
        let mut batch = Batch::new();
        let mut count = 0_u64;
        let mut bytes = 0_u64;
        aside_if(is_long_copy(&entries), || {
            let mut state = self.shared.state.lock();
            for entry in entries {
                self.last = Some(entry.log_id);
                count += 1;
                bytes += self.add(&mut batch, &mut state.log_cache, entry);
            }
            state.next = next(self.last);
        });
        let index = self.last.map_or(0, |id| id.index);
        self.shared.appended.send_replace(index);
        let reader = self.reader();
        let started = std::time::Instant::now();
        let generation = self.shared.raise_generation(&mut batch);
        self.shared.store.commit(batch, vec![self.mark()], move |result| {
            // Move the whole reader into the closure, so that its `Alive` token lasts until the
            // end.
            let LogReader { shared, _alive } = reader;
            match result {
                Ok(()) => {
                    shared.state.lock().log_cache.written(index);
                    shared.written.send_replace(index);
                    shared.fence.generations.written(generation);
                    shared.gauges.committed(count, bytes, started.elapsed());
                    shared.compaction.count(count, bytes);
                    callback.io_completed(Ok(()));
                }
                Err(error) => {
                    // Release all waiters. Any later write fails as well.
                    shared.written.send_replace(u64::MAX);
                    callback.io_completed(Err(shared.raise(error)));
                }
            }
            drop(shared);
        });
        Ok(())
    }

    async fn truncate_after(&mut self, last_log_id: Option<LogId>) -> io::Result<()> {
        let from = next(last_log_id);
        let mut batch = Batch::new();
        let mut at = from;
        let end = next(self.last);
        if from >= end {
            return Ok(());
        }
        let last = last_log_id.map_or(0, |id| id.index);
        let applied = *self.shared.readable.borrow();
        self.shared.enforce(invariants::truncation_keeps_applied(last, applied))?;
        while at < end {
            let entries =
                self.shared.entries(&(at..end), READ_BYTES).map_err(|error| self.shared.raise(error))?;
            for entry in &entries {
                if let Payload::Normal(data) = &entry.payload {
                    let holder = keys::entry(self.shared.group, entry.log_id.index);
                    #[cfg(feature = "planted")]
                    if estafette_storage::planted::is("holds-stay-after-truncation") {
                        continue;
                    }
                    batch.release_blobs(&data.commands.blobs(), &holder);
                }
            }
            let Some(last) = entries.last() else { break };
            at = last.log_id.index.saturating_add(1);
        }
        batch.delete_range(Family::RaftLog, keys::entries(self.shared.group, from, None));
        {
            let mut state = self.shared.state.lock();
            state.log_cache.truncate_after(last_log_id.map(|id| id.index));
            state.next = from;
        }
        self.last = last_log_id;
        self.shared.appended.send_replace(last);
        let result = self.commit(batch).await;
        // Lower the index only now, after the callbacks of earlier appends have raised it.
        self.shared.written.send_modify(|written| *written = (*written).min(last));
        result
    }

    /// Does not wait for an fsync. The applied rows precede this write in the same write-ahead log.
    async fn purge(&mut self, log_id: LogId) -> io::Result<()> {
        let group = self.shared.group;
        let from = self.purged.map_or(0, |id| id.index);
        let applied = *self.shared.readable.borrow();
        self.shared.enforce(invariants::purge_within_applied(from, log_id.index, applied))?;
        let mut batch = Batch::new();
        batch.put(Family::RaftMeta, keys::meta(group, Meta::Purged), codec::encode_log_id(&log_id));
        batch.delete_range(Family::RaftLog, keys::entries(group, from, Some(log_id.index.saturating_add(1))));
        self.purged = Some(log_id);
        // Compared by index: a snapshot can replace uncommitted entries of a later term.
        self.last = self.last.filter(|last| last.index > log_id.index).or(self.purged);
        {
            let mut state = self.shared.state.lock();
            state.log_cache.purged(log_id.index);
            state.first = next(self.purged);
            state.next = next(self.last);
        }
        self.shared.appended.send_replace(self.last.map_or(0, |id| id.index));
        let reader = self.reader();
        self.shared.store.commit(batch, vec![self.mark()], move |result| {
            let LogReader { shared, _alive } = reader;
            if let Err(error) = result {
                shared.raise(error);
            }
            drop(shared);
        });
        Ok(())
    }
}

impl RaftLogReader<Types> for LogReader {
    async fn try_get_log_entries<R>(&mut self, range: R) -> io::Result<Vec<Entry>>
    where
        R: RangeBounds<u64> + Clone + Debug + OptionalSend,
    {
        self.shared.entries(&bounds(&range), usize::MAX).map_err(|error| self.shared.raise(error))
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> io::Result<Vec<Entry>> {
        let end = end.min(start.saturating_add(READ_ENTRIES));
        self.shared.entries(&(start..end), READ_BYTES).map_err(|error| self.shared.raise(error))
    }

    /// Streams entries to the state machine, reading a long log in chunks.
    async fn entries_stream<R>(&mut self, range: R) -> impl Stream<Item = io::Result<Entry>> + OptionalSend
    where
        R: RangeBounds<u64> + Clone + Debug + OptionalSend,
    {
        let range = bounds(&range);
        let end = range.end.min(self.shared.state.lock().next);
        let left = range.start..end;
        let chunks = EntryChunks { log: Arc::clone(&self.shared), left, ready: Vec::new().into_iter() };
        futures_util::stream::unfold(
            chunks,
            |mut chunks| async move { chunks.next().map(|item| (item, chunks)) },
        )
    }

    async fn read_vote(&mut self) -> io::Result<Option<Vote>> {
        Ok(self.shared.state.lock().vote)
    }
}

/// A range of entries that is read lazily, in chunks.
struct EntryChunks {
    log: Arc<Shared>,
    left: Range<u64>,
    ready: std::vec::IntoIter<Entry>,
}

impl EntryChunks {
    fn next(&mut self) -> Option<io::Result<Entry>> {
        if self.ready.len() == 0 && !self.left.is_empty() {
            let chunk = self.left.start..self.left.end.min(self.left.start.saturating_add(READ_ENTRIES));
            match self.log.entries(&chunk, READ_BYTES) {
                Ok(entries) => {
                    let hole = entries.first().is_none_or(|entry| entry.log_id.index != chunk.start);
                    if hole {
                        self.left = 0..0;
                        let error = Error::Hole { group: self.log.group, index: chunk.start };
                        return Some(Err(self.log.raise(error)));
                    }
                    self.left.start = self.left.start.saturating_add(entries.len() as u64);
                    self.ready = entries.into_iter();
                }
                Err(error) => {
                    self.left = 0..0;
                    return Some(Err(self.log.raise(error)));
                }
            }
        }
        self.ready.next().map(Ok)
    }
}

/// Returns the index that follows `last`.
pub(crate) fn next(last: Option<LogId>) -> u64 {
    last.map_or(0, |id| id.index.saturating_add(1))
}

fn bounds(range: &impl RangeBounds<u64>) -> Range<u64> {
    let start = match range.start_bound() {
        Bound::Included(start) => *start,
        Bound::Excluded(before) => before.saturating_add(1),
        Bound::Unbounded => 0,
    };
    let end = match range.end_bound() {
        Bound::Included(last) => last.saturating_add(1),
        Bound::Excluded(end) => *end,
        Bound::Unbounded => u64::MAX,
    };
    start..end
}
