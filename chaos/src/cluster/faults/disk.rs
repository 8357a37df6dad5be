//! Full, slow and failing disks.
//!
//! Expected: a disk fault on one node does not stop the others. A node with a full disk accepts
//! mail again once space is free. A node whose fsync failed acknowledges no further writes on its
//! own and must be restarted.

use super::Scene;
use crate::error::Stop;

/// Free space on a nearly full disk.
const LEFT_BYTES: u64 = 90 * 1024 * 1024;
const SYNC_MS: std::ops::Range<u64> = 20..1500;
/// The delay of each fsync, in milliseconds, at which a node must give way.
pub(crate) const SLOW_SYNC_MS: u64 = 2000;
/// Log messages that show that a node needs a restart.
const NO_MORE: [&str; 1] = ["the store is read-only"];

pub(super) async fn full(mut scene: Scene) -> Result<(), Stop> {
    let left = if scene.random.one_in(2) { 0 } else { LEFT_BYTES };
    scene.member().await?.disk.fill(left)?;
    scene.hold().await;
    let mut random = scene.random.fork();
    let mut member = scene.member().await?;
    member.disk.relieve();
    if member.says(&NO_MORE) {
        // The disk filled up during a write to the log.
        member.end().await?;
        member.launch(&mut random)?;
    }
    Ok(())
}

pub(super) async fn slow(mut scene: Scene) -> Result<(), Stop> {
    let ms = if scene.watch.is_some() { SLOW_SYNC_MS } else { scene.random.within(SYNC_MS) };
    scene.member().await?.slow_disk(ms)?;
    scene.hold().await;
    scene.member().await?.slow_disk(0)?;
    Ok(())
}

pub(super) async fn sync_fails(mut scene: Scene) -> Result<(), Stop> {
    scene.member().await?.fail_syncs(true)?;
    scene.hold().await;
    let by_force = scene.random.one_in(2);
    let mut random = scene.random.fork();
    let mut member = scene.member().await?;
    if by_force {
        member.kill();
    } else {
        member.end().await?;
    }
    member.fail_syncs(false)?;
    member.launch(&mut random)?;
    Ok(())
}
