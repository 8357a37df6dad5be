//! Encrypts the objects of a repository with its first key, so that the others can be given up (decision 161).
//!
//! Each object is replaced under its own name, and either version can be read meanwhile. An interrupted job is
//! simply repeated.

use crate::drill::DRILLS;
use crate::erasure::ERASURES;
use crate::repository::{BACKUPS, CHECKS, INDEX, PACKS, Repository};
use crate::run::{Run, parallel};
use crate::source::{CALL_TIMEOUT, Response, from_response, to_response};
use crate::{Backups, Error, pin};
use estafette_api_types as wire;
use estafette_node::{Channel, PeerCall};
use std::sync::Arc;

/// The encrypted kinds. The manifests come first, because they hold the data key.
const KINDS: [&str; 6] = [BACKUPS, CHECKS, ERASURES, DRILLS, INDEX, PACKS];

/// Asks a node for the fingerprint of the key with which it would encrypt; `None` if it has no repository.
const FINGERPRINT: PeerCall<(), Response<Option<u64>>> =
    PeerCall::new("backup-key", Channel::Bulk, CALL_TIMEOUT);

pub(crate) fn serve(backups: &Arc<Backups>) {
    backups.live.mail.peers().serve_blocking(FINGERPRINT, backups, |backups, ()| {
        let key = backups.is_configured().then(|| backups.environment.key(&wire::BackupLocation::default()));
        to_response(key.transpose().map(|key| key.map(|key| key.fingerprint())))
    });
}

pub(crate) fn rekey(backups: &Backups, run: &Run) -> Result<(), Error> {
    let repository = &run.repository;
    if !repository.is_encrypted() {
        return Err(Error::Invalid("the repository is not encrypted; start a new one that is".to_owned()));
    }
    if repository.is_configured {
        require_same_key(backups, repository)?;
        // The continuous backup reads the key again.
        drop(backups.pause());
    }
    let _lock = repository.lock(&run.owner, false)?;
    if let Some((object, _)) = pin::list(repository)?.first() {
        return Err(Error::Invalid(format!("the key cannot be changed, because {}", pin::explain(object))));
    }
    for kind in KINDS {
        let objects =
            Vec::from_iter(repository.list(kind)?.into_iter().map(|one| format!("{kind}/{}", one.name)));
        for objects in objects.chunks(repository.readers) {
            for (object, result) in
                objects.iter().zip(parallel(objects, |object| rewrite(repository, object)))
            {
                match result {
                    Ok(is_rewritten) => run.progress.lock().rekeyed += u64::from(is_rewritten),
                    // A pass has replaced its backup since the listing.
                    Err(Error::Missing(_)) => {}
                    Err(error) if error.is_damage() => run.problem(object, error),
                    Err(error) => return Err(error),
                }
            }
        }
    }
    run.conclude("some objects are damaged, or need a key that was not given; keep the old keys")
}

/// A node that still encrypts with an old key would undo the work, and could not read its result.
fn require_same_key(backups: &Backups, repository: &Repository) -> Result<(), Error> {
    let peers = backups.live.mail.peers();
    for node in peers.members() {
        let theirs = from_response(node, backups.live.wait(peers.call(FINGERPRINT, node, &()))?)?;
        if theirs.is_some_and(|fingerprint| fingerprint != repository.key.fingerprint()) {
            return Err(Error::Invalid(format!(
                "node {node} has another first key; give all nodes the same keys"
            )));
        }
    }
    Ok(())
}

/// Returns whether the object had another key.
fn rewrite(repository: &Repository, object: &str) -> Result<bool, Error> {
    let rekeyed =
        repository.key.rekey(&repository.get(object)?).map_err(|error| Error::corrupt(object, error))?;
    rekeyed.map_or(Ok(false), |sealed| repository.put(object, sealed).map(|()| true))
}
