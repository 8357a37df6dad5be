//! Crash recovery before RocksDB opens: finds the end of the write-ahead logs and checks that no
//! acknowledged commit is lost.
//!
//! A killed process leaves a torn record at the end of its log, which holds nothing acknowledged. A
//! corrupt record looks the same, but acknowledged commits follow it. The watermark distinguishes
//! the two cases.
//!
//! Everything after the first invalid record is cut off, so that RocksDB sees only valid logs.
//! Until the check has passed, the removed data is kept in `cut/`, and it is restored if opening
//! fails or is interrupted. The tail of a log is saved as `NAME.log.OFFSET`, and later logs keep
//! their names.

use std::fs::{self, File, OpenOptions};
use std::io::{Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::database::Database;
use crate::error::Error;
use crate::open::last_commit;
use crate::options::Tuning;
use crate::store::{Behind, FolderLock, Settings};
use crate::wal::{self, Break};
use crate::watermark::Watermark;

/// A data directory that is about to be opened.
pub(crate) struct Folder<'a> {
    pub(crate) dir: &'a Path,
    pub(crate) db_dir: &'a Path,
    pub(crate) lock: &'a FolderLock,
}

impl Folder<'_> {
    /// Compares the database with the watermark. A rejected directory is left unchanged.
    ///
    /// # Errors
    /// [`Error::Behind`] if acknowledged commits are lost and the settings do not accept that.
    pub(crate) fn recover(
        &self,
        watermark: &Watermark,
        settings: &Settings,
        tuning: &Tuning<'_>,
    ) -> Result<Option<Behind>, Error> {
        self.restore()?;
        wal::check_manifest(self.db_dir)?;
        let scan = wal::scan(self.db_dir)?;
        if let Some(broken) = &scan.broken {
            self.cut(broken)?;
        }
        let found = match scan.commit {
            Some(commit) if commit >= watermark.commit => Ok(commit),
            // No commit can be lost, and some column families may not exist yet.
            None if watermark.commit == 0 => Ok(0),
            // The logs are inconclusive, because the commit number may have been flushed to an SST
            // file.
            _ => Database::open_read_only(self.db_dir, Arc::clone(self.lock), tuning)
                .and_then(|db| last_commit(&db)),
        };
        let found = match found {
            Ok(found) if found >= watermark.commit || settings.accept_behind => found,
            Ok(found) => {
                self.restore()?;
                return Err(self.behind(watermark.commit, found, scan.broken.as_ref()));
            }
            Err(error) => {
                self.restore()?;
                return Err(error);
            }
        };
        if let Some(broken) = &scan.broken {
            tracing::warn!(log = %broken.log.display(), offset = broken.offset, reason = broken.reason, "truncated the write-ahead log at an invalid record");
        }
        self.discard()?;
        let expected = watermark.commit;
        Ok((found < expected).then_some(Behind { expected, found }))
    }

    fn behind(&self, expected: u64, found: u64, broken: Option<&Break>) -> Error {
        let reason = broken.map_or("the latest write-ahead logs are missing or truncated".to_owned(), |b| {
            format!("{} at byte {} of {}", b.reason, b.offset, b.log.display())
        });
        Error::Behind { dir: self.dir.to_owned(), expected, found, reason: reason.into() }
    }

    fn aside(&self) -> PathBuf {
        self.dir.join("cut")
    }

    /// Truncates a log at its first invalid record, and moves its tail and all later logs to
    /// `cut/`.
    pub(crate) fn cut(&self, broken: &Break) -> Result<(), Error> {
        let aside = self.aside();
        fs::create_dir_all(&aside).map_err(|e| Error::io(&aside, e))?;
        let mut affected = wal::logs(self.db_dir)?.into_iter().skip_while(|log| *log != broken.log);
        if let Some(log) = affected.next() {
            self.save_tail(&log, broken.offset).map_err(|e| Error::io(&log, e))?;
            let file = OpenOptions::new().write(true).open(&log).map_err(|e| Error::io(&log, e))?;
            file.set_len(broken.offset).and_then(|()| file.sync_all()).map_err(|e| Error::io(&log, e))?;
        }
        for log in affected {
            fs::rename(&log, aside.join(name(&log))).map_err(|e| Error::io(&log, e))?;
        }
        sync_dir(&aside)?;
        sync_dir(self.db_dir)
    }

    /// Durably copies the tail of a log. The copy gets its final name only when it is complete.
    fn save_tail(&self, log: &Path, offset: u64) -> std::io::Result<()> {
        let aside = self.aside();
        let unfinished = aside.join("unfinished");
        let mut source = File::open(log)?;
        source.seek(SeekFrom::Start(offset))?;
        let mut target = File::create(&unfinished)?;
        std::io::copy(&mut source, &mut target)?;
        target.sync_all()?;
        fs::rename(unfinished, aside.join(format!("{}.{offset}", name(log))))?;
        File::open(&aside)?.sync_all()?;
        File::open(self.dir)?.sync_all()
    }

    /// Restores everything in `cut/`.
    fn restore(&self) -> Result<(), Error> {
        let aside = self.aside();
        if !aside.exists() {
            return Ok(());
        }
        for entry in fs::read_dir(&aside).map_err(|e| Error::io(&aside, e))? {
            let path = entry.map_err(|e| Error::io(&aside, e))?.path();
            self.restore_one(&path).map_err(|e| Error::io(&path, e))?;
        }
        sync_dir(self.db_dir)?;
        fs::remove_dir_all(&aside).map_err(|e| Error::io(&aside, e))?;
        sync_dir(self.dir)
    }

    fn restore_one(&self, path: &Path) -> std::io::Result<()> {
        let name = name(path);
        if name.ends_with(".log") {
            return fs::rename(path, self.db_dir.join(name));
        }
        let Some((log, offset)) = name.rsplit_once('.').and_then(|(log, at)| Some((log, at.parse().ok()?)))
        else {
            return Ok(());
        };
        let mut target = OpenOptions::new().write(true).open(self.db_dir.join(log))?;
        target.seek(SeekFrom::Start(offset))?;
        std::io::copy(&mut File::open(path)?, &mut target)?;
        target.sync_all()
    }

    /// Deletes `cut/`. It is renamed first, because RocksDB may reuse the log numbers and nothing
    /// may be restored afterwards.
    fn discard(&self) -> Result<(), Error> {
        let aside = self.aside();
        let worthless = self.dir.join("cut.old");
        if aside.exists() {
            remove_all(&worthless)?;
            fs::rename(&aside, &worthless).map_err(|e| Error::io(&aside, e))?;
            sync_dir(self.dir)?;
        }
        remove_all(&worthless)
    }
}

fn name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

fn remove_all(dir: &Path) -> Result<(), Error> {
    match fs::remove_dir_all(dir) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => Err(Error::io(dir, error)),
        _ => Ok(()),
    }
}

fn sync_dir(dir: &Path) -> Result<(), Error> {
    File::open(dir).and_then(|dir| dir.sync_all()).map_err(|e| Error::io(dir, e))
}
