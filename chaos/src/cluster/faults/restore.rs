//! Destroys the quorum of a shard, or the whole cluster, and repairs it under load. A node crashes at a random
//! moment of each repair.
//!
//! Expected: after `cluster rebuild-shard` or `backup restore --all --nodes`, all mail is there that the
//! survivor or the backup had, and no UID is reused. The oracle forgives no loss, so both faults first make
//! sure that this is all acknowledged mail.

use super::{Number, Scene, patiently, wipe};
use crate::cluster::{Cluster, control};
use crate::error::Stop;
use crate::finding::Finding;
use std::collections::BTreeSet;

/// The smallest cluster whose control group outlives the quorum of a shard.
pub(crate) const SHARD_LOSS_NODES_MIN: usize = 5;
/// The time from the start of a repair until a node crashes, in milliseconds.
const CRASH_MS: std::ops::Range<u64> = 0..2500;
/// The place of the harness in the network.
const CLIENTS: Number = 0;

async fn operate(cluster: &Cluster, via: Number, words: &[&str]) -> Result<(), Stop> {
    control::operate(cluster.program(), &cluster.data(via), words).await
}

async fn crash(scene: &mut Scene, number: Number) -> Result<(), Stop> {
    scene.pause_ms(CRASH_MS).await;
    let mut random = scene.random.fork();
    let mut member = scene.cluster.member(number).await?;
    member.kill();
    member.launch(&mut random)?;
    member.serving("after a crash during a repair").await.map(drop)
}

/// Mail for an unavailable shard waits in the queue of another, and a repair holds the queue.
async fn release_queue(cluster: &Cluster, via: Number) -> Result<(), Stop> {
    patiently(async || operate(cluster, via, &["queue", "release", "--held"]).await).await
}

pub(super) async fn lose_shard(mut scene: Scene) -> Result<(), Stop> {
    let cluster = scene.cluster.clone();
    let status = cluster.required_status().await?;
    let first = scene.victim;
    let partner =
        scene.others().into_iter().find(|other| !status.sole_survivors(&[first, *other]).is_empty());
    let Some(second) = partner else { return Ok(()) };
    let doomed = status.sole_survivors(&[first, second]);
    // With one node gone, every commit needs the survivor, so it only has to catch up once.
    cluster.member(first).await?.wipe()?;
    let mut behind: BTreeSet<_> = doomed.iter().copied().collect();
    patiently(async || {
        let status = cluster.status_but(first).await.unwrap_or_default();
        behind.retain(|(shard, survivor)| !status.is_level(*shard, *survivor));
        if behind.is_empty() {
            Ok(())
        } else {
            Err(Finding::NotSettled { seconds: 0, status: status.text }.into())
        }
    })
    .await?;
    cluster.member(second).await?.wipe()?;
    scene.hold().await;
    for (shard, survivor) in doomed.iter().copied() {
        let number = shard.to_string();
        let rebuild = patiently(async || {
            let result = operate(&cluster, survivor, &["cluster", "rebuild-shard", &number, "--yes"]).await;
            // The crash ends the command, but not the rebuild.
            let leader = cluster.status().await.and_then(|status| status.shard_leader(shard));
            if leader == Some(survivor)
                && result.is_err()
                && has_quorum(&cluster, shard, &[first, second]).await
            {
                return Ok(());
            }
            result
        });
        let (rebuilt, crashed) = tokio::join!(rebuild, crash(&mut scene, survivor));
        crashed.and(rebuilt)?;
    }
    let via = doomed.first().map_or(first, |(_, survivor)| *survivor);
    release_queue(&cluster, via).await?;
    let mut former = Vec::new();
    for lost in [first, second] {
        scene.victim = lost;
        let old = wipe::join_empty(&mut scene, via).await?;
        scene.member().await?.serving(wipe::EMPTIED).await?;
        wipe::leave_soon(&scene, via, old).await?;
        former.push(old);
    }
    for old in former {
        wipe::has_left(&scene, old).await?;
    }
    Ok(())
}

async fn has_quorum(cluster: &Cluster, shard: u64, lost: &[Number]) -> bool {
    cluster.status().await.is_some_and(|status| status.has_quorum(shard, lost))
}

pub(super) async fn lose_cluster(mut scene: Scene) -> Result<(), Stop> {
    let cluster = scene.cluster.clone();
    let mut random = scene.random.fork();
    let first = scene.victim;
    let repository = cluster.manner.folder.join("repository");
    let place = repository.to_string_lossy().into_owned();
    let location = ["--repository", place.as_str(), "--no-encryption"];
    // The restart ends the old connections, and no new one succeeds, so nothing is acknowledged after the backup.
    for number in 1..=cluster.nodes {
        cluster.net.change(number, CLIENTS, |way| way.cut = true)?;
        let mut member = cluster.member(number).await?;
        member.kill();
        member.launch(&mut random)?;
    }
    let create = [["backup", "create"].as_slice(), &location].concat();
    patiently(async || operate(&cluster, first, &create).await).await?;
    for number in 1..=cluster.nodes {
        cluster.member(number).await?.wipe()?;
    }
    cluster.net.heal()?;
    {
        let mut member = cluster.member(first).await?;
        control::restore(&mut member, &location, cluster.nodes, &mut random).await?;
        member.launch(&mut random)?;
        member.serving("after `backup restore`").await?;
    }
    let data = cluster.data(first);
    control::init(cluster.program(), &data).await?;
    for number in scene.others() {
        let token = control::token(cluster.program(), &data).await?;
        let mut member = cluster.member(number).await?;
        control::join(&mut member, &token, &mut random).await?;
        member.launch(&mut random)?;
    }
    for number in [scene.other(), first] {
        crash(&mut scene, number).await?;
    }
    patiently(async || operate(&cluster, first, &["backup", "progress", "--wait"]).await).await?;
    release_queue(&cluster, first).await?;
    Ok(crate::folder::remove(&repository)?)
}
