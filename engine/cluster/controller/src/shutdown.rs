//! Coordinated shutdown. When several nodes stop together, idle ones stay up until the others have
//! drained, because their last writes need a quorum.
//!
//! A node that stops while all others keep running leaves almost at once. If some are stopping or
//! unreachable, it waits longer for the rest, which may get their signal a moment later.

use estafette_node::{CallError, PeerCall, Peers};
use estafette_raft::{Channel, NodeId};
use estafette_record::{Decode, Encode};
use futures_util::future::join_all;
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, timeout};

const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Asks how far the shutdown of a node is.
const STAGE: PeerCall<(), Stage> = PeerCall::new("shutdown-stage", Channel::Urgent, Duration::from_secs(1));
/// How long all other nodes must be seen running. They may get their signal a moment later.
const ALL_RUNNING_GRACE: Duration = Duration::from_millis(300);
/// The same when some nodes are stopping or unreachable, so that the quorum depends on this node.
const SOME_RUNNING_GRACE: Duration = Duration::from_secs(2);

/// The progress of a node's shutdown.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
enum Stage {
    #[n(0)] Running,
    /// The node is draining sessions or waiting for replies from remote servers.
    #[n(1)] Draining,
    /// The node has drained.
    #[n(2)] Drained,
}

/// Coordinates this node's shutdown with the nodes that stop at the same time.
pub struct Shutdown {
    peers: Arc<Peers>,
    stage: Mutex<Stage>,
}

impl Shutdown {
    /// Starts reporting this node's stage to the others.
    pub fn new(peers: Arc<Peers>) -> Arc<Shutdown> {
        let shutdown = Arc::new(Shutdown { peers, stage: Mutex::new(Stage::Running) });
        shutdown.peers.serve(STAGE, &shutdown, |shutdown, _, ()| async move { *shutdown.stage.lock() });
        shutdown
    }

    /// Reports that this node is draining, so that other stopping nodes wait for it.
    pub fn begin(&self) {
        *self.stage.lock() = Stage::Draining;
    }

    /// Reports that this node has drained, and waits until no other node is draining, for at most
    /// `longest`.
    #[crate::boxed]
    pub async fn wait_for_others(&self, longest: Duration) {
        *self.stage.lock() = Stage::Drained;
        if timeout(longest, self.until_none_is_draining()).await.is_err() {
            tracing::warn!("coordinated shutdown timed out; other nodes are still draining");
        }
    }

    async fn until_none_is_draining(&self) {
        let mut since = Instant::now();
        let mut told = false;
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
        assumed_stage(self.peers.call(STAGE, node, &()).await)
    }
}

/// A connected node that does not respond in time counts as draining. An unknown response counts as
/// running.
fn assumed_stage(response: Result<Stage, CallError>) -> Option<Stage> {
    match response {
        Ok(stage) => Some(stage),
        Err(CallError::TimedOut) => Some(Stage::Draining),
        Err(CallError::Unsupported) => Some(Stage::Running),
        Err(CallError::Transport(_)) => None,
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
        let serves = Some(Stage::Running);
        let busy = Some(Stage::Draining);
        let done = Some(Stage::Drained);
        let away = None::<Stage>;
        assert_eq!(grace_period(&[]), Some(Duration::ZERO), "a standalone node");
        assert_eq!(grace_period(&[serves, serves]), Some(ALL_RUNNING_GRACE));
        assert_eq!(grace_period(&[serves, done]), Some(SOME_RUNNING_GRACE));
        assert_eq!(grace_period(&[serves, away]), Some(SOME_RUNNING_GRACE));
        assert_eq!(grace_period(&[done, away]), Some(Duration::ZERO), "all have drained");
        for other in [serves, busy, done, away] {
            assert_eq!(grace_period(&[other, busy]), None);
        }
    }

    #[test]
    fn a_stage_is_assumed_for_a_node_that_names_none() {
        assert_eq!(assumed_stage(Ok(Stage::Drained)), Some(Stage::Drained));
        assert_eq!(assumed_stage(Err(CallError::Unsupported)), Some(Stage::Running), "it is starting");
        assert_eq!(assumed_stage(Err(estafette_raft::TransportError::NoResponse.into())), None);
        assert_eq!(assumed_stage(Err(CallError::TimedOut)), Some(Stage::Draining));
    }
}
