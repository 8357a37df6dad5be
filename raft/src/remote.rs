//! A client for a group of which this node has no replica.
//!
//! Proposals are forwarded to the leader. The caller supplies the replicas with
//! [`RemoteGroup::set_replicas`], and the client follows leader hints in rejections. It cannot
//! read.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout};

use crate::error::Error;
use crate::group::Limits;
use crate::peers::PeerClient;
use crate::peers::forward;
use crate::peers::wire::{Reply, Rpc};
use crate::{Channel, GroupId, NodeId, Proposal, Status, Until};

/// The delay before another round when no replica knew the leader.
const LEADER_RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// How long a forwarded proposal waits before the other replicas are asked who leads, and the interval
/// and the timeout of those questions.
const STALLED_AFTER: Duration = Duration::from_secs(1);
const STALLED_INTERVAL: Duration = Duration::from_millis(150);

/// A write-only handle to a group that has no replica on this node. It is cheap to clone.
#[derive(Clone)]
pub struct RemoteGroup(Arc<Inner>);

struct Inner {
    client: Arc<PeerClient>,
    group: GroupId,
    limits: Limits,
    /// The replicas, with the presumed leader first.
    nodes: Mutex<VecDeque<NodeId>>,
}

impl RemoteGroup {
    pub(crate) fn new(client: Arc<PeerClient>, group: GroupId, limits: Limits) -> RemoteGroup {
        RemoteGroup(Arc::new(Inner { client, group, limits, nodes: Mutex::default() }))
    }

    /// Returns the ID of the group.
    #[must_use]
    pub fn id(&self) -> GroupId {
        self.0.group
    }

    /// Returns the time at which a transfer of the group last advanced.
    pub(crate) fn advanced_at(&self) -> Option<Instant> {
        self.0.client.transfers.advanced_at(self.id())
    }

    /// Replaces the set of nodes that have a replica of the group.
    pub fn set_replicas(&self, nodes: &[NodeId]) {
        let mut known = self.0.nodes.lock();
        known.retain(|node| nodes.contains(node));
        let new: Vec<NodeId> = nodes.iter().copied().filter(|node| !known.contains(node)).collect();
        known.extend(new);
    }

    /// Forwards a proposal to the leader, and returns once the leader has committed and applied it.
    /// The wait for a leader is bounded.
    ///
    /// # Errors
    /// As for [`crate::Group::propose`].
    #[crate::boxed]
    pub async fn propose(&self, proposal: Proposal) -> Result<Bytes, Error> {
        let bytes = proposal.command.len();
        let limit = self.0.limits.command_bytes_max;
        if bytes > limit {
            return Err(Error::TooLarge { bytes, limit });
        }
        proposal.pack(&self.0.client.store).await;
        let group = self.id();
        let until = Instant::now() + self.0.limits.propose_wait;
        loop {
            // One round tries every replica, because only the last may know the leader.
            let count = self.0.nodes.lock().len();
            for _ in 0..=count {
                let first = self.0.nodes.lock().front().copied();
                let Some(to) = first else { break };
                let response = tokio::select! {
                    biased;
                    response = forward::propose(&self.0.client, to, group, &proposal, Until::Done) => response,
                    leader = Box::pin(self.other_leader(to)) => {
                        self.redirect(to, Some(leader));
                        Err(Error::Interrupted { group })
                    }
                };
                match response {
                    Ok((_, response)) => return Ok(response),
                    Err(Error::NotLeader { leader, .. }) => self.redirect(to, leader),
                    Err(error) => return Err(error),
                }
            }
            if Instant::now() >= until {
                return Err(Error::NotLeader { group, leader: None });
            }
            sleep(LEADER_RETRY_INTERVAL).await;
        }
    }

    /// Resolves when a replica other than `asked` says that it leads. `asked` may be frozen, and its link
    /// would take seconds longer to time out.
    async fn other_leader(&self, asked: NodeId) -> NodeId {
        sleep(STALLED_AFTER).await;
        loop {
            let others: Vec<NodeId> =
                self.0.nodes.lock().iter().copied().filter(|node| *node != asked).collect();
            for node in others {
                let status =
                    self.0.client.call::<Reply<Status>>(node, Channel::Urgent, self.id(), Rpc::Status, []);
                if let Ok(Ok(Reply::Value(Status { is_leader: true, .. }))) =
                    timeout(STALLED_INTERVAL, status).await
                {
                    return node;
                }
            }
            sleep(STALLED_INTERVAL).await;
        }
    }

    /// Selects the next node to try: the hinted leader, or else the next replica.
    fn redirect(&self, asked: NodeId, leader: Option<NodeId>) {
        let mut nodes = self.0.nodes.lock();
        if nodes.front() != Some(&asked) {
            return;
        }
        match leader.filter(|leader| *leader != asked) {
            Some(leader) => {
                nodes.retain(|node| *node != leader);
                nodes.push_front(leader);
            }
            None => nodes.rotate_left(1),
        }
    }
}
