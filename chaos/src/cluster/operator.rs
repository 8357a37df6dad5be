//! The operator's response to database corruption: a node that reports corruption and exits is
//! wiped and rejoined.
//!
//! A three-node cluster cannot survive two corrupt nodes, and corruption in rarely read data can
//! stay latent. After a round that corrupted a node, `estafette check` therefore verifies its data
//! directory before another node is corrupted.

use super::Cluster;
use super::faults::Scene;
use super::faults::wipe::empty_and_join;
use super::net::Number;
use super::verify;
use crate::error::Stop;
use crate::random::Random;
use crate::world::{Checked, check};
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// Wipes and rejoins the nodes that have reported injected corruption. Returns whether there were
/// any.
pub(super) async fn replace_damaged(cluster: &Arc<Cluster>, random: &mut Random) -> Result<bool, Stop> {
    let mut some = false;
    for number in 1..=cluster.nodes {
        if cluster.member(number).await?.says_damaged() {
            replace(cluster, number, random).await?;
            some = true;
        }
    }
    Ok(some)
}

async fn replace(cluster: &Arc<Cluster>, victim: Number, random: &mut Random) -> Result<(), Stop> {
    cluster.replaced.fetch_add(1, Ordering::SeqCst);
    let mut scene = Scene::new(cluster, victim, random.fork());
    empty_and_join(&mut scene).await
}

/// Checks the data directories of corrupted nodes that have not been wiped since, and waits until
/// all replicas are complete again.
pub(super) async fn inspect(cluster: &Arc<Cluster>, random: &mut Random) -> Result<(), Stop> {
    let mut some = false;
    for number in 1..=cluster.nodes {
        let is_suspect = cluster.member(number).await?.suspect;
        if is_suspect {
            inspect_one(cluster, number, random).await?;
            some = true;
        }
    }
    if some && !verify::settle(cluster, random).await? {
        return Err(verify::not_settled(cluster).await.into());
    }
    Ok(())
}

/// Restarts the node if the check passes, and rebuilds it otherwise.
async fn inspect_one(cluster: &Arc<Cluster>, number: Number, random: &mut Random) -> Result<(), Stop> {
    let mut member = cluster.member(number).await?;
    // The node may detect its corruption during shutdown, so accept any exit status.
    member.end().await?;
    if !matches!(check(cluster.program(), &member.data()).await?, Checked::Clean) {
        drop(member);
        return replace(cluster, number, random).await;
    }
    member.suspect = false;
    member.launch(random)?;
    member.serving("after a check that found nothing").await?;
    Ok(())
}
