//! Opens a data directory: takes its lock, checks its format and watermark, and opens the database.
//!
//! ```text
//! LOCK        held by the process that has the directory open
//! FORMAT      the format version, as a decimal number
//! watermark   the last acknowledged commit, log indexes and votes
//! reserve/    preallocated disk space for use on a full disk
//! db/         RocksDB
//! content/    the chunks of blobs
//! ```
//!
//! A directory that is behind its watermark is rejected and left unchanged.

use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::Write;
use std::path::Path;
use std::sync::Arc;

use crate::blob;
use crate::committer::COMMIT_KEY;
use crate::content::append::Appender;
use crate::content::recover::recover;
use crate::content::tail::Stream;
use crate::database::Database;
use crate::error::Error;
use crate::options::Tuning;
use crate::recover::Folder;
use crate::references;
use crate::space::Space;
use crate::spool::{self, Abandoned};
use crate::store::{Behind, FolderLock, Settings, make_dir};
use crate::watermark::{Watermark, WatermarkFile};

/// The format version of a data directory that this build supports. An older directory is refused.
pub const FORMAT: u32 = 12;

pub(crate) struct Opened {
    pub(crate) database: Database,
    pub(crate) file: WatermarkFile,
    pub(crate) watermark: Watermark,
    pub(crate) behind: Option<Behind>,
    pub(crate) space: Space,
    pub(crate) commit_appender: Appender,
    pub(crate) spool_appender: Appender,
    /// Spooled blobs that the previous run never committed.
    pub(crate) abandoned: Vec<Abandoned>,
}

pub(crate) fn open(dir: &Path, settings: &Settings) -> Result<Opened, Error> {
    make_dir(dir)?;
    let lock = lock(dir)?;
    let db_dir = dir.join("db");
    let watermark_path = dir.join("watermark");
    let exists = has_database(dir);
    if !exists && has_content(dir) {
        // A new database names no content, so the recovery would remove all files.
        let reason = "the database is missing, although content files exist";
        return Err(Error::damaged(db_dir.display().to_string(), reason));
    }
    prepare(dir, &watermark_path, exists)?;
    // This comes first, because opening the database may need the reserved space.
    let space = Space::of(dir, settings.min_free_bytes)?;
    let (file, mut watermark) = WatermarkFile::open(&watermark_path)?;
    let tuning = Tuning::new(settings);
    let behind = match exists {
        true => Folder { dir, db_dir: &db_dir, lock: &lock }.recover(&watermark, settings, &tuning)?,
        false if watermark.commit == 0 => None,
        false => {
            return Err(Error::damaged(
                db_dir.display().to_string(),
                "the database is missing, although the watermark records commits",
            ));
        }
    };
    let database = Database::open_at(&db_dir, lock, &tuning)?;
    watermark.commit = watermark.commit.max(last_commit(&database)?);
    let appender = |stream| {
        let tail = recover(&database, stream, settings.accept_behind)?;
        Ok::<_, Error>(Appender::new(stream, tail, settings.content_file_bytes))
    };
    let commit_appender = appender(Stream::Committed)?;
    let spool_appender = appender(Stream::Spooled)?;
    references::clear_leftovers(&database)?;
    let abandoned = spool::find_abandoned(&database)?;
    if !abandoned.is_empty() {
        tracing::info!(blobs = abandoned.len(), "deleting incomplete spooled messages from the previous run");
    }
    Ok(Opened { database, file, watermark, behind, space, commit_appender, spool_appender, abandoned })
}

pub(crate) fn has_database(dir: &Path) -> bool {
    dir.join("db/CURRENT").exists()
}

fn has_content(dir: &Path) -> bool {
    let files = fs::read_dir(dir.join("content")).into_iter().flatten().flatten();
    // The folder may be the root of a file system, with `lost+found` in it.
    files.map(|file| file.path()).any(|path| path.extension().is_some_and(|suffix| suffix == "content"))
}

fn lock(dir: &Path) -> Result<FolderLock, Error> {
    let path = dir.join("LOCK");
    let file = OpenOptions::new()
        .create(true)
        .truncate(false)
        .write(true)
        .open(&path)
        .map_err(|e| Error::io(&path, e))?;
    match file.try_lock() {
        Ok(()) => Ok(Arc::new(file)),
        Err(TryLockError::WouldBlock) => Err(Error::Locked { dir: dir.to_owned() }),
        Err(TryLockError::Error(error)) => Err(Error::io(&path, error)),
    }
}

/// Checks the format version. In a new directory, creates the format file and the watermark before
/// the database.
fn prepare(dir: &Path, watermark: &Path, exists: bool) -> Result<(), Error> {
    let path = dir.join("FORMAT");
    match fs::read_to_string(&path) {
        Ok(text) => {
            let found = text
                .trim()
                .parse()
                .map_err(|_| Error::damaged(path.display().to_string(), "not a number"))?;
            if found > FORMAT {
                return Err(Error::NewerFormat { dir: dir.to_owned(), found, known: FORMAT });
            }
            if found < FORMAT {
                return Err(Error::OlderFormat { dir: dir.to_owned(), found, known: FORMAT });
            }
        }
        Err(error) if error.kind() == std::io::ErrorKind::NotFound && !exists => {
            let io = |e| Error::io(&path, e);
            let mut file = File::create(&path).map_err(io)?;
            file.write_all(format!("{FORMAT}\n").as_bytes()).and_then(|()| file.sync_all()).map_err(io)?;
        }
        Err(error) => return Err(Error::io(&path, error)),
    }
    if !watermark.exists() {
        if exists {
            return Err(Error::damaged(
                watermark.display().to_string(),
                "the watermark is missing, so lost writes cannot be detected; restore a backup, \
                 or replace the node if it belongs to a cluster",
            ));
        }
        WatermarkFile::create(watermark)?;
    }
    File::open(dir).and_then(|dir| dir.sync_all()).map_err(|e| Error::io(dir, e))
}

pub(crate) fn last_commit(database: &Database) -> Result<u64, Error> {
    let row = database.db().get_pinned_cf(database.internal(), COMMIT_KEY)?;
    row.map_or(Ok(0), |value| {
        blob::decode_u64(&value).ok_or_else(|| Error::damaged("database", "invalid last commit number"))
    })
}
