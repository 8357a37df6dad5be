//! Records in the directory which shards have lost their quorum, so that they get no new accounts.

use estafette_directory::{Change, ShardChange};
use estafette_node::Peers;
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_record::format::FORMAT_V0_2;
use estafette_types::ShardId;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// A shard counts as unavailable if two successive checks find it so.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

pub(crate) fn start(peers: &Arc<Peers>, jobs: &mut Jobs) {
    let job = Job::every("shard-availability", CHECK_INTERVAL).on_control_leader();
    jobs.add_with_state(job, peers, |peers, suspects| Box::pin(check(peers, suspects)));
}

/// `suspects` has the shards that the previous check has found lost.
async fn check(peers: Arc<Peers>, suspects: &mut BTreeSet<ShardId>) -> JobResult {
    if peers.directory().read().format() < FORMAT_V0_2 {
        return Ok(Done);
    }
    let before = std::mem::take(suspects);
    let shards = peers.directory().read().shards().to_vec();
    for shard in shards {
        let is_lost = peers.is_shard_lost(shard).await;
        if is_lost {
            suspects.insert(shard);
        }
        let is_recorded = peers.directory().read().shard_state(shard).is_unavailable;
        if is_lost && !is_recorded && before.contains(&shard) {
            tracing::warn!(%shard, "shard has lost its quorum, and gets no new accounts");
            peers.system_change(Change::Shard(shard, ShardChange::SetAvailable(false))).await?;
        } else if !is_lost && is_recorded {
            tracing::info!(%shard, "shard is available again");
            peers.system_change(Change::Shard(shard, ShardChange::SetAvailable(true))).await?;
        }
    }
    Ok(Done)
}
