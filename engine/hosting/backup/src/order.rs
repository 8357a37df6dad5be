//! The order of the backups in a repository (decision 070).
//!
//! Backups are ordered by their *life*, and within a life by their positions in the Raft logs. A life is
//! a period in which the logs only grow. It ends with a restore or a recovery, or when another server takes
//! over the repository. The writer of a backup detects this: it lists the repository before it takes its
//! snapshots, so these can be behind a listed backup only if the logs have started again.
//!
//! Invariants:
//! - No backup precedes one that was complete when it began, whatever the clocks showed.
//! - Dates decide only between backups of the same state, and about manifests that lack a life or cannot
//!   be read.

use crate::format::Manifest;
use crate::repository::Found;
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// The difference between two clocks that is not yet an error.
pub(crate) const CLOCK_TOLERANCE_MS: u64 = 5 * 60_000;

/// Whether `time_ms` is so far ahead of `now_ms` that one of them comes from a wrong clock.
pub(crate) fn is_future(time_ms: u64, now_ms: u64) -> bool {
    time_ms > now_ms.saturating_add(CLOCK_TOLERANCE_MS)
}

/// The number of log entries that a backup has. Each group only adds to it, so it grows within a life.
fn progress(manifest: &Manifest) -> u64 {
    manifest.positions.values().fold(0, |sum, (_, index)| sum.saturating_add(*index))
}

/// Whether `manifest` comes from the cluster of `other`, and has reached its position in every log.
fn has_reached(manifest: &Manifest, other: &Manifest) -> bool {
    let index = |group| manifest.positions.get(group).map(|(_, index)| *index);
    manifest.source == other.source
        && other.positions.iter().all(|(group, (_, reached))| index(group) >= Some(*reached))
}

/// What the writer of a backup must know about the backups that exist already.
#[derive(Default)]
pub(crate) struct Lineage {
    /// The newest manifest that can be read, with its life filled in.
    newest: Option<Manifest>,
    /// The lives of the backups whose manifests state none.
    inferred: BTreeMap<String, u64>,
}

impl Lineage {
    /// `backups` is the result of [`sort`], and was listed before the snapshots of the new backup.
    pub(crate) fn of(backups: &[Found]) -> Lineage {
        let readable = backups.iter().filter_map(|found| Some((found.manifest.as_ref().ok()?, found.life)));
        let newest = readable.clone().next();
        let unstated = readable.filter(|(manifest, _)| manifest.life.is_none());
        Lineage {
            newest: newest.map(|(manifest, life)| Manifest { life: Some(life), ..manifest.clone() }),
            inferred: unstated.map(|(manifest, life)| (manifest.id.clone(), life)).collect(),
        }
    }

    /// Gives a manifest, which has its positions, the life that makes it the newest.
    pub(crate) fn place(&self, manifest: &mut Manifest) {
        let life = self.newest.as_ref().map_or(0, |newest| {
            newest.life.unwrap_or(0).saturating_add(u64::from(!has_reached(manifest, newest)))
        });
        manifest.life = Some(life);
        manifest.inferred_lives = self.inferred.clone();
    }

    /// Notes a backup that was placed and then written.
    pub(crate) fn add(&mut self, manifest: &Manifest) {
        self.newest = Some(manifest.clone());
    }

    /// Whether the newest backup precedes `manifest` in the logs, but has a later life. This can happen
    /// to two backups that are taken at the same time.
    pub(crate) fn hides(&self, manifest: &Manifest) -> bool {
        self.newest
            .as_ref()
            .is_some_and(|newest| newest.life > manifest.life && has_reached(manifest, newest))
    }
}

/// Whether [`sort`] may need the times of the restores.
pub(crate) fn needs_restores(backups: &[Found]) -> bool {
    backups.iter().any(|found| found.manifest.as_ref().is_ok_and(|manifest| manifest.life.is_none()))
}

/// Sorts backups, newest first, and sets their lives and ranks. `restores_ms` has the times of the
/// [recorded restores](crate::margins).
pub(crate) fn sort(backups: Vec<Found>, restores_ms: &[u64]) -> Vec<Found> {
    let (readable, unreadable): (Vec<_>, Vec<_>) =
        backups.into_iter().partition(|found| found.manifest.is_ok());
    let (mut sorted, mut unplaced) = read_lives(readable);
    let newest = sorted.iter().max_by_key(|found| key(found));
    infer_lives(newest, &mut unplaced, restores_ms);
    sorted.append(&mut unplaced);
    sorted.sort_by_key(|found| Reverse(key(found)));
    // Only the time of its object hints at the place of an unreadable manifest. If it may be the newest,
    // a restore must fail rather than choose an older backup.
    for found in unreadable {
        let place = sorted.iter().position(|other| other.summary.time_ms <= found.summary.time_ms);
        sorted.insert(place.unwrap_or(sorted.len()), found);
    }
    for (rank, found) in (0..).zip(&mut sorted) {
        found.summary.rank = rank;
    }
    sorted
}

fn key(found: &Found) -> (u64, u64, bool, u64) {
    (found.life, found.manifest.as_ref().map_or(0, progress), !found.summary.future, found.summary.time_ms)
}

/// Separates the backups whose life some manifest states from the others.
fn read_lives(backups: Vec<Found>) -> (Vec<Found>, Vec<Found>) {
    let manifests = backups.iter().filter_map(|found| found.manifest.as_ref().ok());
    let mut lives = BTreeMap::new();
    for manifest in manifests {
        lives.extend(manifest.inferred_lives.clone());
        lives.extend(manifest.life.map(|life| (manifest.id.clone(), life)));
    }
    let mut placed = Vec::new();
    let mut unplaced = Vec::new();
    for found in backups {
        match lives.get(&found.summary.id) {
            Some(&life) => placed.push(Found { life, ..found }),
            None => unplaced.push(found),
        }
    }
    (placed, unplaced)
}

/// Infers the lives of backups that version 0.1.0 has written since `newest` began.
///
/// A later date with an earlier position comes from a wrong clock or from a new life. It counts as a new
/// life if the cluster differs, or if a restore was recorded between the two dates. A date in the future
/// says nothing, so such a backup gets the earliest life that it can have.
fn infer_lives(newest: Option<&Found>, backups: &mut [Found], restores_ms: &[u64]) {
    let mut life = newest.map_or(0, |found| found.life);
    let mut previous = newest.and_then(|found| found.manifest.as_ref().ok());
    backups.iter_mut().for_each(|found| found.life = life);
    backups.sort_by_key(|found| found.summary.time_ms);
    for found in backups.iter_mut().filter(|found| !found.summary.future) {
        let Ok(manifest) = &found.manifest else { continue };
        let begins_life = previous.is_some_and(|previous| {
            let between = previous.time_ms..=manifest.time_ms;
            let follows_restore = restores_ms.iter().any(|time_ms| between.contains(time_ms));
            manifest.source != previous.source || (follows_restore && !has_reached(manifest, previous))
        });
        life = life.saturating_add(u64::from(begins_life));
        found.life = life;
        previous = Some(manifest);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Error;
    use crate::prune::DAY_MS;
    use estafette_raft::GroupId;

    const TODAY: u64 = 100;

    /// A manifest of version 0.1.0, with the indexes of the control group and of a shard.
    fn old(id: &str, day: u64, indexes: [u64; 2]) -> Manifest {
        let groups = [GroupId::CONTROL, GroupId::shard(0)];
        let positions = groups.into_iter().zip(indexes.map(|index| (1, index))).collect();
        Manifest { id: id.to_owned(), time_ms: day * DAY_MS, positions, ..Manifest::default() }
    }

    #[derive(Default)]
    struct Repository {
        manifests: Vec<Manifest>,
        restores_ms: Vec<u64>,
    }

    impl Repository {
        fn found(&self) -> Vec<Found> {
            let found = |one: &Manifest| Found::new(one.id.clone(), Ok(one.clone()), None, 0, TODAY * DAY_MS);
            self.manifests.iter().map(found).collect()
        }

        fn lineage(&self) -> Lineage {
            Lineage::of(&sort(self.found(), &self.restores_ms))
        }

        /// Adds a backup as this version does.
        fn write(&mut self, mut manifest: Manifest) {
            self.lineage().place(&mut manifest);
            self.manifests.push(manifest);
        }

        fn order(&self) -> String {
            ids(sort(self.found(), &self.restores_ms))
        }
    }

    fn ids(backups: Vec<Found>) -> String {
        Vec::from_iter(backups.into_iter().map(|found| found.summary.id)).join(" ")
    }

    #[test]
    fn a_wrong_clock_does_not_change_the_order() {
        // The second date is still ahead, and the third has passed since.
        let days = [("a", 90), ("b", 110), ("c", 99), ("d", 91), ("e", 10)];
        let manifests = Vec::from_iter((1..).zip(days).map(|(index, (id, day))| old(id, day, [5, index])));
        let mut repository = Repository::default();
        manifests.iter().for_each(|manifest| repository.write(manifest.clone()));
        assert_eq!(repository.order(), "e d c b a");
        assert_eq!(Repository { manifests, restores_ms: Vec::new() }.order(), "e d c b a");
    }

    #[test]
    fn of_two_backups_of_one_state_that_from_the_future_is_the_older() {
        let mut repository = Repository::default();
        repository.write(old("future", 110, [5, 5]));
        repository.write(old("right", 100, [5, 5]));
        assert_eq!(repository.order(), "right future");
    }

    #[test]
    fn a_backup_is_the_newest_even_if_the_logs_have_started_again() {
        let mut repository = Repository::default();
        repository.write(old("first", 110, [50, 900]));
        repository.write(old("restored", 91, [2, 2]));
        repository.write(old("grown", 92, [60, 800]));
        repository.write(old("recovered", 80, [70, 2]));
        repository.write(Manifest { source: 7, ..old("other", 70, [70, 2]) });
        assert_eq!(repository.order(), "other recovered grown restored first");
    }

    #[test]
    fn the_lives_of_the_previous_version_are_inferred_once() {
        let manifests = vec![
            old("a", 80, [50, 700]),
            old("future", 110, [50, 800]),
            old("b", 82, [50, 900]),
            old("restored", 84, [2, 2]),
            old("c", 86, [2, 9]),
        ];
        // The other records are those of single accounts.
        let restores_ms = [81, 83, 85].map(|day| day * DAY_MS).to_vec();
        let mut repository = Repository { manifests, restores_ms };
        assert_eq!(repository.order(), "c restored b future a");
        repository.write(old("upgraded", 87, [2, 10]));
        repository.manifests.push(old("downgraded", 88, [2, 11]));
        repository.restores_ms.clear();
        assert_eq!(repository.order(), "downgraded upgraded c restored b future a");
    }

    #[test]
    fn a_slow_backup_does_not_hide_the_passes_that_ran_beside_it() {
        let mut repository = Repository::default();
        repository.write(old("before", 90, [5, 5]));
        let mut slow = old("slow", 91, [2, 2]);
        repository.lineage().place(&mut slow);
        repository.write(old("pass", 92, [6, 6]));
        repository.manifests.push(slow);
        assert!(repository.lineage().hides(&repository.manifests[1]));
        repository.write(old("again", 93, [6, 6]));
        assert!(!repository.lineage().hides(&repository.manifests[3]));
        assert!(repository.order().starts_with("again"));
    }

    #[test]
    fn an_unreadable_manifest_is_placed_by_the_time_of_its_object() {
        let mut repository = Repository::default();
        repository.write(old("a", 90, [5, 5]));
        repository.write(old("b", 92, [5, 6]));
        let mut found = repository.found();
        for (id, day) in [("x", 93), ("y", 91)] {
            let missing = Err(Error::Missing(id.to_owned()));
            found.push(Found::new(id.to_owned(), missing, None, day * DAY_MS, TODAY * DAY_MS));
        }
        assert_eq!(ids(sort(found, &[])), "x b y a");
    }
}
