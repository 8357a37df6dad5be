//! Kills a node with SIGKILL and restarts it later. Some rounds kill it again during startup.
//!
//! Expected: acknowledged mail survives on the other nodes, the shards that the node led fail over
//! within a few seconds, and the restarted node catches up without intervention.

use super::Scene;
use crate::error::Stop;

/// Inverse probability that the node is killed again during startup.
const AGAIN_ONE_IN: u64 = 3;

pub(super) async fn kill(mut scene: Scene) -> Result<(), Stop> {
    scene.member().await?.kill();
    scene.hold().await;
    while scene.random.one_in(AGAIN_ONE_IN) {
        let mut random = scene.random.fork();
        scene.member().await?.launch(&mut random)?;
        scene.pause_ms(0..600).await;
        scene.member().await?.kill();
    }
    let mut random = scene.random.fork();
    scene.member().await?.launch(&mut random)?;
    Ok(())
}
