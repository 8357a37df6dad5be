//! Changes the membership of one group towards the desired one, one step per call.
//!
//! A new member is added as a learner, and becomes a voter once it has all entries and blobs. No
//! voter is removed before all desired voters vote.

use crate::Error;
use crate::replicas::is_complete_replica;
use estafette_node::Peers;
use estafette_raft::{GroupId, NodeId, Reconfiguration, Status};
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::Instant;

/// How long a leader's confirmation of the desired membership is trusted.
const CONFIRMATION_LIFETIME: Duration = Duration::from_secs(5);

/// A leader's confirmation that its group has the desired membership.
pub(crate) struct Confirmation {
    at: Instant,
    desired: Desired,
}

/// The desired voters and members of a group. The members include the voters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Desired {
    pub(crate) voters: BTreeSet<NodeId>,
    pub(crate) members: BTreeSet<NodeId>,
}

impl Desired {
    fn is_met(&self, status: &Status) -> bool {
        !status.joint
            && status.voter_ids() == self.voters
            && status.members.iter().map(|member| member.node).eq(self.members.iter().copied())
    }
}

impl Confirmation {
    pub(crate) fn now(desired: &Desired) -> Confirmation {
        Confirmation { at: Instant::now(), desired: desired.clone() }
    }

    /// Whether the leader need not be asked again: the confirmation is recent, the desired
    /// membership is unchanged, and the local replica, if there is one, agrees.
    pub(crate) fn is_current(&self, desired: &Desired, here: Option<&Status>) -> bool {
        self.at.elapsed() < CONFIRMATION_LIFETIME
            && self.desired == *desired
            && here.is_none_or(|here| desired.is_met(here))
    }
}

/// The result of [`step`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Progress {
    /// The group has the desired membership.
    Converged,
    /// The next step is not possible yet, or the leader is unreachable.
    Waiting,
    Stepped,
}

/// Makes at most one membership change.
pub(crate) async fn step(peers: &Peers, group: GroupId, desired: &Desired) -> Result<Progress, Error> {
    let Desired { voters, members } = desired;
    let Some(status) = peers.leader_status(group).await else {
        return Ok(Progress::Waiting);
    };
    if desired.is_met(&status) {
        return Ok(Progress::Converged);
    }
    let present: BTreeSet<NodeId> = status.members.iter().map(|member| member.node).collect();
    let voting = status.voter_ids();
    let Some(leader) = status.leader else { return Ok(Progress::Waiting) };
    let order = |change| peers.raft().reconfigure(leader, group, change);
    if let Some(node) = members.difference(&present).find(|node| peers.reaches(**node)) {
        tracing::info!(%group, %node, "adding learner");
        order(Reconfiguration::AddLearner(*node)).await?;
        return Ok(Progress::Stepped);
    }
    if status.joint {
        // The previous leader left the group in joint consensus.
        order(Reconfiguration::SetVoters(voting)).await?;
        return Ok(Progress::Stepped);
    }
    for node in voters.difference(&voting).filter(|node| present.contains(node)) {
        if is_complete_replica(peers, &status, *node).await {
            tracing::info!(%group, %node, "promoting learner to voter");
            let more = voting.iter().copied().chain([*node]).collect();
            order(Reconfiguration::SetVoters(more)).await?;
            return Ok(Progress::Stepped);
        }
    }
    // Members are removed only after all desired voters vote.
    if voters.is_subset(&voting) && !voters.is_empty() {
        if let Some(node) = voting.difference(voters).next() {
            tracing::info!(%group, %node, "removing voter");
            let fewer = voting.iter().copied().filter(|voter| voter != node).collect();
            order(Reconfiguration::SetVoters(fewer)).await?;
            return Ok(Progress::Stepped);
        }
        if let Some(node) = present.difference(members).find(|node| !voting.contains(node)) {
            order(Reconfiguration::RemoveLearner(*node)).await?;
            return Ok(Progress::Stepped);
        }
    }
    Ok(Progress::Waiting)
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_raft::MemberStatus;

    fn nodes(numbers: &[u64]) -> impl Iterator<Item = NodeId> {
        numbers.iter().copied().map(NodeId)
    }

    fn status(voters: &[u64], joint: bool) -> Status {
        Status {
            group: GroupId::shard(1),
            leader: None,
            is_leader: false,
            term: 1,
            last: None,
            applied: None,
            snapshot: None,
            purged: None,
            voters: voters.len(),
            joint,
            full: false,
            members: nodes(voters)
                .map(|node| MemberStatus { node, is_voter: true, match_index: None })
                .collect(),
            quorum_ms: None,
            failure: None,
            rollback: None,
            standing: None,
            running: true,
        }
    }

    #[test]
    fn a_confirmation_ends_when_the_desired_or_local_membership_changes() {
        let desired = |all: &[u64]| Desired { voters: nodes(all).collect(), members: nodes(all).collect() };
        let confirmed = Confirmation { at: Instant::now(), desired: desired(&[1, 2, 3]) };
        assert!(confirmed.is_current(&desired(&[1, 2, 3]), Some(&status(&[1, 2, 3], false))));
        assert!(confirmed.is_current(&desired(&[1, 2, 3]), None), "a group of other nodes");
        assert!(!confirmed.is_current(&desired(&[1, 2, 4]), None));
        assert!(!confirmed.is_current(&desired(&[1, 2, 3]), Some(&status(&[1, 2], false))));
        assert!(
            !confirmed.is_current(&desired(&[1, 2, 3]), Some(&status(&[1, 2, 3], true))),
            "joint consensus"
        );
        let long_ago = Instant::now().checked_sub(CONFIRMATION_LIFETIME).unwrap();
        assert!(!Confirmation { at: long_ago, ..confirmed }.is_current(&desired(&[1, 2, 3]), None));
    }
}
