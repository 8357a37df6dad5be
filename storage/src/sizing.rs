//! The default sizes of the store's caches, buffers and threads, which follow the machine (decision 152).

use std::fs;
use std::path::Path;

const MIB: u64 = 1024 * 1024;
/// The block cache gets this fraction of the memory. The page cache needs most of the rest.
const CACHE_DIVISOR: u64 = 8;
const CACHE_MIN_BYTES: u64 = 256 * MIB;
/// The memtables get this fraction of the memory.
const WRITE_BUFFER_MEMORY_DIVISOR: u64 = 128;
/// They get no more than this fraction of the disk, because a flush needs that much free space. Their
/// purpose is to keep the files of a large store few, and a small disk holds no large store.
const WRITE_BUFFER_DISK_DIVISOR: u64 = 16_384;
const WRITE_BUFFER_MIN_BYTES: u64 = 64 * MIB;
const WRITE_BUFFER_MAX_BYTES: u64 = 1024 * MIB;
const BACKGROUND_JOBS_MIN: usize = 2;
const BACKGROUND_JOBS_MAX: usize = 16;

/// The resources that the process can use. A size that cannot be determined is 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Machine {
    /// The physical memory in bytes, or the limit of the control group if that is lower.
    pub memory_bytes: u64,
    /// The size in bytes of the file system that holds the store.
    pub disk_bytes: u64,
    /// The number of processors.
    pub processors: usize,
}

impl Machine {
    /// Examines this machine, for a store in `dir`. The directory need not exist yet.
    #[must_use]
    pub fn of(dir: &Path) -> Machine {
        let disk = dir.ancestors().find_map(|folder| rustix::fs::statvfs(folder).ok());
        Machine {
            memory_bytes: memory_bytes(Path::new("/")).unwrap_or(0),
            disk_bytes: disk.map_or(0, |disk| disk.f_blocks.saturating_mul(disk.f_frsize)),
            processors: std::thread::available_parallelism().map_or(1, usize::from),
        }
    }

    /// Returns the default of [`crate::Settings::cache_bytes`].
    #[must_use]
    pub fn cache_bytes(&self) -> usize {
        crate::blob::offset((self.memory_bytes / CACHE_DIVISOR).max(CACHE_MIN_BYTES))
    }

    /// Returns the default of [`crate::Settings::write_buffer_bytes`].
    #[must_use]
    pub fn write_buffer_bytes(&self) -> usize {
        let by_memory = self.memory_bytes / WRITE_BUFFER_MEMORY_DIVISOR;
        let by_disk = self.disk_bytes / WRITE_BUFFER_DISK_DIVISOR;
        crate::blob::offset(by_memory.min(by_disk).clamp(WRITE_BUFFER_MIN_BYTES, WRITE_BUFFER_MAX_BYTES))
    }

    /// Returns the default of [`crate::Settings::background_jobs`].
    #[must_use]
    pub fn background_jobs(&self) -> i32 {
        let jobs = (self.processors / 2).clamp(BACKGROUND_JOBS_MIN, BACKGROUND_JOBS_MAX);
        i32::try_from(jobs).unwrap_or(i32::MAX)
    }
}

/// Returns the lowest of the physical memory and the limits of the process's control groups. `root` is
/// the folder that holds `proc` and `sys`.
fn memory_bytes(root: &Path) -> Option<u64> {
    let info = fs::read_to_string(root.join("proc/meminfo")).ok()?;
    let kib = info.lines().find_map(|line| line.strip_prefix("MemTotal:"))?.split_whitespace().next()?;
    let mut bytes = kib.parse::<u64>().ok()?.saturating_mul(1024);
    let groups = fs::read_to_string(root.join("proc/self/cgroup")).unwrap_or_default();
    // A line is `number:controllers:path`. Version 2 of control groups names no controller.
    for (controllers, path) in groups.lines().filter_map(|line| line.split_once(':')?.1.split_once(':')) {
        let (mount, file) = match controllers {
            "" => ("sys/fs/cgroup", "memory.max"),
            "memory" => ("sys/fs/cgroup/memory", "memory.limit_in_bytes"),
            _ => continue,
        };
        // The limit of an ancestor applies too. A container sees its own group at the mount point.
        for group in Path::new(path.trim_start_matches('/')).ancestors() {
            let limit = fs::read_to_string(root.join(mount).join(group).join(file)).unwrap_or_default();
            bytes = bytes.min(limit.trim().parse().unwrap_or(u64::MAX));
        }
    }
    Some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    const GIB: u64 = 1024 * MIB;

    #[test]
    fn the_sizes_follow_the_machine() {
        let sizes = |memory_gib, disk_gib, processors| {
            let machine = Machine { memory_bytes: memory_gib * GIB, disk_bytes: disk_gib * GIB, processors };
            (machine.cache_bytes() >> 20, machine.write_buffer_bytes() >> 20, machine.background_jobs())
        };
        assert_eq!(sizes(0, 0, 1), (256, 64, 2), "nothing is known");
        assert_eq!(sizes(2, 40, 2), (256, 64, 2));
        assert_eq!(sizes(64, 500, 16), (8192, 64, 8), "a small disk");
        assert_eq!(sizes(64, 30_000, 16), (8192, 512, 8));
        assert_eq!(sizes(1024, 100_000, 128), (131_072, 1024, 16));
    }

    #[test]
    fn a_control_group_limits_the_memory() {
        let root = tempfile::tempdir().unwrap();
        let write = |path: &str, text: &str| {
            let path = root.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        };
        assert_eq!(memory_bytes(root.path()), None);
        write("proc/meminfo", "MemTotal:       16777216 kB\nMemFree: 5 kB\n");
        assert_eq!(memory_bytes(root.path()), Some(16 * GIB));
        write("proc/self/cgroup", "4:memory:/hidden\n3:cpu:/\n0::/system.slice/estafette.service\n");
        write("sys/fs/cgroup/system.slice/estafette.service/memory.max", "max\n");
        assert_eq!(memory_bytes(root.path()), Some(16 * GIB));
        write("sys/fs/cgroup/system.slice/memory.max", "4294967296\n");
        assert_eq!(memory_bytes(root.path()), Some(4 * GIB));
        write("sys/fs/cgroup/memory/memory.limit_in_bytes", "1073741824\n");
        assert_eq!(memory_bytes(root.path()), Some(GIB));
    }
}
