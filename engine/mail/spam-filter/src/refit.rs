//! Rebuilds the cluster's Bayes model in the background after its training data has changed.
//!
//! Invariant: the state is locked only to take a snapshot and to install the result. The previous
//! model classifies mail in the meantime.

use crate::StateView;
use estafette_node::job::{Done, Job, JobResult, Jobs, Pause};
use std::time::Duration;

/// The interval between checks for new training data.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The pause after a refit for each message in the model. It bounds the share of CPU time.
const PAUSE_PER_MESSAGE: Duration = Duration::from_millis(5);

pub(crate) fn start(state: &StateView, jobs: &mut Jobs) {
    jobs.add(Job::every("bayes-refit", POLL_INTERVAL), state, run);
}

/// Rebuilds the model if it is out of date.
async fn run(state: StateView) -> JobResult {
    if !state.read().training().is_stale() {
        return Ok(Done);
    }
    let Some(refit) = state.write().training_mut().take_refit() else { return Ok(Done) };
    let fitted = tokio::task::spawn_blocking(|| refit.run()).await?;
    state.write().training_mut().install(fitted);
    let (spam, ham) = state.read().training().learned();
    Ok(Pause(POLL_INTERVAL + PAUSE_PER_MESSAGE.saturating_mul(spam.saturating_add(ham))))
}
