//! The parts of `estafette backup` that work without a server.

use crate::config::Config;
use estafette_backup::{Offline, Rebuild};
use estafette_cli::{BackupOutcome, CliError, OfflineRequest, ownership};
use std::path::{Path, PathBuf};

pub(super) fn failed(error: estafette_backup::Error) -> CliError {
    CliError::Refused { code: error.code().to_owned(), message: error.to_string() }
}

pub(super) fn open(config: &Config) -> Result<Offline, CliError> {
    let net = estafette_egress::Net::new(&config.dns, &config.egress);
    Offline::new(config.backup.clone(), net.map_err(|error| CliError::argument("--config", error))?)
        .map_err(failed)
}

pub(super) fn offline(
    data: &Path,
    config: Option<PathBuf>,
    request: OfflineRequest,
) -> Result<BackupOutcome, CliError> {
    let config = config.as_deref().map_or_else(|| Ok(Config::default()), Config::read);
    let config = config.map_err(|error| CliError::argument("--config", error))?;
    let offline = open(&config)?;
    Ok(BackupOutcome::Job(Box::new(match request {
        OfflineRequest::Key(file) => {
            estafette_backup::generate_key(&file).map_err(failed)?;
            ownership::hand_over_around(&file)?;
            return Ok(BackupOutcome::Key(file));
        }
        OfflineRequest::List(location) => {
            return offline.list(&location).map(BackupOutcome::List).map_err(failed);
        }
        OfflineRequest::Verify(request) => offline.verify(&request),
        OfflineRequest::RestoreAll { location, backup, new_uid_validity, allow_missing } => {
            let storage =
                config.storage.database(data, estafette_reactor::Descriptors::of_system().store_files);
            let data = data.to_owned();
            let sealing = config.secrets;
            let options = Rebuild { data, backup, new_uid_validity, allow_missing, storage, sealing };
            let job = offline.rebuild(&location, &options);
            ownership::hand_over(&options.data)?;
            job
        }
    })))
}
