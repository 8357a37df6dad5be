//! Pauses a node with SIGSTOP and resumes it with SIGCONT.
//!
//! Expected: other nodes take over the groups that it led. The resumed node is unaware of the
//! pause, but must neither acknowledge writes as a stale leader nor serve stale reads.

use super::Scene;
use crate::error::Stop;
use rustix::process::Signal;

pub(super) async fn stop(mut scene: Scene) -> Result<(), Stop> {
    for _ in 0..scene.random.within(1..4) {
        scene.member().await?.signal(Signal::STOP);
        scene.hold().await;
        scene.member().await?.signal(Signal::CONT);
        scene.pause_ms(0..1500).await;
    }
    Ok(())
}
