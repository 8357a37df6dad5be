//! Cuts the power of a node while `store compact` rewrites its files.
//!
//! Expected: every message of the node comes back to the bit.

use super::Scene;
use crate::cluster::control;
use crate::error::Stop;

pub(super) async fn interrupted(mut scene: Scene) -> Result<(), Stop> {
    let cluster = scene.cluster.clone();
    let data = scene.cluster.data(scene.victim);
    let strike = async {
        scene.pause_ms(100..2500).await;
        scene.member().await?.lose_power()
    };
    tokio::join!(control::compact_store(cluster.program(), &data), strike).1?;
    let mut random = scene.random.fork();
    scene.member().await?.launch(&mut random)?;
    Ok(())
}
