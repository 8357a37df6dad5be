//! A cached copy of a group's leader and member count, for lock-free reads on every request.
//!
//! One task per group updates it from openraft's metrics. It may be slightly stale. A request that
//! is routed by a stale value fails with `NotLeader`.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use openraft::ServerState;
use openraft::async_runtime::watch::WatchReceiver;
use tokio::sync::watch;

use crate::NodeId;
use crate::log::Shared;
use crate::types::Raft;

/// The value that stands for an unknown leader. No node has this ID.
const NO_LEADER: u64 = u64::MAX;

/// The interval between checks whether a replica that lost entries has caught up.
const CATCH_UP_POLL_INTERVAL: Duration = Duration::from_millis(500);

/// The location of a group's leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Leader {
    Local,
    Remote(NodeId),
    Unknown,
}

/// The cached leader and member count of one group.
#[derive(Debug)]
pub(crate) struct LeaderState {
    id: NodeId,
    leader: AtomicU64,
    members: AtomicUsize,
    /// Notified on every change.
    changed: watch::Sender<()>,
}

impl LeaderState {
    pub(crate) fn new(id: NodeId) -> LeaderState {
        LeaderState {
            id,
            leader: AtomicU64::new(NO_LEADER),
            members: AtomicUsize::new(0),
            changed: watch::Sender::new(()),
        }
    }

    pub(crate) fn leader(&self) -> Leader {
        match self.leader.load(Ordering::Acquire) {
            NO_LEADER => Leader::Unknown,
            id if id == self.id.0 => Leader::Local,
            id => Leader::Remote(NodeId(id)),
        }
    }

    /// Returns whether this node is the leader and the only member, so that its applied state is
    /// always current.
    pub(crate) fn is_alone(&self) -> bool {
        self.leader() == Leader::Local && self.members.load(Ordering::Acquire) == 1
    }

    /// Subscribes to changes.
    pub(crate) fn changes(&self) -> watch::Receiver<()> {
        self.changed.subscribe()
    }

    fn set(&self, leader: Option<u64>, members: usize) {
        let leader = leader.unwrap_or(NO_LEADER);
        let before =
            (self.leader.swap(leader, Ordering::AcqRel), self.members.swap(members, Ordering::AcqRel));
        if before != (leader, members) {
            self.changed.send_replace(());
        }
    }
}

/// Updates the leader state until the group stops, and enables timers while the group has peers.
pub(crate) async fn track(raft: Raft, shared: Arc<Shared>, leader_state: Arc<LeaderState>) {
    let mut metrics = raft.server_metrics();
    loop {
        let (leader, members) = {
            let now = metrics.borrow_watched();
            // A vote for itself from before a restart does not make this node the leader.
            let is_leader = now.state == ServerState::Leader;
            let leader = now.current_leader.filter(|leader| is_leader || *leader != now.id);
            (leader, now.membership_config.membership().nodes().count())
        };
        shared.has_peers.store(members > 1, Ordering::Relaxed);
        // A replica must not stand for election until it has regained the entries that it acknowledged.
        let is_behind = shared.abstains();
        raft.runtime_config().elect(!is_behind);
        raft.runtime_config().tick(members > 1);
        leader_state.set(leader, members);
        let changed = match is_behind {
            true => tokio::time::timeout(CATCH_UP_POLL_INTERVAL, metrics.changed()).await.unwrap_or(Ok(())),
            false => metrics.changed().await,
        };
        if changed.is_err() {
            // A stopped group without peers keeps its state, so that it remains readable.
            if !leader_state.is_alone() {
                leader_state.set(None, members);
            }
            return;
        }
    }
}
