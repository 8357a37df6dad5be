//! Kills a leader while it sends a snapshot to a node that rejoined with an empty data directory.
//!
//! Expected: a new leader completes the transfer, and the node is not considered up to date before
//! then. The node's old identity may remain a voter until it is removed, so the quorum may be lost
//! until the killed leader returns.
//!
//! The harness detects the transfer in the sender's log. A snapshot counts towards
//! `snapshots_interrupted` if it is larger than the throttled link can have carried so far; data in
//! flight is dropped. If the Raft logs have not been compacted, there may be no snapshot to
//! interrupt.

use super::{Number, Scene, wipe};
use crate::error::Stop;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Timeouts for the new node to appear in the status, and for a snapshot transfer to start.
const KNOWN_WAIT: Duration = Duration::from_secs(20);
const SNAPSHOT_WAIT: Duration = Duration::from_secs(10);
/// Polling intervals for the logs and for the status.
const LOOK_PAUSE: Duration = Duration::from_millis(10);
const STATUS_PAUSE: Duration = Duration::from_millis(500);
/// The rate limit of connections to the node, which makes a transfer outlast the polling interval.
const NARROW_BYTES_PER_SECOND: u64 = 100_000;

pub(super) async fn leader_killed(mut scene: Scene) -> Result<(), Stop> {
    let cluster = Arc::clone(&scene.cluster);
    let via = scene.other();
    let mut logs = Logs::of(&scene).await?;
    scene.member().await?.kill();
    narrow(&scene, NARROW_BYTES_PER_SECOND);
    let narrow_since = Instant::now();
    let old = wipe::join_empty(&mut scene, via).await?;
    wipe::leave_soon(&scene, via, old).await?;
    let sends = match new_id(&scene, old).await {
        Some(new) => logs.snapshot_to(&scene, new).await?,
        None => None,
    };
    let sender = match &sends {
        Some((sender, _)) => *sender,
        None => leader_of_learner(&scene, old).await.unwrap_or_else(|| scene.other()),
    };
    cluster.member(sender).await?.kill();
    cluster.links.sever(sender, scene.victim);
    let carried = u128::from(NARROW_BYTES_PER_SECOND) * narrow_since.elapsed().as_millis() / 1000;
    let is_rest = |path: &PathBuf| std::fs::metadata(path).is_ok_and(|file| u128::from(file.len()) > carried);
    if sends.is_some_and(|(_, path)| is_rest(&path)) {
        cluster.snapshots_interrupted.fetch_add(1, Ordering::SeqCst);
    }
    narrow(&scene, 0);
    scene.hold().await;
    let mut random = scene.random.fork();
    cluster.member(sender).await?.launch(&mut random)?;
    scene.member().await?.serving(wipe::EMPTIED).await?;
    wipe::has_left(&scene, old).await
}

/// Limits the bandwidth of the links to the victim. 0 removes the limit.
fn narrow(scene: &Scene, bytes_per_second: u64) {
    for other in scene.others() {
        scene.cluster.links.narrow(other, scene.victim, bytes_per_second);
    }
}

/// Waits for the victim's new node ID.
async fn new_id(scene: &Scene, old: u64) -> Option<u64> {
    let end = Instant::now() + KNOWN_WAIT;
    while Instant::now() < end {
        let status = scene.cluster.status_but(scene.victim).await.unwrap_or_default();
        if let Some(new) = status.id(scene.victim).filter(|id| *id != old) {
            return Some(new);
        }
        sleep(STATUS_PAUSE).await;
    }
    None
}

/// Returns the leader of a shard in which the victim is catching up.
async fn leader_of_learner(scene: &Scene, old: u64) -> Option<Number> {
    let status = scene.cluster.status_but(scene.victim).await?;
    let new = status.id(scene.victim).filter(|id| *id != old)?;
    status.leader_of_learner(new).filter(|leader| *leader != scene.victim)
}

/// The read offsets in the log files of the other nodes.
struct Logs(BTreeMap<Number, u64>);

impl Logs {
    /// Starts reading at the current end of each log.
    async fn of(scene: &Scene) -> Result<Logs, Stop> {
        let mut logs = BTreeMap::new();
        for other in scene.others() {
            let mut place = 0;
            scene.cluster.member(other).await?.lines_since(&mut place);
            logs.insert(other, place);
        }
        Ok(Logs(logs))
    }

    /// Waits until a node logs that it sends a shard snapshot to node `to`. Returns the sender and
    /// the snapshot file.
    async fn snapshot_to(&mut self, scene: &Scene, to: u64) -> Result<Option<(Number, PathBuf)>, Stop> {
        let end = Instant::now() + SNAPSHOT_WAIT;
        while Instant::now() < end {
            for (other, place) in &mut self.0 {
                let lines = scene.cluster.member(*other).await?.lines_since(place);
                if let Some(path) = lines.iter().rev().find_map(|line| sent(line, to)) {
                    return Ok(Some((*other, path)));
                }
            }
            sleep(LOOK_PAUSE).await;
        }
        Ok(None)
    }
}

/// Extracts the snapshot file from a log line about a transfer to node `to`.
fn sent(line: &str, to: u64) -> Option<PathBuf> {
    let (_, fields) = line.split_once("sending snapshot group=shard-")?;
    let (_, rest) = fields.split_once(" to=")?;
    let (node, path) = rest.split_once(" path=")?;
    (node.parse() == Ok(to)).then(|| PathBuf::from(path.trim_end()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_sends_what_to_whom_is_read() {
        let line = "2026-11-30T09:01:48Z  INFO sending snapshot group=shard-3 to=11 path=/n3/shard-3-21719.snapshot\n";
        assert_eq!(sent(line, 11), Some(PathBuf::from("/n3/shard-3-21719.snapshot")));
        assert_eq!(sent(line, 1), None);
        assert_eq!(sent(&line.replace("shard-3 ", "control "), 11), None);
    }
}
