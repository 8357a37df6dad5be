//! The identity of the configured repository (decision 159).
//!
//! A repository has an empty object `identity/ID`, and the directory remembers that ID with the place. An
//! unmounted volume or an emptied bucket therefore does not pass for a new repository.
//!
//! Invariant: no backup is written to, and no prune runs in, a repository that is empty although the cluster
//! has used it, or that belongs to another cluster, until an operator adopts it. A cluster without domains
//! does not even serve beside the backups of another: it has probably replaced that one, and would refuse all
//! its mail for good.

use crate::repository::Repository;
use crate::run::random;
use crate::source::{CALL_TIMEOUT, Live, Response, from_response, to_response};
use crate::{Backups, Error, Requester};
use estafette_api_types as wire;
use estafette_directory::{Change, DataKey, KnownRepository};
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_node::{Channel, PeerCall};
use estafette_record::format::FORMAT_V0_2;
use std::sync::Arc;
use std::time::Duration;

pub(crate) const IDENTITY: &str = "identity";
/// The interval at which a cluster without domains looks at its repository.
const GUARD_INTERVAL: Duration = Duration::from_secs(5);
/// What such a cluster waits for, before and after the first look.
const AWAITED_LISTING: &str = "the listing of its backup repository";
const AWAITED_RESTORE: &str = "a restore, because it is empty and its repository has the backups of another \
                               cluster: see `estafette backup restore --all`, or give these backups up with \
                               `estafette backup adopt`";

/// The call of [`Backups::adopt`].
const ADOPT: PeerCall<Requester, Response<()>> = PeerCall::new("backup-adopt", Channel::Bulk, CALL_TIMEOUT);

type RepositoryId = [u8; 16];

/// The number by which manifests name the cluster that has this key.
pub(crate) fn source(key: &DataKey) -> u64 {
    key.derive_lasting("backup source").first_chunk().map_or(0, |bytes| u64::from_be_bytes(*bytes))
}

fn ids(repository: &Repository) -> Result<Vec<RepositoryId>, Error> {
    Ok(repository.list_packs(IDENTITY)?.into_keys().collect())
}

fn write_id(repository: &Repository) -> Result<RepositoryId, Error> {
    let id = random()?;
    let written = repository.put(&crate::repository::object(IDENTITY, &id), Vec::new());
    written.map(|()| id).map_err(|error| repository.blame_folder(error))
}

impl Backups {
    /// The name under which the directory remembers a repository.
    fn place_of(&self, repository: &Repository) -> String {
        let endpoint = &self.environment.settings.get().s3_endpoint;
        if endpoint.is_empty() || !repository.name.starts_with("s3://") {
            return repository.name.clone();
        }
        format!("{} at {endpoint}", repository.name)
    }

    /// Checks the configured repository without writing to it. Returns whether the directory knows it.
    ///
    /// # Errors
    /// [`Error::Unconfirmed`] if it is not that of the cluster; others if it cannot be read.
    pub(crate) fn recognize(&self, repository: &Repository) -> Result<bool, Error> {
        let place = self.place_of(repository);
        let known = self.live.mail.directory().read().known_repository().cloned();
        let reason = match known.filter(|known| known.place == place) {
            Some(known) if ids(repository)?.contains(&known.id) => return Ok(true),
            Some(_) if repository.backups()?.is_empty() => {
                "is empty, although this cluster has written to it; check that its volume is mounted"
            }
            Some(_) => "is not the one that this cluster has written to, or another cluster has adopted it",
            None if is_foreign(repository, &self.live)? => {
                "has the backups of another cluster; restore them, or choose another repository"
            }
            None => return Ok(false),
        };
        Err(Error::Unconfirmed { repository: repository.name.clone(), reason })
    }

    /// Allows a job to write to a repository. A configured one that is new is remembered first.
    pub(crate) fn require_own(&self, repository: &Repository) -> Result<(), Error> {
        let can_remember = self.live.mail.directory().read().format() >= FORMAT_V0_2;
        if !repository.is_configured || self.recognize(repository)? || !can_remember {
            return Ok(());
        }
        let id = ids(repository)?.first().copied().map_or_else(|| write_id(repository), Ok)?;
        let change = Change::RememberRepository(KnownRepository { place: self.place_of(repository), id });
        self.live.wait(self.live.mail.peers().system_change(change))??;
        Ok(())
    }

    /// Makes the configured repository that of this cluster, whatever it holds. Another cluster that has
    /// used it stops writing to it.
    ///
    /// # Errors
    /// [`Error::Remote`] if the repository or the directory fails on the home node.
    #[crate::boxed]
    pub async fn adopt(&self, by: Requester) -> Result<(), Error> {
        let node = self.node_for(&wire::BackupLocation::default()).await;
        from_response(node, self.live.mail.peers().call(ADOPT, node, &by).await)
    }

    fn adopt_here(&self, by: Requester) -> Result<(), Error> {
        let repository = self.environment.open(&wire::BackupLocation::default())?;
        let others = ids(&repository)?;
        let known = KnownRepository { place: self.place_of(&repository), id: write_id(&repository)? };
        self.live.wait(self.live.mail.peers().change(
            by.actor,
            by.origin,
            Change::RememberRepository(known),
        ))??;
        others.iter().try_for_each(|id| repository.delete(&crate::repository::object(IDENTITY, id)))?;
        // The schedule starts again, instead of waiting for its next attempt.
        self.reloaded.notify_one();
        Ok(())
    }
}

/// Whether the newest backup has accounts, and comes from another cluster. A new installation that starts
/// with the old settings would otherwise bury the backups under empty ones, and prune them.
fn is_foreign(repository: &Repository, live: &Live) -> Result<bool, Error> {
    let newest = repository.backups()?.into_iter().find_map(|found| found.manifest.ok());
    Ok(newest.is_some_and(|one| one.accounts > 0 && one.source != source(live.mail.directory().data_key())))
}

pub(crate) fn start(backups: &Arc<Backups>, jobs: &mut Jobs) {
    jobs.add(Job::every("backup-guard", GUARD_INTERVAL).at_once(), backups, guard);
}

/// Withholds the service of a cluster without domains while its repository is foreign. A repository that
/// cannot be read is reported by the schedule, and changes nothing here once it was found foreign.
async fn guard(backups: Arc<Backups>) -> JobResult {
    let peers = Arc::clone(backups.live.mail.peers());
    if !backups.is_configured() || !peers.directory().read().is_unused() {
        peers.withhold_service(None);
        return Ok(Done);
    }
    let look = move || {
        let repository = backups.environment.open(&wire::BackupLocation::default())?;
        match backups.recognize(&repository) {
            Err(Error::Unconfirmed { .. }) => is_foreign(&repository, &backups.live),
            other => other.map(|_| false),
        }
    };
    match tokio::task::spawn_blocking(look).await? {
        Ok(true) | Err(Error::WrongKey { .. }) => peers.withhold_service(Some(AWAITED_RESTORE)),
        Err(_) if peers.withheld_for() == Some(AWAITED_RESTORE) => {}
        Ok(false) | Err(_) => peers.withhold_service(None),
    }
    Ok(Done)
}

pub(crate) fn serve(backups: &Arc<Backups>) {
    backups.live.mail.peers().withhold_service(backups.is_configured().then_some(AWAITED_LISTING));
    backups
        .live
        .mail
        .peers()
        .serve_blocking(ADOPT, backups, |backups, by| to_response(backups.adopt_here(by)));
}
