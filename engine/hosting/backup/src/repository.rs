//! A repository: its objects, its list of backups and its locks.
//!
//! A lock is an empty object, so that a full repository can still be pruned. A job writes its lock
//! and then lists the others, so of two conflicting jobs at least one sees the other. Backups and
//! verifications share the lock, and a prune excludes them. A job that fails to renew its lock stops
//! before others consider it stale.
//!
//! The age of a lock is measured by the clock of the storage, which can jump. A job therefore also checks
//! that its lock still exists when it renews the lock, and before it writes a manifest.

use crate::format::{self, Check, Entries, Items, Manifest, PackId, VERSION};
use crate::key::Key;
use crate::order::{self, is_future};
use crate::run::random;
use crate::target::{Listed, Target, UNFINISHED};
use crate::{Error, Settings};
use estafette_api_types as wire;
use estafette_egress::Net;
use estafette_raft::Clock;
use estafette_record::{AsBytes, Record};
use estafette_storage::now_ms;
use estafette_types::{Current, ShardId};
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Instant;
use tokio::runtime::Handle;

pub(crate) const PACKS: &str = "packs";
pub(crate) const INDEX: &str = "index";
pub(crate) const BACKUPS: &str = "backups";
pub(crate) const CHECKS: &str = "checks";
/// Empty objects that name corrupt packs, whose items the next backup stores again.
pub(crate) const DAMAGED: &str = "damaged";
/// The end of the name of an empty object that is replaced before packs are deleted. It is among the
/// locks, because a full disk has no room for another folder.
const PRUNED: &str = ".pruned";
/// The end of the ID of a continuous backup.
pub(crate) const CONTINUOUS: &str = "-continuous";
/// Stands for the ID of the newest backup, even a continuous one.
pub(crate) const LATEST: &str = "latest";
/// The end of the name of the [record of a restore](crate::margins).
pub(crate) const RESTORED: &str = ".restored";
/// The end of the name of a [pin](crate::pin).
pub(crate) const PINNED: &str = ".pinned";
/// The end of the name of the record of the last [extension of the object locks](crate::object_lock).
pub(crate) const RETAINED: &str = ".retained";
pub(crate) const LOCKS: &str = "locks";
const EXCLUSIVE: &str = ".exclusive";

/// The ages at which a lock is renewed, is given up by its holder, and is deleted by others.
struct Lease {
    renewal_ms: u64,
    given_up_ms: u64,
    stale_ms: u64,
}

const SHARED_LEASE: Lease = Lease { renewal_ms: 60_000, given_up_ms: 15 * 60_000, stale_ms: 30 * 60_000 };
/// This lease is short, because the exclusive lock of a dead node stops the continuous backup.
const EXCLUSIVE_LEASE: Lease = Lease { renewal_ms: 5_000, given_up_ms: 90_000, stale_ms: 120_000 };

fn lease(lock: &str) -> Lease {
    if lock.ends_with(EXCLUSIVE) { EXCLUSIVE_LEASE } else { SHARED_LEASE }
}

/// The moment at which a write of a lock began.
#[derive(Clone, Copy)]
struct Renewal {
    instant: Instant,
    time_ms: u64,
}

impl Renewal {
    fn now() -> Renewal {
        Renewal { instant: Instant::now(), time_ms: now_ms() }
    }

    /// Both clocks count: the wall clock can step back, and the other stands still while a machine sleeps.
    fn age_ms(self) -> u64 {
        let elapsed_ms = u64::try_from(self.instant.elapsed().as_millis()).unwrap_or(u64::MAX);
        elapsed_ms.max(now_ms().saturating_sub(self.time_ms))
    }
}

/// The number of objects on which the key is tried. One corrupt object can look like a wrong key.
const KEY_TRIALS: usize = 3;

/// The lock objects that this process holds.
static HELD: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

/// The names and times of the objects that change when packs are added, deleted or found damaged.
pub(crate) type Stamp = BTreeMap<String, u64>;

pub(crate) fn is_continuous(id: &str) -> bool {
    id.ends_with(CONTINUOUS)
}

/// All that is needed to open a repository.
#[derive(Clone)]
pub(crate) struct Environment {
    pub(crate) settings: Current<Settings>,
    pub(crate) net: Net,
    pub(crate) runtime: Handle,
    pub(crate) cancelled: Arc<AtomicBool>,
    /// The clock of the node; `None` without a server.
    pub(crate) clock: Option<Arc<Clock>>,
}

pub(crate) struct Repository {
    /// The path or URL.
    pub(crate) name: String,
    /// Whether it is the repository of the settings.
    pub(crate) is_configured: bool,
    /// The number of packs that are decoded at once.
    pub(crate) readers: usize,
    pub(crate) target: Target,
    pub(crate) key: Key,
    /// The setting `backup.object_lock` in ms, if it applies to this repository; otherwise 0.
    pub(crate) lock_period_ms: u64,
    cancelled: Arc<AtomicBool>,
    clock: Option<Arc<Clock>>,
    /// The lock object, and its last write.
    lock: Mutex<Option<(String, Renewal)>>,
    written_bytes: AtomicU64,
}

/// A backup in the list. The manifest is absent if it cannot be read.
pub(crate) struct Found {
    pub(crate) summary: wire::Backup,
    pub(crate) manifest: Result<Manifest, Error>,
    /// Its [life](crate::order), as stated or inferred.
    pub(crate) life: u64,
}

impl Found {
    /// Describes a backup, but does not place it. `modified_ms` is the time of its object.
    pub(crate) fn new(
        id: String,
        manifest: Result<Manifest, Error>,
        check: Option<Check>,
        modified_ms: u64,
        now_ms: u64,
    ) -> Found {
        let state = match (&manifest, &check) {
            (Ok(_), None) => wire::BackupState::Unverified,
            (Ok(_), Some(check)) if check.is_intact => wire::BackupState::Verified,
            _ => wire::BackupState::Damaged,
        };
        let unknown = Manifest { time_ms: modified_ms, ..Manifest::default() };
        let Manifest { time_ms, duration_ms, scheduled, accounts, messages, bytes, written_bytes, .. } =
            *manifest.as_ref().unwrap_or(&unknown);
        let checked_ms = check.map(|check| check.time_ms);
        let summary = wire::Backup {
            continuous: is_continuous(&id),
            id,
            time_ms,
            duration_ms,
            scheduled,
            accounts,
            messages,
            bytes,
            written_bytes,
            state,
            checked_ms,
            rank: 0,
            future: is_future(time_ms, now_ms),
            missing_shards: manifest.as_ref().map(missing_shards).unwrap_or_default(),
        };
        Found { summary, manifest, life: 0 }
    }
}

fn missing_shards(manifest: &Manifest) -> Vec<wire::MissingShard> {
    let describe =
        |shard: &u32| wire::MissingShard { shard: *shard, time_ms: manifest.time_of(ShardId(*shard)) };
    manifest.missing_shards.keys().map(describe).collect()
}

/// Releases a lock when it is dropped.
pub(crate) struct Lock(Arc<Repository>);

impl Drop for Lock {
    fn drop(&mut self) {
        let Some((object, _)) = self.0.lock.lock().take() else { return };
        HELD.lock().remove(&object);
        if let Err(error) = self.0.target.delete(&object) {
            tracing::warn!(%error, "cannot release the lock on the backup repository");
        }
    }
}

pub(crate) fn object(kind: &str, pack: &PackId) -> String {
    format!("{kind}/{}", hex::encode(pack))
}

impl Environment {
    /// Opens a repository and checks the key. A repository that does not exist is empty.
    pub(crate) fn open(&self, location: &wire::BackupLocation) -> Result<Repository, Error> {
        let settings = self.settings.get();
        let name = location.repository.as_ref().unwrap_or(&settings.repository);
        let target = match name.strip_prefix("s3://") {
            Some(place) => Target::bucket(place, &settings, &self.net, self.runtime.clone())?,
            None if name.starts_with('/') => Target::Folder(PathBuf::from(name)),
            None if name.is_empty() => return Err(Error::NotConfigured),
            None => {
                return Err(Error::Invalid(format!("'{name}' is neither an absolute path nor an s3:// URL")));
            }
        };
        let Some(time_ms) = location.as_of_ms else { return self.open_target(name, target, location) };
        let no_versions =
            || Error::Invalid("only a repository in S3 can be read as of an earlier time".to_owned());
        let target = target.into_past(time_ms).ok_or_else(no_versions)?;
        self.open_target(&format!("{name} as of {}", crate::run::describe_time(time_ms)), target, location)
    }

    /// Reads the key of a repository.
    pub(crate) fn key(&self, location: &wire::BackupLocation) -> Result<Key, Error> {
        let settings = self.settings.get();
        match &location.key_file {
            Some(file) => Key::read(Path::new(file)),
            None if location.no_encryption || !settings.encrypt => Ok(Key::default()),
            None if settings.key_file.as_os_str().is_empty() => {
                Key::parse(&settings.key.0).ok_or(Error::NoKey)
            }
            None => Key::read(&settings.key_file),
        }
    }

    /// Opens the repository in `target` with the key of `location`.
    pub(crate) fn open_target(
        &self,
        name: &str,
        target: Target,
        location: &wire::BackupLocation,
    ) -> Result<Repository, Error> {
        let settings = self.settings.get();
        let key = self.key(location)?;
        let name = name.trim_end_matches('/').to_owned();
        let cancelled = Arc::clone(&self.cancelled);
        let lock = Mutex::default();
        let written_bytes = AtomicU64::new(0);
        let readers = crate::run::threads();
        let clock = self.clock.clone();
        let is_configured = name == settings.repository.trim_end_matches('/');
        let lock_period_ms = if is_configured { settings.object_lock.millis() } else { 0 };
        let repository = Repository {
            name,
            is_configured,
            readers,
            target,
            key,
            lock_period_ms,
            cancelled,
            clock,
            lock,
            written_bytes,
        };
        repository.check_key()?;
        Ok(repository)
    }
}

impl Repository {
    /// Writes, reads and deletes an object that no backup or prune looks at.
    pub(crate) fn test_access(&self) -> Result<(), Error> {
        let object = format!("tests/{}", hex::encode(crate::run::random::<8>()?));
        let failed = |error: std::io::Error| Error::Access {
            repository: self.name.clone(),
            object: "a test object".to_owned(),
            reason: error.to_string(),
        };
        self.target.put(&object, b"test".to_vec()).map_err(failed)?;
        self.target.get(&object).map_err(failed)?;
        self.target.delete(&object).map_err(failed)
    }

    pub(crate) fn check_key(&self) -> Result<(), Error> {
        let mut mismatch = None;
        for kind in [BACKUPS, INDEX] {
            for listed in self.list(kind)?.iter().take(KEY_TRIALS) {
                let object = format!("{kind}/{}", listed.name);
                let sealed = match self.get(&object) {
                    Err(Error::Missing(_)) => continue,
                    sealed => sealed?,
                };
                if self.key.open(&sealed, self.object_max_bytes()).is_ok_and(|plain| !plain.is_empty()) {
                    return Ok(());
                }
                mismatch = mismatch.or(self.key.mismatch(&sealed));
            }
        }
        mismatch.map_or(Ok(()), |reason| Err(Error::WrongKey { repository: self.name.clone(), reason }))
    }

    fn object_max_bytes(&self) -> usize {
        match self.target {
            Target::Image(_) => crate::image::file::OBJECT_MAX_BYTES,
            _ => crate::key::OBJECT_MAX_BYTES,
        }
    }

    pub(crate) fn is_encrypted(&self) -> bool {
        self.key.encrypts()
    }

    /// The best estimate of the time, in ms since 1970. A prune must not rely on it.
    pub(crate) fn now_ms(&self) -> u64 {
        self.clock.as_deref().map_or_else(now_ms, Clock::estimated_ms)
    }

    pub(crate) fn written_bytes(&self) -> u64 {
        self.written_bytes.load(Ordering::Relaxed)
    }

    /// Counts what other nodes have written for this job.
    pub(crate) fn add_written_bytes(&self, bytes: u64) {
        self.written_bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    pub(crate) fn failure(&self, object: &str, error: &io::Error) -> Error {
        let repository = self.name.clone();
        match error.kind() {
            ErrorKind::StorageFull | ErrorKind::QuotaExceeded => Error::Full(repository),
            _ => Error::Access { repository, object: object.to_owned(), reason: error.to_string() },
        }
    }

    /// Attributes a failed write to the repository's folder, if that could not be created.
    pub(crate) fn blame_folder(&self, error: Error) -> Error {
        match (&self.target, error) {
            (Target::Folder(root), Error::Access { reason, .. }) if !root.exists() => {
                let text = format!(
                    "cannot create the folder of the repository: {reason}; create it for the server's user"
                );
                Error::File { path: root.clone(), source: io::Error::other(text) }
            }
            (_, error) => error,
        }
    }

    /// Renews the lock if that is due. Fails if the job must stop.
    pub(crate) fn tick(&self) -> Result<(), Error> {
        if self.cancelled.load(Ordering::Relaxed) {
            return Err(Error::Cancelled);
        }
        let mut lock = self.lock.lock();
        let Some((object, renewal)) = lock.as_mut() else { return Ok(()) };
        let now = Renewal::now();
        let lease = lease(object);
        let is_due = (lease.renewal_ms..lease.given_up_ms).contains(&renewal.age_ms());
        if is_due {
            self.require_lock(object)?;
            self.target.put(object, Vec::new()).map_err(|error| self.failure(object, &error))?;
        }
        // The renewal itself may have stalled.
        if renewal.age_ms() >= lease.given_up_ms {
            return Err(Error::LockExpired);
        }
        if is_due {
            *renewal = now;
        }
        Ok(())
    }

    /// Fails if this job has taken a lock, and another has deleted it as stale.
    pub(crate) fn confirm_lock(&self) -> Result<(), Error> {
        self.lock.lock().as_ref().map_or(Ok(()), |(object, _)| self.require_lock(object))
    }

    /// The lock object of this job, if it has taken one.
    pub(crate) fn held_lock(&self) -> Option<String> {
        self.lock.lock().as_ref().map(|(object, _)| object.clone())
    }

    /// Fails unless a lock object exists.
    pub(crate) fn require_lock(&self, object: &str) -> Result<(), Error> {
        self.target.get(object).map(drop).map_err(|error| match error.kind() {
            ErrorKind::NotFound => Error::LockExpired,
            _ => self.failure(object, &error),
        })
    }

    /// Takes the lock. The locks of `owner` that this process does not hold are left from a failure.
    pub(crate) fn lock(self: &Arc<Self>, owner: &str, is_exclusive: bool) -> Result<Lock, Error> {
        let name = format!(
            "{owner}-{}{}",
            hex::encode(random::<4>()?),
            if is_exclusive { EXCLUSIVE } else { ".shared" }
        );
        let own = format!("{LOCKS}/{name}");
        HELD.lock().insert(own.clone());
        *self.lock.lock() = Some((own.clone(), Renewal::now()));
        let lock = Lock(Arc::clone(self));
        self.put(&own, Vec::new()).map_err(|error| self.blame_folder(error))?;
        let all = self.list(LOCKS)?;
        let now_ms = all.iter().find(|one| one.name == name).ok_or(Error::Missing(own))?.modified_ms;
        let is_lock =
            |name: &str| [PRUNED, RESTORED, PINNED, RETAINED].iter().all(|end| !name.ends_with(end));
        for other in all.iter().filter(|other| other.name != name && is_lock(&other.name)) {
            let object = format!("{LOCKS}/{}", other.name);
            // A lock from the future would otherwise stay until its time has come.
            let is_stale = now_ms.abs_diff(other.modified_ms) > lease(&object).stale_ms;
            if (is_stale || other.name.starts_with(owner)) && !HELD.lock().contains(&object) {
                self.delete(&object)?;
            } else if is_exclusive || other.name.ends_with(EXCLUSIVE) {
                return Err(Error::Locked(object));
            }
        }
        Ok(lock)
    }

    pub(crate) fn get(&self, object: &str) -> Result<bytes::Bytes, Error> {
        self.tick()?;
        self.target.get(object).map_err(|error| match error.kind() {
            ErrorKind::NotFound => Error::Missing(object.to_owned()),
            _ => self.failure(object, &error),
        })
    }

    /// Writes an object as it is.
    pub(crate) fn put(&self, object: &str, bytes: Vec<u8>) -> Result<(), Error> {
        self.tick()?;
        let len = bytes.len() as u64;
        let written = match crate::object_lock::until_ms(self, object) {
            Some(until_ms) => {
                self.target.ask_bucket(async |bucket| bucket.put_locked(object, bytes.into(), until_ms).await)
            }
            None => self.target.put(object, bytes),
        };
        written.map_err(|error| self.failure(object, &error))?;
        self.written_bytes.fetch_add(len, Ordering::Relaxed);
        metrics::counter!("estafette_backup_written_bytes_total").increment(len);
        Ok(())
    }

    pub(crate) fn delete(&self, object: &str) -> Result<(), Error> {
        self.tick()?;
        self.target.delete(object).map_err(|error| self.failure(object, &error))
    }

    fn list_all(&self, kind: &str) -> Result<Vec<Listed>, Error> {
        self.tick()?;
        self.target.list(kind).map_err(|error| self.failure(kind, &error))
    }

    pub(crate) fn list(&self, kind: &str) -> Result<Vec<Listed>, Error> {
        Ok(self.list_all(kind)?.into_iter().filter(|one| !one.name.ends_with(UNFINISHED)).collect())
    }

    /// Names the objects of a kind that `--as-of` hides. An intruder may have written them.
    pub(crate) fn written_later(&self, kind: &str) -> Result<Vec<String>, Error> {
        self.target.written_later(kind).map_err(|error| self.failure(kind, &error))
    }

    /// Lists the objects that are named after packs, with their sizes.
    pub(crate) fn list_packs(&self, kind: &str) -> Result<BTreeMap<PackId, u64>, Error> {
        let parse = |one: Listed| Some((hex::decode(one.name).ok()?.try_into().ok()?, one.bytes));
        Ok(self.list(kind)?.into_iter().filter_map(parse).collect())
    }

    pub(crate) fn stamp(&self) -> Result<Stamp, Error> {
        let mut stamp = Stamp::new();
        for kind in [BACKUPS, CHECKS, DAMAGED, LOCKS] {
            let listed =
                self.list(kind)?.into_iter().filter(|one| kind != LOCKS || one.name.ends_with(PRUNED));
            stamp.extend(listed.map(|one| (format!("{kind}/{}", one.name), one.modified_ms)));
        }
        Ok(stamp)
    }

    /// Changes the [`Stamp`] before packs are deleted. This needs the exclusive lock.
    pub(crate) fn announce_prune(&self) -> Result<(), Error> {
        let mut earlier = self.list(LOCKS)?.into_iter().filter(|one| one.name.ends_with(PRUNED));
        self.put(&(object(LOCKS, &random()?) + PRUNED), Vec::new())?;
        earlier.try_for_each(|one| self.delete(&format!("{LOCKS}/{}", one.name)))
    }

    /// Deletes the remains of interrupted writes. This needs the exclusive lock.
    pub(crate) fn delete_unfinished(&self) -> Result<(), Error> {
        for kind in [PACKS, INDEX, BACKUPS, CHECKS] {
            for listed in self.list_all(kind)?.iter().filter(|one| one.name.ends_with(UNFINISHED)) {
                self.delete(&format!("{kind}/{}", listed.name))?;
            }
        }
        Ok(())
    }

    /// Compresses, encrypts and writes an object.
    pub(crate) fn write(&self, object: &str, plain: &[u8]) -> Result<(), Error> {
        crate::key::check_size(plain, self.object_max_bytes())
            .map_err(|error| self.failure(object, &error))?;
        self.put(object, self.key.seal(plain).map_err(|error| self.failure(object, &error))?)
    }

    fn read(&self, object: &str) -> Result<Vec<u8>, Error> {
        let plain = self.key.open(&self.get(object)?, self.object_max_bytes());
        let plain = plain.map_err(|error| Error::corrupt(object, error))?;
        format::check_version(object, &plain)?;
        Ok(plain)
    }

    /// Reads an object that states its own name, so that objects cannot be swapped.
    pub(crate) fn decode<T: Record>(&self, object: &str, is_it: impl Fn(&T) -> bool) -> Result<T, Error> {
        let value = format::decode(&self.read(object)?).filter(is_it);
        value.ok_or_else(|| Error::corrupt(object, "unexpected content"))
    }

    pub(crate) fn pack(&self, pack: &PackId) -> Result<Items, Error> {
        let object = object(PACKS, pack);
        format::items(&self.read(&object)?.into())
            .ok_or_else(|| Error::corrupt(&object, "unexpected content"))
    }

    pub(crate) fn index(&self, pack: &PackId) -> Result<Entries, Error> {
        let is_it = |AsBytes((id, _)): &AsBytes<(PackId, Entries)>| id == pack;
        self.decode(&object(INDEX, pack), is_it).map(|AsBytes((_, entries))| entries)
    }

    pub(crate) fn write_index(&self, pack: &PackId, entries: &Entries) -> Result<(), Error> {
        self.write(&object(INDEX, pack), &format::encode(VERSION, &AsBytes((*pack, entries.clone()))))
    }

    /// Lists the backups, [newest](crate::order) first. A check without its manifest shows a lost backup.
    pub(crate) fn backups(&self) -> Result<Vec<Found>, Error> {
        let listed = self.list(CHECKS)?.into_iter().chain(self.list(BACKUPS)?);
        let names: BTreeMap<String, u64> = listed.map(|one| (one.name, one.modified_ms)).collect();
        let found = names.into_iter().map(|(id, modified_ms)| self.backup(id, modified_ms));
        let mut found = found.collect::<Result<Vec<_>, _>>()?;
        // A pass may have replaced its backup since the listing.
        found.retain(|one| !(one.summary.continuous && matches!(one.manifest, Err(Error::Missing(_)))));
        let restores_ms =
            if order::needs_restores(&found) { crate::margins::times_ms(self)? } else { Vec::new() };
        Ok(order::sort(found, &restores_ms))
    }

    fn backup(&self, id: String, modified_ms: u64) -> Result<Found, Error> {
        let manifest = match self.decode(&format!("{BACKUPS}/{id}"), |found: &Manifest| found.id == id) {
            Err(error) if !error.is_damage() => return Err(error),
            manifest => manifest,
        };
        let check = match self.decode(&format!("{CHECKS}/{id}"), |found: &Check| found.id == id) {
            Err(error) if !error.is_damage() => return Err(error),
            check => check.ok(),
        };
        Ok(Found::new(id, manifest, check, modified_ms, self.now_ms()))
    }

    /// Reads the manifest of a backup. The default is the newest that is not continuous, if there is one,
    /// because a continuous backup soon repeats the mistake that a restore should undo.
    pub(crate) fn manifest(&self, id: Option<&str>) -> Result<Manifest, Error> {
        let mut all = self.backups()?;
        all.sort_by_key(|one| id.is_none() && one.summary.continuous);
        let id = id.filter(|id| *id != LATEST);
        let found = all.into_iter().find(|one| id.is_none_or(|id| id == one.summary.id));
        let unknown = || match id {
            Some(id) => Error::NotFound(format!("the repository has no backup '{id}'")),
            None => Error::NotFound("the repository has no backup".to_owned()),
        };
        found.ok_or_else(unknown)?.manifest
    }

    pub(crate) fn describe(&self) -> Result<wire::BackupList, Error> {
        let (continuous, items) =
            self.backups()?.into_iter().map(|found| found.summary).partition(|one| one.continuous);
        Ok(wire::BackupList {
            repository: Some(self.name.clone()),
            encrypted: self.is_encrypted(),
            items,
            continuous,
            drill: crate::drill::last(self)?,
            ..wire::BackupList::default()
        })
    }
}
