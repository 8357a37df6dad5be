//! The committer thread, which performs group commit. It merges the queued batches into one write,
//! syncs once, updates the watermark and then notifies the callers.
//!
//! Batches become durable in submission order. No caller is notified before the watermark is
//! written. After the first failure, nothing more is written. A full disk is not a failure: it is
//! detected before a write starts, and the write waits for free space.

use std::collections::{HashMap, HashSet, VecDeque};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, Waker};
use std::thread;
use std::time::{Duration, Instant};

use bytes::Bytes;
use parking_lot::{Condvar, Mutex, MutexGuard};
use rocksdb::WriteBatch;

use crate::batch::Batch;
use crate::blob::{self, BlobHash, BlobState, ChunkWrites};
use crate::compaction::BlobCompactor;
use crate::content::append::{Appender, DIRECT_MIN_BYTES};
use crate::content::reclaim::Reclaimer;
use crate::database::Database;
use crate::error::Error;
use crate::family::Family;
use crate::gc::{self, Collected, Emptied};
use crate::journal::Journal;
use crate::observe::SyncMetrics;
use crate::space::Space;
use crate::spool::{self, Abandoned, Owned};
use crate::store::now_ms;
use crate::versions::{Rewritten, Versions};
use crate::watermark::{MARKS_MAX, Mark, Watermark, WatermarkFile};

/// The maximum size of the queue in bytes. Further commits block.
const QUEUE_BYTES: usize = 256 * 1024 * 1024;
/// The maximum number of queued commits.
const QUEUE_COMMITS: usize = 16 * 1024;
/// The maximum size of one merged write. A larger commit is written alone.
const GROUP_COMMIT_BYTES: usize = 16 * 1024 * 1024;
/// The maximum number of commits in one merged write.
const GROUP_COMMIT_COUNT: usize = 1024;
/// The size of the queued structure rows from which further ones are dropped.
const STRUCTURES_BYTES: usize = 4 * 1024 * 1024;
/// Extra capacity of a write batch, for blob keys and similar overhead.
const BATCH_MORE_BYTES: usize = 1024;
/// How long the watermark may stay unsynced.
const WATERMARK_SYNC: Duration = Duration::from_secs(1);
/// The interval between write attempts while the disk is full.
const SPACE_RETRY_INTERVAL: Duration = Duration::from_millis(50);
/// The interval between maintenance runs while the committer is idle.
const MAINTENANCE_INTERVAL: Duration = Duration::from_secs(1);

/// The key of the internal row that holds the number of the last commit.
pub(crate) const COMMIT_KEY: [u8; 1] = [0x01];

type Done = Box<dyn FnOnce(Result<(), Error>) + Send>;

struct Commit {
    batch: Batch,
    marks: Vec<Mark>,
    done: Done,
    bytes: usize,
}

struct Round {
    until_ms: u64,
    limit: usize,
    reply: mpsc::Sender<Result<Collected, Error>>,
}

#[derive(Default)]
struct Queue {
    commits: VecDeque<Commit>,
    rounds: VecDeque<Round>,
    /// Spooled blobs whose last owner has been dropped.
    abandoned: Vec<Abandoned>,
    /// The rows of [`crate::Store::keep_structure`], and their total size.
    structures: Vec<(BlobHash, Bytes)>,
    structures_bytes: usize,
    bytes: usize,
    closed: bool,
    /// Since when a commit has been waiting or in progress without any commit ending.
    busy_since: Option<Instant>,
    /// When the last group commit ended, and how long it took.
    last_commit: Option<(Instant, Duration)>,
    /// The task that drives a manual committer, while it waits for a commit.
    driver: Option<Waker>,
}

/// The state that the committer shares with the store.
pub(crate) struct Shared {
    pub(crate) database: Arc<Database>,
    pub(crate) space: Space,
    pub(crate) marks: Mutex<Vec<Mark>>,
    /// Whether commits wait for free space on a full disk.
    pub(crate) waiting: AtomicBool,
    /// The spooled blobs that have an owner.
    pub(crate) owned: Owned,
    /// The total size of the spooled blobs that have an owner.
    pub(crate) spool_bytes: AtomicU64,
    pub(crate) rewritten: Rewritten,
    pub(crate) journal: Journal,
    pub(crate) spool_max_bytes: u64,
    /// The writer of the content files of spooled blobs.
    pub(crate) spool_appender: Mutex<Appender>,
    /// Held while the space of deleted chunks is being freed.
    pub(crate) reclaiming: Mutex<()>,
    failed: OnceLock<Arc<str>>,
    queue: Mutex<Queue>,
    filled: Condvar,
    emptied: Condvar,
}

impl Shared {
    pub(crate) fn new(
        database: Arc<Database>,
        space: Space,
        marks: Vec<Mark>,
        spool_max_bytes: u64,
        spool_appender: Appender,
    ) -> Shared {
        Shared {
            database,
            space,
            marks: Mutex::new(marks),
            waiting: AtomicBool::new(true),
            owned: Owned::default(),
            spool_bytes: AtomicU64::new(0),
            rewritten: Rewritten::default(),
            journal: Journal::default(),
            spool_max_bytes,
            spool_appender: Mutex::new(spool_appender),
            reclaiming: Mutex::default(),
            failed: OnceLock::new(),
            queue: Mutex::default(),
            filled: Condvar::new(),
            emptied: Condvar::new(),
        }
    }

    /// Fails if an earlier write has failed.
    pub(crate) fn check(&self) -> Result<(), Error> {
        match self.failed.get() {
            Some(reason) => Err(Error::Failed { reason: Arc::clone(reason) }),
            None => Ok(()),
        }
    }

    /// Puts the store into the failed state, and returns the error for the caller.
    pub(crate) fn fail(&self, error: &Error) -> Error {
        let reason: Arc<str> = error.to_string().into();
        // A write also reports corruption that a background compaction found. An I/O error on a
        // write or sync is not corruption, and a restart may clear it.
        if matches!(error, Error::Damaged { .. }) {
            self.database.verification().rows_damaged(&reason);
        }
        if self.failed.set(Arc::clone(&reason)).is_ok() {
            tracing::error!(%reason, "write failed; the store is read-only until restart");
            metrics::gauge!("estafette_storage_failed").set(1.0);
        }
        Error::Failed { reason }
    }

    /// Writes a batch without an fsync.
    ///
    /// # Errors
    /// [`Error::Full`] if nothing was written for lack of space. Any other error means that the
    /// store has failed.
    pub(crate) fn write_unsynced(&self, batch: WriteBatch) -> Result<(), Error> {
        fail::fail_point!("storage::write", |_| Err(
            self.fail(&Error::Database { reason: "failpoint".into() })
        ));
        self.write(batch)
    }

    fn write(&self, batch: WriteBatch) -> Result<(), Error> {
        self.check()?;
        self.space.ensure(batch.size_in_bytes())?;
        match self.database.write(batch) {
            Ok(()) => {
                self.space.wrote();
                Ok(())
            }
            Err(error) if is_out_of_space(&error) => Err(self.space.refused_by_database()),
            Err(error) => Err(self.fail(&error.into())),
        }
    }

    /// Writes a batch and then syncs the write-ahead log. The two steps are separate because
    /// RocksDB blocks other writers during a synchronous write, but not during a log sync.
    fn sync(&self, batch: WriteBatch) -> Result<(), Error> {
        self.write(batch)?;
        fail::fail_point!("storage::sync", |_| Err(
            self.fail(&Error::Database { reason: "failpoint".into() })
        ));
        #[cfg(feature = "planted")]
        if crate::planted::is("sync-left-out") {
            return Ok(());
        }
        self.database.db().flush_wal(true).map_err(|error| self.fail(&error.into()))
    }

    pub(crate) fn has_commits(&self) -> bool {
        !self.queue.lock().commits.is_empty()
    }

    /// See [`crate::Store::poll_queued_commits`].
    pub(crate) fn poll_commits(&self, context: &Context<'_>) -> Poll<()> {
        let mut queue = self.queue.lock();
        if !queue.commits.is_empty() {
            return Poll::Ready(());
        }
        queue.driver = Some(context.waker().clone());
        Poll::Pending
    }

    /// See [`crate::Store::commit_latency`].
    pub(crate) fn commit_latency(&self) -> Duration {
        let queue = self.queue.lock();
        let present = queue.busy_since.map(|since| since.elapsed());
        present.max(queue.last_commit.map(|(_, took)| took)).unwrap_or_default()
    }

    /// See [`crate::Store::idle_for`].
    pub(crate) fn idle_for(&self) -> Option<Duration> {
        let queue = self.queue.lock();
        let idle = queue.last_commit.map_or(Duration::MAX, |(ended, _)| ended.elapsed());
        queue.busy_since.is_none().then_some(idle)
    }

    /// Records the end of a group commit.
    fn committed(&self) {
        let now = Instant::now();
        let mut queue = self.queue.lock();
        queue.last_commit = queue.busy_since.map(|since| (now, now.saturating_duration_since(since)));
        queue.busy_since = (!queue.commits.is_empty()).then_some(now);
    }

    /// Returns whether a commit that hit a full disk should be retried.
    fn waits(&self) -> bool {
        self.waiting.load(Ordering::Relaxed) && !self.queue.lock().closed
    }

    pub(crate) fn submit(&self, batch: Batch, marks: Vec<Mark>, done: Done) {
        #[cfg(feature = "planted")]
        let done = if crate::planted::is("answer-before-write") {
            done(Ok(()));
            Box::new(|_| {})
        } else {
            done
        };
        let bytes = batch.len_bytes();
        let mut queue = self.queue.lock();
        while !queue.closed
            && !queue.commits.is_empty()
            && (queue.bytes + bytes > QUEUE_BYTES || queue.commits.len() >= QUEUE_COMMITS)
        {
            self.emptied.wait(&mut queue);
        }
        if queue.closed {
            drop(queue);
            return done(Err(Error::Closed));
        }
        queue.bytes += bytes;
        queue.busy_since.get_or_insert_with(Instant::now);
        queue.commits.push_back(Commit { batch, marks, done, bytes });
        let driver = queue.driver.take();
        drop(queue);
        if let Some(driver) = driver {
            driver.wake();
        }
        self.filled.notify_one();
    }

    pub(crate) fn collect_garbage(&self, until_ms: u64, limit: usize) -> Result<Collected, Error> {
        let (reply, answer) = mpsc::channel();
        let mut queue = self.queue.lock();
        if queue.closed {
            return Err(Error::Closed);
        }
        queue.rounds.push_back(Round { until_ms, limit, reply });
        drop(queue);
        self.filled.notify_one();
        answer.recv().unwrap_or(Err(Error::Closed))
    }

    /// Queues the cleanup of a spooled blob whose last owner was dropped.
    pub(crate) fn abandon(&self, abandoned: Abandoned) {
        self.queue.lock().abandoned.push(abandoned);
        self.filled.notify_one();
    }

    /// See [`crate::Store::keep_structure`].
    pub(crate) fn keep_structure(&self, hash: BlobHash, row: Bytes) {
        let mut queue = self.queue.lock();
        if queue.structures_bytes < STRUCTURES_BYTES {
            queue.structures_bytes += row.len();
            queue.structures.push((hash, row));
            drop(queue);
            self.filled.notify_one();
        }
    }

    /// Rejects new commits. Those already queued are still written.
    pub(crate) fn close(&self) {
        self.queue.lock().closed = true;
        self.filled.notify_all();
        self.emptied.notify_all();
    }
}

/// The committer's next unit of work.
enum Work {
    Commits(Vec<Commit>),
    Round(Round),
    Abandoned(Vec<Abandoned>),
    Idle,
    End,
}

/// The private state of the committer thread.
pub(crate) struct Committer {
    pub(crate) shared: Arc<Shared>,
    pub(crate) file: WatermarkFile,
    pub(crate) watermark: Watermark,
    /// The time of the first watermark write since its last sync.
    pub(crate) unsynced_since: Option<Instant>,
    /// Abandoned spooled blobs that must still be deleted.
    pub(crate) abandoned: Vec<Abandoned>,
    /// The writer of the content files of the blobs that commits bring in memory.
    pub(crate) appender: Appender,
    pub(crate) reclaimer: Reclaimer,
    pub(crate) compaction: BlobCompactor,
    pub(crate) versions: Versions,
    pub(crate) metrics: SyncMetrics,
}

impl Committer {
    /// The main loop of the thread.
    pub(crate) fn run(mut self) {
        self.remove_abandoned();
        loop {
            match self.next() {
                Work::End => break,
                work => self.process(work),
            }
        }
        self.end();
    }

    /// Runs one iteration of the main loop on the calling thread. Returns false if there was no
    /// work.
    pub(crate) fn step(&mut self) -> bool {
        let work = self.take(self.shared.queue.lock());
        let was_idle = matches!(work, Work::Idle);
        self.process(work);
        !was_idle
    }

    fn process(&mut self, work: Work) {
        self.write_structures();
        match work {
            Work::Commits(commits) => self.commit(commits),
            Work::Round(round) => {
                let done = self.collect_garbage(round.until_ms, round.limit);
                // The caller may have stopped waiting.
                let _ = round.reply.send(done);
            }
            Work::Abandoned(abandoned) => self.abandoned.extend(abandoned),
            Work::Idle | Work::End => {}
        }
        self.remove_abandoned();
        self.reclaimer.maintain(&self.shared);
        self.compaction.maintain(&self.shared);
        self.versions.maintain(&self.shared);
        if self.unsynced_since.is_some_and(|since| since.elapsed() >= WATERMARK_SYNC) {
            self.sync_watermark();
        }
    }

    /// Shuts down after the store is closed and the queue is empty.
    pub(crate) fn end(mut self) {
        self.sync_watermark();
        self.reclaimer.end();
        self.compaction.end(&self.shared.database);
    }

    /// Waits for the next unit of work.
    fn next(&self) -> Work {
        let reserve_complete = self.shared.space.maintain();
        let mut queue = self.shared.queue.lock();
        while queue.commits.is_empty() && queue.rounds.is_empty() && queue.abandoned.is_empty() {
            if !queue.structures.is_empty() {
                return Work::Idle;
            }
            if queue.closed {
                return Work::End;
            }
            let timeout = match self.unsynced_since {
                None if reserve_complete && !self.needs_polling() => {
                    self.shared.filled.wait(&mut queue);
                    continue;
                }
                None => MAINTENANCE_INTERVAL,
                Some(since) => WATERMARK_SYNC.saturating_sub(since.elapsed()),
            };
            if self.shared.filled.wait_for(&mut queue, timeout).timed_out() {
                return Work::Idle;
            }
        }
        self.take(queue)
    }

    /// Returns whether maintenance is pending that no commit will trigger.
    fn needs_polling(&self) -> bool {
        !self.abandoned.is_empty() || self.reclaimer.needs_polling() || self.compaction.needs_polling()
    }

    /// Dequeues the next unit of work.
    fn take(&self, mut queue: MutexGuard<'_, Queue>) -> Work {
        if !queue.abandoned.is_empty() {
            return Work::Abandoned(std::mem::take(&mut queue.abandoned));
        }
        if let Some(round) = queue.rounds.pop_front() {
            return Work::Round(round);
        }
        let mut joined = Vec::new();
        let mut bytes = 0;
        while let Some(commit) =
            queue.commits.pop_front_if(|c| joined.is_empty() || bytes + c.bytes <= GROUP_COMMIT_BYTES)
        {
            bytes += commit.bytes;
            queue.bytes -= commit.bytes;
            joined.push(commit);
            if joined.len() == GROUP_COMMIT_COUNT {
                break;
            }
        }
        drop(queue);
        if joined.is_empty() {
            return Work::Idle;
        }
        self.shared.emptied.notify_all();
        Work::Commits(joined)
    }

    fn commit(&mut self, commits: Vec<Commit>) {
        let mut result = self.write(&commits);
        // Nothing was written. Retry the same commits, so that later ones cannot overtake them.
        while matches!(result, Err(Error::Full { .. })) && self.shared.waits() {
            self.compaction.maintain(&self.shared);
            thread::sleep(SPACE_RETRY_INTERVAL);
            result = self.write(&commits);
        }
        self.shared.committed();
        notify(commits, &result);
    }

    fn write(&mut self, commits: &[Commit]) -> Result<(), Error> {
        self.shared.check()?;
        let shared = Arc::clone(&self.shared);
        let database = &shared.database;
        let bytes: usize = commits.iter().map(|commit| commit.bytes).sum();
        shared.space.ensure(bytes)?;
        let next = self.joined(commits)?;
        let start = Instant::now();
        let append = database.content().is_enabled().then(|| self.appender.begin(&shared)).transpose()?;
        // Allocate once, because growing the batch would copy it repeatedly. Much content bypasses it.
        let room = if append.is_some() { bytes.min(2 * DIRECT_MIN_BYTES) } else { bytes };
        let mut out = WriteBatch::with_capacity_bytes(room + room / 8 + BATCH_MORE_BYTES);
        // The commit number must be the first entry, where `wal::scan` looks for it.
        out.put_cf(database.internal(), COMMIT_KEY, blob::encode_u64(next.commit));
        let mut writes = ChunkWrites::new(database, out, append);
        let replaced = self.fill(commits, &mut writes)?;
        let freed = writes.list_freed();
        self.lower_marks(&next)?;
        let mut logged_bytes = 0;
        let mut sync = |out: WriteBatch| {
            logged_bytes = out.size_in_bytes();
            let keys = commits.iter().flat_map(|commit| commit.batch.keys());
            shared.journal.record(keys, || shared.sync(out))
        };
        let is_checkpoint = commits.iter().any(|commit| commit.batch.is_checkpoint);
        match &writes.append {
            Some(append) => self.appender.commit(&shared, append, is_checkpoint, writes.out, sync)?,
            None => sync(writes.out)?,
        }
        self.reclaimer.listed(&freed);
        replaced.iter().for_each(|hash| database.verification().repaired(hash));
        self.metrics.record(start.elapsed(), commits.len(), logged_bytes);
        self.file.write(&next).map_err(|error| self.shared.fail(&error))?;
        self.unsynced_since.get_or_insert(start);
        self.watermark = next;
        *self.shared.marks.lock() = self.watermark.marks.values().copied().collect();
        Ok(())
    }

    /// Durably lowers the watermark before a log truncation is synced. Otherwise, after a power
    /// loss, the watermark could demand entries that were truncated.
    fn lower_marks(&mut self, next: &Watermark) -> Result<(), Error> {
        let Some(lowered) = self.watermark.lowered(next) else { return Ok(()) };
        self.file
            .write(&lowered)
            .and_then(|()| self.file.sync())
            .map_err(|error| self.shared.fail(&error))?;
        self.unsynced_since = None;
        self.watermark = lowered;
        Ok(())
    }

    /// Computes the watermark after these commits.
    fn joined(&self, commits: &[Commit]) -> Result<Watermark, Error> {
        let mut next = self.watermark.clone();
        next.commit += 1;
        for mark in commits.iter().flat_map(|commit| &commit.marks) {
            let previous = next.marks.insert(mark.group, *mark);
            // After a crash the watermark is the only evidence of a lost vote, so it must not forget
            // one. Raft checks the same rule on its side.
            if let Some(previous) = previous.filter(|previous| !mark.may_follow(previous)) {
                tracing::error!(?previous, ?mark, "invariant violated: the term of a group decreased");
                return Err(self.shared.fail(&Error::Invalid { reason: "the term of a group decreased" }));
            }
        }
        if next.marks.len() > MARKS_MAX {
            return Err(Error::Invalid { reason: "too many groups for the watermark" });
        }
        Ok(next)
    }

    /// Returns the blobs that were corrupt, and that the batch stores anew.
    fn fill(&self, commits: &[Commit], writes: &mut ChunkWrites<'_>) -> Result<Vec<BlobHash>, Error> {
        let database = &self.shared.database;
        let mut replaced = Vec::new();
        let mut states: HashMap<BlobHash, BlobState> = HashMap::new();
        // A copy that this batch stores is not in the database yet, so it could not be replaced.
        let mut stored = HashSet::new();
        for new in commits.iter().flat_map(|commit| &commit.batch.blobs) {
            let hash = new.hash();
            if stored.contains(&hash) {
                continue;
            }
            let known =
                states.get(&hash).map_or_else(|| BlobState::find(database, &hash), |known| Ok(*known))?;
            let replacement = new.replacement(database, known);
            let new = replacement.as_ref().unwrap_or(new);
            let state = new.write(writes, known)?;
            // A corrupt blob may have been collected before its content arrived again.
            let is_new = known.stored().is_none() && state.stored().is_some();
            if replacement.is_some() || (is_new && database.verification().is_damaged(&hash)) {
                replaced.push(hash);
            }
            if is_new || (new.overwrites() && state.stored().is_some()) {
                stored.insert(hash);
            }
            states.insert(hash, state);
        }
        let now_ms = now_ms();
        for commit in commits {
            commit.batch.write_rows(database, &mut writes.out)?;
            for hash in commit.batch.gc_candidates() {
                gc::write_candidate(database, &mut writes.out, &hash, now_ms);
            }
        }
        Ok(replaced)
    }

    pub(crate) fn collect_garbage(&mut self, until_ms: u64, limit: usize) -> Result<Collected, Error> {
        let shared = Arc::clone(&self.shared);
        shared.check()?;
        let mut writes = ChunkWrites::new(&shared.database, WriteBatch::default(), None);
        let owned: HashSet<BlobHash> = shared.owned.lock().values().flatten().copied().collect();
        let done = gc::round(&mut writes, until_ms, limit, &owned)?;
        self.write_deletions(writes, &done.emptied)?;
        self.compaction.mail_removed(done.collected.bytes);
        Ok(done.collected)
    }

    /// Writes deletions of chunks without an fsync, and has their space freed.
    fn write_deletions(&mut self, mut writes: ChunkWrites<'_>, emptied: &[Emptied]) -> Result<(), Error> {
        let freed = writes.list_freed();
        if !writes.out.is_empty() {
            self.shared.write_unsynced(writes.out)?;
        }
        self.reclaimer.listed(&freed);
        for emptied in emptied {
            self.shared.database.verification().forget(&emptied.location);
            if !emptied.was_in_files {
                self.compaction.removed(emptied.location, emptied.bytes);
            }
        }
        Ok(())
    }

    /// Writes the queued structure rows. Only this thread deletes blobs, so no row can outlive its blob.
    fn write_structures(&self) {
        let rows = {
            let mut queue = self.shared.queue.lock();
            queue.structures_bytes = 0;
            std::mem::take(&mut queue.structures)
        };
        if rows.is_empty() {
            return;
        }
        let database = &self.shared.database;
        let mut out = WriteBatch::default();
        for (hash, row) in rows {
            if matches!(BlobState::find(database, &hash), Ok(BlobState::Stored(_))) {
                out.put_cf(database.handle(Family::Structure), hash.0, row);
            }
        }
        // The rows can be computed again, and a failure of the store has been logged.
        let _ = self.shared.write_unsynced(out);
    }

    /// Deletes abandoned spooled blobs. On a full disk, it retries in a later iteration.
    fn remove_abandoned(&mut self) {
        while let Some(abandoned) = self.abandoned.pop() {
            match self.remove(&abandoned) {
                Ok(()) => {}
                Err(Error::Full { .. }) => {
                    self.abandoned.push(abandoned);
                    break;
                }
                // The blob is deleted at the next startup.
                Err(error) => tracing::warn!(%error, "cannot delete abandoned spooled blob"),
            }
            self.shared.owned.lock().remove(&abandoned.location);
        }
    }

    fn remove(&mut self, abandoned: &Abandoned) -> Result<(), Error> {
        let shared = Arc::clone(&self.shared);
        let mut writes = ChunkWrites::new(&shared.database, WriteBatch::default(), None);
        let emptied = spool::remove(&mut writes, abandoned)?;
        self.write_deletions(writes, emptied.as_slice())
    }

    fn sync_watermark(&mut self) {
        if self.unsynced_since.take().is_some()
            && let Err(error) = self.file.sync()
        {
            self.shared.fail(&error);
        }
    }
}

/// Returns whether RocksDB rejected a write because a background job had no space for an SST or
/// blob file. RocksDB recovers from this by itself (its `SstFileManager` polls every five seconds),
/// and the data is safe in the write-ahead log. A lack of space for the log or the manifest does
/// not qualify.
fn is_out_of_space(error: &rocksdb::Error) -> bool {
    let text = error.to_string();
    let names = |what: &str| text.contains(what);
    names("No space left on device")
        && (names(".sst:") || names(".blob:"))
        && !names(".log")
        && !names("MANIFEST")
}

fn notify(commits: Vec<Commit>, result: &Result<(), Error>) {
    for commit in commits {
        let result = result.clone();
        if catch_unwind(AssertUnwindSafe(|| (commit.done)(result))).is_err() {
            tracing::error!("commit callback panicked");
        }
    }
}
