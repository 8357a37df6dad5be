//! Performs a rolling restart, as for an upgrade.
//!
//! Expected: the cluster status reports each node as safe to stop, each node shuts down cleanly,
//! and no client that follows readiness is refused.

use super::{Scene, patiently};
use crate::cluster::control;
use crate::error::Stop;
use crate::finding::Finding;
use estafette_directory::FORMAT_NEWEST;
use std::time::Duration;
use tokio::time::Instant;

/// Timeout for the status to report a node as safe to stop.
const SAFE_WAIT: Duration = Duration::from_secs(90);
/// How long the operator waits for all nodes to be ready after a restart.
const READY_WAIT: Duration = Duration::from_secs(20);
const LOOK_PAUSE: Duration = Duration::from_millis(300);

pub(super) async fn restart(mut scene: Scene) -> Result<(), Stop> {
    let cluster = scene.cluster.clone();
    match scene.watch.take() {
        Some(watch) => watch.require_no_refusals(&cluster, restart_each(&mut scene)).await,
        None => restart_each(&mut scene).await,
    }
}

async fn restart_each(scene: &mut Scene) -> Result<(), Stop> {
    for number in 1..=scene.cluster.nodes {
        restart_one(scene, number, None).await?;
        // An overlapping fault may keep a node unready. The status still decides what is safe.
        scene.cluster.await_readiness(READY_WAIT).await;
    }
    Ok(())
}

/// Lets the nodes offer the newest cluster format one at a time, and takes the first back before the
/// last does. The format must be activated at the end, and not before.
pub(super) async fn upgrade(mut scene: Scene) -> Result<(), Stop> {
    let cluster = scene.cluster.clone();
    let last = scene.cluster.nodes;
    let format = || patiently(async || control::format(cluster.program(), &cluster.data(last)).await);
    let unexpected = |format| Finding::Command {
        command: "estafette cluster status".into(),
        output: format!("format {format}"),
    };
    let before = format().await?;
    let mut steps: Vec<_> = (1..last).map(|number| (number, false)).collect();
    steps.extend([(1, true), (last, last == 1)]);
    for (number, holds_format) in steps {
        restart_one(&mut scene, number, Some(holds_format)).await?;
    }
    let held = format().await?;
    if held != before {
        return Err(unexpected(held).into());
    }
    restart_one(&mut scene, 1, Some(false)).await?;
    patiently(async || match control::format(cluster.program(), &cluster.data(last)).await? {
        FORMAT_NEWEST => Ok(()),
        format => Err(unexpected(format).into()),
    })
    .await
}

async fn restart_one(scene: &mut Scene, number: usize, holds_format: Option<bool>) -> Result<(), Stop> {
    safe(scene, number).await?;
    let mut random = scene.random.fork();
    {
        let mut member = scene.cluster.member(number).await?;
        member.stop().await?;
        member.holds_format = holds_format.unwrap_or(member.holds_format);
        member.launch(&mut random)?;
        member.serving("after a rolling restart").await?;
    }
    scene.pause_ms(0..1000).await;
    Ok(())
}

/// Waits until the status says that the node may be stopped.
async fn safe(scene: &Scene, number: usize) -> Result<(), Stop> {
    if !scene.cluster.manner.mesh {
        return Ok(());
    }
    let end = Instant::now() + SAFE_WAIT;
    loop {
        let status = scene.cluster.status().await;
        if status.as_ref().is_some_and(|status| status.safe_to_stop(number)) {
            return Ok(());
        }
        if Instant::now() > end {
            let status = status.map_or_else(|| "none".to_owned(), |status| status.text);
            return Err(Finding::NotSettled { seconds: SAFE_WAIT.as_secs(), status }.into());
        }
        tokio::time::sleep(LOOK_PAUSE).await;
    }
}
