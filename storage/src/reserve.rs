//! The disk reserve: preallocated blocks that other programs cannot use.
//!
//! The reserve is a directory of empty files with blocks allocated past their end (`fallocate` with
//! `KEEP_SIZE`), so it adds nothing to a copy of the data directory. Space is released by deleting
//! a whole file, because not every file system can free such blocks individually.

use std::fs::{self, File};
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use rustix::fs::{FallocateFlags, fallocate};
use rustix::io::Errno;

use crate::error::Error;

/// The size of one reserve file, slightly less than RocksDB preallocates for a log.
pub(crate) const SLICE_BYTES: u64 = 16 * 1024 * 1024;
/// The maximum number of reserve files.
const SLICES_MAX: u64 = 16;
/// The unit of `st_blocks`, on every file system.
const BLOCK_BYTES: u64 = 512;

/// The reserve files of one data directory.
pub(crate) struct Reserve {
    dir: PathBuf,
    /// The numbers of the existing files.
    slices: Vec<u64>,
    wanted: u64,
    /// False once the file system has rejected this kind of allocation.
    possible: bool,
}

impl Reserve {
    /// Finds the existing reserve files. The target size is `bytes`, in whole files.
    pub(crate) fn open(store_dir: &Path, bytes: u64) -> Result<Reserve, Error> {
        let dir = store_dir.join("reserve");
        let wanted = (bytes / SLICE_BYTES).min(SLICES_MAX);
        let mut reserve = Reserve { dir, slices: Vec::new(), wanted, possible: true };
        reserve.find().map_err(|e| Error::io(&reserve.dir, e))?;
        Ok(reserve)
    }

    /// Adopts the files that have their blocks allocated, and deletes the others, such as those in
    /// a copied directory.
    fn find(&mut self) -> std::io::Result<()> {
        let entries = match fs::read_dir(&self.dir) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
            entries => entries?,
        };
        for entry in entries {
            let entry = entry?;
            let number = entry.file_name().to_str().and_then(|name| name.parse().ok());
            let holds = entry.metadata()?.blocks().saturating_mul(BLOCK_BYTES) >= SLICE_BYTES;
            match number.filter(|number| holds && *number < self.wanted) {
                Some(number) => self.slices.push(number),
                None => fs::remove_file(entry.path())?,
            }
        }
        Ok(())
    }

    /// Returns the reserved bytes.
    pub(crate) fn bytes(&self) -> u64 {
        self.slices.len() as u64 * SLICE_BYTES
    }

    /// Returns whether the reserve has its target size or is unsupported.
    pub(crate) fn is_complete(&self) -> bool {
        !self.possible || self.slices.len() as u64 >= self.wanted
    }

    /// Releases one file. Returns false if none is left.
    pub(crate) fn release(&mut self) -> bool {
        while let Some(number) = self.slices.pop() {
            match fs::remove_file(self.path(number)) {
                Ok(()) => return true,
                Err(error) => tracing::warn!(%error, "cannot release reserved disk space"),
            }
        }
        false
    }

    /// Grows the reserve towards its target, using at most `spare_bytes`.
    pub(crate) fn refill(&mut self, spare_bytes: u64) {
        for number in (0..self.wanted).take(usize::try_from(spare_bytes / SLICE_BYTES).unwrap_or(0)) {
            if self.slices.contains(&number) {
                continue;
            }
            match self.allocate(number) {
                Ok(()) => self.slices.push(number),
                Err(Errno::NOSPC) => return,
                Err(error) => {
                    tracing::warn!(%error, dir = %self.dir.display(), "cannot reserve disk space on this file system; continuing without a reserve");
                    self.possible = false;
                    return;
                }
            }
        }
    }

    fn allocate(&self, number: u64) -> Result<(), Errno> {
        let path = self.path(number);
        let errno = |error: std::io::Error| Errno::from_io_error(&error).unwrap_or(Errno::IO);
        fs::create_dir_all(&self.dir).map_err(errno)?;
        let file = File::create(&path).map_err(errno)?;
        fallocate(&file, FallocateFlags::KEEP_SIZE, 0, SLICE_BYTES).inspect_err(|_| {
            // If this fails, the next startup deletes the empty file.
            let _ = fs::remove_file(&path);
        })
    }

    fn path(&self, number: u64) -> PathBuf {
        self.dir.join(number.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WANTED: u64 = 4;

    fn open(dir: &Path) -> Reserve {
        Reserve::open(dir, WANTED * SLICE_BYTES).unwrap()
    }

    #[test]
    fn the_reserve_is_allocated_released_and_reopened() {
        let dir = tempfile::tempdir().unwrap();
        let mut reserve = open(dir.path());
        assert_eq!((reserve.bytes(), reserve.is_complete()), (0, false));
        reserve.refill(2 * SLICE_BYTES + 1);
        if !reserve.possible {
            println!("skipped: this file system cannot");
            return;
        }
        assert_eq!((reserve.bytes(), reserve.is_complete()), (2 * SLICE_BYTES, false));
        reserve.refill(u64::MAX);
        assert!(reserve.is_complete());
        drop(reserve);
        let mut reserve = open(dir.path());
        assert_eq!(reserve.bytes(), WANTED * SLICE_BYTES);
        for left in (0..WANTED).rev() {
            assert!(reserve.release());
            assert_eq!(reserve.bytes(), left * SLICE_BYTES);
        }
        assert!(!reserve.release());
        reserve.refill(u64::MAX);
        assert_eq!(open(dir.path()).bytes(), WANTED * SLICE_BYTES);
        assert_eq!(Reserve::open(dir.path(), SLICE_BYTES).unwrap().bytes(), SLICE_BYTES, "fewer are wanted");
    }

    #[test]
    fn unallocated_files_are_removed() {
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir(dir.path().join("reserve")).unwrap();
        for name in ["0", "1", "x"] {
            fs::write(dir.path().join("reserve").join(name), "").unwrap();
        }
        assert_eq!(open(dir.path()).bytes(), 0);
        assert_eq!(fs::read_dir(dir.path().join("reserve")).unwrap().count(), 0);
    }
}
