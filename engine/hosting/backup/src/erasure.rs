//! Erasures in a repository (decision 102).
//!
//! Backups are never rewritten, so erased data stays until its last backup expires. The repository has
//! an object `erasures/NAME` for each erasure, which holds IDs and times. It makes a restore of everything
//! erase again. It also makes the prune that follows the last such backup rewrite every pack with an
//! unneeded item; that prune then writes the empty object `swept/NAME`.

use crate::format::{self, VERSION};
use crate::prune::{DAY_MS, kept};
use crate::repository::{Found, Repository};
use crate::run::Run;
use crate::source::{CALL_TIMEOUT, Response, from_response, to_response};
use crate::{Backups, Error, Settings, schedule};
use estafette_api_types as wire;
use estafette_directory::{
    Actor, At, Change, Command, Directory, Erasure, ErasureStep, Identities, Origin, Owner, StoreRows,
    TransactionRows, View,
};
use estafette_node::{AsJson, Channel, PeerCall};
use estafette_record::{Decode, Encode};
use estafette_storage::{Store, now_ms};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub(crate) const ERASURES: &str = "erasures";
const SWEPT: &str = "swept";
/// The number of nightly runs for which the expiry of backups is predicted.
const PREDICTED_NIGHTS: u64 = 3660;

/// The call of [`Backups::erasure_remains`].
pub(crate) const REMAINS: PeerCall<Erased, Response<AsJson<wire::ErasureRemains>>> =
    PeerCall::new("backup-erasure-remains", Channel::Bulk, CALL_TIMEOUT);

/// The record of an erasure in a repository. Times are in ms since 1970.
#[rustfmt::skip]
#[derive(Clone, Debug, Encode, Decode)]
pub(crate) struct Erased {
    #[n(0)] subject: Owner,
    /// The erased objects with their creation times.
    #[n(1)] members: BTreeMap<Owner, u64>,
    /// The time from which backups are free of their data.
    #[n(2)] cleared_ms: u64,
}

impl Erased {
    fn of(erasure: &Erasure) -> Erased {
        let cleared_ms = erasure.cleared_ms.unwrap_or(u64::MAX);
        Erased { subject: erasure.subject, members: erasure.members.clone(), cleared_ms }
    }

    /// An erasure that is repeated after a restore gets another name.
    fn name(&self) -> String {
        format!("{}-{}", Erasure::id_of(self.subject), self.cleared_ms)
    }

    /// A backup reads its shards one after the other, so it can hold an object that is younger than its
    /// start. The time of a backup without a manifest or from the future is unknown.
    fn is_in(&self, backup: &Found) -> bool {
        let wire::Backup { time_ms, duration_ms, future, .. } = backup.summary;
        let existed =
            self.members.values().any(|created_ms| *created_ms <= time_ms.saturating_add(duration_ms));
        backup.manifest.is_err() || (existed && (future || time_ms <= self.cleared_ms))
    }
}

fn names(repository: &Repository, kind: &str) -> Result<BTreeSet<String>, Error> {
    Ok(repository.list(kind)?.into_iter().map(|listed| listed.name).collect())
}

fn read(repository: &Repository, name: &str) -> Result<Erased, Error> {
    repository.decode(&format!("{ERASURES}/{name}"), |erased: &Erased| erased.name() == name)
}

/// Writes the records that a repository lacks.
pub(crate) fn record(repository: &Repository, directory: &View) -> Result<(), Error> {
    let all: Vec<_> =
        directory.read().erasures().filter(|one| one.cleared_ms.is_some()).map(Erased::of).collect();
    let known = if all.is_empty() { BTreeSet::new() } else { names(repository, ERASURES)? };
    for erased in all.iter().filter(|erased| !known.contains(&erased.name())) {
        repository.write(&format!("{ERASURES}/{}", erased.name()), &format::encode(VERSION, erased))?;
    }
    Ok(())
}

/// Names the erasures that none of `backups` holds, but whose data may remain in packs.
pub(crate) fn unswept(run: &Run, backups: &[Found]) -> Result<Vec<String>, Error> {
    let repository = &run.repository;
    let mut due = Vec::new();
    for name in names(repository, ERASURES)?.difference(&names(repository, SWEPT)?) {
        match read(repository, name) {
            Ok(erased) if backups.iter().any(|backup| erased.is_in(backup)) => {}
            Ok(_) => due.push(name.clone()),
            Err(error) if error.is_damage() => run.problem(format!("{ERASURES}/{name}"), error),
            Err(error) => return Err(error),
        }
    }
    Ok(due)
}

/// Records that no pack holds data of these erasures.
pub(crate) fn mark_swept(run: &Run, names: &[String]) -> Result<(), Error> {
    names.iter().try_for_each(|name| run.repository.put(&format!("{SWEPT}/{name}"), Vec::new()))
}

/// The usernames of the accounts that a backup shows in a customer, but that had left it before its erasure.
fn moved_away(directory: &Directory, subject: Owner, erased: &BTreeSet<(Owner, u64)>) -> Vec<String> {
    let Owner::Customer(customer) = subject else { return Vec::new() };
    let all = directory.kept_accounts().filter_map(|account| directory.identity(Owner::Account(account.id)));
    all.filter(|one| one.customer == Some(customer) && !erased.contains(&(one.owner, one.created_ms)))
        .filter_map(|one| one.names.into_iter().next())
        .collect()
}

/// Begins the repository's erasures again in a restored store. The node finishes them after its start.
/// Returns false if it has reported a problem.
pub(crate) fn repeat(run: &Run, store: &Store) -> Result<bool, Error> {
    let mut erased = BTreeSet::new();
    let earlier_problems = run.progress.lock().problem_count;
    let known = names(&run.repository, ERASURES)?;
    for name in run.repository.written_later(ERASURES)?.into_iter().filter(|name| !known.contains(name)) {
        let id = name.rsplit_once('-').map_or(name.as_str(), |(id, _)| id);
        run.problem(id, "was erased after the time of --as-of; erase it again, unless an intruder did that");
    }
    for name in known {
        match read(&run.repository, &name) {
            Err(error) if error.is_damage() => run.problem(format!("{ERASURES}/{name}"), error),
            found => erased.extend(found?.members),
        }
    }
    let mut directory = Directory::load(&StoreRows(store))?;
    let mut found = Identities::read(&StoreRows(store), |one| erased.contains(&(one.owner, one.created_ms)))?
        .purged(&directory);
    found.extend(erased.iter().filter_map(|(owner, _)| directory.identity(*owner)));
    found.retain(|one| {
        erased.contains(&(one.owner, one.created_ms)) && !matches!(one.owner, Owner::Domain(_))
    });
    // Customers come first, because their erasure covers their accounts.
    found.sort_by_key(|one| matches!(one.owner, Owner::Account(_)));
    for one in found {
        if one
            .customer
            .map(Owner::Customer)
            .into_iter()
            .chain([one.owner])
            .any(|owner| directory.is_erased(owner))
        {
            continue;
        }
        let change = Change::Erasure(one.owner, ErasureStep::Begin(one.created_ms));
        let command = Command { actor: Actor::System, origin: Origin::Internal, change };
        let at = At { time_ms: now_ms(), ..At::default() };
        let mut tx = store.transaction();
        let name = one.names.first().map_or("", String::as_str);
        let others = moved_away(&directory, one.owner, &erased).join(", ");
        if !others.is_empty() {
            run.problem(
                name,
                format!("was erased after {others} had left it; move them, and erase it again"),
            );
            continue;
        }
        match directory.apply(&at, &command, &mut TransactionRows(&mut tx))? {
            Ok(_) => {
                run.left_out(Erasure::id_of(one.owner), "was erased; the node erases it again when it starts")
            }
            Err(refusal) => {
                run.problem(name, format!("was erased, but is back and must be erased again: {refusal}"))
            }
        }
        store.apply(tx)?;
    }
    Ok(run.progress.lock().problem_count == earlier_problems)
}

/// Predicts the nightly run that deletes each of `backups`, which are sorted newest first.
fn expiries(settings: &Settings, mut backups: Vec<wire::Backup>) -> BTreeMap<String, u64> {
    let mut expiries = BTreeMap::new();
    let count = backups.len();
    let Some((first_ms, model)) = schedule::next_ms(settings, now_ms()).zip(backups.first().cloned()) else {
        return expiries;
    };
    for time_ms in (0..PREDICTED_NIGHTS).map(|night| first_ms + night * DAY_MS) {
        let id = time_ms.to_string();
        let state = wire::BackupState::Verified;
        backups.insert(0, wire::Backup { id, time_ms, state, ..model.clone() });
        let kept = kept(&Vec::from_iter(&backups), settings.keep_daily, settings.keep_weekly);
        let expired = backups.extract_if(.., |backup| !kept.contains(&backup.id));
        expiries
            .extend(expired.filter(|backup| backup.time_ms < first_ms).map(|backup| (backup.id, time_ms)));
        if expiries.len() == count {
            break;
        }
    }
    expiries
}

fn remains(
    repository: &Repository,
    settings: &Settings,
    erased: &Erased,
) -> Result<wire::ErasureRemains, Error> {
    let all = repository.backups()?;
    let readable = all
        .iter()
        .filter(|found| found.manifest.is_ok() && !found.summary.continuous && !found.summary.future)
        .map(|found| found.summary.clone());
    let expiries = expiries(settings, readable.collect());
    let backups = all.into_iter().filter(|found| erased.is_in(found)).map(|Found { summary, .. }| {
        let expires_ms = match summary.continuous {
            true => schedule::next_ms(settings, now_ms().max(summary.time_ms.saturating_add(DAY_MS))),
            false => expiries.get(&summary.id).copied(),
        };
        wire::RemainingBackup { id: summary.id, time_ms: summary.time_ms, expires_ms }
    });
    let backups: Vec<_> = backups.collect();
    let holds_data = !backups.is_empty() || !names(repository, SWEPT)?.contains(&erased.name());
    Ok(wire::ErasureRemains { repository: Some(repository.name.clone()), backups, holds_data })
}

pub(crate) fn serve(backups: &Arc<Backups>) {
    backups.live.mail.peers().serve_blocking(REMAINS, backups, |backups, erased| {
        let found = match backups.environment.open(&wire::BackupLocation::default()) {
            Err(Error::NotConfigured) => Ok(wire::ErasureRemains::default()),
            opened => opened
                .and_then(|repository| remains(&repository, &backups.environment.settings.get(), &erased)),
        };
        to_response(found.map(AsJson))
    });
}

impl Backups {
    /// Reports the data of an erasure that remains in the configured repository.
    ///
    /// # Errors
    /// [`Error::Remote`] if the repository or its node fails.
    #[crate::boxed]
    pub async fn erasure_remains(&self, erasure: &Erasure) -> Result<wire::ErasureRemains, Error> {
        let node = self.node_for(&wire::BackupLocation::default()).await;
        Ok(from_response(node, self.live.mail.peers().call(REMAINS, node, &Erased::of(erasure)).await)?.0)
    }

    /// Records the erasures in the repository of this node's settings, if there is one.
    ///
    /// # Errors
    /// If the repository cannot be written.
    #[crate::boxed]
    pub async fn record_erasures(&self) -> Result<(), Error> {
        let environment = self.environment.clone();
        let directory = self.live.mail.directory().clone();
        let write = move || match environment.open(&wire::BackupLocation::default()) {
            Err(Error::NotConfigured) => Ok(()),
            repository => record(&repository?, &directory),
        };
        tokio::task::spawn_blocking(write).await.map_err(|_| Error::Cancelled)?
    }
}
