//! Fills the disk abruptly at a random time. The fault uses a separate node on a small tmpfs.
//!
//! Expected: the failure is transient. Deletions still work, and the node accepts mail again
//! without a restart once space is free. The node may free space itself, from logs, SST files and
//! its disk reserve, and may then accept mail until that space is used up too.

use crate::error::{ChaosError, Stop};
use crate::finding::Finding;
use crate::folder;
use crate::load::{History, Load, codes_after_mark};
use crate::node::Node;
use crate::reader::Depth;
use crate::wire;
use crate::world::{LOOK_PAUSE, Settings, World, until};
use rustix::fs::{FallocateFlags, fallocate, statvfs};
use rustix::mount::{MountFlags, UnmountFlags, mount, unmount};
use std::collections::BTreeMap;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// The size of the disk, and the smallest permitted disk reserve.
const DISK: &std::ffi::CStr = c"size=576m";
const MIN_FREE_BYTES: u64 = 128 * 1024 * 1024;
/// Allocated before the load starts, so that the remainder can be filled quickly.
const TAKEN_BYTES: u64 = 128 * 1024 * 1024;
/// Free space on a nearly full disk.
const LEFT_BYTES: u64 = 100 * 1024 * 1024;
/// The smallest amount that is worth allocating.
const FILL_BYTES_MIN: u64 = 4096;
/// The largest allocation. tmpfs undoes one that fails because the node wrote meanwhile. Repeating a
/// large one can last until the node releases its reserve, which the filler would then take too.
const FILL_BYTES_MAX: u64 = 8 * 1024 * 1024;
/// Time for the node to notice a change in free space.
const NOTICE: Duration = Duration::from_secs(3);
/// How long the node may still accept mail after the disk last had enough free space.
const ROOM_LINGERS: Duration = Duration::from_secs(1);
/// Timeout for deletions to succeed and for service to resume.
const BACK_WAIT: Duration = Duration::from_secs(20);
/// Deliveries to make before the disk fills, so that messages remain for deletion.
const ENOUGH: u64 = 2_000;

/// A mounted tmpfs; unmounted when dropped.
struct Disk(PathBuf);

impl Disk {
    fn mount(at: &Path) -> Result<Disk, Stop> {
        std::fs::create_dir_all(at).map_err(ChaosError::file(at))?;
        match mount("tmpfs", at, "tmpfs", MountFlags::empty(), DISK) {
            Ok(()) => Ok(Disk(at.to_owned())),
            Err(_) => Err(Stop::Skipped("mounting a tmpfs needs root")),
        }
    }

    fn free(&self) -> Result<u64, ChaosError> {
        let stat = statvfs(&self.0).map_err(ChaosError::system("statvfs"))?;
        Ok(stat.f_bavail * stat.f_frsize)
    }

    fn filler(&self) -> PathBuf {
        self.0.join("filler")
    }

    /// Fills the disk until `left` bytes are free, retrying if the node writes concurrently.
    /// Returns the largest free space seen.
    fn fill(&self, left: u64) -> Result<u64, ChaosError> {
        let path = self.filler();
        let file = File::options().create(true).append(true).open(&path).map_err(ChaosError::file(&path))?;
        let mut filled = file.metadata().map_err(ChaosError::file(&path))?.len();
        let mut most = 0;
        loop {
            let free = self.free()?;
            most = free.max(most);
            let bytes = free.saturating_sub(left).min(FILL_BYTES_MAX);
            if bytes < FILL_BYTES_MIN {
                return Ok(most);
            }
            match fallocate(&file, FallocateFlags::empty(), filled, bytes) {
                Ok(()) => filled += bytes,
                Err(rustix::io::Errno::NOSPC) => {}
                Err(error) => return Err(ChaosError::system("fallocate")(error)),
            }
        }
    }

    /// Keeps the disk nearly full while `during` runs. Also returns when it last had enough free
    /// space for mail.
    async fn kept_full<T>(
        &self,
        during: impl Future<Output = T>,
    ) -> Result<(T, Option<Instant>), ChaosError> {
        let mut during = std::pin::pin!(during);
        let mut had_room = None;
        loop {
            let done = tokio::time::timeout(LOOK_PAUSE, &mut during).await;
            let has_room = self.fill(LEFT_BYTES)? >= MIN_FREE_BYTES;
            had_room = has_room.then(Instant::now).or(had_room);
            if let Ok(done) = done {
                return Ok((done, had_room));
            }
        }
    }

    /// Preallocates [`TAKEN_BYTES`].
    fn take(&self) -> Result<(), ChaosError> {
        let path = self.0.join("taken");
        let file = File::create(&path).map_err(ChaosError::file(&path))?;
        fallocate(&file, FallocateFlags::empty(), 0, TAKEN_BYTES).map_err(ChaosError::system("fallocate"))
    }

    fn relieve(&self) -> Result<(), ChaosError> {
        std::fs::remove_file(self.filler()).map_err(ChaosError::file(&self.filler()))
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        let _ = unmount(&self.0, UnmountFlags::DETACH);
    }
}

/// Runs the fault on a separate node. The main node is unaffected.
pub(super) async fn disk_full(world: &mut World, node: Node) -> Result<Node, Stop> {
    let at = world.folder.join("disk");
    let disk = Disk::mount(&at)?;
    let logs = world.folder.join("disk-logs");
    std::fs::create_dir_all(&logs).map_err(ChaosError::file(&logs))?;
    let settings = Settings { min_free_bytes: Some(MIN_FREE_BYTES), ..world.settings.clone() };
    let mut inner = World::new(settings, &logs, &at.join("data"), world.random.fork());
    let result = filled(&mut inner, &disk).await;
    world.figures.tally += inner.figures.tally;
    world.figures.counts = inner.figures.counts;
    world.figures.starts += inner.figures.starts;
    world.figures.service_restarts += inner.figures.service_restarts;
    world.figures.longest_start = world.figures.longest_start.max(inner.figures.longest_start);
    world.figures.longest_fill = inner.figures.longest_fill;
    if result.is_err() {
        // Preserve the evidence before the disk is unmounted.
        let _ = folder::copy(&inner.data, &world.folder.join("disk-data"));
    }
    drop(disk);
    let _ = std::fs::remove_dir(&at);
    result.map(|()| node)
}

async fn filled(world: &mut World, disk: &Disk) -> Result<(), Stop> {
    let mut node = world.start("on an empty disk").await?;
    // The first login of an account is a write, which a store that has failed would refuse.
    world.verify(&mut node).await?;
    disk.take()?;
    let load = world.load(&node)?;
    world.some_time(&load).await;
    until(BACK_WAIT, || load.acknowledged() >= ENOUGH).await;
    let wholly = world.random.one_in(2);
    let begin = Instant::now();
    disk.fill(if wholly { 0 } else { LEFT_BYTES })?;
    world.figures.longest_fill = begin.elapsed();
    let (watched, had_room) = disk.kept_full(watch(world, load)).await?;
    let Watched { marked, removed, codes } = watched;
    let was_full = had_room.is_none_or(|last| last + ROOM_LINGERS < marked);
    let taken = codes.get(&250).copied().unwrap_or(0);
    let deferred = codes.get(&452).copied().unwrap_or(0);
    // Reads must still work, and no mail may be missing.
    world.verify_to(&mut node, Depth::All).await?;
    if (was_full && taken > 0) || deferred == 0 {
        return Err(Finding::FullDiskTaken { count: taken, refused: deferred }.into());
    }
    disk.relieve()?;
    if node.log_says(&["the store is read-only"]) {
        // A restart is needed only if the disk filled up during a write to the log.
        failed(&node).await?;
        world.figures.service_restarts += 1;
    } else if !removed {
        return Err(Finding::FullDiskNoRemoval { log: node.log() }.into());
    } else {
        ready(&node).await?;
        service(world, &node, "after the disk had room again").await?;
        world.verify(&mut node).await?;
    }
    node.kill();
    let mut node = world.start("after a full disk").await?;
    world.verify_to(&mut node, Depth::All).await?;
    service(world, &node, "after a full disk and a new start").await?;
    world.verify(&mut node).await?;
    node.stop().await
}

/// The responses to the load after the node had time to notice the full disk.
struct Watched {
    marked: Instant,
    removed: bool,
    codes: BTreeMap<u16, u64>,
}

async fn watch(world: &mut World, load: Load) -> Watched {
    tokio::time::sleep(NOTICE).await;
    let marked = Instant::now();
    load.mark();
    tokio::time::sleep(NOTICE).await;
    let removed = until(BACK_WAIT, || load.removed() > 0).await;
    Watched { marked, removed, codes: codes_after_mark(&world.end_load(load).await) }
}

/// Checks that the readiness endpoint reports the failure.
async fn failed(node: &Node) -> Result<(), Stop> {
    let page = "/health/ready";
    let text = wire::page(&node.listener("http")?, page).await;
    if text.contains(" 503 ") {
        return Ok(());
    }
    Err(Finding::SilentPage { page, of: "the end of service", text }.into())
}

/// Waits until the readiness endpoint reports that the node accepts mail.
async fn ready(node: &Node) -> Result<(), Stop> {
    let page = "/health/ready";
    let address = node.listener("http")?;
    let end = Instant::now() + BACK_WAIT;
    loop {
        let text = wire::page(&address, page).await;
        if text.contains(" 200 ") && text.contains("\"accepts_mail\":true") {
            return Ok(());
        }
        if Instant::now() > end {
            return Err(Finding::SilentPage { page, of: "service that came back", text }.into());
        }
        tokio::time::sleep(LOOK_PAUSE).await;
    }
}

async fn service(world: &mut World, node: &Node, after: &'static str) -> Result<(), Stop> {
    let load = world.load(node)?;
    load.mark();
    let (sent, taken) = until_taken(world, load, BACK_WAIT).await;
    if taken {
        return Ok(());
    }
    Err(Finding::NoService { after, answers: format!("{:?}", codes_after_mark(&sent)) }.into())
}

/// Delivers until a message is accepted or `wait` has passed.
async fn until_taken(world: &mut World, load: Load, wait: Duration) -> (History, bool) {
    let taken = until(wait, || load.acknowledged() > 0).await;
    (world.end_load(load).await, taken)
}
