//! The load of all nodes during the last day.
//!
//! Each node samples itself once a minute and keeps the samples in memory, so they begin anew after
//! a restart. Longer records are the task of Prometheus.

use crate::Monitoring;
use estafette_api_types as wire;
use estafette_health::Health;
use estafette_node::job::{Job, JobResult, Jobs, Pause};
use estafette_node::{AsJson, Channel, PeerCall};
use estafette_record::{Decode, Encode};
use estafette_storage::now_ms;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::spawn_blocking;

const SAMPLE_INTERVAL_MS: u64 = 60_000;
const HOUR_MS: u64 = 3_600_000;
/// The longest period for which the load is kept, in hours.
pub const ACTIVITY_HOURS_MAX: u32 = 24;
const SAMPLES_MAX: usize = 24 * 60;
/// A response has about this many samples of each node, if there are as many.
const POINTS: u64 = 96;
/// Asks for the version, the disk and the recent load of a node.
const ACTIVITY: PeerCall<Period, AsJson<wire::NodeActivity>> =
    PeerCall::new("activity", Channel::Entries, Duration::from_secs(2));

#[rustfmt::skip]
#[derive(Clone, Copy, Encode, Decode)]
struct Period {
    #[n(0)] since_ms: u64,
    #[n(1)] step_ms: u64,
}

/// Measures the present load. It blocks.
fn sample(health: &Health) -> wire::LoadSample {
    let store = health.mail.store();
    let shards = health.mail.shards();
    let led = shards
        .all()
        .into_iter()
        .filter(|shard| shards.group(*shard).is_ok_and(|group| group.status().is_leader));
    let counters = led.filter_map(|shard| estafette_queue::read::counters(store, shard).ok());
    wire::LoadSample {
        time_ms: now_ms(),
        queue: counters.map(|counters| counters.entries).sum(),
        sessions: health.auth.sessions().count() as u64,
        disk_used_bytes: health.disk().map(|disk| disk.total_bytes.saturating_sub(disk.free_bytes)),
    }
}

/// Keeps the last sample of each step, and dates it at the start of that step.
fn thin(samples: impl Iterator<Item = wire::LoadSample>, period: Period) -> Vec<wire::LoadSample> {
    let mut steps = BTreeMap::new();
    for sample in samples.filter(|sample| sample.time_ms >= period.since_ms) {
        let time_ms = sample.time_ms - sample.time_ms % period.step_ms.max(1);
        steps.insert(time_ms, wire::LoadSample { time_ms, ..sample });
    }
    steps.into_values().collect()
}

/// Describes this node. It blocks.
fn describe(monitoring: &Monitoring, period: Period) -> wire::NodeActivity {
    let present = sample(&monitoring.health);
    let samples = thin(monitoring.samples.lock().iter().copied().chain([present]), period);
    wire::NodeActivity {
        node: monitoring.health.peers.id().0,
        hostname: monitoring.hostname.to_string(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        disk: monitoring.health.disk(),
        sessions: present.sessions,
        samples,
    }
}

impl Monitoring {
    /// Returns the version, the disk and the load of every node during the last `hours`.
    #[crate::boxed]
    pub async fn activity(&self, hours: u32) -> wire::ClusterActivity {
        let peers = &self.health.peers;
        let length_ms = u64::from(hours) * HOUR_MS;
        let step_ms = (length_ms / POINTS).next_multiple_of(SAMPLE_INTERVAL_MS);
        let period = Period { since_ms: now_ms().saturating_sub(length_ms), step_ms };
        let (responses, silent) = peers.call_all(ACTIVITY, peers.members(), &period).await;
        let unreachable_nodes = silent.iter().map(|node| node.0).collect();
        let nodes = responses.into_iter().map(|activity| activity.0).collect();
        wire::ClusterActivity { nodes, unreachable_nodes, step_ms }
    }
}

/// Samples this node and answers the other nodes, until the jobs stop.
pub(crate) fn start(monitoring: &Arc<Monitoring>, jobs: &mut Jobs) {
    monitoring
        .health
        .peers
        .serve_blocking(ACTIVITY, monitoring, |monitoring, period| AsJson(describe(monitoring, period)));
    jobs.add(
        Job::every("load-samples", Duration::from_millis(SAMPLE_INTERVAL_MS)).at_once(),
        monitoring,
        add_sample,
    );
}

async fn add_sample(monitoring: Arc<Monitoring>) -> JobResult {
    let health = Arc::clone(&monitoring.health);
    let present = spawn_blocking(move || sample(&health)).await?;
    let mut samples = monitoring.samples.lock();
    if samples.len() == SAMPLES_MAX {
        samples.pop_front();
    }
    samples.push_back(present);
    // All nodes sample at the start of each minute.
    Ok(Pause(Duration::from_millis(SAMPLE_INTERVAL_MS - now_ms() % SAMPLE_INTERVAL_MS)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_step_keeps_its_last_sample() {
        let at = |time_ms, queue| wire::LoadSample { time_ms, queue, sessions: 0, disk_used_bytes: None };
        let samples = [at(90, 1), at(110, 2), at(190, 3), at(420, 4)];
        let period = Period { since_ms: 100, step_ms: 100 };
        assert_eq!(thin(samples.into_iter(), period), [at(100, 3), at(400, 4)]);
    }
}
