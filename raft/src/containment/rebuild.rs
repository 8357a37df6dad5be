//! Rebuilds a stalled replica from the leader's snapshot.
//!
//! openraft would ignore this snapshot, because the replica's log is complete. It is therefore given
//! to the state machine directly, but only once the local log is committed up to its index. The log
//! and the vote stay as they are, so the replica counts towards the quorum throughout.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::peers::files::Received;
use crate::peers::network::Peer;
use crate::peers::wire::{Done, Refused, Reply, Rpc};
use crate::state::{Source, StateMachine};
use crate::types::{SnapshotMeta, Vote};
use crate::{Channel, Error, Group, NodeId};

/// How long a received snapshot waits for the local log to reach it, and the interval of the checks.
const LOG_WAIT: Duration = Duration::from_secs(5);
const LOG_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Sends the requested snapshots, one at a time. A replica repeats its request if one is lost.
pub(crate) async fn run(group: Group) {
    let containment = &group.0.shared.containment;
    loop {
        containment.rebuild_requested.notified().await;
        let nodes = containment.rebuilds.lock().clone();
        for node in nodes {
            if let Err(error) = Box::pin(group.send_rebuild(node)).await {
                tracing::debug!(%node, %error, "cannot rebuild a replica now");
            }
            containment.rebuilds.lock().remove(&node);
        }
    }
}

impl Group {
    /// Asks the leader for a snapshot, unless one is being installed. Returns whether the leader agreed.
    pub(super) async fn request_rebuild(&self) -> bool {
        let is_idle = self.0.shared.containment.deciding.try_lock().is_ok();
        let Some(leader) = self.remote_leader().filter(|_| is_idle) else { return false };
        let call = Rpc::Rebuild { applied: *self.0.shared.readable.borrow() };
        let reply = self.0.client.call::<Done>(leader, Channel::Urgent, self.id(), call, []).await;
        matches!(reply, Ok(Reply::Value(())))
    }

    /// Notes the request of a replica that is stalled after entry `applied`.
    pub(crate) fn accept_rebuild(&self, node: NodeId, applied: u64) -> Result<(), Refused> {
        let shared = &self.0.shared;
        if !self.is_leader() || *shared.readable.borrow() <= applied {
            return Err(Refused::Other("this node is not a leader that is ahead".to_owned()));
        }
        shared.containment.rebuilds.lock().insert(node);
        shared.containment.rebuild_requested.notify_one();
        Ok(())
    }

    async fn send_rebuild(&self, target: NodeId) -> Result<(), Error> {
        let is_stalled = self.status_of(target).await.is_some_and(|(_, status)| status.failure.is_some());
        let (standing, status) = self.standing_as_leader().await?;
        if !is_stalled || standing.failure.is_some_and(|failure| failure.diverged) {
            return Ok(());
        }
        let peer = Peer { client: Arc::clone(&self.0.client), shared: Arc::clone(&self.0.shared), target };
        let vote = Vote::new_committed(status.term, self.0.client.id.0);
        if let Err(error) = peer.send_snapshot(vote, Source::Rows(standing.rows), true).await {
            tracing::warn!(group = %self.id(), %target, %error, "cannot send a snapshot to a stalled replica");
        }
        Ok(())
    }

    /// Installs the snapshot that the leader of `term` has sent, unless it has become useless.
    pub(crate) async fn rebuild(self, term: u64, meta: SnapshotMeta, file: Received) -> Result<(), Error> {
        let _turn = self.0.shared.containment.deciding.lock().await;
        let index = meta.last_log_id.map_or(0, |id| id.index);
        let end = Instant::now() + LOG_WAIT;
        while self.with_state(StateMachine::standing).await?.fed_index < index {
            if Instant::now() >= end {
                return Err(Error::Unavailable { group: self.id() });
            }
            sleep(LOG_POLL_INTERVAL).await;
        }
        // In a later term, this node may have written a verdict that the snapshot contradicts.
        if self.status().term != term {
            return Err(Error::Unavailable { group: self.id() });
        }
        let path = file.path().to_owned();
        let rebuilt = self.0.raft.with_state_machine(move |state| Box::pin(state.rebuild(meta, path)));
        rebuilt.await.map_err(|fatal| self.stopped(fatal))?
    }
}
