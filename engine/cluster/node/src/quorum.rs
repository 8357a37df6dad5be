//! Detects quorum loss, so that a partitioned node fails at once and clients move to another node.
//!
//! Waiting for a leader is right during an election and just after a connection broke, so the loss
//! must last some seconds. Safety does not depend on this module: nothing commits without a quorum.

use crate::Peers;
use crate::job::{Done, Job, JobResult, Jobs};
use estafette_raft::{Group, GroupId, NodeId, Status};
use estafette_types::ShardId;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::Instant;

const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// Consecutive checks without a quorum after which requests stop waiting for one.
const FAILED_CHECKS: u32 = 5;

impl Peers {
    /// Whether this node has had no quorum for some seconds and has none now. Cheap while it has one.
    pub fn is_partitioned(&self) -> bool {
        self.quorum_lost.load(Ordering::Relaxed) && self.has_no_quorum()
    }

    /// Fails at once where waiting for a leader would time out.
    ///
    /// # Errors
    /// [`estafette_raft::Error::Unavailable`] if the node [is partitioned](Peers::is_partitioned).
    pub fn require_quorum(&self) -> Result<(), estafette_raft::Error> {
        match self.is_partitioned() {
            true => Err(estafette_raft::Error::Unavailable { group: self.control.group().id() }),
            false => Ok(()),
        }
    }

    /// The time for which a group of this node has had no quorum, once that is some seconds. Other
    /// groups may still have one, if there are more nodes than replicas.
    pub fn time_without_quorum(&self, id: GroupId) -> Option<Duration> {
        let time = self.without_quorum.read().get(&id)?.elapsed();
        let is_still_lost =
            || self.raft.groups().iter().any(|group| group.id() == id && self.lacks_quorum(group));
        (time >= CHECK_INTERVAL * (FAILED_CHECKS - 1) && is_still_lost()).then_some(time)
    }

    /// Removes the leader from the status of a group that [has no quorum](Peers::time_without_quorum).
    /// Raft remembers the last leader until an election succeeds, which would mislead an operator.
    pub fn without_stale_leader(&self, status: Status) -> Status {
        match self.time_without_quorum(status.group) {
            Some(_) => Status { leader: None, is_leader: false, ..status },
            None => status,
        }
    }

    /// Whether a shard has no quorum, and this node for now lets IMAP and POP3 read its replica.
    pub fn serves_stale_reads(&self, shard: ShardId) -> bool {
        let group =
            || self.without_quorum.read().keys().copied().find(|id| id.shard_number() == Some(shard.0));
        let time = || self.time_without_quorum(group()?);
        self.allows_stale_reads() && time().is_some_and(|time| time < self.stale_reads_for.value())
    }

    /// Whether `cluster.read_only_without_quorum` is set.
    pub fn allows_stale_reads(&self) -> bool {
        !self.stale_reads_for.value().is_zero()
    }

    /// Whether this node reaches no majority of the control group at this moment.
    pub fn lacks_control_quorum(&self) -> bool {
        self.lacks_quorum(self.control.group())
    }

    /// Describes the quorum of the control group that this node waits for, as the object of "waits for".
    pub fn describe_quorum(&self) -> String {
        let voters = self.control.group().status().voter_ids();
        let missing: Vec<String> =
            voters.iter().filter(|node| !self.reaches(**node)).map(ToString::to_string).collect();
        let all = voters.len();
        let reachable = voters.len() - missing.len();
        match all {
            0 => "the leader of the cluster to add it".to_owned(),
            _ if reachable > all / 2 => "the election of a leader".to_owned(),
            _ => format!(
                "a quorum: it reaches {reachable} of {all} voters (unreachable nodes: {})",
                missing.join(", ")
            ),
        }
    }

    /// Whether this node can call enough voters of a group to elect a leader. That is assumed while the
    /// voters are unknown.
    pub fn can_call_majority(&self, status: &Status) -> bool {
        let voters = status.voter_ids();
        let silent = self.raft.health().cannot_call;
        let callable = voters.iter().filter(|node| self.reaches(**node) && !silent.contains(node));
        voters.is_empty() || callable.count() > voters.len() / 2
    }

    /// Whether this node reaches a majority of the nodes on which a shard is placed. The call is cheap.
    ///
    /// The caller must not hold the directory's lock.
    pub fn reaches_majority_of(&self, shard: ShardId) -> bool {
        let nodes = self.directory.read().placement(shard);
        !self.is_joined() || nodes.iter().filter(|node| self.reaches(**node)).count() > nodes.len() / 2
    }

    /// Whether a shard is being rebuilt, or most of its voters are gone. An election does not count.
    #[crate::boxed]
    pub async fn is_shard_lost(&self, shard: ShardId) -> bool {
        if self.directory.read().shard_state(shard).rebuild.is_some() {
            return true;
        }
        let placed = self.directory.read().placement(shard);
        if !self.is_joined() || placed.iter().all(|node| self.reaches(*node)) {
            return false;
        }
        // The placement may include learners, and nodes that still wait for their first snapshot.
        let group = self.shard_group(shard);
        if let Some(status) = self.leader_status(group).await {
            return !self.can_call_majority(&status);
        }
        !(self.reaches_majority_of(shard) && self.may_elect(group, &placed).await)
    }

    /// Whether one of the reachable `replicas` has a log, and most of its voters are reachable. That is assumed
    /// of a replica that does not answer.
    async fn may_elect(&self, group: GroupId, replicas: &[NodeId]) -> bool {
        for node in replicas.iter().filter(|node| self.reaches(**node)) {
            let Some(status) = self.raft.status_at(*node, group).await else { return true };
            let voters = status.voter_ids();
            if voters.iter().filter(|voter| self.reaches(**voter)).count() > voters.len() / 2 {
                return true;
            }
        }
        false
    }

    /// Whether no group of this node has a quorum.
    fn has_no_quorum(&self) -> bool {
        self.raft.groups().iter().all(|group| self.lacks_quorum(group))
    }

    /// A group whose members are unknown may have a quorum.
    fn lacks_quorum(&self, group: &Group) -> bool {
        let voters = group.status().voter_ids();
        !voters.is_empty() && voters.iter().filter(|node| self.reaches(**node)).count() <= voters.len() / 2
    }

    /// Notes which groups lack a quorum, and since when.
    fn check_groups(&self) {
        let since = |id| self.without_quorum.read().get(&id).copied().unwrap_or_else(Instant::now);
        let lacking =
            self.raft.groups().into_iter().filter(|group| self.is_joined() && self.lacks_quorum(group));
        let lacking = lacking.map(|group| (group.id(), since(group.id()))).collect();
        *self.without_quorum.write() = lacking;
    }
}

pub(crate) fn start(peers: &Arc<Peers>, jobs: &mut Jobs) {
    let job = Job::every("quorum-check", CHECK_INTERVAL);
    jobs.add_with_state(job, peers, |peers, failed| Box::pin(check(peers, failed)));
}

/// `failed` counts the consecutive checks without a quorum.
async fn check(peers: Arc<Peers>, failed: &mut u32) -> JobResult {
    peers.check_groups();
    *failed = if peers.is_joined() && peers.has_no_quorum() { failed.saturating_add(1) } else { 0 };
    let is_lost = *failed >= FAILED_CHECKS;
    match (peers.quorum_lost.swap(is_lost, Ordering::Relaxed), is_lost) {
        (false, true) => {
            tracing::warn!("quorum lost: deferring mail and rejecting changes")
        }
        (true, false) => tracing::info!("quorum restored"),
        _ => {}
    }
    Ok(Done)
}
