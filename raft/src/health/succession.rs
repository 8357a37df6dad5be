//! Moves the leadership of a group to a healthier voter.
//!
//! A transfer cannot be undone: the leader accepts no more writes and sends no more heartbeats. A leader
//! that has a quorum therefore gives way only to a voter that can win the election. One that has no
//! quorum gives way in any case, because its heartbeats keep some voters from electing another.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::time::{sleep, timeout};

use super::{HealthReport, Standing};
use crate::peers::wire::{Reply, Rpc};
use crate::{Channel, Group, NodeId, Status};

/// How long a candidate may take to report its status.
const STATUS_TIMEOUT: Duration = Duration::from_millis(300);
/// The interval between checks whether a transfer has completed.
const TRANSFER_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The health of a group's voters, as one of them knows it.
#[derive(Clone, Debug)]
pub(super) struct Voters {
    pub(super) own_id: NodeId,
    pub(super) own: HealthReport,
    pub(super) ids: BTreeSet<NodeId>,
    /// Whether the voters are changing. A majority of `ids` is then not the same as a quorum.
    pub(super) is_joint: bool,
    /// The recent reports of the other nodes. A node with an older program sends none.
    pub(super) reports: BTreeMap<NodeId, HealthReport>,
}

/// Orders nodes by their fitness to lead. A lower rank is better.
fn rank(report: &HealthReport) -> (Standing, usize) {
    (report.standing, report.broken_links())
}

impl Voters {
    fn of(group: &Group) -> Voters {
        let health = &group.0.client.health;
        let status = group.status();
        let ids = status.voter_ids();
        let reports = ids.iter().filter_map(|node| Some((*node, health.report_of(*node)?))).collect();
        Voters { own_id: group.0.client.id, own: health.report(), ids, is_joint: status.joint, reports }
    }

    fn is_majority(&self, is_counted: impl Fn(NodeId) -> bool) -> bool {
        self.ids.iter().filter(|voter| is_counted(**voter)).count() > self.ids.len() / 2
    }

    fn report(&self, node: NodeId) -> Option<&HealthReport> {
        if node == self.own_id { Some(&self.own) } else { self.reports.get(&node) }
    }

    /// Whether this node may be able to send entries to a quorum.
    pub(super) fn has_quorum(&self) -> bool {
        self.is_joint
            || self.ids.is_empty()
            || self.is_majority(|voter| !self.own.cannot_call.contains(&voter))
    }

    /// The rank of `candidate`, if it is better than this node and a majority can vote for it in time.
    pub(super) fn rank_as_successor(&self, candidate: NodeId) -> Option<(Standing, usize)> {
        if candidate == self.own_id || self.own.cannot_call.contains(&candidate) {
            return None;
        }
        // A node with an older program counts as well, and as linked with the same nodes as this one.
        let assumed = HealthReport { cannot_call: self.own.cannot_call.clone(), ..HealthReport::default() };
        let report = self.reports.get(&candidate).unwrap_or(&assumed);
        let is_better = match self.own.standing {
            Standing::Well | Standing::Recovering => false,
            Standing::Impaired => report.broken_links() < self.own.broken_links(),
            Standing::Unfit => true,
        };
        // A vote is written to disk before it is sent.
        let can_vote = |voter| {
            !report.cannot_call.contains(&voter)
                && !self.report(voter).is_some_and(HealthReport::has_slow_disk)
        };
        (is_better && report.standing != Standing::Unfit && self.is_majority(can_vote)).then(|| rank(report))
    }

    /// Whether this node should not stand for election. Any majority can elect one of its own members, so
    /// no group is left without a leader.
    pub(super) fn leaves_elections_to_others(&self) -> bool {
        let fit = |voter| self.reports.get(&voter).filter(|report| report.standing != Standing::Unfit);
        let has_fit_majority = self.ids.iter().filter_map(|voter| fit(*voter)).any(|candidate| {
            self.is_majority(|voter| fit(voter).is_some() && !candidate.cannot_call.contains(&voter))
        });
        !self.has_quorum() || (self.own.standing == Standing::Unfit && has_fit_majority && !self.is_joint)
    }
}

impl Group {
    /// Stops or resumes this node's elections, and returns whether it is a leader that should give way.
    pub(super) fn follow_health(&self, own: &HealthReport) -> bool {
        let leader_state = &self.0.leader_state;
        if own.standing < Standing::Impaired && own.cannot_call.is_empty() {
            leader_state.set_candidate(true);
            return leader_state.has_resigned();
        }
        let voters = Voters::of(self);
        leader_state.set_candidate(!voters.leaves_elections_to_others());
        let is_worse = own.standing >= Standing::Impaired || !voters.has_quorum();
        leader_state.has_resigned() || (self.is_leader() && is_worse)
    }

    /// Starts a transfer of the leadership, if this node's health calls for one and a successor exists.
    pub(super) async fn give_way(&self) {
        let mut voters = Voters::of(self);
        if self.0.leader_state.has_resigned() {
            // No election has followed. Another transfer is faster than the election timeout.
            voters.own.standing = Standing::Unfit;
        }
        if voters.has_quorum() {
            self.transfer_to_successor(&voters).await;
        } else if self.is_leader() {
            let others = voters.ids.iter().copied().filter(|voter| *voter != voters.own_id);
            if let Some(voter) = others.min_by_key(|voter| voters.own.cannot_call.contains(voter)) {
                self.resign(voter).await;
            }
        }
    }

    /// Transfers the leadership whatever this node's health is, and waits until another node has stood
    /// for election. Returns at once if there is no successor. The caller must limit the time.
    pub(crate) async fn hand_over(&self) {
        if self.is_leader() {
            let mut voters = Voters::of(self);
            voters.own.standing = Standing::Unfit;
            self.transfer_to_successor(&voters).await;
        }
        while self.0.leader_state.has_resigned() {
            sleep(TRANSFER_POLL_INTERVAL).await;
        }
    }

    async fn transfer_to_successor(&self, voters: &Voters) {
        let ranked = |node| Some((voters.rank_as_successor(node)?, node));
        let mut candidates: Vec<_> = self.successors().into_iter().filter_map(ranked).collect();
        // The sort is stable, so the shorter lag decides between equal ranks.
        candidates.sort_by_key(|(rank, _)| *rank);
        for (_, candidate) in candidates {
            let status =
                self.0.client.call::<Reply<Status>>(candidate, Channel::Urgent, self.id(), Rpc::Status, []);
            if let Ok(Ok(Reply::Value(status))) = timeout(STATUS_TIMEOUT, status).await
                && status.can_lead()
            {
                return self.resign(candidate).await;
            }
        }
    }

    async fn resign(&self, successor: NodeId) {
        let status = self.status();
        if status.is_leader {
            tracing::info!(group = %self.id(), %successor, "giving up the leadership");
            self.0.leader_state.resign(status.term);
        }
        // This does nothing if the node no longer leads, and fails only if the group has stopped.
        let _ = self.0.raft.trigger().transfer_leader(successor.0).await;
    }
}
