//! The state of one job on one repository, and its live results.

use crate::Error;
use crate::cache::Cache;
use crate::format::{Manifest, Node, Part};
use crate::repository::{Lock, PACKS, Repository, object};
use estafette_api_types as wire;
use parking_lot::Mutex;
use std::cell::Cell;
use std::path::Path;
use std::sync::Arc;

/// The number of problems that a result lists.
const PROBLEMS_MAX: usize = 100;
/// The bounds of the number of packs that are encoded or decoded at once.
const THREADS: (usize, usize) = (2, 4);

/// The results of a job, which others read while it runs.
pub(crate) type Progress = Arc<Mutex<wire::BackupResult>>;

pub(crate) struct Run {
    pub(crate) repository: Arc<Repository>,
    pub(crate) cache: Cache,
    pub(crate) progress: Progress,
    last_number: Cell<u32>,
}

impl Run {
    /// Runs `work` with the cache of the repository, which is in a subfolder of `caches`.
    pub(crate) fn with(
        repository: Repository,
        caches: &Path,
        progress: &Progress,
        work: impl FnOnce(&mut Run) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let name = hex::encode(blake3::hash(repository.name.as_bytes()).as_bytes().split_at(8).0);
        let (cache, repository) = (Cache::open(&caches.join(name))?, Arc::new(repository));
        let mut run = Run { repository, cache, progress: Arc::clone(progress), last_number: Cell::new(0) };
        let result = work(&mut run);
        progress.lock().written_bytes = run.repository.written_bytes();
        result.and(run.cache.close())
    }

    /// Takes the lock, and then brings the cache up to date.
    pub(crate) fn lock(&mut self, is_exclusive: bool) -> Result<Lock, Error> {
        let lock = self.repository.lock(&self.cache.owner, is_exclusive)?;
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
        self.last_number.replace(self.last_number.get() + 1) + 1
    }

    pub(crate) fn problem(&self, object: impl ToString, reason: impl ToString) {
        let mut result = self.progress.lock();
        result.problem_count += 1;
        if result.problems.len() < PROBLEMS_MAX {
            result
                .problems
                .push(wire::BackupProblem { object: object.to_string(), reason: reason.to_string() });
        }
    }

    /// Fails with `consequence` if the job has had any problem.
    pub(crate) fn conclude(&self, consequence: &str) -> Result<(), Error> {
        match self.progress.lock().problem_count {
            0 => Ok(()),
            count => Err(Error::Problems(format!("{consequence} (problems: {count})"))),
        }
    }

    pub(crate) fn parts(&self, manifest: &Manifest) -> Result<Vec<Part>, Error> {
        let unknown = || Error::Missing(format!("the pack with the table of contents of {}", manifest.id));
        let pack = self.cache.locate(&manifest.parts)?.ok_or_else(unknown)?;
        match self.repository.pack(&pack)?.get(&manifest.parts).and_then(|(_, item)| Node::parse(item)) {
            Some(Node::Parts(parts)) => Ok(parts),
            _ => Err(Error::corrupt(&object(PACKS, &pack), "unexpected content")),
        }
    }
}

/// Fails unless this version understands the rows of a backup.
pub(crate) fn require_format(manifest: &Manifest) -> Result<(), Error> {
    let (found, own) = (manifest.store_format, u64::from(estafette_storage::FORMAT));
    let other = || format!("the backup has data format {found}, not {own}; use the version that made it");
    if found == own { Ok(()) } else { Err(Error::Invalid(other())) }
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
