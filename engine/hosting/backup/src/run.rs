//! The state of one job on one repository, and its live results.

use crate::Error;
use crate::cache::Cache;
use crate::format::{Id, Manifest, Node, PackId, Part};
use crate::repository::{Lock, PACKS, Repository, object};
use estafette_api_types as wire;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::time::{Duration, UNIX_EPOCH};

/// The number of problems, of created objects, and of intended differences, that a result lists.
const REPORTED_MAX: usize = 1_000;
/// The bounds of the number of packs that are encoded or decoded at once.
const THREADS: (usize, usize) = (2, 4);

/// The number of requests for small objects that run at once. They mostly wait for the service.
pub(crate) const SMALL_REQUESTS: usize = 16;

/// The file beside the caches that holds their name in locks.
const OWNER_FILE: &str = "owner";
/// The most levels of a table of contents.
const LEVELS_MAX: usize = 32;

/// The results of a job, which others read while it runs.
pub(crate) type Progress = Arc<Mutex<wire::BackupResult>>;

pub(crate) struct Run {
    pub(crate) repository: Arc<Repository>,
    pub(crate) cache: Cache,
    /// The name of this node in locks.
    pub(crate) owner: String,
    pub(crate) progress: Progress,
    /// The widest margin that the job has recorded for an installed account.
    pub(crate) recorded_margin_ms: AtomicU64,
    last_number: AtomicU32,
}

impl Run {
    /// Runs `work` with the cache of the repository, which is in a subfolder of `caches`.
    pub(crate) fn with(
        repository: Repository,
        caches: &Path,
        progress: &Progress,
        work: impl FnOnce(&mut Run) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let mut run = Run::open(repository, caches, "", progress)?;
        let result = work(&mut run);
        progress.lock().written_bytes = run.repository.written_bytes();
        result.and(run.cache.close())
    }

    /// Opens one of the repository's caches in `caches`, which differ by `suffix`.
    pub(crate) fn open(
        repository: Repository,
        caches: &Path,
        suffix: &str,
        progress: &Progress,
    ) -> Result<Run, Error> {
        let name = hex::encode(blake3::hash(repository.name.as_bytes()).as_bytes().split_at(8).0) + suffix;
        let cache = Cache::open(&caches.join(name))?;
        let repository = Arc::new(repository);
        let owner = owner(&caches.join(OWNER_FILE))?;
        Ok(Run {
            repository,
            cache,
            owner,
            progress: Arc::clone(progress),
            recorded_margin_ms: AtomicU64::new(0),
            last_number: AtomicU32::new(0),
        })
    }

    /// Takes the lock, and then brings the cache up to date.
    pub(crate) fn lock(&mut self, is_exclusive: bool) -> Result<Lock, Error> {
        let lock = self.repository.lock(&self.owner, is_exclusive)?;
        self.cache.sync(&self.repository)?;
        Ok(lock)
    }

    /// Finds a backup and brings the cache up to date, without writing to the repository.
    pub(crate) fn select(&mut self, backup: Option<&str>) -> Result<Manifest, Error> {
        let manifest = self.repository.manifest(backup)?;
        self.progress.lock().backup = Some(manifest.id.clone());
        self.cache.sync(&self.repository)?;
        Ok(manifest)
    }

    /// A number that sets some rows of the scratch space apart from all others.
    pub(crate) fn next_number(&self) -> u32 {
        self.last_number.fetch_add(1, Ordering::Relaxed) + 1
    }

    pub(crate) fn problem(&self, object: impl ToString, reason: impl ToString) {
        let mut result = self.progress.lock();
        result.problem_count += 1;
        if result.problems.len() < REPORTED_MAX {
            result
                .problems
                .push(wire::BackupProblem { object: object.to_string(), reason: reason.to_string() });
        }
    }

    /// Reports an intended difference from the backup, which does not fail the job. Anything that is
    /// missing without a later decision against it is a [`Run::problem`].
    pub(crate) fn left_out(&self, object: impl ToString, reason: impl ToString) {
        left_out(&self.progress, object, reason);
    }

    pub(crate) fn created(&self, name: impl ToString) {
        let mut result = self.progress.lock();
        result.created_count += 1;
        if result.created.len() < REPORTED_MAX {
            result.created.push(name.to_string());
        }
    }

    /// Fails with `consequence` if the job has had any problem.
    pub(crate) fn conclude(&self, consequence: &str) -> Result<(), Error> {
        match self.progress.lock().problem_count {
            0 => Ok(()),
            count => Err(Error::Problems(format!("{consequence} (problems: {count})"))),
        }
    }

    /// Reads the table of contents. The first part is the directory.
    pub(crate) fn parts(&self, manifest: &Manifest) -> Result<Vec<Part>, Error> {
        let unknown = || Error::Missing(format!("the pack with the table of contents of {}", manifest.id));
        // Each node has its path from the root, by which the parts are put in order.
        let mut level = BTreeMap::from([(manifest.parts, Vec::new())]);
        let mut found = BTreeMap::new();
        for _ in 0..LEVELS_MAX {
            let mut packs = BTreeMap::<PackId, Vec<(Id, Vec<u32>)>>::new();
            for (id, path) in std::mem::take(&mut level) {
                packs.entry(self.cache.locate(&id)?.ok_or_else(unknown)?).or_default().push((id, path));
            }
            for (pack, nodes) in packs {
                let items = self.repository.pack(&pack)?;
                for (id, path) in nodes {
                    match items.get(&id).and_then(|(_, item)| Node::parse(item)) {
                        Some(Node::Parts(parts)) => drop(found.insert(path, parts)),
                        Some(Node::List(ids)) => level.extend(
                            ids.iter()
                                .zip(0..)
                                .map(|(id, place)| (*id, [path.as_slice(), &[place]].concat())),
                        ),
                        _ => return Err(Error::corrupt(&object(PACKS, &pack), "unexpected content")),
                    }
                }
            }
        }
        match level.is_empty() {
            true => Ok(found.into_values().flatten().collect()),
            false => Err(Error::corrupt(&manifest.id, "the table of contents has too many levels")),
        }
    }
}

/// See [`Run::left_out`].
pub(crate) fn left_out(progress: &Progress, object: impl ToString, reason: impl ToString) {
    let mut result = progress.lock();
    result.left_out_count += 1;
    if result.left_out.len() < REPORTED_MAX {
        result.left_out.push(wire::BackupProblem { object: object.to_string(), reason: reason.to_string() });
    }
}

/// Reads the name of this node in locks, or makes one up.
fn owner(file: &Path) -> Result<String, Error> {
    static CREATING: Mutex<()> = Mutex::new(());
    let _alone = CREATING.lock();
    if let Some(name) = std::fs::read(file).ok().and_then(|bytes| <[u8; 8]>::try_from(bytes).ok()) {
        return Ok(hex::encode(name));
    }
    let name = random::<8>()?;
    std::fs::write(file, name).map_err(Error::file(file))?;
    Ok(hex::encode(name))
}

/// Fails unless this version understands the rows of a backup.
pub(crate) fn require_format(manifest: &Manifest) -> Result<(), Error> {
    let found = manifest.store_format;
    let own = u64::from(estafette_storage::FORMAT);
    let other = || format!("the backup has data format {found}, not {own}; use the version that made it");
    if found == own { Ok(()) } else { Err(Error::Invalid(other())) }
}

/// Formats a time in ms since 1970 as in RFC 3339.
pub(crate) fn describe_time(time_ms: u64) -> String {
    // The last second of the year 9999. The library panics beyond it.
    const TIME_MAX_MS: u64 = 253_402_300_799_000;
    humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_millis(time_ms.min(TIME_MAX_MS)))
        .to_string()
}

pub(crate) fn threads() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from).clamp(THREADS.0, THREADS.1)
}

/// Runs `work` on each input in a thread of its own, and returns the results in order.
pub(crate) fn parallel<T: Sync, R: Send>(
    inputs: &[T],
    work: impl Fn(&T) -> Result<R, Error> + Sync,
) -> Vec<Result<R, Error>> {
    std::thread::scope(|scope| {
        let started: Vec<_> = inputs.iter().map(|input| scope.spawn(|| work(input))).collect();
        started.into_iter().map(|thread| thread.join().unwrap_or(Err(Error::Cancelled))).collect()
    })
}

pub(crate) fn random<const N: usize>() -> Result<[u8; N], Error> {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).map_err(|_| estafette_storage::Error::Random)?;
    Ok(bytes)
}
