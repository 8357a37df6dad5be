//! Models the state of a node's data directory after a crash.
//!
//! The preloaded library (`shim/sim.c`) records the file and its size at each fsync in a journal. A
//! process kill preserves all writes. A power loss preserves the synced data and a possibly torn
//! part of the rest. Data that is overwritten in place (the watermark) has either its last synced
//! value or its current value.

use crate::error::ChaosError;
use crate::random::Random;
use std::collections::BTreeMap;
use std::fs;
use std::io::{BufRead, BufReader, ErrorKind, Read};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// The kind of crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Loss {
    /// The process is killed, and the kernel keeps all writes.
    Process,
    /// Power is lost, and unsynced writes may be lost with it.
    Power,
}

/// What the power losses of a run have hit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(super) struct Losses {
    /// The power losses of single nodes.
    pub(super) all: u64,
    /// Those that fell between the write of a commit and its fsync.
    pub(super) before_sync: u64,
    /// The unsynced bytes that were discarded.
    pub(super) bytes: u64,
}

impl std::ops::AddAssign for Losses {
    fn add_assign(&mut self, other: Losses) {
        self.all += other.all;
        self.before_sync += other.before_sync;
        self.bytes += other.bytes;
    }
}

/// The unit of torn writes.
const SECTOR_BYTES: u64 = 512;
/// The file that is written in place.
const IN_PLACE: &str = "watermark";
/// How often a directory is listed while its files keep disappearing.
const LISTINGS_MAX: usize = 10;
/// How often the threads of RocksDB are checked before they count as hung. Real time cannot be read.
const THREAD_CHECKS_MAX: usize = 2_000_000;
const THREADS: &str = "/proc/self/task";

/// Name prefixes of files that are never read back. Their sizes differ between otherwise identical
/// runs.
const NOT_READ: [&str; 3] = ["LOG", "LOCK", "OPTIONS"];

/// The durable state of all nodes' disks, derived from the sync journal.
pub(super) struct Disks {
    journal: PathBuf,
    reader: Option<BufReader<fs::File>>,
    /// The start of a line whose end has not been written yet.
    unparsed: String,
    /// Length of a file when it was last synced, by its inode.
    synced: BTreeMap<u64, u64>,
    /// Content of files that are written in place, at their last sync.
    contents: BTreeMap<u64, (PathBuf, Vec<u8>)>,
    /// Content of the same files at the moment of a crash.
    at_crash: BTreeMap<u64, Vec<u8>>,
    pub(super) losses: Losses,
}

impl Disks {
    pub(super) fn new(journal: &Path) -> Disks {
        let journal = journal.to_owned();
        let synced = BTreeMap::new();
        let contents = BTreeMap::new();
        let at_crash = BTreeMap::new();
        Disks {
            journal,
            reader: None,
            unparsed: String::new(),
            synced,
            contents,
            at_crash,
            losses: Losses::default(),
        }
    }

    /// Treats all files in a directory as synced.
    pub(super) fn adopt(&mut self, folder: &Path) -> Result<(), ChaosError> {
        for path in files(folder)? {
            let about = fs::metadata(&path).map_err(ChaosError::file(&path))?;
            self.synced.insert(about.ino(), about.len());
            self.keep(&path, about.ino())?;
        }
        Ok(())
    }

    /// Starts tracking the files of a new directory that are written in place.
    pub(super) fn watch(&mut self, folder: &Path) -> Result<(), ChaosError> {
        for (path, inode, _) in read_listed(|| files(folder))? {
            self.keep(&path, inode)?;
        }
        Ok(())
    }

    fn keep(&mut self, path: &Path, inode: u64) -> Result<(), ChaosError> {
        if path.ends_with(IN_PLACE) {
            let content = fs::read(path).map_err(ChaosError::file(path))?;
            self.contents.insert(inode, (path.to_owned(), content));
        }
        Ok(())
    }

    /// Processes new journal lines. It must be called often, to capture files that are written in
    /// place as they were at the sync.
    pub(super) fn look(&mut self) -> Result<(), ChaosError> {
        let error = |cause| ChaosError::file(&self.journal)(cause);
        let reader = match &mut self.reader {
            Some(reader) => reader,
            closed => closed.insert(BufReader::new(fs::File::open(&self.journal).map_err(error)?)),
        };
        // This runs after every turn of every committer, so the usual case is a single empty read.
        if reader.fill_buf().map_err(error)?.is_empty() {
            return Ok(());
        }
        reader.read_to_string(&mut self.unparsed).map_err(error)?;
        let whole = self.unparsed.rfind('\n').map_or(0, |at| at + 1);
        let text: String = self.unparsed.drain(..whole).collect();
        let mut changed = Vec::new();
        for line in text.lines() {
            let numbers = line.split_once(' ').and_then(|(a, b)| Some((a.parse().ok()?, b.parse().ok()?)));
            let Some((inode, size)) = numbers else { continue };
            self.synced.insert(inode, size);
            changed.push(inode);
        }
        for inode in changed {
            if let Some((path, _)) = self.contents.get(&inode) {
                self.keep(&path.clone(), inode)?;
            }
        }
        Ok(())
    }

    /// Marks the moment of a crash. Later syncs and in-place writes are ignored.
    pub(super) fn freeze(&mut self, folder: &Path) -> Result<(), ChaosError> {
        wait_for_rocksdb()?;
        self.look()?;
        self.at_crash.clear();
        for (inode, (path, _)) in self.contents.iter().filter(|(_, (path, _))| path.starts_with(folder)) {
            self.at_crash.insert(*inode, fs::read(path).map_err(ChaosError::file(path))?);
        }
        Ok(())
    }

    /// Counts the syncs of content files since [`Disks::freeze`], and no others. A commit syncs its content
    /// before it writes to the write-ahead log, so a crash that leaves this write has also left the content.
    pub(super) fn accept_content_syncs(&mut self, folder: &Path) -> Result<(), ChaosError> {
        let synced_at_crash = self.synced.clone();
        let contents_at_crash = self.contents.clone();
        self.look()?;
        self.contents = contents_at_crash;
        let synced_now = std::mem::replace(&mut self.synced, synced_at_crash);
        for path in files(folder)?.iter().filter(|path| path.extension().is_some_and(|end| end == "content"))
        {
            let inode = fs::metadata(path).map_err(ChaosError::file(path))?.ino();
            self.synced.extend(synced_now.get(&inode).map(|len| (inode, *len)));
        }
        Ok(())
    }

    /// Copies a directory in its state after the crash. Call [`Disks::freeze`] first.
    pub(super) fn crash(
        &mut self,
        from: &Path,
        to: &Path,
        loss: Loss,
        random: &mut Random,
    ) -> Result<(), ChaosError> {
        wait_for_rocksdb()?;
        for (path, inode, mut content) in read_listed(|| files(from))? {
            let Ok(rest) = path.strip_prefix(from) else { continue };
            let target = to.join(rest);
            if let Some(folder) = target.parent() {
                fs::create_dir_all(folder).map_err(ChaosError::file(folder))?;
            }
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            let words = NOT_READ.iter().any(|begin| name.starts_with(begin));
            if loss == Loss::Power && !words {
                let may_tear = path.extension().is_some_and(|end| end == "log" || end == "content");
                self.lose(&mut content, inode, may_tear, random);
            }
            fs::write(&target, content).map_err(ChaosError::file(&target))?;
        }
        self.adopt(to)
    }

    /// Discards some or all unsynced data of a file. Only write-ahead logs and content files may be
    /// torn, because the store reads them itself. RocksDB would report a torn end of its MANIFEST as
    /// corruption.
    fn lose(&mut self, content: &mut Vec<u8>, inode: u64, may_tear: bool, random: &mut Random) {
        if let Some((_, synced)) = self.contents.get(&inode) {
            let written = self.at_crash.get(&inode).unwrap_or(synced);
            content.clone_from(if random.one_in(2) { synced } else { written });
            return;
        }
        let synced = self.synced.get(&inode).copied().unwrap_or(0);
        let size = content.len() as u64;
        if synced >= size {
            return;
        }
        let left = match random.within(0..4) {
            0 => size,
            1 => synced,
            _ => random.within(synced..size),
        };
        self.losses.bytes += size - left;
        content.truncate(usize::try_from(left).unwrap_or(usize::MAX));
        if may_tear && random.one_in(3) && left > synced {
            tear(content, synced, left, random);
        }
    }
}

/// Zeroes one unsynced sector. Later sectors may still have reached the disk.
fn tear(content: &mut [u8], synced: u64, left: u64, random: &mut Random) {
    let begin = random.within(synced..left);
    let end = (begin / SECTOR_BYTES + 1) * SECTOR_BYTES;
    let place = |at: u64| usize::try_from(at.min(left)).unwrap_or(usize::MAX);
    if let Some(sector) = content.get_mut(place(begin)..place(end)) {
        sector.fill(0);
    }
}

/// Waits until the threads of RocksDB sleep. They flush outside simulated time, and a copy that is
/// made meanwhile can have a MANIFEST without its tables, which no crash leaves behind.
fn wait_for_rocksdb() -> Result<(), ChaosError> {
    let error = |cause| ChaosError::file(Path::new(THREADS))(cause);
    let is_working = |thread: fs::DirEntry| {
        let status = fs::read_to_string(thread.path().join("stat")).unwrap_or_default();
        status.contains("(rocksdb:") && !status.contains(") S ")
    };
    let mut was_idle = false;
    for _ in 0..THREAD_CHECKS_MAX {
        let is_idle = !fs::read_dir(THREADS).map_err(error)?.flatten().any(is_working);
        // Twice, because a thread may wake one that has been checked already.
        if is_idle && was_idle {
            return Ok(());
        }
        was_idle = is_idle;
        std::thread::yield_now();
    }
    Err(error(ErrorKind::TimedOut.into()))
}

/// Returns the path, inode and content of each listed file. A thread of RocksDB deletes obsolete
/// files outside simulated time, so a file that has disappeared causes a new listing.
fn read_listed(
    mut list: impl FnMut() -> Result<Vec<PathBuf>, ChaosError>,
) -> Result<Vec<(PathBuf, u64, Vec<u8>)>, ChaosError> {
    let read = |path: PathBuf| {
        let inode = fs::metadata(&path).map_err(ChaosError::file(&path))?.ino();
        let content = fs::read(&path).map_err(ChaosError::file(&path))?;
        Ok((path, inode, content))
    };
    for _ in 1..LISTINGS_MAX {
        match list()?.into_iter().map(read).collect() {
            Err(ChaosError::File { source, .. }) if source.kind() == ErrorKind::NotFound => {}
            result => return result,
        }
    }
    list()?.into_iter().map(read).collect()
}

/// Lists the files under a directory recursively, sorted by path.
fn files(folder: &Path) -> Result<Vec<PathBuf>, ChaosError> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).map_err(ChaosError::file(folder))? {
        let path = entry.map_err(ChaosError::file(folder))?.path();
        if path.is_dir() {
            found.extend(files(&path)?);
        } else {
            found.push(path);
        }
    }
    found.sort();
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Simulates many power losses on a log of which 6 of 10 bytes were synced.
    #[test]
    fn a_power_loss_leaves_what_was_synced_and_perhaps_more() {
        let dir = tempfile::tempdir().unwrap();
        let from = dir.path().join("from");
        let journal = dir.path().join("journal");
        fs::create_dir(&from).unwrap();
        let log = from.join("000001.log");
        fs::write(&log, b"0123456789").unwrap();
        fs::write(&journal, format!("{} 6\n", fs::metadata(&log).unwrap().ino())).unwrap();
        let mut random = Random::new(1);
        let mut lengths = std::collections::BTreeSet::new();
        for round in 0..200 {
            let mut disks = Disks::new(&journal);
            disks.freeze(&from).unwrap();
            let to = dir.path().join(round.to_string());
            disks.crash(&from, &to, Loss::Power, &mut random).unwrap();
            let left = fs::read(to.join("000001.log")).unwrap();
            assert!(left.starts_with(b"012345"), "{left:?}");
            lengths.insert(left.len());
        }
        assert_eq!(lengths, (6..=10).collect());
        let mut disks = Disks::new(&journal);
        let to = dir.path().join("process");
        disks.crash(&from, &to, Loss::Process, &mut random).unwrap();
        assert_eq!(fs::read(to.join("000001.log")).unwrap(), b"0123456789");
    }

    #[test]
    fn a_file_that_is_deleted_after_the_listing_is_left_out() {
        let dir = tempfile::tempdir().unwrap();
        let obsolete = dir.path().join("000001.log");
        let current = dir.path().join("000002.log");
        fs::write(&obsolete, "old").unwrap();
        fs::write(&current, "new").unwrap();
        let found = read_listed(|| files(dir.path()).inspect(|_| drop(fs::remove_file(&obsolete)))).unwrap();
        let inode = fs::metadata(&current).unwrap().ino();
        assert_eq!(found, [(current, inode, b"new".to_vec())]);
        assert!(read_listed(|| Ok(vec![obsolete.clone()])).is_err());
    }

    #[test]
    fn a_copy_waits_for_a_flush() {
        let from = tempfile::tempdir().unwrap();
        let to = tempfile::tempdir().unwrap();
        let table = from.path().join("000001.sst");
        let (started, has_started) = std::sync::mpsc::channel();
        let flush = std::thread::Builder::new().name("rocksdb:high".to_owned()).spawn(move || {
            started.send(()).unwrap();
            let begin = std::time::Instant::now();
            while begin.elapsed().as_millis() < 100 {}
            fs::write(table, "rows").unwrap();
        });
        has_started.recv().unwrap();
        let mut disks = Disks::new(Path::new("journal"));
        disks.crash(from.path(), to.path(), Loss::Process, &mut Random::new(1)).unwrap();
        flush.unwrap().join().unwrap();
        assert_eq!(fs::read(to.path().join("000001.sst")).unwrap(), b"rows");
    }

    /// A file written in place has its content of the last sync or of the crash, never a later one.
    #[test]
    fn nothing_is_written_in_place_after_a_crash() {
        let dir = tempfile::tempdir().unwrap();
        let from = dir.path().join("from");
        let journal = dir.path().join("journal");
        fs::create_dir(&from).unwrap();
        fs::write(&journal, "").unwrap();
        let mark = from.join(IN_PLACE);
        fs::write(&mark, "synced").unwrap();
        let mut disks = Disks::new(&journal);
        disks.watch(&from).unwrap();
        fs::write(&mark, "before").unwrap();
        disks.freeze(&from).unwrap();
        fs::write(&mark, "after!").unwrap();
        let mut found = std::collections::BTreeSet::new();
        let mut random = Random::new(1);
        for round in 0..50 {
            let to = dir.path().join(round.to_string());
            disks.crash(&from, &to, Loss::Power, &mut random).unwrap();
            found.insert(fs::read_to_string(to.join(IN_PLACE)).unwrap());
        }
        assert_eq!(found, ["before".to_owned(), "synced".to_owned()].into());
    }
}
