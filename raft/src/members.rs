//! The status and membership of a group, and changes of membership and leadership.

use std::collections::BTreeSet;

use estafette_record::{Decode, Encode};
use estafette_storage::Health;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::{Instant as _, ServerState};

use crate::error::Error;
use crate::leader_state::Leader;
use crate::peers::wire::{Done, Refused, Reply, Rpc};
use crate::peers::{PeerClient, serve};
use crate::{Channel, Failure, Group, GroupId, NodeId, Standing};

/// A replica that lags by at most this many entries counts as caught up.
const CAUGHT_UP_LAG_MAX: u64 = 64;

/// The status of a group as one node sees it.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Status {
    /// The ID of the group.
    #[n(0)] pub group: GroupId,
    /// The current leader, if known.
    #[n(1)] pub leader: Option<NodeId>,
    /// Whether the reporting node is the leader.
    #[n(2)] pub is_leader: bool,
    /// The current term.
    #[n(3)] pub term: u64,
    /// The index of the last entry in the log.
    #[n(4)] pub last: Option<u64>,
    /// The index of the last applied entry. It is never behind a proposal that has returned on this
    /// node.
    #[n(5)] pub applied: Option<u64>,
    /// The index up to which the applied state is known to be durable without the log.
    #[n(6)] pub snapshot: Option<u64>,
    /// The index up to which entries have been purged from the log.
    #[n(7)] pub purged: Option<u64>,
    /// The number of voters in the effective membership.
    #[n(8)] pub voters: usize,
    /// All voters and learners, ordered by node ID.
    #[n(9)] pub members: Vec<MemberStatus>,
    /// The milliseconds since a quorum last responded to the leader. It is `None` unless this node
    /// leads a group of several voters.
    #[n(10)] pub quorum_ms: Option<u64>,
    /// Whether the group is running. If it is not, proposals return the cause.
    #[n(11)] pub running: bool,
    /// Whether the group is in joint consensus, which needs a quorum of both the old and the new
    /// voters (Raft §6).
    #[n(12)] pub joint: bool,
    /// Whether the node's disk is too full to accept mail, so that it should not lead.
    #[n(13)] pub full: bool,
    /// The failed command at which this replica is stalled. It still votes and stores entries.
    #[n(14)] pub failure: Option<Failure>,
    /// The evidence that the node started from an old copy of its store, until it is rebuilt.
    #[n(15)] pub rollback: Option<String>,
    /// How fit the node is to lead. Version 0.1.0 does not report it.
    #[n(16)] pub standing: Option<Standing>,
}

/// The status of one member of a group.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct MemberStatus {
    /// The ID of the member.
    #[n(0)] pub node: NodeId,
    /// True for a voter and false for a learner.
    #[n(1)] pub is_voter: bool,
    /// The highest index known to be replicated on the member. Only the leader reports it.
    #[n(2)] pub match_index: Option<u64>,
}

/// A change of a group's membership or leadership, which its leader executes.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum Reconfiguration {
    /// Adds a learner, which receives the log but does not vote. Does not wait for it to catch up.
    #[n(0)] AddLearner(#[n(0)] NodeId),
    /// Replaces the set of voters, all of which must already be members. Former voters leave the
    /// group. Also completes a change that an earlier leader left unfinished.
    #[n(1)] SetVoters(#[n(0)] BTreeSet<NodeId>),
    /// Removes a learner.
    #[n(2)] RemoveLearner(#[n(0)] NodeId),
    /// Starts a leadership transfer to another voter. Does not wait for it to complete. It does nothing
    /// if the node leads already, and fails if the node is not a voter.
    #[n(3)] TransferLeadership(#[n(0)] NodeId),
}

impl Status {
    /// Returns whether the reporting replica could serve proposals as the leader.
    #[must_use]
    pub fn can_lead(&self) -> bool {
        let is_fit = self.standing != Some(Standing::Unfit);
        is_fit && !self.full && self.failure.is_none() && self.rollback.is_none()
    }

    /// Returns whether the reporting replica may be given the leadership although the leader is healthy.
    #[must_use]
    pub fn should_lead(&self) -> bool {
        self.can_lead() && self.standing.is_none_or(|standing| standing == Standing::Well)
    }

    /// Returns the IDs of all voters.
    #[must_use]
    pub fn voter_ids(&self) -> BTreeSet<NodeId> {
        self.members.iter().filter(|member| member.is_voter).map(|member| member.node).collect()
    }

    /// Returns how many entries a member lags behind. Only the leader's status has this
    /// information.
    #[must_use]
    pub fn lag(&self, node: NodeId) -> Option<u64> {
        let member = self.members.iter().find(|member| member.node == node)?;
        Some(self.last?.saturating_sub(member.match_index?))
    }

    /// Returns whether a member lags by at most 64 entries. Only the leader's status has this
    /// information.
    #[must_use]
    pub fn is_caught_up(&self, node: NodeId) -> bool {
        self.lag(node).is_some_and(|lag| lag <= CAUGHT_UP_LAG_MAX)
    }
}

impl Group {
    /// Returns the status of the group as this node sees it.
    #[must_use]
    pub fn status(&self) -> Status {
        // openraft's metrics are updated only after callers have received their responses.
        let readable = Some(*self.0.shared.readable.borrow()).filter(|index| *index > 0);
        let standing = self.0.client.health.report().standing;
        let metrics = self.0.raft.metrics();
        let now = metrics.borrow_watched();
        let membership = now.membership_config.membership();
        let voters: BTreeSet<u64> = membership.voter_ids().collect();
        let last = now.last_log_index.max(readable);
        let match_index = |node: u64| match &now.replication {
            Some(_) if node == now.id => last,
            Some(replication) => replication.get(&node).and_then(|id| id.as_ref()).map(|id| id.index),
            None => None,
        };
        let member = |node: u64| MemberStatus {
            node: NodeId(node),
            is_voter: voters.contains(&node),
            match_index: match_index(node),
        };
        // A stalled disk keeps openraft from learning of the next leader.
        let has_resigned =
            now.state == ServerState::Leader && self.0.leader_state.has_resigned_in(now.current_term);
        let is_leader = now.state == ServerState::Leader && !has_resigned;
        Status {
            group: self.id(),
            leader: now.current_leader.filter(|_| !has_resigned).map(NodeId),
            is_leader,
            term: now.current_term,
            last,
            // openraft also counts the entries that a stalled replica has only accepted.
            applied: readable.or(now.last_applied.as_ref().map(|_| 0)),
            failure: self.0.shared.containment.failure(),
            rollback: self.0.client.generations.evidence(),
            standing: Some(standing),
            snapshot: now.snapshot.as_ref().map(|id| id.index),
            purged: now.purged.as_ref().map(|id| id.index),
            voters: voters.len(),
            members: membership.nodes().map(|(node, ())| member(*node)).collect(),
            quorum_ms: now
                .last_quorum_acked
                .filter(|_| is_leader && voters.len() > 1)
                .map(|acked| u64::try_from(acked.elapsed().as_millis()).unwrap_or(u64::MAX)),
            joint: membership.get_joint_config().len() > 1,
            full: self.0.client.store.health() == Health::Full,
            running: now.running_state.is_ok() && self.0.shared.fault.seen().is_none() && self.writes(),
        }
    }

    /// Checks the store directly, because an idle group does not notice that it has failed.
    fn writes(&self) -> bool {
        self.0.client.store.health() != Health::Failed
    }

    /// Returns the other voters that are caught up, ordered by increasing lag.
    pub(crate) fn successors(&self) -> Vec<NodeId> {
        let status = self.status();
        let own = self.0.client.id;
        let others = status.members.iter().filter(|member| member.is_voter && member.node != own);
        let close = others.filter(|member| status.is_caught_up(member.node));
        let mut successors: Vec<_> =
            close.filter_map(|member| Some((status.lag(member.node)?, member.node))).collect();
        successors.sort_unstable();
        successors.into_iter().map(|(_, node)| node).collect()
    }

    /// Fetches the status of the group from its leader.
    ///
    /// # Errors
    /// [`Error::NotLeader`] if no leader responds.
    #[crate::boxed]
    pub async fn leader_status(&self) -> Result<Status, Error> {
        let group = self.id();
        match self.0.leader_state.leader() {
            Leader::Local => Ok(self.status()),
            Leader::Unknown => Err(Error::NotLeader { group, leader: None }),
            Leader::Remote(leader) => {
                match self.0.client.call(leader, Channel::Urgent, group, Rpc::Status, []).await {
                    Ok(Reply::Value(status)) => Ok(status),
                    _ => Err(Error::NotLeader { group, leader: Some(leader) }),
                }
            }
        }
    }

    /// Asks the leader to change the membership or to transfer leadership.
    ///
    /// # Errors
    /// [`Error::NotLeader`] if the leader is unknown or has changed, or [`Error::Members`] if the
    /// change fails.
    #[crate::boxed]
    pub async fn reconfigure(&self, change: Reconfiguration) -> Result<(), Error> {
        match self.0.leader_state.leader() {
            Leader::Unknown => Err(Error::NotLeader { group: self.id(), leader: None }),
            Leader::Local => {
                done(self.id(), self.0.client.id, serve::reconfigure_as_leader(self, change).await)
            }
            Leader::Remote(leader) => self.0.client.reconfigure(leader, self.id(), change).await,
        }
    }
}

impl PeerClient {
    /// Sends a reconfiguration request to the presumed leader of a group.
    ///
    /// # Errors
    /// As for [`Group::reconfigure`].
    pub(crate) async fn reconfigure(
        &self,
        leader: NodeId,
        group: GroupId,
        change: Reconfiguration,
    ) -> Result<(), Error> {
        let reply = match self.call::<Done>(leader, Channel::Entries, group, Rpc::Members(change), []).await {
            Ok(Reply::Value(())) => Ok(()),
            Ok(Reply::Refused(refused)) => Err(refused),
            Err(transport_error) => Err(Refused::Other(transport_error.to_string())),
        };
        done(group, leader, reply)
    }
}

fn done(group: GroupId, leader: NodeId, reply: Result<(), Refused>) -> Result<(), Error> {
    reply.map_err(|refused| match refused {
        Refused::NotLeader(leader) => Error::NotLeader { group, leader: leader.map(NodeId) },
        Refused::Other(reason) => Error::Members { group, reason },
        _ => Error::NotLeader { group, leader: Some(leader) },
    })
}
