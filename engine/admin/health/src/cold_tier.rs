//! The checks of the cold tier. They use the results of its passes and probes, and never ask the bucket.

use super::server::CLUSTER;
use super::{List, Outcome};
use crate::Health;
use estafette_api_types::HealthSeverity::{Critical, Warning};
use estafette_api_types::{ColdTierState, ColdTierStatus};
use std::time::Duration;

const STATUS_TIME_MAX: Duration = Duration::from_secs(3);

/// The results for a cold tier that is in use.
pub(super) struct Results {
    working: Outcome,
    readable: Outcome,
}

/// Returns `None` if the server does not use the tier.
pub(super) async fn survey(health: &Health) -> Option<Results> {
    let tier = &health.cold_tier;
    let has_started = health.directory().cold_tier().is_some();
    if !tier.is_configured() && !has_started {
        return None;
    }
    match tokio::time::timeout(STATUS_TIME_MAX, tier.status()).await {
        Ok(status) => Results::judge(&status),
        Err(_) => Some(Results { working: Outcome::unknown(), readable: Outcome::unknown() }),
    }
}

impl Results {
    pub(super) fn judge(status: &ColdTierStatus) -> Option<Results> {
        let problem = status.problems.first();
        // The bucket may have left the settings while it still holds mail.
        if status.state == ColdTierState::Off && problem.is_none() {
            return None;
        }
        let has_reports =
            status.state != ColdTierState::Starting && status.shards.iter().all(|shard| shard.node.is_some());
        // A pass with a problem may have skipped accounts.
        let has_counts = problem.is_none() && status.shards.iter().all(|shard| shard.finished_ms.is_some());
        Some(Results {
            working: Outcome::fails_if(problem.is_some()).because(problem).if_complete(has_reports),
            readable: Outcome::counting(status.unreadable_messages)
                .if_complete(has_counts || status.state == ColdTierState::Starting),
        })
    }
}

pub(super) fn add(list: &mut List, results: Option<Results>) {
    let Some(Results { working, readable }) = results else { return };
    list.add("cold-tier", Warning, CLUSTER, working);
    list.add("cold-mail", Critical, CLUSTER, readable);
}
