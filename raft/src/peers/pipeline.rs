//! Pipelines AppendEntries batches to one peer.
//!
//! - Batches are sent in log order, and their responses are processed in that order.
//! - The peer may receive them out of order. An early batch waits there briefly for its
//!   predecessor, and is otherwise resent after the predecessor is acknowledged. openraft thus sees
//!   only real conflicts.
//! - A response never acknowledges a later request. The leader lease depends on this; see
//!   [`Unacknowledged`].
//! - Heartbeats use the urgent channel and are not delayed by entries.
//! - A commit notification waits to piggyback on entries, unless a reader on a follower is waiting
//!   for it. With sequential entries, this halves the number of requests.
//! - The first failure ends the stream. openraft then restarts after the last acknowledged entry.

use std::collections::VecDeque;
use std::ops::RangeInclusive;
use std::sync::Arc;

use futures_util::{Stream, StreamExt, stream};
use openraft::base::BoxStream;
use openraft::error::RPCError;
use openraft::raft::{AppendEntriesRequest, AppendError, AppendResult};
use parking_lot::Mutex;
use tokio::time::sleep;

use super::batches::{AppendBatch, AppendBatches};
use super::network::{Peer, unreachable_error};
use super::wire::Appended;
use crate::Channel;
use crate::log::Shared;
use crate::types::{LogId, Types};

/// The maximum number of batches in flight to one peer, per group.
const BATCHES_IN_FLIGHT: usize = 3;
/// How often a batch is resent after it arrived before its predecessor.
const RESENDS_MAX: usize = 3;

/// The result of a batch as reported to openraft.
pub(crate) type Reply = Result<AppendResult<Types>, RPCError<Types>>;

/// A batch and the peer's first response to it.
type Sent = Result<(AppendBatch, Result<Appended, RPCError<Types>>), RPCError<Types>>;

/// The last log ID of each request that was taken from openraft and is not yet acknowledged.
///
/// openraft applies a response to all requests that end at or before its log ID, and dates the
/// acknowledgement to the newest of them. An empty request ends at the same ID as its predecessor.
/// The predecessor's response is therefore withheld until the empty request is acknowledged too.
/// Otherwise the leader would extend its lease from a request that the peer has not seen.
#[derive(Clone, Default)]
struct Unacknowledged(Arc<Mutex<VecDeque<Option<LogId>>>>);

impl Unacknowledged {
    fn taken(&self, request: &AppendEntriesRequest<Types>) {
        self.0.lock().push_back(request.entries.last().map_or(request.prev_log_id, |last| Some(last.log_id)));
    }

    /// Records that the peer has the log up to `last`, which acknowledges at most the oldest sent
    /// request. Returns whether openraft may be told.
    fn answered(&self, last: Option<LogId>) -> bool {
        let mut unacknowledged = self.0.lock();
        if unacknowledged.front() == Some(&last) {
            unacknowledged.pop_front();
        }
        unacknowledged.front() != Some(&last)
    }
}

/// Replicates `requests` until the stream ends or a batch fails.
pub(crate) fn run<'s, S>(peer: &'s Peer, requests: S) -> BoxStream<'s, Reply>
where
    S: Stream<Item = AppendEntriesRequest<Types>> + Send + Unpin + 'static,
{
    let unacknowledged = Unacknowledged::default();
    let sent = batches(peer, requests, unacknowledged.clone())
        .map(move |batch| send(peer, batch))
        .buffered(BATCHES_IN_FLIGHT);
    let state = Some((Box::pin(sent), unacknowledged, Reached::Nothing));
    Box::pin(stream::unfold(state, move |state| async move {
        let (mut sent, unacknowledged, mut reached) = state?;
        loop {
            match settle(peer, sent.next().await?, &reached).await {
                Ok(Ok(last)) => {
                    reached = Reached::To(last);
                    if unacknowledged.answered(last) {
                        return Some((Ok(Ok(last)), Some((sent, unacknowledged, reached))));
                    }
                }
                failed => return Some((failed, None)),
            }
        }
    }))
}

/// The last entry that the peer has acknowledged in this stream.
enum Reached {
    Nothing,
    To(Option<LogId>),
}

/// Lazily encodes the batches of all requests.
fn batches<S>(
    peer: &Peer,
    requests: S,
    unacknowledged: Unacknowledged,
) -> impl Stream<Item = Result<AppendBatch, RPCError<Types>>> + Send
where
    S: Stream<Item = AppendEntriesRequest<Types>> + Send + Unpin + 'static,
{
    let state = (requests, unacknowledged, None::<AppendBatches>);
    stream::unfold(state, move |(mut requests, unacknowledged, open)| async move {
        let mut open = match open {
            // openraft treats the first request of a stream as a probe, and its first response as
            // final.
            Some(open) if !open.ended() && !open.follows() => return None,
            Some(open) if !open.ended() => open,
            previous => {
                let follows = previous.is_some();
                if let Some(uncommitted) = previous.and_then(|sent| sent.uncommitted()) {
                    delay_notification(&peer.shared, uncommitted).await;
                }
                let request = requests.next().await?;
                unacknowledged.taken(&request);
                AppendBatches::new(request, follows)
            }
        };
        let batch = open.next(&peer.client, peer.target)?.map_err(|error| {
            tracing::error!(group = %peer.shared.group, %error, "cannot read log entries for replication");
            unreachable_error(&error)
        });
        Some((batch, (requests, unacknowledged, Some(open))))
    })
}

/// Waits until the log has a further entry, a reader waits for one of the `uncommitted` entries that
/// were just sent, or the delay ends.
///
/// openraft builds a request only when it is asked for one. The next request thus carries the new
/// entries together with the commit index, and no unsent request withholds an acknowledgement.
async fn delay_notification(shared: &Shared, uncommitted: RangeInclusive<u64>) {
    if shared.commit_notify_delay.is_zero() {
        return;
    }
    let mut awaited = shared.awaited.subscribe();
    tokio::select! {
        biased;
        () = shared.appended_to(uncommitted.end().saturating_add(1)) => {}
        _ = awaited.wait_for(|index| index >= uncommitted.start()) => {}
        () = sleep(shared.commit_notify_delay) => {}
    }
}

async fn send(peer: &Peer, batch: Result<AppendBatch, RPCError<Types>>) -> Sent {
    let batch = batch?;
    // A heartbeat is a separate stream without entries. Batches of a replication stream share one
    // channel to stay in order.
    let is_urgent = batch.append.entries.is_empty() && !batch.append.follows;
    let response = peer.send(&batch, if is_urgent { Channel::Urgent } else { Channel::Entries }).await;
    Ok((batch, response))
}

/// Determines the result of a batch after all earlier batches have been acknowledged.
async fn settle(peer: &Peer, sent: Sent, reached: &Reached) -> Reply {
    let (batch, mut response) = sent?;
    let has_prev = matches!(reached, Reached::To(last) if *last == batch.prev);
    for _ in 0..RESENDS_MAX {
        if !(has_prev && matches!(response, Ok(Appended::Conflict))) {
            break;
        }
        response = peer.send(&batch, Channel::Entries).await;
    }
    match (response?, batch.prev) {
        (Appended::Success, _) => Ok(Ok(batch.last)),
        (Appended::HigherVote(vote), _) => Ok(Err(AppendError::HigherVote(vote.into()))),
        // If the peer has already acknowledged `prev`, it has lost entries, which must not be
        // reported as a conflict.
        (Appended::Conflict, Some(prev)) if !has_prev => {
            Ok(Err(AppendError::Conflict { log_id: prev, hint: None }))
        }
        (other, _) => Err(peer.refused(other)),
    }
}
