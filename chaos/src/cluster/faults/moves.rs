//! Moves accounts between shards under load and during other faults.
//!
//! Expected: every acknowledged message exists exactly once and keeps its UID. Each shard move
//! completes, or is deferred until it can.

use super::{Scene, patiently};
use crate::cluster::control;
use crate::error::Stop;

/// The number of concurrent shard moves.
const ACCOUNTS: usize = 3;

pub(super) async fn there_and_on(mut scene: Scene) -> Result<(), Stop> {
    let program = scene.cluster.program().to_owned();
    let data = scene.cluster.data(1);
    let shards = patiently(async || control::shards_by_username(&program, &data).await).await?;
    let names: Vec<String> = shards.into_keys().collect();
    for _ in 0..ACCOUNTS {
        let Some(name) = scene.random.pick(&names).cloned() else { return Ok(()) };
        patiently(async || control::move_account(&program, &data, &name).await).await?;
    }
    scene.hold().await;
    patiently(async || control::moves_ended(&program, &data).await).await
}
