//! Keeps the record of the node's clock on disk, and tells the log and the metrics about it
//! (decision 149). The rules are those of [`estafette_raft::Clock`].

use crate::Peers;
use crate::job::{Done, Due, Job, JobResult, Jobs};
use estafette_raft::ClockState;
use std::mem::{Discriminant, discriminant};
use std::sync::Arc;
use std::time::Duration;

/// The interval at which the job looks at the clock.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The interval at which the time is recorded while the judgement stays the same.
const SAVE_INTERVAL: Duration = Duration::from_secs(600);

#[derive(Default)]
struct Seen {
    was_in_doubt: bool,
    due: Due<Option<Discriminant<ClockState>>>,
}

pub(crate) fn start(peers: &Arc<Peers>, jobs: &mut Jobs) {
    let job = Job::every("clock-check", CHECK_INTERVAL).at_once();
    jobs.add_with_state(job, peers, |peers, seen| Box::pin(check(peers, seen)));
}

async fn check(peers: Arc<Peers>, seen: &mut Seen) -> JobResult {
    let state = peers.raft().clock().state();
    let is_in_doubt = !matches!(state, ClockState::Confirmed | ClockState::Comparing);
    let ahead_ms = peers.raft().groups().iter().filter_map(|group| group.time_ahead_ms()).max();
    metrics::gauge!("estafette_clock_in_doubt").set(u8::from(is_in_doubt));
    #[allow(clippy::cast_precision_loss)] // Milliseconds are exact for 285,000 years.
    metrics::gauge!("estafette_clock_offset_seconds").set(state.offset_ms() as f64 / 1000.0);
    metrics::gauge!("estafette_log_time_ahead_seconds").set(Duration::from_millis(ahead_ms.unwrap_or(0)));
    if !seen.due.begin(Some(discriminant(&state)), SAVE_INTERVAL) {
        return Ok(Done);
    }
    if is_in_doubt {
        tracing::warn!(
            ahead_seconds = state.offset_ms() / 1000,
            "the clock is in doubt, so this node purges and expires nothing; see `estafette cluster time show`"
        );
    } else if seen.was_in_doubt {
        tracing::info!("the clock is no longer in doubt");
    }
    seen.was_in_doubt = is_in_doubt;
    peers.raft().save_clock().await.map_err(|error| format!("cannot record the time: {error}"))?;
    Ok(Done)
}
