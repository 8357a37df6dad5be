//! A repository: its objects, its list of backups and its locks.
//!
//! A lock is an empty object, so that a full repository can still be pruned. A job writes its lock
//! and then lists the others, so of two conflicting jobs at least one sees the other. Backups and
//! verifications share the lock, and a prune excludes them. A job that fails to renew its lock stops
//! long before others consider it stale.

use crate::format::{self, Check, Entries, Items, Manifest, PackId, VERSION};
use crate::key::Key;
use crate::s3::Bucket;
use crate::target::{Listed, Target, UNFINISHED};
use crate::{Error, Settings};
use estafette_api_types as wire;
use estafette_egress::Net;
use estafette_record::{AsBytes, Record};
use estafette_storage::now_ms;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use tokio::runtime::Handle;

pub(crate) const PACKS: &str = "packs";
pub(crate) const INDEX: &str = "index";
pub(crate) const BACKUPS: &str = "backups";
pub(crate) const CHECKS: &str = "checks";
/// Empty objects that name corrupt packs, whose items the next backup stores again.
pub(crate) const DAMAGED: &str = "damaged";
const LOCKS: &str = "locks";
const EXCLUSIVE: &str = ".exclusive";

const LOCK_RENEWAL_MS: u64 = 60_000;
const LOCK_GIVEN_UP_MS: u64 = 15 * 60_000;
const LOCK_STALE_MS: u64 = 30 * 60_000;
/// The number of objects on which the key is tried. One corrupt object can look like a wrong key.
const KEY_TRIALS: usize = 3;

/// All that is needed to open a repository.
#[derive(Clone)]
pub(crate) struct Environment {
    pub(crate) settings: Settings,
    pub(crate) net: Net,
    pub(crate) runtime: Handle,
    pub(crate) cancelled: Arc<AtomicBool>,
}

pub(crate) struct Repository {
    /// The path or URL.
    pub(crate) name: String,
    /// The number of packs that are decoded at once.
    pub(crate) readers: usize,
    target: Target,
    key: Key,
    cancelled: Arc<AtomicBool>,
    /// The lock object, and the time at which its last write began.
    lock: Mutex<Option<(String, u64)>>,
    written_bytes: AtomicU64,
}

/// A backup in the list. The manifest is absent if it cannot be read.
pub(crate) struct Found {
    pub(crate) summary: wire::Backup,
    pub(crate) manifest: Result<Manifest, Error>,
}

/// Releases a lock when it is dropped.
pub(crate) struct Lock(Arc<Repository>);

impl Drop for Lock {
    fn drop(&mut self) {
        let held = self.0.lock.lock().take();
        if let Some(Err(error)) = held.map(|(object, _)| self.0.target.delete(&object)) {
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
        let name = location.repository.as_ref().unwrap_or(&self.settings.repository);
        let target = match name.strip_prefix("s3://") {
            Some(place) => {
                Target::Bucket(Box::new(Bucket::new(place, &self.settings, &self.net, self.runtime.clone())?))
            }
            None if name.starts_with('/') => Target::Folder(PathBuf::from(name)),
            None if name.is_empty() => return Err(Error::NotConfigured),
            None => {
                return Err(Error::Invalid(format!("'{name}' is neither an absolute path nor an s3:// URL")));
            }
        };
        let key = match &location.key_file {
            Some(file) => Key::read(Path::new(file))?,
            None if location.no_encryption || !self.settings.encrypt => Key(None),
            None if self.settings.key_file.as_os_str().is_empty() => return Err(Error::NoKey),
            None => Key::read(&self.settings.key_file)?,
        };
        let (name, cancelled) = (name.trim_end_matches('/').to_owned(), Arc::clone(&self.cancelled));
        let (lock, written_bytes) = (Mutex::default(), AtomicU64::new(0));
        let readers = crate::run::threads();
        let repository = Repository { name, readers, target, key, cancelled, lock, written_bytes };
        repository.check_key()?;
        Ok(repository)
    }
}

impl Repository {
    fn check_key(&self) -> Result<(), Error> {
        let mut mismatch = None;
        for kind in [BACKUPS, INDEX] {
            for listed in self.list(kind)?.iter().take(KEY_TRIALS) {
                let object = format!("{kind}/{}", listed.name);
                let sealed = match self.get(&object) {
                    Err(Error::Missing(_)) => continue,
                    sealed => sealed?,
                };
                if self.key.open(&sealed).is_ok_and(|plain| !plain.is_empty()) {
                    return Ok(());
                }
                mismatch = mismatch.or(self.key.mismatch(&sealed));
            }
        }
        mismatch.map_or(Ok(()), |reason| Err(Error::WrongKey { repository: self.name.clone(), reason }))
    }

    pub(crate) fn is_encrypted(&self) -> bool {
        self.key.0.is_some()
    }

    pub(crate) fn written_bytes(&self) -> u64 {
        self.written_bytes.load(Ordering::Relaxed)
    }

    fn failure(&self, object: &str, error: &io::Error) -> Error {
        let repository = self.name.clone();
        match error.kind() {
            ErrorKind::StorageFull | ErrorKind::QuotaExceeded => Error::Full(repository),
            _ => Error::Access { repository, object: object.to_owned(), reason: error.to_string() },
        }
    }

    /// Renews the lock if that is due. Fails if the job must stop.
    pub(crate) fn tick(&self) -> Result<(), Error> {
        if self.cancelled.load(Ordering::Relaxed) {
            return Err(Error::Cancelled);
        }
        let mut lock = self.lock.lock();
        let Some((object, renewed_ms)) = lock.as_mut() else { return Ok(()) };
        let now = now_ms();
        match now.saturating_sub(*renewed_ms) {
            LOCK_GIVEN_UP_MS.. => return Err(Error::LockExpired),
            LOCK_RENEWAL_MS.. => {
                self.target.put(object, Vec::new()).map_err(|error| self.failure(object, &error))?;
                *renewed_ms = now;
            }
            _ => {}
        }
        Ok(())
    }

    /// Takes the lock. An owner runs one job at a time, so its other locks are left from a crash.
    pub(crate) fn lock(self: &Arc<Self>, owner: &str, is_exclusive: bool) -> Result<Lock, Error> {
        let name = format!("{owner}{}", if is_exclusive { EXCLUSIVE } else { ".shared" });
        let (own, began_ms) = (format!("{LOCKS}/{name}"), now_ms());
        self.put(&own, Vec::new())?;
        *self.lock.lock() = Some((own.clone(), began_ms));
        let (lock, all) = (Lock(Arc::clone(self)), self.list(LOCKS)?);
        let now_ms = all.iter().find(|one| one.name == name).ok_or(Error::Missing(own))?.modified_ms;
        for other in all.iter().filter(|other| other.name != name) {
            let object = format!("{LOCKS}/{}", other.name);
            if other.name.starts_with(owner) || now_ms.saturating_sub(other.modified_ms) > LOCK_STALE_MS {
                self.delete(&object)?;
            } else if is_exclusive || other.name.ends_with(EXCLUSIVE) {
                return Err(Error::Locked(object));
            }
        }
        Ok(lock)
    }

    fn get(&self, object: &str) -> Result<bytes::Bytes, Error> {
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
        self.target.put(object, bytes).map_err(|error| self.failure(object, &error))?;
        self.written_bytes.fetch_add(len, Ordering::Relaxed);
        metrics::counter!("estafette_backup_written_bytes_total").increment(len);
        Ok(())
    }

    pub(crate) fn delete(&self, object: &str) -> Result<(), Error> {
        self.tick()?;
        self.target.delete(object).map_err(|error| self.failure(object, &error))
    }

    fn list_all(&self, kind: &str) -> Result<Vec<Listed>, Error> {
        self.target.list(kind).map_err(|error| self.failure(kind, &error))
    }

    fn list(&self, kind: &str) -> Result<Vec<Listed>, Error> {
        Ok(self.list_all(kind)?.into_iter().filter(|one| !one.name.ends_with(UNFINISHED)).collect())
    }

    /// Lists the objects that are named after packs, with their sizes.
    pub(crate) fn list_packs(&self, kind: &str) -> Result<BTreeMap<PackId, u64>, Error> {
        let parse = |one: Listed| Some((hex::decode(one.name).ok()?.try_into().ok()?, one.bytes));
        Ok(self.list(kind)?.into_iter().filter_map(parse).collect())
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
        self.put(object, self.key.seal(plain).map_err(|error| self.failure(object, &error))?)
    }

    fn read(&self, object: &str) -> Result<Vec<u8>, Error> {
        let plain = self.key.open(&self.get(object)?).map_err(|error| Error::corrupt(object, error))?;
        format::check_version(object, &plain)?;
        Ok(plain)
    }

    /// Reads an object that states its own name, so that objects cannot be swapped.
    fn decode<T: Record>(&self, object: &str, is_it: impl Fn(&T) -> bool) -> Result<T, Error> {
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

    /// Lists the backups, newest first. A check without its manifest shows a lost backup.
    pub(crate) fn backups(&self) -> Result<Vec<Found>, Error> {
        let listed = self.list(CHECKS)?.into_iter().chain(self.list(BACKUPS)?);
        let names: BTreeMap<String, u64> = listed.map(|one| (one.name, one.modified_ms)).collect();
        let found = names.into_iter().map(|(id, modified_ms)| self.backup(id, modified_ms));
        let mut found = found.collect::<Result<Vec<_>, _>>()?;
        found.sort_by_key(|one| std::cmp::Reverse(one.summary.time_ms));
        Ok(found)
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
        };
        Ok(Found { summary, manifest })
    }

    /// Reads the manifest of a backup, or of the newest one.
    pub(crate) fn manifest(&self, id: Option<&str>) -> Result<Manifest, Error> {
        let found = self.backups()?.into_iter().find(|one| id.is_none_or(|id| id == one.summary.id));
        let unknown = || match id {
            Some(id) => Error::NotFound(format!("the repository has no backup '{id}'")),
            None => Error::NotFound("the repository has no backup".to_owned()),
        };
        found.ok_or_else(unknown)?.manifest
    }

    pub(crate) fn describe(&self) -> Result<wire::BackupList, Error> {
        Ok(wire::BackupList {
            repository: Some(self.name.clone()),
            encrypted: self.is_encrypted(),
            items: self.backups()?.into_iter().map(|found| found.summary).collect(),
            ..wire::BackupList::default()
        })
    }
}
