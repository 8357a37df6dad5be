//! Gathers the reports of the shards' leaders. The bucket is not asked.

use crate::{ColdTier, Error, millis};
use estafette_api_types::{ColdShard, ColdTierState, ColdTierStatus};
use estafette_node::{AsJson, Channel, PeerCall};
use std::sync::Arc;
use std::time::Duration;

/// Asks a node for its problem, and for the reports of the shards that it leads.
const STATUS: PeerCall<(), (Option<String>, AsJson<Vec<ColdShard>>)> =
    PeerCall::new("cold-tier-status", Channel::Entries, Duration::from_secs(2));

pub(crate) fn serve(tier: &Arc<ColdTier>) {
    tier.mail.peers().serve(STATUS, tier, |tier, _, ()| async move {
        let lacks_bucket = !tier.is_configured() && tier.record().is_some_and(|record| !record.is_recalled);
        let problem = tier.problem.lock().clone().or(lacks_bucket.then(|| Error::NotConfigured.to_string()));
        (problem.map(|text| format!("node {}: {text}", tier.mail.peers().id())), AsJson(tier.led_reports()))
    });
}

fn sum(shards: &[ColdShard], field: fn(&ColdShard) -> u64) -> u64 {
    shards.iter().map(field).fold(0, u64::saturating_add)
}

impl ColdTier {
    fn led_reports(&self) -> Vec<ColdShard> {
        let led = self.mail.shards().led();
        let node = Some(self.mail.peers().id().0);
        let mut reports = self.reports.lock();
        reports.retain(|shard, _| led.contains(shard));
        led.iter()
            .map(|shard| ColdShard {
                shard: shard.0,
                node,
                ..reports.get(shard).cloned().unwrap_or_default()
            })
            .collect()
    }

    pub(crate) fn record_metrics(&self) {
        let shards = self.led_reports();
        metrics::gauge!("estafette_cold_messages").set(sum(&shards, |one| one.messages) as f64);
        metrics::gauge!("estafette_cold_bucket_bytes").set(sum(&shards, |one| one.bucket_bytes) as f64);
        metrics::gauge!("estafette_cold_unreadable_messages")
            .set(sum(&shards, |one| one.unreadable_messages) as f64);
    }

    /// Describes the whole cluster's cold tier as of the latest passes. It needs no quorum.
    #[crate::boxed]
    pub async fn status(&self) -> ColdTierStatus {
        let peers = self.mail.peers();
        let record = self.record();
        let mut nodes = self.mail.peers().members();
        nodes.retain(|node| (self.is_configured() || record.is_some()) && peers.reaches(*node));
        let mut problems = Vec::new();
        let mut reports = Vec::new();
        for (problem, AsJson(led)) in peers.call_all(STATUS, nodes, &()).await.0 {
            problems.extend(problem);
            reports.extend(led);
        }
        let report = |shard: u32| {
            let latest = reports.iter().filter(|one| one.shard == shard).max_by_key(|one| one.finished_ms);
            latest.cloned().unwrap_or(ColdShard { shard, ..ColdShard::default() })
        };
        let shards: Vec<_> =
            self.mail.directory().read().shards().iter().map(|shard| report(shard.0)).collect();
        problems.extend(
            shards
                .iter()
                .flat_map(|one| one.problems.iter().map(|text| format!("shard {}: {text}", one.shard))),
        );
        ColdTierStatus {
            state: match record {
                _ if !self.is_configured() => ColdTierState::Off,
                None => ColdTierState::Starting,
                Some(record) if record.is_recalled => ColdTierState::Recalling,
                Some(_) => ColdTierState::Active,
            },
            location: self
                .settings
                .get()
                .place()
                .zip(record)
                .map(|(place, record)| format!("s3://{place}/{:016x}", record.id)),
            move_after_ms: millis(self.settings.get().move_after.get()),
            request: record.map_or(0, |record| record.request),
            messages: sum(&shards, |one| one.messages),
            message_bytes: sum(&shards, |one| one.message_bytes),
            packs: sum(&shards, |one| one.packs),
            bucket_bytes: sum(&shards, |one| one.bucket_bytes),
            unreadable_messages: sum(&shards, |one| one.unreadable_messages),
            shards,
            problems,
        }
    }
}
