//! Keeps a backup from being pruned while a new cluster is restored from it (decision 160).
//!
//! A *pin* is the empty object `locks/ROOT-RANDOM.pinned`, whose name has the root of the backup's table of
//! contents. It therefore also keeps the data of a continuous backup that a running cluster replaces. It is
//! among the locks for the same reasons as the [record of a restore](crate::margins). It never expires.

use crate::Error;
use crate::format::{Id, Manifest};
use crate::repository::{LOCKS, PINNED, Repository};
use crate::run::{Run, random};

/// Pins a backup, and returns the object. A repository that refuses it does not prevent the restore.
pub(crate) fn add(run: &Run, manifest: &Manifest) -> Option<String> {
    let write = || {
        let object =
            format!("{LOCKS}/{}-{}{PINNED}", hex::encode(manifest.parts), hex::encode(random::<4>()?));
        run.repository.put(&object, Vec::new()).map(|()| object)
    };
    let advice = "make sure that nothing deletes it until the restore has ended";
    write().inspect_err(|error| run.left_out("the backup is not pinned", format!("{error}; {advice}"))).ok()
}

/// A pin that stays only keeps its backup, which each prune reports.
pub(crate) fn remove(repository: &Repository, object: &str) {
    if let Err(error) = repository.delete(object) {
        tracing::warn!(%error, object, "cannot remove the pin of a restore; delete it from the repository");
    }
}

/// Lists the pins, each with the root that it keeps.
pub(crate) fn list(repository: &Repository) -> Result<Vec<(String, Id)>, Error> {
    let root_of = |name: &str| {
        let (root, _) = name.strip_suffix(PINNED)?.split_once('-')?;
        hex::decode(root).ok()?.try_into().ok()
    };
    let listed = repository.list(LOCKS)?.into_iter();
    Ok(listed.filter_map(|one| Some((format!("{LOCKS}/{}", one.name), root_of(&one.name)?))).collect())
}

/// Says why something must wait.
pub(crate) fn explain(object: &str) -> String {
    format!(
        "a new cluster is being restored from the repository; if that was given up, delete {object} from it"
    )
}
