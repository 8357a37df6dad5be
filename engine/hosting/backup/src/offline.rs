//! The commands that work without a server. They write only the record and the pin of a restore to the
//! repository.

use crate::cluster_restore::Access;
use crate::format::{LogPosition, Manifest};
use crate::rebuild::{FindColdPacks, Sources};
use crate::refill::verify_shards;
use crate::repository::{Environment, LATEST};
use crate::run::{Progress, Run, require_format};
use crate::verify::{Depth, verify};
use crate::{Error, Rebuild, Refill, Settings};
use estafette_api_types as wire;
use estafette_directory::DataKey;
use estafette_egress::Net;
use estafette_mailbox::backup::Reopening;
use estafette_raft::GroupId;
use estafette_types::{AccountId, ShardId};
use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;
use std::sync::Arc;
use tokio::runtime::Runtime;

/// What a recovery compares with the survivors.
#[derive(Debug)]
pub struct FoundBackup {
    /// The ID of the backup.
    pub id: String,
    /// The time of its oldest shard, in ms since 1970.
    pub time_ms: u64,
    /// The ID of its cluster; `None` if a standalone node or version 0.1.0 has taken it.
    pub cluster: Option<[u8; 16]>,
    /// The term and the applied index of each Raft group.
    pub positions: BTreeMap<GroupId, LogPosition>,
}

/// Access to repositories from a process that is not a server. Its methods block, and must not be
/// called inside a tokio runtime.
pub struct Offline {
    environment: Environment,
    _runtime: Runtime,
}

impl Offline {
    /// Prepares the access.
    ///
    /// # Errors
    /// [`Error::Invalid`] if no thread can be started.
    pub fn new(settings: Settings, net: Net) -> Result<Offline, Error> {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build();
        let runtime = runtime.map_err(|error| Error::Invalid(format!("cannot start a thread: {error}")))?;
        let environment = Environment {
            settings: settings.into(),
            net,
            runtime: runtime.handle().clone(),
            cancelled: Arc::default(),
            clock: None,
        };
        Ok(Offline { environment, _runtime: runtime })
    }

    /// Lists the backups of a repository.
    ///
    /// # Errors
    /// If the repository cannot be read, or the key does not fit.
    pub fn list(&self, location: &wire::BackupLocation) -> Result<wire::BackupList, Error> {
        self.environment.open(location)?.describe()
    }

    /// Verifies a backup, with an index in the system's temporary folder.
    pub fn verify(&self, request: &wire::BackupVerify) -> wire::BackupJob {
        let depth = Depth { records: false, ..Depth::FULL };
        job(wire::BackupJobKind::Verify, |progress| {
            self.run(&request.location, &std::env::temp_dir(), progress, |run| {
                verify(run, request.backup.as_deref(), depth)
            })
        })
    }

    /// Restores into an empty data directory.
    pub fn rebuild(
        &self,
        location: &wire::BackupLocation,
        options: &Rebuild,
        find_cold_packs: FindColdPacks<'_>,
    ) -> wire::BackupJob {
        job(wire::BackupJobKind::Restore, |progress| {
            options.require_empty()?;
            options.sealing.check_file()?;
            let created = std::fs::DirBuilder::new().recursive(true).mode(0o700).create(&options.data);
            created.map_err(Error::file(&options.data))?;
            self.run(location, &options.data, progress, |run| {
                let access = Access::of(&self.environment.settings.get(), location, &run.repository)?;
                options.run(run, &Sources { access, find_cold_packs })
            })
        })
    }

    /// Finds a backup for the recovery of the cluster that has this key, by default the newest.
    ///
    /// # Errors
    /// If the backup cannot be read, or belongs to another cluster.
    pub fn find(
        &self,
        location: &wire::BackupLocation,
        backup: Option<&str>,
        key: &DataKey,
    ) -> Result<FoundBackup, Error> {
        let manifest = self.environment.open(location)?.manifest(backup.or(Some(LATEST)))?;
        require_format(&manifest)?;
        let time_ms = manifest.oldest_ms();
        let Manifest { id, cluster, positions, data_key, .. } = manifest;
        match data_key.id() == key.id() {
            true => Ok(FoundBackup { id, time_ms, cluster, positions }),
            false => Err(Error::Invalid(format!("the backup {id} belongs to another cluster"))),
        }
    }

    /// Checks that a backup can supply `shards` completely, with a temporary index in `data`.
    ///
    /// # Errors
    /// [`Error::Problems`] if these shards or the directory are damaged; others if the repository fails.
    pub fn verify_shards(
        &self,
        location: &wire::BackupLocation,
        backup: &str,
        data: &Path,
        shards: &[ShardId],
    ) -> Result<(), Error> {
        let verify =
            |run: &mut Run| run.select(Some(backup)).and_then(|found| verify_shards(run, &found, shards));
        match self.run(location, data, &Progress::default(), verify) {
            Err(error) if error.is_damage() => Err(Error::Problems(format!(
                "the backup cannot replace an older replica, and nothing was changed: {error}; \
                 choose another --backup, or use --no-backup"
            ))),
            result => result,
        }
    }

    /// Writes lost shards from a backup. Returns the accounts that it has supplied, and any damage.
    ///
    /// # Errors
    /// If the repository, the backup's directory or the store fails.
    pub fn refill(
        &self,
        location: &wire::BackupLocation,
        backup: &str,
        data: &Path,
        wanted: &Refill<'_>,
    ) -> Result<(BTreeSet<AccountId>, wire::BackupResult), Error> {
        let progress = Progress::default();
        let mut filled = BTreeSet::new();
        self.run(location, data, &progress, |run| wanted.run(run, backup).map(|accounts| filled = accounts))?;
        Ok((filled, progress.lock().clone()))
    }

    /// Records a recovery whose oldest state has the time `since_ms`, in ms since 1970, and returns its
    /// [`Reopening::skipped_ms`]. A record that cannot be written is reported in `result`.
    ///
    /// # Errors
    /// If the repository cannot be read.
    pub fn reserve_margin(
        &self,
        location: &wire::BackupLocation,
        data: &Path,
        since_ms: u64,
        result: &mut wire::BackupResult,
    ) -> Result<u64, Error> {
        let progress = Progress::new(result.clone().into());
        let mut how = Reopening::new(since_ms, estafette_storage::now_ms(), false);
        self.run(location, data, &progress, |run| {
            crate::margins::reserve(run, how, how.now_ms).map(|wider| how = wider)
        })?;
        result.clone_from(&progress.lock());
        Ok(how.skipped_ms)
    }

    fn run(
        &self,
        location: &wire::BackupLocation,
        scratch: &Path,
        progress: &Progress,
        work: impl FnOnce(&mut Run) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let repository = self.environment.open(location)?;
        let cache =
            tempfile::TempDir::with_prefix_in("backup-cache-", scratch).map_err(Error::file(scratch))?;
        Run::with(repository, cache.path(), progress, work)
    }
}

fn job(kind: wire::BackupJobKind, work: impl FnOnce(&Progress) -> Result<(), Error>) -> wire::BackupJob {
    let mut job = crate::service::new_job(String::new(), kind);
    let progress = Progress::default();
    crate::service::end_job(&mut job, &work(&progress));
    job.result = progress.lock().clone();
    job
}
