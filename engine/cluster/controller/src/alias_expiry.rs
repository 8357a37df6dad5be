//! Makes disposable aliases expire. The leader of the control group proposes each expiry.

use estafette_node::Peers;
use estafette_node::job::{Done, Job, JobResult, Jobs, Postponed};
use std::sync::Arc;
use std::time::Duration;

/// The interval at which the leader of the control group looks for expired aliases.
const EXPIRY_INTERVAL: Duration = Duration::from_secs(1);
/// The most aliases that expire in one interval.
const EXPIRIES_MAX: usize = 100;

pub(crate) fn start(peers: &Arc<Peers>, jobs: &mut Jobs) {
    jobs.add(Job::every("alias-expiry", EXPIRY_INTERVAL).on_control_leader(), peers, expire);
}

async fn expire(peers: Arc<Peers>) -> JobResult {
    let Some(now_ms) = peers.confirmed_time_ms() else { return Ok(Postponed) };
    let mut result = Ok(Done);
    let due: Vec<_> = peers.directory().read().due_expiries(now_ms).take(EXPIRIES_MAX).collect();
    for change in due {
        if let Err(error) = peers.system_change(change).await {
            result = Err(error.into());
        }
    }
    result
}
