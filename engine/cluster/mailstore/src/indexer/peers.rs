//! Fetches segments from the other replicas of a shard, and serves theirs (decision 154).
//!
//! The receiver asks, so the sender keeps no state about it and never waits for it. The leader indexes
//! what it is asked for. A node reads the messages itself if nobody has the segment or will build it.

use super::queue::{Lane, Request, Task, Turn};
use crate::session::blocking;
use crate::{Error, MailStore};
use bytes::Bytes;
use estafette_mailbox::{AccountRef, AccountView};
use estafette_node::job::{Done, JobResult, Jobs, NotDue, Pause};
use estafette_node::{CallError, Channel, NodeId, PeerCall};
use estafette_raft::TransportError;
use estafette_record::{Decode, Encode, as_bytes};
use estafette_search_index::{Format, Offer};
use estafette_types::{AccountId, EmailId, ShardId};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The most parcels that a node packs at once.
pub(super) const PARCELS_MAX: usize = 4;
/// The pause before a leader is asked again.
const RETRY_DELAY: Duration = Duration::from_millis(250);
/// How long a follower waits for a segment of an account. It is long, because a leader with a backlog
/// is not helped by followers that repeat its work.
const WAIT_MAX: Duration = Duration::from_secs(30 * 60);

/// An account, the ID at which a gap in its index begins, and the format of the caller.
type Wanted = (ShardId, AccountId, EmailId, Format);

#[rustfmt::skip]
#[derive(Encode, Decode)]
#[cbor(flat)]
enum Reply {
    /// The segment that covers the ID.
    #[n(0)] Parcel(#[cbor(n(0), with = "as_bytes")] Bytes),
    /// The node will index the emails, or is busy with other parcels.
    #[n(1)] Later,
    /// The node has nothing that the caller could use.
    #[n(2)] Nothing,
}

const SEGMENT: PeerCall<Wanted, Reply> =
    PeerCall::new("search-index-segment", Channel::Bulk, Duration::from_secs(20));

/// The result of asking the replicas.
#[derive(Clone, Copy)]
enum Fetched {
    /// The segment is installed, or is no longer needed.
    Segment,
    /// The leader or this replica is not ready, or there is no leader.
    Later,
    /// No replica has a segment that fits, and the leader will not build one.
    Nothing,
}

impl Task {
    /// Notes the result of a fetch, and returns the lane for the next step.
    fn note(&mut self, fetched: Fetched, now: Instant) -> Lane {
        match fetched {
            Fetched::Segment => {
                self.waiting_since = None;
                // If this node has become the leader, the sender may still have more.
                self.request.may_lag = true;
                return Lane::Local;
            }
            Fetched::Later if now.duration_since(*self.waiting_since.get_or_insert(now)) < WAIT_MAX => {
                return Lane::Peers;
            }
            Fetched::Later | Fetched::Nothing => {}
        }
        self.own_below = self.wanted.saturating_add(1);
        Lane::Local
    }
}

impl MailStore {
    pub(crate) fn serve_segments(self: &Arc<Self>) {
        self.peers.serve_blocking(SEGMENT, self, MailStore::offer_segment);
    }

    fn offer_segment(&self, (shard, account, from, format): Wanted) -> Reply {
        let at = AccountRef { shard, account };
        if !self.indexer.is_enabled || format != Format::OWN || !self.shards.is_local(shard) {
            return Reply::Nothing;
        }
        let Ok(_place) = self.indexer.parcels.try_acquire() else { return Reply::Later };
        let Ok(Some(view)) = AccountView::new(self.store.view(), at) else { return Reply::Nothing };
        match self.read_index(&view, |index| index.offer(from)) {
            Ok(Offer::Parcel(parcel)) => Reply::Parcel(parcel),
            Ok(Offer::NotIndexed) if self.shards.leads(shard) && self.accepts_mail() => {
                self.indexer
                    .request(at, Request { due_below: from.0.saturating_add(1), ..Request::default() });
                Reply::Later
            }
            Ok(Offer::NotIndexed | Offer::Unfit) | Err(_) => Reply::Nothing,
        }
    }

    pub(super) fn start_segment_fetcher(self: &Arc<Self>, jobs: &mut Jobs) {
        let job = self.indexer.queue.job(Lane::Peers, "search-index-fetch").backoff(RETRY_DELAY, RETRY_DELAY);
        jobs.add(job, self, MailStore::fetch_segments);
    }

    /// Fetches one segment for each waiting account. A leader works in the same order, so once it has put
    /// off an account, the others of its shard are left for the next run.
    async fn fetch_segments(self: Arc<Self>) -> JobResult {
        let queue = &self.indexer.queue;
        let waiting = queue.waiting(Lane::Peers);
        if waiting == 0 {
            return Ok(NotDue);
        }
        // These return to the lane last, so that one account cannot hold up its shard.
        let mut put_off = Vec::<Turn<'_>>::new();
        for _ in 0..waiting {
            tokio::task::coop::consume_budget().await;
            let Some(mut turn) = queue.take(Lane::Peers) else { break };
            if turn.task.request.review.is_some() {
                turn.next = Some(Lane::Local);
            } else if put_off.iter().any(|other| other.task.at.shard == turn.task.at.shard) {
                turn.next = Some(Lane::Peers);
            } else {
                let fetched = self.fetch_segment(turn.task).await?;
                turn.next = Some(turn.task.note(fetched, Instant::now()));
                if turn.next == Some(Lane::Peers) {
                    put_off.push(turn);
                }
            }
        }
        Ok(if put_off.is_empty() { Done } else { Pause(RETRY_DELAY) })
    }

    /// Asks the leader, and then the other replicas that are well.
    async fn fetch_segment(self: &Arc<Self>, task: Task) -> Result<Fetched, Error> {
        let AccountRef { shard, account } = task.at;
        let Ok(status) = self.shards.group(shard).map(|group| group.status()) else {
            return Ok(Fetched::Nothing);
        };
        let Some(leader) = status.leader else { return Ok(Fetched::Later) };
        let mut nodes: Vec<NodeId> = status.members.iter().map(|member| member.node).collect();
        nodes.retain(|node| *node != leader && self.peers.reaches(*node) && !self.peers.is_ill(*node));
        nodes.insert(0, leader);
        nodes.retain(|node| *node != self.peers.id());
        let wanted = (shard, account, EmailId(task.wanted), Format::OWN);
        for node in nodes {
            let parcel = match self.peers.call(SEGMENT, node, &wanted).await {
                Ok(Reply::Parcel(parcel)) => parcel,
                // A leader that cannot be reached is soon replaced.
                Ok(Reply::Later) | Err(CallError::Transport(TransportError::NotSent)) if node == leader => {
                    return Ok(Fetched::Later);
                }
                Ok(Reply::Later | Reply::Nothing) | Err(_) => continue,
            };
            if self.install_segment(task, parcel.clone()).await? {
                return Ok(Fetched::Segment);
            }
            // The sender may have applied more of the log.
            if self.shards.read_barrier(shard).await.is_err() {
                return Ok(Fetched::Later);
            }
            if self.install_segment(task, parcel).await? {
                return Ok(Fetched::Segment);
            }
            tracing::warn!(
                node = node.0,
                account = account.0,
                "a segment of another node's search index is damaged or does not fit the mail here; it is not used"
            );
        }
        Ok(Fetched::Nothing)
    }

    /// Returns false if the parcel does not fit. The snapshot is taken only now, so nothing is written
    /// for an account that was deleted during the call.
    async fn install_segment(self: &Arc<Self>, task: Task, parcel: Bytes) -> Result<bool, Error> {
        let mail = Arc::clone(self);
        let install = move || mail.with_writer(task, |writer| writer.install(EmailId(task.wanted), &parcel));
        Ok(blocking(install).await?.unwrap_or(true))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_follower_reads_the_messages_when_no_segment_comes() {
        let start = Instant::now();
        let task = Task { wanted: 65, ..Task::new(AccountRef { shard: ShardId(1), account: AccountId(1) }) };
        let mut refused = task;
        assert_eq!((refused.note(Fetched::Nothing, start), refused.own_below), (Lane::Local, 66));

        let mut waiting = task;
        assert_eq!(waiting.note(Fetched::Later, start), Lane::Peers);
        assert_eq!(waiting.note(Fetched::Later, start + WAIT_MAX / 2), Lane::Peers);
        assert_eq!((waiting.note(Fetched::Later, start + WAIT_MAX), waiting.own_below), (Lane::Local, 66));
        assert_eq!(waiting.note(Fetched::Segment, start + WAIT_MAX), Lane::Local);
        assert_eq!(waiting.note(Fetched::Later, start + WAIT_MAX), Lane::Peers);
    }
}
