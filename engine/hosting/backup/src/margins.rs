//! Records the margins of restores in the repository, so that a later restore of an earlier state skips
//! their IDs too (decision 097).
//!
//! A record is the empty object `locks/TIME-STATE-MARGIN.restored`. It is among the locks, because a full
//! disk has no room for another folder, and the server could not use one that root has created. A margin
//! is measured as in [`Reopening::margin_ms`].

use crate::Error;
use crate::repository::{LOCKS, RESTORED, Repository};
use crate::run::Run;
use estafette_mailbox::backup::Reopening;
use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

/// The record of an installation is wider by this time, so that it covers the job's other accounts.
const JOB_MS: u64 = 3_600_000;

/// One restore or recovery.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Restored {
    time_ms: u64,
    /// The restored state has no change from after this time.
    state_ms: u64,
    margin_ms: u64,
}

impl Restored {
    fn named(name: &str) -> Option<Restored> {
        let mut numbers = name.strip_suffix(RESTORED)?.split('-').map(|number| number.parse().ok());
        Some(Restored { time_ms: numbers.next()??, state_ms: numbers.next()??, margin_ms: numbers.next()?? })
    }

    fn write(self, repository: &Repository) -> Result<(), Error> {
        let Restored { time_ms, state_ms, margin_ms } = self;
        repository.put(&format!("{LOCKS}/{time_ms}-{state_ms}-{margin_ms}{RESTORED}"), Vec::new())
    }
}

fn recorded(repository: &Repository) -> Result<Vec<Restored>, Error> {
    let mut names = BTreeSet::from_iter(repository.written_later(LOCKS)?);
    names.extend(repository.list(LOCKS)?.into_iter().map(|one| one.name));
    Ok(names.iter().filter_map(|name| Restored::named(name)).collect())
}

/// Lists the times of the recorded restores, in ms since 1970.
pub(crate) fn times_ms(repository: &Repository) -> Result<Vec<u64>, Error> {
    Ok(recorded(repository)?.into_iter().map(|one| one.time_ms).collect())
}

/// The most that restores can have added to a counter since `since_ms`. Two margins add up only if the
/// second restore can have begun with the result of the first.
fn skipped_ms(mut all: Vec<Restored>, since_ms: u64) -> u64 {
    all.sort_unstable();
    // The time of each restore, and the highest sum until then.
    let mut sums = Vec::<(u64, u64)>::new();
    let mut highest = 0;
    for one in all.into_iter().filter(|one| one.time_ms >= since_ms) {
        let before = sums.iter().rfind(|(time_ms, _)| *time_ms <= one.state_ms).map_or(0, |(_, sum)| *sum);
        highest = before.saturating_add(one.margin_ms).max(highest);
        sums.push((one.time_ms, highest));
    }
    highest
}

/// Widens the margin of a restore of everything or a recovery by the recorded ones, and records the result.
/// A repository that refuses the record is reported, but does not prevent the restore.
pub(crate) fn reserve(run: &Run, how: Reopening, state_ms: u64) -> Result<Reopening, Error> {
    // Any restore may have followed a backup from the future.
    let since_ms = if how.backup_ms > how.now_ms { 0 } else { how.backup_ms };
    let how = Reopening { skipped_ms: skipped_ms(recorded(&run.repository)?, since_ms), ..how };
    record(run, Restored { time_ms: how.now_ms, state_ms, margin_ms: how.margin_ms() });
    Ok(how)
}

/// Records the margin of an installed account, unless an earlier record of the job covers it.
pub(crate) fn record_installation(run: &Run, how: Reopening, state_ms: u64) {
    if how.margin_ms() > run.recorded_margin_ms.load(Ordering::Relaxed) {
        let margin_ms = how.margin_ms().saturating_add(JOB_MS);
        run.recorded_margin_ms.store(margin_ms, Ordering::Relaxed);
        record(run, Restored { time_ms: how.now_ms, state_ms, margin_ms });
    }
}

fn record(run: &Run, restored: Restored) {
    if let Err(error) = restored.write(&run.repository) {
        let advice = "use --new-uidvalidity if you later restore everything from a backup that exists today";
        run.left_out("the record of this restore", format!("{error}; {advice}"));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_margins_of_successive_restores_add_up() {
        let names = ["40-30-200.restored", "20-10-100.restored", "50-10-250.restored", "1-2.shared"];
        let all: Vec<_> = names.into_iter().filter_map(Restored::named).collect();
        assert_eq!([10, 30, 60].map(|since_ms| skipped_ms(all.clone(), since_ms)), [300, 250, 0]);
    }
}
