//! The nightly backup, and the gauges that describe the configured repository.
//!
//! The schedule keeps no state of its own. A backup is due unless the newest scheduled and checked one
//! dates from between the latest scheduled time and now. A run that was missed, interrupted or falsely
//! dated is therefore made up, and another node can take over.

use crate::order::CLOCK_TOLERANCE_MS;
use crate::prune::DAY_MS;
use crate::{Backups, Error, Requester, Settings, Task};
use estafette_api_types as wire;
use estafette_directory::{Actor, Origin};
use estafette_node::job::{Done, Due, Job, JobResult, Jobs, NotDue};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The delay after the start, in which the node connects to the others, and between looks at the clock.
const TICK: Duration = Duration::from_secs(5);
/// The interval between listings of the repository.
const LISTING_INTERVAL: Duration = Duration::from_secs(600);
/// The interval between the first two attempts at a night's backup, if the first has failed. It doubles
/// with each further attempt.
const RETRY_INTERVAL_MIN: Duration = Duration::from_secs(15);
/// The longest interval between attempts at the same night's backup.
const RETRY_INTERVAL_MAX: Duration = Duration::from_secs(3600);

/// The first scheduled time after `now_ms`.
pub(crate) fn next_ms(settings: &Settings, now_ms: u64) -> Option<u64> {
    let today = now_ms / DAY_MS * DAY_MS + settings.time_of_day_ms()?;
    Some(if today > now_ms { today } else { today + DAY_MS })
}

/// Whether the night before the scheduled time `next_ms` has its backup. `items` is sorted newest first.
fn has_backup(items: &[wire::Backup], next_ms: u64) -> bool {
    let newest = items.iter().find(|one| one.scheduled && one.checked_ms.is_some());
    newest.is_some_and(|one| {
        !one.future && one.missing_shards.is_empty() && one.time_ms >= next_ms.saturating_sub(DAY_MS)
    })
}

/// Lists the configured repository, and updates the gauges.
pub(crate) async fn observe(backups: &Arc<Backups>) -> Result<Vec<wire::Backup>, Error> {
    let newest = metrics::gauge!("estafette_backup_last_timestamp_seconds");
    let verified = metrics::gauge!("estafette_backup_last_verified_timestamp_seconds");
    let size = metrics::gauge!("estafette_backup_last_size_bytes");
    let items = backups.describe(wire::BackupLocation::default(), None).await?.items;
    let seconds = |backup: Option<&wire::Backup>| backup.map_or(0, |backup| backup.time_ms / 1000) as f64;
    // A time in the future would silence the alerts until it has passed.
    let mut dated = items.iter().filter(|backup| !backup.future);
    newest.set(seconds(dated.clone().next()));
    verified.set(seconds(dated.find(|backup| backup.state == wire::BackupState::Verified)));
    size.set(items.first().map_or(0, |backup| backup.bytes) as f64);
    Ok(items)
}

/// The latest attempt of this node at a nightly backup.
struct Attempt {
    /// The scheduled time that follows it.
    next_ms: Option<u64>,
    job: String,
    began: Instant,
    /// The number of earlier attempts for the same night.
    earlier: u32,
}

impl Attempt {
    /// The time from its start until the next attempt. The cause of a failure often passes quickly, as
    /// when a node restarts.
    fn retry_interval(&self, has_failed: bool) -> Duration {
        if !has_failed {
            return RETRY_INTERVAL_MAX;
        }
        RETRY_INTERVAL_MIN.saturating_mul(2_u32.saturating_pow(self.earlier)).min(RETRY_INTERVAL_MAX)
    }
}

#[derive(Default)]
struct State {
    /// The last listing, with the scheduled time that followed it and whether a retry was due.
    listing: Due<(Option<u64>, bool)>,
    attempt: Option<Attempt>,
    /// The time of the last look at the clock, in ms since 1970.
    looked_ms: u64,
}

pub(crate) fn start(backups: &Arc<Backups>, jobs: &mut Jobs) {
    let job = Job::every("backup-schedule", TICK);
    jobs.add_with_state(job, backups, |backups, state| Box::pin(run(backups, state)));
}

async fn run(backups: Arc<Backups>, state: &mut State) -> JobResult {
    let peers = backups.live.mail.peers();
    let now_ms = backups.live.now_ms();
    if std::mem::replace(&mut state.looked_ms, now_ms).abs_diff(now_ms) > CLOCK_TOLERANCE_MS {
        // After a jump of the clock, other backups lie in the future.
        state.listing = Due::default();
    }
    crate::continuous::withdraw_future_time(&backups, now_ms);
    let next = next_ms(&backups.environment.settings.get(), now_ms);
    let previous = state.attempt.as_ref().filter(|attempt| attempt.next_ms == next);
    let earlier = previous.map_or(0, |attempt| attempt.earlier.saturating_add(1));
    let may_attempt = previous.is_none_or(|attempt| {
        attempt.began.elapsed() >= attempt.retry_interval(backups.has_failed(&attempt.job))
    });
    // A member that has lost its disk must not make an empty server the cluster's newest backup.
    if peers.awaits_cluster() || !state.listing.begin((next, may_attempt), LISTING_INTERVAL) {
        return Ok(NotDue);
    }
    // If the repository cannot be listed, the backup fails too, and shows the reason.
    let listed = observe(&backups).await;
    let is_done = next.is_none_or(|next| listed.as_ref().is_ok_and(|items| has_backup(items, next)));
    if !is_done && may_attempt {
        // An election at the scheduled time must not postpone the backup until the next listing.
        peers.directory_barrier().await.inspect_err(|_| state.listing = Due::default())?;
        let by = Requester { actor: Actor::System, origin: Origin::Internal, only: None };
        if backups.node_for(&wire::BackupLocation::default()).await == peers.id()
            && let Ok(job) = backups.submit_here(Task::Scheduled, by)
        {
            state.attempt = Some(Attempt { next_ms: next, job: job.id, began: Instant::now(), earlier });
        }
    }
    listed.map_err(|error| format!("cannot list the backups: {error}"))?;
    Ok(Done)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::{Check, Manifest};
    use crate::repository::Found;

    #[test]
    fn the_next_time_is_always_ahead() {
        let at =
            |time: &str, now_ms| next_ms(&Settings { time: time.to_owned(), ..Settings::default() }, now_ms);
        let two = 2 * 3_600_000;
        assert_eq!(at("02:00", DAY_MS + two - 1), Some(DAY_MS + two));
        assert_eq!(at("02:00", DAY_MS + two), Some(2 * DAY_MS + two));
        assert_eq!([at("", 0), at("24:00", 0), at("2", 0)], [None; 3]);
    }

    #[test]
    fn only_a_failed_attempt_is_repeated_soon() {
        let seconds = |earlier, has_failed| {
            let attempt = Attempt { next_ms: None, job: String::new(), began: Instant::now(), earlier };
            attempt.retry_interval(has_failed).as_secs()
        };
        assert_eq!([0, 1, 7, 8, 99].map(|earlier| seconds(earlier, true)), [15, 30, 1920, 3600, 3600]);
        assert_eq!(seconds(0, false), 3600);
    }

    #[test]
    fn a_false_date_does_not_stand_in_for_a_night() {
        let night = |day: u64, today: u64| {
            let manifest = Manifest { time_ms: day * DAY_MS, scheduled: true, ..Manifest::default() };
            let check = Check { id: String::new(), time_ms: 0, is_intact: true };
            Found::new(String::new(), Ok(manifest), Some(check), 0, today * DAY_MS).summary
        };
        assert!(has_backup(&[night(5, 5), night(15, 5)], 6 * DAY_MS));
        assert!(!has_backup(&[night(15, 5), night(4, 5)], 6 * DAY_MS));
        // The false date has come.
        assert!(!has_backup(&[night(14, 15), night(15, 15)], 16 * DAY_MS));
    }
}
