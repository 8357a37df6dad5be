//! Steps the wall clock of a node forwards or backwards, and later corrects it.
//!
//! Expected: only displayed times depend on the wall clock. Leases and timeouts use the monotonic
//! clock, and the leader sets the timestamps of log entries. UIDVALIDITY, UID and MODSEQ are
//! unaffected. A node whose clock is far from those of the others gives way to them.

use super::Scene;
use crate::error::Stop;

/// Possible clock offsets, in seconds.
const JUMPS: [i64; 4] = [20, 300, 3600, 26 * 3600];
/// Possible clock offsets of a long jump, in days.
const LONG_JUMPS: [i64; 3] = [2, 10, 400];
const SECONDS_PER_DAY: i64 = 24 * 3600;
/// Inverse probability that the node is restarted while its clock is wrong.
const RESTART_ONE_IN: u64 = 3;

/// Sets the clock wrong by days. `direction` is 1 for ahead, and -1 for behind.
pub(super) async fn long_jump(mut scene: Scene, direction: i64) -> Result<(), Stop> {
    let days = scene.random.pick(&LONG_JUMPS).copied().unwrap_or(1);
    scene.member().await?.set_clock(direction * days * SECONDS_PER_DAY)?;
    scene.hold().await;
    scene.member().await?.set_clock(0)?;
    Ok(())
}

pub(super) async fn jump(mut scene: Scene) -> Result<(), Stop> {
    for _ in 0..scene.random.within(1..4) {
        let seconds = scene.random.pick(&JUMPS).copied().unwrap_or(20);
        let seconds = if scene.random.one_in(2) { seconds } else { -seconds };
        scene.member().await?.set_clock(seconds)?;
        scene.hold().await;
        if scene.random.one_in(RESTART_ONE_IN) {
            let mut random = scene.random.fork();
            let mut member = scene.member().await?;
            member.kill();
            member.launch(&mut random)?;
        }
    }
    scene.member().await?.set_clock(0)?;
    Ok(())
}
