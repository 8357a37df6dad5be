//! Keeps the objects of the configured repository under S3 object lock (decision 161).
//!
//! An object is written with a lock for twice the period of the setting. When the oldest locks have one and a
//! half periods left, the home node extends those of all objects that still exist. It records their end in the
//! empty object `locks/TIME.retained`. A deleted object keeps its last lock as a hidden version.
//!
//! Invariant: the health check passes only on what was read back from the service.

use crate::condition::Trial;
use crate::erasure::ERASURES;
use crate::identity::IDENTITY;
use crate::legal_holds::LEGAL_HOLDS;
use crate::repository::{BACKUPS, INDEX, LOCKS, PACKS, RESTORED, RETAINED, Repository};
use crate::run::{SMALL_REQUESTS, describe_time, parallel, random};
use crate::target::unless;
use crate::{Backups, Error};
use estafette_api_types as wire;
use estafette_node::job::{Done, Job, JobResult, Jobs};
use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;

/// The kinds of objects that a restore needs.
const KINDS: [&str; 6] = [BACKUPS, PACKS, INDEX, ERASURES, LEGAL_HOLDS, IDENTITY];
const CHECK_INTERVAL_MAX: Duration = Duration::from_secs(600);
/// The least number of checks in one period.
const CHECKS_PER_PERIOD: u32 = 8;

/// The end of the lock with which an object is written, in ms since 1970; `None` if it gets none.
pub(crate) fn until_ms(repository: &Repository, object: &str) -> Option<u64> {
    let is_needed = object.split_once('/').is_some_and(|(kind, _)| KINDS.contains(&kind));
    (repository.lock_period_ms > 0 && (is_needed || object.ends_with(RESTORED)))
        .then(|| new_end_ms(repository))
}

fn new_end_ms(repository: &Repository) -> u64 {
    repository.now_ms().saturating_add(repository.lock_period_ms.saturating_mul(2))
}

/// Fails unless the bucket can lock objects.
pub(crate) fn require_support(repository: &Repository) -> Result<(), Error> {
    let has_lock = repository.target.ask_bucket(async |bucket| bucket.has_object_lock().await);
    if has_lock.map_err(|error| repository.failure("the lock configuration", &error))? {
        return Ok(());
    }
    Err(Error::Invalid(format!(
        "the bucket of {} has no object lock, so its backups can be deleted; use a bucket that was created with \
         object lock, on a service that implements it",
        repository.name
    )))
}

pub(crate) fn start(backups: &Arc<Backups>, jobs: &mut Jobs) {
    let period = backups.environment.settings.get().object_lock.get();
    *backups.lock_trial.lock() = (!period.is_zero()).then_some(Trial::Pending);
    if !period.is_zero() {
        let interval = CHECK_INTERVAL_MAX.min(period / CHECKS_PER_PERIOD);
        jobs.add(Job::every("backup-lock", interval).at_once(), backups, run);
    }
}

async fn run(backups: Arc<Backups>) -> JobResult {
    let peers = backups.live.mail.peers();
    if peers.awaits_cluster() || backups.node_for(&wire::BackupLocation::default()).await != peers.id() {
        return Ok(Done);
    }
    let node = Arc::clone(&backups);
    let result = tokio::task::spawn_blocking(move || {
        let repository = node.environment.open(&wire::BackupLocation::default())?;
        require_support(&repository)?;
        node.recognize(&repository)?;
        maintain(&repository)
    });
    let result = result.await?;
    *backups.lock_trial.lock() = Some(Trial::of(result.as_ref().err().map(Error::to_string)));
    result?;
    Ok(Done)
}

/// Extends the locks if that is due, or if a sample shows that it is necessary.
fn maintain(repository: &Repository) -> Result<(), Error> {
    let period_ms = repository.lock_period_ms;
    let mut records = repository.list(LOCKS)?;
    records.retain(|one| one.name.ends_with(RETAINED));
    let ends = records.iter().filter_map(|one| one.name.strip_suffix(RETAINED)?.parse::<u64>().ok());
    let is_due = ends.max().unwrap_or(0) < repository.now_ms().saturating_add(period_ms + period_ms / 2);
    if !is_due && check_sample(repository).is_ok() {
        return Ok(());
    }
    let end_ms = new_end_ms(repository);
    for objects in needed_objects(repository)?.chunks(SMALL_REQUESTS) {
        repository.tick()?;
        parallel(objects, |object| extend(repository, object, end_ms))
            .into_iter()
            .try_for_each(|result| result)?;
    }
    repository.put(&format!("{LOCKS}/{end_ms}{RETAINED}"), Vec::new())?;
    records.iter().try_for_each(|one| repository.delete(&format!("{LOCKS}/{}", one.name)))?;
    check_sample(repository)
}

fn needed_objects(repository: &Repository) -> Result<Vec<String>, Error> {
    let mut objects = Vec::new();
    for kind in KINDS.into_iter().chain([LOCKS]) {
        let listed = repository.list(kind)?.into_iter().map(|one| format!("{kind}/{}", one.name));
        objects.extend(listed.filter(|object| until_ms(repository, object).is_some()));
    }
    Ok(objects)
}

/// A prune may have deleted the object since the listing.
fn extend(repository: &Repository, object: &str, end_ms: u64) -> Result<(), Error> {
    let extended = repository.target.ask_bucket(async |bucket| bucket.extend_lock(object, end_ms).await);
    unless(ErrorKind::NotFound, extended).map(drop).map_err(|error| repository.failure(object, &error))
}

/// Reads back the locks of the latest manifest and of a random index with its pack.
fn check_sample(repository: &Repository) -> Result<(), Error> {
    let latest = repository.list(BACKUPS)?.into_iter().max_by_key(|one| one.modified_ms);
    let mut sample = Vec::from_iter(latest.map(|one| format!("{BACKUPS}/{}", one.name)));
    let packs = repository.list(PACKS)?;
    let place = usize::from_be_bytes(random()?).checked_rem(packs.len());
    if let Some(pack) = place.and_then(|place| packs.get(place)) {
        sample.extend([PACKS, INDEX].map(|kind| format!("{kind}/{}", pack.name)));
    }
    let wanted_ms = repository.now_ms().saturating_add(repository.lock_period_ms);
    for object in sample {
        let end_ms = repository.target.ask_bucket(async |bucket| bucket.locked_until_ms(&object).await);
        let end_ms =
            unless(ErrorKind::NotFound, end_ms).map_err(|error| repository.failure(&object, &error))?;
        if end_ms.is_some_and(|end_ms| end_ms < wanted_ms) {
            let wanted = describe_time(wanted_ms);
            return Err(Error::Problems(format!("the service does not keep {object} locked until {wanted}")));
        }
    }
    Ok(())
}
