//! Takes a backup, by reading all rows or only those that have changed since another backup.
//!
//! Invariants:
//! - The snapshots of all shards are taken first, while no account changes its shard. Each account is saved
//!   from the shard that the directory names, so the backup has it exactly once.
//! - A shard that cannot be read does not hold up the others. Its parts are carried forward.

use crate::Error;
use crate::batch::SavedParts;
use crate::contents::{Catalogue, Group, Parts, Plan, Slot, placement};
use crate::delegate::{Assignment, Outcome, save_at};
use crate::format::{Manifest, Part};
use crate::order::Lineage;
use crate::repository::{CONTINUOUS, Repository};
use crate::run::{Run, random};
use crate::source::{Cursor, Followed, Live, Snapshot};
use crate::tree::{Lost, Saver};
use estafette_directory::{Directory, StoreRows};
use estafette_node::NodeId;
use estafette_raft::{GroupId, is_installing};
use estafette_record::format::FORMAT_V0_2;
use estafette_types::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The number of attempts to find a moment at which no shard move starts or ends.
const ATTEMPTS_MAX: usize = 50;

/// The origin of a backup.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Occasion {
    Request,
    Night,
    /// Nothing is written unless a row has changed.
    Continuous,
}

/// A backup from which the next one can start. The default stands for none.
#[derive(Clone, Default)]
pub(crate) struct Base {
    pub(crate) manifest: Manifest,
    /// Unreadable blobs. The next backup reads all rows of their parts again.
    pub(crate) lost: Lost,
    /// Whether the next pass writes a manifest even if no row has changed.
    pub(crate) needs_successor: bool,
    cursors: BTreeMap<Group, Cursor>,
    catalogue: Arc<Catalogue>,
    parts: Arc<Parts>,
}

/// The whole cluster at one moment.
struct Moment {
    catalogue: Arc<Catalogue>,
    groups: Vec<(Group, Followed)>,
    /// The shards of which no replica has given a snapshot.
    missing: BTreeSet<ShardId>,
}

fn moment(live: &Live, base: &Base) -> Result<Moment, Error> {
    let peers = live.mail.peers();
    let since = |group: Group| base.cursors.get(&group).copied();
    let mut missing = BTreeSet::new();
    for _ in 0..ATTEMPTS_MAX {
        live.wait(peers.directory_barrier())??;
        let (view, own) = live.follow_own(since(None))?;
        let before = placement(&peers.directory().read());
        // Version 0.1.0 would take a shard that was carried forward for a current one.
        let may_carry = peers.is_joined() && peers.directory().read().format() >= FORMAT_V0_2;
        let has_same_directory = own.ranges.first().is_some_and(|range| range.changes.is_empty());
        let mut groups = vec![(None, own)];
        for shard in before.shards.iter().copied() {
            if may_carry && (missing.contains(&shard) || live.wait(peers.is_shard_lost(shard))?) {
                missing.insert(shard);
                continue;
            }
            match live.follow(shard, since(Some(shard))) {
                Ok(followed) => groups.push((Some(shard), followed)),
                Err(error) if !may_carry || matches!(error, Error::Cancelled) => return Err(error),
                Err(error) => {
                    tracing::warn!(%shard, %error, "cannot read a shard; carrying its last backup forward");
                    missing.insert(shard);
                }
            }
        }
        live.wait(peers.directory_barrier())??;
        if before != placement(&peers.directory().read()) || is_installing(&view, GroupId::CONTROL)? {
            continue;
        }
        let catalogue = match has_same_directory {
            true => Arc::clone(&base.catalogue),
            false => Arc::new(Catalogue::of(&Directory::load(&StoreRows(&view))?)),
        };
        if before == catalogue.placement && !is_installing(&view, GroupId::SHARED_STATE)? {
            return Ok(Moment { catalogue, groups, missing });
        }
    }
    Err(Error::Invalid("accounts are moving between shards without a pause; try again".to_owned()))
}

/// Takes the backup of a job, and makes it the new `base`. The nightly backup reads all rows, so that it
/// does not depend on an earlier one being right.
pub(crate) fn create(run: &mut Run, live: &Live, occasion: Occasion, base: &mut Base) -> Result<(), Error> {
    let _lock = run.lock(false)?;
    let backups = run.repository.backups()?;
    let lineage = Lineage::of(&backups);
    let earlier = backups.into_iter().filter_map(|found| Some(found.manifest.ok()?.id)).collect();
    if occasion == Occasion::Night || !run.cache.is_complete(&base.manifest.parts, None, &earlier)? {
        *base = Base::default();
    }
    *base = save(run, live, occasion, base, &lineage, earlier)?;
    if live.mail.peers().is_joined() {
        // The next job must notice the loss of a pack that another node has written.
        run.cache.sync(&run.repository)?;
    }
    crate::heal::report_lost(run, live, std::mem::take(&mut base.lost));
    run.conclude("the backup was saved, but lacks messages that cannot be read")?;
    for (shard, reason) in crate::carry::describe(&base.manifest) {
        run.problem(shard, reason);
    }
    run.conclude("the backup was saved, but some shards could not be read; see `estafette cluster status`")
}

/// Begins the manifest of a backup that starts now.
pub(crate) fn new_manifest(live: &Live, occasion: Occasion) -> Result<Manifest, Error> {
    let time_ms = live.now_ms();
    let time = crate::run::describe_time(time_ms);
    let suffix = if occasion == Occasion::Continuous { CONTINUOUS } else { "" };
    Ok(Manifest {
        source: crate::identity::source(live.mail.directory().data_key()),
        id: format!("{}-{}{suffix}", time.replace(['-', ':'], ""), hex::encode(random::<3>()?)),
        time_ms,
        scheduled: occasion == Occasion::Night,
        store_format: estafette_storage::FORMAT.into(),
        cluster_format: Some(live.mail.directory().read().format()),
        data_key: live.mail.directory().data_key().clone(),
        ..Manifest::default()
    })
}

/// Takes a backup. The caller holds the lock, and knows that the repository has all of `base`.
pub(crate) fn save(
    run: &mut Run,
    live: &Live,
    occasion: Occasion,
    base: &Base,
    lineage: &Lineage,
    earlier: BTreeSet<String>,
) -> Result<Base, Error> {
    let mut manifest = new_manifest(live, occasion)?;
    let Moment { catalogue, groups, missing } = moment(live, base)?;
    manifest.positions =
        groups.iter().map(|(group, one)| (catalogue.group_id(*group), one.applied)).collect();
    manifest.cluster = live.mail.directory().read().cluster().map(|cluster| cluster.id);
    let cursors = groups.iter().map(|(group, followed)| (*group, followed.cursor)).collect();
    let is_changed = groups.iter().flat_map(|(_, one)| &one.ranges).any(|range| !range.changes.is_empty())
        || !base.lost.is_empty()
        || !missing.iter().map(|shard| &shard.0).eq(base.manifest.missing_shards.keys());
    if !is_changed && occasion == Occasion::Continuous && !base.needs_successor {
        return Ok(Base { cursors, ..base.clone() });
    }
    let mut parts = Parts::clone(&base.parts);
    let mut altered = BTreeSet::new();
    if !Arc::ptr_eq(&catalogue, &base.catalogue) {
        altered = catalogue.follow(&base.catalogue, &mut parts);
    }
    // Only the base of a pass is sure to be the newest backup.
    let previous = (occasion == Occasion::Continuous).then_some(&base.manifest);
    let gaps = crate::carry::Gaps { catalogue: &catalogue, altered: &altered, missing: &missing, previous };
    gaps.fill(run, &mut manifest, &mut parts)?;
    lineage.place(&mut manifest);
    altered.extend(catalogue.forget_incomplete(&base.lost, &missing, &mut parts));
    let mut work = Vec::new();
    for (group, followed) in &groups {
        let plans = catalogue.plan(*group, followed, &altered, &mut parts);
        work.extend(plans.into_iter().map(|plan| (&followed.snapshot, plan)));
    }
    let repository = Arc::clone(&run.repository);
    let assignment =
        repository.held_lock().filter(|_| repository.is_configured && catalogue.has_scopes).map(|lock| {
            Assignment {
                backup: manifest.id.clone(),
                lock,
                listing: run.cache.listing,
                key: repository.key.fingerprint(),
                earlier: earlier.clone(),
            }
        });
    let mut saver = Saver::new(run, manifest);
    saver.earlier = earlier;
    let saved = save_batches(&mut saver, live, &repository, assignment.as_ref(), &work)?;
    for ((_, plan), saved) in work.iter().zip(saved) {
        parts.extend(plan.slots.iter().zip(saved).filter_map(|(slot, part)| Some((*slot, part?))));
    }
    // The snapshots hold up the garbage collection.
    drop(work);
    drop(groups);
    write_contents(&mut saver, &parts)?;
    let manifest = saver.manifest.clone();
    let lost = saver.write_manifest()?;
    Ok(Base { manifest, lost, needs_successor: false, cursors, catalogue, parts: Arc::new(parts) })
}

fn write_contents(saver: &mut Saver<'_>, parts: &BTreeMap<Slot, Part>) -> Result<(), Error> {
    saver.contents(&Vec::from_iter(parts.values()))?;
    for part in parts.values().filter(|part| part.account.is_some()) {
        let (messages, bytes) = part.usage.unwrap_or_default();
        saver.manifest.accounts += 1;
        saver.manifest.messages += messages;
        saver.manifest.bytes += bytes;
    }
    Ok(())
}

/// Saves all batches, and returns their results in order. With an `assignment`, the other nodes save the
/// snapshots that they hold, all at the same time. This node saves whatever they cannot, for example because
/// the repository is a folder that only it has.
fn save_batches(
    saver: &mut Saver<'_>,
    live: &Live,
    repository: &Repository,
    assignment: Option<&Assignment>,
    work: &[(&Snapshot, Plan)],
) -> Result<Vec<SavedParts>, Error> {
    let holder = |from: &Snapshot| from.remote().filter(|_| assignment.is_some());
    let nodes: BTreeSet<NodeId> = work.iter().filter_map(|(from, _)| Some(holder(from)?.0)).collect();
    let delegate = |node: NodeId| {
        let mut outcomes: Vec<(usize, Outcome)> = Vec::new();
        for (place, (from, plan)) in work.iter().enumerate() {
            let snapshot = holder(from).filter(|(holder, _)| *holder == node);
            let Some((snapshot, assignment)) = snapshot.zip(assignment) else { continue };
            match save_at(live, repository, snapshot, assignment, &plan.batch) {
                Ok(outcome) => outcomes.push((place, outcome)),
                Err(error) => {
                    tracing::debug!(%node, %error, "a replica cannot write to the repository; reading its shards");
                    break;
                }
            }
        }
        outcomes
    };
    let mut saved = BTreeMap::new();
    std::thread::scope(|scope| {
        let threads = Vec::from_iter(nodes.into_iter().map(|node| scope.spawn(move || delegate(node))));
        for (place, (from, plan)) in work.iter().enumerate().filter(|(_, (from, _))| holder(from).is_none()) {
            saved.insert(place, plan.batch.save(saver, from)?);
        }
        for (place, outcome) in threads.into_iter().flat_map(|thread| thread.join().unwrap_or_default()) {
            repository.add_written_bytes(outcome.written_bytes);
            saver.lost.extend(outcome.lost);
            saved.insert(place, outcome.parts);
        }
        Ok::<_, Error>(())
    })?;
    let rest = |(place, (from, plan)): (usize, &(&Snapshot, Plan))| {
        saved.remove(&place).map_or_else(|| plan.batch.save(saver, from), Ok)
    };
    work.iter().enumerate().map(rest).collect()
}
