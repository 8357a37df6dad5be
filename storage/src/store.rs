//! The [`Store`] handle: settings, opening, reads, writes and health.

use std::fmt;
use std::fs::{self, File};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, mpsc};
use std::thread::{self, JoinHandle};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use parking_lot::Mutex;
use rocksdb::WriteBatch;

use crate::batch::Batch;
use crate::committer::{Committer, Shared};
use crate::compaction::BlobCompactor;
use crate::content::reclaim::{self, Reclaimer};
use crate::database::Database;
use crate::error::Error;
use crate::family::Family;
use crate::gc::{self, Collected};
use crate::observe::SyncMetrics;
use crate::open;
use crate::read::{Cursor, Direction, Pinned, Read, Scan};
use crate::row_cache::RowCache;
use crate::space::Space;
use crate::transaction::Transaction;
use crate::versions::Versions;
use crate::view::View;
use crate::watermark::Mark;

/// The settings of a [`Store`].
#[derive(Clone, Debug)]
pub struct Settings {
    /// The size in bytes of the block cache that all column families share.
    pub cache_bytes: usize,
    /// The total size in bytes of the memtables. The write-ahead log, the SST files and the levels are
    /// sized in proportion to it.
    pub write_buffer_bytes: usize,
    /// The size in bytes from which a content file gets no further chunks.
    pub content_file_bytes: u64,
    /// The free disk space in bytes below which the store is [`Health::Full`]. A reserve is held
    /// on top of it. Use at least [`crate::MIN_FREE_BYTES_MIN`] on a node that stores mail.
    /// 0 disables all checks of free space.
    pub min_free_bytes: u64,
    /// The maximum total size in bytes of the blobs being spooled. Further writes fail with
    /// [`Error::Busy`].
    pub spool_max_bytes: u64,
    /// The grace period between the loss of a blob's last reference and its garbage collection.
    pub gc_grace: Duration,
    /// The number of RocksDB threads for flushes and compactions.
    pub background_jobs: i32,
    /// The maximum number of files that RocksDB keeps open, or -1 for no limit.
    pub open_files: i32,
    /// Whether to open a store that has lost acknowledged commits, instead of failing with
    /// [`Error::Behind`]. This is for a cluster member that will catch up as a learner; see
    /// [`Store::behind`].
    pub accept_behind: bool,
    /// The thread on which commits are written.
    pub commit_mode: CommitMode,
}

/// Selects the thread that writes and syncs commits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum CommitMode {
    /// The store runs its own committer thread.
    #[default]
    Thread,
    /// The caller drives commits with [`Store::commit_step`], as in a single-threaded simulation.
    /// The commit queue must never fill up, because [`Store::commit`] would block forever.
    Manual,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            cache_bytes: 256 * 1024 * 1024,
            write_buffer_bytes: 64 * 1024 * 1024,
            content_file_bytes: 1024 * 1024 * 1024,
            min_free_bytes: 256 * 1024 * 1024,
            spool_max_bytes: 16 * 1024 * 1024 * 1024,
            gc_grace: Duration::from_secs(3600),
            background_jobs: 2,
            open_files: 1024,
            accept_behind: false,
            commit_mode: CommitMode::Thread,
        }
    }
}

/// Whether the store can accept writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Health {
    /// Reads and writes work.
    Good,
    /// The disk is nearly full, or a write is waiting for space. New mail should be rejected.
    /// Deletions still work.
    Full,
    /// A write has failed. Reads still work, but all writes are rejected until the process
    /// restarts.
    Failed,
}

/// The extent to which a store has lost acknowledged commits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Behind {
    /// The number of the last acknowledged commit.
    pub expected: u64,
    /// The number of the last commit on disk.
    pub found: u64,
}

/// The handle of a node's store. It is cheap to clone. Dropping the last clone waits for all
/// commits that were submitted with [`Store::commit`].
#[derive(Clone)]
pub struct Store(Arc<Inner>);

struct Inner {
    shared: Arc<Shared>,
    dir: PathBuf,
    settings: Settings,
    /// The present value of [`Settings::gc_grace`].
    gc_grace: Mutex<Duration>,
    behind: Option<Behind>,
    /// The committer thread, in [`CommitMode::Thread`].
    thread: Mutex<Option<JoinHandle<()>>>,
    /// The committer, in [`CommitMode::Manual`].
    committer: Mutex<Option<Committer>>,
}

impl Store {
    /// Returns whether `dir` contains a store. If it does not, [`Store::open`] creates one.
    #[must_use]
    pub fn is_in(dir: &Path) -> bool {
        crate::open::has_database(dir)
    }

    /// Opens or creates the store in the data directory `dir`.
    ///
    /// # Errors
    /// [`Error::Locked`] if another process has it open, [`Error::NewerFormat`] or
    /// [`Error::OlderFormat`] if another version wrote it, [`Error::Behind`] if acknowledged commits
    /// are lost, [`Error::Damaged`] if it is corrupt, or [`Error::Io`].
    pub fn open(dir: &Path, settings: Settings) -> Result<Store, Error> {
        let opened = open::open(dir, &settings)?;
        let marks = opened.watermark.marks.values().copied().collect();
        let database = Arc::new(opened.database);
        let has_content_files = database.content().is_enabled();
        let shared =
            Shared::new(database, opened.space, marks, settings.spool_max_bytes, opened.spool_appender);
        let shared = Arc::new(shared);
        metrics::gauge!("estafette_storage_failed").set(0.0);
        let committer = Committer {
            shared: Arc::clone(&shared),
            file: opened.file,
            watermark: opened.watermark,
            unsynced_since: None,
            abandoned: opened.abandoned,
            appender: opened.commit_appender,
            reclaimer: Reclaimer::new(settings.commit_mode == CommitMode::Thread, has_content_files),
            compaction: BlobCompactor::new(),
            versions: Versions::new(),
            metrics: SyncMetrics::register(),
        };
        let mut thread = None;
        let mut manual = None;
        match settings.commit_mode {
            CommitMode::Manual => manual = Some(committer),
            CommitMode::Thread => {
                let named = thread::Builder::new().name("committer".into());
                thread = Some(named.spawn(move || committer.run()).map_err(|e| Error::io(dir, e))?);
            }
        }
        let thread = Mutex::new(thread);
        let committer = Mutex::new(manual);
        let dir = dir.to_owned();
        let gc_grace = Mutex::new(settings.gc_grace);
        let behind = opened.behind;
        Ok(Store(Arc::new(Inner { shared, dir, settings, gc_grace, behind, thread, committer })))
    }

    /// Makes the store keep new blobs in content files instead of RocksDB (decision 151). Version 0.1.0
    /// cannot read them, so call this only once the cluster format forbids a return to it. The first blob
    /// that is stored afterwards makes the choice permanent.
    pub fn enable_content_files(&self) {
        self.database().content().enable();
    }

    /// Returns a point-in-time view that does not see later writes.
    #[must_use]
    pub fn view(&self) -> View {
        View::of(self.database())
    }

    /// Starts a transaction. Its reads see the store and its own writes.
    #[must_use]
    pub fn transaction(&self) -> Transaction {
        Transaction::new(self.clone(), None)
    }

    /// Starts a transaction that reads through a row cache. All writes to the cached ranges must
    /// use such transactions, one at a time.
    #[must_use]
    pub fn transaction_with_cache(&self, row_cache: &RowCache) -> Transaction {
        Transaction::new(self.clone(), Some(row_cache.clone()))
    }

    /// Writes a transaction atomically, without an fsync. It becomes durable with the next commit.
    ///
    /// # Errors
    /// [`Error::Full`] if nothing was written for lack of space, [`Error::Failed`] if this or an
    /// earlier write failed, or the error of an invalid operation in the transaction.
    pub fn apply(&self, transaction: Transaction) -> Result<(), Error> {
        self.try_apply(&transaction)
    }

    /// Like [`Store::apply`], but borrows the transaction, so that it can be retried after
    /// [`Error::Full`].
    ///
    /// # Errors
    /// As for [`Store::apply`].
    pub fn try_apply(&self, transaction: &Transaction) -> Result<(), Error> {
        if transaction.is_empty() {
            return self.0.shared.check();
        }
        let batch = transaction.to_write(self.database(), now_ms())?;
        self.0.shared.rewritten.note(transaction.rewritten());
        self.0.shared.journal.record(transaction.keys(), || self.0.shared.write_unsynced(batch))?;
        transaction.written();
        Ok(())
    }

    /// Like [`Store::apply`], for a batch. Blobs can be stored only by [`Store::commit`].
    ///
    /// # Errors
    /// As for [`Store::apply`], or [`Error::Invalid`] if the batch contains blobs.
    pub fn apply_batch(&self, batch: Batch) -> Result<(), Error> {
        if batch.has_blobs() {
            return Err(Error::Invalid { reason: "blobs can be stored only by a commit" });
        }
        let mut out = WriteBatch::default();
        batch.write_rows(self.database(), &mut out)?;
        for hash in batch.gc_candidates() {
            gc::write_candidate(self.database(), &mut out, &hash, now_ms());
        }
        self.0.shared.journal.record(batch.keys(), || self.0.shared.write_unsynced(out))
    }

    /// Has the committer write the [`Family::Structure`] row of a blob, without an fsync and before any
    /// later commit. The call never waits for the disk. The row is dropped if the blob is not stored, or if
    /// many rows are waiting.
    pub fn keep_structure(&self, hash: crate::BlobHash, row: bytes::Bytes) {
        self.0.shared.keep_structure(hash, row);
    }

    /// Submits a batch to be made durable, in a group commit with other queued batches. The call
    /// blocks only while the queue is full.
    ///
    /// After the fsync, `marks` are written to the watermark. `done` is then called on the
    /// committer thread and must return quickly.
    ///
    /// On a full disk, once the reserve is used up, this batch and all later ones wait for space
    /// ([`Health::Full`]). Check [`Store::health`] first to avoid that. `done` receives
    /// [`Error::Full`] only if the store closes meanwhile or [`Store::set_waiting`] has disabled
    /// waiting.
    pub fn commit(
        &self,
        batch: Batch,
        marks: Vec<Mark>,
        done: impl FnOnce(Result<(), Error>) + Send + 'static,
    ) {
        self.0.shared.submit(batch, marks, Box::new(done));
    }

    /// Performs the committer's next unit of work in [`CommitMode::Manual`]. Returns false if there
    /// was none. Commit callbacks run inside this call and must not call it again.
    pub fn commit_step(&self) -> bool {
        self.0.committer.lock().as_mut().is_some_and(Committer::step)
    }

    /// Returns whether a commit waits for the committer.
    #[must_use]
    pub fn has_queued_commits(&self) -> bool {
        self.0.shared.has_commits()
    }

    /// Is ready while a commit waits for the committer, and otherwise wakes the caller when one is
    /// queued. It is meant for the one task that calls [`Store::commit_step`].
    pub fn poll_queued_commits(&self, context: &std::task::Context<'_>) -> std::task::Poll<()> {
        self.0.shared.poll_commits(context)
    }

    /// Returns how long the last group commit took, or how long the present one has taken if that is
    /// longer. The time that a commit waits behind earlier ones does not count, so the result shows the
    /// speed of the disk and not the load. The call does not touch the disk.
    #[must_use]
    pub fn commit_latency(&self) -> Duration {
        self.0.shared.commit_latency()
    }

    /// Returns the time since the last commit ended, or `None` while one is waiting or in progress. The
    /// time is [`Duration::MAX`] before the first commit.
    #[must_use]
    pub fn idle_for(&self) -> Option<Duration> {
        self.0.shared.idle_for()
    }

    /// Returns whether the store is in [`CommitMode::Manual`].
    #[must_use]
    pub fn is_manual(&self) -> bool {
        self.0.settings.commit_mode == CommitMode::Manual
    }

    /// Sets whether commits wait for space on a full disk (the default) or fail with
    /// [`Error::Full`]. Disable waiting for shutdown.
    pub fn set_waiting(&self, waiting: bool) {
        self.0.shared.waiting.store(waiting, Ordering::Relaxed);
    }

    /// Returns the value set by [`Store::set_waiting`].
    #[must_use]
    pub fn waits_for_space(&self) -> bool {
        self.0.shared.waiting.load(Ordering::Relaxed)
    }

    /// Returns the watermark: the last acknowledged log index and vote of every group. Compare them
    /// with the Raft logs at startup.
    #[must_use]
    pub fn marks(&self) -> Vec<Mark> {
        self.0.shared.marks.lock().clone()
    }

    /// Returns `Some` if the store has lost acknowledged commits and was opened with
    /// [`Settings::accept_behind`]. Its contents must then be treated as incomplete.
    #[must_use]
    pub fn behind(&self) -> Option<Behind> {
        self.0.behind
    }

    /// Returns whether the store can accept writes. The call is cheap.
    #[must_use]
    pub fn health(&self) -> Health {
        if self.0.shared.check().is_err() {
            Health::Failed
        } else if self.0.shared.space.is_low() {
            Health::Full
        } else {
            Health::Good
        }
    }

    /// Returns the first database corruption that a read or a compaction has met since the store
    /// was opened. It cannot be repaired locally, so the data must be restored from a peer or a
    /// backup. Corrupt blobs are listed by [`Store::damaged`] instead. The call is cheap.
    #[must_use]
    pub fn damage(&self) -> Option<Arc<str>> {
        self.database().verification().rows_reason()
    }

    /// Runs a round of garbage collection on the committer thread, or inline in manual commit mode.
    pub(crate) fn collect_until(&self, until_ms: u64, limit: usize) -> Result<Collected, Error> {
        let manual = self.0.committer.lock().as_mut().map(|manual| manual.collect_garbage(until_ms, limit));
        if let Some(collected) = manual {
            let collected = collected?;
            self.reclaim(&AtomicBool::new(false))?;
            return Ok(collected);
        }
        gc::prefetch(self.database(), until_ms, limit);
        self.0.shared.collect_garbage(until_ms, limit)
    }

    /// Frees the space of the chunks that have been deleted from content files, without waiting for the
    /// background thread that would do so. This call blocks.
    pub(crate) fn reclaim(&self, stop: &AtomicBool) -> Result<(), Error> {
        reclaim::reclaim(&self.0.shared, &|batch| self.commit_and_wait(batch), stop)
    }

    /// Flushes all memtables to files, which shortens the write-ahead log. This call blocks.
    ///
    /// # Errors
    /// [`Error::Failed`] if this or an earlier write failed.
    pub fn flush(&self) -> Result<(), Error> {
        self.0.shared.check()?;
        self.database().flush_all().map_err(|error| self.0.shared.fail(&error.into()))
    }

    /// Compacts a whole column family, and returns the size of its SST files in bytes. This call
    /// blocks.
    ///
    /// # Errors
    /// [`Error::Database`] if RocksDB does not report the size.
    pub fn compact(&self, family: Family) -> Result<u64, Error> {
        let database = self.database();
        database.compact(family, &(Vec::new()..Vec::new()), true);
        let size =
            database.db().property_int_value_cf(database.handle(family), "rocksdb.live-sst-files-size");
        Ok(size?.unwrap_or(0))
    }

    /// Like [`Store::commit`], but blocks until the batch is durable.
    ///
    /// # Errors
    /// The result of the commit.
    pub fn commit_and_wait(&self, batch: Batch) -> Result<(), Error> {
        let (sender, receiver) = mpsc::channel();
        self.commit(batch, Vec::new(), move |result| {
            // The receiver waits for this result, so sending cannot fail.
            let _ = sender.send(result);
        });
        // In manual commit mode, the caller must do the work itself.
        while self.commit_step() {}
        receiver.recv().unwrap_or(Err(Error::Closed))
    }

    /// Returns the data directory.
    #[must_use]
    pub fn dir(&self) -> &Path {
        &self.0.dir
    }

    pub(crate) fn shared(&self) -> &Arc<Shared> {
        &self.0.shared
    }

    /// Returns the settings with which the store was opened.
    #[must_use]
    pub fn settings(&self) -> &Settings {
        &self.0.settings
    }

    /// Returns the grace period of garbage collection, which begins as [`Settings::gc_grace`].
    #[must_use]
    pub fn gc_grace(&self) -> Duration {
        *self.0.gc_grace.lock()
    }

    /// Changes the grace period of garbage collection.
    pub fn set_gc_grace(&self, grace: Duration) {
        *self.0.gc_grace.lock() = grace;
    }

    /// Simulates a failed write.
    #[cfg(test)]
    pub(crate) fn fail(&self, error: &Error) {
        self.0.shared.fail(error);
    }

    pub(crate) fn database(&self) -> &Arc<Database> {
        &self.0.shared.database
    }

    /// Returns the number of the last commit in the database.
    #[cfg(test)]
    pub(crate) fn read_commit(&self) -> u64 {
        open::last_commit(self.database()).unwrap_or(0)
    }

    pub(crate) fn space(&self) -> &Space {
        &self.0.shared.space
    }
}

impl fmt::Debug for Store {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Store({})", self.0.dir.display())
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        self.shared.close();
        let thread = self.thread.lock().take();
        // A callback may own the last clone, and the committer thread cannot join itself.
        if let Some(thread) = thread.filter(|t| t.thread().id() != thread::current().id()) {
            let _ = thread.join();
        }
        if let Some(mut committer) = self.committer.lock().take() {
            while committer.step() {}
            committer.end();
        }
    }
}

impl Read for Store {
    fn read(&self, family: Family, key: &[u8]) -> Result<Option<Pinned>, Error> {
        Pinned::find(self.database(), family, key, None)
    }

    fn read_many(&self, family: Family, keys: &[Vec<u8>]) -> Result<Vec<Option<Pinned>>, Error> {
        Pinned::find_many(self.database(), family, keys, self.database().cached())
    }

    fn scan(&self, family: Family, range: Range<Vec<u8>>, direction: Direction) -> Result<Scan<'_>, Error> {
        Ok(Scan::disk(Cursor::new(self.database(), family, range, direction, None)))
    }
}

/// The lock on the data directory, held until the last reader of the database is dropped.
pub(crate) type FolderLock = Arc<File>;

/// Returns the wall-clock time in milliseconds since the Unix epoch. It may step backwards and
/// differ between nodes.
pub fn now_ms() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
}

/// Creates a directory and its parents.
pub(crate) fn make_dir(dir: &Path) -> Result<(), Error> {
    fs::create_dir_all(dir).map_err(|e| Error::io(dir, e))
}
