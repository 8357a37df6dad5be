//! Joins an additional node with a token, waits until it holds replicas, and removes it again.
//!
//! Expected: mail flows throughout, the new node becomes a voter in a shard's Raft group, and its
//! removal completes only after all of its replicas have moved. Commands that fail because of other
//! faults are retried.

use super::{COMMAND_PAUSE, Cluster, Number, Scene, patiently};
use crate::cluster::control;
use crate::error::Stop;
use crate::finding::Finding;
use tokio::time::{Instant, sleep};

pub(super) async fn joins_and_leaves(mut scene: Scene) -> Result<(), Stop> {
    let cluster = scene.cluster.clone();
    let number = cluster.nodes + 1;
    let mut random = scene.random.fork();
    let mut member = cluster.member(number).await?;
    let token = patiently(async || control::token(cluster.program(), &cluster.data(1)).await).await?;
    patiently(async || control::join(&mut member, &token, &mut random).await).await?;
    member.launch(&mut random)?;
    member.serving("after it joined").await?;
    // Release the lock, because waiting for the cluster locks every member.
    drop(member);
    gets_share(&cluster, number).await?;
    scene.hold().await;
    let mut member = cluster.member(number).await?;
    let data = cluster.data(number);
    patiently(async || control::leave(cluster.program(), &data).await).await?;
    member.stop().await?;
    member.wipe()?;
    Ok(())
}

/// Waits until the node is a voter of a shard and has all blobs. A timeout is a finding.
async fn gets_share(cluster: &Cluster, number: Number) -> Result<(), Stop> {
    let end = Instant::now() + control::MOVE_WAIT;
    loop {
        let status = cluster.status().await;
        if status.as_ref().is_some_and(|status| status.has_share(number)) {
            return Ok(());
        }
        if Instant::now() > end {
            let status = status.map_or_else(|| "none".to_owned(), |status| status.text);
            return Err(Finding::NoShare { node: number, status }.into());
        }
        sleep(COMMAND_PAUSE).await;
    }
}
