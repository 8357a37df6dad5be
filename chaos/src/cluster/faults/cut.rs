//! Network partitions and packet loss between nodes. Clients can always reach every node.
//!
//! Expected: the side with a quorum keeps serving. The other side accepts no mail, serves no stale
//! data, and fails requests promptly (4xx, NO). After the partition heals, the nodes converge
//! without intervention.

use super::{Number, Scene};
use crate::error::{ChaosError, Stop};
use std::ops::Range;

const LOST_PERCENT: Range<u64> = 3..35;
/// The smallest cluster in which a connected majority remains during a partial partition.
pub(crate) const PARTIAL_NODES_MIN: usize = 5;

/// The rhythm of flapping links.
struct Rhythm {
    /// The number of times that the links go down, unless the fault is watched.
    cycles: Range<u64>,
    down_ms: Range<u64>,
    up_ms: Range<u64>,
}

/// The links return before they count as broken.
const FAST: Rhythm = Rhythm { cycles: 2..12, down_ms: 50..900, up_ms: 50..900 };
/// The links count as broken in each cycle.
const SLOW: Rhythm = Rhythm { cycles: 1..4, down_ms: 3500..6000, up_ms: 500..3000 };

pub(super) async fn whole(mut scene: Scene) -> Result<(), Stop> {
    let victim = scene.victim;
    scene.cluster.net.isolate(victim, true)?;
    scene.hold().await;
    scene.cluster.net.isolate(victim, false)?;
    Ok(())
}

/// Drops packets in one direction, between the victim and either one or all other nodes.
pub(super) async fn one_way(mut scene: Scene) -> Result<(), Stop> {
    let victim = scene.victim;
    let others = scene.others();
    let others = match scene.random.within(0..3) {
        0 => vec![scene.other()],
        _ => others,
    };
    let from_victim = scene.random.one_in(2);
    let ways = others.into_iter().map(|other| if from_victim { (victim, other) } else { (other, victim) });
    let ways: Vec<_> = ways.collect();
    for (from, to) in &ways {
        scene.cluster.net.change(*from, *to, |way| way.cut = true)?;
    }
    scene.hold().await;
    for (from, to) in &ways {
        scene.cluster.net.change(*from, *to, |way| way.cut = false)?;
    }
    Ok(())
}

/// Kills a node, and leaves the leader of the control group a link to only one other node. That
/// follower still gets heartbeats, and the connected majority needs its vote.
pub(super) async fn partial(mut scene: Scene) -> Result<(), Stop> {
    let status = scene.cluster.status().await;
    let leader = status.and_then(|status| status.control_leader()).unwrap_or(scene.victim);
    if leader == scene.victim {
        scene.victim = scene.other();
    }
    let victim = scene.victim;
    let mut unreachable: Vec<Number> = scene.others().into_iter().filter(|node| *node != leader).collect();
    let follower = scene.random.pick(&unreachable).copied();
    unreachable.retain(|node| Some(*node) != follower);
    scene.member().await?.kill();
    cut_links(&scene, leader, &unreachable, true)?;
    scene.hold_with(&[victim, leader]).await;
    cut_links(&scene, leader, &unreachable, false)?;
    let mut random = scene.random.fork();
    scene.member().await?.launch(&mut random)?;
    Ok(())
}

/// Partitions and reconnects the victim in quick succession.
pub(super) async fn flapping(scene: Scene) -> Result<(), Stop> {
    let others = scene.others();
    flap(scene, &others, &FAST).await
}

/// Cuts and restores one link of the victim, for seconds at a time.
pub(super) async fn flapping_link(mut scene: Scene) -> Result<(), Stop> {
    let other = scene.other();
    flap(scene, &[other], &SLOW).await
}

async fn flap(mut scene: Scene, others: &[Number], rhythm: &Rhythm) -> Result<(), Stop> {
    let cluster = scene.cluster.clone();
    let affected = [scene.victim];
    let Some(watch) = scene.watch.take() else {
        let cycles = scene.random.within(rhythm.cycles.clone());
        return Ok(repeat_cuts(&mut scene, others, rhythm, cycles).await?);
    };
    // The check ends within its allowance.
    tokio::select! {
        _ = watch.require_service(&cluster, &affected) => {}
        result = repeat_cuts(&mut scene, others, rhythm, u64::MAX) => result?,
    }
    Ok(cut_links(&scene, scene.victim, others, false)?)
}

async fn repeat_cuts(
    scene: &mut Scene,
    others: &[Number],
    rhythm: &Rhythm,
    cycles: u64,
) -> Result<(), ChaosError> {
    for _ in 0..cycles {
        cut_links(scene, scene.victim, others, true)?;
        scene.pause_ms(rhythm.down_ms.clone()).await;
        cut_links(scene, scene.victim, others, false)?;
        scene.pause_ms(rhythm.up_ms.clone()).await;
    }
    Ok(())
}

fn cut_links(scene: &Scene, node: Number, others: &[Number], cut: bool) -> Result<(), ChaosError> {
    others.iter().try_for_each(|other| scene.cluster.net.cut_link(node, *other, cut))
}

pub(super) async fn loss(mut scene: Scene) -> Result<(), Stop> {
    let victim = scene.victim;
    let percent = u8::try_from(scene.random.within(LOST_PERCENT)).unwrap_or(0);
    for lost in [percent, 0] {
        for other in scene.others() {
            scene.cluster.net.change(victim, other, |way| way.lost_percent = lost)?;
            scene.cluster.net.change(other, victim, |way| way.lost_percent = lost)?;
        }
        if lost > 0 {
            scene.hold().await;
        }
    }
    Ok(())
}
