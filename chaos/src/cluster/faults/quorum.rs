//! Takes the quorum away, for a while or for good.
//!
//! Expected: the survivor acknowledges nothing without a quorum, and service resumes when the others
//! return. After `cluster recover`, the survivor has all mail that had reached it, reuses no UID, and
//! founds a cluster that empty nodes can join.

use super::{Scene, patiently};
use crate::cluster::control;
use crate::error::Stop;
use crate::finding::Finding;

/// The cluster size at which every node has a replica of every shard, and two nodes are a quorum.
pub(crate) const RECOVERABLE_NODES: usize = 3;

pub(super) async fn lost_for_a_while(mut scene: Scene) -> Result<(), Stop> {
    for number in scene.others() {
        scene.cluster.member(number).await?.kill();
    }
    scene.hold().await;
    for number in scene.others() {
        let mut random = scene.random.fork();
        scene.cluster.member(number).await?.launch(&mut random)?;
    }
    Ok(())
}

pub(super) async fn lost_for_good(mut scene: Scene) -> Result<(), Stop> {
    let cluster = scene.cluster.clone();
    let survivor = scene.victim;
    let first = scene.other();
    // A recovery loses what never reached the survivor, and the oracle forgives no loss. With one node
    // gone, every commit needs the survivor, so it only has to catch up once.
    cluster.member(first).await?.wipe()?;
    let mut caught_up = std::collections::BTreeSet::new();
    patiently(async || {
        let status = cluster.status_but(first).await.unwrap_or_default();
        let groups = status.caught_up(survivor);
        caught_up.extend((0..).zip(&groups).filter(|(_, is)| **is).map(|(group, _): (usize, _)| group));
        match !groups.is_empty() && caught_up.len() == groups.len() {
            true => Ok(()),
            false => Err(Finding::NotSettled { seconds: 0, status: status.text }.into()),
        }
    })
    .await?;
    for number in scene.others() {
        cluster.member(number).await?.wipe()?;
    }
    scene.hold().await;
    let mut random = scene.random.fork();
    let data = cluster.data(survivor);
    {
        let mut member = cluster.member(survivor).await?;
        member.kill();
        control::recover(&mut member, &mut random).await?;
        member.launch(&mut random)?;
        member.serving("after `cluster recover`").await?;
    }
    control::init(cluster.program(), &data).await?;
    for number in scene.others() {
        let token = control::token(cluster.program(), &data).await?;
        let mut member = cluster.member(number).await?;
        control::join(&mut member, &token, &mut random).await?;
        member.launch(&mut random)?;
    }
    Ok(())
}
