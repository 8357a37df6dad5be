//! A cached copy of a group's leader and member count, for lock-free reads on every request.
//!
//! One task per group updates it from openraft's metrics. It may be slightly stale. A request that
//! is routed by a stale value fails with `NotLeader`.
//!
//! A leader that has resigned counts as unknown, although openraft calls it the leader until it has
//! stored a later term.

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
    term: AtomicU64,
    /// The last term in which this node has given up the leadership, or 0. No leader has the term 0.
    resigned_term: AtomicU64,
    /// Whether this node's health lets it stand for election.
    is_candidate: watch::Sender<bool>,
    /// Notified on every change.
    changed: watch::Sender<()>,
}

impl LeaderState {
    pub(crate) fn new(id: NodeId) -> LeaderState {
        LeaderState {
            id,
            leader: AtomicU64::new(NO_LEADER),
            members: AtomicUsize::new(0),
            term: AtomicU64::new(0),
            resigned_term: AtomicU64::new(0),
            is_candidate: watch::Sender::new(true),
            changed: watch::Sender::new(()),
        }
    }

    pub(crate) fn leader(&self) -> Leader {
        match self.leader.load(Ordering::Acquire) {
            NO_LEADER => Leader::Unknown,
            id if id != self.id.0 => Leader::Remote(NodeId(id)),
            _ if self.has_resigned() => Leader::Unknown,
            _ => Leader::Local,
        }
    }

    /// Records that this node has begun to transfer the leadership that it holds in `term`.
    pub(crate) fn resign(&self, term: u64) {
        self.resigned_term.fetch_max(term, Ordering::AcqRel);
        self.changed.send_replace(());
    }

    /// Returns whether this node has given up the leadership of `term`.
    pub(crate) fn has_resigned_in(&self, term: u64) -> bool {
        term > 0 && self.resigned_term.load(Ordering::Acquire) == term
    }

    /// Returns whether this node has given up the leadership, and knows of no later election.
    pub(crate) fn has_resigned(&self) -> bool {
        self.leader.load(Ordering::Acquire) == self.id.0
            && self.has_resigned_in(self.term.load(Ordering::Acquire))
    }

    /// Returns whether this node's health lets it stand for election.
    pub(crate) fn is_candidate(&self) -> bool {
        *self.is_candidate.borrow()
    }

    /// Sets the result of [`LeaderState::is_candidate`].
    pub(crate) fn set_candidate(&self, is_candidate: bool) {
        self.is_candidate.send_if_modified(|value| std::mem::replace(value, is_candidate) != is_candidate);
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

    fn forget_leader(&self) {
        self.set(None, self.members.load(Ordering::Acquire), self.term.load(Ordering::Acquire));
    }

    fn set(&self, leader: Option<u64>, members: usize, term: u64) {
        let leader = leader.unwrap_or(NO_LEADER);
        let is_new_leader = self.leader.swap(leader, Ordering::AcqRel) != leader;
        let is_new_size = self.members.swap(members, Ordering::AcqRel) != members;
        let is_new_term = self.term.swap(term, Ordering::AcqRel) != term;
        if is_new_leader || is_new_size || is_new_term {
            self.changed.send_replace(());
        }
    }
}

/// Updates the leader state until the group stops, and enables timers while the group has peers.
pub(crate) async fn track(raft: Raft, shared: Arc<Shared>, leader_state: Arc<LeaderState>) {
    let mut metrics = raft.server_metrics();
    let mut is_candidate = leader_state.is_candidate.subscribe();
    loop {
        let (leader, members, term) = {
            let now = metrics.borrow_watched();
            if now.state == ServerState::Shutdown {
                break;
            }
            // A vote for itself from before a restart does not make this node the leader.
            let is_leader = now.state == ServerState::Leader;
            let leader = now.current_leader.filter(|leader| is_leader || *leader != now.id);
            (leader, now.membership_config.membership().nodes().count(), now.vote.leader_id.term)
        };
        shared.has_peers.store(members > 1, Ordering::Relaxed);
        // A replica must not stand for election until it has regained the entries that it acknowledged.
        let is_behind = shared.abstains();
        let may_stand = *is_candidate.borrow_and_update() && !is_behind;
        raft.runtime_config().elect(may_stand && members > 1);
        raft.runtime_config().tick(members > 1);
        leader_state.set(leader, members, term);
        let changed = tokio::select! {
            biased;
            changed = metrics.changed() => changed,
            _ = is_candidate.changed() => Ok(()),
            () = tokio::time::sleep(CATCH_UP_POLL_INTERVAL), if is_behind => Ok(()),
        };
        if changed.is_err() {
            break;
        }
    }
    // A stopped group without peers keeps its state, so that it remains readable.
    if !leader_state.is_alone() {
        leader_state.forget_leader();
    }
}
