//! Appends chunks to content files, and makes them durable.
//!
//! The bytes are written to the file before the rows that name them, and each write of such rows also
//! records how far the file now reaches. They become durable in one of three ways:
//!
//! - A commit with much content syncs the file before it writes its rows.
//! - A commit with little content adds a copy of it as a redo row, so that the fsync of the write-ahead
//!   log suffices. The next sync of the file deletes all redo rows.
//! - A spool syncs the file on its own thread, before it yields a blob that can be committed.
//!
//! A failed sync fails the store, because the kernel reports it only once. So does the removal of a file
//! that is being appended to, because nobody could read its further chunks.

use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use rocksdb::WriteBatch;

use super::tail::{self, FILE_STEP, Stream, Tail};
use super::{ContentFiles, Extent, MARKER, extent_key};
use crate::blob::{Location, StoredChunk};
use crate::committer::Shared;
use crate::database::Database;
use crate::error::Error;
use crate::family::Family;

/// A commit with this much content syncs the file, which then costs less than writing it twice.
pub(crate) const DIRECT_MIN_BYTES: usize = 128 * 1024;
/// The most content that exists in redo rows. A commit that would exceed it syncs the file.
pub(crate) const REDO_MAX_BYTES: u64 = 1024 * 1024;

/// The chunks that one write adds to a file.
pub(crate) struct Append {
    file: u32,
    offset: u64,
    bytes: Vec<u8>,
}

impl Append {
    /// Adds a chunk, and appends the row with its extent to `out`.
    pub(crate) fn add(
        &mut self,
        database: &Database,
        out: &mut WriteBatch,
        location: &Location,
        number: u32,
        chunk: &StoredChunk,
    ) {
        let size = u32::try_from(chunk.value.len()).unwrap_or(u32::MAX);
        let extent = Extent { file: self.file, offset: self.end(), size, checksum: chunk.checksum };
        out.put_cf(database.handle(Family::Blob), extent_key(location, number), extent.encode());
        self.bytes.reserve(MARKER.len() + chunk.value.len());
        self.bytes.extend_from_slice(&MARKER);
        self.bytes.extend_from_slice(&chunk.value);
    }

    fn end(&self) -> u64 {
        self.offset + self.bytes.len() as u64
    }
}

/// A content file that is open for appending.
pub(crate) struct OpenFile {
    number: u32,
    path: PathBuf,
    file: File,
    inode: u64,
    /// The length up to which rows name the bytes.
    written: AtomicU64,
    /// The length that is durable. The lock is held during a sync, so that no other thread can find the
    /// file synced before a failure has been recorded.
    synced: Mutex<u64>,
}

impl OpenFile {
    /// Opens the last file of a stream. An empty one is created durably.
    fn open(content: &ContentFiles, tail: &Tail) -> io::Result<OpenFile> {
        let path = content.path(tail.file);
        let file = if tail.end == 0 { create(&path)? } else { OpenOptions::new().write(true).open(&path)? };
        let inode = file.metadata()?.ino();
        let written = AtomicU64::new(tail.end);
        Ok(OpenFile { number: tail.file, path, file, inode, written, synced: Mutex::new(tail.synced) })
    }

    /// Fails unless the path, by which readers open the file, still leads to it.
    fn check_path(&self) -> io::Result<()> {
        if fs::metadata(&self.path)?.ino() == self.inode {
            return Ok(());
        }
        Err(io::Error::other("the file has been replaced"))
    }

    /// Makes the first `end` bytes durable, unless another call has done so. This call blocks.
    fn sync_to(&self, shared: &Shared, end: u64) -> Result<(), Error> {
        let mut synced = self.synced.lock();
        shared.check()?;
        if *synced >= end {
            return Ok(());
        }
        fail::fail_point!("storage::content_sync", |_| Err(
            shared.fail(&Error::Database { reason: "failpoint".into() })
        ));
        #[cfg(feature = "planted")]
        if crate::planted::is("content-not-synced") {
            return Ok(());
        }
        let written = self.written.load(Ordering::Acquire);
        self.file.sync_data().map_err(|error| shared.fail(&Error::io(&self.path, error)))?;
        shared.database.counters().content_syncs.increment(1);
        *synced = written;
        Ok(())
    }
}

/// Creates an empty file, and its folder if necessary, and makes their names durable.
pub(crate) fn create(path: &Path) -> io::Result<File> {
    let folder = path.parent().unwrap_or(path);
    fs::create_dir_all(folder)?;
    let file = File::create(path)?;
    file.sync_all()?;
    for folder in path.ancestors().skip(1).take(2) {
        File::open(folder)?.sync_all()?;
    }
    Ok(file)
}

/// The end of the chunks that a spool has appended so far.
pub(crate) struct Appended {
    file: Arc<OpenFile>,
    end: u64,
}

impl Appended {
    /// Makes these chunks durable, and all that were appended to their stream before. This call blocks,
    /// but lets other spools append.
    ///
    /// # Errors
    /// [`Error::Failed`], or [`Error::Full`] if the sync cannot be recorded.
    pub(crate) fn sync(&self, shared: &Shared) -> Result<(), Error> {
        self.file.sync_to(shared, self.end)?;
        let mut appender = shared.spool_appender.lock();
        if appender.tail.file != self.file.number || appender.tail.synced >= self.end {
            return Ok(());
        }
        let tail = Tail { synced: self.end, ..appender.tail };
        let mut out = WriteBatch::default();
        tail.write(&shared.database, &mut out, Stream::Spooled);
        shared.write_unsynced(out)?;
        appender.tail = tail;
        Ok(())
    }
}

/// The writer of one stream.
pub(crate) struct Appender {
    /// The size from which a file gets no further chunks.
    file_bytes: u64,
    tail: Tail,
    /// Whether the stream's row names the file of `tail`.
    is_recorded: bool,
    file: Option<Arc<OpenFile>>,
    /// The key of the oldest redo row, if there is one.
    first_redo: Option<Vec<u8>>,
}

impl Appender {
    /// `recovered` is the stream's row after [`super::recover::recover`].
    pub(crate) fn new(stream: Stream, recovered: Option<Tail>, file_bytes: u64) -> Appender {
        let tail = recovered.unwrap_or(Tail::empty(stream as u32));
        Appender { file_bytes, tail, is_recorded: recovered.is_some(), file: None, first_redo: None }
    }

    /// Returns the number of bytes that have been appended since the last recorded sync.
    pub(crate) fn unsynced_bytes(&self) -> u64 {
        self.tail.end - self.tail.synced
    }

    /// Begins the next write. If the last file is full, it is synced, and the write goes to a new one.
    pub(crate) fn begin(&mut self, shared: &Shared) -> Result<Append, Error> {
        if self.tail.end >= self.file_bytes {
            if let Some(file) = &self.file {
                file.sync_to(shared, self.tail.end)?;
            }
            let next = self.tail.file.checked_add(FILE_STEP);
            self.tail = Tail::empty(next.ok_or(Error::Invalid { reason: "too many content files" })?);
            self.is_recorded = false;
            self.file = None;
        }
        Ok(Append { file: self.tail.file, offset: self.tail.end, bytes: Vec::new() })
    }

    /// Appends the content of a commit, and has `write` make the commit's rows durable. `is_checkpoint`
    /// asks for a sync of the file, after which no redo row remains.
    ///
    /// # Errors
    /// [`Error::Full`] if nothing was written. Any other error means that the store has failed.
    pub(crate) fn commit(
        &mut self,
        shared: &Shared,
        append: &Append,
        is_checkpoint: bool,
        mut out: WriteBatch,
        write: impl FnOnce(WriteBatch) -> Result<(), Error>,
    ) -> Result<(), Error> {
        if append.bytes.is_empty() && !(is_checkpoint && self.first_redo.is_some()) {
            return write(out);
        }
        let database = &shared.database;
        let file = self.write_bytes(shared, append)?;
        let end = append.end();
        let is_small = append.bytes.len() < DIRECT_MIN_BYTES && end - self.tail.synced <= REDO_MAX_BYTES;
        if is_small && self.is_recorded && !is_checkpoint {
            let key = tail::redo_key(append.file, append.offset);
            out.put_cf(database.handle(tail::FAMILY), &key, &append.bytes);
            self.advance(&file, Tail { end, ..self.tail }, write(out))?;
            self.first_redo.get_or_insert(key);
            return Ok(());
        }
        file.sync_to(shared, end)?;
        if let Some(first) = &self.first_redo {
            out.delete_range_cf(database.handle(tail::FAMILY), first, &tail::redo_key(append.file, end));
        }
        let tail = Tail { file: append.file, end, synced: end };
        tail.write(database, &mut out, Stream::Committed);
        self.advance(&file, tail, write(out))?;
        self.first_redo = None;
        Ok(())
    }

    /// Appends spooled chunks, and writes the rows in `out`, both without an fsync.
    ///
    /// # Errors
    /// As for [`Appender::commit`].
    pub(crate) fn spool(
        &mut self,
        shared: &Shared,
        append: &Append,
        mut out: WriteBatch,
    ) -> Result<Appended, Error> {
        shared.space.ensure(append.bytes.len())?;
        let file = self.write_bytes(shared, append)?;
        let tail = Tail { end: append.end(), ..self.tail };
        tail.write(&shared.database, &mut out, Stream::Spooled);
        self.advance(&file, tail, shared.write_unsynced(out))?;
        Ok(Appended { file, end: tail.end })
    }

    fn write_bytes(&mut self, shared: &Shared, append: &Append) -> Result<Arc<OpenFile>, Error> {
        let content = shared.database.content();
        let failed = |error: io::Error| match error.kind() {
            ErrorKind::StorageFull | ErrorKind::QuotaExceeded => shared.space.refused_by_database(),
            _ => shared.fail(&Error::io(&content.path(append.file), error)),
        };
        let file = match &self.file {
            Some(file) => Arc::clone(file),
            None => Arc::new(OpenFile::open(content, &self.tail).map_err(failed)?),
        };
        self.file = Some(Arc::clone(&file));
        file.check_path().map_err(failed)?;
        if let Err(error) = file.file.write_all_at(&append.bytes, append.offset) {
            self.discard_unnamed(&file);
            return Err(failed(error));
        }
        shared.database.counters().content_bytes.increment(append.bytes.len() as u64);
        Ok(file)
    }

    /// Moves the end of the stream to `tail`, if the rows have been `written`.
    fn advance(&mut self, file: &OpenFile, tail: Tail, written: Result<(), Error>) -> Result<(), Error> {
        match &written {
            Ok(()) => {
                file.written.store(tail.end, Ordering::Release);
                self.tail = tail;
                self.is_recorded = true;
            }
            Err(Error::Full { .. }) => self.discard_unnamed(file),
            // The rows may have reached the write-ahead log, so their content must stay.
            Err(_) => {}
        }
        written
    }

    /// Removes the bytes of a write whose rows have certainly not been written.
    fn discard_unnamed(&self, file: &OpenFile) {
        if let Err(error) = file.file.set_len(self.tail.end) {
            // The next write overwrites them, or the next start removes them.
            tracing::warn!(%error, file = %file.path.display(), "cannot truncate a content file");
        }
    }
}
