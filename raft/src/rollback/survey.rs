//! Finds an upper bound for the promises that a replica has forgotten, by asking the other replicas.
//!
//! A vote or an entry counts only if a quorum has it. The replica therefore waits for answers until the
//! voters that are silent or fenced cannot form a quorum, or until none is silent. Invariants:
//!
//! - A fenced replica neither votes nor accepts entries, which could come from a deposed leader.
//! - It adopts the highest vote among the answers before the fence is lifted.
//! - The end of the best log becomes its floor. It votes for no candidate below the floor, including
//!   itself (Raft §5.4.1).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use estafette_record::{Decode, Encode};
use estafette_storage::{Batch, Family, Store};
use futures_util::future::join_all;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::raft::VoteRequest;
use parking_lot::Mutex;

use super::{Generations, RETRY_INTERVAL};
use crate::codec::{LogIdRow, VoteRow};
use crate::log::LogBounds;
use crate::peers::wire::{Reply, Rpc};
use crate::types::{LogId, Vote};
use crate::{Channel, Error, Group, GroupId, NodeId, keys};

/// Keeps a replica that has lost entries, by an erasure or a rollback, from breaking its promises.
pub(crate) struct Fence {
    pub(crate) generations: Arc<Generations>,
    /// The number of the rebuild whose survey has succeeded.
    surveyed: AtomicU64,
    floor: Mutex<Option<LogId>>,
}

impl Fence {
    pub(crate) fn new(generations: Arc<Generations>, floor: Option<LogId>) -> Fence {
        Fence { generations, surveyed: AtomicU64::new(0), floor: Mutex::new(floor) }
    }

    /// Whether the replica awaits its survey.
    pub(crate) fn is_closed(&self) -> bool {
        self.generations.rebuild().is_some_and(|rebuild| rebuild != self.surveyed.load(Ordering::Acquire))
    }

    /// The last entry that the replica may have acknowledged before it lost entries.
    pub(crate) fn floor(&self) -> Option<LogId> {
        *self.floor.lock()
    }
}

/// The answer of one node to a survey.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, Encode, Decode)]
pub(crate) struct Answer {
    #[n(0)] vote: Option<VoteRow>,
    #[n(1)] last: Option<LogIdRow>,
    /// The voters: two sets in joint consensus, and none without a log.
    #[n(2)] voters: Vec<BTreeSet<u64>>,
    /// Whether `vote` and `last` cover all promises of the node.
    #[n(3)] is_reliable: bool,
}

/// Answers a survey of the group `id`. `group` is the local replica, if it is open.
pub(crate) fn answer(store: &Store, id: GroupId, group: Option<&Group>) -> Result<Answer, Error> {
    let is_reliable = group.is_some_and(|group| !group.0.shared.fence.is_closed());
    let LogBounds { vote, last, .. } = LogBounds::read(store, id)?;
    let Some(group) = group else {
        return if last.is_none() { Ok(Answer::default()) } else { Err(Error::Unavailable { group: id }) };
    };
    let metrics = group.0.raft.metrics();
    let voters = metrics.borrow_watched().membership_config.membership().get_joint_config().clone();
    Ok(Answer {
        vote: vote.as_ref().map(VoteRow::from),
        last: last.as_ref().map(LogIdRow::from),
        voters,
        is_reliable: is_reliable && last >= group.0.shared.fence.floor(),
    })
}

/// Whether `answers` include the promises of every quorum of `voters`, or all that is left of them.
fn covers(answers: &BTreeMap<u64, Answer>, voters: &BTreeSet<u64>) -> bool {
    let unknown = voters.iter().filter(|node| !answers.get(node).is_some_and(|answer| answer.is_reliable));
    unknown.count() <= voters.len() / 2 || voters.iter().all(|node| answers.contains_key(node))
}

/// Surveys the group after each rollback. `control` lists all nodes. With `bootstrap`, the group is
/// initialized afterwards if no node has it.
pub(crate) async fn run(group: Group, control: Group, bootstrap: bool) {
    let fence = &group.0.shared.fence;
    let mut changes = fence.generations.rollback.subscribe();
    let mut voters = BTreeSet::new();
    loop {
        if !fence.is_closed() {
            // This cannot fail, because `fence` owns the sender.
            let _ = changes.changed().await;
            continue;
        }
        let Some(answers) = collect(&group, &control, &mut voters).await else {
            tokio::time::sleep(RETRY_INTERVAL).await;
            continue;
        };
        if let Err(error) = lift(&group, &answers, bootstrap).await {
            tracing::debug!(group = %group.id(), %error, "cannot lift the fence of a replica");
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }
}

/// Asks all nodes once, and returns their answers if they suffice. `voters` keeps the voters of the
/// best log for the next attempt, because this node may not know them.
async fn collect(group: &Group, control: &Group, voters: &mut BTreeSet<u64>) -> Option<Vec<Answer>> {
    let client = &group.0.client;
    let id = group.id();
    let nodes: BTreeSet<u64> = control.status().members.iter().map(|member| member.node.0).collect();
    let mut others = &nodes | &*voters;
    others.remove(&client.id.0);
    let ask = |node| async move {
        match client.call(NodeId(node), Channel::Urgent, id, Rpc::Survey, []).await {
            Ok(Reply::Value(answer)) => Some((node, answer)),
            _ => None,
        }
    };
    if nodes.is_empty() {
        others.extend(client.generations.state.lock().peers.keys().map(|node| node.0));
    }
    let answers = join_all(others.into_iter().map(ask)).await;
    let mut answers: BTreeMap<u64, Answer> = answers.into_iter().flatten().collect();
    answers.insert(client.id.0, answer(&client.store, id, Some(group)).ok()?);
    let best = answers.values().max_by_key(|answer| answer.last.map(LogId::from))?;
    *voters = best.voters.iter().flatten().copied().collect();
    let is_complete = match voters.iter().all(|voter| *voter == client.id.0) {
        // Any node may have got the group since the copy was made.
        true => !nodes.is_empty() && nodes.iter().all(|node| answers.contains_key(node)),
        false => best.voters.iter().all(|voters| covers(&answers, voters)),
    };
    is_complete.then(|| answers.into_values().collect())
}

async fn lift(group: &Group, answers: &[Answer], bootstrap: bool) -> Result<(), Error> {
    let fence = &group.0.shared.fence;
    let store = &group.0.shared.store;
    let Some((rebuild, evidence)) = fence.generations.rebuild().zip(fence.generations.evidence()) else {
        return Ok(());
    };
    let mut batch = Batch::new();
    let (done, wait) = tokio::sync::oneshot::channel();
    batch.put(Family::RaftMeta, keys::ROLLBACK, estafette_record::encode(&evidence));
    store.commit(batch, Vec::new(), move |result| drop(done.send(result)));
    wait.await.unwrap_or(Err(estafette_storage::Error::Closed))?;

    let floor = answers.iter().filter_map(|answer| answer.last).map(LogId::from).max().max(fence.floor());
    let highest = answers.iter().filter_map(|answer| Some(Vote::from(answer.vote?).leader_id)).max();
    if let Some(highest) = highest {
        let mut request = VoteRequest::new(Vote::new(highest.term, highest.node_id), floor);
        // This overrides the lease of the leader that the replica remembers.
        request.leadership_transfer_from = group.0.current_vote().await;
        let response = group.0.raft.vote(request).await;
        if !response.is_ok_and(|response| response.vote.leader_id >= highest) {
            return Err(Error::Unavailable { group: group.id() });
        }
    }
    *fence.floor.lock() = floor;
    fence.surveyed.store(rebuild, Ordering::Release);
    crate::node::lead(group, bootstrap && floor.is_none()).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_survey_needs_an_answer_from_every_quorum() {
        let suffices = |voters: u64, reliable: &[bool]| {
            let answer = |is_reliable: &bool| Answer { is_reliable: *is_reliable, ..Answer::default() };
            covers(&(1..).zip(reliable.iter().map(answer)).collect(), &(1..=voters).collect())
        };
        assert!(suffices(3, &[false, true, true]) && !suffices(3, &[false, true]));
        assert!(suffices(5, &[false, true, true, true]) && !suffices(5, &[false, false, true, true]));
        assert!(suffices(3, &[false, false, false]), "nothing better is left");
    }
}
