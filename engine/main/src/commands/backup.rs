//! The parts of `estafette backup` that work without a server.

use super::{CommandError, block_on};
use crate::config::Config;
use crate::node::StartError;
use crate::reload::read_file;
use estafette_backup::{Offline, Rebuild};
use estafette_cli::{BackupOutcome, CliError, OfflineRequest, ownership};
use estafette_directory::{DataKey, Directory, FORMAT_V0_2};
use std::path::{Path, PathBuf};

pub(super) fn failed(error: estafette_backup::Error) -> CliError {
    CliError::Refused { code: error.code().to_owned(), message: error.to_string() }
}

pub(super) fn open(config: &Config) -> Result<Offline, CliError> {
    let net = estafette_egress::Net::new(&config.dns, &config.egress);
    Offline::new(config.backup.clone(), net.map_err(|error| CliError::argument("--config", error))?)
        .map_err(failed)
}

/// Checks that the settings which the new node will have lead to the cold packs of a restored directory.
fn find_cold_packs(file: Option<&Path>, directory: &Directory, key: &DataKey) -> Result<(), CommandError> {
    let Some(record) = directory.cold_tier() else { return Ok(()) };
    let mut values = Config::catalogue().stored(directory, key);
    values.extend(read_file(file)?);
    // Other sections may be incomplete on this node, such as a repository without its key file.
    values
        .retain(|name, _| ["cold_tier.", "dns.", "egress."].iter().any(|section| name.starts_with(section)));
    let config = Config::from_values(&values)?;
    let net = estafette_egress::Net::new(&config.dns, &config.egress).map_err(StartError::from)?;
    block_on(async {
        let found = estafette_cold_tier::find_packs(&config.cold_tier, &net, record).await;
        Ok(found.map_err(StartError::from)?)
    })
}

pub(super) fn offline(
    data: &Path,
    config: Option<PathBuf>,
    request: OfflineRequest,
) -> Result<BackupOutcome, CliError> {
    let path = config.as_deref();
    let config = path.map_or_else(|| Ok(Config::default()), Config::read);
    let config = config.map_err(|error| CliError::argument("--config", error))?;
    let offline = open(&config)?;
    Ok(BackupOutcome::Job(Box::new(match request {
        OfflineRequest::Key(file) => {
            estafette_backup::generate_key(&file).map_err(failed)?;
            ownership::hand_over_around(&file)?;
            return Ok(BackupOutcome::Key(file));
        }
        OfflineRequest::List(location) => {
            return offline.list(&location).map(Box::new).map(BackupOutcome::List).map_err(failed);
        }
        OfflineRequest::Verify(request) => offline.verify(&request),
        OfflineRequest::RestoreAll { location, backup, new_uid_validity, allow_missing, nodes } => {
            if nodes.is_some() && (1..FORMAT_V0_2).contains(&config.cluster.max_format) {
                return Err(CliError::argument("--nodes", "this needs a higher cluster.max_format"));
            }
            let storage =
                config.storage.database(data, estafette_reactor::Descriptors::of_system().store_files);
            let data = data.to_owned();
            let sealing = config.secrets;
            let options = Rebuild { data, backup, new_uid_validity, allow_missing, nodes, storage, sealing };
            let job = offline.rebuild(&location, &options, &|directory, key| {
                find_cold_packs(path, directory, key).map_err(|error| error.to_string())
            });
            ownership::hand_over(&options.data)?;
            job
        }
    })))
}
