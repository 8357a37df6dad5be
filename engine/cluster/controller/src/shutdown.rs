//! Coordinated shutdown. When several nodes stop together, idle ones stay up until the others have
//! drained, because their last writes need a quorum.
//!
//! A node that stops while all others keep running leaves almost at once. If some are stopping or
//! unreachable, it waits longer for the rest, which may get their signal a moment later.
//!
//! Wire format: the request is empty, and the response is one [`Stage`] byte.

use bytes::Bytes;
use estafette_mesh::BoxFuture;
use estafette_node::{Peers, RequestHandler, Service};
use estafette_raft::{Channel, NodeId, TransportError};
use futures_util::future::join_all;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::Duration;
use tokio::time::error::Elapsed;
use tokio::time::{Instant, timeout};

const POLL_INTERVAL: Duration = Duration::from_millis(100);
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(1);
/// How long all other nodes must be seen running. They may get their signal a moment later.
const ALL_RUNNING_GRACE: Duration = Duration::from_millis(300);
/// The same when some nodes are stopping or unreachable, so that the quorum depends on this node.
const SOME_RUNNING_GRACE: Duration = Duration::from_secs(2);

/// The progress of a node's shutdown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
enum Stage {
    Running = 0,
    /// The node is draining sessions or waiting for replies from remote servers.
    Draining = 1,
    /// The node has drained.
    Drained = 2,
}

/// The [`Stage`] of this node.
#[derive(Default)]
struct LocalStage(AtomicU8);

impl LocalStage {
    fn set(&self, stage: Stage) {
        self.0.store(stage as u8, Ordering::Relaxed);
    }

    fn answer(&self) -> Bytes {
        vec![self.0.load(Ordering::Relaxed)].into()
    }
}

/// Coordinates this node's shutdown with the nodes that stop at the same time.
pub struct Shutdown {
    peers: Arc<Peers>,
    local: LocalStage,
}

impl RequestHandler for Shutdown {
    fn handle(self: Arc<Self>, _: NodeId, _: Bytes) -> BoxFuture<'static, Bytes> {
        Box::pin(std::future::ready(self.local.answer()))
    }
}

impl Shutdown {
    /// Starts reporting this node's stage to the others.
    pub fn new(peers: Arc<Peers>) -> Arc<Shutdown> {
        let shutdown = Arc::new(Shutdown { peers, local: LocalStage::default() });
        shutdown.peers.network().handlers().register(Service::Shutdown, &shutdown);
        shutdown
    }

    /// Reports that this node is draining, so that other stopping nodes wait for it.
    pub fn begin(&self) {
        self.local.set(Stage::Draining);
    }

    /// Reports that this node has drained, and waits until no other node is draining, for at most
    /// `longest`.
    pub async fn wait_for_others(&self, longest: Duration) {
        self.local.set(Stage::Drained);
        if timeout(longest, self.until_none_is_draining()).await.is_err() {
            tracing::warn!("coordinated shutdown timed out; other nodes are still draining");
        }
    }

    async fn until_none_is_draining(&self) {
        let (mut since, mut told) = (Instant::now(), false);
        loop {
            let peers = self.peers.network().nodes();
            let stages = join_all(peers.iter().map(|node| self.stage_of(*node))).await;
            let wait = grace_period(&stages);
            if wait.is_some_and(|wait| since.elapsed() >= wait) {
                return;
            }
            if wait.is_none() {
                since = Instant::now();
                if !told {
                    tracing::info!("coordinated shutdown: waiting for other nodes to drain");
                }
                told = true;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// `None` if the node is unreachable.
    async fn stage_of(&self, node: NodeId) -> Option<Stage> {
        if !self.peers.reaches(node) {
            return None;
        }
        let call = self.peers.network().call(node, Service::Shutdown, Channel::Urgent, Vec::new());
        parse_stage(timeout(RESPONSE_TIMEOUT, call).await)
    }
}

/// A connected node that does not respond in time counts as draining. An unknown response counts as
/// running.
fn parse_stage(answer: Result<Result<Bytes, TransportError>, Elapsed>) -> Option<Stage> {
    match answer {
        Err(_) => Some(Stage::Draining),
        Ok(Err(_)) => None,
        Ok(Ok(answer)) => {
            let said = [Stage::Draining, Stage::Drained].into_iter().find(|stage| *answer == [*stage as u8]);
            Some(said.unwrap_or(Stage::Running))
        }
    }
}

/// How long the other nodes must stay in these stages before this node exits; `None` while one is
/// draining.
fn grace_period(others: &[Option<Stage>]) -> Option<Duration> {
    let is = |stage: Option<Stage>| others.contains(&stage);
    match (is(Some(Stage::Draining)), is(Some(Stage::Running)), is(Some(Stage::Drained)) || is(None)) {
        (true, _, _) => None,
        // No node is left that could begin draining.
        (false, false, _) => Some(Duration::ZERO),
        (false, true, false) => Some(ALL_RUNNING_GRACE),
        (false, true, true) => Some(SOME_RUNNING_GRACE),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_grace_period_follows_from_the_other_stages() {
        let (serves, busy, done, away) =
            (Some(Stage::Running), Some(Stage::Draining), Some(Stage::Drained), None::<Stage>);
        assert_eq!(grace_period(&[]), Some(Duration::ZERO), "a standalone node");
        assert_eq!(grace_period(&[serves, serves]), Some(ALL_RUNNING_GRACE));
        assert_eq!(grace_period(&[serves, done]), Some(SOME_RUNNING_GRACE));
        assert_eq!(grace_period(&[serves, away]), Some(SOME_RUNNING_GRACE));
        assert_eq!(grace_period(&[done, away]), Some(Duration::ZERO), "all have drained");
        for other in [serves, busy, done, away] {
            assert_eq!(grace_period(&[other, busy]), None);
        }
    }

    #[tokio::test]
    async fn responses_are_parsed() {
        let local = LocalStage::default();
        assert_eq!(parse_stage(Ok(Ok(local.answer()))), Some(Stage::Running));
        for stage in [Stage::Draining, Stage::Drained] {
            local.set(stage);
            assert_eq!(parse_stage(Ok(Ok(local.answer()))), Some(stage));
        }
        assert_eq!(parse_stage(Ok(Ok(Bytes::new()))), Some(Stage::Running), "an earlier version");
        assert_eq!(parse_stage(Ok(Err(TransportError::NoResponse))), None);
        let silent = timeout(Duration::ZERO, std::future::pending()).await;
        assert_eq!(parse_stage(silent), Some(Stage::Draining));
    }
}
