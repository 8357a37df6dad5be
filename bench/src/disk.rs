//! Measures the bytes written, the flushes and the fsync latency of the device that holds a
//! directory.
//!
//! The kernel's counters cover the whole device and so include other writers. Bytes are counted
//! when they reach the device, so call [`Disk::sync`] before each sample.

use crate::error::BenchError;
use std::fs::{self, File};
use std::io::Write;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// The kernel's unit in these counters, whatever the device's own.
const SECTOR_BYTES: u64 = 512;

/// The write counters of a disk since boot.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Written {
    /// Bytes written.
    pub(crate) bytes: u64,
    /// Cache flushes caused by fsync and fdatasync. Concurrent calls may share one.
    pub(crate) flushes: u64,
}

/// The block device that holds a directory.
#[derive(Clone, Debug)]
pub(crate) struct Disk {
    folder: PathBuf,
    counters: PathBuf,
}

impl Disk {
    /// Finds the device of a directory. `None` if the kernel has no counters for it.
    pub(crate) fn of(folder: &Path) -> Result<Option<Disk>, BenchError> {
        let device = fs::metadata(folder)?.dev();
        let major = rustix::fs::major(device);
        let minor = rustix::fs::minor(device);
        let Ok(node) = fs::canonicalize(format!("/sys/dev/block/{major}:{minor}")) else { return Ok(None) };
        // Flushes are counted for whole disks alone.
        let whole = if node.join("partition").exists() { node.parent().unwrap_or(&node) } else { &node };
        Ok(Some(Disk { folder: folder.to_owned(), counters: whole.join("stat") }))
    }

    /// Waits until all that was written to the file system is on the disk.
    pub(crate) fn sync(&self) -> Result<(), BenchError> {
        let folder = File::open(&self.folder)?;
        rustix::fs::syncfs(&folder).map_err(|error| BenchError::Io(error.into()))
    }

    /// Reads the current counters.
    pub(crate) fn written(&self) -> Result<Written, BenchError> {
        Ok(parse(&fs::read_to_string(&self.counters)?))
    }
}

/// Times `count` cycles of appending `bytes` to a new file and syncing it, and then removes the
/// file.
pub(crate) fn sync_times(path: &Path, bytes: usize, count: usize) -> Result<Vec<Duration>, BenchError> {
    let mut file = File::create_new(path)?;
    let block = vec![b'x'; bytes];
    let mut times = Vec::with_capacity(count);
    for _ in 0..count {
        let began = Instant::now();
        file.write_all(&block)?;
        file.sync_data()?;
        times.push(began.elapsed());
    }
    drop(file);
    fs::remove_file(path)?;
    Ok(times)
}

/// Parses `/sys/block/*/stat` (Documentation/block/stat.rst). Field 7 is sectors written, and
/// field 16 is flushes.
fn parse(text: &str) -> Written {
    let field = |index| text.split_whitespace().nth(index).and_then(|field| field.parse().ok()).unwrap_or(0);
    Written { bytes: field(6) * SECTOR_BYTES, flushes: field(15) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_kernels_counters_are_understood() {
        let line = "28055 4992 2121002 10807 5036 42862 2536664 6744 0 4148 17839 3663 38 384296 277 254 9";
        assert_eq!(parse(line), Written { bytes: 2_536_664 * 512, flushes: 254 });
        assert_eq!(parse("1 2 3"), Written::default());
    }

    #[test]
    fn every_sync_is_timed_and_nothing_is_left() {
        let path = std::env::temp_dir().join(format!("estafette-bench-sync-{}", std::process::id()));
        assert_eq!(sync_times(&path, 100, 3).unwrap().len(), 3);
        assert!(!path.exists());
    }
}
