//! Frees the disk space of deleted chunks by punching holes into their content files. No live chunk is
//! moved, so the cost follows the deleted data and not the size of the store.
//!
//! The write that deletes chunks also lists their extents in one row of the internal column family:
//! `0x09 ‖ first extent` → all extents. A *pass* punches the extents of some rows and deletes those rows.
//! A file that has become one hole is removed.
//!
//! Invariants:
//! - An extent is punched only once its deletion is durable, and no redo row could restore its bytes.
//! - A row is deleted only once its holes are durable. A pass can be repeated.
//! - A punch changes no byte outside its extents. It may include neighbouring bytes that are zero.

use std::collections::HashSet;
use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind};
use std::ops::Range;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Once, mpsc};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use rocksdb::WriteBatch;
use rustix::fs::{FallocateFlags, SeekFrom};
use rustix::io::Errno;

use super::tail::{Stream, Tail};
use super::{EXTENT_BYTES, Extent};
use crate::batch::Batch;
use crate::blob;
use crate::committer::Shared;
use crate::database::Database;
use crate::error::Error;
use crate::gc::within;
use crate::key::{prefix_range, successor};

const FREED: u8 = 0x09;
/// A pass takes no further row once it has this many extents.
const PASS_EXTENTS: usize = 8192;
/// The most passes of one call, which free half a billion chunks.
const PASSES_MAX: usize = 65_536;
/// The shortest interval between two starts of the background thread, because each pass commits twice.
const START_INTERVAL: Duration = Duration::from_secs(1);
/// The pause after a pass has failed.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);
/// The bounds on the size of a block of the file system.
const BLOCK_MIN_BYTES: u64 = 512;
const BLOCK_MAX_BYTES: u64 = 1024 * 1024;

/// Makes a batch durable. It blocks until then.
pub(crate) type Commit<'a> = &'a dyn Fn(Batch) -> Result<(), Error>;

/// Appends the row that lists the extents of the chunks which `out` deletes.
pub(crate) fn list(database: &Database, out: &mut WriteBatch, extents: &[Extent]) {
    let Some(first) = extents.first() else { return };
    let key = [vec![FREED], first.encode()].concat();
    let value: Vec<u8> = extents.iter().flat_map(Extent::encode).collect();
    out.put_cf(database.internal(), key, value);
}

/// Frees the extents that are listed by now. This call blocks.
///
/// # Errors
/// [`Error::Closed`] once `stop` is set, or an error of `commit`. [`Error::Io`] if a file cannot be
/// changed, and [`Error::Damaged`] if a list cannot be decoded. All other extents are then freed.
pub(crate) fn reclaim(shared: &Shared, commit: Commit<'_>, stop: &AtomicBool) -> Result<(), Error> {
    let _only_pass = shared.reclaiming.lock();
    let mut unread = prefix_range(&[FREED]);
    let mut failure = None;
    for _ in 0..PASSES_MAX {
        let lists = read_lists(&shared.database, &mut unread, &mut failure)?;
        if lists.is_empty() {
            break;
        }
        pass(shared, &lists, commit, stop, &mut failure)?;
        if lists.iter().map(|list| list.extents.len()).sum::<usize>() < PASS_EXTENTS {
            break;
        }
    }
    failure.map_or(Ok(()), Err)
}

/// Frees the extents of some lists. A file that cannot be changed sets `failure`, and its lists stay.
fn pass(
    shared: &Shared,
    lists: &[List],
    commit: Commit<'_>,
    stop: &AtomicBool,
    failure: &mut Option<Error>,
) -> Result<(), Error> {
    let database = &shared.database;
    commit(Batch::checkpoint())?;
    let tails = [Tail::read(database, Stream::Committed)?, Tail::read(database, Stream::Spooled)?];
    // A file that these rows show as complete may be removed, so a crash must not undo them.
    commit(Batch::new())?;
    let mut extents: Vec<Extent> = lists.iter().flat_map(|list| &list.extents).copied().collect();
    extents.sort_unstable();
    let mut failed_files = HashSet::new();
    for of_file in extents.chunk_by(|one, other| one.file == other.file) {
        if stop.load(Ordering::Relaxed) {
            return Err(Error::Closed);
        }
        let file = of_file.first().map_or(0, |extent| extent.file);
        let growing_at = tails.iter().flatten().find(|tail| tail.file == file).map(|tail| tail.end);
        let path = database.content().path(file);
        if let Err(error) = free(&path, &merged(of_file), growing_at) {
            failure.get_or_insert(Error::io(&path, error));
            failed_files.insert(file);
        }
    }
    let mut out = WriteBatch::default();
    for list in lists {
        if !list.extents.iter().any(|extent| failed_files.contains(&extent.file)) {
            out.delete_cf(database.internal(), &list.key);
        }
    }
    shared.write_unsynced(out)
}

/// A row that lists freed extents.
struct List {
    key: Vec<u8>,
    extents: Vec<Extent>,
}

/// Reads the lists of one pass from the start of `unread`, which is advanced. A row that cannot be decoded
/// sets `failure`, and is skipped.
fn read_lists(
    database: &Database,
    unread: &mut Range<Vec<u8>>,
    failure: &mut Option<Error>,
) -> Result<Vec<List>, Error> {
    let mut lists = Vec::new();
    let mut count = 0;
    let mut rows = database.db().raw_iterator_cf_opt(database.internal(), within(unread.clone()));
    rows.seek_to_first();
    while let Some((key, value)) = rows.item().filter(|_| count < PASS_EXTENTS) {
        match value.chunks(EXTENT_BYTES).map(Extent::decode).collect::<Option<Vec<_>>>() {
            Some(extents) => {
                count += extents.len();
                lists.push(List { key: key.to_vec(), extents });
            }
            None => {
                let location = format!("row {key:02x?}");
                failure.get_or_insert(Error::damaged(location, "invalid list of freed extents"));
            }
        }
        unread.start = successor(key);
        rows.next();
    }
    rows.status()?;
    Ok(lists)
}

/// Joins the adjacent ones among sorted extents.
fn merged(extents: &[Extent]) -> Vec<Range<u64>> {
    let mut ranges: Vec<Range<u64>> = Vec::new();
    for range in extents.iter().map(Extent::range) {
        match ranges.last_mut() {
            Some(last) if last.end == range.start => last.end = range.end,
            _ => ranges.push(range),
        }
    }
    ranges
}

/// Durably punches ranges out of a file. `growing_at` is the offset from which a writer may be appending,
/// or `None` for a complete file, which is removed if nothing is left of it.
fn free(path: &Path, ranges: &[Range<u64>], growing_at: Option<u64>) -> io::Result<()> {
    let file = match OpenOptions::new().read(true).write(true).open(path) {
        // An interrupted pass has removed it.
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        opened => opened?,
    };
    let block = file.metadata()?.blksize().clamp(BLOCK_MIN_BYTES, BLOCK_MAX_BYTES);
    for range in ranges {
        // Only whole blocks are freed, so the hole takes in the rest of a block whose other chunks are gone.
        let before = range.start / block * block..range.start;
        let after = range.end..range.end.next_multiple_of(block);
        let is_settled = growing_at.is_none_or(|offset| after.end <= offset);
        let start = if is_zero(&file, &before)? { before.start } else { range.start };
        let end = if is_settled && is_zero(&file, &after)? { after.end } else { range.end };
        match punch(&file, &(start..end)) {
            Err(Errno::OPNOTSUPP) => overwrite(&file, range)?,
            punched => punched?,
        }
    }
    file.sync_all()?;
    if growing_at.is_none() && rustix::fs::seek(&file, SeekFrom::Data(0)) == Err(Errno::NXIO) {
        fs::remove_file(path)?;
    }
    Ok(())
}

/// Returns whether a range holds only zeros, or lies beyond the end of the file.
fn is_zero(file: &File, range: &Range<u64>) -> io::Result<bool> {
    let len = file.metadata()?.len().min(range.end).saturating_sub(range.start);
    let mut bytes = vec![0; blob::offset(len)];
    // An unreadable neighbour is left as it is. Its next reader reports it.
    Ok(file.read_exact_at(&mut bytes, range.start).is_ok() && bytes.iter().all(|byte| *byte == 0))
}

fn punch(file: &File, range: &Range<u64>) -> Result<(), Errno> {
    let flags = FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE;
    rustix::fs::fallocate(file, flags, range.start, range.end - range.start)
}

/// Erases a range on a file system that has no holes.
fn overwrite(file: &File, range: &Range<u64>) -> io::Result<()> {
    static WARNING: Once = Once::new();
    WARNING.call_once(|| {
        tracing::warn!("the file system cannot punch holes, so deleted mail frees no space; use ext4 or XFS");
    });
    let zeros = vec![0; blob::CHUNK_BYTES];
    for offset in range.clone().step_by(zeros.len()) {
        let part = zeros.get(..blob::offset(range.end - offset)).unwrap_or(&zeros);
        file.write_all_at(part, offset)?;
    }
    Ok(())
}

/// Starts a thread for [`reclaim`] whenever the committer has listed extents.
pub(crate) struct Reclaimer {
    /// Whether threads are started. A simulation must do all work on its own thread.
    has_thread: bool,
    /// Whether extents may be listed that no thread has seen.
    is_due: bool,
    next: Instant,
    /// The running thread, which returns whether it has succeeded.
    thread: Option<JoinHandle<bool>>,
    stop: Arc<AtomicBool>,
}

impl Reclaimer {
    /// `is_due` says that an earlier run may have left extents.
    pub(crate) fn new(has_thread: bool, is_due: bool) -> Reclaimer {
        Reclaimer { has_thread, is_due, next: Instant::now(), thread: None, stop: Arc::default() }
    }

    /// Records that a write has listed these extents.
    pub(crate) fn listed(&mut self, extents: &[Extent]) {
        self.is_due |= !extents.is_empty();
    }

    /// Returns whether [`Reclaimer::maintain`] must be called even without further commits.
    pub(crate) fn needs_polling(&self) -> bool {
        self.has_thread && (self.is_due || self.thread.is_some())
    }

    /// Starts the thread if it is due.
    pub(crate) fn maintain(&mut self, shared: &Arc<Shared>) {
        if !self.needs_polling() || self.thread.as_ref().is_some_and(|thread| !thread.is_finished()) {
            return;
        }
        if self.thread.take().is_some_and(|thread| !thread.join().unwrap_or(false)) {
            self.is_due = true;
            self.next = Instant::now() + RETRY_INTERVAL;
        }
        if !self.is_due || Instant::now() < self.next || shared.check().is_err() {
            return;
        }
        self.next = Instant::now() + START_INTERVAL;
        let shared = Arc::clone(shared);
        let stop = Arc::clone(&self.stop);
        let work = move || run(&shared, &stop);
        self.thread = thread::Builder::new().name("reclaim-content".into()).spawn(work).ok();
        self.is_due = self.thread.is_none();
    }

    /// Stops the thread when the store closes.
    pub(crate) fn end(self) {
        self.stop.store(true, Ordering::Relaxed);
        if let Some(thread) = self.thread {
            let _ = thread.join();
        }
    }
}

/// The work of the background thread. Returns whether it has succeeded.
fn run(shared: &Shared, stop: &AtomicBool) -> bool {
    let commit = |batch| {
        let (sender, receiver) = mpsc::channel();
        shared.submit(batch, Vec::new(), Box::new(move |result| drop(sender.send(result))));
        receiver.recv().unwrap_or(Err(Error::Closed))
    };
    match reclaim(shared, &commit, stop) {
        Ok(()) => true,
        Err(Error::Closed) => false,
        Err(error) => {
            tracing::warn!(%error, "cannot free the space of deleted messages; trying again later");
            false
        }
    }
}
