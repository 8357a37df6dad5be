//! Deletes the backups that the retention does not keep, and then the data that no backup needs.
//!
//! Each step leaves all kept backups complete: manifests go first, then unused packs, and a mostly
//! unused pack goes only after its needed items are durable in a new one.
//!
//! The retention counts days, so it is applied only while the time is confirmed (decision 149). A backup
//! from the future is neither deleted nor counted, because either its date or the present one is false.
//!
//! The continuous backup must go on meanwhile. A prune therefore marks under the shared lock, and sweeps
//! in short turns under the exclusive one. Each turn first marks what newer backups have added.

use crate::cache::{Buffer, SCRATCH};
use crate::continuous::Passes;
use crate::format::{Id, Node, PackId, Scope, scope_of};
use crate::order::is_future;
use crate::repository::{BACKUPS, CHECKS, DAMAGED, Found, INDEX, PACKS, object};
use crate::run::Run;
use crate::walk::{Walk, mark_key};
use crate::writer::Writer;
use crate::{Error, pin};
use estafette_api_types as wire;
use estafette_storage::Read;
use parking_lot::{Mutex, MutexGuard};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

pub(crate) const DAY_MS: u64 = 24 * 3600 * 1000;
/// A pack is rewritten if less than this percentage of it is needed.
const USED_PERCENT_MIN: u64 = 60;
/// The size and the number of the packs that are rewritten before they are deleted, which bound the
/// extra space and the time.
const REPACK_BYTES: u64 = 128 << 20;
const REPACK_PACKS: usize = 128;
/// Packs below this size, as continuous backups write them, are joined if there are this many.
const SMALL_BYTES: u64 = 1 << 20;
const SMALL_PACKS_MIN: usize = 16;
/// The time after which a sweep lets a continuous backup pass.
const TURN: Duration = Duration::from_secs(30);

/// The backups to keep.
pub(crate) enum Retention<'a> {
    /// `now_ms` is the confirmed time. Without one, all backups are kept.
    Periods {
        daily: u32,
        weekly: u32,
        now_ms: Option<u64>,
    },
    AllBut(&'a [String]),
}

/// Selects the last backup of each of the latest days and weeks that have one, in UTC, and the newest
/// verified backup. `backups` is sorted newest first.
///
/// If a clock was wrong, the periods with the newest backups differ from those with the latest dates.
/// Both are kept.
pub(crate) fn kept(backups: &[&wire::Backup], daily: u32, weekly: u32) -> BTreeSet<String> {
    let verified = backups.iter().find(|backup| backup.state == wire::BackupState::Verified);
    let mut kept: BTreeSet<String> = verified.map(|backup| backup.id.clone()).into_iter().collect();
    // The epoch was on a Thursday, and weeks begin on Monday.
    for (count, days, shift) in [(daily, 1, 0), (weekly, 7, 3)] {
        let mut periods = BTreeSet::new();
        let mut last = backups.to_vec();
        last.retain(|backup| periods.insert((backup.time_ms / DAY_MS + shift) / days));
        kept.extend(last.iter().take(count as usize).map(|backup| backup.id.clone()));
        last.sort_by_key(|backup| Reverse(backup.time_ms));
        kept.extend(last.iter().take(count as usize).map(|backup| backup.id.clone()));
    }
    kept
}

/// Selects the backups that the retention does not keep. `backups` is sorted newest first. A continuous
/// backup is kept for a day, and while it is the newest of all.
fn outdated(backups: &[&wire::Backup], daily: u32, weekly: u32, now_ms: u64) -> Vec<String> {
    let dated = Vec::from_iter(backups.iter().copied().filter(|one| !is_future(one.time_ms, now_ms)));
    let (continuous, others): (Vec<_>, Vec<_>) = dated.iter().copied().partition(|one| one.continuous);
    let mut kept = kept(&others, daily, weekly);
    let recent = continuous.iter().filter(|one| now_ms.saturating_sub(one.time_ms) < DAY_MS);
    kept.extend(recent.chain(dated.first()).map(|one| one.id.clone()));
    dated.into_iter().map(|backup| backup.id.clone()).filter(|id| !kept.contains(id)).collect()
}

pub(crate) fn prune(run: &mut Run, retention: &Retention<'_>, turn: &Mutex<Passes>) -> Result<(), Error> {
    let unexamined = exclusively(run, turn, |run| {
        expire(run, retention)?;
        run.repository.delete_unfinished()?;
        Ok(run.cache.known.keys().copied().collect())
    })?;
    let mut sweep = Sweep { marks: Marks::new(run), unexamined, ..Sweep::default() };
    let shared = run.repository.lock(&run.owner, false)?;
    // The packs of a backup are written before its manifest, so they are listed after it.
    let backups = run.repository.backups()?;
    run.cache.sync(&run.repository)?;
    // A pinned backup may have no manifest, and may hold any erased data.
    if pin::list(&run.repository)?.is_empty() {
        sweep.erasures = crate::erasure::unswept(run, &backups)?;
    }
    mark(run, &mut sweep.marks, backups)?;
    drop(shared);
    while exclusively(run, turn, |run| sweep.turn(run))? {
        fail::fail_point!("prune::between_turns");
    }
    run.conclude("some packs are damaged and were left as they are")?;
    crate::erasure::mark_swept(run, &sweep.erasures)
}

fn exclusively<T>(
    run: &mut Run,
    turn: &Mutex<Passes>,
    work: impl FnOnce(&mut Run) -> Result<T, Error>,
) -> Result<T, Error> {
    let turn = turn.lock();
    let result = run.lock(true).and_then(|_lock| work(run));
    MutexGuard::unlock_fair(turn);
    result
}

/// The numbers of the sets of needed items in the scratch space.
#[derive(Default)]
struct Marks {
    /// The items that any tree needs.
    all: u32,
    /// The items that the trees of each scope need.
    by_scope: BTreeMap<Scope, u32>,
}

impl Marks {
    fn new(run: &Run) -> Marks {
        Marks { all: run.next_number(), by_scope: BTreeMap::new() }
    }

    /// Whether a tree needs the copy of an item in `pack`. The packs of each shard keep one copy for its
    /// trees, and the common packs one for all. A needed item keeps a copy even if none is in its place.
    fn needs(&self, run: &Run, id: &Id, pack: &PackId) -> Result<bool, Error> {
        let is_in = |set: u32| Ok::<_, Error>(run.cache.store.read(SCRATCH, &mark_key(set, id))?.is_some());
        if !is_in(self.all)? {
            return Ok(false);
        }
        let mut kept = Vec::new();
        for (scope, copy) in run.cache.locate_by_scope(id)? {
            if scope.is_none() || self.by_scope.get(&scope).map_or(Ok(false), |set| is_in(*set))? {
                kept.push(copy);
            }
        }
        let best = run.cache.locate(id)?;
        if !kept.iter().any(|copy| run.cache.is_usable(copy)) {
            return Ok(best == Some(*pack));
        }
        // A damaged copy is of no use beside an intact one.
        Ok(kept.contains(pack) && run.cache.is_usable(pack))
    }
}

/// The remaining work on the packs. Those to rewrite come with their sizes.
#[derive(Default)]
struct Sweep {
    marks: Marks,
    unexamined: Vec<PackId>,
    sparse: Vec<(PackId, u64)>,
    small: Vec<(PackId, u64)>,
    /// The erasures whose data no backup needs any more. If there are any, no unneeded item may stay.
    erasures: Vec<String>,
}

impl Sweep {
    /// Returns whether work is left.
    fn turn(&mut self, run: &mut Run) -> Result<bool, Error> {
        mark(run, &mut self.marks, run.repository.backups()?)?;
        run.repository.announce_prune()?;
        // Another node may have pruned since the last turn.
        self.unexamined.retain(|pack| run.cache.known.contains_key(pack));
        self.sparse.retain(|(pack, _)| run.cache.is_usable(pack));
        self.small.retain(|(pack, _)| run.cache.is_usable(pack));
        let began = Instant::now();
        while self.step(run)? {
            fail::fail_point!("prune::end_turn", |_| Ok(true));
            if began.elapsed() >= TURN {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Examines one pack, or rewrites some. Returns whether there was anything to do.
    fn step(&mut self, run: &mut Run) -> Result<bool, Error> {
        if let Some(pack) = self.unexamined.pop() {
            let (needed, percent) = needed(run, &self.marks, &pack)?;
            let entries = run.cache.entries(&pack)?;
            let bytes = entries.iter().map(|(_, len)| u64::from(*len)).sum();
            let may_hold_erased = !self.erasures.is_empty() && needed.len() < entries.len();
            if needed.is_empty() {
                delete(run, &pack)?;
            } else if (percent < USED_PERCENT_MIN || may_hold_erased) && run.cache.is_usable(&pack) {
                self.sparse.push((pack, bytes));
            } else if may_hold_erased {
                run.problem(object(PACKS, &pack), "is damaged, and may hold erased data");
            } else if bytes < SMALL_BYTES && run.cache.is_usable(&pack) {
                self.small.push((pack, bytes));
            }
            return Ok(true);
        }
        self.small.sort_by_key(|(pack, _)| scope_of(pack));
        let by_scope = self.small.chunk_by(|(one, _), (other, _)| scope_of(one) == scope_of(other));
        self.sparse.extend(by_scope.filter(|packs| packs.len() >= SMALL_PACKS_MIN).flatten());
        self.small.clear();
        // Only packs of one scope can be joined.
        self.sparse.sort_by_key(|(pack, _)| scope_of(pack));
        let mut packs = Vec::new();
        let mut total = 0;
        while let Some((pack, bytes)) =
            self.sparse.pop_if(|_| total < REPACK_BYTES && packs.len() < REPACK_PACKS)
        {
            packs.push(pack);
            total += bytes;
        }
        repack(run, &self.marks, &packs)?;
        Ok(!packs.is_empty())
    }
}

/// Deletes manifests.
fn expire(run: &Run, retention: &Retention<'_>) -> Result<(), Error> {
    let backups = run.repository.backups()?;
    let ids = || backups.iter().map(|found| &found.summary.id);
    let mut expired: Vec<String> = match *retention {
        Retention::AllBut(named) => match named.iter().find(|name| ids().all(|id| id != *name)) {
            Some(name) => return Err(Error::NotFound(format!("the repository has no backup '{name}'"))),
            None => named.to_vec(),
        },
        Retention::Periods { daily: 0, .. } => {
            return Err(Error::Invalid("keep_daily must be at least 1".to_owned()));
        }
        Retention::Periods { now_ms: None, .. } => {
            run.left_out("old backups", "are kept, because the time of this node is not confirmed");
            Vec::new()
        }
        Retention::Periods { daily, weekly, now_ms: Some(now_ms) } => {
            // The time of an unreadable manifest is unknown, so it neither expires nor displaces another.
            let readable = backups.iter().filter(|found| found.manifest.is_ok());
            outdated(&Vec::from_iter(readable.map(|found| &found.summary)), daily, weekly, now_ms)
        }
    };
    for (object, root) in pin::list(&run.repository)? {
        let is_pinned = |found: &&Found| found.manifest.as_ref().is_ok_and(|manifest| manifest.parts == root);
        let pinned = Vec::from_iter(backups.iter().filter(is_pinned).map(|found| &found.summary.id));
        if matches!(retention, Retention::AllBut(named) if pinned.iter().any(|id| named.contains(id))) {
            return Err(Error::Invalid(format!("the backup is kept, because {}", pin::explain(&object))));
        }
        expired.retain(|id| !pinned.contains(&id));
        run.left_out("a backup is kept", pin::explain(&object));
    }
    for id in &expired {
        run.repository.delete(&format!("{CHECKS}/{id}"))?;
        run.repository.delete(&format!("{BACKUPS}/{id}"))?;
        run.progress.lock().removed.push(id.clone());
    }
    Ok(())
}

/// Marks the items of the backups and the pins in the scratch space. Trees that are marked already are not read.
fn mark(run: &Run, marks: &mut Marks, backups: Vec<Found>) -> Result<(), Error> {
    let mut buffer = Buffer::new(&run.cache.store);
    let mut contents = Walk::new(run);
    contents.skipped = Some(marks.all);
    let mut unreadable = Vec::new();
    for Found { summary, manifest, .. } in backups {
        match manifest {
            Ok(manifest) => contents.want_tree(0, &manifest.parts)?,
            Err(error) => unreadable.push((summary.id, error)),
        }
    }
    for (_, root) in pin::list(&run.repository)? {
        contents.want_tree(0, &root)?;
    }
    let mut walks = BTreeMap::<u32, Walk<'_>>::new();
    contents.nodes(|_, _, id, node| {
        buffer.batch()?.put(SCRATCH, mark_key(marks.all, id), []);
        let parts = if let Node::Parts(parts) = node { parts.as_slice() } else { &[] };
        parts.iter().try_for_each(|part| {
            let set = *marks.by_scope.entry(part.scope).or_insert_with(|| run.next_number());
            let walk = walks.entry(set).or_insert_with(|| Walk::new(run));
            walk.skipped = Some(set);
            walk.want_tree(0, &part.root)
        })
    })?;
    for (set, walk) in &mut walks {
        walk.nodes(|_, _, id, node| {
            let rows = if let Node::Rows(rows) = node { rows.as_slice() } else { &[] };
            let batch = buffer.batch()?;
            for id in rows.iter().filter_map(|row| row.blob).chain([*id]) {
                batch.put(SCRATCH, mark_key(*set, &id), []);
                batch.put(SCRATCH, mark_key(marks.all, &id), []);
            }
            Ok(())
        })?;
    }
    buffer.flush()?;
    let walks = Vec::from_iter(walks.into_values().chain([contents]));
    if unreadable.is_empty() && walks.iter().all(|walk| walk.broken.is_empty()) {
        return Ok(());
    }
    unreadable.into_iter().for_each(|(id, error)| run.problem(id, error));
    walks.iter().for_each(|walk| walk.report(&[]));
    Err(Error::Problems(
        "no data was deleted, because it is unknown what a damaged backup needs; find it with \
         `estafette backup verify`, and delete it with `estafette backup prune --forget ID`"
            .to_owned(),
    ))
}

/// The marked items that would be read from this pack, and their percentage of its bytes.
fn needed(run: &Run, marks: &Marks, pack: &PackId) -> Result<(Vec<Id>, u64), Error> {
    run.repository.tick()?;
    let mut needed = Vec::new();
    let mut used = 0;
    let mut total = 1;
    for (id, len) in run.cache.entries(pack)? {
        total += u64::from(len);
        if marks.needs(run, &id, pack)? {
            used += u64::from(len);
            needed.push(id);
        }
    }
    Ok((needed, used * 100 / total))
}

fn delete(run: &mut Run, pack: &PackId) -> Result<(), Error> {
    run.repository.delete(&object(PACKS, pack))?;
    run.repository.delete(&object(INDEX, pack))?;
    if run.cache.damaged.remove(pack) {
        run.repository.delete(&object(DAMAGED, pack))?;
    }
    run.progress.lock().deleted_bytes += run.cache.listed.remove(pack).unwrap_or(0);
    run.cache.forget(pack)
}

fn repack(run: &mut Run, marks: &Marks, packs: &[PackId]) -> Result<(), Error> {
    let wanted = packs.iter().map(|pack| Ok((pack, needed(run, marks, pack)?.0)));
    let wanted = wanted.collect::<Result<Vec<_>, Error>>()?;
    let mut writer = Writer::new(&run.repository, &mut run.cache);
    let mut copied = Vec::new();
    for (pack, ids) in wanted {
        let items = match run.repository.pack(pack) {
            Err(error) if !error.is_damage() => return Err(error),
            items => items.unwrap_or_default(),
        };
        let found: Option<Vec<_>> = ids.iter().map(|id| items.get_key_value(id)).collect();
        writer.set_scope(scope_of(pack))?;
        for (id, (is_node, item)) in found.iter().flatten() {
            writer.add(**id, *is_node, &[item])?;
        }
        copied.push((pack, found.is_some()));
    }
    writer.finish()?;
    for (pack, is_copied) in copied {
        match is_copied {
            true => delete(run, pack)?,
            false => run.problem(object(PACKS, pack), "corrupt or missing"),
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::Manifest;

    #[test]
    fn seven_days_four_weeks_and_the_newest_verified_backup_are_kept() {
        // Day 4 was a Monday. There are two backups a day, and day 52 is a Sunday.
        let backup = |half: u64| wire::Backup {
            id: format!("{}{}", half / 2, if half.is_multiple_of(2) { "am" } else { "pm" }),
            time_ms: half * DAY_MS / 2,
            duration_ms: 0,
            scheduled: true,
            continuous: false,
            accounts: 0,
            messages: 0,
            bytes: 0,
            written_bytes: 0,
            state: if half <= 20 { wire::BackupState::Verified } else { wire::BackupState::Unverified },
            checked_ms: None,
            rank: 0,
            future: false,
            missing_shards: Vec::new(),
        };
        let all: Vec<_> = (0..110).rev().map(backup).collect();
        let kept = Vec::from_iter(kept(&Vec::from_iter(&all), 7, 4)).join(" ");
        assert_eq!(kept, "10am 38pm 45pm 48pm 49pm 50pm 51pm 52pm 53pm 54pm");
    }

    /// Applies a retention of two days to backups of these days, which are given newest first.
    fn outdated_days(days: &[u64], today: u64) -> String {
        let backup = |day: &u64| {
            let manifest = Manifest { time_ms: day * DAY_MS, ..Manifest::default() };
            Found::new(day.to_string(), Ok(manifest), None, 0, today * DAY_MS).summary
        };
        let all = Vec::from_iter(days.iter().map(backup));
        outdated(&Vec::from_iter(&all), 2, 0, today * DAY_MS).join(" ")
    }

    #[test]
    fn backups_from_the_future_are_kept_and_displace_nothing() {
        assert_eq!(outdated_days(&[70, 60, 50, 49, 48], 50), "48");
        // The clock has gone back.
        assert_eq!(outdated_days(&[10, 50, 49, 48], 10), "");
    }

    #[test]
    fn a_false_date_in_the_past_displaces_neither_the_newest_backups_nor_the_latest_days() {
        assert_eq!(outdated_days(&[50, 49, 70, 60, 48], 80), "48");
        assert_eq!(outdated_days(&[11, 10, 50, 49, 48], 50), "48");
    }
}
