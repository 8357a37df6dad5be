//! The commands that work without a server. None of them writes to the repository.

use crate::repository::Environment;
use crate::run::{Progress, Run};
use crate::verify::{Depth, verify};
use crate::{Error, Rebuild, Settings};
use estafette_api_types as wire;
use estafette_egress::Net;
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;
use tokio::runtime::Runtime;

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
        let environment =
            Environment { settings, net, runtime: runtime.handle().clone(), cancelled: Default::default() };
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

    /// Restores everything into an empty data directory.
    pub fn rebuild(&self, location: &wire::BackupLocation, options: &Rebuild) -> wire::BackupJob {
        job(wire::BackupJobKind::Restore, |progress| {
            options.require_empty()?;
            let created = std::fs::DirBuilder::new().recursive(true).mode(0o700).create(&options.data);
            created.map_err(Error::file(&options.data))?;
            self.run(location, &options.data, progress, |run| options.run(run, &self.environment.runtime))
        })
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
    let (mut job, progress) = (crate::service::new_job(String::new(), kind), Progress::default());
    crate::service::end_job(&mut job, &work(&progress));
    job.result = progress.lock().clone();
    job
}
