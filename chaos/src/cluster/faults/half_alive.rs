//! Faults that leave a node running and sending heartbeats, while it cannot do all of its work.
//!
//! Expected: the node gives up its leaderships, and is ready only while it serves every account. If
//! all disks are slow alike, no node gives way.

use super::{Cluster, Fault, Number, Scene};
use crate::error::{ChaosError, Stop};

/// The delay of each fsync on a stalled disk, in milliseconds. It outlasts every fault.
const STALLED_SYNC_MS: u64 = 3_600_000;
/// The delay of each fsync while all disks are slow. One disk alone would count as slow with it.
const ALL_SLOW_SYNC_MS: u64 = 600;

/// A fault that stays the same until it is switched off.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Defect {
    pub(crate) fault: Fault,
    pub(crate) victim: Number,
    /// The other end of a cut link.
    pub(crate) partner: Number,
}

impl Defect {
    /// Injects or reverts the fault. Faults of other modules are ignored.
    pub(crate) async fn switch(self, cluster: &Cluster, is_on: bool) -> Result<(), ChaosError> {
        let Defect { fault, victim, partner } = self;
        let net = &cluster.net;
        match fault {
            Fault::StalledDisk => {
                cluster.member(victim).await?.slow_disk(if is_on { STALLED_SYNC_MS } else { 0 })
            }
            Fault::CutLink => net.cut_link(victim, partner, is_on),
            Fault::ClosedPort => net
                .others(victim)
                .try_for_each(|from| net.change(from, victim, |way| way.drops_calls = is_on)),
            Fault::BlockedCalls => {
                net.others(victim).try_for_each(|to| net.change(victim, to, |way| way.drops_calls = is_on))
            }
            Fault::LargePackets => net.others(victim).try_for_each(|other| {
                net.change(victim, other, |way| way.drops_large = is_on)?;
                net.change(other, victim, |way| way.drops_large = is_on)
            }),
            _ => Ok(()),
        }
    }
}

pub(super) async fn steady(mut scene: Scene, fault: Fault) -> Result<(), Stop> {
    let defect = Defect { fault, victim: scene.victim, partner: scene.other() };
    defect.switch(&scene.cluster, true).await?;
    scene.hold().await;
    Ok(defect.switch(&scene.cluster, false).await?)
}

pub(super) async fn all_disks_slow(mut scene: Scene) -> Result<(), Stop> {
    delay_all_syncs(&scene.cluster, ALL_SLOW_SYNC_MS).await?;
    match scene.watch.take() {
        Some(watch) => watch.require_stability(&scene.cluster).await,
        None => scene.hold().await,
    }
    Ok(delay_all_syncs(&scene.cluster, 0).await?)
}

async fn delay_all_syncs(cluster: &Cluster, ms: u64) -> Result<(), ChaosError> {
    for number in 1..=cluster.nodes {
        cluster.member(number).await?.slow_disk(ms)?;
    }
    Ok(())
}
